// The totals of a selection, the names of rules, and the request of a proxied call.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import fs from "node:fs";
import { test } from "node:test";

import { checkScreen, openPage, press, sees } from "./support/browser.mjs";
import { startGate } from "./support/gate.mjs";
import { reads, textOf, visit } from "./support/intents.mjs";

const POLICY = `resources:
  shop.refund:
    amount: { value: payload.amount, currency: payload.currency, unit: major }
    subjects: { customer: payload.customer }
gates:
  - name: refunds
    resource: shop.refund
    policies:
      - require_approval_when: { if: amount > 200, message: Large refunds need approval. }
`;

const refund = ([customer, amount, currency]) => ({ resource: "shop.refund", payload: { customer, amount, currency } });

test("a gate with refunds", async (t) => {
    const gate = await startGate(t, { policy: POLICY }), bot = await gate.register("=refund-bot");
    const refunds = [["ada", "0.10", "USD"], ["ada", "-0.35", "EUR"], ["bob", "1200", "USD"]];
    await gate.submitAll(refunds.map(refund), bot.key);
    const page = await openPage(t, gate, { hash: "#/intents", timezoneId: "Asia/Tokyo" });
    const totals = page.getByRole("region", { name: "Totals" });

    await t.test("totals are exported as the command line writes them", async () => {
        await page.getByLabel("Group by").selectOption("Agent");
        await reads(totals, /=refund-bot 3 intents .* -0.35 EUR 1,200.10 USD .* have not succeeded/);
        await checkScreen(page, "totals");
        const saving = page.waitForEvent("download");
        await press(page, "Export CSV");
        const printed = execFileSync(gate.bin,
            ["intent", "totals", "--by", "agent", "--tz", "Asia/Tokyo", "--output", "csv"],
            { encoding: "utf8", stdio: "pipe", env: { QGATE_ENDPOINT: gate.url, QGATE_API_KEY: gate.keys.reviewer } });
        assert.equal(fs.readFileSync(await (await saving).path(), "utf8"), printed);
    });

    await t.test("a group leads to its intents", async () => {
        await page.getByLabel("Group by").selectOption("Subject …");
        await page.getByLabel("Its name").fill("customer");
        await press(page, "Group");
        await totals.getByRole("link", { name: "2 intents" }).click();
        await sees(page, "Newest first 2");
        assert.equal(await page.getByLabel("Subject", { exact: true }).inputValue(), "customer=ada");
    });

    await t.test("partial totals say so, and their pages are added exactly", async () => {
        let pages = 0;
        await page.route("**/v1/totals?*", async (route) => {
            const json = await (await route.fetch({ url: route.request().url().replace("&before=more", "") })).json();
            await route.fulfill({ json: { ...json, next: ++pages < 3 ? "more" : null } });
        });
        await page.reload();
        await reads(totals, /not counted yet.* -0.70 EUR 0.20 USD/);
        await press(page, "Count all");
        await reads(totals, /6 intents .* -1.05 EUR 0.30 USD/);
        assert.doesNotMatch(await textOf(totals), /not counted yet/);
    });

    await t.test("a rule is named by its message, and its source is folded", async () => {
        for (const view of ["Overview", "Policies"]) {
            await page.getByRole("link", { name: view, exact: true }).click();
            await page.getByRole("heading", { name: view, exact: true }).waitFor();
            await reads(page, "Large refunds need approval.");
            assert.doesNotMatch(await textOf(page), /amount > 200/);
        }
        await page.locator(".rule summary").press("Enter");
        await reads(page, "amount > 200");
    });

    await t.test("a proxied call shows its request, and hides nothing of its metadata", async () => {
        const http = {
            service: "shop", origin: "https://shop.example", method: "POST", path: "/v1/charges/ch_1/refunds",
            params: { charge: "ch_1" }, query: { expand: "all" }, headers: { "shop-account": "acct_7" },
            format: "form", from_url: { fields: { charge: "ch_1" } }, other: "kept",
        };
        await visit(page, await gate.submit({ ...refund(["cy", "900", "USD"]), metadata: { http } }));
        await reads(page, "POST https://shop.example/v1/charges/ch_1/refunds Service shop Query expand all "
            + "Headers shop-account acct_7 Values in the path charge ch_1 Body, decoded from a form");
        await reads(page, "metadata.http.other kept");
        assert.doesNotMatch(await textOf(page), /http\.from_url/);
        await checkScreen(page, "proxied-call");
    });
});
