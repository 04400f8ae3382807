// The page of an intent that is over: who decided, who carried it out, and what came of it.

import assert from "node:assert/strict";
import { once } from "node:events";
import http from "node:http";
import net from "node:net";
import readline from "node:readline";
import test from "node:test";

import { checkScreen, press } from "./support/browser.mjs";
import { HOLD_ALL, startGate } from "./support/gate.mjs";
import { contacts, openIntent, reads, textOf, visit } from "./support/intents.mjs";

const story = (page) => page.getByRole("region", { name: "What happened" });

test("what was overwritten is shown as before, not as the present", async (t) => {
    const { gate, blank, decide } = await contacts(t);
    const [written, rejected] = [await blank("c1", "c2"), await blank("c3")];
    const rita = await gate.register("rita", "reviewer");
    await decide(written, "approve", { reason: "the numbers are dead" }, rita.key);
    await decide(rejected, "reject", { reason: "keep it" }, rita.key);
    await gate.reaches(written, "succeeded");
    const page = await openIntent(t, gate, written);
    assert.doesNotMatch(await textOf(page), /Field (Current|Now)|would change/);
    await reads(page, /Before After .*c1 phone "555-0101" "" cleared/);
    await reads(story(page), /Approved by rita[^.]*. “the numbers are dead” .* Carried out by the gate/);
    await checkScreen(page, "story-succeeded");

    await visit(page, rejected);
    await reads(story(page), /Rejected by rita[^.]*. It was not carried out. “keep it”/);
    await reads(page, /What it would have changed .* At the time Asked for .*"" to be cleared/);
    await checkScreen(page, "story-rejected");
});

test("a failure is not the approver's, and says what was written and what was not", async (t) => {
    const { gate, blank, decide } = await contacts(t, { refuses: (id) => id === "c2" && 422 });
    const id = await blank("c1", "c2", "c3");
    await decide(id, "approve", {}, (await gate.register("rita", "reviewer")).key);
    await gate.reaches(id, "failed");
    const page = await openIntent(t, gate, id);
    assert.doesNotMatch(await textOf(page), /failed by rita/i);
    await reads(story(page), /Approved by rita.* Tried by the gate, and failed: a part was done. .*422/);
    await reads(story(page), "2 written, 1 refused (number 2) Why: the target refused a write with 422");
    await reads(story(page), /The answer for number 2: 422 .*the contact is locked/);
    await reads(page.locator("#records"), /c1 written .*"" cleared c2 refused .*"" to be cleared c3 written/);
    await checkScreen(page, "story-failed");
});

test("each mail says whether its server accepted it, and has the destination's sender", async (t) => {
    const server = net.createServer((socket) => {
        let isData = false;
        socket.on("error", () => {}).write("220 ready\r\n");
        readline.createInterface(socket).on("error", () => {}).on("line", (line) => {
            if (isData && line !== ".") return;
            isData = line === "DATA";
            socket.write(isData ? "354 send\r\n" : /^RCPT.*gone/.test(line) ? "550 no such user\r\n" : "250 ok\r\n");
        });
    });
    await once(server.listen(0, "127.0.0.1"), "listening");
    t.after(() => server.close());
    const gate = await startGate(t, { policy: HOLD_ALL });
    await gate.ask("PUT", "/v1/destinations/mails", `kind: smtp
server: {host: 127.0.0.1, port: ${server.address().port}, tls: "off"}
from: sales@shop.example
each: messages
to: "{{ message.to }}"
subject: "{{ message.subject }}"
text: "{{ message.body }}"
`);
    const messages = ["ann", "gone"].map((name) => ({ to: `${name}@x.example`, subject: "Offer", body: "Read it." }));
    const id = await gate.submit({ resource: "mails", payload: { messages } });
    await gate.ask("POST", `/v1/intents/${id}/approve`, {}, { key: gate.keys.reviewer });
    await gate.reaches(id, "failed");
    const page = await openIntent(t, gate, id);
    await reads(story(page), /1 accepted, 1 refused \(number 2\).* The answer for number 2: 550 no such user/);
    await reads(page, /2 mails .* Number 1 accepted From sales@shop.example To ann.* Number 2 refused/);
});

test("a rollback is told by its phase", async (t) => {
    const { gate, crm, blank, decide } = await contacts(t);
    const id = await blank("c1", "c2");
    await decide(id, "approve");
    await gate.reaches(id, "succeeded");
    const first = (await decide(id, "rollback", {}, gate.keys.agent)).intentId;
    await gate.previewed(first);
    const page = await openIntent(t, gate, id);
    assert.doesNotMatch(await textOf(page), /(Put|Rolled) back by/);
    await reads(story(page), "rollback. It is awaiting approval: nothing is restored yet.");
    await checkScreen(page, "story-rollback");
    await decide(first, "reject");
    await reads(story(page), "rollback. It was rejected: nothing was restored.");

    // Of a destination of kind `rest` the other records are restored.
    crm.rows.delete("c2");
    await press(page, "Roll back …");
    await press(page, "Submit the rollback");
    await reads(page, "to roll back an earlier intent");
    await reads(page, "The target does not have 1 of these records. The rollback restores the others.");
    await page.locator("#why-not").waitFor();
    assert.equal(await page.locator("#do-approve").count(), 0);
    const second = (await gate.intent(id)).rolled_back_by;
    await decide(second, "approve", {}, gate.keys.reviewers[1]);
    await gate.reaches(second, "succeeded");
    assert.equal(crm.rows.get("c1").phone, "555-0101");
    await visit(page, id);
    await reads(story(page), "rollback. It was carried out");

    await visit(page, second);
    await reads(page, /Partly restored.* Restored 1 of 2 records.* c2/);
    await checkScreen(page, "rollback-partial");
    crm.rows.set("c2", { id: "c2", phone: "" });
    await press(page, "Repeat for the rest …");
    await press(page, "Submit the rollback");
    await reads(page, /Awaiting approval.* c2 phone "" "555-0102"/);
});

test("a person ends a doubt and a freeze", async (t) => {
    const gate = await startGate(t);
    let calls = 0;
    const target = http.createServer((request, response) => {
        calls += 1;
        if (calls === 1) request.socket.resetAndDestroy();
        else response.writeHead(200, { Connection: "close" }).end();
    });
    await once(target.listen(0, "127.0.0.1"), "listening");
    t.after(() => target.close());
    const url = `http://127.0.0.1:${target.address().port}/calls`;
    await gate.ask("PUT", "/v1/destinations/phone.calls", `kind: http\nrequest: {url: "${url}"}\n`);
    await gate.ask("PUT", "/v1/policies/calls",
        "gates: [{name: calls, resource: phone.calls, policies: [{require_approval_over: 100}]}]\n");
    const call = (lead) => gate.submit({ resource: "phone.calls", payload: { lead_id: lead } });
    const id = await call("7");
    await gate.reaches(id, "in_doubt");

    const page = await openIntent(t, gate, id, { key: (await gate.register("rita", "reviewer")).key });
    await reads(story(page), /Allowed by policy, without a person.* Started by the gate, and its outcome is unknown/);
    await checkScreen(page, "story-doubt");
    await press(page, "Resolve …");
    await page.getByLabel(/^It was done/).check();
    await page.getByLabel("How you know, for the audit trail").fill("the provider lists the call");
    await checkScreen(page, "story-resolve");
    await press(page, "Resolve");
    await reads(page, "The outcome is recorded");
    await reads(story(page), "rita recorded the outcome: it was done. “the provider lists the call”");
    const { auditTrail: trail } = await gate.reaches(id, "succeeded");
    const resolved = trail.find((event) => event.event_type === "execution_resolved");
    assert.equal(resolved.metadata.reason, "the provider lists the call");

    await page.getByRole("link", { name: "Freeze this resource …" }).click();
    await page.getByLabel("Reason, for those it affects").fill("vendor outage");
    await press(page, "Freeze it");
    await reads(page, "The freeze is active");
    const waits = await call("8"), frozen = await gate.intent(waits);
    assert.deepEqual([frozen.phase, frozen.held_back], ["allowed", "frozen"]);
    await press(page, "End freeze …");
    await press(page, "End the freeze");
    await reads(page, "The freeze has ended");
    await gate.reaches(waits, "succeeded");
});
