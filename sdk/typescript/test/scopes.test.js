// A call states its scope, and is not made again once a scope has been added to it.

import assert from "node:assert/strict";
import { test } from "node:test";
import { Gate, Held, InDoubt, Misconfigured } from "quorum-gate-sdk";
import { never, newAgent, rotateKey, startGate, thrown } from "./support/gate.js";
import { forward, serve } from "./support/server.js";

const dev = await startGate();
const ALLOW = { resource: "allow.invoices", action: "send" };
const HOLD = { resource: "hold.invoices", action: "send", hold: "throw" };
const MAY = { month: "may" };

test("by default, every call states its scope", async () => {
  const { env, intents } = await newAgent(dev);
  const access = { endpoint: env.QGATE_ENDPOINT, apiKey: env.QGATE_API_KEY };
  const gate = new Gate(access);
  const refusal = { name: "Misconfigured", message: /has no scope/ };
  assert.throws(() => gate.guard(ALLOW, never), refusal);
  await assert.rejects(gate.run(ALLOW, MAY, never), refusal);
  await assert.rejects(gate.check(ALLOW, MAY), refusal);
  assert.deepEqual(await intents(), []);

  const send = (client, key, scope, result) =>
    client.guard({ ...ALLOW, key, scope }, () => result)(MAY);
  for (const tenant of ["acme", "globex"]) {
    assert.equal(await send(gate, "a", tenant, tenant), tenant);
  }
  const single = new Gate({ ...access, requireScope: false });
  for (const result of [1, 2]) assert.equal(await send(single, "b", undefined, result), 1);
  assert.equal(await send(gate, "b", "", 3), 1);
});

for (const rotates of [false, true]) {
  test(`a key that was used without a scope stops a call with one (new API key: ${rotates})`, async () => {
    let { gate, intents } = await newAgent(dev);
    const done = { ...ALLOW, key: "may" };
    const held = { ...HOLD, key: "may" };
    await gate.run(done, MAY, () => "first");
    await dev.reviewer.approve((await gate.check(held, MAY)).id);
    if (rotates) gate = await rotateKey(dev, gate, 3_600);
    for (const call of [done, held]) {
      const { message } = await thrown(
        Misconfigured,
        gate.run({ ...call, scope: "eu" }, MAY, never),
      );
      assert.match(message, /repeat it with scope: ""/);
    }
    assert.equal((await gate.run({ ...done, scope: "" }, MAY, never)).value, "first");
    assert.equal((await gate.run({ ...held, scope: "" }, MAY, () => "approved")).value, "approved");
    assert.equal((await intents()).length, 2);
    assert.equal((await gate.run({ ...done, scope: "eu", key: "new" }, MAY, () => 1)).value, 1);
  });
}

test("a call that release 0.3.0 sent continues with an empty scope only", async () => {
  const { gate } = await newAgent(dev);
  const metadata = { quorum_gate: { origin: "c3508f5a462eac91fd6ffa854b9e084b" } };
  const body = { ...ALLOW, trigger: "write", expires_in: "3d", payload: MAY, join: true, metadata };
  const headers = {
    "gate-call-key": "ae6c306cda70377737a74051ffbc2a5e",
    "gate-call-metadata": "02c2a76f2e630985b31a10921cc3582b5dd50f04d9dc40a5e2dc487070c47c2c",
  };
  const { intent } = await gate.sendSubmit(body, { key: "of-another-api-key", headers });
  const send = (scope, write) => gate.run({ ...ALLOW, key: "may", scope }, MAY, write);
  await thrown(Misconfigured, send("eu", never));
  assert.equal((await send("", () => 1)).intentId, intent.id);
  await thrown(Misconfigured, send("eu", never));
});

test("a call with a scope keeps its result if its key is later used without one", async () => {
  const { gate } = await newAgent(dev);
  const send = (scope, write) => gate.run({ ...ALLOW, key: "may", scope }, MAY, write);
  for (const scope of ["eu", ""]) await send(scope, () => scope);
  assert.equal((await send("eu", never)).value, "eu");
});

test("without a key, an open call without a scope stops an equal call with one", async () => {
  const { gate } = await newAgent(dev);
  const { id } = await gate.check(HOLD, MAY);
  const send = (options, args = MAY) => gate.run({ ...options, scope: "eu" }, args, never);
  assert.equal((await thrown(Misconfigured, send(HOLD))).intentId, id);
  await thrown(Held, send(HOLD, { month: "june" }));
  await gate.cancel(id);
  const { intentId } = await thrown(Held, send(HOLD));
  await gate.check(HOLD, MAY);
  assert.equal((await thrown(Held, send(HOLD))).intentId, intentId);

  const lose = () => Promise.reject(new Error("lost"));
  const doubt = await thrown(InDoubt, gate.run(ALLOW, MAY, lose));
  assert.equal((await thrown(InDoubt, send(ALLOW))).intentId, doubt.intentId);
});

test("a call with a scope and a key does not run if its key cannot be checked", async (t) => {
  let isChecked = false;
  const missing = { status: 404, body: { error: "not_found", message: "no such route" } };
  const proxy = await serve(t, (seen) => (isChecked ? forward(dev, seen) : missing));
  const gate = (await newAgent(dev)).client({ endpoint: proxy.url });
  const send = (write) => gate.run({ ...ALLOW, key: "may", scope: "eu" }, MAY, write);
  await assert.rejects(send(never), /no such route/);
  assert.equal(proxy.sent("/v1/intents").length, 0);
  isChecked = true;
  assert.equal((await send(() => 1)).value, 1);
});
