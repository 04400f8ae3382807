// An agent whose update of 847 contacts pauses until a person approves it at the gate.

import { randomUUID } from "node:crypto";
import { type ModelMessage, ToolLoopAgent } from "ai";
import { z } from "zod";
import { Gate } from "./gate.js";
import { guard } from "./guard.js";
import { scripted } from "./scripted.js";

const records = Array.from({ length: 847 }, (_, n) => ({ id: `c${n}`, tier: "gold" }));
const model = scripted("updateContacts", { records }); // a real model: openai("gpt-5")

const gate = new Gate();
const updateContacts = guard(gate, {
  resource: "crm.contacts",
  action: "updateContacts",
  conversation: randomUUID(),
  description: "Update contacts in the CRM.",
  inputSchema: z.object({ records: z.array(z.object({ id: z.string(), tier: z.string() })) }),
  execute: ({ records }) => {
    console.log(`CRM: wrote ${records.length} contacts`);
    return `updated ${records.length} contacts`;
  },
});

const agent = new ToolLoopAgent({
  model,
  tools: { updateContacts: updateContacts.tool },
  toolApproval: { updateContacts: updateContacts.approval },
});

const messages: ModelMessage[] = [{ role: "user", content: "Move all contacts to the gold tier." }];
for (;;) {
  const result = await agent.generate({ messages });
  const held = result.content.filter((part) => part.type === "tool-approval-request");
  if (held.length === 0) {
    console.log(result.text);
    break;
  }
  // The messages and the conversation's id could be stored here, and resumed by another process.
  messages.push(...result.responseMessages);
  for (const { approvalId, reason: intentId = "" } of held) {
    console.log(`Held. Decide with: qgate intent approve ${intentId}`);
    await gate.wait(intentId, "decided");
    // This only wakes the run: after a rejection the tool writes nothing, and tells the model.
    const wake = { type: "tool-approval-response", approvalId, approved: true } as const;
    messages.push({ role: "tool", content: [wake] });
  }
}
