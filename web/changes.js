// Old and new values in short: as a table above a decision, as a line in a list, and as text for a spreadsheet.
//
// Promise: whatever is left out is counted, or said to be left out.

import { el, table } from "./dom.js";
import { count, counted } from "./words.js";

/** @import { ChangeSummary, ValueChange } from "./api-types.js" */

/** Changes that a line of text names, as `qgate intent list` does. */
const IN_TEXT_MAX = 3;
const PERCENT = new Intl.NumberFormat("en", { maximumFractionDigits: 0, signDisplay: "exceptZero" });

/**
 * `+900 %` for two numbers as JSON has them, also within quotes if they have a decimal point. Otherwise null.
 *
 * @param {string | null | undefined} before
 * @param {string | null | undefined} after
 */
export function percentOf(before, after) {
    const [old, now] = [before, after].map((text) => {
        const [, bare, quoted] = /^(?:(-?\d+(?:\.\d+)?)|"(-?\d+\.\d+)")$/.exec(text ?? "") ?? [];
        return Number(bare ?? quoted);
    });
    const percent = (now - old) / Math.abs(old) * 100;
    return Number.isFinite(percent) && Math.abs(percent) >= 1 ? `${PERCENT.format(percent)}\u00a0%` : null;
}

/**
 * The percentage after a new value, unless its field is an id.
 *
 * @param {Pick<ValueChange, "field" | "before" | "after">} change
 */
export function percentNote({ field, before, after }) {
    const percent = !/^id$|_id$|Id$/.test(field ?? "") && percentOf(before, after);
    return percent && [" ", el("span", { class: "percent" }, `(${percent})`)];
}

/** @param {string} words */
const absent = (words) => el("span", { class: "quiet" }, words);

/** @param {ValueChange} change */
function oldValue({ before, operation }) {
    return before === null ? absent(operation === "insert" ? "no record" : "no value")
        : el("code", { class: "old", "data-sent": true }, before);
}

/** @param {ValueChange} change */
function newValue(change) {
    const { after, operation, clears } = change;
    if (operation === "delete") return el("span", { class: "mark bad" }, "deleted");
    return after === null ? absent("known once it runs") : [
        el("code", { class: "new", "data-sent": true }, after), percentNote(change),
        clears && [" ", el("span", { class: "mark bad" }, "cleared")],
    ];
}

/**
 * What a list leaves out after so many values; null if nothing.
 *
 * @param {ChangeSummary} changes
 * @param {number} shown
 */
function restOf({ count: all, is_sample: isSample }, shown) {
    if (isSample) return "and more";
    return all > shown ? `and ${counted(all - shown, "more change")}` : null;
}

/**
 * The changes as a table.
 *
 * @param {ChangeSummary} changes
 * @param {{before: string, after: string}} titles
 */
export function changeTable(changes, { before, after }) {
    const { values, count: all, is_sample: isSample } = changes;
    if (values.length === 0) return !isSample && el("p", null, "No value differs from what the target has.");
    const row = (/** @type {ValueChange} */ one) => ({
        cells: [el("span", { "data-sent": true }, one.record), one.field && el("span", { "data-sent": true }, one.field),
            oldValue(one), newValue(one)],
    });
    const part = isSample ? "These are only a sample of the changes."
        : all > values.length && `These are ${count(values.length)} of ${counted(all, "change")}.`;
    return el("div", { class: "old-and-new" },
        table("Old and new values", ["Record", "Field", before, after], values.map(row)),
        part && el("p", { class: "quiet" }, part, " Lost values and the largest changes come first."));
}

/**
 * `BK-007 price 34 → 340 (+900 %)`.
 *
 * @param {ValueChange} change
 */
export function changeWords(change) {
    return el("span", { class: "value change" },
        el("span", { "data-sent": true }, [change.record, change.field].filter(Boolean).join(" ")), " ",
        oldValue(change), " → ", newValue(change));
}

/**
 * The first changes in a line.
 *
 * @param {ChangeSummary} changes
 */
export function changeLine(changes, most = changes.values.length) {
    const shown = changes.values.slice(0, most);
    if (shown.length === 0) return changes.is_sample ? null : "Nothing changes. ";
    return [shown.map((one) => [changeWords(one), " "]), restOf(changes, shown.length), " "];
}

/**
 * The same as text, exactly as `qgate intent list` writes it.
 *
 * @param {ChangeSummary} changes
 */
export function changeText({ values, count: all, is_sample: isSample }) {
    if (all === 0 && !isSample) return "nothing changes";
    const named = values.slice(0, IN_TEXT_MAX).map(({ record, field, operation, before, after }) =>
        `${record}${field === null ? "" : ` ${field}`}: ${before ?? "(none)"} -> `
        + (after ?? (operation === "delete" ? "(deleted)" : "(known once it runs)")));
    const rest = isSample ? "and more" : all > named.length && `and ${all - named.length} more`;
    return [...named, rest].filter(Boolean).join("; ");
}
