//! A rule or a budget has its own `approvers`, who are asked only when it holds.

use super::office::Office;
use super::*;

const ANYBODY: &str = "ann bob carl cora";
const CONTROLLERS: &str = "carl cora";

const REVIEW: &str = "require_approval_when: payload.amount > 100";
const LARGE: &str = "require_approval_when: payload.amount > 500";
const YEARLY: &str = "budgets: [{name: year, sum: payload.amount, max: 1000, each: year}]";

fn policy(rules: &[&str]) -> String {
    let rules: Vec<_> = rules.iter().map(|rule| format!("{{{rule}}}")).collect();
    format!("gates: [{{name: work, resource: invoice, policies: [{}]}}]", rules.join(",\n  "))
}

/// Any reviewer decides above 100, and the controllers where this rule holds.
fn controlled(rule: &str) -> String {
    policy(&[REVIEW, &format!("{rule}, approvers: {{group: controllers}}")])
}

async fn invoice(office: &Office, amount: u32) -> String {
    office.submit(json!({ "amount": amount })).await
}

#[tokio::test]
async fn the_approvers_of_a_budget_decide_only_above_its_limit() {
    let office = Office::open(&controlled(YEARLY)).await;
    for (amount, expected) in [(1000, ANYBODY), (1001, CONTROLLERS)] {
        assert_eq!(office.approvers(&invoice(&office, amount).await).await, expected);
    }
}

#[tokio::test]
async fn a_budget_that_overflows_at_the_last_vote_asks_its_approvers() {
    let office = Office::open(&controlled(YEARLY)).await;
    let (first, second) = (invoice(&office, 600).await, invoice(&office, 601).await);
    office.approve("ann", &first).await.is(200);
    office.approve("ann", &second).await.is(409);
    assert_eq!(office.approvers(&second).await, CONTROLLERS);

    // An edit of another rule costs neither the approvers nor their approval.
    let with_expiry = controlled(YEARLY).replace("policies: [", "policies: [{expires_after: 1d}, ");
    office.apply(&with_expiry).await.is(200);
    office.approve("carl", &second).await.is(200);
    office.claim(&second).await.is(201);
}

#[tokio::test]
async fn new_approvers_are_asked_at_the_claim_although_others_have_approved() {
    let earlier = "require_earlier: {resource: order, within: 1h}";
    for rule in [LARGE, YEARLY, earlier] {
        let office = Office::open(&policy(&[REVIEW, rule])).await;
        let id = invoice(&office, 2000).await;
        office.approve("ann", &id).await.is(200);
        office.apply(&controlled(rule)).await.is(200);
        assert_ne!(office.claim(&id).await.status, 201, "{rule}");
        assert_eq!(office.approvers(&id).await, CONTROLLERS, "{rule}");
        office.approve("cora", &id).await.is(200);
        office.claim(&id).await.is(201);
    }
}

#[tokio::test]
async fn new_approvers_are_not_asked_for_an_intent_that_their_rule_does_not_hold() {
    for rule in [LARGE, YEARLY] {
        let office = Office::open(&policy(&[REVIEW, rule])).await;
        let id = invoice(&office, 200).await;
        office.approve("ann", &id).await.is(200);
        office.apply(&controlled(rule)).await.is(200);
        office.claim(&id).await.is(201);
    }
}

#[tokio::test]
async fn new_approvers_are_asked_although_data_names_the_same_people() {
    let named = "require_approvals: {from: {by: payload.amount, table: {'600': ann@acme.example}}, \
                 fallback: controllers}";
    let office = Office::open(&policy(&[named, LARGE])).await;
    let id = invoice(&office, 600).await;
    office.approve("ann", &id).await.is(200);
    office.apply(&policy(&[named, &format!("{LARGE}, approvers: 2")])).await.is(200);
    assert_ne!(office.claim(&id).await.status, 201);
}

#[tokio::test]
async fn an_undo_needs_the_approvers_of_a_rule_that_holds_one_of_its_intents() {
    let cases = [(LARGE, 200, ANYBODY), (LARGE, 2000, CONTROLLERS), (YEARLY, 2000, ANYBODY)];
    for (rule, amount, expected) in cases {
        let office = Office::open(&controlled(rule)).await;
        let id = invoice(&office, amount).await;
        office.approve("carl", &id).await.is(200);
        office.run(&id).await;
        let approvers = office.approvers(&office.undo("bob").await).await;
        assert_eq!(approvers.trim_end_matches(" olga"), expected, "{rule} for {amount}");
    }
}

#[tokio::test]
async fn a_policy_whose_approvers_are_an_unknown_group_is_refused() {
    let office = Office::open(&policy(&[REVIEW])).await;
    let refused = office.apply(&controlled(YEARLY).replace("controllers", "legal")).await;
    assert!(refused.status >= 400 && refused.body.to_string().contains("legal"));
}
