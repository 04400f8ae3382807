// The filters of the audit log: those that select intents, and those of entries.

import { el, fill, labelled } from "../dom.js";
import { phaseMenu, selectionForm, selectionOf, textInput } from "../find/selection.js";
import { inWords } from "../intent/trail.js";
import { TOPICS } from "./sentences.js";

const OF_ENTRIES = ["actor", "gate", "intent", "phase", "min_records", "kind"];
const RARE = ["run", "subject", "record", "outcome", "approver", "gate", "intent", "phase", "min_records"];
/** Kinds whose names would mislead. */
const KIND_NAMES = {
    policy_changed: "judged again", approved: "allowed after a hold", lineage: "cluster restored",
    shadow_objected: "objection in shadow mode", lookups_retried: "look-ups retried",
};

/** The filters in an address. */
export function filtersOf(query) {
    return selectionOf(query, OF_ENTRIES);
}

export function filterForm(filters) {
    const least = { id: "min_records", name: "min_records", value: filters.min_records, type: "number", min: "0" };
    const fields = [
        labelled("Actor", textInput(filters, "actor", "Name or id")),
        labelled("Gate", textInput(filters, "gate", "All")),
        labelled("Intent", textInput(filters, "intent", "Id")),
        labelled("Phase entered", phaseMenu(filters, "phase")),
        labelled("Minimum records", el("input", least)),
    ];
    const below = kindChoice(filters.kind?.split(",") ?? []);
    return selectionForm({ view: "audit", filters, fields, rare: RARE, below });
}

function kindChoice(chosen) {
    const title = (kind) => (Object.hasOwn(KIND_NAMES, kind) ? KIND_NAMES[kind] : inWords(kind));
    const topics = Object.entries(TOPICS).map(([topic, kinds]) => [topic, Object.keys(kinds)]);
    // The gate also accepts the names that trails and notifications use.
    const others = chosen.filter((kind) => !topics.some(([, kinds]) => kinds.includes(kind)));
    if (others.length > 0) topics.push(["Other", others]);
    const box = (value) => el("label", { class: "choose" },
        el("input", { type: "checkbox", name: "kind", value, checked: chosen.includes(value) }),
        title(value));
    const summary = el("summary");
    const summarize = () => {
        const titles = Array.from(node.querySelectorAll(":checked"), ({ value }) => title(value));
        fill(summary, "Kinds of entry: ", titles.join(", ") || "all");
    };
    const node = el("details", { onchange: summarize }, summary,
        el("div", { class: "topics" }, topics.map(([topic, kinds]) =>
            el("fieldset", null, el("legend", null, topic), kinds.map(box)))),
        el("p", { class: "actions" }, el("button", { type: "submit" }, "Search for these kinds")));
    summarize();
    return node;
}
