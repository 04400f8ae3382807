//! The rules on cleared and changed values, for SQL statements against a real PostgreSQL.

use harness::Node;
use serde_json::json;
use test_support::effects::previews::{approve, diff};
use test_support::effects::statement_values::{FROM_FIXES, Scene, TABLES};

#[tokio::test]
#[rustfmt::skip]
async fn the_rules_judge_the_values_that_the_preview_computes() {
    const ALLOWED: &str = "";
    const UNKNOWN: &str = "the preview cannot compare the old and new values of";
    const FIVE: &str = "5 values would be cleared (observed)";
    const OVER: &str = "would change by more than 10 % (observed)";
    let upsert = "INSERT INTO contacts VALUES (1, 'a') ON CONFLICT (id) DO UPDATE SET";
    let from_clause = |value| {
        format!("WITH contacts AS (SELECT {value}) UPDATE contacts SET email = (TABLE contacts)")
    };
    let cases = [
        // gate, statement or what follows `UPDATE contacts c SET`, reason
        ("any",     FROM_FIXES,                                          "3 values"),
        ("any",     "email = CASE id WHEN 1 THEN 'a' END",               "4 values"),
        ("any",     "email = substring(email FROM '<(.*)>')",            FIVE),
        ("any",     "email = ' ' || chr(9) || chr(160)",                 FIVE),
        ("any",     "email = CASE WHEN seen > now() THEN email END",     FIVE),
        ("any",     "profile = profile - 'phone'",                       FIVE),
        ("any",     "email = f.email FROM fixes f WHERE f.id = c.id",    UNKNOWN),
        ("any",     "email = DEFAULT",                                   UNKNOWN),
        ("any",     "(email, note) = (SELECT NULL, 'a')",                UNKNOWN),
        ("any",     "email = CASE WHEN random() < 2 THEN 'a' END",       UNKNOWN),
        ("any",     "orders = '[{\"qty\": null}]'",                      UNKNOWN),
        ("any",     &format!("{upsert} email = excluded.email"),         UNKNOWN),
        ("any",     "email = upper(email), seen = now()",                ALLOWED),
        ("any",     "seen = clock_timestamp(), token = gen_random_uuid()", ALLOWED),
        ("any",     "orders = orders || '[{\"qty\": 2}]'",               ALLOWED),
        ("any",     "fax = NULL, tags = '{}'",                           ALLOWED),
        ("any",     "profile = profile || '{\"fax\": \"6\"}'",           ALLOWED),
        ("any",     "email = DEFAULT WHERE id = 9",                      ALLOWED),
        ("any",     "INSERT INTO contacts (id, email) VALUES (9, NULL)", ALLOWED),
        ("any",     &from_clause("nullif(2, 2)"),                        FIVE),
        ("any",     &from_clause("2"),                                   ALLOWED),
        ("any",     &from_clause("CASE WHEN random() < 2 THEN 2 END"),   UNKNOWN),
        ("any",     "DELETE FROM fixes WHERE id = 1",                    "2 values"),
        ("any",     "DELETE FROM contacts WHERE id = 9",                 ALLOWED),
        ("fax",     "DELETE FROM fixes WHERE id = 1",                    ALLOWED),
        ("fax",     "DELETE FROM contacts WHERE id = 1",                 "would be cleared"),
        ("few",     "DELETE FROM contacts WHERE id <= 3",                "would be cleared"),
        ("few",     "DELETE FROM fixes USING contacts c WHERE c.id = 1", ALLOWED),
        ("price",   "DELETE FROM contacts WHERE id = 1",                 OVER),
        ("price",   "DELETE FROM fixes WHERE id = 1",                    ALLOWED),
        ("few",     "email = NULL WHERE id <= 2",                        ALLOWED),
        ("few",     "email = NULL WHERE id <= 3",                        "3 values"),
        ("few",     "profile = NULL",                                    FIVE),
        ("few",     "profile = profile - 'age', note = DEFAULT",         ALLOWED),
        ("few",     &format!("{upsert} note = excluded.note"),           ALLOWED),
        ("few",     "orders = '[]'",                                     ALLOWED),
        ("few",     "profile = DEFAULT",                                 UNKNOWN),
        ("price",   "orders['0'] = 'null'",                              UNKNOWN),
        ("numbers", "deposit = deposit / 100",                           OVER),
        ("numbers", "deposit = deposit * 1.05",                          ALLOWED),
        ("except",  "note = NULL",                                       ALLOWED),
        ("except",  "note = NULL, tags = '{}'",                          FIVE),
        ("numbers", "price = price * 1.1, email = id || '@b.example'",   ALLOWED),
        ("numbers", "price = price - 10, quoted = '1', seen = now()",    ALLOWED),
        ("numbers", "price = price + 10.01 WHERE id = 5",                OVER),
        ("numbers", "price = NULL",                                      OVER),
        ("numbers", "stock = 1",                                         OVER),
        ("numbers", "profile = jsonb_set(profile, '{age}', '300')",      "`profile.age` would"),
        ("numbers", "price = price * random()",                          UNKNOWN),
        ("numbers", "currency = 'JPY'",                                  "replaces a currency"),
        ("price",   "stock = 1, quoted = '105', note = DEFAULT",         ALLOWED),
        ("price",   "quoted = quoted || '0'",                            OVER),
        ("price",   "quoted = '5k'",                                     OVER),
    ];
    let mut scene = Scene::new(Node::start).await;
    for (gate, sql, expected) in cases {
        scene.database.batch_execute(TABLES).await.unwrap();
        let verbs = ["INSERT", "UPDATE", "DELETE", "WITH"];
        let is_whole = verbs.iter().any(|verb| sql.starts_with(verb));
        let sql = if is_whole { sql.to_owned() } else { format!("UPDATE contacts c SET {sql}") };
        let intent = scene.settled(&scene.submit(gate, &sql).await).await;
        let reason = intent["block_reason"].as_str().unwrap_or_default();
        let phase = if expected == ALLOWED { "succeeded" } else { "held" };
        assert!(intent["phase"] == phase && reason.contains(expected), "{sql}: {reason}");
        if expected == UNKNOWN {
            assert_eq!(intent["preview"]["counts"]["incomplete"], true, "{sql}");
        }
    }
    scene.node.stop().await;
}

async fn blank_addresses(scene: &Scene<Node>) -> i64 {
    let count = "SELECT count(*) FROM contacts WHERE email IS NULL";
    scene.database.query_one(count, &[]).await.unwrap().get(0)
}

#[tokio::test]
async fn an_allowed_statement_is_held_if_it_would_clear_values_by_the_time_it_runs() {
    let mut scene = Scene::new(Node::start).await;
    let node = &scene.node;
    let freeze = json!({ "scope": "resource", "match": "any.sql", "reason": "a release" });
    let freeze = node.reviewer.put(&["v1", "freezes"], &freeze).await.unwrap();
    let copy = scene.submit("any", &format!("{FROM_FIXES} WHERE id <= 2")).await;
    let count = scene.submit("any", "UPDATE contacts SET stock = stock + 1 WHERE id = 5").await;
    for id in [&copy, &count] {
        node.in_phase(id, "allowed").await;
    }

    let meanwhile = "DELETE FROM fixes; UPDATE contacts SET stock = 7";
    scene.database.batch_execute(meanwhile).await.unwrap();
    let unfreeze = ["v1", "freezes", freeze.text("id").unwrap(), "unfreeze"];
    node.reviewer.post(&unfreeze, &json!({})).await.unwrap();

    // Other values that no rule objects to do not stop a statement.
    let counted = scene.settled(&count).await;
    assert_eq!((&counted["phase"], &counted["revision"]), (&json!("succeeded"), &json!(1)));
    let held = scene.settled(&copy).await;
    assert_eq!((&held["phase"], blank_addresses(&scene).await), (&json!("held"), 0));
    let seen = diff(&node.reviewer, &copy, 2).await;
    assert_eq!(seen["counts"]["cleared_fields"], 2);
    approve(&node.reviewer, &copy, &seen).await;
    node.in_phase(&copy, "succeeded").await;
    assert_eq!(blank_addresses(&scene).await, 2);
    scene.node.stop().await;
}

#[tokio::test]
async fn a_standing_approval_does_not_cover_unknown_values() {
    let mut scene = Scene::new(Node::start).await;
    let update = |value| format!("UPDATE contacts SET price = {value} WHERE id = 1");
    let sample = scene.submit("price", &update("price * 2")).await;
    let held = scene.settled(&sample).await;
    let digest = held["approval_digest"].as_str().unwrap();
    let until = scene.node.memory_log().leader_ms() + 3_600_000;
    let terms = json!({ "like": sample, "digest": digest, "max_intents": 5, "until": until });
    scene.node.reviewer.post(&["v1", "standing-approvals"], &terms).await.unwrap();
    for (value, phase) in [("price * 3", "succeeded"), ("DEFAULT", "held")] {
        let intent = scene.settled(&scene.submit("price", &update(value)).await).await;
        assert_eq!(intent["phase"], phase, "{value}");
    }
    scene.node.stop().await;
}
