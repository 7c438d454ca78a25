// The documents of /api/v1. docs/reference/http-api.md describes them.

export type State =
  | "action-required"
  | "rolling-back"
  | "rolled-back"
  | "blocked"
  | "waiting-for-approval"
  | "paused"
  | "progressing"
  | "idle";

export interface Health {
  state: State;
  why: string;
  causes: { name: string; text: string }[];
  course: string;
  quotes: string[];
  since: string | null;
  bakeEndsAt: string | null;
  isPromoting: boolean;
  furtherSteps: { condition: string; command: string }[];
  affectsUsers: boolean;
  nextStep: string;
  command: string | null;
  alternative: { condition: string; command: string } | null;
}

export interface Stage {
  weight: number;
  soak: number;
  since: string;
  left: number;
}

export interface CanaryRow {
  namespace: string;
  name: string;
  controller: string;
  phase: string;
  revision: string;
  version: string | null;
  stable: string | null;
  weight: number;
  isWeightKnown: boolean;
  isZeroUnproved: boolean;
  weightBefore: number | null;
  stage: Stage | null;
  rollback: string | null;
  health: Health;
}

export interface Counted {
  states: Record<State, number>;
  affectingUsers: number;
}

export interface Overview extends Counted {
  now: string;
  total: number;
  offset: number;
  unfiltered: Counted;
  namespaces: string[];
  freezes: { text: string; command: string }[];
  canaries: CanaryRow[];
}

/** Why people cannot rely on the page. The server never sends the kind `no-answer`. */
export interface Doubt {
  kind: "loading" | "outdated" | "no-daemon" | "no-leader" | "daemon-unknown" | "no-answer";
  headline: string;
  detail: string;
  since: string | null;
}

export interface Changes {
  now: string;
  position: string;
  canaries: string[] | null;
  doubt: Doubt | null;
  warning: string | null;
  build: string;
}

export interface GateAnswer {
  open: boolean;
  reason: string;
  detail: string;
  at?: string;
}

export interface Entry {
  isByPerson: boolean;
  at: string;
  kind: string;
  text: string;
  count: number;
  last: string | null;
}

export interface Revision {
  name: string;
  revision: string | null;
  version: string | null;
  versionName: string | null;
  phase: string;
  isSummary: boolean;
  started: string | null;
  promoted: string | null;
  images: { image: string; digest: string | null }[];
  weights: { weight: number; since: string }[];
  checks: { gate: string; name: string; state: string; detail: string; at: string }[];
  timeline: Entry[];
  droppedEntries: number;
}

/** An event on the time axis of the charts. Tone: bad, warn, good, accent or quiet. */
export interface Marker {
  at: string;
  lane: "rollbacks" | "alerts" | "people" | "gates" | "verdict";
  tone: string;
  label: string;
  text: string;
}

export interface Canary extends CanaryRow {
  now: string;
  kind: string;
  release: string;
  pending: { versionName: string | null; release: string } | null;
  record: string | null;
  versionName: string | null;
  stableName: string | null;
  configChanges: string[];
  next: string | null;
  protection: {
    state: string;
    signals: string[];
    detail: string;
    fix: string | null;
    coverage: { protocol: string; sees: string[]; misses: string[]; remedy: string | null; text: string } | null;
    limits?: string[];
  };
  steps: number[];
  stages: { weight: number; soak: number; state: "passed" | "current" | "failed" | "ahead" }[];
  gates: Record<string, GateAnswer & { answered: GateAnswer | null }>;
  paused: boolean;
  freeze: { by: string; reason: string; holds: boolean; broken: string | null } | null;
  verdict: {
    state: "healthy" | "unknown" | "suspect" | "failing";
    evidence: string;
    at: string;
    isCurrent: boolean;
  } | null;
  hold: { since: string; evidence: string; noReadyPod: boolean } | null;
  revisions: Revision[];
  rollbacks: Rollback[];
  markers: Marker[];
  comparison: ComparisonRow[];
  countedUntil: string | null;
}

export interface Rollback {
  namespace: string;
  name: string;
  canary: string;
  revision: string;
  version: string | null;
  versionName: string | null;
  current: boolean; // it belongs to the canary's present release
  isPage: boolean; // a page after the promotion, which has moved no traffic
  phase: string;
  trigger: string;
  reason: string;
  plainReason: string; // without a code and the probability of a false alarm
  requestedBy: string;
  dryRun: boolean;
  onset: string | null;
  received: string;
  decided: string | null;
  zeroed: string | null;
  proved: string | null;
  completed: string | null;
  secondsToZero: number | null;
  secondsToProof: number | null;
  driftCorrections: number;
  weights: { route: string; path: string; before: number; after: number }[];
  proof: string[];
  severity: string | null;
  evidence: { configMap: string | null; at: string; pods: number; missing: string[] } | null;
  cleanup: { state: string; detail: string; at: string } | null;
  followUps: { kind: string; name: string; state: string; detail: string; at: string }[];
  notices: {
    channel: string;
    pending: string[];
    delivered: string[];
    rejected: string[];
    deliveredAt: string | null;
    error: string | null;
  }[];
  message: string;
  plainMessage: string; // without a code
}

export interface RollbackDetails extends Rollback {
  now: string;
  state: "in-progress" | "at-zero" | "action-required" | "completed";
  weight: number | null;
  weightBefore: number | null;
  isFinished: boolean;
  releasedReason: string | null;
  title: string;
  cause: string;
  firstFailure: string | null;
  lastRequest: string | null;
  lastRequests: LastRequests | null;
  alert: { name: string; labels: Record<string, string>; annotations: Record<string, string>; startsAt: string } | null;
  links: { name: string; url: string }[];
  commands: string[];
  comparison: ComparisonRow[];
  countedUntil: string | null;
  health: Health | null;
}

export interface Pods {
  pods: { name: string; role: "canary" | "stable"; state: string; ready: boolean; restarts: number; created: string }[];
  problem: string | null;
}

/** Times are seconds since the epoch. */
export interface LastRequests extends Record<"canary" | "stable", { requests: number; failed: number }> {
  since: number;
  until: number;
}

export type Points = (number | null)[] | null;
export interface Pair {
  beforeRollback?: LastRequests;
  canary: Points;
  stable: Points;
}

export interface Answers {
  requests: number;
  statuses: { status: string; requests: number }[];
  meanMilliseconds: number | null;
}

export interface ComparisonRow {
  endpoint: string | null;
  canary: Answers;
  stable: Answers;
}

export type Measured = Record<"requests" | "errors" | "mean", Pair> & { isPromoted?: boolean };

export interface OverviewCharts {
  measured: Record<string, Measured | null>;
  start: number;
  step: number;
  problem: string | null;
  canaries: Record<string, { errors: Pair; p95: Pair }>;
}

export interface Criterion {
  name: string;
  canary: Points;
  stable: Points;
  min: number | null;
  max: number | null;
  problem: string | null;
}

export interface CanaryCharts {
  start: number;
  step: number;
  problem: string | null;
  series: Partial<Record<"requests" | "errors" | "p50" | "p95" | "p99", Pair>>;
  measured: Measured | null;
  criteria: Criterion[];
}

/** What a person can do instead of a refused action. */
export interface Offer {
  action: string;
  target: string;
  release: string;
  versionName: string | null;
  condition: string;
  command: string;
}

export interface Session {
  build: string;
  user: string | null;
  cluster: string | null;
  actions: string[];
}
