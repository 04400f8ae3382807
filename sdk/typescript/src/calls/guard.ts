// What `Gate.guard` makes of a function.

import { types } from "node:util";
import type { Intent, Simulation } from "../client/models.js";
import { GateError, Misconfigured } from "../errors.js";
import { refuseUnknownOptions } from "../options.js";
import { runWithOwn } from "./altered.js";
import {
  Call,
  CALL_OPTIONS,
  type CallOptions,
  checkCallOptions,
  refuseMissingScope,
} from "./call.js";
import { type Outcome, withNote } from "./outcome.js";
import { patience, previewed } from "./previews.js";
import type { Runner } from "./run.js";
import { submit } from "./submit.js";
import { guardParts } from "./undo.js";
import type { Perform } from "./write.js";

export interface GuardOptions<Args, Result> extends Omit<CallOptions<Args, Result>, "hold"> {
  /**
   * What a held call does: `wait` for the decision, which is the default; `throw` `Held`;
   * `tell`, which returns the `forModel` text of `Held` and of every other `GateError`; or
   * `wait_or_tell`, which waits, and then returns that text instead of an error.
   */
  hold?: "wait" | "throw" | "tell" | "wait_or_tell";
}

/** Options for one call, which replace those of its guard. */
export type Overrides<Args, Result> = Partial<
  Omit<CallOptions<Args, Result>, "resource" | "trigger" | "action">
>;

const OVERRIDES = Object.fromEntries(
  Object.entries(CALL_OPTIONS).filter(
    ([name]) => !["resource", "trigger", "action"].includes(name),
  ),
);

export interface Guarded<Args, Result, Returned = Result> {
  /** Runs the function once the gate allows it. Further arguments are ignored. */
  (args: Args): Promise<Returned>;
  /** The same with options, and with the intent's id in the result. It never tells, but throws. */
  run(args: Args, options?: Overrides<Args, Result>): Promise<Outcome<Result>>;
  /** Submits the call, or finds it by its key, and returns its intent without claiming it. */
  check(args: Args, options?: Overrides<Args, Result>): Promise<Intent>;
  /** What policy would decide. Nothing is stored or written. */
  simulate(args: Args, options?: Overrides<Args, Result>): Promise<Simulation>;
}

export function guard<Args extends object, Result>(
  gate: Runner,
  given: GuardOptions<Args, Result>,
  perform: Perform<Args, Result>,
): Guarded<Args, Result, Result | string> {
  if (typeof perform !== "function") {
    throw new Misconfigured("guard a function, as in gate.guard({ resource }, refund)");
  }
  if (types.isGeneratorFunction(perform)) {
    throw new Misconfigured("a generator writes after its call has returned: return an array");
  }
  const tells = given.hold === "tell" || given.hold === "wait_or_tell";
  const hold =
    given.hold === "tell" ? "throw" : given.hold === "wait_or_tell" ? "wait" : given.hold;
  const options = { ...given, hold, action: given.action ?? perform.name };
  checkCallOptions(options);
  if (!options.action) {
    throw new Misconfigured("the function has no name to show to reviewers: set action");
  }
  refuseMissingScope(gate, options);

  const optionsWith = (overrides: Overrides<Args, Result> = {}): CallOptions<Args, Result> => {
    refuseUnknownOptions(overrides, OVERRIDES, "one call of a guard");
    // An override that is undefined must not remove the guard's key or scope.
    const set = Object.entries<unknown>(overrides).filter(([, value]) => value !== undefined);
    return { ...options, ...Object.fromEntries(set) };
  };
  const methods: Pick<Guarded<Args, Result>, "run" | "check" | "simulate"> = {
    run: async (args, overrides) => runWithOwn(gate, optionsWith(overrides), args, perform),
    check: async (args, overrides) => check(gate, new Call(optionsWith(overrides), args)),
    simulate: async (args, overrides) => {
      const call = new Call(optionsWith(overrides), args);
      return gate.simulate(options.resource, call.payload, {
        ...call.options,
        context: call.context,
      });
    },
  };
  async function guarded(args: Args): Promise<Result | string> {
    if (!tells) return (await methods.run(args)).value;
    try {
      const { value, forModel, revised } = await methods.run(args);
      // Programs read results too, so a replay becomes text only if the first result did.
      return revised === undefined ? value : withNote(value, forModel);
    } catch (error) {
      if (!(error instanceof GateError)) throw error;
      // The application never sees the error, so it goes to the log.
      gate.transport.logger.warn(error.message);
      return error.forModel;
    }
  }
  Object.defineProperty(guarded, "name", { value: perform.name });
  guardParts.set(guarded, { options, perform });
  return Object.assign(guarded, methods);
}

export async function check<Args extends object, Result>(
  gate: Runner,
  call: Call<Args, Result>,
): Promise<Intent> {
  const { signal } = call.options;
  const { intent: submitted } = await submit(gate, gate.memory, call, { signal });
  const intent = await previewed(gate, submitted, { deadline: patience(call.deadline), signal });
  // The run that follows does not wait for a slow preview again.
  if (intent.awaitsPreview) gate.memory.slowPreviews.set(intent.id, true);
  return intent;
}
