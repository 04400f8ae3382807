// Values that a tool's schema adds to the model's input, and that may differ in each parse.
//
// Invariant: an earlier form of a call differs from it only in members that the model left out.

import { isDeepStrictEqual } from "node:util";
import type { Call } from "../calls/call.js";
import { hasOriginOf, isAlike, isIntentOf } from "../calls/paused.js";
import { type Schema, withDates } from "../calls/revision.js";
import type { Intent, Phase } from "../client/models.js";
import type { Gate } from "../gate.js";
import { isPlainObject, same } from "../json.js";

/** How many of the resource's newest intents are searched for an earlier form. */
const NEWEST_MAX = 1_000;

export type Path = readonly (string | number)[];

/** The places at which `parsed` has a member that the model did not send. */
export function defaultedPaths(sent: unknown, parsed: unknown, path: Path = []): Path[] {
  if (Array.isArray(sent) && Array.isArray(parsed) && sent.length === parsed.length) {
    return parsed.flatMap((item, index) => defaultedPaths(sent[index], item, [...path, index]));
  }
  if (!isPlainObject(sent) || !isPlainObject(parsed)) return [];
  return Object.entries(parsed).flatMap(([name, value]) => {
    if (Object.hasOwn(sent, name)) return defaultedPaths(sent[name], value, [...path, name]);
    return value === undefined ? [] : [[...path, name]];
  });
}

/** A copy of `target` with the values that `source` has at these places. */
export function withValuesOf<T>(source: unknown, target: T, paths: readonly Path[]): T {
  const copy = structuredClone(target);
  for (const path of paths) {
    const [value, parent] = [valueAt(source, path), valueAt(copy, path.slice(0, -1))];
    if (value === undefined || !isPlainObject(parent)) continue;
    parent[path.at(-1) as string] = withDates(structuredClone(value), valueAt(target, path));
  }
  return copy;
}

/** The defaults that get another value if the input is parsed again. */
export async function generatedPaths(
  schema: Schema | undefined,
  sent: unknown,
  parsed: unknown,
): Promise<Path[]> {
  const again = await schema?.["~standard"].validate(structuredClone(sent));
  if (!again || again.issues) return [];
  return defaultedPaths(sent, parsed).filter(
    (path) => !isDeepStrictEqual(valueAt(again.value, path), valueAt(parsed, path)),
  );
}

export interface Search {
  call: Call;
  /** Makes the same call with other arguments. */
  callWith: (args: object) => Call;
  /** The places at which an earlier form may differ. */
  paths: () => Path[] | Promise<Path[]>;
}

/** The call with the defaults of each intent that it may repeat, newest first. */
export async function* earlierForms(
  gate: Gate,
  { call, callWith, paths }: Search,
  phase?: Phase,
): AsyncGenerator<Call, void> {
  const { resource, signal } = call.options;
  const query = { resource, phase, limit: NEWEST_MAX };
  const { intents } = (await gate.request("GET", "/v1/intents", { query, signal })) as {
    intents: { id: string; action: string }[];
  };
  const rows = intents.filter(({ action }) => action === call.options.action);
  const places = rows.length > 0 ? await paths() : [];
  if (places.length === 0) return;
  const hadOtherApiKey = async (form: Call, intent: Intent) =>
    // Under the call's key, the gate itself refuses a form that is not the first.
    phase === undefined
      ? isAlike(form, intent) && form.request("").key === call.request("").key
      : intent.raw.run === call.run && (await isIntentOf(gate, form, intent));
  for (const { id } of rows) {
    const intent = await gate.intent(id, { signal });
    // What policy allowed at once is about to be written by its own caller.
    if (phase === "allowed" && !intent.wasHeld) continue;
    const { payload } = (
      intent.revision === 1
        ? intent
        : await gate.request("GET", `/v1/intents/${intent.id}/revisions/1`, { signal })
    ) as { payload: unknown };
    const args = withValuesOf(payload, call.args, places);
    const sent = Object.entries(args).filter(([name]) => !Object.hasOwn(call.labels, name));
    if (!same(Object.fromEntries(sent), payload)) continue;
    const form = callWith(args);
    const isOwn = [form, form.unscoped].some((one) => one && hasOriginOf(gate, one, intent));
    if (isOwn || (await hadOtherApiKey(form, intent))) yield form;
  }
}

function valueAt(root: unknown, path: Path): unknown {
  return path.reduce<unknown>(
    (value, step) =>
      typeof value === "object" && value !== null && Object.hasOwn(value, step)
        ? (value as Record<string, unknown>)[step]
        : undefined,
    root,
  );
}
