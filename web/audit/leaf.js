// Reads the bytes of a leaf, which are what the gate signs, and compares its entry with them.
//
// Promise: a field is listed as compared only if its value was read from those bytes.
// The numbers here are those of `LeafBody` in crates/core/ledger, and never change.

import { exact } from "../words.js";

const PHASES = [
    "held", "allowed", "claimed", "in_doubt", "succeeded", "delivered", "failed", "blocked",
    "rejected", "cancelled", "superseded", "expired",
];
const ROLES = ["agent", "worker", "reviewer", "auditor", "operator", "admin"];
const OUTCOMES = ["allow", "hold", "duplicate", "block"];
const EFFECTS = ["none", "partial", "unknown"];

const id = (prefix) => (number) =>
    ((number ?? null) === null ? null : `${prefix}_${number.toString(16).padStart(16, "0")}`);
const agent = id("agt"), intent = id("int"), freeze = id("frz"), standing = id("stap");
const time = (ms) => new Date(Number(ms)).toISOString();
const outcome = (phase, effect) => ({ outcome: PHASES[phase], effect: EFFECTS[effect] ?? null });
const applied = (kind) => ([version]) => [kind, { version }];
const unfreezing = (kind) => ([number, votes, required]) =>
    [kind, { freeze_id: freeze(number), votes, required }];

/**
 * By the type of a body: its kind, or a function from its fields to its kind and the members of
 * `metadata` that are compared.
 */
const BODIES = {
    0: "cluster_initialised",
    1: ([phase, destination, policy = null, , , version]) => ["intent_submitted",
        { phase: PHASES[phase], destination, policy, policy_version: version }],
    2: "duplicate_refused",
    3: ([, votes, required, , , , origin]) =>
        [origin?.[2] ? "confirmation_recorded" : "approval_vote_recorded", { votes, required }],
    4: "approved",
    5: ([phase]) => [PHASES[phase] === "blocked" ? "intent_blocked" : PHASES[phase], { phase: PHASES[phase] }],
    6: ([version, , result, , isRetry]) => (isRetry
        ? ["lookups_retried", { policy_version: version, outcome: OUTCOMES[result] }]
        : ["policy_changed", { policy_version: version }]),
    7: ([who, role]) => ["agent_registered", { agent_id: agent(who), role: ROLES[role] }],
    8: ([who, status]) =>
        [["agent_resumed", "agent_suspended", "agent_revoked"][status], { agent_id: agent(who) }],
    9: ([who]) => ["key_rotated", { agent_id: agent(who) }],
    10: ([who, role]) => ["role_changed", { agent_id: agent(who), role: ROLES[role] }],
    11: "namespace_created",
    12: applied("policies_applied"),
    13: "feature_level_raised",
    14: ([, attempt]) => ["execution_requested", { attempt }],
    15: ([, phase, effect]) => [
        PHASES[phase] === "succeeded" ? "execution_succeeded" : "execution_failed",
        outcome(phase, effect),
    ],
    16: "execution_in_doubt",
    17: ([phase, effect]) => ["execution_resolved", outcome(phase, effect)],
    18: applied("destinations_applied"),
    19: applied("channels_applied"),
    20: "executor_took_over",
    21: "left_to_people",
    22: "webhook_registered",
    23: ([, , , , status]) =>
        [["webhook_attempt_failed", "webhook_delivered", "webhook_failed"][status]],
    24: "execution_given_back",
    27: "approval_link_issued",
    28: "approval_link_used",
    29: "execution_claimed",
    30: "node_admitted",
    31: "node_removed",
    32: "cluster_change_requested",
    33: "join_token_issued",
    34: ([[number]]) => ["frozen", { freeze_id: freeze(number) }],
    35: "freeze_settled",
    36: unfreezing("unfreeze_vote_recorded"),
    37: unfreezing("unfrozen"),
    38: "preview_requested",
    39: ([[, , , fault = null, result]]) => [fault === null ? "preview_read" : "preview_failed",
        OUTCOMES[result] && { outcome: OUTCOMES[result] }],
    70: ([[type, [first, steps, withdrawn]]]) => [
        ["undo_started", { writes: first, steps, withdrawn }],
        ["undo_step_submitted", { undo: intent(first) }],
        ["undo_finished", { outcome: PHASES[first] }],
    ][type],
    40: "execution_drifted",
    41: ([rollback]) => ["rollback_requested", { rollback: intent(rollback) }],
    42: ([[, probe = null]]) => [probe === null ? "destination_resumed" : "destination_paused"],
    43: nested(["audit_key_endorsed", "checkpoint_refused"]),
    44: "execution_reported_late",
    45: "submission_continued",
    46: nested(["intent_redacted", "legal_hold_placed", "legal_hold_lifted"]),
    50: nested(["lineage", "execution_in_doubt"]),
    55: applied("sinks_applied"),
    56: ([voter]) => ["approval_voided", { voter: agent(voter) }],
    57: "expiring",
    58: "intent_joined",
    59: ([[revision]]) => ["intent_revised", { revision }],
    60: "quota_set",
    63: ([[, , ends = null]]) =>
        [ends === null ? "namespace_removed" : "temporary_namespace_created"],
    64: nested({
        0: ([[group, members, claims]]) =>
            ["group_set", { group, members: members.map(agent), claims }],
        1: ([group]) => ["group_removed", { group }],
        2: "standing_approval_created",
        3: ([number, votes]) =>
            ["standing_approval_approved", { standing_approval_id: standing(number), votes }],
        4: "standing_approval_revoked",
        5: ([number, use]) =>
            ["standing_approval_applied", { standing_approval_id: standing(number), use }],
        6: ([, to, resources, until, , start, from]) => ["delegation_created", {
            to: agent(to), resources, until: time(until),
            ...(start && { starts_at: time(start) }), ...(from && { from: agent(from) }),
        }],
        7: "delegation_revoked",
        8: ([, from]) => ["delegation_used", { on_behalf_of: agent(from) }],
        9: "slack_button_used",
        10: "approval_escalated",
        11: ([, , role, groups]) => ["signed_in", { role: ROLES[role], groups }],
        12: "signed_out",
        20: "standing_approval_bounded",
        21: nested([
            "sign_in_refused", "signed_out_by_provider", "sign_in_refusals_redacted",
            ([[route, status, cause]]) => ["action_refused", { route, status, cause }],
            nested(["intent_opened", "receipt_disclosed", "audit_exported"]),
        ]),
        22: ([[required, [people, groups, fallback = false]]]) =>
            ["approvers_named", { required, approvers: people.map(agent), groups, fallback }],
        30: "approval_impossible",
        31: "approval_requested_again",
        35: "approvers_replaced",
    }),
    65: "evidence_recorded",
    66: ([[result]]) => ["shadow_objected", { outcome: OUTCOMES[result] }],
};

/**
 * Compares an entry with the bytes of its leaf. Returns a list of `{name, signed, isSame}`, one for
 * each compared field, or null if the bytes are not a leaf of a type that this page knows.
 */
export function compare(entry, bytes) {
    try {
        return compareFields(entry, readLeaf(bytes));
    } catch {
        // Bytes that were changed can have any shape.
        return null;
    }
}

/** Whether these are the bytes of a submit that waited for a preview before it was decided. */
export function awaitsPreview(bytes) {
    try {
        const [, , , , , , , , [, fields]] = decode(bytes), reasons = fields[8];
        return reasons.some(([, rule]) => rule === "preview_pending");
    } catch {
        // Bytes that were changed can have any shape.
        return false;
    }
}

function compareFields(entry, leaf) {
    const against = (shown) => ([name, value]) => {
        const signed = typeof value === "bigint" ? JSON.rawJSON(String(value)) : value;
        return { name, signed, isSame: exact(signed) === exact(shown?.[name]) };
    };
    return [
        ...Object.entries(leaf.fields).map(against(entry)),
        ...Object.entries(leaf.metadata).map(against(entry.metadata)),
    ];
}

function readLeaf(bytes) {
    const [, sequence, , , ms, , actor, about, body] = decode(bytes);
    const [kind, metadata = {}] = readBody(BODIES, body);
    if (kind === undefined) throw new RangeError("the type of the leaf is unknown");
    const fields = {
        sequence, created_at: time(ms), event_type: kind, actor_id: agent(actor),
        intent_id: intent(about),
    };
    return { fields, metadata };
}

function readBody(types, [type, fields]) {
    return typeof types[type] === "function" ? types[type](fields) : [types[type]];
}

/** Reads a body whose only field is another body. */
function nested(types) {
    return ([body]) => readBody(types, body);
}

/** Decodes CBOR with definite lengths. An integer that a number would round becomes a BigInt. */
function decode(bytes) {
    let at = 0;
    const take = (length) => {
        if (length > bytes.length - at) throw new RangeError("the leaf ends early");
        at += length;
        return bytes.subarray(at - length, at);
    };
    const items = (length) => {
        const list = [];
        while (list.length < length) list.push(item());
        return list;
    };
    const item = () => {
        const [first] = take(1), major = first >> 5, size = first & 31;
        if (size > 27) throw new RangeError("a leaf has only definite lengths");
        const big = size < 24 ? BigInt(size)
            : take(2 ** (size - 24)).reduce((sum, byte) => (sum << 8n) | BigInt(byte), 0n);
        const number = Number(big);
        switch (major) {
            case 0: return Number.isSafeInteger(number) ? number : big;
            case 1: return -1n - big;
            case 2: return take(number);
            case 3: return new TextDecoder("utf-8", { ignoreBOM: true }).decode(take(number));
            case 4: return items(number);
            case 5: return items(2 * number);
            case 6: return item();
            default: return { 20: false, 21: true }[number] ?? null;
        }
    };
    return item();
}
