// The chat route of the manual. Each request is answered by a process that then ends.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { ending, newAgent, node, ROOT, rotateKey, startGate } from "../support/gate.js";

const dev = await startGate();
const manual = readFileSync(new URL("docs/guides/agents/typescript.md", ROOT), "utf8");
const [, ROUTE] = /```js\n(.*?)```/s.exec(manual);

// The model asks for a refund in its first turn. Later it only reports what it has been told.
const APPLICATION = `
import { simulateReadableStream, tool } from "ai";
import { MockLanguageModelV4 } from "ai/test";
import { z } from "zod";

const { chatId, chat, message } = JSON.parse(process.env.REQUEST);
const seen = { writes: 0 };
const store = { load: () => chat, save: (_, messages) => { seen.chat = messages; } };
const execute = () => ++seen.writes && "refunded";
const tools = { refund: tool({ inputSchema: z.object({ amount: z.number() }), execute }) };
const model = new MockLanguageModelV4({
  async doStream({ prompt }) {
    seen.told = JSON.stringify(prompt);
    const input = '{"amount": 900}';
    const call = { type: "tool-call", toolCallId: "call_0", toolName: "refund", input };
    const usage = { inputTokens: {}, outputTokens: {} };
    const finish = { type: "finish", finishReason: { unified: "stop" }, usage };
    return { stream: simulateReadableStream({ chunks: chat.length ? [finish] : [call, finish] }) };
  },
});
${ROUTE}
await (await answer(chatId, message)).text();
console.log(JSON.stringify(seen));
`;

const user = (text) => ({ id: text, role: "user", parts: [{ type: "text", text }] });

function denialOf(chat) {
  const denial = structuredClone(chat[1]);
  const part = denial.parts.at(-1);
  [part.state, part.approval.approved] = ["approval-responded", false];
  return denial;
}

async function pausedChat() {
  const { env, gate, intents } = await newAgent(dev);
  async function request(chat, message, chatId = "c1") {
    const REQUEST = JSON.stringify({ chatId, chat, message });
    const { output, errors, code } = await ending(node(APPLICATION, { ...env, REQUEST }));
    assert.equal(code, 0, errors);
    return JSON.parse(output);
  }
  const { chat } = await request([], user("Refund it."));
  const phases = async () => (await intents()).map(({ phase }) => phase);
  const rotate = async () => {
    env.QGATE_API_KEY = (await rotateKey(dev, gate, 3_600)).transport.access.apiKey;
  };
  return { request, chat, phases, rotate, id: (await intents())[0].id };
}

test("a call that is approved after a follow-up message is carried out once", async () => {
  const { request, chat, phases, id } = await pausedChat();
  const followUp = await request(chat, user("Any news?"));
  assert.match(followUp.told, /Held for a person's approval/);
  await dev.reviewer.approve(id);
  for (const expected of [1, 0]) {
    const { writes, told } = await request(followUp.chat);
    assert.deepEqual([writes, told.includes("refunded")], [expected, true]);
  }
  assert.deepEqual(await phases(), ["succeeded"]);
});

test("with a new API key, an approved call runs once and only in its own chat", async () => {
  const { request, chat, phases, rotate, id } = await pausedChat();
  await dev.reviewer.approve(id);
  await rotate();
  await request(chat, denialOf(chat), "c2");
  for (const expected of [1, 0]) assert.equal((await request(chat)).writes, expected);
  assert.deepEqual(await phases(), ["succeeded"]);
});

test("with a new API key, an approved call can still be denied", async () => {
  const { request, chat, phases, rotate, id } = await pausedChat();
  await dev.reviewer.approve(id);
  await rotate();
  await request(chat, denialOf(chat));
  assert.deepEqual(await phases(), ["cancelled"]);
});

test("a denied call is withdrawn, but only by its own chat", async () => {
  const { request, chat, phases } = await pausedChat();
  const denial = denialOf(chat);
  await request(chat, denial, "c2");
  assert.deepEqual(await phases(), ["held"]);
  assert.match((await request(chat, denial)).told, /Cancelled/);
  assert.deepEqual(await phases(), ["cancelled"]);
});
