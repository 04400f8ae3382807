// What all records of an intent change: in a sentence, in numbers, and field by field.
//
// Promise: what was counted at the target is never worded like what an agent reports, and what did
// not happen never like what did.

import { el, long, prose } from "../dom.js";
import { count, counted, localTime, when } from "../words.js";

/** Fields that are listed before somebody asks for all. */
const FIELDS_SHOWN = 8;
const NAME_CHARS = 80;

const DONE = { changes: "changed", cleared: "cleared", empty: "emptied" };
const NOT_DONE = { changes: "to change", cleared: "to be cleared", empty: "to be emptied" };
const TENSES = {
    open: {
        title: "What would change", sent: "What would be sent", before: "Current", after: "New",
        changes: "that change", cleared: "cleared", empty: "would be empty",
    },
    running: {
        title: "What is being changed", sent: "What is being sent", before: "Before", after: "New", ...NOT_DONE,
    },
    done: { title: "What it changed", sent: "What was sent", before: "Before", after: "After", ...DONE },
    unsure: {
        title: "What it was to change", sent: "What was to be sent", before: "Before", after: "Asked for", ...NOT_DONE,
    },
    never: {
        title: "What it would have changed", sent: "What would have been sent", before: "At the time",
        after: "Asked for", ...NOT_DONE,
    },
};

/** The words for the changes of an intent in its phase. */
export function tense({ phase, effect }) {
    if (phase === "held" || phase === "allowed") return TENSES.open;
    if (phase === "claimed") return TENSES.running;
    if (phase === "succeeded" || phase === "delivered") return TENSES.done;
    return phase === "in_doubt" || phase === "failed" && effect !== "none" ? TENSES.unsure : TENSES.never;
}

/** Whether the present values of a diff are the target's; they stay while it is read again. */
export const isRead = ({ counts }) => counts !== null;

/** Whether it is the diff of a SQL statement. A link lacks `statement`, and has only the count of rows. */
export function isStatement({ statement, summary, counts }) {
    return Boolean(statement) || summary.records === 0 && counts?.changed_records > 0;
}

/** How many of the records that the page has read have this operation. */
const withOperation = ({ records = [] }, name) => records.filter(({ op }) => op === name).length;

/** The source of the numbers. */
export function source({ state, read_at: at, error }) {
    switch (state) {
        case "observed": return ["The gate read the current values at the target ", when(at), ` (${localTime(at)}).`];
        case "pending": return "The gate is reading the current values at the target.";
        case "failed": return ["The target could not be read: ", prose(error), "."];
        default: return "The gate has not read the target, so all values are as the agent reports them.";
    }
}

/** The numbers in one sentence. */
export function inShort(diff) {
    const { summary } = diff;
    if (diff.statement) {
        const { rows, tables } = diff.statement;
        const lasts = diff.statement.reversible ? "" : ", which cannot be undone completely";
        return `At most ${counted(rows, "row")} in ${counted(tables.length, "table")}${lasts}`;
    }
    if (isStatement(diff)) return `At most ${counted(diff.counts.records, "row")}`;
    if (summary.records === 0) return null;
    const strong = (number, text) => number > 0 && [", ", el("strong", { class: "cleared" }, text)];
    const { cleared_fields: cleared, unfilled_records: unfilled, changed_fields: changed } = summary;
    const [inserts, deletes] = [withOperation(diff, "insert"), withOperation(diff, "delete")];
    const least = diff.next === null ? "" : "at least ";
    return [
        counted(summary.records, "record"),
        inserts > 0 && `, ${least}${counted(inserts, "insert")}`,
        strong(deletes, `${least}${counted(deletes, "delete")}`),
        isRead(diff) && `, ${counted(changed, "field changes", "fields change")}`,
        strong(cleared, `${counted(cleared, "field")} ${isRead(diff) ? "cleared" : "would be empty"}`),
        strong(unfilled, `${count(unfilled)} with unfilled placeholders`),
    ];
}

/** `3 records` if it deletes as many, else null. */
export function deletions(diff) {
    const number = withOperation(diff, "delete");
    return number > 0 ? `${diff.next === null ? "" : "at least "}${counted(number, "record")}` : null;
}

/** The numbers; `noun` is given where the records are messages. */
export function tiles(diff, words, noun) {
    const { summary } = diff;
    const unfilled = ["With unfilled placeholders", summary.unfilled_records, "cleared"];
    let all = [
        ["Records", summary.records], ["Fields set", summary.changed_fields],
        [capital(words.empty), summary.cleared_fields, "cleared"],
    ];
    if (isRead(diff)) {
        all = [
            ["Records", summary.records], [`Records ${words.changes}`, summary.changed_records],
            [`Fields ${words.changes}`, summary.changed_fields],
            [`Fields ${words.cleared}`, summary.cleared_fields, "cleared"],
        ];
    }
    if (summary.missing_records > 0) all.push(["Records not found", summary.missing_records, "cleared"]);
    if (noun) all = [[noun, summary.records]];
    if (noun || summary.unfilled_records > 0) all.push(unfilled);
    return el("dl", { class: "tiles" }, all.map(([name, number, tone]) =>
        el("div", { class: number > 0 && tone }, el("dt", null, name), el("dd", null, count(number)))));
}

/** The summary per field. `named(field)` may draw a control in place of its name. */
export function fieldTable(diff, words = TENSES.open, named = (name) => el("code", null, long(name, NAME_CHARS))) {
    const { fields, fields_total: total } = diff.summary;
    if (fields.length === 0) return null;
    const hasUnfilled = fields.some(({ unfilled }) => unfilled > 0);
    const titles = isRead(diff) ? [`Records ${words.changes}`, capital(words.cleared)]
        : ["Records that set it", capital(words.empty)];
    const lost = (number) => el("td", null, number > 0 ? el("strong", { class: "cleared" }, count(number)) : "0");
    const row = ({ field, changed, cleared, unfilled }) => el("tr", null,
        el("th", { scope: "row" }, named(field)), el("td", null, count(changed)), lost(cleared),
        hasUnfilled && lost(unfilled));
    const list = (some, label) => el("table", { class: "fields", "aria-label": label },
        el("thead", null, el("tr", null, ["Field", ...titles, ...hasUnfilled ? ["Unfilled"] : []]
            .map((title) => el("th", { scope: "col" }, title)))),
        el("tbody", null, some.map(row)));
    const rest = fields.slice(FIELDS_SHOWN), cleared = rest.filter((field) => field.cleared > 0).length;
    return [
        list(fields.slice(0, FIELDS_SHOWN), "Changes by field"),
        rest.length > 0 && el("details", { id: "more-fields" },
            el("summary", null, counted(total - FIELDS_SHOWN, "more field"),
                cleared > 0 && el("strong", { class: "cleared" }, ", also with lost values")),
            list(rest, "Changes by field, continued"),
            total > fields.length && el("p", { class: "quiet" }, `${count(total - fields.length)} are not listed.`)),
    ];
}

/**
 * What records that the target does not have mean for an intent that has not run. Both kinds of
 * destination refuse the whole intent, but for the rollback of one of kind `rest`.
 */
export function missing({ intent, diff }) {
    const { missing_records: gone, records } = diff.summary;
    if (gone === 0 || tense(intent) !== TENSES.open || diff.state === "pending") return null;
    const found = `The target does not have ${records === 1 ? "this record" : `${count(gone)} of these records`}.`;
    const kind = intent.carried_out_by?.kind, isRollback = Boolean(intent.undoes);
    const say = (fails, ...text) => ({
        fails, node: el("div", { class: `notice ${fails ? "bad" : "warn"}` }, el("p", null, text)),
    });
    if (isRollback && kind === "rest") return say(false, found, " The rollback restores the others.");
    if (isRollback && kind !== "postgres") return say(false, found, " What is gone cannot be restored.");
    const them = gone === 1 ? "it" : "them";
    return say(true, el("strong", null, "This cannot be approved, because it would fail. "), found,
        isRollback ? " Restore what is missing at the target, then refresh the preview."
            : ` Revise the payload without ${them}, or create ${them} and refresh the preview.`);
}

export const capital = (text) => text[0].toUpperCase() + text.slice(1);
