//! Diffs of intents without a preview, and authorization for refreshing it.

use serde_json::json;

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
