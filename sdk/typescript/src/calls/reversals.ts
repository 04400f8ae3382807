// Refuses to replay a step of a LangGraph task if an unfinished attempt may have reversed it.
//
// A later write to its resource counts if it followed a hold, or if it was another function's and
// the node then failed. If the node paused, fewer holds count: see `mayCauseCleanup`.
//
// Invariant: an intent of the run is the task's, unless this process knows that it was another's.

import type { Client } from "../client/client.js";
import type { Intent } from "../client/models.js";
import { Misconfigured } from "../errors.js";
import { Recent } from "./memory.js";
import type { Ending, Task } from "./steps.js";

interface Submitter extends Pick<Task, "namespace" | "isSubtask"> {
  run: WeakRef<object>;
  isToolCall: boolean;
}

/** By intent: the task that submitted it. A program may create a client for each request. */
const submitters = new Recent<Submitter>();
/** By run of a task: the actions of its calls so far. */
const actions = new WeakMap<object, Set<unknown>>();
const submitting = new Set<Promise<unknown>>();

/** Notes which task a submit belongs to. */
export async function noteSubmit<Submitted extends { intent: Intent; isEarlier?: boolean }>(
  { task, isToolCall }: { task?: Task | undefined; isToolCall: boolean },
  submit: Promise<Submitted>,
): Promise<Submitted> {
  if (!task) return submit;
  const noting = submit.then((submitted) => {
    const { namespace, isSubtask } = task;
    const submitter = { namespace, isSubtask, isToolCall, run: new WeakRef(task.run) };
    if (!submitted.isEarlier) submitters.set(submitted.intent.id, submitter);
    actions.set(task.run, (actions.get(task.run) ?? new Set()).add(submitted.intent.raw.action));
    return submitted;
  });
  submitting.add(noting);
  return noting.finally(() => submitting.delete(noting));
}

/** `step` is an intent that has succeeded in an earlier attempt of the task. */
export async function refuseIfReversed(client: Client, task: Task, step: Intent): Promise<void> {
  const { resource, action, run, undone_by } = step.raw;
  if (run === undefined || undone_by) return;
  const ending = await task.earlierEnding();
  if (ending.kind === "finished") return;
  const listed: Intent[] = [];
  for await (const intent of client.intents({ run })) {
    if (intent.id === step.id) break;
    listed.push(intent);
  }
  // The list may have an intent whose submit has not been answered yet.
  await Promise.allSettled(submitting);
  const later = listed.filter(({ id }) => mayBeOfFailedAttempt(id, task)).reverse();
  for (const [index, write] of later.entries()) {
    if (write.raw.resource !== resource || !mayHaveWritten(write)) continue;
    let earlier = later.slice(0, index);
    if (ending.kind === "paused") earlier = mayCauseCleanup(earlier, write, task, ending);
    const isSuspect = ending.kind === "failed" && write.raw.action !== action;
    if (!isSuspect && !(await followsHold(client, write, earlier))) continue;
    throw step.explain(
      Misconfigured,
      "an unfinished attempt of this LangGraph node made this write, and the later write " +
        `${write.id} to ${resource} may have reversed it. Check the target. If the write still ` +
        "stands, set replay: true, and the call returns its recorded result. If it was reversed, " +
        "give only this call a key that is new, and it writes again",
    );
  }
}

function mayHaveWritten({ phase, raw }: Intent): boolean {
  return ["claimed", "in_doubt", "succeeded", "failed"].includes(phase) && raw.effect !== "none";
}

/**
 * The earlier intents whose hold would make `write` a cleanup, although the node then paused.
 *
 * A loop that goes on after a hold calls the same functions for its next item, and a model's other
 * tool calls run while the adapter holds one. Neither is a cleanup.
 */
function mayCauseCleanup(earlier: Intent[], write: Intent, task: Task, ending: Ending): Intent[] {
  if (actions.get(task.run)?.has(write.raw.action)) return [];
  const firstUse = earlier.findIndex(({ raw }) => raw.action === write.raw.action);
  return earlier
    .slice(0, firstUse < 0 ? undefined : firstUse)
    .filter(({ id }) => !(submitters.get(id)?.isToolCall ?? ending.pausedFor.includes(id)));
}

/** Whether one of the earlier intents was held, and not yet written when `write` was made. */
async function followsHold(client: Client, write: Intent, earlier: Intent[]): Promise<boolean> {
  const writtenAt = Date.parse(write.raw.changed_at ?? "");
  for (const { id, phase, raw } of earlier) {
    if (phase === "succeeded" && Date.parse(raw.changed_at ?? "") <= writtenAt) continue;
    // A list does not have the reasons.
    if ((await client.intent(id)).wasHeld) return true;
  }
  return false;
}

function mayBeOfFailedAttempt(intentId: string, task: Task): boolean {
  const other = submitters.get(intentId);
  if (!other) return true;
  if (other.run.deref() === task.run) return false;
  const isNested =
    other.namespace.startsWith(task.namespace) || task.namespace.startsWith(other.namespace);
  return isNested || other.isSubtask || task.isSubtask;
}
