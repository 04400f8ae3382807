//! The queue by kind, and decisions on many.

use super::*;

async fn queue(api: &TestApi, query: &str) -> Value {
    api.get(&format!("/v1/queue{query}"), &api.reviewer).await.is(200).body
}

#[tokio::test]
async fn intents_of_equal_kind_stand_together_with_what_differs() {
    let api = policed("1").await;
    for first in [10, 20, 30, 40] {
        api.submit(update(first, "phone", "555")).await;
    }
    api.submit(update(10, "email", "a@x.example")).await;
    api.submit(update(10, "phone", "")).await;
    let other = api.register("other-bot", "agent").await;
    api.post("/v1/intents", &other.1, update(10, "phone", "555")).await.is(200);

    let all = queue(&api, "").await;
    let told = |kind: &Value| {
        json!([kind["count"], kind["impact"]["records"], kind["impact"]["cleared_fields"]])
    };
    let told: Value = list(&all, "groups").iter().map(told).collect();
    assert_eq!(
        (&all["held"], told),
        (&json!(7), json!([[4, 8, 0], [1, 2, 0], [1, 2, 2], [1, 2, 0]]))
    );
    assert_eq!(list(&all["groups"][0], "sample").len(), 3);
    let kind = all["groups"][0]["kind"].as_str().unwrap();
    let page = queue(&api, &format!("/intents?kind={kind}&limit=3&after=0")).await;
    assert_eq!(
        (&page["total"], &page["next"], list(&page, "intents").len()),
        (&json!(4), &json!(3), 3)
    );
    let differs = json!([{
        "field": "records[].id", "distinct": 8, "may_have_more": true,
        "examples": ["10", "11", "20"], "largest": "41", "smallest": null,
    }]);
    assert_eq!((&page["differs"], &page["same"]["records[].set.phone"]), (&differs, &json!("555")));

    for (query, matching) in [
        (format!("agent={}", other.0), 1),
        ("rule=require_approval_if_clears".into(), 1),
        ("resource=crm.*&search=A%40X".into(), 1),
        ("resource=mail".into(), 0),
        ("after=99&mine=true".into(), 7),
    ] {
        assert_eq!(queue(&api, &format!("?{query}")).await["matching"], matching, "{query}");
    }
    api.get("/v1/queue", &api.agent).await.is(403);
    assert_eq!(api.get("/v1/queue?mine=true", &api.auditor).await.is(200).body["matching"], 0);
}

#[tokio::test]
async fn the_queue_follows_votes_and_revisions() {
    let api = policed("2").await;
    let id = api.submit(update(1, "phone", "555")).await;
    // With more intents than new leaves, the queue reads only those that the leaves name.
    for first in [10, 20, 30] {
        api.submit(update(first, "phone", "555")).await;
    }
    let told = async || {
        let one = queue(&api, "/intents").await["intents"][0].take();
        json!([
            one["votes"],
            one["you_approved"],
            one["may_approve"],
            one["impact"]["cleared_fields"]
        ])
    };
    assert_eq!(told().await, json!([0, false, true, 0]));
    let voted = decide(&api, "approve", &[seen(&api, &id).await]).await.is(200);
    assert_eq!(
        voted.body["intents"][0],
        json!({ "id": id, "phase": "held", "votes": 1, "required_approvals": 2 })
    );
    assert_eq!(told().await, json!([1, true, false, 0]));
    let mut revised = json!({ "payload": update(1, "phone", "")["payload"] });
    revised["digest"] = seen(&api, &id).await["digest"].take();
    api.post(&format!("/v1/intents/{id}/revise"), &api.reviewer, revised).await.is(200);
    assert_eq!(told().await, json!([0, false, true, 2]));
}

#[tokio::test]
async fn a_decision_takes_all_that_it_lists_or_none_and_is_replayed() {
    let api = policed("1").await;
    let mut intents = Vec::new();
    for first in 0..4 {
        intents.push(seen(&api, &api.submit(update(first, "phone", "555")).await).await);
    }
    decide(&api, "reject", &intents[3..]).await.is(200);
    let refused = decide(&api, "approve", &intents).await.is(409);
    assert_eq!(refused.text("error"), "selection_changed");
    let changed = &list(&refused.body, "changed");
    assert_eq!(
        (changed.len(), &changed[0]["id"], &changed[0]["code"]),
        (1, &intents[3]["id"], &json!("already_answered"))
    );
    assert_eq!(queue(&api, "").await["held"], 3);

    // Another version of the same rules: their facts are made again, unseen by the caller.
    api.put("/v1/policies", &api.admin, gates("1 # again")).await.is(200);
    let body = json!({ "decision": "approve", "intents": intents[..3] });
    let first = api.post_once("/v1/decisions", &api.reviewer, "k", &body).await.is(200);
    let again = api.post_once("/v1/decisions", &api.reviewer, "k", &body).await.is(200);
    assert_eq!((&first.body, again.header("idempotency-replayed")), (&again.body, "true"));
    assert_eq!((&first.body["decided"], &queue(&api, "").await["held"]), (&json!(3), &json!(0)));
}

#[tokio::test]
async fn a_repeat_is_approved_only_where_the_list_says_so() {
    let api = policed("1").await;
    let mut intents = Vec::new();
    for number in ["5", "5.0", "5"] {
        let text = update(1, "score", "N").to_string().replace("\"N\"", number);
        intents.push(seen(&api, &api.submit(serde_json::from_str(&text).unwrap()).await).await);
    }
    assert_eq!(queue(&api, "").await["groups"][0]["repeats"], 2);
    let repeats = async |intents: &[Value]| {
        let refused = decide(&api, "approve", intents).await.is(409);
        assert_eq!(refused.body["changed"][0]["code"], "equal_intent_approved");
        list(&refused.body, "changed").len()
    };
    assert_eq!(repeats(&intents).await, 2);
    decide(&api, "approve", &intents[..1]).await.is(200);
    assert_eq!(repeats(&intents[1..2]).await, 1);
    intents[1]["repeat"] = true.into();
    decide(&api, "approve", &intents[1..2]).await.is(200);
}

#[tokio::test]
async fn whoever_asked_approves_none_of_a_list() {
    let api = policed("1").await;
    let mut own = update(1, "phone", "555");
    own["on_behalf_of"] = "RITA".into();
    let ids = [api.submit(update(5, "phone", "555")).await, api.submit(own).await];
    assert_eq!(queue(&api, "").await["groups"][0]["may_approve"], 1);
    let refused = decide(&api, "approve", &[seen(&api, &ids[0]).await, seen(&api, &ids[1]).await])
        .await
        .is(409);
    assert_eq!(
        (&refused.body["changed"][0]["id"], &refused.body["changed"][0]["code"]),
        (&json!(ids[1]), &json!("self_approval"))
    );
}

#[tokio::test]
async fn a_list_that_makes_no_sense_is_refused_by_its_field() {
    let api = policed("1").await;
    let one = seen(&api, &api.submit(update(1, "phone", "555")).await).await;
    let cases = [
        ("perhaps", vec![one.clone()], "$.decision"),
        ("reject", vec![], "$.intents"),
        ("reject", vec![one.clone(); 2], "$.intents"),
        ("reject", vec![one.clone(); 1_001], "$.intents"),
        ("approve", vec![json!({ "id": one["id"] })], "$.intents[0]"),
        ("approve", vec![one["id"].clone()], "$.intents[0]"),
    ];
    for (decision, intents, field) in cases {
        assert_eq!(decide(&api, decision, &intents).await.is(400).text("field"), field);
    }
}

#[tokio::test]
async fn values_that_differ_late_are_not_called_the_same() {
    let long = |end: &str| json!([{ "a": format!("{}{end}", "x".repeat(200)) }]);
    let third = |last: u32| json!([{ "a": 5 }, { "a": 5 }, { "a": last }]);
    let wide = |last: u32| {
        let mut record: Value = (10..40).map(|number| (format!("f{number}"), 1)).collect();
        record["z"] = last.into();
        json!([record])
    };
    for (intents, field, largest) in [
        ([long("a"), long("b")], "records[].a", Value::Null),
        ([third(5), third(9_000)], "records[].a", json!("9000")),
        ([wide(1), wide(2)], "(further fields)", Value::Null),
    ] {
        let api = policed("1\n  - require_approval: always").await;
        for records in intents {
            api.submit(json!({ "resource": "crm.a", "payload": { "records": records } })).await;
        }
        let kind = queue(&api, "").await["groups"][0]["kind"].take();
        let page = queue(&api, &format!("/intents?kind={}", kind.as_str().unwrap())).await;
        let differs = &page["differs"][0];
        assert_eq!((&differs["field"], &differs["largest"]), (&json!(field), &largest));
    }
}

#[tokio::test]
async fn a_broken_mail_stands_apart_even_if_no_rule_looks_for_it() {
    let api = policed("1\n  - require_approval: always").await;
    for name in ["Ann", "Bo", "{{customer_name}}"] {
        api.submit(update(1, "body", &format!("Hello {name}"))).await;
    }
    let queue = queue(&api, "").await;
    let seen = |kind: &Value| json!([kind["count"], kind["impact"]["template_errors"]]);
    let mut kinds: Vec<_> = list(&queue, "groups").iter().map(seen).collect();
    kinds.sort_by_key(Value::to_string);
    assert_eq!(kinds, [json!([1, 1]), json!([2, 0])]);
}

#[tokio::test]
async fn a_repeat_is_refused_however_many_were_approved_meanwhile() {
    let api = policed("1").await;
    let first = seen(&api, &api.submit(update(0, "phone", "555")).await).await;
    let copy = seen(&api, &api.submit(update(0, "phone", "555")).await).await;
    let mut others = Vec::new();
    for number in 1..=1_000 {
        let held = api.post("/v1/intents", &api.agent, update(number * 2, "phone", "555")).await;
        others.push(json!({ "id": held.text("intentId"), "digest": held.text("approval_digest") }));
    }
    decide(&api, "approve", std::slice::from_ref(&first)).await.is(200);
    decide(&api, "approve", &others).await.is(200);
    let path = format!("/v1/intents/{}/approve", copy["id"].as_str().unwrap());
    let single = api.post(&path, &api.reviewer, json!({})).await.is(409);
    assert_eq!(single.body["equal_intent"], first["id"]);
    let listed = decide(&api, "approve", &[copy]).await.is(409);
    assert_eq!(listed.body["changed"][0]["code"], "equal_intent_approved");
}

#[tokio::test]
async fn a_search_reads_every_record_and_the_metadata() {
    let api = policed("1").await;
    let record = |name: &str| json!({ "id": name, "set": { "note": name } });
    let records: Value = ["q1", "q2", "q3", "Åsa", "say \"no\"", "c:\\x"].map(record).into();
    let (payload, metadata) =
        (json!({ "records": records }), json!({ "runs": ["r1", "r2", "r3"] }));
    api.submit(json!({ "resource": "crm.notes", "payload": payload, "metadata": metadata })).await;
    api.submit(update(1, "phone", "555")).await;
    for (text, matching) in
        [("Q3", 1), ("%C3%A5SA", 1), ("%22no%22", 1), ("c:%5Cx", 1), ("r3", 1), ("q4", 0)]
    {
        assert_eq!(queue(&api, &format!("?search={text}")).await["matching"], matching, "{text}");
    }
}

#[tokio::test]
async fn a_search_for_an_id_finds_only_that_intent() {
    let api = policed("1").await;
    let id = api.submit(update(1, "phone", "555")).await;
    api.submit(update(1, "note", &id)).await;
    let found = queue(&api, &format!("/intents?search={id}")).await;
    assert_eq!((&found["total"], &found["intents"][0]["id"]), (&json!(1), &json!(id)));
}

#[tokio::test]
async fn a_large_payload_is_listed_unread_as_a_kind_of_its_own() {
    let api = policed("1").await;
    for letter in ["a", "b"] {
        api.submit(update(1, "note", &letter.repeat(600_000))).await;
    }
    let all = queue(&api, "").await;
    assert_eq!(list(&all, "groups").len(), 2);
    let kind = &all["groups"][0];
    assert_eq!((&kind["impact"]["records"], &kind["fields"]), (&json!(2), &json!([])));
    let size = kind["sample"][0]["values"]["(large payload)"].as_str().unwrap();
    assert!(size.starts_with("1200") && size.ends_with(" bytes"), "{size}");
}
