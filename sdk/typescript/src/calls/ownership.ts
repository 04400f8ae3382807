// Decides whose outcome it is when several equal calls have shared one intent.
//
// The gate joins equal calls, so that a repeat finds its approval and a doubt stops a retry.
// Invariant: only one of them gets the outcome, unless they have one key or asked to join. The
// others submit again.

import type { Client } from "../client/client.js";
import type { Intent } from "../client/models.js";
import { randomKey } from "../client/transport.js";
import { Duplicate } from "../errors.js";
import type { AnyCall } from "./call.js";
import { orderOf } from "./gate-writes.js";
import type { Memory } from "./memory.js";

/** The member of a result that names the call that wrote, if it did not create the intent. */
export const WRITER = "written_by";
const RESUMED = "resume";
/** The gate's label for an order that a guarded call claimed, rather than a worker or connector. */
const CALLER_MODE = "runner_exec";

/** What a call adds to its report, so that a retry in any process knows whose write it was. */
export function signature(call: AnyCall, hasJoined: boolean): Record<string, string> {
  if (call.resumes !== undefined) return { [WRITER]: RESUMED };
  const isNeeded = hasJoined || call.pausedFor !== undefined;
  return isNeeded && call.callId !== undefined ? { [WRITER]: call.callId } : {};
}

/** For an intent that this attempt has not carried out. Throws if nobody can tell. */
export async function belongsToAnother(
  client: Client,
  memory: Memory,
  call: AnyCall,
  { intent, hasJoined }: { intent: Intent; hasJoined: boolean },
): Promise<boolean> {
  const { effect, execution_id } = intent.raw;
  const hasEnded = intent.phase === "succeeded" || effect === "none";
  if (call.options.join !== undefined || call.hasOwnKey || !hasEnded || !execution_id) return false;
  const order = await orderOf(client, intent);
  if (!order || order.status === "in_doubt") return false;
  const [result, { callId }] = [order.result ?? {}, call];
  const isOfACall = order.run_by === "caller" && order.mode === CALLER_MODE;
  if (isOfACall && ["value", "omitted", "error"].some((name) => name in result)) {
    if (!(WRITER in result)) return hasJoined || callId === undefined;
    if (result[WRITER] !== RESUMED) return result[WRITER] !== callId;
  }
  // It was written for its caller, who may have come back for it after an approval or a timeout.
  const isKeyless = callId === undefined || call.step !== undefined;
  const mayBeOwn = intent.wasHeld || (isKeyless && memory.wasReturned.has(intent.id));
  if (hasJoined && !mayBeOwn) return true;
  const name = callId ?? randomKey();
  if (!memory.receivers.has(intent.id)) memory.receivers.set(intent.id, name);
  if (memory.receivers.get(intent.id) !== name) return true;
  const isForeign = hasJoined && isKeyless && !memory.wasReturned.has(intent.id);
  if (isForeign && intent.phase === "succeeded") {
    throw intent.explain(
      Duplicate,
      "one write was made for an equal call of another client or an earlier process, and none " +
        "for this call. Give calls a key to tell a retry from a second write, or set join: true " +
        "to share the result",
    );
  }
  return false;
}
