// No call is answered with the write of another.

import assert from "node:assert/strict";
import { test } from "node:test";
import { never, newAgent, startGate } from "./support/gate.js";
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
      return { key, join, scope: pick(undefined, "eu", "us") };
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
