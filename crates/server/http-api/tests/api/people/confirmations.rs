//! An agent's owner confirms what only rules with `owner_may_confirm` hold.

use super::office::Office;
use super::*;

const LOCAL: &str = "require_approval_when: {if: payload.local, owner_may_confirm: true}";
const COLLEAGUES: &str = "ann bob carl cora";

fn policy(rules: &[&str]) -> String {
    let rules: Vec<_> = rules.iter().map(|rule| format!("{{{rule}}}")).collect();
    format!("gates: [{{name: work, resource: invoice, policies: [{}]}}]", rules.join(", "))
}

fn local() -> Value {
    json!({ "local": true })
}

fn another() -> Value {
    json!({ "local": true, "file": "b" })
}

#[tokio::test]
async fn the_owner_confirms_alone_and_the_audit_log_says_so() {
    let office = Office::open(&policy(&[LOCAL])).await;
    let (own, other) = (office.submit(local()).await, office.submit(another()).await);
    assert_eq!(office.approvers(&own).await, format!("{COLLEAGUES} olga"));
    office.approve("bot", &own).await.is(403);
    let votes = [("olga", &own, (1, 0)), ("ann", &other, (0, 1))];
    for (who, id, expected) in votes {
        office.approve(who, id).await.is(200);
        let confirmations = office.entries(id, "confirmation_recorded").await;
        let approvals = office.entries(id, "approval_vote_recorded").await;
        assert_eq!((confirmations.len(), approvals.len()), expected);
        office.run(id).await;
    }
}

#[tokio::test]
async fn a_confirmation_satisfies_no_other_rule() {
    let cases = [
        (vec!["require_approval_when: payload.local"], local()),
        (vec![LOCAL, "require_approval: always"], local()),
        (vec![LOCAL, "require_approvals: 1"], local()),
        (vec![LOCAL, "budgets: [{name: b, sum: '2', max: 1, within: 1h}]"], local()),
        (vec![LOCAL], json!({ "local": "unknown" })),
    ];
    for (rules, payload) in cases {
        let office = Office::open(&policy(&rules)).await;
        let id = office.submit(payload).await;
        assert_eq!(office.approvers(&id).await, COLLEAGUES, "{rules:?}");
        office.approve("olga", &id).await.is(403);
    }
}

#[tokio::test]
async fn the_owner_gets_no_link_and_gives_no_standing_approval() {
    let office = Office::open(&policy(&[LOCAL])).await;
    let id = office.submit(local()).await;
    office.standing("olga", &id).await.is(403);
    office.post("olga", &format!("/v1/intents/{id}/approval-link"), json!({})).await.is(403);
    let many = json!({ "decision": "approve", "intents": [seen(&office.api, &id).await] });
    office.post("olga", "/v1/decisions", many).await.is(200);
    assert_eq!(office.entries(&id, "confirmation_recorded").await.len(), 1);
}

#[tokio::test]
async fn nothing_that_the_agent_holds_can_confirm() {
    let mut office = Office::open(&policy(&[LOCAL])).await;
    office.add("bot", "admin", "olga@acme.example").await;
    let id = office.submit(local()).await;
    let laptop = json!({ "name": "laptop", "role": "reviewer", "owner": "olga@acme.example" });
    let made = office.post("bot", "/v1/agents/register", laptop).await.is(201);
    office.accounts.insert("laptop", (made.text("agent_id").into(), made.text("apiKey").into()));
    for who in ["bot", "laptop"] {
        office.approve(who, &id).await.is(403);
    }
    office.approve("olga", &id).await.is(200);
}

#[tokio::test]
async fn a_stricter_policy_takes_a_confirmation_back_but_not_an_approval() {
    let office = Office::open(&policy(&[LOCAL])).await;
    let (confirmed, approved) = (office.submit(local()).await, office.submit(another()).await);
    office.approve("olga", &confirmed).await.is(200);
    office.approve("ann", &approved).await.is(200);
    office.apply(&policy(&[LOCAL, "require_approvals: 1"])).await.is(200);
    assert_ne!(office.claim(&confirmed).await.status, 201);
    assert_eq!(office.approvers(&confirmed).await, COLLEAGUES);
    office.claim(&approved).await.is(201);
}

#[tokio::test]
async fn a_blocking_rule_cannot_be_confirmed() {
    let office = Office::open(&policy(&[LOCAL])).await;
    let rule = "block_when: {if: payload.local, owner_may_confirm: true}";
    let refused = office.apply(&policy(&[rule])).await.is(400);
    assert!(refused.text("message").contains("nobody can confirm what a rule blocks"));
}
