//! Attempts without an outcome, and whether another claim may follow them.
//!
//! Invariant: a target that is not idempotent gets another claim only after an attempt that has
//! reported every request that it sent.

use alloc::string::String;
use alloc::vec::Vec;

use failpoints::Bug;
use types::limits::{CONNECTOR_TIMEOUT_MS_MAX, EXECUTOR_ATTEMPTS_MAX};
use types::{Destination, Feature, LogTime, NamespaceId, Stamp};

use crate::decide::execution::claim::given_back;
use crate::forms::execution::{DoubtBegan, Interruption, OrderRow};
use crate::forms::intents::Head;
use crate::forms::{Event, Fault, elsewhere};
use crate::query::outward::serving_intent;
use crate::query::{Read, state};

/// Why the outcome of an attempt is unknown, and what is known nevertheless.
#[derive(Default)]
pub(crate) struct Unknown {
    pub(crate) why: Option<String>,
    pub(crate) account: Option<String>,
}

/// An attempt that made no call. An earlier one that is in doubt may have had an effect.
pub(crate) fn not_started(
    ledger: &impl Read,
    stamp: Stamp,
    namespace: NamespaceId,
    order: &OrderRow,
    why: Option<String>,
) -> Result<Vec<Event>, Fault> {
    if order.interruption == Some(Interruption::Resumed) {
        return Ok(alloc::vec![interrupted(namespace, order, Unknown { why, account: None })]);
    }
    if order.follows_a_doubt() && state::has_feature(ledger, Feature::UnsentRetries)? {
        // The next claim checks that the write may still be repeated.
        let event = Event::DoubtBegan(DoubtBegan {
            intent: order.intent,
            execution: order.id,
            why,
            account: None,
            repeats: true,
            is_interrupted: false,
            is_unsent: true,
        });
        return Ok(alloc::vec![elsewhere(namespace, event)]);
    }
    if order.follows_a_doubt() {
        return Ok(alloc::vec![doubt(ledger, namespace, order, Unknown { why, account: None })?]);
    }
    let head = state::expect_head(ledger, namespace, order.intent)?;
    Ok(given_back(namespace, &head, order, stamp.time, why))
}

/// An attempt with unknown outcome.
pub(crate) fn doubt(
    ledger: &impl Read,
    namespace: NamespaceId,
    order: &OrderRow,
    Unknown { why, account }: Unknown,
) -> Result<Event, Fault> {
    let head = state::expect_head(ledger, namespace, order.intent)?;
    let repeats = match order.executor {
        Some(_) => match serving_intent(ledger, namespace, &head)? {
            Some(destination) => repeats(ledger, namespace, &head, &destination)?,
            None => false,
        },
        None => false,
    };
    let (intent, execution) = (order.intent, order.id);
    let event = Event::DoubtBegan(DoubtBegan {
        intent,
        execution,
        why,
        account,
        repeats,
        is_interrupted: false,
        is_unsent: false,
    });
    Ok(elsewhere(namespace, event))
}

/// An attempt that stopped between two requests of a list: why, and how far it came.
pub(crate) fn interrupted(
    namespace: NamespaceId,
    order: &OrderRow,
    Unknown { why, account }: Unknown,
) -> Event {
    let (intent, execution) = (order.intent, order.id);
    // The next claim checks that the document is still the same.
    let event = Event::DoubtBegan(DoubtBegan {
        intent,
        execution,
        why,
        account,
        repeats: true,
        is_interrupted: true,
        is_unsent: false,
    });
    elsewhere(namespace, event)
}

/// Whether another claim is allowed: the same document still serves the intent, and either the last
/// attempt was interrupted, or the destination is idempotent and attempts are left.
pub(crate) fn repeats(
    ledger: &impl Read,
    namespace: NamespaceId,
    head: &Head,
    destination: &Destination,
) -> Result<bool, Fault> {
    let Some(execution) = head.execution else { return Ok(false) };
    let Some(last) = state::order(ledger, namespace, execution)? else { return Ok(false) };
    let may_retry = (destination.may_repeat() || Bug::DoubtTriedAgain.is_planted())
        && head.attempts < EXECUTOR_ATTEMPTS_MAX;
    Ok(last.executor.is_some_and(|claim| claim.destination == destination.digest)
        && (may_retry || last.was_interrupted()))
}

/// The target has forgotten the idempotency key of the first call, or will during another one: it
/// would treat a retry as a new call.
pub(crate) fn is_forgotten(
    ledger: &impl Read,
    namespace: NamespaceId,
    head: &Head,
    destination: &Destination,
    now: LogTime,
) -> Result<bool, Fault> {
    let level = state::feature_level(ledger)?;
    let (Some(lives_ms), Some(last)) = (destination.key_lives_ms(level), head.execution) else {
        return Ok(false);
    };
    let last = state::order(ledger, namespace, last)?;
    // After a restore, the first call may have been one that was lost.
    let key = state::shared_content(ledger, namespace, head)?.target_key;
    let first = key.and_then(|key| key.in_use_since);
    let first = first.or(last.map(|last| last.first_at.unwrap_or(last.issued_at)));
    let over = now.plus_ms(u64::from(CONNECTOR_TIMEOUT_MS_MAX));
    Ok(first.is_none_or(|first| over >= first.plus_ms(lives_ms)))
}
