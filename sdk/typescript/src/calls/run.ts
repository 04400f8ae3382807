// The caller's side of one call: the write itself, between the claim and the report.

import { createHash } from "node:crypto";
import { types } from "node:util";
import type { Client, Report } from "../client/client.js";
import type { Intent, Order } from "../client/models.js";
import { AlreadyDone, Duplicate, InDoubt, NotDone } from "../errors.js";
import { canonical, isPlainObject, type Json, same, snapshot } from "../json.js";
import { inRun } from "../runs.js";
import { inSpan } from "../tracing.js";
import { Attempt } from "./attempt.js";
import type { AnyCall, Call } from "./call.js";
import { describeError, type FailureOptions, Failures } from "./failures.js";
import { declaredFailure, Lease, reportOfError, reportOfValue } from "./lease.js";
import type { Memory } from "./memory.js";
import { asWrite, isInsideWrite } from "./nesting.js";
import { type Outcome, outcomeOf } from "./outcome.js";
import { revisedArguments } from "./revision.js";
import { resumableTask, type Step, takeStep } from "./steps.js";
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

/** What a run needs of its gate. */
export interface Runner extends Client {
  /** @internal */
  readonly memory: Memory;
  /** @internal */
  readonly failureOptions: FailureOptions;
}

interface Written<Result> {
  report: Report;
  value?: Result;
  error?: { thrown: unknown };
}

/** Runs one call. `record` makes what the gate keeps of the result. */
export function run<Args extends object, Result>(
  gate: Runner,
  call: Call<Args, Result>,
  perform: Perform<Args, Result>,
  record: (result: Result) => unknown = (result) => result,
): Promise<Outcome<Result>> {
  const step = assignStep(call);
  const attempt = new Attempt(gate, gate.memory, call);
  let reported: Report["status"] | undefined;
  const attributes = () => ({
    "gate.resource": call.options.resource,
    "gate.intent.id": attempt.intent?.id,
    "gate.intent.phase": reported ?? attempt.intent?.phase,
  });
  return inSpan("gate.call", attributes, async () => {
    const begun = await attempt.begin().catch((error: unknown) => {
      if (!(error instanceof AlreadyDone || error instanceof Duplicate)) step?.release();
      throw error;
    });
    const intent = attempt.intent as Intent;
    const finished = (value: unknown, isReplay: boolean, approved: Json | undefined) => {
      const revised = same(approved, call.payload) ? undefined : approved;
      return outcomeOf(
        { value: value as Result, intentId: intent.id, isReplay, revised },
        call.payload,
      );
    };
    if (!(begun instanceof Lease)) {
      return finished(
        begun.value,
        begun.isReplay,
        intent.revision > 1 ? intent.payload : undefined,
      );
    }
    const failures = new Failures(call.options, gate.failureOptions, gate.transport.logger);
    const { value, error, report } = await inRun(call.run, () =>
      withStates(gate, call, begun.order, () => write(call, begun, failures, perform, record)),
    );
    reported = report.status;
    await begun.finish(report);
    if (report.status !== "succeeded") step?.release();
    if (error) throw errorFor(intent, error.thrown, report);
    return finished(value, false, begun.order.payload);
  });
}

/** Names the call if the resume of a graph could repeat it. */
function assignStep(call: AnyCall): Step | undefined {
  const task = resumableTask();
  // A resume skips the calls inside another write, so they must not be counted.
  if (!task || call.hasOwnKey || call.isToolCall || call.resumes || isInsideWrite()) {
    return undefined;
  }
  // The name must outlast a rotation of the API key. The task's random id salts it.
  const { body } = call.request("");
  const digest = createHash("sha256")
    .update(canonical([task.name, { ...body, context: null }]))
    .digest("hex");
  const step = takeStep(task.run, digest);
  call.step = `${digest}-${step.position}`;
  return step;
}

/** A generator would make its write after the report, outside of the claim. */
export function refuseLazy(value: unknown): void {
  if (types.isGeneratorObject(value)) {
    throw new TypeError("the write returned a generator; return an array instead");
  }
}

/** Reads the states around a write whose call has an `undo`. Never throws. */
async function withStates<Result>(
  gate: Runner,
  { options }: AnyCall,
  { intentId, payload }: Order,
  makeWrite: () => Promise<Written<Result>>,
): Promise<Written<Result>> {
  if (!options.undo) return makeWrite();
  // The write may change the payload that it was given.
  const args = structuredClone(payload);
  let before: Json;
  try {
    before = await readState(options.undo, args);
  } catch (thrown) {
    return { error: { thrown }, report: declaredFailure((thrown as NotDone).detail) };
  }
  const written = await makeWrite();
  if (written.report.status !== "succeeded") return written;
  try {
    const after = await readState(options.undo, args);
    written.report.undo = { function: undoName(options), before, after };
  } catch (error) {
    gate.transport.logger.warn(`${intentId} has written, but ${(error as NotDone).detail}`);
  }
  return written;
}

/** Never throws, so that every claim gets its report. */
async function write<Args extends object, Result>(
  call: Call<Args, Result>,
  { order, lost }: Lease,
  failures: Failures,
  perform: Perform<Args, Result>,
  record: (result: Result) => unknown,
): Promise<Written<Result>> {
  const { resource, signal, keepResult = true } = call.options;
  let hasReturned = false;
  try {
    const args = await approvedArguments(call, order);
    const execution = { intentId: order.intentId, fence: order.fence, signal };
    const start = () => {
      if (signal?.aborted) throw new NotDone("aborted before it started");
      if (lost.aborted) throw new NotDone("the order ended before the write could start");
      if (call.hasMoved()) {
        throw new NotDone(
          "its scope has changed since it was submitted, so it would write elsewhere",
        );
      }
      return asWrite(resource, () => perform(args, execution));
    };
    const attributes = () => ({ "gate.resource": resource, "gate.intent.id": order.intentId });
    const value = await inSpan("gate.run", attributes, start, order.raw.traceparent);
    hasReturned = true;
    refuseLazy(value);
    if (failures.coversResult(value)) {
      return { value, report: declaredFailure("it returned a failure") };
    }
    return { value, report: reportOfValue(() => record(value), keepResult) };
  } catch (thrown) {
    // An abort can arrive after the commit, so what the program declared does not apply.
    const declared = hasReturned || signal?.aborted ? undefined : failures;
    return { error: { thrown }, report: reportOfError(thrown, declared) };
  }
}

async function approvedArguments<Args extends object, Result>(
  call: Call<Args, Result>,
  { payload }: Order,
): Promise<Args> {
  // The gate sorts members. An unchanged payload keeps the caller's order, and its dates.
  if (same(payload, call.payload)) return snapshot(call.args, "arguments");
  if (!isPlainObject(payload)) throw new NotDone("the approved payload is no object");
  return (await revisedArguments(
    { ...call.labels, ...payload },
    call.args,
    call.options.schema,
  )) as Args;
}

function errorFor(intent: Intent, thrown: unknown, report: Report): unknown {
  if (report.result?.retryable === true) return thrown;
  if (report.status === "in_doubt") {
    return intent.explain(InDoubt, describeError(thrown), { cause: thrown });
  }
  return intent.explain(NotDone, (thrown as NotDone).detail, { cause: thrown });
}
