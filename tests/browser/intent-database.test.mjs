// The page of an intent that writes to a real PostgreSQL: statements, inserts and deletes.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import test from "node:test";

import { checkScreen, openPage, press } from "./support/browser.mjs";
import { HOLD_ALL, startGate } from "./support/gate.mjs";
import { backToDecided, comesFirst, openIntent, reads, textOf, visit } from "./support/intents.mjs";
import { startPostgres } from "./support/postgres.mjs";

/** Tickets 1 to 10 belong to Ann and have 490 comments. The subject of the first is long and has markup. */
const TABLES = `
    CREATE TABLE tickets (id int PRIMARY KEY, email text, subject text);
    INSERT INTO tickets SELECT n, CASE WHEN n <= 10 THEN 'ann@shop.example' END, 'Parcel ' || n
        FROM generate_series(1, 20) AS n;
    UPDATE tickets SET subject = '<b>' || repeat('x', 150) WHERE id = 1;
    CREATE TABLE comments (ticket int REFERENCES tickets ON DELETE CASCADE);
    INSERT INTO comments SELECT n % 10 + 1 FROM generate_series(1, 490) AS n;
    CREATE TABLE refunds (id text PRIMARY KEY, amount numeric(8,2), note text);
    INSERT INTO refunds VALUES ('r1', 5, 'late')`;

/** A gate that holds everything, with the destination `shop`. `submit(payload)` waits for the preview. */
async function shop(t, keys) {
    const gate = await startGate(t, { policy: HOLD_ALL }), { sql, connect } = await startPostgres(t);
    sql(TABLES);
    await gate.ask("PUT", "/v1/destinations/shop", `kind: postgres\nconnect: ${connect}\n${keys}\n`);
    const submit = async (payload) => {
        const id = await gate.submit({ resource: "shop", payload });
        await gate.previewed(id);
        return id;
    };
    return { gate, sql, submit };
}

/** Approves once the dialog has these words. */
async function approve(page, words) {
    await press(page, "Approve …");
    await reads(page.getByRole("dialog"), words);
    await press(page.getByRole("dialog"), "Approve");
}

test("a statement shows its rows, and the measured ones after a cascade was rolled back", async (t) => {
    const { gate, sql, submit } = await shop(t, "statements: [delete]\neffects: public.effects");
    const id = await submit({ sql: "DELETE FROM tickets WHERE email = $1", params: ["ann@shop.example"] });
    const page = await openIntent(t, gate, id);
    const tables = page.getByRole("table", { name: "Affected rows by table" });
    const sample = page.getByRole("table", { name: "Sample of the rows" });
    assert.doesNotMatch(await textOf(page), /DELETE FROM/, "the sample has every row, so the statement is folded");
    await reads(page.locator("#notices"), "This deletes up to 10 rows.");
    await page.getByText("What the agent sent").click();
    await reads(page, /DELETE FROM tickets WHERE email = \$1 \$1 ann@shop.example/);
    await reads(tables, "public.tickets 10 counted without running it");
    await reads(sample, /2 Parcel 2 delete subject "Parcel 2" no row email "ann@shop.example" no row/);
    await reads(sample, '"<b>xxx');
    assert.equal(await sample.getByRole("rowheader").count(), 10);
    await reads(page, /so it can be undone.*Records at most 10, as counted at the target/);
    await checkScreen(page, "statement-held");

    await approve(page, "At most 10 rows in 1 table");
    // The page replaces a state that can be decided on only when it is asked to.
    const update = page.getByRole("button", { name: "Show the current state" });
    await update.or(tables.getByText("public.comments")).waitFor();
    if (await update.isVisible()) await update.click();
    await reads(tables, /public.tickets 10 measured .* public.comments 490 measured/);
    await reads(page, "its rows differed from the approved ones");
    await reads(page, /The gate cannot identify the rows of public.comments/);
    await reads(page.locator("#changed"), "Rows of public.comments: 0 → 490");
    assert.equal(sql("SELECT count(*) FROM comments"), "490");
    await checkScreen(page, "statement-measured");

    const link = await gate.ask("POST", `/v1/intents/${id}/approval-link`, {}, { key: gate.keys.reviewer });
    const linked = await openPage(t, gate, { key: null, hash: `#/link/${link.approvalLinkToken}` });
    await reads(linked, "This deletes up to 500 rows.");
    await reads(linked, /At most 500 rows. This cannot be undone completely: .* public.comments/);

    await approve(page, "At most 500 rows in 2 tables");
    await reads(page, "The statement changed 500 rows.");
    assert.equal(sql("SELECT count(*) FROM comments"), "0");
    assert.doesNotMatch(await textOf(page), /Roll back …/);
    await checkScreen(page, "statement-succeeded");
});

test("an update shows its new values, and is undone apart from a row that is left out", async (t) => {
    const { gate, sql, submit } = await shop(t, "statements: [update]\neffects: public.effects");
    const rules = "gates: [{name: shop, resource: shop, policies: [require_approval_over: 5]}]";
    await gate.ask("PUT", "/v1/policies", { policies: { gates: rules } }, { key: gate.keys.admin });
    const id = await submit({ sql: "UPDATE tickets SET email = NULL WHERE id > 1" });
    const page = await openPage(t, gate);
    await reads(page, /9 fields cleared.* 19 records/);
    assert.doesNotMatch(await textOf(page), /count is unknown/);
    await visit(page, id);
    await reads(page.getByRole("table", { name: "Sample of the rows" }),
        '2 Parcel 2 email "ann@shop.example" null cleared');
    await reads(page.locator("#notices"), "This clears 9 fields");
    await reads(page, "SET email = NULL WHERE id > 1");
    assert.doesNotMatch(await textOf(page), /count is unknown/);
    await checkScreen(page, "statement-update");
    await approve(page, "At most 19 rows in 1 table");
    await page.getByRole("button", { name: "Roll back …" }).waitFor();

    await page.goto(`${gate.url}/#/undo?resource=shop`);
    await page.getByLabel("Leave out 3").check();
    await press(page, "Update the plan");
    await reads(page, "To restore 8 Left out 1");
    await checkScreen(page, "undo-statement");
    await press(page, "Undo …");
    await press(page, "Start and approve");
    await reads(page, "Restored 8 of 9");
    assert.equal(sql("SELECT string_agg(id::text, ' ') FROM tickets WHERE id <= 10 AND email IS NULL"), "3");
    await page.goto(`${gate.url}/#/intents?agent=${(await gate.intent(id)).sender_agent_id}`);
    await reads(page.getByRole("table", { name: "Totals" }), "1 intent 1 undone 19");
});

test("the queue shows a lower bound of cleared fields as such", async (t) => {
    const { gate, submit } = await shop(t, "statements: [update]\neffects: public.effects");
    await submit({ sql: "UPDATE tickets SET email = NULL, subject = DEFAULT WHERE id > 1" });
    await reads(await openPage(t, gate), "At least 9 fields cleared");
});

test("an update shows old and new values before Approve on its page, in dialogs and in its link", async (t) => {
    const { gate, sql, submit } = await shop(t, "statements: [update]\neffects: public.effects");
    const rename = (id) =>
        submit({ sql: "UPDATE tickets SET subject = $1 WHERE id = $2", params: [`Lost ${id}`, id] });
    const ids = [await rename(2), await rename(3)], change = ['"Parcel 2"', '"Lost 2"'];
    const page = await openIntent(t, gate, ids[0]), dialog = page.getByRole("dialog");
    await comesFirst(page, change, "Approve …");
    await checkScreen(page, "update-intent");
    const env = { QGATE_ENDPOINT: gate.url, QGATE_API_KEY: gate.keys.reviewer };
    const diff = execFileSync(gate.bin, ["intent", "diff", ids[0]], { env, encoding: "utf8" });
    assert.match(diff, /^2 +subject +Parcel 2 +Lost 2/m);
    await press(page, "Approve …");
    await comesFirst(dialog, change, "Approve");
    await checkScreen(page, "update-dialog");
    await press(dialog, "Go back");

    const made = await gate.ask("POST", `/v1/intents/${ids[0]}/approval-link`, {}, { key: gate.keys.reviewer });
    const link = await openPage(t, gate, { key: null, hash: `#/link/${made.approvalLinkToken}` });
    await comesFirst(link, change, "Approve …");
    await checkScreen(link, "update-link");

    await page.locator("#to-queue").click();
    await page.getByRole("link", { name: /1 similar request/ }).click();
    await press(page, "Approve 2 …");
    for (const values of [change, ['"Parcel 3"', '"Lost 3"']]) await comesFirst(dialog, values, "Approve 2 intents");
    await checkScreen(page, "update-bulk");
    await press(dialog, "Approve 2 intents");
    for (const id of ids) await gate.reaches(id, "succeeded");
    assert.equal(sql("SELECT count(*) FROM tickets WHERE subject LIKE 'Lost%'"), "2");
});

test("inserts and deletes are not shown as changes from or to null", async (t) => {
    const { gate, sql, submit } = await shop(t, "table: public.refunds\nkey: id\noperations: [insert, delete]");
    const inserting = await submit({ records: [{ op: "insert", id: "r2", set: { amount: 12.5 } }] });
    const deleting = await submit({ records: [{ op: "delete", id: "r1" }] });
    const page = await openIntent(t, gate, inserting);
    await reads(page.locator("#records"), "r2 insert amount no row 12.5");
    assert.doesNotMatch(await textOf(page), /not found|will fail/);
    await checkScreen(page, "insert");

    await visit(page, deleting);
    await reads(page.locator("#records"), 'r1 delete amount 5.00 no row note "late" no row');
    await reads(page.locator("#notices"), "This deletes 1 record.");
    await checkScreen(page, "delete");
    await approve(page, "1 record, 1 delete");
    await backToDecided(page);
    await page.getByRole("button", { name: "Roll back …" }).waitFor();
    assert.equal(sql("SELECT count(*) FROM refunds"), "0");
});

test("a typo beyond the sample of a statement is announced, and left out of a bulk approval", async (t) => {
    const { gate, sql, submit } = await shop(t, "statements: [update]\neffects: public.effects");
    sql("INSERT INTO refunds SELECT 's' || n, 10 FROM generate_series(10, 40) AS n");
    const update = "UPDATE refunds SET amount = CASE WHEN id = $1 THEN amount * 10 ELSE amount * 1.2 END";
    const id = await submit({ sql: update, params: ["s40"] });
    const page = await openIntent(t, gate, id);
    await reads(page, /not shown may have an unusually large change in amount\..*amount changes by up to 900 %/);
    await reads(page.getByRole("table", { name: "Sample of the rows" }), "(+20 %)");
    await page.goto(`${gate.url}/#/held`);
    await page.getByLabel(`Select ${id}`).check();
    await press(page, "Approve 1 …");
    await reads(page.getByRole("dialog"), /0 of 1 intent.*Include 1 with values that are not shown here in full/);
});
