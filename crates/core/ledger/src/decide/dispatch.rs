//! Dispatches every command to its handler.

use types::Stamp;

use crate::decide::access::logout;
use crate::decide::access::{self, principals};
use crate::decide::archive::{bindings, commands};
use crate::decide::audit::{checkpoint, sinks, witness};
use crate::decide::cluster::{bootstrap, namespaces, nodes, restore};
use crate::decide::execution::{breaker, claim, orders, workers};
use crate::decide::intents::submit_reply::final_reply;
use crate::decide::intents::{approve, end, expire, link, revise, submit};
use crate::decide::outward::{deliveries, settings};
use crate::decide::people::{announcements, delegations, groups, many, sessions, standing};
use crate::decide::previews::preview;
use crate::decide::release::approvers::name_again;
use crate::decide::release::context::Context;
use crate::decide::retention::{legal_hold, redact};
use crate::decide::retries::judge;
use crate::decide::rules::policies;
use crate::decide::transition::Transition;
use crate::decide::undo::{advance, start};
use crate::decide::{freezes, quotas, runs, secrets};
use crate::forms::{Command, Envelope, Fault, Reply, Stop, check};
use crate::query::Read;

/// Runs one command.
///
/// # Errors
/// [`Fault`] if state cannot be read; refusals are replies.
pub fn transition(
    ledger: &impl Read,
    stamp: Stamp,
    envelope: &Envelope,
) -> Result<Transition, Fault> {
    let mut done = decide(ledger, stamp, envelope)?;
    done.reply = final_reply(done.reply, done.events.iter().cloned());
    Ok(done)
}

/// The same, except that the reply is not final: see [`final_reply`].
pub(crate) fn decide(
    ledger: &impl Read,
    stamp: Stamp,
    envelope: &Envelope,
) -> Result<Transition, Fault> {
    if let Err(refusal) = check(&envelope.command) {
        return Ok(Transition::reply(Reply::Refused(refusal)));
    }
    if let Some(refusal) = namespaces::objection(ledger, envelope)? {
        return Ok(Transition::reply(Reply::Refused(refusal)));
    }
    match run(ledger, stamp, envelope) {
        Ok(mut done) => bindings::mark_accepted(ledger, envelope, &mut done).map(|()| done),
        Err(Stop::Refused(refusal)) => Ok(Transition::reply(Reply::Refused(refusal))),
        Err(Stop::Fault(fault)) => Err(fault),
    }
}

fn run(ledger: &impl Read, stamp: Stamp, envelope: &Envelope) -> Result<Transition, Stop> {
    match &envelope.command {
        Command::Bootstrap(command) => bootstrap::bootstrap(ledger, stamp, command),
        Command::Tick => expire::tick(ledger, stamp),
        Command::Submit(command) => submit::submit(ledger, stamp, envelope, command),
        Command::Approve(command) => approve::approve(ledger, stamp, envelope, command),
        Command::Reject(command) => end::reject(ledger, stamp, envelope, command),
        Command::Cancel(command) => end::cancel(ledger, stamp, envelope, command),
        Command::Revise(command) => revise::revise(ledger, stamp, envelope, command),
        Command::RegisterAgent(command) => principals::register(ledger, stamp, envelope, command),
        Command::SetAgentStatus(command) => {
            principals::set_status(ledger, stamp, envelope, command)
        }
        Command::RotateKey(command) => principals::rotate_key(ledger, stamp, envelope, command),
        Command::SetRole(command) => principals::set_role(ledger, stamp, envelope, command),
        Command::CreateNamespace(new) => {
            namespaces::create(ledger, stamp, envelope, &new.name, &new.admin, None)
        }
        Command::CreateTemporaryNamespace(new) => {
            let lifetime_ms = Some(new.lifetime_ms);
            namespaces::create(ledger, stamp, envelope, &new.name, &new.admin, lifetime_ms)
        }
        Command::RemoveNamespace(name) => namespaces::remove(ledger, stamp, envelope, name),
        Command::IssueOrder(command) => orders::issue_order(ledger, stamp, envelope, command),
        Command::ReportOrder(command) => orders::report(ledger, stamp, envelope, command),
        Command::IssueLink(command) => link::issue(ledger, stamp, envelope, command),
        Command::DecideByLink(command) => link::decide(ledger, stamp, envelope, command),
        Command::Resolve(command) => orders::resolve(ledger, stamp, envelope, command),
        Command::ApplyDestinations(command) => {
            settings::apply_destinations(ledger, stamp, envelope, command)
        }
        Command::ApplyChannels(command) => {
            settings::apply_channels(ledger, stamp, envelope, command)
        }
        Command::TakeOver(command) => claim::take_over(ledger, stamp, command),
        Command::Claim(command) => claim::claim(ledger, stamp, envelope, command),
        Command::ReportAttempt(command) => claim::report_attempt(ledger, stamp, command),
        Command::RegisterWebhook(command) => {
            deliveries::register_webhook(ledger, stamp, envelope, command)
        }
        Command::ReportDelivery(command) => {
            deliveries::report_delivery(ledger, stamp, envelope, command)
        }
        Command::ApplyPolicies(command) => policies::apply(ledger, stamp, envelope, command),
        Command::ChangeCluster(command) => nodes::change(ledger, stamp, envelope, command),
        Command::ClaimOrder(command) => workers::claim_order(ledger, stamp, envelope, command),
        Command::Heartbeat(command) => workers::heartbeat(ledger, stamp, envelope, command),
        Command::Freeze(command) => freezes::freeze(ledger, stamp, envelope, command),
        Command::Unfreeze(command) => freezes::unfreeze(ledger, stamp, envelope, command),
        Command::SettleFreezes(command) => freezes::settle(ledger, stamp, command),
        Command::AskForRows(intent) => preview::ask(ledger, stamp, envelope, *intent),
        Command::KeepRows(command) => preview::keep(ledger, envelope, command),
        Command::KeepEffect(command) => preview::keep_effect(ledger, envelope, command),
        Command::EndReading(command) => preview::end(ledger, stamp, envelope, command),
        Command::RetryLookups(command) => judge::retry(ledger, stamp, envelope.namespace, command),
        Command::Announce(all) => announcements::announce(ledger, envelope.namespace, all),
        Command::NameApprovers(command) => {
            name_again(&Context { ledger, namespace: envelope.namespace, stamp }, command)
        }
        Command::StartUndo(command) => start::start(ledger, stamp, envelope, command),
        Command::AdvanceUndo(command) => advance::advance(ledger, stamp, envelope, command),
        Command::SwitchBreaker(command) => breaker::switch(ledger, stamp, envelope, command),
        Command::EndorseKey(command) => checkpoint::endorse(ledger, stamp, command),
        Command::KeepCheckpoint(command) => checkpoint::keep(ledger, stamp, command),
        Command::Redact(command) => redact::redact(ledger, stamp, envelope, command),
        Command::PlaceLegalHold(command) => legal_hold::place(ledger, stamp, envelope, command),
        Command::LiftLegalHold(command) => legal_hold::lift(ledger, stamp, envelope, command),
        Command::KeepCosigned(command) => witness::keep(ledger, command),
        Command::RestoreCluster(command) => restore::begin(ledger, stamp, command),
        Command::RecoverAdmin(node, admin) => bootstrap::recover_admin(ledger, stamp, *node, admin),
        Command::RecordSuccessor(command) => restore::record_successor(ledger, stamp, command),
        Command::DoubtAll => restore::doubt_all(ledger, stamp),
        Command::ApplySinks(command) => settings::apply_sinks(ledger, stamp, envelope, command),
        Command::ReportSink(command) => sinks::report(ledger, stamp, envelope, command),
        Command::SetQuota(command) => quotas::set(ledger, stamp, envelope, command),
        Command::DecideMany(command) => many::decide(ledger, stamp, envelope, command),
        Command::DecideInSlack(command) => many::in_slack(ledger, stamp, envelope, command),
        Command::ChangeGroup(command) => groups::change(ledger, stamp, envelope, command),
        Command::ChangeStanding(command) => standing::change(ledger, stamp, envelope, command),
        Command::ChangeDelegation(command) => delegations::change(ledger, stamp, envelope, command),
        Command::SignIn(command) => sessions::sign_in(ledger, stamp, envelope, command),
        Command::EndKeySession(session) => {
            Ok(logout::end_key_session(ledger, session, stamp.time)?)
        }
        Command::SignOut => sessions::sign_out(ledger, stamp, envelope),
        Command::ChangeAccess(command) => access::change(ledger, stamp, envelope, command),
        Command::ChangeTokens(command) => secrets::change(ledger, stamp, command),
        Command::ReportSecrets(command) => secrets::report(ledger, command),
        Command::ChangeRun(command) => runs::change(ledger, stamp, envelope, command),
        Command::Archive(command) => Ok(commands::run(ledger, stamp, command)?),
        Command::RaiseFeatureLevel(level) => {
            bootstrap::raise_feature_level(ledger, stamp, envelope, *level)
        }
    }
}
