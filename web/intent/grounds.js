// What rules saw besides the payload: the agent's context, look-ups and budgets.
//
// Promise: what the agent claims is never shown like what the gate has read itself.

import { address } from "../address.js";
import { el, facts, long, prose } from "../dom.js";
import { compare } from "../queue/amounts.js";
import { counted, exact, inUnit, when, windowOf } from "../words.js";
import { folded } from "./question.js";
import { isObject } from "../sent/text.js";

/** Look-ups, keys of budgets and members of a value that are shown before somebody asks for all. */
const ROWS_SHOWN = 5, MEMBERS_SHOWN = 12;
const NAME_CHARS = 80, VALUE_CHARS = 300, REASON_CHARS = 600;

/** The agent's own words about the call. */
export function context({ intent: { context: claimed } }) {
    if (!isObject(claimed) || Object.keys(claimed).length === 0) return null;
    const { reason, ...rest } = claimed, hasReason = typeof reason === "string" && reason !== "";
    return el("section", { "aria-labelledby": "context" },
        el("h2", { id: "context" }, hasReason ? "The agent’s reason " : "The agent’s context ",
            el("span", { class: "mark" }, "Not verified")),
        el("div", { class: "claim", "data-sent": true },
            hasReason && el("p", { class: "lines said" }, long(reason, REASON_CHARS)),
            members("whole-context", "The whole context", hasReason ? rest : claimed, claimed)));
}

/** The look-ups of the decision, and those before the run if their answers were others. */
export function lookups({ intent: { lookups: judged, lookups_before_run: later } }) {
    return [
        judged && reading("lookups", "What the gate looked up", judged, judged.previous),
        later && reading("lookups-before-run", "Looked up again before the run", later, judged?.answers),
    ];
}

/** The budgets that the intent counts in, exceeded ones first. */
export function budgetsUsed({ intent: { budgets: all, phase } }) {
    if (!(all?.length > 0)) return null;
    const rest = all.slice(ROWS_SHOWN), list = (some) => el("ul", { class: "reasons usage" }, some.map(budget));
    return el("section", { "aria-labelledby": "budgets" },
        el("h2", { id: "budgets" }, "Budgets"),
        phase !== "held" && el("p", { class: "quiet" }, "The used amount includes this request while it is booked."),
        list(all.slice(0, ROWS_SHOWN)),
        rest.length > 0 && el("details", { id: "more-budgets" },
            el("summary", null, counted(rest.length, "more key")), list(rest)));
}

function budget(row) {
    const { gate, budget: name, key, used, asked, max, unit, exceeded, outcome, room_at: at } = row;
    const amount = (number) => number !== null && inUnit(number, unit);
    // People can approve a request beyond a budget, and it then counts in it.
    const isOver = exceeded || max !== null && compare(used, max) > 0;
    return el("li", { class: isOver && "exceeded" },
        el("p", null, el("a", { href: address("budgets", { gate, budget: name }) }, el("strong", null, name)),
            key && [" for ", el("code", { "data-sent": true }, long(key, NAME_CHARS))], windowOf(row), " ",
            el("span", { class: `mark ${isOver ? outcome === "block" ? "bad" : "warn" : "good"}` },
                isOver ? "Exceeded" : "Within limit")),
        facts([
            ["Already used", amount(used)], ["This request", amount(asked)], ["Limit", amount(max)],
            ["Available again", exceeded && (when(at) ?? "not by waiting")],
        ]));
}

/** What tells one look-up of a reading from the others. */
export const lookupName = ({ name, keys }) => (keys.length > 0 ? `${name}(${keys.join(", ")})` : name);

function reading(id, title, { read_at: at, answers }, earlier) {
    const known = new Map(earlier?.map((answer) => [lookupName(answer), answer]));
    const before = (answer) => known.get(lookupName(answer));
    const result = (answer) => answer && exact([answer.status, answer.value]);
    const isChanged = (answer) => Boolean(earlier) && result(answer) !== result(before(answer));
    // What needs attention must not end up among the folded ones.
    const rank = (answer) => (answer.status === "failed" ? 0 : isChanged(answer) ? 1
        : answer.status === "not_found" ? 2 : 3);
    const items = answers.toSorted((one, other) => rank(one) - rank(other))
        .map((answer, place) => lookup(`${id}-${place}`, answer, isChanged(answer), before(answer)));
    const list = (some) => el("ul", { class: "reasons lookups" }, some);
    return el("section", { "aria-labelledby": id },
        el("h2", { id }, title),
        el("p", { class: "quiet" }, "Read by the gate itself ", when(at), "."),
        list(items.slice(0, ROWS_SHOWN)),
        items.length > ROWS_SHOWN && el("details", { id: `more-${id}` },
            el("summary", null, counted(items.length - ROWS_SHOWN, "more look-up")), list(items.slice(ROWS_SHOWN))));
}

function lookup(id, { name, destination, keys, status, value, error, bound = [] }, isChanged, before) {
    const mark = (tone, text) => [" ", el("span", { class: `mark ${tone}` }, text)];
    return el("li", null,
        el("p", null, el("strong", null, name),
            keys.slice(0, MEMBERS_SHOWN)
                .map((key, at) => [at === 0 ? " for " : ", ", el("code", null, long(key, NAME_CHARS))]),
            keys.length > MEMBERS_SHOWN && ` and ${counted(keys.length - MEMBERS_SHOWN, "more key")}`,
            el("span", { class: "quiet" }, ` at ${destination}`),
            status === "not_found" && mark("warn", "not found"), status === "failed" && mark("bad", "failed"),
            isChanged && mark("warn", "changed")),
        status === "failed" && el("p", null, prose(error)),
        status === "found" && before?.status === "found" && fieldList(`${id}-changed`, "Changed",
            changes(before.value, value).map(({ path, from, to }) => [path, [code(from), " → ", code(to)]])),
        status === "found" && fieldList(`${id}-bound`, "An approval is bound to these values",
            bound.map(segments).map((path) => [path, code(path.reduce(child, value))])),
        status === "found" && (isChanged || bound.length > 0) && el("p", { class: "part" }, "The whole answer"),
        status === "found" && (isObject(value) && Object.keys(value).length > 0
            ? members(id, `The whole answer of ${lookupName({ name, keys })}`, value) : el("p", null, code(value))));
}

const code = (value) => (value === undefined ? el("em", null, "missing")
    : el("code", null, long(exact(value), VALUE_CHARS)));

const hasChildren = (value) => isObject(value) || Array.isArray(value);
const child = (value, name) => (hasChildren(value) && Object.hasOwn(value, name) ? value[name] : undefined);

/** The names in a JSON pointer. */
const segments = (pointer) => pointer.split("/").slice(1)
    .map((name) => name.replaceAll("~1", "/").replaceAll("~0", "~"));

/** The innermost values in which two answers differ. */
function changes(from, to, path = []) {
    if (!hasChildren(from) || !hasChildren(to)) {
        return from !== undefined && to !== undefined && exact(from) === exact(to) ? [] : [{ path, from, to }];
    }
    return [...new Set([...Object.keys(from), ...Object.keys(to)])]
        .flatMap((name) => changes(child(from, name), child(to, name), [...path, name]));
}

/** Places in an answer, each with what is shown of it. */
function fieldList(id, title, rows) {
    const list = (some) => el("div", { "data-sent": true },
        facts(some.map(([path, shown]) => [long(path.join(".") || "everything", NAME_CHARS), shown])));
    const rest = rows.slice(MEMBERS_SHOWN);
    return rows.length > 0 && el("div", { id },
        el("p", { class: "part" }, title),
        list(rows.slice(0, MEMBERS_SHOWN)),
        rest.length > 0 && el("details", { id: `more-${id}` },
            el("summary", null, counted(rest.length, "more value")), list(rest)));
}

/** The first names and values; `whole` can be expanded if there are more. */
function members(id, title, object, whole = object) {
    const all = Object.entries(object);
    return all.length > 0 && [
        el("div", { "data-sent": true },
            facts(all.slice(0, MEMBERS_SHOWN).map(([name, value]) => [long(name, NAME_CHARS), code(value)]))),
        all.length > MEMBERS_SHOWN
            && folded(id, `${title}, with ${counted(all.length - MEMBERS_SHOWN, "more field")}`, whole),
    ];
}
