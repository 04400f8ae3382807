//! The amounts of similar intents: totals, outliers and orders.

use super::*;

/// Holds one refund for each JSON text of members, and lists their kind.
async fn refunds(members: &[String], query: &str) -> (Value, Value) {
    let api = policed("1\n  - require_approval: always").await;
    for (at, members) in members.iter().enumerate() {
        let payload: Value =
            serde_json::from_str(&format!(r#"{{"order_id": {at}, {members}}}"#)).unwrap();
        api.submit(json!({ "resource": "crm.refunds", "payload": payload })).await;
    }
    let group = api.get("/v1/queue", &api.reviewer).await.is(200).body["groups"][0].take();
    let path = format!("/v1/queue/intents?kind={}&{query}", group["kind"].as_str().unwrap());
    let page = api.get(&path, &api.reviewer).await.is(200).body;
    (group, page)
}

fn amounts(values: &str) -> Vec<String> {
    values.split(' ').map(|value| format!(r#""amount": {value}"#)).collect()
}

#[tokio::test]
async fn totals_are_exact_and_never_mix_currencies() {
    let members = [("0.1", "EUR"), ("58000", "JPY"), ("0.2", "eur"), ("\"0.30\"", "EUR")]
        .map(|(amount, code)| format!(r#""amount": {amount}, "currency": "{code}""#));
    let (group, page) = refunds(&members, "").await;
    let expected = json!([
        { "field": "amount", "currency": "EUR", "intents": 3, "unread": 0, "total": "0.6",
          "smallest": "0.1", "median": "0.2", "largest": "0.3" },
        { "field": "amount", "currency": "JPY", "intents": 1, "unread": 0, "total": "58000",
          "smallest": "58000", "median": "58000", "largest": "58000" },
    ]);
    assert_eq!((&group["amounts"], &page["amounts"]), (&expected, &expected));
    let differs = page["differs"].as_array().unwrap();
    let amount = differs.iter().find(|one| one["field"] == "amount").unwrap();
    assert_eq!((&group["outliers"], &amount["smallest"]), (&json!(0), &json!("0.1")));
}

#[tokio::test]
async fn outliers_are_marked_in_both_directions_and_can_come_first() {
    for (values, expected) in [
        ("600 600 58000 600", "high 58000"),
        ("70 80 0.99 90 100", "low 0.99"),
        ("100 100 100 499 21", ""),
        ("100 500 100 20 100", "high 500, low 20"),
        ("-50 -60 -55 55 -9000", "high 55, low -9000"),
        ("0 0 0 3", "high 3"),
        ("600 \"58k\" 600", "unread -"),
        ("[5,6] [5,6,7,900,5] [6,7]", "high 900"),
        ("\"a\" \"b\" 7", ""),
    ] {
        let (group, page) = refunds(&amounts(values), "sort=outliers").await;
        let first = list(&page, "intents").iter().map_while(|one| list(one, "outliers").first());
        let words = |one: &Value| {
            format!(
                "{} {}",
                one["direction"].as_str().unwrap(),
                one["value"].as_str().unwrap_or("-")
            )
        };
        let found: Vec<_> = first.map(words).collect();
        assert_eq!(
            (found.join(", "), &group["outliers"]),
            (expected.into(), &json!(found.len())),
            "{values}"
        );
    }
}

#[tokio::test]
async fn a_kind_is_sorted_by_value_before_it_is_paged() {
    for (query, expected) in [
        ("sort=largest:amount", ["100", "20"]),
        ("sort=smallest:amount", ["-1", "9.5"]),
        ("sort=smallest:amount&after=2", ["20", "100"]),
        ("sort=expires", ["20", "9.5"]),
    ] {
        let (_, page) = refunds(&amounts("20 9.5 100 -1"), &format!("{query}&limit=2")).await;
        let values: Vec<_> =
            list(&page, "intents").iter().map(|one| &one["values"]["amount"]).collect();
        assert_eq!(json!(values), json!(expected), "{query}");
    }
    let api = policed("1").await;
    assert_eq!(
        api.get("/v1/queue/intents?sort=size", &api.reviewer).await.is(400).text("field"),
        "sort"
    );
}

#[tokio::test]
async fn amounts_follow_decisions_revisions_and_filters() {
    let api = policed("1\n  - require_approval: always").await;
    let refund = |order: &str, amount: u64| json!({ "order": order, "amount": amount });
    let hold = async |order, amount| {
        let intent = json!({ "resource": "crm.refunds", "payload": refund(order, amount) });
        api.post("/v1/intents", &api.agent, intent).await.is(200)
    };
    let shown = async |query: &str| {
        let queue = api.get(&format!("/v1/queue?{query}"), &api.reviewer).await.is(200).body;
        let group = &queue["groups"][0];
        json!([group["amounts"][0]["total"], group["outliers"], group["sample"][0]["key_fields"]])
    };
    let first = hold("first", 10).await;
    hold("other", 20).await;
    let before = shown("").await;
    assert_eq!((&before[0], &before[1]), (&json!("30"), &json!(0)));
    let large = hold("large", 900).await;
    assert_eq!(shown("").await, json!(["930", 1, before[2]]));
    assert_eq!(shown("search=other").await[0], "20");

    // As many members as before, but other ones.
    let path = format!("/v1/intents/{}/reject", large.text("intentId"));
    api.post(&path, &api.reviewer, json!({})).await.is(200);
    hold("small", 15).await;
    assert_eq!(shown("").await, json!(["45", 0, before[2]]));

    let path = format!("/v1/intents/{}/revise", first.text("intentId"));
    let body = json!({ "payload": refund("first", 12), "digest": first.text("approval_digest") });
    api.post(&path, &api.reviewer, body).await.is(200);
    // A revised intent is a kind of its own.
    let revised = shown("").await;
    assert_eq!(revised[0], "12");
    assert!(revised[2].to_string().contains(r#""12""#), "{revised}");
}
