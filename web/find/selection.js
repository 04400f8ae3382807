// The filters that select intents. An address has them under the names that the API uses.
//
// They apply together when their form is sent, because a search of many intents takes time.

import { address } from "../address.js";
import { wallClock } from "../audit/csv.js";
import { el, labelled } from "../dom.js";
import { PHASES, localTime } from "../words.js";

/** @import { Filters } from "../view.js" */

/** @type {Record<string, {title: string, hint?: string}>} */
const FILTERS = {
    search: { title: "Text", hint: "Any value" },
    agent: { title: "Agent", hint: "Name or id" },
    run: { title: "Run", hint: "All" },
    resource: { title: "Resource", hint: "Name or pattern" },
    subject: { title: "Subject", hint: "Id, or name=id" },
    record: { title: "Record", hint: "Id" },
    outcome: { title: "Status" },
    approver: { title: "Approved by", hint: "Name or id" },
    since: { title: "Since" },
    until: { title: "Until" },
};
const TIMES = ["since", "until"];
const NARROW = "(max-width: 50rem)";
const PHASE_NAMES = new Map(Object.entries(PHASES).map(([phase, [name]]) => [phase, name]));

/**
 * The selection in an address, and the `others` of its values.
 *
 * @param {URLSearchParams} query
 * @param {string[]} others
 * @returns {Filters}
 */
export function selectionOf(query, others = []) {
    const given = [...Object.keys(FILTERS), ...others].filter((name) => query.get(name));
    return Object.fromEntries(given.map((name) => [name, query.get(name) ?? ""]));
}

/** @param {string} phases Separated by commas. */
export function phaseNames(phases) {
    return phases.split(",").map((phase) => PHASE_NAMES.get(phase) ?? phase).join(", ");
}

/**
 * A selection in one line.
 *
 * @param {Record<string, string | null | undefined>} selection
 */
export function selectionLine(selection) {
    return Object.entries(FILTERS).map(([name, { title }]) => {
        const value = selection[name];
        if (!value) return null;
        const isTime = TIMES.includes(name) && wallClock(value) !== "";
        const shown = isTime ? localTime(value) : name === "outcome" ? phaseNames(value) : value;
        return [el("span", { class: "pair" }, `${title} `, el("b", { "data-sent": true }, shown)), " "];
    });
}

/**
 * The form of a view's filters: those of every selection, and then the view's own `fields`. The filters that `rare`
 * names are folded away unless one of them is set.
 *
 * @param {{view: string, filters: Filters, fields: HTMLElement[], rare?: string[], below?: unknown}} parts
 */
export function selectionForm({ view, filters, fields, rare = [], below }) {
    /** @type {HTMLElement[]} */
    const all = Object.entries(FILTERS).map(([name, { title, hint }]) => labelled(title,
        name === "outcome" ? phaseMenu(filters, name)
            : TIMES.includes(name) ? timeInput(filters, name) : textInput(filters, name, hint))).concat(fields);
    const isRare = (/** @type {HTMLElement} */ field) => rare.includes(field.querySelector("[name]")?.id ?? "");
    const more = rare.length > 0 && el("details", { open: rare.some((name) => filters[name]) },
        el("summary", null, "More filters"), el("div", { class: "choice" }, all.filter(isRare)));
    const submit = el("button", { type: "submit", id: "find", class: "act" }, "Search");
    /** @type {HTMLFormElement} */
    const form = el("form", { role: "search" },
        el("div", { class: "choice" }, all.filter((field) => !isRare(field)), submit), more, below);
    form.addEventListener("submit", (event) => {
        event.preventDefault();
        const before = location.hash;
        location.hash = address(view, valuesOf(form, filters));
        // The same search again finds what is new.
        if (location.hash === before) dispatchEvent(new HashChangeEvent("hashchange"));
    });
    const number = Object.keys(filters).length;
    return el("details", { class: "selection", open: !matchMedia(NARROW).matches },
        el("summary", null, "Filters", number > 0 && ` (${number})`,
            el("span", { class: "fine" }, selectionLine(filters))),
        form);
}

/**
 * @param {Filters} filters
 * @param {string} name
 * @param {string} [placeholder]
 */
export function textInput(filters, name, placeholder) {
    return el("input", {
        id: name, name, value: filters[name], type: "search", placeholder, spellcheck: "false",
        autocapitalize: "none", "data-key": name === "search" && "/",
    });
}

/**
 * A menu of the phases, which also offers a list of them that the address has.
 *
 * @param {Filters} filters
 * @param {string} name
 */
export function phaseMenu(filters, name) {
    const chosen = filters[name] ?? "";
    return el("select", { id: name, name }, Array.from(new Set(["", ...PHASE_NAMES.keys(), chosen]),
        (value) => el("option", { value, selected: value === chosen }, phaseNames(value) || "All")));
}

/** @param {string} time */
const toMinute = (time) => wallClock(time).slice(0, 16).replace(" ", "T");

/**
 * @param {Filters} filters
 * @param {string} name
 */
function timeInput(filters, name) {
    return el("input", {
        id: name, name, type: "datetime-local", value: toMinute(filters[name]),
        min: "1970-01-02T00:00", max: "9999-01-01T00:00",
    });
}

/**
 * @param {HTMLFormElement} form
 * @param {Filters} filters
 */
function valuesOf(form, filters) {
    const data = new FormData(form);
    const values = Object.fromEntries(Array.from(data.keys(), (name) => [name, data.getAll(name).join(",").trim()]));
    for (const name of TIMES.filter((time) => values[time])) {
        // The address has instants, so that a link means the same in every time zone. One that was
        // not edited keeps the seconds that its field does not show.
        values[name] = values[name] === toMinute(filters[name]) ? filters[name] : new Date(values[name]).toJSON();
    }
    return values;
}
