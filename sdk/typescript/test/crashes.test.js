// Processes that are killed: callers, and the leader of a cluster.

import assert from "node:assert/strict";
import { once } from "node:events";
import { describe, test } from "node:test";
import { AlreadyDone, Gate, InDoubt, Unavailable } from "quorum-gate-sdk";
import { deferred, ending, never, newAgent, node, startGate, thrown } from "./support/gate.js";

const dev = await startGate();

const killedAfterWrite = (options) => `
  import { writeSync } from "node:fs";
  import { Gate } from "quorum-gate-sdk";

  await new Gate({ requireScope: false }).guard(${JSON.stringify(options)}, function write() {
    writeSync(1, "written");
    process.kill(process.pid, "SIGKILL");
  })({ n: 1 });
`;
const WAITS = `
  import { Gate } from "quorum-gate-sdk";

  await new Gate({ requireScope: false }).run({ resource: "hold.notes" }, {}, () => console.log("written"));
`;

// Each of these waits for a lease to end.
describe("a caller that dies", { concurrency: true }, () => {
  test("between write and report is in doubt, while a slow write is not", async () => {
    const { gate, env, entered } = await newAgent(dev);
    const release = deferred();
    const slowCall = { resource: "allow.slow", key: "slow", leaseMs: 5_000 };
    const slow = gate.run(slowCall, {}, () => release.promise);
    await entered("claimed");
    const call = { resource: "allow.notes", action: "write", key: "k", leaseMs: 5_000 };
    const { output, signal } = await ending(node(killedAfterWrite(call), env));
    assert.deepEqual([output, signal], ["written", "SIGKILL"]);
    const { intentId } = await thrown(InDoubt, gate.run(call, { n: 1 }, never));
    // A later lease has ended, so only heartbeats can have kept this one.
    const { phase } = await gate.check(slowCall, {});
    release.resolve(true);
    assert.deepEqual([phase, (await slow).value], ["claimed", true]);
    await dev.reviewer.resolve(intentId, "succeeded", { reason: "found at the target" });
    await thrown(AlreadyDone, gate.run(call, { n: 1 }, never));
  });

  test("without a key is not written again by a restart", async () => {
    const { env } = await newAgent(dev);
    const source = killedAfterWrite({ resource: "allow.notes", leaseMs: 5_000 });
    assert.equal((await ending(node(source, env))).output, "written");
    const { output, errors } = await ending(node(source, env));
    assert.equal(output, "");
    assert.match(errors, /InDoubt/);
  });

  for (const signal of ["SIGINT", "SIGKILL"]) {
    test(`of ${signal} while held leaves the intent for its restart`, async () => {
      const { env, intents } = await newAgent(dev);
      const waiting = node(WAITS, env);
      const [notice] = await once(waiting.stderr, "data");
      waiting.kill(signal);
      assert.equal((await ending(waiting)).output, "");
      const [{ id, url }] = await intents();
      assert.ok(`${notice}`.includes(`Waiting for a decision at ${url}`));
      await dev.reviewer.approve(id);
      const { output, code } = await ending(node(WAITS, env));
      assert.deepEqual([output, code, (await intents()).length], ["written\n", 0, 1]);
    });
  }

  test("or blocks its event loop past the lease is settled by a late report", async () => {
    const { gate, env, entered } = await newAgent(dev);
    const blocked = node(
      `import { readSync } from "node:fs";
       import { Gate } from "quorum-gate-sdk";

       await new Gate({ requireScope: false }).run({ resource: "allow.notes", leaseMs: 5000 }, {}, () => readSync(0, Buffer.alloc(1)));`,
      env,
    );
    const [id] = await entered("in_doubt");
    blocked.stdin.end("x");
    assert.equal((await ending(blocked)).code, 0);
    assert.equal((await gate.intent(id)).phase, "succeeded");
  });
});

test("a held call and a tail survive the leader, over TLS with a private CA", async () => {
  const cluster = await startGate({ nodes: 3, args: ["--tls"] });
  const { env, entered } = await newAgent(cluster);
  const stranger = new Gate({
    endpoint: cluster.endpoints,
    apiKey: env.QGATE_API_KEY,
    timeoutMs: 2_000,
  });
  const untrusted = await thrown(Unavailable, stranger.submit("allow.notes", {}));
  assert.match(untrusted.message, /certificate/);

  const leader = await cluster.leader();
  const endpoint = [...new Set([cluster.endpoints[leader - 1], ...cluster.endpoints])];
  const tail = cluster.client("auditor", { endpoint }).tail({}, { after: 0 });
  const sequences = [(await tail.next()).value.sequence];
  const caller = ending(node(WAITS, { ...env, QGATE_ENDPOINT: endpoint.join() }));
  const [id] = await entered("held");
  cluster.kill(leader);
  const { raw } = await cluster.reviewer.approve(id);
  const { output, code } = await caller;
  assert.deepEqual([output, code, raw.id], ["written\n", 0, id]);

  const { size } = await cluster.admin.request("GET", "/v1/audit/checkpoint");
  for await (const { sequence } of tail) if (sequences.push(sequence) === size - 1) break;
  assert.deepEqual(
    sequences,
    Array.from(sequences, (_, index) => index + 1),
  );
});
