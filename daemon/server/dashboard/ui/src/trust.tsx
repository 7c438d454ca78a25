// What is not current says so. A doubt is the headline of every page, and nothing is called healthy or protected in it.
import { useTrust } from "./api";
import { Ago, Clock } from "./components";
import { timeZone } from "./format";
import { Text } from "./text";
import type { Canary, Health } from "./types";

export function Headline() {
  const { doubt, warning } = useTrust();
  return (
    <>
      {doubt && (
        <section
          class={`doubt ${doubt.kind === "loading" ? "warn" : "bad"}`}
          role="alert"
          aria-label="Warning about this page"
        >
          <h1>{doubt.headline}</h1>
          {doubt.since && (
            <p>
              Since <Clock time={doubt.since} /> {timeZone(doubt.since)},{" "}
              <b>
                <Ago time={doubt.since} />
              </b>
            </p>
          )}
          <p>
            <Text text={doubt.detail.replace(/^./, (first) => first.toUpperCase())} />.
          </p>
        </section>
      )}
      {warning && (
        <p class="notice warn">
          <Text text={warning} />
        </p>
      )}
    </>
  );
}

export function ConnectionStatus() {
  const { isKnown, doubt } = useTrust();
  if (!isKnown)
    return (
      <span class="connection" role="status">
        Connecting…
      </span>
    );
  if (doubt === null)
    return (
      <span class="connection live" role="status">
        Live
      </span>
    );
  return (
    <span class="connection lost" role="status">
      {doubt.kind === "no-answer" ? "No connection" : doubt.headline}
    </span>
  );
}

/** The server leaves its assurances out while it has a doubt. From an answer that has become old, the page removes them. */
export function oldHealth(health: Health): Health {
  if (!health.course) return health;
  const why = [...health.causes.map((one) => one.text), "Its present state is unknown."].join(" ");
  return { ...health, why, nextStep: "Use `pullback status` until this page has data again.", command: null };
}

export function oldCanary(canary: Canary): Canary {
  const { protection, verdict } = canary;
  return {
    ...canary,
    health: oldHealth(canary.health),
    verdict: verdict?.state === "healthy" ? { ...verdict, isCurrent: false } : verdict,
    protection:
      protection.signals.length === 0
        ? protection
        : { state: "unknown", signals: [], detail: "this page has no current data", fix: null, coverage: null },
  };
}
