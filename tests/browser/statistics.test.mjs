// The Overview and the Policies page, and the links that lead from reasons to rules.

import assert from "node:assert/strict";
import { test } from "node:test";

import { checkScreen, openPage, sees } from "./support/browser.mjs";
import { startGate } from "./support/gate.mjs";
import { LONG_NAME, startShop } from "./support/shop.mjs";

const LARGE = "require_approval_when: payload.amount > 200";

const flat = (text) => text.replace(/\s+/g, " ").trim();
const texts = async (locator) => (await locator.allInnerTexts()).map(flat);
const rowOf = (page, text) => page.getByRole("row").filter({ hasText: text });

/** Changes the gate's answers to requests for statistics. */
function alter(page, change) {
    return page.route("**/v1/statistics?*", async (route) => {
        const json = await (await route.fetch()).json();
        await route.fulfill({ json: { ...json, ...await change(json) } });
    });
}

test("a gate that has decided requests", async (t) => {
    const { gate, earlier, shadowed } = await startShop(t);

    await t.test("the overview has the figures, and they lead to their entries", async (t) => {
        const page = await openPage(t, gate, { key: gate.keys.auditor, hash: "#/overview" });
        await sees(page, "Used up");
        assert.deepEqual(await texts(page.locator(".figures dt + dd a")),
            ["114", "80", "30", "3", "1"]);
        const stopped = await texts(page.locator("#stopped li"));
        assert.equal(stopped[0], `${LARGE} 23 23 held refunds`);
        assert.ok(stopped[2].endsWith("amount > 5000 2 2 blocked refunds, no longer in force"));
        assert.deepEqual(await texts(page.locator("#reviews .part")),
            ["24 approved", "3 rejected", "3 awaiting approval"]);
        assert.deepEqual(await texts(page.locator("#tight li > b")), ["Used up", "72%"]);
        await sees(page.locator("#agents"), LONG_NAME);
        await checkScreen(page, "overview");

        await page.locator(".figures").getByRole("link", { name: "3", exact: true }).click();
        await sees(page, "3 entries in view.");
        await page.goBack();
        await page.getByRole("link", { name: LONG_NAME }).click();
        await sees(page.getByRole("table", { name: "Runs" }), "9 intents");
    });

    await t.test("the chart is read with the keyboard, and as a table", async (t) => {
        const page = await openPage(t, gate, { hash: "#/overview" });
        await page.getByLabel("Period").selectOption("Last hour");
        await sees(page, "Requests per minute");
        const plot = page.getByRole("slider"), spoken = () => plot.getAttribute("aria-valuetext");
        assert.equal(await spoken(), "Whole period Allowed 80 Held 30 Duplicate 1 Blocked 3");
        await plot.press("Home");
        assert.match(await spoken(), /to \d\d:\d\d Allowed 0 Held 0 Duplicate 0 Blocked 0$/);
        await page.getByText("View as a table").click();
        const allowed = await texts(page.locator("#over-time td[data-title=Allowed]"));
        assert.equal(allowed.reduce((sum, text) => sum + Number(text), 0), 80);
        await plot.press("End");
        while (/Allowed 0 Held 0/.test(await spoken())) await plot.press("ArrowLeft");
        await plot.press("Enter");
        await sees(page, /^\d+ intents?$|entr(y|ies) in view/);
    });

    await t.test("columns are local days, also when the clocks change", async (t) => {
        const page = await openPage(t, gate, { key: null, timezoneId: "Europe/Berlin" });
        const columns = await page.evaluate(async () => {
            const { columnsOf, periodOf } = await import("./ui/statistics/period.js");
            const since = "2026-10-23T22:00:00.000Z";
            const intervals = ["24T21", "24T22", "25T22", "25T23"]
                .map((hour) => ({ start: `2026-10-${hour}:00:00.000Z`, decisions: { held: 1 } }));
            const found =
                { since, covered_since: since, until: "2026-10-26T12:00:00.000Z", intervals };
            return columnsOf(periodOf(new URLSearchParams("period=30d")), found);
        });
        assert.deepEqual(columns.map(({ title, counts }) => [title, counts.held]),
            [["Sat, Oct 24", 1], ["Sun, Oct 25", 2], ["Mon, Oct 26", 1]]);
    });

    await t.test("each rule has its figures, and one that only annoys stands out", async (t) => {
        const page = await openPage(t, gate, { hash: "#/policies" });
        await sees(page, "1 rule is almost always approved");
        const figures = (text) => texts(rowOf(page, text).locator("td:not(:first-child) b"));
        assert.deepEqual(await figures(LARGE), ["23", "0", "100%"]);
        assert.deepEqual(await figures("payload.country"), ["6", "0", "50%"]);
        assert.deepEqual(await figures("require_approval_if_clears"), ["1", "0"]);
        assert.deepEqual(await figures("amount > 2000"), ["0", "1"]);
        assert.deepEqual(await figures("amount > 5000"), ["0", "2"]);
        assert.deepEqual(await figures("No policy covers"), ["1", "0"]);
        assert.deepEqual(await figures("amount > 100"), ["12", "0", "1"]);
        assert.equal(await rowOf(page, "Almost always approved").count(), 1);
        await sees(page,
            "They would have stopped 12 intents, of which the enforced rules allowed 1.");
        await checkScreen(page, "policies");
    });

    await t.test("a reason leads to its rule in the version that gave it", async (t) => {
        const page = await openPage(t, gate);
        const arrives = async () => {
            await sees(page, "This is version 1, which is no longer in force.");
            assert.ok(flat(await page.locator("tr.linked-to:focus").innerText()).startsWith(LARGE));
        };
        await page.getByRole("link", { name: "View the rule" }).and(page.getByTitle("gates.yaml:5")).click();
        await arrives();
        await page.goto(`${gate.url}/#/intent/${earlier}`);
        await page.locator(".reasons details", { hasText: "gates.yaml:5" }).getByText("Details").click();
        await page.getByRole("link", { name: "gates.yaml:5" }).click();
        await arrives();
        await page.locator(".policy-files summary").click();
        assert.equal(flat(await page.locator(".line.place").innerText()), `- ${LARGE}`);
        await checkScreen(page, "policies-earlier");
        await page.goto(`${gate.url}/#/budgets`);
        await page.getByRole("link", { name: /^gates.yaml:/ }).first().click();
        await sees(page.locator("tr.linked-to"), "name: daily");
    });

    await t.test("the history shows who changed what", async (t) => {
        const page = await openPage(t, gate, { hash: "#/policies/history" });
        const newest = page.getByRole("listitem").first();
        await sees(newest, "Added stricter-refunds");
        await sees(newest, "Changed refunds");
        await newest.getByText("was changed").click();
        await sees(newest.locator(".line.removed"), "payload.amount > 5000");
        await sees(newest.locator(".line.added"), "mode: shadow");
        await checkScreen(page, "policy-history");
    });

    await t.test("an intent shows its shadow result, but not to its agent", async (t) => {
        const page = await openPage(t, gate, { hash: `#/intent/${shadowed}` });
        const section = page.getByRole("region", { name: "Shadow mode Not enforced" });
        await sees(section, "would have held this intent for approval");
        await checkScreen(page, "intent-shadow");
        await section.getByText("Details").click();
        await section.getByRole("link").click();
        await sees(page.locator("tr.linked-to"), "payload.amount > 100");

        const own = await gate.submit({ resource: "shop.refund",
            payload: { order: 0, customer: "c", amount: 250 } });
        const agent = await openPage(t, gate, { key: gate.keys.agent, hash: `#/intent/${own}` });
        await agent.locator(".reasons summary").first().click();
        await sees(agent, "gates.yaml:");
        const hidden = agent.locator("a[href*='#/policies'], a[href*='#/overview'], .in-shadow");
        assert.equal(await hidden.count(), 0);
    });

    await t.test("figures that are late or cover less than the period say so", async (t) => {
        const page = await openPage(t, gate);
        let release;
        const released = new Promise((resolve) => { release = resolve; });
        await alter(page, ({ until }) =>
            released.then(() => ({ complete: false, covered_since: until })));
        await page.goto(`${gate.url}/#/policies?version=1&file=gates.yaml&line=5`);
        await sees(page, "Counting what each rule did");
        release();
        await sees(page, "These figures cover a shorter period.");
        await sees(page.locator("tr.linked-to:focus"), "100%");
        await page.getByRole("link", { name: "Overview" }).click();
        await page.getByRole("slider").waitFor();
        await sees(page, "These figures cover a shorter period.");
    });
});

test("a gate without requests says so", async (t) => {
    const gate = await startGate(t);
    const page = await openPage(t, gate, { hash: "#/overview?period=nonsense" });
    await sees(page, "No agent made a request in this period.");
    await sees(page, "No budget has used half of its limit.");
    await checkScreen(page, "overview-empty");
    await page.goto(`${gate.url}/#/policies?version=7`);
    await sees(page, "The policies have versions 1 to 1.");
});
