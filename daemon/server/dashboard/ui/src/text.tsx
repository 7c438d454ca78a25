// The sentences of the server are plain text, as in a terminal: times are in UTC, and commands are in backticks.
// A page shows these times in the zone of its other times, and the commands as code. A person's words stay as they are.
import type { ComponentChildren } from "preact";
import { clock, serverTime, timeOfDay, timeZone } from "./format";

const COMMAND = /`((?:pullback|kubectl|helm|flux|argocd) [^`]*)`/;
const TIME = /\b(?:(\d{4}-\d\d-\d\d)[ T])?(\d\d:\d\d:\d\d)(?:\.\d+)?(?:Z\b|\+00:00)/;
const MARKED = new RegExp(`${COMMAND.source}|${TIME.source}`, "g");

/** `quotes` are the words of people in the text. */
export function Text({ text, quotes = [] }: { text: string; quotes?: (string | null)[] }) {
  const parts: ComponentChildren[] = [];
  let end = 0;
  for (const { 0: whole, 1: command, 2: day, 3: time, index } of text.matchAll(MARKED)) {
    if (isQuoted(text, index, quotes)) continue;
    parts.push(
      text.slice(end, index),
      command ? <code>{command}</code> : <LocalTime day={day} time={time!} written={whole} />,
    );
    end = index + whole.length;
  }
  return (
    <>
      {parts}
      {text.slice(end)}
    </>
  );
}

function LocalTime({ day, time, written }: { day: string | undefined; time: string; written: string }) {
  // Without a day, today only selects the offset of the zone.
  const moment = `${day ?? new Date(serverTime()).toISOString().slice(0, 10)}T${time}Z`;
  if (Number.isNaN(Date.parse(moment))) return <>{written}</>;
  return (
    <span title={written}>
      {day ? clock(moment) : timeOfDay(moment)} {timeZone(moment)}
    </span>
  );
}

function isQuoted(text: string, index: number, quotes: (string | null)[]): boolean {
  return quotes.some((quote) => {
    const start = quote ? text.lastIndexOf(quote, index) : -1;
    return start >= 0 && index < start + quote!.length;
  });
}

/** The first sentence, and the others. A person's words are not divided. */
export function splitFirstSentence(text: string, quotes: string[]): [string, string] {
  const end = [...text.matchAll(/\. /g)].find(({ index }) => !isQuoted(text, index + 1, quotes))?.index;
  return end === undefined ? [text, ""] : [text.slice(0, end + 1), text.slice(end + 2)];
}
