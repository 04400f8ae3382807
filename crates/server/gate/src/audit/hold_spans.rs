//! The spans of intents that wait for people.
//!
//! A hold can outlast any process, so no node keeps its span open. The leader follows the audit
//! log instead. When a hold ends, it creates the span from the times in the intent's trail.

use std::ops::Range;
use std::sync::Arc;
use std::time::{Duration, SystemTime};

use ledger::forms::Fault;
use ledger::forms::audit::{Leaf, LeafBody};
use ledger::query::{self, Read};
use traces::{Span, TraceContext};
use types::{IntentId, LogTime, Phase};

use crate::errors::GateError;
use crate::handle::Gate;

/// The shortest pause between two reads of new leaves.
const PAUSE: Duration = Duration::from_millis(200);
/// Leaves that are read at a time.
const PAGE_LEAVES: u64 = 2_000;
/// An intent has one leaf for each vote, revision and notification. A hold that ends after more
/// than this many gets no span.
const TRAIL_LEAVES_MAX: usize = 1_000;

/// Records a span for each hold that ends while this node leads. It runs until it is dropped.
pub async fn run_hold_spans(gate: Arc<Gate>) {
    let (mut next, mut wakeups) = (None, gate.wakeups(PAUSE));
    loop {
        let gate = gate.clone();
        match platform::blocking(move || record_page(&gate, next)).await {
            Ok(Ok(unread)) => {
                next = Some(unread.start);
                if !unread.is_empty() {
                    continue;
                }
            }
            Ok(Err(error)) => {
                tracing::warn!(%error, "cannot read the audit log for traces");
                next = None;
            }
            Err(_) => next = None,
        }
        wakeups.after_entry().await;
    }
}

/// Handles the leaves from `from` on, and returns those that are left.
fn record_page(gate: &Gate, from: Option<u64>) -> Result<Range<u64>, GateError> {
    let (size, _) = gate.look(|state, _| Ok(query::tree_size(state)?))?;
    // A follower keeps up, so that it continues from here if it is elected. It asks for its role
    // last, or it might skip leaves that it has just added as the new leader.
    let Some(from) = from.filter(|from| *from < size && gate.leading_term().is_some()) else {
        return Ok(size..size);
    };
    let to = size.min(from + PAGE_LEAVES);
    gate.look(|state, _| {
        for leaf in query::leaves_in(state, from..to)? {
            if let (Some(intent), Some(phase)) = (leaf.intent, phase_after_hold(&leaf.body)) {
                record_hold(state, &leaf, intent, phase)?;
            }
        }
        Ok(())
    })?;
    Ok(to..size)
}

/// The phase that an intent enters with this leaf, if such a leaf can end a hold.
fn phase_after_hold(body: &LeafBody) -> Option<Phase> {
    match body {
        LeafBody::Allowed => Some(Phase::Allowed),
        LeafBody::Ended { phase, .. } => Some(*phase),
        _ => None,
    }
}

fn record_hold(state: &dyn Read, end: &Leaf, intent: IntentId, phase: Phase) -> Result<(), Fault> {
    let Some(head) = query::head(state, end.namespace, intent)? else { return Ok(()) };
    let trace = query::content(state, end.namespace, intent, head.revision)?.trace;
    let Some(parent) = trace.filter(|trace| trace.is_sampled) else { return Ok(()) };
    let trail = query::trail_of(state, end.namespace, &head, None, TRAIL_LEAVES_MAX)?;
    let leaves: Vec<Leaf> = trail.entries.into_iter().map(|(leaf, _)| leaf).collect();
    let Some(position) = leaves.iter().position(|leaf| leaf.sequence == end.sequence) else {
        return Ok(());
    };
    let Some(first) = hold_start(leaves[..position].iter().map(|leaf| &leaf.body)) else {
        return Ok(());
    };
    let mut span = Span::since("gate.hold", parent, system_time(leaves[first].time));
    span.set(traces::INTENT_ID, || intent.to_string());
    span.set(traces::INTENT_PHASE, || phase.name());
    if let Some(hold) = span.context() {
        leaves[first..=position].iter().for_each(|leaf| record_decision(hold, leaf));
    }
    span.end_at(system_time(end.time));
    Ok(())
}

/// The position of the leaf that began the hold, if the intent is held after these leaves.
fn hold_start<'a>(bodies: impl Iterator<Item = &'a LeafBody>) -> Option<usize> {
    bodies.enumerate().fold(None, |start, (position, body)| match body {
        body if body.holds_for_review() => start.or(Some(position)),
        body if phase_after_hold(body).is_some() => None,
        _ => start,
    })
}

/// Records what a person did during a hold, as a span without duration.
fn record_decision(hold: TraceContext, leaf: &Leaf) {
    let name = match leaf.body {
        LeafBody::Approved { .. } => "gate.approve",
        LeafBody::Revised(_) => "gate.revise",
        LeafBody::Ended { phase: Phase::Rejected, .. } => "gate.reject",
        _ => return,
    };
    let mut span = Span::since(name, hold, system_time(leaf.time));
    if let Some(actor) = leaf.actor {
        span.set(traces::PRINCIPAL_ID, || actor.to_string());
    }
    span.set_number("gate.audit.sequence", leaf.sequence);
    span.end_at(system_time(leaf.time));
}

fn system_time(time: LogTime) -> SystemTime {
    SystemTime::UNIX_EPOCH + Duration::from_millis(time.0)
}

#[cfg(test)]
mod tests {
    use types::{Digest, ExecutionId, Outcome};

    use super::*;

    #[test]
    #[rustfmt::skip]
    fn a_hold_starts_at_the_first_leaf_that_holds_the_intent() {
        let rejudged = LeafBody::PolicyChanged {
            policy_version: 2,
            rules_digest: Digest([0; 32]),
            outcome: Outcome::Hold,
            approval_digest: Digest([0; 32]),
            is_retry: None,
        };
        let drifted = LeafBody::Drifted(ExecutionId(1), None);
        let (allowed, other) = (LeafBody::Allowed, LeafBody::Expiring);
        let cases: [(&[&LeafBody], _); 5] = [
            (&[&other],                               None),
            (&[&other, &rejudged, &rejudged, &other], Some(1)),
            (&[&rejudged, &allowed],                  None),
            (&[&rejudged, &allowed, &drifted],        None),
            (&[&rejudged, &allowed, &rejudged],       Some(2)),
        ];
        for (bodies, start) in cases {
            assert_eq!(hold_start(bodies.iter().copied()), start, "{bodies:?}");
        }
    }
}
