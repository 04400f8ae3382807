// One long poll on `/v1/changes` for all intents that a client waits for.
//
// Invariant: a waiter reads its intent after the feed has a cursor, so no change is missed. The
// feed permits nothing: it only tells a waiter to read its intent again, in a state that is no
// older than its first reading. A majority has confirmed that one, so the wait is linearizable.

import { GateError, Refused, Unavailable } from "../errors.js";
import { type Abortable, abortable, endsWithin, sleep } from "../waiting.js";
import type { Change } from "../wire/index.js";
import { member } from "./answers.js";
import { type Cursor, seenHeaders } from "./audit-stream.js";
import { asOf, type Intent } from "./models.js";
import { duration } from "./settings.js";
import type { Request, Transport } from "./transport.js";

export const POLL_MS = 20_000;

export interface Wait extends Abortable {
  /** Whether the wait continues for the intent as it is now. */
  isPending: (intent: Intent) => boolean;
  /** On the clock of `performance.now`. */
  deadline: number;
}

type Read = (id: string, options: Partial<Request>) => Promise<Intent>;

class Waiter {
  error: Error | undefined;
  changed!: Promise<void>;
  wake!: () => void;

  constructor() {
    this.reset();
  }

  reset(): void {
    this.changed = new Promise((resolve) => (this.wake = resolve));
  }
}

/** Polls only while somebody waits. */
export class Watcher {
  readonly #transport: Transport;
  readonly #read: Read;
  readonly #waiters = new Map<string, Set<Waiter>>();
  #feed: { stop: AbortController; cursor?: Cursor } | undefined;

  constructor(transport: Transport, read: Read) {
    this.#transport = transport;
    this.#read = read;
  }

  /** The intent once it is no longer pending, or as last seen when the time is up. */
  async wait(intent: Intent, { isPending, deadline, signal }: Wait): Promise<Intent> {
    const waiter = this.#enter(intent);
    let failingSince: number | undefined;
    try {
      while (isPending(intent) && performance.now() < deadline) {
        const changed = abortable(waiter.changed, signal);
        if (!(await endsWithin(changed, deadline - performance.now()))) continue;
        if (waiter.error) throw waiter.error;
        waiter.reset();
        // A restored cluster may never reach the feed's index.
        const query = asOf(failingSince === undefined ? this.#indexAfter(intent) : undefined);
        try {
          intent = await this.#read(intent.id, { query, signal });
          failingSince = undefined;
        } catch (error) {
          failingSince ??= performance.now();
          if (!this.#mayRetry(error, failingSince)) throw error;
          waiter.wake();
        }
      }
      return intent;
    } finally {
      waiter.wake();
      this.#leave(intent.id, waiter);
    }
  }

  /** One page of the feed. Without `after` it is empty, and gives the current position. */
  async changes({ after, seenIndex }: Cursor, signal: AbortSignal | undefined) {
    const waitMs = after === undefined ? 0 : POLL_MS;
    const query = { after, wait: duration(waitMs), limit: 1000 };
    const request = { method: "GET", path: "/v1/changes", query, waitMs, signal, isShared: true };
    const headers = seenHeaders(seenIndex);
    const page = await this.#transport.send({ ...request, headers }, (response) => {
      const body = response.json();
      const changes = member(body, "changes", "array");
      for (const change of changes) member(change, "intent_id", "string");
      const next = { after: member(body, "next", "number"), seenIndex: response.index };
      return { changes: changes as Change[], next };
    });
    // A node that is shutting down, or a proxy, may answer long polls at once.
    if (waitMs && page.changes.length === 0) await sleep(100, signal);
    return page;
  }

  /** The log index that the feed has reached, unless the intent was read at a later one. */
  #indexAfter({ source }: Intent): number | undefined {
    const index = this.#feed?.cursor?.seenIndex;
    return index !== undefined && index >= (source.index ?? Infinity) ? index : undefined;
  }

  #enter(intent: Intent): Waiter {
    const waiter = new Waiter();
    this.#waiters.set(intent.id, (this.#waiters.get(intent.id) ?? new Set()).add(waiter));
    if (this.#feed === undefined) void this.#follow();
    // What happened after a submit is still ahead in the feed, unless the cursor has passed it.
    const cursor = this.#feed?.cursor?.after;
    if (cursor !== undefined && cursor > (intent.raw.audit_leaf ?? -1)) waiter.wake();
    return waiter;
  }

  #leave(intentId: string, waiter: Waiter): void {
    const waiters = this.#waiters.get(intentId);
    waiters?.delete(waiter);
    if (waiters?.size === 0) this.#waiters.delete(intentId);
    if (this.#waiters.size > 0) return;
    this.#feed?.stop.abort();
    this.#feed = undefined;
  }

  async #follow(): Promise<void> {
    const feed = (this.#feed = {
      stop: new AbortController(),
      cursor: undefined as Cursor | undefined,
    });
    const { signal } = feed.stop;
    let failingSince: number | undefined;
    for (;;) {
      try {
        const { changes, next } = await this.changes(feed.cursor ?? {}, signal);
        const ids =
          feed.cursor === undefined
            ? this.#waiters.keys()
            : changes.map((change) => change.intent_id);
        feed.cursor = next;
        failingSince = undefined;
        for (const id of ids) this.#waiters.get(id)?.forEach((waiter) => waiter.wake());
      } catch (error) {
        if (signal.aborted) return;
        // The cluster may come back restored, with a log in which the cursor means nothing.
        const isLost = feed.cursor && error instanceof Refused && error.body.field === "after";
        feed.cursor = undefined;
        if (isLost) continue;
        failingSince ??= performance.now();
        if (!this.#mayRetry(error, failingSince)) return this.#fail(error as Error);
      }
    }
  }

  #fail(error: Error): void {
    this.#feed = undefined;
    for (const waiter of [...this.#waiters.values()].flatMap((waiters) => [...waiters])) {
      waiter.error = copyOf(error);
      waiter.wake();
    }
  }

  #mayRetry(error: unknown, failingSince: number): boolean {
    const outageMs = performance.now() - failingSince;
    return error instanceof Unavailable && outageMs < this.#transport.maxOutageMs;
  }
}

/** Each call needs an error of its own, because it adds the id of its intent. */
function copyOf(error: Error): Error {
  const Kind = error.constructor as new (detail: string) => Error;
  return Object.assign(new Kind(error instanceof GateError ? error.detail : error.message), error);
}
