import { useEffect, useMemo, useRef, useState } from "preact/hooks";
import { Actions } from "./actions";
import { useAnswer } from "./api";
import { AXIS_WIDTH, CHART_RIGHT, Chart, type Line, type Mark, beforeRollback } from "./charts";
import { Comparison, CountedUntil, MeasuredSeries } from "./comparison";
import { Evidence } from "./evidence";
import { Pods, Stages } from "./release";
import { Ago, Badge, Clock, Loading, NextStep, Problem, Summary, Table, Traffic } from "./components";
import {
  STATES,
  clock,
  duration,
  milliseconds,
  percent,
  rate,
  rollbackLink,
  serverTime,
  timeZone,
  toneOf,
} from "./format";
import { Text, splitFirstSentence } from "./text";
import { oldCanary } from "./trust";
import type { Canary, CanaryCharts, Criterion, Entry, Marker, Pair, Points, Revision, Session } from "./types";

const MINUTE = 60_000;
const FINEST_STEP_SECONDS = 15;
const NO_CHARTS: CanaryCharts = { start: 0, step: 1, problem: null, series: {}, measured: null, criteria: [] };
const NO_PAIR: Pair = { canary: null, stable: null };
const SPANS = { problem: "Around the problem", revision: "This revision", hour: "Last hour", day: "Last 24 hours" };
const KINDS: Record<string, { sign: string; tone: string; name: string }> = {
  alert: { sign: "▲", tone: "bad", name: "Alert" },
  rollback: { sign: "↓", tone: "bad", name: "Rollback" },
  action: { sign: "●", tone: "accent", name: "Person" },
  own: { sign: "●", tone: "quiet", name: "Pullback" },
  check: { sign: "✕", tone: "bad", name: "Check" },
  passed: { sign: "✓", tone: "quiet", name: "Check" },
  undecided: { sign: "?", tone: "quiet", name: "Check" },
  hook: { sign: "◆", tone: "quiet", name: "Gate" },
  phase: { sign: "▸", tone: "quiet", name: "Phase" },
  stage: { sign: "▸", tone: "quiet", name: "Weight" },
  flagger: { sign: "·", tone: "quiet", name: "Flagger" },
};

export function CanaryPage({ namespace, name, session }: { namespace: string; name: string; session: Session | null }) {
  const path = `/api/v1/canaries/${encodeURIComponent(namespace)}/${encodeURIComponent(name)}`;
  const {
    data: answer,
    error,
    isOld,
    reload,
  } = useAnswer<Canary>(`${path}?details=recent`, { canary: `${namespace}/${name}` });
  if (answer === null || error?.status === 404)
    return <main>{error ? <Problem error={error} what="canary" /> : <Loading />}</main>;
  const data = isOld ? oldCanary(answer) : answer;
  const rollback = data.rollbacks.find((one) => one.current);
  const [headline, why] = splitFirstSentence(data.health.why, data.health.quotes);
  return (
    <main>
      <header class="title">
        <h1>
          <span class="namespace">{namespace}/</span>
          {name}
        </h1>{" "}
        <Badge health={data.health} />
        <p class="quiet">
          {data.kind}, {data.controller === "none" ? "no controller" : `driven by ${data.controller}`}
          {data.revision && (
            <>
              , revision <code>{data.revision}</code>
            </>
          )}
        </p>
      </header>
      {error && <Problem error={error} what="canary" hasData />}
      <Summary
        tone={toneOf(data.health)}
        headline={headline}
        why={why}
        quotes={data.health.quotes}
        since={data.health.since}
        traffic={<Traffic canary={{ ...data, version: data.versionName, stable: data.stableName }} />}
        next={
          <>
            <NextStep health={data.health} actions={session?.actions} />
            {rollback && data.health.state !== "idle" && (
              <p>
                <a href={rollbackLink(namespace, rollback.name)}>
                  {rollback.isPage ? "Show the page" : "Show the rollback"}
                </a>
              </p>
            )}
          </>
        }
      >
        {session !== null && <Actions canary={data} session={session} done={reload} />}
      </Summary>
      {data.pending && (
        <p class="notice">
          <bdi>{data.pending.versionName ?? "Another version"}</bdi> is deployed, and {data.controller} has not begun
          its release.
        </p>
      )}
      {data.configChanges.length > 0 && <p>The release has changed {data.configChanges.join(", ")}.</p>}
      <Stages canary={data} />
      <Comparison rows={data.comparison} until={data.countedUntil} />
      <Charts canary={data} path={path} />
      <Pods canary={data} path={path} />
      <Checks canary={data} />
      <Protection canary={data} />
      <Timeline path={path} canary={data} />
      {rollback && <Evidence rollback={rollback} session={session} />}
      <Versions canary={data} />
      <Rollbacks canary={data} />
    </main>
  );
}

function Protection({ canary }: { canary: Canary }) {
  const { state, signals, detail, fix, coverage, limits } = canary.protection;
  return (
    <section aria-labelledby="protection">
      <h2 id="protection">Protection</h2>
      <p>
        <b>
          {state}
          {signals.length > 0 && ` by ${signals.join(" and ")}`}
        </b>
        : <Text text={detail} />.
      </p>
      {coverage && (
        <p>
          {coverage.text}.{!fix && coverage.remedy && <Text text={` To see more, ${coverage.remedy}.`} />}
        </p>
      )}
      {limits?.map((limit) => (
        <p key={limit}>
          <Text text={limit} />
        </p>
      ))}
      {fix && (
        <p>
          To fix it: <Text text={fix} />.
        </p>
      )}
    </section>
  );
}

function Charts({ canary, path }: { canary: Canary; path: string }) {
  const [chosen, setSpan] = useState<keyof typeof SPANS | null>(null);
  const problem = problemStart(canary);
  const span = chosen ?? (problem === null ? "revision" : "problem");
  const [since, until] = chartSpan(canary, span, problem);
  const query = new URLSearchParams({ since: new Date(since).toISOString() });
  if (until !== null) query.set("until", new Date(until).toISOString());
  const { data, error } = useAnswer<CanaryCharts>(`${path}/charts?${query}`, {
    canary: `${canary.namespace}/${canary.name}`,
    everySeconds: 5,
  });
  // A point of a long range is minutes old, so the legend has its own answer. Whole minutes keep its path the same.
  const lately = new Date((Math.floor(Date.parse(canary.now) / MINUTE) - 2) * MINUTE).toISOString();
  const isCoarse = until === null && data !== null && data.step > FINEST_STEP_SECONDS;
  const recent = useAnswer<CanaryCharts>(isCoarse ? `${path}/charts?since=${lately}` : null, {
    canary: "",
    everySeconds: 5,
  });
  const present = isCoarse ? (!recent.isOld && recent.data) || NO_CHARTS : null;
  const times = useMemo(() => {
    if (!data) return [];
    const end = until ?? serverTime();
    return Array.from(
      { length: Math.floor((end / 1000 - data.start) / data.step) + 1 },
      (_, index) => data.start + index * data.step,
    );
  }, [data]);
  const weights = useMemo<Line[]>(() => {
    // The range of one revision can begin one step before it, when the previous one can have had all requests.
    const revisions = span === "revision" || span === "problem" ? canary.revisions.slice(0, 1) : canary.revisions;
    return [
      {
        side: "canary",
        points: weightsAt(revisions, times),
        present: until === null ? [canary.isWeightKnown ? canary.weight : null] : undefined,
        stepped: true,
      },
    ];
  }, [canary, times, span]);
  const markers = useMemo<Mark[]>(
    () =>
      canary.markers
        .filter((one) => one.tone !== "quiet")
        .map((one) => ({ time: Date.parse(one.at) / 1000, tone: one.tone })),
    [canary],
  );
  // Pullback's own counts replace the series of Prometheus for one release, and whenever Prometheus has none.
  const showsMeasured = Boolean(data?.measured && (data.problem || span === "problem" || span === "revision"));
  return (
    <section class="charts" aria-labelledby="charts">
      <header>
        <h2 id="charts">Traffic and errors</h2>
        <label>
          Time{" "}
          <select value={span} onChange={(event) => setSpan(event.currentTarget.value as keyof typeof SPANS)}>
            {Object.entries(SPANS)
              .filter(([key]) => key !== "problem" || problem !== null)
              .map(([key, label]) => (
                <option key={key} value={key}>
                  {label}
                </option>
              ))}
          </select>
        </label>
      </header>
      {data === null && (error ? <Problem error={error} what="chart" /> : <Loading />)}
      {data !== null && times.length > 1 && (
        <>
          {error && <Problem error={error} what="chart" hasData />}
          <Events markers={canary.markers} first={times[0]! * 1000} last={times.at(-1)! * 1000} />
          {weights[0]!.points?.some((one) => one !== null) && (
            <Chart title="Weight" times={times} markers={markers} lines={weights} format={percent} height={90} />
          )}
          {data.measured && showsMeasured && (
            <>
              <MeasuredSeries measured={data.measured} times={times} markers={markers} />
              <CountedUntil time={canary.countedUntil} />
            </>
          )}
          {!showsMeasured && data.problem && (
            <p class="notice">
              <Text text={data.problem} />
            </p>
          )}
          {!showsMeasured && !data.problem && (
            <Series
              data={data}
              present={present}
              times={times}
              markers={markers}
              isPast={canary.health.state === "rolled-back"}
            />
          )}
          {data.criteria?.map((one) => (
            <CriterionChart
              key={one.name}
              criterion={one}
              times={times}
              markers={markers}
              present={present && (present.criteria.find((other) => other.name === one.name) ?? NO_PAIR)}
            />
          ))}
        </>
      )}
    </section>
  );
}

function Series({
  data,
  present,
  times,
  markers,
  isPast,
}: {
  data: CanaryCharts;
  present: CanaryCharts | null;
  times: number[];
  markers: Mark[];
  isPast: boolean;
}) {
  const { requests, errors, latency } = useMemo(() => {
    const lines = (metric: keyof CanaryCharts["series"], name?: string, style?: Line["style"]) =>
      pairLines(data.series[metric], present && (present.series[metric] ?? NO_PAIR), name, style);
    return {
      requests: lines("requests"),
      errors: lines("errors"),
      latency: [...lines("p50", "P50", "dotted"), ...lines("p95", "P95"), ...lines("p99", "P99", "dashed")],
    };
  }, [data, present]);
  const common = { times, markers };
  return (
    <>
      <Chart
        {...common}
        title="Errors"
        lines={errors}
        isPast={isPast}
        least={0.01}
        format={(value) => percent(value * 100)}
      />
      <Chart {...common} title="Latency" lines={latency} isPast={isPast} format={milliseconds} />
      <Chart {...common} title="Requests" lines={requests} format={rate} />
    </>
  );
}

function CriterionChart({
  criterion,
  present,
  times,
  markers,
}: {
  criterion: Criterion;
  present: Pair | null;
  times: number[];
  markers: Mark[];
}) {
  const lines = useMemo<Line[]>(() => {
    const limit = (value: number | null, name: string): Line[] =>
      value === null ? [] : [{ side: "limit", name, points: times.map(() => value), style: "dashed" }];
    return [
      ...pairLines({ canary: criterion.canary, stable: criterion.stable }, present),
      ...limit(criterion.min, "at least"),
      ...limit(criterion.max, "at most"),
    ];
  }, [criterion, present, times]);
  if (criterion.problem)
    return (
      <p class="notice">
        Check {criterion.name}: {criterion.problem}
      </p>
    );
  return (
    <Chart
      title={`Check ${criterion.name}`}
      times={times}
      markers={markers}
      lines={lines}
      format={(value) => `${Number(value.toPrecision(3))}`}
    />
  );
}

function pairLines(pair: Pair | undefined, present: Pair | null, name?: string, style?: Line["style"]): Line[] {
  return [
    {
      side: "canary",
      name,
      points: pair?.canary ?? null,
      present: present?.canary,
      before: beforeRollback(pair, "canary"),
      style,
    },
    ...(pair && pair.stable === null
      ? []
      : [
          {
            side: "stable" as const,
            name,
            points: pair?.stable ?? null,
            present: present?.stable,
            before: beforeRollback(pair, "stable"),
            style,
          },
        ]),
  ];
}

/** When the first alert or failure of the newest revision was noticed. Null without one. */
function problemStart(canary: Canary): number | null {
  const began = Date.parse(canary.revisions[0]?.started ?? canary.now);
  const found = canary.markers
    .filter((one) => one.tone === "bad")
    .map((one) => Date.parse(one.at))
    .filter((time) => time >= began);
  return found.length ? Math.min(...found) : null;
}

/** The range in milliseconds. The end is null while it moves with the time. */
function chartSpan(canary: Canary, span: keyof typeof SPANS, problem: number | null): [number, number | null] {
  const now = Date.parse(canary.now);
  const newest = canary.revisions[0];
  if (!newest || span === "hour" || span === "day") return [now - (span === "day" ? 24 * 60 : 60) * MINUTE, null];
  const times = newest.timeline.map((one) => Date.parse(one.last ?? one.at));
  const began = Date.parse(newest.started ?? newest.timeline[0]?.at ?? canary.now);
  // The time before it has the requests of another version. A range is never empty.
  const first = Math.min(began, now - MINUTE / 20);
  const ended = Math.max(began, ...times);
  const isOver = canary.health.state === "idle" || canary.health.state === "rolled-back";
  if (span === "problem" && problem !== null) {
    // Errors begin some time before an alert about them.
    const around = Math.max(MINUTE, ((isOver ? ended : now) - problem) / 2);
    return [Math.max(first, problem - around), isOver && now > ended + around ? ended + around : null];
  }
  const margin = Math.max(MINUTE / 6, (ended - began) / 8);
  return [Math.max(first, now - 30 * 24 * 60 * MINUTE), isOver && now > ended + margin ? ended + margin : null];
}

function weightsAt(revisions: Revision[], times: number[]): Points {
  const changes = revisions
    .flatMap((one) => one.weights)
    .map((one) => ({ at: Date.parse(one.since) / 1000, weight: one.weight }))
    .sort((one, other) => one.at - other.at);
  return times.map((time) => changes.findLast((one) => one.at <= time)?.weight ?? null);
}

const LANES: Record<Marker["lane"], string> = {
  rollbacks: "Rollback",
  verdict: "Verdict",
  alerts: "Alerts",
  people: "People",
  gates: "Gates",
};

const LETTER_WIDTH = 7; // pixels, for the font size of the labels

interface Placed {
  marker: Marker;
  x: number; // pixels
  label: "left" | "right" | null;
}

/** Puts each label on the side of its marker that is free. The important ones come first; one without space has no label. */
function place(markers: Marker[], position: (one: Marker) => number, width: number): Placed[] {
  const taken: [number, number][] = [];
  const ticks = markers.map((one) => position(one) * width);
  const byImportance = [...markers].sort((one, other) => Number(one.tone === "quiet") - Number(other.tone === "quiet"));
  return byImportance.map((marker) => {
    const x = position(marker) * width;
    const length = marker.label.length * LETTER_WIDTH + 12;
    const isFree = (from: number, to: number) =>
      from >= 0 &&
      to <= width &&
      taken.every(([start, end]) => to <= start || from >= end) &&
      ticks.every((tick) => tick === x || tick < from - 3 || tick > to);
    const starts = { right: x, left: x - length };
    const label = (["right", "left"] as const).find((side) => isFree(starts[side], starts[side] + length)) ?? null;
    taken.push(label === "left" ? [x - length, x] : [x, x + (label ? length : 3)]);
    return { marker, x, label };
  });
}

/** Events above the charts, on the same time axis. The timeline below has the same events for screen readers. */
function Events({ markers, first, last }: { markers: Marker[]; first: number; last: number }) {
  const holder = useRef<HTMLDivElement>(null);
  const [width, setWidth] = useState(0);
  useEffect(() => {
    const observer = new ResizeObserver(([entry]) => setWidth(entry!.contentRect.width - AXIS_WIDTH - CHART_RIGHT));
    observer.observe(holder.current!);
    return () => observer.disconnect();
  }, []);
  const position = (one: Marker) => (Date.parse(one.at) - first) / (last - first);
  const lanes = (Object.keys(LANES) as Marker["lane"][]).map((lane) => ({
    lane,
    shown: markers.filter((one) => one.lane === lane && position(one) >= 0 && position(one) <= 1),
  }));
  return (
    <div ref={holder} class="events" aria-hidden="true">
      {width > 0 &&
        lanes
          .filter((one) => one.shown.length > 0)
          .map(({ lane, shown }) => (
            <div key={lane} class="lane">
              <span class="name" style={{ width: `${AXIS_WIDTH}px` }}>
                {LANES[lane]}
              </span>
              <div class="track" style={{ marginRight: `${CHART_RIGHT}px` }}>
                {place(shown, position, width).map(({ marker, x, label }) => (
                  <span
                    key={`${marker.at} ${marker.text}`}
                    class={`${marker.tone}${label === "left" ? " turned" : ""}`}
                    style={label === "left" ? { right: `${width - x}px` } : { left: `${x}px` }}
                    title={`${clock(marker.at)} ${marker.text}`}
                  >
                    {label && marker.label}
                  </span>
                ))}
              </div>
            </div>
          ))}
    </div>
  );
}

const GATES: Record<string, string> = {
  "confirm-rollout": "Start the analysis",
  "pre-rollout": "First requests",
  rollout: "Continue at this weight",
  "confirm-traffic-increase": "Higher weight",
  "confirm-promotion": "Promotion",
  detection: "All the time",
};

const RESULT_TAGS: Record<string, string> = {
  passed: "good",
  healthy: "good",
  suspect: "warn",
  failed: "bad",
  failing: "bad",
};

/** Before its analysis, a revision has no name. Otherwise a newer record is that of a pending version. */
function ownRevision({ revisions, record, phase }: Canary): Revision | undefined {
  const newest = revisions[0]?.phase === "Pending" ? revisions[0] : undefined;
  return (phase === "Waiting" && newest) || revisions.find((one) => one.name === record) || newest;
}

function Checks({ canary }: { canary: Canary }) {
  const { verdict } = canary;
  const isOutdated = verdict?.isCurrent === false;
  const checks = (ownRevision(canary)?.checks ?? [])
    .filter((one) => !(one.gate === "detection" && isOutdated))
    .map((one) =>
      one.gate === "detection" && verdict?.at === one.at
        ? { ...one, state: verdict.state, detail: verdict.state === "failing" ? one.detail : verdict.evidence }
        : one,
    );
  const answers = Object.entries(GATES).flatMap(([key, label]) =>
    canary.gates[key] ? [{ key, label, gate: canary.gates[key] }] : [],
  );
  return (
    <section aria-labelledby="gates">
      <h2 id="gates">Checks</h2>
      {checks.length === 0 ? (
        <p class="quiet">No check has run for this revision.</p>
      ) : (
        <Table
          head={["Check", "Result", "Value and limit", "Measured"]}
          rows={checks.map((one) => ({
            key: `${one.gate} ${one.name}`,
            cells: [
              <>
                {one.name}
                <br />
                <span class="quiet">{GATES[one.gate] ?? one.gate}</span>
              </>,
              <span class={`tag ${RESULT_TAGS[one.state] ?? ""}`}>{one.state}</span>,
              <Text text={one.detail} />,
              <Ago time={one.at} />,
            ],
          }))}
        />
      )}
      {answers.length > 0 && (
        <details open={["blocked", "waiting-for-approval"].includes(canary.health.state)}>
          <summary>What Pullback answers the controller now</summary>
          <Table
            head={["Question of the controller", "Answer", "Reason"]}
            rows={answers.map(({ key, label, gate }) => ({
              key,
              cells: [
                <>
                  {label}
                  <br />
                  <code class="quiet">{key}</code>
                </>,
                <span class={`tag ${gate.open ? "good" : "warn"}`}>{gate.open ? "Yes" : "No"}</span>,
                <Text text={gate.detail} quotes={canary.health.quotes} />,
              ],
            }))}
          />
        </details>
      )}
    </section>
  );
}

const SHOWN_ENTRIES = 30;
const ROUTINE = new Set(["flagger", "hook"]);

/** What became of a revision. The record of a rolled-back one changes when its controller has accepted the failure. */
function phaseOf(revision: Revision, { revision: present, health }: Canary): string {
  return revision.revision === present && revision.phase === "Analysing" ? STATES[health.state].label : revision.phase;
}

function Timeline({ canary, path }: { canary: Canary; path: string }) {
  const { revisions } = canary;
  const [name, setName] = useState("");
  const [all, setAll] = useState(false);
  const shown = revisions.find((one) => one.name === name) ?? revisions[0];
  // The daemon keeps only a summary of an earlier release, and reads its timeline when asked.
  const earlier = useAnswer<Canary>(shown?.isSummary ? `${path}?details=${encodeURIComponent(shown.name)}` : null);
  if (!shown) return null;
  const answered = earlier.data?.revisions.find((one) => one.name === shown.name && !one.isSummary);
  const timeline = (shown.isSummary ? answered?.timeline : shown.timeline) ?? [];
  const important = timeline.filter((one) => all || !ROUTINE.has(one.kind));
  const entries = [...important].reverse();
  const hidden = timeline.length - Math.min(entries.length, all ? Infinity : SHOWN_ENTRIES);
  return (
    <section aria-labelledby="timeline">
      <header>
        <h2 id="timeline">
          Timeline <span class="quiet">Times in {timeZone(canary.now)}</span>
        </h2>
        {revisions.length > 1 && (
          <label>
            Revision{" "}
            <select value={shown.name} onChange={(event) => setName(event.currentTarget.value)}>
              {revisions.map((one) => (
                <option key={one.name} value={one.name}>
                  {one.versionName ?? one.revision ?? one.name}: {phaseOf(one, canary)}
                </option>
              ))}
            </select>
          </label>
        )}
      </header>
      {shown.isSummary && !answered && <p class="quiet">This timeline has not been read from the cluster yet.</p>}
      <ol class="timeline">
        {(all ? entries : entries.slice(0, SHOWN_ENTRIES)).map((one) => (
          <TimelineEntry key={`${one.at} ${one.text}`} entry={one} />
        ))}
      </ol>
      {!all && hidden > 0 && (
        <button type="button" onClick={() => setAll(true)}>
          Show all entries ({hidden} more)
        </button>
      )}
      {shown.droppedEntries > 0 && <p class="quiet">{shown.droppedEntries} older entries are no longer stored.</p>}
    </section>
  );
}

function TimelineEntry({ entry }: { entry: Entry }) {
  const result = entry.kind === "check" ? /^[^:]* (passed|undecided):/.exec(entry.text)?.[1] : undefined;
  const kind = entry.kind === "action" && !entry.isByPerson ? "own" : entry.kind;
  const { sign, tone, name } = KINDS[result ?? kind] ?? { sign: "·", tone: "quiet", name: entry.kind };
  const isGood = entry.kind === "alert" && entry.text.includes(" is resolved: ");
  return (
    <li>
      <Clock time={entry.at} />
      <span class={`kind ${isGood ? "quiet" : tone}`}>
        <span aria-hidden="true">{sign}</span> {name}
      </span>
      <span>
        {entry.isByPerson ? entry.text : <Text text={entry.text.replace(" -> ", " → ")} />}
        {entry.count > 1 && (
          <span class="quiet">
            {" "}
            ({entry.count} times
            {entry.last && (
              <>
                , last at <Clock time={entry.last} />
              </>
            )}
            )
          </span>
        )}
      </span>
    </li>
  );
}

function Versions({ canary }: { canary: Canary }) {
  const { revisions } = canary;
  if (!revisions.length) return null;
  return (
    <section aria-labelledby="versions">
      <h2 id="versions">Versions</h2>
      <Table
        head={["Version", "State", "Began", "Images"]}
        rows={revisions.map((one) => ({
          key: one.name,
          cells: [
            <>
              {one.versionName ?? "unknown"}
              <br />
              <code class="quiet">{one.revision}</code>
            </>,
            phaseOf(one, canary),
            one.started ? <Clock time={one.started} /> : "–",
            one.images.map((image) => (
              <div key={image.image}>
                <code>{image.image}</code>
                {image.digest && (
                  <>
                    <br />
                    <code class="quiet">{image.digest}</code>
                  </>
                )}
              </div>
            )),
          ],
        }))}
      />
    </section>
  );
}

function Rollbacks({ canary }: { canary: Canary }) {
  if (!canary.rollbacks.length) return null;
  return (
    <section aria-labelledby="rollbacks">
      <h2 id="rollbacks">{canary.rollbacks.some((one) => one.isPage) ? "Rollbacks and pages" : "Rollbacks"}</h2>
      <Table
        head={["Received", "Version", "Reason", "Phase", "0% after"]}
        rows={canary.rollbacks.map((one) => ({
          key: one.name,
          cells: [
            <a href={rollbackLink(one.namespace, one.name)}>
              <Clock time={one.received} />
            </a>,
            one.versionName ?? one.revision,
            one.trigger === "Manual" ? one.reason : <Text text={one.plainReason} />,
            describePhase(one),
            one.secondsToZero === null ? "–" : duration(one.secondsToZero),
          ],
        }))}
      />
    </section>
  );
}

function describePhase(rollback: Canary["rollbacks"][number]): string {
  if (rollback.dryRun) return "Dry run";
  return rollback.isPage ? "Page after the promotion" : rollback.phase;
}
