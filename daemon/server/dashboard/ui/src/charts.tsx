import { useEffect, useRef, useState } from "preact/hooks";
import uPlot from "uplot";
import "uplot/dist/uPlot.min.css";
import { clock } from "./format";
import type { Pair, Points } from "./types";

const WIDTH = 120;
const HEIGHT = 28;

const LATE_POINTS = 4; // Prometheus can be some scrapes behind.

/** The present value; null if nothing was measured lately. */
function newest(points: Points): number | null {
  return lastValue(points?.slice(-LATE_POINTS) ?? null);
}

export function lastValue(points: Points): number | null {
  return points?.findLast((value) => value !== null) ?? null;
}

/** The value of a version when the canary got its last requests, so that both values are about the same time. */
export function beforeRollback(pair: Pair | undefined, side: "canary" | "stable"): number | null {
  const counted = pair?.beforeRollback?.[side];
  if (counted) return counted.requests ? counted.failed / counted.requests : null;
  return pair?.[side]?.[pair.canary?.findLastIndex((value) => value !== null) ?? -1] ?? null;
}

/**
 * A small chart of both versions with the newest values as text. `least` is the smallest value at the top.
 * `isPast`: the canary is rolled back. Both values are then about the requests before that.
 * `isStored`: the points arrive only with each write of the record, so the last ones count.
 * `isPromoted`: the side of the canary has all requests since its promotion.
 */
export function Sparkline({
  label,
  pair,
  format,
  least,
  isPast,
  isStored = false,
  isPromoted = false,
}: {
  label: string;
  pair: Pair;
  format: (value: number) => string;
  least: number;
  isPast: boolean;
  isStored?: boolean;
  isPromoted?: boolean;
}) {
  const value = (side: "canary" | "stable") => (isPast || isStored ? beforeRollback(pair, side) : newest(pair[side]));
  const canary = value("canary");
  const stable = value("stable");
  if (canary === null && stable === null)
    return (
      <div class="spark">
        <span class="name">{label}</span> <span class="quiet">no data</span>
      </div>
    );
  const top = Math.max(least, ...[...(pair.canary ?? []), ...(pair.stable ?? [])].map((value) => value ?? 0));
  return (
    <div class="spark">
      <span class="name">
        {label}
        {isPast && " before the rollback"}
      </span>
      <svg viewBox={`0 0 ${WIDTH} ${HEIGHT}`} preserveAspectRatio="none" aria-hidden="true">
        <path class="stable" d={line(pair.stable, top)} />
        <path class="canary" d={line(pair.canary, top)} />
      </svg>
      <span class="values">
        <span class="canary">
          {isPromoted ? "Promoted" : "Canary"} {canary === null ? "–" : format(canary)}
        </span>
        {!isPromoted && <span class="stable">Stable {stable === null ? "–" : format(stable)}</span>}
      </span>
    </div>
  );
}

function line(points: Points, top: number): string {
  if (points === null) return "";
  let pen = "M";
  return points
    .map((value, index) => {
      if (value === null) {
        pen = "M";
        return "";
      }
      const x = (index / Math.max(1, points.length - 1)) * WIDTH;
      const y = HEIGHT - 1 - (value / top) * (HEIGHT - 2);
      const part = `${pen}${x.toFixed(1)} ${y.toFixed(1)}`;
      pen = "L";
      return part;
    })
    .join("");
}

export interface Line {
  side: "canary" | "stable" | "limit";
  name?: string; // tells several lines of one side apart
  points: Points;
  style?: keyof typeof DASHES;
  stepped?: boolean;
  before?: number | null; // the value before the rollback
  present?: Points; // finer points of the last minutes, if one step of the chart is too long for a present value
}

const DASHES = { solid: undefined, dashed: [6, 3], dotted: [2, 3] };
const SIDES = { canary: "Canary", stable: "Stable", limit: "Limit" };

/** A vertical line. */
export interface Mark {
  time: number; // seconds
  tone: string;
}

export const AXIS_WIDTH = 64,
  CHART_RIGHT = 30;
const CURSOR = uPlot.sync("time");

/** One chart of several on the same time axis. */
export function Chart({
  title,
  times,
  lines,
  markers,
  format,
  height = 130,
  least = 0,
  isPast = false,
  hidesNewest = false,
}: {
  title: string;
  times: number[];
  lines: Line[];
  markers: Mark[];
  format: (value: number) => string;
  height?: number;
  least?: number; // the axis shows at least this value, so that noise looks like noise
  isPast?: boolean; // the canary is rolled back
  hidesNewest?: boolean;
}) {
  const holder = useRef<HTMLDivElement>(null);
  const plot = useRef<uPlot | null>(null);
  const latest = useRef({ markers, format });
  latest.current = { markers, format };
  const [index, setIndex] = useState<number | null>(null);
  const dark = useDark();
  const shape = lines.map((one) => `${one.side} ${one.name}`).join();

  useEffect(() => {
    const element = holder.current!;
    const css = getComputedStyle(element);
    const colour = (name: string) => css.getPropertyValue(`--${name}`).trim();
    const axis = {
      stroke: colour("quiet"),
      grid: { stroke: colour("line"), width: 1 },
      ticks: { show: false },
      font: "11px system-ui",
    };
    const chart = new uPlot(
      {
        width: element.clientWidth,
        height,
        padding: [8, CHART_RIGHT, 0, 0],
        legend: { show: false },
        cursor: { sync: { key: CURSOR.key }, y: false, drag: { x: false, y: false }, points: { size: 6 } },
        scales: { y: { range: (_, _low, high) => [0, Math.max(least, high * 1.1) || 1] } },
        axes: [
          { ...axis, size: 22, space: 70, values: "{HH}:{mm}:{ss}" },
          {
            ...axis,
            size: AXIS_WIDTH,
            space: 30,
            values: (_, values) => values.map((value) => latest.current.format(value)),
          },
        ],
        series: [
          {},
          ...lines.map((one) => ({
            stroke: colour(one.side),
            width: one.side === "canary" ? 2 : 1.5,
            dash: DASHES[one.style ?? "solid"],
            points: { show: false },
            paths: one.stepped ? uPlot.paths.stepped!({ align: 1 }) : undefined,
          })),
        ],
        hooks: {
          draw: [(self) => drawMarkers(self, latest.current.markers, colour)],
          setCursor: [(self) => setIndex(self.cursor.idx ?? null)],
        },
      },
      [times, ...lines.map((one) => one.points ?? times.map(() => null))] as uPlot.AlignedData,
      element,
    );
    plot.current = chart;
    const observer = new ResizeObserver(() => chart.setSize({ width: element.clientWidth, height }));
    observer.observe(element);
    return () => {
      observer.disconnect();
      chart.destroy();
    };
  }, [shape, dark, height]);

  useEffect(() => {
    plot.current?.setData([times, ...lines.map((one) => one.points ?? times.map(() => null))] as uPlot.AlignedData);
  }, [times, lines]);

  const value = ({ points, before, present = points }: Line) => {
    if (hidesNewest && index === null) return "";
    const withoutCursor = isPast ? (before ?? null) : newest(present);
    const found = index === null ? withoutCursor : (points?.[index] ?? null);
    return found === null ? "–" : format(found);
  };
  return (
    <figure class="chart">
      <figcaption>
        <h3>{title}</h3>
        {(Object.keys(SIDES) as Line["side"][]).map((side) => {
          const shown = lines.filter((one) => one.side === side);
          return (
            shown.length > 0 && (
              <span key={side} class={`series ${side}`}>
                {shown.length > 1 && SIDES[side]}
                {shown.map((one) => (
                  <span key={one.name} class={`line ${one.style ?? "solid"}`}>
                    {shown.length > 1 ? one.name : `${SIDES[side]} ${one.name ?? ""}`} <b>{value(one)}</b>
                  </span>
                ))}
              </span>
            )
          );
        })}
        {isPast && index === null && <span class="quiet">before the rollback</span>}
        {index !== null && times[index] !== undefined && <span class="quiet at">{clock(times[index] * 1000)}</span>}
      </figcaption>
      <div ref={holder} aria-hidden="true" />
    </figure>
  );
}

function drawMarkers(chart: uPlot, markers: Mark[], colour: (name: string) => string): void {
  const { ctx, bbox } = chart;
  ctx.save();
  ctx.lineWidth = devicePixelRatio;
  ctx.setLineDash([4 * devicePixelRatio, 3 * devicePixelRatio]);
  for (const marker of markers) {
    const x = chart.valToPos(marker.time, "x", true);
    if (x < bbox.left || x > bbox.left + bbox.width) continue;
    ctx.strokeStyle = colour(marker.tone);
    ctx.beginPath();
    ctx.moveTo(x, bbox.top);
    ctx.lineTo(x, bbox.top + bbox.height);
    ctx.stroke();
  }
  ctx.restore();
}

function useDark(): boolean {
  const query = matchMedia("(prefers-color-scheme: dark)");
  const [dark, setDark] = useState(query.matches);
  useEffect(() => {
    const change = () => setDark(query.matches);
    query.addEventListener("change", change);
    return () => query.removeEventListener("change", change);
  }, []);
  return dark;
}
