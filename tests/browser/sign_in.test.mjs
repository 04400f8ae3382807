// Sign-in at a real OpenID Connect provider, with three nodes.

import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { once } from "node:events";
import fs from "node:fs";
import http2 from "node:http2";
import path from "node:path";
import { test } from "node:test";

import { checkScreen, openPage, press, sees } from "./support/browser.mjs";
import { HOLD_ALL, startGate, until } from "./support/gate.mjs";
import { CLIENT_SECRET, startProvider } from "./support/provider.mjs";

const person = (name, more) => ({ name, email: `${name}@example.com`, email_verified: true, ...more });
const REVIEWS = { realm_access: { roles: ["offline_access", "gate-reviewer"] } };
const PEOPLE = {
    reviewer: person("Reviewer", REVIEWS),
    security: person("Security", { ...REVIEWS, groups: ["/staff", "/security"] }),
    leaver: person("Leaver", REVIEWS),
    owner: person("Owner", REVIEWS),
    unverified: person("Unverified", { ...REVIEWS, email_verified: false }),
    stranger: person("Stranger"),
};
const ROLES = [
    { when: { "realm_access.roles": "gate-reviewer" }, role: "reviewer" },
    { when: { client_id: "lost-bot" }, role: "agent", namespace: "nowhere" },
    { when: { client_id: "*-bot" }, role: "agent", owner: "owner@example.com" },
];
const PROGRAMS = ["crm-bot", "busy-bot", "bad-bot", "lost-bot", "unmapped"];
const NEEDS_SECURITY = `gates:
  - name: keys
    resource: vault.keys
    policies:
      - require_approvals: {all_of: [{group: security, count: 1}]}
`;
const PAGE = { "Gate-Session": "cookie" };
const SELF = "/v1/agents/self";

const intent = (resource, id) => ({ resource, trigger: "write", payload: { id, stage: "won" } });

test("one sign-on for three nodes", async (t) => {
    const gate = await startGate(t, { nodes: 3, policy: HOLD_ALL });
    assert.deepEqual(await gate.ask("GET", "/v1/sign-in"), { provider: null });
    const provider = await startProvider(t, gate, { people: PEOPLE, programs: PROGRAMS, roles: ROLES });
    const cookies = [];

    /** One request, repeated only while there is no leader. */
    const send = (node, method, target, headers, body) => until(`an answer to ${target}`, async () => {
        const answer = await fetch(gate.nodes[node].http + target, {
            method, headers: { "Content-Type": "application/json", ...headers }, body: JSON.stringify(body),
        });
        const read = await answer.json();
        const isLeaderless = answer.status === 503 && read.error !== "provider_unavailable";
        return !isLeaderless && { status: answer.status, headers: answer.headers, body: read };
    });
    const bearer = (token) => ({ Authorization: `Bearer ${token}` });
    const leaves = async (query) => (await gate.ask("GET", `/v1/audit/entries?limit=1000&${query}`)).entries;

    /** A page that has been to the provider as this user. */
    async function logIn(t, user, options) {
        const page = await openPage(t, gate, { key: null, ...options });
        await press(page, "Sign in with Example ID");
        await page.getByLabel("User").fill(user);
        await press(page, "Log in");
        return page;
    }

    /** The same, signed in; `session` has the headers that its scripts send. */
    async function signedIn(t, user, options) {
        const page = await logIn(t, user, options);
        await page.getByRole("button", { name: "Sign out" }).waitFor();
        const cookie = (await page.context().cookies()).find(({ name }) => name.startsWith("gate_session"));
        const proof = await page.evaluate(() => localStorage.getItem("quorum-gate.session-proof"));
        cookies.push(cookie.value, proof);
        const session = { ...PAGE, Cookie: `${cookie.name}=${cookie.value}`, "Gate-Session-Proof": proof };
        return { page, cookie, session };
    }

    await t.test("a provider that is down stops no node and no API key", async () => {
        const token = await provider.token("crm-bot");
        provider.stop();
        const { status, body } = await send(0, "GET", SELF, bearer(token));
        assert.deepEqual([status, body.error], [503, "provider_unavailable"]);
        assert.equal((await send(0, "GET", SELF, bearer(gate.keys.agent))).status, 200);
        await provider.listen();
        assert.equal((await send(1, "GET", SELF, bearer(token))).status, 200);
        provider.stop();
        assert.equal((await send(2, "GET", SELF, bearer(token))).status, 200, "its session is in the ledger");
        await provider.listen();
    });

    await t.test("a second tab needs no key, and a sign-out holds on all nodes", async (t) => {
        const { page, cookie, session } = await signedIn(t, "reviewer", { hash: "#/freezes" });
        assert.equal(page.url(), `${gate.url}/#/freezes`);
        assert.deepEqual([cookie.httpOnly, cookie.sameSite], [true, "Strict"]);
        const tab = await page.context().newPage();
        await tab.goto(gate.url);
        await sees(tab.locator("#bar"), "Reviewer");
        const { body: me } = await send(2, "GET", SELF, session);
        assert.deepEqual([me.name, me.role, me.owner], ["Reviewer", "reviewer", "reviewer@example.com"]);
        const other = await signedIn(t, "security");
        for (const [why, headers] of Object.entries({
            "a cookie without its proof": { ...PAGE, Cookie: session.Cookie },
            "a cookie with another session's proof":
                { ...other.session, Cookie: `${other.cookie.name}=${cookie.value}` },
            "a cookie without the header": { ...session, "Gate-Session": "" },
            "a cookie next to a wrong key": { ...session, ...bearer("wrong") },
            "a cookie as a key": bearer(cookie.value),
            "a key as a cookie": { ...session, Cookie: `${cookie.name}=${gate.keys.admin}` },
            "an ID token": bearer(provider.idToken),
        })) assert.equal((await send(0, "GET", SELF, headers)).status, 401, why);
        await press(tab, "Sign out");
        await tab.getByRole("button", { name: "Sign in with Example ID" }).waitFor();
        for (const node of [0, 1, 2]) assert.equal((await send(node, "GET", SELF, session)).status, 401);
        assert.equal((await leaves("kind=signed_out")).length, 1);
    });

    await t.test("GET and HEAD of the callback change nothing, and any node redeems its code once", async (t) => {
        const page = await openPage(t, gate, { key: null });
        const { request } = page.context(), noRedirect = { maxRedirects: 0 };
        const begun = await request.post(`${gate.url}/v1/sign-in`, { headers: PAGE });
        const step = async (answer) => new URL((await answer).headers().location, provider.issuer).href;
        const form = await step(request.get((await begun.json()).authorization_url, noRedirect));
        const resume = await step(request.post(form, { form: { user: "reviewer" }, ...noRedirect }));
        const callback = await step(request.get(resume, noRedirect));
        const before = await leaves("kind=signed_in"), issued = provider.issued.length;
        for (const method of ["GET", "HEAD"]) {
            const answer = await request.fetch(callback, { method, headers: PAGE });
            assert.deepEqual([answer.status(), answer.headers()["set-cookie"]], [200, undefined]);
        }
        assert.deepEqual([await leaves("kind=signed_in"), provider.issued.length], [before, issued]);

        const sent = Object.fromEntries(new URL(callback).searchParams);
        const [Cookie] = begun.headers()["set-cookie"].split(";");
        const finish = (headers, body = sent) => send(2, "POST", "/v1/sessions", headers, body);
        assert.equal((await finish({ Cookie })).status, 401, "another site can send no header");
        for (const [why, ...wrong] of [
            [/began no sign-in/, PAGE],
            [/began no sign-in/, { ...PAGE, Cookie: Cookie.slice(0, -4) }],
            [/not the sign-in/, { ...PAGE, Cookie }, { ...sent, state: "other" }],
            [/`iss`/, { ...PAGE, Cookie }, { ...sent, iss: undefined }],
            [/longer than/, { ...PAGE, Cookie }, { ...sent, code: "c".repeat(20_000) }],
        ]) assert.match((await finish(...wrong)).body.message, why);
        assert.equal((await finish({ ...PAGE, Cookie })).status, 201);
        assert.equal((await finish({ ...PAGE, Cookie })).body.error, "sign_in_failed");
        const elsewhere = await send(0, "POST", "/v1/sign-in", { ...PAGE, Origin: "https://other.example" }, {});
        assert.match(elsewhere.body.message, /not in `oidc.redirect_urls`/);
    });

    await t.test("people without a role or a verified address are told why", async (t) => {
        const page = await logIn(t, "stranger");
        await sees(page, /Stranger has no role at this gate.*realm_access.roles.* is missing/);
        await checkScreen(page, "sign-in-refused");
        await sees(await logIn(t, "unverified"), /no verified e-mail address for Unverified/);
        await sees(await logIn(t, "nobody"), /no such user/);
        const { agents } = await gate.ask("GET", "/v1/agents");
        assert.deepEqual(agents.filter(({ name }) => /Stranger|Unverified/.test(name)), []);
    });

    await t.test("a program submits with its JWT, and a retry with a renewed one replays", async () => {
        const key = { "Idempotency-Key": randomUUID() }, answers = [];
        for (const [node, program] of [[0, "crm-bot"], [1, "crm-bot"], [2, "bad-bot"]]) {
            const headers = { ...bearer(await provider.token(program)), ...key };
            answers.push(await send(node, "POST", "/v1/intents", headers, intent("crm.leads", 1)));
        }
        assert.deepEqual(answers.map(({ status, headers }) => [status, headers.get("Idempotency-Replayed")]),
            [[200, null], [200, "true"], [200, null]]);
        assert.equal(answers[1].body.intentId, answers[0].body.intentId);
        assert.equal(await submitByGrpc(gate.nodes[1].grpc, await provider.token("crm-bot")), "0");
        const { auth } = await gate.ask("GET", "/.well-known/gate");
        assert.deepEqual([auth.methods, auth.issuer], [["api_key", "oidc"], provider.issuer]);
    });

    await t.test("concurrent first requests make one session", async () => {
        const before = (await leaves("kind=signed_in")).length, headers = bearer(await provider.token("busy-bot"));
        const answers = await Promise.all(Array.from({ length: 30 }, (_, at) => send(at % 3, "GET", SELF, headers)));
        assert.deepEqual(new Set(answers.map(({ status, body }) => `${status} ${body.name}`)),
            new Set(["200 busy-bot"]));
        assert.equal((await leaves("kind=signed_in")).length, before + 1);
    });

    await t.test("a token's session ends with the token", async (t) => {
        provider.seconds = 2;
        t.after(() => { provider.seconds = 600; });
        const headers = await until("a token to be accepted in time", async () => {
            const headers = bearer(await provider.token("busy-bot"));
            return (await send(0, "GET", SELF, headers)).status === 200 && headers;
        });
        await until("its end", async () => /has expired/.test((await send(1, "GET", SELF, headers)).body.message));
    });

    await t.test("a suspended person is refused at once, and can still sign out", async (t) => {
        const { page, session } = await signedIn(t, "leaver");
        const { id } = (await send(0, "GET", SELF, session)).body;
        await gate.ask("POST", `/v1/agents/${id}/suspend`, {});
        await page.reload();
        await sees(page, "suspended");
        await press(page, "Sign out");
        await page.getByLabel("API key").waitFor();
        await gate.ask("POST", `/v1/agents/${id}/resume`, {});
        assert.equal((await send(2, "GET", SELF, session)).status, 401);
    });

    await t.test("programs that are not admitted are told why", async () => {
        const known = bearer(await provider.token("bad-bot"));
        assert.equal((await send(0, "DELETE", "/v1/sessions/current", known)).status, 403);
        await gate.ask("POST", `/v1/agents/${(await send(0, "GET", SELF, known)).body.id}/suspend`, {});
        for (const [headers, status, why] of [
            [known, 403, /suspended/],
            [bearer(await provider.token("bad-bot")), 403, /suspended/],
            [bearer(await provider.token("unmapped")), 403, /unmapped has no role/],
            [bearer(await provider.token("lost-bot")), 403, /namespace that does not exist/],
            [bearer(await provider.token("crm-bot", "https://other.example/")), 401, /`aud`/],
        ]) {
            const { status: found, body } = await send(1, "GET", SELF, headers);
            assert.equal(found, status, body.message);
            assert.match(body.message, why);
        }
    });

    await t.test("new keys verify without a restart, in every algorithm, and old ones no longer", async () => {
        const old = await provider.token("crm-bot");
        provider.rotateKeys();
        for (const name of ["ES256", "ES384", "EdDSA", "PS256", "PS384", "PS512", "RS512", "RS384", "RS256"]) {
            provider.algorithm = name;
            const { status, body } = await send(1, "GET", SELF, bearer(await provider.token("crm-bot")));
            assert.equal(status, 200, `${name}: ${body.message}`);
        }
        assert.match((await send(1, "GET", SELF, bearer(old))).body.message, /no key of the provider/);
    });

    await t.test("a claim puts a person into the group that a rule needs, and an owner is known", async (t) => {
        await gate.ask("PUT", "/v1/groups/security", { members: [], claims: ["/security"] });
        await gate.ask("PUT", "/v1/policies/keys", NEEDS_SECURITY);
        const id = await gate.submit(intent("vault.keys", 1), await provider.token("crm-bot"));
        const { approval_digest: digest } = await gate.intent(id), outcomes = [];
        for (const user of ["owner", "reviewer", "security"]) {
            const { session } = await signedIn(t, user, { node: 1 });
            const { status, body } = await send(2, "POST", `/v1/intents/${id}/approve`, session, { digest });
            outcomes.push(body.code ?? body.error ?? status);
        }
        assert.deepEqual(outcomes, ["self_approval", "approval_not_needed", 200]);
        await gate.reaches(id, "allowed");
    });

    await t.test("a session outlives its node, and another node's page decides 50 intents in one action", async (t) => {
        const ids = await gate.submitAll(Array.from({ length: 50 }, (_, at) => intent("crm.deals", at)));
        const { page, session } = await signedIn(t, "reviewer");
        await gate.kill(0);
        const { body: me } = await send(1, "GET", SELF, session);
        await page.goto(gate.nodes[1].http);
        // The provider still knows this browser, and asks nothing.
        await press(page, "Sign in with Example ID");
        await page.getByRole("link", { name: "crm.deals" }).click();
        await page.getByRole("button", { name: /^Approve 50/ }).click();
        await press(page.getByRole("dialog"), "Approve 50 intents");
        await sees(page, "You approved 50 intents");
        const approved = await leaves(`kind=approved&resource=crm.deals&actor=${me.id}`);
        assert.deepEqual(approved.map((leaf) => leaf.intent_id).sort(), ids.sort());
    });

    await t.test("no code, token or secret is in a log or a leaf", async () => {
        const files = fs.readdirSync(gate.home).filter((name) => name.endsWith(".log"));
        const written = files.map((name) => fs.readFileSync(path.join(gate.home, name), "utf8")).join("")
            + JSON.stringify(await leaves(""));
        assert.match(written, /the identity provider cannot be reached/);
        const secrets = [...provider.issued, ...cookies, CLIENT_SECRET];
        assert.deepEqual(secrets.filter((secret) => written.includes(secret.slice(-32))), []);
    });
});

/** The gRPC status of `Intents/Submit`. */
async function submitByGrpc(url, token) {
    const field = (number, text) => Buffer.from([number << 3 | 2, text.length, ...Buffer.from(text)]);
    const message = Buffer.concat([field(1, "crm.leads"), field(3, "write"), field(5, '{"id": 2}')]);
    const connection = http2.connect(url);
    try {
        const call = connection.request({
            ":method": "POST", ":path": "/gate.v1.Intents/Submit", "content-type": "application/grpc",
            te: "trailers", authorization: `Bearer ${token}`,
        });
        let status;
        for (const event of ["response", "trailers"]) call.on(event, (head) => { status ??= head["grpc-status"]; });
        await once(call.end(Buffer.from([0, 0, 0, 0, message.length, ...message])).resume(), "end");
        return status;
    } finally {
        connection.close();
    }
}
