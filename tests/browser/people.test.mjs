// Standing approvals, delegations and groups in the page.

import assert from "node:assert/strict";
import { test } from "node:test";

import { checkScreen, openPage, press, sees } from "./support/browser.mjs";
import { startGate } from "./support/gate.mjs";
import { BILLING_NEEDS_TWO, ofKind, phases } from "./support/queue.mjs";

const NEEDS_SECURITY = `gates:
  - name: vault
    resource: vault.*
    policies:
      - require_approvals: {all_of: [{group: security, count: 1}]}
`;

const ALSO_REFUNDS = "gates: [{name: refunds, resource: billing.refunds, policies: [{require_approval: always}]}]";

test("people", async (t) => {
    const gate = await startGate(t, { policy: BILLING_NEEDS_TWO });

    await t.test("a standing approval is given from a kind, completed by a second person, and revoked", async (t) => {
        const more = (from) => gate.submit(ofKind("billing.refunds", 1, { from })[0]);
        await gate.submitAll(ofKind("billing.refunds", 2));
        const first = await openPage(t, gate, { timezoneId: "Asia/Kolkata" });
        await first.getByRole("link", { name: "billing.refunds" }).click();
        await press(first, "Standing approval …");
        const day = new Date(Date.now() + 3 * 86_400_000).toISOString().slice(0, 10);
        await first.getByLabel("Maximum number of records").fill("5000");
        await first.getByLabel("Until").fill(`${day}T17:00`);
        await first.getByLabel("Reason").fill("refunds of the recall");
        await checkScreen(first, "standing-new");
        await press(first, "Create standing approval");
        await sees(first, "needs 1 more approval");
        assert.deepEqual(await phases(gate, [await more(10)]), ["held"]);

        const second = await openPage(t, gate, {
            key: gate.keys.reviewers[1], hash: "#/standing", timezoneId: "Asia/Kolkata",
        });
        await sees(second, "17:00 GMT+5:30");
        await checkScreen(second, "standing");
        await press(second, "Approve …");
        await checkScreen(second, "standing-approve");
        await press(second, "Approve");
        await sees(second, "is active, for up to 20 requests");
        await gate.reaches(await more(11), "allowed");

        await first.getByRole("link", { name: "See standing approvals" }).click();
        await sees(first, "1 of 20 requests, 1 of 5,000 records");
        await gate.ask("PUT", "/v1/policies/refunds", ALSO_REFUNDS);
        await sees(first, "It covers nothing");
        await checkScreen(first, "standing-outdated");
        await press(first, "Revoke …");
        await press(first, "Revoke");
        await sees(first, "No standing approval is active");
        assert.deepEqual(await phases(gate, [await more(12)]), ["held"]);
        await checkScreen(first, "standing-ended");
    });

    await t.test("a delegate approves a kind in the name of a group's member, until that is revoked", async (t) => {
        const member = await gate.register("security-lead", "reviewer");
        const deputy = await gate.register("deputy", "reviewer");
        await gate.ask("PUT", "/v1/groups/security", { members: [member.id], claims: ["/security"] });
        await gate.ask("PUT", "/v1/policies/vault", NEEDS_SECURITY);
        const ids = await gate.submitAll(ofKind("vault.keys", 3));
        const from = await openPage(t, gate, { key: member.key, hash: "#/people" });
        await sees(from.getByRole("table", { name: "Groups" }), "security-lead");
        await press(from, "Delegate …");
        await from.getByLabel("To", { exact: true }).selectOption("deputy");
        await from.getByLabel("Resources").fill("vault.*, crm.deals");
        await from.getByLabel("Reason").fill("on leave");
        await checkScreen(from, "delegate");
        await press(from, "Delegate");
        await sees(from, "deputy may approve in your name");
        await checkScreen(from, "people");

        const to = await openPage(t, gate, { key: deputy.key });
        await to.getByLabel("Only what I can approve").check();
        await to.waitForURL(/mine=true/);
        await to.getByRole("link", { name: "vault.keys" }).click();
        await press(to, "Approve 3 …");
        assert.equal(await to.getByLabel("In whose name").inputValue(), member.id);
        await press(to, "Approve 3 intents");
        await sees(to, "You approved 3 intents.");
        assert.equal((await gate.reaches(ids[0], "allowed")).votes[0].on_behalf_of.name, "security-lead");

        await press(from, "Revoke …");
        await press(from, "Revoke");
        await sees(from, "The delegation is revoked");
        assert.equal((await gate.ask("GET", "/v1/delegations")).delegations[0].state, "revoked");
    });
});
