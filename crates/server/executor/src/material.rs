//! What an intent gives the templates of its destination.

use audit_json::times::iso;
use gate::{Asker, Work};
use serde_json::json;
use templates::data::{Payload, TemplateData};
use types::{AgentId, IntentId, PayloadKind, Proposal};

/// The template material of an intent.
pub(crate) fn material(work: &Work) -> TemplateData {
    let proposal = &work.content.proposal;
    let text = || work.payload.as_deref().map(|bytes| String::from_utf8_lossy(bytes).into_owned());
    let payload = match proposal.payload_kind {
        PayloadKind::Absent => None,
        PayloadKind::Text | PayloadKind::Reference => text().map(Payload::Text),
        PayloadKind::Json => text().map(Payload::Json),
    };
    let (id, agent) = (work.head.id, (work.head.agent, work.agent.as_str()));
    let mut data = without_payload(&work.namespace_name, id, Some(agent), proposal);
    data.intent["revision"] = json!(work.head.revision);
    data.intent["record_count"] = json!(work.content.record_count);
    data.intent["created_at"] = json!(iso(work.head.submitted_at));
    TemplateData { payload: payload.unwrap_or(Payload::Absent), ..data }
}

/// What is known of an intent while its look-ups are read, which may be before it is stored.
pub(crate) fn material_of_asker(namespace: &str, asker: Asker<'_>) -> TemplateData {
    let agent = asker.agent.map(|agent| (agent.id, agent.name.as_str()));
    without_payload(namespace, asker.intent, agent, asker.proposal)
}

fn without_payload(
    namespace: &str,
    id: IntentId,
    agent: Option<(AgentId, &str)>,
    proposal: &Proposal,
) -> TemplateData {
    let metadata = proposal.metadata.as_deref().and_then(|text| serde_json::from_str(text).ok());
    let intent = json!({
        "id": id.to_string(),
        "revision": null,
        "destination": proposal.destination,
        "action": proposal.action,
        "trigger": proposal.trigger,
        "policy": proposal.policy,
        "agent": agent.map(|(_, name)| name),
        "agent_id": agent.map(|(id, _)| id.to_string()),
        "on_behalf_of": proposal.on_behalf_of,
        "on_behalf_of_verified": proposal.verified_user().is_some(),
        "record_count": null,
        "namespace": namespace,
        "created_at": null,
    });
    TemplateData {
        payload: Payload::Absent,
        metadata: metadata.unwrap_or_else(|| json!({})),
        intent,
    }
}
