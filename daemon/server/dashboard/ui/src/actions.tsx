import { useEffect, useRef, useState } from "preact/hooks";
import { actionOf } from "./components";
import { type Action, Dialog, type Question, type Result } from "./dialog";
import { Text } from "./text";
import type { Canary, Session } from "./types";

interface Button extends Action {
  isOffered: (canary: Canary) => boolean;
}

const ANALYSED = ["Waiting", "Progressing", "WaitingPromotion"];
const PROMOTED = ["Promoting", "Finalising", "Succeeded"];
const isAnalysed = (canary: Canary) => ANALYSED.includes(canary.phase);
const activeRollback = (canary: Canary) =>
  canary.rollbacks.find((one) => !["Completed", "Failed", "DryRun"].includes(one.phase));

const RESULT_MS = 60_000;

const ACTIONS: Button[] = [
  {
    name: "rollback",
    label: "Roll back",
    needsReason: true,
    isOffered: (canary) =>
      (isAnalysed(canary) || (canary.weight > 0 && !PROMOTED.includes(canary.phase))) && !activeRollback(canary),
  },
  {
    name: "approve",
    label: "Approve promotion",
    needsReason: true, // an approval ends no hold
    isOffered: (canary) =>
      isAnalysed(canary) &&
      !canary.pending &&
      !activeRollback(canary) &&
      !canary.hold &&
      !["Argo Rollouts", "none"].includes(canary.controller),
  },
  {
    name: "pause",
    label: "Pause",
    needsReason: false,
    isOffered: (canary) => !canary.paused && isAnalysed(canary) && !activeRollback(canary),
  },
  {
    name: "resume",
    label: "Resume",
    needsReason: false,
    isOffered: (canary) => canary.paused || canary.hold?.noReadyPod === false,
  },
  {
    name: "promote",
    label: "Skip soak times",
    needsReason: false,
    isOffered: (canary) =>
      isAnalysed(canary) && !canary.pending && !activeRollback(canary) && canary.controller !== "Argo Rollouts",
  },
  {
    name: "release",
    label: "End the rollback",
    needsReason: false,
    isOffered: (canary) => activeRollback(canary) !== undefined,
  },
  {
    name: "revert",
    label: "Bring the last version back",
    needsReason: false,
    isOffered: (canary) =>
      PROMOTED.includes(canary.phase) || [canary.health.command, canary.next].some((one) => actionOf(one) === "revert"),
  },
];

/** A release keeps this name when a record ties it to its pod template. */
const withoutTemplate = (release: string | null) => release?.split("@")[0];

/** An action is for the deployed version, and a revert for the target of the printed command. */
function askAbout(action: Action, canary: Canary): Question {
  const { release, versionName } = canary.pending ?? canary;
  const target = /^pullback revert .* --to (\S+)$/m.exec(`${canary.health.command}\n${canary.next}`)?.[1] ?? "";
  return { action, release, versionName, target, reason: "" };
}

export function Actions({ canary, session, done }: { canary: Canary; session: Session; done: () => void }) {
  const [question, setQuestion] = useState<Question | null>(null);
  const [result, setResult] = useState<(Result & { reason: string }) | null>(null);
  const opener = useRef<HTMLElement | null>(null);
  const status = useRef<HTMLParagraphElement>(null);
  // The result of an action ends with its release. A retry has the same name, so it also ends with the time.
  useEffect(() => {
    const timer = setTimeout(() => setResult(null), RESULT_MS);
    return () => clearTimeout(timer);
  }, [result]);
  // Most actions remove their own button, so their result gets the focus.
  useEffect(() => {
    if (question !== null || opener.current === null) return;
    (result === null && opener.current.isConnected ? opener.current : status.current)?.focus();
  }, [question]);
  const permitted = ACTIONS.filter((one) => session.actions.includes(one.name));
  if (permitted.length === 0) return null;
  const offered = permitted.filter((one) => one.isOffered(canary));
  // The next step comes first. The alternative comes last, with the condition for it.
  const { command, alternative } = canary.health;
  const next = actionOf(command);
  const other = actionOf(alternative?.command);
  offered.sort((one, another) => Number(another.name === next) - Number(one.name === next));
  const emphasisOf = (action: Action) => {
    if (action.name === "rollback") return "danger";
    return action.name === next ? "primary" : "";
  };
  const button = (one: Action) => (
    <button
      key={one.name}
      type="button"
      class={emphasisOf(one)}
      onClick={(event) => {
        opener.current = event.currentTarget;
        setQuestion(askAbout(one, canary));
      }}
    >
      {one.label}
    </button>
  );
  const isCurrent = result !== null && withoutTemplate(result.release) === withoutTemplate(canary.release);
  return (
    <div class="actions">
      {offered.filter((one) => one.name !== other).map(button)}
      {offered
        .filter((one) => one.name === other)
        .map((one) => (
          <p key={one.name} class="quiet">
            {alternative!.condition} {button(one)}
          </p>
        ))}
      <p ref={status} key="result" role="status" tabIndex={-1}>
        {isCurrent && <Text text={result.message} quotes={[result.reason]} />}
      </p>
      {question && (
        <Dialog
          key={`${question.action.name} ${question.release}`}
          question={question}
          canary={canary}
          actions={permitted}
          ask={setQuestion}
          close={(closed, reason = "") => {
            setQuestion(null);
            setResult(closed && { ...closed, reason });
            done();
          }}
        />
      )}
    </div>
  );
}
