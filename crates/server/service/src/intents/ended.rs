//! `Gate-Wait`: a submit waits while the gate carries its intent out, and answers with the outcome.
//!
//! It is a header so that it is no part of the request that an `Idempotency-Key` is bound to.
//! Invariant: the outcome is read after the submit's own entry, so it is linearizable without
//! another round to the majority. It shows only what reading the intent and its order would show.

use std::time::Duration;

use cluster_log::ReadPoint;
use gate::{CommandReply, Freshness, Until};
use http::{HeaderMap, HeaderName};
use ledger::forms::Reply;
use tokio::time::Instant;
use types::{IntentId, LogIndex, Phase};

use crate::executions::orders::read_order;
use crate::intents::read::{read_rows, waited};
use crate::request::LOG_TARGET;
use crate::request::call::{Authed, only_one};
use crate::request::spans::wait_ms;
use crate::response::problem::Problem;

const WAIT: HeaderName = HeaderName::from_static("gate-wait");

/// An intent that has ended while its submit waited.
pub(super) struct Ended {
    pub(super) view: Box<api::Ended>,
    pub(super) point: ReadPoint,
    /// The size of its payload.
    pub(super) bytes: usize,
}

/// Until when a submit waits, if it asks to. Its look-ups and its commit count towards that time.
pub(super) fn deadline(headers: &HeaderMap) -> Result<Option<Instant>, Problem> {
    let Some(header) = only_one(headers, &WAIT)? else { return Ok(None) };
    let problem = || Problem::field("Gate-Wait", "expected a span up to 60s, such as 2s");
    let span = header.to_str().ok().and_then(wait_ms).ok_or_else(problem)?;
    Ok(Some(Instant::now() + Duration::from_millis(span)))
}

/// Waits for the end of the intent that a submit has created. A repeat does not wait, so that a
/// caller whose answer was lost gets the intent's id at once.
pub(super) async fn wait(call: &Authed, answer: &CommandReply, ends: Instant) -> Option<Ended> {
    let Reply::Submitted(head, _) = &answer.reply else { return None };
    if !matches!(head.phase, Phase::Held | Phase::Allowed) {
        return None;
    }
    // The intent is stored, so the submit must not fail. Reading the intent gives the caller the
    // error.
    wait_and_read(call, head.id, answer.index, ends).await.unwrap_or_else(|problem| {
        let code = problem.code().name();
        tracing::debug!(target: LOG_TARGET, code, "the outcome of a submit is not shown");
        None
    })
}

async fn wait_and_read(
    call: &Authed,
    id: IntentId,
    submitted: LogIndex,
    ends: Instant,
) -> Result<Option<Ended>, Problem> {
    if !waited(call, id, Until::Idle, ends).await? {
        return Ok(None);
    }
    let freshness = Freshness::including(submitted);
    let (rows, point) = read_rows(call, id, freshness).await?;
    if !rows.head.phase.is_terminal() {
        return Ok(None);
    }
    let order = match rows.head.execution {
        Some(order) => Some(read_order(call, order, freshness).await?.0),
        None => None,
    };
    let bytes = rows.bytes();
    let view = call.print(bytes, move || Box::new(api::Ended { intent: rows.view(), order }));
    Ok(Some(Ended { view: view.await?, point, bytes }))
}
