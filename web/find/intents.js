// A selection of intents: its filters, its totals and its list.

import { address, go } from "../address.js";
import { every } from "../api.js";
import { askPerson } from "../dialog.js";
import { el, fill, head, labelled, problem } from "../dom.js";
import { List } from "../queue/list.js";
import { exportButton, periodLinks } from "./history.js";
import { selectionForm, selectionOf } from "./selection.js";
import { TotalsTable, undoButton } from "./totals.js";

/** @import { ViewParts } from "../view.js" */

const LOOK_EVERY_MS = 10_000;
/** Any other filter may read thousands of intents, so it is not repeated unasked. */
const POLLED = ["agent", "outcome"];
/** @type {[string, string][]} */
const GROUPINGS = [
    ["", "Nothing"], ["agent", "Agent"], ["agent,run", "Run"], ["resource", "Resource"], ["outcome", "Status"],
    ["day", "Day"], ["month", "Month"], ["subject", "Subject …"],
];

/**
 * `#/intents?agent=billing-bot&resource=crm.*&outcome=failed&group_by=day&order=oldest`.
 *
 * @param {ViewParts} parts
 */
export async function intents({ root, query, me, signal }) {
    const selection = selectionOf(query), names = Object.keys(selection), isFiltered = names.length > 0;
    const groupBy = query.get("group_by") ?? "", oldest = query.get("order") === "oldest";
    const wider = selection.resource?.includes("*") === false && `*${selection.resource}*`;
    const list = new List({
        id: "all", filter: selection, signal, oldest, title: oldest ? "Oldest first" : "Newest first",
        columns: ["What changes", "Decision", "Status", "Agent", "Requested"],
        none: ["No intent matches. ", wider && el("a", { href: address("intents", { ...selection, resource: wider }) },
            "Search for resources that contain this name")],
    });
    // A filter that the gate refuses leaves the form in place, so that it can be corrected.
    const refusal = await list.read().then(() => null, (error) => {
        if (![400, 403, 409].includes(error.status)) throw error;
        return problem(error);
    });
    if (signal.aborted) return;
    const fields = [
        labelled("Order", el("select", { id: "order", name: "order" }, el("option", { value: "" }, "Newest first"),
            el("option", { value: "oldest", selected: oldest }, "Oldest first"))),
        el("input", { type: "hidden", name: "group_by", value: groupBy }),
    ];
    const totals = new TotalsTable({ title: "Totals", selection, groupBy, me, signal, controls: groupField(groupBy) });
    fill(root,
        head("Intents", isFiltered && [el("a", { href: "#/intents" }, "Clear filters"),
            me.decides && !refusal && undoButton("Undo these …", selection)]),
        selectionForm({ view: "intents", filters: selection, fields }),
        el("div", { class: "over-list" }, periodLinks(query), !refusal && exportButton(selection, signal)),
        refusal ?? [totals.node, list.node]);
    if (refusal) return;
    if (isFiltered || groupBy) totals.count();
    if (names.every((name) => POLLED.includes(name))) every(LOOK_EVERY_MS, signal, () => list.read());
}

/** @param {string} chosen */
function groupField(chosen) {
    const options = new Map(GROUPINGS);
    if (!options.has(chosen)) options.set(chosen, chosen);
    const onchange = async () => {
        const value = menu.value === "subject" ? await askSubject() : menu.value;
        if (value === undefined) menu.value = chosen;
        else go({ group_by: value });
    };
    /** @type {HTMLSelectElement} */
    const menu = el("select", { id: "group_by", onchange },
        Array.from(options, ([value, title]) => el("option", { value, selected: value === chosen }, title)));
    return labelled("Group by", menu);
}

function askSubject() {
    return askPerson({
        title: "Group by a subject", action: "Group",
        fields: [el("label", { for: "subject-name" }, "Its name in the policy’s declarations"),
            el("input", { id: "subject-name", name: "name", required: true, placeholder: "customer" })],
        send: (/** @type {{name?: string}} */ { name }) => name && `subject:${name}`,
    });
}
