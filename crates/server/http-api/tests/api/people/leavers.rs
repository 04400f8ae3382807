//! Held intents follow a change of the approvers that data names.

use types::LogTime;

use super::office::Office;
use super::*;

const BY_OWNER: &str = "{from: lookup.centre.owner, fallback: controllers}";

fn policy(rule: &str) -> String {
    format!(
        "lookups: {{centre: {{destination: erp, id: record.centre}}}}\n\
         gates:\n- name: invoices\n  resource: invoice\n  policies:\n  \
         - require_approval_when: record.amount > 100\n  - require_approvals: {rule}\n"
    )
}

fn table(rows: &str) -> String {
    policy(&format!("{{from: {{by: record.centre, table: {{{rows}}}}}, fallback: controllers}}"))
}

impl Office {
    async fn with_channel(self) -> Self {
        let chat = "{kind: webhook, url: 'https://chat.example', events: [held]}";
        let channels = json!({ "channels": { "chat": chat } });
        self.api.put("/v1/channels", &self.api.admin, channels).await.is(200);
        self
    }

    async fn hold(&self, centre: &str) -> String {
        self.submit(json!({ "centre": centre, "amount": 500 })).await
    }

    async fn change(&self, who: &str, verb: &str) {
        let path = format!("/v1/agents/{}/{verb}", self.accounts[who].0);
        self.api.post(&path, &self.api.admin, json!({})).await.is(200);
    }

    async fn revoke(&mut self, who: &str) {
        self.change(who, "revoke").await;
        self.accounts.remove(who);
    }

    /// The number of look-ups in two sweeps, and the number of notifications so far.
    async fn sweep(&self) -> (usize, usize) {
        let before = self.reads();
        for _ in 0..2 {
            self.api.gate.sweep().await.unwrap();
        }
        (self.reads() - before, self.api.gate.deliveries_due(LogTime(0), 100).unwrap().len())
    }
}

#[tokio::test]
async fn an_edited_table_asks_the_new_approver_and_leaves_other_rows_alone() {
    let office = Office::open(&table("a: ann, b: ann")).await.with_channel().await;
    // Whoever edits the table cannot approve through API keys that are as new as the intent.
    office.api.log.advance_ms(1);
    let (moved, kept) = (office.hold("a").await, office.hold("b").await);
    assert_eq!(office.sweep().await, (0, 2));
    office.apply(&table("a: bob, b: ann")).await.is(200);
    assert_eq!(office.sweep().await, (0, 3));
    for (id, approver) in [(&moved, "bob"), (&kept, "ann")] {
        assert_eq!(office.approvers(id).await, approver);
        office.approve(approver, id).await.is(200);
        office.claim(id).await.is(201);
    }
}

#[tokio::test]
async fn one_look_up_finds_the_successor_of_an_approver_or_else_the_fallback_group() {
    for (successor, asked, voter) in [("cora", "cora", "cora"), ("bob", "carl cora", "carl")] {
        let mut office = Office::open(&policy(BY_OWNER)).await.with_channel().await;
        office.set_owner("leaves", json!("bob"));
        office.set_owner("stays", json!("ann"));
        let (id, other) = (office.hold("leaves").await, office.hold("stays").await);
        office.set_owner("leaves", json!(successor));
        assert_eq!(office.sweep().await, (0, 2));

        office.revoke("bob").await;
        assert_eq!(office.sweep().await, (1, 3));
        assert_eq!(office.approvers(&id).await, asked);
        assert_eq!(office.approvers(&other).await, "ann");
        office.add("dan", "reviewer", "dan@acme.example").await;
        assert_eq!(office.sweep().await, (0, 3));
        office.approve(voter, &id).await.is(200);
        office.claim(&id).await.is(201);
    }
}

#[tokio::test]
async fn other_votes_stay_unless_the_data_names_somebody_else() {
    for (successor, asked) in [("bob", "carl cora"), ("cora", "ann cora")] {
        let mut office = Office::open(&policy(BY_OWNER)).await;
        office.group("finance", &["ann"]).await;
        let rule = format!("{{all_of: [{BY_OWNER}, {{group: finance}}]}}");
        office.apply(&policy(&rule)).await.is(200);
        office.set_owner("c", json!("bob"));
        let id = office.hold("c").await;
        office.approve("ann", &id).await.is(200);
        office.set_owner("c", json!(successor));
        office.revoke("bob").await;
        office.sweep().await;
        assert_eq!(office.approvers(&id).await, asked);
        office.approve("cora", &id).await.is(200);
        assert_eq!(office.phase(&id).await == "allowed", successor == "bob");
    }
}

#[tokio::test]
async fn an_approver_is_asked_once_they_are_registered_or_resumed() {
    let mut office = Office::open(&policy(BY_OWNER)).await.with_channel().await;
    office.set_owner("c", json!("dan@acme.example"));
    let id = office.hold("c").await;
    assert_eq!(office.approvers(&id).await, "carl cora");
    office.add("dan", "reviewer", "dan@acme.example").await;
    assert_eq!(office.sweep().await, (0, 2));
    assert_eq!(office.approvers(&id).await, "dan");

    office.change("dan", "suspend").await;
    assert_eq!(office.sweep().await, (1, 3));
    office.change("dan", "resume").await;
    assert_eq!(office.sweep().await, (0, 4));
    assert_eq!(office.approvers(&id).await, "dan");
    assert_eq!(office.entries(&id, "approvers_replaced").await.len(), 3);
}

#[tokio::test]
async fn the_vote_of_a_fallback_group_ends_when_the_named_people_can_approve() {
    let rule = "{from: lookup.centre.owner, fallback: controllers, count: 2}";
    let mut office = Office::open(&policy(rule)).await;
    office.set_owner("c", json!(["ann", "dan"]));
    let id = office.hold("c").await;
    office.approve("carl", &id).await.is(200);
    office.add("dan", "reviewer", "dan@acme.example").await;
    office.sweep().await;
    assert_eq!(office.entries(&id, "approval_voided").await.len(), 1);
    for (voter, phase) in [("ann", "held"), ("dan", "allowed")] {
        office.approve(voter, &id).await.is(200);
        assert_eq!(office.phase(&id).await, phase);
    }
}

#[tokio::test]
async fn a_look_up_that_meets_a_passing_fault_is_retried_with_back_off() {
    let mut office = Office::open(&policy(BY_OWNER)).await;
    office.set_owner("c", json!("bob"));
    let id = office.hold("c").await;
    office.revoke("bob").await;
    office.set_down(true);
    for (waited_ms, reads) in [(0, 1), (1_000, 1), (1_000, 0), (1_000, 1)] {
        office.api.log.advance_ms(waited_ms);
        assert_eq!(office.sweep().await.0, reads);
        assert_eq!(office.read("ann", &id).await["waiting_for"]["cause"], "successor");
    }
    office.set_owner("c", json!("ann"));
    office.set_down(false);
    office.api.log.advance_ms(4_000);
    assert_eq!(office.sweep().await.0, 1);
    assert_eq!(office.approvers(&id).await, "ann");
}

#[tokio::test]
async fn a_directory_that_is_down_gets_few_look_ups_however_many_intents_wait() {
    let mut office = Office::open(&policy(BY_OWNER)).await;
    let mut ids = Vec::new();
    for centre in (0..30).map(|number| format!("c{number}")) {
        office.set_owner(&centre, json!("bob"));
        ids.push(office.hold(&centre).await);
    }
    office.revoke("bob").await;
    office.set_down(true);
    assert_eq!(office.sweep().await.0, 16);
    office.set_down(false);
    office.api.log.advance_ms(1_000);
    assert_eq!(office.sweep().await.0, 30);
    for id in &ids {
        assert_eq!(office.approvers(id).await, "carl cora");
    }
}

#[tokio::test]
async fn the_fallback_group_completes_an_undo_whose_owner_is_needed_for_a_group() {
    let office = Office::open(&policy(BY_OWNER)).await;
    office.group("finance", &["ann"]).await;
    office.apply(&policy(&format!("{{all_of: [{BY_OWNER}, {{group: finance}}]}}"))).await.is(200);
    office.set_owner("c", json!("ann"));
    office.run(&office.submit(json!({ "centre": "c", "amount": 1 })).await).await;
    let undo = office.undo("bob").await;
    assert_eq!(office.approvers(&undo).await, "ann carl cora");
    for (voter, phase) in [("ann", "held"), ("carl", "allowed")] {
        office.approve(voter, &undo).await.is(200);
        assert_eq!(office.phase(&undo).await, phase);
    }
}
