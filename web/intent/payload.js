// The mails of a payload, and which list the page shows of an intent.

import { exact } from "../words.js";
import { asLetter, isMessage, leaves, nounOf } from "./mails.js";
import { Parts, pointerTo } from "../sent/fields.js";
import { isObject } from "../sent/text.js";

/** Kinds of action whose payload may be a list of records or of mails. */
const LISTS = ["mail", "records", "fields"];
/** Records, such as its recipients, that the gate may count in what is still shown as one message. */
const RECIPIENTS_MAX = 10;

/** The batch of each intent that was read, since several parts of a page ask for it. */
const batches = new WeakMap();

/** The placeholders that the gate has found in the records that the page has read, and in the rest. */
export function unfilledOf({ records = [], rest_unfilled: inRest = [] }) {
    const inRecords = records.flatMap(({ fields }) => fields.flatMap(({ unfilled }) => unfilled ?? []));
    return Array.from(new Set([...inRest, ...inRecords]));
}

/** The batch of mails in a payload: its `pointer`, a `noun`, and `records` with the broken ones first. Or null. */
export function mailsOf(intent, diff) {
    if (!batches.has(intent)) batches.set(intent, findMails(intent, unfilledOf(diff)));
    return batches.get(intent);
}

export function isGuardedRollback({ undoes, payload }) {
    return Boolean(undoes) && isObject(payload) && ["function", "from", "to"].every((name) => name in payload);
}

/** A payload that is one message as a mail; else null. */
export function singleMail({ payload, view, carried_out_by: by }, diff) {
    const isOne = view?.kind === "mail" || diff.summary.records <= RECIPIENTS_MAX;
    return isOne && isObject(payload) && !payload.records ? asLetter(payload, unfilledOf(diff), by?.from) : null;
}

/**
 * A batch of mails in the form of a diff, or null. The gate's own diff counts each of several recipients as a record,
 * so the mails are taken from the payload, and `select(query)` answers as the gate would.
 */
export function batchOf(intent, diff) {
    const mails = mailsOf(intent, diff);
    if (mails === null) return null;
    const { records, broken, noun } = mails;
    const select = ({ only, search, after = 0, limit }) => {
        const mentions = ({ fields }) =>
            fields.some((one) => exact(one.after).toLowerCase().includes(search.toLowerCase()));
        const found = (only ? broken : records).filter((record) => !search || mentions(record));
        return { ...diff, records: found.slice(after, after + limit), matching: found.length };
    };
    return {
        ...diff, select, records, total: records.length, matching: records.length, counts: null,
        noun: noun === "mail" ? "Mails" : "Messages", order: broken.length > 0 ? "unfilled_first" : undefined,
        summary: { records: records.length, unfilled_records: broken.length },
    };
}

/** Whether the gate's records tell more than the payload does: they were read at the target, or are a long list. */
export function isTelling(intent, diff) {
    if (diff.state !== "claimed" || diff.summary.cleared_fields > 0 || isGuardedRollback(intent)) return true;
    return diff.total > 1 && LISTS.includes(intent.view?.kind ?? "fields") && singleMail(intent, diff) === null;
}

function findMails({ payload, view }, unfilled) {
    if (view && !LISTS.includes(view.kind)) return null;
    const parts = new Parts(payload);
    const members = isObject(payload) ? Object.keys(payload).filter((name) => Array.isArray(payload[name])) : [];
    const isBatch = (list) => Array.isArray(list) && list.length > 0
        && list.every((item) => isObject(item) && !isObject(item.set) && isMessage(leaves(item)));
    const pointer = [view?.parts?.mails, "", ...members.map((name) => pointerTo([name]))]
        .find((place) => isBatch(parts.at(place)));
    if (pointer === undefined) return null;
    const all = parts.at(pointer).map((mail, at) => recordOf(mail, at + 1, unfilled));
    const broken = all.filter(({ isBroken }) => isBroken);
    const noun = nounOf(all.slice(0, 1)) === "Messages" ? "message" : "mail";
    return { pointer, noun, broken, records: [...broken, ...all.filter(({ isBroken }) => !isBroken)] };
}

function recordOf(mail, place, tokens) {
    const fields = Object.entries(mail).map(([field, after]) => {
        const texts = tokens.length > 0 ? leaves(after).filter(([, leaf]) => typeof leaf === "string") : [];
        const unfilled = tokens.filter((token) => texts.some(([, text]) => text.includes(token)));
        return { field, before: null, after, unfilled };
    });
    return { id: null, path: "", place, fields, isBroken: fields.some(({ unfilled }) => unfilled.length > 0) };
}
