//! People whom a policy asks by name.

use client::Client;
use serde_json::json;

use crate::api::{Api, client_of};

const POLICY: &str = "gates:
- name: invoices
  resource: [invoice, salary]
  policies:
  - require_approval: always
  - require_approvals:
      from: {by: payload.centre, table: {A: ann, B: bob@example.com, C: cy}}
      fallback: controllers
- {name: salaries, resource: salary, visible_to: [hr, controllers], policies: [block_if_pii]}
- name: files
  resource: files
  policies:
  - require_approval_when: {if: 'true', owner_may_confirm: true}
";

/// Ann and Bob have addresses, and Cy has none. Ann owns the agent `bot`.
pub struct People {
    pub ann_id: String,
    pub ann_key: String,
    bot: Client,
}

impl People {
    /// Registers them and their groups, and puts the policy that asks them.
    pub async fn register(node: &Api) -> Self {
        let register = async |name: &str, role: &str, owner: Option<&str>| {
            let body = json!({ "name": name, "role": role, "owner": owner });
            let made = node.admin.post(&["v1", "agents", "register"], &body).await.unwrap();
            ["agentId", "apiKey"].map(|name| made.text(name).unwrap().to_owned())
        };
        let [ann_id, ann_key] = register("ann", "reviewer", Some("ann@example.com")).await;
        register("bob@example.com", "reviewer", None).await;
        let [cy, _] = register("cy", "reviewer", None).await;
        let [_, bot] = register("bot", "agent", Some("ann@example.com")).await;
        for (group, members) in [("controllers", vec![&cy]), ("hr", vec![&ann_id, &cy])] {
            node.admin.put(&["v1", "groups", group], &json!({ "members": members })).await.unwrap();
        }
        let policies = json!({ "policies": { "gates": POLICY } });
        node.admin.put(&["v1", "policies"], &policies).await.unwrap();
        Self { ann_id, ann_key, bot: client_of(&node.http, Some(&bot)) }
    }

    /// Submits an intent that Ann may confirm.
    pub async fn own_files(&self) -> String {
        let intent = json!({ "resource": "files", "payload": {} });
        self.bot.submit(&intent, None).await.unwrap().id
    }
}

/// Submits an invoice of a cost centre.
pub async fn invoice(node: &Api, centre: &str) -> String {
    node.submit("invoice", json!({ "centre": centre })).await
}
