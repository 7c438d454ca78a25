import { useEffect, useRef, useState } from "preact/hooks";
import { RequestError, request } from "./api";
import { Command, actionOf } from "./components";
import type { Canary, Session } from "./types";

interface Action {
  name: string;
  label: string;
  needsReason: boolean;
  isOffered: (canary: Canary) => boolean;
}

const ANALYSED = ["Waiting", "Progressing", "WaitingPromotion"];
const PROMOTED = ["Promoting", "Finalising", "Succeeded"];
const isAnalysed = (canary: Canary) => ANALYSED.includes(canary.phase);
const activeRollback = (canary: Canary) =>
  canary.rollbacks.find((one) => !["Completed", "Failed", "DryRun"].includes(one.phase));

// The commands give up earlier: they wait 30 s for the daemon, and 5 min for the pods of a revert.
const ACTION_SECONDS = 60, REVERT_SECONDS = 420;
const RETRY_MS = 3_000, RESULT_MS = 60_000;

const ACTIONS: Action[] = [
  { name: "rollback", label: "Roll back", needsReason: true,
    isOffered: (canary) => (isAnalysed(canary) || canary.weight > 0) && !activeRollback(canary) },
  { name: "approve", label: "Approve promotion", needsReason: true, // an approval ends no hold
    isOffered: (canary) => isAnalysed(canary) && !activeRollback(canary) && !canary.hold && !["Argo Rollouts", "none"].includes(canary.controller) },
  { name: "pause", label: "Pause", needsReason: false,
    isOffered: (canary) => !canary.paused && isAnalysed(canary) && !activeRollback(canary) },
  { name: "resume", label: "Resume", needsReason: false, isOffered: (canary) => canary.paused || canary.hold?.noReadyPod === false },
  { name: "promote", label: "Skip soak times", needsReason: false,
    isOffered: (canary) => isAnalysed(canary) && !activeRollback(canary) && canary.controller !== "Argo Rollouts" },
  { name: "release", label: "End the rollback", needsReason: false,
    isOffered: (canary) => activeRollback(canary) !== undefined },
  { name: "revert", label: "Bring the last version back", needsReason: false,
    isOffered: (canary) => PROMOTED.includes(canary.phase) || [canary.health.command, canary.next].some((one) => actionOf(one) === "revert") },
];

export function Actions({ canary, session, done }: { canary: Canary; session: Session; done: () => void }) {
  const [chosen, setChosen] = useState<Action | null>(null);
  const [message, setMessage] = useState<Result | null>(null);
  // The result of an action ends with its release. A retry has the same name, so it also ends with the time.
  useEffect(() => {
    const timer = setTimeout(() => setMessage(null), RESULT_MS);
    return () => clearTimeout(timer);
  }, [message]);
  const offered = ACTIONS.filter((one) => session.actions.includes(one.name) && one.isOffered(canary));
  if (session.actions.length === 0) return null;
  // The next step comes first. The alternative comes last, with the condition for it.
  const { command, alternative } = canary.health, next = actionOf(command), other = actionOf(alternative?.command);
  offered.sort((one, another) => Number(another.name === next) - Number(one.name === next));
  const button = (one: Action) => (
    <button key={one.name} type="button" class={one.name === "rollback" ? "danger" : one.name === next ? "primary" : ""} onClick={() => setChosen(one)}>
      {one.label}
    </button>
  );
  return (
    <div class="actions">
      {offered.filter((one) => one.name !== other).map(button)}
      {offered.filter((one) => one.name === other).map((one) => <p key={one.name} class="quiet">{alternative!.condition} {button(one)}</p>)}
      <p role="status">{message?.release === canary.release && message.message}</p>
      {chosen && <Dialog action={chosen} canary={canary} close={(result) => {
        setChosen(null);
        setMessage(result);
        done();
      }} />}
    </div>
  );
}

interface Result {
  succeeded: boolean;
  message: string;
  release: string | null;
}

interface Preview {
  effect: string;
  changes: Record<string, unknown>;
  command: string;
  weights: string[];
}

/** Shows what the action writes, and asks for a reason. */
function Dialog({ action, canary, close }: { action: Action; canary: Canary; close: (result: Result | null) => void }) {
  const dialog = useRef<HTMLDialogElement>(null);
  const [reason, setReason] = useState("");
  const [weight, setWeight] = useState(100);
  const [preview, setPreview] = useState<Preview | null>(null);
  const [refusal, setRefusal] = useState<{ text: string; isFinal: boolean } | null>(null); // why the action would not work
  const [attempt, setAttempt] = useState(0);
  const [problem, setProblem] = useState(""); // why it did not work
  const [running, setRunning] = useState(false);
  // The version that the person saw when the dialog opened. The server refuses the action for any other.
  const [{ release: revision, versionName }] = useState(canary);
  // The same holds for the version that the printed command brings back.
  const [target] = useState(/^pullback revert .* --to (\S+)$/m.exec(`${canary.health.command}\n${canary.next}`)?.[1]);
  const asked = {
    namespace: canary.namespace, name: canary.name, reason: reason.trim(),
    ...(action.name === "promote" && { weight }),
    ...(revision && { revision }),
    ...(action.name === "revert" && { target }),
  };
  useEffect(() => {
    const opener = document.activeElement as HTMLElement | null;
    dialog.current!.showModal();
    return () => opener?.focus();
  }, []);
  useEffect(() => {
    let ended = false, retry = 0;
    const timer = setTimeout(async () => {
      try {
        const found = await request<Preview>(`/api/v1/actions/${action.name}/preview`, asked);
        if (!ended) [setPreview(found), setRefusal(null)];
      } catch (error) {
        const { status, message } = error as RequestError;
        // Only the cluster's state or the input refuses an action. A person can still send one whose preview has failed.
        if (!ended) [setPreview(null), setRefusal({ text: message, isFinal: [400, 409].includes(status) })];
        retry = window.setTimeout(() => !ended && setAttempt(attempt + 1), RETRY_MS);
      }
    }, preview ? 300 : 0);
    return () => {
      ended = true;
      clearTimeout(timer);
      clearTimeout(retry);
    };
  }, [reason, weight, attempt, canary.release]);

  const run = async (event: Event) => {
    event.preventDefault();
    setRunning(true);
    setProblem("");
    try {
      const result = await request<Result>(
        `/api/v1/actions/${action.name}`, asked, action.name === "revert" ? REVERT_SECONDS : ACTION_SECONDS);
      if (result.succeeded) return close(result);
      setProblem(result.message);
    } catch (error) {
      const { status, message } = error as RequestError;
      setProblem(status === 0 ? `${message} The action may not have reached the cluster. Check it with pullback status.` : message);
    }
    setRunning(false);
  };
  return (
    <dialog ref={dialog} aria-labelledby="action" onClose={() => close(null)}
      onCancel={(event) => running && event.preventDefault()}>
      <form onSubmit={run}>
        <h2 id="action">{action.label}: {canary.namespace}/{canary.name} <bdi>{versionName}</bdi></h2>
        {preview && <p>{preview.effect}</p>}
        {preview && preview.weights.length > 0 && <ul>{preview.weights.map((one) => <li key={one}>{one}</li>)}</ul>}
        {action.name === "promote" && <label>Up to this weight in percent
          <input type="number" min="1" max="100" value={weight} required
            onInput={(event) => setWeight(event.currentTarget.valueAsNumber || 0)} /></label>}
        <label>Reason{action.needsReason ? "" : " (optional)"}
          <textarea rows={2} maxLength={1000} required={action.needsReason} value={reason} autofocus
            onInput={(event) => setReason(event.currentTarget.value)} /></label>
        {preview && Object.keys(preview.changes).length > 0 && <details open={preview.weights.length === 0}>
          <summary>What is written</summary>
          {Object.entries(preview.changes).map(([name, change]) => <figure key={name}>
            <figcaption>{name}</figcaption>
            <pre tabIndex={0}>{typeof change === "string" ? change : JSON.stringify(change, null, 2)}</pre>
          </figure>)}
        </details>}
        {preview && <div class="quiet">The same in a terminal: <Command text={preview.command} /></div>}
        {(problem || refusal) && <p class="notice bad lines" role="alert">{problem || refusal?.text}</p>}
        <div class="buttons">
          <button type="button" disabled={running} onClick={() => close(null)}>Cancel</button>
          <button type="submit" class={action.name === "rollback" ? "danger" : "primary"}
            disabled={running || (action.needsReason && !reason.trim()) || refusal?.isFinal}>
            {running ? "In progress…" : action.label}
          </button>
        </div>
      </form>
    </dialog>
  );
}
