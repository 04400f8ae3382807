// Proposes the bounds of a standing approval from the intent that it is made from.
//
// Promise: a proposed directory cannot be left with `..`, and a proposed amount is never above the
// sample's. Values enter an expression only as quoted literals.

import { decimal, exact } from "../words.js";

const AMOUNT = /(^|_)(amount|total|sum|price|cost|fee|cents|quantity|qty)($|_)|^value$/;
const PATH = /(^|_)(path|file|filename|filepath|dir|directory|folder|source|destination|key)$/;
const ADDRESS = /(^|_)(url|uri|endpoint)$/;
const COMMAND = /^(command|cmd|script)$/;
const DECIMAL = /^\d+(\.\d+)?$/;
/** An amount with a sign or a code around it. Three digits after a point might be thousands. */
const MARKED = /^(?<before>[\p{Sc}\p{L} ]*)(?<digits>\d+(\.\d\d?)?)(?<after>[\p{Sc}\p{L} ]*)$/u;
/** What could lead out of a directory: `..`, a backslash, an encoded dot, slash or `%`, or a control character. */
const ESCAPE = String.raw`\.\.|\\|%(2[eEfF5]|5[cC])|[\x00-\x1f]`;
const PROPOSALS_MAX = 8;
const DEPTH_MAX = 4;

/**
 * The proposals for an intent. Each has a `label` and a `condition`, and may be `isOptional`. One for an amount also
 * has `sum`, the expression of the amount in one intent, and `name`. Names are a guide only for undeclared fields.
 */
export function proposeBounds({ payload, view: { amount, subjects = {} } = {} }) {
    const fields = new Map();
    collect(opened(payload), [], fields);
    for (const path of amount?.fields ?? []) fields.delete(JSON.stringify(path.split(".")));
    const all = Array.from(fields.values());
    const bounds = [amount && proposeDeclared(amount), ...all.map((field) => propose(field, nameAmong(field, all)))];
    return [...bounds.filter(Boolean).slice(0, PROPOSALS_MAX), ...Object.entries(subjects).map(proposeSubject)];
}

/** The condition names the currency for other approvers to read. A total cannot count negative amounts. */
function proposeDeclared({ value, currency }) {
    const isNegative = value.startsWith("-"), [low, high] = isNegative ? [value, "0"] : ["0", value];
    return {
        name: `amount (${currency})`,
        label: `amount is between ${decimal(low)} and ${decimal(high)} ${currency}`,
        condition: `currency == ${literal(currency)} && amount >= ${low} && amount <= ${high}`,
        sum: isNegative ? "-amount" : "amount",
    };
}

function proposeSubject([name, id]) {
    return { label: `${name} is ${id}`, condition: `subjects[${literal(name)}] == ${literal(id)}`, isOptional: true };
}

/** The gate reads a text that is JSON as a whole as that JSON. */
function opened(payload) {
    if (typeof payload !== "string") return payload;
    const keepDigits = (_, value, { source }) => (typeof value === "number" ? JSON.rawJSON(source) : value);
    try {
        return JSON.parse(payload, keepDigits);
    } catch {
        return payload;
    }
}

/** Gathers the values of each field. A step of its path is a name, or null for the items of a list. */
function collect(value, steps, fields) {
    if (steps.length > DEPTH_MAX || steps.at(-1) === "before") return;
    if (Array.isArray(value)) return value.forEach((item) => collect(item, [...steps, null], fields));
    if (value !== null && typeof value === "object" && !JSON.isRawJSON(value)) {
        return Object.entries(value).forEach(([name, member]) => collect(member, [...steps, name], fields));
    }
    const key = JSON.stringify(steps);
    if (!fields.has(key)) fields.set(key, { steps, values: [] });
    fields.get(key).values.push(value);
}

/** `price` for `records.set.price`, unless another field has that name. */
function nameAmong(field, all) {
    const pathOf = ({ steps }) => steps.filter((step) => step !== null).join(".");
    const short = pathOf(field).replace(/^records\.set\./, "");
    return all.some((other) => pathOf(other) === short) ? pathOf(field) : short;
}

function propose({ steps, values }, name) {
    const words = steps.findLast((step) => step !== null)?.replace(/([a-z])([A-Z])/g, "$1_$2").toLowerCase() ?? "";
    const texts = values.every((value) => typeof value === "string") ? values : null;
    if (texts && /(^|_)currency($|_code$)/.test(words)) return proposeOneOf(name, steps, texts);
    if (texts && (PATH.test(words) || ADDRESS.test(words))) return proposePlace(name, steps, texts);
    if (texts && COMMAND.test(words)) return proposeSame(name, steps, texts);
    if (!AMOUNT.test(words)) return null;
    if (!texts) return proposeAmount(name, steps, values.map(exact), (field) => field);
    return proposeAmount(name, steps, texts, (field) => `decimal(${field})`) ?? proposeMarked(name, steps, texts);
}

function proposeOneOf(name, steps, texts) {
    const all = [...new Set(texts)];
    const test = (field) => `${field} in [${all.map(literal).join(", ")}]`;
    return { label: `${name} is ${all.join(" or ")}`, condition: forEvery(steps, test) };
}

/** Amounts such as `$600` keep their sign and may be smaller. Any other spelling allows only the sample's values. */
function proposeMarked(name, steps, texts) {
    const found = texts.map((text) => MARKED.exec(text)?.groups), { before, after } = found[0] ?? {};
    if (!found.every((one) => one && one.before === before && one.after === after)) {
        return texts.some((text) => /\d/.test(text)) ? proposeOneOf(name, steps, texts) : null;
    }
    const [start, end] = [before, after].map((text) => Array.from(text).length);
    const number = (field) => `decimal(${field}.substring(${start}, size(${field}) - ${end}))`;
    const pattern = `^${before}[0-9]+([.][0-9][0-9]?)?${after}$`.replace(/\$(?!$)/g, "[$]");
    const { condition, ...proposal } =
        proposeAmount(name, steps, found.map(({ digits }) => digits), number, (text) => before + text + after);
    const isSpelledAlike = forEvery(steps, (field) => `${field}.matches(${literal(pattern)})`);
    return { ...proposal, condition: `${isSpelledAlike} && ${condition}` };
}

/** `number` makes the expression of a field's amount, and `spelled` writes an amount for people. */
function proposeAmount(name, steps, digits, number, spelled = (text) => text) {
    if (!digits.every((text) => DECIMAL.test(text))) return null;
    const largest = digits.reduce((one, other) => (Number(other) > Number(one) ? other : one));
    return {
        name,
        label: `${name} is between ${spelled("0")} and ${spelled(largest)}`,
        condition: forEvery(steps, (field) => `${number(field)} >= 0 && ${number(field)} <= ${largest}`),
        sum: overLists(steps, number, (list, item, inner) => `${list}.map(${item}, ${inner}).sum()`),
    };
}

function proposePlace(name, steps, paths) {
    const prefix = sharedDirectory(paths), escape = new RegExp(ESCAPE);
    // The root, or a scheme without a host, would bound nothing.
    if (/^([a-z][a-z0-9+.-]*:|\.|~)?\/*$/i.test(prefix) || paths.some((path) => escape.test(path))) {
        return proposeSame(name, steps, paths);
    }
    const test = (field) => `${field}.startsWith(${literal(prefix)}) && !${field}.matches(r"${ESCAPE}")`;
    return { label: `${name} stays within ${prefix}`, condition: forEvery(steps, test) };
}

/** Exactly the sample's value, where no wider bound is safe. */
function proposeSame(name, steps, values) {
    const all = [...new Set(values)];
    if (all.length > 1) return null;
    const condition = forEvery(steps, (field) => `${field} == ${literal(all[0])}`);
    return { label: `${name} is ${all[0]}`, condition };
}

/** The longest common beginning that ends with a slash. The query of an address is not part of it. */
function sharedDirectory([first, ...others]) {
    let shared = first.includes("://") ? first.split(/[?#]/)[0] : first;
    for (const path of others) {
        while (!path.startsWith(shared)) shared = shared.slice(0, -1);
    }
    return shared.slice(0, shared.lastIndexOf("/") + 1);
}

function forEvery(steps, test) {
    return overLists(steps, test, (list, item, inner) => `${list}.all(${item}, ${inner})`);
}

/** Builds an expression about a field of `payload`, with `around` for each list on the way to it. */
function overLists(steps, about, around, start = "payload") {
    if (steps.length === 0) return about(start);
    const [step, ...rest] = steps;
    if (step !== null) {
        const isPlain = /^[A-Za-z_]\w*$/.test(step) && !["in", "true", "false", "null"].includes(step);
        return overLists(rest, about, around, isPlain ? `${start}.${step}` : `${start}[${literal(step)}]`);
    }
    const item = rest.includes(null) ? `item${rest.length}` : "item";
    return around(start, item, overLists(rest, about, around, item));
}

/** A string literal. Hidden characters are escaped, so the expression reads as it runs. */
function literal(text) {
    const escaped = (sign) => `\\U${sign.codePointAt(0).toString(16).padStart(8, "0")}`;
    return JSON.stringify(text).replace(/[^\p{L}\p{N}\x20-\x7e]|\p{DI}/gu, escaped);
}
