//! The intent that rolls back a guarded call.
//!
//! Its payload has the `function`, the call's approved `arguments`, and the states `from` and `to`.
//! Only the gate makes the payloads of rollbacks, so their form tells them from those of records.

use std::collections::BTreeMap;

use ledger::forms::intents::Head;
use ledger::query::{self, Read};
use payloads::Payload;
use policy::coverage::ROLLBACK_TRIGGER;
use serde_json::value::RawValue;
use serde_json::{Map, Value, json};
use types::limits::EXPIRES_IN_MS_DEFAULT;
use types::{NamespaceId, PayloadKind, Proposal};

use crate::errors::GateError;
use crate::intents::candidate::SubmitRequest;

/// The member of the metadata by which the SDKs find the intents that a call repeats.
const SDK_MARKS: &str = "quorum_gate";

/// Whether a stored payload is that of the rollback of a guarded call.
#[must_use]
pub fn is_guarded_rollback(proposal: &Proposal, payload: &[u8]) -> bool {
    proposal.undoes.is_some() && payload.starts_with(br#"{"arguments":"#)
}

/// The rollback of a guarded call, if its states were kept and differ.
pub(crate) fn request(
    state: &dyn Read,
    namespace: NamespaceId,
    head: &Head,
    reason: Option<&str>,
) -> Result<Option<SubmitRequest>, GateError> {
    let kept = query::kept_states(state, namespace, head)?;
    let Some(kept) = kept.filter(|kept| kept.before != kept.after) else { return Ok(None) };
    let (content, payload) = query::content_and_payload(state, namespace, head.id, head.revision)?;
    let bytes = payload.unwrap_or_default();
    let parse = |text: &str| payloads::json::parse_str(text).ok();
    let arguments = Payload::of_stored(content.proposal.payload_kind, &bytes);
    let (Payload::Json(arguments), Some(from), Some(to), None) =
        (arguments, parse(&kept.after), parse(&kept.before), content.proposal.undoes)
    else {
        return Ok(None);
    };
    let mut metadata = match content.proposal.metadata.as_deref().and_then(parse) {
        Some(Value::Object(members)) => members,
        _ => Map::new(),
    };
    metadata.shift_remove(SDK_MARKS);
    metadata.extend(reason.map(|reason| ("reason".to_owned(), Value::from(reason))));
    let payload =
        json!({ "function": kept.function, "arguments": arguments, "from": from, "to": to });
    Ok(Some(SubmitRequest {
        proposal: Proposal {
            trigger: Some(ROLLBACK_TRIGGER.into()),
            idempotency_key: None,
            on_behalf_of: None,
            on_behalf_of_verified: None,
            expires_in_ms: EXPIRES_IN_MS_DEFAULT,
            peer_spelling: false,
            undoes: Some(head.id),
            ..content.proposal
        },
        payload: Payload::Json(payload),
        metadata: (!metadata.is_empty()).then_some(Value::Object(metadata)),
        context: content.context.as_deref().and_then(parse),
        run: None,
        joins: false,
        claim: None,
        refuses_twins: false,
        continues: None,
        run_start: None,
        repeats: None,
        request_key: None,
        identity: ledger::forms::intents::SubmitIdentity::default(),
        body_as_sent: None,
        body_bytes: bytes.len() + kept.before.len() + kept.after.len(),
    }))
}

/// What rules see of a guarded rollback: the call's arguments. The resource's conditions and
/// look-ups were written for those, and nobody can approve what a blocking rule cannot evaluate.
pub(crate) fn judged_payload(proposal: &Proposal, stored: Option<&[u8]>) -> Option<Payload> {
    let bytes = stored.filter(|bytes| is_guarded_rollback(proposal, bytes))?;
    let members: BTreeMap<&str, &RawValue> = serde_json::from_slice(bytes).ok()?;
    Some(Payload::of_stored(PayloadKind::Json, members.get("arguments")?.get().as_bytes()))
}
