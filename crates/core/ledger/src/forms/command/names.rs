//! Limits the names in commands that reach audit leaves, so that leaves have room for them.
//!
//! Interfaces and documents accept only shorter ones, but a command may come from a node of another
//! build, or from another program. A leaf that is too long would stop every replica at the same
//! entry, so this is checked before a command does anything. Invariant: whatever else of a command
//! reaches a leaf is a number, a commitment, or a list that continues in further leaves.

use policy::PolicySet;
use types::limits::STRING_BYTES_MAX;
use types::{FreezeScope, Proposal, QuotaSubject};

use crate::forms::access::sign_ins::ChangeAccess;
use crate::forms::command::Command;
use crate::forms::refusal::Refusal;
use crate::forms::undo::UndoAction;

/// Accepts a command if leaves have room for its names.
///
/// # Errors
/// Refused for a name of more than [`STRING_BYTES_MAX`] bytes.
pub(crate) fn check(command: &Command) -> Result<(), Refusal> {
    if are_short(command) { Ok(()) } else { Err(Refusal::NameTooLong) }
}

fn are_short(command: &Command) -> bool {
    match command {
        Command::Submit(submit) => has_short_names(&submit.proposal),
        Command::StartUndo(start) => has_short_names(&start.submit.proposal),
        Command::AdvanceUndo(advance) => match &advance.action {
            UndoAction::RestoreRecords(step, _)
            | UndoAction::RepeatRecords(step, ..)
            | UndoAction::RestoreCall(step, _) => has_short_names(&step.proposal),
            UndoAction::Skip | UndoAction::Finish | UndoAction::Conclude(_) => true,
        },
        Command::Bootstrap(new) => is_short(&new.cluster_id),
        Command::RecoverAdmin(_, admin) => is_short(&admin.name),
        Command::RestoreCluster(new) => is_short(&new.cluster_id),
        Command::RecordSuccessor(found) => is_short(&found.successor.cluster_id),
        Command::CreateNamespace(new) => is_short(&new.name),
        Command::CreateTemporaryNamespace(new) => is_short(&new.name),
        Command::RemoveNamespace(name) => is_short(name),
        Command::IssueOrder(issue) => is_short(&issue.mode),
        Command::ClaimOrder(claim) => is_short(&claim.issue.mode),
        Command::ApplyPolicies(apply) => are_short_in(&apply.compiled),
        Command::ApplyChannels(apply) => {
            apply.channels.iter().all(|channel| is_short(&channel.name))
        }
        Command::SwitchBreaker(switch) => is_short(&switch.destination),
        Command::ChangeTokens(change) => is_short(&change.secret),
        Command::ReportSecrets(report) => is_short(&report.destination),
        Command::Freeze(freeze) => match &freeze.scope {
            FreezeScope::All | FreezeScope::Namespace | FreezeScope::Agent(_) => true,
            FreezeScope::Resource(name)
            | FreezeScope::Destination(name)
            | FreezeScope::Environment(name) => is_short(name),
        },
        Command::PlaceLegalHold(hold) => hold.scope.resource.as_deref().is_none_or(is_short),
        Command::SetQuota(set) => match &set.row.subject {
            QuotaSubject::Owner(owner) => is_short(owner),
            QuotaSubject::Namespace | QuotaSubject::Agent(_) => true,
        },
        Command::ChangeAccess(change) => match change.as_ref() {
            ChangeAccess::ActionRefused(action) => {
                is_short(&action.route) && is_short(&action.cause)
            }
            ChangeAccess::Refused(_)
            | ChangeAccess::LoggedOut(_)
            | ChangeAccess::Redact(..)
            | ChangeAccess::Disclosed(_) => true,
        },
        // Their handlers have narrower limits.
        Command::ChangeGroup(_) | Command::ChangeDelegation(_) | Command::SignIn(_) => true,
        Command::Tick
        | Command::Archive(_)
        | Command::DecideMany(_)
        | Command::DecideInSlack(_)
        | Command::ChangeStanding(_)
        | Command::SignOut
        | Command::EndKeySession(_)
        | Command::ChangeRun(_)
        | Command::Approve(_)
        | Command::Reject(_)
        | Command::Cancel(_)
        | Command::Revise(_)
        | Command::RegisterAgent(_)
        | Command::SetAgentStatus(_)
        | Command::RotateKey(_)
        | Command::SetRole(_)
        | Command::RaiseFeatureLevel(_)
        | Command::ReportOrder(_)
        | Command::Resolve(_)
        | Command::ApplyDestinations(_)
        | Command::TakeOver(_)
        | Command::Claim(_)
        | Command::ReportAttempt(_)
        | Command::RegisterWebhook(_)
        | Command::ReportDelivery(_)
        | Command::IssueLink(_)
        | Command::DecideByLink(_)
        | Command::ChangeCluster(_)
        | Command::Unfreeze(_)
        | Command::SettleFreezes(_)
        | Command::Heartbeat(_)
        | Command::AskForRows(_)
        | Command::KeepRows(_)
        | Command::KeepEffect(_)
        | Command::EndReading(_)
        | Command::RetryLookups(_)
        | Command::Announce(_)
        | Command::NameApprovers(_)
        | Command::EndorseKey(_)
        | Command::KeepCheckpoint(_)
        | Command::Redact(_)
        | Command::LiftLegalHold(_)
        | Command::ApplySinks(_)
        | Command::ReportSink(_)
        | Command::KeepCosigned(_)
        | Command::DoubtAll => true,
    }
}

fn has_short_names(proposal: &Proposal) -> bool {
    is_short(&proposal.destination) && proposal.policy.as_deref().is_none_or(is_short)
}

/// The names of rules: each reason of a submit has its gate or policy, and its file.
fn are_short_in(set: &PolicySet) -> bool {
    set.documents.iter().all(|document| is_short(&document.file))
        && set.gates.iter().chain(&set.shadow_gates).all(|gate| is_short(&gate.name))
        && set.resources.iter().all(|entry| is_short(&entry.resource))
        && set.named.iter().all(|policy| is_short(&policy.id))
}

fn is_short(name: &str) -> bool {
    name.len() <= STRING_BYTES_MAX
}
