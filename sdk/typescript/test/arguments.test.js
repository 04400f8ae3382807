// The function gets exactly what reviewers saw, or does not run.

import assert from "node:assert/strict";
import { test } from "node:test";
import { runInNewContext } from "node:vm";
import { AlreadyDone, Held, InDoubt, Misconfigured, NotDone, Unencodable } from "quorum-gate-sdk";
import { z } from "zod";
import { deferred, never, newAgent, startGate, thrown } from "./support/gate.js";

const dev = await startGate();
const ALLOW = { resource: "allow.notes" };
const HOLD = { resource: "hold.notes" };
const echo = (args) => args;

const cycle = {};
cycle.self = cycle;
const UNENCODABLE = [
  [NaN, "arguments.value is NaN"],
  [-Infinity, "is -Infinity"],
  [2 ** 53, "too large to be exact"],
  [1n, "is a bigint"],
  [[1, undefined], "arguments.value[1] is undefined"],
  [new Array(1), "is undefined"],
  [new Map([[1, 2]]), "is an instance of Map"],
  [Buffer.from("a"), "is an instance of Buffer"],
  [new (class Invoice {})(), "is an instance of Invoice"],
  [Object.create({ inherited: 1 }), "is an instance of"],
  [{ amount: 900, toJSON: () => ({ amount: 9 }) }, "value.toJSON is a function"],
  [{ [Symbol("hidden")]: 1 }, "has a symbol"],
  [new Date(NaN), "is an invalid date"],
  ["\ud800", "is not valid Unicode"],
  [{ "\ud800": 1 }, "is not valid Unicode"],
  [cycle, "contains itself"],
];

test("what JSON cannot show is refused before anything is sent", async () => {
  const { gate, intents } = await newAgent(dev);
  for (const [value, expected] of UNENCODABLE) {
    const { message } = await thrown(Unencodable, gate.run(ALLOW, { value }, never));
    assert.ok(message.includes(expected), message);
  }
  for (const args of [undefined, "text", [1]]) {
    await thrown(Unencodable, gate.run(ALLOW, args, never));
  }
  await thrown(Unencodable, gate.run(ALLOW, { text: "x".repeat(2 ** 24) }, never));
  assert.deepEqual(await intents(), []);
});

test("a copy has only what the payload shows", async () => {
  const { gate } = await newAgent(dev);
  let reads = 0;
  const args = {
    at: new Date(0),
    zero: -0,
    missing: undefined,
    foreign: runInNewContext("({ list: [1] })"),
    tricky: JSON.parse('{"__proto__": {"admin": true}}'),
    get changing() {
      return ++reads;
    },
  };
  Object.defineProperty(args, "hidden", { value: 1 });
  const { value, intentId } = await gate.run({ ...ALLOW, copyArguments: true }, args, echo);
  const shown = { zero: 0, foreign: { list: [1] }, tricky: args.tricky, changing: 1 };
  assert.deepEqual(value, { ...shown, at: new Date(0) });
  assert.deepEqual([value.hidden, value.tricky.admin], [undefined, undefined]);
  assert.deepEqual((await gate.intent(intentId)).payload, {
    ...shown,
    at: "1970-01-01T00:00:00.000Z",
  });
});

test("what the caller changes while the call is held is not written", async () => {
  const { gate, entered } = await newAgent(dev);
  const args = { records: [{ id: 1 }], at: new Date(0) };
  const call = gate.run(HOLD, args, echo);
  args.records.push({ id: 2 });
  const [id] = await entered("held");
  args.records[0].id = 3;
  args.at.setTime(1);
  await dev.reviewer.approve(id);
  assert.deepEqual((await call).value, { records: [{ id: 1 }], at: new Date(0) });
});

test("a function that changes its arguments is still recognised in a retry", async () => {
  const { gate } = await newAgent(dev);
  const args = { invoice: { sent: false } };
  const send = ({ invoice }) => {
    invoice.sent = true;
    throw new Error("lost");
  };
  const first = await thrown(InDoubt, gate.run(ALLOW, args, send));
  assert.equal((await thrown(InDoubt, gate.run(ALLOW, args, never))).intentId, first.intentId);
});

test("a call whose scope changes while it is held does not run", async () => {
  const { gate, entered } = await newAgent(dev);
  let region = "europe";
  const call = thrown(NotDone, gate.run({ ...HOLD, scope: () => region }, {}, never));
  const [id] = await entered("held");
  assert.doesNotMatch(JSON.stringify((await gate.intent(id)).raw), /europe/);
  region = "asia";
  await dev.reviewer.approve(id);
  assert.match((await call).message, /scope has changed/);
});

const schema = z.object({ n: z.number().max(10), note: z.string().trim().optional() });
const REVISIONS = [
  // The options, the arguments, the revised payload, and what the function gets if it runs.
  [{}, { list: [{ a: 1 }, { b: "x" }] }, { list: [{ b: "y" }] }, { list: [{ b: "y" }] }],
  [{}, { at: new Date(0) }, { at: new Date(5).toISOString() }, { at: new Date(5) }],
  [{ context: ["reason"] }, { n: 1, reason: "why" }, { n: 2 }, { n: 2, reason: "why" }],
  [{ schema }, { n: 1 }, { n: 2, note: "new" }, { n: 2, note: "new" }],
  [{}, { at: new Date(0) }, { at: "tomorrow" }],
  [{}, { list: [{ a: 1 }] }, { list: [{ a: 1 }, { a: null }] }],
  [{}, { list: [] }, { list: [1] }],
  [{ schema }, { n: 1 }, { n: 11 }],
  [{ schema }, { n: 1 }, { n: 1, stripped: true }],
  [{ schema }, { n: 1 }, { n: 1, note: " trimmed " }],
];

for (const [options, args, payload, expected] of REVISIONS) {
  test(`the revision ${JSON.stringify(payload)} ${expected ? "runs" : "does not run"}`, async () => {
    const { gate } = await newAgent(dev);
    const call = { ...HOLD, ...options, key: "k" };
    const { id, approvalDigest } = await dev.reviewer.revise(
      (await gate.check(call, args)).id,
      payload,
    );
    await dev.reviewer.approve(id, { digest: approvalDigest });
    if (!expected) return void (await thrown(NotDone, gate.run(call, args, never)));
    const { value, revised } = await gate.run(call, args, echo);
    assert.deepEqual([value, revised], [expected, payload]);
  });
}

test("a revised integer that JavaScript would round does not run", async () => {
  const { gate } = await newAgent(dev);
  const { id } = await gate.check({ ...HOLD, key: "k" }, { n: 1 });
  await fetch(`${dev.endpoints[0]}/v1/intents/${id}/revise`, {
    method: "POST",
    headers: { authorization: `Bearer ${dev.keys.reviewer}`, "content-type": "application/json" },
    body: '{"payload": {"n": 9007199254740993}}',
  });
  await dev.reviewer.approve(id, { digest: (await gate.intent(id)).approvalDigest });
  await thrown(NotDone, gate.run({ ...HOLD, key: "k" }, { n: 1 }, never));
});

test("a result that cannot be kept still ends the call", async () => {
  const { gate } = await newAgent(dev);
  for (const [n, result] of [new Map(), new Date(0), "x".repeat(2 ** 20), "\0", cycle].entries()) {
    const call = { ...ALLOW, key: `k${n}` };
    assert.equal((await gate.run(call, {}, () => result)).value, result);
    const { intentId } = await thrown(AlreadyDone, gate.run(call, {}, never));
    assert.equal((await gate.intent(intentId)).phase, "succeeded");
  }
});

test("a guard refuses what it cannot keep safe", async () => {
  const { gate } = await newAgent(dev);
  for (const [options, perform, expected] of [
    [ALLOW, () => 1, /no name/],
    [ALLOW, function* lazy() {}, /generator/],
    [{}, echo, /name a resource/],
    [{ ...ALLOW, hold: "raise" }, echo, /hold/],
    [{ ...ALLOW, leaseMs: 30 }, echo, /leaseMs/],
    [{ ...ALLOW, notDone: ["Error"] }, echo, /error classes/],
    [{ ...ALLOW, schema: {} }, echo, /Standard Schema/],
  ]) {
    assert.throws(() => gate.guard(options, perform), { name: "Misconfigured", message: expected });
  }
  for (const key of ["", () => 7, ({ order }) => order.id]) {
    await thrown(Misconfigured, gate.run({ ...ALLOW, key }, {}, never));
  }
});

test("a guard can be asked without running, and takes options for one call", async () => {
  const { gate, intents } = await newAgent(dev);
  const write = gate.guard({ ...HOLD, key: ({ n }) => `note-${n}` }, echo);
  assert.equal((await write.simulate({ n: 1 })).outcome, "hold");
  assert.deepEqual(await intents(), []);
  const { id } = await write.check({ n: 1 });
  const held = await thrown(Held, write.run({ n: 1 }, { hold: "throw", key: undefined }));
  assert.equal(held.intentId, id);
  await dev.reviewer.approve(id);
  // `map` passes an index and the array too, as a framework passes its own options.
  assert.deepEqual(await Promise.all([{ n: 1 }].map(write)), [{ n: 1 }]);
});

for (const copyArguments of [undefined, true]) {
  test(`a function's changes reach the caller, and a repeat is a replay (copies: ${copyArguments})`, async () => {
    const { gate } = await newAgent(dev);
    const line = { n: 2 };
    const invoice = { draft: true, at: new Date(0), lines: [line, { n: 1 }] };
    const send = gate.guard(
      { ...ALLOW, key: "k", action: "send", copyArguments },
      ({ invoice }) => {
        delete invoice.draft;
        invoice.at.setTime(5);
        invoice.lines.reverse()[1].sent = true;
      },
    );
    await send({ invoice });
    assert.deepEqual(invoice, { at: new Date(5), lines: [{ n: 1 }, { n: 2, sent: true }] });
    assert.equal(invoice.lines[1], line);
    assert.equal((await send.run({ invoice })).isReplay, true);
    invoice.lines.pop();
    await assert.rejects(send({ invoice }), { name: "KeyReused" });
  });
}

test("the changes of overlapping calls all reach the caller", async () => {
  const [{ gate }, sent] = [await newAgent(dev), []];
  const send = (to) => gate.run(ALLOW, { to, sent }, (args) => args.sent.push(args.to));
  await Promise.all(["a", "b", "c"].map(send));
  assert.deepEqual(sent.sort(), ["a", "b", "c"]);
});

async function resultOf(gate, intentId) {
  return (await gate.execution((await gate.intent(intentId)).raw.execution_id)).result;
}

/** Runs a call to its end, and approves it first if it is held. */
async function runApproved(gate, options, args, perform) {
  if (options.resource === HOLD.resource) {
    await dev.reviewer.approve((await gate.check(options, args)).id);
  }
  return gate.run(options, args, perform);
}

test("a function gets copies only if people approved or it asks for them", async () => {
  for (const [options, isOwn] of [
    [ALLOW, true],
    [{ ...ALLOW, copyArguments: true }, false],
    [HOLD, false],
    [{ ...HOLD, copyArguments: false }, true],
  ]) {
    const [{ gate }, tickets] = [await newAgent(dev), [{ status: "open" }]];
    const close = ({ ticket }) => {
      ticket.status = "closed";
      return tickets[0].status;
    };
    const { value, intentId } = await runApproved(gate, options, { ticket: tickets[0] }, close);
    assert.deepEqual([value, tickets[0].status], [isOwn ? "closed" : "open", "closed"]);
    assert.equal("arguments_changed" in (await resultOf(gate, intentId)), isOwn);
  }
});

test("only the argument that the caller has changed is copied", async () => {
  const [{ gate }, ticket, tags] = [await newAgent(dev), { id: 1 }, ["a"]];
  const call = gate.run(ALLOW, { ticket, tags }, echo);
  tags.push("b");
  const { value } = await call;
  assert.equal(value.ticket, ticket);
  assert.deepEqual(value.tags, ["a"]);
});

test("a change during the write is kept from an approved call, or else recorded", async () => {
  for (const options of [HOLD, ALLOW]) {
    const [{ gate }, to] = [await newAgent(dev), ["ines"]];
    // It is not declared async.
    const send = (args) => Promise.resolve().then(() => to.push("omar") && args.to.length);
    const call = { ...options, key: "k" };
    const { intentId } = await runApproved(gate, call, { to }, send);
    const expected = options === HOLD ? { value: 1 } : { value: 2, arguments_changed: true };
    assert.deepEqual(await resultOf(gate, intentId), expected);
    assert.equal((await gate.run(call, { to: ["ines"] }, never)).value, expected.value);
  }
});

test("changes to a copy that conflict with the caller's leave the call in doubt", async () => {
  for (const [byFunction, byCaller, expected] of [
    [(a) => (a.balance -= 10), (a) => (a.balance -= 20)],
    [(a) => (a.balance -= 10), (a) => (a.balance -= 10)],
    [(a) => a.log.pop(), (a) => a.log.unshift("b")],
    [(a) => a.at.setTime(1), (a) => a.at.setTime(2)],
    [(a) => (a.seen = true), (a) => (a.seen = true), { seen: true }],
    [(a) => (a.seen = true), (a) => (a.balance = 5), { seen: true, balance: 5 }],
    [(a) => a.log.push("c"), (a) => a.log.push("b"), { log: ["a", "b", "c"] }],
  ]) {
    const fresh = () => ({ balance: 100, log: ["a"], at: new Date(0) });
    const [{ gate }, account, callers] = [await newAgent(dev), fresh(), fresh()];
    byCaller(callers);
    const call = runApproved(gate, HOLD, { account }, async (args) => {
      byFunction(args.account);
      byCaller(account);
    });
    const { intentId } = await (expected ? call : thrown(InDoubt, call));
    assert.equal((await gate.intent(intentId)).phase, expected ? "succeeded" : "in_doubt");
    assert.deepEqual(account, { ...callers, ...expected });
  }
});

test("a field that the caller changed during the hold is overwritten, with a warning", async () => {
  const [{ gate, warnings, entered }, ticket] = [await newAgent(dev), { status: "open" }];
  const call = gate.run(HOLD, { ticket }, (args) => (args.ticket.status = "closed"));
  const [id] = await entered("held");
  ticket.status = "waiting";
  await dev.reviewer.approve(id);
  await call;
  assert.deepEqual(await resultOf(gate, id), { value: "closed", arguments_changed: true });
  assert.equal(ticket.status, "closed");
  assert.match(warnings.join(), /overwrites that change/);
});

test("an allowed call that overwrites a newer value is recorded, with a warning", async () => {
  const [{ gate, warnings }, account] = [await newAgent(dev), { balance: 100 }];
  const call = gate.run(ALLOW, { account }, (args) => (args.account.balance -= 10));
  account.balance -= 20;
  const result = await resultOf(gate, (await call).intentId);
  assert.deepEqual(result, { value: 90, arguments_changed: true });
  assert.match(warnings.join(), /overwrites that change/);
});

test("a key is recognised after each failure that changed the arguments", async () => {
  const [{ gate }, job] = [await newAgent(dev), { attempts: 0 }];
  const work = gate.guard({ ...ALLOW, key: "k", action: "work", atomic: true }, (args) => {
    if (++args.job.attempts < 3) throw new RangeError("busy");
    return job.attempts;
  });
  for (let n = 0; n < 2; n++) await thrown(RangeError, work({ job }));
  assert.deepEqual([await work({ job }), await work({ job }), job.attempts], [3, 3, 3]);
});

test("a key is recognised while its function is changing the arguments", async () => {
  const [{ gate }, invoice, started, release] = [await newAgent(dev), {}, deferred(), deferred()];
  const call = { ...ALLOW, key: "k" };
  const first = gate.run(call, { invoice }, (args) => {
    started.resolve((args.invoice.sending = true));
    return release.promise;
  });
  await started.promise;
  await thrown(InDoubt, gate.run({ ...call, timeoutMs: 0 }, { invoice }, never));
  release.resolve();
  await first;
});
