//! The executor's claims: an intent is run by the gate itself, and the claim is committed before
//! anybody is called.
//!
//! Invariant: a claim belongs to one epoch, the time of one executor. When another epoch begins,
//! every open claim of an older one is in doubt; it is retried only where the destination is
//! idempotent, and only with the same document ([`super::doubt`]). Once an attempt was in doubt, a
//! later one without effect does not end the doubt: only success, a known partial effect, a person,
//! or a target that has ruled out all attempts does.

use alloc::boxed::Box;
use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;

use failpoints::Bug;
use types::limits::{ORDER_MS, TAKE_OVER_ROWS_MAX};
use types::{
    Digest, Effect as Done, ExecutionId, Feature, LogIndex, LogTime, NamespaceId, NodeId, Phase,
    Stamp,
};

use crate::decide::access::credential::current;
use crate::decide::cluster::derived_keys;
use crate::decide::execution::doubt::{
    Unknown, doubt, interrupted, is_forgotten, not_started, repeats,
};
use crate::decide::execution::start::{Start, may_start};
use crate::decide::intents::expired::{expired, too_late};
use crate::decide::previews::preview;
use crate::decide::release::context::{Context, Stored};
use crate::decide::release::review::Claimant;
use crate::decide::release::{self, Request, Verdict};
use crate::decide::transition::Transition;
use crate::forms::execution::{
    AttemptEnd, Claim, EXECUTOR, ExecutorClaim, ExecutorRow, GivenBack, Interruption, OrderEvent,
    OrderReport, OrderRow, OrderStatus, ReportAttempt, Reported, TakeOver,
};
use crate::forms::intents::Head;
use crate::forms::outward::OutwardEvent;
use crate::forms::previews::Drifted;
use crate::forms::{Effect, Envelope, Event, Refusal, Reply, Stop, elsewhere};
use crate::query::execution::claims::executor_claims;
use crate::query::execution::holdups;
use crate::query::outward::{serving, serving_intent};
use crate::query::sameness::windows;
use crate::query::undo::rollbacks;
use crate::query::{Read, Serving, state};

/// The mode of the executor's orders.
pub(crate) const MODE: &str = "gate_exec";

/// Begins an epoch, or continues one whose predecessor left more claims than one command handles.
/// Nothing is claimed in an epoch before its last take-over.
///
/// # Errors
/// Refused if another executor has taken over since.
pub(crate) fn take_over(
    ledger: &impl Read,
    stamp: Stamp,
    command: &TakeOver,
) -> Result<Transition, Stop> {
    let epoch = match command.epoch {
        None => stamp.index,
        Some(epoch) => {
            current(ledger, epoch)?;
            epoch
        }
    };
    let mut open = executor_claims(ledger, TAKE_OVER_ROWS_MAX + 1)?;
    let many = open.len() > TAKE_OVER_ROWS_MAX;
    open.truncate(TAKE_OVER_ROWS_MAX);
    let mut older = false;
    let mut done = Transition::reply(Reply::Done);
    if command.epoch.is_none() {
        let row = ExecutorRow { epoch, node: command.node };
        done.events.push(Event::Outward(OutwardEvent::ExecutorTookOver { row }));
    }
    for id in open {
        let Some((namespace, order)) = state::find_order(ledger, id)? else { continue };
        if order.executor.is_some_and(|claim| claim.epoch != epoch) {
            older = true;
            let why = "the executor that ran it ended before it said how it went";
            done.events.push(doubt(
                ledger,
                namespace,
                &order,
                Unknown { why: Some(why.into()), account: None },
            )?);
            done.effects.push(Effect::PhaseChanged(order.intent));
        }
    }
    // Requested orders that no executor has begun wait for the present one.
    done.reply = Reply::TookOver { epoch, more: many && older };
    Ok(done)
}

/// Claims an intent for the executor: the first time, or again where a retry is allowed. With the
/// id of a waiting order, begins that order.
///
/// # Errors
/// Refused for an older epoch, unless the intent is to be run by a connector now, while another
/// intent has the turn of its key, and while its agent is suspended; where it is revoked the intent
/// is left to people.
pub(crate) fn claim(
    ledger: &impl Read,
    stamp: Stamp,
    envelope: &Envelope,
    command: &Claim,
) -> Result<Transition, Stop> {
    let (namespace, id) = (envelope.namespace, command.intent);
    let node = claiming_node(ledger, command.epoch)?;
    let head = state::head(ledger, namespace, id)?.ok_or(Refusal::UnknownIntent { id })?;
    if head.phase == Phase::Claimed && head.execution == Some(command.execution) {
        return begin(ledger, stamp, namespace, &head, command, node);
    }
    let again = head.phase == Phase::InDoubt;
    if !again && (head.phase != Phase::Allowed || head.runs_by.is_none()) {
        return Err(Refusal::NotAllowed { id, phase: head.phase }.into());
    }
    let context = Context { ledger, namespace, stamp };
    match may_start(&context, &head)? {
        Start::Now => {}
        Start::Later(refusal) => return Err(refusal.into()),
        Start::Never(refusal) => return Ok(refused(refusal, not_run(&head))),
        Start::Expired if again => return Ok(not_run(&head)),
        Start::Expired => return Ok(too_late(&head, stamp.time)),
    }
    if holdups::before_it(ledger, namespace, &head)?.is_some() {
        return Err(Refusal::NotAllowed { id, phase: head.phase }.into());
    }
    let content = state::shared_content(ledger, namespace, &head)?;
    let destination = serving(ledger, namespace, &content.proposal.destination)?;
    let Some(destination) = destination.filter(|found| found.has_connector()) else {
        return Ok(not_run(&head));
    };
    if rollbacks::restored_by(ledger, namespace, &content.proposal)?.is_some() {
        return Ok(not_run(&head));
    }
    let intent = Stored { head: &head, facts: command.facts.as_ref() };
    let request = if again {
        let may = repeats(ledger, namespace, &head, &destination)?;
        if !may || is_forgotten(ledger, namespace, &head, &destination, stamp.time)? {
            return Ok(not_run(&head));
        }
        Request::Resume { intent, destination: &destination }
    } else {
        Request::Claim { intent, by: Claimant::Executor }
    };
    let judged = match release::decide(&context, request)? {
        Verdict::Released(judged) => judged,
        Verdict::Withheld => return Err(Refusal::PolicyBlocks { id: head.id }.into()),
        Verdict::Instead(instead) => return Ok(instead),
    };
    if !again {
        if windows::window_holder(ledger, namespace, &head, stamp.time)?.is_some() {
            return Ok(not_run(&head));
        }
        if !preview::is_kept(ledger, namespace, &head, &destination)? {
            return Ok(Transition::reply(Reply::RowsFirst));
        }
    }
    if state::find_order(ledger, command.execution)?.is_some() {
        return Ok(Transition::reply(Reply::IdTaken));
    }
    let mut order = order(stamp, &head, command.execution, command.epoch, node, &destination);
    if let Some(last) = head.execution.filter(|_| again) {
        let keys_expire = destination.key_lives_ms(state::feature_level(ledger)?).is_some();
        continue_from(&mut order, state::order(ledger, namespace, last)?, keys_expire);
    }
    let issued = Event::Order(OrderEvent::OrderIssued {
        order: Box::new(order.clone()),
        name: EXECUTOR.into(),
    });
    Ok(Transition {
        reply: Reply::Claimed(Box::new(order), Box::new((*destination).clone())),
        events: judged.into_iter().chain([issued]).collect(),
        effects: alloc::vec![Effect::PhaseChanged(id)],
    })
}

/// The node of the present executor, if the cluster records it.
fn claiming_node(ledger: &impl Read, epoch: LogIndex) -> Result<Option<NodeId>, Stop> {
    let node = current(ledger, epoch)?;
    Ok(state::has_feature(ledger, Feature::Origins)?.then_some(node))
}

/// Lets an attempt continue from what the last one reported.
fn continue_from(order: &mut OrderRow, last: Option<OrderRow>, keys_expire: bool) {
    let Some(last) = last else { return };
    if keys_expire {
        order.first_at = Some(last.first_at.unwrap_or(last.issued_at));
    }
    order.interruption = last.was_interrupted().then_some(Interruption::Resumed);
    order.account = last.account;
}

/// Begins a requested order. It was judged when it was requested, and is judged again if policies
/// have changed since; what may not begin is given back.
fn begin(
    ledger: &impl Read,
    stamp: Stamp,
    namespace: NamespaceId,
    head: &Head,
    command: &Claim,
    node: Option<NodeId>,
) -> Result<Transition, Stop> {
    let not_now = Refusal::NotAllowed { id: head.id, phase: head.phase };
    let order = state::order(ledger, namespace, command.execution)?;
    let Some(order) = order.filter(OrderRow::waits) else { return Err(not_now.into()) };
    let back = |why: &str| given_back(namespace, head, &order, stamp.time, Some(String::from(why)));
    let ends = |events| Transition {
        reply: Reply::Refused(not_now.clone()),
        events,
        effects: alloc::vec![Effect::PhaseChanged(head.id)],
    };
    let context = Context { ledger, namespace, stamp };
    let is_in_time = stamp.time < order.expires_at;
    match if is_in_time { may_start(&context, head)? } else { Start::Expired } {
        Start::Now => {}
        Start::Later(refusal) => return Err(refusal.into()),
        Start::Never(refusal) => {
            return Ok(refused(refusal, ends(back("the agent that asked for it was revoked"))));
        }
        Start::Expired => return Ok(ends(back("its time ended before it was begun"))),
    }
    if holdups::before_it(ledger, namespace, head)?.is_some() {
        return Err(not_now.into());
    }
    let intent = Stored { head, facts: command.facts.as_ref() };
    let request = Request::Claim { intent, by: Claimant::Executor };
    let judged = match release::decide(&context, request)? {
        Verdict::Released(judged) => judged,
        Verdict::Withheld => return Err(Refusal::PolicyBlocks { id: head.id }.into()),
        Verdict::Instead(mut instead) => {
            if matches!(instead.reply, Reply::PolicyChanged { .. }) {
                instead.events.splice(0..0, back("policies changed before anybody was called"));
            }
            return Ok(instead);
        }
    };
    let asked_for = order.executor.map(|claim| claim.destination);
    let destination =
        serving_intent(ledger, namespace, head)?.filter(|found| Some(found.digest) == asked_for);
    let Some(destination) = destination else {
        return Ok(ends(back("the destination's document changed before anybody was called")));
    };
    if !preview::is_kept(ledger, namespace, head, &destination)? {
        return Ok(Transition::reply(Reply::RowsFirst));
    }
    let begun = OrderRow {
        expires_at: stamp.time.plus_ms(ORDER_MS),
        executor: Some(by_executor(command.epoch, node, &destination)),
        ..order
    };
    let event = Event::Order(OrderEvent::ExecutionClaimed { order: Box::new(begun.clone()) });
    Ok(Transition {
        reply: Reply::Claimed(Box::new(begun), Box::new((*destination).clone())),
        events: judged.into_iter().chain([event]).collect(),
        effects: alloc::vec![Effect::PhaseChanged(head.id)],
    })
}

fn refused(refusal: Refusal, ended: Transition) -> Transition {
    Transition { reply: Reply::Refused(refusal), ..ended }
}

/// No call was made: the intent is allowed as before, or has expired meanwhile.
pub(crate) fn given_back(
    namespace: NamespaceId,
    head: &Head,
    order: &OrderRow,
    now: LogTime,
    why: Option<String>,
) -> Vec<Event> {
    let event = Event::GivenBack(GivenBack { intent: order.intent, execution: order.id, why });
    let mut events = alloc::vec![elsewhere(namespace, event)];
    if now >= head.expires_at {
        // Its row of the schedule is gone: nothing else would expire it.
        events.push(expired(namespace, head, now));
    }
    events
}

/// An order that the executor has not begun.
pub(crate) fn waiting(order: OrderRow, stamp: Stamp) -> OrderRow {
    let waits_since = Some(stamp.time);
    let executor = order.executor.map(|claim| ExecutorClaim { waits_since, ..claim });
    OrderRow { executor, ..order }
}

/// An order that the executor runs itself, without a valid token.
pub(crate) fn order(
    stamp: Stamp,
    head: &Head,
    id: ExecutionId,
    epoch: LogIndex,
    node: Option<NodeId>,
    destination: &Serving,
) -> OrderRow {
    OrderRow {
        id,
        intent: head.id,
        attempt: head.attempts.saturating_add(1),
        fence: if Bug::FenceReused.is_planted() { epoch } else { stamp.index },
        mode: MODE.into(),
        token_hash: Digest([0; 32]),
        token_sealed: Vec::new(),
        issued_to: head.agent,
        issued_at: stamp.time,
        expires_at: stamp.time.plus_ms(ORDER_MS),
        status: OrderStatus::Scheduled,
        report: None,
        executor: Some(by_executor(epoch, node, destination)),
        lease: None,
        account: None,
        late: None,
        first_at: None,
        interruption: None,
        nonce: None,
        target_key: None,
    }
}

fn by_executor(epoch: LogIndex, node: Option<NodeId>, destination: &Serving) -> ExecutorClaim {
    let version = Some(destination.version);
    ExecutorClaim { epoch, destination: destination.digest, waits_since: None, version, node }
}

/// Records the executor's report on an attempt, also on one that is in doubt by now. A later
/// attempt without effect, or with a partial one, ends no doubt about an earlier one; ruling out
/// all attempts does.
///
/// # Errors
/// Refused for orders that the executor does not run, and once the attempt has an outcome.
pub(crate) fn report_attempt(
    ledger: &impl Read,
    stamp: Stamp,
    command: &ReportAttempt,
) -> Result<Transition, Stop> {
    let unknown = Refusal::UnknownExecution { id: command.execution };
    let (namespace, order) = state::find_order(ledger, command.execution)?.ok_or(unknown)?;
    if order.executor.is_none() || order.report.is_some() {
        return Err(Refusal::AlreadyReported { id: order.id }.into());
    }
    let head = state::shared_head(ledger, namespace, order.intent)?;
    let runs = matches!(head.phase, Phase::Claimed | Phase::InDoubt) && !order.waits();
    if order.status == OrderStatus::InDoubt && (!runs || head.execution != Some(order.id)) {
        return Ok(late(stamp, namespace, &order, command));
    }
    if !runs || head.execution != Some(order.id) {
        return Err(Refusal::NotAllowed { id: head.id, phase: head.phase }.into());
    }
    let effects = alloc::vec![Effect::PhaseChanged(head.id)];
    let ended = match command.ended {
        // An intent that has expired meanwhile is not read again.
        AttemptEnd::Drifted if stamp.time >= head.expires_at => AttemptEnd::NotStarted,
        ended => ended,
    };
    let (status, phase, effect) = match ended {
        AttemptEnd::Succeeded => (OrderStatus::Succeeded, Phase::Succeeded, None),
        AttemptEnd::RuledOut => (OrderStatus::Failed, Phase::Failed, Some(Done::None)),
        AttemptEnd::Failed(Done::None)
            if head.phase == Phase::Claimed
                && derived_keys::may_be_used(ledger, namespace, &head)? =>
        {
            let why = format!(
                "a write that a restore has lost may have used this key, although {}",
                command.why.as_deref().unwrap_or("this attempt failed")
            );
            let event = doubt(
                ledger,
                namespace,
                &order,
                Unknown { why: Some(why), account: command.result.clone() },
            )?;
            let reply = Reply::Order(Box::new(order));
            return Ok(Transition { reply, events: alloc::vec![event], effects });
        }
        // Whoever reports an effect has checked what earlier attempts did.
        AttemptEnd::Failed(effect) if effect != Done::None || !order.follows_a_doubt() => {
            (OrderStatus::Failed, Phase::Failed, Some(effect))
        }
        AttemptEnd::NotStarted
            if head.phase == Phase::Claimed || waits_again(ledger, namespace, &head, &order)? =>
        {
            let events = not_started(ledger, stamp, namespace, &order, command.why.clone())?;
            return Ok(Transition { reply: Reply::Order(Box::new(order)), events, effects });
        }
        AttemptEnd::Drifted if head.phase == Phase::Claimed && !order.follows_a_doubt() => {
            let (intent, execution, why) = (order.intent, order.id, command.why.clone());
            let (wanted, measured) = (preview::after_drift(&head), command.result.clone());
            let reply = Reply::Order(Box::new(order));
            let event = Event::Drifted(Drifted { intent, execution, why, wanted, measured });
            return Ok(Transition {
                reply,
                events: alloc::vec![elsewhere(namespace, event)],
                effects,
            });
        }
        // An earlier attempt may have had an effect, whatever this one did.
        _ if head.phase == Phase::InDoubt => {
            let mut done = Transition::reply(Reply::Order(Box::new(order.clone())));
            let has_account = matches!(ended, AttemptEnd::InDoubt | AttemptEnd::Interrupted);
            if has_account && order.account.is_none() && command.result.is_some() {
                let order = Box::new(OrderRow { account: command.result.clone(), ..order });
                done.events
                    .push(elsewhere(namespace, Event::Order(OrderEvent::AccountGiven { order })));
            }
            return Ok(done);
        }
        AttemptEnd::Failed(_)
        | AttemptEnd::InDoubt
        | AttemptEnd::Interrupted
        | AttemptEnd::NotStarted
        | AttemptEnd::Drifted => {
            let reply = Reply::Order(Box::new(order.clone()));
            let known = Unknown { why: command.why.clone(), account: command.result.clone() };
            let events = alloc::vec![match ended {
                AttemptEnd::Interrupted => interrupted(namespace, &order, known),
                _ => doubt(ledger, namespace, &order, known)?,
            }];
            return Ok(Transition { reply, events, effects });
        }
    };
    let mut reported = order;
    reported.status = status;
    reported.report = Some(OrderReport {
        at: stamp.time,
        executed_at: None,
        result: command.result.clone(),
        digest: Digest::of_parts(&[command.result.as_deref().unwrap_or_default().as_bytes()]),
        states: None,
    });
    let reply = Reply::Order(Box::new(reported.clone()));
    let order = Box::new(reported);
    let event = Event::Reported(Reported { order, phase, effect, by: None });
    Ok(Transition { reply, events: alloc::vec![elsewhere(namespace, event)], effects })
}

/// Whether a former leader's report that it sent nothing ends the doubt that the take-over began.
/// Below [`types::Feature::UnsentWaits`], it does only for a destination with `if_unreachable:
/// wait`.
fn waits_again(
    ledger: &impl Read,
    namespace: NamespaceId,
    head: &Head,
    order: &OrderRow,
) -> Result<bool, Stop> {
    if order.follows_a_doubt() || order.interruption.is_some() || order.account.is_some() {
        return Ok(false);
    }
    if state::has_feature(ledger, Feature::UnsentWaits)? {
        return Ok(true);
    }
    let content = state::shared_content(ledger, namespace, head)?;
    let destination = serving(ledger, namespace, &content.proposal.destination)?;
    Ok(destination.is_some_and(|found| found.waits_if_unreachable))
}

/// A late report on an attempt in doubt, without which the intent has continued: it changes nothing
/// any more, but is recorded.
fn late(
    stamp: Stamp,
    namespace: NamespaceId,
    order: &OrderRow,
    command: &ReportAttempt,
) -> Transition {
    let said = OrderRow { late: Some(stamp.time), ..order.clone() };
    let mut done = Transition::reply(Reply::Order(Box::new(said.clone())));
    if order.late.is_none() {
        // Readers of the audit log know no other word for it.
        let is_interrupted = command.ended == AttemptEnd::Interrupted;
        let ended = if is_interrupted { AttemptEnd::InDoubt } else { command.ended };
        let why = command.why.clone();
        let event = Event::Order(OrderEvent::ReportedLate { order: Box::new(said), ended, why });
        done.events.push(elsewhere(namespace, event));
    }
    done
}

/// The executor does not run the intent any more.
pub(crate) fn not_run(head: &Head) -> Transition {
    Transition {
        reply: Reply::Refused(Refusal::NotAllowed { id: head.id, phase: head.phase }),
        events: alloc::vec![Event::Outward(OutwardEvent::LeftToPeople { intent: head.id })],
        effects: alloc::vec![Effect::PhaseChanged(head.id)],
    }
}
