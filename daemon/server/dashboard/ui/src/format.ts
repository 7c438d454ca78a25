import { useEffect, useState } from "preact/hooks";
import type { Health, State } from "./types";

export const STATES: Record<State, { label: string; tone: "bad" | "warn" | "active" | "quiet"; sign: string }> = {
  "action-required": { label: "Action required", tone: "bad", sign: "!" },
  "rolling-back": { label: "Rolling back", tone: "bad", sign: "↓" },
  "rolled-back": { label: "Rolled back", tone: "warn", sign: "✕" },
  blocked: { label: "Blocked", tone: "warn", sign: "!" },
  "waiting-for-approval": { label: "Needs approval", tone: "warn", sign: "?" },
  paused: { label: "Paused", tone: "warn", sign: "‖" },
  progressing: { label: "In analysis", tone: "active", sign: "↑" },
  idle: { label: "No analysis", tone: "quiet", sign: "✓" },
};

/** Red is for canaries that affect users now. */
export function toneOf(health: Health): string {
  return health.affectsUsers ? "bad" : STATES[health.state].tone;
}

export function percent(value: number): string {
  return `${Number(value.toFixed(value < 10 ? 1 : 0))}%`;
}

/** `0.08 s`, `12 s`, `4 min`, `2 h 10 min`, `3 days`. */
export function duration(seconds: number): string {
  if (seconds < 1) return `${seconds.toFixed(2)} s`;
  if (seconds < 10) return `${Number(seconds.toFixed(1))} s`;
  if (seconds < 90) return `${Math.round(seconds)} s`;
  const minutes = Math.round(seconds / 60);
  if (minutes < 90) return `${minutes} min`;
  const hours = Math.floor(minutes / 60);
  if (hours < 48) return minutes % 60 && hours < 10 ? `${hours} h ${minutes % 60} min` : `${hours} h`;
  return `${Math.round(hours / 24)} days`;
}

export function milliseconds(value: number): string {
  return value < 1000 ? `${Number(value.toPrecision(3))} ms` : `${(value / 1000).toPrecision(3)} s`;
}

export function rate(value: number): string {
  return `${Number(value.toPrecision(3))}/s`;
}

export function clock(time: string | number): string {
  const date = new Date(time);
  const today = date.toDateString() === new Date().toDateString();
  const day = today ? "" : `${date.toLocaleDateString(undefined, { month: "short", day: "numeric" })} `;
  return day + timeOfDay(time);
}

export function timeOfDay(time: string | number): string {
  return new Date(time).toLocaleTimeString(undefined, {
    hour: "2-digit",
    minute: "2-digit",
    second: "2-digit",
    hour12: false,
  });
}

/** The abbreviation of the time zone in which `clock` writes this time. */
export function timeZone(time: string): string {
  const parts = new Intl.DateTimeFormat(undefined, { timeZoneName: "short" }).formatToParts(new Date(time));
  return parts.find((one) => one.type === "timeZoneName")?.value ?? "";
}

let ahead = 0; // milliseconds by which the clock of the server is ahead of the browser's

export function setServerTime(now: string): void {
  ahead = Date.parse(now) - Date.now();
}

export function serverTime(): number {
  return Date.now() + ahead;
}

/** Renders the component again every `seconds`. */
export function useTicks(seconds: number): void {
  const [, tick] = useState(0);
  useEffect(() => {
    const timer = setInterval(() => tick((count) => count + 1), seconds * 1000);
    return () => clearInterval(timer);
  }, [seconds]);
}

export function canaryLink(namespace: string, name: string): string {
  return `#/canaries/${encodeURIComponent(namespace)}/${encodeURIComponent(name)}`;
}

export function rollbackLink(namespace: string, name: string): string {
  return `#/rollbacks/${encodeURIComponent(namespace)}/${encodeURIComponent(name)}`;
}
