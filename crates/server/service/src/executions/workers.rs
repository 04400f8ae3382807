//! Workers: they claim allowed intents by destination, and keep their leases by heartbeats.
//!
//! Invariant: the response to a claim has all data that the work needs, in the form that was
//! approved; a worker cannot read an intent before it has claimed it.

use std::time::Duration;

use api::field;
use gate::ClaimRequest;
use http::StatusCode;
use ledger::forms::access::AgentRow;
use ledger::forms::execution::{OrderRow, OrderStatus};
use ledger::forms::{Refusal, Reply};
use ledger::query;
use serde_json::Value;
use types::limits::{CLAIM_DESTINATIONS_MAX, DESTINATION_NAME_CHARS_MAX, LEASE_MS_DEFAULT};
use types::{Role, glob};

use crate::access::permission::Permission;
use crate::access::principal::{Principal, execution_id, unauthorized};
use crate::approvals::evidence::{EvidenceKey, evidence};
use crate::executions::work::{Work, order_view, read_lease};
use crate::operation::content::NoContent;
use crate::operation::{Operation, post};
use crate::request::body::Json;
use crate::request::call::Authed;
use crate::request::fields::Fields;
use crate::request::request_key::request_key;
use crate::request::spans::wait_ms;
use crate::response::answer::{Answer, Answered};
use crate::response::problem::Problem;
use crate::response::refusals::{not_accepted, refused};
use crate::response::times::iso;

const CLAIM: Permission = Permission::role(Role::may_work, "Worker API key required to claim");

pub(crate) fn operations() -> Vec<Operation> {
    vec![
        post("claimOrder", "/v1/executions/claim", CLAIM, claim)
            .summary("Claim an allowed intent (long poll)")
            .statuses(&[201])
            .or::<NoContent>(204),
        post("extendLease", "/v1/executions/{id}/heartbeat", Permission::REPORT, heartbeat)
            .summary("Extend the lease of an order"),
    ]
}

async fn claim(
    call: Authed,
    Json(body, _): Json<api::ClaimRequest>,
) -> Answered<api::ClaimedOrder> {
    let request_key = request_key(&call, &body)?;
    let (request, wait) = read_claim(body.value)?;
    // Linearizable, so that the claim sees every intent that was allowed before it.
    let wanted = request.destinations.clone();
    let ((), point) = call.read(move |_, worker, _| may_claim(worker, &wanted)).await?;
    let over = async {
        tokio::select! {
            () = tokio::time::sleep(wait) => {}
            () = call.app.stopped() => {}
        }
    };
    let claimed = call.app.gate.claim_order(&call.caller, request, request_key, over).await?;
    let Some(issued) = claimed else {
        return Ok(Answer::bytes(StatusCode::NO_CONTENT, Vec::new()).at(point));
    };
    let order = match issued.answer.unwrapped().0 {
        Reply::Order(order) => order.as_ref().clone(),
        _ => return Err(not_accepted(&issued.answer)),
    };
    traces::logs::note_intent(order.intent);
    let (namespace, key) = (call.namespace(), EvidenceKey::of(&call.app.gate));
    let fresh = gate::Freshness::including(issued.answer.index);
    let read = call.read_at(fresh, |state, _, _| {
        let head = query::head(state, namespace, order.intent)?;
        let head = head.ok_or_else(Problem::internal)?;
        // The first response may have been lost, and the order may have expired since.
        let now = query::order(state, namespace, order.id)?;
        if now.is_none_or(|now| now.status != OrderStatus::Scheduled) {
            return Err(refused(&Refusal::OrderOver { id: order.id, phase: head.phase }));
        }
        let (content, payload) =
            query::content_and_payload(state, namespace, head.id, head.revision)?;
        let evidence = evidence(&key, &head, &content, Some(&order));
        let token = issued.token.as_deref();
        let view = order_view(&order, &content, token, evidence);
        Ok(Work { view, revision: head.revision, content, payload })
    });
    let (work, _) = read.await?;
    Ok(work.answer(&call.app).await?.committed(&issued.answer))
}

/// Refuses destinations that the worker is not registered for, since the claim would never succeed.
fn may_claim(worker: &AgentRow, wanted: &[String]) -> Result<(), Problem> {
    let allowed = &worker.allowed_destinations;
    let is_barred = |name: &&String| {
        let is_allowed = allowed.iter().any(|pattern| glob::matches(pattern, name));
        !name.contains('*') && !allowed.is_empty() && !is_allowed
    };
    match wanted.iter().find(is_barred) {
        Some(name) => Err(Problem::forbidden(format!("this worker is not registered for {name}"))),
        None => Ok(()),
    }
}

/// Under the order's token or an API key.
async fn heartbeat(
    reporter: Principal,
    Json(body, _): Json<api::Empty>,
) -> Answered<api::Heartbeat> {
    let app = reporter.app.clone();
    Fields::of(body.value).nothing_else(&[])?;
    let answer = match reporter {
        Principal::OrderToken(call, token) => {
            app.gate.heartbeat_by_token(&token, execution_id(&call)?).await?
        }
        Principal::Key(call) => {
            app.gate.heartbeat_by_key(&call.caller, execution_id(&call)?).await?
        }
        _ => return Err(unauthorized()),
    };
    match &answer.reply {
        Reply::Order(order) => Ok(Answer::ok(&signs_of_life(order)).committed(&answer)),
        Reply::Refused(Refusal::InvalidKey) => Err(unauthorized().committed(&answer)),
        _ => Err(not_accepted(&answer)),
    }
}

fn signs_of_life(order: &OrderRow) -> api::Heartbeat {
    api::Heartbeat {
        execution_id: order.id.to_string(),
        intent_id: order.intent.to_string(),
        status: order.status.name().into(),
        lease_expires_at: order.lease.map(|_| iso(order.expires_at)),
        expires_at: iso(order.last()),
    }
}

fn read_claim(body: Value) -> Result<(ClaimRequest, Duration), Problem> {
    let mut fields = Fields::of(body);
    let field = field!(api::ClaimRequest, destinations);
    let mut destinations = fields.strings(field)?;
    if destinations.len() > CLAIM_DESTINATIONS_MAX {
        let message = format!("more than {CLAIM_DESTINATIONS_MAX} items; patterns take fewer");
        return Err(Problem::field(fields.path(field), message));
    }
    let is_name =
        |name: &String| !name.is_empty() && name.chars().count() <= DESTINATION_NAME_CHARS_MAX;
    if let Some(at) = destinations.iter().position(|name| !is_name(name)) {
        let message = format!("expected 1 to {DESTINATION_NAME_CHARS_MAX} characters");
        return Err(Problem::field(format!("{}[{at}]", fields.path(field)), message));
    }
    destinations.sort_unstable();
    destinations.dedup();
    let expected = "expected a span up to 60s, such as 30s";
    let wait = fields.span(field!(api::ClaimRequest, wait), wait_ms, expected)?;
    let lease = read_lease(&mut fields, field!(api::ClaimRequest, lease))?;
    let restores = fields.strings(field!(api::ClaimRequest, restores))?;
    fields.nothing_else(&[])?;
    let lease_ms = lease.unwrap_or(LEASE_MS_DEFAULT);
    Ok((
        ClaimRequest { destinations, lease_ms, restores },
        Duration::from_millis(wait.unwrap_or(0)),
    ))
}
