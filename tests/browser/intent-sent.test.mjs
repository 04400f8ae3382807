// What an agent sent is what a person sees before approving: on the page, in the dialog and behind a link.

import assert from "node:assert/strict";
import test from "node:test";

import { PHONE, checkScreen, openPage, press } from "./support/browser.mjs";
import { HOLD_ALL, startGate } from "./support/gate.mjs";
import { backToDecided, openIntent, reads, visit } from "./support/intents.mjs";
import { Digits, Draws, PAYLOADS, asJson, changed, pathsOf } from "./support/payloads.mjs";

/** Set QGATE_SEED and QGATE_ROUNDS to try other payloads, and more of them. */
const SEED = Number(process.env.QGATE_SEED ?? 1), ROUNDS = Number(process.env.QGATE_ROUNDS ?? 1);
const CHANGES = 3;

const isPrimary = (button) => button.evaluate((node) => node.classList.contains("act"));

async function openLink(page, gate, id) {
    const { page: path } = await gate.ask("POST", `/v1/intents/${id}/approval-link`, {}, { key: gate.keys.reviewer });
    await page.evaluate((hash) => { location.hash = hash; }, path.slice(1));
    await page.locator("main .linked .head", { hasText: id }).waitFor();
}

/**
 * Runs in the page. Returns what the payload's card shows, what it says about more, and what it shows once all of that
 * is opened: on the page, and then in the Approve dialog.
 */
function readCards() {
    const read = (card) => {
        const more = () => card.querySelectorAll("button.more, button.rest");
        const seen = { first: card.innerText, more: Array.from(more(), (button) => button.innerText) };
        while (more().length > 0) more()[0].click();
        return { ...seen, opened: card.innerText };
    };
    const page = read(document.querySelector("main .sent"));
    document.getElementById("do-approve").click();
    const open = document.querySelector("dialog[open]"), dialog = read(open.querySelector(".sent"));
    open.close();
    return { page, dialog };
}

test("what the agent sent", async (t) => {
    const gate = await startGate(t, { policy: HOLD_ALL });
    const submit = async (payload, more) => (await gate.ask("POST", "/v1/intents",
        asJson({ resource: "tool", payload, ...more }), { key: gate.keys.agent, type: "application/json" })).intentId;
    const page = await openIntent(t, gate, await submit(undefined, { recordCount: 7 }));
    const card = page.locator("main .sent");
    await reads(card, "The agent did not send the values that it will write. It reports 7 records.");

    await t.test("a change to any value changes what is visible, or the page says how much more there is", async () => {
        const draws = new Draws(SEED);
        const shown = async (payload) => {
            await visit(page, await submit(payload));
            return page.evaluate(readCards);
        };
        for (const [kind, generate] of Array(ROUNDS).fill(Object.entries(PAYLOADS)).flat()) {
            const payload = generate(draws), before = await shown(payload);
            for (let turn = 0; turn < CHANGES; turn += 1) {
                const path = draws.pick(...pathsOf(payload)), other = changed(payload, path, draws);
                for (const [place, after] of Object.entries(await shown(other))) {
                    const which = `${kind}, ${place}, ${path.join(".")} of ${asJson(other).slice(0, 2_000)}`;
                    const isCounted = after.more.some((words) => /\d more /.test(words));
                    assert.ok(after.first !== before[place].first || isCounted, `not visible: ${which}`);
                    assert.ok(after.opened !== before[place].opened, `not visible when opened: ${which}`);
                }
            }
        }
    });

    await t.test("each kind has its view on the page, in the dialog and behind a link", async () => {
        for (const [name, payload, words, marked] of [
            [
                "sql", { sql: "DELETE FROM customers WHERE id IN (1041, 1042)" },
                "Destructive: DELETE DELETE FROM customers WHERE id IN (1041, 1042)", ["DELETE"],
            ],
            ["shell", { command: "cd /srv\nrm old", cwd: "/" }, "cd /srv rm old cwd /", ["rm"]],
            ["file", { content: "a\nb", path: "/etc/x" }, "/etc/x 2 lines a b No newline at end of file", []],
            [
                "edit", { file_path: "a.py", old_string: "a\nb = 1\nc", new_string: "a\nb = 2\nc\nd" },
                /a.py 2 added, 1 removed a - ?b = 1 \+ ?b = 2 c \+ ?d/, [],
            ],
            [
                "money", { amount: new Digits("60000.10"), currency: "EUR", payee: "cus\u202e9" },
                "amount 60000.10 currency EUR payee cus\\u202e9", [],
            ],
            ["http", { method: "DELETE", url: "https://p\u0430y.example/1" }, "DELETE https://p\\u0430y.example/1", []],
        ]) {
            const id = await submit(payload);
            await visit(page, id);
            assert.equal(await page.locator("h1").textContent(), (await gate.intent(id)).title);
            await reads(card, words);
            assert.deepEqual(await card.locator("mark").allInnerTexts(), marked);
            if (["sql", "edit"].includes(name)) await checkScreen(page, `sent-${name}`);
            await openLink(page, gate, id);
            await reads(card, words);
            await press(page, "Approve …");
            await reads(page.getByRole("dialog"), words);
            await page.keyboard.press("Escape");
        }
    });

    await t.test("what a destination can send alongside the payload is shown wherever Approve is", async () => {
        const labels = { action: "close", trigger: "nightly", on_behalf_of: "zoe", recordCount: 9 };
        const id = await submit({ id: 1 }, labels);
        const words = "Action close Trigger nightly On behalf of zoe Records reported 9";
        await visit(page, id);
        await reads(card, words);
        await checkScreen(page, "sent-labels");
        await openLink(page, gate, id);
        await reads(card, words);
        await press(page, "Approve …");
        await reads(page.getByRole("dialog"), words);
        await page.keyboard.press("Escape");
    });

    await t.test("a verified user has a badge wherever Approve is, and no name can imitate it", async () => {
        const proxy = await gate.register("proxy", "agent", { verifies_users: true });
        const write = { resource: "mailbox", payload: { id: 1 } };
        const call = (user, isVerified) =>
            gate.submit({ ...write, on_behalf_of: user, on_behalf_of_verified: isVerified }, proxy.key);
        const badges = (within) => within.locator(".mark.good", { hasText: "Verified user" });
        const [ann, imitation] = [await call("ann", true), await call("Verified user ann", false)];
        await call("bob", true);
        await visit(page, imitation);
        await reads(card, "On behalf of Verified user ann");
        assert.equal(await badges(page).count(), 0);
        for (const open of [() => visit(page, ann), () => openLink(page, gate, ann)]) {
            await open();
            await reads(card, "Verified user ann");
            assert.equal(await badges(card).count(), 1);
        }
        await visit(page, ann);
        await checkScreen(page, "verified-user");
        const { groups: [{ kind }] } = await gate.ask("GET", "/v1/queue?resource=mailbox");
        await page.evaluate((hash) => { location.hash = hash; }, `#/held?kind=${kind}`);
        await reads(page.locator("main"), "Verified user bob");
        await checkScreen(page, "verified-users");
        await press(page, "Approve 3 …");
        await reads(page.getByRole("dialog"), "Verified user bob");
        assert.equal(await badges(page.getByRole("dialog")).count(), 2);
        await page.keyboard.press("Escape");
    });

    await t.test("Approve is not the primary button for deletes: on the page, in a link or in a group", async () => {
        const purge = (id) => submit({ records: [{ id, op: "delete" }] }, { resource: "contacts" });
        const [id] = [await purge(1), await purge(2)];
        for (const open of [() => visit(page, id), () => openLink(page, gate, id)]) {
            await open();
            assert.equal(await isPrimary(page.locator("#do-approve")), false);
        }
        const { groups: [{ kind }] } = await gate.ask("GET", "/v1/queue?resource=contacts");
        await page.evaluate((hash) => { location.hash = hash; }, `#/held?kind=${kind}`);
        const button = page.getByRole("button", { name: "Approve 2 …" });
        assert.equal(await isPrimary(button), false);
        await button.click();
        assert.equal(await isPrimary(page.getByRole("button", { name: "Approve 2 intents" })), false);
        await page.keyboard.press("Escape");
    });

    await t.test("Approve is not the primary button for broken mails or emptied fields", async () => {
        const mail = (body) => ({ to: "ann@x.example", subject: "Hello", body });
        for (const [payload, notice] of [
            [{ messages: [mail("Hi Ann"), mail("Hi Bob")] }, null],
            [{ messages: [mail("Hi Ann"), mail("Hi {{name}}")] }, "1 of 2 messages has unfilled placeholders."],
            [mail("Hi {{name}}"), "It has unfilled placeholders."],
            [{ records: [{ id: 1, set: { phone: "" } }] }, "This sets 1 field to an empty value."],
        ]) {
            await visit(page, await submit(payload));
            if (notice) await reads(page.locator("#notices"), notice);
            assert.equal(await isPrimary(page.locator("#do-approve")), notice === null, notice);
        }
    });

    await t.test("a link shows a broken mail first", async () => {
        const mail = (_, at) => ({ to: `m${at}@x.example`, subject: "Hello", body: at === 9 ? "Hi {{name}}" : "Hi" });
        await openLink(page, gate, await submit({ messages: Array.from({ length: 12 }, mail) }));
        await reads(card, /m9@x.example.*m0@x.example/);
    });

    await t.test("a request for changes needs a message, which the agent gets", async (t) => {
        const id = await submit({ amount: 5_000, currency: "USD", customer: "ada" });
        const phone = await openPage(t, gate, { key: null, viewport: PHONE });
        await openLink(phone, gate, id);
        await press(phone, "Request changes …");
        await press(phone, "Request changes");
        await phone.getByLabel("What should the agent change?").fill("Refund only the shipping.");
        await press(phone, "Request changes");
        const found = await gate.reaches(id, "rejected");
        assert.deepEqual([found.changes_requested, found.decided.reason], [true, "Refund only the shipping."]);
        await visit(page, id);
        await reads(page, /Changes requested by .* through a link/);
    });

    await t.test("a long command is wrapped with its blanks, and a destructive one does not invite", async () => {
        const command = `if true; then\n    echo ${"harmless ".repeat(30)}&& rm -rf /data\nfi`;
        await visit(page, await submit({ command }));
        const lines = await page.locator("main pre.code .line").evaluateAll((all) => all.map((line) =>
            ({ text: line.innerText, isCut: line.scrollWidth > line.clientWidth })));
        assert.deepEqual(lines.map(({ isCut }) => isCut), [false, false, false]);
        assert.match(lines[1].text, /^ {4}echo .* rm -rf \/data/);
        assert.equal(await isPrimary(page.locator("#do-approve")), false);
    });

    await t.test("what was rejected before is approved only with a confirmation", async () => {
        const refund = () => submit({ amount: 7_000, currency: "USD", customer: "eve" });
        const rita = await gate.register("rita", "reviewer");
        await gate.ask("POST", `/v1/intents/${await refund()}/reject`, { reason: "Fraud" }, rita);
        const id = await refund();
        await openLink(page, gate, id);
        await reads(page, /rejected before by rita .*“Fraud”/);
        await visit(page, id);
        await reads(page.locator("#notices"), /rejected before by rita .*“Fraud”/);
        assert.equal(await isPrimary(page.locator("#do-approve")), false);
        await press(page, "Approve …");
        await press(page, "Approve");
        assert.equal((await gate.intent(id)).phase, "held");
        await checkScreen(page, "rejected-before");
        await page.getByLabel(/^I know that rita rejected/).check();
        await press(page, "Approve");
        await backToDecided(page);
        await reads(page, /Approved by \S+ on the review page/);
    });
});
