// Opens the page of one intent in each state that the checker of the guarantees reaches.
//
// The checker fails if it reaches a state that states.json lacks. A state is a phase with the result of
// shadow gates, a reason of the gate itself, or another fact that changes the page.

import assert from "node:assert/strict";
import { once } from "node:events";
import fs from "node:fs";
import http from "node:http";
import { json } from "node:stream/consumers";
import { test } from "node:test";

import { openPage } from "./support/browser.mjs";
import { HOLD_ALL, startGate, until } from "./support/gate.mjs";
import { textOf } from "./support/intents.mjs";

const STATES = JSON.parse(fs.readFileSync(new URL("states.json", import.meta.url), "utf8"));

const POLICY = `lookups:
  account: { destination: accounts, path: "/{payload.account}" }
  patient: { destination: accounts, path: /broken, retry_for: 10m }
resources:
  payout.declared:
    schema: { properties: { amount: { type: number } } }
    amount: { value: payload.amount, currency: USD, unit: minor }
gates:
  - name: payouts
    resource: payout.*
    policies: [require_approval_when: payload.amount > 100, block_when: payload.amount > 1000]
  - { name: writes, resource: payout.written, trigger: write, policies: [require_approvals: 2] }
  - { name: pairs, resource: payout.pair, policies: [require_approvals: 2] }
  - { name: balance, resource: payout.checked, policies: [block_when: payload.amount > lookup.account.balance] }
  - { name: retried, resource: payout.retried, policies: [block_when: lookup.patient == null] }
  - { name: mandates, resource: mandate, policies: [require_approval: always] }
  - { name: allows, resource: payout.allow, mode: shadow, policies: [block_when: payload.amount < 0] }
  - { name: holds, resource: payout.hold, mode: shadow, policies: [require_approval: always] }
  - { name: blocks, resource: payout.block, mode: shadow, policies: [block_when: payload.amount > 0] }
  - name: repeats
    resource: payout.duplicate
    mode: shadow
    policies: [idempotency_key: { key: payee, window_seconds: 3600 }]
`;
const [ALLOWED, HELD, BLOCKED] = [50, 500, 5_000];
const SHADOW_TEXTS = {
    allow: "had no objection", hold: "would have held", block: "would have blocked", duplicate: "would have refused",
};

/** Every account exists. The bank refuses to show `broken`, and never answers about `silent`. */
async function startBank(t, gate) {
    const balances = new Map();
    const server = http.createServer(async (request, response) => {
        const id = request.url.slice(1);
        if (id === "silent") return;
        if (request.method !== "GET") balances.set(id, (await json(request)).balance);
        response.writeHead(id === "broken" ? 403 : 200, { "Content-Type": "application/json" })
            .end(JSON.stringify({ id, balance: balances.get(id) ?? 900 }));
    });
    await once(server.listen(0, "127.0.0.1"), "listening");
    t.after(() => server.close().closeAllConnections());
    const url = `http://127.0.0.1:${server.address().port}`, record = `{url: "${url}/{{ record.id }}"}`;
    await gate.ask("PUT", "/v1/destinations/accounts", `{kind: http, url: "${url}", read_only: true}`);
    await gate.ask("PUT", "/v1/destinations/mandate", `{kind: rest, read: ${record}, write: ${record}}`);
    return balances;
}

/** For each phase and each other state, a function that brings a new intent there and returns its id. */
function recipes(gate, balances) {
    let count = 0;
    const submit = (resource, amount, { account = `a${++count}`, ...more } = {}) =>
        gate.submit({ resource, payload: { amount, account, payee: "ada" }, ...more });
    const post = (id, verb, body = {}, key = gate.keys.reviewer) =>
        gate.ask("POST", `/v1/intents/${id}/${verb}`, body, { key }).then(() => id);
    const claim = (id) => gate.send("POST", `/v1/intents/${id}/execute`, {}, { key: gate.keys.agent });
    const run = (status) => async (resource) => {
        const id = await submit(resource, ALLOWED), { body: order } = await claim(id);
        if (status) await gate.ask("POST", `/v1/executions/${order.execution_id}/report`, { status });
        return id;
    };
    const mandate = (id) => gate.submit({ resource: "mandate", payload: { records: [{ id, set: { balance: 7 } }] } });
    const previewed = (id) => gate.previewed(id).then(() => id);
    const overdrawn = async () => {
        const account = `a${++count}`, id = await post(await submit("payout.checked", HELD, { account }), "approve");
        balances.set(account, 0);
        await claim(id);
        return id;
    };
    const rolledBack = async () => {
        const id = await post(await previewed(await mandate(`a${++count}`)), "approve");
        await gate.reaches(id, "succeeded");
        return post(id, "rollback", {}, gate.keys.agent);
    };
    const phases = {
        held: (resource) => submit(resource, HELD),
        allowed: (resource) => submit(resource, ALLOWED),
        blocked: (resource) => submit(resource, BLOCKED),
        rejected: async (resource) => post(await submit(resource, HELD), "reject"),
        cancelled: async (resource) => post(await submit(resource, HELD), "cancel"),
        expired: (resource) => submit(resource, HELD, { expiresIn: "1s" }),
        claimed: run(), in_doubt: run("in_doubt"), succeeded: run("succeeded"), failed: run("failed"),
    };
    const reasons = {
        no_policy: () => submit("unknown", ALLOWED),
        trigger_unmatched: () => submit("payout.written", ALLOWED, { trigger: "create" }),
        schema: () => submit("payout.declared", String(ALLOWED)),
        meaning: () => submit("payout.declared", 0.5),
        undeclared_resource: () => submit("payout.Declared", ALLOWED),
        block_unchecked: () => submit("payout.plain", String(BLOCKED)),
        lookup_retrying: () => submit("payout.retried", ALLOWED),
        lookups_changed: overdrawn,
        preview_pending: () => mandate("silent"),
        preview_failed: () => mandate("broken"),
        revised: async () => post(await submit("payout.plain", HELD), "revise", { payload: { amount: ALLOWED } }),
        async rules_changed() {
            const id = await submit("payout.checked", ALLOWED, { account: "broken" });
            await gate.ask("PUT", "/v1/policies/gates", POLICY.replace("lookup.account.balance", "900"));
            await gate.send("POST", `/v1/intents/${id}/approve`, {}, { key: gate.keys.reviewer });
            await gate.ask("PUT", "/v1/policies/gates", POLICY);
            return id;
        },
        async rows_changed() {
            const id = await previewed(await mandate("drifting"));
            balances.set("drifting", 0);
            return post(id, "approve");
        },
        async standing_approval() {
            const like = await submit("payout.routine", HELD), { approval_digest: digest } = await gate.intent(like);
            const limits = { max_intents: 1, until: new Date(Date.now() + 3_600_000).toISOString() };
            await gate.ask("POST", "/v1/standing-approvals", { like, digest, ...limits }, { key: gate.keys.reviewer });
            return submit("payout.routine", HELD);
        },
        // A restored gate is frozen, so these two come last in states.json.
        async held_before_restore() {
            const id = await submit("payout.plain", HELD);
            await gate.restore();
            return id;
        },
        unknown_windows: () => submit("payout.plain", ALLOWED),
    };
    const others = {
        blocked_now: overdrawn,
        partly_approved: async () => post(await submit("payout.pair", HELD), "approve"),
        rolled_back: rolledBack,
        rollback: async () => previewed((await gate.intent(await rolledBack())).rolled_back_by),
        redacted: async () =>
            post(await phases.succeeded("payout.hold"), "redact", { reason: "asked" }, gate.keys.admin),
    };
    return { phases, reasons, others };
}

test("the page of an intent opens in every state", async (t) => {
    const gate = await startGate(t, { policy: HOLD_ALL });
    const { phases, reasons, others } = recipes(gate, await startBank(t, gate));
    await gate.ask("PUT", "/v1/policies/gates", POLICY);
    // Later intents for this resource repeat this one.
    await phases.allowed("payout.duplicate");
    const page = await openPage(t, gate);

    for (const state of STATES) {
        await t.test(state, async () => {
            const [name, shadow] = state.split(", shadow ");
            const id = await (phases[name] ?? reasons[name] ?? others[name])(`payout.${shadow ?? "plain"}`);
            if (name in phases) await gate.reaches(id, name);
            if (name in reasons) {
                await until(name, async () => (await gate.intent(id)).reasons.some(({ rule }) => rule === name));
            }
            await page.evaluate((hash) => { location.hash = hash; }, `#/intent/${id}`);
            await page.locator("main .head", { hasText: id }).or(page.getByText("Try again")).first().waitFor();
            const text = await textOf(page.locator("main"));
            assert.doesNotMatch(text, /Try again|undefined|NaN|\[object /);
            if (shadow) assert.ok(text.includes(SHADOW_TEXTS[shadow]), text);
        });
    }
});
