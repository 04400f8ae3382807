// Undo: a guard reads the state around its write, and a worker restores the earlier one.

import { createHash } from "node:crypto";
import type { Order } from "../client/models.js";
import type { Report } from "../client/options.js";
import { classOf, Misconfigured, NotDone } from "../errors.js";
import { encode, type Json, same } from "../json.js";

const STATE_BYTES_MAX = 1024 * 1024;

/** How a write is undone. `args` is the approved payload, in which dates are strings. */
export interface Undo<Args, State = unknown> {
  /** Returns the state that the write changes, as JSON. Undefined counts as null. */
  read(args: Args): State | Promise<State>;
  /** Writes an earlier state back. */
  restore(args: Args, state: State): unknown;
}

/** The options of a guard or a tool that decide which rollbacks are its own. */
export interface Undoable {
  resource: string;
  action?: string | undefined;
  scope?: unknown;
  undo?: Undo<never> | undefined;
}

interface RollbackPayload {
  function: string;
  arguments: Json;
  from: Json;
  to: Json;
}

/** The options of each guarded function, and the function without its guard. */
export const guardParts = new WeakMap<object, { options: Undoable; perform: unknown }>();

/**
 * For `Gate.work`, which then claims and runs only the rollbacks of these guarded functions. For a
 * framework's tool, pass its options, with its name as `action`.
 */
export function rollbacksOf(...guards: (((args: never) => unknown) | Undoable)[]): Rollbacks {
  const usage = "rollbacksOf takes one or more guards that have an action and an undo";
  if (guards.length === 0) throw new Misconfigured(usage);
  const byName = new Map<string, Undoable>();
  for (const guard of guards) {
    const options = typeof guard === "function" ? guardParts.get(guard)?.options : guard;
    if (!options?.undo || !options.action) throw new Misconfigured(usage);
    checkUndo(options);
    const name = undoName(options);
    if ((byName.get(name) ?? options).undo !== options.undo) {
      throw new Misconfigured(`two guards are named ${name}: set action on one`);
    }
    byName.set(name, options);
  }
  return new Rollbacks(byName);
}

export class Rollbacks {
  readonly #guards: ReadonlyMap<string, Undoable>;

  /** @internal */
  constructor(guards: ReadonlyMap<string, Undoable>) {
    this.#guards = guards;
  }

  /** @internal */
  get names(): string[] {
    return [...this.#guards.keys()].sort();
  }

  /** @internal Compares, restores, and reads the state back. */
  async restore(order: Order, lost: AbortSignal): Promise<Report> {
    const {
      function: name,
      arguments: args,
      from,
      to,
    } = order.payload as unknown as RollbackPayload;
    const { resource, undo } = this.#guards.get(name) ?? {};
    if (!undo || resource !== order.resource) {
      throw new NotDone("the order is not a rollback of one of this worker's functions");
    }
    if (!same(await readState(undo, args), from)) {
      const error = "the state has changed since the write, so nothing was restored";
      return { status: "failed", effect: "none", result: { error, changed: true } };
    }
    if (lost.aborted) throw new NotDone("the order ended before restore could start");
    await undo.restore(structuredClone(args) as never, structuredClone(to));
    const state = await readState(undo, args).catch(() => undefined);
    if (state === undefined) {
      const error = "restore has run, but the state could not be read afterwards";
      return { status: "in_doubt", result: { error } };
    }
    if (same(state, to)) return { status: "succeeded", result: { restored: true } };
    const error = "restore has run, but the state is not the earlier one";
    return {
      status: "failed",
      effect: same(state, from) ? "unknown" : "partial",
      result: { error },
    };
  }
}

/** The name under which a worker claims a guard's rollbacks. */
export function undoName({ resource, action = resource, scope }: Undoable): string {
  if (typeof scope !== "string" || scope === "") return `${resource}:${action}`;
  // Guards that differ only in a fixed scope write to different places.
  return `${resource}:${action}:${createHash("sha256").update(scope).digest("hex").slice(0, 8)}`;
}

export function checkUndo({ undo }: Undoable): void {
  if (undo && (typeof undo.read !== "function" || typeof undo.restore !== "function")) {
    throw new Misconfigured("undo takes two functions: { read(args), restore(args, state) }");
  }
}

/** A JSON copy of the state. Throws `NotDone`, whose text has nothing of the target's. */
export async function readState(undo: Undo<never>, args: Json): Promise<Json> {
  let state: Json;
  try {
    state = encode((await undo.read(structuredClone(args) as never)) ?? null, "the state");
  } catch (cause) {
    throw new NotDone(`the state for an undo could not be read: ${classOf(cause)}`, { cause });
  }
  if (Buffer.byteLength(JSON.stringify(state)) > STATE_BYTES_MAX) {
    throw new NotDone("the state for an undo is larger than 1 MiB; write less in one call");
  }
  return state;
}
