// The body of a submit and the filters of a list, as the gate spells them.

import { type Context, mergeContexts } from "../context.js";
import { Misconfigured } from "../errors.js";
import { encode } from "../json.js";
import type { OptionNames } from "../options.js";
import type { SubmitRequest } from "../wire/index.js";

/** The default lifetime of a key that is not random. */
export const KEY_LIFETIME = "30d";

/** The filters of `GET /v1/intents`, which must all match. */
export type IntentFilters = Partial<
  Record<
    | "agent"
    | "resource"
    | "since"
    | "until"
    | "run"
    | "subject"
    | "record"
    | "outcome"
    | "search"
    | "approver",
    string
  >
>;

/** What describes a write, in addition to its resource and its payload. */
export interface IntentOptions {
  /** The kind of action. The default is `write`. */
  trigger?: string;
  /** The name of the operation, as shown to reviewers. */
  action?: string;
  /** How long reviewers have to decide, at most `30d`. The default is `3d`. */
  expiresIn?: string;
  /** A named policy to apply in addition to the resource's rules. */
  policy?: string;
  /** Data for rules. It is part of the call, and so must be the same in a repeat. */
  metadata?: Readonly<Record<string, unknown>>;
  /** Why the call is made, usually with a `reason`. It may differ in a repeat. */
  context?: Context;
  /** The number of records, if the payload does not list them. */
  recordCount?: number;
  /** The person for whom the agent acts. */
  onBehalfOf?: string;
  /** Whether you have authenticated that person. The agent needs `--verifies-users` for this. */
  onBehalfOfVerified?: boolean;
}

export const INTENT_OPTIONS: OptionNames<IntentOptions> = {
  trigger: true,
  action: true,
  expiresIn: true,
  policy: true,
  metadata: true,
  context: true,
  recordCount: true,
  onBehalfOf: true,
  onBehalfOfVerified: true,
};

/** The gate checks the duration itself. */
export function checkKeyLifetime({
  key,
  keyLifetime,
}: {
  key?: unknown;
  keyLifetime?: unknown;
}): void {
  if (keyLifetime === undefined) return;
  if (typeof keyLifetime !== "string") {
    throw new Misconfigured('keyLifetime must be a duration, such as "30d"');
  }
  if (key === undefined) {
    throw new Misconfigured("keyLifetime says how long a key lasts: set a key");
  }
}

/** A JSON copy, which later changes to the caller's objects do not affect. */
export function intentBody(resource: string, payload: unknown, options: IntentOptions) {
  const body: SubmitRequest = {
    resource,
    trigger: options.trigger ?? "write",
    action: options.action,
    expires_in: options.expiresIn ?? "3d",
    policy: options.policy,
    metadata: options.metadata,
    context: mergeContexts(options.context),
    record_count: options.recordCount,
    on_behalf_of: options.onBehalfOf,
    on_behalf_of_verified: options.onBehalfOfVerified || undefined,
  };
  return { ...(encode(body, "options") as SubmitRequest), payload: encode(payload, "payload") };
}
