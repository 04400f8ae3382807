//! Audit leaves in readable form: the content of a leaf as JSON, wherever it is shown or checked.
//!
//! Pages of the log, the lines for sinks and the verifier of those lines share this code, so that
//! they agree. Invariant: an entry has what its leaf has and no more, except a name and texts that
//! can be erased; `leaf` is the bytes that the tree hashes.
#![forbid(unsafe_code)]

mod people;
pub mod times;
pub mod votes;

use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use ledger::query::LeafEntry;
use ledger::{
    DiffCounts, LeafBody, LeafRestore, LeafRetention, LeafRevision, LeafTree, LegalScope,
};
use serde_json::{Value, json};

pub use crate::people::of_people;
use crate::times::iso;

/// Members of an entry that can be erased. The leaf does not prove them.
pub const ERASABLE: [&str; 2] = ["actor", "reason"];

/// A leaf as readers of the log see it.
#[must_use]
pub fn show(entry: &LeafEntry) -> Value {
    let LeafEntry { leaf, detail, bytes } = entry;
    json!({
        "sequence": leaf.sequence,
        "event_type": leaf.body.kind(),
        "created_at": iso(leaf.time),
        "index": leaf.index.0,
        "namespace": leaf.namespace.0,
        "actor": detail.actor_name,
        "actor_id": leaf.actor.map(|id| id.to_string()),
        "intent_id": leaf.intent.map(|id| id.to_string()),
        "reason": detail.reason,
        "metadata": metadata(&leaf.body),
        "leaf": BASE64_STANDARD.encode(bytes),
    })
}

/// The fields of a leaf, without its commitments.
#[must_use]
pub fn metadata(body: &LeafBody) -> Value {
    match body {
        LeafBody::Bootstrapped { cluster_id, admin, key, node } => json!({
            "cluster_id": cluster_id, "agent_id": admin.to_string(), "key_id": key.to_string(),
            "node_id": node.map(|node| node.0),
        }),
        LeafBody::Submitted { phase, destination, policy, policy_version, .. } => json!({
            "phase": phase.name(), "destination": destination, "policy": policy,
            "policy_version": policy_version,
        }),
        LeafBody::DuplicateRefused { gate, .. } => json!({ "gate": gate }),
        LeafBody::Approved { .. } | LeafBody::Ended { .. } => of_a_decision(body),
        LeafBody::QuotaSet(row) => quota(&row.subject, row.quota),
        LeafBody::People(people) => of_people(people),
        LeafBody::Evidence(evidence) => of_evidence(evidence),
        LeafBody::Joined(credential) => json!({ "key_id": credential.to_string() }),
        LeafBody::Revised(revised) => of_a_revision(revised),
        LeafBody::PolicyChanged { policy_version, outcome, approval_digest, .. } => json!({
            "policy_version": policy_version, "outcome": outcome.name(),
            "approval_digest": approval_digest.to_string(),
        }),
        LeafBody::NamespaceCreated(..) | LeafBody::Temporary(_) => of_a_namespace(body),
        LeafBody::PoliciesApplied { version, digest }
        | LeafBody::DestinationsApplied { version, digest }
        | LeafBody::ChannelsApplied { version, digest }
        | LeafBody::SinksApplied(version, digest) => {
            json!({ "version": version, "digest": digest.to_string() })
        }
        LeafBody::FeatureLevelRaised(level) => json!({ "level": level }),
        LeafBody::ExecutorTookOver { epoch, node } => {
            json!({ "epoch": epoch.0, "node_id": node.0 })
        }
        LeafBody::WebhookRegistered { webhook, .. } => json!({ "webhookId": webhook.to_string() }),
        LeafBody::DeliveryReported { delivery, channel, notice, attempts, .. } => json!({
            "deliveryId": delivery.to_string(), "channel": channel, "event": notice.name(),
            "attempts": attempts,
        }),
        LeafBody::LinkIssued(expires_at) => json!({ "expires_at": iso(*expires_at) }),
        LeafBody::LinkUsed(credential) => json!({ "key_id": credential.to_string() }),
        LeafBody::NodeAdmitted { node, incarnation } => {
            json!({ "node_id": node.0, "incarnation": types::hex(incarnation) })
        }
        LeafBody::NodeRemoved(node) => json!({ "node_id": node.0 }),
        LeafBody::ClusterChangeRequested { change, node } => {
            json!({ "change": change.name(), "node_id": node.map(|node| node.0) })
        }
        LeafBody::JoinTokenIssued(expires_at) => json!({ "expires_at": iso(*expires_at) }),
        LeafBody::SubmissionContinued(_)
        | LeafBody::Allowed
        | LeafBody::LeftToPeople
        | LeafBody::Expiring => json!({}),
        LeafBody::AgentRegistered { .. }
        | LeafBody::AgentStatusChanged { .. }
        | LeafBody::KeyRotated { .. }
        | LeafBody::RoleChanged { .. } => of_a_principal(body),
        LeafBody::OrderIssued { .. }
        | LeafBody::ExecutionClaimed { .. }
        | LeafBody::Reported { .. }
        | LeafBody::DoubtBegan { .. }
        | LeafBody::Resolved { .. }
        | LeafBody::GivenBack { .. }
        | LeafBody::ReportedLate(_) => of_an_execution(body),
        LeafBody::Frozen(_)
        | LeafBody::FreezeSettled { .. }
        | LeafBody::UnfreezeVoted { .. }
        | LeafBody::Unfrozen { .. } => of_a_freeze(body),
        LeafBody::RowsWanted => json!({}),
        LeafBody::ApprovalVoided(voter) => json!({ "voter": voter.to_string() }),
        LeafBody::Tree(LeafTree::KeyEndorsed { node, public }) => {
            json!({ "node_id": node.0, "public_key": types::hex(public) })
        }
        LeafBody::Tree(LeafTree::HeadRefused { node, size }) => {
            json!({ "node_id": node.0, "size": size })
        }
        LeafBody::Restored(restored) => of_a_beginning(restored),
        LeafBody::DestinationPausedOrResumed(breaker) => json!({
            "destination": breaker.destination, "next_try_at": breaker.probe_at.map(iso),
            "times": breaker.times,
        }),
        LeafBody::RollbackBegan(rollback) => json!({ "rollback": rollback.to_string() }),
        LeafBody::RowsRead(_) | LeafBody::Drifted(..) => of_a_preview(body),
        LeafBody::Retention(kept) => of_retention(kept),
    }
}

fn of_a_decision(body: &LeafBody) -> Value {
    let known = match body {
        LeafBody::Approved { digest, votes, required, .. } => {
            json!({ "approval_digest": digest.to_string(), "votes": votes, "required": required })
        }
        LeafBody::Ended { phase, .. } => json!({ "phase": phase.name() }),
        _ => json!({}),
    };
    votes::with_origin_of(body, known)
}

/// A quota with its subject.
fn quota(subject: &types::QuotaSubject, quota: types::Quota) -> Value {
    let mut fields = json!({ "scope": subject.kind() });
    match subject {
        types::QuotaSubject::Namespace => {}
        types::QuotaSubject::Owner(owner) => fields["owner"] = owner.as_str().into(),
        types::QuotaSubject::Agent(id) => fields["agent"] = id.to_string().into(),
    }
    for (name, limit) in types::Quota::NAMES.into_iter().zip(quota.limits()) {
        fields[name] = limit.into();
    }
    fields
}

/// The fields of a leaf about retention: the same in the log of a namespace and in an intent's
/// trail.
#[must_use]
pub fn of_retention(kept: &LeafRetention) -> Value {
    match kept {
        LeafRetention::Redacted { .. } => json!({}),
        LeafRetention::HoldPlaced { hold, scope, .. } => {
            let mut metadata = legal_scope(scope);
            metadata["legal_hold_id"] = hold.to_string().into();
            metadata
        }
        LeafRetention::HoldLifted { hold, .. } => json!({ "legal_hold_id": hold.to_string() }),
    }
}

/// The fields of a leaf about a revision: the same in the log of a namespace and in an intent's
/// trail.
#[must_use]
pub fn of_a_revision(revised: &LeafRevision) -> Value {
    json!({
        "revision": revised.revision, "replaces": revised.revision.saturating_sub(1),
        "policy_version": revised.policy_version,
        "approval_digest": revised.approval_digest.to_string(),
    })
}

/// What a legal hold covers.
fn legal_scope(scope: &LegalScope) -> Value {
    json!({
        "intent": scope.intent.map(|id| id.to_string()),
        "agent": scope.agent.map(|id| id.to_string()),
        "resource": scope.resource,
        "since": scope.since.map(iso),
        "until": scope.until.map(iso),
    })
}

fn of_a_beginning(restored: &LeafRestore) -> Value {
    match restored {
        LeafRestore::Lineage(lineage) => json!({
            "old_cluster_id": lineage.cluster_id, "size": lineage.size,
            "root": lineage.root.to_string(), "last_index": lineage.last_index.0,
            "from": lineage.from.name(), "cluster_id": lineage.next_cluster_id,
            "node_id": lineage.node.0,
        }),
        LeafRestore::OutcomeUnknown(_) => json!({}),
    }
}

fn of_a_namespace(body: &LeafBody) -> Value {
    match body {
        LeafBody::NamespaceCreated(name, admin) => {
            json!({ "name": name, "agent_id": admin.to_string() })
        }
        LeafBody::Temporary(leaf) => json!({
            "namespace_id": leaf.id.0, "name": leaf.name, "expires_at": leaf.expires_at.map(iso),
        }),
        _ => json!({}),
    }
}

fn of_a_principal(body: &LeafBody) -> Value {
    match body {
        LeafBody::AgentRegistered { agent, role, key } => json!({
            "agent_id": agent.to_string(), "role": role.name(), "key_id": key.to_string(),
        }),
        LeafBody::AgentStatusChanged { agent, status } => {
            json!({ "agent_id": agent.to_string(), "status": status.name() })
        }
        LeafBody::KeyRotated { agent, key, ends_at } => json!({
            "agent_id": agent.to_string(), "key_id": key.to_string(), "older_end": iso(*ends_at),
        }),
        LeafBody::RoleChanged { agent, role } => {
            json!({ "agent_id": agent.to_string(), "role": role.name() })
        }
        _ => json!({}),
    }
}

fn of_a_freeze(body: &LeafBody) -> Value {
    match body {
        LeafBody::Frozen(begun) => json!({
            "freeze_id": begun.freeze.to_string(), "scope": begun.scope.name(),
            "match": begun.scope.matches(), "until": begun.until.map(iso),
            "persons_to_unfreeze": begun.persons, "settled": begun.settled,
        }),
        LeafBody::FreezeSettled { freeze, running } => {
            let running = running.iter().map(|call| {
                json!({
                    "execution_id": call.execution.to_string(),
                    "intent_id": call.intent.to_string(),
                })
            });
            let running: Vec<Value> = running.collect();
            json!({ "freeze_id": freeze.to_string(), "running": running })
        }
        LeafBody::UnfreezeVoted { freeze, votes, needed, .. }
        | LeafBody::Unfrozen { freeze, votes, needed, .. } => json!({
            "freeze_id": freeze.to_string(), "votes": votes, "required": needed,
        }),
        _ => json!({}),
    }
}

/// The fields of a leaf about a preview: the same in the log of a namespace and in an intent's
/// trail.
#[must_use]
pub fn of_a_preview(body: &LeafBody) -> Value {
    match body {
        LeafBody::RowsRead(read) => json!({
            "reading": read.number,
            "counts": read.counts.map(|counts| diff_counts(&counts)),
            "outcome": read.outcome.map(types::Outcome::name),
            "approval_digest": read.approval_digest.map(|digest| digest.to_string()),
        }),
        LeafBody::Drifted(execution, _) => json!({ "executionId": execution.to_string() }),
        _ => json!({}),
    }
}

fn of_an_execution(body: &LeafBody) -> Value {
    let effect = |effect: &Option<types::Effect>| effect.map(types::Effect::name);
    match body {
        LeafBody::OrderIssued { execution, attempt, fence, mode, expires_at } => json!({
            "executionId": execution.to_string(), "attempt": attempt, "fence": fence.0,
            "mode": mode, "expires_at": iso(*expires_at),
        }),
        LeafBody::ExecutionClaimed { execution, epoch, expires_at } => json!({
            "executionId": execution.to_string(), "epoch": epoch.0, "expires_at": iso(*expires_at),
        }),
        LeafBody::Reported { execution, phase, effect: did, rules_out, .. } => {
            let mut shown = json!({
                "executionId": execution.to_string(), "outcome": phase.name(),
                "effect": effect(did),
            });
            if *rules_out == Some(true) {
                shown["earlier_attempts"] = json!("ruled_out");
            }
            shown
        }
        LeafBody::DoubtBegan { execution, .. } | LeafBody::GivenBack { execution, .. } => {
            json!({ "executionId": execution.to_string() })
        }
        LeafBody::Resolved { phase, effect: did, .. } => {
            json!({ "outcome": phase.name(), "effect": effect(did) })
        }
        LeafBody::ReportedLate(late) => json!({
            "executionId": late.execution.to_string(), "fence": late.fence.0,
            "said": late.ended.name(),
        }),
        _ => json!({}),
    }
}

/// The counts of a preview.
fn diff_counts(counts: &DiffCounts) -> Value {
    json!({
        "records": counts.records,
        "unknown_records": counts.unknown,
        "changed_records": counts.changed_records,
        "changed_fields": counts.changed_fields,
        "cleared_fields": counts.cleared_fields,
    })
}

/// The fields of a leaf about look-ups and context: the same in the log and in an intent's trail.
#[must_use]
pub fn of_evidence(leaf: &ledger::LeafEvidence) -> Value {
    json!({
        "lookups": leaf.reads,
        "lookups_commitment": leaf.lookups.map(|digest| digest.to_string()),
        "context_commitment": leaf.context.map(|digest| digest.to_string()),
    })
}
