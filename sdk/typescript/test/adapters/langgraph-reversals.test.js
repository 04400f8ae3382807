// Which later writes of an unfinished LangGraph node stop the replay of an earlier one.

import assert from "node:assert/strict";
import { test } from "node:test";
import { MemorySaver, MessagesAnnotation, START, StateGraph } from "@langchain/langgraph";
import { deferred, newAgent, startGate } from "../support/gate.js";

const dev = await startGate();
const THREAD = { configurable: { thread_id: "t1" }, durability: "sync" };

/** Runs a node that reserves a seat and then takes these steps, until it fails or hangs. */
async function firstAttempt(steps) {
  const [{ client }, writes, hangs] = [await newAgent(dev), [], deferred()];
  const seats = { writes, steps, options: {} };
  const write = (step, options) =>
    client().run({ resource: "allow.seats", action: "book", ...options }, { step }, () =>
      writes.push(step),
    );
  const held = () => write("held", { resource: "hold.cards", hold: "throw" });
  const take = {
    more: () => write("more"),
    release: () => write("release", { action: "release" }),
    held,
    caught: () => held().catch(() => undefined),
    fail: () => Promise.reject(new Error("the bank is down")),
    // Like a killed process, it leaves no error in the checkpoint.
    crash: () => new Promise(() => hangs.resolve()),
  };
  async function book() {
    await write("reserve", seats.options);
    for (const step of seats.steps) await take[step]();
  }
  const graph = new StateGraph(MessagesAnnotation)
    .addNode("book", book)
    .addEdge(START, "book")
    .compile({ checkpointer: new MemorySaver() });
  const ended = graph.invoke({ messages: [] }, THREAD).catch((error) => (seats.error = error));
  await Promise.race([ended, hangs.promise]);
  return Object.assign(seats, { resume: () => graph.invoke(null, THREAD) });
}

for (const [steps, isRefused] of [
  ["release fail", true],
  ["caught more fail", true],
  ["caught more crash", true],
  ["more fail", false],
  ["more crash", false],
  ["more caught fail", false],
  ["release held", false],
  ["release crash", false],
]) {
  test(`after "${steps}", the first call is ${isRefused ? "refused" : "replayed"}`, async () => {
    const seats = await firstAttempt(steps.split(" "));
    seats.steps = [];
    await (isRefused ? assert.rejects(seats.resume(), /may have reversed/) : seats.resume());
    assert.equal(seats.writes.length, 2);
  });
}

test("a node with three writes makes each once after its approval", async () => {
  const seats = await firstAttempt(["more", "held"]);
  await dev.reviewer.approve(seats.error.intentId);
  await seats.resume();
  assert.deepEqual(seats.writes, ["reserve", "more", "held"]);
});

for (const [options, added] of [
  [{ replay: true }, []],
  [{ key: "new" }, ["reserve"]],
]) {
  test(`the advice ${Object.keys(options)} finishes the node`, async () => {
    const seats = await firstAttempt(["release", "fail"]);
    await assert.rejects(seats.resume(), /replay: true.*a key/);
    await Object.assign(seats, { options, steps: ["release"] }).resume();
    assert.deepEqual(seats.writes, ["reserve", "release", ...added]);
  });
}
