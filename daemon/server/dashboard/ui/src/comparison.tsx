import { useMemo } from "preact/hooks";
import { Chart, type Line, type Mark, lastValue } from "./charts";
import { Ago, Clock, Table } from "./components";
import { milliseconds, percent, rate } from "./format";
import type { Answers, ComparisonRow, Measured, Pair } from "./types";

/** What Pullback has counted itself. The figures are in the table, so the charts show one only under the pointer. */
export function MeasuredSeries({ measured, times, markers }: { measured: Measured; times: number[]; markers: Mark[] }) {
  const [errors, mean, requests] = useMemo(
    () => [lines(measured.errors), lines(measured.mean), lines(measured.requests)],
    [measured],
  );
  const common = { times, markers, hidesNewest: true };
  return (
    <>
      <Chart
        {...common}
        title="Failed or refused"
        lines={errors}
        least={0.01}
        format={(value) => percent(value * 100)}
      />
      {lastValue(measured.mean.canary) !== null && (
        <Chart {...common} title="Mean time" lines={mean} format={milliseconds} />
      )}
      <Chart {...common} title="Requests" lines={requests} format={rate} />
    </>
  );
}

function lines(pair: Pair): Line[] {
  return [
    { side: "canary", points: pair.canary },
    { side: "stable", points: pair.stable },
  ];
}

export function Comparison({ rows, until }: { rows: ComparisonRow[]; until: string | null }) {
  if (!rows.length) return null;
  return (
    <section aria-labelledby="comparison">
      <h2 id="comparison">Requests of the whole release</h2>
      <CountedUntil time={until} />
      <Table
        head={["Endpoint", "Canary", "Stable"]}
        rows={rows.map(({ endpoint, canary, stable }) => ({
          key: endpoint ?? "",
          cells: [
            endpoint === null ? "All requests" : <code>{endpoint}</code>,
            <Counted answers={canary} />,
            <Counted answers={stable} />,
          ],
        }))}
      />
    </section>
  );
}

/** Pullback stores its counts only every few seconds. */
export function CountedUntil({ time }: { time: string | null }) {
  return time === null ? null : (
    <p class="quiet">
      Counted until <Clock time={time} />, <Ago time={time} />.
    </p>
  );
}

function Counted({ answers: { requests, statuses, meanMilliseconds } }: { answers: Answers }) {
  return (
    <>
      {requests.toLocaleString("en")} in all
      {statuses.map((one) => (
        <span key={one.status}>
          {" "}
          ·{" "}
          <b>
            {one.requests.toLocaleString("en")} with status {one.status}
          </b>
        </span>
      ))}
      {meanMilliseconds !== null && <span class="quiet"> · mean {milliseconds(meanMilliseconds)}</span>}
    </>
  );
}
