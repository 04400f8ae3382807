// `Gate`: the plain client, and the guards that are built on it.

import { runWithOwn } from "./calls/altered.js";
import { Call, type CallOptions, refuseMissingScope } from "./calls/call.js";
import { checkFailureOptions, FAILURE_OPTIONS, type FailureOptions } from "./calls/failures.js";
import { check, guard, type Guarded, type GuardOptions } from "./calls/guard.js";
import { Memory } from "./calls/memory.js";
import type { Outcome } from "./calls/outcome.js";
import { type WriteOptions, writeThroughGate } from "./calls/plain.js";
import { resume, type ResumeOptions } from "./calls/resume.js";
import { type Handle, work, type WorkOptions } from "./calls/worker.js";
import type { Perform } from "./calls/write.js";
import { Client } from "./client/client.js";
import type { Intent } from "./client/models.js";
import { checkCa, type ClientOptions } from "./client/settings.js";
import { Misconfigured } from "./errors.js";
import type { JsonObject } from "./json.js";
import { type OptionNames, refuseUnknownOptions } from "./options.js";

/** `notDone`, `atomic` and `notDoneIf` apply to every write that the client runs. */
export interface GateOptions extends ClientOptions, FailureOptions {
  /** Set it to false if you have one tenant. Guards, tools and calls then need no `scope`. */
  requireScope?: boolean;
}

const GATE_OPTIONS: OptionNames<GateOptions> = {
  ...FAILURE_OPTIONS,
  endpoint: true,
  apiKey: true,
  timeoutMs: true,
  maxOutageMs: true,
  ca: true,
  httpAgent: true,
  logger: true,
  requireScope: true,
};

/** A client of one gate with one API key. Create it once, and share it. */
export class Gate extends Client {
  /** @internal */
  readonly memory = new Memory();
  /** @internal */
  readonly failureOptions: FailureOptions;
  /** @internal */
  readonly requiresScope: boolean;

  constructor(options: GateOptions = {}) {
    refuseUnknownOptions(options, GATE_OPTIONS, "Gate");
    checkCa(options.ca);
    super(options);
    const { notDone, atomic, notDoneIf, requireScope = true } = options;
    if (typeof requireScope !== "boolean") {
      throw new Misconfigured("requireScope must be true or false");
    }
    this.requiresScope = requireScope;
    this.failureOptions = { notDone, atomic, notDoneIf };
    checkFailureOptions(this.failureOptions);
  }

  /**
   * Returns a function that runs `perform` only as the gate allows, and at most once per intent.
   *
   * Its one argument is the payload, and `perform` gets it with the values that were allowed. If
   * `perform` throws anything but `NotDone` or an error that `notDone` or `atomic` covers, the
   * caller gets `InDoubt`. If the resource has a destination, the gate makes the write instead.
   */
  guard<Args extends object, Result>(
    options: GuardOptions<Args, Result> & { hold?: "wait" | "throw" },
    perform: Perform<Args, Result>,
  ): Guarded<Args, Result>;
  guard<Args extends object, Result>(
    options: GuardOptions<Args, Result>,
    perform: Perform<Args, Result>,
  ): Guarded<Args, Result, Result | string>;
  guard<Args extends object, Result>(
    options: GuardOptions<Args, Result>,
    perform: Perform<Args, Result>,
  ): Guarded<Args, Result, Result | string> {
    return guard(this, options, perform);
  }

  /**
   * Asks the gate to make a write through the resource's destination, and waits for it.
   *
   * The outcome's `value` is the destination's result, and the errors are those of a guarded
   * function. Without such a destination, it withdraws its intent and throws `Misconfigured`. If
   * the answer to its request is lost, it throws `InDoubt`.
   */
  write<Result = JsonObject>(
    resource: string,
    payload: object,
    options: WriteOptions = {},
  ): Promise<Outcome<Result>> {
    return writeThroughGate(this, resource, payload, options);
  }

  /** Guards a single call: submits it, waits as `hold` says, claims it, runs it and reports. */
  async run<Args extends object, Result>(
    options: CallOptions<Args, Result>,
    args: Args,
    perform: Perform<Args, Result>,
  ): Promise<Outcome<Result>> {
    refuseMissingScope(this, options);
    return runWithOwn(this, { ...options }, args, perform);
  }

  /**
   * Continues a call by its intent's id, without waiting for people or other processes.
   *
   * If the intent is approved, `perform` runs with its payload. Otherwise this returns the recorded
   * result, or throws `Held` or the error that the call ended with. `cancel` withdraws a call.
   *
   * Pass the guarded function. Its options then apply, and an intent with another scope is refused.
   */
  async resume<Result, Args extends object = JsonObject>(
    intentId: string,
    resource: string,
    perform: Perform<Args, Result>,
    options: ResumeOptions<Args> = {},
  ): Promise<Outcome<Result>> {
    const intent = await this.intent(intentId);
    if (intent.raw.resource !== resource) {
      throw intent.explain(Misconfigured, `the intent is not a call to ${resource}`);
    }
    return resume(this, intent, perform, options);
  }

  /** Submits a call, or finds it by its key, without claiming it. `run` continues the call. */
  async check<Args extends object>(options: CallOptions<Args, never>, args: Args): Promise<Intent> {
    refuseMissingScope(this, options);
    return check(this, new Call(options, args));
  }

  /**
   * A worker's loop: claims orders, calls `handle` with heartbeats, and reports each. It continues
   * after failed orders and outages, and returns the number of orders that it handled.
   */
  work(handle: Handle, options: WorkOptions = {}): Promise<number> {
    return work(this, handle, options);
  }
}
