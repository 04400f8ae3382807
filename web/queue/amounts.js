// The amounts of several intents: total, smallest and largest, and the outliers that the gate has found.
//
// Promise: decimals are added and compared digit for digit, and a total is always of one field in one currency.

import { el, table } from "../dom.js";
import { count, counted, decimal } from "../words.js";
import { shortName } from "./request.js";

export const OUTLIER_RULE = "An outlier is at least five times the median of its group, or at most a fifth of it.";
/** Amounts that a row of the queue names. */
const IN_SHORT_MAX = 3;

/** The amounts of a selection of intents, in the form in which the gate gives those of a kind. */
export function sumAmounts(intents) {
    const sums = new Map();
    for (const one of intents.flatMap(({ amounts }) => amounts)) {
        const key = JSON.stringify([one.field, one.currency, one.decimals]), known = sums.get(key);
        sums.set(key, known === undefined ? one : {
            ...one, total: known.total === null || one.total === null ? null : add(known.total, one.total),
            smallest: compare(one.smallest, known.smallest) < 0 ? one.smallest : known.smallest,
            largest: compare(one.largest, known.largest) > 0 ? one.largest : known.largest,
        });
    }
    const unread = intents.flatMap(({ outliers }) => outliers).filter(({ direction }) => direction === "unread");
    return Array.from(sums.values(),
        (sum) => ({ ...sum, unread: unread.filter(({ field }) => field === sum.field).length }));
}

/** Negative if the first decimal is smaller, positive if it is larger. */
export function compare(one, other) {
    const [left, right] = aligned(one, other);
    return Math.sign(Number(left - right));
}

export function add(one, other) {
    const [left, right, places] = aligned(one, other), sum = left + right;
    const digits = String(sum < 0n ? -sum : sum).padStart(places + 1, "0"), point = digits.length - places;
    const fraction = digits.slice(point).replace(/0+$/, "");
    return `${sum < 0n ? "-" : ""}${digits.slice(0, point)}${fraction && `.${fraction}`}`;
}

/** Two decimals as whole numbers, and the places by which both were shifted. */
function aligned(...texts) {
    const parts = texts.map((text) => text.split("."));
    const places = Math.max(...parts.map(([, fraction = ""]) => fraction.length));
    return [...parts.map(([whole, fraction = ""]) => BigInt(whole + fraction.padEnd(places, "0"))), places];
}

/** A declared amount has the decimal places of its currency. Any other number stays as it was sent. */
function shown(number, { decimals }) {
    if (number === null || decimals === undefined) return number ?? "unknown";
    const [whole, fraction = ""] = number.split("."), places = fraction.padEnd(decimals, "0");
    return decimal(places ? `${whole}.${places}` : whole);
}

/** An undeclared number may be in cents, or no money at all, even if its payload names a currency. */
function unitOf({ currency, decimals }) {
    return currency && (decimals === undefined ? `as sent, with currency ${currency}` : currency);
}

/** One row for each field and currency; nothing if there are no amounts. */
export function amountTable(amounts) {
    const hasUnit = amounts.some(unitOf);
    const fields = amounts.map(({ field }) => field);
    const cells = (one) => [
        el("code", { "data-sent": true }, shortName(one.field, fields)), ...hasUnit ? [unitOf(one)] : [],
        [el("strong", null, shown(one.total, one)),
            one.unread > 0 && el("span", { class: "fine" }, ` (incomplete for ${counted(one.unread, "intent")})`)],
        shown(one.smallest, one), shown(one.largest, one),
    ];
    return amounts.length > 0 && el("div", { class: "amounts" },
        table("Amounts", ["Field", ...hasUnit ? ["Unit"] : [], "Total", "Smallest", "Largest"],
            amounts.map((one) => ({ cells: cells(one) }))));
}

/** `amount (JPY): total 167,200, smallest 600, largest 58,000`. */
export function amountsInShort(amounts) {
    const fields = amounts.map(({ field }) => field);
    const inShort = (one) => [el("span", { class: "value", "data-sent": true },
        shortName(one.field, fields), one.currency && ` (${unitOf(one)})`,
        ": total ", el("b", null, shown(one.total, one)),
        one.smallest === one.largest ? ", each "
            : [", smallest ", el("b", null, shown(one.smallest, one)), ", largest "],
        el("b", null, shown(one.largest, one))), " "];
    const more = amounts.length - IN_SHORT_MAX;
    return [amounts.slice(0, IN_SHORT_MAX).map(inShort), more > 0 && `and ${count(more)} more`];
}

export function outlierMark({ outliers: [first] }) {
    const words = { high: "Unusually high", low: "Unusually low", unread: "Not a number" };
    return first && [el("span", { class: "mark bad" }, words[first.direction]), " "];
}

/** `amount (JPY) is 58,000; the median is 600`. */
export function outlierWords(outlier) {
    const { field, currency, value, median } = outlier;
    return [el("code", { "data-sent": true }, shortName(field, [])), currency && ` (${unitOf(outlier)})`, " is ",
        value === null ? "not a number, and is left out of the total"
            : [el("strong", null, shown(value, outlier)), `; the median is ${shown(median, outlier)}`]];
}

/** The orders of a list with these amounts: pairs of the API's name and a title. */
export function orders(amounts) {
    const fields = Array.from(new Set(amounts.map(({ field }) => field)));
    return [
        ["outliers", "Outliers first"], ["expires", "Expiring first"], ["newest", "Newest first"],
        ["records", "Most records first"],
        ...fields.flatMap((field) => [
            [`largest:${field}`, `Largest ${shortName(field, fields)} first`],
            [`smallest:${field}`, `Smallest ${shortName(field, fields)} first`],
        ]),
    ];
}

/** A copy of the intents in one of those orders. As at the gate, what is unknown comes first. */
export function sorted(intents, order) {
    const [, name, field] = /^(\w+):?(.*)$/s.exec(order);
    const byText = (one, other) => Number(one > other) - Number(one < other);
    const [sign, by, keyOf] = {
        outliers: [-1, byText, ({ outliers, unusual_changes: unusual }) => (unusual ? 2 : 0) + (outliers.length > 0)],
        expires: [1, byText, (one) => one.expires_at],
        newest: [-1, byText, (one) => one.created_at],
        records: [-1, byText, ({ impact }) => impact.records],
        smallest: [1, compare, (one) => valuesOfField(one, field, name).at(0)],
        largest: [-1, compare, (one) => valuesOfField(one, field, name).at(-1)],
    }[name];
    return intents.map((one) => [keyOf(one) ?? null, one])
        .sort(([one], [other]) =>
            (one === null || other === null ? Number(other === null) - Number(one === null) : sign * by(one, other)))
        .map(([, one]) => one);
}

function valuesOfField({ amounts }, field, end) {
    return amounts.filter((one) => one.field === field).map((one) => one[end]).sort(compare);
}
