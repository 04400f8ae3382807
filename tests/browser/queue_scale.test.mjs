// The queue with thousands of held intents: what it costs a person, and the browser.

import assert from "node:assert/strict";
import { test } from "node:test";

import { openPage, painted, press, sees } from "./support/browser.mjs";
import { HOLD_ALL, startGate } from "./support/gate.mjs";
import { focusIsOn, ofKind } from "./support/queue.mjs";

test("one person decides 3,000 intents of 20 kinds, sees each kind, and clicks at most 100 times", async (t) => {
    const gate = await startGate(t, { policy: HOLD_ALL });
    const resources = Array.from({ length: 20 }, (_, at) => `crm.table_${at}`);
    const byKind = resources.map((resource) => ofKind(resource, 150));
    await gate.submitAll(byKind[0].flatMap((_, at) => byKind.map((intents) => intents[at])));
    const began = performance.now();
    const page = await openPage(t, gate);
    await page.evaluate(() => {
        window.clicks = 0;
        addEventListener("click", () => { window.clicks += 1; }, { capture: true });
    });
    await sees(page, "3,000 intents in 20 groups");
    await page.locator(".kinds a").first().click();
    const seen = [];
    for (let turn = 0; turn < resources.length; turn += 1) {
        await sees(page, "What differs");
        seen.push(await page.locator("h1").innerText());
        const verb = turn % 5 === 4 ? "Reject" : "Approve";
        await press(page, `${verb} 150 …`);
        await press(page, `${verb} 150 intents`);
        await page.getByRole("link", { name: turn < 19 ? "Next in queue" : "Back to the queue" }).click();
    }
    await sees(page, "Nothing is awaiting approval");
    const clicks = await page.evaluate(() => window.clicks);
    t.diagnostic(`${clicks} clicks, ${Math.round((performance.now() - began) / 1_000)} s`);
    assert.ok(clicks <= 100, `${clicks} clicks`);
    assert.deepEqual(seen.sort(), resources.sort());
    const { phases } = await gate.ask("GET", "/v1/metrics");
    assert.deepEqual([phases.held, phases.allowed, phases.rejected], [0, 2_400, 600]);
});

test("10,000 held intents are one list, of which few are in the document", async (t) => {
    const gate = await startGate(t, { policy: HOLD_ALL });
    const ids = await gate.submitAll(ofKind("crm.contacts", 10_000));
    const page = await openPage(t, gate);
    await sees(page, "10,000 intents in 1 group");
    await page.locator(".kinds a[data-row]").click();
    await page.getByLabel(`Select ${ids[0]}`).check();
    for (const at of [1_000, 9_999, 5_432]) {
        await page.locator(".windowed").evaluate((list, share) => {
            scrollTo(0, scrollY + list.getBoundingClientRect().top + list.offsetHeight * share - 200);
        }, at / ids.length);
        await sees(page, ids[at]);
        const { y } = await page.locator(`#${ids[at]}`).boundingBox();
        assert.ok(y > 0 && y < 800, `row ${at} is at ${y}`);
        const elements = await page.locator("body *").count();
        assert.ok(elements < 1_500, `${elements} elements`);
    }

    await page.locator(`#${ids[5_432]}`).click();
    await press(page, "Reject …");
    await press(page, "Reject");
    await sees(page, /You rejected it.* The next in the queue/);
    await page.goBack();
    await focusIsOn(page, ids[5_433]);
    await painted(page);
    await focusIsOn(page, ids[5_433]);

    await press(page, "Approve 1,000 …");
    await sees(page, "8,999 more stay in the queue");
    await page.locator("dialog button[type=submit]").click();
    await sees(page, "You approved 1,000 intents");
    assert.equal((await gate.ask("GET", "/v1/metrics")).phases.held, 8_999);
});
