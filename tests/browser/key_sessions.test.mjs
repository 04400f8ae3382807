// Signing in with an API key lasts across tabs and nodes, and is worth no more than the key.

import assert from "node:assert/strict";
import { once } from "node:events";
import http from "node:http";
import test from "node:test";

import { openPage, press, sees, signIn } from "./support/browser.mjs";
import { HOLD_ALL, startGate, until } from "./support/gate.mjs";
import { reads } from "./support/intents.mjs";

const CALL = { resource: "billing.refund", payload: { amount: 5 } };

/** The status of a request with the cookies and the proof that a page has now. */
async function withCookies(page) {
    const Cookie = (await page.context().cookies()).map(({ name, value }) => `${name}=${value}`).join("; ");
    const proof = await page.evaluate(() => localStorage.getItem("quorum-gate.session-proof"));
    return async (node, more = { "Gate-Session": "cookie", "Gate-Session-Proof": proof }) =>
        (await fetch(`${node.http}/v1/agents/self`, { headers: { Cookie, ...more } })).status;
}

test("a link opens its intent in a new tab, and a sign-out ends the session on all nodes", async (t) => {
    const gate = await startGate(t, { nodes: 3, policy: HOLD_ALL }), id = await gate.submit(CALL);
    const page = await openPage(t, gate), tab = await page.context().newPage();
    await tab.goto(`${gate.url}/#/intent/${id}`);
    await press(tab, "Approve …");
    await press(tab.getByRole("dialog"), "Approve");
    await gate.reaches(id, "allowed");

    const [cookie] = await page.context().cookies(), status = await withCookies(page);
    assert.deepEqual([cookie.httpOnly, cookie.sameSite], [true, "Strict"]);
    const stored = await page.evaluate(() => JSON.stringify([{ ...localStorage }, { ...sessionStorage }]));
    assert.ok(!`${stored}${cookie.value}`.includes(gate.keys.reviewer));
    assert.deepEqual([await status(gate.nodes[2]), await status(gate.nodes[2], {})], [200, 401]);

    await press(page, "Sign out");
    await page.getByLabel("API key").waitFor();
    for (const node of gate.nodes) await until("the end of the session", async () => await status(node) === 401);
    await signIn(page, gate.keys.reviewer);
    assert.equal(await status(gate.nodes[0]), 401, "a new session does not revive the old one");
});

test("a session has the restrictions of its key, and ends with it", async (t) => {
    const gate = await startGate(t, { policy: HOLD_ALL }), rita = await gate.register("rita", "reviewer");
    // The admin has made her key, and could have kept a copy.
    const id = await gate.submit(CALL, gate.keys.admin);
    const page = await openPage(t, gate, { key: rita.key, hash: `#/intent/${id}` }), status = await withCookies(page);
    await reads(page.locator("#why-not"), /key/);
    assert.equal(await page.getByRole("button", { name: "Approve …" }).count(), 0);

    await gate.ask("POST", `/v1/agents/${rita.id}/rotate-key`, {});
    assert.equal(await status(gate.nodes[0]), 401);
    await page.reload();
    await sees(page, "API key");
});

test("what a browser sends to another port of the host does not sign anybody in", async (t) => {
    const gate = await startGate(t), page = await openPage(t, gate), received = [];
    const neighbour = http.createServer((request, response) => {
        received.push(request.headers);
        response.end("hello");
    }).listen(0, "127.0.0.1");
    t.after(() => neighbour.close().closeAllConnections());
    await once(neighbour, "listening");
    const tab = await page.context().newPage();
    await tab.goto(`http://127.0.0.1:${neighbour.address().port}/`);

    const [{ cookie }] = received;
    assert.match(cookie, /gate_session_\w+=key\./);
    const answer = await fetch(`${gate.url}/v1/agents/self`, { headers: { cookie, "Gate-Session": "cookie" } });
    assert.equal(answer.status, 401);
    assert.equal(await tab.evaluate(() => localStorage.length), 0);
    assert.equal(await (await withCookies(page))(gate.nodes[0]), 200);
});

test("two gates on one host keep separate sessions", async (t) => {
    const gate = await startGate(t), other = await startGate(t);
    const page = await openPage(t, gate), tab = await page.context().newPage();
    await tab.goto(other.url);
    await signIn(tab, other.keys.reviewer);
    const status = await withCookies(page);
    assert.deepEqual([await status(gate.nodes[0]), await status(other.nodes[0])], [200, 401]);

    await press(tab, "Sign out");
    await tab.getByLabel("API key").waitFor();
    await page.reload();
    await sees(page, "Nothing is awaiting approval.");
});

test("a key signs in for its tab if the cluster has no sessions for keys", async (t) => {
    const gate = await startGate(t), page = await openPage(t, gate, { key: null });
    await page.route("**/v1/key-sessions", (route) => route.fulfill({ status: 409, json: { message: "too old" } }));
    await signIn(page, gate.keys.reviewer);
    await page.reload();
    await sees(page, "Nothing is awaiting approval.");
    assert.deepEqual(await page.context().cookies(), []);
});

test("a browser that keeps no cookie signs in for its tab", async (t) => {
    const gate = await startGate(t), page = await openPage(t, gate, { key: null });
    await page.route("**/v1/agents/self*", async (route) => {
        const hasKey = "authorization" in route.request().headers();
        return hasKey ? route.continue() : route.fulfill({ status: 401, json: { message: "no key" } });
    });
    await signIn(page, gate.keys.reviewer);
    await page.reload();
    await sees(page, "Nothing is awaiting approval.");
});
