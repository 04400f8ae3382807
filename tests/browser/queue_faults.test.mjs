// The queue in awkward situations: long lists and names, the moment after a decision, and a node that dies.

import assert from "node:assert/strict";
import { test } from "node:test";

import { checkScreen, openPage, painted, press, sees } from "./support/browser.mjs";
import { startCrm } from "./support/crm.mjs";
import { HOLD_ALL, incident, startGate, until } from "./support/gate.mjs";
import { BILLING_NEEDS_TWO, focusIsOn, focused, ofKind } from "./support/queue.mjs";

async function approve(page) {
    await press(page, "Approve …");
    await press(page.getByRole("dialog"), "Approve");
    await sees(page, "You approved it");
}

test("Show more passes the thousandth row", async (t) => {
    const gate = await startGate(t, { policy: HOLD_ALL });
    await gate.submitAll(ofKind("crm.contacts", 1_100));
    const page = await openPage(t, gate, { key: gate.keys.agent });
    const rows = page.locator("tbody tr"), errors = page.locator("main [role=alert]");
    await rows.first().waitFor();
    for (let shown = await rows.count(); shown < 1_100; shown = await rows.count()) {
        await page.locator("button:text-is('Show more')").click();
        await until("more rows", async () => await rows.count() !== shown);
        assert.deepEqual(await errors.allInnerTexts(), []);
    }
    assert.equal(await rows.count(), 1_100);
});

test("after a decision the queue is where it was left, with the focus on the next row", async (t) => {
    const gate = await startGate(t, { policy: HOLD_ALL });
    // The newest is also the soonest to expire.
    await gate.submitAll(Array.from({ length: 120 }, (_, at) =>
        ofKind(`crm.table_${119 - at}_`, 1, { expiresIn: `${600 - at}m` })).flat());
    const page = await openPage(t, gate);
    const row = page.getByRole("link", { name: "crm.table_20_" });
    await row.scrollIntoViewIfNeeded();
    const before = await page.evaluate(() => scrollY);
    await row.click();
    await approve(page);
    await page.getByRole("heading", { name: "crm.table_0_" }).waitFor();
    await page.goBack();
    await sees(page, "119 intents");
    await painted(page);
    assert.deepEqual({
        scroll: await page.evaluate(() => scrollY),
        focus: await page.locator(":focus .resource").innerText(),
        notices: await page.locator("main .notice").allInnerTexts(),
    }, { scroll: before, focus: "crm.table_21_", notices: [] });
    await page.getByRole("link", { name: "Next page" }).click();
    await sees(page, "crm.table_51_");
});

test("after a decision the focus is on what comes next, and its message stays", async (t) => {
    const gate = await startGate(t, { policy: HOLD_ALL });
    const crm = await startCrm(t, gate, { rows: [{ id: "c0", stage: "new", source: "web" }] });
    const [deal, contact] = await gate.submitAll([...ofKind("crm.deals", 1), ...ofKind("crm.contacts", 1)]);
    await gate.previewed(contact);
    // So that it ends only after the page has shown the decision.
    const freeze = await gate.ask("PUT", "/v1/freezes", { scope: "resource", match: "crm.contacts", reason: "later" });
    const page = await openPage(t, gate, { hash: `#/intent/${deal}` });
    await approve(page);
    await focusIsOn(page, "in crm.contacts");
    await sees(page.locator("#told"), "in crm.deals");

    // Nothing is next, so the page stays.
    await approve(page);
    await sees(page, "You approved it. A freeze stops it");
    await gate.ask("POST", `/v1/freezes/${freeze.id}/unfreeze`, {});
    await sees(page.locator(".head"), "Succeeded");
    assert.deepEqual({
        writes: crm.writes, message: await page.locator(".notice", { hasText: "You approved it" }).count(),
        focus: await focused(page),
    }, { writes: 1, message: 1, focus: "Back to the queue" });
    await page.keyboard.press("Enter");
    await sees(page, "Nothing is awaiting approval.");
    assert.equal(await page.getByText("You approved it").count(), 0, "it is not about this view");
});

test("long names push nothing off the screen", async (t) => {
    const gate = await startGate(t, { policy: HOLD_ALL });
    const agent = await gate.register("enrichment".repeat(20));
    const reviewer = await gate.register("reviewer".repeat(25), "reviewer");
    await gate.submitAll(ofKind(`crm.${"contacts".repeat(30)}`, 2, { field: "field".repeat(40) }), agent.key);
    const page = await openPage(t, gate, { key: reviewer.key });
    for (const view of ["queue", "intents", "held"]) {
        await page.goto(`${gate.url}/#/${view}`);
        await page.reload();
        await sees(page, "crm.contactscontacts");
        assert.equal(await page.evaluate(() => document.documentElement.scrollWidth - innerWidth), 0, view);
        await checkScreen(page, `long-names-${view}`);
    }
});

test("the queue says what is at stake, who has approved, and when it ends", async (t) => {
    const gate = await startGate(t, { policy: BILLING_NEEDS_TWO });
    await startCrm(t, gate);
    await gate.previewed(await gate.submit({ ...incident("bulk-overwrite.json"), expiresIn: "299s" }));
    const [refund] = await gate.submitAll(ofKind("billing.refunds", 1));
    await gate.ask("POST", `/v1/intents/${refund}/approve`, {}, { key: gate.keys.reviewer });
    const page = await openPage(t, gate);
    await sees(page, "billing.refunds");
    const text = await page.locator("main").innerText();
    const lacking = [/705 fields cleared/, /1 of 2 approvals, including yours/, /expires in [1-4] min/]
        .filter((one) => !one.test(text));
    assert.deepEqual(lacking, []);
});

test("when the node dies the rows stay, deciding is disabled, and other nodes are offered", async (t) => {
    const gate = await startGate(t, { nodes: 3, policy: HOLD_ALL });
    const [id] = await gate.submitAll(ofKind("crm.contacts", 1));
    const [queue, one] = [await openPage(t, gate), await openPage(t, gate, { hash: `#/intent/${id}` })];
    const button = one.getByRole("button", { name: "Approve …", exact: true });
    await Promise.all([sees(queue, "crm.contacts"), button.waitFor()]);
    const failed = one.waitForEvent("requestfailed");
    await gate.kill(0);
    const alerts = queue.getByRole("alert").filter({ hasText: /\w/ });
    await Promise.all([alerts.first().waitFor(), failed]);
    await Promise.all([painted(queue), painted(one)]);
    assert.deepEqual({
        messages: await alerts.count(), rows: await queue.getByRole("link", { name: "crm.contacts" }).count(),
        mayApprove: await button.isEnabled(),
    }, { messages: 1, rows: 1, mayApprove: false });
    const links = await one.getByRole("alert").getByRole("link").evaluateAll((all) => all.map(({ href }) => href));
    assert.deepEqual(links, gate.nodes.slice(1).map(({ http }) => `${http}/#/intent/${id}`));
    await button.click({ force: true });
    await one.keyboard.press("a");
    assert.equal(await one.getByRole("dialog").count(), 0);
    await checkScreen(queue, "node-down");

    await queue.getByRole("link", { name: "Intents", exact: true }).click();
    await sees(queue, "This view loads as soon as");
    await gate.start(0);
    await queue.getByRole("heading", { name: "Intents" }).waitFor();
    assert.equal(await alerts.count(), 0);
    await approve(one);

    await Promise.all([gate.kill(1), gate.kill(2)]);
    await sees(queue, "cannot reach a majority");
    await sees(queue, "crm.contacts");
});

test("a view whose module fails in an unnoticed outage loads when the node is back", async (t) => {
    const gate = await startGate(t, { policy: HOLD_ALL });
    await gate.submitAll(ofKind("crm.contacts", 1));
    const page = await openPage(t, gate);
    await sees(page, "crm.contacts");
    await page.route("**/ui/budgets.js", async (route) => {
        await gate.kill(0);
        await route.abort();
    }, { times: 1 });
    await page.getByRole("link", { name: "Budgets", exact: true }).click();
    await sees(page, "This view loads as soon as");
    await gate.start(0);
    await page.getByRole("heading", { name: "Budgets", level: 1 }).waitFor();
});
