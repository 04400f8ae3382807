//! A claim that comes with a submit: if policy allows the intent, its order is issued in the same
//! log entry.
//!
//! Invariant: only the command that creates an intent claims it this way, and it gets nothing that
//! a separate request for the order would be refused.

use types::{IntentId, Phase, Stamp};

use crate::decide::execution::orders::issue_order;
use crate::decide::transition::Transition;
use crate::forms::execution::{IssueOrder, OrderEvent, SubmitClaim};
use crate::forms::intents::Submitted;
use crate::forms::{Command, Envelope, Event, Fault, Stop};
use crate::query::{Read, outward};

/// The mode of an order whose caller names none.
pub const USUAL_MODE: &str = "runner_exec";

/// The claim that follows a command, once its `events` are recorded.
pub(crate) fn after_submit(
    ledger: &impl Read,
    stamp: Stamp,
    envelope: &Envelope,
    events: &[Event],
) -> Result<Option<Transition>, Fault> {
    let Command::Submit(submit) = &envelope.command else { return Ok(None) };
    let is_allowed = |event: &Event| match event {
        Event::Submitted(Submitted { head, .. }) => head.phase == Phase::Allowed,
        _ => false,
    };
    let Some(claim) = submit.claim.as_deref().filter(|_| events.iter().any(is_allowed)) else {
        return Ok(None);
    };
    let serving = outward::serving(ledger, envelope.namespace, &submit.proposal.destination)?;
    if serving.is_some_and(|destination| destination.has_connector()) {
        return Ok(None);
    }
    match issue_order(ledger, stamp, envelope, &request(submit.intent, claim)) {
        Ok(mut done) => {
            for event in &mut done.events {
                if let Event::Order(OrderEvent::OrderIssued { order, .. }) = event {
                    order.nonce = Some(claim.nonce);
                    order.target_key.clone_from(&claim.target_key);
                }
            }
            Ok(Some(done))
        }
        // The intent stays allowed, for example under a freeze. Asking for its order tells why.
        Err(Stop::Refused(_)) => Ok(None),
        Err(Stop::Fault(fault)) => Err(fault),
    }
}

fn request(intent: IntentId, claim: &SubmitClaim) -> IssueOrder {
    let SubmitClaim { execution, token_hash, token_sealed, lease_ms, .. } = claim.clone();
    let mode = USUAL_MODE.into();
    IssueOrder {
        intent,
        execution,
        mode,
        token_hash,
        token_sealed,
        facts: None,
        lease_ms,
        starter: None,
    }
}
