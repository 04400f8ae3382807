// Finding wrong writes and undoing them.

import assert from "node:assert/strict";
import fs from "node:fs";
import { test } from "node:test";

import { PHONE, checkScreen, openPage, press, sees, shoot } from "./support/browser.mjs";
import { startCrm } from "./support/crm.mjs";
import { startGate } from "./support/gate.mjs";
import { comesFirst, openIntent, reads, textOf } from "./support/intents.mjs";

const POLICY = `gates:
  - { name: contacts, resource: crm.contacts, policies: [require_approval_over: 1] }
  - { name: deals, resource: crm.deals, policies: [require_approval_over: 1, require_approvals: 2] }
  - { name: tools, resource: tools.*, policies: [require_approval_when: rollback] }
`;

const rowsOf = (length) => Array.from({ length }, (_, at) => ({ id: `c${at}`, lead_score: 20 + at }));
const scores = (crm) => Array.from(crm.rows.values(), (row) => row.lead_score);
const write = (resource, run, ids, score) =>
    ({ resource, run, payload: { records: ids.map((id) => ({ id, set: { lead_score: score } })) } });

async function confirm(page) {
    await press(page, "Undo …");
    await press(page, "Start and approve");
}

test("wrong writes", async (t) => {
    const gate = await startGate(t, { policy: POLICY }), bot = await gate.register("enrichment-bot");
    const carryOut = async (intents, key = bot.key) => {
        for (const id of await gate.submitAll(intents, key)) await gate.reaches(id, "succeeded");
    };

    await t.test("a reviewer gets from the spike on the Overview to restored data", async (t) => {
        const rows = rowsOf(61), crm = await startCrm(t, gate, { rows });
        await carryOut([write("crm.contacts", "friday", ["c60"], 99)]);
        await carryOut([write("crm.contacts", "sunday", ["c0"], 1)]);
        await carryOut(rows.slice(0, 60).map(({ id }) => write("crm.contacts", "sunday", [id], null)));
        crm.rows.get("c7").lead_score = 55;

        const page = await openPage(t, gate, { hash: "#/overview" }), plot = page.getByRole("slider");
        await plot.press("End");
        while (/Allowed 0/.test(await plot.getAttribute("aria-valuetext"))) await plot.press("ArrowLeft");
        await plot.press("Enter");
        const agent = page.getByRole("table", { name: "Totals" }).getByRole("link", { name: bot.name });
        await agent.waitFor();
        await sees(page, "Clear lead_score of record c59 in crm.contacts");
        await agent.press("Enter");
        await press(page, "Freeze …");
        await page.getByLabel("Reason").fill("It blanks lead scores");
        await press(page, "Freeze it");
        await reads(page, /This agent is frozen.* sunday 61 intents 61 succeeded/);
        await checkScreen(page, "agent");

        await press(page, "Undo the run sunday");
        await reads(page, /To restore 59 Changed by others 1.* c7 Changed by others lead_score null 27 stays 55/);
        await checkScreen(page, "undo-plan");
        const late = await gate.submit(write("crm.contacts", "sunday", ["c1", "c2"], 0), bot.key);
        await gate.previewed(late);
        // Only a write that has run outdates a plan, and a frozen agent makes none.
        const outdate = (route) => route.continue({ postData: { ...route.request().postDataJSON(), digest: "old" } });
        await page.route("**/v1/undos", outdate, { times: 1 });
        await confirm(page);
        await reads(page, /Nothing was started.* Starting it cancels 1 intent/);
        assert.equal(crm.writes, 62);
        await page.getByLabel("Search the records").fill("c0");
        await reads(page, "c0 lead_score null 20");

        crm.refuses = (id) => id === "c9" && 422;
        await page.locator("h1").press("a");
        await page.getByLabel("Reason").fill("The vendor sent empty scores");
        await checkScreen(page, "undo-confirm");
        await page.keyboard.press("Control+Enter");
        await reads(page, /Partly restored.* Restored 58 of 60.* c9 Failed/);
        await checkScreen(page, "undo-result");
        const saving = page.waitForEvent("download");
        await press(page, "Export CSV");
        assert.match(fs.readFileSync(await (await saving).path(), "utf8"), /\r\nfailed,crm.contacts,c9,update,/);

        crm.refuses = undefined;
        await press(page, "Repeat for the rest …");
        await confirm(page);
        await reads(page, "Restored 1 of 2");
        assert.deepEqual(scores(crm), rows.map((row) => row.lead_score).with(7, 55).with(60, 99));
        assert.equal((await gate.intent(late)).phase, "cancelled");

        await page.goto(`${gate.url}/#/audit?kind=undo_started,undo_step_submitted,undo_finished`);
        await reads(page, /verified 6 of 6 entries.* Undo 61 writes to crm.contacts/);
    });

    await t.test("a finger opens a column of the chart", async (t) => {
        const page = await openPage(t, gate, { hash: "#/overview", viewport: PHONE, hasTouch: true });
        await page.locator(".stack > .fill").last().tap();
        await page.getByRole("link", { name: /^Open / }).tap();
        await page.getByRole("table", { name: "Totals" }).waitFor();
        await shoot(page, "spike-by-touch");
    });

    await t.test("a second approver sees the plan, and then what the undo waits for", async (t) => {
        const crm = await startCrm(t, gate, { resource: "crm.deals", rows: rowsOf(2) });
        await carryOut(["c0", "c1"].map((id) => write("crm.deals", "monday", [id], 0)), gate.keys.agent);
        const freeze = await gate.ask("PUT", "/v1/freezes", { scope: "resource", match: "crm.deals", reason: "audit" });
        const first = await openPage(t, gate, { hash: "#/intents?resource=crm.deals" });
        await press(first, "Undo these …");
        await confirm(first);
        await reads(first, "1 of 2 given, you approved");
        const auditor = await openIntent(t, gate, first.url().split("/").at(-1), { key: gate.keys.auditor });
        await reads(auditor, "To restore 2");

        const page = await openPage(t, gate, { key: gate.keys.reviewers[1] });
        await page.getByRole("link", { name: "Undo 2 writes to crm.deals" }).click();
        await reads(page, "c1 lead_score 0 21");
        assert.doesNotMatch(await textOf(page), /Revise|Request changes|standing approval/);
        await checkScreen(page, "undo-review");
        await press(page, "Approve …");
        await reads(page.getByRole("dialog"), "To restore 2");
        await comesFirst(page.getByRole("dialog"), ["0", "21"], "Approve");
        await press(page, "Approve");
        await reads(page, "It is waiting for the end of the freeze");
        await checkScreen(page, "undo-progress");
        const admin = await openPage(t, gate, { key: gate.keys.admin, hash: "#/freezes" });
        await admin.locator(`#${freeze.id}`).click();
        await reads(admin.getByRole("dialog"), /1 allowed intent will run immediately.* crm.deals 1 intent/);
        await checkScreen(admin, "freeze-end");
        await press(admin, "End the freeze");
        await reads(page, "Restored 2 of 2");
        assert.deepEqual(scores(crm), [20, 21]);
    });

    await t.test("a plan of 10,000 records is searched in a document of bounded size", async (t) => {
        const page = await openPage(t, gate);
        await page.route("**/v1/undos/plan", async (route) => {
            const plan = await (await route.fetch()).json(), total = 10_000;
            const items = Array.from({ length: total }, (_, at) => ({ ...plan.items.at(-1), record: `row-${at}` }));
            await route.fulfill({ json: { ...plan, items, total } });
        });
        await page.goto(`${gate.url}/#/agent/${bot.id}`);
        await press(page, "Undo since …");
        await page.getByLabel("Since").fill("2020-01-01T00:00");
        await press(page, "Show the plan");
        await page.getByRole("region", { name: "Records", exact: true }).press("End");
        await reads(page, "to 10,000 of 10,000");
        assert.ok(await page.locator(".item").count() <= 150);
        await page.getByLabel("Search the records").fill("row-7777");
        await reads(page, /1 of 10,000 match.* row-7777/);
    });

    await t.test("a guarded call can be rolled back if its states were kept", async (t) => {
        const id = await gate.submit({ resource: "tools.set_plan", payload: { customer: 7, plan: "free" } });
        const order = await gate.ask("POST", `/v1/intents/${id}/execute`, {}, { key: gate.keys.agent });
        const undo = { function: "set_plan", before: { plan: "team", seats: 5 }, after: { plan: "free", seats: 5 } };
        await gate.ask("POST", `/v1/executions/${order.execution_id}/report`, { status: "succeeded", undo },
            { key: order.execution_token });
        const page = await openIntent(t, gate, id);
        await press(page, "Roll back …");
        await press(page, "Submit the rollback");
        await sees(page.locator(".line.removed"), "free");
        await sees(page.locator(".line.added"), "team");
        await checkScreen(page, "rollback-guarded");
    });

    await t.test("a plan lists an erased write that may belong to the run", async (t) => {
        await startCrm(t, gate, { rows: rowsOf(2) });
        const writes = ["c0", "c1"].map((id) => write("crm.contacts", "tuesday", [id], 0));
        const ids = await gate.submitAll(writes, gate.keys.agent);
        for (const id of ids) await gate.reaches(id, "succeeded");
        await gate.ask("POST", `/v1/intents/${ids[0]}/redact`, { reason: "request 17" }, { key: gate.keys.admin });
        await reads(await openPage(t, gate, { hash: "#/undo?run=tuesday" }), "To restore 1 Hidden or erased 1");
    });
});
