//! Searching the list of intents by text, resource, time and approver.

use serde_json::{Value, json};

use crate::support::TestApi;

const HOLD_ALL: &str =
    "gates: [{name: all, resource: '*', policies: [{require_approval: always}]}]";

/// The ids of all pages, and how many pages there were.
pub(crate) async fn find(api: &TestApi, key: &str, query: &str) -> (Vec<String>, usize) {
    let (mut ids, mut before) = (Vec::new(), String::new());
    for pages in 1.. {
        let page = api.get(&format!("/v1/intents?{query}&before={before}"), key).await.is(200);
        let rows = page.body["intents"].as_array().unwrap();
        ids.extend(rows.iter().map(|row| row["id"].as_str().unwrap().to_owned()));
        let Some(next) = page.body["next"].as_str() else { return (ids, pages) };
        before = next.into();
    }
    unreachable!("the list ends")
}

#[tokio::test]
async fn intents_are_found_by_text_resource_time_and_approver() {
    let api = TestApi::policed(&[("gates", HOLD_ALL)]).await;
    let (sam, sams_key) = api.register("Sam", "reviewer").await;
    let (mut ids, mut times) = (Vec::new(), Vec::new());
    for (resource, name, approver) in [
        ("billing.refunds", "Åsa", Some(&sams_key)),
        ("crm.contacts", "say \"no\"", Some(&api.reviewer)),
        ("billing.credits", "Bo", None),
    ] {
        let id = api.submit(json!({ "resource": resource, "payload": { "name": name } })).await;
        if let Some(key) = approver {
            api.post(&format!("/v1/intents/{id}/approve"), key, json!({})).await.is(200);
        }
        times.push(
            api.get(&format!("/v1/intents/{id}"), &api.reviewer)
                .await
                .text("created_at")
                .to_owned(),
        );
        ids.push(id);
        api.log.advance_ms(3_600_000);
    }
    let cases: [(String, &[usize]); 19] = [
        ("resource=crm.contacts".into(), &[1]),
        ("resource=billing.*&limit=1".into(), &[2, 0]),
        ("resource=billing".into(), &[]),
        ("resource=".into(), &[2, 1, 0]),
        ("resource=billing.*&phase=held".into(), &[2]),
        (format!("resource=crm.*&search={}", ids[1]), &[1]),
        (format!("resource=crm.*&search={}", ids[0]), &[]),
        ("search=%C3%A5SA".into(), &[0]),
        ("search=%22no%22".into(), &[1]),
        ("search=billing&limit=1".into(), &[2, 0]),
        ("search=nobody".into(), &[]),
        (format!("search={}", ids[1]), &[1]),
        ("approver=sam".into(), &[0]),
        (format!("approver={sam}"), &[0]),
        ("approver=sam&search=contacts".into(), &[]),
        (format!("since={}", times[1]), &[2, 1]),
        (format!("until={}", times[1]), &[0]),
        (format!("since={}&until={}", times[1], times[2]), &[1]),
        ("until=2025-01-02".into(), &[]),
    ];
    for (query, expected) in cases {
        let expected: Vec<_> = expected.iter().map(|at| ids[*at].clone()).collect();
        for key in [&api.auditor, &api.agent] {
            assert_eq!(find(&api, key, &query).await.0, expected, "{query}");
        }
    }
    let (_, stranger) = api.register("stranger", "agent").await;
    for text in ["billing", &ids[0]] {
        assert!(find(&api, &stranger, &format!("search={text}")).await.0.is_empty(), "{text}");
    }
    for (query, field) in
        [("since=monday", "since"), ("since=2026-02-02&until=2026-02-01", "until")]
    {
        let refused = api.get(&format!("/v1/intents?{query}"), &api.auditor).await.is(400);
        assert_eq!(refused.text("field"), field);
    }
}

#[tokio::test]
async fn a_search_stops_after_a_bounded_amount_and_says_where_to_continue() {
    let api = TestApi::policed(&[("gates", HOLD_ALL)]).await;
    let intent = |payload: Value| json!({ "resource": "files", "payload": payload });
    let oldest = api.submit(intent(json!({ "name": "needle" }))).await;
    for number in 0..17 {
        api.submit(intent(json!({ "n": number, "text": "x".repeat(1024 * 1024) }))).await;
    }
    assert_eq!(find(&api, &api.auditor, "search=needle").await, (vec![oldest], 2));
}
