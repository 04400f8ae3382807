// Calls whose target the gate reads first, and what they are told if the gate makes the write.

import assert from "node:assert/strict";
import { test } from "node:test";
import { Frozen, Held, InDoubt, Unavailable } from "quorum-gate-sdk";
import { never, newAgent, startGate, thrown } from "./support/gate.js";
import { CHANGE, CLEARING, previewedTarget } from "./support/previewed.js";
import { forward, serve } from "./support/server.js";

const dev = await startGate();
const MISLEADING =
  /Nothing was written|did not run|same call|[Rr]epeat the call|a repeat|retry once/;
const READING = /still reading the target, and may still make the write by itself/;

async function setUp(t, options) {
  const [agent, target] = [await newAgent(dev), await previewedTarget(dev, t, options)];
  const { resource, writes } = target;
  const run = (args, given, gate = agent.gate) => gate.run({ resource, ...given }, args, never);
  /** Follows the error's advice. */
  async function assertWrittenOnce({ message, intentId }) {
    assert.match(message, /gate\.wait\(intentId, \{ until: "done" \}\)/);
    assert.equal((await agent.gate.wait(intentId, { until: "done" })).phase, "succeeded");
    assert.equal(writes.length, 1);
  }
  return { ...agent, ...target, run, assertWrittenOnce };
}

function assertAdvice(error, expected) {
  for (const text of [error.message, error.forModel, error.stack]) {
    assert.match(text, expected);
    assert.match(text, /Do not repeat this call\./);
    assert.doesNotMatch(text, MISLEADING);
  }
}

for (const hold of ["throw", "wait"]) {
  test(`a write that its preview allows is not reported as held with ${hold}`, async (t) => {
    const { run, writes, warnings } = await setUp(t);
    assert.equal((await run(CHANGE, { hold })).isReplay, false);
    assert.deepEqual([writes, warnings], [[{ phone: "556" }], []]);
  });

  test(`a slow preview says that the gate may write with ${hold}`, async (t) => {
    const { run, release, assertWrittenOnce } = await setUp(t, { blocked: "GET" });
    const held = await thrown(Held, run(CHANGE, { hold, timeoutMs: 200 }));
    assertAdvice(held, READING);
    assert.doesNotMatch(held.summary, /approval/);
    release();
    await assertWrittenOnce(held);
  });
}

test("a plain submit does not wait for the preview", async (t) => {
  const { gate, resource } = await setUp(t, { blocked: "GET" });
  assert.equal((await gate.submit(resource, CHANGE)).awaitsPreview, true);
});

test("a hold after the preview asks for no repeat", async (t) => {
  const { run, assertWrittenOnce } = await setUp(t);
  const held = await thrown(Held, run(CLEARING, { hold: "throw" }));
  assertAdvice(held, /Once it is approved, the gate carries it out by itself/);
  await dev.reviewer.approve(held.intentId);
  await assertWrittenOnce(held);
});

test("a write on request still asks for its repeat", async (t) => {
  const { run, writes } = await setUp(t, { execute: "on_request" });
  const held = await thrown(Held, run(CLEARING, { hold: "throw" }));
  assert.match(held.message, /the same call carries it out/);
  await dev.reviewer.approve(held.intentId);
  await run(CLEARING, { hold: "throw" });
  assert.deepEqual(writes, [{ phone: "" }]);
});

for (const [args, lost, expected] of [
  [CHANGE, "wait=", READING],
  [CLEARING, "/v1/changes", /carries it out by itself/],
]) {
  test(`an outage of requests with ${lost} says that the gate may write`, async (t) => {
    const { run, client, assertWrittenOnce } = await setUp(t);
    const { url } = await serve(t, (seen) =>
      seen.url.includes(lost) ? undefined : forward(dev, seen),
    );
    const gate = client({ endpoint: url, timeoutMs: 3_000, maxOutageMs: 0 });
    const outage = await thrown(Unavailable, run(args, {}, gate));
    assertAdvice(outage, expected);
    if (args === CLEARING) await dev.reviewer.approve(outage.intentId);
    await assertWrittenOnce(outage);
  });
}

test("a freeze asks for no repeat", async (t) => {
  const { run, resource, assertWrittenOnce } = await setUp(t);
  const body = { scope: "resource", match: resource, reason: "test" };
  const { id } = await dev.admin.request("PUT", "/v1/freezes", { body });
  const frozen = await thrown(Frozen, run(CHANGE));
  assertAdvice(frozen, /After the freeze, the gate carries it out by itself/);
  await dev.admin.request("POST", `/v1/freezes/${id}/unfreeze`, { body: { reason: "test" } });
  await assertWrittenOnce(frozen);
});

test("a running write asks for no repeat", async (t) => {
  const { gate, resource, release, assertWrittenOnce } = await setUp(t, { blocked: "PATCH" });
  const { id } = await gate.wait((await gate.submit(resource, CHANGE)).id);
  const doubt = await thrown(InDoubt, gate.resume(id, resource, never));
  assertAdvice(doubt, /The gate carries it out by itself/);
  release();
  await assertWrittenOnce(doubt);
});

test("a rule that cannot be checked asks for no repeat", async (t) => {
  const { run } = await setUp(t, { prefix: "unchecked" });
  assertAdvice(await thrown(Held, run(CHANGE, { hold: "throw" })), /may carry it out by itself/);
});
