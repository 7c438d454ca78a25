import { useEffect, useRef, useState } from "preact/hooks";
import { useAnswer, useTrust } from "./api";
import { Sparkline } from "./charts";
import { Badge, Clock, Command, Loading, NextStep, Problem, Since, Traffic } from "./components";
import { STATES, canaryLink, milliseconds, percent, toneOf } from "./format";
import { Text } from "./text";
import { oldHealth } from "./trust";
import type { CanaryRow, Counted, Overview, OverviewCharts, State } from "./types";

const PAGE = 50;
const URGENT: State[] = ["action-required", "rolling-back", "rolled-back", "blocked"];

export function OverviewPage({ query }: { query: URLSearchParams }) {
  const namespace = query.get("namespace") ?? "";
  const search = query.get("search") ?? "";
  const attention = query.has("attention");
  const offset = Number(query.get("offset") ?? 0) || 0;
  const asked = new URLSearchParams({ limit: `${PAGE}`, offset: `${offset}` });
  if (namespace) asked.set("namespace", namespace);
  if (search) asked.set("search", search);
  if (attention) asked.set("attention", "true");
  const { data, error, isOld } = useAnswer<Overview>(`/api/v1/overview?${asked}`);
  const analysed = data?.canaries.filter((one) => one.health.state !== "idle") ?? [];
  const names = analysed.map((one) => `${one.namespace}/${one.name}`);
  const charted = names.length
    ? `/api/v1/charts?${names.map((name) => `canary=${encodeURIComponent(name)}`).join("&")}`
    : null;
  const measurements = useAnswer<OverviewCharts>(charted, { canary: "", everySeconds: 5 });
  const charts = measurements.isOld ? null : measurements.data;
  const problem = charts && !Object.values(charts.measured).some(Boolean) && charts.problem;

  const show = (change: Record<string, string>) => {
    const next = new URLSearchParams(query);
    next.delete("offset");
    for (const [key, value] of Object.entries(change)) value ? next.set(key, value) : next.delete(key);
    location.replace(`#/?${next}`);
  };
  // A list can shrink while a later page of it is open.
  const isBeyondEnd = data !== null && data.offset === offset && offset > 0 && data.canaries.length === 0;
  useEffect(() => {
    if (isBeyondEnd) show({ offset: data.total > PAGE ? `${Math.floor((data.total - 1) / PAGE) * PAGE}` : "" });
  }, [isBeyondEnd]);
  return (
    <main>
      <Counts data={data?.unfiltered ?? null} isOld={isOld} />
      {error && <Problem error={error} what="page" hasData={data !== null} />}
      {data?.freezes.map(({ text, command }) => (
        <section key={text} class="notice warn" aria-label="Freeze">
          <b>{text}</b>
          <p>
            No version may get more users. A canary that breaks this rule needs action. The freeze stops no rollback and
            no revert. To end the freeze:
          </p>
          <Command text={command} />
        </section>
      ))}
      <form class="filter" role="search" onSubmit={(event) => event.preventDefault()}>
        <Search value={search} change={(value) => show({ search: value })} />
        <label>
          Namespace
          <select value={namespace} onChange={(event) => show({ namespace: event.currentTarget.value })}>
            <option value="">All</option>
            {data?.namespaces.map((one) => (
              <option key={one} value={one}>
                {one}
              </option>
            ))}
          </select>
        </label>
        <label class="check">
          <input
            type="checkbox"
            checked={attention}
            onChange={(event) => show({ attention: event.currentTarget.checked ? "true" : "" })}
          />
          Only canaries that need attention
        </label>
      </form>
      {data === null ? (
        !error && <Loading />
      ) : (
        <>
          {analysed.length > 0 && (
            <div class={problem ? "canaries" : "canaries charted"}>
              <div class="row head" aria-hidden="true">
                <span>State</span>
                <span>Canary</span>
                <span>Traffic</span>
                <span>Errors</span>
                <span>{charts?.problem ? "Mean time" : "P95 latency"}</span>
              </div>
              <ol aria-label="Canaries, the most urgent first">
                {analysed.map((one) => (
                  <Row
                    key={`${one.namespace}/${one.name}`}
                    canary={isOld ? { ...one, health: oldHealth(one.health) } : one}
                    charts={charts}
                  />
                ))}
              </ol>
            </div>
          )}
          <Idle canaries={data.canaries.filter((one) => one.health.state === "idle")} />
          {data.total === 0 && <Empty filtered={Boolean(namespace || search || attention)} />}
          {data.total > PAGE && <Pages data={data} go={(value) => show({ offset: value ? `${value}` : "" })} />}
          {problem && data.total > 0 && (
            <p class="quiet">
              Charts: <Text text={problem} />
            </p>
          )}
        </>
      )}
    </main>
  );
}

/** Of all canaries: a filter must not hide a problem. */
function Counts({ data, isOld }: { data: Counted | null; isOld: boolean }) {
  const { isKnown, doubt } = useTrust();
  const states = data ? (Object.keys(STATES) as State[]).filter((state) => data.states[state] > 0) : [];
  const urgent = data ? URGENT.reduce((sum, state) => sum + data.states[state], 0) : 0;
  useEffect(() => {
    const count = urgent ? `(${urgent}) ` : "";
    document.title = doubt ? `${doubt.headline} – Pullback` : `${count}Pullback`;
  }, [urgent, doubt?.headline]);
  const isTrusted = isKnown && doubt === null && !isOld && states.length > 0;
  return (
    <div class="headline">
      <h1>{(data && describeProblems(data, urgent)) || (isTrusted ? "No canary has a problem" : "Canaries")}</h1>
      <p class="counts">
        {states.map((state) => (
          <span key={state} class={STATES[state].tone}>
            <b>{data!.states[state]}</b> {STATES[state].label.toLowerCase()}
          </span>
        ))}
      </p>
    </div>
  );
}

/** The harm to users first: "2 canaries affect users now, 1 is rolled back". */
function describeProblems(data: Counted, urgent: number): string {
  const affecting = data.affectingUsers;
  const rolledBack = data.states["rolled-back"];
  const canaries = (count: number) => `${count} ${count === 1 ? "canary" : "canaries"}`;
  const others = urgent - rolledBack;
  const parts: string[] = [];
  if (affecting) {
    parts.push(`${canaries(affecting)} ${affecting === 1 ? "affects" : "affect"} users now`);
  } else if (others) {
    parts.push(`${canaries(others)} ${others === 1 ? "has" : "have"} a problem`);
  }
  if (rolledBack) {
    const subject = parts.length ? rolledBack : canaries(rolledBack);
    parts.push(`${subject} ${rolledBack === 1 ? "is" : "are"} rolled back`);
  }
  return parts.join(", ");
}

/** Waits until the person stops typing. */
function Search({ value, change }: { value: string; change: (value: string) => void }) {
  const timer = useRef(0);
  const [text, setText] = useState(value);
  const sent = useRef(value);
  useEffect(() => () => clearTimeout(timer.current), []);
  // A link, or the history of the browser, changes the search too.
  useEffect(() => {
    if (value !== sent.current) setText(value);
    sent.current = value;
  }, [value]);
  return (
    <label class="search">
      Search
      <input
        type="search"
        value={text}
        placeholder="Name of a canary"
        onInput={(event) => {
          const typed = event.currentTarget.value;
          setText(typed);
          clearTimeout(timer.current);
          timer.current = window.setTimeout(() => {
            sent.current = typed;
            change(typed);
          }, 200);
        }}
      />
    </label>
  );
}

function Row({ canary, charts }: { canary: CanaryRow; charts: OverviewCharts | null }) {
  const { namespace, name, health, stage } = canary;
  const series = charts?.canaries[`${namespace}/${name}`];
  const measured = charts?.measured[`${namespace}/${name}`];
  const isPast = health.state === "rolled-back";
  const isUrgent = health.affectsUsers || health.state === "action-required";
  return (
    <li class={`row ${toneOf(health)}`}>
      <div class="state">
        <Badge health={health} />
        {health.since && <Since time={health.since} />}
      </div>
      <div class="what">
        <h2>
          <a href={canaryLink(namespace, name)}>
            <span class="namespace">{namespace}/</span>
            {name}
          </a>
        </h2>
        <p>
          <Text text={health.why} quotes={health.quotes} />
        </p>
        {stage && stage.left > 0 && health.state === "progressing" && (
          <progress max={stage.soak} value={stage.soak - stage.left} aria-label="Time at this weight" />
        )}
        {isUrgent ? (
          <div class="next">
            Next: <NextStep health={{ ...health, alternative: null }} />
          </div>
        ) : (
          health.state !== "progressing" && (
            <p class="quiet">
              Next: <Text text={health.nextStep} />
            </p>
          )
        )}
      </div>
      <Traffic canary={canary} />
      {series && (
        <>
          <Sparkline
            label="Errors"
            pair={series.errors}
            isPast={isPast}
            format={(value) => percent(value * 100)}
            least={0.02}
          />
          <Sparkline label="P95 latency" pair={series.p95} isPast={isPast} format={milliseconds} least={1} />
        </>
      )}
      {!series && measured && (
        <>
          <Sparkline
            label="Errors"
            pair={measured.errors}
            isPast={isPast}
            isStored
            isPromoted={measured.isPromoted}
            format={(value) => percent(value * 100)}
            least={0.02}
          />
          <Sparkline
            label="Mean time"
            pair={measured.mean}
            isPast={isPast}
            isStored
            isPromoted={measured.isPromoted}
            format={milliseconds}
            least={1}
          />
        </>
      )}
    </li>
  );
}

/** Canaries without a revision under analysis need no row of their own. */
function Idle({ canaries }: { canaries: CanaryRow[] }) {
  if (!canaries.length) return null;
  return (
    <section class="idle" aria-labelledby="idle">
      <h2 id="idle">
        No analysis <span class="quiet">The stable version has all requests.</span>
      </h2>
      <ul>
        {canaries.map(({ namespace, name, stable, health }) => (
          <li key={`${namespace}/${name}`}>
            <a href={canaryLink(namespace, name)}>
              <span class="namespace">{namespace}/</span>
              {name}
            </a>
            {stable && <bdi class="quiet">{stable}</bdi>}
            {health.bakeEndsAt && (
              <span class="quiet">
                {" "}
                in bake until <Clock time={health.bakeEndsAt} />
              </span>
            )}
          </li>
        ))}
      </ul>
    </section>
  );
}

function Pages({ data, go }: { data: Overview; go: (offset: number) => void }) {
  const last = Math.min(data.offset + PAGE, data.total);
  return (
    <nav class="pages" aria-label="Pages">
      <button type="button" disabled={data.offset === 0} onClick={() => go(Math.max(0, data.offset - PAGE))}>
        Previous
      </button>
      <span>
        {data.offset + 1}–{last} of {data.total}
      </span>
      <button type="button" disabled={last >= data.total} onClick={() => go(data.offset + PAGE)}>
        Next
      </button>
    </nav>
  );
}

function Empty({ filtered }: { filtered: boolean }) {
  return filtered ? (
    <p class="notice">
      No canary matches the filter. <a href="#/">Show all</a>
    </p>
  ) : (
    <p class="notice">
      Pullback sees no canaries. <code>pullback doctor</code> finds out why.
    </p>
  );
}
