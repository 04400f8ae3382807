// What an intent would change: what was counted, and the records of a page, before and after.
//
// Promise: a value that was read at the target is never shown like one that an agent reports.

import { ask } from "./api.js";
import { el, fill, long, problem, prose } from "./dom.js";
import { letters } from "./payload.js";
import { count, counted, exact, short, utc, when } from "./words.js";

/** Records of a page: fewer on small screens. */
const PAGE = matchMedia("(max-width: 50rem)").matches ? 20 : 50;
/** The most that one request reads. */
const READ_MAX = 1_000;
const VALUE_CHARS = 300;

/** A page of the diff, from the record with this number, from 0. */
export function readDiff(id, from, signal) {
    return ask("GET", ["v1", "intents", id, "diff"], { query: { after: from, limit: PAGE }, signal });
}

/**
 * What is changed, in numbers. Where the target was not read the API counts nothing: then the marks
 * of the records themselves are counted, as far as one request reads.
 */
export async function countChanges(diff, total, signal) {
    if (diff.counts !== null || total === 0) return diff.counts;
    const query = { limit: READ_MAX };
    const all = total <= diff.records.length ? diff
        : await ask("GET", ["v1", "intents", diff.intent_id, "diff"], { query, signal });
    const fields = all.records.flatMap((record) => record.fields);
    const emptied = fields.filter((field) => field.clears).length;
    return { claimed: all.records.length, fields: fields.length, emptied };
}

/** The source of the numbers. */
function source({ state, read_at: at, error }) {
    switch (state) {
        case "observed": return ["Read at the target ", when(at), ` (${utc(at)}).`];
        case "pending": return "The target is being read. People are asked once that is done.";
        case "failed": return ["The target could not be read: ", prose(error), "."];
        default: return "The target was not read: all values are reported by the agent.";
    }
}

/** The numbers in one sentence, the cleared fields first of all. */
export function inShort(counts, total) {
    if (total === 0) return null;
    if (counts === null) return counted(total, "record");
    if (counts.claimed !== undefined) {
        return [counted(total, "record"), counts.emptied > 0 && [", ",
            el("strong", { class: "cleared" }, `${counted(counts.emptied, "field")} would be empty`)]];
    }
    const { records, changed_fields: changed, cleared_fields: cleared } = counts;
    return [counted(records, "record"), `, ${counted(changed, "field")} change`, cleared > 0 && [", ",
        el("strong", { class: "cleared" }, `${counted(cleared, "field")} cleared`)]];
}

function tiles(counts, total) {
    if (counts === null) return [["Records", total]];
    if (counts.claimed !== undefined) {
        const of = counts.claimed < total ? ` of the first ${count(counts.claimed)} records` : "";
        return [
            ["Records", total], [`Fields set${of}`, counts.fields],
            [`Would be empty${of}`, counts.emptied, "cleared"],
        ];
    }
    return [
        ["Records", counts.records], ["Records that change", counts.changed_records],
        ["Fields that change", counts.changed_fields],
        ["Fields cleared", counts.cleared_fields, "cleared"],
        ["Records not found", counts.unknown_records, "cleared"],
    ];
}

/**
 * The section. `turn` reads the page from another record on; `changed` is called if that page no
 * longer belongs to the shown state.
 */
export function records({ diff, counts, total, from, turn, changed }) {
    const pages = el("div");
    const show = (page, first) => fill(pages, body({ page, first, total, go }));
    const go = async (first) => {
        const to = Math.max(0, Math.min(first, total - 1));
        try {
            const page = await turn(to);
            if (page.approval_digest !== diff.approval_digest) return changed();
            show(page, to);
            pages.querySelector("[tabindex]").focus();
        } catch (error) {
            pages.prepend(problem(error));
        }
    };
    show(diff, from);
    return el("section", { "aria-labelledby": "changes" },
        el("h2", { id: "changes" }, "What would change"),
        el("p", { class: "quiet" }, source(diff)),
        el("dl", { class: "tiles" }, tiles(counts, total).map(([name, number, tone]) =>
            el("div", { class: number > 0 && tone }, el("dt", null, name), el("dd", null, count(number))))),
        pages);
}

function body({ page, first, total, go }) {
    const last = first + page.records.length;
    const label = `Records ${count(first + 1)} to ${count(last)} of ${count(total)}`;
    const turn = (title, to, isOff) =>
        el("button", { type: "button", disabled: isOff, onclick: () => go(to) }, title);
    const number = el("input", {
        type: "number", min: 1, max: total, inputmode: "numeric", "aria-label": "Go to record",
        placeholder: "record", required: true,
    });
    const jump = (event) => {
        event.preventDefault();
        go(number.valueAsNumber - 1);
    };
    const isRead = page.state === "observed";
    const mails = letters(page.records);
    return [
        mails ? el("div", { role: "group", tabindex: "-1", "aria-label": label }, mails) : el("table", {
            role: "table", class: "diff", tabindex: "-1", "aria-label": label,
        },
            el("thead", { role: "rowgroup" }, el("tr", { role: "row" },
                ["Record", "Field", isRead ? "Current" : "Current, as reported", "New"].map((title) =>
                    el("th", { role: "columnheader", scope: "col" }, title)))),
            page.records.map((record) => group(record, isRead))),
        el("div", { class: "pages" },
            el("span", null, label),
            total > page.records.length && [
                turn("Previous", first - PAGE, first === 0), turn("Next", last, last >= total),
                el("form", { onsubmit: jump }, number, el("button", { type: "submit" }, "Go")),
            ]),
    ];
}

/** One record: its id is next to the first of its fields. */
function group({ id, exists, fields, path }, isRead) {
    const isGone = exists === false;
    const head = el("th", { role: "rowheader", scope: "rowgroup", rowspan: Math.max(fields.length, 1) },
        el("code", null, typeof id === "string" ? id : (id === null && path) || exact(id)),
        isGone && el("span", { class: "mark bad" }, "not found"));
    const rows = fields.map((field, at) => el("tr", { role: "row", class: tone(field) },
        at === 0 && head,
        el("td", { role: "cell", class: "field" }, field.field),
        values(field, isRead)));
    if (rows.length === 0) {
        const why = isGone ? "The target has no such record, so nothing of this intent can be written."
            : path === undefined ? "nothing changes" : "listed without new values";
        rows.push(el("tr", { role: "row" }, head,
            el("td", { role: "cell", colspan: 3, class: "quiet" }, why)));
    }
    return el("tbody", { role: "rowgroup" }, rows);
}

const tone = ({ clears, stays }) => (clears ? "clears" : stays ? "stays" : null);

function values({ before, after, clears, stays }, isRead) {
    // A value that was not read is unknown; null would mean that it is empty.
    const isKnown = isRead || before !== null;
    const [was, is] = isKnown ? differing(exact(before), exact(after)) : [null, exact(after)];
    const word = stays ? "changed since: stays as it is"
        : clears && (isKnown ? "cleared" : "would be empty");
    return [
        el("td", { role: "cell", class: "before" },
            isKnown ? el("code", null, was) : el("span", { class: "quiet" }, "unknown")),
        el("td", { role: "cell", class: "after" }, el("code", null, is),
            word && [" ", el("span", { class: `mark ${clears ? "bad" : "warn"}` }, word)]),
    ];
}

/** Both texts, with what differs between their common beginning and end marked. */
function differing(before, after) {
    const [one, two] = [Array.from(before), Array.from(after)];
    const least = Math.min(one.length, two.length);
    if (Math.max(one.length, two.length) > VALUE_CHARS) {
        return [long(before, VALUE_CHARS), long(after, VALUE_CHARS)];
    }
    let start = 0, end = 0;
    while (start < least && one[start] === two[start]) start += 1;
    while (end < least - start && one.at(-1 - end) === two.at(-1 - end)) end += 1;
    // Values that share little are easier to read without marks.
    if (start + end < least / 2 || least < 5) return [before, after];
    return [one, two].map((text) => [
        text.slice(0, start).join(""),
        el("mark", null, text.slice(start, text.length - end).join("")),
        text.slice(text.length - end).join(""),
    ]);
}

/** What has changed since a person looked at it, as text. */
export function differences(old, now) {
    const pairs = [
        ["Revision", old.intent.revision, now.intent.revision],
        ["Fields that change", old.counts?.changed_fields, now.counts?.changed_fields],
        ["Fields cleared", old.counts?.cleared_fields, now.counts?.cleared_fields],
        ["Records not found", old.counts?.unknown_records, now.counts?.unknown_records],
        ["The target", old.diff.state, now.diff.state],
        ["Payload", old.intent.payload_hash, now.intent.payload_hash],
        ["Approvals needed", old.intent.required_approvals, now.intent.required_approvals],
        ["Approvals so far", old.intent.votes.length, now.intent.votes.length],
        ["Policy version", old.intent.policy_version, now.intent.policy_version],
        ["URL", old.intent.carried_out_by?.url, now.intent.carried_out_by?.url],
        ["Promise", old.intent.carried_out_by?.promise, now.intent.carried_out_by?.promise],
        ["Expires", utc(old.intent.expires_at), utc(now.intent.expires_at)],
        ["Digest", short(old.intent.approval_digest), short(now.intent.approval_digest)],
    ];
    const said = (intent) => intent.reasons.map((reason) => reason.message);
    const [before, after] = [said(old.intent), said(now.intent)];
    return [
        ...pairs.filter(([, one, two]) => one !== two)
            .map(([name, one, two]) => `${name}: ${one ?? "none"} → ${two ?? "none"}`),
        ...after.filter((message) => !before.includes(message)).map((message) => `New: ${message}`),
        ...before.filter((message) => !after.includes(message)).map((message) => `Removed: ${message}`),
    ];
}
