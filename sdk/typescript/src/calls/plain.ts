// `Gate.write`: a call without a function, which a destination carries out.
//
// Invariant: it returns only the recorded result of a write, and never reports one itself.

import { INTENT_OPTIONS, type IntentOptions } from "../client/bodies.js";
import { type OptionNames, refuseUnknownOptions } from "../options.js";
import { Call, type CallOptions } from "./call.js";
import type { Outcome } from "./outcome.js";
import { run, type Runner } from "./run.js";

type Shared = "keyLifetime" | "hold" | "timeoutMs" | "join" | "replay" | "signal";

export interface WriteOptions extends IntentOptions, Pick<CallOptions<never, never>, Shared> {
  /** Identifies the call across retries and restarts. A repeat gets the first call's outcome. */
  key?: string;
  /** Makes calls with equal keys or payloads unrelated, such as those of two tenants. */
  scope?: string;
}

const WRITE_OPTIONS: OptionNames<WriteOptions> = {
  ...INTENT_OPTIONS,
  key: true,
  keyLifetime: true,
  scope: true,
  hold: true,
  timeoutMs: true,
  join: true,
  replay: true,
  signal: true,
};

export async function writeThroughGate<Result>(
  gate: Runner,
  resource: string,
  payload: object,
  options: WriteOptions,
): Promise<Outcome<Result>> {
  refuseUnknownOptions(options, WRITE_OPTIONS, "write");
  const call = new Call<object, Result>({ ...options, resource }, payload);
  call.isForGate = true;
  return run(gate, call, { perform: never });
}

function never(): never {
  throw new Error("the attempt of such a call gives no lease");
}
