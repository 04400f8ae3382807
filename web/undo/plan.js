// What the person who starts an undo and those who approve it are told about its plan.

import { address } from "../address.js";
import { ask, skip } from "../api.js";
import { changeTable } from "../changes.js";
import { el } from "../dom.js";
import { selectionLine } from "../find/selection.js";
import { counted, exact } from "../words.js";
import { stateTiles } from "./items.js";

/** @import { Selection, UndoPlan } from "../api-types.js" */

/** The most items that the gate sends. */
export const ITEMS_MAX = 100_000;
/** Changes that a dialog shows, and the characters of each value. */
const CHANGES_SHOWN = 8, VALUE_CHARS = 80;

/**
 * The selection in words, with the agent's name in place of its id.
 *
 * @param {Selection} selection
 * @param {AbortSignal} signal
 */
export async function describeSelection(selection, signal) {
    const agent = selection.agent?.startsWith("agt_")
        ? await ask("GET", ["v1", "agents", selection.agent], { signal }).catch(skip) : undefined;
    return el("p", null, selectionLine({ ...selection, agent: agent?.name ?? selection.agent }),
        el("a", { href: address("intents", selection), class: "to-selection" }, "View the intents"));
}

/** @param {Record<string, number>} [added] By table. */
export function addedRows(added = {}) {
    return Object.entries(added).map(([table, rows]) => el("p", null,
        `Triggers added ${counted(rows, "row")} to `, el("code", null, table), ", which an undo does not remove."));
}

/**
 * The first old and new values of a plan, for a dialog that covers its list.
 *
 * @param {UndoPlan} plan
 */
export function firstChanges({ items, total }) {
    const text = (/** @type {unknown} */ value) => {
        const whole = exact(value);
        return whole.length > VALUE_CHARS ? `${whole.slice(0, VALUE_CHARS)}…` : whole;
    };
    const some = items.filter(({ state, fields }) => state === "pending" && fields.length > 0).slice(0, CHANGES_SHOWN);
    const all = some.flatMap(({ record, intent_id: write, operation, fields }) =>
        fields.filter(({ changed }) => !changed).map(({ field, written, restores }) => ({
            record: record ?? write, operation: operation ?? "update", field, clears: false,
            before: operation === "insert" ? null : text(written), after: text(restores),
        })));
    const values = all.slice(0, CHANGES_SHOWN), isSample = some.length < total || values.length < all.length;
    return values.length > 0 && changeTable({ values, count: all.length, is_sample: isSample, totals: [] },
        { before: "As written", after: "Value to restore" }, "The page lists the others.");
}

/** @param {UndoPlan} plan */
export function planSummary({ counts, items, warning, added_rows: added }) {
    const pending = items.filter(({ state }) => state === "pending");
    const deletes = pending.filter(({ operation }) => operation === "delete").length;
    const unread = pending.filter(({ operation, reason, fields }) =>
        operation === "call" || reason && fields.every(({ current }) => current === undefined)).length;
    return el("div", null, stateTiles(counts), warning && el("p", { class: "notice warn" }, warning),
        deletes > 0 && el("p", null, el("strong", { class: "cleared" },
            `This deletes ${counted(deletes, "record")}`), " that the selected intents created."),
        addedRows(added),
        unread > 0 && el("p", null, `The gate has not read the current values of ${counted(unread, "record")}.`),
        pending.length > 0 && el("p", { class: "quiet" },
            "Each value is checked right before it is restored. If somebody else has changed it, it stays."));
}
