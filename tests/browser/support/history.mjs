// A gate whose audit log has a working day in it: requests, decisions, and changes to people.

import { startGate, until } from "./gate.mjs";
import { ofKind } from "./queue.mjs";

const POLICY = `gates:
  - name: contacts
    resource: crm.*
    policies:
      - require_approval_when: size(payload.records) > 100
  - name: billing
    resource: billing.*
    policies:
      - require_approval: always
      - require_approvals: 2
`;
const MAIL = "gates: [{name: mail, resource: mail.*, policies: [{require_approval: always}]}]";

/** A reason that would be markup on a page, and a formula in a spreadsheet. */
export const HOSTILE = '=1+1;@x, "Zoë" <img src=x>\u202e\n-2';

/** Returns the gate, its agent `bot`, and the ids of the intents `bulk` and `refund`. */
export async function startHistory(t) {
    const gate = await startGate(t, { policy: POLICY });
    const post = (path, body, as) => gate.ask("POST", `/v1/${path}`, body ?? {}, as);
    const put = (path, body) => gate.ask("PUT", `/v1/${path}`, body);
    const bot = await gate.register("crm-bot"), rita = await gate.register("rita", "reviewer");
    const omar = await gate.register("omar", "auditor");
    const submit = (resource, payload) =>
        gate.submit({ resource, trigger: "write", payload }, bot.key);
    const run = async (id, report) => {
        const order = await post(`intents/${id}/execute`, {}, bot);
        await post(`executions/${order.execution_id}/report`, report, bot);
    };
    const tomorrow = new Date(Date.now() + 86_400_000).toISOString();

    const records = Array.from({ length: 847 }, (_, id) => ({ id, set: { phone: "" } }));
    const bulk = await submit("crm.contacts", { records });
    await post(`intents/${bulk}/approve`, { reason: "Checked against the import file" }, rita);
    await run(bulk, { status: "succeeded", result: { updated: 847 } });
    const small = await gate.submitAll(ofKind("crm.deals", 70));

    await post(`agents/${omar.id}/role`, { role: "reviewer" });
    await put("groups/finance", { members: [rita.id] });
    await put("groups/finance", { members: [rita.id, omar.id], claims: ["/finance"] });
    await put("policies/mail", MAIL);
    const refund = await submit("billing.refunds", { order: "A-1042", amount: 480 });
    for (const who of [rita, omar]) await post(`intents/${refund}/approve`, {}, who);
    await run(refund, { status: "in_doubt" });
    const outcome = { outcome: "failed", effect: "none", reason: "Not in the bank statement" };
    await post(`intents/${refund}/resolve`, outcome, rita);
    const mail = await submit("mail.send", { to: "ada@example.com" });
    const { approval_digest: digest } = await gate.intent(mail);
    await post("standing-approvals", { like: mail, digest, max_intents: 5, until: tomorrow }, rita);
    await submit("mail.send", { to: "bob@example.com" });
    const large = await submit("billing.refunds", { order: "A-7", amount: 9_000 });
    await post(`intents/${large}/reject`, { reason: HOSTILE }, rita);
    await post(`intents/${small[0]}/cancel`);
    await post("delegations", { to: omar.id, resources: ["billing.*"], until: tomorrow }, rita);
    const scope = { scope: "resource", match: "phone.*", reason: "Vendor outage" };
    await post(`freezes/${(await put("freezes", scope)).id}/unfreeze`);
    await post(`agents/${bot.id}/suspend`);
    await until("a signed checkpoint", async () => {
        const { size, signed } = await gate.ask("GET", "/v1/audit/checkpoint");
        return signed?.size === size;
    });
    return { gate, bot, bulk, refund };
}
