//! Rules that judge an intent as it is when it runs, however it is spelled.

use serde_json::{Value, json};

use crate::support::TestApi;

const PAYOUTS: &str = "\
gates:
  - name: payouts
    resource: bank.payout
    policies:
      - block_when: payload.amount > 5000
      - require_approvals: 2
      - block_when: write_time > now + duration('10m')
";

async fn submit(api: &TestApi, resource: &str, amount: u32) -> (String, Value) {
    let body = json!({ "resource": resource, "payload": { "amount": amount } });
    let answer = api.post("/v1/intents", &api.agent, body).await;
    let path = format!("/v1/intents/{}", answer.text("intentId"));
    let intent = api.get(&path, &api.admin).await.body;
    (path, intent)
}

#[tokio::test]
async fn write_time_is_the_time_of_the_claim() {
    let api = TestApi::policed(&[("payouts", PAYOUTS)]).await;
    let (early, late) =
        (submit(&api, "bank.payout", 1).await, submit(&api, "bank.payout", 2).await);
    for ((path, intent), phase) in [(early, "claimed"), (late, "held")] {
        assert_eq!(intent["phase"], "allowed");
        api.log.advance_ms(6 * 60_000);
        api.tick().await;
        api.post(&format!("{path}/execute"), &api.agent, json!({})).await;
        assert_eq!(api.get(&path, &api.admin).await.body["phase"], phase);
    }
}

#[tokio::test]
async fn another_spelling_keeps_the_blocks_and_the_approvers() {
    let api = TestApi::policed(&[("payouts", PAYOUTS)]).await;
    for resource in ["Bank.Payout", "bank_payout"] {
        assert_eq!(submit(&api, resource, 90_000).await.1["phase"], "blocked");
        let (_, held) = submit(&api, resource, 1).await;
        assert_eq!((&held["phase"], &held["required_approvals"]), (&json!("held"), &json!(2)));
    }
}
