// What an agent asked, and the result of policy: rule by rule, with file, line and places.

import { el, facts, prose } from "../dom.js";
import { readable } from "./payload.js";
import { count, counted, exact, utc } from "../words.js";

/** Places of a reason that are shown at once. */
const HITS = 3;
/** Characters of a payload that are shown; the command line prints all of it. */
const PAYLOAD_CHARS_MAX = 200_000;

const TITLES = { held: "Why it is held", blocked: "Why it is blocked" };
const TONES = { hold: "warn", block: "bad", duplicate: "bad", allow: "good" };
/** Headings for rules whose message may be the policy's own text, which does not name the rule. */
const RULES = {
    require_approval_when: "Condition",
    block_when: "Condition",
    when: "Condition of the gate",
    budgets: "Budget",
    require_earlier: "Earlier step required",
    hold_after: "Follows an earlier write",
    hold_during: "Restricted hours",
    allowed_recipients: "Recipients",
    block_if_pii: "Sensitive data",
    lookups_changed: "Look-ups changed",
};

/** Whether a held intent was judged again, and a rule blocks it now. */
export const isBlockedNow = ({ phase, reasons: all }) =>
    phase === "held" && all.some(({ outcome }) => outcome === "block");

/** The agent's name, as the trail has it. */
export function agentOf({ intent, events }) {
    const first = events.find((event) => event.event_type === "proposed");
    return first?.actor ?? intent.sender_agent_id;
}

/** The result of each rule, the most severe first. */
export function reasons({ intent }) {
    const { phase, reasons: all } = intent;
    const title = isBlockedNow(intent) ? "Why it cannot be approved"
        : TITLES[phase] ?? (all[0]?.outcome === "hold" ? "Why it was held" : "Policy result");
    return el("section", { "aria-labelledby": "reasons" },
        el("h2", { id: "reasons" }, title),
        all.length === 0 ? el("p", { class: "quiet" }, "No rule held or blocked it.")
            : el("ul", { class: "reasons" }, Array.from(Map.groupBy(all, said).values(), reason)));
}

const said = ({ outcome, message, hits }) => JSON.stringify([outcome, message, hits]);

/** What one rule says, or several alike. */
function reason(alike, place) {
    const [{ outcome, message, hits, hits_total: total }] = alike, heading = RULES[alike[0].rule];
    const origin = ({ gate, policy, rule, file, line }) => el("p", { class: "fine" },
        file && [el("code", null, `${file}:${line}`), " · "], el("code", null, rule),
        gate ? ` · gate ${gate}` : policy && ` · policy ${policy}`);
    const list = (some) => el("ul", { class: "hits" }, some.map((hit) =>
        el("li", null, el("code", null, hit.path), " ", el("q", null, hit.excerpt))));
    const unnamed = total - hits.length;
    return el("li", null,
        el("p", null, el("span", { class: `mark ${TONES[outcome] ?? ""}` }, outcome), " ",
            heading && !message.startsWith(heading) && [el("strong", null, `${heading}:`), " "], prose(message)),
        alike.map(origin),
        hits.length > 0 && list(hits.slice(0, HITS)),
        hits.length > HITS && el("details", { id: `hits-${place}` },
            el("summary", null, counted(Math.max(total, hits.length) - HITS, "more place")), list(hits.slice(HITS)),
            unnamed > 0 && el("p", { class: "quiet" }, `${count(unnamed)} of them are not listed.`)),
        hits.length <= HITS && unnamed > 0 && el("p", { class: "quiet" }, `and ${counted(unnamed, "more place")}`));
}

/** Payload and metadata, as people read them and as they were sent. */
export function asked({ intent, diff }) {
    const { payload, metadata } = intent, { total } = diff;
    // Its records or its statement are shown above.
    const shown = !diff.statement && readable(diff, intent.carried_out_by?.from);
    const title = intent.undoes ? "The rollback’s payload"
        : intent.revised ? "The revised payload" : "What the agent sent";
    return el("section", { "aria-labelledby": "asked-for" },
        el("h2", { id: "asked-for" }, title),
        payload === null ? el("p", { class: "quiet" }, intent.redacted ? "The payload was erased." : "No payload.")
            : [shown, folded("payload", total > 0 ? `Payload with ${counted(total, "record")}` : "Payload as sent",
                payload, total === 0 && shown === null)],
        metadata !== null && folded("metadata", "Metadata", metadata, false));
}

/** A value that is printed once it is expanded: it may be very long. */
export function folded(id, title, value, isOpen) {
    const place = el("pre", { tabindex: "0", "aria-label": title });
    const print = () => {
        if (place.firstChild !== null) return;
        const text = typeof value === "string" ? value : JSON.stringify(value, null, 2);
        place.append(...cut(text));
    };
    if (isOpen) print();
    return el("details", { id, open: isOpen, ontoggle: print }, el("summary", null, title), place);
}

function cut(text) {
    const rest = text.length - PAYLOAD_CHARS_MAX;
    const shown = el("span", null, rest > 0 ? text.slice(0, PAYLOAD_CHARS_MAX) : text);
    if (rest <= 0) return [shown];
    return [shown, el("strong", null, `\n… ${count(rest)} more characters: qgate intent show ID --output json`)];
}

/** The number of records, with its source unless that is the payload. */
function recordCount({ estimated_records: estimated, record_count: own }, { statement }) {
    if (statement) return `at most ${count(statement.rows)}, by the target`;
    if (estimated === null) return null;
    return estimated === own ? count(estimated) : `${count(estimated)}, as reported by the agent`;
}

/** All other properties of the intent. */
export function facing({ intent, diff }, me) {
    const { sender_agent_id: agent, sensitivity_tags: tags } = intent;
    const id = el("code", null, agent);
    return el("section", { class: "sheet", "aria-labelledby": "known" },
        el("h2", { id: "known" }, "Details"),
        facts([
            ["Trigger", intent.trigger ?? "none"],
            ["Action", intent.action],
            ["Agent", me.reads ? el("a", { href: `#/intents?agent=${encodeURIComponent(agent)}` }, id) : id],
            ["For", intent.on_behalf_of],
            ["Policy named", intent.policy_id],
            ["Records", recordCount(intent, diff)],
            ["In the payload", intent.counted && prose(intent.counted)],
            ["Value", intent.estimated_value_usd !== null && `${exact(intent.estimated_value_usd)} USD`],
            ["Tags", tags !== "[]" && tags],
            ["Asked", utc(intent.created_at)],
            ["Expires", ["held", "allowed"].includes(intent.phase) && utc(intent.expires_at)],
            ["Policies", `version ${intent.policy_version}`],
            ["Revision", String(intent.revision)],
            ["Digest", el("code", null, intent.approval_digest)],
            ["Payload hash", intent.payload_hash && el("code", null, intent.payload_hash)],
        ]));
}
