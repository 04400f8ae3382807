// Gets the outcome of a write that the gate makes, with no round trip to the majority for it.
//
// A submit waits for that outcome only if the gate has made the last write of its resource, since a
// lost answer must then say that the write may have happened. Other calls wait after their submit.
// Invariant: these waits are short. What has not started by then is claimed, which tells why.

import { adviseOfLostOutcome } from "../advice.js";
import type { Client } from "../client/client.js";
import { asOf, type Intent, OPEN_PHASES } from "../client/models.js";
import { duration } from "../client/settings.js";
import { Unavailable } from "../errors.js";
import type { Abortable } from "../waiting.js";
import type * as wire from "../wire/index.js";
import type { AnyCall } from "./call.js";
import type { Memory } from "./memory.js";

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
  const { resource } = call.options;
  const waits = memory.isWrittenByGate.get(resource) && mayWait(client, memory, call);
  try {
    const submitted = await (waits
      ? counted(memory, submit({ "gate-wait": duration(WAIT_MS) }))
      : submit({}));
    const { intent } = submitted;
    if (isOpen(intent)) memory.isWrittenByGate.set(resource, intent.runsOnApproval);
    return submitted;
  } catch (error) {
    if (waits && error instanceof Unavailable) adviseOfLostOutcome(error);
    throw error;
  }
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

export function isUnderWay({ phase }: Intent): boolean {
  return phase === "allowed" || phase === "claimed";
}

function mayWait({ transport }: Client, memory: Memory, call: AnyCall): boolean {
  // A waiting node must not pass for a silent one.
  const patienceMs = transport.timeoutMs / transport.access.endpoints.length;
  const hasTime = Math.min(patienceMs, call.deadline - performance.now()) > WAIT_MS;
  // To withdraw a call, its framework needs the intent's id at once.
  return hasTime && !call.isToolCall && memory.waits < WAITS_MAX;
}

function isOpen({ phase }: Intent): boolean {
  return OPEN_PHASES.some((open) => open === phase);
}

function counted<T>(memory: Memory, waiting: Promise<T>): Promise<T> {
  memory.waits++;
  return waiting.finally(() => memory.waits--);
}
