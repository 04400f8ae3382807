//! Answers of the gate for unit tests.

use serde_json::{Value, json};

/// A held intent with these members in place of its own.
pub(crate) fn intent(members: Value) -> api::Intent {
    let mut intent = json!({
        "id": "int_1", "sender_agent_id": "agt_1", "status": "pending_approval", "phase": "held",
        "created_at": "", "expires_at": "", "expiresAt": "", "risk_score": 0, "riskScore": 0,
        "risk_level": "low", "riskLevel": "low", "sensitivity_tags": "[]", "action": "crm.contacts",
        "resource": "crm.contacts", "destination": "crm.contacts", "message_id": "", "revision": 1,
        "required_approvals": 1, "has_approval_link": false, "approval_digest": "", "attempts": 0,
        "policy_version": 1, "reason_code": "", "approval_state": "", "payload": null,
        "metadata": null, "reasons": [], "votes": [], "approval_interactions": [], "changed_at": "",
    });
    intent["auditTrail"] = json!([{
        "id": "", "proposal_id": "int_1", "event_type": "proposed", "actor": "bot", "metadata": {},
        "created_at": "", "sequence": 1, "index": 1,
    }]);
    let Value::Object(members) = members else { panic!("not an object: {members}") };
    intent.as_object_mut().unwrap().extend(members);
    client::decode(&intent).unwrap()
}
