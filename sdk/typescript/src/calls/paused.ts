// Checks the intent that a paused state names, since a browser may have sent that state.

import type { Client } from "../client/client.js";
import type { Intent } from "../client/models.js";
import { Duplicate, Refused } from "../errors.js";
import { same } from "../json.js";
import { type AnyCall, MEMBER } from "./call.js";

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
  const { body } = call.request(client.transport.access.apiKey);
  const names = ["resource", "trigger", "action"] as const;
  if (!intent || !names.every((name) => same(body[name], intent.raw[name]))) return undefined;
  if (!same(await submittedPayload(client, intent), call.payload)) return undefined;
  if (same(body.metadata, intent.raw.metadata)) return { intent, isCertain: true };
  // The digest in the metadata changes with the API key, whereas the run does not.
  const isAlike = same(withoutDigest(body.metadata), withoutDigest(intent.raw.metadata));
  if (!isAlike || intent.raw.run !== call.run) return undefined;
  return { intent, isCertain: call.isIdentifiedByRun };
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
