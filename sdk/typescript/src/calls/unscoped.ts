// Stops a call that may already have been made before its scope was added.
//
// Invariant: nobody knows the tenant of the earlier call, so this one neither writes nor gets its
// approval or result.

import type { Client } from "../client/client.js";
import type { Intent } from "../client/models.js";
import { Misconfigured } from "../errors.js";
import { same } from "../json.js";
import type { AnyCall } from "./call.js";
import { isOpen } from "./gate-writes.js";
import { hasOriginOf, isIntentOf, submittedPayload } from "./paused.js";

export async function refuseIfKeyWasUnscoped(client: Client, call: AnyCall): Promise<void> {
  const { unscoped } = call;
  if (!unscoped || !(await hasLiveKey(client, unscoped))) return;
  if (await hasLiveKey(client, call)) return;
  throw new Misconfigured(
    `the call to ${call.options.resource} was not run, because its key has been used without a ` +
      'scope, perhaps for another tenant. If that was this call, repeat it with scope: "", which ' +
      "writes at most once. If it was not, give this call a new key",
  );
}

/** The twin that is this call without its scope, unless the call has an open intent of its own. */
export async function unscopedTwin(
  client: Client,
  call: AnyCall,
  twins: { ids: string[]; ofOtherKeys: string[]; isComplete: boolean },
): Promise<Intent | undefined> {
  const { unscoped, options, run } = call;
  if (!unscoped) return undefined;
  const { resource, action, signal } = options;
  const ids = new Set(twins.ids);
  // Without a scope, a guard's equal calls share one intent, but each conversation has its own.
  if (!twins.isComplete && call.isToolCall) {
    for await (const intent of client.intents({ resource, run, signal })) {
      if (intent.raw.action === action && isOpen(intent)) ids.add(intent.id);
    }
  }
  let found: Intent | undefined;
  for (const twin of await Promise.all([...ids].map((id) => client.intent(id, { signal })))) {
    const isOwn = hasOriginOf(client, call, twin);
    const isUnscoped =
      hasOriginOf(client, unscoped, twin) ||
      (twins.ofOtherKeys.includes(twin.id) &&
        call.isToolCall &&
        (await isIntentOf(client, unscoped, twin)));
    if (!(isOwn || isUnscoped) || !isOpen(twin)) continue;
    if (!same(await submittedPayload(client, twin), call.payload)) continue;
    if (isOwn) return undefined;
    found ??= twin;
  }
  return found;
}

async function hasLiveKey(client: Client, call: AnyCall): Promise<boolean> {
  const { key } = call.request("");
  if (key === undefined) return false;
  const path = `/v1/call-keys/${encodeURIComponent(key)}`;
  return (await client.request("GET", path, { signal: call.options.signal })).taken !== false;
}
