// A program gives the same results, arguments and writes with an allowing guard as without it.

import assert from "node:assert/strict";
import { test } from "node:test";
import { newAgent, startGate } from "./support/gate.js";

const dev = await startGate();
const PROGRAMS = process.env.QGATE_LONG ? 200 : 20;

class Declined extends Error {}

/** The statements of a function. The records in its arguments are also in the store. */
const STATEMENTS = [
  ({ record }) => (record.status = "closed"),
  ({ record, amount }) => (record.balance -= amount),
  ({ record }) => delete record.note,
  ({ record }) => (record.note = undefined),
  ({ record }) => record.at.setTime(+record.at + 1),
  ({ record, amount }) => record.tags.push(amount),
  ({ record }) => record.tags.reverse(),
  ({ record, other }) => (record.tags = other.tags),
  ({ other, amount }) => (other.balance += amount),
  (args) => (args.amount += 1),
  ({ record, other }, { writes }) => writes.push(record === other),
  ({ record }, { store, writes }) => writes.push(store.indexOf(record)),
  ({ record }, { store }) => store.push(record),
  (_, { store }) => (store[0].status = "touched"),
  (args, { writes }) => writes.push(structuredClone(args)),
  (_, { store, writes }) => writes.push(structuredClone(store)),
];

const ENDINGS = [
  () => undefined,
  ({ record }) => record,
  ({ other }) => other.balance,
  () => {
    throw new Declined();
  },
];

function generate(seed) {
  let state = seed * 7919;
  const below = (limit) => (state = (state * 48271) % 2147483647) % limit;
  const pick = (choices) => choices[below(choices.length)];
  return Array.from({ length: 4 }, () => ({
    statements: Array.from({ length: 1 + below(5) }, () => pick(STATEMENTS)),
    ending: pick(ENDINGS),
    isAsync: pick([false, true]),
    hasKey: pick([false, true]),
    values: [below(3), below(3), below(50)],
  }));
}

/** Runs the calls in turn, retries each failure once, and returns all that can be observed. */
async function observe(program, wrap) {
  const record = (id) => ({ id, balance: 100, note: "new", tags: [id], at: new Date(0) });
  const world = { store: [0, 1, 2].map(record), writes: [], results: [] };
  for (const [n, { statements, ending, isAsync, hasKey, values }] of program.entries()) {
    function atOnce(args) {
      for (const statement of statements) statement(args, world);
      return ending(args);
    }
    async function inSteps(args) {
      for (const statement of statements) await statement(args, world);
      return ending(args);
    }
    const options = { action: `call${n}`, key: hasKey ? "k" : undefined };
    const call = wrap(options, isAsync ? inSteps : atOnce);
    const args = {
      record: world.store[values[0]],
      other: world.store[values[1]],
      amount: values[2],
    };
    const attempt = async () => call(args);
    const result = await attempt().catch(attempt).catch(String);
    world.results.push(structuredClone([result, world.store.indexOf(result), args]));
  }
  return world;
}

test("an allowing guard changes nothing that a program can observe", async () => {
  const { gate } = await newAgent(dev);
  for (let seed = 1; seed <= PROGRAMS; seed++) {
    const common = { resource: "allow.store", scope: `seed ${seed}`, notDone: [Declined] };
    const program = generate(seed);
    assert.deepEqual(
      await observe(program, (options, perform) => gate.guard({ ...common, ...options }, perform)),
      await observe(program, (_, perform) => perform),
      `seed ${seed}`,
    );
  }
});
