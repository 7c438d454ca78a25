import { useAnswer } from "./api";
import { Comparison } from "./comparison";
import { Evidence } from "./evidence";
import { Clock, Command, Loading, NextStep, Problem, Summary, Table } from "./components";
import { canaryLink, clock, duration, percent } from "./format";
import { Text } from "./text";
import type { RollbackDetails, Session } from "./types";

const TONES = { "in-progress": "bad", "at-zero": "warn", "action-required": "bad", completed: "warn" };

export function RollbackPage({
  namespace,
  name,
  session,
}: {
  namespace: string;
  name: string;
  session: Session | null;
}) {
  const path = `/api/v1/rollbacks/${encodeURIComponent(namespace)}/${encodeURIComponent(name)}`;
  const { data, error } = useAnswer<RollbackDetails>(path);
  if (data === null || error?.status === 404)
    return <main>{error ? <Problem error={error} what="rollback" /> : <Loading />}</main>;
  return (
    <main>
      <header class="title">
        <p>
          {data.health ? (
            <a href={canaryLink(namespace, data.canary)}>
              ← {namespace}/{data.canary}
            </a>
          ) : (
            <a href="#/">← All canaries</a>
          )}
        </p>
        <h1>{data.title}</h1>
        <p class="quiet">
          Version {data.versionName ?? "unknown"}, revision <code>{data.revision}</code>, requested by{" "}
          {data.requestedBy}
        </p>
      </header>
      {error && <Problem error={error} what="rollback" hasData />}
      <Summary
        tone={TONES[data.state]}
        why={data.cause}
        quotes={listQuotes(data)}
        since={(data.current && data.health?.since) || data.zeroed || data.received}
        traffic={<Change rollback={data} />}
        next={
          data.health && data.current ? (
            <NextStep health={data.health} />
          ) : (
            `Nothing. ${data.health ? "Another release has followed." : "The canary is deleted."}`
          )
        }
      />
      {!data.isPage && <Stopwatch rollback={data} />}
      <Comparison rows={data.comparison} until={data.countedUntil} />
      {!data.isPage && <Routes rollback={data} />}
      <Evidence rollback={data} session={session} />
      <FollowUps rollback={data} />
      <section aria-labelledby="more">
        <h2 id="more">More information</h2>
        {data.links.length > 0 && (
          <p class="links">
            {data.links.map((one) => (
              <a key={one.name} href={one.url} rel="noreferrer noopener" target="_blank">
                {one.name}
              </a>
            ))}
          </p>
        )}
        {/* The other commands act on the present release. */}
        {data.commands
          .filter((one) => one !== data.health?.command && (data.current || /^kubectl (describe|get) /.test(one)))
          .map((one) => (
            <Command key={one} text={one} />
          ))}
      </section>
      {data.alert && (
        <section aria-labelledby="alert">
          <h2 id="alert">Alert</h2>
          <dl class="terms">
            {Object.entries({ ...data.alert.annotations, ...data.alert.labels }).map(([key, value]) => (
              <div key={key}>
                <dt>{key}</dt>
                <dd>{value}</dd>
              </div>
            ))}
          </dl>
        </section>
      )}
    </main>
  );
}

const ORIGINS: Record<string, string> = { Alert: "the alert arrived", Manual: "the request" };

function listQuotes({ trigger, reason, releasedReason }: RollbackDetails): string[] {
  return [trigger === "Manual" ? reason : "", releasedReason ?? ""];
}

/** Until the rollback has reached 0%, only the routes know the weight. */
function describeChange({ zeroed, isFinished, weight, weightBefore }: RollbackDetails): string {
  if (zeroed) return `${weightBefore === null ? "Unknown" : percent(weightBefore)} → 0%`;
  if (isFinished) return "No traffic moved";
  if (weight === null) return "Weight unknown";
  return weight > 0 ? `${percent(weight)}, not at 0% yet` : "0%, not confirmed yet";
}

/** How far the weight of the canary went down, and how long that took. */
function Change({ rollback }: { rollback: RollbackDetails }) {
  if (rollback.isPage)
    return (
      <>
        <b class="change">No traffic moved</b>
        <p>This is a page after the promotion.</p>
      </>
    );
  return (
    <>
      <b class="change">{describeChange(rollback)}</b>
      {rollback.secondsToZero !== null && (
        <p>
          {duration(rollback.secondsToZero)} after {ORIGINS[rollback.trigger] ?? "the finding"}
        </p>
      )}
      <p class="quiet">
        <Text text={rollback.plainMessage} quotes={listQuotes(rollback)} />
      </p>
    </>
  );
}

interface Step {
  label: string;
  time: string | null;
  by: string;
  note?: string;
}

/** Detection is faster than a scrape. Prometheus then knows only the time until which no request had failed. */
function firstFailure({ firstFailure: latest, received, lastRequests }: RollbackDetails): Step {
  const step = { label: "First failed request", by: "Prometheus" };
  if (latest === null || Date.parse(latest) !== Date.parse(received))
    return { ...step, time: latest, note: "at the latest" };
  return { ...step, time: lastRequests && new Date(lastRequests.since * 1000).toISOString(), note: "at the earliest" };
}

/** Every moment of the rollback, each with a bar from the moment before it. */
function Stopwatch({ rollback }: { rollback: RollbackDetails }) {
  const steps: Step[] = [
    firstFailure(rollback),
    { label: "Alert fires", time: rollback.onset, by: "Prometheus" },
    {
      label: { Alert: "Alert received", Manual: "Request received" }[rollback.trigger] ?? "Problem found",
      time: rollback.received,
      by: "Pullback",
    },
    { label: "Decided", time: rollback.decided, by: "Pullback" },
    { label: "0% written to the routes", time: rollback.zeroed, by: "Pullback" },
    { label: "Last canary request", time: rollback.lastRequest, by: "Prometheus", note: "at the latest" },
    { label: "No traffic proved", time: rollback.proved, by: "Pullback" },
  ];
  const reached = steps
    .filter((one): one is Step & { time: string } => one.time !== null)
    .map((one) => ({ ...one, at: Date.parse(one.time) }))
    .sort((one, other) => one.at - other.at);
  const first = reached[0]?.at ?? 0;
  const span = Math.max(1, (reached.at(-1)?.at ?? 1) - first);
  const open = rollback.zeroed === null && !rollback.isFinished;
  const zeroed = rollback.zeroed === null ? null : Date.parse(rollback.zeroed);
  return (
    <section aria-labelledby="stopwatch">
      <h2 id="stopwatch">Where the time went</h2>
      {open && <p role="status">The rollback has not reached 0% yet.</p>}
      <table class="waterfall">
        <thead>
          <tr>
            <th scope="col">Event</th>
            <th scope="col">Time</th>
            <th scope="col">In total</th>
            <th scope="col" aria-hidden="true" />
          </tr>
        </thead>
        <tbody>
          {reached.map((one, index) => {
            const before = reached[index - 1]?.at ?? one.at;
            return (
              <tr key={one.label}>
                <th scope="row">
                  {one.label}{" "}
                  <span class="quiet">
                    {one.by}
                    {one.note && `, ${one.note}`}
                  </span>
                </th>
                <td>{clock(one.at)}</td>
                <td>
                  +{span < 60_000 ? `${((one.at - first) / 1000).toFixed(3)} s` : duration((one.at - first) / 1000)}
                </td>
                <td aria-hidden="true">
                  <span
                    class={zeroed !== null && one.at > zeroed ? "after" : ""}
                    style={{
                      marginLeft: `${((before - first) / span) * 100}%`,
                      width: `max(3px, ${((one.at - before) / span) * 100}%)`,
                    }}
                  />
                </td>
              </tr>
            );
          })}
        </tbody>
      </table>
      {rollback.lastRequests && (
        <p class="quiet">
          {rollback.lastRequests.canary.failed} of its last {rollback.lastRequests.canary.requests} requests failed in
          this time.
        </p>
      )}
    </section>
  );
}

function Routes({ rollback }: { rollback: RollbackDetails }) {
  return (
    <section aria-labelledby="routes">
      <h2 id="routes">Routes</h2>
      {rollback.weights.length === 0 ? (
        <p class="quiet">Pullback has changed no route.</p>
      ) : (
        <Table
          head={["Route", "Before", "After"]}
          rows={rollback.weights.map((one) => ({
            key: `${one.route} ${one.path}`,
            cells: [
              <>
                {one.route}
                <br />
                <code class="quiet">{one.path}</code>
              </>,
              percent(one.before),
              percent(one.after),
            ],
          }))}
        />
      )}
      {rollback.driftCorrections > 0 && (
        <p>The weight was raised {rollback.driftCorrections} times. Pullback set it back to 0% each time.</p>
      )}
      <h3>Proof</h3>
      {rollback.proof.length ? (
        <ul>
          {rollback.proof.map((one) => (
            <li key={one}>
              <Text text={one} />
            </li>
          ))}
        </ul>
      ) : (
        <p class="quiet">Not proved{rollback.isFinished ? "" : " yet"}.</p>
      )}
    </section>
  );
}

function describeDelivery(notice: RollbackDetails["notices"][number]): string {
  if (notice.rejected.length) return "Rejected";
  return notice.pending.length ? "Pending" : "Sent";
}

function FollowUps({ rollback }: { rollback: RollbackDetails }) {
  const rows = [
    ...(rollback.cleanup ? [{ name: "Pods of the canary", ...rollback.cleanup }] : []),
    ...rollback.followUps.map((one) => ({ ...one, name: `${one.kind} ${one.name}` })),
    ...rollback.notices.map((one) => ({
      name: `Notification ${one.channel}`,
      at: one.deliveredAt,
      state: describeDelivery(one),
      detail: one.error ?? (one.pending.length ? `waiting: ${one.pending.join(", ")}` : one.delivered.join(", ")),
    })),
  ];
  if (!rows.length) return null;
  return (
    <section aria-labelledby="afterwards">
      <h2 id="afterwards">Afterwards</h2>
      <Table
        head={["What", "State", "Details", "Time"]}
        rows={rows.map((one) => ({
          key: one.name,
          cells: [one.name, one.state, <Text text={one.detail} />, one.at ? <Clock time={one.at} /> : "–"],
        }))}
      />
    </section>
  );
}
