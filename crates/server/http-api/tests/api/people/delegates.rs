//! Delegations that an admin arranges or that start later, and who is told of what.

use gate::Dispatch;
use ledger::forms::outward::{Receiver, ReportDelivery};
use types::{LogTime, NamespaceId, Notice};

use super::office::Office;
use super::*;

const POLICY: &str = "gates:
- name: invoices
  resource: invoice
  policies:
  - require_approval: always
  - require_approvals: {from: {by: payload.centre, table: {CC-1: ann}}, fallback: controllers}
";
const MAIL: &str = "{kind: email, server: {host: mail.example}, from: gate@acme.example, \
                    to: [approvers], events: [held]}";
const HOUR_MS: u64 = 3_600_000;

/// Invoices need Ann. The admin `ada` has made nobody's API key.
async fn office() -> Office {
    let mut office = Office::open(POLICY).await;
    office.add("ada", "admin", "ada@acme.example").await;
    let chat = "{kind: webhook, url: 'https://chat.example', events: [approved]}";
    let channels = json!({ "channels": { "chat": chat, "mail": MAIL, "more-mail": MAIL } });
    office.api.put("/v1/channels", &office.api.admin, channels).await.is(200);
    office
}

impl Office {
    /// Delegates Ann's approvals for two hours.
    async fn arrange(&self, by: &str, to: &str, more: Value) -> TestResponse {
        let mut body = json!({
            "from": self.accounts["ann"].0, "to": self.accounts[to].0, "resources": ["invoice"],
            "until": self.api.log.leader_ms() + 2 * HOUR_MS,
        });
        body.as_object_mut().unwrap().extend(more.as_object().unwrap().clone());
        self.post(by, "/v1/delegations", body).await
    }

    async fn invoice(&self, for_whom: Option<&str>) -> String {
        let payload = json!({ "centre": "CC-1" });
        let body = json!({ "resource": "invoice", "payload": payload, "on_behalf_of": for_whom });
        self.post("bot", "/v1/intents", body).await.text("intentId").into()
    }

    /// Bob's approval in Ann's place. The intent must have offered it exactly if it counts.
    async fn stand_in(&self, id: &str) -> String {
        let intent = self.read("bob", id).await;
        let ann = &self.accounts["ann"].0;
        let body = json!({ "digest": intent["approval_digest"], "on_behalf_of_principal": ann });
        let answer = self.post("bob", &format!("/v1/intents/{id}/approve"), body).await;
        let is_offered = !list(&intent["approval"], "on_behalf_of").is_empty();
        assert_eq!(is_offered, answer.status == 200, "{}", answer.body);
        answer.body["error"].as_str().unwrap_or("approved").into()
    }

    /// What the channel `mail` has to send after two sweeps.
    async fn mails(&self) -> Vec<Dispatch> {
        let gate = &self.api.gate;
        for _ in 0..2 {
            gate.sweep().await.unwrap();
        }
        let due = gate.deliveries_due(LogTime(0), 100).unwrap().into_iter();
        let all = due.map(|(_, namespace, id)| gate.dispatch(namespace, id).unwrap().unwrap());
        all.filter(|one| one.row.to == Receiver::Channel("mail".into())).collect()
    }

    async fn delegation(&self) -> Value {
        self.api.get("/v1/delegations", &self.api.auditor).await.body["delegations"][0].clone()
    }
}

fn recipients(mail: &Dispatch) -> String {
    Vec::from_iter(mail.addresses.iter().flatten().flatten().map(String::as_str)).join(" ")
}

#[tokio::test]
async fn the_absent_person_is_told_once_and_can_revoke() {
    let office = office().await;
    let (api, gate) = (&office.api, &office.api.gate);
    let made = office.arrange("ada", "bob", json!({})).await.is(201);
    assert_eq!([&made.body["from_name"], &made.body["arranged_by"]["name"]], ["ann", "ada"]);
    assert_eq!(gate.deliveries_due(LogTime(0), 100).unwrap().len(), 1);
    let mail = office.mails().await.remove(0);
    assert_eq!((mail.row.notice, &*recipients(&mail)), (Notice::Delegated, "ann@acme.example"));
    assert_eq!([&mail.row.actor, &mail.agent], ["ada", "bob"]);
    let report = ReportDelivery { delivery: mail.row.id, attempt: 1, error: None, outcome: None };
    gate.report_delivery(NamespaceId::DEFAULT, report).await.unwrap();
    let sent = api.get("/v1/channels/mail/deliveries", &api.admin).await.is(200).body;
    let sent = &sent["deliveries"][0];
    assert_eq!(
        [&sent["event"], &sent["status"], &sent["intent_id"]],
        ["delegated", "delivered", ""]
    );

    let ann = &office.accounts["ann"].0;
    let entries = api.get("/v1/audit/entries?kind=delegation_created", &api.auditor).await.body;
    let entry = &entries["entries"][0];
    assert_eq!([&entry["actor_id"], &entry["metadata"]["from"]], [&office.accounts["ada"].0, ann]);

    assert_eq!(office.stand_in(&office.invoice(None).await).await, "approved");
    let revoke = format!("/v1/delegations/{}/revoke", made.text("id"));
    office.post("ann", &revoke, json!({})).await.is(200);
    assert_eq!(office.stand_in(&office.invoice(None).await).await, "delegation_not_found");
}

#[tokio::test]
async fn a_delegate_is_asked_from_the_start_on_even_if_nothing_else_happens() {
    let office = office().await;
    let (api, id) = (&office.api, office.invoice(None).await);
    let start = api.log.leader_ms() + 100_000;
    office.arrange("ann", "bob", json!({ "starts_at": start })).await.is(201);
    let asked = async || Vec::from_iter(office.mails().await.iter().map(recipients));
    assert_eq!(office.delegation().await["state"], "pending");
    assert_eq!(asked().await, ["ann@acme.example"]);
    assert_eq!(office.stand_in(&id).await, "delegation_not_found");

    api.log.advance_ms(70_000);
    api.tick().await;
    let due = api.gate.look(|state, _| Ok(ledger::query::next_due(state)?)).unwrap().0;
    assert_eq!(due, Some(LogTime(start)));
    api.log.advance_ms(30_000);
    api.tick().await;
    assert_eq!(office.delegation().await["state"], "active");
    assert_eq!(asked().await, ["ann@acme.example bob@acme.example"; 2]);
    assert_eq!(office.stand_in(&id).await, "approved");
}

#[tokio::test]
async fn an_admin_cannot_arrange_a_delegate_whom_they_control() {
    let mut office = office().await;
    office.add("twin", "reviewer", "ADA@acme.example").await;
    let body = json!({ "name": "puppet", "role": "reviewer" });
    let made = office.post("ada", "/v1/agents/register", body).await.is(201);
    office.accounts.insert("puppet", (made.text("agent_id").into(), made.text("apiKey").into()));
    let late = office.api.log.leader_ms() + 3 * HOUR_MS;
    for (to, more, field) in [
        ("ada", json!({}), "$.to"),
        ("twin", json!({}), "$.to"),
        ("puppet", json!({}), "$.to"),
        ("ann", json!({}), "$.to"),
        ("bob", json!({ "from": office.accounts["bot"].0 }), "$.from"),
        ("bob", json!({ "from": "" }), "$.from"),
        ("bob", json!({ "starts_at": late }), "$.starts_at"),
        ("bob", json!({ "starts_at": "2027-01-04" }), "$.starts_at"),
    ] {
        let refused = office.arrange("ada", to, more).await.is(400).body;
        assert!(refused.to_string().contains(field), "{to}: {refused}");
    }
    office.arrange("carl", "bob", json!({})).await.is(403);
    assert_eq!(office.delegation().await, Value::Null);
}

#[tokio::test]
async fn an_arranged_delegation_does_not_serve_its_admin() {
    let mut office = office().await;
    office.arrange("ada", "bob", json!({})).await.is(201);
    let requested = office.invoice(Some("Ada@acme.example")).await;
    assert_eq!(recipients(office.mails().await.last().unwrap()), "ann@acme.example");
    assert_eq!(office.stand_in(&requested).await, "self_approval");

    let revised = office.invoice(None).await;
    let digest = office.read("ada", &revised).await["approval_digest"].take();
    let body = json!({ "digest": digest, "payload": { "centre": "CC-1", "amount": 9 } });
    office.post("ada", &format!("/v1/intents/{revised}/revise"), body).await.is(200);
    assert_eq!(office.stand_in(&revised).await, "self_approval");

    let ann = office.accounts["ann"].0.clone();
    let intents = [seen(&office.api, &office.invoice(None).await).await];
    let body = json!({ "decision": "approve", "intents": intents, "on_behalf_of_principal": ann });
    office.post("bob", "/v1/decisions", body).await.is(200);
    assert_eq!(office.phase(intents[0]["id"].as_str().unwrap()).await, "allowed");

    let bob = office.accounts["bob"].0.clone();
    let overlap = json!({ "overlap_seconds": 600 });
    let rotated = office.post("ada", &format!("/v1/agents/{bob}/rotate-key"), overlap).await;
    let key = rotated.text("apiKey").to_owned();
    let (_, own_key) = office.accounts.insert("bob", (bob.clone(), key)).unwrap();
    assert_eq!(office.stand_in(&office.invoice(None).await).await, "self_approval");

    // Ann's own delegation has none of these limits.
    office.accounts.insert("bob", (bob, own_key));
    office.arrange("ann", "bob", json!({})).await.is(201);
    assert_eq!(office.stand_in(&requested).await, "approved");
}
