// Budgets: what each key has used, and when there is room again.
//
// Promise: amounts are shown digit for digit as the gate wrote them. Only the bars are rounded.

import { address, ruleAddress } from "./address.js";
import { ask, every } from "./api.js";
import { el, fill, head, long, refill, table } from "./dom.js";
import { budgetBar } from "./statistics/figures.js";
import { inUnit, localTime, when, windowOf } from "./words.js";

const LOOK_EVERY_MS = 10_000;
const PAGE_ROWS = 100;
const KEY_CHARS = 80;

/** `#/budgets`; `gate` and `budget` select one, and `after` is the cursor of a later page. */
export async function budgets({ root, query, signal }) {
    const node = el("section");
    const filter = { gate: query.get("gate"), budget: query.get("budget") }, after = query.get("after");
    const isFiltered = Boolean(filter.gate || filter.budget);
    const pageLink = (id, title, cursor) =>
        el("a", { id, href: address("budgets", { ...filter, after: cursor }) }, title);
    let drawn;
    const read = async () => {
        const found = await ask("GET", ["v1", "budgets"], { query: { ...filter, after, limit: PAGE_ROWS }, signal });
        const text = JSON.stringify(found);
        if (text === drawn) return;
        drawn = text;
        const none = after || found.next ? "No key on this page has used anything."
            : isFiltered ? "The active policies have no such budget." : "The active policies have no budgets.";
        refill(node,
            found.budgets.length > 0 ? budgetTable("Budgets", found.budgets) : el("p", { class: "none" }, none),
            el("p", { class: "actions" }, after && pageLink("first-page", "First page"),
                found.next && pageLink("next-page", "Next page", found.next)));
    };
    await read();
    if (signal.aborted) return;
    fill(root, head("Budgets", isFiltered && el("a", { href: "#/budgets" }, "All budgets")),
        el("p", { class: "quiet" }, "An intent uses a budget from the moment it is allowed. Held intents use nothing."),
        node);
    every(LOOK_EVERY_MS, signal, read);
}

/** Keys of budgets, from the list or, with what it asks for, from an intent. */
export function budgetTable(label, rows) {
    const columns = Object.entries(COLUMNS).filter(([title]) => title !== "Requested" || rows[0].asked !== null);
    return el("div", { class: "budgets" }, table(label, columns.map(([title]) => title), rows.map((row) => ({
        tone: row.exceeded && "exceeded", cells: columns.map(([, cell]) => cell(row)),
    }))));
}

const amount = (number, unit) => (number === null ? null : inUnit(number, unit));

const COLUMNS = {
    Budget: ({ gate, budget, window, file, line }) => [
        el("a", { href: address("budgets", { gate, budget }) }, el("strong", null, budget)),
        windowOf({ budget, window }),
        el("p", { class: "fine" }, `gate ${gate} · `,
            el("a", { href: ruleAddress({ file, line }), class: "to-rule" }, el("code", null, `${file}:${line}`))),
    ],
    Key: ({ key }) => (key === null ? el("span", { class: "quiet" }, "Erased")
        : key && el("code", { class: "key" }, long(key, KEY_CHARS))),
    Used: (row) => el("div", { class: "used" }, amount(row.used, row.unit), row.max !== null && budgetBar(row)),
    Requested: ({ asked, unit }) => amount(asked, unit),
    Limit: ({ max, unit }) => amount(max, unit) ?? el("span", { class: "quiet" }, "Depends on the intent"),
    Status: state,
};

function state({ exceeded, asked, outcome, room_at: at }) {
    if (!exceeded) return el("span", { class: "quiet" }, "Within limit");
    const blocks = outcome === "block";
    return el("div", null,
        el("span", { class: `mark ${blocks ? "bad" : "warn"}` }, asked === null ? "Used up" : "Exceeded"),
        blocks ? " Blocks requests" : " Requires approval",
        el("p", { class: "fine" },
            at ? ["Available again ", when(at), ` (${localTime(at)})`] : "Waiting will not free up enough"));
}
