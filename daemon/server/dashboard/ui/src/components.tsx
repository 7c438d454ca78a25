import type { ComponentChildren } from "preact";
import { useState } from "preact/hooks";
import { type RequestError, useTrust } from "./api";
import { STATES, clock, duration, percent, serverTime, timeZone, toneOf, useTicks } from "./format";
import { Text } from "./text";
import type { CanaryRow, Health } from "./types";

function nameState(health: Health): string {
  if (health.bakeEndsAt) return "In bake";
  return health.isPromoting ? "In promotion" : STATES[health.state].label;
}

export function Badge({ health }: { health: Health }) {
  const { sign } = STATES[health.state];
  return (
    <span class={`badge ${toneOf(health)}`}>
      <span aria-hidden="true">{sign}</span> {nameState(health)}
    </span>
  );
}

/** How long ago something was, kept up to date. The exact time is in the title. */
export function Ago({ time }: { time: string }) {
  useTicks(1);
  const seconds = Math.max(0, (serverTime() - Date.parse(time)) / 1000);
  return (
    <time dateTime={time} title={new Date(time).toString()}>
      {seconds < 1 ? "just now" : `${duration(Math.floor(seconds))} ago`}
    </time>
  );
}

export function Clock({ time }: { time: string }) {
  return (
    <time dateTime={time} title={new Date(time).toString()}>
      {clock(time)}
    </time>
  );
}

/** When a state began. */
export function Since({ time }: { time: string }) {
  return (
    <span class="since">
      <b>
        <Ago time={time} />
      </b>{" "}
      <span class="quiet">
        <Clock time={time} /> {timeZone(time)}
      </span>
    </span>
  );
}

/** Which part of the requests goes to which version. */
export function Traffic({ canary }: { canary: CanaryRow }) {
  const { weight, weightBefore, version, stable } = canary;
  const isBetweenReleases = canary.health.state === "idle" && canary.phase !== "Unknown";
  if (!canary.isWeightKnown && !isBetweenReleases)
    return (
      <div class="traffic">
        <div class="bar" aria-hidden="true" />
        <div class="legend">
          <span>
            <i class="key stable" />
            Stable {stable && <bdi>{stable}</bdi>}
          </span>
          <span>
            <i class="key canary" />
            Canary {version && <bdi>{version}</bdi>} <b>share unknown</b>
          </span>
        </div>
      </div>
    );
  const isUnproved = weight === 0 && canary.isZeroUnproved;
  const wasReduced = canary.health.state === "rolled-back" && weightBefore !== null && weightBefore > weight;
  return (
    <div class="traffic">
      <div class="bar" aria-hidden="true">
        <span class="stable" style={{ width: `${100 - weight}%` }} />
        <span class="canary" style={{ width: `${weight}%` }} />
      </div>
      <div class="legend">
        <span>
          <i class="key stable" />
          Stable {stable && <bdi>{stable}</bdi>} {!isUnproved && <b>{percent(100 - weight)}</b>}
        </span>
        <span>
          <i class="key canary" />
          Canary {version && <bdi>{version}</bdi>} <b>{percent(weight)}</b>
          {wasReduced && <span class="quiet"> was {percent(weightBefore)}</span>}
        </span>
      </div>
    </div>
  );
}

export function Command({ text }: { text: string }) {
  const [copied, setCopied] = useState(false);
  const copy = async () => {
    await navigator.clipboard.writeText(text);
    setCopied(true);
    setTimeout(() => setCopied(false), 2000);
  };
  return (
    <div class="command">
      <code tabIndex={0}>{text}</code>
      {/* Browsers offer the clipboard on HTTPS and on localhost only. */}
      {navigator.clipboard && (
        <button type="button" onClick={copy} aria-label={`Copy: ${text}`}>
          {copied ? "Copied" : "Copy"}
        </button>
      )}
    </div>
  );
}

/** The answers for a person on call: what happened, why, since when, where the traffic is, and what to do next. */
export function Summary({
  tone,
  headline,
  why,
  quotes,
  since,
  traffic,
  next,
  children,
}: {
  tone: string;
  headline?: string;
  why: string;
  quotes: string[];
  since: string | null;
  traffic: ComponentChildren;
  next: ComponentChildren;
  children?: ComponentChildren;
}) {
  return (
    <section class={`summary ${tone}`} aria-label="Summary">
      <dl class={since ? "" : "timeless"}>
        {headline && (
          <div class="wide headline">
            <dt>What happened</dt>
            <dd>
              <Text text={headline} quotes={quotes} />
            </dd>
          </div>
        )}
        {why && (
          <div class="wide">
            <dt>Why</dt>
            <dd>
              <Text text={why} quotes={quotes} />
            </dd>
          </div>
        )}
        {since && (
          <div>
            <dt>Since</dt>
            <dd>
              <Since time={since} />
            </dd>
          </div>
        )}
        <div>
          <dt>Traffic</dt>
          <dd>{traffic}</dd>
        </div>
        <div>
          <dt>What to do next</dt>
          <dd>{next}</dd>
        </div>
      </dl>
      {children}
    </section>
  );
}

/** `pullback release checkout -n shop` is the action `release`. */
export function actionOf(command: string | null | undefined): string {
  return command?.split(" ")[1] ?? "";
}

/** The next step, with the commands for which the page has no button. `actions` are those with a button. */
export function NextStep({ health, actions = [] }: { health: Health; actions?: string[] }) {
  const { command, alternative } = health;
  const isShown = command !== null && !actions.includes(actionOf(command));
  return (
    <>
      <b>
        <Text text={isShown ? health.nextStep.replace(/\.$/, ":") : health.nextStep} />
      </b>
      {isShown && <Command text={command} />}
      {alternative && !actions.includes(actionOf(alternative.command)) && (
        <p class="quiet">
          <Text text={alternative.condition} />
          <Command text={alternative.command} />
        </p>
      )}
      {health.furtherSteps.map((step) => (
        <p key={step.command} class="quiet">
          <Text text={step.condition} />
          <Command text={step.command} />
        </p>
      ))}
    </>
  );
}

interface TableRow {
  key: string;
  cells: ComponentChildren[];
}

/** On a phone, each cell is a line with its heading. The roles remain when CSS changes the display of the elements. */
export function Table({ head, rows }: { head: string[]; rows: TableRow[] }) {
  return (
    <table role="table">
      <thead role="rowgroup">
        <tr role="row">
          {head.map((one) => (
            <th key={one} scope="col" role="columnheader">
              {one}
            </th>
          ))}
        </tr>
      </thead>
      <tbody role="rowgroup">
        {rows.map(({ key, cells: [first, ...others] }) => (
          <tr key={key} role="row">
            <th scope="row" role="rowheader">
              {first}
            </th>
            {others.map((one, index) => (
              <td key={index} role="cell" data-label={head[index + 1]}>
                <div>{one}</div>
              </td>
            ))}
          </tr>
        ))}
      </tbody>
    </table>
  );
}

export function Problem({ error, what, hasData = false }: { error: RequestError; what: string; hasData?: boolean }) {
  const { doubt } = useTrust();
  if ([0, 401].includes(error.status) && doubt?.kind === "no-answer") return null; // the headline says it
  if (error.status === 404)
    return (
      <p class="notice">
        There is no such {what}. <a href="#/">Show all canaries</a>
      </p>
    );
  return (
    <p class="notice bad" role="alert">
      <Text text={error.message} />
      {hasData && " What you see can be out of date."}
    </p>
  );
}

export function Loading() {
  return (
    <p class="quiet" role="status">
      Loading…
    </p>
  );
}
