// The round trips of a guarded call, and of a wait for an approval.
//
// Each log entry takes a round trip to the majority, and so does each read that is not `stale`.

import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { once } from "node:events";
import { createServer } from "node:net";
import { test } from "node:test";
import { InDoubt, Misconfigured, NotDone, Unavailable } from "quorum-gate-sdk";
import { collect, deferred, never, newAgent, startGate, thrown } from "./support/gate.js";
import { forward, serve } from "./support/server.js";

const dev = await startGate();
const [SUBMIT, READ] = ["POST /v1/intents", "GET /v1/intents/*"];
const LOCAL_ORDER = "GET /v1/executions/* stale";

/** Forwards with other waits. Long ones keep a busy machine from changing the counts. */
function withWaits(seen, span = "6s") {
  if (seen.headers["gate-wait"]) seen.headers["gate-wait"] = span;
  return forward(dev, { ...seen, url: seen.url.replace("wait=2000ms", `wait=${span}`) });
}

/** A client behind a relay, and a resource that the gate writes. */
async function setUp(
  t,
  { prefix = "allow", relay = withWaits, answer, timeoutMs, maxOutageMs } = {},
) {
  const target = await serve(t, async () => (await answer?.()) ?? { body: { receipt: 7 } });
  const resource = `${prefix}.${randomUUID()}`;
  const document = { kind: "http", request: { url: target.url }, failed_without_effect: [400] };
  const yaml = JSON.stringify(document);
  await dev.admin.request("PUT", `/v1/destinations/${resource}`, { yaml });
  const [agent, proxy] = [await newAgent(dev), await serve(t, relay)];
  const gate = agent.client({ endpoint: proxy.url, timeoutMs, maxOutageMs });
  const write = (n, options) => gate.write(resource, { n }, options);
  const guarded = (n, options) => gate.run({ resource, ...options }, { n }, never);
  /** The requests since the last call, without ids and without the feed of changes. */
  const takeRoutes = () =>
    proxy.requests
      .splice(0)
      .filter(({ url }) => !url.startsWith("/v1/changes"))
      .map(({ method, url }) => {
        const path = url.split("?")[0].replace(/(int|exe)_\w+/, "*");
        return `${method} ${path}${url.includes("consistency=stale&min_index=") ? " stale" : ""}`;
      });
  return { agent, gate, write, guarded, takeRoutes, writes: target.requests };
}

async function closedEndpoint() {
  const server = createServer();
  await once(server.listen(0, "127.0.0.1"), "listening");
  const { port } = server.address();
  await once(server.close(), "close");
  return `http://127.0.0.1:${port}`;
}

async function entriesOf(intentId) {
  const entries = await collect(dev.reviewer.audit({ intent: intentId }));
  return new Set(entries.map(({ index }) => index)).size;
}

test("a write takes three entries and one request", async (t) => {
  const { write, guarded, takeRoutes, writes } = await setUp(t);
  const first = await guarded(1);
  // The gate confirms that read while it makes the write.
  assert.deepEqual(takeRoutes(), [SUBMIT, READ, LOCAL_ORDER, LOCAL_ORDER]);
  const second = await write(2);
  assert.deepEqual(takeRoutes(), [SUBMIT]);
  assert.deepEqual([second.value, second.isReplay, writes.length], [first.value, false, 2]);
  assert.ok((await entriesOf(second.intentId)) <= 3);
});

test("a call of the agent's own function takes two requests and two entries", async (t) => {
  const { gate, takeRoutes } = await setUp(t);
  const { intentId } = await gate.run({ resource: "allow.notes" }, { n: 1 }, () => 1);
  assert.deepEqual(takeRoutes(), [SUBMIT, "POST /v1/executions/*/report"]);
  assert.equal(await entriesOf(intentId), 2);
});

test("a failure comes with the submit too", async (t) => {
  const answers = [{ status: 400, body: {} }, undefined];
  const { write, takeRoutes } = await setUp(t, { answer: () => answers.pop() });
  await write(1);
  takeRoutes();
  assert.match((await thrown(NotDone, write(2))).message, /400/);
  assert.deepEqual(takeRoutes(), [SUBMIT]);
});

test("more calls than may wait get their results from a slow target", async (t) => {
  let release = deferred();
  const relay = (seen) => {
    if (seen.url.startsWith("/v1/changes?after")) release.resolve();
    return withWaits(seen, "1ms");
  };
  const { write, writes } = await setUp(t, { relay, answer: () => release.promise });
  const { value } = await write(0);
  release = deferred();
  const calls = Array.from({ length: 10 }, (_, n) => write(n + 1));
  for (const outcome of await Promise.all(calls)) assert.deepEqual(outcome.value, value);
  assert.equal(writes.length, 11);
});

for (const [name, Kind] of Object.entries({ write: InDoubt, guarded: Unavailable })) {
  test(`a lost answer says that the write may have happened: ${name}`, async (t) => {
    let isLost = false;
    const relay = (seen) => forward(dev, seen).then((answer) => (isLost ? undefined : answer));
    const { [name]: call, writes } = await setUp(t, { relay, timeoutMs: 5_000 });
    const { value } = await call(1);
    isLost = true;
    const lost = await thrown(Kind, call(2, { key: "k" }));
    assert.match(lost.message, /key/);
    assert.match(lost.forModel, /may have made the write/);
    isLost = false;
    assert.deepEqual([(await call(2, { key: "k" })).value, writes.length], [value, 2]);
  });
}

test("a guard names its intent if the gate stops during the write", async (t) => {
  let [isDoomed, hasStopped] = [false, false];
  const relay = async (seen) => {
    const answer = await forward(dev, seen);
    hasStopped ||= isDoomed && ("gate-wait" in seen.headers || seen.method === "GET");
    return hasStopped ? undefined : answer;
  };
  const { agent, guarded, writes } = await setUp(t, { relay, timeoutMs: 3_000, maxOutageMs: 0 });
  await guarded(1);
  isDoomed = true;
  const { intentId } = await thrown(InDoubt, guarded(2));
  assert.equal((await agent.gate.wait(intentId, { until: "done" })).phase, "succeeded");
  assert.equal(writes.length, 2);
});

test("a write that was never sent is not in doubt", async () => {
  const gate = dev.client("agent", { endpoint: await closedEndpoint(), timeoutMs: 200 });
  await thrown(Unavailable, gate.write("allow.notes", {}));
  await thrown(Misconfigured, gate.write("allow.notes", {}, { dryRun: true }));
});

for (const decision of ["approve", "reject"]) {
  test(`a waiter learns of a decision to ${decision} without a confirmed read`, async (t) => {
    const isWaiting = deferred();
    const relay = (seen) => {
      if (seen.url.startsWith("/v1/changes?after")) isWaiting.resolve();
      return forward(dev, seen);
    };
    const { agent, gate, takeRoutes } = await setUp(t, { relay });
    const { id } = await agent.gate.submit("hold.notes", { n: 1 });
    const waiting = gate.wait(id);
    await isWaiting.promise;
    const decided = await dev.reviewer[decision](id);
    assert.equal((await waiting).phase, decided.phase);
    assert.equal(takeRoutes().filter((route) => route === READ).length, 1);
  });
}

test("a waiter reads again if no node reaches the index of the feed", async (t) => {
  const isWaiting = deferred();
  const relay = (seen) => {
    if (!seen.url.includes("min_index")) return forward(dev, seen);
    isWaiting.resolve();
    return { status: 503, body: { error: "no_quorum" } };
  };
  const { agent, gate } = await setUp(t, { relay, timeoutMs: 2_000 });
  const { id } = await agent.gate.submit("hold.notes", { n: 1 });
  const waiting = gate.wait(id);
  await isWaiting.promise;
  await dev.reviewer.approve(id);
  assert.equal((await waiting).phase, "allowed");
});

test("an approved write is not claimed by its caller", async (t) => {
  const { agent, write, takeRoutes, writes } = await setUp(t, { prefix: "hold" });
  const call = write(1);
  await dev.reviewer.approve((await agent.entered("held"))[0]);
  await call;
  const confirmed = takeRoutes().filter((route) => !route.endsWith("stale"));
  assert.ok([`${SUBMIT}`, `${SUBMIT},${READ}`].includes(confirmed.join()), confirmed.join());
  assert.equal(writes.length, 1);
});
