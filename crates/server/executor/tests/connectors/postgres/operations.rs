//! Inserts and deletes: opted into, written once, compared with their preview, and undone.

use executor::connectors::Rows as _;
use executor::connectors::postgres::Reading;
use executor::connectors::records::Current;
use executor::{Expected, Outcome};
use ledger::forms::previews::TargetRow;
use serde_json::{Value, json};
use types::Operation::{self, Delete, Insert, Update};

use super::support::{Scene, described, payload, read};

const ALL: &[Operation] = &Operation::ALL;

/// Three contacts, of which the gate may insert and delete whole rows.
async fn contacts(operations: &[Operation]) -> Scene {
    let mut scene = Scene::of(3).await;
    scene.admin.batch_execute("GRANT SELECT, INSERT, DELETE ON contacts TO gate").await.unwrap();
    scene.target.operations = operations.to_vec();
    scene
}

async fn preview(scene: &Scene, all: &Value) -> Expected {
    let reading = Box::new(Reading::begin(&scene.place()).await.unwrap());
    let rows = reading.of(&read(all)).await.unwrap();
    let row = |now: Current| TargetRow {
        before: now.found.then(|| serde_json::to_string(&now.before).unwrap()),
        id: now.id,
        whole: now.whole,
        literals: now.literals,
        ..TargetRow::default()
    };
    Expected::Rows(rows.into_iter().map(row).collect(), gate::JudgedFields::new())
}

async fn ids(scene: &Scene) -> Value {
    scene.rows("id", "contacts").await.iter().map(|row| row["id"].clone()).collect()
}

#[tokio::test]
async fn a_mixed_intent_is_written_once() {
    let scene = contacts(ALL).await;
    let all = json!([
        { "op": "insert", "id": 4, "set": { "email": "a1@example.com", "score": 2.5 } },
        { "op": "insert", "id": 5, "set": {} },
        { "id": 2, "set": { "phone": "0" } },
        { "op": "delete", "id": 1 },
    ]);
    let seen = preview(&scene, &all).await;
    for (attempt, expected) in [(1, "4 written now, 0 left"), (2, "4 written before, 0 left")] {
        let outcome = scene.attempt((attempt, attempt.into()), payload(&all), &seen).await;
        assert_eq!(described(&outcome), expected);
    }
    let expected = [
        json!({ "id": 2, "email": "a2@example.com", "phone": "0", "industry": "none" }),
        json!({ "id": 3, "email": "a3@example.com", "phone": "555-3", "industry": "none" }),
        json!({ "id": 4, "email": "a1@example.com", "phone": null, "industry": "none" }),
        json!({ "id": 5, "email": null, "phone": null, "industry": "none" }),
    ];
    assert_eq!(scene.rows("id, email, phone, industry", "contacts").await, expected);
}

#[tokio::test]
#[rustfmt::skip]
async fn a_refused_record_leaves_every_row_as_it_was() {
    let insert = |id: u8, set: Value| json!({ "op": "insert", "id": id, "set": set });
    let delete = |id: u8| json!({ "op": "delete", "id": id });
    let update = json!({ "id": 1, "set": { "phone": "0" } });
    let cases: [(&[Operation], Value, &str); 10] = [
        (&[],               json!([insert(4, json!({}))]), "does not allow the operation `insert`"),
        (&[Insert, Update], json!([delete(1)]),            "does not allow the operation `delete`"),
        (&[Insert, Delete], json!([update]),               "does not allow the operation `update`"),
        (ALL, json!([delete(1), insert(2, json!({}))]),    "contacts already has such a row"),
        (ALL, json!([delete(1), delete(9)]),               "contacts has no such row"),
        (ALL, json!([delete(1), update]),                  "are the same row"),
        (ALL, json!([insert(4, json!({})), insert(4, json!({}))]), "(4): PostgreSQL error 23505"),
        (ALL, json!([delete(1), insert(4, json!({ "score": 1.234 }))]), "would round the number"),
        (ALL, json!([insert(4, json!({ "score": -1 }))]),  "score_is_positive"),
        (ALL, json!([insert(4, json!({ "id": 5 }))]),      "does not allow writes to `id`"),
    ];
    let mut scene = contacts(ALL).await;
    for (operations, all, expected) in cases {
        scene.target.operations = operations.to_vec();
        let outcome = described(&scene.call(1, 7, &all).await);
        assert!(outcome.starts_with("failed") && outcome.contains(expected), "{all}: {outcome}");
        assert_eq!(ids(&scene).await, json!([1, 2, 3]), "{all}");
    }
}

#[tokio::test]
async fn a_row_that_changed_since_its_preview_is_not_deleted() {
    let cases = [
        (1, "UPDATE contacts SET secret = 'new' WHERE id = 1", "`secret` of 1"),
        (1, "ALTER TABLE contacts ADD COLUMN added int DEFAULT 5", "`added` of 2"),
        (9, "INSERT INTO contacts (id) VALUES (9)", "`id` of 9"),
    ];
    for (id, change, expected) in cases {
        let scene = contacts(&[Delete]).await;
        let all = json!([{ "op": "delete", "id": 2 }, { "op": "delete", "id": id }]);
        let seen = preview(&scene, &all).await;
        scene.admin.batch_execute(change).await.unwrap();
        let before = ids(&scene).await;
        let outcome = described(&scene.attempt((1, 7), payload(&all), &seen).await);
        assert!(outcome.starts_with("drifted") && outcome.contains(expected), "{outcome}");
        assert_eq!(ids(&scene).await, before, "{change}");
    }
}

#[tokio::test]
#[rustfmt::skip]
async fn a_delete_that_cascades_is_refused() {
    let notes = |action: &str, contact: u8| format!(
        "CREATE TABLE notes (contact bigint REFERENCES contacts ON DELETE {action});
         INSERT INTO notes VALUES ({contact}), ({contact})");
    let own = "ALTER TABLE contacts ADD boss bigint REFERENCES contacts ON DELETE CASCADE;
               UPDATE contacts SET boss = 1 WHERE id = 2";
    let cases = [
        (notes("CASCADE", 1),  "cascade to 2 rows of",   json!([1, 2, 3])),
        (notes("SET NULL", 1), "cascade to 2 rows of",   json!([1, 2, 3])),
        (notes("RESTRICT", 1), "violates foreign key",   json!([1, 2, 3])),
        (own.to_owned(),       "cascade to 1 rows of",   json!([1, 2, 3])),
        (notes("CASCADE", 2),  "1 written now",          json!([2, 3])),
    ];
    for (schema, expected, left) in cases {
        let scene = contacts(&[Delete]).await;
        scene.admin.batch_execute(&schema).await.unwrap();
        let outcome = described(&scene.call(1, 7, &json!([{ "op": "delete", "id": 1 }])).await);
        assert!(outcome.contains(expected), "{schema}: {outcome}");
        assert_eq!(ids(&scene).await, left, "{schema}");
    }
}

#[tokio::test]
#[rustfmt::skip]
async fn a_delete_that_a_rollback_would_not_restore_is_refused() {
    let cases = [
        ("jsonb",       "'null'",                  false),
        ("json",        "'null'",                  false),
        ("int[]",       "'[0:1]={1,2}'",           false),
        ("jsonb",       "NULL",                    true),
        ("jsonb",       r#"'{"a": null}'"#,        true),
        ("json",        r#"'{"b":1,  "a":2}'"#,    true),
        ("int[]",       "'{{1,2},{3,NULL}}'",      true),
        ("numeric",     "1.50",                    true),
        ("float8",      "'NaN'",                   true),
        ("bytea",       r"'\x00ff'",               true),
        ("timestamptz", "'2026-03-01 10:00+02'",   true),
    ];
    let scene = contacts(&[Delete]).await;
    // A sequence is not rolled back, so it counts every run of the trigger.
    let trigger = "CREATE SEQUENCE runs MINVALUE 0; SELECT nextval('runs');
        CREATE FUNCTION count_run() RETURNS trigger LANGUAGE plpgsql
        SECURITY DEFINER SET search_path FROM CURRENT
        AS $$ BEGIN PERFORM nextval('runs'); RETURN NULL; END $$;
        CREATE TRIGGER counted AFTER DELETE ON contacts FOR EACH ROW EXECUTE FUNCTION count_run()";
    scene.admin.batch_execute(trigger).await.unwrap();
    for (kind, value, is_deleted) in cases {
        let schema = format!(
            "ALTER TABLE contacts DROP IF EXISTS extra; ALTER TABLE contacts ADD extra {kind};
             DELETE FROM contacts WHERE id = 9;
             INSERT INTO contacts (id, extra) VALUES (9, {value}); SELECT setval('runs', 0)");
        scene.admin.batch_execute(&schema).await.unwrap();
        let outcome = described(&scene.call(1, 7, &json!([{ "op": "delete", "id": 9 }])).await);
        let (expected, left) = match is_deleted {
            true => ("1 written now", json!([1, 2, 3])),
            false => ("`extra`: a rollback could not restore", json!([1, 2, 3, 9])),
        };
        assert!(outcome.contains(expected), "{kind} {value}: {outcome}");
        assert_eq!(ids(&scene).await, left, "{kind} {value}");
        let runs = scene.admin.query_one("SELECT last_value FROM runs", &[]).await.unwrap();
        assert_eq!(runs.get::<_, i64>(0), i64::from(is_deleted), "{kind} {value}");
        scene.forget_effects().await;
    }
}

/// The destination allows neither deletes nor `secret`, but its rollbacks need both.
#[tokio::test]
#[rustfmt::skip]
async fn a_rollback_skips_rows_that_others_have_changed() {
    let undo_insert = |id: u8, phone: &str| {
        let before = json!({ "phone": phone, "email": "a1@example.com", "score": 1 });
        json!([{ "op": "delete", "id": id, "before": before }])
    };
    let undo_delete = |id: u8| json!([{ "op": "insert", "id": id, "set": { "secret": "s" } }]);
    let cases = [
        (undo_insert(1, "other"), "1 written now, 1 left", json!([1, 2, 3])),
        (undo_insert(9, "555-9"), "1 written now, 0 left", json!([1, 2, 3])),
        (undo_delete(1),          "1 written now, 1 left", json!([1, 2, 3])),
        (undo_insert(1, "555-1"), "1 written now, 0 left", json!([2, 3])),
        (undo_delete(1),          "1 written now, 0 left", json!([1, 2, 3])),
    ];
    let mut scene = contacts(&[Insert]).await;
    scene.target.columns = vec!["phone".into()];
    for (all, expected, left) in cases {
        let outcome = scene.attempt((1, 7), payload(&all), &Expected::OwnWords).await;
        assert_eq!((described(&outcome).as_str(), ids(&scene).await), (expected, left), "{all}");
        scene.forget_effects().await;
    }
}

/// The second attempt finds that the first one has committed, as it does after a lost answer.
#[tokio::test]
async fn every_attempt_reports_what_was_stored_and_what_was_left() {
    let scene = contacts(ALL).await;
    let answer = async |attempt: u32, all: &Value, expected: &Expected| match scene
        .attempt((attempt, attempt.into()), payload(all), expected)
        .await
    {
        Outcome::Succeeded { answer, .. } => answer,
        other => panic!("{other:?}"),
    };
    let write = json!([{ "op": "insert", "id": 4, "set": { "phone": 5 } }]);
    for attempt in [1, 2] {
        let answer = answer(attempt, &write, &Expected::Anything).await;
        assert_eq!(answer["kept_as"], json!([{ "id": "4", "fields": { "phone": "5" } }]));
        assert_eq!(answer["defaults"]["industry"], "none");
    }
    scene.forget_effects().await;
    // Contact 1 is restored already, 4 is as it was written, and the others are changed or gone.
    let record =
        |id: u8| json!({ "id": id, "set": { "phone": "555-1" }, "before": { "phone": "5" } });
    let rollback: Value = (1..=103).map(record).collect();
    for attempt in [1, 2] {
        let left = answer(attempt, &rollback, &Expected::OwnWords).await["left"].take();
        let left: gate::rollbacks::FieldList = serde_json::from_value(left).unwrap();
        assert_eq!((left.count, left.entries().count()), (101, 101));
    }
}
