//! What the executor has to do for an intent, and which intents it has something to do for.

use alloc::boxed::Box;
use alloc::vec::Vec;

use types::{ExecutionId, IntentId, LogIndex, NamespaceId, Phase};

use crate::forms::execution::OrderRow;
use crate::forms::intents::Head;
use crate::forms::{Fault, table};
use crate::query::execution::claims::executor_claims;
use crate::query::read::Read;
use crate::query::retries::waits_for_lookup;
use crate::query::{outward, previews, state};

/// The executor's next step for an intent.
#[derive(Debug, Clone, PartialEq)]
pub enum Step {
    /// Read the rows that it would change.
    ReadRows,
    /// Read them again after a passing fault. People can decide meanwhile.
    RetryRows,
    /// Claim it.
    Claim,
    /// Claim this order, which a caller has requested.
    Begin(Box<OrderRow>),
    /// Carry out this order, which is already claimed.
    Call(Box<OrderRow>),
}

/// A position in the executor's lists, which are read in this order.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum PendingCursor {
    /// The open claims. There are few, so they are read at once.
    #[default]
    Claims,
    /// The previews after this one.
    Previews(Option<(NamespaceId, IntentId)>),
    /// The requested orders after this one.
    Orders(Option<ExecutionId>),
    /// The runnable intents after this one.
    Intents(Option<(NamespaceId, IntentId)>),
}

/// A part of the executor's lists.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PendingPage {
    /// The listed intents.
    pub intents: Vec<(NamespaceId, IntentId)>,
    /// Where to continue, unless this is the last page.
    pub next: Option<PendingCursor>,
}

/// The step that the executor of this epoch owes an intent, even if something holds it back. It
/// owes none while the intent's look-ups are retried, and is woken when they answer.
pub fn next_step(
    ledger: &(impl Read + ?Sized),
    epoch: LogIndex,
    namespace: NamespaceId,
    head: &Head,
) -> Result<Option<Step>, Fault> {
    Ok(match (head.phase, head.execution) {
        (Phase::Held, _) => previews::preview_row(ledger, namespace, head.id)?.and_then(|row| {
            row.wanted.map(|_| Step::ReadRows).or(row.retry.map(|_| Step::RetryRows))
        }),
        (Phase::Allowed, _) if waits_for_lookup(ledger, head)? => None,
        (Phase::Allowed, _) => head.runs_by.map(|_| Step::Claim),
        (Phase::InDoubt, _) => {
            ledger.get(&table::runnable(namespace, head.id))?.map(|_| Step::Claim)
        }
        (Phase::Claimed, Some(execution)) => match state::order(ledger, namespace, execution)? {
            Some(order) if order.waits() && waits_for_lookup(ledger, head)? => None,
            Some(order) if order.waits() => Some(Step::Begin(Box::new(order))),
            Some(order) if order.executor.is_some_and(|claim| claim.epoch == epoch) => {
                Some(Step::Call(Box::new(order)))
            }
            _ => None,
        },
        _ => None,
    })
}

/// Lists intents that have a [`next_step`], and stops at the first list that yields `limit`.
pub fn pending_page(
    ledger: &(impl Read + ?Sized),
    mut cursor: PendingCursor,
    limit: usize,
) -> Result<PendingPage, Fault> {
    let (mut intents, last) = (Vec::new(), limit.saturating_sub(1));
    if cursor == PendingCursor::Claims {
        for id in executor_claims(ledger, usize::MAX)? {
            let found = state::find_order(ledger, id)?;
            intents.extend(found.map(|(namespace, order)| (namespace, order.intent)));
        }
        cursor = PendingCursor::Previews(None);
    }
    if let PendingCursor::Previews(after) = cursor {
        let rows = previews::rows_wanted(ledger, after, limit)?;
        let more = rows.get(last).map(|row| PendingCursor::Previews(Some(*row)));
        cursor = more.unwrap_or(PendingCursor::Orders(None));
        intents.extend(rows);
    }
    if let PendingCursor::Orders(after) = cursor {
        let rows = outward::waiting_orders(ledger, after, limit)?;
        let more = rows.get(last).map(|(order, ..)| PendingCursor::Orders(Some(*order)));
        cursor = more.unwrap_or(PendingCursor::Intents(None));
        intents.extend(rows.into_iter().map(|(_, namespace, intent)| (namespace, intent)));
    }
    let mut next = Some(cursor);
    if let PendingCursor::Intents(after) = cursor {
        let rows = outward::runnable(ledger, after, limit)?;
        next = rows.get(last).map(|row| PendingCursor::Intents(Some(*row)));
        intents.extend(rows);
    }
    Ok(PendingPage { intents, next })
}
