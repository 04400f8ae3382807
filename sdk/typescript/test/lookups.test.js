// An approved call whose look-up is away for a while.

import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { test } from "node:test";
import { Held, Refused } from "quorum-gate-sdk";
import { deferred, never, newAgent, startGate, thrown } from "./support/gate.js";
import { serve } from "./support/server.js";

const dev = await startGate();
const ORDER = { order: "A-1" };

/** The look-up of an approved call answers with `shop.status`. */
async function approvedCall(t, { isWrittenByGate = false } = {}) {
  const [{ gate }, resource] = [await newAgent(dev), `refunds-${randomUUID()}`];
  const [shop, writes] = [{ status: 200, failures: 0, retried: deferred() }, []];
  const { url } = await serve(t, ({ method, body }) => {
    if (method !== "GET") return { body: writes.push(body) };
    // The claim reads first, and then the gate's retry.
    if (shop.status !== 200 && ++shop.failures > 1) shop.retried.resolve();
    return { status: shop.status, body: { total: 180 } };
  });
  const put = (path, body) => dev.admin.request("PUT", path, { yaml: JSON.stringify(body) });
  await put(`/v1/destinations/${resource}-orders`, { kind: "http", url, read_only: true });
  if (isWrittenByGate) {
    await put(`/v1/destinations/${resource}`, { kind: "http", request: { url } });
  }
  const policies = [{ require_approval_when: "lookup.order.total > 100" }];
  await put("/v1/policies/refunds", {
    lookups: { order: { destination: `${resource}-orders`, id: "payload.order" } },
    gates: [{ name: resource, resource, policies }],
  });
  const write = isWrittenByGate ? never : (order) => writes.push(order);
  const run = (options) => gate.run({ resource, ...options }, ORDER, write);
  const { intentId } = await thrown(Held, run({ hold: "throw" }));
  shop.status = 503;
  await dev.reviewer.approve(intentId);
  return { gate, intentId, run, shop, writes };
}

test("an approved call outlasts an outage of its look-up", async (t) => {
  const { run, shop, writes } = await approvedCall(t);
  const call = run({ hold: "wait" });
  await shop.retried.promise;
  assert.deepEqual(writes, []);
  shop.status = 200;
  await call;
  assert.deepEqual(writes, [ORDER]);
});

test("a call that does not wait can be repeated once its look-up answers", async (t) => {
  const { run, shop, writes } = await approvedCall(t);
  const refused = await thrown(Refused, run({ hold: "throw" }));
  assert.match(refused.forModel, /stays approved, but cannot start until the look-up `order`/);
  shop.status = 200;
  await run({ hold: "throw" });
  assert.deepEqual(writes, [ORDER]);
});

test("a write of the gate that waits for its look-up asks for no repeat", async (t) => {
  const { gate, intentId, run, shop, writes } = await approvedCall(t, { isWrittenByGate: true });
  const { message } = await thrown(Refused, run({ hold: "throw" }));
  assert.match(message, /Once it answers, the gate carries it out by itself/);
  assert.doesNotMatch(message, /retry once/);
  shop.status = 200;
  assert.equal((await gate.wait(intentId, { until: "done" })).phase, "succeeded");
  assert.equal(writes.length, 1);
});
