// Reads the JSON API, and reads it again when the server reports a change.
//
// Every request has a time limit. No tab keeps a connection open: a browser has only six for all tabs of one server.
import { useEffect, useRef, useState } from "preact/hooks";
import { serverTime, setServerTime } from "./format";
import type { Changes, Doubt, Offer } from "./types";

const POLL_MS = 1_000;
const HIDDEN_POLL_MS = 10_000; // A hidden tab shows only its title.
const CHANGES_SECONDS = 5;
const READ_SECONDS = 15;
const MIN_RELOAD_MS = 400;
const NO_DATA = "This page has no current data";
const SIGNED_OUT = "This page is no longer signed in";

// Control characters, and characters that change the direction of the text after them: a name must not look like another.
const INVISIBLE = /[\u0000-\u0008\u000b-\u001f\u007f-\u009f\u061c\u200e\u200f\u202a-\u202e\u2066-\u2069]/g;

export class RequestError extends Error {
  constructor(
    readonly status: number,
    message: string,
    readonly offer?: Offer,
  ) {
    super(message);
  }
}

let server = "Pullback";
let remedy = "";

/** From now on, errors name the command on this computer, so that nobody suspects the daemon. */
export function nameLocalServer(): void {
  server = "`pullback dashboard`";
  remedy = " If it has ended, start it again, and open the address that it prints.";
}

/** Status 0 of an error means that no answer has arrived. */
export async function request<T>(path: string, body?: unknown, seconds = READ_SECONDS): Promise<T> {
  // The page's own URL can have a password in it, which fetch() refuses; `origin` has none.
  const url = new URL(path, location.origin);
  const options: RequestInit =
    body === undefined
      ? { priority: "low" }
      : {
          method: "POST",
          headers: { "Content-Type": "application/json" },
          body: JSON.stringify(body),
          priority: "high", // an action goes before the reads that wait for a connection
        };
  const signal = AbortSignal.timeout(seconds * 1000);
  let response: Response;
  let text: string;
  try {
    // With the cache, a browser sends equal requests of several tabs one after the other.
    response = await fetch(url, { credentials: "same-origin", cache: "no-store", signal, ...options });
    text = await response.text();
  } catch {
    throw new RequestError(
      0,
      signal.aborted ? `${server} has not answered within ${seconds} s.` : `${server} does not answer.${remedy}`,
    );
  }
  let document;
  try {
    document = JSON.parse(text, (_, value) => (typeof value === "string" ? value.replace(INVISIBLE, "") : value));
  } catch {
    throw new RequestError(response.status, `${server} answered with status ${response.status}.`);
  }
  if (!response.ok)
    throw new RequestError(
      response.status,
      document.problem ?? document.error ?? `Status ${response.status}`,
      document.offer,
    );
  return document;
}

type Changed = string[] | null; // names of canaries; null: everything may have changed
type Listener = (changed: Changed) => void;

/** What the page knows about its own data. The server decides each doubt, except the one about its own silence. */
export interface Trust {
  isKnown: boolean;
  doubt: Doubt | null;
  warning: string | null;
}

/** Asks the server every second what has changed. */
class Live {
  trust: Trust = { isKnown: false, doubt: null, warning: null };
  private listeners = new Set<Listener>();
  private watchers = new Set<() => void>();
  private last: Changes | null = null;
  private timer = 0;
  private isAsking = false;

  start(): void {
    document.addEventListener("visibilitychange", this.ask);
    void this.ask();
  }

  listen(listener: Listener): () => void {
    this.listeners.add(listener);
    return () => this.listeners.delete(listener);
  }

  watch(watcher: () => void): () => void {
    this.watchers.add(watcher);
    return () => this.watchers.delete(watcher);
  }

  private ask = async (): Promise<void> => {
    if (this.isAsking) return;
    this.isAsking = true;
    clearTimeout(this.timer);
    // A browser stops the timers of a tab in the background, and a computer sleeps.
    if (this.last && !document.hidden && serverTime() - Date.parse(this.last.now) > 2 * HIDDEN_POLL_MS)
      this.lose(NO_DATA, "This page was not active. It keeps trying");
    try {
      this.receive(
        await request<Changes>(`/api/v1/changes?after=${this.last?.position ?? 0}`, undefined, CHANGES_SECONDS),
      );
    } catch (error) {
      const { status, message } = error as RequestError;
      if (status === 401)
        this.lose(
          SIGNED_OUT,
          remedy
            ? `${server} has started again, with a new secret. Open the address that it has printed`
            : "Load the page again, and sign in",
        );
      else this.lose(NO_DATA, `${message} The page keeps trying`);
    }
    this.isAsking = false;
    this.timer = window.setTimeout(this.ask, document.hidden ? HIDDEN_POLL_MS : POLL_MS);
  };

  private receive(changes: Changes): void {
    if (this.last && changes.build !== this.last.build) location.reload(); // the server was updated
    // A doubt changes what the server says about every canary.
    const changed = changes.doubt?.kind === this.trust.doubt?.kind ? changes.canaries : null;
    this.last = changes;
    setServerTime(changes.now);
    this.set({ isKnown: true, doubt: changes.doubt, warning: changes.warning });
    if (changed === null || changed.length > 0) this.listeners.forEach((listener) => listener(changed));
  }

  private lose(headline: string, detail: string): void {
    const since = this.last?.doubt?.kind === "outdated" ? this.last.doubt.since : (this.last?.now ?? null);
    const doubt: Doubt = { kind: "no-answer", headline, detail, since };
    this.set({ isKnown: true, doubt, warning: null });
  }

  private set(trust: Trust): void {
    if (JSON.stringify(trust) === JSON.stringify(this.trust)) return;
    this.trust = trust;
    this.watchers.forEach((watcher) => watcher());
  }
}

export const live = new Live();

export function useTrust(): Trust {
  const [, update] = useState(0);
  useEffect(() => {
    const render = () => update((count) => count + 1);
    render(); // the first answer can arrive before this effect
    return live.watch(render);
  }, []);
  return live.trust;
}

export interface Loaded<T> {
  data: T | null;
  error: RequestError | null;
  isOld: boolean; // the data is from an earlier answer, and cannot be renewed
  reload: () => void;
}

/**
 * The answer for a path. It is read again when one of `canaries` (default: any) changes, and every `everySeconds`.
 * While another path is loading, the old answer stays.
 */
export function useAnswer<T>(
  path: string | null,
  { canary, everySeconds = 30 }: { canary?: string; everySeconds?: number } = {},
): Loaded<T> {
  const [state, setState] = useState<{ data: T | null; error: RequestError | null }>({ data: null, error: null });
  const reload = useRef(() => {});
  useEffect(() => {
    if (path === null) return;
    let ended = false;
    let running = false;
    let again = false;
    let last = 0;
    let timer = 0;
    const load = async (): Promise<void> => {
      if (running) {
        again = true;
        return;
      }
      running = true;
      last = performance.now();
      try {
        const data = await request<T>(path);
        if (!ended) setState({ data, error: null });
      } catch (error) {
        if (!ended) setState((before) => ({ data: before.data, error: error as RequestError }));
        if ((error as RequestError).status === 0) again = true;
        await new Promise((resolve) => setTimeout(resolve, POLL_MS));
      }
      running = false;
      if (again && !ended) {
        again = false;
        schedule();
      }
    };
    const schedule = (): void => {
      clearTimeout(timer);
      timer = window.setTimeout(load, Math.max(0, last + MIN_RELOAD_MS - performance.now()));
    };
    reload.current = schedule;
    void load();
    const stop = live.listen((changed) => {
      if (changed === null || canary === undefined || changed.includes(canary)) schedule();
    });
    const regular = setInterval(() => document.visibilityState === "visible" && schedule(), everySeconds * 1000);
    return () => {
      ended = true;
      stop();
      clearTimeout(timer);
      clearInterval(regular);
    };
  }, [path, canary, everySeconds]);
  const isOld = useTrust().doubt?.kind === "no-answer" || state.error !== null;
  return { ...state, isOld, reload: () => reload.current() };
}
