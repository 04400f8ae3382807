// A shop whose pricing agent raises prices by 15 %, and mistypes one of them as 340 instead of 34.

import { startCrm } from "./crm.mjs";
import { startGate } from "./gate.mjs";

const POLICY = `gates:
  - name: prices
    resource: shop.products
    policies:
      - require_approval_if_changes_over: { percent: 10 }
  - name: tickets
    resource: helpdesk.tickets
    policies:
      - require_approval_over: { over: 1, within: 1h }
`;
const PRICES = { "BK-007": 34, "BK-020": 60, "BK-021": 80, "BK-022": 100, "BK-023": 120, "BK-024": 300 };

/** Returns the gate, the shop's rows, and the ids of the held intents by product. `reprice` submits another. */
export async function startPrices(t, { nodes } = {}) {
    const gate = await startGate(t, { policy: POLICY, nodes });
    const rows = Object.entries(PRICES).map(([id, price]) => ({ id, price }));
    const shop = await startCrm(t, gate, { resource: "shop.products", rows });
    const reprice = async (id, price) => {
        const intent = await gate.submit({
            resource: "shop.products", run: "spring-prices", payload: { records: [{ id, set: { price } }] },
        });
        await gate.previewed(intent);
        return intent;
    };
    const ids = {};
    for (const { id, price } of rows) ids[id] = await reprice(id, id === "BK-007" ? 340 : price * 115 / 100);
    return { gate, shop, ids, reprice, price: (id) => shop.rows.get(id).price };
}
