// Conditions, context, look-ups and budgets on the page of an intent, and the list of budgets.

import assert from "node:assert/strict";
import { once } from "node:events";
import http from "node:http";
import { test } from "node:test";

import { checkScreen, openPage, press, shoot } from "./support/browser.mjs";
import { HOLD_ALL, startGate } from "./support/gate.mjs";
import { backToDecided, openIntent, reads, textOf, visit } from "./support/intents.mjs";

const POLICY = `lookups:
  order: { destination: shop-orders, path: "/orders/{payload.order_id}", pin: [card.number] }
gates:
  - name: refunds
    resource: billing.refund
    policies:
      - require_approval_when: { if: payload.amount > 200, message: Refunds over 200 need approval. }
      - block_when: { if: payload.amount > lookup.order.total, message: Refund at most the order's total. }
      - budgets:
          - { name: daily, sum: payload.amount, currency: USD, max: 500, per: [payload.customer], within: 24h }
          - { name: refunds, max: 1000, each: day, timezone: Europe/Berlin, over: block }
  - name: credits
    resource: billing.credit
    policies:
      - budgets: [{ name: credits, max: 1, per: [payload.customer], within: 1h }]
`;
const MARKUP = "<img src=x onerror=alert(1)>";

/** The orders that the gate looks up, by id. The order `broken` answers with an error. */
async function startShop(t, gate) {
    const orders = new Map([["A-1", { total: 900, status: "delivered", note: MARKUP, card: { number: "1111" } }]]);
    const server = http.createServer(({ url }, response) => {
        const id = url.split("/").at(-1), status = id === "broken" ? 403 : orders.has(id) ? 200 : 404;
        response.writeHead(status, { "Content-Type": "application/json" }).end(JSON.stringify(orders.get(id) ?? {}));
    });
    await once(server.listen(0, "127.0.0.1"), "listening");
    t.after(() => server.close().closeAllConnections());
    await gate.ask("PUT", "/v1/destinations/shop-orders",
        `{kind: http, url: "http://127.0.0.1:${server.address().port}", read_only: true}`);
    return orders;
}

const part = (page, name) => page.getByRole("region", { name }).first();

test("rules with conditions, look-ups and budgets", async (t) => {
    const gate = await startGate(t, { policy: HOLD_ALL });
    const orders = await startShop(t, gate);
    const page = await openPage(t, gate, { hash: "#/budgets" });
    await reads(page, "The active policies have no budgets.");
    await gate.ask("PUT", "/v1/policies/gates", POLICY);
    const refund = (customer, amount, order = "A-1", context) =>
        gate.submit({ resource: "billing.refund", payload: { order_id: order, customer, amount }, context });
    const execute = (id) => gate.send("POST", `/v1/intents/${id}/execute`, {}, { key: gate.keys.agent });
    const approve = async () => {
        await press(page, "Approve …");
        await press(page.getByRole("dialog"), "Approve");
    };

    await t.test("a held intent shows its rules, budgets, look-ups and the agent's claim, all as text", async (t) => {
        await refund("ada", 199.99);
        const id = await refund("ada", 350, "A-1", { reason: `The parcel never arrived. ${MARKUP}`, ticket: 4711 });
        await visit(page, id);
        const why = part(page, "Why it is held");
        await reads(why, "Refunds over 200 need approval. Details It goes over the budget “daily” of 500 USD");
        await why.getByText("Details").last().click();
        await reads(why, "Budget daily is exceeded");
        await reads(page.locator("li.exceeded"),
            /ada.* Exceeded Already used 199.99 USD This request 350 USD Limit 500 USD Available again in 23/);
        await reads(part(page, "Budgets"), /refunds this day \(Europe\/Berlin\) Within limit/);
        await reads(part(page, "What the gate looked up"), `order for A-1 at shop-orders`);
        await reads(part(page, "What the gate looked up"), `note "${MARKUP}"`);
        await reads(part(page, "The agent’s reason Not verified"), `never arrived. ${MARKUP} ticket 4711`);
        await page.locator("#entries summary").click();
        await reads(part(page, "Audit trail"), "look-ups and context recorded");
        assert.equal(await page.locator("main img").count(), 0);
        await reads(page.locator("aside"), /What the gate looked up.* Approve …/);
        await checkScreen(page, "rules-held");
        await press(page, "Approve …");
        await reads(page.getByRole("dialog"), "Over budget daily");
        await page.keyboard.press("Escape");

        const own = await textOf(await openIntent(t, gate, id, { key: gate.keys.agent }));
        assert.match(own, /never arrived/);
        assert.doesNotMatch(own, /delivered|looked up|Budgets/);
    });

    await t.test("a record that is not found differs from a look-up that failed", async () => {
        await visit(page, await refund("bob", 5, "A-404"));
        await reads(part(page, "What the gate looked up"), "order for A-404 at shop-orders not found");
        await visit(page, await refund("bob", 5, "broken"));
        await reads(part(page, "What the gate looked up"), /order for broken at shop-orders failed .*403/);
        await reads(page, /Nobody can approve this .* The rule says: Refund at most the order's total/);
        await shoot(page, "rules-unchecked");
        assert.doesNotMatch(await textOf(page), /The agent’s (reason|context)/);
    });

    await t.test("a budget that objects at the last approval is not called a change of policy", async () => {
        await visit(page, await refund("cy", 400));
        await refund("cy", 150);
        await approve();
        await reads(page, "Nothing was decided: the gate judged it again");
        await reads(page.locator("#changed"), "New reason: It goes over the budget “daily”");
        await page.locator("#entries summary").click();
        await reads(part(page, "Audit trail"), "judged again");
        await approve();
        await reads(page, "You approved it.");
    });

    await t.test("a pinned value is marked, and its change is shown when people are asked again", async () => {
        const id = await refund("flo", 220);
        await visit(page, id);
        await reads(part(page, "What the gate looked up"), `bound to these values card.number "1111"`);
        await approve();
        await reads(page, "You approved it.");
        await backToDecided(page);
        orders.get("A-1").card.number = "2222";
        assert.equal((await execute(id)).body.error, "policy_changed");
        await page.reload();
        await reads(part(page, "What the gate looked up"), `Changed card.number "1111" → "2222"`);
        await checkScreen(page, "rules-pinned");
    });

    await t.test("look-ups that change before the run are shown, and may leave only a rejection", async () => {
        const [harmless, blocked] = [await refund("di", 210), await refund("eve", 300)];
        for (const id of [harmless, blocked]) {
            await gate.ask("POST", `/v1/intents/${id}/approve`, {}, { key: gate.keys.reviewer });
        }
        orders.get("A-1").total = 250;
        assert.equal((await execute(harmless)).status, 201);
        await visit(page, harmless);
        await reads(part(page, "What the gate looked up"), "total 900");
        await reads(part(page, "Looked up again before the run"), /changed .*total 900 → 250/);
        await shoot(page, "rules-before-run");

        assert.equal((await execute(blocked)).body.error, "policy_changed");
        await visit(page, blocked);
        await reads(page.locator("#notices"), "because its look-ups were read again");
        await reads(part(page, "Why it cannot be approved"), /Blocked Refund at most.* Looked-up values have changed/);
        await reads(part(page, "Decision"), "A rule blocks it now.");
        await checkScreen(page, "rules-blocked-now");
        const queued = await gate.ask("GET", `/v1/queue/intents?search=${blocked}`, undefined,
            { key: gate.keys.reviewer });
        assert.equal(queued.intents[0].may_approve, false);
    });

    await t.test("the list has the gate's numbers, by budget and by page", async () => {
        const credit = (_, at) => ({ resource: "billing.credit", payload: { customer: `customer-${at}` } });
        await page.getByRole("link", { name: "Budgets", exact: true }).click();
        await reads(page.getByRole("row", { name: /ada/ }), "199.99 USD 500 USD Within limit");
        await reads(page.getByRole("row", { name: /\bcy\b/ }),
            "550 USD 500 USD Used up Requires approval Available again");
        const width = async (part) => (await page.getByRole("row", { name: /ada/ }).locator(part).boundingBox()).width;
        assert.equal(Math.round(await width(".fill") / await width(".meter") * 10), 4);
        await checkScreen(page, "budgets");
        await gate.submitAll(Array.from({ length: 101 }, credit));
        await page.getByRole("link", { name: "credits" }).first().click();
        await page.getByRole("link", { name: "All budgets" }).waitFor();
        assert.equal(await page.locator("tbody tr").count(), 100);
        await page.getByRole("link", { name: "Next page" }).click();
        await page.getByRole("link", { name: "First page" }).waitFor();
        assert.equal(await page.locator("tr.exceeded").count(), 1);
    });
});

test("the Policies page points out what matched nothing", async (t) => {
    const gate = await startGate(t, { policy: HOLD_ALL });
    await startShop(t, gate);
    await gate.ask("PUT", "/v1/policies/gates", POLICY);
    const refund = (payload) => gate.submit({ resource: "billing.refund", payload });
    await refund({ order_id: "A-2", customer_id: "ada", amount: 20 });
    await refund({ order_id: "A-3", customer_id: "bob", amount: 30 });
    const page = await openPage(t, gate, { hash: "#/policies" });
    const notes = part(page, /matched nothing/);
    await reads(notes, "The look-up order found nothing in 2 reads.");
    await reads(notes, "The field payload.customer never occurred in 2 intents.");
    await reads(notes, "The gate credits matched no intent.");
    await checkScreen(page, "policies-unmatched");

    await refund({ order_id: "A-1", customer: "ada", amount: 20 });
    await notes.getByRole("link", { name: "gates.yaml:10" }).click();
    await reads(page.locator("tr.linked-to"), "name: daily");
    await reads(notes, "1 part of the policies matched nothing");
});
