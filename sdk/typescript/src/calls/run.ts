// The caller's side of one call: its claim, its write and its report.

import type { Client } from "../client/client.js";
import type { Intent } from "../client/models.js";
import type { Report } from "../client/options.js";
import { AlreadyDone, Duplicate } from "../errors.js";
import { digest, type Json, same } from "../json.js";
import { inRun } from "../runs.js";
import { inSpan } from "../tracing.js";
import { Attempt } from "./attempt.js";
import type { AnyCall, Call } from "./call.js";
import type { FailureOptions } from "./failures.js";
import { Lease } from "./lease.js";
import type { Memory } from "./memory.js";
import { currentPermit, isInsideWrite } from "./nesting.js";
import { type Outcome, outcomeOf } from "./outcome.js";
import type { Permit } from "./permit.js";
import { type Step, takeStep } from "./steps.js";
import { write, type Writer } from "./write.js";

/** What a run needs of its gate. */
export interface Runner extends Client {
  /** @internal */
  readonly memory: Memory;
  /** @internal */
  readonly failureOptions: FailureOptions;
  /** @internal */
  readonly requiresScope: boolean;
}

/** Runs one call. */
export function run<Args extends object, Result>(
  gate: Runner,
  call: Call<Args, Result>,
  writer: Writer<Args, Result>,
): Promise<Outcome<Result>> {
  const permit = call.isToolCall || call.resumes || call.isForGate ? undefined : currentPermit();
  if (permit?.covers(gate, call)) return runUnder(permit, gate, call, writer);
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
    const claim = { intent, lease: begun, payload: begun.order.payload };
    const { value, error, report } = await inRun(call.run, () => write(gate, call, claim, writer));
    reported = report.status;
    await begun.finish(report);
    if (report.status !== "succeeded") step?.release();
    if (error) throw error.thrown;
    return finished(value, false, claim.payload);
  });
}

/** The tool that has the claim also reports the write. */
async function runUnder<Args extends object, Result>(
  permit: Permit,
  gate: Runner,
  call: Call<Args, Result>,
  writer: Writer<Args, Result>,
): Promise<Outcome<Result>> {
  const claim = { ...permit.claim, payload: call.payload };
  const { value, error } = await permit.use(call, () => write(gate, call, claim, writer));
  if (error) throw error.thrown;
  return outcomeOf(
    { value: value as Result, intentId: claim.intent.id, isReplay: false, revised: undefined },
    call.payload,
  );
}

/** Names the call if the resume of a graph could repeat it. */
function assignStep(call: AnyCall): Step | undefined {
  const { task } = call;
  // A resume skips the calls inside another write, so they must not be counted.
  if (!task || call.hasOwnKey || call.isToolCall || call.resumes || isInsideWrite()) {
    return undefined;
  }
  // The name must outlast a rotation of the API key. The task's random id salts it.
  const nameOf = (form: AnyCall) =>
    digest([task.name, { ...form.request("").body, context: null }]);
  const name = nameOf(call);
  const step = takeStep(task.run, name);
  call.step = `${name}-${step.position}`;
  if (call.unscoped) call.unscoped.step = `${nameOf(call.unscoped)}-${step.position}`;
  return step;
}
