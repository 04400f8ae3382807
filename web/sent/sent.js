// What an agent sent, as it was sent: on the page of an intent, in the Approve dialog and behind a link.
//
// Promise: everything here is drawn from the payload itself, never from the form that the gate derives for counting.
// Only the declared amount is added. Every value is visible, or a button says how much more there is.

import { el } from "../dom.js";
import { counted, decimal, verifiedMark } from "../words.js";
import { letterOf } from "../intent/mails.js";
import { isGuardedRollback, mailsOf, singleMail, unfilledOf } from "../intent/payload.js";
import { Parts, entries, fields } from "./fields.js";
import { code } from "./lines.js";
import { httpRequest } from "./request.js";
import { isObject, paged, value } from "./text.js";
import { VIEWS, restoring } from "./views.js";

/** How much is shown before somebody asks for more. */
export const ROOM = {
    page: { values: 40, rows: 5, chars: 1_000, lines: 80, codeLines: 300, lineChars: 10_000 },
    dialog: { values: 16, rows: 3, chars: 400, lines: 16, codeLines: 40, lineChars: 2_000 },
};

/** The card. `batch` is shown in place of the first mails of a batch, if it is given. */
export function sent({ intent, diff }, room, batch) {
    const { payload, metadata, resource, key_fields: keyFields = [] } = intent;
    const parts = new Parts(payload), unfilled = unfilledOf(diff);
    const { label, body } = layout({ intent, diff }, parts, { room, batch });
    const names = keyFields.map(({ name }) => name);
    const rank = ([path]) => (names.includes(path.join(".")) ? names.indexOf(path.join(".")) : names.length);
    const request = !intent.undoes && httpRequest(intent, room);
    if (request?.isEmpty) parts.take("", isObject);
    const rest = payload === null ? [] : parts.rest().sort((one, other) => rank(one) - rank(other));
    return el("div", { class: "sent" },
        el("p", { class: "top" }, el("strong", null, request ? "HTTP request" : label), " ",
            el("span", null, "Resource ", el("code", { "data-sent": true }, resource))),
        labels(intent, room), money(intent.view?.amount), request?.head, body, fields(rest, room, unfilled),
        request ? request.rest : (metadata ?? null) !== null && fields(entries(metadata, ["metadata"]), room));
}

/** The declared amount. The fields that it is made of follow as they were sent. */
function money(amount) {
    return amount && [
        el("dl", { class: "money" }, el("dt", null, "Amount"),
            el("dd", null, `${decimal(amount.value)} ${amount.currency}`)),
        el("p", { class: "note" }, "As the agent sent it:"),
    ];
}

/** What the agent says alongside the payload. A destination's template may send each of these. */
function labels(intent, room) {
    const { resource, action, trigger, on_behalf_of: principal } = intent;
    const { estimated_records: claimed, record_count: own } = intent;
    const all = [
        ["Action", action !== resource && action], ["Trigger", trigger],
        [intent.on_behalf_of_verified ? verifiedMark() : "On behalf of", principal],
        ["Named policy", intent.policy_id ?? intent.policy],
        ["Records reported", intent.payload !== null && claimed > own && claimed],
    ].filter(([, said]) => said);
    return all.length > 0 && el("p", { class: "bar labels" }, all.map(([name, said]) =>
        [el("span", null, name, " ", el("code", null, value(said, room.chars))), " "]));
}

function layout({ intent, diff }, parts, { room, batch }) {
    const { payload, view, redacted, estimated_records: claimed } = intent;
    const note = (...words) => el("p", { class: "note" }, words);
    if (payload === null) {
        const words = redacted ? "The payload was erased." : "The agent did not send the values that it will write.";
        const reported = claimed > 0 && ` It reports ${counted(claimed, "record")}.`;
        return { label: "No payload", body: note(words, !redacted && reported) };
    }
    if (isGuardedRollback(intent)) return restoring(parts, room);
    const fitting = Object.hasOwn(VIEWS, view?.kind) && VIEWS[view.kind](parts, view, room);
    if (fitting) return fitting;
    if (typeof payload === "string") {
        const body = code(parts.take(""), [], room);
        if (!intent.payload_path) return { label: "Text", body };
        return { label: "Reference to a file", body: [body, note("The gate has not opened this file.")] };
    }
    const from = intent.carried_out_by?.from, mails = mailsOf(intent, diff);
    if (mails) {
        parts.take(mails.pointer, Array.isArray);
        const letters = (some) => el("div", { class: "letters" }, some.map((mail) => letterOf(mail, { from })));
        return {
            label: counted(mails.records.length, mails.noun),
            body: batch ?? paged(mails.records, room.rows, mails.noun, letters),
        };
    }
    const letter = singleMail(intent, diff);
    if (!letter) return { label: view?.kind === "records" ? "Records" : "Fields" };
    parts.take("", isObject);
    return { label: "Message", body: letter };
}
