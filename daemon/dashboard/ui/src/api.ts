// Reads the JSON API, and reads it again when the server reports a change.
import { useEffect, useRef, useState } from "preact/hooks";
import type { Session } from "./types";

const POLL_MS = 5_000;
const SILENT_MS = 25_000; // The server sends a heartbeat every 10 s.
const REOPEN_MS = 2_000;
const MIN_RELOAD_MS = 400;

// Control characters, and characters that change the direction of the text after them: a name must not look like another.
const INVISIBLE = /[\u0000-\u0008\u000b-\u001f\u007f-\u009f\u061c\u200e\u200f\u202a-\u202e\u2066-\u2069]/g;

export class RequestError extends Error {
  constructor(readonly status: number, message: string) {
    super(message);
  }
}

export async function request<T>(path: string, body?: unknown): Promise<T> {
  // The page's own URL can have a password in it, which fetch() refuses; `origin` has none.
  const url = new URL(path, location.origin);
  const options: RequestInit = body === undefined ? {} : {
    method: "POST",
    headers: { "Content-Type": "application/json" },
    body: JSON.stringify(body),
  };
  let response: Response;
  try {
    response = await fetch(url, { credentials: "same-origin", ...options });
  } catch {
    throw new RequestError(0, "Pullback does not answer.");
  }
  const text = await response.text();
  let document;
  try {
    document = JSON.parse(text, (_, value) => (typeof value === "string" ? value.replace(INVISIBLE, "") : value));
  } catch {
    throw new RequestError(response.status, `Pullback answered with status ${response.status}.`);
  }
  if (!response.ok) throw new RequestError(response.status, document.error ?? `Status ${response.status}`);
  return document;
}

export type Connection = "connecting" | "live" | "lost";
type Changed = string[] | null; // names of canaries; null: everything may have changed
type Listener = (changed: Changed) => void;

/** The event stream of the server. While there is none, listeners are called every few seconds. */
class Live {
  connection: Connection = "connecting";
  private listeners = new Set<Listener>();
  private watchers = new Set<() => void>();
  private source: EventSource | null = null;
  private silence = 0;
  private build = "";

  open = (): void => {
    this.source?.close();
    const source = new EventSource(new URL("/api/v1/events", location.origin), { withCredentials: true });
    this.source = source;
    source.addEventListener("connected", () => {
      this.resetTimeout("live");
      this.notify(null);
      void this.checkBuild();
    });
    source.addEventListener("heartbeat", () => this.resetTimeout("live"));
    source.addEventListener("change", (event) => {
      this.resetTimeout("live");
      this.notify(JSON.parse(event.data).canaries);
    });
    source.addEventListener("error", () => {
      this.set("lost");
      // The browser reconnects by itself, except after an HTTP error.
      if (source.readyState === EventSource.CLOSED) setTimeout(this.open, REOPEN_MS);
    });
    this.resetTimeout(this.connection);
  };

  start(): void {
    this.open();
    setInterval(() => this.connection !== "live" && this.notify(null), POLL_MS);
  }

  listen(listener: Listener): () => void {
    this.listeners.add(listener);
    return () => this.listeners.delete(listener);
  }

  watch(watcher: () => void): () => void {
    this.watchers.add(watcher);
    return () => this.watchers.delete(watcher);
  }

  private resetTimeout(connection: Connection): void {
    this.set(connection);
    clearTimeout(this.silence);
    this.silence = window.setTimeout(() => {
      this.set("lost");
      this.open();
    }, SILENT_MS);
  }

  private set(connection: Connection): void {
    if (connection === this.connection) return;
    this.connection = connection;
    this.watchers.forEach((watcher) => watcher());
  }

  private notify(changed: Changed): void {
    this.listeners.forEach((listener) => listener(changed));
  }

  private async checkBuild(): Promise<void> {
    const session = await request<Session>("/api/v1/session").catch(() => null);
    if (session === null) return;
    if (this.build && session.build !== this.build) location.reload(); // the server was updated
    this.build = session.build;
  }
}

export const live = new Live();

export function useConnection(): Connection {
  const [, update] = useState(0);
  useEffect(() => live.watch(() => update((count) => count + 1)), []);
  return live.connection;
}

export interface Loaded<T> {
  data: T | null;
  error: RequestError | null;
  reload: () => void;
}

/**
 * The answer for a path. It is read again when one of `canaries` (default: any) changes, and every `everySeconds`.
 * While another path is loading, the old answer stays.
 */
export function useAnswer<T>(path: string | null, { canary, everySeconds = 30 }:
    { canary?: string; everySeconds?: number } = {}): Loaded<T> {
  const [state, setState] = useState<{ data: T | null; error: RequestError | null }>({ data: null, error: null });
  const reload = useRef(() => {});
  useEffect(() => {
    if (path === null) return;
    let ended = false, running = false, again = false, last = 0, timer = 0;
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
  return { ...state, reload: () => reload.current() };
}
