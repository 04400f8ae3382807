// Which later writes of a LangGraph node that pauses stop the replay of an earlier one.

import assert from "node:assert/strict";
import { test } from "node:test";
import { tool } from "@langchain/core/tools";
import {
  Command,
  interrupt,
  MemorySaver,
  MessagesAnnotation,
  START,
  StateGraph,
} from "@langchain/langgraph";
import { Held } from "quorum-gate-sdk";
import { guardTool } from "quorum-gate-sdk/langgraph";
import { z } from "zod";
import { newAgent, startGate } from "../support/gate.js";

const dev = await startGate();
const THREAD = { configurable: { thread_id: "t1" } };
const HELD = "hold.cards";

/** A node that reserves a seat, and then runs `rest`. */
async function booking(rest) {
  const [{ client }, writes] = [await newAgent(dev), []];
  const write = (step, action = step, options = {}) =>
    client().run({ resource: "allow.seats", action, ...options }, { step }, () =>
      writes.push(step),
    );
  const pay = (step) => write(step, "pay", { resource: HELD, hold: "throw" });
  const isPaid = (step) =>
    pay(step).then(
      () => true,
      (error) => (error instanceof Held ? false : Promise.reject(error)),
    );
  async function approveAll() {
    for await (const { id, phase } of client().intents({ run: "t1" })) {
      if (phase === "held") await dev.reviewer.approve(id);
    }
  }
  async function book() {
    await write("reserve", "book", seats.options);
    await rest(seats);
  }
  const graph = new StateGraph(MessagesAnnotation)
    .addNode("book", book)
    .addEdge(START, "book")
    .compile({ checkpointer: new MemorySaver() });
  /** Approves and resumes at each pause, and returns the writes. */
  async function finish() {
    assert.ok((await graph.invoke({ messages: [] }, THREAD)).__interrupt__);
    for (let resumes = 0; resumes < 4; resumes++) {
      await approveAll();
      const state = await graph.invoke(new Command({ resume: "yes" }), THREAD);
      if (!state.__interrupt__) return writes;
    }
    assert.fail("the node does not finish");
  }
  const seats = { client, graph, writes, write, pay, isPaid, approveAll, finish, options: {} };
  return seats;
}

async function releaseIfHeld({ isPaid, write }) {
  if (await isPaid("pay")) return;
  await write("release");
  interrupt("Approved?");
}

test("a call is not replayed after a cleanup in the second pause", async () => {
  const seats = await booking(async (seats) => {
    interrupt("Go on?");
    await releaseIfHeld(seats);
  });
  await assert.rejects(seats.finish(), /may have reversed/);
  assert.deepEqual(seats.writes, ["reserve", "release"]);
});

for (const [options, added] of [
  [{ replay: true }, ["pay"]],
  [{ key: "new" }, ["reserve", "pay"]],
]) {
  test(`the advice ${Object.keys(options)} finishes a paused node`, async () => {
    const seats = await booking(releaseIfHeld);
    await assert.rejects(seats.finish(), /replay: true.*a key/);
    assert.deepEqual(seats.writes, ["reserve", "release"]);
    seats.options = options;
    assert.equal((await seats.graph.invoke(null, THREAD)).__interrupt__, undefined);
    assert.deepEqual(seats.writes, ["reserve", "release", ...added]);
  });
}

async function severalWrites({ write }) {
  await write("more", "book");
  await write("release");
  interrupt("Go on?");
}

async function holdsInTurn({ isPaid, write }) {
  for (const step of ["first", "second"]) {
    while (!(await isPaid(step))) interrupt("Approved?");
    await write("confirm");
  }
}

async function repeatAfterPause({ isPaid, pay, write, approveAll }) {
  interrupt("Go on?");
  if (!(await isPaid("first"))) {
    await approveAll();
    await pay("first");
  }
  await write("confirm");
  if (!(await isPaid("second"))) interrupt("Approved?");
}

async function loopPastHolds({ isPaid, write }) {
  await isPaid("first");
  await write("small", "pay");
  await write("more", "book");
  await isPaid("second");
  await write("last", "book");
  interrupt("Approved?");
}

/** The tools write in this order, as parallel calls of a model may. */
async function pauseOfAdapter({ client, writes }) {
  const invoke = (name, resource) => {
    const fields = { name, description: "Writes.", schema: z.object({}) };
    const unguarded = tool(() => String(writes.push(name)), fields);
    return guardTool(client(), unguarded, resource).invoke({});
  };
  try {
    await invoke("charge", HELD);
  } finally {
    await invoke("note", "allow.seats");
  }
}

for (const [rest, steps] of [
  [severalWrites, "more release"],
  [holdsInTurn, "first confirm second confirm"],
  [repeatAfterPause, "first confirm second"],
  [loopPastHolds, "small more last first second"],
  [pauseOfAdapter, "note charge"],
]) {
  test(`an ordinary pause replays and finishes: ${rest.name}`, async () => {
    const seats = await booking(rest);
    assert.deepEqual(await seats.finish(), ["reserve", ...steps.split(" ")]);
  });
}
