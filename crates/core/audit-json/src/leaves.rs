//! Converts the body of a leaf to the metadata of its entry.

use ledger::forms::audit::{LeafBody, LeafRestore, LeafRetention, LeafTree};
use ledger::forms::previews::DiffCounts;
use ledger::forms::undo::LeafUndo;
use types::{Effect, Outcome, Quota, QuotaSubject};

use crate::members::{Metadata, PreviewCounts, RunningCall, ShadowRule};
use crate::times::iso;
use crate::votes::Origin;

impl<'a> From<&'a LeafBody> for Metadata<'a> {
    #[expect(clippy::too_many_lines, reason = "one exhaustive match, so that no kind is forgotten")]
    fn from(body: &'a LeafBody) -> Self {
        match body {
            LeafBody::SubmissionContinued(_)
            | LeafBody::Allowed
            | LeafBody::LeftToPeople
            | LeafBody::Expiring
            | LeafBody::RowsWanted => Self::Empty {},

            LeafBody::Submitted { phase, destination, policy, policy_version, .. } => {
                Self::Submitted {
                    phase: phase.name(),
                    destination,
                    policy: policy.as_deref(),
                    policy_version: *policy_version,
                }
            }
            LeafBody::DuplicateRefused { gate, .. } => {
                Self::DuplicateRefused { gate: gate.as_deref() }
            }
            LeafBody::Shadow(shadow) => Self::Shadow {
                outcome: shadow.outcome.name(),
                rules: shadow.reasons.iter().map(ShadowRule::from).collect(),
            },
            LeafBody::Evidence(evidence) => Self::Evidence {
                lookups: evidence.reads,
                lookups_commitment: evidence.lookups.map(|digest| digest.to_string()),
                context_commitment: evidence.context.map(|digest| digest.to_string()),
            },
            LeafBody::Approved { digest, votes, required, credential, origin, .. } => {
                Self::Approved {
                    approval_digest: digest.to_string(),
                    votes: *votes,
                    required: *required,
                    origin: origin.map(|origin| Origin::new(*credential, origin)),
                }
            }
            LeafBody::ApprovalVoided(voter) => Self::ApprovalVoided { voter: voter.to_string() },
            LeafBody::Ended { phase, rejection, .. } => Self::Ended {
                phase: phase.name(),
                changes_requested: rejection.map(|vote| vote.requests_changes),
                origin: rejection.map(|vote| Origin::new(vote.credential, vote.origin)),
            },
            LeafBody::Revised(revised) => Self::Revised {
                revision: revised.revision,
                replaces: revised.revision.saturating_sub(1),
                policy_version: revised.policy_version,
                approval_digest: revised.approval_digest.to_string(),
            },
            LeafBody::PolicyChanged { policy_version, outcome, approval_digest, .. } => {
                Self::PolicyChanged {
                    policy_version: *policy_version,
                    outcome: outcome.name(),
                    approval_digest: approval_digest.to_string(),
                }
            }
            LeafBody::RowsRead(read) => Self::RowsRead {
                reading: read.number,
                counts: read.counts.map(preview_counts),
                outcome: read.outcome.map(Outcome::name),
                approval_digest: read.approval_digest.map(|digest| digest.to_string()),
            },
            LeafBody::Undo(undo) => match *undo {
                LeafUndo::Started { writes, steps, withdrawn } => {
                    Self::UndoStarted { writes, steps, withdrawn }
                }
                LeafUndo::StepOf(undo) => Self::UndoStep { undo: undo.to_string() },
                LeafUndo::Finished(phase) => Self::UndoFinished { outcome: phase.name() },
            },
            LeafBody::RollbackBegan(rollback) => {
                Self::RollbackBegan { rollback: rollback.to_string() }
            }

            LeafBody::DoubtBegan { execution, .. }
            | LeafBody::GivenBack { execution, .. }
            | LeafBody::Drifted(execution, _) => {
                Self::Execution { execution_id: execution.to_string() }
            }
            LeafBody::OrderIssued { execution, attempt, fence, mode, expires_at } => {
                Self::OrderIssued {
                    execution_id: execution.to_string(),
                    attempt: *attempt,
                    fence: fence.0,
                    mode,
                    expires_at: iso(*expires_at),
                }
            }
            LeafBody::ExecutionClaimed { execution, epoch, expires_at } => Self::ExecutionClaimed {
                execution_id: execution.to_string(),
                epoch: epoch.0,
                expires_at: iso(*expires_at),
            },
            LeafBody::Reported { execution, phase, effect, rules_out, .. } => Self::Reported {
                execution_id: execution.to_string(),
                outcome: phase.name(),
                effect: effect.map(Effect::name),
                earlier_attempts: (*rules_out == Some(true)).then_some("ruled_out"),
            },
            LeafBody::ReportedLate(late) => Self::ReportedLate {
                execution_id: late.execution.to_string(),
                fence: late.fence.0,
                said: late.ended.name(),
            },
            LeafBody::Resolved { phase, effect, .. } => {
                Self::Resolved { outcome: phase.name(), effect: effect.map(Effect::name) }
            }
            LeafBody::ExecutorTookOver(epoch, node) => {
                Self::ExecutorTookOver { epoch: epoch.0, node_id: node.0 }
            }
            LeafBody::DestinationPausedOrResumed(breaker) => Self::CircuitBreaker {
                destination: &breaker.destination,
                next_try_at: breaker.probe_at.map(iso),
                times: breaker.times,
            },
            LeafBody::WebhookRegistered { webhook, .. } => {
                Self::WebhookRegistered { webhook_id: webhook.to_string() }
            }
            LeafBody::DeliveryReported { delivery, channel, notice, attempts, .. } => {
                Self::DeliveryReported {
                    delivery_id: delivery.to_string(),
                    channel: channel.as_deref(),
                    event: notice.name(),
                    attempts: *attempts,
                }
            }

            LeafBody::AgentRegistered { agent, role, key, verifies_users } => {
                Self::AgentRegistered {
                    verifies_users: *verifies_users,
                    agent_id: agent.to_string(),
                    role: role.name(),
                    key_id: key.to_string(),
                }
            }
            LeafBody::AgentStatusChanged { agent, status } => {
                Self::AgentStatusChanged { agent_id: agent.to_string(), status: status.name() }
            }
            LeafBody::RoleChanged { agent, role } => {
                Self::RoleChanged { agent_id: agent.to_string(), role: role.name() }
            }
            LeafBody::KeyRotated { agent, key, ends_at } => Self::KeyRotated {
                agent_id: agent.to_string(),
                key_id: key.to_string(),
                older_end: iso(*ends_at),
            },
            LeafBody::Joined(key) | LeafBody::LinkUsed(key) => {
                Self::KeyUsed { key_id: key.to_string() }
            }
            LeafBody::LinkIssued(expires_at) | LeafBody::JoinTokenIssued(expires_at) => {
                Self::TokenIssued { expires_at: iso(*expires_at) }
            }
            LeafBody::People(leaf) => Self::People(leaf.as_ref().into()),

            LeafBody::NamespaceCreated(name, admin) => {
                Self::NamespaceCreated { name, agent_id: admin.to_string() }
            }
            LeafBody::Temporary(leaf) => Self::TemporaryNamespace {
                namespace_id: leaf.id.0,
                name: &leaf.name,
                expires_at: leaf.expires_at.map(iso),
            },
            LeafBody::PoliciesApplied { version, digest }
            | LeafBody::DestinationsApplied { version, digest }
            | LeafBody::ChannelsApplied { version, digest }
            | LeafBody::SinksApplied(version, digest) => {
                Self::DocumentsApplied { version: *version, digest: digest.to_string() }
            }
            LeafBody::QuotaSet(row) => quota_set(&row.subject, row.quota),
            LeafBody::Frozen(frozen) => Self::Frozen {
                freeze_id: frozen.freeze.to_string(),
                scope: frozen.scope.name(),
                matches: frozen.scope.matches(),
                until: frozen.until.map(iso),
                persons_to_unfreeze: frozen.persons,
                settled: frozen.settled,
            },
            LeafBody::FreezeSettled { freeze, running } => {
                let running = running.iter().map(|call| RunningCall {
                    execution_id: call.execution.to_string(),
                    intent_id: call.intent.to_string(),
                });
                Self::FreezeSettled { freeze_id: freeze.to_string(), running: running.collect() }
            }
            LeafBody::UnfreezeVoted { freeze, votes, needed, .. }
            | LeafBody::Unfrozen { freeze, votes, needed, .. } => Self::UnfreezeVotes {
                freeze_id: freeze.to_string(),
                votes: *votes,
                required: *needed,
            },
            LeafBody::Retention(leaf) => retention(leaf),

            LeafBody::Bootstrapped { cluster_id, admin, key, node } => Self::Bootstrapped {
                cluster_id,
                agent_id: admin.to_string(),
                key_id: key.to_string(),
                node_id: node.map(|node| node.0),
            },
            LeafBody::FeatureLevelRaised(level) => Self::FeatureLevelRaised { level: *level },
            LeafBody::NodeAdmitted { node, incarnation } => {
                Self::NodeAdmitted { node_id: node.0, incarnation: types::hex(incarnation) }
            }
            LeafBody::NodeRemoved(node) => Self::NodeRemoved { node_id: node.0 },
            LeafBody::ClusterChangeRequested { change, node } => Self::ClusterChangeRequested {
                change: change.name(),
                node_id: node.map(|node| node.0),
            },
            LeafBody::Tree(LeafTree::KeyEndorsed { node, public }) => {
                Self::KeyEndorsed { node_id: node.0, public_key: types::hex(public) }
            }
            LeafBody::Tree(LeafTree::HeadRefused { node, size }) => {
                Self::HeadRefused { node_id: node.0, size: *size }
            }
            LeafBody::Restored(leaf) => restored(leaf),
        }
    }
}

fn preview_counts(counts: DiffCounts) -> PreviewCounts {
    PreviewCounts {
        records: counts.records,
        unknown_records: counts.unknown,
        changed_records: counts.changed_records,
        changed_fields: counts.changed_fields,
        cleared_fields: counts.cleared_fields,
        incomplete: counts.is_incomplete,
    }
}

fn quota_set(subject: &QuotaSubject, quota: Quota) -> Metadata<'_> {
    let (owner, agent) = match subject {
        QuotaSubject::Namespace => (None, None),
        QuotaSubject::Owner(owner) => (Some(owner.as_str()), None),
        QuotaSubject::Agent(id) => (None, Some(id.to_string())),
    };
    let Quota { requests_per_second, bytes_per_second, intents_per_day, stored_bytes_per_day } =
        quota;
    Metadata::QuotaSet {
        scope: subject.kind(),
        owner,
        agent,
        requests_per_second,
        bytes_per_second,
        intents_per_day,
        stored_bytes_per_day,
    }
}

fn retention(leaf: &LeafRetention) -> Metadata<'_> {
    match leaf {
        LeafRetention::Redacted { .. } => Metadata::Empty {},
        LeafRetention::HoldPlaced { hold, scope, .. } => Metadata::LegalHoldPlaced {
            intent: scope.intent.map(|id| id.to_string()),
            agent: scope.agent.map(|id| id.to_string()),
            resource: scope.resource.as_deref(),
            since: scope.since.map(iso),
            until: scope.until.map(iso),
            legal_hold_id: hold.to_string(),
        },
        LeafRetention::HoldLifted { hold, .. } => {
            Metadata::LegalHoldLifted { legal_hold_id: hold.to_string() }
        }
    }
}

fn restored(leaf: &LeafRestore) -> Metadata<'_> {
    match leaf {
        LeafRestore::Lineage(lineage) => Metadata::Restored {
            old_cluster_id: &lineage.cluster_id,
            size: lineage.size,
            root: lineage.root.to_string(),
            last_index: lineage.last_index.0,
            from: lineage.from.name(),
            cluster_id: &lineage.next_cluster_id,
            node_id: lineage.node.0,
        },
        LeafRestore::OutcomeUnknown(_) => Metadata::Empty {},
    }
}
