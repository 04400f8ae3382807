// `Gate`: the plain client, and the guards that are built on it.

import { Call, type CallOptions } from "./calls/call.js";
import { runOnCopy } from "./calls/changes.js";
import { checkFailureOptions, FAILURE_OPTIONS, type FailureOptions } from "./calls/failures.js";
import { check, guard, type Guarded, type GuardOptions } from "./calls/guard.js";
import { Memory } from "./calls/memory.js";
import type { Outcome } from "./calls/outcome.js";
import { type Perform, run } from "./calls/run.js";
import { submittedPayload } from "./calls/paused.js";
import { type Handle, work, type WorkOptions } from "./calls/worker.js";
import { Client } from "./client/client.js";
import type { Intent } from "./client/models.js";
import { checkCa, type ClientOptions } from "./client/settings.js";
import { Misconfigured } from "./errors.js";
import type { JsonObject } from "./json.js";
import { type OptionNames, refuseUnknownOptions } from "./options.js";

/** `notDone`, `atomic` and `notDoneIf` apply to every write that the client runs. */
export interface GateOptions extends ClientOptions, FailureOptions {}

const GATE_OPTIONS: OptionNames<GateOptions> = {
  ...FAILURE_OPTIONS,
  endpoint: true,
  apiKey: true,
  timeoutMs: true,
  maxOutageMs: true,
  ca: true,
  httpAgent: true,
  logger: true,
};

/** A client of one gate with one API key. Create it once, and share it. */
export class Gate extends Client {
  /** @internal */
  readonly memory = new Memory();
  /** @internal */
  readonly failureOptions: FailureOptions;

  constructor(options: GateOptions = {}) {
    refuseUnknownOptions(options, GATE_OPTIONS, "Gate");
    checkCa(options.ca);
    super(options);
    const { notDone, atomic, notDoneIf } = options;
    this.failureOptions = { notDone, atomic, notDoneIf };
    checkFailureOptions(this.failureOptions);
  }

  /**
   * Returns a function that runs `perform` only as the gate allows, and at most once per intent.
   *
   * Its one argument is the payload, and `perform` gets a copy of it as it was approved. If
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

  /** Guards a single call: submits it, waits as `hold` says, claims it, runs it and reports. */
  async run<Args extends object, Result>(
    options: CallOptions<Args, Result>,
    args: Args,
    perform: Perform<Args, Result>,
  ): Promise<Outcome<Result>> {
    return runOnCopy(this, { ...options }, args, perform);
  }

  /**
   * Continues a call by its intent's id, without waiting for people or other processes.
   *
   * If the intent is approved, `perform` runs with its payload. Otherwise this returns the recorded
   * result, or throws `Held` or the error that the call ended with. It never submits an intent, and
   * it does not check the call's scope. To withdraw a call, use `cancel`.
   *
   * The write can be undone only if you pass the guard's `undo` and `scope`.
   */
  async resume<Result, Args extends object = JsonObject>(
    intentId: string,
    resource: string,
    perform: Perform<Args, Result>,
    { undo, scope }: Pick<CallOptions<Args, Result>, "undo" | "scope"> = {},
  ): Promise<Outcome<Result>> {
    const intent = await this.intent(intentId);
    if (intent.raw.resource !== resource) {
      throw intent.explain(Misconfigured, `the intent is not a call to ${resource}`);
    }
    const args = ((await submittedPayload(this, intent)) ?? {}) as Args;
    const call = new Call<Args, Result>(
      { resource, action: intent.raw.action, undo, scope, hold: "throw", timeoutMs: 0, join: true },
      args,
    );
    call.resumes = intentId;
    return run(this, call, perform);
  }

  /** Submits a call, or finds it by its key, without claiming it. `run` continues the call. */
  async check<Args extends object>(options: CallOptions<Args, never>, args: Args): Promise<Intent> {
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
