// What a client remembers of its recent calls. Each kind of memory has a bounded size.

import type { AnyCall } from "./call.js";

const ENTRIES_MAX = 1_000;

/** A map that forgets its oldest entries. */
export class Recent<Value> extends Map<string, Value> {
  override set(key: string, value: Value): this {
    super.set(key, value);
    const [oldest] = this.keys();
    if (this.size > ENTRIES_MAX && oldest !== undefined) this.delete(oldest);
    return this;
  }
}

export class Memory {
  /** By a digest of the call: the nonces of claims that got no answer, and may have an order. */
  readonly unanswered = new Recent<string[]>();
  /** By intent: whether a call has returned its result. */
  readonly wasReturned = new Recent<boolean>();
  /** By intent: whether `check` has waited in vain for its preview. */
  readonly slowPreviews = new Recent<boolean>();
  /** By intent: the call that got the outcome of a connector or a worker. */
  readonly receivers = new Recent<string>();
  /** By intent: the last of the calls that waited for it, and now take turns to write. */
  readonly queues = new Recent<Promise<unknown>>();
  /** By key: the calls whose function changed their arguments, and how the last one left them. */
  readonly altered = new Recent<{ forms: AnyCall[]; left: () => string | undefined }>();
  /** By a digest of a call with the arguments that its function left: its intent in doubt. */
  readonly doubts = new Recent<string>();
  /** By resource: whether the gate was to carry out its last intent by itself. */
  readonly isWrittenByGate = new Recent<boolean>();
  /** The requests that are waiting for a write of the gate. */
  waits = 0;
}
