//! Converts request messages to the request types of the HTTP API.
//!
//! Invariants: JSON from the caller reaches the HTTP API unparsed, so that its strict parser sees
//! duplicate keys and applies its limits. A body has the same nulls as in earlier releases, because
//! a stored `Idempotency-Key` is bound to them.

use std::collections::BTreeMap;

use proto::gate::{ExecuteRequest, ReportRequest, SubmitRequest};
use serde::Serialize;
use serde_json::value::RawValue;
use serde_json::{Map, Value};
use tonic::Status;

use crate::refusal::broken;
use crate::texts::{iso, raw_json, said};

/// The members of a submit that are sent as null if they have no value.
const SUBMIT_NULLS: &[&str] = &[
    "resource",
    "action",
    "trigger",
    "policy",
    "payload",
    "metadata",
    "record_count",
    "estimated_value_usd",
    "idempotency_key",
    "on_behalf_of",
    "expires_in",
    "profile",
];

/// A request of the HTTP API, together with the members that the caller wrote as JSON.
#[derive(Serialize)]
pub(crate) struct RequestBody<'m> {
    #[serde(flatten)]
    typed: Map<String, Value>,
    #[serde(flatten)]
    unparsed: BTreeMap<&'static str, &'m RawValue>,
}

impl<'m> RequestBody<'m> {
    fn new(request: &impl Serialize, nulls: &[&str]) -> Result<Self, Status> {
        let Ok(Value::Object(mut typed)) = serde_json::to_value(request) else {
            return Err(broken(&"its request is not a JSON object"));
        };
        for name in nulls {
            typed.entry(*name).or_insert(Value::Null);
        }
        Ok(Self { typed, unparsed: BTreeMap::new() })
    }

    fn with_json(mut self, name: &'static str, text: &'m str) -> Result<Self, Status> {
        if let Some(json) = raw_json(name, text)? {
            self.typed.shift_remove(name);
            self.unparsed.insert(name, json);
        }
        Ok(self)
    }
}

/// Returns the body of `POST /v1/intents`.
pub(crate) fn submit(message: &SubmitRequest) -> Result<RequestBody<'_>, Status> {
    let fields = api::IntentFields {
        resource: optional(&message.resource),
        action: optional(&message.action),
        trigger: optional(&message.trigger),
        policy: optional(&message.policy),
        record_count: message.record_count,
        sensitivity_tags: Some(message.sensitivity_tags.clone()),
        idempotency_key: optional(&message.idempotency_key),
        on_behalf_of: optional(&message.on_behalf_of),
        on_behalf_of_verified: message.on_behalf_of_verified.then_some(true),
        expires_in: optional(&message.expires_in),
        profile: optional(&message.profile),
        run: optional(&message.run),
        join: message.join.then_some(true),
        ..Default::default()
    };
    RequestBody::new(&fields, SUBMIT_NULLS)?
        .with_json("payload", &message.payload)?
        .with_json("metadata", &message.metadata)?
        .with_json("estimated_value_usd", &message.estimated_value_usd)?
        .with_json("context", &message.context)
}

/// Returns the body of `POST /v1/intents/{id}/execute`.
pub(crate) fn execute(message: &ExecuteRequest) -> Result<RequestBody<'_>, Status> {
    let request = api::ExecuteRequest { mode: optional(&message.mode), lease: None };
    RequestBody::new(&request, &["mode"])
}

/// Returns the body of `POST /v1/executions/{id}/report`.
pub(crate) fn report(message: &ReportRequest) -> Result<RequestBody<'_>, Status> {
    let request = api::ReportRequest {
        status: message.status.as_str().into(),
        effect: said(&message.effect).map(Into::into),
        executed_at: iso(message.executed_at),
        undo: None,
        result: None,
    };
    RequestBody::new(&request, &["effect", "result", "executed_at"])?
        .with_json("result", &message.result)
}

fn optional(text: &str) -> Option<String> {
    said(text).map(str::to_owned)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn empty_messages_have_the_bodies_of_earlier_releases() {
        let expected = json!({
            "resource": null, "action": null, "trigger": null, "policy": null, "payload": null,
            "metadata": null, "record_count": null, "estimated_value_usd": null,
            "sensitivity_tags": [], "idempotency_key": null, "on_behalf_of": null,
            "expires_in": null, "profile": null,
        });
        assert_eq!(json!(submit(&SubmitRequest::default()).unwrap()), expected);
        assert_eq!(json!(execute(&ExecuteRequest::default()).unwrap()), json!({"mode": null}));
        let expected = json!({"status": "", "effect": null, "result": null, "executed_at": null});
        assert_eq!(json!(report(&ReportRequest::default()).unwrap()), expected);
    }

    #[test]
    fn json_from_the_caller_is_sent_unchanged_under_the_names_of_the_api() {
        let message = SubmitRequest {
            payload: "[1, 2]".into(),
            metadata: r#"{"a": 1, "a": 2}"#.into(),
            estimated_value_usd: "1.50".into(),
            context: "{}".into(),
            ..Default::default()
        };
        let text = serde_json::to_string(&submit(&message).unwrap()).unwrap();
        assert!(text.contains(&message.metadata), "{text}");
        let api::SubmitRequest { intent, payload } = serde_json::from_str(&text).unwrap();
        assert_eq!(payload.unwrap().get(), "[1, 2]");
        assert_eq!(intent.estimated_value_usd.unwrap().to_string(), "1.50");
        assert_eq!((intent.metadata, intent.context), (Some(json!({"a": 2})), Some(json!({}))));
    }
}
