//! The service `Intents`: submitting, reading, executing, reporting, and the feed.

use std::collections::BTreeMap;

use api::field;
use proto::gate::intents_server::Intents;
use proto::gate::{
    ChangesReply, ChangesRequest, EqualIntent, ExecuteRequest, GetRequest, Intent, Order,
    ReportRequest, SubmitRequest, WatchRequest,
};
use serde_json::value::RawValue;
use tonic::{Request, Response, Status};

use crate::http::{Http, JsonResponse};
use crate::question::Question;
use crate::refusal::broken;
use crate::texts::time;
use crate::{bodies, feed};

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
        let body = bodies::submit(&message)?;
        let question = Question::post(&["v1", "intents"], &body);
        let question = question.with("proof", if message.prove { "1" } else { "" });
        let question = question.with("key_lifetime", &message.key_lifetime);
        submitted(&self.0.ask(question, &caller).await?)
    }

    async fn get(&self, request: Request<GetRequest>) -> Result<Response<Intent>, Status> {
        let (caller, _, GetRequest { id, wait, until, freshness }) = request.into_parts();
        let question = Question::get(&["v1", "intents", &id]).with_freshness(freshness);
        let question = question.with("wait", &wait).with("until", &until);
        intent(&self.0.ask(question, &caller).await?)
    }

    async fn execute(&self, request: Request<ExecuteRequest>) -> Result<Response<Order>, Status> {
        let (caller, _, message) = request.into_parts();
        let body = bodies::execute(&message)?;
        let question = Question::post(&["v1", "intents", &message.intent_id, "execute"], &body);
        let answer = self.0.ask(question, &caller).await?;
        let api::ClaimedOrder { order, revision, payload, .. } = answer.read()?;
        let payload = Some(String::from(Box::<str>::from(payload))).filter(|text| text != "null");
        let payload = payload.filter(|text| revision > 1 || text.len() <= PAYLOAD_BYTES_MAX);
        order_reply(&answer, order, payload)
    }

    async fn report(&self, request: Request<ReportRequest>) -> Result<Response<Order>, Status> {
        let (caller, _, message) = request.into_parts();
        let body = bodies::report(&message)?;
        let id = &message.execution_id;
        let question = Question::post(&["v1", "executions", id, "report"], &body);
        let answer = self.0.ask(question, &caller).await?;
        order_reply(&answer, answer.read()?, None)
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

/// Converts the answer to a submit.
fn submitted(answer: &JsonResponse) -> Result<Response<Intent>, Status> {
    let api::SubmitAnswer { intent, notes, .. } = answer.read()?;
    let mut message = Intent {
        id: intent.intent_id,
        phase: intent.phase.to_string(),
        revision: intent.revision,
        approval_digest: intent.approval_digest,
        required_approvals: intent.required_approvals,
        joined: intent.joined,
        held_back: intent.held_back.unwrap_or_default(),
        undone_by: intent.undone_by.unwrap_or_default(),
        expires_at: Some(time(&intent.expires_at)?),
        document: answer.document(),
        equal_intents: notes.equal_intents.into_iter().map(equal_intent).collect(),
        ..Default::default()
    };
    // A submit that joined an open intent has no decision of its own.
    if let Some(created) = intent.created {
        message.resource = created.resource;
        message.reason_code = created.reason_code;
        message.reason_detail = created.reason_detail.unwrap_or_default();
        message.policy_version = created.policy_version;
        message.created_at = Some(time(&created.created_at)?);
    }
    Ok(answer.reply(message))
}

/// Converts the answer to a read.
fn intent(answer: &JsonResponse) -> Result<Response<Intent>, Status> {
    let api::Intent { summary, held_back, equal_intents, undone_by, .. } = answer.read()?;
    Ok(answer.reply(Intent {
        id: summary.id,
        phase: summary.phase.to_string(),
        resource: summary.resource,
        revision: summary.revision,
        approval_digest: summary.approval_digest,
        required_approvals: summary.required_approvals,
        reason_code: summary.reason_code,
        reason_detail: summary.reason_detail.unwrap_or_default(),
        policy_version: summary.policy_version,
        created_at: Some(time(&summary.created_at)?),
        joined: false,
        held_back: held_back.unwrap_or_default(),
        undone_by: undone_by.unwrap_or_default(),
        expires_at: Some(time(&summary.expires_at)?),
        document: answer.document(),
        equal_intents: equal_intents.into_iter().map(equal_intent).collect(),
    }))
}

fn equal_intent(api::EqualIntent { id, phase, .. }: api::EqualIntent) -> EqualIntent {
    EqualIntent { id, phase: phase.to_string() }
}

fn order_reply(
    answer: &JsonResponse,
    order: api::Order,
    payload: Option<String>,
) -> Result<Response<Order>, Status> {
    // The payload has its own field. Repeating it in the document would double the message.
    let mut document: BTreeMap<String, &RawValue> = answer.read()?;
    document.remove(field!(api::ClaimedOrder, payload).name());
    Ok(answer.reply(Order {
        execution_id: order.execution_id,
        intent_id: order.intent_id,
        status: order.status.to_string(),
        token: order.execution_token.unwrap_or_default(),
        fence: order.fence,
        expires_at: Some(time(&order.expires_at)?),
        document: serde_json::to_string(&document).map_err(|error| broken(&error))?,
        payload: payload.unwrap_or_default(),
    }))
}
