// What people did with an intent, and what they can do: approve, reject, cancel it, resolve a
// doubt, have the target read again, roll back.
//
// Invariant: an approval and a rejection name the digest of what was on the screen when the dialog
// was opened.

import { ask } from "./api.js";
import { askPerson, showText } from "./dialog.js";
import { el, facts } from "./dom.js";
import { inShort } from "./records.js";
import { revise } from "./revise.js";
import { runs } from "./running.js";
import { counted, mark, short, utc, when } from "./words.js";

const ON_RECORD = "Reason, for the audit trail";

/** The section: who decided so far, and the buttons for `me`. `act` runs one of them. */
export function decision({ intent, diff }, me, act) {
    const { phase, votes, decided, required_approvals: needed } = intent;
    const isHeld = phase === "held", isPending = diff.state === "pending";
    const isOpen = isHeld || phase === "allowed" && intent.execution_id === null;
    const isWritten = phase === "succeeded" || phase === "failed" && intent.effect === "partial";
    const isUndone = intent.rolled_back_by !== null;
    const hasVoted = votes.some((vote) => vote.agent_id === me.id);
    const isMine = me.decides || intent.sender_agent_id === me.id;
    const button = (may, name, work, tone) => may && el("button", {
        type: "button", class: tone, disabled: isPending, id: `do-${work.name}`, onclick: () => act(work),
    }, name);
    const first = [
        button(me.decides && isHeld && !hasVoted, "Approve …", approve, "act"),
        button(me.decides && isHeld, "Reject …", reject, "bad"),
        button(me.decides && phase === "in_doubt", "Resolve …", resolve, "act"),
    ].filter(Boolean);
    const others = [
        button(me.decides && isHeld && intent.undoes === null, "Revise the payload …", revise),
        button(me.decides && isHeld && diff.state !== "claimed", "Read the target again …", refresh),
        button(me.decides && isHeld && !hasVoted, "Decide on another device …", makeLink),
        button(isMine && isOpen, "Cancel it …", cancel),
        button(isMine && isWritten && diff.state === "observed" && !isUndone, "Roll back …", putBack),
    ].filter(Boolean);
    const vote = (one) => el("li", null, el("strong", null, one.name ?? one.agent_id), " approved ",
        when(one.at));
    const isAsked = isHeld || votes.length > 0;
    return el("section", { class: "sheet", id: "decision", "aria-labelledby": "decide" },
        el("h2", { id: "decide" }, "Decision"),
        isHeld ? el("p", null, "Waits for ",
            counted(needed - votes.length, votes.length > 0 ? "more approval" : "approval"),
            ". The submitter’s own never counts.")
            : isAsked && el("p", null, `${votes.length} of ${counted(needed, "approval")}`),
        votes.length > 0 && el("ul", { class: "plain" }, votes.map(vote)),
        isHeld && (intent.void_votes ?? []).map(({ name, agent_id: id }) => el("p", { class: "quiet" },
            `The approval of ${name ?? id} is void: suspended, revoked or given another role since.`)),
        decided && el("p", null, `${mark(phase).textContent} by `,
            el("strong", null, decided.name ?? decided.by ?? "the gate"), " ", when(decided.at),
            decided.reason && `: ${decided.reason}`),
        !isAsked && !decided && el("p", null, "Policy alone decided."),
        isPending && el("p", { class: "quiet" }, "People are asked once the target’s rows are read."),
        first.length > 0 && el("p", { class: "actions first" }, first),
        others.length > 0 && el("p", { class: "actions others" }, others));
}

/** The intent has changed since it was shown, or somebody else decided first. */
function isOver({ status, code }) {
    return status === 409 && code !== "preview_pending" || status === 410;
}

function post(intent, verb, body, once) {
    return ask("POST", ["v1", "intents", intent.id, verb], { body, once });
}

/** What a decision is about, again, right before it. */
function about({ intent, counts, total }) {
    const again = approved(intent);
    return facts([
        ["Repeats", again && [el("strong", null, "An equal intent was approved already: "),
            el("code", null, again.id), `, ${again.phase}. Approving this one does the same again.`]],
        ["Intent", [el("strong", null, intent.resource), " ", el("code", null, intent.id)]],
        ["Changes", inShort(counts, total)],
        ["Revised", intent.revised && `${counted(intent.revised.changes_total, "change")} to what the agent sent`],
        ["Then", runs(intent)],
        ["Exactly this", [`revision ${intent.revision}, digest `,
            el("code", { title: intent.approval_digest }, short(intent.approval_digest))]],
    ]);
}

/** An intent of the agent that asks for the same, and is no longer a question. */
function approved({ equal_intents: equal }) {
    const isOpen = ["held", "rejected", "cancelled", "expired", "superseded"];
    return (equal ?? []).find(({ phase }) => !isOpen.includes(phase));
}

function byIntent(shown) {
    return { path: ["v1", "intents", shown.intent.id] };
}

/** Both decisions are sent below a path, with a credential: that of the session, or of a link. */
export async function approve(shown, { path, as } = byIntent(shown)) {
    const { approval_digest: digest } = shown.intent;
    // The dialog says so.
    const repeat = approved(shown.intent) !== undefined;
    const answer = await askPerson({
        title: "Approve exactly this?", about: about(shown), reason: `${ON_RECORD} (if you like)`,
        action: "Approve", endsWith: isOver,
        send: ({ reason }, once) => ask("POST", [...path, "approve"], { body: { digest, reason, repeat }, once, as }),
    });
    if (answer === undefined) return undefined;
    if (answer.phase !== "held") return "You approved it.";
    const left = answer.requiredApprovals - answer.votes;
    return `Your approval counts; ${counted(left, "more approval")} needed.`;
}

export async function reject(shown, { path, as } = byIntent(shown)) {
    const { approval_digest: digest } = shown.intent;
    const answer = await askPerson({
        title: "Reject it?", about: about(shown), tone: "bad", action: "Reject", endsWith: isOver,
        reason: `${ON_RECORD}, and for the agent`,
        send: ({ reason }, once) => ask("POST", [...path, "reject"], { body: { digest, reason }, once, as }),
    });
    return answer && "You rejected it: it is never carried out.";
}

async function cancel({ intent }) {
    const answer = await askPerson({
        title: "Cancel this intent?", tone: "bad", action: "Cancel the intent", endsWith: isOver,
        about: el("p", null, "It is withdrawn and never carried out. The agent may submit it again."),
        reason: `${ON_RECORD} (if you like)`,
        send: ({ reason }, once) => post(intent, "cancel", { reason }, once),
    });
    return answer && "It is cancelled.";
}

const FOUND = [
    ["succeeded", "It was done", "as it was asked for"],
    ["none", "Nothing was done", "the same may be asked for again at once"],
    ["partial", "A part of it was done", "the rest needs an intent of its own"],
    ["unknown", "It failed, and its effect is unknown", null],
];

async function resolve({ intent }) {
    const choice = ([value, name, hint]) => el("label", { class: "choose" },
        el("input", { type: "radio", name: "found", value, required: true }),
        el("span", null, name, hint && el("span", { class: "quiet" }, hint)));
    const answer = await askPerson({
        title: "Resolve this doubt", isNeeded: true, action: "Resolve", endsWith: isOver,
        about: el("p", null, "The gate cannot know the outcome. Check the target first: what ",
            "you say ends the doubt, and nothing is retried."),
        fields: el("fieldset", null,
            el("legend", null, "What did you find at the target?"), FOUND.map(choice)),
        reason: "How you know, for the audit trail",
        send: ({ found, reason }, once) => {
            const ended = found === "succeeded" ? { outcome: found }
                : { outcome: "failed", effect: found };
            return post(intent, "resolve", { ...ended, reason }, once);
        },
    });
    return answer && "The doubt is resolved.";
}

async function refresh({ intent }) {
    const answer = await askPerson({
        title: "Read the target again?", action: "Read it again", endsWith: isOver,
        about: el("p", null, "If it has changed, this is a new revision and approvals start again."),
        send: (_, once) => post(intent, "preview", {}, once),
    });
    return answer && "The target is being read.";
}

/** Returns the id of the intent that rolls back. */
export async function putBack({ intent }) {
    const answer = await askPerson({
        title: "Roll back what it wrote?", action: "Submit the rollback", reason: ON_RECORD,
        about: el("p", null, "This creates an intent of its own, which somebody else approves. ",
            "Later changes of others stay."),
        send: ({ reason }, once) => post(intent, "rollback", { reason }, once),
    });
    return answer?.intentId;
}

/** Creates a link that carries one decision, for a device without a key. */
async function makeLink({ intent }) {
    const made = await ask("GET", ["v1", "intents", intent.id, "approval-link"]);
    await showText({
        title: "Decide on another device", label: "Your link",
        text: new URL(`#/link/${encodeURIComponent(made.approvalLinkToken)}`, document.baseURI).href,
        about: ["Whoever opens it decides on this intent in your name, once, until ",
            utc(made.expiresAt), ". Do not share it."],
    });
}
