// Entries as a spreadsheet, byte for byte as `qgate audit query --output csv` writes them.
//
// Invariant: no text is evaluated as a formula or spills into another row.

import { exact } from "../words.js";

const COLUMNS = [
    "leaf", "time", "event", "actor", "actor_id", "intent", "agent", "agent_id", "resource",
    "records", "reason", "details", "previous", "time_zone",
];
/** Excel moves whatever exceeds 32,767 UTF-16 units in a cell to the next row. */
const CELL_UNITS_MAX = 32_000;
/** Without this mark, Excel reads UTF-8 in the system's legacy encoding. */
const BYTE_ORDER_MARK = "\ufeff";
const FORMULA_STARTS = "=+-@＝＋－＠";
const SPACE = /\p{White_Space}/u;
/** The first and last code points of invisible characters, as `types::name::is_unseen` has them. */
const UNSEEN = [
    [0, 0x1f], [0x7f, 0x9f], [0xad, 0xad], [0x34f, 0x34f], [0x61c, 0x61c], [0x115f, 0x1160],
    [0x17b4, 0x17b5], [0x180b, 0x180f], [0x200b, 0x200f], [0x2028, 0x202e], [0x2060, 0x206f],
    [0x2800, 0x2800], [0x3164, 0x3164], [0xfe00, 0xfe0f], [0xfeff, 0xfeff], [0xffa0, 0xffa0],
    [0xfff0, 0xfffb], [0x1d173, 0x1d17a], [0xe0000, 0xe0fff],
];

/** The reader's time zone. */
export const ZONE = new Intl.DateTimeFormat().resolvedOptions().timeZone;

/** `2026-11-27 15:03:22` in that zone, or nothing if the text is not a time. */
export function wallClock(time) {
    const date = new Date(time ?? NaN);
    const shifted = new Date(date.getTime() - date.getTimezoneOffset() * 60_000);
    return shifted.toJSON()?.slice(0, 19).replace("T", " ") ?? "";
}

/** If `marks` has the result of each entry's check, they go into a further column. */
export function csv(entries, marks) {
    const rows = entries.map((entry) => [
        entry.sequence, wallClock(entry.created_at), entry.event_type,
        entry.actor ?? entry.actor_id, entry.actor_id, entry.intent_id, entry.agent, entry.agent_id,
        entry.resource, entry.record_count, entry.reason, withNames(entry.metadata, entry),
        entry.previous && withNames(entry.previous, entry), ZONE,
    ]);
    marks?.forEach((mark, at) => rows[at].push(mark));
    const header = marks ? [...COLUMNS, "check"] : COLUMNS;
    return spreadsheet([header, ...rows]);
}

/** The text of a CSV file with these rows of values. */
export function spreadsheet(rows) {
    return BYTE_ORDER_MARK + rows.map((row) => `${row.map(cell).join(",")}\r\n`).join("");
}

/** Details as JSON, with the name of each principal before its id, as in `rita (agt_…)`. */
function withNames(details, { names = {} }) {
    const addName = (text, [id, name]) => text.split(`"${id}"`).join(exact(`${name} (${id})`));
    return Object.entries(names).reduce(addName, exact(details));
}

function cell(value) {
    if ((value ?? null) === null) return "";
    if (typeof value === "number" || JSON.isRawJSON(value)) return exact(value);
    const text = inert(typeof value === "string" ? value : exact(value));
    return /[",\r\n]/.test(text) ? `"${text.replaceAll('"', '""')}"` : text;
}

/**
 * Puts an apostrophe before whatever could start a formula, and shortens an overlong text. Where
 * the list separator is a semicolon, Excel also starts a cell after each semicolon and line break.
 */
function inert(text) {
    const characters = Array.from(text);
    let safe = "", startsCell = true;
    for (const [at, character] of characters.entries()) {
        if (safe.length >= CELL_UNITS_MAX) {
            return `${safe}… (${characters.length - at} more characters)`;
        }
        const isSpace = SPACE.test(character), code = character.codePointAt(0);
        if (startsCell && FORMULA_STARTS.includes(character)) safe += "'";
        startsCell = ";\t\n\r".includes(character)
            || (startsCell && (character === '"' || isSpace));
        const isUnseen = !isSpace && UNSEEN.some(([first, last]) => code >= first && code <= last);
        safe += isUnseen ? `\\u{${code.toString(16)}}` : character;
    }
    return safe;
}
