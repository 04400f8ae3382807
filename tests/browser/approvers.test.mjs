// Approvers from data, and confirmations by an agent's owner, in the page.

import assert from "node:assert/strict";
import { test } from "node:test";

import { checkScreen, openPage, press } from "./support/browser.mjs";
import { startGate } from "./support/gate.mjs";
import { backToDecided, openIntent, reads, textOf, visit } from "./support/intents.mjs";

const POLICY = `gates:
  - name: invoices
    resource: billing.invoice
    policies:
      - require_approval: always
      - require_approvals: {from: {by: payload.centre, table: {CC-1: ann}}, fallback: controllers}
  - name: files
    resource: files.delete
    policies:
      - require_approval_when: {if: "true", message: It deletes local work., owner_may_confirm: true}
`;

test("approvers", async (t) => {
    const gate = await startGate(t);
    const [ann, cy] = [await gate.register("ann", "reviewer"), await gate.register("cy", "reviewer")];
    const bot = await gate.register("ann-bot", "agent", { owner: "ann" });
    await gate.ask("PUT", "/v1/groups/controllers", { members: [cy.id] });
    await gate.ask("PUT", "/v1/policies", { policies: { gates: POLICY } });
    const invoice = (centre) => gate.submit({ resource: "billing.invoice", payload: { centre } });
    const deletion = (path) => gate.submit({ resource: "files.delete", payload: { path } }, bot.key);

    await t.test("only the named approver can approve, and the fallback group is called so", async (t) => {
        const named = await invoice("CC-1");
        const other = await openIntent(t, gate, named, { key: cy.key });
        await reads(other, "0 of 1 from ann");
        await reads(other, "You are not among the people whose approval is still needed.");
        assert.equal(await other.locator("#do-approve").count(), 0);
        await visit(other, await invoice("CC-9"));
        await reads(other, "from controllers (the fallback group, because");
        await checkScreen(other, "approvers-fallback");

        const own = await openIntent(t, gate, named, { key: ann.key });
        await press(own, "Approve …");
        await press(own, "Approve");
        await gate.reaches(named, "allowed");
    });

    await t.test("the owner confirms, and is offered nothing that only reviewers can do", async (t) => {
        const id = await deletion("notes.txt");
        const colleague = await openIntent(t, gate, id, { key: cy.key });
        await reads(colleague.locator("#decision"), /The agent’s owner can confirm it instead\..*Approve …/);
        const owner = await openIntent(t, gate, id, { key: ann.key });
        await reads(owner, "You own this agent, so you can confirm");
        assert.doesNotMatch(await textOf(owner.locator("#decision")), /Approve …|standing|another device/);
        await checkScreen(owner, "approvers-confirm");
        await press(owner, "Confirm …");
        await press(owner, "Confirm");
        await reads(colleague, "Confirmed by the agent’s owner, ann on the review page.");
    });

    await t.test("the owner confirms several from the queue", async (t) => {
        await Promise.all(["a.txt", "b.txt"].map(deletion));
        const page = await openPage(t, gate, { key: ann.key });
        await reads(page, "You can confirm");
        await page.locator("[data-row=kinds]", { hasText: "files.delete" }).click();
        await reads(page, "Confirm 2 …");
        assert.equal(await page.locator("#do-standing").count(), 0);
        await press(page, "Confirm 2 …");
        await press(page, "Confirm 2 intents");
        await reads(page, "You confirmed 2 intents.");
    });

    await t.test("the audit page tells and verifies both, and the statistics count confirmations", async (t) => {
        const page = await openPage(t, gate, { hash: "#/audit?kind=approvers_named,confirmation_recorded" });
        await reads(page, "verified 5 of 5 entries");
        await reads(page, "ann confirmed the write to files.delete on the review page, as the owner of its agent.");
        await reads(page, "The gate required 1 approval of the write to billing.invoice from ann.");
        await reads(page, "from the fallback group controllers, because the data named too few");
        await checkScreen(page, "approvers-audit");
        await reads(await openPage(t, gate, { hash: "#/overview" }), "3 confirmed by the owner");
    });

    await t.test("an intent that nobody can approve is listed apart, until its group has a member", async (t) => {
        await gate.ask("PUT", "/v1/groups/controllers", { members: [] });
        const page = await openPage(t, gate, { key: cy.key });
        await reads(page.locator("#waiting-for-nobody"), /Nobody can approve these 1.*too few people/);
        await reads(page, "Nothing is awaiting approval.");
        await checkScreen(page, "approvers-nobody");
        await page.locator("#waiting-for-nobody a").click();
        await reads(page.locator("#waiting-for"), "Add existing reviewers to its groups");

        await gate.ask("PUT", "/v1/groups/controllers", { members: [cy.id] });
        await page.reload();
        await press(page, "Approve …");
        await press(page, "Approve");
        await backToDecided(page);
        await reads(page, "Approved by cy");
    });
});
