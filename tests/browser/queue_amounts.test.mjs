// What the queue shows before many intents are approved: what was sent, amounts and outliers. And the search.

import assert from "node:assert/strict";
import { test } from "node:test";

import { checkScreen, openPage, press, sees } from "./support/browser.mjs";
import { HOLD_ALL, startGate } from "./support/gate.mjs";
import { reads } from "./support/intents.mjs";
import { phases } from "./support/queue.mjs";

const requests = (resource, payloads) => payloads.map((payload) => ({ resource, trigger: "write", payload }));
const dialog = (page) => page.getByRole("dialog");

test("similar requests", async (t) => {
    const gate = await startGate(t, { policy: HOLD_ALL });
    const page = await openPage(t, gate, { timezoneId: "Pacific/Kiritimati" });
    const visit = (hash) => page.goto(`${gate.url}/#/${hash}`);
    const openKind = async (resource) => {
        await visit(`held?kind=${(await gate.ask("GET", `/v1/queue?resource=${resource}`)).groups[0].kind}`);
        await page.getByRole("heading", { name: resource, exact: true }).waitFor();
    };
    const amounts = Array.from({ length: 40 }, (_, at) => ({ 20: 58_000, 30: 0.99 })[at] ?? 600.1);
    const refunds = await gate.submitAll(requests("billing.refunds", [
        ...amounts.map((amount, at) => ({ customer: `c${at}`, amount, currency: "EUR" })),
        { customer: "kenji", amount: 70_000, currency: "JPY" },
    ]));
    await gate.submitAll(requests("shop.sql", [1041, 1042].map((id) =>
        ({ sql: `DELETE FROM customers WHERE id = ${id}` }))));

    await t.test("the queue, the group and the dialog show exact totals and both outliers", async () => {
        await visit("queue?agent=");
        await reads(page.locator(".kinds"),
            "amount (as sent, with currency EUR): total 80804.79, smallest 0.99, largest 58000");
        await reads(page.locator(".kinds"), "DELETE FROM customers WHERE id = 1041");
        await sees(page, "2 outliers");
        await checkScreen(page, "queue-amounts");
        await openKind("billing.refunds");
        await reads(page.locator(".amounts"), "EUR 80804.79 0.99 58000 amount as sent, with currency JPY 70000");
        await reads(page.locator(".windowed li").first(), /58,?000.*Unusually high/);
        await checkScreen(page, "kind-amounts");
        await page.getByLabel("Sort").selectOption("Smallest amount first");
        await reads(page.locator(".windowed li").first(), /0\.99.*Unusually low/);

        await press(page, "Approve 41 …");
        await reads(dialog(page).locator(".totals"), /EUR 80804.79 0.99 58000 amount .* JPY 70000.*2 outliers/);
        await checkScreen(page, "approve-many-amounts");
        await dialog(page).getByLabel("Sort").selectOption("Largest amount first");
        await reads(dialog(page).locator("ol li").first(), "kenji");
        await page.getByLabel("Leave out 2 outliers").check();
        await reads(dialog(page).locator(".totals"), "EUR 22803.8 600.1 600.1");
        await press(page, "Approve 39 intents");
        await sees(page, "You approved 39 intents");
        assert.deepEqual(await phases(gate, [20, 30, 31].map((at) => refunds[at])), ["held", "held", "allowed"]);
    });

    await t.test("the dialog shows statements, and leaves out what it cannot show or was rejected", async () => {
        const [rejected] = await gate.submitAll(requests("shop.sql", [{ sql: "DELETE FROM customers WHERE id = 7" }]));
        await gate.ask("POST", `/v1/intents/${rejected}/reject`, { reason: "a key account" });
        await gate.submitAll(requests("shop.sql", ["id = 7", `id = 8${" AND id = 8".repeat(40)} OR id > 0`]
            .map((where) => ({ sql: `DELETE FROM customers WHERE ${where}` }))));
        await visit("held?resource=shop.sql");
        await sees(page, "Rejected before");
        for (const box of await page.getByLabel(/^Select/).all()) await box.check();
        await press(page, "Approve 4 …");
        await reads(dialog(page), /2 of 4 intents.*DELETE FROM customers WHERE id = 1042/);
        await sees(page, "Include 1 with values that are not shown here in full");
        await page.getByLabel("Include 1 that was rejected before").check();
        await checkScreen(page, "approve-many-sql");
        await press(page, "Approve 3 intents");
        await sees(page, "You approved 3 intents");
    });

    await t.test("the dialog leaves out intents with more values than it shows, unless they are included", async () => {
        const mails = (last) => ({ messages: ["a", "b", "c", "d", last].map((to) => ({ to, body: "Prices" })) });
        await gate.submitAll(requests("shop.mail", [mails("e"), mails("rival")]));
        await visit("held?resource=shop.mail");
        await sees(page, "2 intents");
        for (const box of await page.getByLabel(/^Select/).all()) await box.check();
        await press(page, "Approve 2 …");
        assert.equal(await page.getByRole("button", { name: "Approve 0 intents" }).isDisabled(), true);
        await page.getByLabel("Include 2 with values that are not shown here in full").check();
        await press(page, "Approve 2 intents");
        await sees(page, "You approved 2 intents");
    });

    await t.test("Approve is not offered for a selection that the person cannot approve", async () => {
        const { name } = await gate.ask("GET", "/v1/agents/self", undefined, { key: gate.keys.reviewer });
        const own = await gate.submit({ resource: "own", payload: { n: 1 }, on_behalf_of: name });
        await visit("held?resource=own");
        await page.getByLabel(`Select ${own}`).check();
        await sees(page, "You cannot approve these now");
        assert.equal(await page.locator("#do-approve").count(), 0);
    });

    await t.test("intents are found by text, by approver, and by the reader's day", async () => {
        const { name } = await gate.ask("GET", "/v1/agents/self", undefined, { key: gate.keys.reviewer });
        const { created_at: created } = await gate.intent(refunds[40]);
        const day = (later) => new Date(Date.parse(created) + (14 + 24 * later) * 3_600_000).toISOString().slice(0, 10);
        await visit("intents");
        const found = page.getByRole("table", { name: "Newest first" }).locator("tbody tr:only-child");
        const [none, refused] = [page.locator(".none"), page.locator("main [role=alert]")];
        for (const [label, value, result] of [
            ["Text", "KENJI", found], ["Approved by", "nobody", none], ["Approved by", name, found],
            ["Agent", "nobody", refused], ["Agent", "", found],
            ["Since", `${day(1)}T00:00`, none], ["Since", `${day(-1)}T00:00`, found],
            ["Until", `${day(0)}T00:00`, none], ["Until", `${day(1)}T00:00`, found],
        ]) {
            await page.getByLabel(label, { exact: true }).fill(value);
            await press(page, "Search");
            await result.waitFor();
        }
        await checkScreen(page, "intents-search");
    });
});
