// A `rest` destination, which the gate previews and writes, with requests that a test can block.

import { randomUUID } from "node:crypto";
import { deferred } from "./gate.js";
import { serve } from "./server.js";

/** Policy allows it once the gate has read the record. */
export const CHANGE = { records: [{ id: "1", set: { phone: "556" } }] };
/** Policy holds it once the gate has read the record. */
export const CLEARING = { records: [{ id: "1", set: { phone: "" } }] };

/** Requests with the method `blocked` get their answer after `release`. */
export async function previewedTarget(dev, test, { blocked, prefix = "rest", execute } = {}) {
  const [record, writes, released] = [{ phone: "555" }, [], deferred()];
  const { url } = await serve(test, async ({ method, body }) => {
    if (method === blocked) await released.promise;
    if (method !== "GET") Object.assign(record, writes[writes.push(JSON.parse(body)) - 1]);
    return { body: record, headers: { "content-type": "application/json" } };
  });
  const [resource, request] = [`${prefix}.${randomUUID()}`, { url: `${url}/{{ record.id }}` }];
  const yaml = JSON.stringify({ kind: "rest", read: request, write: request, execute });
  await dev.admin.request("PUT", `/v1/destinations/${resource}`, { yaml });
  return { resource, writes, release: released.resolve };
}
