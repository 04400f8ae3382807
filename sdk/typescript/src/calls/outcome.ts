// What a result alone does not show: its intent, and whether it is a replay or was revised.

import { oneLine } from "../errors.js";
import { isPlainObject, type Json, same } from "../json.js";

const CHANGES_CHARS_MAX = 4_000;

/** How a call was carried out. */
export interface Outcome<Result> {
  /** What the function returned. For a replay, or a write that the gate made, the recorded JSON. */
  value: Result;
  intentId: string;
  /** Whether the write was made earlier, so that this call wrote nothing. */
  isReplay: boolean;
  /** The payload that a reviewer put in the place of the submitted one, if any. */
  revised: Json | undefined;
  /** What a model has to know in addition to the value. Usually it is empty. */
  forModel: string;
}

export function outcomeOf<Result>(
  outcome: Omit<Outcome<Result>, "forModel">,
  asked: Json,
): Outcome<Result> {
  const notes = [];
  if (outcome.isReplay) {
    notes.push(
      `This is the recorded result of an earlier write (${outcome.intentId}). The call was not ` +
        "run again, and nothing was changed now.",
    );
  }
  if (outcome.revised !== undefined) notes.push(revisionNote(asked, outcome.revised));
  return { ...outcome, forModel: notes.join(" ") };
}

export function revisionNote(asked: Json, revised: Json): string {
  const changed = oneLine(changes(asked, revised, "").join("; "), CHANGES_CHARS_MAX);
  return `A reviewer revised this call before it ran: ${changed}. Do not repeat it to undo the revision.`;
}

/** The value as text that ends with the note. Without a note it is unchanged. */
export function withNote<T>(value: T, note: string): T | string {
  if (!note) return value;
  try {
    return `${typeof value === "string" ? value : JSON.stringify(value ?? null)}\n\n${note}`;
  } catch {
    // The write has happened, so a value without a JSON form must not become an error.
    return note;
  }
}

function changes(asked: unknown, revised: unknown, path: string): string[] {
  if (same(asked, revised)) return [];
  if (asked === undefined) return [`${path} is ${shown(revised)}`];
  if (revised === undefined) return [`${path} was removed`];
  if (isPlainObject(asked) && isPlainObject(revised)) {
    return Object.keys({ ...asked, ...revised }).flatMap((name) =>
      changes(asked[name], revised[name], path ? `${path}.${name}` : name),
    );
  }
  if (Array.isArray(asked) && Array.isArray(revised)) {
    if (asked.length !== revised.length) {
      return [`${path} has ${revised.length} items instead of ${asked.length}: ${shown(revised)}`];
    }
    return asked.flatMap((item, index) => changes(item, revised[index], `${path}[${index}]`));
  }
  return [`${path || "the payload"} is ${shown(revised)} instead of ${shown(asked)}`];
}

function shown(value: unknown): string {
  return oneLine(JSON.stringify(value));
}
