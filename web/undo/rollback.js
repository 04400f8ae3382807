// What a single rollback has restored, and what it has left.

import { sentence } from "../api.js";
import { el, prose, table } from "../dom.js";
import { paged } from "../sent/text.js";
import { count, counted } from "../words.js";
import { stateMark } from "./items.js";

/** @import { Intent, UnrestoredRecord } from "../api-types.js" */

const ROWS_SHOWN = 10;

/** @param {Intent} intent */
export function rollbackResult({ rollback_result: result }) {
    if (!result) return null;
    const { records, restored, left, side_effects: further = [] } = result;
    const unlisted = records - restored - left.length;
    /** @param {UnrestoredRecord[]} some */
    const rows = (some) => table("Not restored", ["Record", "State", "Fields", "Reason"], some.map((one) => ({
        cells: [
            sentText(el("code", null, one.record)), stateMark(one.state),
            one.fields.length > 0 ? sentText(one.fields.join(", ")) : null, sentText(prose(sentence(one.reason))),
        ],
    })));
    return el("section", { "aria-labelledby": "restored" },
        el("h2", { id: "restored" }, `Restored ${count(restored)} of ${counted(records, "record")}`),
        left.length > 0 && paged(left, ROWS_SHOWN, "record", rows),
        unlisted > 0 && el("p", { class: "quiet" }, `It left ${counted(unlisted, "more record")}.`),
        further.length > 0 && [
            el("p", { class: "notice warn" }, "Triggers or cascades have changed these rows, which are not restored."),
            table("Side effects", ["Table", "Inserted", "Updated", "Deleted"], further.map((one) => ({
                cells: [sentText(one.table), count(one.inserted), count(one.updated), count(one.deleted)],
            }))),
        ]);
}

/**
 * Whether this rollback has ended, and another one may restore more.
 *
 * @param {Intent} intent
 */
export function isRepeatable({ undoes, phase, effect, rollback_result: result }) {
    if (!undoes || phase === "in_doubt") return false;
    return result ? result.restored < result.records : phase === "failed" && effect === "none";
}

/** @param {unknown} content */
const sentText = (content) => el("div", { class: "wraps", "data-sent": true }, content);
