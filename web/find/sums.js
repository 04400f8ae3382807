// Adds up the pages of a selection's totals, and writes them as a spreadsheet.
//
// Invariant: amounts are added as decimals, so no digit is lost, and never across currencies.

import { parse } from "../api.js";
import { ZONE, spreadsheet, wallClock } from "../audit/csv.js";

/** @import { TotalsGroup } from "../api-types.js" */

const COLUMNS = ["intents", "sum", "currency", "unknown_amounts", "first", "last", "time_zone"];

/**
 * As on the command line, a group has one row for each currency, and one for its intents without an amount.
 *
 * @param {string[]} names What the groups' keys are.
 * @param {TotalsGroup[]} groups
 */
export function totalsCsv(names, groups) {
    const rows = groups.flatMap((group) => {
        const keys = group.keys.map((key, at) => (names[at] === "agent" ? group.agent_name ?? key : key));
        const parts = group.amounts.map(({ intents, sum, currency }) => [intents, parse(sum), currency, null]);
        const rest = group.amounts.reduce((left, { intents }) => left - intents, group.intents);
        if (rest > 0) parts.push([rest, null, null, group.unknown_amounts || null]);
        return parts.map((part) => [...keys, ...part, wallClock(group.first_at), wallClock(group.last_at), ZONE]);
    });
    return spreadsheet([[...names, ...COLUMNS], ...rows]);
}

/**
 * Adds the groups of an older page to those that are known, by their keys.
 *
 * @param {Map<string, TotalsGroup>} known
 * @param {TotalsGroup[]} groups
 */
export function addGroups(known, groups) {
    for (const group of groups) {
        const key = JSON.stringify(group.keys), total = known.get(key);
        if (total) addGroup(total, group);
        else known.set(key, group);
    }
}

/**
 * @param {TotalsGroup} total
 * @param {TotalsGroup} older
 */
function addGroup(total, older) {
    total.intents += older.intents;
    total.records += older.records;
    total.undone = (total.undone ?? 0) + (older.undone ?? 0);
    total.unknown_amounts += older.unknown_amounts;
    total.first_at = older.first_at;
    for (const [phase, number] of Object.entries(older.outcomes)) {
        total.outcomes[phase] = (total.outcomes[phase] ?? 0) + number;
    }
    for (const amount of older.amounts) {
        const same = total.amounts.find(({ currency }) => currency === amount.currency);
        if (same) {
            same.sum = addDecimals([same.sum, amount.sum]);
            same.intents += amount.intents;
        } else {
            total.amounts.push(amount);
        }
    }
}

/** @param {string[]} decimals */
function addDecimals(decimals) {
    const parts = decimals.map((text) => text.split("."));
    const places = Math.max(...parts.map(([, fraction = ""]) => fraction.length));
    const sum = parts.reduce((all, [whole, fraction = ""]) => all + BigInt(whole + fraction.padEnd(places, "0")), 0n);
    const digits = String(sum < 0n ? -sum : sum).padStart(places + 1, "0");
    const unsigned = places === 0 ? digits : `${digits.slice(0, -places)}.${digits.slice(-places)}`;
    return sum < 0n ? `-${unsigned}` : unsigned;
}
