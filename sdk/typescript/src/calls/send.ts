// Sends a call with the headers by which the gate recognises its repeats.

import { KEY_LIFETIME } from "../client/bodies.js";
import type { Client } from "../client/client.js";
import { randomKey, type Request } from "../client/transport.js";
import { digest } from "../json.js";
import { runHeaders } from "../runs.js";
import type { AnyCall } from "./call.js";

/** The reason of a cancellation after which the same call may ask again. */
export const ABANDONED = "the agent's run no longer waits for it";
export const DENIED = "the call was denied in the agent's run";
export const LEFT_BEHIND = "the conversation went on without the call";

export interface Sending extends Partial<Request> {
  /** Added to the call's key, to ask again after an intent that wrote nothing. */
  suffix?: string;
  /** Replaces the id of the call. */
  callId?: string | undefined;
}

export function send(
  client: Client,
  call: AnyCall,
  { suffix = "", callId, ...options }: Sending,
): ReturnType<Client["sendSubmit"]> {
  const { body, key } = call.request(client.transport.access.apiKey, callId);
  // These outlast a rotation of the API key. The gate shows them to nobody.
  const lasting = call.request("", callId);
  return client.sendSubmit(body, {
    ...options,
    key: key === undefined ? randomKey() : key + suffix,
    query: { ...options.query, key_lifetime: key && (call.keyLifetime ?? KEY_LIFETIME) },
    headers: {
      ...options.headers,
      ...runHeaders(call.run),
      ...(lasting.key && { "gate-call-key": lasting.key + suffix }),
      "gate-call-metadata": digest(lasting.body.metadata ?? null),
    },
  });
}
