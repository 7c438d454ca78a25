// The dialog of an action. It confirms the version that the person has seen, and the server refuses it for any other.
// Its preview follows the canary until the action begins. From then on, the changes of the canary are its own progress.
import { useEffect, useRef, useState } from "preact/hooks";
import { RequestError, request, useTrust } from "./api";
import { Command } from "./components";
import { Text } from "./text";
import type { Canary, Offer } from "./types";

export interface Action {
  name: string;
  label: string;
  needsReason: boolean;
}

/** What a dialog asks the person to confirm. `target` is the version that a revert brings back. */
export interface Question {
  action: Action;
  release: string;
  versionName: string | null;
  target: string;
  reason: string;
}

export interface Result {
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

interface Refusal {
  text: string;
  isFinal: boolean;
  offer?: Offer;
}

// The commands give up earlier: they wait 30 s for the daemon, and 5 min for the pods of a revert.
const ACTION_SECONDS = 60;
const REVERT_SECONDS = 420;
const RETRY_MS = 3_000;
const TYPING_MS = 300;

/** Only the cluster's state or the input refuses an action. A person can still send one whose preview has failed. */
function readRefusal({ status, message, offer }: RequestError): Refusal {
  return { text: message, isFinal: [400, 409].includes(status), offer };
}

/** What the action would do now, or why it would not work. */
function usePreview(action: Action, asked: object, canary: Canary, isRunning: boolean) {
  const [answer, setAnswer] = useState<{ preview?: Preview; refusal?: Refusal }>({});
  const [attempt, setAttempt] = useState(0);
  const { release, pending, phase, weight, rollback, paused, health } = canary;
  const facts = JSON.stringify([
    asked,
    release,
    pending,
    phase,
    weight,
    rollback,
    paused,
    health.state,
    useTrust().doubt?.kind,
  ]);
  useEffect(() => {
    if (isRunning) return;
    let ended = false;
    let timer = window.setTimeout(
      async () => {
        try {
          const preview = await request<Preview>(`/api/v1/actions/${action.name}/preview`, asked);
          if (!ended) setAnswer({ preview });
        } catch (error) {
          if (ended) return;
          setAnswer({ refusal: readRefusal(error as RequestError) });
          timer = window.setTimeout(() => setAttempt(attempt + 1), RETRY_MS);
        }
      },
      answer.preview ? TYPING_MS : 0,
    );
    return () => {
      ended = true;
      clearTimeout(timer);
    };
  }, [facts, attempt, isRunning]);
  return answer;
}

interface Props {
  question: Question;
  canary: Canary;
  /** The actions whose dialog a refusal can offer. */
  actions: Action[];
  ask: (question: Question) => void;
  close: (result: Result | null, reason?: string) => void;
}

export function Dialog({ question, canary, actions, ask, close }: Props) {
  const { action } = question;
  const dialog = useRef<HTMLDialogElement>(null);
  const notice = useRef<HTMLDivElement>(null);
  const [reason, setReason] = useState(question.reason);
  const [weight, setWeight] = useState(100);
  const [failure, setFailure] = useState<Refusal | null>(null); // why the action did not work
  const [isRunning, setRunning] = useState(false);
  const asked = {
    namespace: canary.namespace,
    name: canary.name,
    reason: reason.trim(),
    ...(action.name === "promote" && { weight }),
    ...(question.release && { revision: question.release }),
    ...(action.name === "revert" && { target: question.target }),
  };
  const { preview, refusal } = usePreview(action, asked, canary, isRunning);
  useEffect(() => dialog.current!.showModal(), []);
  // The button has lost the focus while it was disabled.
  useEffect(() => notice.current?.focus(), [failure, isRunning]);

  const run = async (event: Event) => {
    event.preventDefault();
    setRunning(true);
    setFailure(null);
    try {
      const result = await request<Result>(
        `/api/v1/actions/${action.name}`,
        asked,
        action.name === "revert" ? REVERT_SECONDS : ACTION_SECONDS,
      );
      if (result.succeeded) return close(result, asked.reason);
      setFailure({ text: result.message, isFinal: false });
    } catch (error) {
      const found = readRefusal(error as RequestError);
      const doubt = " The action may not have reached the cluster. Check it with `pullback status`.";
      setFailure((error as RequestError).status === 0 ? { ...found, text: found.text + doubt } : found);
    }
    setRunning(false);
  };
  // An offer is for the present state, so the newer one counts.
  const problem = refusal?.offer ? refusal : (failure ?? refusal);
  const offer = problem?.offer;
  const offered = actions.find((one) => one.name === offer?.action);
  const shown = offer ? undefined : preview;
  return (
    <dialog
      ref={dialog}
      aria-labelledby="action"
      onClose={() => close(null)}
      onCancel={(event) => isRunning && event.preventDefault()}
    >
      <form onSubmit={run}>
        <h2 id="action">
          {action.label}: {canary.namespace}/{canary.name} <bdi>{question.versionName}</bdi>
        </h2>
        {shown && (
          <p>
            <Text text={shown.effect} />
          </p>
        )}
        {shown && shown.weights.length > 0 && (
          <ul>
            {shown.weights.map((one) => (
              <li key={one}>{one}</li>
            ))}
          </ul>
        )}
        {action.name === "promote" && (
          <label>
            Up to this weight in percent
            <input
              type="number"
              min="1"
              max="100"
              value={weight}
              required
              onInput={(event) => setWeight(event.currentTarget.valueAsNumber || 0)}
            />
          </label>
        )}
        <label>
          Reason{action.needsReason ? "" : " (optional)"}
          <textarea
            rows={2}
            maxLength={1000}
            required={action.needsReason}
            value={reason}
            readOnly={isRunning}
            autofocus
            onInput={(event) => setReason(event.currentTarget.value)}
          />
        </label>
        {isRunning && (
          <div ref={notice} class="notice" role="status" tabIndex={-1}>
            In progress. {action.name === "revert" && <Text text={canary.health.why} quotes={canary.health.quotes} />}
          </div>
        )}
        {!isRunning && problem && (
          <div ref={notice} class="notice bad lines" role="alert" tabIndex={-1}>
            <Text text={problem.text} quotes={[asked.reason]} />
            {offer && (
              <>
                <p>{offer.condition}</p>
                <Command text={offer.command} />
              </>
            )}
          </div>
        )}
        <div class="buttons">
          <button type="button" disabled={isRunning} onClick={() => close(null)}>
            Cancel
          </button>
          <button
            type="submit"
            class={action.name === "rollback" ? "danger" : "primary"}
            disabled={isRunning || (action.needsReason && !reason.trim()) || refusal?.isFinal || offer !== undefined}
          >
            {isRunning ? "In progress…" : action.label}
          </button>
          {!isRunning && offer && offered && (
            <button type="button" class="primary" onClick={() => ask({ ...offer, action: offered, reason })}>
              {offered === action ? `Continue with ${offer.versionName ?? "the new version"}` : offered.label}
            </button>
          )}
        </div>
        {shown && <Changes preview={shown} />}
      </form>
    </dialog>
  );
}

/** It can be long, so it follows the buttons. */
function Changes({ preview }: { preview: Preview }) {
  return (
    <>
      {Object.keys(preview.changes).length > 0 && (
        <details open={preview.weights.length === 0}>
          <summary>What is written</summary>
          {Object.entries(preview.changes).map(([name, change]) => (
            <figure key={name}>
              <figcaption>{name}</figcaption>
              <pre tabIndex={0}>{typeof change === "string" ? change : JSON.stringify(change, null, 2)}</pre>
            </figure>
          ))}
        </details>
      )}
      <div class="quiet">
        The same in a terminal: <Command text={preview.command} />
      </div>
    </>
  );
}
