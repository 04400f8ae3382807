//! Decides which entries of the replicated log can stay when a node erases redacted text.
//!
//! An entry can stay only if each of its commands has no erasable text, or belongs to an intent
//! that is not redacted. Commands are judged instead of audit trails, because a refused or repeated
//! command has text but may leave no leaf.

use types::IntentId;

use crate::decide::archive::commands;
use crate::forms::access::ChangeAccess;
use crate::forms::{Command, Envelope, Fault, decode_batch};
use crate::query::intents::links;
use crate::query::{Read, outward, state};

/// Whether an applied batch is known to contain no text that a redaction has erased.
///
/// # Errors
/// [`Fault`] if the batch or the state cannot be read.
pub fn is_free_of_erased_text(ledger: &dyn Read, batch: &[u8]) -> Result<bool, Fault> {
    let (_, envelopes) = decode_batch(batch)?;
    for envelope in &envelopes {
        if !can_stay(ledger, envelope)? {
            return Ok(false);
        }
    }
    Ok(true)
}

fn can_stay(ledger: &dyn Read, envelope: &Envelope) -> Result<bool, Fault> {
    let namespace = envelope.namespace;
    let is_intact = |intent: IntentId| -> Result<bool, Fault> {
        let Some(head) = state::head(ledger, namespace, intent)? else { return Ok(false) };
        Ok(!state::is_redacted(ledger, namespace, &head)?)
    };
    let order = |execution| state::order(ledger, namespace, execution);
    let intent = match &envelope.command {
        // A retry, a duplicate, a join or a refused submit creates no intent with this id. Its
        // payload may be that of any other intent, so it never stays.
        Command::Submit(command) => Some(command.intent),
        Command::Approve(command) => Some(command.intent),
        Command::Reject(command) => Some(command.intent),
        Command::Cancel(command) => Some(command.intent),
        Command::Resolve(command) => Some(command.intent),
        Command::Revise(command) => Some(command.intent),
        Command::RetryLookups(command) => Some(command.intent),
        Command::NameApprovers(command) => Some(command.intent),
        Command::RegisterWebhook(command) => Some(command.intent),
        Command::IssueLink(command) => Some(command.intent),
        Command::IssueOrder(command) => Some(command.intent),
        Command::Claim(command) => Some(command.intent),
        Command::ClaimOrder(command) => Some(command.issue.intent),
        Command::KeepRows(command) => Some(command.reading.intent),
        Command::KeepEffect(command) => Some(command.intent),
        Command::EndReading(command) => Some(command.reading.intent),
        Command::DecideInSlack(command) => Some(command.selected.intent),
        Command::ReportOrder(report) => order(report.execution)?.map(|row| row.intent),
        Command::ReportAttempt(report) => order(report.execution)?.map(|row| row.intent),
        Command::DecideByLink(vote) => links::link(ledger, &vote.token)?.map(|row| row.intent),
        Command::ReportDelivery(report) => {
            outward::delivery(ledger, namespace, report.delivery)?.map(|row| row.intent)
        }
        Command::DecideMany(command) => {
            let mut intents = command.intents.iter();
            return intents.try_fold(true, |all, one| Ok(all && is_intact(one.intent)?));
        }
        Command::Archive(command) => return commands::can_stay_in_log(ledger, command),
        // A sink's error can quote the entries that it was sent.
        Command::ReportSink(report) => return Ok(report.fault.is_none()),
        // The name in a refused sign-in can be redacted too.
        Command::ChangeAccess(change) => return Ok(!matches!(**change, ChangeAccess::Refused(_))),
        // The reasons of redactions and legal holds are permanent.
        Command::Redact(_)
        | Command::PlaceLegalHold(_)
        | Command::LiftLegalHold(_)
        | Command::Tick
        | Command::Heartbeat(_)
        | Command::AskForRows(_)
        | Command::TakeOver(_)
        | Command::EndorseKey(_)
        | Command::KeepCheckpoint(_)
        | Command::KeepCosigned(_)
        | Command::ChangeCluster(_)
        | Command::RecordSuccessor(_)
        | Command::RaiseFeatureLevel(_)
        | Command::RegisterAgent(_)
        | Command::SetAgentStatus(_)
        | Command::SetRole(_)
        | Command::RotateKey(_)
        | Command::ApplyPolicies(_)
        | Command::SignIn(_)
        | Command::EndKeySession(_)
        | Command::ChangeRun(_)
        | Command::SignOut => return Ok(true),
        _ => None,
    };
    intent.map_or(Ok(false), is_intact)
}
