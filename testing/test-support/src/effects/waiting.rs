//! Intents that wait for a group of one reviewer.

use serde_json::json;

const POLICY: &str = "
gates:
  - {name: notes, resource: note, policies: [require_approval: always]}
  - {name: mails, resource: mail, policies: [require_approval_over: 100]}
  - name: purchases
    resource: purchase
    policies: [require_approval: always, require_approvals: {group: finance, count: 1}]
";

/// Registers a reviewer as the only member of `finance`, and returns the id of that account.
pub async fn set_up(admin: &client::Client, name: &str) -> String {
    let reviewer = json!({ "name": name, "role": "reviewer" });
    let account = admin.post(&["v1", "agents", "register"], &reviewer).await.unwrap();
    let id = account.text("agentId").unwrap().to_owned();
    admin.put(&["v1", "groups", "finance"], &json!({ "members": [id] })).await.unwrap();
    admin.put(&["v1", "policies"], &json!({ "policies": { "gates": POLICY } })).await.unwrap();
    id
}
