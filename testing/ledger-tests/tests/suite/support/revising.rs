//! Revisions, and submits under an `Idempotency-Key`.

use ledger::forms::intents::{PayloadChange, Revise};
use ledger::forms::{Command, Reply, RequestKey};
use ledger::query;
use payloads::Payload;
use serde_json::Value;
use types::*;

use super::{NS, Node};

impl Node {
    /// A revision of what the intent is now, with facts for the version in force.
    pub fn revision(&self, intent: IntentId, payload: &Value) -> Revise {
        let (head, payload) = (self.head(intent), Payload::Json(payload.clone()));
        let stored = query::content(&self.state, NS, intent, head.revision).unwrap().proposal;
        let change = PayloadChange {
            kind: payload.kind(),
            digest: payload.digest(),
            payload_type: None,
            record_count_claim: stored.record_count_claim,
            drops_value: None,
        };
        Revise {
            intent,
            digest: Some(head.approval.digest),
            based_on: head.revision,
            facts: self.facts(&change.applied_to(&stored), &payload, false),
            change,
            payload: payload.canonical_bytes().map(|bytes| bytes.into_owned()),
            reason: Some("fewer".into()),
        }
    }

    pub fn revise(&mut self, key: KeyId, intent: IntentId, payload: &Value) -> Reply {
        let revise = self.revision(intent, payload);
        self.send(Some(key), Command::Revise(Box::new(revise)))
    }

    /// Submits under the header with this value.
    pub fn submit_once(&mut self, key: KeyId, header: &str, request: &Value) -> Reply {
        let submit = self.submission(request);
        let mut envelope = self.envelope(Some(key), Command::Submit(Box::new(submit)));
        let (digest, body) = (Digest::of(header.as_bytes()), request.to_string());
        envelope.request_key =
            Some(RequestKey { digest, body: Digest::of(body.as_bytes()), call: None });
        self.commit(&[envelope]).remove(0)
    }
}
