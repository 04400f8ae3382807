//! Converts refusals of the ledger to error responses.
//!
//! One table for all routes; routes whose clients expect exact sentences override it.

use axum::http::StatusCode;
use ledger::{PeopleRefusal, Refusal, Reply, RetentionRefusal};
use policy::ProfileFault;

use crate::request::fields::path;
use crate::response::problem::{Problem, uncovered};
use crate::response::times::iso;

/// The default problem for a refusal.
pub(crate) fn refused(refusal: &Refusal) -> Problem {
    let message = refusal.to_string();
    let conflict = |code: &'static str| Problem::new(StatusCode::CONFLICT, code, message.clone());
    match refusal {
        Refusal::InvalidKey => Problem::unknown_key(),
        Refusal::Inactive { status } => Problem::inactive(status.name()),
        Refusal::Role { .. } => Problem::forbidden(message),
        Refusal::UnknownIntent { .. } => Problem::not_found("Proposal not found", message),
        Refusal::UnknownAgent { .. } => Problem::not_found("Agent not found", message),
        Refusal::NotHeld { phase, .. } => {
            conflict("already_answered").with(|body| &mut body.phase, phase.name())
        }
        Refusal::Expired { .. } => {
            Problem::new(StatusCode::GONE, "approval_expired", message).says("Proposal has expired")
        }
        Refusal::DigestMismatch { current, .. } => conflict("approval_digest_mismatch")
            .with(|body| &mut body.approval_digest, current.to_string()),
        Refusal::DigestRequired { current, .. } => {
            conflict("digest_required").with(|body| &mut body.approval_digest, current.to_string())
        }
        Refusal::SelfApproval { .. } => {
            Problem::new(StatusCode::FORBIDDEN, "self_approval", message)
        }
        Refusal::PolicyBlocks { .. } | Refusal::RuleBlocks(..) => conflict("policy_blocks"),
        Refusal::RequestKeyReused => {
            Problem::new(StatusCode::UNPROCESSABLE_ENTITY, "idempotency_key_reused", message)
        }
        Refusal::RequestKeysFull => Problem::too_many_keys(message),
        Refusal::Quota(exhausted) => Problem::quota_exceeded(exhausted),
        Refusal::QuotasFull => conflict("quotas_full"),
        Refusal::AlreadyInitialised => conflict("already_initialised"),
        Refusal::VersionMismatch { current } => {
            Problem::new(StatusCode::PRECONDITION_FAILED, "policy_version_mismatch", message)
                .with(|body| &mut body.current, *current)
        }
        Refusal::NamespaceExists => conflict("namespace_exists"),
        Refusal::NamespacesFull => conflict("namespaces_full"),
        Refusal::UnknownNamespace => Problem::not_found("Namespace not found", message),
        Refusal::NotTemporary => conflict("not_temporary"),
        Refusal::InTemporaryNamespace => conflict("temporary_namespace"),
        Refusal::Revoked { .. } => conflict("revoked").with(|body| &mut body.status, "revoked"),
        Refusal::LastAdmin => conflict("last_admin"),
        Refusal::SubmitterInactive { status, .. } => {
            conflict("submitter_inactive").with(|body| &mut body.agent_status, status.name())
        }
        Refusal::KeysFull { .. } => conflict("too_many_keys"),
        Refusal::Frozen { freeze, until, .. } => conflict("frozen")
            .with(|body| &mut body.freeze_id, freeze.to_string())
            .with(|body| &mut body.until, until.map(iso)),
        Refusal::UnknownFreeze { .. } => Problem::not_found("Freeze not found", message),
        // The route names the field.
        Refusal::FreezeOver => Problem::field("$.until", message),
        // Not reached: each route checks its fields itself.
        Refusal::NameTooLong => Problem::field("$", message),
        Refusal::FreezesFull => conflict("freezes_full"),
        Refusal::PreviewPending { .. } => conflict("preview_pending"),
        Refusal::NothingWritten { phase, .. } => conflict("nothing_written")
            .with(|body| &mut body.status, phase.status())
            .with(|body| &mut body.phase, phase.name()),
        Refusal::RolledBack { by, .. } => {
            conflict("rolled_back").with(|body| &mut body.by, by.to_string())
        }
        Refusal::NotRevised { .. } => conflict("not_revised"),
        Refusal::NoRows { .. } => conflict("no_rows"),
        Refusal::Retention(refusal) => kept(refusal, &message),
        Refusal::People(refusal) => of_people(refusal, &message),
        Refusal::SelectionChanged(_) => conflict("selection_changed"),
        Refusal::NotYours { .. } => Problem::forbidden(message),
        Refusal::NotAllowed { phase, .. } => conflict("not_allowed")
            .with(|body| &mut body.status, phase.status())
            .with(|body| &mut body.phase, phase.name()),
        Refusal::WindowHeld { first, .. } => {
            conflict("window_held").with(|body| &mut body.held_by, first.to_string())
        }
        Refusal::NotInDoubt { phase, .. } => conflict("not_in_doubt")
            .with(|body| &mut body.status, phase.status())
            .with(|body| &mut body.phase, phase.name()),
        Refusal::UnknownExecution { .. } => Problem::not_found("Execution not found", message),
        Refusal::AlreadyReported { .. } => conflict("already_reported"),
        Refusal::OrderOver { phase, .. } => conflict("order_over")
            .with(|body| &mut body.status, phase.status())
            .with(|body| &mut body.phase, phase.name()),
        Refusal::SettingsFull => conflict("settings_full"),
        // Refusals of commands that only nodes send, never clients.
        Refusal::EpochOver | Refusal::UnknownSigner { .. } | Refusal::ForeignTree { .. } => {
            Problem::internal().because(&message)
        }
        Refusal::NoExecutor { .. } => {
            Problem::new(StatusCode::SERVICE_UNAVAILABLE, "no_executor", message).retry_after(1)
        }
        Refusal::RunByGate { .. } => conflict("run_by_gate"),
        // Refusal of a command that only the leader sends, for a joining node.
        Refusal::NodeIdUsed { .. } => conflict("cluster_change_refused"),
        Refusal::NothingCovers => uncovered(message),
        Refusal::Replay { reason } => {
            conflict("replay_rejected").with(|body| &mut body.reason, reason.name())
        }
        Refusal::NoDelegation { .. } => {
            Problem::new(StatusCode::FORBIDDEN, "delegation_not_found", message)
        }
        Refusal::UnknownLink => Problem::new(StatusCode::NOT_FOUND, "invalid_link", message),
        Refusal::LinkUsed => Problem::new(StatusCode::GONE, "link_already_used", message),
        Refusal::LinkExpired => Problem::new(StatusCode::GONE, "link_expired", message),
        Refusal::Profile(fault) => unfit_profile(fault, message),
        Refusal::FeatureLevel { .. } => {
            Problem::new(StatusCode::BAD_REQUEST, "invalid_feature_level", message)
        }
    }
}

/// 400 for the typed profile, with the codes of existing clients.
pub(crate) fn unfit_profile(fault: &ProfileFault, message: String) -> Problem {
    let problem = |code| Problem::new(StatusCode::BAD_REQUEST, code, message);
    match fault {
        ProfileFault::Required { required } => {
            problem("profile_required").with(|body| &mut body.required_profile, required.as_str())
        }
        ProfileFault::Mismatch { required, sent } => problem("profile_mismatch")
            .with(|body| &mut body.required_profile, required.as_str())
            .with(|body| &mut body.profile, sent.as_str()),
        ProfileFault::Invalid { profile, messages } => problem("invalid_profile_payload")
            .with(|body| &mut body.messages, messages.clone())
            .with(|body| &mut body.profile, profile.as_str()),
    }
}

/// 500 for a reply that does not match the command, which is a bug.
pub(crate) fn unexpected(reply: &Reply) -> Problem {
    // Only the variant: a reply may contain an agent's data.
    let variant = std::mem::discriminant(reply);
    Problem::internal().because(&format!("unexpected reply to the command: {variant:?}"))
}

/// 409 if the state does not allow a redaction or legal hold; 404 for an unknown legal hold, 400
/// for one that covers nothing.
fn kept(refusal: &RetentionRefusal, message: &str) -> Problem {
    let conflict = |code| Problem::new(StatusCode::CONFLICT, code, message);
    match refusal {
        RetentionRefusal::NotOver { id, phase } => conflict("not_over")
            .with(|body| &mut body.intent_id, id.to_string())
            .with(|body| &mut body.status, phase.status())
            .with(|body| &mut body.phase, phase.name()),
        RetentionRefusal::Redacted { at, .. } => {
            conflict("redacted").with(|body| &mut body.at, iso(*at))
        }
        RetentionRefusal::Held { id, hold } => conflict("legal_hold")
            .with(|body| &mut body.intent_id, id.to_string())
            .with(|body| &mut body.legal_hold_id, hold.to_string()),
        RetentionRefusal::HoldsFull => conflict("legal_holds_full"),
        RetentionRefusal::UnknownHold { .. } => Problem::not_found("Legal hold not found", message),
        RetentionRefusal::CoversNothing { .. } => Problem::field(path("intent"), message),
    }
}

fn of_people(refusal: &PeopleRefusal, message: &str) -> Problem {
    let conflict = |code| Problem::new(StatusCode::CONFLICT, code, message);
    match refusal {
        PeopleRefusal::NotNeeded(_) => {
            Problem::new(StatusCode::FORBIDDEN, "approval_not_needed", message)
        }
        PeopleRefusal::Excluded(..) | PeopleRefusal::Involved(_) => {
            Problem::new(StatusCode::FORBIDDEN, "self_approval", message)
        }
        PeopleRefusal::DigestRequired(_) => conflict("digest_required"),
        PeopleRefusal::Unknown(_) => Problem::not_found("Not found", message),
        PeopleRefusal::GroupsFull | PeopleRefusal::GrantsFull => conflict("limit_reached"),
        PeopleRefusal::Invalid(member, _) => Problem::field(path(member), message),
        PeopleRefusal::NotCoverable(..) => conflict("not_coverable"),
        PeopleRefusal::Ended => conflict("standing_approval_ended"),
        PeopleRefusal::Superseded => {
            Problem::new(StatusCode::UNAUTHORIZED, "unauthorized", message)
        }
        PeopleRefusal::NotAProgram | PeopleRefusal::SuspendedByAdmin(_) => {
            Problem::forbidden(message)
        }
        PeopleRefusal::HasNoKey(_) | PeopleRefusal::NoSession => Problem::forbidden(message),
    }
}
