// The options of the plain client's methods.

import type { Abortable } from "../waiting.js";
import type { IntentOptions } from "./bodies.js";
import type { Query } from "./transport.js";

export interface SubmitOptions extends IntentOptions, Abortable {
  /** A repeat with the same key gets the same intent, in its current phase. */
  key?: string;
  /** How long the key lasts after the intent has ended: `30d` by default, and at most `90d`. */
  keyLifetime?: string;
  /** Whether to return an equal open intent of this agent instead of creating another. */
  join?: boolean;
}

export interface WaitOptions extends Abortable {
  /** The default is `decided`. */
  until?: "decided" | "done";
  /** After this time, the intent is returned as it is. */
  timeoutMs?: number;
}

export interface DecideOptions extends Abortable {
  /** The `approvalDigest` of the version that you have seen. Another version is not decided. */
  digest?: string;
  reason?: string;
}

export interface LeaseOptions extends Abortable {
  /** The time within which you have to send a heartbeat or the report. The default is a minute. */
  leaseMs?: number;
}

/** What a failed write changed. */
export type Effect = "none" | "partial" | "unknown";

export interface Report {
  status: "succeeded" | "failed" | "in_doubt";
  result?: Readonly<Record<string, unknown>>;
  /** For a failure, the default is `unknown`. */
  effect?: Effect;
  /** The states around a successful write, with which a worker can undo it. */
  undo?: { function: string; before: unknown; after: unknown };
}

export interface RequestOptions extends Abortable {
  /** Sent as JSON. */
  body?: unknown;
  /** Sent instead of `body`, for a policy, a destination, a channel or a sink. */
  yaml?: string;
  query?: Query;
}
