// What the gate has read in a payload, as people read it: mails as mails, the rest as names and
// values. Nothing is parsed here; the original payload stays available next to it.

import { el, facts, long } from "./dom.js";
import { exact } from "./words.js";

const TEXT_CHARS = 600;

const HEADS = ["to", "recipient", "recipients", "email", "phone", "subject"];
const BODIES = ["body", "text", "html", "message", "content"];

/** The readable form of the `rest` of a diff, or null. */
export function readable(value) {
    if (typeof value === "string") return el("p", { class: "letter" }, long(value, TEXT_CHARS));
    if (!isObject(value)) return null;
    return isLetter(value) ? letter(value) : pairs(value);
}

/** The records of a diff as mails, if all of them are; else null. */
export function letters(records) {
    const mails = records.map(({ id, fields }) => Object.fromEntries([
        ...(id === null ? [] : [["id", id]]), ...fields.map(({ field, after }) => [field, after])]));
    // Only a table shows what is cleared or replaced.
    const isUpdate = ({ path, fields }) =>
        path === undefined || fields.some(({ before, clears }) => clears || before !== null);
    return mails.every(isLetter) && !records.some(isUpdate) ? mails.map(letter) : null;
}

const isObject = (value) => typeof value === "object" && value !== null && !Array.isArray(value);

const named = (value, names) => Object.keys(value).find((name) => names.includes(name.toLowerCase()));

function isLetter(value) {
    const body = named(value, BODIES);
    return typeof value[body] === "string" && named(value, HEADS) !== undefined;
}

function plain(value) {
    return typeof value === "string" && value !== "" ? long(value, 120) : el("code", null, long(exact(value), TEXT_CHARS));
}

function letter(mail) {
    const body = named(mail, BODIES);
    const known = Object.entries(mail).filter(([name]) => name !== body);
    return el("article", { class: "letter" },
        facts(known.map(([name, value]) => [name, plain(value)])),
        el("p", null, long(words(mail[body]), TEXT_CHARS)));
}

/** The text of HTML, without its tags. */
function words(text) {
    if (!/<\/?[a-z][^>]*>/i.test(text)) return text;
    return text.replace(/<(style|script)\b[^]*?<\/\1\s*>/gi, "").replace(/<(br|\/p|\/div|\/tr|\/h\d)\b[^>]*>/gi, "\n")
        .replace(/<[^>]*>/g, "").replace(/\n\s*\n\s*/g, "\n\n").trim();
}

function pairs(value) {
    const shown = (member) => (isObject(member) && isLetter(member) ? letter(member) : plain(member));
    return facts(Object.entries(value).map(([name, member]) => [name, shown(member)]));
}
