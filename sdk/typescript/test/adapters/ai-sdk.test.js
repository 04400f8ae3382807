// The adapter for the Vercel AI SDK, with the real package and a scripted model.

import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { generateText, isStepCount, simulateReadableStream, streamText, tool } from "ai";
import { MockLanguageModelV4 } from "ai/test";
import { guardTools, waitForDecisions } from "quorum-gate-sdk/ai-sdk";
import { z } from "zod";
import { never, newAgent, ROOT, rotateKey, startGate } from "../support/gate.js";
import { serve } from "../support/server.js";
import { ARGS, schema, testAdapter } from "./shared.js";

const dev = await startGate();
const usage = { inputTokens: { total: 0 }, outputTokens: { total: 0 } };
const USER = { role: "user", content: "Write." };

function scripted(calls, newId = () => randomUUID()) {
  function answer({ prompt }) {
    const last = prompt.at(-1);
    const results =
      last.role === "tool" ? last.content.filter(({ type }) => type === "tool-result") : [];
    const text = results
      .map(({ output: { value } }) => (typeof value === "string" ? value : JSON.stringify(value)))
      .join("\n");
    const content = text
      ? [{ type: "text", text }]
      : calls.map((args) => ({
          type: "tool-call",
          toolCallId: newId(),
          toolName: "write",
          input: JSON.stringify(args),
        }));
    return {
      content,
      finishReason: { unified: text ? "stop" : "tool-calls" },
      usage,
      warnings: [],
    };
  }
  return new MockLanguageModelV4({
    doGenerate: async (request) => answer(request),
    doStream: async (request) => {
      const { content, finishReason } = answer(request);
      const calls = content.filter(({ type }) => type === "tool-call");
      return {
        stream: simulateReadableStream({
          chunks: [...calls, { type: "finish", finishReason, usage }],
        }),
      };
    },
  });
}

function settings(gate, target, definition, conversation = "c1") {
  const tools = { write: tool({ inputSchema: schema, ...definition }) };
  return {
    ...guardTools(gate, tools, { resources: { write: target }, conversation }),
    stopWhen: isStepCount(3),
  };
}

testAdapter(dev, (gate, options, execute, _store, inputSchema = schema) => {
  async function generate(conversation, calls, messages, abortSignal) {
    const guarded = settings(gate, options, { execute, inputSchema }, conversation);
    const result = await generateText({
      ...guarded,
      model: scripted(calls),
      messages,
      abortSignal,
    });
    const requests = result.content.filter(({ type }) => type === "tool-approval-request");
    if (requests.length === 0) return { told: result.text };
    const content = requests.map(({ approvalId }) => ({
      type: "tool-approval-response",
      approvalId,
      approved: true,
    }));
    const stored = JSON.stringify([
      ...messages,
      ...result.responseMessages,
      { role: "tool", content },
    ]);
    return { held: requests.map(({ reason }) => reason), conversation, stored };
  }
  return {
    start: (conversation, calls, signal) => generate(conversation, calls, [USER], signal),
    resume: ({ conversation, stored }) => generate(conversation, [], JSON.parse(stored)),
  };
});

test("a stream pauses, and waitForDecisions resumes it", async () => {
  const { gate } = await newAgent(dev);
  const guarded = {
    ...settings(gate, "hold.notes", { execute: () => "done" }),
    model: scripted([ARGS]),
  };
  const paused = streamText({ ...guarded, messages: [USER] });
  const waking = waitForDecisions(gate, await paused.content);
  await dev.reviewer.approve((await paused.content).at(-1).reason);
  const messages = [USER, ...(await paused.responseMessages), await waking];
  const { text, content } = await generateText({ ...guarded, messages });
  assert.deepEqual([text, await waitForDecisions(gate, content)], ["done", undefined]);
});

test("a call id that a provider reuses in a later turn is a new write", async () => {
  let writes = 0;
  const guarded = settings((await newAgent(dev)).gate, "allow.notes", { execute: () => ++writes });
  const model = scripted([ARGS], () => "call_0");
  const { responseMessages } = await generateText({ ...guarded, model, messages: [USER] });
  await generateText({ ...guarded, model, messages: [USER, ...responseMessages, USER] });
  assert.equal(writes, 2);
});

test("a streaming tool runs to its end under the claim, and keeps its toModelOutput", async () => {
  const { gate, intents } = await newAgent(dev);
  const guarded = settings(gate, "allow.notes", {
    async *execute() {
      yield { phase: "starting" };
      yield { phase: (await intents())[0].phase };
    },
    toModelOutput: ({ output }) => ({ type: "text", value: output.phase.toUpperCase() }),
  });
  const told = async (args) =>
    (await generateText({ ...guarded, model: scripted([args]), messages: [USER] })).text;
  assert.equal(await told(ARGS), "CLAIMED");
  assert.match(await told({ ...ARGS, text: "forbidden" }), /Blocked by policy/);
});

test("a tool's own needsApproval stays in force", async () => {
  const { gate, intents } = await newAgent(dev);
  const guarded = settings(gate, "allow.notes", { needsApproval: true, execute: never });
  const { content } = await generateText({ ...guarded, model: scripted([ARGS]), messages: [USER] });
  assert.equal(content.at(-1).type, "tool-approval-request");
  assert.deepEqual([await waitForDecisions(gate, content), await intents()], [undefined, []]);
});

test("a misspelled tool, an unknown option or a missing conversation is refused", () => {
  const tools = { write: tool({ inputSchema: schema, execute: never }) };
  for (const options of [
    { resources: { wirte: "a" }, conversation: "c1" },
    { resources: { write: "a" } },
    { resources: { write: "a" }, conversation: "c1", dryRun: true },
  ]) {
    assert.throws(() => guardTools(dev.agent, tools, options), { name: "Misconfigured" });
  }
});

test("a conversation function that returns undefined stops the run", async () => {
  const guarded = settings(dev.agent, "allow.notes", { execute: never }, () => undefined);
  const running = generateText({ ...guarded, model: scripted([ARGS]), messages: [USER] });
  await assert.rejects(running, /conversation must be an id/);
});

test("the calls that every integration is compared on get the expected decisions", async () => {
  const shop = await startGate({ policies: new URL("tests/agents/policies/", ROOT) });
  const { gate, intents } = await newAgent(shop);
  const TOLD = {
    approved: /^done$/,
    pending_approval: /Held for/,
    blocked: /Blocked by/,
    duplicate_blocked: /Duplicate of/,
  };
  for (const call of JSON.parse(readFileSync(new URL("tests/agents/calls.json", ROOT), "utf8"))) {
    const target = { resource: `mcp.shop.${call.tool}`, hold: "tell" };
    const guarded = settings(gate, target, {
      inputSchema: z.looseObject({}),
      execute: () => "done",
    });
    const { text } = await generateText({
      ...guarded,
      model: scripted([call.arguments]),
      messages: [USER],
    });
    assert.match(text, TOLD[call.status], JSON.stringify(call));
    if (call.status === "duplicate_blocked") continue;
    assert.deepEqual((await gate.intent((await intents())[0].id)).payload, call.arguments);
  }
});

test("a reused call id is a new write although the history was pruned", async () => {
  let writes = 0;
  const { gate, intents } = await newAgent(dev);
  const guarded = settings(gate, "allow.notes", { execute: () => ++writes });
  const request = { ...guarded, model: scripted([ARGS], () => "call_0"), messages: [USER] };
  await generateText(request);
  await generateText(request);
  assert.deepEqual([writes, (await intents()).length], [2, 2]);
});

test("a denial after approval withdraws the call", async () => {
  const { gate } = await newAgent(dev);
  const guarded = settings(gate, "hold.notes", { execute: never });
  const paused = await generateText({ ...guarded, model: scripted([ARGS]), messages: [USER] });
  const { approvalId, reason } = paused.content.at(-1);
  await dev.reviewer.approve(reason, { repeat: true });
  const content = [{ type: "tool-approval-response", approvalId, approved: false }];
  const messages = [USER, ...paused.responseMessages, { role: "tool", content }];
  await generateText({ ...guarded, model: scripted([]), messages });
  assert.equal((await gate.intent(reason)).phase, "cancelled");
});

test("a denial after the gate's write is logged", async (t) => {
  const { url } = await serve(t, () => ({ body: {} }));
  const yaml = JSON.stringify({ kind: "http", request: { url } });
  await dev.admin.request("PUT", "/v1/destinations/hold.late", { yaml });
  const { gate, warnings } = await newAgent(dev);
  const guarded = settings(gate, "hold.late", { execute: never });
  const paused = await generateText({ ...guarded, model: scripted([ARGS]), messages: [USER] });
  const { approvalId, reason } = paused.content.at(-1);
  await dev.reviewer.approve(reason);
  await gate.wait(reason, { until: "done" });
  const content = [{ type: "tool-approval-response", approvalId, approved: false }];
  const messages = [USER, ...paused.responseMessages, { role: "tool", content }];
  await generateText({ ...guarded, model: scripted([]), messages });
  assert.match(warnings.join(), /already started its write. It is in phase succeeded/);
});

test("a call that is denied, or that the chat has left behind, is withdrawn", async () => {
  for (const approved of [false, true]) {
    const { gate } = await newAgent(dev);
    const guarded = settings(gate, "hold.notes", { execute: never });
    const paused = await generateText({ ...guarded, model: scripted([ARGS]), messages: [USER] });
    const { approvalId, reason } = paused.content.at(-1);
    const content = [{ type: "tool-approval-response", approvalId, approved }];
    const messages = [USER, ...paused.responseMessages, { role: "tool", content }];
    if (approved) messages.push(USER);
    await Promise.allSettled([generateText({ ...guarded, model: scripted([]), messages })]);
    assert.equal((await gate.intent(reason)).phase, "cancelled");
  }
});

test("with a new API key, a paused call is told from an equal call of another chat", async () => {
  const { gate } = await newAgent(dev);
  const generate = (client, chat, messages) => {
    const target = { resource: "hold.notes", scope: chat };
    const guarded = settings(client, target, { execute: () => chat }, chat);
    return generateText({ ...guarded, model: scripted([ARGS]), messages });
  };
  await generate(gate, "c1", [USER]);
  const { content, responseMessages } = await generate(gate, "c2", [USER]);
  await dev.reviewer.approve(content.at(-1).reason, { repeat: true });
  const messages = [USER, ...responseMessages, await waitForDecisions(gate, content)];
  assert.equal((await generate(await rotateKey(dev, gate), "c2", messages)).text, "c2");
});

test("a call without a scope is found behind the equal calls of many chats", async () => {
  const { gate, intents } = await newAgent(dev);
  const generate = (chat, scope) => {
    const guarded = settings(gate, { resource: "hold.notes", scope }, { execute: never }, chat);
    return generateText({ ...guarded, model: scripted([ARGS]), messages: [USER] });
  };
  for (let chat = 1; chat <= 18; chat++) await generate(`c${chat}`);
  await assert.rejects(generate("c18", "eu"), /equal call without a scope is open/);
  assert.equal((await intents()).length, 18);
});

test("a tool states its scope", () => {
  const gate = dev.client("agent", { requireScope: true });
  assert.throws(() => settings(gate, "allow.notes", { execute: never }), /has no scope/);
});
