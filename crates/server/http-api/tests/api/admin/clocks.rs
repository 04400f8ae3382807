//! Log time where it differs from the wall clock: rules, idle ticks and confirmations.

use std::time::Duration;

use cluster_log::Log as _;
use serde_json::json;
use types::LogTime;

use crate::support::TestApi;

const YEAR_2080: LogTime = LogTime(3_471_292_800_000);
const CONFIRM: &str = "/v1/cluster/confirm-time";

#[tokio::test]
async fn now_in_rules_is_log_time() {
    let policy = "gates:\n- name: g\n  resource: mail\n  policies:\n  \
                  - block_when: now >= timestamp('2080-01-01T00:00:00Z')\n";
    let api = TestApi::policed(&[("late", policy)]).await;
    for (span, phase) in [(YEAR_2080.0 - 1 - api.log.leader_ms(), "allowed"), (1, "blocked")] {
        api.log.advance_ms(span);
        let intent = json!({ "resource": "mail", "payload": { "to": phase } });
        assert_eq!(api.post("/v1/intents", &api.agent, intent).await.text("phase"), phase);
    }
}

#[tokio::test]
async fn an_idle_leader_commits_an_entry_every_hour() {
    let api = TestApi::open().await;
    // Nothing is due after this.
    api.log.advance_ms(100 * 86_400_000);
    api.tick().await;
    api.log.advance_ms(3_600_000);
    let (mut progress, now) = (api.log.progress(), api.log.now());
    let ticked = async {
        progress.wait_for(|applied| applied.time == now).await.expect("the log is there");
    };
    let ticking = gate::run_tick(api.gate.clone(), ticked);
    tokio::time::timeout(Duration::from_secs(180), ticking).await.expect("it ticks");
}

#[tokio::test]
async fn a_confirmation_must_agree_with_the_clocks_and_is_audited() {
    let api = TestApi::open().await;
    let confirm = |time: &str| api.post(CONFIRM, &api.admin, json!({ "time": time }));
    api.post(CONFIRM, &api.reviewer, json!({ "time": "2080-01-01T00:00:00Z" })).await.is(403);
    assert_eq!(confirm("today").await.is(400).text("field"), "$.time");
    for (wall, time, why) in [
        (LogTime(0), "1970-01-01T00:00:00Z", "cannot go back"),
        (YEAR_2080, "2080-01-01T00:05:01Z", "301 s behind"),
        (YEAR_2080, "2079-12-31T23:54:59Z", "301 s ahead of"),
    ] {
        *api.log.wall.lock() = Some(wall);
        let refused = confirm(time).await.is(409);
        assert!(refused.text("message").contains(why), "{}", refused.body);
    }

    confirm("2080-01-01T00:05:00Z").await.is(200);
    let audit = api.get("/v1/audit/entries?limit=1000", &api.auditor).await.is(200);
    let mut entries = audit.body["entries"].as_array().expect("a list").iter();
    let entry = entries.find(|entry| entry["metadata"]["change"] == "confirm_time");
    assert!(entry.expect("it is recorded").to_string().contains("2080-01-01T00:00:00.000Z"));
}
