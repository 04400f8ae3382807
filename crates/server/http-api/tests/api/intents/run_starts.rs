//! The starts of a run need their feature level.

use serde_json::json;
use types::Feature;

use crate::support::{TestApi, basic};

#[tokio::test]
async fn older_feature_level_refuses_starts_and_ignores_their_header() {
    for (level, change, submit) in
        [(Feature::Jobs.level() - 1, 409, 200), (Feature::Jobs.level(), 200, 409)]
    {
        let api = TestApi::at_level(level, false).await;
        api.post("/v1/runs/pay", &api.agent, json!({ "action": "supersede" })).await.is(change);
        let headers = [("Gate-Run", "pay"), ("Gate-Run-Start", "7")];
        api.submit_with(&api.agent, &headers, &basic(5)).await.is(submit);
    }
}
