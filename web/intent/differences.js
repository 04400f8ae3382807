// What has changed in an intent since a person looked at it.
//
// Fields are compared over all records, by the checksums of the summary; records and values are
// named as far as the page had read them.

import { el, long, prose } from "../dom.js";
import { count, exact, localTime } from "../words.js";
import { lookupName } from "./grounds.js";
import { leaves } from "./mails.js";
import { sentenceOf } from "./question.js";
import { nameOf } from "./rows.js";

/** Values that are named one by one. */
const VALUES_SHOWN = 10;

const code = (text) => el("code", null, long(text, 120));
const value = (one) => code(exact(one));

/** The notice; null if nothing has. */
export function whatChanged(old, now) {
    const values = [...ofRecords(old.diff, now.diff), ...ofRest(old.diff.rest, now.diff.rest),
        ...ofTables(old.diff.statement, now.diff.statement), ...ofRest(answersOf(old), answersOf(now))];
    const fields = ofFields(old.diff.summary, now.diff.summary);
    const [was, is] = [old.intent, now.intent];
    const isUnnamed = values.length + fields.length === 0 && now.diff.state !== "pending";
    const namesAll = values.length > 0 && values.length <= VALUES_SHOWN && (old.diff.next ?? now.diff.next) === null;
    const lines = [
        fields.length > 0 && !namesAll && ["Other values in ", fields.map((name, at) => [at > 0 && ", ", code(name)])],
        ...values.slice(0, VALUES_SHOWN).map((line) => line()),
        values.length > VALUES_SHOWN && `and at least ${count(values.length - VALUES_SHOWN)} more values`,
        isUnnamed && was.payload_hash !== is.payload_hash && "The payload was revised.",
        isUnnamed && was.payload_hash === is.payload_hash && was.revision !== is.revision
            && (now.diff.statement ? "The rows of the statement were read again."
                : "The target was read again; the fields that are listed here have the same values."),
        ...ofIntent(old, now),
    ].filter(Boolean);
    return lines.length === 0 ? null : el("div", { class: "notice warn", id: "changed" },
        el("p", null, el("strong", null, "What changed since you looked")),
        el("ul", null, lines.map((line) => el("li", null, line))));
}

/** The names of the fields in which any record differs. */
function ofFields(old, now) {
    const [was, is] = [old, now].map(({ fields }) => new Map(fields.map(({ field, checksum }) => [field, checksum])));
    return keys(was, is).filter((name) => was.get(name) !== is.get(name));
}

const keys = (one, other) => Array.from(new Set([...one.keys(), ...other.keys()]));

/** A function for each difference, which draws its line. */
function ofRecords(old, now) {
    const [was, is] = [old, now].map(({ records }) => new Map(records.map((record) => [nameOf(record), record])));
    const hasAll = old.next === null && now.next === null;
    return keys(was, is).flatMap((name) => {
        const [one, two] = [was.get(name), is.get(name)];
        if (!one || !two) return hasAll ? [() => [code(name), two ? " was added" : " was removed"]] : [];
        if ((one.exists === false) !== (two.exists === false)) {
            return [() => [code(name), two.exists === false ? " is no longer at the target" : " is at the target now"]];
        }
        const [before, after] = [one, two].map(({ fields }) => new Map(fields.map((field) => [field.field, field])));
        return keys(before, after).filter((field) => exact(before.get(field)) !== exact(after.get(field)))
            .map((field) => () => [code(field), " of ", code(name), ofField(before.get(field), after.get(field))]);
    });
}

/** The same for the rows that a statement affects in each table. */
function ofTables(old, now) {
    if (!old || !now) return [];
    const [was, is] = [old, now].map(({ tables }) => new Map(tables.map(({ table, rows }) => [table, rows])));
    return keys(was, is).filter((name) => was.get(name) !== is.get(name))
        .map((name) => () => ["Rows of ", code(name), `: ${count(was.get(name) ?? 0)} → ${count(is.get(name) ?? 0)}`]);
}

function ofField(was, is) {
    if (!is) return " no longer changes";
    if (!was) return [" changes too: ", value(is.before), " → ", value(is.after)];
    return [
        exact(was.before) !== exact(is.before) && [" was ", value(was.before), " and is ", value(is.before), " now"],
        exact(was.after) !== exact(is.after) && [" would become ", value(is.after), " instead of ", value(was.after)],
    ];
}

function ofRest(old, now) {
    const [was, is] = [old, now].map((rest) =>
        new Map((rest === null ? [] : leaves(rest)).map(([path, leaf]) => [path.join("."), exact(leaf)])));
    const side = (text) => (text === undefined ? "not there" : code(text));
    return keys(was, is).filter((path) => was.get(path) !== is.get(path))
        .map((path) => () => [code(path || "payload"), ": ", side(was.get(path)), " → ", side(is.get(path))]);
}

/** The answers of its look-ups by their names, to be compared like a payload. */
function answersOf({ intent: { lookups } }) {
    const answer = ({ status, value: found }) => (status === "found" ? found : status.replace("_", " "));
    if (!lookups) return null;
    return Object.fromEntries(lookups.answers.map((one) => [`lookup.${lookupName(one)}`, answer(one)]));
}

function ofIntent(old, now) {
    const pairs = [
        ["Revision", ({ intent }) => intent.revision],
        ["Records", ({ diff }) => diff.total],
        ["Fields that change", ({ diff }) => diff.summary.changed_fields],
        ["Fields cleared", ({ diff }) => diff.summary.cleared_fields],
        ["Records not found", ({ diff }) => diff.summary.missing_records],
        ["The target", ({ diff }) => diff.state],
        ["Approvals needed", ({ intent }) => intent.required_approvals],
        ["Approvals so far", ({ intent }) => intent.votes.length],
        ["Policy version", ({ intent }) => intent.policy_version],
        ["URL", ({ intent }) => intent.carried_out_by?.url],
        ["Guarantee", ({ intent }) => intent.carried_out_by?.promise],
        ["Expires", ({ intent }) => localTime(intent.expires_at)],
    ];
    const [before, after] = [old, now].map(({ intent }) => intent.reasons.map(sentenceOf));
    return [
        ...pairs.filter(([, of]) => of(old) !== of(now))
            .map(([name, of]) => `${name}: ${count(of(old) ?? "none")} → ${count(of(now) ?? "none")}`),
        ...after.filter((one) => !before.includes(one)).map((one) => ["New reason: ", prose(one)]),
        ...before.filter((one) => !after.includes(one)).map((one) => ["No longer a reason: ", prose(one)]),
    ];
}
