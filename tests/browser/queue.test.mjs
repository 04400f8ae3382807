// Deciding many at once: kinds, selections, filters, and the keyboard.

import assert from "node:assert/strict";
import { test } from "node:test";

import { checkScreen, openPage, press, sees } from "./support/browser.mjs";
import { startCrm } from "./support/crm.mjs";
import { incident, startGate } from "./support/gate.mjs";
import { BILLING_NEEDS_TWO, focusIsOn, ofKind, phases } from "./support/queue.mjs";

const listed = (page) => page.getByRole("dialog").locator("ol li")
    .evaluateAll((all) => all.map((item) => item.dataset.id));
const kinds = (page) => page.locator(".kinds .resource").allInnerTexts();

async function open(t, gate, resource, options) {
    const page = await openPage(t, gate, { hash: `#/queue?resource=${resource}`, ...options });
    await page.locator(".kinds a").first().click();
    await sees(page, "What differs");
    return page;
}

test("kinds", async (t) => {
    const gate = await startGate(t, { policy: BILLING_NEEDS_TWO });

    await t.test("a kind shows what differs, and its dialog lists exactly what it decides", async (t) => {
        const ids = await gate.submitAll(ofKind("crm.deals", 40));
        const repeat = await gate.submit(ofKind("crm.deals", 1)[0]);
        const page = await open(t, gate, "crm.deals");
        await sees(page.getByRole("row", { name: /stage/ }), "7 different");
        await sees(page.getByRole("row", { name: /source/ }), "same in all");
        await checkScreen(page, "kind");
        await press(page, "Approve 41 …");
        await sees(page, "Include 1 repeat of an equal intent");
        assert.deepEqual(await listed(page), ids);
        await checkScreen(page, "approve-many");
        const late = await gate.submit(ofKind("crm.deals", 1, { from: 99 })[0]);
        await press(page, "Approve 40 intents");
        await sees(page, /You approved 40 intents\. Nothing is written until the agent .* 1 was left out\./);
        assert.deepEqual(await phases(gate, [...ids, repeat, late]), [...ids.map(() => "allowed"), "held", "held"]);
        await checkScreen(page, "kind-decided");

        // Its original is no longer held, so only the gate knows it for a repeat.
        await press(page, "Approve 2 …");
        await press(page, "Approve 2 intents");
        await sees(page, "Nothing was decided.");
        assert.deepEqual(await listed(page), [late]);
        await page.getByLabel("Include 1 repeat").check();
        await press(page, "Approve 2 intents");
        await sees(page, "Nothing in this group is awaiting approval");
    });

    await t.test("what changes while the dialog is open is named, and nothing is decided", async (t) => {
        const ids = await gate.submitAll(ofKind("crm.leads", 5));
        const page = await open(t, gate, "crm.leads");
        await press(page, "Approve 5 …");
        await page.getByLabel("Reason").fill("checked a sample");
        const { approval_digest: digest, payload } = await gate.intent(ids[1]);
        const revised = JSON.parse(JSON.stringify(payload).replace("step 1", "lost"));
        await gate.ask("POST", `/v1/intents/${ids[1]}/revise`, { payload: revised, digest });
        await gate.ask("POST", `/v1/intents/${ids[3]}/reject`, {});
        await press(page, "Approve 5 intents");
        await sees(page, `${ids[1]} has changed: stage from step 1 to lost.`);
        await sees(page, `${ids[3]} is now Rejected.`);
        assert.deepEqual(await phases(gate, ids), ["held", "held", "held", "rejected", "held"]);
        assert.equal(await page.getByLabel("Reason").inputValue(), "checked a sample");
        await checkScreen(page, "approve-many-changed");
        await press(page, "Approve 3 intents");
        await sees(page, "You approved 3 intents");
        assert.deepEqual(await phases(gate, ids), ["allowed", "held", "allowed", "rejected", "allowed"]);
    });

    await t.test("intents with records that are not there are left out unless included", async (t) => {
        await startCrm(t, gate, { resource: "erp.items", rows: [{ id: "c0", stage: "new", source: "web" }] });
        const ids = await gate.submitAll(ofKind("erp.items", 2));
        await Promise.all(ids.map((id) => gate.previewed(id)));
        const page = await openPage(t, gate, { hash: "#/held?resource=erp.items" });
        await sees(page, "1 not found");
        await page.getByLabel(`Select ${ids[0]}`).check();
        await page.getByLabel(`Select ${ids[1]}`).check();
        await press(page, "Approve 2 …");
        await sees(page, "1 of 2 intents");
        assert.deepEqual(await listed(page), [ids[0]]);
        await page.getByLabel("Include 1 with records that the target does not have").check();
        assert.deepEqual(await listed(page), ids);
    });

    await t.test("a second person completes what needs two, and the first cannot count twice", async (t) => {
        const ids = await gate.submitAll(ofKind("billing.refunds", 3));
        const first = await open(t, gate, "billing.refunds");
        await press(first, "Approve 3 …");
        await press(first, "Approve 3 intents");
        await sees(first, "3 still need the approval of others");
        await sees(first, "1 of 2 approvals, including yours");
        await sees(first, "You cannot approve these now");
        assert.equal(await first.locator("#do-approve").count(), 0);
        const second = await open(t, gate, "billing.refunds", { key: gate.keys.reviewers[1] });
        await press(second, "Approve 3 …");
        await press(second, "Approve 3 intents");
        await sees(second, "You approved 3 intents.");
        assert.deepEqual(await phases(gate, ids), ["allowed", "allowed", "allowed"]);
    });

    await t.test("the keyboard selects, decides and moves on, unless it is switched off", async (t) => {
        const ids = await gate.submitAll(ofKind("keys.first", 6));
        await gate.submitAll(ofKind("keys.second", 2));
        const page = await openPage(t, gate, { hash: "#/queue?resource=keys.*" });
        const type = async (...keys) => {
            for (const key of keys) await page.keyboard.press(key);
        };
        await focusIsOn(page, "Queue");
        await type("j", "Enter");
        await focusIsOn(page, "keys.first");
        await sees(page, "What differs");
        await type("j", "x", "j", "j", "j", "k", "x", "r");
        await sees(page, "Reject these intents?");
        assert.deepEqual(await listed(page), [ids[0], ids[2]]);
        await type("Enter", "Space");
        assert.deepEqual(await phases(gate, [ids[0]]), ["held"], "no single key confirms");
        await type("Control+Enter");
        await focusIsOn(page, "Next in queue");
        assert.deepEqual(await phases(gate, ids.slice(0, 4)), ["rejected", "held", "rejected", "held"]);

        await page.getByLabel(`Select ${ids[1]}`).click();
        await page.getByLabel(`Select ${ids[4]}`).click({ modifiers: ["Shift"] });
        await sees(page.locator("main"), "3 selected");
        await type("n");
        await focusIsOn(page, "keys.second");
        await type("n");
        await sees(page, "You have seen everything");
        await type("/", "a");
        assert.equal(await page.getByLabel("Search").inputValue(), "a");
        // Shortcuts do not apply in the search field, nor in the Sort menu after it.
        await type("Backspace", "Tab", "Tab", "?");
        await checkScreen(page, "shortcuts");
        await page.getByLabel("Use single-key shortcuts").uncheck();
        await type("Escape");
        await page.reload();
        await focusIsOn(page, "keys.second");
        await type("?");
        assert.equal(await page.getByRole("dialog").count(), 0);
    });
});

test("a mixed queue", async (t) => {
    const gate = await startGate(t, { policy: BILLING_NEEDS_TWO });
    await startCrm(t, gate);
    const importer = await gate.register("importer");
    await gate.previewed(await gate.submit({ ...incident("bulk-overwrite.json"), expiresIn: "10m" }));
    await gate.submitAll(ofKind("crm.deals", 150, { expiresIn: "1h" }), importer.key);
    const [refund] = await gate.submitAll(ofKind("billing.refunds", 1, { expiresIn: "2h" }));
    await gate.ask("POST", `/v1/intents/${refund}/approve`, {}, { key: gate.keys.reviewer });
    await gate.submit({ ...incident("broken-template.json"), expiresIn: "3h" });
    const [doubt, done] = await gate.submitAll(ofKind("phone.calls", 2));
    await gate.ask("POST", `/v1/intents/${done}/reject`, {});
    await gate.ask("POST", `/v1/intents/${doubt}/approve`, {});
    const order = await gate.ask("POST", `/v1/intents/${doubt}/execute`, {}, { key: gate.keys.agent });
    await gate.ask("POST", `/v1/executions/${order.execution_id}/report`, { status: "in_doubt" },
        { key: order.execution_token });

    await t.test("doubts come first, then kinds by their expiry", async (t) => {
        const page = await openPage(t, gate);
        await sees(page, "153 intents in 4 groups");
        assert.deepEqual(await page.locator("main [data-row]").evaluateAll((all) => all.map((a) => a.dataset.row)),
            ["doubts", "kinds", "kinds", "kinds", "kinds", "recent"]);
        assert.deepEqual(await kinds(page), ["crm.contacts", "crm.deals", "billing.refunds", "email.batch"]);
        await checkScreen(page, "queue");
        await page.getByRole("link", { name: "One by one" }).click();
        await page.getByLabel(/^Select/).nth(1).check();
        await checkScreen(page, "one-by-one");
        await page.getByRole("heading", { name: "Queue" }).press("n");
        await focusIsOn(page, "phone.calls");
    });

    await t.test("filters narrow it, and keep the focus", async (t) => {
        const page = await openPage(t, gate);
        for (const [name, value, expected] of [
            ["Resource", "crm", ["crm.contacts", "crm.deals"]],
            ["Agent", "importer", ["crm.deals"]],
            ["Resource", "billing", []],
        ]) {
            await page.getByLabel(name).focus();
            if (name === "Agent") await page.getByLabel(name).selectOption(value);
            else await page.getByLabel(name).fill(value).then(() => page.keyboard.press("Enter"));
            await sees(page, expected.length === 0 ? "No held intent matches" : ` in ${expected.length} group`);
            assert.deepEqual(await kinds(page), expected);
            await page.getByLabel(name).and(page.locator(":focus")).waitFor();
        }
        await page.getByRole("link", { name: "Show all" }).click();
        await page.getByLabel("Only what I can approve").click();
        await sees(page, "152 of 153 intents");
        await page.getByRole("link", { name: "crm.deals" }).click();
        await page.getByLabel("Search").fill("step 3");
        await page.keyboard.press("Enter");
        await page.getByRole("button", { name: "Approve 21 …" }).waitFor();
    });

    await t.test("an auditor reads and cannot decide, and an agent sees only its own", async (t) => {
        const auditor = await open(t, gate, "crm.deals", { key: gate.keys.auditor });
        assert.equal(await auditor.locator("main :is(button, [type=checkbox])").count(), 0);
        const agent = await openPage(t, gate, { key: gate.keys.agent });
        await sees(agent, "billing.refunds");
        assert.equal(await agent.getByText("crm.deals").count(), 0);
        await checkScreen(agent, "queue-of-an-agent");
        await agent.getByRole("link", { name: "Intents", exact: true }).click();
        await agent.getByLabel("Status", { exact: true }).selectOption("rejected");
        await press(agent, "Search");
        await agent.getByRole("row", { name: "billing.refunds" }).waitFor({ state: "detached" });
        await sees(agent, done);
    });

    await t.test("the other views are accessible", async (t) => {
        const page = await openPage(t, gate, { key: null });
        await checkScreen(page, "sign-in");
        const admin = await openPage(t, gate, { key: gate.keys.admin, hash: "#/freezes" });
        await press(admin, "Freeze …");
        await admin.getByLabel("Resource, or a pattern").fill("misspelled");
        await admin.getByLabel("Reason").fill("a slip");
        await press(admin, "Freeze it");
        await sees(admin, "The freeze is active, but may stop nothing");
        await press(admin, "End freeze …");
        await press(admin, "End the freeze");
        await sees(admin, "The freeze has ended");
        await press(admin, "Freeze …");
        await admin.getByLabel("Resource, or a pattern").fill("phone.*");
        await admin.getByLabel("Reason").fill("vendor outage");
        await checkScreen(admin, "freeze");
        await press(admin, "Freeze it");
        await sees(admin, "vendor outage");
        await checkScreen(admin, "freezes");
        for (const name of ["Intents", "Cluster"]) {
            await admin.getByRole("link", { name, exact: true }).click();
            await focusIsOn(admin, name);
            await checkScreen(admin, name.toLowerCase());
        }
    });
});
