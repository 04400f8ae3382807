//! A submit must name the newest start of its run.

use serde_json::json;

use crate::support::{TestApi, basic};

#[tokio::test]
async fn a_submit_from_another_start_of_its_run_is_refused() {
    let api = TestApi::open().await;
    api.post("/v1/runs/pay", &api.agent, json!({ "action": "supersede" })).await.is(200);
    let headers = [("Gate-Run", "pay"), ("Gate-Run-Start", "7")];
    api.submit_with(&api.agent, &headers, &basic(5)).await.is(409);
}
