// A mistake in the options stops the call before anything is sent.

import assert from "node:assert/strict";
import { test } from "node:test";
import { Gate, InDoubt, Misconfigured } from "quorum-gate-sdk";
import { never, newAgent, startGate, thrown } from "./support/gate.js";
import { forward, serve } from "./support/server.js";

const dev = await startGate();
const ALLOW = { resource: "allow.notes", action: "write" };
const refusal = (message) => ({ name: "Misconfigured", message });

test("a scope function must not return undefined", async () => {
  const { gate, intents } = await newAgent(dev);
  const write = gate.guard({ ...ALLOW, scope: ({ tenant }) => tenant }, never);
  assert.match(
    (await thrown(Misconfigured, write({}))).message,
    /scope function returned undefined/,
  );
  assert.deepEqual(await intents(), []);
});

test("a key function that returns undefined gives the call no key", async () => {
  let writes = 0;
  const write = (await newAgent(dev)).gate.guard(
    { ...ALLOW, key: () => undefined },
    () => ++writes,
  );
  assert.deepEqual([await write({}), await write({})], [1, 2]);
});

test("an unknown option of a guard or a call is refused with a hint", async () => {
  const { gate, intents } = await newAgent(dev);
  const write = gate.guard(ALLOW, never);
  for (const [unknown, hint] of [
    [{ dryRun: true }, /"dryRun" is not an option.*simulate/],
    [{ dry_run: true }, /simulate/],
    [{ timeout: 1 }, /Use timeoutMs, in milliseconds/],
    [{ keep_result: false }, /Use keepResult/],
    [{ exclude: ["a"] }, /closure/],
    [{ kye: "k" }, /The options are .*key/],
  ]) {
    const options = { ...ALLOW, ...unknown };
    assert.throws(() => gate.guard(options, never), refusal(hint));
    await assert.rejects(gate.run(options, {}, never), refusal(hint));
    await assert.rejects(gate.check(options, {}), refusal(hint));
    for (const method of [write.run, write.check, write.simulate]) {
      await assert.rejects(method({}, unknown), refusal(hint));
    }
  }
  await assert.rejects(write.run({}, { resource: "allow.other" }), refusal(/"resource"/));
  await assert.rejects(gate.submit(ALLOW.resource, {}, { dryRun: true }), refusal(/simulate/));
  await assert.rejects(gate.work(never, { lease: 5, limit: 0 }), refusal(/leaseMs/));
  assert.deepEqual(await intents(), []);
});

test("an unknown option of a Gate is refused with a hint", () => {
  assert.throws(() => new Gate({ api_key: "k" }), refusal(/Use apiKey/));
  assert.throws(() => new Gate({ maxOutage: 5 }), refusal(/Use maxOutageMs/));
});

test("ca must be PEM text", () => {
  for (const ca of ["path/ca.pem", "", Buffer.from("path/ca.pem")]) {
    assert.throws(() => new Gate({ ca }), refusal(/PEM text/));
  }
  const pem = "# Our CA\n-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n";
  for (const ca of [pem, Buffer.from(pem)]) new Gate({ ca });
});

test("keyLifetime is sent with a key, and refused without one", async (t) => {
  const proxy = await serve(t, (seen) => forward(dev, seen));
  const gate = (await newAgent(dev)).client({ endpoint: proxy.url });
  const [{ resource }, keyLifetime] = [ALLOW, "40d"];
  const calls = (key) => [
    () => gate.run({ ...ALLOW, key, keyLifetime }, {}, () => 1),
    () => gate.submit(resource, {}, { key, keyLifetime }),
    () => gate.batch([{ resource, payload: {}, request_key: key && "line" }], { keyLifetime }),
  ];
  for (const call of calls(undefined)) await assert.rejects(call(), refusal(/set a key/));
  for (const call of calls("k")) await call();
  await gate.run({ ...ALLOW, key: () => undefined, keyLifetime }, {}, () => 1);
  assert.equal(proxy.sent("key_lifetime=40d").length, 3);
  const tooLong = gate.run({ ...ALLOW, key: "other", keyLifetime: "91d" }, {}, never);
  await assert.rejects(tooLong, { name: "Refused", status: 400 });
});

test("a key that is not random lasts for 30 days", async (t) => {
  const proxy = await serve(t, (seen) => forward(dev, seen));
  const gate = (await newAgent(dev)).client({ endpoint: proxy.url });
  const line = { resource: ALLOW.resource, payload: {} };
  const run = (options) => gate.run({ ...ALLOW, ...options }, {}, () => 1);
  for (const [call, expected] of [
    [() => run({}), null],
    [() => run({ key: "a" }), "30d"],
    [() => run({ key: "b", expiresIn: "30d" }), "30d"],
    [() => run({ key: "d", expiresIn: "30d", keyLifetime: "24h" }), "24h"],
    [() => gate.submit(line.resource, {}), null],
    [() => gate.submit(line.resource, {}, { key: "e" }), "30d"],
    [() => gate.batch([line]), null],
    [() => gate.batch([{ ...line, request_key: "f" }]), "30d"],
  ]) {
    await call();
    const { searchParams } = new URL(proxy.sent("/v1/intents").at(-1).url, proxy.url);
    assert.equal(searchParams.get("key_lifetime"), expected, `${call}`);
  }
});

test("wait_or_tell waits, and then tells of a refusal", async () => {
  const { gate, entered } = await newAgent(dev);
  const options = { resource: "hold.notes", action: "write", hold: "wait_or_tell" };
  const write = gate.guard(options, () => "written");
  for (const [n, decide, expected] of [
    [1, "approve", /^written$/],
    [2, "reject", /^Rejected by a reviewer/],
  ]) {
    const call = write({ n });
    await dev.reviewer[decide]((await entered("held", n)).at(-1));
    assert.match(await call, expected);
  }
});

test("an error in notDoneIf leaves a doubt, whatever is declared", async () => {
  const declared = { atomic: true, notDoneIf: (result) => result.error.code === 4 };
  const { gate, intents } = await newAgent(dev);
  const { message } = await thrown(
    InDoubt,
    gate.run({ ...ALLOW, ...declared }, {}, () => ({})),
  );
  assert.match(message, /notDoneIf threw TypeError/);
  await gate.submit("allow.jobs", {});
  const worker = dev.client("admin", { ...declared, logger: { warn() {} } });
  await worker.work(() => ({}), { destinations: ["allow.jobs"], limit: 1 });
  assert.deepEqual(
    (await intents()).map(({ phase }) => phase),
    ["in_doubt", "in_doubt"],
  );
});

test("an error in notDoneIf does not lose a write that returned nothing", async () => {
  const { gate, intents } = await newAgent(dev);
  await gate.run({ ...ALLOW, notDoneIf: (result) => result.failed }, {}, () => undefined);
  assert.equal((await intents())[0].phase, "succeeded");
});
