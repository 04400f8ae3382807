// Wherever a person can approve, the old and the new value come before the button.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import test from "node:test";

import { checkScreen, openPage, press } from "./support/browser.mjs";
import { until } from "./support/gate.mjs";
import { backToDecided, comesFirst, openIntent, reads, textOf } from "./support/intents.mjs";
import { startPrices } from "./support/prices.mjs";

const TYPO = ["34", "340"];

test("an intent, its dialogs and its link show the change first, and fold the payload", async (t) => {
    const { gate, ids, price } = await startPrices(t);
    const page = await openIntent(t, gate, ids["BK-007"]), dialog = page.getByRole("dialog");
    await comesFirst(page, TYPO, "Approve …");
    await reads(page, /This has an unusually large change.*It changes a number by more than 10 %\./);
    assert.match(await textOf(page), /34 340 \(\+900 %\)/);
    assert.doesNotMatch(await textOf(page), /records\[|observed|\.yaml/);
    await checkScreen(page, "change-intent");
    await page.getByText("Details", { exact: true }).first().click();
    await reads(page, /gates\.yaml:5.*records\[0\]\.set\.price/);

    await press(page, "Approve the rest of this run …");
    await comesFirst(dialog, TYPO, "Approve the rest of the run");
    assert.doesNotMatch(await textOf(dialog), /CEL/);
    await checkScreen(page, "change-run");
    await press(dialog, "Go back");
    await press(page, "Approve …");
    await comesFirst(dialog, TYPO, "Approve");
    await checkScreen(page, "change-dialog");

    const made = await gate.ask("POST", `/v1/intents/${ids["BK-007"]}/approval-link`, {}, { key: gate.keys.reviewer });
    const link = await openPage(t, gate, { key: null, hash: made.page.slice(1) });
    await comesFirst(link, TYPO, "Approve …");
    await checkScreen(link, "change-link");
    await press(link, "Approve …");
    await comesFirst(link.getByRole("dialog"), TYPO, "Approve");
    await press(link.getByRole("dialog"), "Approve");
    await reads(link, "You approved it. The gate carries it out by itself.");
    await until("the write", () => price("BK-007") === 340);
});

test("a group marks a typo, compares its totals, and approves without the typo", async (t) => {
    const { gate, ids, price } = await startPrices(t);
    const page = await openPage(t, gate), dialog = page.getByRole("dialog");
    await reads(page, "price: total 694 now, 1,099 after");
    await reads(page, "1 unusually large change");
    await checkScreen(page, "change-queue");
    await page.getByRole("link", { name: /similar requests/ }).click();
    // Its new value is close to that of another product, so only the change gives it away.
    await reads(page.locator(".windowed li").first(), /BK-007.*34 → 340.*Unusually large change/);
    await comesFirst(page, TYPO, /^Approve 6/);
    await checkScreen(page, "change-group");

    await press(page, "Approve 6 …");
    await reads(dialog, /5 of 6 intents.*price 660 759 \+15 %.*Include 1 with an unusually large change/);
    await comesFirst(dialog, ["60", "69"], "Approve 5 intents");
    await checkScreen(page, "change-bulk");
    await press(dialog, "Approve 5 intents");
    await reads(page, "You approved 5 intents. The gate carries them out by itself. 1 was left out.");
    await gate.reaches(ids["BK-024"], "succeeded");
    assert.deepEqual([price("BK-024"), price("BK-007")], [345, 34]);
    // Alone in its group, it has nothing to be compared with.
    await reads(page.locator(".windowed"), /^[^%]*\+900 %[^%]*Unusually large change[^%]*$/);
});

test("a number that is an id gets no percentage and no warning", async (t) => {
    const { gate, shop } = await startPrices(t);
    shop.rows.get("BK-020").shelf_id = 3;
    const records = [{ id: "BK-020", set: { price: 72, shelf_id: 30 } }];
    const id = await gate.submit({ resource: "shop.products", payload: { records } });
    await gate.previewed(id);
    const page = await openIntent(t, gate, id);
    await reads(page.locator("#records"), /price 60 72 \(\+20 %\) shelf_id 3 30(?! \()/);
    assert.equal(await page.getByText("unusually large").count(), 0);
    await press(page, "Approve …");
    await reads(page.getByRole("dialog"), /price 60 72 \(\+20 %\) BK-020 shelf_id 3 30(?! \()/);
});

test("the command line shows the change before it approves", async (t) => {
    const { gate, ids } = await startPrices(t);
    const env = { QGATE_ENDPOINT: gate.url, QGATE_API_KEY: gate.keys.reviewer };
    const qgate = (...words) => execFileSync(gate.bin, words, { env, encoding: "utf8" });
    const [{ kind }] = (await gate.ask("GET", "/v1/queue")).groups;
    assert.match(qgate("queue", "show", kind), /total 694 before, 1099 after.*unusually large change: BK-007 price/s);
    const show = (...words) => qgate("intent", "show", ids["BK-007"], ...words);
    assert.match(show(), /^hold .* It changes a number by more than 10 %\.$/m);
    assert.doesNotMatch(show(), /numbers would change/);
    assert.match(show("--output", "wide"), /^hold .* numbers would change/m);
    assert.match(qgate("intent", "approve", ids["BK-007"], "--yes"), /BK-007 +price +34 +340 .*allowed/s);
});

test("after a decision the page says what happens next, and moves on", async (t) => {
    const { gate, ids } = await startPrices(t);
    const ticket = (id) => gate.submit({ resource: "helpdesk.tickets", payload: { id, status: "solved" } });
    await ticket(1);
    const id = await ticket(2);
    const page = await openIntent(t, gate, id);
    await reads(page, "It goes over the limit of 1 record in 1 hour.");
    await press(page, "Approve …");
    await press(page.getByRole("dialog"), "Approve");
    await reads(page.locator("#told"), /If its script has stopped, it has to be started again.*next in the queue/);
    await reads(page.locator("main"), "BK-007");
    await checkScreen(page, "change-moved-on");

    await backToDecided(page);
    await reads(page, /records within 1h Exceeded Already used 2 records This request 1 record Limit 1 record/);
    assert.equal((await gate.intent(ids["BK-007"])).phase, "held");
    await page.getByRole("link", { name: "Budgets", exact: true }).click();
    await reads(page, /records within 1h .* 2 records 1 record Used up/);
    await checkScreen(page, "change-budgets");
});

test("a failed preview shows the new values, and an agent's queue shows no old ones", async (t) => {
    const { gate, shop } = await startPrices(t);
    shop.stop();
    const payload = { records: [{ id: "BK-020", set: { price: 61 } }] };
    const id = await gate.submit({ resource: "shop.products", payload });
    await until("a failed preview", async () =>
        (await gate.intent(id)).reasons.some(({ rule }) => rule === "preview_failed"));
    const page = await openIntent(t, gate, id);
    await reads(page, /What the agent sent.* Record id BK-020 New price 61 .*The target could not be read/);
    await checkScreen(page, "change-unread");

    const own = await openPage(t, gate, { key: gate.keys.agent });
    await reads(own, "Update price of record BK-007");
    assert.doesNotMatch(await own.locator("main").innerText(), /34 →/);
    await checkScreen(own, "change-own-queue");
});

test("the approval of a run can include its waiting requests, without the typo", async (t) => {
    const { gate, ids, price } = await startPrices(t);
    const page = await openIntent(t, gate, ids["BK-020"]), dialog = page.getByRole("dialog");
    await press(page, "Approve the rest of this run …");
    await dialog.getByLabel("Maximum number of further records").fill("10");
    await dialog.getByLabel("Include the 5 other requests of this run").check();
    await press(dialog, "Approve the rest of the run");
    await press(dialog, "Approve 4 intents");
    await reads(page, "You approved this request and the rest of its run.");
    for (const product of ["BK-020", "BK-024"]) await gate.reaches(ids[product], "succeeded");
    assert.deepEqual([price("BK-020"), price("BK-024"), price("BK-007")], [69, 345, 34]);
});
