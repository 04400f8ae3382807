// People who leave, change their address or log out at a real provider, and the list of people.

import assert from "node:assert/strict";
import { test } from "node:test";

import { checkScreen, openPage, press, sees } from "./support/browser.mjs";
import { HOLD_ALL, startGate } from "./support/gate.mjs";
import { startProvider } from "./support/provider.mjs";

const person = (name) => ({
    name, email: `${name.toLowerCase()}@example.com`, email_verified: true, groups: ["sec-team"],
    realm_access: { roles: ["gate-reviewer"] },
});
const ROLES = [{ when: { "realm_access.roles": "gate-reviewer" }, role: "reviewer" }];
const NEEDS_TWO = "gates: [{name: vault, resource: vault.*, policies: [{require_approvals: 2}]}]";

test("leavers", async (t) => {
    const gate = await startGate(t, { policy: HOLD_ALL });
    const people = { ann: person("Ann"), leo: person("Leo") };
    const provider = await startProvider(t, gate, { people, programs: [], roles: ROLES });
    await gate.ask("PUT", "/v1/groups/security", { claims: ["sec-team"], claims_max_age_seconds: 604_800 });

    /**
     * Goes through a sign-in without the page. Returns its status, and a way to send requests.
     * `meanwhile` runs before the gate redeems the code.
     */
    async function signIn(t, user, meanwhile) {
        const { request } = (await openPage(t, gate, { key: null })).context();
        const headers = { "Gate-Session": "cookie" };
        const send = (method, path, data) => request.fetch(gate.url + path, { method, data, headers });
        const step = async (url, form) => new URL(
            (await request.fetch(url, { method: form ? "POST" : "GET", form, maxRedirects: 0 })).headers().location,
            provider.issuer).href;
        const begun = await (await send("POST", "/v1/sign-in")).json();
        const back = new URL(await step(await step(await step(begun.authorization_url), { user })));
        meanwhile?.();
        const answer = await send("POST", "/v1/sessions", Object.fromEntries(back.searchParams));
        headers["Gate-Session-Proof"] = (await answer.json()).proof ?? "";
        return { status: answer.status(), send, works: async () => (await send("GET", "/v1/queue")).ok() };
    }

    const statusOf = async (id) => (await gate.ask("GET", `/v1/agents/${id}`)).status;

    await t.test("the provider ends sessions by back-channel logout, and no other token does", async (t) => {
        const ann = await signIn(t, "ann");
        const body = new URLSearchParams({ logout_token: provider.idToken });
        const refused = await fetch(`${gate.url}/v1/sessions/backchannel-logout`, { method: "POST", body });
        assert.deepEqual([refused.status, await ann.works()], [400, true]);
        await provider.logOut("ann");
        assert.equal(await ann.works(), false);
    });

    await t.test("a logout token without a user ends only the session that it names", async (t) => {
        const [laptop, phone] = [await signIn(t, "ann"), await signIn(t, "ann")];
        const { sid } = JSON.parse(Buffer.from(provider.idToken.split(".")[1], "base64url"));
        assert.equal(await provider.logOutSession(sid), 200);
        assert.deepEqual([await laptop.works(), await phone.works()], [true, false]);
    });

    await t.test("a sign-in that fails because the provider is down ends nothing", async (t) => {
        const leo = await signIn(t, "leo");
        const failed = await signIn(t, "leo", () => provider.stop());
        await provider.listen();
        assert.deepEqual([failed.status, await leo.works()], [503, true]);
        assert.deepEqual((await gate.ask("GET", "/v1/audit/entries?kind=sign_in_refused")).entries, []);
    });

    await t.test("a person whose address changes counts once with their API key", async (t) => {
        const laptop = { name: "ann-laptop", role: "reviewer", owner: people.ann.email };
        const { apiKey } = await gate.ask("POST", "/v1/agents/register", laptop);
        people.ann.email = "ann.baker@example.com";
        const ann = await signIn(t, "ann");
        const { warnings } = await gate.ask("PUT", "/v1/policies/vault", NEEDS_TWO);
        assert.match(JSON.stringify(warnings), /has no owner/);
        const id = await gate.submit({ resource: "vault.keys", trigger: "write", payload: { id: 1 } });
        const headers = { Authorization: `Bearer ${apiKey}`, "Content-Type": "application/json" };
        await fetch(`${gate.url}/v1/intents/${id}/approve`, { method: "POST", headers, body: "{}" });
        assert.ok((await ann.send("POST", `/v1/intents/${id}/approve`, {})).ok());
        const { phase, votes } = await gate.intent(id);
        assert.deepEqual([phase, votes.length], ["held", 1]);
    });

    await t.test("a sign-in without a role ends the person's access, and the name can be erased", async (t) => {
        const leo = await signIn(t, "leo");
        const own = async (name, role) =>
            (await gate.ask("POST", "/v1/agents/register", { name, role, owner: people.leo.email })).agentId;
        const principals = [await own("leo-laptop", "reviewer"), await own("leo-bot", "agent")];
        people.leo.realm_access = { roles: [] };
        assert.deepEqual([(await signIn(t, "leo")).status, await leo.works()], [403, false]);
        assert.deepEqual(await Promise.all(principals.map(statusOf)), ["suspended", "active"]);
        const refusals = async () => (await gate.ask("GET", "/v1/audit/entries?kind=sign_in_refused")).entries;
        const [{ actor, sequence, metadata }] = await refusals();
        assert.deepEqual([actor, metadata.cause], ["Leo", "no_role"]);
        await gate.ask("POST", "/v1/refused-sign-ins/redact", { sequences: [sequence], reason: "asked for" });
        assert.deepEqual((await refusals()).map((entry) => [entry.actor, entry.reason]), [[null, null]]);
    });

    await t.test("the page lists people with their groups, and only an admin suspends there", async (t) => {
        const reviewer = await openPage(t, gate, { hash: "#/people" });
        await sees(reviewer, "security through sec-team");
        assert.equal(await reviewer.getByRole("button", { name: /^Suspend/ }).count(), 0);
        const admin = await openPage(t, gate, { key: gate.keys.admin, hash: "#/people" });
        await sees(admin, "No role at the provider");
        await checkScreen(admin, "people-list");
        await press(admin, "Suspend Ann");
        await checkScreen(admin, "people-suspend");
        await press(admin, "Suspend");
        await sees(admin, "Ann, ann-laptop are suspended.");
        await press(admin, "Resume leo-laptop");
        await press(admin, "Resume");
        await press(admin, "Resume Ann");
        await press(admin, "Resume");
        await sees(admin, "Ann is active again.");
    });
});
