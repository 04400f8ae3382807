// What an intent would change: the summary, filters, long lists, and mails.

import assert from "node:assert/strict";
import test from "node:test";

import { checkScreen, painted, press } from "./support/browser.mjs";
import { HOLD_ALL, incident, startGate } from "./support/gate.mjs";
import { contacts, openIntent, overwriting, reads, textOf, visit } from "./support/intents.mjs";

async function goTo(page, number) {
    await page.getByLabel("Go to number").fill(String(number));
    await press(page, "Go");
}

test("an overwritten CRM is seen field by field, filtered, searched and approved", async (t) => {
    const { gate, crm, id, records } = await overwriting(t);
    const page = await openIntent(t, gate, id, { key: (await gate.register("rita", "reviewer")).key });
    const list = page.locator("#records");
    for (const words of ["Records 847", "Fields cleared 705", "once for each record", "it resumes where it stopped"]) {
        await reads(page, words);
    }
    const lost = (field) => records.filter(({ id: record, set }) =>
        [null, ""].includes(set[field]) && ![null, ""].includes(crm.rows.get(record)[field]));
    const [blanked] = lost("lead_score");
    await reads(list, `lead_score ${crm.rows.get(blanked.id).lead_score} null cleared`);
    const summary = page.getByRole("table", { name: "Changes by field" });
    for (const field of ["lead_score", "phone"]) {
        await reads(summary, new RegExp(`${field} \\d+ ${lost(field).length} `));
    }
    assert.doesNotMatch(await textOf(page), /risk/i);
    await checkScreen(page, "intent-held");

    await goTo(page, 51);
    await reads(page, /Records 51 to \d+ of 847/);
    await page.getByRole("button", { name: /^Only changed/ }).click();
    await reads(page, "829 of 847 match");
    await page.getByRole("button", { name: /^Only cleared/ }).click();
    await press(summary, "phone");
    await reads(page, `${lost("phone").length} of 847 match`);
    await checkScreen(page, "intent-filtered");
    await press(page, "Show all");
    const last = records.at(-1).id;
    await page.getByLabel("Search the records").fill(last.toLowerCase());
    await reads(page, "1 of 847 match");
    await reads(list, last);

    await press(page, "Approve …");
    await reads(page.getByRole("dialog"), "705 fields cleared");
    await checkScreen(page, "intent-approve");
    assert.equal(crm.writes, 0, "viewing decides nothing");
    await press(page, "Approve");
    await reads(page, "You approved it");
    const done = await gate.reaches(id, "succeeded");
    await reads(page, "Carried out by the gate");
    assert.equal(crm.writes, 829, "each record that changes is written once");
    assert.equal(done.votes[0].name, "rita");
});

test("a record that is not there is announced, and Approve is not offered", async (t) => {
    const rows = Array.from({ length: 6 }, (_, at) => ({ id: `c${at + 1}`, phone: "555" }));
    const { gate, crm, blank } = await contacts(t, { rows });
    const page = await openIntent(t, gate, await blank("c1", "c2", "gone"));
    await reads(page.locator("#notices"), "cannot be approved, because it would fail. The target does not have 1 of");
    assert.equal(await page.locator("#do-approve").count(), 0);
    await reads(page.locator("#records"), /gone not found The target has no such record.$/);
    assert.equal(await page.locator(".tiles, .sieve, #range").count(), 0, "a short list needs no summary");
    await checkScreen(page, "intent-missing");

    await visit(page, await blank(...crm.rows.keys(), "gone"));
    await page.getByRole("button", { name: /^Not found/ }).click();
    await reads(page, "1 of 7 match");
    await reads(page.locator("#records"), /New gone not found The target has no such record.$/);
});

test("100,000 records scroll in a document of bounded size", async (t) => {
    const gate = await startGate(t, { policy: HOLD_ALL });
    // Records of different heights, so that no estimate is right.
    const records = Array.from({ length: 100_000 }, (_, at) =>
        ({ id: `r${at + 1}`, set: at > 500 && at % 7 === 0 ? { a: 1, b: 2, c: 3 } : { a: at === 77_778 ? "" : 1 } }));
    const id = await gate.submit({ resource: "crm.import", payload: { records } });
    const page = await openIntent(t, gate, id), list = page.locator("#records");
    const isBounded = async () => assert.ok(await page.locator("*").count() < 3_000);
    await reads(page, /Records 1 to \d+ of 100,000/);
    await isBounded();
    await list.evaluate((node) => { node.scrollTop = node.scrollHeight; });
    await reads(page, "to 100,000 of 100,000");
    await reads(list, "r100000");
    await isBounded();
    await goTo(page, 54_321);
    await reads(page, "Records 54,321 to");

    // The first visible record moves by exactly what is scrolled, while blocks come and go.
    for (const step of [...Array(8).fill(-400), ...Array(16).fill(400)]) {
        const item = await list.evaluateHandle((node) => Array.from(node.querySelectorAll(".item"))
            .find((one) => one.getBoundingClientRect().top > node.getBoundingClientRect().top));
        const top = () => item.evaluate((node) => node.getBoundingClientRect().top);
        const before = await top();
        await list.evaluate((node, by) => node.scrollBy(0, by), step);
        await painted(page);
        assert.ok(Math.abs(before - step - await top()) <= 2, `scrolled by ${step}`);
    }
    await isBounded();
    await page.getByRole("button", { name: /^Would be empty/ }).click();
    await reads(page, "1 of 100,000 match");
    await reads(list, "r77779");
});

test("mails are shown as mails, the broken ones first", async (t) => {
    const gate = await startGate(t);
    const intent = incident("broken-template.json"), { messages } = intent.payload;
    const broken = messages.filter(({ body }) => /\{\{|\{%/.test(body));
    const page = await openIntent(t, gate, await gate.submit(intent));
    await reads(page, `${broken.length} of ${messages.length} messages have unfilled placeholders`);
    const mails = page.locator("#records article");
    await reads(mails.nth(1), `To ${broken[1].to} Subject ${broken[1].subject} ${broken[1].body}`);
    assert.deepEqual(await mails.first().locator("mark").allInnerTexts(), ["{{customer_name}}"]);
    await checkScreen(page, "intent-mails");
    await goTo(page, broken.length + 1);
    await reads(page.locator("#records article:not(.broken)").first(), /Number 2 .* id msg-0001/);
});

test("records of any shape are a table, and mails of any shape are mails", async (t) => {
    const gate = await startGate(t, { policy: HOLD_ALL });
    const rows = Array.from({ length: 60 }, (_, at) => `c${at + 1};Ann;\n`).join("");
    const mail = (to) => ({ to, subject: "Your order", body: "<p>It is on its way.</p>" });
    const [from, to, subject, text] = ["shop@x.example", "ann@x.example", "Your order", "Hello {{name}}"];
    const whole = [`From ${from}`, `To ${to}`, `Subject ${subject}`, text, "not filled in {{name}}"];
    const postmark = { From: from, To: to, Cc: null, Subject: subject, TextBody: text };
    const address = (email) => ({ emailAddress: { address: email } });
    const content = [{ type: "text/plain", value: text }];
    const html = `<style>p {}</style><p>${text}, <a href="https://x.example/pay">pay</a> &amp; go</p>`;
    let page;
    for (const [payload, all] of [
        [
            { mode: "overwrite", file: btoa(`id;name;phone\n${rows}`) },
            ["Would be empty 60", "c1 name unknown \"Ann\"", /1 to \d+ of 60/, "mode overwrite"],
        ],
        [
            { action: "delete", ids: [101, 102] },
            ["Records 2", "102 listed without new values", "1 to 2 of 2", "action delete"],
        ],
        [
            { arguments: JSON.stringify({ messages: [mail(to), mail("bob@x.example")] }) },
            ["Mails 2", "To bob@x.example", "Subject Your order", " It is on its way. "],
        ],
        [[postmark, postmark], ["2 mails", ...whole]],
        [postmark, whole],
        [
            { messages: [mail(["bob@x.example", "cy@x.example"]), { from, to: [to], subject, text }] },
            ["2 mails", /Number 2 not filled in .* Number 1 To bob@x.example, cy@x.example/, ...whole],
        ],
        [{ personalizations: [{ to: [{ email: to }] }], from: { email: from }, subject, content }, whole],
        [{ message: { subject, from: address(from), toRecipients: [address(to)], body: { content: text } } }, whole],
        [{ from, to, subject, html }, [...whole, "HTML Hello {{name}}, pay (https://x.example/pay) & go"]],
        [{ from, to, subject, text: `${text}, write to <help@x.example>` }, [...whole, "<help@x.example>"]],
    ]) {
        const id = await gate.submit({ resource: "anything", payload });
        if (page) await visit(page, id);
        page ??= await openIntent(t, gate, id);
        for (const words of all) await reads(page, words);
    }
    await checkScreen(page, "intent-mail");
});

test("the details say how the records were counted, as text", async (t) => {
    const gate = await startGate(t, { policy: HOLD_ALL });
    const submit = (payload, recordCount) => gate.submit({ resource: "crm", payload, recordCount });
    const list = Array.from({ length: 300 }, (_, id) => ({ id }));
    const page = await openIntent(t, gate, await submit({ contacts: list }));
    const details = page.getByRole("region", { name: "Details" });
    const unfold = () => details.getByText("Technical details").click();
    await unfold();
    await reads(details, /Records 300 Requested .* In the payload 300 records in \$\.contacts/);
    await checkScreen(page, "counted");
    const cases = [
        [{ contacts: list }, 400, /Records 400, as reported by the agent .* In the payload 300 records/],
        [{ filter: { status: "lost" } }, undefined, "In the payload unknown: $.filter holds a filter"],
        [{ "<b>x</b>": list }, undefined, /In the payload 300 records in \S*<b>x<\/b>/],
        [{ id: 7, owner: "ann" }, undefined, /Records 1 Requested .* Technical details Agent ID/],
    ];
    for (const [payload, recordCount, words] of cases) {
        await visit(page, await submit(payload, recordCount));
        await unfold();
        await reads(details, words);
    }
});
