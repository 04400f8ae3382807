// The write itself: runs the function under a claim, and makes the report of how it ended.

import { types } from "node:util";
import type { Intent } from "../client/models.js";
import type { Report } from "../client/options.js";
import { InDoubt, NotDone } from "../errors.js";
import { isPlainObject, type Json, same, snapshot } from "../json.js";
import { inSpan } from "../tracing.js";
import type { AnyCall, Call } from "./call.js";
import { describeError, Failures } from "./failures.js";
import {
  ARGUMENTS_CHANGED,
  declaredFailure,
  type Lease,
  reportOfError,
  reportOfValue,
} from "./lease.js";
import type { Loan } from "./loan.js";
import { asWrite } from "./nesting.js";
import { Permit } from "./permit.js";
import { revisedArguments } from "./revision.js";
import type { Runner } from "./run.js";
import { readState, undoName } from "./undo.js";

/** What a guarded function is told about its write. */
export interface Execution {
  intentId: string;
  /** Increases with each order, so that a target can refuse an outdated attempt. */
  fence: number;
  /** The caller's signal. Once the function has started, only the function can act on it. */
  signal: AbortSignal | undefined;
}

/** Makes the write, with the approved arguments. */
export type Perform<Args, Result> = (args: Args, execution: Execution) => Result | Promise<Result>;

export interface Writer<Args extends object, Result> {
  perform: Perform<Args, Result>;
  /** Makes what the gate keeps of the result. */
  record?: (result: Result) => unknown;
  /** The caller's objects. Without it, the function gets copies, and its changes are dropped. */
  loan?: Loan<Args>;
}

/** The permission to write `payload` once. */
export interface Claim {
  intent: Intent;
  lease: Lease;
  payload: Json;
}

export interface Written<Result = unknown> {
  report: Report;
  value?: Result;
  /** What the caller gets instead of the value. */
  error?: { thrown: unknown };
}

/** Never throws, so that every claim gets its report. */
export async function write<Args extends object, Result>(
  gate: Runner,
  call: Call<Args, Result>,
  claim: Claim,
  writer: Writer<Args, Result>,
): Promise<Written<Result>> {
  const { options } = call;
  if (!options.undo) return runFunction(gate, call, claim, writer);
  // The write may change the payload that it was given.
  const args = structuredClone(claim.payload);
  let before: Json;
  try {
    before = await readState(options.undo, args);
  } catch (thrown) {
    return { error: { thrown }, report: declaredFailure((thrown as NotDone).detail) };
  }
  const written = await runFunction(gate, call, claim, writer);
  if (written.report.status !== "succeeded") return written;
  try {
    const after = await readState(options.undo, args);
    written.report.undo = { function: undoName(options), before, after };
  } catch (error) {
    gate.transport.logger.warn(`${claim.intent.id} has written, but ${(error as NotDone).detail}`);
  }
  return written;
}

/** A generator would make its write after the report, outside of the claim. */
export function refuseLazy(value: unknown): void {
  if (types.isGeneratorObject(value)) {
    throw new TypeError("the write returned a generator; return an array instead");
  }
}

async function runFunction<Args extends object, Result>(
  gate: Runner,
  call: Call<Args, Result>,
  claim: Claim,
  { perform, record = (result) => result, loan }: Writer<Args, Result>,
): Promise<Written<Result>> {
  const { intent, lease, payload } = claim;
  const { resource, signal, keepResult = true, copyArguments } = call.options;
  const failures = new Failures(call.options, gate.failureOptions);
  let permit: Permit | undefined;
  let written: Written<Result>;
  let hasReturned = false;
  try {
    const isRevised = !same(payload, call.payload);
    // The gate sorts members. An unchanged payload keeps the caller's order, and its dates.
    const args = isRevised ? await revised(call, payload) : snapshot(call.args, "arguments");
    if (call.isToolCall) permit = new Permit(gate, call, claim, args);
    // Any function may return a promise, and only its call shows whether it does.
    const copies = copyArguments ?? intent.wasHeld;
    const execution = { intentId: intent.id, fence: lease.order.fence, signal };
    const start = () => {
      refuseLateStart(call, lease);
      const lent = loan?.lend(args, { copies, isRevised }) ?? args;
      return asWrite({ resource, permit }, () => perform(lent, execution));
    };
    const attributes = () => ({ "gate.resource": resource, "gate.intent.id": intent.id });
    const value = await inSpan("gate.run", attributes, start, lease.order.raw.traceparent);
    hasReturned = true;
    refuseLazy(value);
    const isFailure = failures.coversResult(value, gate.transport.logger);
    if (loan) giveBack(gate, claim, loan, { copies, isFailure });
    const report = isFailure
      ? declaredFailure("it returned a failure")
      : reportOfValue(() => record(value), keepResult);
    written = { value, report };
  } catch (cause) {
    // An abort can arrive after the commit, so what the program declared does not apply.
    const report = reportOfError(cause, hasReturned || signal?.aborted ? undefined : failures);
    written = { error: { thrown: errorFor(intent, cause, report) }, report };
  }
  return permit ? permit.settle(written) : written;
}

function refuseLateStart(call: AnyCall, { lost }: Lease): void {
  if (call.options.signal?.aborted) throw new NotDone("aborted before it started");
  if (lost.aborted) throw new NotDone("the order ended before the write could start");
  if (call.hasMoved()) {
    throw new NotDone("its scope has changed since it was submitted, so it would write elsewhere");
  }
}

async function revised<Args extends object, Result>(
  { labels, args, options }: Call<Args, Result>,
  payload: Json,
): Promise<Args> {
  if (!isPlainObject(payload)) throw new NotDone("the approved payload is no object");
  return (await revisedArguments({ ...labels, ...payload }, args, options.schema)) as Args;
}

/** Records changes to the arguments. Throws if both sides changed a value while it ran. */
function giveBack(
  { transport: { logger } }: Runner,
  { intent, lease }: Claim,
  loan: Loan<object>,
  { copies, isFailure }: { copies: boolean; isFailure: boolean },
): void {
  const { hasConflict, hasChanged } = loan;
  if (!isFailure && (hasConflict || hasChanged)) lease.remarks[ARGUMENTS_CHANGED] = true;
  if (hasConflict) {
    if (isFailure) return;
    const conflict = "changed a value in a copy of its arguments that other code has changed too";
    if (copies && loan.hasLateConflict) {
      throw new InDoubt(
        `the write returned, but ${conflict}, so your objects lack its changes. To let it share ` +
          "them, set copyArguments to false",
      );
    }
    logger.warn(
      `${intent.id} has ${conflict}, and overwrites that change. Await one such call before you ` +
        "make the next.",
    );
  }
  try {
    loan.giveBack();
  } catch (error) {
    // The write has happened, so its result must still be returned.
    logger.warn(`The changes to the arguments of ${intent.id} were not all kept. ${String(error)}`);
  }
}

function errorFor(intent: Intent, cause: unknown, report: Report): unknown {
  if (report.result?.retryable === true) return cause;
  if (report.status === "in_doubt") return intent.explain(InDoubt, describeError(cause), { cause });
  return intent.explain(NotDone, (cause as NotDone).detail, { cause });
}
