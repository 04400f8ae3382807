//! Approvers that a look-up or a table names, and the approvals of an undo.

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

fn invoice(centre: &str) -> Value {
    json!({ "centre": centre, "amount": 500 })
}

#[tokio::test]
async fn the_named_people_approve_and_otherwise_the_fallback_group() {
    let mut office = Office::open(&policy(BY_OWNER)).await;
    office.add("pat", "reviewer", "pat@acme.example").await;
    office.add("Pat", "reviewer", "patrick@acme.example").await;
    office.add("audra", "auditor", "audra@acme.example").await;
    office.group("emea", &["ann", "bob"]).await;
    office.group("owners", &["olga"]).await;
    office.group("bob", &["ann"]).await;
    let fallback = "carl cora";
    let cases = [
        (json!(" Ann@ACME.example"), "ann"),
        (json!("ann"), "ann"),
        (json!(office.accounts["bob"].0), "bob"),
        (json!("emea"), "ann bob"),
        (json!(["ann", "nobody", "olga", "cora"]), "ann cora"),
        (json!(""), fallback),
        (json!(null), fallback),
        (json!([]), fallback),
        (json!({ "name": "ann" }), fallback),
        (json!("nobody@acme.example"), fallback),
        // The agent's owner, alone or as a group.
        (json!("olga@acme.example"), fallback),
        (json!("owners"), fallback),
        (json!("audra"), fallback),
        // Two people, and a person and a group.
        (json!("pat"), fallback),
        (json!("bob"), fallback),
    ];
    for (owner, expected) in cases {
        office.set_owner("c", owner.clone());
        let id = office.submit(invoice("c")).await;
        assert_eq!(office.approvers(&id).await, expected, "{owner}");
    }
    let unread = office.submit(invoice("down")).await;
    assert_eq!(office.approvers(&unread).await, fallback);
    let small = office.submit(json!({ "centre": "down", "amount": 1 })).await;
    assert_eq!(office.phase(&small).await, "allowed");
}

#[tokio::test]
async fn each_centre_needs_its_owner_and_the_audit_log_has_their_ids() {
    let table =
        "{from: {by: record.centre, table: {a: ann, b: bob, 7: ann}}, fallback: controllers}";
    for rule in [BY_OWNER, table] {
        let office = Office::open(&policy(rule)).await;
        for (centre, owner) in [("a", "ann"), ("b", "bob"), ("7", "ann")] {
            office.set_owner(centre, json!(owner));
        }
        let seventh = json!({ "centre": 7, "amount": 1 });
        let id = office.submit(json!({ "records": [invoice("a"), invoice("b"), seventh] })).await;
        assert_ne!(office.approve("carl", &id).await.status, 200);
        office.approve("ann", &id).await.is(200);
        assert_eq!(office.approvers(&id).await, "bob");
        office.approve("bob", &id).await.is(200);
        assert_eq!(office.phase(&id).await, "allowed");
        let entries = office.entries(&id, "approvers_named").await;
        let named = |name: &str| json!([office.accounts[name].0]);
        let found: Vec<_> = entries.iter().map(|entry| &entry["metadata"]["approvers"]).collect();
        assert!(
            found.len() == 2 && found.contains(&&named("ann")) && found.contains(&&named("bob"))
        );
    }
}

#[tokio::test]
async fn an_owner_also_approves_for_a_centre_that_they_share() {
    let office = Office::open(&policy(BY_OWNER)).await;
    for (centre, owner) in [("a", json!("ann")), ("b", json!("bob")), ("c", json!(["ann", "cora"]))]
    {
        office.set_owner(centre, owner);
        office.run(&office.submit(json!({ "centre": centre, "amount": 1 })).await).await;
    }
    let undo = office.undo("carl").await;
    let id = office.submit(json!({ "records": [invoice("a"), invoice("b"), invoice("c")] })).await;
    for id in [undo, id] {
        assert_eq!(office.read("ann", &id).await["required_approvals"], 2);
        assert_eq!(office.approvers(&id).await, "ann bob");
    }
}

#[tokio::test]
async fn an_owner_who_may_not_approve_their_revision_is_replaced() {
    for (option, expected) in [("", "ann"), ("  - reviser_may_approve: false\n", "carl cora")] {
        let office = Office::open(&(policy(BY_OWNER) + option)).await;
        office.set_owner("c", json!("ann"));
        let id = office.submit(invoice("c")).await;
        for (reviser, amount) in [("ann", 600), ("bob", 700)] {
            let digest = office.read(reviser, &id).await["approval_digest"].take();
            let body = json!({ "digest": digest, "payload": { "centre": "c", "amount": amount } });
            office.post(reviser, &format!("/v1/intents/{id}/revise"), body).await.is(200);
            assert_eq!(office.approvers(&id).await, expected, "{reviser}");
        }
    }
}

#[tokio::test]
async fn a_fallback_never_lowers_the_number_of_people() {
    let rules = [
        (format!("{{all_of: [{BY_OWNER}, {{group: controllers}}]}}"), "nobody", "carl cora"),
        (format!("{{all_of: [{BY_OWNER}, {BY_OWNER}]}}"), "nobody", "carl cora"),
        (format!("{{all_of: [{BY_OWNER}, {BY_OWNER}]}}"), "ann", "ann carl cora"),
        ("{from: lookup.centre.owner, fallback: controllers, count: 2}".into(), "ann", "carl cora"),
    ];
    for (rule, owner, expected) in rules {
        let office = Office::open(&policy(&rule)).await;
        office.set_owner("c", json!(owner));
        let id = office.submit(invoice("c")).await;
        assert_eq!(office.read("ann", &id).await["required_approvals"], 2, "{rule}");
        assert_eq!(office.approvers(&id).await, expected, "{rule}");
    }
}

#[tokio::test]
async fn a_policy_that_lets_the_agent_name_its_approver_or_lacks_a_fallback_is_refused() {
    let office = Office::open(&policy(BY_OWNER)).await;
    let own = "an agent must not name its own approver";
    for (rule, says) in [
        ("{from: payload.approver, fallback: controllers}", own),
        ("{from: 'lookup.centre.open ? payload.a : payload.b', fallback: controllers}", own),
        ("{from: lookup.centre, fallback: controllers}", own),
        ("{from: lookup.other.owner, fallback: controllers}", "lookup.other"),
        ("{from: lookup.centre.owner}", "`fallback` is missing"),
        ("{from: lookup.centre.owner, fallback: absent}", "no group is named `absent`"),
        ("{from: lookup.centre.owner, fallback: controllers, count: 3}", "nobody can meet"),
    ] {
        let refused = office.apply(&policy(rule)).await.is(400);
        assert!(refused.text("message").contains(says), "{rule}: {}", refused.body);
    }
}

#[tokio::test]
async fn a_new_owner_is_asked_before_the_write_but_an_approver_may_leave() {
    let office = Office::open(&policy(BY_OWNER)).await;
    office.set_owner("moves", json!("ann"));
    office.set_owner("stays", json!("ann"));
    let (moved, kept) =
        (office.submit(invoice("moves")).await, office.submit(invoice("stays")).await);
    for id in [&moved, &kept] {
        office.approve("ann", id).await.is(200);
    }
    office.set_owner("moves", json!("bob"));
    assert_ne!(office.claim(&moved).await.status, 201);
    assert_eq!(office.approvers(&moved).await, "bob");

    let suspend = format!("/v1/agents/{}/suspend", office.accounts["ann"].0);
    office.api.post(&suspend, &office.api.admin, json!({})).await.is(200);
    office.claim(&kept).await.is(201);
}

#[tokio::test]
async fn a_standing_approval_covers_only_the_intents_of_its_own_approvers() {
    let office = Office::open(&policy(BY_OWNER)).await;
    for (centre, owner) in [("a", "ann"), ("a2", "ann"), ("b", "bob"), ("none", "")] {
        office.set_owner(centre, json!(owner));
    }
    let sample = office.submit(invoice("a")).await;
    assert!(office.standing("bob", &sample).await.status >= 400);
    office.standing("ann", &sample).await.is(201);
    office.standing("carl", &office.submit(invoice("none")).await).await.is(201);
    for (centre, phase) in [("a2", "allowed"), ("b", "held"), ("none", "allowed"), ("down", "held")]
    {
        assert_eq!(office.phase(&office.submit(invoice(centre)).await).await, phase, "{centre}");
    }
}

#[tokio::test]
async fn an_undo_needs_the_owners_of_its_own_writes() {
    for (option, expected) in [("", "ann"), ("  - reviser_may_approve: false\n", "carl cora")] {
        let office = Office::open(&(policy(BY_OWNER) + option)).await;
        office.set_owner("a", json!("ann"));
        office.run(&office.submit(json!({ "centre": "a", "amount": 1 })).await).await;
        assert_eq!(office.approvers(&office.undo("ann").await).await, expected);
    }
}

#[tokio::test]
async fn an_undo_counts_the_gates_whose_condition_may_match() {
    let gates = |second: &str| {
        let gate = |name, when| {
            format!(
                "- {{name: {name}, resource: invoice, when: \"{when}\", \
                 policies: [{{require_approvals: {{group: {name}}}}}]}}\n"
            )
        };
        format!("gates:\n{}{}", gate("north", "payload.centre == 'a'"), gate("south", second))
    };
    let office =
        Office::open("gates: [{name: a, resource: invoice, policies: [expires_after: 1h]}]");
    let office = office.await;
    office.group("north", &["ann"]).await;
    office.group("south", &["bob"]).await;
    office.run(&office.submit(invoice("a")).await).await;
    let cancel = async |id: &str| {
        office.post("ann", &format!("/v1/intents/{id}/cancel"), json!({})).await.is(200);
    };
    for when in ["payload.amount > 1", "payload.absent > 1"] {
        office.apply(&gates(when)).await.is(200);
        let undo = office.undo("ann").await;
        assert_eq!(office.approvers(&undo).await, "ann bob", "{when}");
        cancel(&undo).await;
    }

    office.apply(&gates("payload.centre == 'b'")).await.is(200);
    let undo = office.undo("ann").await;
    assert_eq!(office.approvers(&undo).await, "ann");
    // Nobody has evaluated the new condition for the undo's writes.
    office.apply(&gates("payload.centre != 'b'")).await.is(200);
    office.approve("ann", &undo).await;
    assert_eq!(office.approvers(&undo).await, "ann bob");
}
