//! Converts refusals of the ledger to error responses.
//!
//! One table for all routes; routes whose clients expect exact sentences override it.

use api::{FreezeRequest, LegalHoldRequest, field};
use cluster_log::ProposeError;
use gate::{ErrorCode, GateError};
use ledger::forms::people::PeopleRefusal;
use ledger::forms::retention::RetentionRefusal;
use ledger::forms::{Refusal, Reply};
use policy::ProfileFault;

use crate::request::fields::path;
use crate::response::problem::{Problem, uncovered};
use crate::response::times::iso;

/// The problem for any other reply than the one with which the ledger accepts a command.
pub(crate) fn not_accepted(answer: &gate::CommandReply) -> Problem {
    match answer.unwrapped().0 {
        Reply::Refused(refusal) => refused(refusal).committed(answer),
        other => unexpected(other),
    }
}

/// The default problem for a refusal.
pub(crate) fn refused(refusal: &Refusal) -> Problem {
    let message = refusal.to_string();
    let problem = |code| Problem::new(code, message.clone());
    match refusal {
        Refusal::InvalidKey => Problem::unknown_key(),
        Refusal::Inactive { status } => Problem::inactive(status.name()),
        Refusal::ArchiveOutdated => GateError::Log(ProposeError::Unknown).into(),
        Refusal::Role { .. } => Problem::forbidden(message),
        Refusal::UnknownIntent { .. } => Problem::not_found("Proposal not found", message),
        Refusal::UnknownAgent { .. } => Problem::not_found("Agent not found", message),
        Refusal::NotHeld { phase, .. } => {
            problem(ErrorCode::AlreadyAnswered).with(|body| &mut body.phase, phase.name())
        }
        Refusal::Expired { .. } => problem(ErrorCode::ApprovalExpired).says("Proposal has expired"),
        Refusal::DigestMismatch { current, .. } => problem(ErrorCode::ApprovalDigestMismatch)
            .with(|body| &mut body.approval_digest, current.to_string()),
        Refusal::DigestRequired { current, .. } => problem(ErrorCode::DigestRequired)
            .with(|body| &mut body.approval_digest, current.to_string()),
        Refusal::SelfApproval { .. } => problem(ErrorCode::SelfApproval),
        Refusal::PolicyBlocks { .. } | Refusal::RuleBlocks(..) => problem(ErrorCode::PolicyBlocks),
        Refusal::RequestKeyReused => problem(ErrorCode::IdempotencyKeyReused),
        Refusal::RequestKeysFull => Problem::too_many_keys(message),
        Refusal::Quota(exhausted) => Problem::quota_exceeded(exhausted),
        Refusal::QuotasFull => problem(ErrorCode::QuotasFull),
        Refusal::AlreadyInitialised => problem(ErrorCode::AlreadyInitialised),
        Refusal::VersionMismatch { current } => {
            problem(ErrorCode::PolicyVersionMismatch).with(|body| &mut body.current, *current)
        }
        Refusal::NamespaceExists => problem(ErrorCode::NamespaceExists),
        Refusal::NamespacesFull => problem(ErrorCode::NamespacesFull),
        Refusal::UnknownNamespace => Problem::not_found("Namespace not found", message),
        Refusal::NotTemporary => problem(ErrorCode::NotTemporary),
        Refusal::InTemporaryNamespace => problem(ErrorCode::TemporaryNamespace),
        Refusal::Revoked { .. } => {
            problem(ErrorCode::Revoked).with(|body| &mut body.status, "revoked")
        }
        Refusal::LastAdmin => problem(ErrorCode::LastAdmin),
        Refusal::SubmitterInactive { status, .. } => {
            problem(ErrorCode::SubmitterInactive).with(|body| &mut body.agent_status, status.name())
        }
        Refusal::KeysFull { .. } => problem(ErrorCode::TooManyKeys),
        Refusal::Frozen { freeze, until, .. } => problem(ErrorCode::Frozen)
            .with(|body| &mut body.freeze_id, freeze.to_string())
            .with(|body| &mut body.until, until.map(iso)),
        Refusal::UnknownFreeze { .. } => Problem::not_found("Freeze not found", message),
        // The route names the field.
        Refusal::FreezeOver => Problem::invalid(field!(FreezeRequest, until), message),
        // Not reached: each route checks its fields itself.
        Refusal::NameTooLong => Problem::field("$", message),
        Refusal::FreezesFull => problem(ErrorCode::FreezesFull),
        Refusal::PreviewPending { .. } => problem(ErrorCode::PreviewPending),
        Refusal::NothingWritten { phase, .. } => problem(ErrorCode::NothingWritten)
            .with(|body| &mut body.status, phase.status())
            .with(|body| &mut body.phase, phase.name()),
        Refusal::RolledBack { by, .. } => {
            problem(ErrorCode::RolledBack).with(|body| &mut body.by, by.to_string())
        }
        Refusal::NotRevised { .. } => problem(ErrorCode::NotRevised),
        Refusal::NoRows { .. } => problem(ErrorCode::NoRows),
        Refusal::Retention(refusal) => kept(refusal, &message),
        Refusal::People(refusal) => of_people(refusal, &message),
        Refusal::SelectionChanged(_) => problem(ErrorCode::SelectionChanged),
        Refusal::NotYours { .. } => Problem::forbidden(message),
        Refusal::NotAllowed { phase, .. } => problem(ErrorCode::NotAllowed)
            .with(|body| &mut body.status, phase.status())
            .with(|body| &mut body.phase, phase.name()),
        Refusal::WindowHeld { first, .. } => {
            problem(ErrorCode::WindowHeld).with(|body| &mut body.held_by, first.to_string())
        }
        Refusal::LookupUnavailable(_) => problem(ErrorCode::LookupUnavailable),
        Refusal::StartSuperseded => problem(ErrorCode::StartSuperseded),
        Refusal::NotInDoubt { phase, .. } => problem(ErrorCode::NotInDoubt)
            .with(|body| &mut body.status, phase.status())
            .with(|body| &mut body.phase, phase.name()),
        Refusal::UnknownExecution { .. } => Problem::not_found("Execution not found", message),
        Refusal::AlreadyReported { .. } => problem(ErrorCode::AlreadyReported),
        Refusal::OrderOver { phase, .. } => problem(ErrorCode::OrderOver)
            .with(|body| &mut body.status, phase.status())
            .with(|body| &mut body.phase, phase.name()),
        Refusal::SettingsFull => problem(ErrorCode::SettingsFull),
        // Refusals of commands that only nodes send, never clients.
        Refusal::EpochOver | Refusal::UnknownSigner { .. } | Refusal::ForeignTree { .. } => {
            Problem::internal().because(&message)
        }
        Refusal::NoExecutor { .. } => problem(ErrorCode::NoExecutor).retry_after(1),
        Refusal::RunByGate { .. } => problem(ErrorCode::RunByGate),
        // Refusal of a command that only the leader sends, for a joining node.
        Refusal::NodeIdUsed { .. } => problem(ErrorCode::ClusterChangeRefused),
        Refusal::NothingCovers => uncovered(message),
        Refusal::Replay { reason } => {
            problem(ErrorCode::ReplayRejected).with(|body| &mut body.reason, reason.name())
        }
        Refusal::NoDelegation { .. } => problem(ErrorCode::DelegationNotFound),
        Refusal::UnknownLink => problem(ErrorCode::InvalidLink),
        Refusal::LinkUsed => problem(ErrorCode::LinkAlreadyUsed),
        Refusal::LinkExpired => problem(ErrorCode::LinkExpired),
        Refusal::Profile(fault) => unfit_profile(fault, message),
        Refusal::FeatureLevel { .. } => problem(ErrorCode::InvalidFeatureLevel),
    }
}

/// 400 for the typed profile, with the codes of existing clients.
pub(crate) fn unfit_profile(fault: &ProfileFault, message: String) -> Problem {
    let problem = |code| Problem::new(code, message);
    match fault {
        ProfileFault::Required { required } => problem(ErrorCode::ProfileRequired)
            .with(|body| &mut body.required_profile, required.as_str()),
        ProfileFault::Mismatch { required, sent } => problem(ErrorCode::ProfileMismatch)
            .with(|body| &mut body.required_profile, required.as_str())
            .with(|body| &mut body.profile, sent.as_str()),
        ProfileFault::Invalid { profile, messages } => problem(ErrorCode::InvalidProfilePayload)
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
    let problem = |code| Problem::new(code, message);
    match refusal {
        RetentionRefusal::NotOver { id, phase } => problem(ErrorCode::NotOver)
            .with(|body| &mut body.intent_id, id.to_string())
            .with(|body| &mut body.status, phase.status())
            .with(|body| &mut body.phase, phase.name()),
        RetentionRefusal::Redacted { at, .. } => {
            problem(ErrorCode::Redacted).with(|body| &mut body.at, iso(*at))
        }
        RetentionRefusal::Held { id, hold } => problem(ErrorCode::LegalHold)
            .with(|body| &mut body.intent_id, id.to_string())
            .with(|body| &mut body.legal_hold_id, hold.to_string()),
        RetentionRefusal::HoldsFull => problem(ErrorCode::LegalHoldsFull),
        RetentionRefusal::UnknownHold { .. } => Problem::not_found("Legal hold not found", message),
        RetentionRefusal::CoversNothing { .. } => {
            Problem::invalid(field!(LegalHoldRequest, intent), message)
        }
    }
}

fn of_people(refusal: &PeopleRefusal, message: &str) -> Problem {
    let problem = |code| Problem::new(code, message);
    match refusal {
        PeopleRefusal::NotNeeded(_) => problem(ErrorCode::ApprovalNotNeeded),
        PeopleRefusal::Excluded(..) | PeopleRefusal::Involved(_) => {
            problem(ErrorCode::SelfApproval)
        }
        PeopleRefusal::DigestRequired(_) => problem(ErrorCode::DigestRequired),
        PeopleRefusal::Unknown(_) => Problem::not_found("Not found", message),
        PeopleRefusal::GroupsFull | PeopleRefusal::GrantsFull => problem(ErrorCode::LimitReached),
        PeopleRefusal::Invalid(member, _) => Problem::field(path(member), message),
        PeopleRefusal::NotCoverable(..) => problem(ErrorCode::NotCoverable),
        PeopleRefusal::Hidden(..) | PeopleRefusal::WouldBeHidden(..) => {
            problem(ErrorCode::IntentRestricted)
        }
        PeopleRefusal::PlanChanged => problem(ErrorCode::PlanChanged),
        PeopleRefusal::NothingToUndo => problem(ErrorCode::NothingToUndo),
        PeopleRefusal::Ended => problem(ErrorCode::StandingApprovalEnded),
        PeopleRefusal::Superseded => problem(ErrorCode::Unauthorized),
        PeopleRefusal::NotAProgram
        | PeopleRefusal::ResumesOtherResources
        | PeopleRefusal::SuspendedByAdmin(_) => Problem::forbidden(message),
        PeopleRefusal::HasNoKey(_) | PeopleRefusal::NoSession => Problem::forbidden(message),
    }
}
