// A gate that is gone, slow or wrong, and callers that give up: never a write too many.

import assert from "node:assert/strict";
import { test } from "node:test";
import { Held, InDoubt, NotDone, Refused, Unavailable } from "quorum-gate-sdk";
import { deferred, ending, never, newAgent, node, startGate, thrown } from "./support/gate.js";
import { forward, serve, silence } from "./support/server.js";

const dev = await startGate();
// For a client that must time out in one step of a test, and must be answered in the others.
const SHORT_TIMEOUT_MS = 5_000;
const CALL = { resource: "allow.notes", key: "k" };
const HOLD = { resource: "hold.notes" };
const ALLOWED = { intentId: "int_1", phase: "allowed", revision: 1, status: "approved" };

async function assertNoWrite(endpoint, timeoutMs = 200) {
  const { client, env } = await newAgent(dev);
  const error = await thrown(Unavailable, client({ endpoint, timeoutMs }).run(CALL, {}, never));
  assert.ok(!error.message.includes(env.QGATE_API_KEY));
  assert.doesNotMatch(error.forModel, /127\.0\.0\.1/);
}

const NONSENSE = {
  "a hang-up": undefined,
  "another protocol": "SSH-2.0\r\n\r\n",
  "a cut-off answer": 'HTTP/1.1 200 OK\r\nContent-Length: 99\r\n\r\n{"phase"',
  "a page": { body: "<html>approved</html>" },
  "a proxy's page": { status: 404, body: "<html>" },
  "a list": { body: [ALLOWED] },
  "an unknown phase": { body: { ...ALLOWED, phase: "fine" } },
  "an id with a path": { body: { ...ALLOWED, intentId: "../x" } },
  "allowed, but no order": { body: ALLOWED },
  "allowed with status 500": { status: 500, body: ALLOWED },
  overloaded: { status: 503, body: { error: "overloaded" }, headers: { "retry-after": "9999" } },
};
for (const [name, answer] of Object.entries(NONSENSE)) {
  test(`${name} means no write`, async (t) => assertNoWrite((await serve(t, () => answer)).url));
}

test("an unavailable archive is not blamed on the endpoint", async (t) => {
  const headers = { "retry-after": "9" };
  const answer = { status: 503, body: { error: "archive_unavailable" }, headers };
  const { url } = await serve(t, () => answer);
  const gate = dev.client("agent", { endpoint: url, timeoutMs: 2000 });
  const error = await gate.intent("int_0000000000000001").catch((reason) => reason);
  assert.ok(error instanceof Unavailable);
  assert.match(error.message, /cannot read its archive/);
});

test("a silent gate fails all queued calls, which share a few connections", async (t) => {
  const { url, requests } = await serve(t, silence);
  const gate = dev.client("agent", { endpoint: url, timeoutMs: 500 });
  await Promise.all(
    Array.from({ length: 400 }, () => thrown(Unavailable, gate.run(CALL, {}, never))),
  );
  assert.ok(requests.length < 400, "queued calls share the deadline");
});

test("a redirect is not followed", async (t) => {
  const elsewhere = await serve(t, () => ({ body: ALLOWED }));
  const { url } = await serve(t, () => ({
    status: 307,
    body: "",
    headers: { location: elsewhere.url },
  }));
  await assertNoWrite(url);
  assert.deepEqual(elsewhere.requests, []);
});

for (const claims of [true, false]) {
  const how = claims ? "with the submit" : "in a request of its own";
  for (const change of [
    { intent_id: "int_1" },
    { resource: "x" },
    { run_by: null },
    { execution_token: "a\r\nb" },
  ]) {
    test(`an order with ${JSON.stringify(change)} ${how} means no write`, async (t) => {
      const { url } = await serve(t, async (seen) => {
        const answer = await forward(dev, seen, { claims });
        Object.assign(
          (seen.url.includes("/execute") ? answer?.body : answer?.body.order) ?? {},
          change,
        );
        return answer;
      });
      await assertNoWrite(url, 500);
    });
  }

  test(`lost answers are retried under the same key, claiming ${how}`, async (t) => {
    const proxy = await serve(t, async (seen) => {
      const answer = await forward(dev, seen, { claims });
      return proxy.requests.filter(({ url }) => url === seen.url).length > 1 ? answer : undefined;
    });
    const { client, intents } = await newAgent(dev);
    let writes = 0;
    await client({ endpoint: proxy.url }).run({ resource: "allow.notes" }, {}, () => writes++);
    assert.deepEqual([writes, (await intents()).map(({ phase }) => phase)], [1, ["succeeded"]]);
  });

  test(`a call that is aborted while it claims ${how} does nothing`, async (t) => {
    const [abort, release] = [new AbortController(), deferred()];
    const { url } = await serve(t, async (seen) => {
      const answer = await forward(dev, seen, { claims });
      if (answer.body.order || seen.url.includes("/execute")) {
        abort.abort();
        await release.promise;
      }
      return answer;
    });
    const { gate, client, entered } = await newAgent(dev);
    const call = client({ endpoint: url }).run({ ...CALL, signal: abort.signal }, {}, never);
    await assert.rejects(call, { name: "AbortError" });
    release.resolve();
    assert.equal((await gate.intent((await entered("failed"))[0])).raw.effect, "none");
    if (claims) assert.equal((await gate.run(CALL, {}, () => 1)).value, 1);
    else await thrown(NotDone, gate.run(CALL, {}, never));
  });
}

test("an approved call that is aborted while it claims keeps its approval", async (t) => {
  const [abort, release] = [new AbortController(), deferred()];
  const { url } = await serve(t, async (seen) => {
    const answer = await forward(dev, seen);
    if (seen.url.includes("/execute")) {
      abort.abort();
      await release.promise;
    }
    return answer;
  });
  const { gate, client } = await newAgent(dev);
  const { id } = await dev.reviewer.approve((await gate.check(HOLD, {})).id);
  const call = client({ endpoint: url }).run({ ...HOLD, signal: abort.signal }, {}, never);
  await assert.rejects(call, { name: "AbortError" });
  const repeat = gate.run({ ...HOLD, hold: "throw" }, {}, () => 1);
  release.resolve();
  assert.equal((await repeat).intentId, id);
});

test("a process that ends with a kept claim leaves no doubt, and its key asks again", async () => {
  const { gate, env } = await newAgent(dev);
  const call = { ...HOLD, key: "k", hold: "throw" };
  const { id } = await dev.reviewer.approve((await gate.check(call, {})).id);
  const program = `
    import { Gate } from "quorum-gate-sdk";
    const [gate, abort] = [new Gate({ requireScope: false }), new AbortController()];
    gate.execute = (...args) => (abort.abort(), Gate.prototype.execute.apply(gate, args));
    const call = { ...${JSON.stringify(call)}, signal: abort.signal };
    await gate.run(call, {}, () => process.exit(1)).catch(() => {});`;
  assert.equal((await ending(node(program, env))).code, 0);
  assert.equal((await gate.intent(id)).raw.effect, "none");
  await thrown(Held, gate.run(call, {}, never));
});

test("an allowed call takes two requests, and an endpoint keeps its path", async (t) => {
  const proxy = await serve(t, (seen) => forward(dev, { ...seen, url: seen.url.slice(5) }));
  const { client } = await newAgent(dev);
  await client({ endpoint: `${proxy.url}/gate/` }).run(CALL, {}, () => 1);
  const paths = proxy.requests.map(({ url }) => url.replace(/exe_\w+/, "ID"));
  assert.deepEqual(paths, ["/gate/v1/intents?key_lifetime=30d", "/gate/v1/executions/ID/report"]);
});

test("only a guarded call asks for a minimal answer", async (t) => {
  const proxy = await serve(t, (seen) => forward(dev, seen));
  const gate = (await newAgent(dev)).client({ endpoint: proxy.url });
  await gate.run(CALL, {}, () => 1);
  assert.ok((await gate.submit(CALL.resource, { n: 2 })).approvalDigest);
  const preferred = proxy.requests.map(({ headers }) => headers.prefer);
  assert.deepEqual(preferred, ["return=minimal", undefined, undefined]);
});

test("a repeat runs under the claim whose answer never arrived", async (t) => {
  let isBack = false;
  const { url } = await serve(t, async (seen) => {
    const answer = await forward(dev, seen);
    return isBack ? answer : undefined;
  });
  const { client, entered, intents } = await newAgent(dev);
  const gate = client({ endpoint: url, timeoutMs: SHORT_TIMEOUT_MS });
  await thrown(Unavailable, gate.run(CALL, {}, never));
  const [id] = await entered("claimed");
  isBack = true;
  assert.equal((await gate.run(CALL, {}, () => 1)).intentId, id);
  assert.equal((await intents()).length, 1);
});

test("a silent node is passed over", async (t) => {
  const silent = await serve(t, silence);
  const gate = (await newAgent(dev)).client({
    endpoint: [silent.url, ...dev.endpoints],
  });
  assert.equal((await gate.run(CALL, {}, () => 1)).value, 1);
  assert.equal(silent.requests.length, 1);
});

test("a write succeeds while its report is still retried", async (t) => {
  let isBack = false;
  const { url } = await serve(t, (seen) =>
    isBack || !seen.url.includes("report") ? forward(dev, seen) : undefined,
  );
  const { gate, client, warnings } = await newAgent(dev);
  const proxied = client({ endpoint: url, timeoutMs: SHORT_TIMEOUT_MS });
  assert.equal((await proxied.run(CALL, {}, () => 7)).value, 7);
  assert.match(warnings.join(), /has not confirmed the report/);
  isBack = true;
  assert.equal((await gate.run(CALL, {}, never)).value, 7);
});

test("a wait ends when the outage is too long", async (t) => {
  const { url } = await serve(t, (seen) =>
    seen.url.includes("/changes") ? undefined : forward(dev, seen),
  );
  const { client, entered } = await newAgent(dev);
  const gate = client({ endpoint: url, timeoutMs: SHORT_TIMEOUT_MS, maxOutageMs: 0 });
  const calls = [1, 2].map((n) => thrown(Unavailable, gate.run(HOLD, { n }, never)));
  const ids = (await Promise.all(calls)).map(({ intentId }) => intentId);
  assert.deepEqual(ids.sort(), (await entered("held", 2)).sort());
});

test("a decision before the feed has a cursor is not missed", async (t) => {
  const { client, entered } = await newAgent(dev);
  const proxy = await serve(t, async (seen) => {
    if (seen === proxy.sent("/changes")[0]) await dev.reviewer.approve((await entered("held"))[0]);
    return forward(dev, seen);
  });
  assert.equal((await client({ endpoint: proxy.url }).run(HOLD, {}, () => 1)).value, 1);
});

test("a decision that the feed has passed is not missed", async (t) => {
  const { client, entered } = await newAgent(dev);
  const { url } = await serve(t, async (seen) => {
    const answer = await forward(dev, seen);
    if (seen.body.includes("hold.late")) {
      const [, second, late] = await entered("held", 3);
      for (const id of [late, second]) await dev.reviewer.approve(id);
      await earlier;
    }
    return answer;
  });
  const [gate, abort] = [client({ endpoint: url }), new AbortController()];
  const stays = gate.run({ resource: "hold.stays", signal: abort.signal }, {}, never);
  await entered("held");
  const earlier = gate.run({ resource: "hold.earlier" }, {}, () => 1);
  await entered("held", 2);
  assert.equal((await gate.run({ resource: "hold.late" }, {}, () => 2)).value, 2);
  abort.abort();
  await assert.rejects(stays, { name: "AbortError" });
});

test("waiting calls share one long poll", async (t) => {
  const proxy = await serve(t, (seen) => forward(dev, seen));
  const { client, entered } = await newAgent(dev);
  const gate = client({ endpoint: proxy.url });
  const numbers = Array.from({ length: 50 }, (_, n) => n);
  const calls = numbers.map((n) => gate.run(HOLD, { n }, (args) => args.n));
  await Promise.all((await entered("held", 50)).map((id) => dev.reviewer.approve(id)));
  const outcomes = await Promise.all(calls);
  assert.deepEqual(
    outcomes.map(({ value }) => value),
    numbers,
  );
  assert.equal(new Set(outcomes.map(({ intentId }) => intentId)).size, 50);
  const polls = proxy.sent("wait=");
  assert.ok(polls.every(({ url }) => url.startsWith("/v1/changes")));
  assert.equal(polls.filter(({ url }) => !url.includes("after=")).length, 1);
});

test("callers that race for one call write once and share the result", async () => {
  const { client, entered } = await newAgent(dev);
  let writes = 0;
  const racers = Array.from({ length: 6 }, () =>
    client().run({ ...HOLD, key: "k" }, {}, () => ++writes),
  );
  await dev.reviewer.approve((await entered("held"))[0]);
  assert.deepEqual(
    (await Promise.all(racers)).map(({ value }) => value),
    [1, 1, 1, 1, 1, 1],
  );
});

test("a call that another caller is running is in doubt after the timeout", async () => {
  const { gate, entered } = await newAgent(dev);
  const release = deferred();
  const first = gate.run(CALL, {}, () => release.promise);
  await entered("claimed");
  await thrown(InDoubt, gate.run({ ...CALL, timeoutMs: 0 }, {}, never));
  release.resolve(1);
  assert.deepEqual([(await first).value, (await gate.run(CALL, {}, never)).value], [1, 1]);
});

test("a nested call does not wait for itself, and its failures prove nothing", async () => {
  const { gate } = await newAgent(dev);
  const call = { resource: "allow.notes" };
  assert.equal(
    (await gate.run(call, {}, async () => (await gate.run(call, {}, () => 1)).value)).value,
    1,
  );
  const fail = (error) => () =>
    gate.run({ resource: "allow.inner", join: false }, {}, () => Promise.reject(error));
  await thrown(InDoubt, gate.run(call, { n: 1 }, fail(new NotDone("inner"))));
  await thrown(InDoubt, gate.run({ ...call, atomic: true }, { n: 2 }, fail(new Error("inner"))));
});

test("a callback that outlives its write is no longer nested in it", async () => {
  const { gate } = await newAgent(dev);
  const later = deferred();
  let repeat;
  await gate.run(CALL, {}, () => {
    repeat = later.promise.then(() => gate.run(CALL, {}, never));
    return 1;
  });
  later.resolve();
  assert.equal((await repeat).value, 1);
});

test("a call that is aborted while held can be continued", async () => {
  const { gate, entered } = await newAgent(dev);
  const abort = new AbortController();
  const call = gate.run({ ...HOLD, signal: abort.signal }, {}, never);
  const [id] = await entered("held");
  abort.abort(new RangeError("the user left"));
  await thrown(RangeError, call);
  await dev.reviewer.approve(id);
  assert.equal((await gate.run(HOLD, {}, () => 1)).intentId, id);
});

test("a call that was aborted before it began sends nothing", async () => {
  const { gate, intents } = await newAgent(dev);
  await assert.rejects(gate.run({ ...CALL, signal: AbortSignal.abort() }, {}, never), {
    name: "AbortError",
  });
  assert.deepEqual(await intents(), []);
});

test("an abort during the write is in doubt, even if the write is atomic", async () => {
  const { gate } = await newAgent(dev);
  const abort = new AbortController();
  const write = (_, { signal }) => {
    abort.abort(new RangeError("the user left"));
    signal.throwIfAborted();
  };
  const error = await thrown(
    InDoubt,
    gate.run({ ...CALL, atomic: true, signal: abort.signal }, {}, write),
  );
  assert.equal(error.cause, abort.signal.reason);
  await thrown(InDoubt, gate.run(CALL, {}, never));
});

test("an unknown API key writes nothing", async () => {
  const stranger = dev.client("agent", { apiKey: `gate_sk_${"0".repeat(48)}` });
  assert.equal((await thrown(Refused, stranger.run(CALL, {}, never))).status, 401);
});

const LOST = { status: 400, body: { error: "invalid_request", field: "after", resume_after: 3 } };

test("a waiting call recovers from a cursor that a restore has lost", async (t) => {
  const { client, entered } = await newAgent(dev);
  const proxy = await serve(t, async (seen) => {
    if (seen.url.includes("/v1/changes") && proxy.sent("/v1/changes").length === 1) {
      return { headers: { "gate-index": "7" }, body: { changes: [], next: 9 } };
    }
    if (seen.headers["gate-seen-index"] !== "7") return forward(dev, seen);
    await dev.reviewer.approve((await entered("held", 1))[0]);
    return LOST;
  });
  assert.equal((await client({ endpoint: proxy.url }).run(HOLD, {}, () => 1)).value, 1);
});

test("a tail sends the index of its last entry, and fails if a restore has lost it", async (t) => {
  const headers = { "content-type": "text/event-stream" };
  const stream = { headers, body: 'id: 9\ndata: {"index":7}\n\n' };
  const server = await serve(t, ({ url }) => (url.includes("after=8") ? stream : LOST));
  const { client } = await newAgent(dev);
  const tail = client({ endpoint: server.url }).tail({}, { after: 8, seenIndex: 6 });
  await tail.next();
  assert.equal((await thrown(Refused, tail.next())).body.resume_after, 3);
  const sent = server.requests.map((seen) => seen.headers["gate-seen-index"]);
  assert.deepEqual(sent, ["6", "7"]);
});
