// Gets the outcome of a write that the gate makes, with no round trip to the majority for it.
//
// Only `Gate.write` waits for that outcome in its submit. A guard waits afterwards, since programs
// rely on the intent's id in its error if the gate stops during the write.
// Invariant: these waits are short. What has not started by then is claimed, which tells why.

import { adviseOfLostOutcome } from "../advice.js";
import type { Client } from "../client/client.js";
import { asOf, type Intent, OPEN_PHASES } from "../client/models.js";
import { duration } from "../client/settings.js";
import { type GateError, InDoubt, Misconfigured, type Unavailable } from "../errors.js";
import type { Abortable } from "../waiting.js";
import type * as wire from "../wire/index.js";
import type { AnyCall } from "./call.js";
import type { Memory } from "./memory.js";

export const NO_DESTINATION = "the resource has no destination that makes its writes";

const WAIT_MS = 2_000;
/** Each of these waits takes a connection. Further calls share the feed of changes. */
const WAITS_MAX = 4;

/** Runs `submit`, with the header that lets it wait for its outcome if it can. */
export async function waitInSubmit<T extends { intent: Intent }>(
  client: Client,
  memory: Memory,
  call: AnyCall,
  submit: (headers: Record<string, string>) => Promise<T>,
): Promise<T> {
  const submitted = await (mayWait(client, memory, call)
    ? counted(memory, submit({ "gate-wait": duration(WAIT_MS) }))
    : submit({}));
  const { intent } = submitted;
  if (isOpen(intent)) memory.isWrittenByGate.set(call.options.resource, intent.runsOnApproval);
  return submitted;
}

/** The error of a submit that was sent and got no answer. It says if the gate may have written. */
export function explainUnanswered(memory: Memory, call: AnyCall, cause: Unavailable): GateError {
  if (cause.intentId) return cause;
  const error = call.isForGate
    ? new InDoubt("the request was sent, but the gate did not confirm it", { cause })
    : cause;
  if (call.isForGate || memory.isWrittenByGate.get(call.options.resource)) {
    adviseOfLostOutcome(error);
  }
  return error;
}

/** For an unstarted intent that was read in full. */
export function lacksDestination(intent: Intent): boolean {
  const isServed = intent.runsOnApproval || intent.raw.runs_on_request === true;
  return isUnstarted(intent) && !isServed;
}

export function missingDestination(intent: Intent, resource: string): GateError {
  return intent.explain(
    Misconfigured,
    `nothing was written, because ${resource} has no destination that makes its writes. Check ` +
      "the name, or have an admin add one with `qgate destination put`, and call again. If your " +
      "own code makes the write, use guard, and if a worker does, use submit",
  );
}

/** The intent after a short wait for the gate's write, if that is under way. */
export async function waitAfterSubmit(
  client: Client,
  memory: Memory,
  call: AnyCall,
  intent: Intent,
): Promise<Intent> {
  const [now, { signal }] = [performance.now(), call.options];
  const waitMs = Math.min(WAIT_MS, call.deadline - now);
  if (!intent.runsOnApproval || !isUnderWay(intent) || intent.raw.held_back || waitMs <= 0) {
    return intent;
  }
  if (memory.waits >= WAITS_MAX) {
    return client.watcher.wait(intent, { isPending: isUnderWay, deadline: now + waitMs, signal });
  }
  const query = { wait: duration(waitMs), until: "done" };
  return counted(memory, client.readIntent(intent.id, { query, waitMs, signal }));
}

/** An intent's last order, if any. That of an intent that has ended needs no majority. */
export async function orderOf(
  client: Client,
  intent: Intent,
  { signal }: Abortable = {},
): Promise<wire.Order | undefined> {
  const [{ index, order }, id] = [intent.source, intent.raw.execution_id];
  if (order || !id) return order;
  return client.readOrder(id, { query: asOf(isOpen(intent) ? undefined : index), signal });
}

export function isUnstarted({ phase }: Intent): boolean {
  return phase === "held" || phase === "allowed";
}

export function isUnderWay({ phase }: Intent): boolean {
  return phase === "allowed" || phase === "claimed";
}

function mayWait({ transport }: Client, memory: Memory, call: AnyCall): boolean {
  // A waiting node must not pass for a silent one.
  const patienceMs = transport.timeoutMs / transport.access.endpoints.length;
  const hasTime = Math.min(patienceMs, call.deadline - performance.now()) > WAIT_MS;
  return hasTime && call.isForGate && memory.waits < WAITS_MAX;
}

export function isOpen({ phase }: Intent): boolean {
  return OPEN_PHASES.some((open) => open === phase);
}

function counted<T>(memory: Memory, waiting: Promise<T>): Promise<T> {
  memory.waits++;
  return waiting.finally(() => memory.waits--);
}
