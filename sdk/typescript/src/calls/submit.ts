// Finds the intent of a call, and claims it in the same request if policy allows it at once.
//
// Invariant: a claim's nonce belongs to one attempt at a time, and passes to another only if it got
// no answer.

import type { Client } from "../client/client.js";
import type { Intent, Order } from "../client/models.js";
import { duration } from "../client/settings.js";
import { randomKey, type Request } from "../client/transport.js";
import { GateError, KeyReused, Unavailable } from "../errors.js";
import { digest, isPlainObject } from "../json.js";
import type { AnyCall } from "./call.js";
import { explainUnanswered, isOpen, waitInSubmit } from "./gate-writes.js";
import type { Memory } from "./memory.js";
import { belongsToAnother } from "./ownership.js";
import { resumedIntent } from "./paused.js";
import { ABANDONED, send, type Sending } from "./send.js";
import { sendUnlessInDoubt } from "./twins.js";
import { refuseIfKeyWasUnscoped } from "./unscoped.js";

/** How many unanswered claims of equal calls are kept. */
const NONCES_MAX = 100;

export interface Submitted {
  intent: Intent;
  order?: Order | undefined;
  /** The intent in its final phase, if the submit has waited for that. */
  ended?: Intent | undefined;
  hasJoined: boolean;
  /** Whether the gate answered with an intent that it had before this submit. */
  isEarlier?: boolean;
}

/** Under a key, it skips declared failures, abandoned intents and the writes of other calls. */
export async function submit(
  client: Client,
  memory: Memory,
  call: AnyCall,
  options: Partial<Request>,
): Promise<Submitted> {
  if (call.resumes) return { intent: await client.intent(call.resumes), hasJoined: false };
  const hasKey = call.hasOwnKey || call.callId !== undefined;
  const sendWith = (suffix: string) =>
    call.hasOwnKey
      ? sendKnownForm(client, call, { ...options, suffix })
      : sendUnlessInDoubt(client, call, { ...options, suffix });
  const paused = await resumedIntent(client, call);
  if (hasKey && !paused) await refuseIfKeyWasUnscoped(client, call);
  let submitted: Submitted = paused ? { intent: paused, hasJoined: false } : await sendWith("");
  while (
    hasKey &&
    (stepAsksAgain(call, submitted) ||
      (await mayAskAgain(client, submitted.intent)) ||
      (await belongsToAnother(client, memory, call, submitted)))
  ) {
    // Every process derives the same key, so the retries of one failure are one call.
    submitted = await sendWith(`#${submitted.intent.id}`);
  }
  const { intent, hasJoined } = submitted;
  if (!hasJoined && isOpen(intent)) memory.wasReturned.set(intent.id, false);
  return submitted;
}

/** `submit` with a claim. `isRepeat` says that an earlier attempt sent it and got no answer. */
export async function submitAndClaim(client: Client, memory: Memory, call: AnyCall) {
  const { resource, action, signal } = call.options;
  const name = () => digest([resource, action, call.payload]);
  const earlier = memory.unanswered.size > 0 ? takeNonce(memory, name()) : undefined;
  const nonce = earlier ?? randomKey();
  const headers = {
    "gate-claim": nonce,
    "gate-lease": duration(call.leaseMs),
    // The caller of a guarded function never sees the intent, and so cannot miss a member.
    prefer: "return=minimal",
  };
  let wasSent = earlier !== undefined;
  try {
    // An abort does not cut off a claim that is on its way, or that claim would become a doubt.
    const submitted = await waitInSubmit(client, memory, call, (wait) =>
      submit(client, memory, call, {
        headers: { ...headers, ...wait },
        beforeAttempt: () => signal?.throwIfAborted(),
        onSend: () => (wasSent = true),
      }),
    );
    return { ...submitted, isRepeat: earlier !== undefined };
  } catch (error) {
    if (error instanceof Unavailable || !(error instanceof GateError)) {
      const key = name();
      memory.unanswered.set(key, [...(memory.unanswered.get(key) ?? []), nonce].slice(-NONCES_MAX));
    }
    throw wasSent && error instanceof Unavailable ? explainUnanswered(memory, call, error) : error;
  }
}

export function wasAbandoned({ phase, raw }: Intent): boolean {
  return phase === "cancelled" && raw.block_reason === ABANDONED;
}

/** A key that the gate knows accepts only the form of the call that it was first used with. */
async function sendKnownForm(client: Client, call: AnyCall, options: Sending): Promise<Submitted> {
  let refusal: unknown;
  for (const form of [call, ...call.earlierForms]) {
    try {
      return await send(client, form, options);
    } catch (error) {
      if (!(error instanceof KeyReused)) throw error;
      refusal ??= error;
    }
  }
  throw refusal;
}

/** Unlike a key, a step does not keep the outcome of an attempt that wrote nothing. */
function stepAsksAgain(call: AnyCall, { intent, isEarlier }: Submitted): boolean {
  if (call.step === undefined || !isEarlier) return false;
  if (intent.phase === "failed") return intent.raw.effect === "none";
  return ["blocked", "rejected", "cancelled", "expired"].includes(intent.phase);
}

async function mayAskAgain(client: Client, intent: Intent): Promise<boolean> {
  const { effect, execution_id } = intent.raw;
  if (intent.phase !== "failed" || effect !== "none" || !execution_id) return wasAbandoned(intent);
  const { result } = await client.execution(execution_id);
  return isPlainObject(result) && result.retryable === true;
}

function takeNonce({ unanswered }: Memory, name: string): string | undefined {
  const nonce = unanswered.get(name)?.shift();
  if (unanswered.get(name)?.length === 0) unanswered.delete(name);
  return nonce;
}
