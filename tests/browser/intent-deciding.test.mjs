// Deciding on one intent: what changed meanwhile, revisions, links, groups and delegations.

import assert from "node:assert/strict";
import test from "node:test";

import { PHONE, checkScreen, openPage, press, signIn } from "./support/browser.mjs";
import { HOLD_ALL, startGate, until } from "./support/gate.mjs";
import { contacts, openIntent, overwriting, reads, textOf, visit } from "./support/intents.mjs";
import { startProvider } from "./support/provider.mjs";

const inAnHour = () => new Date(Date.now() + 3_600_000).toISOString();

async function linkOf(gate, id, key = gate.keys.reviewer) {
    return (await gate.ask("GET", `/v1/intents/${id}/approval-link`, undefined, { key })).page.slice(1);
}

test("what changed under a reviewer is not approved, but named field by field", async (t) => {
    const { gate, crm, blank, decide } = await contacts(t);
    const id = await blank("c1", "c2");
    const page = await openIntent(t, gate, id);
    await press(page, "Approve …");
    crm.rows.get("c2").phone = "555-0199";
    await decide(id, "preview");
    await until("the second reading", async () => (await gate.previewed(id)).revision === 2);
    await press(page, "Approve");
    const changed = page.locator("#changed");
    await reads(changed, "Revision: 1 → 2");
    assert.match(await textOf(changed), /phone of c2 was "555-0102" and is "555-0199" now/);
    assert.doesNotMatch(await textOf(page.locator("#notices")), /digest/i);
    await checkScreen(page, "intent-changed");
    const { phase, votes } = await gate.intent(id);
    assert.deepEqual([phase, votes], ["held", []]);

    // And what changes between the approval and the write.
    crm.rows.get("c1").phone = "555-0188";
    await press(page, "Approve …");
    await press(page, "Approve");
    await reads(page, "phone of c1 was \"555-0101\" and is \"555-0188\" now");
    await reads(page, "Nothing was written, and it needs new approvals");
    await press(page, "Approve …");
    await press(page, "Approve");
    await gate.reaches(id, "succeeded");
});

test("a changed field is named even if its record was never on the page", async (t) => {
    const rows = Array.from({ length: 1_200 }, (_, at) => ({ id: `c${at}`, phone: "555" }));
    const { gate, crm, blank, decide } = await contacts(t, { rows });
    const id = await blank(...crm.rows.keys());
    const page = await openIntent(t, gate, id);
    crm.rows.get("c1100").phone = "556";
    await decide(id, "preview");
    await press(page, "Show the current state");
    await reads(page.locator("#changed"), "Other values in phone");
});

test("the link for a phone shows what would be lost, and no risk level", async (t) => {
    const { gate, id } = await overwriting(t);
    const phone = await openPage(t, gate, { key: null, hash: await linkOf(gate, id), viewport: PHONE });
    await reads(phone, "This link decides once");
    const text = await textOf(phone);
    assert.match(text, /Fields cleared 705/);
    assert.match(text, /lead_score \d+ \d+/);
    assert.match(text, /phone ?"\+1-555-[\d-]+" ?"" cleared/);
    assert.equal(await phone.locator("code.old").filter({ visible: true }).count(), 8, "the others are folded");
    assert.match(text, /Why it is held It affects more than 100 records\./);
    assert.doesNotMatch(text, /risk/i);
    await checkScreen(phone, "link");
    await press(phone, "Approve …");
    await reads(phone.getByRole("dialog"), "705 fields cleared");
});

test("a link is made by POST, decides once without a key, and the story names its person", async (t) => {
    const { gate, blank } = await contacts(t);
    const [approved, rejected] = [await blank("c1"), await blank("c2", "gone")];
    const { key } = await gate.register("rita", "reviewer");
    const page = await openIntent(t, gate, approved, { key });
    const request = page.waitForRequest(/approval-link$/);
    await press(page, "Decide on another device …");
    assert.equal((await request).method(), "POST");
    const { hash } = new URL(await page.getByLabel("Your link").inputValue());
    await press(page, "Close");

    const phone = await openPage(t, gate, { key: null, hash });
    await reads(phone, "This link decides once, in the name of rita");
    assert.equal(phone.url(), `${gate.url}/#/link`, "the token is removed from the URL");
    await press(phone, "Approve …");
    await press(phone, "Approve");
    await reads(phone, "You approved it");
    await phone.goto(`${gate.url}/${await linkOf(gate, rejected, key)}`);
    await reads(phone, "This cannot be approved, because it would fail.");
    assert.equal(await phone.locator("#do-approve").count(), 0);
    await press(phone, "Reject …");
    await press(phone, "Reject");
    await reads(phone, "You rejected it");
    await checkScreen(phone, "link-used");
    assert.equal((await gate.reaches(rejected, "rejected")).decided.name, "approval_link");

    await visit(page, rejected);
    await reads(page, "Rejected by rita through a link");
    await visit(page, approved);
    await reads(page, "Approved by rita through a link");
});

test("a GET with a session's cookie creates no link, and the page's POST does", async (t) => {
    const gate = await startGate(t, { policy: HOLD_ALL });
    await startProvider(t, gate, {
        people: { rita: { name: "Rita", email: "rita@example.com", email_verified: true, groups: ["staff"] } },
        programs: [],
        roles: [{ when: { groups: "staff" }, role: "reviewer" }],
    });
    const id = await gate.submit({ resource: "refunds", payload: { amount: 900 } });
    const page = await openPage(t, gate, { key: null, hash: `#/intent/${id}` });
    await press(page, "Sign in with Example ID");
    await page.getByLabel("User").fill("rita");
    await press(page, "Log in");
    await reads(page, "Decide on another device");
    const status = await page.evaluate(async (path) => {
        const proof = localStorage.getItem("quorum-gate.session-proof");
        return (await fetch(path, { headers: { "Gate-Session": "cookie", "Gate-Session-Proof": proof } })).status;
    }, `/v1/intents/${id}/approval-link`);
    assert.deepEqual([status, (await gate.intent(id)).has_approval_link], [403, false]);
    await press(page, "Decide on another device …");
    await page.getByLabel("Your link").waitFor();
    assert.equal((await gate.intent(id)).has_approval_link, true);
});

test("a held intent says who is still needed, and a delegate approves on behalf of another", async (t) => {
    const gate = await startGate(t, { policy: HOLD_ALL });
    const people = {};
    for (const name of ["sam", "sue", "cy", "dee"]) people[name] = await gate.register(name, "reviewer");
    const { sam, sue, cy, dee } = people;
    for (const [group, { id }] of [["sales", sam], ["security", sue], ["chiefs", cy]]) {
        await gate.ask("PUT", `/v1/groups/${group}`, { members: [id], claims: [] });
    }
    await gate.ask("PUT", "/v1/policies/refunds", `gates:
  - name: refunds
    resource: refunds
    policies:
      - require_approval: always
      - require_approvals:
          all_of: [{group: sales, count: 1}, {group: security, count: 1, escalate: {after: 30m, to: chiefs}}]
`);
    await gate.ask("POST", "/v1/delegations", { to: dee.id, resources: ["refunds"], until: inAnHour() }, sue);
    const id = await gate.submit({ resource: "refunds", payload: { amount: 900 } });
    const page = await openIntent(t, gate, id, { key: sam.key });
    await press(page, "Approve …");
    await reads(page.getByRole("dialog"), /amount 900/i);
    await press(page, "Approve");
    const decision = page.locator("#decision");
    await reads(decision, "1 of 2 given, you approved");
    await reads(decision, /1 of 1 from sales 0 of 1 from security, and in \d+ minutes also from chiefs/);
    assert.equal(await page.locator("#do-approve").count(), 0);
    await checkScreen(page, "intent-groups");

    const other = await openIntent(t, gate, id, { key: dee.key });
    await press(other, "Approve …");
    await other.getByLabel("On behalf of sue").check();
    await checkScreen(other, "intent-delegate");
    await press(other, "Approve");
    await reads(other, /Approved by sam.* \(1 of 2\).* Approved by dee on behalf of sue.* \(2 of 2\)/);
});

test("the story names the standing approval, and the agent that carried it out", async (t) => {
    const gate = await startGate(t, { policy: HOLD_ALL });
    const [rita, bot] = [await gate.register("rita", "reviewer"), await gate.register("billing-bot")];
    const refund = (amount) => gate.submit({ resource: "refunds", payload: { amount } }, bot.key);
    const like = await refund(1), { approval_digest: digest } = await gate.intent(like);
    await gate.ask("POST", "/v1/standing-approvals",
        { like, digest, max_intents: 5, until: inAnHour() }, rita);
    const id = await refund(2);
    const order = await gate.ask("POST", `/v1/intents/${id}/execute`, {}, bot);
    await gate.ask("POST", `/v1/executions/${order.execution_id}/report`, { status: "succeeded" },
        { key: order.execution_token });
    const page = await openIntent(t, gate, id);
    await reads(page, "Allowed by a standing approval of rita.");
    await reads(page, "Carried out by billing-bot, by its own report");
});

test("a reviewer edits a payload with the difference in view", async (t) => {
    const gate = await startGate(t, { policy: HOLD_ALL });
    const payload = (amount) => `{"amount":${amount},"order":12345678901234567890,"note":"a\u202eb\\r\\n"}`;
    const { intentId: id } = await gate.ask("POST", "/v1/intents",
        `{"resource": "crm.refunds", "payload": ${payload("900.10")}}`,
        { key: gate.keys.agent, type: "application/json" });
    const page = await openIntent(t, gate, id, { key: (await gate.register("rita", "reviewer")).key });
    const editor = page.getByLabel("Payload, as JSON");
    const edit = async (old, text) => editor.fill((await editor.inputValue()).replace(old, text));
    await press(page, "Revise the payload …");
    await press(page, "Edit as JSON");
    await press(page, "Save the revision");
    await reads(page, "There is no difference to save");
    await edit("900.10", "90.1O");
    await reads(page, "The payload is not valid JSON");
    await edit("90.1O", "90.10");
    await reads(page, "1 change Field Proposed After the revision amount 900.10 90.10");
    await checkScreen(page, "intent-revise");
    await press(page, "Save the revision");
    await reads(page, "Revised by rita 1 change");
    await press(page, "Approve …");
    await reads(page, "1 change to what the agent sent");
    await press(page, "Approve");
    await reads(page, "You approved it");
    await reads(page, /What happened rita revised the payload\..* Approved by rita/);
    const order = await fetch(`${gate.url}/v1/intents/${id}/execute`,
        { method: "POST", headers: { Authorization: `Bearer ${gate.keys.agent}` } });
    // As text, since `JSON.parse` would round.
    const text = await order.text();
    assert.match(text, /"amount":90.10[,}]/);
    assert.match(text, /"order":12345678901234567890[,}]/);
    assert.equal(JSON.parse(text).payload.note, "a\u202eb\r\n");
});

test("a refused key is explained, and the text of agents stays text", async (t) => {
    const TEXT = "<img src=x onerror=\"document.title='run'\"><script>alert(1)</script>";
    const gate = await startGate(t, { policy: HOLD_ALL });
    const id = await gate.submit({ resource: `crm.${TEXT}`, payload: { [TEXT]: [TEXT, "a\u202eb"] } });
    const mail = { to: TEXT, subject: TEXT, body: `<p>{{name}}</p>${TEXT}` };
    const mails = await gate.submit({ resource: "mails", payload: { messages: [mail, mail] } });
    const page = await openPage(t, gate, { key: null });
    await page.getByLabel("API key").fill(`gate_sk_${"0".repeat(48)}`);
    await page.getByLabel("API key").press("Enter");
    await reads(page, "The API key is not valid");
    await signIn(page, gate.keys.reviewer);
    const madeNothing = async () => assert.equal(await page.locator("main :is(img, script)").count(), 0);
    await reads(page, `crm.${TEXT}`);
    await madeNothing();
    await visit(page, id);
    const text = await textOf(page);
    assert.ok(text.split(TEXT).length > 2 && text.includes("a\\u202eb"), text);
    await madeNothing();
    await visit(page, mails);
    await reads(page, `Subject ${TEXT}`);
    await madeNothing();
});

test("a phone has room for every view", async (t) => {
    const { gate, id } = await overwriting(t);
    await gate.ask("PUT", "/v1/freezes", { scope: "resource", match: "phone.*", reason: "x".repeat(200) });
    const page = await openPage(t, gate, { key: gate.keys.admin, viewport: PHONE });
    for (const [view, words] of [
        ["queue", "crm.contacts"], ["intents", "Newest first"], [`intent/${id}`, "Fields cleared 705"],
        ["freezes", "End freeze …"], ["cluster", "Leader"],
    ]) {
        await page.goto(`${gate.url}/#/${view}`);
        await reads(page.locator("main"), words);
        assert.equal(await page.evaluate(() => document.documentElement.scrollWidth), PHONE.width, view);
    }
});

test("a repeat that appears while the dialog is open is named, and approved only then", async (t) => {
    const gate = await startGate(t, { policy: HOLD_ALL });
    const refund = () => gate.submit({ resource: "crm.refunds", payload: { amount: 900 } });
    const [first, second] = [await refund(), await refund()];
    const page = await openIntent(t, gate, second);
    await press(page, "Approve …");
    await gate.ask("POST", `/v1/intents/${first}/approve`, {}, { key: gate.keys.reviewer });
    await press(page, "Approve");
    await reads(page.getByRole("dialog"), `An equal request was already approved: ${first}`);
    assert.equal((await gate.intent(second)).phase, "held");
    await press(page, "Approve");
    await gate.reaches(second, "allowed");
});
