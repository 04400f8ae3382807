// What a function gets as its arguments: the caller's own objects, or copies of them.
//
// Invariant: the function starts with the allowed values. A change after that is either kept from
// it or reported.

import { isDeepStrictEqual, types } from "node:util";
import { isPlainObject, snapshot } from "../json.js";

/** An object and the objects in it, as they were at one moment. */
interface Tree {
  object: object;
  values: Map<string, unknown>;
  members: Map<string, Tree>;
}

/** The caller's object at the time of the call, and what the function's copy had at first. */
interface Pair {
  original: Tree;
  /** What the caller's object had when the function started. */
  atStart: Map<string, unknown>;
  before: Map<string, unknown>;
}

/** The arguments of one call, from the moment at which it is made until its function has ended. */
export class Loan<Args extends object> {
  readonly own: Args;
  /** What the function got, once it has started. */
  given: Args | undefined;
  readonly #tree: Tree;
  /** By the function's copy. */
  readonly #pairs = new Map<unknown, Pair>();
  /** The allowed values of the caller's objects that the function got, or would have got. */
  readonly #watched = new Map<object, unknown>();

  constructor(own: Args) {
    this.own = own;
    this.#tree = treeOf(own);
  }

  /** `allowed` is a copy that nobody else has. Call it at once before the function. */
  lend(allowed: Args, { copies, isRevised }: { copies: boolean; isRevised: boolean }): Args {
    if (!copies && hasValues(this.own, allowed)) {
      this.#watched.set(this.own, allowed);
      return (this.given = this.own);
    }
    const members = allowed as Record<string, unknown>;
    for (const [name, { object }] of copies ? [] : this.#tree.members) {
      const value = Object.hasOwn(members, name) ? members[name] : undefined;
      if (!isObject(value)) continue;
      if (hasValues(object, value)) members[name] = object;
      this.#watched.set(members[name] as object, snapshot(value, name));
    }
    if (!isRevised) this.#pair(this.#tree, allowed);
    return (this.given = allowed);
  }

  /** Whether an argument that was not meant to be a copy has changed since the function started. */
  get hasChanged(): boolean {
    return [...this.#watched].some(([object, allowed]) => !hasValues(object, allowed));
  }

  /** Whether the function changed a value in a copy that has also changed in the original. */
  get hasConflict(): boolean {
    return [...this.#pairs].some(([copy, pair]) =>
      conflicts(copy as object, pair, pair.original.values),
    );
  }

  /** The same for changes that the original has had since the function started. */
  get hasLateConflict(): boolean {
    return [...this.#pairs].some(([copy, pair]) => conflicts(copy as object, pair, pair.atStart));
  }

  /** Applies the function's changes to the originals of its copies. */
  giveBack(): void {
    const restored = (value: unknown) => this.#pairs.get(value)?.original.object ?? value;
    for (const [copy, pair] of this.#pairs) apply(copy as object, pair, restored);
  }

  #pair(original: Tree, copy: unknown): void {
    if (!isObject(copy) || copy === original.object) return;
    const before = valuesOf(copy);
    this.#pairs.set(copy, { original, atStart: valuesOf(original.object), before });
    for (const [name, member] of original.members) this.#pair(member, before.get(name));
  }
}

function hasValues(object: object, allowed: unknown): boolean {
  try {
    return isDeepStrictEqual(snapshot(object, "arguments"), allowed);
  } catch {
    // The allowed values have a JSON form, and these have none.
    return false;
  }
}

function treeOf(object: object): Tree {
  const [values, members] = [valuesOf(object), new Map<string, Tree>()];
  for (const [name, value] of values) if (isObject(value)) members.set(name, treeOf(value));
  return { object, values, members };
}

/** It runs no getters. */
function valuesOf(object: object): Map<string, unknown> {
  if (types.isDate(object)) return new Map([["time", object.getTime()]]);
  const read = (name: string): unknown => Object.getOwnPropertyDescriptor(object, name)?.value;
  return new Map(Object.keys(object).map((name) => [name, read(name)]));
}

function conflicts(copy: object, { original, before }: Pair, since: Map<string, unknown>): boolean {
  const [left, now] = [valuesOf(copy), valuesOf(original.object)];
  const changed = changedNames(before, left);
  if (Array.isArray(copy)) {
    // What both have appended is kept.
    const isRearranged = changed.some((name) => before.has(name));
    const byCaller = changedNames(since, now);
    return isRearranged && byCaller.some((name) => since.has(name));
  }
  return changed.some((name) => {
    if (Object.is(now.get(name), since.get(name))) return false;
    // Two equal debits leave the same balance, although only one of them is in it.
    return typeof left.get(name) === "number" || !isDeepStrictEqual(now.get(name), left.get(name));
  });
}

function apply(copy: object, pair: Pair, restored: (value: unknown) => unknown): void {
  const [original, { before }] = [pair.original.object, pair];
  const changed = changedNames(before, valuesOf(copy));
  if (changed.length === 0 || Object.isFrozen(original)) return;
  if (types.isDate(copy) && types.isDate(original)) {
    original.setTime(+copy);
  } else if (Array.isArray(copy) && Array.isArray(original)) {
    const items = changed.some((name) => before.has(name))
      ? copy.concat(original.splice(0).slice(before.size))
      : copy.slice(before.size);
    for (const item of items) original.push(restored(item));
  } else {
    for (const name of changed) {
      if (Object.hasOwn(copy, name)) Reflect.set(original, name, restored(Reflect.get(copy, name)));
      else Reflect.deleteProperty(original, name);
    }
  }
}

function changedNames(before: Map<string, unknown>, after: Map<string, unknown>): string[] {
  const names = new Set([...before.keys(), ...after.keys()]);
  return [...names].filter((name) => !Object.is(before.get(name), after.get(name)));
}

function isObject(value: unknown): value is object {
  return isPlainObject(value) || Array.isArray(value) || types.isDate(value);
}
