// The adapter for the OpenAI Agents SDK, with the real package and a scripted model.

import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { test } from "node:test";
import { setImmediate } from "node:timers/promises";
import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import { Agent, run, RunState, setTracingDisabled, tool, Usage } from "@openai/agents";
import {
  guardedTool,
  intentIdOf,
  waitForDecisions,
  withdrawHeld,
} from "quorum-gate-sdk/openai-agents";
import { z } from "zod";
import { never, newAgent, startGate } from "../support/gate.js";
import { ARGS, schema, testAdapter } from "./shared.js";

// The framework would send its traces to OpenAI.
setTracingDisabled(true);
const dev = await startGate();
const DEFINITION = { name: "write", description: "Writes.", parameters: schema };

function scripted(calls, newId = randomUUID) {
  return {
    async getResponse({ input }) {
      const results = [input].flat().filter(({ type }) => type === "function_call_result");
      const text = results.map(({ output }) => output.text).join("\n");
      const output = text
        ? [
            {
              type: "message",
              role: "assistant",
              status: "completed",
              content: [{ type: "output_text", text }],
            },
          ]
        : calls.map((args) => ({
            type: "function_call",
            callId: newId(),
            name: "write",
            arguments: JSON.stringify(args),
          }));
      return { usage: new Usage(), output };
    },
  };
}

function agentWith(gate, options, definition, calls = [ARGS]) {
  const write = guardedTool(
    gate,
    { conversation: "c1", ...options },
    { ...DEFINITION, ...definition },
  );
  return new Agent({ name: "writer", model: scripted(calls), tools: [write] });
}

testAdapter(dev, (gate, options, execute, _store, parameters = schema) => {
  const agent = (calls) =>
    agentWith(
      gate,
      { ...options, conversation: ({ chat }) => chat },
      { execute, parameters },
      calls,
    );
  function ended(result) {
    if (result.interruptions.length === 0) return { told: result.finalOutput };
    const held = result.interruptions.map((interruption) => intentIdOf(result, interruption));
    return { held, stored: result.state.toString() };
  }
  return {
    start: async (chat, calls, signal) =>
      ended(await run(agent(calls), "Write.", { context: { chat }, signal })),
    async resume({ stored }) {
      const resumed = agent([]);
      const state = await RunState.fromString(resumed, stored);
      for (const interruption of state.getInterruptions()) state.approve(interruption);
      return ended(await run(resumed, state));
    },
  };
});

test("waitForDecisions resumes a call whose schema has defaults", async () => {
  const { gate, intents } = await newAgent(dev);
  const parameters = schema.extend({ notify: z.boolean().default(true) });
  const agent = agentWith(
    gate,
    { resource: "hold.notes" },
    { parameters, execute: ({ notify }) => `${notify}` },
  );
  const paused = await run(agent, "Write.");
  const waking = waitForDecisions(gate, paused);
  await dev.reviewer.approve((await intents())[0].id);
  assert.equal(await waking, true);
  const result = await run(agent, paused.state);
  assert.deepEqual(
    [result.finalOutput, await waitForDecisions(gate, result), (await intents()).length],
    ["true", false, 1],
  );
});

test("a generated default survives a resume with Zod or another Standard Schema", async () => {
  const zod = schema.extend({ id: z.string().default(() => randomUUID()) }).describe("A note.");
  for (const parameters of [zod, { "~standard": zod["~standard"] }]) {
    const { gate, intents } = await newAgent(dev);
    const definition = { parameters, execute: ({ id }) => id };
    const agent = () => agentWith(gate, { resource: "hold.notes" }, definition);
    assert.equal(agent().tools[0].parameters.description, "A note.");
    const paused = await run(agent(), "Write.");
    const { payload } = await dev.reviewer.approve((await intents())[0].id);
    const resumed = agent();
    const state = await RunState.fromString(resumed, paused.state.toString());
    state.approve(state.getInterruptions()[0]);
    assert.equal((await run(resumed, state)).finalOutput, payload.id);
  }
});

test("a generated default survives a garbage collection before the call is held", async () => {
  setFlagsFromString("--expose-gc");
  const { gate, intents } = await newAgent(dev);
  const definition = {
    parameters: schema.extend({ id: z.string().default(() => randomUUID()) }),
    async needsApproval() {
      // A weak reference keeps its target until the current job ends.
      await setImmediate();
      runInNewContext("gc()");
      return false;
    },
    execute: ({ id }) => id,
  };
  const agent = () => agentWith(gate, { resource: "hold.notes" }, definition);
  const paused = await run(agent(), "Write.");
  const { payload } = await dev.reviewer.approve((await intents())[0].id);
  const resumed = agent();
  const state = await RunState.fromString(resumed, paused.state.toString());
  state.approve(state.getInterruptions()[0]);
  assert.equal((await run(resumed, state)).finalOutput, payload.id);
});

test("a conversation function that returns undefined stops the run", async () => {
  const options = { resource: "allow.notes", conversation: () => undefined };
  const agent = agentWith(dev.agent, options, { execute: never });
  await assert.rejects(run(agent, "Write."), /conversation must be an id/);
});

test("a tool's own needsApproval stays in force", async () => {
  const { gate, intents } = await newAgent(dev);
  const agent = agentWith(
    gate,
    { resource: "allow.notes" },
    { needsApproval: true, execute: never },
  );
  const result = await run(agent, "Write.");
  assert.deepEqual(
    [result.interruptions.length, await waitForDecisions(gate, result), await intents()],
    [1, false, []],
  );
});

test("a finished tool, or one with an output schema, is refused", () => {
  const definition = { ...DEFINITION, execute: never };
  for (const refused of [tool(definition), { ...definition, outputSchema: schema }]) {
    const options = { resource: "allow.notes", conversation: "c1" };
    assert.throws(() => guardedTool(dev.agent, options, refused), { name: "Misconfigured" });
  }
});

test("each run that reuses a call id writes once, however often it is resumed", async () => {
  let writes = 0;
  const agent = agentWith(
    (await newAgent(dev)).gate,
    { resource: "hold.notes" },
    { execute: () => ++writes },
  );
  agent.model = scripted([ARGS], () => "call_0");
  for (const expected of [1, 2]) {
    const paused = await run(agent, "Write.");
    await dev.reviewer.approve(intentIdOf(paused, paused.interruptions[0]), { repeat: true });
    for (let resumes = 0; resumes < 2; resumes++) {
      const state = await RunState.fromString(agent, paused.state.toString());
      state.approve(state.getInterruptions()[0]);
      assert.equal((await run(agent, state)).finalOutput, `${expected}`);
    }
  }
});

test("a rejected call is withdrawn when its run continues", async () => {
  const { gate, intents } = await newAgent(dev);
  const agent = agentWith(gate, { resource: "hold.notes" }, { execute: never });
  const state = await RunState.fromString(agent, (await run(agent, "Write.")).state.toString());
  state.reject(state.getInterruptions()[0]);
  await run(agent, state);
  assert.equal((await intents())[0].phase, "cancelled");
});

test("before a follow-up, an approved call writes and a held one is withdrawn", async () => {
  const { gate, intents } = await newAgent(dev);
  const calls = [ARGS, { ...ARGS, amount: 1 }];
  const agent = agentWith(gate, { resource: "hold.notes" }, { execute: () => "done" }, calls);
  const state = await RunState.fromString(agent, (await run(agent, "Write.")).state.toString());
  await dev.reviewer.approve((await intents())[0].id);
  if (await withdrawHeld(gate, state)) await run(agent, state);
  assert.deepEqual(
    (await intents()).map(({ phase }) => phase),
    ["succeeded", "cancelled"],
  );
});

test("a call that the user has rejected is not woken by a reviewer's approval", async () => {
  for (const wake of [waitForDecisions, (gate, { state }) => withdrawHeld(gate, state)]) {
    const { gate, intents } = await newAgent(dev);
    const agent = agentWith(gate, { resource: "hold.notes" }, { execute: () => "done" });
    const paused = await run(agent, "Write.");
    paused.state.reject(paused.interruptions[0]);
    await dev.reviewer.approve((await intents())[0].id, { repeat: true });
    assert.equal(await wake(gate, paused), true);
    await run(agent, paused.state);
    assert.equal((await intents())[0].phase, "cancelled");
  }
});
