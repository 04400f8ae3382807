//! The service `Intents`: submitting, reading, executing, reporting, and the feed.

use std::collections::BTreeMap;

use proto::gate::intents_server::Intents;
use proto::gate::{
    ChangesReply, ChangesRequest, EqualIntent, ExecuteRequest, GetRequest, Intent, Order,
    ReportRequest, SubmitRequest, WatchRequest,
};
use serde::{Deserialize, Serialize};
use serde_json::json;
use serde_json::value::RawValue;
use tonic::{Request, Response, Status};

use crate::feed;
use crate::http::{Http, JsonResponse};
use crate::question::Question;
use crate::refusal::broken;
use crate::texts::{iso, raw_json, said, time};

/// Bytes of an unrevised payload that an order repeats: clients accept 4 MiB by default, and one
/// that cannot read its order leaves the intent in doubt.
const PAYLOAD_BYTES_MAX: usize = 3 * 1024 * 1024;

/// Implements it.
pub(crate) struct IntentsService(pub(crate) Http);

#[tonic::async_trait]
impl Intents for IntentsService {
    type WatchStream = feed::Replies;

    async fn submit(&self, request: Request<SubmitRequest>) -> Result<Response<Intent>, Status> {
        let (caller, _, message) = request.into_parts();
        let body = Proposal::of(&message)?;
        let question = Question::post(&["v1", "intents"], &body);
        let question = question.with("proof", if message.prove { "1" } else { "" });
        intent(&self.0.ask(question, &caller).await?)
    }

    async fn get(&self, request: Request<GetRequest>) -> Result<Response<Intent>, Status> {
        let (caller, _, GetRequest { id, wait, until, freshness }) = request.into_parts();
        let question = Question::get(&["v1", "intents", &id]).with_freshness(freshness);
        let question = question.with("wait", &wait).with("until", &until);
        intent(&self.0.ask(question, &caller).await?)
    }

    async fn execute(&self, request: Request<ExecuteRequest>) -> Result<Response<Order>, Status> {
        let (caller, _, ExecuteRequest { intent_id, mode }) = request.into_parts();
        let body = json!({ "mode": said(&mode) });
        let question = Question::post(&["v1", "intents", &intent_id, "execute"], &body);
        order(&self.0.ask(question, &caller).await?)
    }

    async fn report(&self, request: Request<ReportRequest>) -> Result<Response<Order>, Status> {
        let (caller, _, message) = request.into_parts();
        let body = Report {
            status: &message.status,
            effect: said(&message.effect),
            result: raw_json("result", &message.result)?,
            executed_at: iso(message.executed_at),
        };
        let id = &message.execution_id;
        let question = Question::post(&["v1", "executions", id, "report"], &body);
        order(&self.0.ask(question, &caller).await?)
    }

    async fn changes(
        &self,
        request: Request<ChangesRequest>,
    ) -> Result<Response<ChangesReply>, Status> {
        let (caller, _, message) = request.into_parts();
        feed::poll(&self.0, &caller, message).await
    }

    async fn watch(
        &self,
        request: Request<WatchRequest>,
    ) -> Result<Response<Self::WatchStream>, Status> {
        let (caller, _, WatchRequest { after }) = request.into_parts();
        feed::watch(self.0.clone(), caller, after).await
    }
}

/// The body of a submit. Unlike [`api::SubmitRequest`] it passes the caller's JSON on unparsed, and
/// writes null for what is absent, which stored `Idempotency-Key`s are bound to.
#[derive(Serialize)]
struct Proposal<'m> {
    resource: Option<&'m str>,
    action: Option<&'m str>,
    trigger: Option<&'m str>,
    policy: Option<&'m str>,
    payload: Option<&'m RawValue>,
    metadata: Option<&'m RawValue>,
    record_count: Option<u64>,
    estimated_value_usd: Option<&'m RawValue>,
    sensitivity_tags: &'m [String],
    idempotency_key: Option<&'m str>,
    on_behalf_of: Option<&'m str>,
    expires_in: Option<&'m str>,
    profile: Option<&'m str>,
    /// Absent unless asked for, so that the body under a kept `Idempotency-Key` stays the same.
    #[serde(skip_serializing_if = "Option::is_none")]
    join: Option<bool>,
    #[serde(skip_serializing_if = "Option::is_none")]
    context: Option<&'m RawValue>,
}

impl<'m> Proposal<'m> {
    fn of(message: &'m SubmitRequest) -> Result<Self, Status> {
        Ok(Self {
            resource: said(&message.resource),
            action: said(&message.action),
            trigger: said(&message.trigger),
            policy: said(&message.policy),
            payload: raw_json("payload", &message.payload)?,
            metadata: raw_json("metadata", &message.metadata)?,
            record_count: message.record_count,
            estimated_value_usd: raw_json("estimated_value_usd", &message.estimated_value_usd)?,
            sensitivity_tags: &message.sensitivity_tags,
            idempotency_key: said(&message.idempotency_key),
            on_behalf_of: said(&message.on_behalf_of),
            expires_in: said(&message.expires_in),
            profile: said(&message.profile),
            join: message.join.then_some(true),
            context: raw_json("context", &message.context)?,
        })
    }
}

/// The body of a report.
#[derive(Serialize)]
struct Report<'m> {
    status: &'m str,
    effect: Option<&'m str>,
    result: Option<&'m RawValue>,
    executed_at: Option<String>,
}

/// The fields that responses to a submit and to a read share. Reading [`api::Intent`] instead would
/// copy the payload and parse the trail, which are passed on as text.
#[derive(Deserialize)]
struct IntentView {
    #[serde(rename = "intentId")]
    id: String,
    phase: String,
    #[serde(default)]
    joined: bool,
    held_back: Option<String>,
    resource: Option<String>,
    revision: u32,
    approval_digest: String,
    required_approvals: u32,
    reason_code: Option<String>,
    reason_detail: Option<String>,
    policy_version: Option<u64>,
    created_at: Option<String>,
    expires_at: String,
    #[serde(default)]
    equal_intents: Vec<api::EqualIntent>,
}

fn intent(answer: &JsonResponse) -> Result<Response<Intent>, Status> {
    let view: IntentView = answer.read()?;
    let equal = |api::EqualIntent { id, phase, .. }| EqualIntent { id, phase };
    Ok(answer.reply(Intent {
        id: view.id,
        phase: view.phase,
        resource: view.resource.unwrap_or_default(),
        revision: view.revision,
        approval_digest: view.approval_digest,
        required_approvals: view.required_approvals,
        reason_code: view.reason_code.unwrap_or_default(),
        reason_detail: view.reason_detail.unwrap_or_default(),
        policy_version: view.policy_version.unwrap_or_default(),
        created_at: view.created_at.as_deref().map(time).transpose()?,
        joined: view.joined,
        held_back: view.held_back.unwrap_or_default(),
        expires_at: Some(time(&view.expires_at)?),
        document: answer.document(),
        equal_intents: view.equal_intents.into_iter().map(equal).collect(),
    }))
}

/// The fields that all responses about an order share.
#[derive(Deserialize)]
struct OrderView {
    execution_id: String,
    intent_id: String,
    status: String,
    execution_token: Option<String>,
    fence: u64,
    revision: Option<u32>,
    expires_at: String,
}

fn order(answer: &JsonResponse) -> Result<Response<Order>, Status> {
    let view: OrderView = answer.read()?;
    let mut members: BTreeMap<String, &RawValue> = answer.read()?;
    let is_revised = view.revision.is_some_and(|revision| revision > 1);
    let payload = members.remove("payload").map(RawValue::get).filter(|text| *text != "null");
    let payload = payload.filter(|text| is_revised || text.len() <= PAYLOAD_BYTES_MAX);
    Ok(answer.reply(Order {
        execution_id: view.execution_id,
        intent_id: view.intent_id,
        status: view.status,
        token: view.execution_token.unwrap_or_default(),
        fence: view.fence,
        expires_at: Some(time(&view.expires_at)?),
        document: serde_json::to_string(&members).map_err(|error| broken(&error))?,
        payload: payload.unwrap_or_default().to_owned(),
    }))
}
