//! Diffs of intents without a preview, and authorization for refreshing it.

use serde_json::{Map, Value, json};

use crate::support::{BASIC, TestApi};

#[tokio::test]
async fn where_nothing_was_read_the_diff_is_the_agents_word_and_says_so() {
    let api = TestApi::policed(&[("basic", BASIC)]).await;
    let set = json!({ "phone": "", "name": "b" });
    let record = |id: u32, phone| json!({ "id": id, "set": set, "before": { "phone": phone } });
    let payload = json!({ "records": [record(1, "555"), record(2, ""), record(3, "556")] });
    let body = json!({ "destination": "crm.import", "policy": "basic", "payload": payload });
    let id = api.submit(body).await;
    let path = format!("/v1/intents/{id}/diff");
    let first = api.get(&format!("{path}?limit=2"), &api.agent).await.is(200).body;
    let name = json!({ "field": "name", "before": null, "after": "b", "clears": false });
    let phone = json!({ "field": "phone", "before": "555", "after": "", "clears": true });
    assert_eq!(
        (&first["state"], &first["counts"], &first["next"]),
        (&json!("claimed"), &json!(null), &json!(2))
    );
    let expected = json!([
        { "id": 1, "exists": null, "fields": [name, phone] },
        { "id": 2, "exists": null, "fields": [name] },
    ]);
    assert_eq!(first["records"], expected);
    let rest = api.get(&format!("{path}?limit=2&after=2"), &api.agent).await.is(200).body;
    assert_eq!((rest["records"].as_array().unwrap().len(), &rest["next"]), (1, &json!(null)));
    api.get(&format!("{path}?after=x"), &api.agent).await.is(400);

    // This target has no rows, and the intent has written nothing.
    for (route, key, status, error) in [
        ("preview", &api.agent, 403, "forbidden"),
        ("rollback", &api.reviewer, 409, "nothing_written"),
        ("rollback", &api.agent, 409, "nothing_written"),
    ] {
        let got = api.post(&format!("/v1/intents/{id}/{route}"), key, json!({})).await.is(status);
        assert_eq!(got.text("error"), error, "{route}");
    }
    // Another agent does not learn its phase.
    let other = api.register("mail-bot", "agent").await.1;
    let got = api.post(&format!("/v1/intents/{id}/rollback"), &other, json!({})).await.is(403);
    assert_eq!(got.body["phase"], json!(null));
    let unknown = "/v1/intents/int_00000000000000ff/rollback";
    api.post(unknown, &api.reviewer, json!({})).await.is(404);
}

#[tokio::test]
async fn the_diff_has_the_records_of_every_shape() {
    let api = TestApi::policed(&[("basic", BASIC)]).await;
    let records = [json!({ "id": "c1", "phone": "5" }), json!({ "id": "c2", "phone": "" })];
    let payloads = [
        json!("id,phone\nc1,5\nc2,\n"),
        json!("data:text/csv;base64,aWQscGhvbmUKYzEsNQpjMiwK"),
        json!({ "file": "aWQscGhvbmUKYzEsNQpjMiwK" }),
        json!(format!("{}\n{}\n", records[0], records[1])),
        json!({ "arguments": json!({ "records": records }).to_string() }),
        json!({ "contacts": { "c1": { "phone": "5" }, "c2": { "phone": "" } } }),
        json!({ "values": [["id", "phone"], ["c1", "5"], ["c2", ""]] }),
        json!({ "records": [{ "id": "c1", "set": { "phone": "5" } }], "update": [records[1]] }),
    ];
    let diff = async |payload, query| {
        let body = json!({ "destination": "crm.import", "policy": "basic", "payload": payload });
        let path = format!("/v1/intents/{}/diff?{query}", api.submit(body).await);
        api.get(&path, &api.agent).await.is(200).body
    };
    let phone = json!([{ "field": "phone", "before": null, "after": "", "clears": true }]);
    for payload in payloads {
        let first = diff(payload.clone(), "limit=1").await;
        assert_eq!((&first["records"][0]["id"], &first["next"]), (&json!("c1"), &json!(1)));
        let second = diff(payload.clone(), "after=1").await;
        let record = &second["records"][0];
        assert_eq!((&record["id"], &record["fields"]), (&json!("c2"), &phone), "{payload}");
        assert_eq!((&second["total"], &second["rest"]), (&json!(2), &json!(null)), "{payload}");
    }
    let ids = diff(json!({ "action": "delete", "ids": [101, 102] }), "").await;
    let second = json!({ "id": 102, "exists": null, "fields": [], "path": "$.ids[1]" });
    assert_eq!((&ids["records"][1], &ids["rest"]), (&second, &json!({ "action": "delete" })));
}

/// The path of the diff of an intent with this payload.
async fn diff_of(api: &TestApi, policy: &str, payload: Value) -> String {
    let body = json!({ "destination": "crm.import", "policy": policy, "payload": payload });
    format!("/v1/intents/{}/diff", api.submit(body).await)
}

#[tokio::test]
async fn filters_and_search_select_among_all_records() {
    let api = TestApi::policed(&[("basic", BASIC)]).await;
    let record = |id, set, before| json!({ "id": id, "set": set, "before": before });
    let records = [
        record("a", json!({ "name": "Ann" }), json!({ "name": "Ann" })),
        record("b", json!({ "phone": "", "name": "Bob" }), json!({ "phone": "555" })),
        record("c", json!({ "phone": "556", "name": null }), json!({ "name": "Åsa" })),
        record("d", json!({ "name": "{{name}}" }), json!({})),
        record("e", json!({ "phone": null }), json!({ "phone": 5577 })),
    ];
    let path = diff_of(&api, "basic", json!({ "records": records })).await;
    for (query, places, matching, next) in [
        ("limit=2&after=1", vec![2, 3], 5, Some(3)),
        ("only=changed", vec![2, 3, 4, 5], 4, None),
        ("only=cleared", vec![2, 3, 5], 3, None),
        ("only=cleared&limit=1&after=1", vec![3], 3, Some(2)),
        ("only=cleared&field=phone", vec![2, 5], 2, None),
        ("field=phone", vec![2, 3, 5], 3, None),
        ("only=unfilled", vec![4], 1, None),
        ("only=missing", vec![], 0, None),
        ("search=%C3%A5SA", vec![3], 1, None),
        ("search=57&only=cleared", vec![5], 1, None),
        ("search=D", vec![4], 1, None),
        ("order=unfilled_first", vec![4, 1, 2, 3, 5], 5, None),
        ("order=unfilled_first&limit=2", vec![4, 1], 5, Some(2)),
        ("order=unfilled_first&only=changed&after=2", vec![3, 5], 4, None),
        ("only=changed&after=18446744073709551615", vec![], 4, None),
    ] {
        let got = api.get(&format!("{path}?{query}"), &api.agent).await.is(200).body;
        let counts = (&got["places"], &got["matching"], &got["next"], &got["total"]);
        assert_eq!(counts, (&json!(places), &json!(matching), &json!(next), &json!(5)), "{query}");
        let ids = got["records"].as_array().unwrap().iter().map(|record| &record["id"]);
        assert!(ids.eq(places.iter().map(|place| &records[place - 1]["id"])), "{query}");
    }
    let long = format!("search={}", "x".repeat(201));
    for query in ["only=gone", "order=newest", "summary=1", &long] {
        let got = api.get(&format!("{path}?{query}"), &api.agent).await.is(400);
        assert!(query.starts_with(got.text("field")), "{query}");
    }
}

#[tokio::test]
async fn the_summary_counts_all_records_and_names_lost_fields_first() {
    let api = TestApi::policed(&[("basic", BASIC)]).await;
    let summary = async |phone: &str| {
        let wide = (0..150).map(|number| (format!("f{number:03}"), json!(1)));
        let records = json!([
            { "id": 1, "set": wide.collect::<Map<_, _>>() },
            { "id": 2, "set": { "f149": 2 } },
            { "id": 3, "set": { "phone": "" }, "before": { "phone": phone } },
        ]);
        let path = diff_of(&api, "basic", json!({ "records": records })).await;
        let path = format!("{path}?summary=true&limit=0&only=missing");
        api.get(&path, &api.agent).await.is(200).body["summary"].take()
    };
    let (one, other) = (summary("555").await, summary("556").await);
    let counts = ["records", "changed_fields", "cleared_fields", "cleared_records", "fields_total"];
    assert_eq!(json!(counts.map(|name| &one[name])), json!([3, 152, 1, 1, 151]));
    let fields = one["fields"].as_array().unwrap();
    let shown = |field: &Value| json!([field["field"], field["changed"], field["cleared"]]);
    let first: Value = fields.iter().take(3).map(shown).collect();
    assert_eq!(first, json!([["phone", 1, 1], ["f149", 2, 0], ["f000", 1, 0]]));
    assert_eq!(fields.len(), 100);
    assert_ne!(fields[0]["checksum"], other["fields"][0]["checksum"]);
    assert_eq!(fields[1], other["fields"][1]);
}

#[tokio::test]
async fn placeholders_are_those_of_the_rule_that_objects() {
    const OWN: &str = "destinations: [crm.import]\n\
        require_approval_if_template_error: {patterns: ['<<*>>']}\n";
    let api = TestApi::policed(&[("basic", BASIC), ("own", OWN)]).await;
    let mail = |body| json!({ "to": "ann@x.example", "body": body });
    let text = "Your <<plan>> ends, {{name}}. Renew <<plan>>.";
    for (policy, token) in [("own", "<<plan>>"), ("basic", "{{name}}")] {
        let list = diff_of(&api, policy, json!({ "messages": [mail("Fine."), mail(text)] })).await;
        let got = api.get(&format!("{list}?only=unfilled"), &api.agent).await.is(200).body;
        assert_eq!(got["places"], json!([2]), "{policy}");
        let found = got["records"][0]["fields"][0]["unfilled"].as_array().unwrap();
        assert!(found.contains(&json!(token)), "{found:?}");
        assert!(policy == "basic" || found.len() == 1, "{found:?}");
        let one = api.get(&diff_of(&api, policy, mail(text)).await, &api.agent).await.is(200);
        assert_eq!(one.body["rest_unfilled"], json!(found), "{policy}");
    }
}

#[tokio::test]
async fn pages_of_a_large_diff_follow_its_revisions() {
    let api = TestApi::policed(&[("basic", BASIC)]).await;
    let table = |note: &str| {
        let rows = (0..1_000).map(|id| format!("c{id},{}\n", note.repeat(80)));
        format!("id,note\n{}", rows.collect::<String>())
    };
    let body = json!({ "destination": "crm.import", "policy": "basic", "payload": table("a") });
    let path = format!("/v1/intents/{}", api.submit(body).await);
    for (note, next) in [("a", "b"), ("b", "c")] {
        let mut digest = Value::Null;
        for first in [0, 998] {
            let page = api.get(&format!("{path}/diff?limit=2&after={first}"), &api.agent).await;
            let page = page.is(200).body;
            assert_eq!(page["total"], 1_000);
            assert_eq!(page["records"][1]["id"], format!("c{}", first + 1));
            assert_eq!(page["records"][1]["fields"][0]["after"], note.repeat(80));
            digest = page["approval_digest"].clone();
        }
        let revision = json!({ "payload": table(next), "digest": digest });
        api.post(&format!("{path}/revise"), &api.reviewer, revision).await.is(200);
    }
}

#[tokio::test]
async fn an_earlier_revision_is_shown_without_a_digest_to_approve() {
    let api = TestApi::policed(&[("basic", BASIC)]).await;
    let payload = |phone| json!({ "records": [{ "id": "a", "set": { "phone": phone } }] });
    let mut body = crate::support::basic(500);
    body["payload"] = payload("1");
    let path = format!("/v1/intents/{}", api.submit(body).await);
    let revision = json!({ "payload": payload("2") });
    api.post(&format!("{path}/revise"), &api.reviewer, revision).await.is(200);
    let diff = async |query| api.get(&format!("{path}/diff?{query}"), &api.reviewer).await;
    for (query, revision, phone) in [("revision=1", 1, "1"), ("revision=2", 2, "2"), ("", 2, "2")] {
        let got = diff(query).await.is(200);
        let shown = (&got.body["revision"], &got.body["records"][0]["fields"][0]["after"]);
        assert_eq!(shown, (&json!(revision), &json!(phone)));
        assert_eq!(got.text("approval_digest").is_empty(), revision == 1);
    }
    for (query, status, words) in [
        ("revision=3", 404, "has revisions 1 to 2"),
        ("preview=1", 404, "stored previews: none"),
        ("preview=1&revision=1", 400, "cannot be combined"),
    ] {
        assert!(diff(query).await.is(status).text("message").contains(words), "{query}");
    }
}
