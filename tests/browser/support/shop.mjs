// A gate whose policy has had two versions, with requests that each of its rules has stopped.

import { startCrm } from "./crm.mjs";
import { startGate } from "./gate.mjs";

/** A name that would be markup on a page, and that fits no column. */
export const LONG_NAME = `<b>nightly</b>-${"reconciliation-".repeat(5)}bot`;

const LARGE = "      - require_approval_when: payload.amount > 200\n";
const ABROAD = `      - require_approval_when:
          if: payload.country != "DE"
          message: Refunds abroad need a second look.
`;
const policy = (conditions, most, more = "") => `gates:
  - name: refunds
    resource: shop.refund
    policies:
${conditions}      - block_when: payload.amount > ${most}
      - idempotency_key: { key: order, window_seconds: 900 }
      - budgets:
          - name: daily
            sum: payload.amount
            currency: EUR
            max: 1000
            per: [payload.customer]
            within: 24h
      - expires_after: 4h
  - name: contacts
    resource: crm.contacts
    policies:
      - require_approval_if_clears: { over: 0 }
${more}`;
const SHADOW = `  - name: stricter-refunds
    resource: shop.refund
    mode: shadow
    policies:
      - require_approval_when: payload.amount > 100
`;

/** Returns the gate, an intent that version 1 held, and one that a shadow gate would hold. */
export async function startShop(t) {
    const gate = await startGate(t, { policy: policy(LARGE + ABROAD, 5_000) });
    const [support, nightly] = [await gate.register("support-bot"), await gate.register(LONG_NAME)];
    let order = 0;
    const refund = (amount, more) => ({
        resource: "shop.refund",
        payload: { order: order += 1, customer: `c-${order}`, amount, country: "DE", ...more },
    });
    const refunds = (number, amount, more) =>
        Array.from({ length: number }, () => refund(amount, more));
    const decide = (ids, verb) =>
        Promise.all(ids.map((id) =>
            gate.ask("POST", `/v1/intents/${id}/${verb}`, {}, { key: gate.keys.reviewer })));

    await gate.submitAll(refunds(60, 20), support.key);
    await decide(await gate.submitAll(refunds(12, 300), support.key), "approve");
    await gate.submitAll(refunds(2, 9_000), nightly.key);
    const earlier = await gate.submit(refund(250), support.key);

    await gate.ask("PUT", "/v1/policies/gates", policy(ABROAD + LARGE, 2_000, SHADOW));
    await decide(await gate.submitAll(refunds(9, 300), support.key), "approve");
    const abroad = await gate.submitAll(refunds(5, 40, { country: "FR" }), nightly.key);
    await decide(abroad.slice(0, 3), "reject");
    await decide(abroad.slice(3), "approve");
    await decide([await gate.submit(refund(400, { country: "FR" }), nightly.key)], "approve");
    await gate.submit(refund(3_000), nightly.key);
    await gate.send("POST", "/v1/intents", refund(20, { order: 1 }), { key: support.key });
    await gate.submitAll([...refunds(10, 100, { customer: "ada" }),
        ...refunds(8, 90, { customer: "bob" })]);
    const shadowed = await gate.submit(refund(150), support.key);
    await gate.submit({ resource: "wiki.page", payload: { title: "Returns" } });

    // The agent claims that both fields are empty. Only the preview shows that one is not.
    await startCrm(t, gate, { rows: [{ id: "a", phone: "555" }, { id: "b", phone: "" }] });
    const clear = (id) => gate.submit({
        resource: "crm.contacts",
        payload: { records: [{ id, set: { phone: "" }, before: { phone: "" } }] },
    });
    await Promise.all((await Promise.all(["a", "b"].map(clear))).map((id) => gate.previewed(id)));
    return { gate, earlier, shadowed };
}
