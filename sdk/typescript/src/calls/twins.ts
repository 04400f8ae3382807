// Stops a call without a key while a call that the gate cannot compare with it is in doubt.
//
// The digest of a scope changes with the API key. The gate then joins by `Gate-Call-Metadata`,
// which older SDKs did not send without a key.
// Invariant: only such an intent of another API key, or the same call without its scope, stops a
// call here.

import type { Client } from "../client/client.js";
import type { Intent } from "../client/models.js";
import { InDoubt, Misconfigured, Refused, Unavailable } from "../errors.js";
import { isPlainObject } from "../json.js";
import { type AnyCall, MEMBER } from "./call.js";
import { send, type Sending } from "./send.js";
import { unscopedTwin } from "./unscoped.js";

/**
 * The gate names at most this many twins. With fewer, a list is incomplete only while the gate is
 * indexing a namespace's open intents, and every submit that asks for twins advances that.
 */
const TWINS_LISTED_MAX = 16;
const INDEXING_SUBMITS_MAX = 4_096;

/** `send`, which takes further requests only if the call has open twins. */
export async function sendUnlessInDoubt(
  client: Client,
  call: AnyCall,
  options: Sending,
): ReturnType<typeof send> {
  if (!call.joinsByDigest) return send(client, call, options);
  for (let submits = 0; submits < INDEXING_SUBMITS_MAX; submits++) {
    try {
      return await send(client, call, { ...options, query: { ...options.query, twins: "refuse" } });
    } catch (error) {
      if (!(error instanceof Refused && error.code === "twins_open")) throw error;
      const { body } = error;
      if (isIndexing(body)) continue;
      const ofOtherKeys = idsIn(body.twins_of_other_keys);
      for (const id of idsIn(body.twins_without_call_metadata)) {
        if (!ofOtherKeys.includes(id)) continue;
        const twin = await client.intent(id, { signal: call.options.signal });
        const { metadata } = twin.raw;
        if (isPlainObject(metadata) && MEMBER in metadata) {
          await refuseIfUnsettled(client, call, twin);
        }
      }
      const twins = { ids: idsIn(body.twins), ofOtherKeys, isComplete: body.complete !== false };
      const unscoped = await unscopedTwin(client, call, twins);
      if (unscoped) await refuseIfOpen(client, call, unscoped);
      return send(client, call, options);
    }
  }
  throw new Unavailable("it has not indexed its open intents yet");
}

function isIndexing({ complete, twins }: Refused["body"]): boolean {
  return complete === false && idsIn(twins).length < TWINS_LISTED_MAX;
}

async function refuseIfOpen(client: Client, call: AnyCall, twin: Intent): Promise<void> {
  if (twin.phase !== "held" && twin.phase !== "allowed") {
    return refuseIfUnsettled(client, call, twin);
  }
  throw twin.explain(
    Misconfigured,
    "the call was not run, because an equal call without a scope is open, perhaps for another " +
      'tenant. Cancel that intent, or repeat the call with scope: ""',
  );
}

async function refuseIfUnsettled(client: Client, call: AnyCall, twin: Intent): Promise<void> {
  const { signal } = call.options;
  if (twin.phase === "claimed") {
    twin = await client.watcher.wait(twin, {
      isPending: ({ phase }) => phase === "claimed",
      deadline: call.deadline,
      signal,
    });
  }
  if (twin.phase === "claimed" || twin.phase === "in_doubt") {
    throw twin.explain(InDoubt, "an equal call, which this may repeat, has no outcome");
  }
}

function idsIn(list: unknown): string[] {
  return Array.isArray(list) ? list.filter((id) => typeof id === "string") : [];
}
