// Revising in a form: values keep their types and digits, and JSON is the fallback.

import assert from "node:assert/strict";
import test from "node:test";

import { checkScreen, press } from "./support/browser.mjs";
import { startGate } from "./support/gate.mjs";
import { openIntent, reads } from "./support/intents.mjs";

const POLICY = `gates:
  - {name: all, resource: "*", policies: [{require_approval: always}, {reviser_may_approve: false}]}
`;

async function revising(t, gate, payload) {
    const { intentId: id } = await gate.ask("POST", "/v1/intents",
        `{"resource": "crm.refunds", "estimated_value_usd": 900, "payload": ${payload}}`,
        { key: gate.keys.agent, type: "application/json" });
    const page = await openIntent(t, gate, id, { key: gate.keys.reviewer });
    await page.getByRole("button", { name: /^Revise/ }).click();
    return { id, page, field: (name) => page.getByRole("dialog").getByLabel(name, { exact: true }) };
}

test("a form keeps the types and digits of values, also through the JSON editor", async (t) => {
    const gate = await startGate(t, { policy: POLICY });
    const payload = (amount, zip, notify) => `{"amount":${amount},"customer":{"zip":"${zip}"},"memo":"a\\nb",`
        + `"note":"a\u202eb\\r\\n","notify":${notify},"order":12345678901234567890,"ref":null,"tags":["x"]}`;
    const { id, page, field } = await revising(t, gate, payload("900.10", "01234", true));
    await reads(page, "You cannot approve your own revision");
    assert.equal(await field("note").inputValue(), String.raw`"a\u202eb\r\n"`);
    await field("amount").fill("90,10");
    await reads(page, "The value of amount is not valid");
    await field("amount").fill("90.10");
    await field("customer.zip").fill("00100");
    await press(page, "Edit as JSON");
    assert.match(await field("Payload, as JSON").inputValue(), /"amount": 90\.10,/);
    await press(page, "Edit in a form");
    await field("notify").selectOption("false");
    await reads(page, "3 changes");
    await checkScreen(page, "revise-form");
    await press(page, "Save the revision");
    await reads(page, "You revised it");
    assert.equal(await page.getByRole("button", { name: /^Approve/, disabled: false }).count(), 0);
    const answer = await fetch(`${gate.url}/v1/intents/${id}`,
        { headers: { Authorization: `Bearer ${gate.keys.reviewer}` } });
    // As text, since `JSON.parse` would round.
    const text = await answer.text();
    assert.ok(text.includes(`"payload":${payload("90.10", "00100", false)}`), text);
    assert.equal(JSON.parse(text).estimated_value_usd, null);
});

test("a payload with many values is edited as JSON", async (t) => {
    const gate = await startGate(t, { policy: POLICY });
    const { page, field } = await revising(t, gate, JSON.stringify({ ids: Array.from(Array(61).keys()) }));
    assert.ok(await field("Payload, as JSON").isVisible());
    assert.equal(await page.getByRole("button", { name: "Edit in a form" }).count(), 0);
});
