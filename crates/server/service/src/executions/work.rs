//! An order with the data to carry it out, as `execute` and `claim` answer.
//!
//! Invariant: the payload is that of the approved revision, which may not be what the agent sent.

use api::Field;
use http::StatusCode;
use ledger::forms::execution::{OrderRow, OrderStatus};
use ledger::forms::intents::Content;
use serde_json::Value;
use types::LogTime;

use crate::intents::detail::{payload_value, raw};
use crate::request::fields::{Fields, Text};
use crate::request::spans::lease_ms;
use crate::response::answer::{Answer, Answered};
use crate::response::problem::Problem;
use crate::response::redaction::redaction_view;
use crate::response::times::iso;
use crate::state::App;

/// The error for a lease that is not understood.
pub(crate) const LEASE_EXPECTED: &str = "expected a span from 5s to 15m, such as 2m";

/// An order with the data to execute it.
pub(crate) struct Work {
    pub(crate) view: api::Order,
    pub(crate) revision: u32,
    pub(crate) content: Content,
    pub(crate) payload: Option<Vec<u8>>,
}

impl Work {
    /// 201 with all of it.
    pub(crate) async fn answer(self, app: &App) -> Answered<api::ClaimedOrder> {
        let bytes = self.bytes();
        // Wire types have string keys only and cannot fail otherwise.
        let print = move || serde_json::to_vec(&self.into_view()).unwrap_or_default();
        Ok(Answer::bytes(StatusCode::CREATED, app.gate.pool().run(bytes, print).await?))
    }

    pub(crate) fn bytes(&self) -> usize {
        self.payload.as_ref().map_or(0, Vec::len)
    }

    pub(crate) fn into_view(self) -> api::ClaimedOrder {
        let proposal = &self.content.proposal;
        api::ClaimedOrder {
            order: self.view,
            resource: proposal.destination.clone(),
            revision: self.revision,
            payload: payload_value(proposal.payload_kind, self.payload.as_deref()),
            metadata: raw(proposal.metadata.clone()),
            record_count: self.content.record_count,
        }
    }
}

/// The lease that a request asks for, in milliseconds.
pub(crate) fn read_lease(
    fields: &mut Fields,
    field: Field<impl Text>,
) -> Result<Option<u64>, Problem> {
    fields.span(field, lease_ms, LEASE_EXPECTED)
}

/// An order without the data to carry it out.
pub(crate) fn order_view(
    order: &OrderRow,
    content: &Content,
    token: Option<&str>,
    evidence: Option<api::Evidence>,
) -> api::Order {
    let proposal = &content.proposal;
    let report = order.report.as_ref();
    // Also known while the intent is in doubt.
    let account = order.account.as_deref().filter(|_| order.status == OrderStatus::InDoubt);
    let result = report.map_or(account, |report| report.result.as_deref());
    let result: Option<Value> = result.and_then(|result| serde_json::from_str(result).ok());
    let executed_at = report.map(|report| report.executed_at.map_or(report.at, LogTime));
    let states = report.and_then(|report| report.states.as_deref());
    let states = states.filter(|kept| kept.before != kept.after);
    api::Order {
        execution_id: order.id.to_string(),
        intent_id: order.intent.to_string(),
        mode: order.mode.clone(),
        run_by: if order.executor.is_some() { "gate" } else { "caller" }.into(),
        undo_function: states.map(|kept| kept.function.clone()),
        destination: proposal.destination.clone(),
        action: proposal.action.clone(),
        payload_ref: format!("/v1/intents/{}", order.intent),
        payload_hash: proposal.payload_digest.map(|digest| digest.to_string()),
        execution_token: token.map(Into::into),
        target_key: token.and_then(|_| order.target_key.clone()),
        status: order.status.name().into(),
        issued_at: iso(order.issued_at),
        expires_at: iso(order.last()),
        lease_expires_at: order.lease.map(|_| iso(order.expires_at)),
        executed_at: executed_at.map(iso),
        result,
        approval_evidence: evidence,
        attempt: order.attempt,
        fence: order.fence.0,
        traceparent: content.trace.map(|trace| trace.to_string()),
        redacted: content.redacted.as_ref().map(redaction_view),
        legacy: api::legacy::LegacyOrder {
            execution_id: order.id.to_string(),
            // An order is valid for one attempt: a second one needs a person to resolve the first.
            retry_policy: api::legacy::RetryPolicy { max_attempts: 1, backoff_seconds: 0 },
        },
    }
}
