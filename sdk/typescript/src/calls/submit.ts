// Finds the intent of a call, and claims it in the same request if policy allows it at once.
//
// Invariant: a claim's nonce belongs to one attempt at a time, and passes to another only if it got
// no answer.

import { createHash } from "node:crypto";
import type { Client } from "../client/client.js";
import { type Intent, OPEN_PHASES, type Order } from "../client/models.js";
import { duration } from "../client/settings.js";
import { randomKey, type Request } from "../client/transport.js";
import { GateError, Unavailable } from "../errors.js";
import { canonical, isPlainObject } from "../json.js";
import { runHeaders } from "../runs.js";
import type { AnyCall } from "./call.js";
import type { Memory } from "./memory.js";
import { belongsToAnother } from "./ownership.js";
import { resumedIntent } from "./paused.js";

/** The reason of a cancellation after which the same call may ask again. */
export const ABANDONED = "the agent's run no longer waits for it";
export const DENIED = "the call was denied in the agent's run";
export const LEFT_BEHIND = "the conversation went on without the call";

/** How many unanswered claims of equal calls are kept. */
const NONCES_MAX = 100;

export interface Submitted {
  intent: Intent;
  order?: Order | undefined;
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
  const { body, key } = call.request(client.transport.access.apiKey);
  const send = (suffix: string) =>
    client.sendSubmit(body, {
      ...options,
      key: key === undefined ? randomKey() : key + suffix,
      headers: {
        ...options.headers,
        ...runHeaders(call.run),
        ...(key === undefined ? {} : callHeaders(call, suffix)),
      },
    });
  const paused = await resumedIntent(client, call);
  let submitted: Submitted = paused ? { intent: paused, hasJoined: false } : await send("");
  while (
    key !== undefined &&
    (stepAsksAgain(call, submitted) ||
      (await mayAskAgain(client, submitted.intent)) ||
      (await belongsToAnother(client, memory, call, submitted)))
  ) {
    // Every process derives the same key, so the retries of one failure are one call.
    submitted = await send(`#${submitted.intent.id}`);
  }
  const { id, phase } = submitted.intent;
  if (!submitted.hasJoined && OPEN_PHASES.some((open) => open === phase)) {
    memory.wasReturned.set(id, false);
  }
  return submitted;
}

/** `submit` with a claim. `isRepeat` says that an earlier attempt sent it and got no answer. */
export async function submitAndClaim(client: Client, memory: Memory, call: AnyCall) {
  const { resource, action, signal } = call.options;
  const digest = () =>
    createHash("sha256")
      .update(canonical([resource, action, call.payload]))
      .digest("hex");
  const earlier = memory.unanswered.size > 0 ? takeNonce(memory, digest()) : undefined;
  const nonce = earlier ?? randomKey();
  const headers = {
    "gate-claim": nonce,
    "gate-lease": duration(call.leaseMs),
    // The caller of a guarded function never sees the intent, and so cannot miss a member.
    prefer: "return=minimal",
  };
  try {
    // An abort does not cut off a claim that is on its way, or that claim would become a doubt.
    const submitted = await submit(client, memory, call, {
      headers,
      beforeAttempt: () => signal?.throwIfAborted(),
    });
    return { ...submitted, isRepeat: earlier !== undefined };
  } catch (error) {
    if (error instanceof Unavailable || !(error instanceof GateError)) {
      const key = digest();
      memory.unanswered.set(key, [...(memory.unanswered.get(key) ?? []), nonce].slice(-NONCES_MAX));
    }
    throw error;
  }
}

export function wasAbandoned({ phase, raw }: Intent): boolean {
  return phase === "cancelled" && raw.block_reason === ABANDONED;
}

/** These outlast a rotation of the API key. The gate shows them to nobody. */
function callHeaders(call: AnyCall, suffix: string): Record<string, string> {
  const { body, key } = call.request("");
  if (key === undefined) return {};
  const metadata = createHash("sha256").update(canonical(body.metadata ?? null));
  return { "gate-call-key": key + suffix, "gate-call-metadata": metadata.digest("hex") };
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

function takeNonce({ unanswered }: Memory, digest: string): string | undefined {
  const nonce = unanswered.get(digest)?.shift();
  if (unanswered.get(digest)?.length === 0) unanswered.delete(digest);
  return nonce;
}
