// What an agent did and who approved it, and what is connected to the gate.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import fs from "node:fs";
import test from "node:test";

import { checkScreen, openPage, press } from "./support/browser.mjs";
import { freePorts, until } from "./support/gate.mjs";
import { reads } from "./support/intents.mjs";
import { startPrices } from "./support/prices.mjs";

test("the list has one row for each intent, with periods and the command line's spreadsheet", async (t) => {
    const { gate, ids, reprice } = await startPrices(t);
    const maria = await gate.register("=Maria", "reviewer");
    await gate.ask("POST", `/v1/intents/${ids["BK-020"]}/approve`, {}, { key: maria.key });
    await gate.ask("POST", `/v1/intents/${ids["BK-007"]}/reject`, {}, { key: maria.key });
    await gate.reaches(ids["BK-020"], "succeeded");
    const small = await reprice("BK-020", 70);
    await gate.reaches(small, "succeeded");

    const page = await openPage(t, gate, { hash: "#/intents", timezoneId: "UTC" });
    const row = (id) => page.getByRole("row").filter({ hasText: id });
    await reads(row(ids["BK-020"]), /price 60 → 69 \(\+15 %\) Approved by =Maria Succeeded/);
    await reads(row(ids["BK-007"]), /34 → 340.*Rejected by =Maria Rejected/);
    await reads(row(small), /69 → 70.*Allowed by policy Succeeded/);
    await checkScreen(page, "history");
    await page.getByRole("link", { name: "Last 7 days" }).click();
    await page.locator(".periods [aria-current]").waitFor();

    const [saved] = await Promise.all([page.waitForEvent("download"), press(page, "Export the list as CSV")]);
    const file = fs.readFileSync(await saved.path(), "utf8");
    const env = { QGATE_ENDPOINT: gate.url, QGATE_API_KEY: gate.keys.auditor };
    const list = (...words) => execFileSync(gate.bin, ["intent", "list", ...words], { env, encoding: "utf8" });
    assert.equal(file, list("--since", "yesterday", "--output", "csv"));
    assert.match(file, /,BK-020 price: 60 -> 69,1,approved by =Maria,succeeded,spring-prices,UTC\r\n/);
    assert.match(list("--since", "yesterday"), /approved by =Maria .* BK-020 price: 60 -> 69/);
    assert.equal(list("--until", "yesterday", "--output", "csv").trim().split("\n").length, 1);
});

test("an admin lands on what is connected, and each other role on its own page", async (t) => {
    const { gate, shop, reprice } = await startPrices(t);
    const url = `http://127.0.0.1:${await freePorts(1)}/hook`;
    await gate.ask("PUT", "/v1/channels/ops", `kind: webhook\nurl: ${url}\nevents: [held]\n`);
    await reprice("BK-020", 600);
    const hasFailed = async () => (await gate.ask("GET", "/v1/channels/ops/deliveries")).deliveries[0]?.error;
    await until("a failed delivery", hasFailed);
    await gate.register("idle-bot");

    const page = await openPage(t, gate, { key: gate.keys.admin, hash: "" });
    const row = (name) => page.getByRole("row").filter({ hasText: name });
    await reads(page, "There is no continuous backup.");
    await reads(row("shop.products"), /rest No known fault .*(ago|now) Awaiting approval/);
    await reads(row("ops"), /webhook Failing None recently 1 failure .*being retried/);
    await reads(row("idle-bot"), "Agent Active Never");
    await checkScreen(page, "connections");
    shop.stop();
    await reprice("BK-021", 800);
    await page.reload();
    await reads(row("shop.products"), "Cannot be read");
    const isCut = await page.locator(".who > span").evaluate((name) => name.scrollWidth > name.clientWidth);
    assert.equal(isCut, false, "the links leave room for the admin's name");

    const operator = await gate.register("olga", "operator"), { reviewer, auditor, agent } = gate.keys;
    const homes = { Queue: reviewer, Audit: auditor, Cluster: operator.key, Intents: agent };
    for (const [title, key] of Object.entries(homes)) {
        await (await openPage(t, gate, { key, hash: "" })).getByRole("heading", { level: 1, name: title }).waitFor();
    }
});
