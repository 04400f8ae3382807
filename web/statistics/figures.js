// What the Overview and the Policies page share: series, shares, bars and the names of rules.
//
// Promise: a bar only repeats figures that are written next to it, and a share is never rounded to
// 0% or 100% unless it is exactly that.

import { intentAddress, ruleAddress } from "../address.js";
import { el, prose } from "../dom.js";
import { count } from "../words.js";

/** Decisions as they are stacked, from the baseline. Each has a colour and a pattern. */
export const DECISIONS = {
    blocked: "Blocked", duplicates: "Duplicate", held: "Held", standing: "Standing approval",
    allowed: "Allowed",
};
export const REVIEWS = {
    approved: "Approved", revised: "Approved after a revision", confirmed: "Confirmed by the owner",
    rejected: "Rejected", expired: "Expired", cancelled: "Cancelled", waiting: "Awaiting approval",
};
const NAME_CHARS = 60;
/** Rules that have no text in a policy file. */
const UNWRITTEN = {
    awaiting_review: "No other rule of the policy decided",
    block_unchecked: "A blocking rule could not be checked",
    destination_changed: "The destination changed",
    destination_not_allowed: "The agent may not use the resource",
    held_before_restore: "It awaited approval before a restore",
    idempotency_key: "The idempotency key was already used",
    invalid_statement: "The statement cannot run",
    lookup_retrying: "A look-up failed and was retried",
    lookups_changed: "A look-up changed",
    meaning: "A declared meaning cannot be computed",
    no_policy: "No policy covers the resource",
    payload: "The payload cannot be read safely",
    policy_not_allowed: "The agent may not use the policy",
    policy_not_found: "The named policy does not exist",
    preview_failed: "The preview could not be read",
    preview_pending: "The preview was not read yet",
    record_count: "The agent reported too few records",
    rows_changed: "The target’s records changed",
    rules_changed: "The rules changed",
    schema: "The payload does not fit its schema",
    trigger_unmatched: "No gate covers the trigger",
    undeclared_resource: "The resource is not declared",
};

export function sum(counts, names = Object.keys(counts)) {
    return names.reduce((total, name) => total + (counts[name] ?? 0), 0);
}

export function percent(part, whole) {
    const rounded = Math.round(part / whole * 100);
    return part > 0 && rounded === 0 ? "<1%" : part < whole && rounded === 100 ? ">99%"
        : `${rounded}%`;
}

/** `45 s`, `3 min 20 s`, `2 h 5 min`, `3 d 4 h`. */
export function duration(ms) {
    const units = [["d", 86_400_000], ["h", 3_600_000], ["min", 60_000], ["s", 1_000]];
    const at = units.findIndex(([, size]) => ms >= size);
    if (at < 0) return "<1\u00a0s";
    const [name, size] = units[at], [smaller, part] = units[at + 1] ?? [];
    const rest = smaller ? Math.floor(ms % size / part) : 0;
    return [Math.floor(ms / size), name, ...rest > 0 ? [rest, smaller] : []].join("\u00a0");
}

/** Sets the share of its container that an element fills, without a style attribute. */
export function sized(node, share) {
    node.style.setProperty("--share", String(Math.min(1, share)));
    return node;
}

/** The parts of a stacked bar or column in which `whole` fills all the room. */
export function segments(counts, names, whole) {
    return names.filter((name) => counts[name] > 0)
        .map((name) => sized(el("span", { class: `fill is-${name}` }), counts[name] / whole));
}

export function bar(counts, whole, names = Object.keys(counts)) {
    return el("span", { class: "meter", "aria-hidden": "true" }, segments(counts, names, whole));
}

/** The share of its limit that a key of a budget has used. It is rounded, and only for bars and ranks. */
export function budgetShare({ used, max, exceeded }) {
    return exceeded ? 1 : Number(max) > 0 ? Number(used) / Number(max) : 0;
}

export function budgetBar(row) {
    const series = !row.exceeded ? "time" : row.outcome === "block" ? "blocked" : "held";
    return bar({ [series]: budgetShare(row) }, 1);
}

export function swatch(name) {
    return el("span", { class: `swatch fill is-${name}`, "aria-hidden": "true" });
}

/** The counts that are not zero, each after its swatch: `12 held`. */
export function breakdown(counts, titles) {
    const part = ([name, title]) => counts[name] > 0 && [
        el("span", { class: "part" }, swatch(name),
            `${count(counts[name])} ${title.toLowerCase()}`), " ",
    ];
    return Object.entries(titles).map(part);
}

/** What people call a rule: its message, or else the start of its text in the policy. */
export function ruleName(rule) {
    const { key, message, source } = rule;
    if (message) return el("span", { "data-sent": true }, prose(message));
    if (!source) return el("span", null, Object.hasOwn(UNWRITTEN, key) ? UNWRITTEN[key] : key);
    const budget = key === "budgets" && /\bname: *["']?([^\n,"'}#]+)/.exec(source)?.[1];
    if (budget) return el("span", { "data-sent": true }, `Budget ${budget.trim()}`);
    const line = ruleSource(rule).replace(/\s+/g, " ");
    return el("code", { "data-sent": true },
        line.length > NAME_CHARS ? `${line.slice(0, NAME_CHARS)}…` : line);
}

/** The text of a rule in the policy. A budget is an item of a list, and its key is on a line above. */
export function ruleSource({ key, source }) {
    return source.includes(key) ? source : `${key}:\n${source.replace(/^/gm, "  ")}`;
}

/** The Policies page at the rule of some statistics. */
export function statisticsAddress({ rule, policy_version: version }, period) {
    return ruleAddress(rule, rule.file && version, { period: period.id, rule: rule.id });
}

/** Links to intents, of which the first is the newest. */
export function examples(ids) {
    const link = (id, at) => [" ",
        el("a", { href: intentAddress(id), "aria-label": `Example ${at + 1}: ${id}` }, at + 1)];
    return ids.length > 0 && el("span", { class: "examples" }, "Examples", ids.map(link));
}
