// The heading of an intent, what its agent sent, the result of policy rule by rule, and its details.

import { address, agentAddress, ruleAddress } from "../address.js";
import { sentence as asSentence } from "../api.js";
import { el, facts, prose } from "../dom.js";
import { count, counted, decimal, exact, localTime, mark, verifiedMark, when } from "../words.js";
import { ROOM, sent } from "../sent/sent.js";
import { undoOf } from "./story.js";

/** Characters of a payload that are shown; the command line prints all of it. */
const PAYLOAD_CHARS_MAX = 200_000;

const TITLES = { held: "Why it is held", blocked: "Why it is blocked" };
const OUTCOMES = {
    hold: ["warn", "Needs approval"], block: ["bad", "Blocked"], duplicate: ["bad", "Duplicate"],
    allow: ["good", "Allowed"],
};
/** What a gate in shadow mode would have done: the mark of a reason, and the verb. */
const SHADOW_OUTCOMES = {
    hold: ["Would hold", "held this intent for approval"], block: ["Would block", "blocked this intent"],
    duplicate: ["Would refuse", "refused this intent as a duplicate"],
};
/** Whether a held intent was judged again, and a rule blocks it now. */
export const isBlockedNow = ({ phase, reasons: all }) =>
    phase === "held" && all.some(({ outcome }) => outcome === "block");

/** The agent's name, as the trail or the answer to a link has it. */
export function agentOf({ intent, events = [] }) {
    return events.find((event) => event.event_type === "proposed")?.actor ?? intent.agent_name ?? "An agent";
}

/** The title, with the phase, who asked, and when. */
export function heading(shown) {
    const { id, title, resource, phase, undoes, on_behalf_of: principal, created_at: at, expires_at: expires } =
        shown.intent;
    const whole = undoOf(shown);
    return el("div", { class: "head titled" },
        el("h1", { tabindex: "-1", "data-sent": true }, title ?? resource),
        phaseMark(shown),
        el("p", { class: "quiet" }, "Requested by ", el("strong", null, agentOf(shown)),
            principal && [" for ", shown.intent.on_behalf_of_verified && [verifiedMark(), " "],
                el("strong", null, principal)],
            at && [" ", when(at)],
            whole ? [" as a step of ", el("a", { href: `#/intent/${whole}` }, "an undo")]
                : undoes && [" to roll back ", el("a", { href: `#/intent/${undoes}` }, "an earlier intent")],
            ["held", "allowed"].includes(phase) && [" · Expires ", when(expires)], " · ", el("code", null, id)));
}

/** A rollback or an undo can succeed or fail with only a part restored, which matters more than its phase. */
function phaseMark({ intent, undo }) {
    const { phase, changes_requested: wantsChanges, rollback_result: result } = intent;
    if (wantsChanges) return el("span", { class: "mark bad" }, "Changes requested");
    const { restored, total = result?.records } = undo?.status ?? result ?? {};
    if (["succeeded", "failed"].includes(phase) && restored < total && !undo?.status.complete) {
        return el("span", { class: "mark warn" }, restored > 0 ? "Partly restored" : "Not restored");
    }
    return mark(undo && phase === "allowed" ? "claimed" : phase);
}

/** The result of each rule, the most severe first. */
export function reasons({ intent }, me) {
    const { phase, reasons: all } = intent;
    const title = isBlockedNow(intent) ? "Why it cannot be approved"
        : TITLES[phase] ?? (all[0]?.outcome === "hold" ? "Why it was held" : "Policy result");
    const isMixed = all.some(({ outcome }) => outcome !== "hold");
    const markOf = (outcome) => isMixed && (OUTCOMES[outcome] ?? ["", outcome]);
    const items = reasonItems(all, "hits", markOf, me?.reads && intent.policy_version);
    return el("section", { "aria-labelledby": "reasons" },
        el("h2", { id: "reasons" }, title),
        all.length === 0 ? el("p", { class: "quiet" }, "No rule held or blocked it.")
            : el("ul", { class: "reasons" }, items));
}

/** What gates in shadow mode would have done when the intent was submitted. */
export function shadow({ intent: { shadow: result, policy_version: latest }, events }, me) {
    if (!result) return null;
    const version = events.find((event) => event.event_type === "policy_checked")?.metadata.policy_version ?? latest;
    const objections = result.reasons.filter(({ outcome }) => outcome !== "allow");
    const markOf = (outcome) => outcome !== result.outcome && ["", SHADOW_OUTCOMES[outcome][0]];
    return el("section", { class: "in-shadow", "aria-labelledby": "shadow" },
        el("h2", { id: "shadow" }, "Shadow mode ", el("span", { class: "mark" }, "Not enforced")),
        result.outcome === "allow" ? el("p", { class: "quiet" }, "The gates in shadow mode had no objection.") : [
            el("p", { class: "quiet" }, `A gate in shadow mode would have ${SHADOW_OUTCOMES[result.outcome][1]}. `,
                "This had no effect on the decision."),
            el("ul", { class: "reasons" }, reasonItems(objections, "shadow-hits", markOf, me.reads && version)),
        ]);
}

/** `markOf(outcome)` may return a tone and a word. With a `version`, each reason links to its rule in that. */
function reasonItems(all, prefix, markOf, version) {
    return Array.from(Map.groupBy(all, said).values(), (alike, place) =>
        reason(alike, `${prefix}-${place}`, markOf(alike[0].outcome), version));
}

/** Messages say in UTC when a budget has room again, and when retries end. */
const inLocalTime = (message) =>
    message.replace(/(?<=room again at |retries until )\d{4}-\d\d-\d\dT[\d:.]+Z$/, (time) =>
        (Number.isNaN(Date.parse(time)) ? time : localTime(time)));

/** A reason in plain words. */
export const sentenceOf = ({ sentence, message }) => asSentence(inLocalTime(sentence ?? message));

const said = (one) => JSON.stringify([one.outcome, sentenceOf(one), one.hits]);

/** What one rule says, or several alike. Its outcome is named only if the heading does not say it for all. */
function reason(alike, id, marked, version) {
    const [{ message, hits: found = [], hits_total: all = 0 }] = alike;
    // A condition on a single record names the whole payload, which the page shows already.
    const isWhole = all === 1 && found[0]?.path === "$" && found[0].excerpt.startsWith("{\"");
    const [hits, total] = isWhole ? [[], 0] : [found, all];
    const origin = ({ gate, policy, rule, file, line }) => {
        const place = el("code", { title: rule }, file ? `${file}:${line}` : rule);
        const href = version > 0 && file && ruleAddress({ file, line }, version, { key: rule, gate: gate ?? policy });
        return (gate ?? policy) && el("p", { class: "fine" },
            gate ? `Gate ${gate}` : `Policy ${policy}`, " · ", href ? el("a", { href }, place) : place);
    };
    const list = (some) => el("ul", { class: "hits", "data-sent": true }, some.map((hit) =>
        el("li", null, el("code", null, hit.path), " ", el("q", null, hit.excerpt))));
    const unnamed = total - hits.length;
    const sentence = sentenceOf(alike[0]);
    const details = [
        asSentence(inLocalTime(message)) !== sentence && el("p", { class: "fine" }, prose(inLocalTime(message))),
        ...alike.map(origin), hits.length > 0 && list(hits),
        unnamed > 0 && el("p", { class: "quiet" }, counted(unnamed, "more place is", "more places are"),
            " not listed."),
    ].filter(Boolean);
    return el("li", null,
        el("p", null, marked && [el("span", { class: `mark ${marked[0]}` }, marked[1]), " "], prose(sentence)),
        details.length > 0 && el("details", { id }, el("summary", null, "Details"), details));
}

/** What the agent sent. `batch` is the list of its mails, if the page has one. */
export function asked(shown, batch) {
    return el("section", { "aria-labelledby": "asked-for" },
        el("h2", { id: "asked-for" }, payloadTitle(shown)), asSent(shown, ROOM.page, batch));
}

/** The same below the old and new values. It is open if they are only a sample of what a statement changes. */
export function askedBelow(shown, room = ROOM.page) {
    const isOpen = shown.diff.changes?.is_sample;
    return el("details", { id: room === ROOM.page && "as-sent", class: "as-sent", open: isOpen },
        el("summary", null, payloadTitle(shown)), room === ROOM.page ? asSent(shown, room) : sent(shown, room));
}

function payloadTitle({ intent: { undoes, revised } }) {
    return undoes ? "The rollback’s payload" : revised ? "The revised payload" : "What the agent sent";
}

function asSent(shown, room, batch) {
    const { payload } = shown.intent;
    return [sent(shown, room, batch), payload !== null && folded("payload", "View as JSON", payload)];
}

/** A value that is printed once it is expanded: it may be very long. */
export function folded(id, title, value) {
    const place = el("pre", { tabindex: "0", "aria-label": title });
    const print = () => {
        if (place.firstChild !== null) return;
        const text = typeof value === "string" ? value : JSON.stringify(value, null, 2);
        place.append(...cut(text));
    };
    return el("details", { id, ontoggle: print }, el("summary", null, title), place);
}

function cut(text) {
    const rest = text.length - PAYLOAD_CHARS_MAX;
    const shown = el("span", null, rest > 0 ? text.slice(0, PAYLOAD_CHARS_MAX) : text);
    if (rest <= 0) return [shown];
    return [shown, el("strong", null, `\n… ${counted(rest, "more character")}: qgate intent show ID --output json`)];
}

/** The number of records, with its source unless that is the payload. */
function recordCount({ estimated_records: estimated, record_count: own }, { statement }) {
    if (statement) return `at most ${count(statement.rows)}, as counted at the target`;
    if (estimated === null) return null;
    return estimated === own ? count(estimated) : `${count(estimated)}, as reported by the agent`;
}

/** All other properties of the intent. */
export function facing(shown, me) {
    const { intent, diff } = shown, { sender_agent_id: agent, estimated_value_usd: value, run } = intent;
    const name = agentOf(shown), code = (text) => text && el("code", null, text);
    return el("section", { "aria-labelledby": "known" },
        el("h2", { id: "known" }, "Details"),
        facts([
            [shown.undo ? "Started by" : "Agent", me.reads ? el("a", { href: agentAddress(agent) }, name) : name],
            ["Run", run && el("a", { href: address("intents", { agent, run }), "data-sent": true }, run)],
            ["Records", recordCount(intent, diff)],
            ["Value", value !== null && `${decimal(exact(value))} USD, as reported by the agent`],
            ["Tags", JSON.parse(intent.sensitivity_tags).join(", ")],
            ["Requested", localTime(intent.created_at)],
            ["Expires", ["held", "allowed"].includes(intent.phase) && localTime(intent.expires_at)],
        ]),
        el("details", { id: "technical" }, el("summary", null, "Technical details"), facts([
            ["In the payload", !diff.statement && intent.counted && prose(intent.counted)],
            ["Agent ID", code(agent)],
            ["Policy version", String(intent.policy_version)],
            ["Revision", String(intent.revision)],
            ["Digest", code(intent.approval_digest)],
            ["Payload hash", code(intent.payload_hash)],
        ])));
}
