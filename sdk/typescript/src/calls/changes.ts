// A function works on a copy of its arguments. This applies its changes to the caller's objects.
//
// Invariant: a call that throws changes nothing, so that a retry with the same objects is equal.

import { createHash } from "node:crypto";
import { types } from "node:util";
import { canonical, isPlainObject, same } from "../json.js";
import { Call, type CallOptions } from "./call.js";
import type { Outcome } from "./outcome.js";
import { type Perform, run, type Runner } from "./run.js";

/** The gate forgets a key after a day, and would then write the first arguments again. */
const KEY_KEPT_MS = 23 * 3_600_000;

/** An object and the objects in it, as they were at one moment. */
interface Tree {
  object: object;
  members: Map<string, Tree>;
}

/** By the function's copy: the caller's object, and what the copy had at first. */
type Pairs = Map<unknown, { original: object; before: Map<string, unknown>; time?: number }>;

/** `run` for arguments that belong to the program, and not to a framework. */
export async function runOnCopy<Args extends object, Result>(
  gate: Runner,
  options: CallOptions<Args, Result>,
  args: Args,
  perform: Perform<Args, Result>,
): Promise<Outcome<Result>> {
  const { firstArguments } = gate.memory;
  const digest = (call: Call<Args, Result>) =>
    createHash("sha256")
      .update(canonical([call.request(gate.transport.access.apiKey).key, call.payload]))
      .digest("hex");
  const asked = new Call(options, args);
  const first = asked.hasOwnKey && firstArguments.size > 0 && firstArguments.get(digest(asked));
  if (first && Date.now() < first.until) {
    return run(gate, new Call(options, first.args as Args), perform);
  }

  const tree = treeOf(args);
  const pairs: Pairs = new Map();
  let copy = asked.args;
  const outcome = await run(gate, asked, (approved, execution) => {
    if (same(approved, asked.args)) pair(tree, (copy = approved), pairs);
    return perform(approved, execution);
  });
  try {
    for (const changed of pairs.keys()) apply(changed as object, pairs);
    if (
      asked.hasOwnKey &&
      !same(copy, asked.args) &&
      (await hasSucceeded(gate, outcome, options))
    ) {
      const [left, { apiKey }] = [new Call(options, copy), gate.transport.access];
      if (left.request(apiKey).key === asked.request(apiKey).key) {
        firstArguments.set(digest(left), { args: asked.args, until: Date.now() + KEY_KEPT_MS });
      }
    }
  } catch (error) {
    // The write has happened, so its result must still be returned.
    gate.transport.logger.warn(
      `The changes to the arguments of ${outcome.intentId} were not all kept. ${String(error)}`,
    );
  }
  return outcome;
}

/** A call also returns if `notDoneIf` has declared its result a failure. */
async function hasSucceeded(
  gate: Runner,
  { intentId }: { intentId: string },
  { notDoneIf = gate.failureOptions.notDoneIf }: { notDoneIf?: unknown },
): Promise<boolean> {
  return notDoneIf === undefined || (await gate.intent(intentId)).phase === "succeeded";
}

/** It runs no getters. */
function treeOf(object: object): Tree {
  const members = new Map<string, Tree>();
  for (const name of types.isDate(object) ? [] : Object.keys(object)) {
    const value: unknown = Object.getOwnPropertyDescriptor(object, name)?.value;
    if (isObject(value)) members.set(name, treeOf(value));
  }
  return { object, members };
}

function pair({ object, members }: Tree, copy: unknown, pairs: Pairs): void {
  if (!isObject(copy)) return;
  const before = new Map<string, unknown>(Object.entries(copy));
  pairs.set(copy, { original: object, before, ...(types.isDate(copy) && { time: +copy }) });
  for (const [name, member] of members) pair(member, before.get(name), pairs);
}

/** What the caller has changed meanwhile stays, unless the function changed it too. */
function apply(copy: object, pairs: Pairs): void {
  const found = pairs.get(copy);
  if (!found || Object.isFrozen(found.original)) return;
  const { original, before, time } = found;
  const restored = (value: unknown) => pairs.get(value)?.original ?? value;
  if (types.isDate(copy) && types.isDate(original)) {
    if (+copy !== time) original.setTime(+copy);
  } else if (Array.isArray(copy) && Array.isArray(original)) {
    const isAppended = [...before.values()].every((item, index) => item === copy[index]);
    const items = isAppended
      ? copy.slice(before.size)
      : copy.concat(original.splice(0).slice(before.size));
    for (const item of items) original.push(restored(item));
  } else {
    for (const name of before.keys()) {
      if (!Object.hasOwn(copy, name)) Reflect.deleteProperty(original, name);
    }
    for (const [name, value] of Object.entries(copy)) {
      if (value !== before.get(name)) Reflect.set(original, name, restored(value));
    }
  }
}

function isObject(value: unknown): value is object {
  return isPlainObject(value) || Array.isArray(value) || types.isDate(value);
}
