// The plain client, workers, writes that the gate makes itself, and webhooks.

import assert from "node:assert/strict";
import { test } from "node:test";
import { inspect } from "node:util";
import {
  Duplicate,
  Gate,
  Held,
  InDoubt,
  KeyReused,
  Misconfigured,
  NotDone,
  Refused,
  verifyWebhook,
} from "quorum-gate-sdk";
import { collect, deferred, never, newAgent, startGate, thrown } from "./support/gate.js";
import { serve } from "./support/server.js";

const SECRET = "a secret that is long enough to sign with";
const dev = await startGate({ args: ["--secret", "hook=env:HOOK"], env: { HOOK: SECRET } });

function put(kind, name, document) {
  return dev.admin.request("PUT", `/v1/${kind}/${name}`, { yaml: JSON.stringify(document) });
}

test("the plain client takes an intent through its life", async () => {
  const { gate, env } = await newAgent(dev);
  const { id, approvalDigest } = await gate.submit("hold.notes", { n: 1 }, { key: "k é" });
  assert.equal((await thrown(Refused, gate.approve(id))).status, 403);
  assert.equal((await thrown(Refused, gate.execute(id))).code, "not_allowed");
  const clients = [gate, dev.reviewer];
  for (const client of clients) {
    assert.equal((await client.wait(id, { timeoutMs: 10 })).phase, "held");
  }
  const ends = clients.map((client) => client.wait(id, { until: "done" }));
  await dev.reviewer.approve(id, { digest: approvalDigest });
  assert.equal((await gate.submit("hold.notes", { n: 1 }, { key: "k é" })).phase, "allowed");
  const order = await gate.execute(id);
  assert.deepEqual([order.payload, order.runBy], [{ n: 1 }, "caller"]);
  const logged = inspect([order, gate], { depth: null }) + JSON.stringify(order);
  assert.ok(!logged.includes(order.token) && !logged.includes(env.QGATE_API_KEY));
  await gate.heartbeat(order);
  await gate.report(order, { status: "succeeded", result: { rows: 1 } });
  assert.equal((await thrown(Refused, gate.heartbeat(order))).code, "order_over");
  for (const { phase } of await Promise.all(ends)) assert.equal(phase, "succeeded");
  const entries = await collect(dev.client("auditor").audit({ intent: id, limit: 2 }));
  assert.ok(entries.length > 2 && entries.every((entry) => entry.intent_id === id));
  gate.close();
});

test("a batch answers each item", async () => {
  const { gate } = await newAgent(dev);
  const once = { resource: "once.batch", trigger: "write", payload: { text: "a\u2028\n" } };
  const held = { resource: "hold.notes", trigger: "write", payload: {}, request_key: "k" };
  const [first, duplicate, waiting, invalid] = await gate.batch([
    once,
    once,
    held,
    { resource: 5 },
  ]);
  assert.deepEqual([first.phase, waiting.phase], ["allowed", "held"]);
  assert.deepEqual([duplicate.constructor, duplicate.intentId], [Duplicate, first.id]);
  assert.equal(invalid.status, 400);
  await dev.reviewer.approve(waiting.id);
  assert.equal((await gate.batch([held]))[0].phase, "allowed");
});

test("only an agent that verifies users can mark one as verified", async () => {
  const call = { resource: "hold.notes", onBehalfOf: "ada", onBehalfOfVerified: true };
  await thrown(Refused, (await newAgent(dev)).gate.run(call, {}, never));
  const { gate } = await newAgent(dev, { verifies_users: true });
  const { id, raw } = await dev.reviewer.approve((await gate.check(call, {})).id);
  assert.deepEqual([raw.on_behalf_of, raw.on_behalf_of_verified], ["ada", true]);
  await thrown(Held, gate.run({ ...call, onBehalfOf: "bob", hold: "throw" }, {}, never));
  assert.equal((await gate.run(call, {}, () => 1)).intentId, id);
});

test("settings are checked before anything is sent", async () => {
  for (const options of [
    { apiKey: "" },
    { apiKey: "a b" },
    { endpoint: [] },
    { endpoint: "gate:4000" },
    { endpoint: "http://user:hunter2@127.0.0.1" },
  ]) {
    const { message } = await thrown(Misconfigured, dev.client("agent", options).intent("int_1"));
    assert.doesNotMatch(message, /hunter2/);
  }
  await thrown(Misconfigured, dev.agent.intent("../agents"));
  assert.throws(() => new Gate({ timeoutMs: NaN }), Misconfigured);
});

test("a call is judged again if policy has changed since it was allowed", async () => {
  const { gate } = await newAgent(dev);
  const call = { resource: "allow.tightened", key: "k", hold: "throw" };
  assert.equal((await gate.check(call, {})).phase, "allowed");
  const policies = [{ require_approval: "always" }];
  await put("policies", "tightened", { gates: [{ name: "t", resource: call.resource, policies }] });
  await thrown(Held, gate.run(call, {}, never));
});

for (const decision of ["allow", "hold"]) {
  for (const execute of ["on_approval", "on_request"]) {
    test(`with a destination, only the gate writes (${decision}, ${execute})`, async (t) => {
      const { gate, entered } = await newAgent(dev);
      const target = await serve(t, () => ({ body: { ticket: 7 } }));
      const call = { resource: `${decision}.${execute}`, key: "k" };
      await put("destinations", call.resource, {
        kind: "http",
        execute,
        request: { url: target.url },
      });
      const running = gate.run(call, { n: 1 }, never);
      if (decision === "hold") await dev.reviewer.approve((await entered("held"))[0]);
      const [first, second] = [await running, await gate.run(call, { n: 1 }, never)];
      assert.match(JSON.stringify(first.value), /ticket/);
      assert.deepEqual([first.isReplay, second.isReplay, second.value], [false, true, first.value]);
      assert.deepEqual(
        target.requests.map(({ body }) => JSON.parse(body)),
        [{ n: 1 }],
      );
    });
  }
}

for (const [status, Kind] of [
  [422, NotDone],
  [500, InDoubt],
]) {
  test(`a destination's status ${status} is ${Kind.name}`, async (t) => {
    const { url } = await serve(t, () => ({ status, body: {} }));
    const resource = `allow.s${status}`;
    await put("destinations", resource, {
      kind: "http",
      request: { url },
      failed_without_effect: [422],
    });
    await thrown(Kind, (await newAgent(dev)).gate.run({ resource }, {}, never));
  });
}

test("a worker reports each order, and continues after failures", async () => {
  const { gate } = await newAgent(dev);
  const errors = [new RangeError("declared"), new Error("unknown"), undefined];
  const ids = [];
  for (const n of errors.keys()) ids.push((await gate.submit("allow.work", { n })).id);
  const worker = (await newAgent(dev, { role: "worker" })).client({ notDone: [RangeError] });
  const handle = ({ payload }) => (errors[payload.n] ? Promise.reject(errors[payload.n]) : "done");
  assert.equal(await worker.work(handle, { destinations: ["allow.work"], limit: 3 }), 3);
  const intents = await Promise.all(ids.map((id) => gate.intent(id)));
  assert.deepEqual(
    intents.map(({ phase }) => phase),
    ["failed", "in_doubt", "succeeded"],
  );
  assert.deepEqual((await gate.execution(intents[0].raw.execution_id)).result, {
    error: "RangeError",
  });
  assert.equal(await worker.work(never, { signal: AbortSignal.abort() }), 0);
});

test("a webhook of the gate is verified, and a changed or old one is not", async (t) => {
  const delivery = deferred();
  const { url } = await serve(t, (seen) => (delivery.resolve(seen), { body: {} }));
  await put("channels", "hook", {
    kind: "webhook",
    url,
    secret: "${secret:hook}",
    events: ["held"],
  });
  await (await newAgent(dev)).gate.submit("hold.notes", {});
  const { body, headers } = await delivery.promise;
  const signature = headers["x-gate-signature"];
  assert.ok(verifyWebhook(Buffer.from(body), signature, SECRET).deliveryId);
  for (const args of [
    [`${body} `, signature, SECRET],
    [body, signature, "another"],
    [body, undefined, SECRET],
    [body, signature, SECRET, { nowMs: 0 }],
  ]) {
    assert.throws(() => verifyWebhook(...args), { name: "InvalidSignature" });
  }
});

test("a refusal names its field once", async () => {
  const { gate } = await newAgent(dev);
  const refused = gate.submit("allow.notes", {}, { key: "k", keyLifetime: "91d" });
  assert.match((await thrown(Refused, refused)).message, /invalid_request: key_lifetime: expected/);
});

test("a reused key names the options that must not change", async () => {
  const { gate } = await newAgent(dev);
  const options = { resource: "allow.notes", action: "write", key: "k" };
  await gate.run(options, {}, () => 1);
  const refused = gate.run({ ...options, expiresIn: "7d" }, {}, never);
  assert.match((await thrown(KeyReused, refused)).message, /expiresIn and join/);
});
