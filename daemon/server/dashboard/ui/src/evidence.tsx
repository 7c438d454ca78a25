import { useAnswer } from "./api";
import { Loading } from "./components";
import type { Rollback, Session } from "./types";

/** The files of the evidence, for a user whose own rights allow to read them. */
function EvidenceFiles({ namespace, name }: { namespace: string; name: string }) {
  const { data, error } = useAnswer<{ files: Record<string, string> }>(
    `/api/v1/evidence/${encodeURIComponent(namespace)}/${encodeURIComponent(name)}`,
    { canary: "", everySeconds: 3600 },
  );
  if (data === null) return error ? <p class="notice">{error.message}</p> : <Loading />;
  const order = ["summary.txt", "template.diff", "events.txt"];
  const files = Object.entries(data.files).sort(
    ([one], [other]) => (order.indexOf(one) + 1 || 9) - (order.indexOf(other) + 1 || 9) || one.localeCompare(other),
  );
  return (
    <>
      {files.map(([file, text], index) => (
        <details key={file} open={index === 0}>
          <summary>{file}</summary>
          <pre tabIndex={0}>{text || "(empty)"}</pre>
        </details>
      ))}
    </>
  );
}

/** What Pullback stored about the pods of the canary when it rolled it back. */
export function Evidence({ rollback, session }: { rollback: Rollback; session: Session | null }) {
  const { evidence } = rollback;
  if (evidence === null) return null;
  return (
    <section aria-labelledby="evidence">
      <h2 id="evidence">Evidence</h2>
      {evidence.configMap === null ? (
        <p>Nothing was stored.</p>
      ) : (
        <p>
          The states of the pods, their events and the changes of the pod template are in the ConfigMap{" "}
          <code>{evidence.configMap}</code>.
        </p>
      )}
      {evidence.configMap !== null &&
        session !== null &&
        (session.user ? (
          <EvidenceFiles namespace={rollback.namespace} name={evidence.configMap} />
        ) : (
          <p class="quiet">
            To read it in this page, run <code>pullback dashboard</code> on your computer.
          </p>
        ))}
      {evidence.missing.length > 0 && <p>Missing: {evidence.missing.join("; ")}</p>}
    </section>
  );
}
