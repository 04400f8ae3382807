// Every kind of audit entry as a sentence.
//
// Promise: nobody is named for something that another did, and an entry that this file does not
// know is still shown with all of its details.

import { intentAddress } from "../address.js";
import { el } from "../dom.js";
import { CHANNELS, LINK_NAME } from "../intent/story.js";
import { inWords, more } from "../intent/trail.js";
import { EFFECTS, UNDO_RESOURCE, count, counted, decimal, localTime } from "../words.js";
import { awaitsPreview } from "./leaf.js";
import { fromBase64 } from "./proof.js";

/** Names that a sentence lists before it counts the rest. */
const LISTED_MAX = 20;
/** The names under which the gate lists its own actions. */
const GATE_NAMES = ["system", "executor"];
const DECISIONS = { held: "held it for approval", allowed: "allowed it", blocked: "blocked it" };
const AFTER_PREVIEW = {
    hold: " The gate held it for approval.",
    block: " The gate blocked it, so nobody could approve it.",
};
const WOULD_HAVE = { hold: "held", duplicate: "refused", block: "blocked" };
const REFUSALS = {
    no_role: "no rule gives them a role", unusable_claims: "their claims could not be used",
    inactive: "they are suspended or revoked",
};
const REFUSED_BECAUSE = {
    no_credentials: "it had no credentials", invalid_credentials: "its credentials were not valid",
    expired_credentials: "its API key or session had expired",
    agent_inactive: "the caller was suspended or revoked",
    self_approval: "people may not approve a request that they are involved in",
    approval_not_needed: "it did not need an approval from this person",
    delegation_not_found: "the caller had no such delegation",
};
const CLUSTER_CHANGES = {
    confirm_time: "a correction of log time",
    promote: "a promotion", demote: "a demotion", transfer_leader: "a change of leader",
    back_up: "a backup", rotate_storage_keys: "new storage keys",
    end_precaution: "the end of the precaution after a restore",
    recover_admin: "a new admin key through access to a node",
};

/** A template whose values may be elements. They stay nodes and texts, and never become HTML. */
const t = (texts, ...values) => texts.map((text, at) => [text.replace(/\s+/g, " "), values[at]]);
const strong = (text) => el("strong", null, text);
const code = (text) => el("code", null, text);
const via = ({ channel }) => CHANNELS[channel];
const until = (time) => time && ` until ${localTime(time)}`;
const link = (id, title) => el("a", { href: intentAddress(id), title: id }, title);
const standing = (m) => t`the standing approval ${code(m.standing_approval_id)}`;
const freeze = (m) => t`the freeze ${code(m.freeze_id)}`;
const rule = ({ rule: name, gate }) => [code(name), gate && t` in ${strong(gate)}`];
const decision = ({ phase }, { leaf }) => (awaitsPreview(fromBase64(leaf))
    ? "needed a preview to judge it" : DECISIONS[phase] ?? `set it to ${phase}`);
const failure = (m) => EFFECTS[m.effect] ?? EFFECTS.unknown;

function list(items, show = strong) {
    if (items.length === 0) return "none";
    const shown = items.slice(0, LISTED_MAX).map((item, at) => [at > 0 && ", ", show(item)]);
    return [shown, items.length > LISTED_MAX && ` and ${count(items.length - LISTED_MAX)} more`];
}

const applied = (what) => (m, { who, before }) =>
    t`${who} applied version ${m.version} of the ${what}${before
        && `, replacing version ${before.version}`}.`;
const status = (verb) => (m, { who, name, before }) =>
    t`${who} ${verb} ${name(m.agent_id)}${before && `, who was ${before.status}`}.`;
const notification = (verb) => (m, { it }) =>
    t`The gate ${verb} the notification “${inWords(m.event)}” about ${it} to
        ${m.channel ? strong(m.channel) : "its webhook"} (attempt ${m.attempts}).`;
const membership = (m, name) => [
    list(m.members, name), m.claims.length > 0 && t`, and anyone with the claims ${list(m.claims)}`,
    m.claims_max_age_seconds && ` for ${counted(m.claims_max_age_seconds, "second")}`,
];
const namedApprovers = ({ approvers, groups, fallback }, name) => [
    approvers.length > 0 && [list(approvers, name), groups.length > 0 && " or "],
    groups.length > 0 && [`the ${fallback ? "fallback " : ""}group${groups.length > 1 ? "s" : ""} `, list(groups)],
];
const access = (m) => t`${m.role}${m.groups.length > 0 && t` in ${list(m.groups)}`}`;
const refusedBecause = ({ cause, role, legal_hold_id: hold }) => {
    if (hold) return t`the legal hold ${code(hold)} covers it`;
    if (cause === "forbidden") return `it was not permitted${role ? ` for this ${role}` : ""}`;
    return REFUSED_BECAUSE[cause] ?? inWords(cause);
};
const limits = (m) => more({ ...m, scope: null, owner: null, agent: null }) ?? "no limits";

/**
 * By topic and kind: a function from an entry's metadata to its sentence. The second argument has
 * `who` acted, `it` for the intent, `name(id)` of a principal, the value `before`, and the `entry`.
 */
export const TOPICS = {
    "Intents": {
        intent_submitted: (m, { who, entry }) => t`${who} requested a write to
            ${strong(m.destination)}. The gate ${decision(m, entry)} under policy version
            ${m.policy_version}.`,
        submission_continued: (_, { it }) => t`The gate recorded more rule results for ${it}.`,
        evidence_recorded: (m, { it }) => t`The gate recorded ${[
            m.lookups > 0 && counted(m.lookups, "look-up"),
            m.context_commitment && "the agent’s context",
        ].filter(Boolean).join(" and ") || "evidence"} for ${it}.`,
        shadow_objected: (m, { it }) => t`A gate in shadow mode would have
            ${WOULD_HAVE[m.outcome] ?? "stopped"} ${it}${m.outcome === "duplicate"
            && " as a duplicate"}, but was not enforced.${m.rules.length > 0
            && t` These rules objected: ${list(m.rules, rule)}.`}`,
        duplicate_refused: (_, { who, it }) => t`${who} sent a duplicate of ${it}, which the gate
            refused.`,
        intent_joined: (_, { who, it }) => t`${who} requested ${it} again while it was still open.`,
        intent_revised: (m, { who, it }) => t`${who} revised ${it}. Revision ${m.revision} replaces
            revision ${m.replaces}.`,
        policy_changed: (m, { it }) => t`The gate judged ${it} again under policy version
            ${m.policy_version}. Earlier approvals are void.`,
        lookups_retried: (m, { it }) => t`The gate retried the look-ups of ${it}, and judged it
            again under policy version ${m.policy_version}.`,
        preview_requested: (_, { who, it }) => t`${who} requested a preview of ${it}.`,
        preview_read: ({ counts: c, outcome }, { it }) => t`The gate previewed ${it}.${c && (c.incomplete
            ? t` It would change ${counted(c.changed_records, "record")}. The gate could not count
            all the fields that would change or be cleared.`
            : t` It would change ${counted(c.changed_fields, "field")} in
            ${counted(c.changed_records, "record")}, and clear
            ${count(c.cleared_fields)}.`)}${AFTER_PREVIEW[outcome]}`,
        preview_failed: (m, { it }) => t`The gate could not preview
            ${it}.${AFTER_PREVIEW[m.outcome]}`,
        intent_blocked: (_, { it }) => t`The gate blocked ${it} before it ran.`,
        undo_started: (m) => t`The gate recorded a plan to undo ${counted(m.writes, "write")} in
            ${counted(m.steps, "step")}.${m.withdrawn > 0
            && ` It cancelled ${counted(m.withdrawn, "intent")} that had not run.`}`,
        undo_step_submitted: (m, { it }) => t`The gate submitted ${it} as a step of an
            ${link(m.undo, "undo")}.`,
        undo_finished: (m) => t`The gate finished the undo${m.outcome === "failed"
            && ", but did not restore everything"}.`,
        cancelled: (_, { who, it }) => t`${who} cancelled ${it}.`,
        expiring: (_, { it }) => t`The gate reminded reviewers that ${it} expires soon.`,
        expired: (_, { it }) => t`Time ran out for ${it}, so it expired.`,
        rollback_requested: (m, { who, it }) => t`${who} requested a ${link(m.rollback, "rollback")}
            of ${it}.`,
    },
    "Approvals": {
        approval_vote_recorded: (m, { who, it }) => t`${who} approved ${it}${via(m)}${m.required > 1
            && ` (${m.votes} of ${m.required})`}.`,
        confirmation_recorded: (m, { who, it }) => t`${who} confirmed ${it}${via(m)}, as the owner
            of its agent.`,
        approvers_named: (m, { it, name }) => t`The gate required ${counted(m.required, "approval")}
            of ${it} from ${namedApprovers(m, name)}${m.fallback
            && ", because the data named too few people who may approve"}.`,
        approved: (_, { it }) => t`The gate allowed ${it} to run.`,
        rejected: (m, { who, it }) => t`${who}
            ${m.changes_requested ? "requested changes to" : "rejected"} ${it}${via(m)}.`,
        approval_voided: (m, { it, name }) => t`The approval of ${it} by ${name(m.voter)} stopped
            counting.`,
        approval_escalated: (m, { it }) => t`The gate escalated ${it} to ${list(m.groups)}.`,
        approval_impossible: (_, { it }) => t`The gate found that nobody can approve ${it}.`,
        approval_requested_again: (_, { it }) => t`The gate asked again for the approval of ${it}.`,
        approvers_replaced: (_, { it }) => t`The gate found that other people must approve ${it}.`,
        approval_link_issued: (m, { who, it }) => t`${who} got an approval link for ${it},
            valid${until(m.expires_at)}.`,
        approval_link_used: (_, { who, it }) => t`The approval link of ${who} was used for ${it}.`,
        slack_button_used: (_, { who, it }) => t`${who} decided on ${it} in Slack.`,
        standing_approval_created: (m, { who }) => t`${who} created ${standing(m)} for up to
            ${counted(m.max_intents, "request")} like ${link(m.like, "this one")}${m.max_records
            && ` and ${counted(m.max_records, "record")}`}${until(m.until)}.${m.rest_of_run
            && " It covers only the rest of that request’s run, which may exceed the budgets that held it."}`,
        standing_approval_bounded: (m, { who }) => t`${who} set bounds for
            ${standing(m)}${m.max_total && `, with a total of at most ${decimal(m.max_total)}`}.`,
        standing_approval_approved: (m, { who }) => t`${who} approved ${standing(m)}${via(m)}. It
            has ${counted(m.votes, "approval")}.`,
        standing_approval_applied: (m, { it, name, entry: { approver_ids: ids } }) => t`The standing
            approval ${code(m.standing_approval_id)} allowed ${it}${ids
            && t` in the name of ${list(ids, name)}`} (use ${count(m.use)}).`,
        standing_approval_revoked: (m, { who }) => t`${who} revoked ${standing(m)}.`,
        delegation_created: (m, { who, name }) => t`${who} delegated
            ${m.from ? t`the approvals of ${name(m.from)}` : "approvals"}${m.resources.length > 0
            && t` for ${list(m.resources)}`} to
            ${name(m.to)}${m.starts_at && ` from ${localTime(m.starts_at)}`}${until(m.until)}.`,
        delegation_used: (m, { who, it, name }) => t`${who} decided on ${it} on behalf of
            ${name(m.on_behalf_of)}.`,
        delegation_revoked: (m, { who }) => t`${who} revoked the delegation
            ${code(m.delegation_id)}.`,
    },
    "Execution": {
        execution_requested: (m, { who, it }) => t`${who} started ${it}${m.attempt > 1
            && ` (attempt ${m.attempt})`}.`,
        execution_claimed: (_, { it }) => t`The gate began to carry out ${it}.`,
        execution_succeeded: (_, { who, it }) => t`${who} reported that ${it} succeeded.`,
        execution_failed: (m, { who, it }) => t`${who} reported that ${it} failed: ${failure(m)}.`,
        execution_in_doubt: (_, { it }) => t`The outcome of ${it} became unknown.`,
        execution_resolved: (m, { who, it }) => t`${who} recorded the outcome of ${it}:
            ${m.outcome === "succeeded" ? "it was done" : `it failed, and ${failure(m)}`}.`,
        execution_reported_late: (m, { it }) => t`A late report on an earlier attempt at ${it} said
            “${inWords(m.said)}”.`,
        execution_given_back: (_, { it }) => t`An attempt at ${it} ended before it wrote anything.`,
        execution_drifted: (_, { it }) => t`The gate stopped ${it}, because the target no longer
            matched its preview.`,
        left_to_people: (_, { it }) => t`The gate stopped retrying ${it}, and left it to a person.`,
        destination_paused: (m) => t`The circuit breaker of ${strong(m.destination)}
            opened${until(m.next_try_at)}.`,
        destination_resumed: (m) => t`The circuit breaker of ${strong(m.destination)} closed.`,
        webhook_registered: (_, { who, it }) => t`${who} registered a webhook for ${it}.`,
        webhook_delivered: notification("delivered"),
        webhook_attempt_failed: notification("will retry"),
        webhook_failed: notification("gave up sending"),
    },
    "People and keys": {
        agent_registered: (m, { who, name }) => t`${who} registered ${name(m.agent_id)} with the
            role ${m.role}.`,
        role_changed: (m, { who, name, before }) => t`${who} changed the role of
            ${name(m.agent_id)}${before && ` from ${before.role}`} to ${m.role}.`,
        agent_suspended: status("suspended"),
        agent_resumed: status("resumed"),
        agent_revoked: status("revoked"),
        key_rotated: (m, { who, name }) => t`${who} replaced the API key of ${name(m.agent_id)}.
            Older keys work${until(m.older_end)}.`,
        group_set: (m, { who, name, before }) => t`${who} set the members of the group
            ${strong(m.group)} to ${membership(m, name)}.${before
            && t` Before: ${membership(before, name)}.`}`,
        group_removed: (m, { who, name, before }) => t`${who} removed the group
            ${strong(m.group)}.${before && t` Its members were ${membership(before, name)}.`}`,
        signed_in: (m, { who, before }) => t`${who} signed in as ${access(m)}.${before?.groups
            && String([before.role, before.groups]) !== String([m.role, m.groups])
            && t` Before: ${access(before)}.`}`,
        signed_out: (_, { who }) => t`${who} signed out.`,
        signed_out_by_provider: (m, { who }) => t`The identity provider ended
            ${counted(m.key_ids.length, "session")} of ${who}.`,
        sign_in_refused: (m, { entry: { actor } }) => t`The gate refused a sign-in${actor
            && t` by ${strong(actor)}`}: ${REFUSALS[m.cause] ?? inWords(m.cause)}.${m.limited_until
            && ` Further refusals are not recorded${until(m.limited_until)}.`}`,
        action_refused: (m, { who, it, entry }) => t`The gate refused ${code(m.route)} from
            ${entry.actor_id ? who : "an unknown caller"}${m.intent_id && t` about ${it}`}:
            ${refusedBecause(m)}.${m.limited_until
            && ` Further refusals of this caller are not recorded${until(m.limited_until)}.`}`,
        intent_opened: (m, { who, it }) => t`${who} opened ${it}, which is
            restricted.${readsLimited(m)}`,
        receipt_disclosed: (m, { who, it }) => t`${who} got a receipt that discloses the content of
            ${it}.${readsLimited(m)}`,
        audit_exported: (m, { who }) => t`${who} exported the audit log.`,
        sign_in_refusals_redacted: (m, { who }) => t`${who} erased the name in
            ${counted(m.sequences.length, "refused sign-in")}.`,
    },
    "Administration": {
        policies_applied: applied("policies"),
        destinations_applied: applied("destinations"),
        channels_applied: applied("channels"),
        sinks_applied: applied("sinks"),
        quota_set: (m, { who, name, before }) => t`${who} set the quota of
            ${m.agent ? name(m.agent) : m.owner ? strong(m.owner) : "the namespace"}:
            ${limits(m)}${before && t` Before: ${limits(before)}`}`,
        frozen: (m, { who, name }) => t`${who} froze ${m.match === null
            ? `all writes in the ${m.scope === "all" ? "cluster" : m.scope}`
            : t`the ${m.scope} ${(m.scope === "agent" ? name : strong)(m.match)}`}${until(m.until)}
            (${code(m.freeze_id)}).`,
        freeze_settled: (m) => t`The gate settled ${freeze(m)}, with
            ${counted(m.running.length, "call")} in flight.`,
        unfreeze_vote_recorded: (m, { who }) => t`${who} voted to end ${freeze(m)} (${m.votes} of
            ${m.required}).`,
        unfrozen: (m, { who }) => t`${who} ended ${freeze(m)}${m.votes === 0 && " on schedule"}.`,
        intent_redacted: (_, { who, it }) => t`${who} erased the payload and the texts of ${it}.`,
        legal_hold_placed: ({ legal_hold_id: id, agent, ...scope }, { who, name }) => t`${who}
            placed the legal hold ${code(id)}${agent && t` on the intents of ${name(agent)}`}.
            ${more(scope)}`,
        legal_hold_lifted: (m, { who }) => t`${who} lifted the legal hold
            ${code(m.legal_hold_id)}.`,
        namespace_created: (m, { who, name }) => t`${who} created the namespace ${strong(m.name)},
            with ${name(m.agent_id)} as its admin.`,
        temporary_namespace_created: (m, { who }) => t`${who} created the namespace
            ${strong(m.name)}, which lasts${until(m.expires_at)}.`,
        namespace_removed: (m, { who }) => t`${who} removed the namespace ${strong(m.name)}.`,
    },
    "Cluster": {
        cluster_initialised: (m, { name }) => t`The cluster was created, with ${name(m.agent_id)} as
            its first admin.`,
        cluster_change_requested: (m, { who }) => t`${who} requested
            ${CLUSTER_CHANGES[m.change] ?? inWords(m.change)}${m.node_id
            && ` (node ${m.node_id})`}.`,
        join_token_issued: (m, { who }) => t`${who} got a join token, valid${until(m.expires_at)}.`,
        node_admitted: (m) => t`Node ${m.node_id} was admitted to the cluster.`,
        node_removed: (m, { who }) => t`${who} removed node ${m.node_id} from the cluster.`,
        executor_took_over: (m) => t`Node ${m.node_id} took over carrying out intents.`,
        feature_level_raised: (m, { who, before }) => t`${who} raised the feature level${before
            && ` from ${before.level}`} to ${m.level}.`,
        audit_key_endorsed: (m) => t`The cluster accepted the signing key of node ${m.node_id}.`,
        checkpoint_refused: (m) => t`The cluster refused a checkpoint of node ${m.node_id} that did
            not match the audit log.`,
        lineage: (m) => t`Node ${m.node_id} restored the cluster from a ${m.from} with
            ${counted(m.size, "audit entry", "audit entries")}.`,
    },
};

const SENTENCES = new Map(Object.values(TOPICS).flatMap(Object.entries));

/** What happened in an entry, as children for an element. */
export function sentence(entry) {
    const name = (id) => strong(entry.names?.[id] ?? id);
    const standIns = entry.actor_id ? [LINK_NAME] : GATE_NAMES;
    // An agent may have been registered under one of those names.
    const isPrincipal = Object.values(entry.names ?? {}).includes(entry.actor);
    const actor = standIns.includes(entry.actor) && !isPrincipal ? null : entry.actor;
    const who = actor ? strong(actor) : entry.actor_id ? name(entry.actor_id) : "The gate";
    const it = entry.resource === UNDO_RESOURCE ? "the undo"
        : entry.resource ? t`the write to ${strong(entry.resource)}` : "an intent";
    const context = { who, it, name, before: entry.previous, entry };
    const tell = SENTENCES.get(entry.event_type) ?? other;
    try {
        return el("span", null, tell(entry.metadata, context));
    } catch {
        // The details of a changed entry can have any shape, and it must still get its row.
        return el("span", null, other(entry.metadata, context));
    }
}

function other(metadata, { who, before, entry }) {
    return t`${who} caused the event “${inWords(String(entry.event_type))}”.
        ${more(metadata ?? {})}${before && t` Before: ${more(before)}`}`;
}

function readsLimited({ limited_until: end }) {
    return end && ` Their further reads of this kind are not recorded${until(end)}.`;
}
