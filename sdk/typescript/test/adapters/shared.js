// What every adapter promises.
//
// A framework is a function `(gate, options, execute, store, schema)` that guards the tool `write`
// and returns `{ start, resume }`. Only `store` outlives a run.
// `start(conversation, calls, signal)` runs a scripted model that makes these calls in one turn,
// and then repeats their results. It gives `{ told }` when the run has ended, or `{ held }` with
// the ids of the intents for which it paused. `resume` takes the latter, and continues the run.

import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { test } from "node:test";
import { z } from "zod";
import { never, newAgent, rotateKey } from "../support/gate.js";
import { CHANGE, CLEARING, previewedTarget } from "../support/previewed.js";
import { forward, serve } from "../support/server.js";

export const schema = z.object({ text: z.string(), amount: z.number().max(1000) });
export const ARGS = { text: "a", amount: 900 };

const id = z.string().default(() => randomUUID());
const generating = schema.extend({ id, lines: z.array(z.object({ id })) });
const contact = z.object({ id: z.string(), set: z.object({ phone: z.string() }) });
const contacts = z.object({ records: z.array(contact) });
const ORDER = { ...ARGS, lines: [{}, { id: "own" }] };

export function testAdapter(dev, framework) {
  async function setUp(options, execute, inputSchema = schema) {
    const agent = await newAgent(dev);
    const [writes, store] = [[], {}];
    const record = (args) => `wrote ${writes.push(args) && args.amount}`;
    // Each run has a new client and a new tool, as it would in another process.
    let apiKey = agent.env.QGATE_API_KEY;
    const rotate = async () => {
      ({ apiKey } = (await rotateKey(dev, agent.gate, 3_600)).transport.access);
    };
    const build = () =>
      framework(agent.client({ apiKey }), options, execute ?? record, store, inputSchema);
    const start = (conversation = "c1", calls = [ARGS], signal) =>
      build().start(conversation, calls, signal);
    return { ...agent, writes, start, rotate, resume: (paused) => build().resume(paused) };
  }
  const [ALLOW, HOLD] = [{ resource: "allow.notes" }, { resource: "hold.notes" }];

  test("an allowed call runs once under the tool's name", async () => {
    const { start, writes, intents } = await setUp(ALLOW);
    assert.equal((await start()).told, "wrote 900");
    assert.deepEqual(writes, [ARGS]);
    assert.deepEqual(
      (await intents()).map(({ phase, raw }) => [phase, raw.action]),
      [["succeeded", "write"]],
    );
  });

  test("the conversation is the run, however odd its id", async () => {
    const { start, intents } = await setUp(ALLOW);
    await start(`a\n${"🙂".repeat(20_000)}`);
    assert.equal((await intents())[0].raw.run, `a\n${"🙂".repeat(254)}`);
  });

  test("equal calls in one turn each write", async () => {
    const { start, writes } = await setUp(ALLOW);
    await start("c1", [ARGS, ARGS, ARGS]);
    assert.equal(writes.length, 3);
  });

  test("a replay leaves a JSON result as it is", async () => {
    const { start } = await setUp({ ...ALLOW, key: "k" }, () => ({ id: 7 }));
    assert.equal((await start("c1")).told, (await start("c2")).told);
  });

  test("a held call pauses the run, and a replay of its resume writes nothing", async () => {
    const { start, resume, writes, intents } = await setUp(HOLD);
    const paused = await start();
    assert.deepEqual(writes, []);
    await dev.reviewer.approve(paused.held[0]);
    assert.equal((await resume(paused)).told, "wrote 900");
    assert.match((await resume(paused)).told, /recorded result/);
    assert.deepEqual([writes, (await intents()).length], [[ARGS], 1]);
  });

  test("the framework's own approval writes nothing", async () => {
    const { start, resume, intents } = await setUp(HOLD, never);
    const paused = await start();
    const { told, held } = await resume(paused);
    if (held) assert.deepEqual(held, paused.held);
    else assert.match(told, /Held for a person's approval/);
    assert.deepEqual(
      (await intents()).map(({ phase }) => phase),
      ["held"],
    );
  });

  test("a rejection, a block and a duplicate are text for the model", async () => {
    const { start, resume } = await setUp(HOLD, never);
    const paused = await start();
    await dev.reviewer.reject(paused.held[0], { reason: "wrong list" });
    assert.match((await resume(paused)).told, /Rejected by a reviewer.*wrong list/);
    assert.match((await start("c2", [{ ...ARGS, text: "forbidden" }])).told, /Blocked by policy/);
    const once = await setUp({ resource: "once.notes" });
    await once.start("c1");
    assert.match((await once.start("c2")).told, /Duplicate of an earlier call/);
    assert.equal(once.writes.length, 1);
  });

  test("a revision is written and told, if it passes the tool's schema", async () => {
    const { start, resume, writes } = await setUp(HOLD);
    for (const [amount, expected] of [
      [90, /wrote 90/],
      [80, /80 instead of 900/],
      [5000, /does not fit/],
    ]) {
      const paused = await start(`c${amount}`);
      const { id, approvalDigest } = await dev.reviewer.revise(paused.held[0], { ...ARGS, amount });
      await dev.reviewer.approve(id, { digest: approvalDigest });
      assert.match((await resume(paused)).told, expected);
    }
    assert.deepEqual(
      writes.map(({ amount }) => amount),
      [90, 80],
    );
  });

  test("a replay under a key tells of the revision too", async () => {
    const { start, resume, writes } = await setUp({ ...HOLD, key: () => "k" });
    const paused = await start("c1");
    const revised = await dev.reviewer.revise(paused.held[0], { ...ARGS, amount: 80 });
    await dev.reviewer.approve(revised.id, { digest: revised.approvalDigest });
    await resume(paused);
    assert.match((await start("c2")).told, /80 instead of 900/);
    assert.equal(writes.length, 1);
  });

  test("another conversation cannot use an approval", async () => {
    const { start } = await setUp(HOLD, never);
    const [first] = (await start("c1")).held;
    await dev.reviewer.approve(first);
    assert.notEqual((await start("c2")).held[0], first);
  });

  test("parallel calls pause together and run once each", async () => {
    const { start, resume, writes } = await setUp(HOLD);
    const paused = await start("c1", [ARGS, { ...ARGS, amount: 1 }]);
    assert.equal(paused.held.length, 2);
    for (const id of paused.held) await dev.reviewer.approve(id);
    assert.equal((await resume(paused)).told, "wrote 900\nwrote 1");
    assert.equal(writes.length, 2);
  });

  test("with tell, the model's repeat carries out the approved call", async () => {
    const { start, writes, intents } = await setUp({ ...HOLD, hold: "tell" });
    assert.match((await start()).told, /Held for a person's approval/);
    await dev.reviewer.approve((await intents())[0].id);
    assert.equal((await start()).told, "wrote 900");
    assert.deepEqual([writes, (await intents()).length], [[ARGS], 1]);
  });

  for (const [name, options] of Object.entries({
    "no key": HOLD,
    "a key": { ...HOLD, key: "k" },
  })) {
    test(`a call with generated defaults and ${name} runs once, as approved`, async () => {
      const { start, resume, writes, intents } = await setUp(options, undefined, generating);
      const paused = await start("c1", [ORDER]);
      const { payload } = await dev.reviewer.approve(paused.held[0]);
      assert.equal((await resume(paused)).told, "wrote 900");
      assert.match((await resume(paused)).told, /recorded result/);
      assert.deepEqual([writes, (await intents()).length], [[payload], 1]);
    });
  }

  test("equal calls with generated defaults keep their own revision or rejection", async () => {
    const { start, resume, writes, intents } = await setUp(HOLD, undefined, generating);
    const paused = await start("c1", [ORDER, ORDER]);
    const revised = { ...(await dev.reviewer.intent(paused.held[0])).payload, amount: 9 };
    const { id, approvalDigest } = await dev.reviewer.revise(paused.held[0], revised);
    await dev.reviewer.approve(id, { digest: approvalDigest });
    await dev.reviewer.reject(paused.held[1], { reason: "twice" });
    assert.match((await resume(paused)).told, /Rejected by a reviewer/);
    assert.deepEqual([writes, (await intents()).length], [[revised], 2]);
  });

  test("an allowed call with generated defaults creates one intent", async () => {
    const { start, writes, intents } = await setUp(ALLOW, undefined, generating);
    assert.equal((await start("c1", [ORDER])).told, "wrote 900");
    assert.deepEqual([writes.length, (await intents()).length], [1, 1]);
  });

  test("with tell, the model's repeat gets the generated defaults that were approved", async () => {
    const { start, writes, intents } = await setUp(
      { ...HOLD, hold: "tell" },
      undefined,
      generating,
    );
    await start("c1", [ORDER]);
    const { payload } = await dev.reviewer.approve((await intents())[0].id);
    assert.match((await start("c2", [ORDER])).told, /Held for/);
    assert.equal((await start("c1", [ORDER])).told, "wrote 900");
    assert.deepEqual(writes, [payload]);
  });

  test("a constant default does not use the approval of another value", async () => {
    const constant = schema.extend({ notify: z.boolean().default(true) });
    const { start, intents } = await setUp({ ...HOLD, hold: "tell" }, never, constant);
    await start("c1", [{ ...ARGS, notify: false }]);
    await dev.reviewer.approve((await intents())[0].id);
    assert.match((await start()).told, /Held for/);
  });

  test("a schema that changes a sent value at random fails with the cause", async () => {
    const random = schema.extend({ text: z.string().overwrite(() => randomUUID()) });
    const { start, resume, intents } = await setUp(HOLD, never, random);
    const { told } = await start()
      .then(resume)
      .catch((error) => ({ told: error.message }));
    assert.match(told, /schema makes other values from the same input/);
    assert.equal((await intents()).length, 1);
  });

  test("with a new API key, a paused call keeps its scope and its generated defaults", async () => {
    let scope = "eu";
    const options = { ...HOLD, scope: () => scope };
    const { start, resume, rotate, writes } = await setUp(options, undefined, generating);
    const paused = await start("c1", [ORDER]);
    const { payload } = await dev.reviewer.approve(paused.held[0]);
    await rotate();
    scope = "us";
    await resume(paused);
    assert.deepEqual(writes, []);
    scope = "eu";
    assert.equal((await resume(paused)).told, "wrote 900");
    assert.deepEqual(writes, [payload]);
  });

  test("a paused call is not made again after its scope was added", async () => {
    const options = { ...HOLD };
    const { start, resume, writes, intents } = await setUp(options);
    const paused = await start();
    await dev.reviewer.approve(paused.held[0]);
    options.scope = "eu";
    await resume(paused).catch((error) => assert.match(error.message, /scope/));
    assert.deepEqual([writes, (await intents()).length], [[], 1]);
  });

  for (const rotates of [false, true]) {
    test(`the model's repeat is not held again after its scope was added (new API key: ${rotates})`, async () => {
      const options = { ...HOLD, hold: "tell" };
      const { start, rotate, intents } = await setUp(options, never, rotates ? schema : generating);
      await start("c1", [ORDER]);
      if (rotates) await rotate();
      options.scope = "eu";
      await start("c1", [ORDER]).catch((error) => assert.match(error.message, /scope/));
      assert.equal((await intents()).length, 1);
      await start("c2", [ORDER]);
      assert.equal((await intents()).length, 2);
    });
  }

  test("the key of a tool call lasts for 30 days", async (t) => {
    const proxy = await serve(t, (seen) => forward(dev, seen));
    const gate = (await newAgent(dev)).client({ endpoint: proxy.url });
    await framework(gate, ALLOW, () => "done", {}, schema).start("c1", [ARGS]);
    assert.notEqual(proxy.sent("key_lifetime=30d").length, 0);
  });

  test("with tell and a new API key, the model's repeat gets what was approved", async () => {
    const options = { ...HOLD, hold: "tell" };
    const { start, rotate, writes, intents } = await setUp(options, undefined, generating);
    await start("c1", [ORDER]);
    const { payload } = await dev.reviewer.approve((await intents())[0].id);
    await rotate();
    await start("c1", [ORDER]);
    assert.deepEqual(writes, [payload]);
  });

  test("a tool and its guarded function share one intent and one approval", async () => {
    const { start, resume, gate, intents } = await setUp(HOLD, (args) => inner(args));
    const undo = { read: () => randomUUID(), restore: never };
    const options = { ...HOLD, action: "inner", hold: "throw", keepResult: false, undo };
    const inner = gate.guard(options, () => "secret");
    const paused = await start();
    await dev.reviewer.approve(paused.held[0]);
    assert.equal((await resume(paused)).told, "secret");
    assert.match((await resume(paused)).told, /Already carried out/);
    assert.equal((await intents()).length, 1);
    await gate.request("POST", `/v1/intents/${paused.held[0]}/rollback`, { body: {} });
  });

  test("a tool's claim covers one call of its function, with nothing that is new", async () => {
    for (const [options, execute, phases] of [
      [{}, async (inner, args) => (await inner(args)) + (await inner(args))],
      [{}, (inner, args) => inner({ ...args, amount: 1 })],
      [{ scope: "eu" }, (inner, args) => inner(args)],
      [{ key: "k" }, (inner, args) => inner(args)],
      [{ resource: "allow.other" }, (inner, args) => inner(args)],
      [{ notDoneIf: JSON.parse }, (inner, args) => inner(args).catch(() => "ok"), ["in_doubt"]],
      [{ notDoneIf: () => true }, (inner, args) => inner(args), ["failed"]],
    ]) {
      const { start, gate, intents } = await setUp(ALLOW, (args) => execute(inner, args));
      const inner = gate.guard({ ...ALLOW, action: "inner", ...options }, () => "done");
      await start();
      const found = (await intents()).map(({ phase }) => phase);
      assert.deepEqual(found, phases ?? ["succeeded", "succeeded"]);
    }
  });

  test("an unknown option is refused", async () => {
    for (const unknown of [{ dryRun: true }, { signal: AbortSignal.abort() }]) {
      const { start } = await setUp({ ...ALLOW, ...unknown }, never);
      await assert.rejects(start(), /is not an option of a guarded tool/);
    }
  });

  test("with wait, the run continues by itself", async () => {
    for (const hold of ["wait", "wait_or_tell"]) {
      const { start, entered } = await setUp({ ...HOLD, hold });
      const running = start();
      await dev.reviewer.approve((await entered("held"))[0]);
      assert.equal((await running).told, "wrote 900");
    }
  });

  test("aborting the run withdraws a waiting call", async () => {
    const { start, entered } = await setUp({ ...HOLD, hold: "wait" }, never);
    const abort = new AbortController();
    const running = start("c1", [ARGS], abort.signal).catch(() => {});
    const held = await entered("held");
    abort.abort();
    await running;
    assert.deepEqual(await entered("cancelled"), held);
  });

  test("a tool's error is in doubt, also for the model's repeat", async () => {
    let runs = 0;
    const { start } = await setUp(ALLOW, () => Promise.reject(new Error(`lost ${++runs}`)));
    assert.match((await start()).told, /In doubt.*lost 1/);
    assert.match((await start()).told, /In doubt/);
    assert.equal(runs, 1);
  });

  test("a doubt with generated defaults outlasts a new API key", async () => {
    const ids = [];
    const lose = ({ id }) => Promise.reject(new Error(`lost ${ids.push(id)}`));
    const { start, rotate } = await setUp(ALLOW, lose, generating);
    await start("c1", [ORDER]);
    await rotate();
    assert.match((await start("c1", [ORDER])).told, /In doubt/);
    assert.equal(ids.length, 1);
    await start("c2", [ORDER]);
    assert.equal(new Set(ids).size, 2);
  });

  test("a declared error goes to the framework", async () => {
    const fail = () => Promise.reject(new RangeError("declined"));
    const { start, intents } = await setUp({ ...ALLOW, notDone: [RangeError] }, fail);
    assert.doesNotMatch((await start()).told, /In doubt/);
    assert.deepEqual(
      (await intents()).map(({ raw }) => raw.effect),
      ["none"],
    );
  });

  test("a result can be a declared failure", async () => {
    const notDoneIf = (result) => result === "declined";
    const { start, intents } = await setUp({ ...ALLOW, notDoneIf }, () => "declined");
    assert.equal((await start()).told, "declined");
    assert.equal((await intents())[0].raw.effect, "none");
  });

  test("the result of a write that the gate makes is new to the model", async (t) => {
    const { url } = await serve(t, () => ({ body: { ticket: 7 } }));
    const yaml = JSON.stringify({ kind: "http", request: { url } });
    await dev.admin.request("PUT", "/v1/destinations/allow.tickets", { yaml });
    const { told } = await (await setUp({ resource: "allow.tickets" }, never)).start();
    assert.match(told, /ticket/);
    assert.doesNotMatch(told, /not run again/);
  });

  test("a write that its preview allows does not pause the run", async (t) => {
    const { resource, writes } = await previewedTarget(dev, t);
    const { told } = await (await setUp({ resource }, never, contacts)).start("c1", [CHANGE]);
    assert.doesNotMatch(told, /not run again/);
    assert.equal(writes.length, 1);
  });

  test("a hold after the preview pauses the run, and is written once", async (t) => {
    const { resource, writes } = await previewedTarget(dev, t);
    const { start, resume } = await setUp({ resource }, never, contacts);
    const paused = await start("c1", [CLEARING]);
    await dev.reviewer.approve(paused.held[0]);
    await resume(paused);
    assert.equal(writes.length, 1);
  });

  test("a slow preview is told, and does not pause the run", async (t) => {
    const { resource } = await previewedTarget(dev, t, { blocked: "GET" });
    const { start } = await setUp({ resource, timeoutMs: 200 }, never, contacts);
    assert.match((await start("c1", [CHANGE])).told, /may still make the write by itself/);
  });

  test("an unavailable gate means no write", async (t) => {
    const { url } = await serve(t, () => undefined);
    const gate = (await newAgent(dev)).client({ endpoint: url, timeoutMs: 100 });
    const { told } = await framework(gate, ALLOW, never)
      .start("c1", [ARGS])
      .catch((error) => ({ told: error.message }));
    assert.match(told, /The gate is unavailable/);
  });
}
