// The controls that narrow a list. Their values are in the address, so a link can share them.

import { go } from "../address.js";
import { ask } from "../api.js";
import { el, labelled } from "../dom.js";

const OF_QUEUE = ["resource", "agent", "rule", "mine"];
/** Kinds whose agents and rules are offered. */
const KINDS_MAX = 200;
/** Characters of a name in a menu. */
const NAME_CHARS_MAX = 40;

/** The filters of the queue in an address. */
export function filtersOf(query) {
    return Object.fromEntries(OF_QUEUE.filter((name) => query.get(name)).map((name) => [name, query.get(name)]));
}

/**
 * Reads a list of the queue, by default of what waits for people. A resource matches by any part of its name, as in
 * the other lists.
 */
export function askQueue(path, { resource, ...others }, signal) {
    const query = { waiting_for: "people", ...others, resource: resource && `*${resource}*` };
    return ask("GET", ["v1", ...path], { query, signal });
}

/** Their controls, with the agents and rules that the queue has now. */
export async function filterFields(query, me, signal) {
    const { groups } = await askQueue(["queue"], { limit: KINDS_MAX, waiting_for: null }, signal);
    const menu = (name, title, pairs) => {
        const known = new Map(pairs), chosen = query.get(name);
        if (chosen && !known.has(chosen)) known.set(chosen, chosen);
        const options = Array.from(known, ([value, words]) => [value, shortened(words)]);
        return selectField(query, name, title, [["", "All"], ...options.sort(([, a], [, b]) => a.localeCompare(b))]);
    };
    const mine = el("input", {
        id: "mine", type: "checkbox", checked: query.get("mine") === "true",
        onchange: () => go({ mine: mine.checked && "true", after: null }),
    });
    return [
        resourceField(query),
        menu("agent", "Agent", groups.map(({ agent_id: id, agent_name: name }) => [id, name ?? id])),
        menu("rule", "Rule", groups.flatMap(({ rules }) => rules.map(({ rule }) => [rule, rule]))),
        me.decides && el("label", { class: "choose" }, mine, "Only what I can approve"),
    ];
}

function shortened(name) {
    return name.length > NAME_CHARS_MAX ? `${name.slice(0, NAME_CHARS_MAX)}…` : name;
}

export function resourceField(query) {
    return textField(query, "resource", "Resource", "All", "/");
}

export function textField(query, name, title, placeholder, key) {
    const field = el("input", {
        id: name, type: "search", value: query.get(name), placeholder, "data-key": key,
        spellcheck: "false", autocapitalize: "none", onchange: () => go({ [name]: field.value.trim(), after: null }),
    });
    return labelled(title, field);
}

/** `options` are pairs of value and title. */
export function selectField(query, name, title, options) {
    const option = ([value, words]) => el("option", { value, selected: value === query.get(name) }, words);
    const change = () => go({ [name]: field.value, after: null });
    const field = el("select", { id: name, onchange: change }, options.map(option));
    return labelled(title, field);
}

export function orderField(query) {
    return selectField(query, "order", "Order", [["", "Newest first"], ["oldest", "Oldest first"]]);
}
