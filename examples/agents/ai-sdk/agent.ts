// An agent whose run pauses, instead of waiting, until a person decides its call at the gate.

import { randomUUID } from "node:crypto";
import { type ModelMessage, tool, ToolLoopAgent } from "ai";
import { Gate } from "quorum-gate-sdk";
import { guardTools, waitForDecisions } from "quorum-gate-sdk/ai-sdk";
import { inputSchema, model, updateContacts } from "./crm.js";

const gate = new Gate();
const description = "Update contacts in the CRM.";
const tools = { updateContacts: tool({ description, inputSchema, execute: updateContacts }) };
const agent = new ToolLoopAgent({
  model,
  ...guardTools(gate, tools, {
    resources: { updateContacts: { resource: "crm.contacts", scope: "acme" } },
    conversation: randomUUID(),
  }),
});

const messages: ModelMessage[] = [{ role: "user", content: "Move all contacts to the gold tier." }];
for (;;) {
  const { content, responseMessages, text } = await agent.generate({ messages });
  for (const part of content) {
    if (part.type === "tool-approval-request") {
      console.warn(`Paused until ${part.reason} is decided`);
    }
  }
  // The messages and the conversation's id could be stored here, and resumed by another process.
  const resume = await waitForDecisions(gate, content);
  if (!resume) {
    console.log(text);
    break;
  }
  messages.push(...responseMessages, resume);
}
