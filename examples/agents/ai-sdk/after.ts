// An agent that updates 847 contacts. after.ts is before.ts with a guard on its tool.

import { tool, ToolLoopAgent } from "ai";
import { Gate } from "quorum-gate-sdk";
import { inputSchema, model, updateContacts } from "./crm.js";

const gate = new Gate(); // QGATE_ENDPOINT, QGATE_API_KEY
const agent = new ToolLoopAgent({
  model,
  tools: {
    updateContacts: tool({
      description: "Update contacts in the CRM.",
      inputSchema,
      execute: gate.guard({ resource: "crm.contacts", scope: "acme" }, updateContacts),
    }),
  },
});

const { text } = await agent.generate({ prompt: "Move all contacts to the gold tier." });
console.log(text);
