// The audit page: its sentences, filters and export, and the browser's own check of the entries.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import fs from "node:fs";
import path from "node:path";
import { test } from "node:test";

import { checkScreen, openPage, press, sees, signIn } from "./support/browser.mjs";
import { startCrm } from "./support/crm.mjs";
import { ROOT, startGate, until } from "./support/gate.mjs";
import { startHistory } from "./support/history.mjs";
import { reads } from "./support/intents.mjs";
import { wordingFaults } from "./support/wording.mjs";

const ZONE = "Europe/Berlin";
const VOTE = "approval_vote_recorded";

const SENTENCES = [
    "crm-bot requested a write to billing.refunds. The gate held it for approval under policy",
    "omar approved the write to billing.refunds through the API (2 of 2).",
    "rita recorded the outcome of the write to billing.refunds: it failed, and nothing was done.",
    "changed the role of omar from auditor to reviewer.",
    "group finance to rita, omar, and anyone with the claims /finance. Before: rita.",
    "applied version 2 of the policies, replacing version 1.",
    "allowed the write to mail.send in the name of rita (use 1).",
    "suspended crm-bot, who was active.",
    "<img src=x>\\u202e",
];

/** The lists and names that some sentence needs. Other details may be absent. */
const EVERY_DETAIL = {
    members: [], claims: [], groups: ["finance"], resources: ["*"], running: [], key_ids: ["key_1"],
    sequences: [1], event: "held", said: "in_doubt", cause: "no_role", change: "promote",
    phase: "held", votes: 1, required: 2, node_id: 1, from: "backup", scope: "all", match: null,
    route: "GET /v1/agents", rules: [{ gate: "crm", rule: "block_when" }], approvers: ["agt_1"],
};

const signed = (gate) => until("every entry is signed", async () => {
    const head = await gate.ask("GET", "/v1/audit/checkpoint");
    return head.signed?.size === head.size;
});

function flipped(base64, at) {
    const bytes = Buffer.from(base64, "base64");
    bytes[at] ^= 1;
    return bytes.toString("base64");
}

/** Ways to change the entry of a vote. */
const CHANGES = {
    number: (entry) => { entry.sequence += 10_000; },
    time: (entry) => { entry.created_at = "2020-01-01T00:00:00.000Z"; },
    kind: (entry) => { entry.event_type = "rejected"; },
    actor: (entry) => { entry.actor_id = "agt_0000000000000001"; },
    intent: (entry) => { entry.intent_id = null; },
    votes: (entry) => { entry.metadata.votes += 1; },
    "details that are missing": (entry) => { entry.metadata = null; },
    "bytes that are cut off": (entry) => { entry.leaf = entry.leaf.slice(0, 20); },
    "the actor, and the bytes to match": (entry) => {
        const hex = Buffer.from(entry.leaf, "base64").toString("hex"), other = "07".repeat(8);
        const forged = hex.replace(entry.actor_id.slice("agt_".length), other);
        entry.leaf = Buffer.from(forged, "hex").toString("base64");
        entry.actor_id = `agt_${other}`;
    },
};

test("the audit page", async (t) => {
    const { gate, bot, bulk, refund } = await startHistory(t);
    const page = await openPage(t, gate, { key: gate.keys.auditor, timezoneId: ZONE });
    const main = page.locator("main"), rows = page.locator(".audit tbody tr");
    const marks = () => rows.locator(".mark").allTextContents();
    const shown = async (query = "") => {
        await page.evaluate((hash) => {
            document.querySelector("h1").remove();
            history.pushState(null, "", hash);
            dispatchEvent(new HashChangeEvent("hashchange"));
        }, `#/audit?${query}`);
        await page.locator("h1").waitFor();
        await rows.getByText("Checking").first().waitFor({ state: "detached" });
    };
    /** Changes the answers of one route on their way to the browser, until the test ends. */
    const alter = async (t, name, change) => {
        const matches = ({ pathname }) => pathname === `/v1/audit/${name}`;
        t.after(() => page.unroute(matches));
        await page.route(matches, async (route) => {
            const json = await (await route.fetch()).json();
            await route.fulfill({ json, ...change(json) });
        });
    };

    await t.test("tells entries in sentences, and verifies them with few requests", async () => {
        const proofs = [];
        page.on("request", (request) => request.url().includes("/proof/") && proofs.push(request));
        await page.getByRole("link", { name: "Audit", exact: true }).click();
        const [{ key }] = (await gate.ask("GET", "/v1/audit/keys")).keys;
        await reads(main, `verified 50 of 50 entries with the key ${key.split("+")[1]}.`);
        for (const sentence of SENTENCES) await reads(main, sentence);
        assert.equal(await main.locator("img").count(), 0);

        const { size } = await gate.ask("GET", "/v1/audit/checkpoint");
        await press(page, "Load more");
        await reads(main, "verified 100 of 100 entries");
        await press(page, "Load more");
        await reads(main, `verified ${size} of ${size} entries`);
        await reads(main, "There are no older ones.");
        assert.deepEqual((await rows.locator(".link").allTextContents()).map(Number),
            Array.from({ length: size }, (_, at) => size - 1 - at));
        assert.doesNotMatch(await main.innerText(), /caused the event/);
        assert.ok(proofs.length > 0 && proofs.length < 15, `${proofs.length} proofs`);
    });

    await t.test("exports what is in view as the command line does", async () => {
        await shown(`agent=${bot.id}&kind=rejected,${VOTE},standing_approval_applied`);
        const exported = async (...filters) => {
            const download = page.waitForEvent("download");
            await press(page, "Export CSV");
            const words = ["audit", "query", "--newest", "--tz", ZONE, "-o", "csv", ...filters];
            const env = { QGATE_ENDPOINT: gate.url, QGATE_API_KEY: gate.keys.auditor };
            const text = fs.readFileSync(await (await download).path(), "utf8");
            const options = { env, encoding: "utf8", stdio: "pipe" };
            assert.equal(text, execFileSync(gate.bin, words, options));
            return text;
        };
        const kinds = `rejected,${VOTE},standing_approval_applied`;
        const text = await exported("--agent", bot.id, "--kind", kinds);
        assert.ok(text.includes(`"'=1+1;'@x, ""Zoë"" <img src=x>\\u{202e}\n'-2"`), text);
        await shown();
        assert.match(await exported("--limit", "50"), /omar \(agt_/);
    });

    await t.test("keeps every filter in the address, and links to the intent", async () => {
        await shown("kind=held");
        await page.getByText("More filters").click();
        for (const [label, value] of Object.entries({
            Agent: "crm-bot", Actor: "crm-bot", Resource: "crm.contacts", Gate: "contacts",
            Intent: bulk, "Minimum records": "500", Since: "2025-07-01T09:30",
            Until: "2999-01-01T00:00",
        })) await page.getByLabel(label, { exact: true }).fill(value);
        await page.getByLabel("Phase entered").selectOption("held");
        await page.getByText("Kinds of entry: held").click();
        await page.getByLabel("judged again").check();
        await press(page, "Search");
        await reads(main, "verified 1 of 1 entry");
        assert.deepEqual(Object.fromEntries(new URLSearchParams(page.url().split("?")[1])), {
            agent: "crm-bot", actor: "crm-bot", resource: "crm.contacts", gate: "contacts",
            intent: bulk, phase: "held", min_records: "500", kind: "policy_changed,held",
            since: "2025-07-01T07:30:00.000Z", until: "2998-12-31T23:00:00.000Z",
        });
        assert.equal(await page.getByLabel("Since").inputValue(), "2025-07-01T09:30");
        await rows.getByRole("link", { name: /records (in|to) crm.contacts$| on \d+ contacts$/ }).click();
        await page.locator("main .head", { hasText: bulk }).waitFor();

        await shown("actor=nobody");
        await reads(page.getByRole("alert").last(), /no agent or person has this name/i);
        assert.equal(await page.getByLabel("Actor").inputValue(), "nobody");
    });

    await t.test("offers every kind that the gate has, and has a sentence for it", async (t) => {
        const source = fs.readFileSync(path.join(ROOT, "crates/core/ledger/src/forms/audit/kinds.rs"), "utf8");
        const kinds = /const KINDS[^=]*=([^;]*);/.exec(source)[1].match(/\w+/g);
        await alter(t, "entries", (json) => {
            const [entry] = json.entries, metadata = EVERY_DETAIL;
            json.entries = kinds.map((kind) => ({ ...entry, event_type: kind, metadata }));
        });
        await shown(`intent=${bulk}`);
        const text = await page.locator(".audit table").innerText();
        assert.deepEqual([wordingFaults(text), text.match(/caused the event.*/g)], [[], null]);
        const offered = await page.locator("[name=kind]")
            .evaluateAll((all) => all.map(({ value }) => value));
        assert.deepEqual(offered.sort(), kinds.sort());
    });

    await t.test("follows empty pages, and does not take them for the end", async (t) => {
        const { cursor } = await gate.ask("GET", "/v1/audit/entries?order=newest&limit=1");
        let empty = 22;
        await alter(t, "entries", (json) => {
            if (empty-- > 0) Object.assign(json, { entries: [], cursor });
        });
        await shown();
        await reads(main, "No match so far. Older entries may match too.");
        await press(page, "Load more");
        await reads(main, "verified 50 of 50 entries");
    });

    await t.test("detects a changed entry, and still verifies its neighbours", async (t) => {
        let change, at;
        await alter(t, "entries", ({ entries }) => {
            at = entries.findIndex(({ event_type: kind }) => kind === VOTE);
            change(entries[at]);
        });
        for (const name of Object.keys(CHANGES)) {
            change = CHANGES[name];
            await shown(`intent=${refund}`);
            const found = await marks();
            assert.deepEqual(found, found.map((_, i) => (i === at ? "Changed" : "Verified")), name);
            await reads(main, "The signed audit log does not match 1 entry");
        }
        change = CHANGES.votes;
        await shown(`intent=${refund}`);
        await page.getByText("What the check proves").click();
        await checkScreen(page, "audit-changed");
        const download = page.waitForEvent("download");
        await press(page, "Export CSV");
        const lines = fs.readFileSync(await (await download).path(), "utf8").trim().split("\r\n");
        assert.deepEqual(lines.map((line) => line.split(",").at(-1)), ["check", ...await marks()]);
        await rows.nth(at).getByRole("button").click();
        await reads(page.getByRole("dialog"), "votes 2 The entry differs");
        await checkScreen(page, "audit-entry");
    });

    await t.test("shows a kind that it does not know as text", async (t) => {
        await alter(t, "entries", ({ entries: [entry] }) => {
            Object.assign(entry, { event_type: "constructor", metadata: { note: "<b>new</b>" } });
        });
        await shown("kind=frozen");
        await reads(rows, "caused the event “constructor”. note <b>new</b>");
    });

    const forgeries = {
        "a checkpoint with another root": ["checkpoint", ({ signed }) => {
            const root = signed.note.split("\n")[2];
            signed.note = signed.note.replace(root, flipped(root, 0));
        }],
        "a key that has ended": ["keys", ({ keys }) => { keys[0].until_leaf = 10; }],
        "a key that is not valid yet": ["keys", ({ keys }) => { keys[0].since_leaf = 10_000; }],
    };
    for (const [name, [route, change]] of Object.entries(forgeries)) {
        await t.test(`verifies nothing with ${name}`, async (t) => {
            await alter(t, route, change);
            await shown("kind=frozen");
            await reads(main, "The checkpoint has no valid signature");
            assert.deepEqual(await marks(), ["Not verified"]);
        });
    }

    await t.test("stops when the gate refuses a proof, and continues on request", async (t) => {
        let refused = 0, isBusy = true;
        await alter(t, "proof/inclusion", () => isBusy && ++refused
            && { status: 429, json: { message: "too many requests" } });
        await shown(`intent=${refund}`);
        await reads(main, "The check did not finish. Too many requests.");
        assert.deepEqual([refused, new Set(await marks())], [1, new Set(["Not verified"])]);
        isBusy = false;
        await press(page, "Check again");
        await reads(main, /verified (\d+) of \1 entries/);
    });

    await t.test("verifies an entry once it is signed", async (t) => {
        let isSigned = false;
        await alter(t, "checkpoint", (json) => { if (!isSigned) json.signed = null; });
        await shown("kind=frozen");
        assert.deepEqual(await marks(), ["Not signed yet"]);
        isSigned = true;
        await reads(main, "verified 1 of 1 entry");
    });

    await t.test("says who was refused what, and verifies those entries", async () => {
        const approve = (key) => gate.ask("POST", `/v1/intents/${refund}/approve`, {}, { key });
        await assert.rejects(approve(gate.keys.auditor));
        await assert.rejects(approve("guessed"));
        await shown("kind=action_refused");
        const refused = "The gate refused POST /v1/intents/{id}/approve from";
        await reads(main, `${refused} an unknown caller: its credentials were not valid.`);
        await reads(main, "the write to billing.refunds: it was not permitted for this auditor.");
        const { count } = await gate.ask("GET", "/v1/audit/entries?kind=action_refused");
        await signed(gate);
        await shown("kind=action_refused");
        await reads(main, `verified ${count} of ${count} entries`);
    });

    await t.test("says that it cannot verify without a secure context", async () => {
        await page.evaluate(() => Object.defineProperty(crypto, "subtle", { value: undefined }));
        await shown("kind=frozen");
        await reads(main, "the page is not in a secure context");
        assert.deepEqual(await marks(), ["Not verified"]);
    });

    await t.test("says what a gate in shadow mode would have done", async (t) => {
        const policy = `gates:
  - {name: live, resource: a, policies: [require_approval_over: 9]}
  - {name: trial, resource: a, mode: shadow, policies: [require_approval: always]}`;
        const other = await startGate(t, { policy });
        await other.submit({ resource: "a", payload: {} });
        await signed(other);
        const own = await openPage(t, other, { key: other.keys.auditor });
        await own.getByRole("link", { name: "Audit", exact: true }).click();
        await reads(own.locator("main"), "A gate in shadow mode would have held the write to a, but"
            + " was not enforced. These rules objected: require_approval in trial.");
        await reads(own.locator("main"), /verified (\d+) of \1 entries/);
    });

    await t.test("says that a previewed write was held only if it was", async (t) => {
        const policy = "gates: [{name: g, resource: '*', policies: [require_approval_if_clears]}]";
        const other = await startGate(t, { policy });
        await startCrm(t, other, { rows: [{ id: "a", phone: "1" }, { id: "b", phone: "2" }] });
        for (const [id, phone] of [["a", "3"], ["b", ""]]) {
            const records = [{ id, set: { phone } }];
            await other.submit({ resource: "crm.contacts", payload: { records } });
        }
        await until("one write is done and one is held", async () => {
            const found = await other.ask("GET", "/v1/audit/entries?kind=held,executed");
            return found.entries.length === 2;
        });
        await signed(other);
        const own = await openPage(t, other, { key: other.keys.auditor });
        await own.getByRole("link", { name: "Audit", exact: true }).click();
        await reads(own.locator("main"), "and clear 1. The gate held it for approval.");
        await reads(own.locator("main"), /verified (\d+) of \1 entries/);
        assert.equal(await own.getByText("held it for approval").count(), 1);
        assert.equal(await own.getByText("needed a preview").count(), 2);
    });

    await t.test("is not offered to an agent", async () => {
        await press(page, "Sign out");
        await signIn(page, gate.keys.agent);
        await sees(page, "Ask somebody with the right role");
        assert.equal(await page.getByRole("link", { name: "Audit", exact: true }).count(), 0);
    });
});
