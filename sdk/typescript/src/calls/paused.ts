// Checks the intent that a paused state names, since a browser may have sent that state.

import type { Client } from "../client/client.js";
import type { Intent } from "../client/models.js";
import { Duplicate, Refused } from "../errors.js";
import { same } from "../json.js";
import { type AnyCall, MEMBER } from "./call.js";
import { ABANDONED, send } from "./send.js";

interface Paused {
  intent: Intent;
  /** Otherwise it is an equal call of the same run, but may have another scope or conversation. */
  isCertain: boolean;
}

/** The intent that the call continues. Throws if that is uncertain, and no key can decide it. */
export async function resumedIntent(client: Client, call: AnyCall): Promise<Intent | undefined> {
  const paused = await findPaused(client, call);
  if (!paused || paused.isCertain) return paused?.intent;
  if (call.hasOwnKey) return undefined;
  // A refusal gives the call nothing that could belong to another.
  const isRefused = ["blocked", "rejected", "cancelled", "expired"].includes(paused.intent.phase);
  if (isRefused || (await isIntentOf(client, call, paused.intent))) return paused.intent;
  throw paused.intent.explain(
    Duplicate,
    "the call cannot be resumed, because it was paused with another API key or scope. Its " +
      `intent is in phase ${paused.intent.phase}`,
  );
}

export async function findPaused(client: Client, call: AnyCall): Promise<Paused | undefined> {
  if (call.pausedFor === undefined) return undefined;
  const intent = await client.intent(call.pausedFor).catch((error: unknown) => {
    if (error instanceof Refused && [403, 404].includes(error.status)) return undefined;
    throw error;
  });
  if (!intent || !isAlike(call, intent)) return undefined;
  if (!same(await submittedPayload(client, intent), call.payload)) return undefined;
  if (hasOriginOf(client, call, intent)) return { intent, isCertain: true };
  // The digest in the metadata changes with the API key, whereas the run does not.
  if (intent.raw.run !== call.run) return undefined;
  return { intent, isCertain: call.isIdentifiedByRun };
}

/** Whether the intent has the names and the metadata of the call, apart from the keyed digest. */
export function isAlike(call: AnyCall, { raw }: Intent): boolean {
  const { body } = call.request("");
  const names = ["resource", "trigger", "action"] as const;
  return (
    names.every((name) => same(body[name], raw[name])) &&
    same(withoutDigest(body.metadata), withoutDigest(raw.metadata))
  );
}

/** Whether the intent was submitted with the call's scope, key, conversation and API key. */
export function hasOriginOf(client: Client, call: AnyCall, intent: Intent): boolean {
  const { body } = call.request(client.transport.access.apiKey);
  return isAlike(call, intent) && same(body.metadata ?? null, intent.raw.metadata ?? null);
}

/**
 * Asks the gate whether an open intent with the call's payload is the call's own, which only the
 * gate can tell after a rotation of the API key. It finds the intent by the call's key or by a
 * join. Any other call is a twin of the intent, and is refused.
 */
export async function isIntentOf(client: Client, call: AnyCall, intent: Intent): Promise<boolean> {
  // If the intent ends meanwhile, the question creates another, which must not run by itself.
  // A doubt is always worth that risk, since its repeat would otherwise write again.
  const isOpenHold = intent.wasHeld && ["held", "allowed"].includes(intent.phase);
  if (!(isOpenHold || intent.phase === "in_doubt") || !isAlike(call, intent)) return false;
  try {
    const answer = await send(client, call, { callId: call.pausedAs, query: { twins: "refuse" } });
    if (!answer.isEarlier) await client.cancel(answer.intent.id, { reason: ABANDONED });
    return answer.intent.id === intent.id;
  } catch (error) {
    if (error instanceof Refused && [409, 422].includes(error.status)) return false;
    throw error;
  }
}

/** The payload before any revision. */
export async function submittedPayload(client: Client, intent: Intent): Promise<unknown> {
  if (intent.revision === 1) return intent.payload;
  const first = await client.request("GET", `/v1/intents/${intent.id}/revisions/1`);
  return (first as { payload: unknown }).payload;
}

function withoutDigest(metadata: unknown): object {
  return { ...(metadata as object), [MEMBER]: null };
}
