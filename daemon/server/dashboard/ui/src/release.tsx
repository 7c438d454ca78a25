import { useAnswer } from "./api";
import { Ago, Table } from "./components";
import { duration, percent } from "./format";
import { Text } from "./text";
import type { Canary, Pods as PodList } from "./types";

const NOTES = { passed: "passed", current: "now", failed: "rolled back", ahead: "" };

/** The weights through which a release goes, and how far this one is. */
export function Stages({ canary }: { canary: Canary }) {
  if (!canary.stages.length) return null;
  return (
    <ol class="stages" aria-label="Stages">
      {canary.stages.map(({ weight, soak, state }) => {
        const left = state === "current" && soak > 0 && canary.stage?.left;
        const note = left ? `${duration(left)} left` : NOTES[state] || (soak > 0 && duration(soak));
        return (
          <li key={weight} class={state} aria-current={state === "current" ? "step" : undefined}>
            <b>{percent(weight)}</b> {note}
          </li>
        );
      })}
    </ol>
  );
}

export function Pods({ canary, path }: { canary: Canary; path: string }) {
  const { data } = useAnswer<PodList>(`${path}/pods`, {
    canary: `${canary.namespace}/${canary.name}`,
    everySeconds: 5,
  });
  if (data === null) return null;
  const versions = { canary: `Canary ${canary.versionName ?? ""}`, stable: `Stable ${canary.stableName ?? ""}` };
  return (
    <section aria-labelledby="pods">
      <h2 id="pods">Pods</h2>
      {data.pods.length === 0 ? (
        <p class="quiet">
          <Text text={data.problem ?? "Neither version has pods."} />
        </p>
      ) : (
        <Table
          head={["Pod", "Version", "State", "Restarts", "Created"]}
          rows={data.pods.map((one) => ({
            key: one.name,
            cells: [
              one.name,
              versions[one.role],
              <span class={`tag ${one.ready ? "good" : "bad"}`}>
                {one.state}
                {one.state === "Running" && !one.ready && ", not ready"}
              </span>,
              one.restarts,
              <Ago time={one.created} />,
            ],
          }))}
        />
      )}
    </section>
  );
}
