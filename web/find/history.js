// What a list of intents says of each one, its usual periods, and its spreadsheet.
//
// Promise: the spreadsheet has every intent of the selection, or is not saved.

import { address } from "../address.js";
import { ask, skip } from "../api.js";
import { ZONE, spreadsheet, wallClock } from "../audit/csv.js";
import { changeText } from "../changes.js";
import { button, el, fill } from "../dom.js";
import { keep } from "../intent/trail.js";
import { tell, tellProblem } from "../messages.js";
import { count, decidedBy, localTime } from "../words.js";

/** @import { IntentList, ListedIntent } from "../api-types.js" */
/** @import { Filters } from "../view.js" */

/** Small enough that the gate describes every row of a page. */
const PAGE_ROWS = 100;
const EXPORTED_MAX = 100_000;
const CSV_COLUMNS = [
    "intent", "time", "agent", "resource", "action", "changes", "records", "decision", "outcome", "run", "time_zone",
];
/** @type {[string, number, number?][]} A title, and its first day and its end as days from today. */
const PERIODS = [["Today", 0], ["Yesterday", -1, 0], ["Last 7 days", -6], ["Last 30 days", -29]];

/** @param {number} days */
function midnight(days) {
    const now = new Date();
    return new Date(now.getFullYear(), now.getMonth(), now.getDate() + days).toJSON();
}

/**
 * Links to the same list for the usual periods, in the reader's time zone.
 *
 * @param {URLSearchParams} query
 */
export function periodLinks(query) {
    const link = (/** @type {typeof PERIODS[0]} */ [title, first, end]) => {
        const period = { since: midnight(first), until: end === undefined ? null : midnight(end) };
        const isShown = query.get("since") === period.since && query.get("until") === period.until;
        const href = address("intents", { ...Object.fromEntries(query), ...period });
        return el("a", { href, "aria-current": isShown && "true" }, title);
    };
    return el("nav", { class: "periods", "aria-label": "Period" }, PERIODS.map(link));
}

/**
 * The button that saves a selection as a spreadsheet. It shows its progress.
 *
 * @param {Filters} selection
 * @param {AbortSignal} signal
 */
export function exportButton(selection, signal) {
    const title = "Export the list as CSV";
    /** @type {HTMLButtonElement} */
    const control = button(title, async () => {
        control.disabled = true;
        try {
            await save(selection, signal, (rows) => fill(control, `Reading … ${count(rows)}`));
        } catch (/** @type {any} */ error) {
            skip(error);
            if (!signal.aborted) tellProblem({ message: `Nothing was saved. ${error.message}`, next: error.next });
        }
        control.disabled = false;
        fill(control, title);
    }, { id: "export-intents" });
    return control;
}

/**
 * @param {Filters} selection
 * @param {AbortSignal} signal
 * @param {(rows: number) => void} progress
 */
async function save(selection, signal, progress) {
    const rows = [];
    /** @type {IntentList | undefined} */
    let page;
    do {
        const query = { ...selection, limit: PAGE_ROWS, before: page?.next };
        page = /** @type {IntentList} */ (await ask("GET", ["v1", "intents"], { query, signal }));
        rows.push(...page.intents.map(csvRow));
        progress(rows.length);
    } while (page.next !== null && rows.length <= EXPORTED_MAX);
    if (rows.length > EXPORTED_MAX) {
        const message = `Nothing was saved, because more than ${count(EXPORTED_MAX)} intents match.`;
        return tellProblem({ message, next: "Choose a shorter period, or use qgate intent list --output csv." });
    }
    keep("intents.csv", spreadsheet([CSV_COLUMNS, ...rows]), "text/csv");
    if (page.live_since) tell("warn", `The file lacks archived intents, from before ${localTime(page.live_since)}.`);
}

/** @param {ListedIntent} row */
function csvRow(row) {
    return [
        row.id, wallClock(row.created_at), row.agent_name, row.resource, row.title,
        row.changes && changeText(row.changes), row.estimated_records, row.decided_by && decidedBy(row.decided_by),
        row.phase, row.run, ZONE,
    ];
}
