// Never run: tsc checks that the published types accept this usage, and refuse the marked mistakes.

import { tool as langChainTool } from "@langchain/core/tools";
import { ToolNode } from "@langchain/langgraph/prebuilt";
import { Agent, run } from "@openai/agents";
import { generateText, type LanguageModel, tool } from "ai";
import { createAgent } from "langchain";
import { Blocked, Gate, Held, Rejected, rollbacksOf, Unavailable } from "quorum-gate-sdk";
import { guardTools } from "quorum-gate-sdk/ai-sdk";
import { type GateInterrupt, guardTool } from "quorum-gate-sdk/langgraph";
import { guardedTool, waitForDecisions } from "quorum-gate-sdk/openai-agents";
import { z } from "zod";

const schema = z.object({ orderId: z.string(), amount: z.number() });
type Refund = z.infer<typeof schema>;
declare const model: LanguageModel;
declare function refund(args: Refund): Promise<number>;

const gate = new Gate({ notDone: [RangeError] });
const args = { orderId: "A-1", amount: 40 };
const resource = "billing.refund";

const guarded = gate.guard({ resource, schema, key: ({ orderId }) => orderId }, refund);
(await guarded(args)) satisfies number;
(await guarded.run(args, { signal: AbortSignal.abort() })).value satisfies number;
// @ts-expect-error An argument is missing.
await guarded({ orderId: "A-1" });
// @ts-expect-error With `tell`, the result may be text.
(await gate.guard({ resource, hold: "tell" }, refund)(args)) satisfies number;
// @ts-expect-error The function has no such argument.
gate.guard({ resource, context: ["reason"] }, refund);
(await gate.intent("int_1")).raw.traceparent satisfies string | undefined;
// @ts-expect-error A scope function must return a string.
gate.guard({ resource, scope: (): string | undefined => undefined }, refund);
gate.guard({ resource, key: (): string | undefined => undefined }, refund);
// @ts-expect-error With `wait_or_tell`, the result may be text.
(await gate.guard({ resource, hold: "wait_or_tell" }, refund)(args)) satisfies number;
(await gate.resume("int_1", resource, guarded)).value satisfies number;

try {
  await guarded(args);
} catch (error) {
  if (error instanceof Held) await gate.wait(error.intentId);
  if (error instanceof Blocked || error instanceof Rejected) error.intentId satisfies string;
  // @ts-expect-error The gate may not have created an intent.
  if (error instanceof Unavailable) await gate.wait(error.intentId);
}

const tools = { refund: tool({ inputSchema: schema, execute: refund }) };
const resources = { refund: { resource, key: ({ orderId }: Refund) => orderId } };
await generateText({
  model,
  prompt: "",
  ...guardTools(gate, tools, { resources, conversation: "c" }),
});
// @ts-expect-error There is no such tool.
guardTools(gate, tools, { resources: { refnud: resource }, conversation: "c" });
// @ts-expect-error The conversation is required.
guardTools(gate, tools, { resources });

const graphTool = guardTool(gate, langChainTool(refund, { name: "refund", schema }), resource);
new ToolNode([graphTool]);
const agent = createAgent({ model: "model", tools: [graphTool] });
const config = { configurable: { thread_id: "c" } };
const result = await agent.invoke({ messages: [] }, config);
for (const { value } of result.__interrupt__ ?? []) {
  await gate.wait((value as GateInterrupt).intentId);
}
if (result.__interrupt__) await agent.invoke(null, config);

const definition = { name: "refund", description: "", parameters: schema, execute: refund };
// @ts-expect-error The conversation is required.
guardedTool(gate, { resource }, definition);
const agentTool = guardedTool(
  gate,
  { resource, conversation: "c", key: ({ orderId }) => orderId },
  definition,
);
await waitForDecisions(gate, await run(new Agent({ name: "support", tools: [agentTool] }), ""));

declare function writeScore(args: { id: string; score: number }): number;
const setScore = gate.guard(
  {
    resource: "crm.contacts",
    undo: { read: ({ id }) => id.length, restore: ({ id }, score: number) => id.repeat(score) },
  },
  writeScore,
);
await gate.work(rollbacksOf(setScore));

const written = await gate.write<{ http_status: number }>(
  "crm.contacts",
  { id: "1" },
  { key: "k" },
);
written.value.http_status.toFixed();
// @ts-expect-error A plain write has no function to undo.
await gate.write("crm.contacts", {}, { undo: undefined });
