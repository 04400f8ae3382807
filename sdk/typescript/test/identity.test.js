// No call is answered with the write of another.

import assert from "node:assert/strict";
import { test } from "node:test";
import { Held, InDoubt, Misconfigured, rollbacksOf } from "quorum-gate-sdk";
import { never, newAgent, rotateKey, startGate, thrown } from "./support/gate.js";
import { serve } from "./support/server.js";

const dev = await startGate();

class Declined extends Error {}

for (const seed of [1, 2, 3]) {
  test(`a call that returns has written, repeats its key or asked to join (seed ${seed})`, async () => {
    let state = seed;
    const pick = (...choices) => choices[(state = (state * 48271) % 2147483647) % choices.length];
    const { client } = await newAgent(dev);
    const [clients, writes] = [[client(), client()], []];
    const plans = Array.from({ length: 24 }, () => {
      const key = pick(undefined, undefined, undefined, "a", "b");
      const join = pick(undefined, undefined, true, key ? undefined : false);
      return { key, join, scope: pick(key ? "asia" : undefined, "eu", "us") };
    });
    async function call(plan, number) {
      const options = { ...plan, resource: "allow.stock", notDone: [Declined] };
      let failures = pick(0, 0, 1, 2);
      const take = () => {
        if (failures-- > 0) throw new Declined();
        writes.push(plan);
        return number;
      };
      for (;;) {
        try {
          return (await pick(...clients).run(options, { item: "mug" }, take)).value;
        } catch (error) {
          if (!(error instanceof Declined)) throw error;
        }
      }
    }
    for (const [number, result] of (await Promise.all(plans.map(call))).entries()) {
      const [own, writer] = [plans[number], plans[result]];
      assert.equal(writes.filter((plan) => plan === writer).length, 1);
      assert.ok(writer === own || (!writes.includes(own) && (own.key || own.join)));
      assert.deepEqual([writer.key, writer.scope], [own.key, own.scope]);
    }
    const keys = writes.filter(({ key }) => key).map(({ key, scope }) => `${key} ${scope}`);
    assert.equal(new Set(keys).size, keys.length);
  });
}

test("equal calls to a destination each write", async (t) => {
  let writes = 0;
  const { url } = await serve(t, () => ({ body: { number: ++writes } }));
  const yaml = JSON.stringify({ kind: "http", request: { url } });
  await dev.admin.request("PUT", "/v1/destinations/allow.shop", { yaml });
  const { gate, client } = await newAgent(dev);
  const clients = [gate, gate, gate, client(), client()];
  await Promise.all(clients.map((one) => one.run({ resource: "allow.shop" }, { n: 1 }, never)));
  assert.equal(writes, 5);
});

test("a held write of a destination is no success for another client", async (t) => {
  let writes = 0;
  const { url } = await serve(t, () => ({ body: { number: ++writes } }));
  const yaml = JSON.stringify({ kind: "http", request: { url } });
  await dev.admin.request("PUT", "/v1/destinations/hold.shop", { yaml });
  const { gate, client, entered } = await newAgent(dev);
  const take = (one) => one.run({ resource: "hold.shop" }, { n: 1 }, never);
  const first = take(gate);
  const [id] = await entered("held");
  // A call logs the link to its intent when it starts to wait.
  const other = client({ logger: { warn: () => void dev.reviewer.approve(id) } });
  await assert.rejects(take(other), { name: "Duplicate" });
  await first;
  assert.equal(writes, 1);
});

test("without a key, an approval and a doubt outlast a rotation of the API key", async () => {
  const { gate } = await newAgent(dev);
  const held = { resource: "hold.payouts", scope: "eu", hold: "throw" };
  const lost = { resource: "allow.payouts", scope: "eu" };
  const { id } = await dev.reviewer.approve((await gate.check(held, {})).id);
  const doubt = await thrown(
    InDoubt,
    gate.run(lost, {}, () => Promise.reject(new Error("lost"))),
  );
  const rotated = await rotateKey(dev, gate);
  await thrown(Held, rotated.run({ ...held, scope: "us" }, {}, never));
  assert.equal((await rotated.run(held, {}, () => 1)).intentId, id);
  assert.equal((await thrown(InDoubt, rotated.run(lost, {}, never))).intentId, doubt.intentId);
});

test("a doubt of an older SDK stops its repeat after a rotation of the API key", async () => {
  const { gate, client } = await newAgent(dev);
  const lost = { resource: "allow.payouts", scope: "eu" };
  const lose = () => Promise.reject(new Error("lost"));
  // Older SDKs sent the same request without this header.
  const older = client({});
  const sendSubmit = older.sendSubmit.bind(older);
  older.sendSubmit = (body, options) => {
    delete options.headers["gate-call-metadata"];
    return sendSubmit(body, { ...options, query: {} });
  };
  const doubt = await thrown(InDoubt, older.run(lost, { n: 1 }, lose));
  await thrown(InDoubt, gate.run(lost, { n: 2 }, lose));
  assert.equal((await gate.run({ ...lost, scope: "us" }, { n: 1 }, () => 1)).value, 1);
  const rotated = await rotateKey(dev, gate);
  const repeat = await thrown(InDoubt, rotated.run(lost, { n: 1 }, never));
  assert.equal(repeat.intentId, doubt.intentId);
  assert.equal((await rotated.run({ ...lost, scope: "us" }, { n: 2 }, () => 2)).value, 2);
});

for (const key of [undefined, "k"]) {
  for (const rotates of [false, true]) {
    test(`resume refuses the guard of another scope (key: ${key}, new API key: ${rotates})`, async () => {
      let { gate, intents } = await newAgent(dev);
      const options = {
        resource: "hold.payouts",
        action: "pay",
        hold: "throw",
        key,
        context: ["why"],
      };
      const pay = (scope) => gate.guard({ ...options, scope }, ({ why }) => `${scope} ${why}`);
      const { id } = await dev.reviewer.approve((await pay("eu").check({ why: "late" })).id);
      if (rotates) gate = await rotateKey(dev, gate, 3_600);
      await thrown(Misconfigured, gate.resume(id, options.resource, pay("us")));
      assert.equal((await gate.resume(id, options.resource, pay("eu"))).value, "eu late");
      assert.equal((await intents()).length, 1);
    });
  }
}

test("a plain resume refuses another scope, and by default a missing one", async () => {
  const { gate, client } = await newAgent(dev);
  const [strict, resource] = [client({ requireScope: true }), "hold.payouts"];
  const { id } = await dev.reviewer.approve((await gate.check({ resource, scope: "eu" }, {})).id);
  await thrown(Misconfigured, strict.resume(id, resource, never));
  for (const scope of ["", "us"]) {
    await thrown(Misconfigured, gate.resume(id, resource, never, { scope }));
  }
  assert.equal((await strict.resume(id, resource, () => 1, { scope: "eu" })).value, 1);
  assert.equal((await gate.resume(id, resource, never)).value, 1);
});

test("a duplicate of an undone write says so", async () => {
  const { gate } = await newAgent(dev);
  let state = 0;
  const undo = { read: () => state, restore: (_, earlier) => (state = earlier) };
  const write = gate.guard({ resource: "once.notes", action: "write", undo }, () => ++state);
  const { intentId } = await write.run({ text: "a" });
  await gate.request("POST", `/v1/intents/${intentId}/rollback`, { body: {} });
  await dev.admin.work(rollbacksOf(write), { limit: 1 });
  await assert.rejects(write({ text: "a" }), { name: "Duplicate", message: /has undone/ });
});
