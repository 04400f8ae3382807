// The page of an intent that writes to a real PostgreSQL: statements, inserts and deletes.

import assert from "node:assert/strict";
import test from "node:test";

import { checkScreen, openPage, press } from "./support/browser.mjs";
import { HOLD_ALL, startGate } from "./support/gate.mjs";
import { openIntent, reads, textOf, visit } from "./support/intents.mjs";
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
    await reads(page, /DELETE FROM tickets WHERE email = \$1 \$1 ann@shop.example/);
    await reads(tables, "public.tickets 10 counted without running it");
    await reads(sample, '"subject":"<b>xxx');
    assert.equal(await sample.getByRole("cell").count(), 10);
    await reads(page, /Records at most 10, by the target In the payload unknown: \S+ holds a filter/);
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
    await reads(linked, "At most 500 rows. A statement cannot be rolled back afterwards.");

    await approve(page, "At most 500 rows in 2 tables");
    await reads(page, "The statement changed 500 rows.");
    assert.equal(sql("SELECT count(*) FROM comments"), "0");
    assert.doesNotMatch(await textOf(page), /Roll back …/);
    await checkScreen(page, "statement-succeeded");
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
    await page.getByRole("button", { name: "Roll back …" }).waitFor();
    assert.equal(sql("SELECT count(*) FROM refunds"), "0");
});
