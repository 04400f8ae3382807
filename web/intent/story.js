// What happened to an intent that is no longer held: who decided, who carried it out, how that
// ended, and what became of its rollbacks.
//
// Promise: nobody is named for something that another did, and nothing is told as done before it is.

import { ask } from "../api.js";
import { el, prose } from "../dom.js";
import { EFFECTS, counted, localTime, when } from "../words.js";
import { refusals, tally } from "./outcomes.js";

/** The newest rollbacks that are told. */
const ROLLBACKS_MAX = 5;
/** The name under which the gate lists decisions through a link. */
export const LINK_NAME = "approval_link";
export const CHANNELS = {
    page: " on the review page", cli: " on the command line", api: " through the API", link: " through a link",
    slack: " in Slack",
};
/** Older votes and rejections have no channel, only a factor. */
const FACTORS = { "link.single_use.v1": CHANNELS.link, "slack.button.v1": CHANNELS.slack };
/** What the gate stores where a person gave no reason. */
const DEFAULT_REASONS = ["Rejected by reviewer", "Approval request cancelled", "Withdrawn before it ran"];
const OPEN = ["held", "allowed", "claimed", "in_doubt"];
/** The events after which an intent is held with a new decision. */
const JUDGEMENTS = ["policy_changed", "lookups_retried", "intent_revised", "execution_drifted"];

const ROLLBACKS = {
    held: ["warn", "It is awaiting approval: nothing is restored yet."],
    allowed: ["warn", "It is allowed and has not started: nothing is restored yet."],
    claimed: ["warn", "It is being carried out."],
    in_doubt: ["bad", "Its outcome is unknown: values may or may not be restored."],
    succeeded: ["good", "It was carried out: the earlier values were restored, unless others had changed them."],
    failed: ["bad", "It failed"],
    rejected: ["", "It was rejected: nothing was restored."],
    blocked: ["", "Policy blocked it: nothing was restored."],
    cancelled: ["", "It was cancelled: nothing was restored."],
    expired: ["", "It expired: nothing was restored."],
};

/** What only some readers may know. */
async function ifAllowed(request) {
    try {
        return await request;
    } catch (error) {
        if (error.status === 403 || error.status === 404) return null;
        throw error;
    }
}

/** The rollbacks that the trail names, each with its present phase. */
export function readRollbacks(events, signal) {
    const requests = events.filter((event) => event.event_type === "rollback_requested").slice(-ROLLBACKS_MAX);
    return Promise.all(requests.map(async ({ actor, created_at: at, metadata: { rollback: id } }) => {
        const found = await ifAllowed(ask("GET", ["v1", "intents", id], { query: { view: "status" }, signal }));
        return { id, actor, at, phase: found?.phase, effect: found?.effect };
    }));
}

export const isOpen = ({ phase }) => OPEN.includes(phase);

/** The id of the undo of which an intent is a step, if it is one. */
export const undoOf = ({ events = [] }) =>
    events.find((event) => event.event_type === "undo_step_submitted")?.metadata.undo;

/** The standing approval that let it pass, while the gate still lists it. */
export async function readStanding({ standing_approval_id: id }, me, signal) {
    if (!id || !me.reads) return null;
    const found = await ifAllowed(ask("GET", ["v1", "standing-approvals"], { signal }));
    return found?.standing_approvals.find((one) => one.id === id) ?? null;
}

/** The approvals for the rest of a held intent's run that still need approvers. */
export async function readPendingRuns({ id, is_run_coverable: isCoverable }, me, signal) {
    if (!isCoverable || !me.decides) return [];
    const found = await ifAllowed(ask("GET", ["v1", "standing-approvals"], { signal }));
    return found?.standing_approvals
        .filter(({ like, run, state, outdated }) => like === id && run && state === "pending" && !outdated) ?? [];
}

const strong = (name) => el("strong", null, name);
const quoted = (reason) => reason && el("span", { class: "said" }, `“${reason}”`);

/** Who voted or decided, and by which means. */
export function person({ name, agent_name: own, agent_id: id, by, factor, channel, on_behalf_of: principal }) {
    const isLink = name === LINK_NAME;
    return [
        strong(own ?? (isLink ? id ?? by : name)),
        principal && [" on behalf of ", strong(principal.name ?? principal.agent_id)],
        CHANNELS[channel] ?? FACTORS[factor] ?? (isLink && CHANNELS.link),
    ];
}

/** A warning for a vote that was not tied to one state of the intent. */
export const unnamed = (vote) => vote.named_digest === false
    && el("span", { class: "said quiet" }, "This approval did not name the version that it was given for.");

/** The reason that was given with a vote. */
export function reasonOf(vote, events) {
    const isOfVote = ({ event_type: kind, created_at: at, actor, metadata }) => at === vote.at && actor === vote.name
        && (kind === "approval_vote_recorded" || metadata.next === "answered");
    return quoted(events.find(isOfVote)?.metadata.reason);
}

export function story(shown) {
    if (shown.intent.phase === "held") return null;
    const rollbacks = shown.rollbacks.map((one) => rollback(one, shown.intent));
    const steps = [...revisions(shown), ...approvals(shown), ending(shown), ...execution(shown), ...rollbacks];
    return el("section", { "aria-labelledby": "story" },
        el("h2", { id: "story" }, "What happened"),
        el("ol", { class: "story" }, steps.filter(Boolean).map(([tone, at, ...text]) => el("li", { class: tone },
            el("p", null, text), at && el("p", { class: "fine" }, when(at), ` · ${localTime(at)}`)))));
}

/** Each step is its tone, its time and its text. */
function revisions({ events }) {
    const all = events.filter((event) => event.event_type === "intent_revised");
    return all.map(({ actor, created_at: at, metadata }) =>
        ["", at, strong(actor), " revised the payload.", quoted(metadata.reason)]);
}

function approvals({ intent, events, standing }) {
    const { votes, approved_at: at, standing_approval_id: id, required_approvals: needed } = intent;
    if (id) {
        const joint = (place, { length }) => (place === 0 ? " of " : place === length - 1 ? " and " : ", ");
        const givers = standing?.approved_by.map(({ name }, place, all) => [joint(place, all), strong(name)]);
        return [["good", at, "Allowed by a ", el("a", { href: "#/standing", title: id }, "standing approval"), givers,
            "."]];
    }
    if (at && undoOf({ events })) return [["good", at, "Allowed by the approval of its undo."]];
    if (votes.length === 0) return at ? [["good", at, "Allowed by policy, without a person."]] : [];
    return votes.map((vote, place) => ["good", vote.at,
        vote.confirmation ? "Confirmed by the agent’s owner, " : "Approved by ", person(vote),
        needed > 1 && ` (${place + 1} of ${needed})`, ".", reasonOf(vote, events), unnamed(vote)]);
}

/** How it ended without being carried out. */
function ending({ intent, undo }) {
    const { phase, decided, approved_at: allowed, changed_at: at } = intent;
    const by = decided?.by && [" by ", person(decided)];
    const told = {
        rejected: ["bad", intent.changes_requested ? "Changes requested" : "Rejected", by],
        cancelled: ["", "Cancelled", by],
        superseded: ["", "Replaced by another intent"],
        blocked: ["bad", "Blocked by policy"],
        expired: ["", `Expired before it was ${!allowed ? "decided" : undo ? "finished" : "started"}`],
    }[phase];
    if (!told) return null;
    const [tone, ...text] = told;
    return [tone, decided?.at ?? at, text, undo && allowed ? ". No further step began." : ". It was not carried out.",
        by && !DEFAULT_REASONS.includes(decided.reason) && quoted(decided.reason)];
}

function execution(shown) {
    const { intent: { phase, effect, changed_at: changed }, events, order } = shown;
    if (shown.undo) return ["succeeded", "failed"].includes(phase) ? [["", changed, "The gate finished it."]] : [];
    const last = (...kinds) => events.findLast((event) => kinds.includes(event.event_type));
    const [reported, doubt, resolved] = [
        last("execution_succeeded", "execution_failed"), last("execution_in_doubt"), last("execution_resolved"),
    ];
    // A report is made with the order's token, which names nobody.
    const caller = last("execution_requested", "execution_claimed")?.actor ?? "its agent";
    const isGate = order?.run_by === "gate", runner = strong(isGate ? "the gate" : caller);
    const counts = tally(shown), at = reported?.created_at ?? changed;
    const detail = (text) => text && el("span", { class: "said" }, text);
    // The gate's message begins with the same counts.
    const why = (text) => [detail(counts),
        detail(["Why: ", prose(counts ? text.replace(/^of \d+ \w+ [^:]*: /, "") : text)]), refusals(shown).map(detail)];
    const inDoubt = ["warn", doubt?.created_at, "Started by ", runner, ", and its outcome ", resolved ? "was" : "is",
        " unknown.", why(doubt?.metadata.reason ?? "nobody reported it in time")];
    if (resolved) {
        const found = phase === "succeeded" ? "it was done" : `it failed, and ${EFFECTS[effect]}`;
        return [inDoubt, [phase === "succeeded" ? "good" : "bad", resolved.created_at, strong(resolved.actor),
            ` recorded the outcome: ${found}.`, quoted(resolved.metadata.reason)]];
    }
    const { error, left } = order?.result ?? {};
    switch (phase) {
        case "claimed": return [["warn", order?.issued_at, "Being carried out by ", runner, "."]];
        case "in_doubt": return [inDoubt];
        case "succeeded": case "delivered":
            return [["good", at, "Carried out by ", runner, isGate ? "." : ", by its own report.", isGate && left
                && detail(`It kept ${counted(left.count, "field")} that others had changed.`)]];
        case "failed":
            return [["bad", at, "Tried by ", runner, `, and failed: ${EFFECTS[effect] ?? EFFECTS.unknown}.`,
                typeof error === "string" && why(error)]];
        default: return [];
    }
}

function rollback({ id, actor, at, phase, effect }, { rolled_back_by: valid }) {
    const [tone, text] = ROLLBACKS[phase] ?? ["", null];
    return [tone, at, strong(actor), " requested a ",
        el("a", { href: `#/intent/${encodeURIComponent(id)}` }, "rollback"), ". ", text,
        phase === "succeeded" && id !== valid && " It was rolled back itself since.",
        phase === "failed" && `: ${EFFECTS[effect] ?? EFFECTS.unknown}.`];
}

/** For a held intent: that its earlier decision and approvals no longer count. */
export function judgedAgain({ intent, events }) {
    const last = events.findLast(({ event_type: kind }) => JUDGEMENTS.includes(kind));
    if (intent.phase !== "held" || last?.event_type !== "policy_changed") return null;
    // The audit entry has no cause: only look-ups, the destination and a restore leave a reason of their own.
    const has = (name) => intent.reasons.some(({ rule }) => rule === name);
    const cause = has("lookups_changed") ? "its look-ups were read again and had changed"
        : has("destination_changed") ? "its destination changed"
            : has("held_before_restore") ? "the cluster was restored, or the rules have changed since"
                : "the policy changed, or a budget or an order rule began to object";
    return el("div", { class: "notice warn" }, el("p", null, "It was judged again ", when(last.created_at),
        ` because ${cause}. Any approval from before then is void.`));
}

/** For a held intent: that it was about to be written, and why it was not. */
export function drifted({ intent, diff, events }) {
    const drift = events.findLast((event) => event.event_type === "execution_drifted");
    // A cascade exceeds the ceiling of a statement although nobody has changed the target.
    const cause = diff.statement ? "its rows differed from the approved ones" : "the target had changed by then";
    return intent.phase === "held" && drift && el("div", { class: "notice warn" },
        el("p", null, `It was allowed once, but ${cause} (`, when(drift.created_at),
            "). Nothing was written, and it needs new approvals."),
        drift.metadata.reason && el("p", null, prose(drift.metadata.reason)));
}
