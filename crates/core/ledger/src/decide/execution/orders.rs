//! Execution orders: an allowed intent is handed to a worker, once, with a token and a fence.
//!
//! Invariant: the claim is committed before anybody may act on it. A token reports once; when it
//! expires without a report the intent is in doubt, and only the token or a person ends that.

use alloc::boxed::Box;
use alloc::string::String;
use alloc::vec::Vec;

use failpoints::Bug;
use types::codec::encode;
use types::limits::ORDER_MS;
use types::{Digest, Effect as Done, LogTime, NamespaceId, Phase, Role, Stamp};

use crate::decide::access::credential::{self, principal};
use crate::decide::execution::doubt::Unknown;
use crate::decide::execution::paused;
use crate::decide::execution::start::{Start, may_start};
use crate::decide::execution::{claim, doubt, repeat};
use crate::decide::intents::approve;
use crate::decide::intents::expired::too_late;
use crate::decide::release::context::{Context, Stored};
use crate::decide::release::review::Claimant;
use crate::decide::release::{self, Request, Verdict};
use crate::decide::runs;
use crate::decide::sameness::repeats::started_by;
use crate::decide::transition::Transition;
use crate::decide::undo::guarded_rollback;
use crate::forms::access::AgentRow;
use crate::forms::execution::{
    ExecutorRow, IssueOrder, Lease, OrderEvent, OrderReport, OrderRow, OrderStatus, ReportOrder,
    Reported, Resolve, Resolved,
};
use crate::forms::intents::{Decided, Head};
use crate::forms::undo::RESTORE_MODE;
use crate::forms::{Effect, Envelope, Event, Fault, Refusal, Reply, Stop, elsewhere};
use crate::query::paused_order;
use crate::query::people::viewer::head_for;
use crate::query::sameness::windows;
use crate::query::{Read, Serving, outward, state};

/// Hands an allowed intent to a caller that names its id.
///
/// # Errors
/// Refused for others than the intent's agent and admins, unless the intent is allowed or may be
/// repeated, and while its agent is suspended or revoked.
pub(crate) fn issue_order(
    ledger: &impl Read,
    stamp: Stamp,
    envelope: &Envelope,
    command: &IssueOrder,
) -> Result<Transition, Stop> {
    let id = command.intent;
    let (caller, _) = principal(ledger, envelope, stamp.time)?;
    let head = state::head(ledger, envelope.namespace, id)?.ok_or(Refusal::UnknownIntent { id })?;
    if head.agent != caller.id && caller.role != Role::Admin {
        return Err(Refusal::NotYours { id }.into());
    }
    if let Some(starter) = &command.starter {
        let context = Context { ledger, namespace: envelope.namespace, stamp };
        runs::check_start(&context, caller.id, starter.run.as_deref(), starter.run_start)?;
    }
    let lease = command.lease_ms.map(|span_ms| Lease::starting(stamp.time, span_ms));
    let within_ms = command.starter.as_ref().and_then(|starter| starter.repeat_within_ms);
    if let Some(within_ms) = within_ms.filter(|_| head.phase == Phase::InDoubt) {
        let order = worker_order(stamp, command, &head, caller.id, lease);
        return repeat::issue(ledger, stamp, &caller, &head, order, within_ms);
    }
    hand_out(ledger, stamp, envelope.namespace, &caller, &head, command, lease)
}

/// Hands an intent to an authorised caller, with a lease if it claims or asks for one.
pub(crate) fn hand_out(
    ledger: &impl Read,
    stamp: Stamp,
    namespace: NamespaceId,
    caller: &AgentRow,
    head: &Head,
    command: &IssueOrder,
    lease: Option<Lease>,
) -> Result<Transition, Stop> {
    let id = head.id;
    let context = Context { ledger, namespace, stamp };
    let not_allowed = Refusal::NotAllowed { id, phase: head.phase };
    let start = match head.phase {
        Phase::Held | Phase::Allowed => may_start(&context, head)?,
        Phase::Expired => return Err(Refusal::Expired { id }.into()),
        _ => return Err(not_allowed.into()),
    };
    let refusal = match start {
        Start::Expired => return Ok(too_late(head, stamp.time)),
        _ if head.phase == Phase::Held => return Err(not_allowed.into()),
        Start::Later(refusal) | Start::Never(refusal) => Some(refusal),
        Start::Now => None,
    };
    let is_worker = lease.is_some() && command.lease_ms.is_none();
    let restores = is_worker && command.mode == RESTORE_MODE;
    guarded_rollback::check_claim(ledger, namespace, head, caller.role, restores)?;
    if let Some(refusal) = refusal {
        return Err(refusal.into());
    }
    let intent = Stored { head, facts: command.facts.as_ref() };
    let request = Request::Claim { intent, by: Claimant::Caller };
    let judged = match release::decide(&context, request)? {
        Verdict::Released(judged) => judged,
        Verdict::Withheld => return Err(Refusal::PolicyBlocks { id: head.id }.into()),
        Verdict::Instead(instead) => return Ok(instead),
    };
    if let Some(first) = windows::window_holder(ledger, namespace, head, stamp.time)? {
        return Err(Refusal::WindowHeld { id, first }.into());
    }
    if state::find_order(ledger, command.execution)?.is_some() {
        return Ok(Transition::reply(Reply::IdTaken));
    }
    let served = if restores { None } else { connector(ledger, namespace, head)? };
    let order = match served {
        // An agent that asks for a lease cannot know that a connector runs it.
        Some(_) if is_worker => {
            return Err(Refusal::RunByGate { id: command.execution }.into());
        }
        Some((executor, destination)) => {
            let order =
                claim::order(stamp, head, command.execution, executor.epoch, None, &destination);
            claim::waiting(order, stamp)
        }
        None => worker_order(stamp, command, head, caller.id, lease),
    };
    let starter = command.starter.as_deref().filter(|_| caller.id == head.agent);
    let started = starter.into_iter().flat_map(|starter| started_by(head, starter));
    let issued = Event::Order(OrderEvent::OrderIssued {
        order: Box::new(order.clone()),
        name: caller.name.clone(),
    });
    Ok(Transition {
        reply: Reply::Order(Box::new(order)),
        events: judged.into_iter().chain([issued]).chain(started).collect(),
        effects: alloc::vec![Effect::PhaseChanged(id)],
    })
}

/// The executor and the destination, where a connector runs the intent.
fn connector(
    ledger: &impl Read,
    namespace: NamespaceId,
    head: &Head,
) -> Result<Option<(ExecutorRow, Serving)>, Stop> {
    let serving = outward::serving_intent(ledger, namespace, head)?;
    match serving.filter(|destination| destination.has_connector()) {
        None => Ok(None),
        Some(destination) => {
            let executor = outward::executor(ledger)?.ok_or(Refusal::NoExecutor { id: head.id })?;
            Ok(Some((executor, destination)))
        }
    }
}

fn worker_order(
    stamp: Stamp,
    command: &IssueOrder,
    head: &Head,
    caller: types::AgentId,
    lease: Option<Lease>,
) -> OrderRow {
    let last = stamp.time.plus_ms(ORDER_MS);
    OrderRow {
        id: command.execution,
        intent: head.id,
        attempt: head.attempts.saturating_add(1),
        fence: stamp.index,
        mode: command.mode.clone(),
        token_hash: command.token_hash,
        token_sealed: command.token_sealed.clone(),
        issued_to: caller,
        issued_at: stamp.time,
        expires_at: lease.map_or(last, |lease| lease.ends_after(stamp.time)),
        status: OrderStatus::Scheduled,
        report: None,
        executor: None,
        lease,
        account: None,
        late: None,
        first_at: None,
        interruption: None,
        nonce: None,
        target_key: command.starter.as_ref().and_then(|starter| starter.target_key.clone()),
    }
}

/// Records the report of a worker.
///
/// # Errors
/// Refused without the token or a key of the order's owner, and for a second report that differs
/// from the first.
pub(crate) fn report(
    ledger: &impl Read,
    stamp: Stamp,
    envelope: &Envelope,
    command: &ReportOrder,
) -> Result<Transition, Stop> {
    let unknown = Refusal::UnknownExecution { id: command.execution };
    let (namespace, order) =
        state::find_order(ledger, command.execution)?.ok_or(unknown.clone())?;
    let head = state::expect_head(ledger, namespace, order.intent)?;
    let by = reporter(ledger, stamp, envelope, command.token, namespace, &order, &head)?;
    if order.executor.is_some() {
        return Err(Refusal::RunByGate { id: order.id }.into());
    }
    let digest = report_digest(command);
    if let Some(first) = &order.report {
        return if first.digest == digest && command.doubt.is_none() {
            Ok(Transition::reply(Reply::Order(Box::new(order))))
        } else {
            Err(Refusal::AlreadyReported { id: order.id }.into())
        };
    }
    // A repeat may have an effect, whatever came of the attempt before it.
    let is_repeated = head.attempts > order.attempt;
    if is_repeated || !matches!(head.phase, Phase::Claimed | Phase::InDoubt) {
        return Err(Refusal::NotAllowed { id: head.id, phase: head.phase }.into());
    }
    if command.doubt.is_some() {
        return Ok(doubt_reported(ledger, namespace, &head, order, command)?);
    }
    let (status, phase, effect) = if command.succeeded {
        (OrderStatus::Succeeded, Phase::Succeeded, None)
    } else {
        // A missing effect in a report is no proof that there was none.
        let effect = command.effect.unwrap_or(Done::Unknown);
        (OrderStatus::Failed, Phase::Failed, Some(effect))
    };
    let mut reported = order;
    reported.status = status;
    reported.report = Some(OrderReport {
        at: stamp.time,
        executed_at: command.executed_at,
        result: command.result.clone(),
        digest,
        states: command.states.clone(),
    });
    Ok(Transition {
        reply: Reply::Order(Box::new(reported.clone())),
        effects: alloc::vec![Effect::PhaseChanged(head.id)],
        events: alloc::vec![elsewhere(
            namespace,
            Event::Reported(Reported { order: Box::new(reported), phase, effect, by })
        )],
    })
}

/// The worker does not know what its attempt did. That is no final report: one may still follow.
fn doubt_reported(
    ledger: &impl Read,
    namespace: NamespaceId,
    head: &Head,
    order: OrderRow,
    command: &ReportOrder,
) -> Result<Transition, Fault> {
    if head.phase == Phase::InDoubt {
        return Ok(Transition::reply(Reply::Order(Box::new(order))));
    }
    let account = Some(command.result.clone().unwrap_or_else(|| "{}".into()));
    let event = doubt::doubt(
        ledger,
        namespace,
        &order,
        Unknown { why: command.doubt.clone(), account: account.clone() },
    )?;
    Ok(Transition {
        reply: Reply::Order(Box::new(OrderRow { status: OrderStatus::InDoubt, account, ..order })),
        events: alloc::vec![event],
        effects: alloc::vec![Effect::PhaseChanged(head.id)],
    })
}

/// Who reports on an order: `None` for its token. Another namespace's order is unknown to a key.
pub(crate) fn reporter(
    ledger: &impl Read,
    stamp: Stamp,
    envelope: &Envelope,
    token: Option<Digest>,
    namespace: NamespaceId,
    order: &OrderRow,
    head: &Head,
) -> Result<Option<types::AgentId>, Stop> {
    if let Some(token) = token {
        let opens = token == order.token_hash && order.executor.is_none();
        return if opens { Ok(None) } else { Err(Refusal::InvalidKey.into()) };
    }
    let (caller, key) = principal(ledger, envelope, stamp.time)?;
    if key.namespace != namespace {
        return Err(Refusal::UnknownExecution { id: order.id }.into());
    }
    if order.belongs_to(&caller, head) {
        Ok(Some(caller.id))
    } else {
        Err(Refusal::NotYours { id: head.id }.into())
    }
}

/// A person resolves an intent in doubt.
///
/// # Errors
/// Refused for others than reviewers and admins, for the submitter, and unless it is in doubt.
pub(crate) fn resolve(
    ledger: &impl Read,
    stamp: Stamp,
    envelope: &Envelope,
    command: &Resolve,
) -> Result<Transition, Stop> {
    let id = command.intent;
    let (person, key) = credential::principal_who(
        ledger,
        envelope,
        stamp.time,
        Role::may_decide,
        "reviewer or admin",
    )?;
    let head = head_for(ledger, envelope.namespace, &person, id, stamp.time)?;
    if head.phase != Phase::InDoubt {
        return Err(Refusal::NotInDoubt { id, phase: head.phase }.into());
    }
    // Whoever starts an undo does not make its writes, and may be the only reviewer.
    if head.undo.is_none()
        && approve::asked_for_it(ledger, envelope.namespace, &head, &person, key.id)?
    {
        return Err(Refusal::SelfApproval { id }.into());
    }
    let (phase, effect) = if command.succeeded {
        (Phase::Succeeded, None)
    } else {
        (Phase::Failed, Some(command.effect.unwrap_or(Done::Unknown)))
    };
    let decided = Decided {
        at: stamp.time,
        by: Some(person.id),
        name: person.name,
        reason: Some(command.reason.clone()),
        rejection: None,
    };
    // The gate knows what a paused write has sent, and a rollback needs that account.
    if matches!(effect, Some(Done::Unknown | Done::Partial))
        && let Some(order) = paused_order(ledger, envelope.namespace, &head)?
    {
        return Ok(paused::stop(order, decided));
    }
    Ok(Transition {
        reply: Reply::Ended { intent: id, phase, reason: Some(command.reason.clone()) },
        events: alloc::vec![Event::Resolved(Resolved { intent: id, phase, effect, decided })],
        effects: alloc::vec![Effect::PhaseChanged(id)],
    })
}

/// An order expired without a report. Where no call was made there is no doubt. Returns how many
/// windows that touches.
pub(crate) fn order_over(
    ledger: &impl Read,
    namespace: NamespaceId,
    id: types::ids::ExecutionId,
    was_due: LogTime,
    now: LogTime,
    done: &mut Transition,
) -> Result<usize, Fault> {
    let order = state::order(ledger, namespace, id)?;
    let Some(order) = order.filter(|order| order.report.is_none()) else { return Ok(0) };
    let head = state::expect_head(ledger, namespace, order.intent)?;
    if head.phase != Phase::Claimed || head.execution != Some(id) {
        return Ok(0);
    }
    if order.lease.is_some() {
        if now < order.expires_at {
            let event = Event::Order(OrderEvent::LeaseContinued {
                execution: id,
                ends_at: order.expires_at,
            });
            done.events.push(elsewhere(namespace, event));
            return Ok(0);
        }
    } else if was_due != order.expires_at && head.has_early_claim.is_none() {
        // A waiting order was due at another time too, and is to end once.
        return Ok(0);
    }
    let is_silent = Bug::SilenceGivesBack.is_planted() && order.lease.is_some();
    if order.waits() || is_silent {
        let why = "its destination took no further call in time";
        done.events.extend(claim::given_back(namespace, &head, &order, now, Some(why.into())));
    } else {
        done.events.push(doubt::doubt(ledger, namespace, &order, Unknown::default())?);
    }
    done.effects.push(Effect::PhaseChanged(head.id));
    windows::windows_of(ledger, namespace, &head)
}

/// Two reports with the same content have the same digest.
fn report_digest(command: &ReportOrder) -> Digest {
    let said: (bool, Option<Done>, Option<u64>) =
        (command.succeeded, command.effect, command.executed_at);
    let result: &str = command.result.as_deref().unwrap_or_default();
    let words: Vec<u8> = encode(&said);
    Digest::of_parts(&[&words, String::from(result).as_bytes()])
}
