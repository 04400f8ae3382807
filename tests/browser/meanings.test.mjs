// A declared amount is shown as money next to the payload as it was sent, and bounds a standing approval.

import assert from "node:assert/strict";
import { test } from "node:test";

import { checkScreen, openPage, press } from "./support/browser.mjs";
import { startGate } from "./support/gate.mjs";
import { reads } from "./support/intents.mjs";
import { phases } from "./support/queue.mjs";

const POLICY = `
resources:
  stripe.refunds.create:
    amount: { value: payload.amount, currency: payload.currency, unit: minor }
    subjects: { customer: payload.customer }
gates: [{ name: all, resource: "*", policies: [{ require_approval: always }] }]
`;
const refund = (amount, currency = "usd", customer = "4711") =>
    ({ resource: "stripe.refunds.create", trigger: "write", payload: { amount, currency, customer } });

test("declared amounts", async (t) => {
    const gate = await startGate(t, { policy: POLICY });
    const page = await openPage(t, gate);
    const visit = (hash) => page.goto(`${gate.url}/#/${hash}`);
    const undeclared = (amount) => ({ ...refund(amount), resource: "shop.refund" });
    const [sample] = await gate.submitAll([
        refund(24_999), refund(20_001), refund(900_000), refund(5_000, "jpy"), refund(7_000, "jpy"),
        refund(1_250, "kwd"), refund(1_750, "kwd"), undeclared(24_999), undeclared(20_001),
    ]);

    await t.test("have the decimals of their currency in totals, unlike undeclared numbers", async () => {
        await visit("queue?agent=");
        for (const total of [
            "(USD): total 9,450.00, smallest 200.01, largest 9,000.00", "(JPY): total 12,000, smallest",
            "(KWD): total 3.000, smallest", "(as sent, with currency USD): total 45000, smallest",
        ]) await reads(page.locator(".kinds"), `amount ${total}`);
        await checkScreen(page, "declared-queue");
        const { groups } = await gate.ask("GET", "/v1/queue");
        await visit(`held?kind=${groups.find(({ count }) => count === 3).kind}`);
        await press(page, "Approve 3 …");
        await reads(page.getByRole("dialog"), /USD 9,450.00 .*is 9,000.00; the median is 249.99/);
        await page.keyboard.press("Escape");
    });

    await t.test("are shown above the payload", async () => {
        await visit(`intent/${sample}`);
        await reads(page.locator("h1"), "Refund 249.99 USD for customer 4711");
        await reads(page.locator("main .sent"), "Amount 249.99 USD As the agent sent it: amount 24999 currency usd");
        await checkScreen(page, "declared-intent");
    });

    await t.test("bound a standing approval in major units", async () => {
        await visit(`standing?like=${sample}`);
        await reads(page.getByRole("dialog"), "amount is between 0 and 249.99 USD customer is 4711");
        await page.getByLabel("customer is 4711").check();
        await page.getByLabel("Maximum total of amount (USD)").fill("300");
        await checkScreen(page, "declared-standing");
        await press(page, "Create standing approval");
        await page.getByRole("dialog").waitFor({ state: "detached" });
        for (const [intent, phase] of [
            [refund(25_000), "held"], [refund(1, "kwd"), "held"], [refund(1, "usd", "4712"), "held"],
            [refund(24_000), "allowed"], [refund(6_001), "held"], [refund(6_000), "allowed"],
        ]) assert.deepEqual(await phases(gate, [await gate.submit(intent)]), [phase], JSON.stringify(intent));
    });
});
