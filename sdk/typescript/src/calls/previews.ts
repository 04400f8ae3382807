// Waits while the gate reads an intent's target, after which policy may allow the write.
//
// The feed of changes does not announce a preview that ends in a hold, and a long poll ends early
// only if the phase changes. So this reads the intent again and again, with growing waits.

import type { Client } from "../client/client.js";
import type { Intent } from "../client/models.js";
import { duration } from "../client/settings.js";
import { Unavailable } from "../errors.js";
import { type Abortable, endsWithin, onAbort, sleep } from "../waiting.js";

const PREVIEW_MS = 30_000;
const FIRST_POLL_MS = 25;
const POLL_MS_MAX = 1_000;

export interface PreviewWait extends Abortable {
  /** On the clock of `performance.now`. */
  deadline: number;
  /** How long it keeps waiting while no node answers. */
  outageMs?: number;
}

/** The intent after its preview, or as last seen when the time is up. */
export async function previewed(
  client: Client,
  intent: Intent,
  { deadline, outageMs = 0, signal }: PreviewWait,
): Promise<Intent> {
  if (!intent.awaitsPreview) return intent;
  const stop = new AbortController();
  const forget = onAbort(signal, () => stop.abort(signal?.reason));
  let [answeredAt, waitMs] = [performance.now(), FIRST_POLL_MS];
  try {
    while (intent.awaitsPreview && performance.now() < deadline) {
      try {
        const reading = read(client, intent, waitMs, stop.signal);
        if (!(await endsWithin(reading, deadline - performance.now()))) break;
        intent = await reading;
        [answeredAt, waitMs] = [performance.now(), Math.min(2 * waitMs, POLL_MS_MAX)];
      } catch (error) {
        const isOutage = error instanceof Unavailable;
        if (!isOutage || performance.now() - answeredAt >= outageMs) intent.rethrow(error);
      }
    }
    return intent;
  } finally {
    forget();
    stop.abort();
  }
}

/** When a call with this deadline says that the gate is still reading. */
export function patience(deadline: number): number {
  return Math.min(deadline, performance.now() + PREVIEW_MS);
}

async function read(client: Client, { id }: Intent, waitMs: number, signal: AbortSignal) {
  const endsAt = performance.now() + waitMs;
  const intent = await client.readIntent(id, { query: { wait: duration(waitMs) }, waitMs, signal });
  // A node that is shutting down, or a proxy, may answer long polls at once.
  if (intent.awaitsPreview) await sleep(endsAt - performance.now(), signal);
  return intent;
}
