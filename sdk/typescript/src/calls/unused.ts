// Keeps the claim of an approved call that was aborted, so that its repeat can use the approval.
//
// The gate hands an intent out once, and cannot take a claim back.
// Invariant: a kept claim goes to one call, or else is reported as unused.

import { declaredFailure, type Lease } from "./lease.js";

interface Kept {
  claiming: Promise<Lease | undefined>;
  timer: NodeJS.Timeout;
}

/** By intent. A program may create a client for each request. */
const kept = new Map<string, Kept>();

/** Other processes wait for a claimed intent, and nobody can cancel it, so `ms` has to be short. */
export function keepClaim(intentId: string, claiming: Kept["claiming"], ms: number): void {
  const earlier = takeClaim(intentId);
  if (kept.size === 0) process.once("beforeExit", giveUpAll);
  kept.set(intentId, {
    // Only one of the claims of an intent can succeed.
    claiming: earlier.then((lease) => lease ?? claiming),
    timer: setTimeout(() => void giveUp(intentId), ms).unref(),
  });
}

export async function takeClaim(intentId: string): Promise<Lease | undefined> {
  const found = kept.get(intentId);
  if (!found) return undefined;
  clearTimeout(found.timer);
  kept.delete(intentId);
  if (kept.size === 0) process.off("beforeExit", giveUpAll);
  return found.claiming;
}

function giveUpAll(): void {
  for (const intentId of [...kept.keys()]) void giveUp(intentId);
}

async function giveUp(intentId: string): Promise<void> {
  await (await takeClaim(intentId))?.finish(declaredFailure("aborted before it started"));
}
