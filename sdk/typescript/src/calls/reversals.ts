// Refuses to replay a step of a LangGraph task if a failed attempt may have reversed it.
//
// Invariant: a later write of the run counts, unless this process knows that it was another task's.

import type { Client } from "../client/client.js";
import type { Intent } from "../client/models.js";
import { Misconfigured } from "../errors.js";
import { Recent } from "./memory.js";
import type { Task } from "./steps.js";

/** By intent: the task that submitted it. A program may create a client for each request. */
const submitters = new Recent<Pick<Task, "namespace" | "isSubtask"> & { run: WeakRef<object> }>();
const submitting = new Set<Promise<unknown>>();

/** Notes which task a submit belongs to. */
export async function noteSubmit<Submitted extends { intent: Intent; isEarlier?: boolean }>(
  task: Task | undefined,
  submit: Promise<Submitted>,
): Promise<Submitted> {
  if (!task) return submit;
  const noting = submit.then((submitted) => {
    const { namespace, isSubtask } = task;
    const submitter = { namespace, isSubtask, run: new WeakRef(task.run) };
    if (!submitted.isEarlier) submitters.set(submitted.intent.id, submitter);
    return submitted;
  });
  submitting.add(noting);
  return noting.finally(() => submitting.delete(noting));
}

/** `step` is an intent that has succeeded in an earlier attempt of the task. */
export async function refuseIfReversed(client: Client, task: Task, step: Intent): Promise<void> {
  const { resource, run, undone_by } = step.raw;
  if (run === undefined || undone_by || (await task.wasOnlyPaused())) return;
  const later: string[] = [];
  for await (const { id, phase, raw } of client.intents({ resource, run })) {
    if (id === step.id) break;
    const mayHaveWritten = ["claimed", "in_doubt", "succeeded", "failed"].includes(phase);
    if (mayHaveWritten && raw.effect !== "none") later.push(id);
  }
  // The list may have an intent whose submit has not been answered yet.
  await Promise.allSettled(submitting);
  const reversal = later.find((id) => mayBeOfFailedAttempt(id, task));
  if (reversal === undefined) return;
  throw step.explain(
    Misconfigured,
    `a failed attempt of this LangGraph node made this write, and the later write ${reversal} to ` +
      `${resource} may have reversed it. Check the target, and give the call a key: one that ` +
      "differs in each attempt writes again, and one that stays the same writes once",
  );
}

function mayBeOfFailedAttempt(intentId: string, task: Task): boolean {
  const other = submitters.get(intentId);
  if (!other) return true;
  if (other.run.deref() === task.run) return false;
  const isNested =
    other.namespace.startsWith(task.namespace) || task.namespace.startsWith(other.namespace);
  return isNested || other.isSubtask || task.isSubtask;
}
