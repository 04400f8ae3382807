//! The names of audit leaf kinds.
//!
//! Invariant: a name never changes, since clients search for it.

use types::{AgentStatus, Outcome, Phase, RuleSource};

use crate::forms::audit::body::LeafBody;
use crate::forms::audit::leaf::{LeafReason, LeafRetention, LeafTree};
use crate::forms::outward::DeliveryStatus;
use crate::forms::people::events::LeafPeople;
use crate::forms::previews::readings::PREVIEW_PENDING;
use crate::forms::undo::LeafUndo;

impl LeafBody {
    /// Every name that [`LeafBody::kind`] gives.
    #[rustfmt::skip]
    pub const KINDS: [&str; 99] = [
        "agent_registered", "agent_resumed", "agent_revoked", "agent_suspended",
        "approval_link_issued", "approval_link_used", "approval_voided", "approval_vote_recorded",
        "approved", "audit_key_endorsed", "cancelled", "channels_applied", "checkpoint_refused",
        "cluster_change_requested", "cluster_initialised", "destination_paused",
        "destination_resumed", "destinations_applied", "duplicate_refused", "execution_claimed",
        "execution_drifted", "execution_failed", "execution_given_back", "execution_in_doubt",
        "execution_reported_late", "execution_requested", "execution_resolved",
        "execution_succeeded", "executor_took_over", "expired", "expiring", "feature_level_raised",
        "freeze_settled", "frozen", "intent_joined", "intent_redacted", "intent_revised",
        "intent_submitted", "join_token_issued", "lookups_retried",
        "key_rotated", "left_to_people", "legal_hold_lifted", "legal_hold_placed", "lineage",
        "namespace_created", "namespace_removed", "node_admitted", "node_removed",
        "policies_applied", "policy_changed", "preview_failed", "preview_read",
        "preview_requested", "quota_set", "rejected", "role_changed", "rollback_requested",
        "sinks_applied", "submission_continued", "temporary_namespace_created",
        "unfreeze_vote_recorded", "unfrozen", "webhook_attempt_failed",
        "webhook_delivered", "webhook_failed", "webhook_registered",
        "sign_in_refused", "sign_in_refusals_redacted", "signed_out_by_provider", "action_refused",
        "approval_escalated", "delegation_created", "delegation_revoked", "delegation_used",
        "group_removed", "group_set", "signed_in", "signed_out", "slack_button_used",
        "standing_approval_applied", "standing_approval_approved", "standing_approval_created",
        "standing_approval_revoked", "evidence_recorded", "standing_approval_bounded",
        "shadow_objected", "intent_blocked", "intent_opened", "receipt_disclosed", "audit_exported",
        "undo_started", "undo_step_submitted", "undo_finished", "approvers_named",
        "confirmation_recorded", "approval_impossible", "approval_requested_again",
        "approvers_replaced",
    ];

    /// The kind of [`LeafBody::Revised`].
    pub const REVISED: &str = "intent_revised";
    /// The kind of [`crate::forms::access::LeafAccess::ActionRefused`].
    pub const ACTION_REFUSED: &str = "action_refused";
    /// The kind of the leaf for each use of a standing approval.
    pub const STANDING_APPLIED: &str = LeafPeople::STANDING_APPLIED;

    /// The name of the event kind.
    #[must_use]
    pub fn kind(&self) -> &'static str {
        match self {
            Self::Bootstrapped { .. } => "cluster_initialised",
            Self::Submitted { .. } => "intent_submitted",
            Self::SubmissionContinued(_) => "submission_continued",
            Self::DuplicateRefused { .. } => "duplicate_refused",
            Self::Joined(_) => "intent_joined",
            Self::Revised(_) => Self::REVISED,
            Self::Approved { origin: Some(origin), .. } if origin.is_confirmation => {
                "confirmation_recorded"
            }
            Self::Approved { .. } => "approval_vote_recorded",
            Self::ApprovalVoided(_) => "approval_voided",
            Self::Allowed => "approved",
            Self::Ended { phase: Phase::Blocked, .. } => "intent_blocked",
            Self::Ended { phase, .. } => phase.name(),
            Self::PolicyChanged { is_retry: Some(true), .. } => "lookups_retried",
            Self::PolicyChanged { .. } => "policy_changed",
            Self::AgentRegistered { .. } => "agent_registered",
            Self::AgentStatusChanged { status: AgentStatus::Active, .. } => "agent_resumed",
            Self::AgentStatusChanged { status: AgentStatus::Suspended, .. } => "agent_suspended",
            Self::AgentStatusChanged { status: AgentStatus::Revoked, .. } => "agent_revoked",
            Self::KeyRotated { .. } => "key_rotated",
            Self::RoleChanged { .. } => "role_changed",
            Self::NamespaceCreated { .. } => "namespace_created",
            Self::Temporary(leaf) if leaf.expires_at.is_some() => "temporary_namespace_created",
            Self::Temporary(_) => "namespace_removed",
            Self::PoliciesApplied { .. } => "policies_applied",
            Self::FeatureLevelRaised(..) => "feature_level_raised",
            Self::OrderIssued { .. } => "execution_requested",
            Self::ExecutionClaimed { .. } => "execution_claimed",
            Self::Reported { phase: Phase::Succeeded, .. } => "execution_succeeded",
            Self::Reported { .. } => "execution_failed",
            Self::DoubtBegan { .. } => "execution_in_doubt",
            Self::Resolved { .. } => "execution_resolved",
            Self::DestinationsApplied { .. } => "destinations_applied",
            Self::ChannelsApplied { .. } => "channels_applied",
            Self::QuotaSet(_) => "quota_set",
            Self::People(people) => people.kind(),
            Self::Evidence(_) => "evidence_recorded",
            Self::Shadow(_) => "shadow_objected",
            Self::SinksApplied(..) => "sinks_applied",
            Self::ExecutorTookOver(..) => "executor_took_over",
            Self::GivenBack { .. } => "execution_given_back",
            Self::ReportedLate(_) => "execution_reported_late",
            Self::LeftToPeople => "left_to_people",
            Self::Expiring => "expiring",
            Self::WebhookRegistered { .. } => "webhook_registered",
            Self::DeliveryReported { status: DeliveryStatus::Delivered, .. } => "webhook_delivered",
            Self::DeliveryReported { status: DeliveryStatus::Pending, .. } => {
                "webhook_attempt_failed"
            }
            Self::DeliveryReported { status: DeliveryStatus::Failed, .. } => "webhook_failed",
            Self::LinkIssued(_) => "approval_link_issued",
            Self::LinkUsed(..) => "approval_link_used",
            Self::NodeAdmitted { .. } => "node_admitted",
            Self::NodeRemoved(_) => "node_removed",
            Self::ClusterChangeRequested { .. } => "cluster_change_requested",
            Self::JoinTokenIssued(_) => "join_token_issued",
            Self::Frozen { .. } => "frozen",
            Self::FreezeSettled { .. } => "freeze_settled",
            Self::UnfreezeVoted { .. } => "unfreeze_vote_recorded",
            Self::Unfrozen { .. } => "unfrozen",
            Self::DestinationPausedOrResumed(breaker) if breaker.probe_at.is_some() => {
                "destination_paused"
            }
            Self::DestinationPausedOrResumed(_) => "destination_resumed",
            Self::RollbackBegan(_) => "rollback_requested",
            Self::Undo(LeafUndo::Started { .. }) => "undo_started",
            Self::Undo(LeafUndo::StepOf(_)) => "undo_step_submitted",
            Self::Undo(LeafUndo::Finished(_)) => "undo_finished",
            Self::RowsWanted => "preview_requested",
            Self::RowsRead(read) if read.fault.is_none() => "preview_read",
            Self::RowsRead(_) => "preview_failed",
            Self::Drifted(..) => "execution_drifted",
            Self::Retention(kept) => match **kept {
                LeafRetention::Redacted { .. } => "intent_redacted",
                LeafRetention::HoldPlaced { .. } => "legal_hold_placed",
                LeafRetention::HoldLifted { .. } => "legal_hold_lifted",
            },
            Self::Tree(LeafTree::KeyEndorsed { .. }) => "audit_key_endorsed",
            Self::Tree(LeafTree::HeadRefused { .. }) => "checkpoint_refused",
            Self::Restored(restored) => restored.kind(),
        }
    }

    /// Whether it records a read or a refused request, which changed nothing.
    #[must_use]
    pub fn is_about_access(&self) -> bool {
        matches!(self, Self::People(people) if matches!(**people, LeafPeople::Access(_)))
    }

    /// Whether its intent is put before reviewers. An intent that waits for a preview is in the
    /// phase `held` too, but only the judgement with that preview says whether anybody is asked.
    #[must_use]
    pub fn holds_for_review(&self) -> bool {
        match self {
            Self::Submitted { phase, reasons, .. } => {
                *phase == Phase::Held && !reasons.iter().any(LeafReason::is_preview_pending)
            }
            Self::RowsRead(read) => match read.outcome {
                None | Some(Outcome::Allow) => false,
                // A statement that cannot run ends at once.
                Some(Outcome::Block) => read.counts.is_some(),
                Some(Outcome::Hold | Outcome::Duplicate) => true,
            },
            Self::PolicyChanged { is_retry: Some(true), outcome, .. } => *outcome == Outcome::Hold,
            Self::PolicyChanged { .. } | Self::Revised(_) => true,
            _ => false,
        }
    }

    /// The phase that its intent enters, if it changes that.
    #[must_use]
    pub fn phase(&self) -> Option<Phase> {
        match self {
            Self::Submitted { phase, .. }
            | Self::Ended { phase, .. }
            | Self::Reported { phase, .. }
            | Self::Undo(LeafUndo::Finished(phase))
            | Self::Resolved { phase, .. } => Some(*phase),
            Self::Allowed | Self::GivenBack { .. } => Some(Phase::Allowed),
            Self::PolicyChanged { .. } | Self::Drifted(..) | Self::Revised(_) => Some(Phase::Held),
            Self::OrderIssued { .. } => Some(Phase::Claimed),
            Self::DoubtBegan { .. } => Some(Phase::InDoubt),
            Self::Restored(restored) => restored.phase(),
            _ => None,
        }
    }
}

impl LeafReason {
    /// Whether it only says that the intent waits for its preview.
    #[must_use]
    pub fn is_preview_pending(&self) -> bool {
        self.source == RuleSource::System && self.rule == PREVIEW_PENDING
    }
}
