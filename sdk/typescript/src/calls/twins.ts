// Stops a call without a key while a call that the gate cannot compare with it is in doubt.
//
// The digest of a scope changes with the API key. The gate then joins by `Gate-Call-Metadata`,
// which older SDKs did not send without a key.
// Invariant: only such an intent of another API key stops a call here.

import type { Client } from "../client/client.js";
import { InDoubt, Refused, Unavailable } from "../errors.js";
import { isPlainObject } from "../json.js";
import { type AnyCall, MEMBER } from "./call.js";
import type { Memory } from "./memory.js";
import { send, type Sending } from "./send.js";

/**
 * The gate names at most this many twins. With fewer, a list is incomplete only while the gate is
 * indexing a namespace's open intents, and every submit that asks for twins advances that.
 */
const TWINS_LISTED_MAX = 16;
const INDEXING_SUBMITS_MAX = 4_096;
const OLD_GATE_MS = 60_000;

/** `send`, which takes further requests only if the call has open twins. */
export async function sendUnlessInDoubt(
  client: Client,
  memory: Memory,
  call: AnyCall,
  options: Sending,
): ReturnType<typeof send> {
  if (!call.joinsByDigest || performance.now() < memory.gateIsOldUntil) {
    return send(client, call, options);
  }
  for (let submits = 0; submits < INDEXING_SUBMITS_MAX; submits++) {
    try {
      return await send(client, call, { ...options, query: { ...options.query, twins: "refuse" } });
    } catch (error) {
      if (!(error instanceof Refused)) throw error;
      const { code, body } = error;
      if (code === "feature_level_too_low" || body.field === "twins") {
        memory.gateIsOldUntil = performance.now() + OLD_GATE_MS;
      } else if (code !== "twins_open") throw error;
      if (isIndexing(body)) continue;
      const ofOtherKeys = idsIn(body.twins_of_other_keys);
      for (const id of idsIn(body.twins_without_call_metadata)) {
        if (ofOtherKeys.includes(id)) await refuseIfUnsettled(client, call, id);
      }
      return send(client, call, options);
    }
  }
  throw new Unavailable("it has not indexed its open intents yet");
}

/** An older gate would say nothing of use afterwards. */
function isIndexing({ complete, twins, twins_without_call_metadata }: Refused["body"]): boolean {
  const isFull = idsIn(twins).length >= TWINS_LISTED_MAX;
  return complete === false && !isFull && twins_without_call_metadata !== undefined;
}

async function refuseIfUnsettled(client: Client, call: AnyCall, id: string): Promise<void> {
  const { signal } = call.options;
  let twin = await client.intent(id, { signal });
  const { metadata } = twin.raw;
  if (!isPlainObject(metadata) || !(MEMBER in metadata)) return;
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
