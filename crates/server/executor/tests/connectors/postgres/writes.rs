//! What is written, and what is refused with nothing written.

use executor::connectors::Rows as _;
use executor::connectors::postgres::{Differing, Reading, Written};
use executor::connectors::records::Fault;
use serde_json::{Value, json};
use types::limits::SQL_RECORDS_MAX;

use super::support::{CANARY, Scene, read, refused};

#[tokio::test]
async fn records_are_written_as_they_were_approved() {
    let scene = Scene::of(4).await;
    let written = scene
        .write(
            7,
            &json!([
                {"id": 2, "set": {"email": "é\"'; --", "score": 1.5}, "before": {"email": "a lie"}},
                {"id": "1", "set": {"phone": null, "tags": {"a": [1, {"b": 2.5}]}}},
                {"id": 3, "set": {"seen": "2026-01-02T03:04:05", "industry": "energy"}},
            ]),
        )
        .await;
    let mut expected = Written { records: 3, ..Written::default() };
    let kept_as = json!([{"id": "3", "fields": {"seen": "2026-01-02T03:04:05+00:00"}}]);
    expected.stored.kept_as = serde_json::from_value(kept_as).unwrap();
    assert_eq!(written, Ok(expected));
    let columns = "id, email, phone, score, industry, seen AT TIME ZONE 'UTC' AS seen, tags";
    #[rustfmt::skip]
    let expected = [
        r#"1,"email":"a1@example.com","phone":null,"score":1.00,"industry":"none","seen":null,
           "tags":{"a":[1,{"b":2.5}]}"#,
        r#"2,"email":"é\"'; --","phone":"555-2","score":1.50,"industry":"none","seen":null,
           "tags":null"#,
        r#"3,"email":"a3@example.com","phone":"555-3","score":3.00,"industry":"energy",
           "seen":"2026-01-02T03:04:05","tags":null"#,
    ];
    let expected: [Value; 3] =
        expected.map(|row| serde_json::from_str(&format!("{{\"id\":{row}}}")).unwrap());
    let found: Vec<Value> = scene.rows(columns, "contacts WHERE id < 4").await;
    assert_eq!(found, expected);
    assert_eq!(scene.effect().await, Some((7, "done".into())));
}

#[tokio::test]
async fn a_row_that_holds_the_password_is_not_read() {
    let scene = Scene::of(2).await;
    let keep = format!("UPDATE contacts SET email = 'login {CANARY}' WHERE id = 2");
    scene.admin.batch_execute(&keep).await.unwrap();
    let reading = Reading::begin(&scene.place()).await.unwrap();
    let record = |id: u32| read(&json!([{"id": id, "set": {"email": "new"}}]));
    assert!(reading.of(&record(1)).await.is_ok());
    let why = refused(reading.of(&record(2)).await);
    assert!(why.contains("shows a secret of this gate"), "{why}");
}

/// Data frames write whole numbers as 5.0.
#[tokio::test]
async fn a_whole_number_goes_into_an_integer_however_it_is_written() {
    let scene = Scene::of(3).await;
    let columns = "ALTER TABLE contacts ADD visits integer, ADD note text;
        GRANT SELECT (visits, note), UPDATE (visits, note) ON contacts TO gate;";
    scene.admin.batch_execute(columns).await.unwrap();
    let why = refused(scene.write(7, &json!([{"id": 1, "set": {"visits": 5.5}}])).await);
    assert!(why.contains("`visits`: PostgreSQL error 22P02: invalid input syntax"), "{why}");
    let all: Value = serde_json::from_str(
        r#"[{"id": 1.0, "set": {"visits": 5.0, "note": 5.0, "score": 5.0}},
            {"id": 2, "set": {"visits": "7.0"}}, {"id": 3, "set": {"visits": 1e2}}]"#,
    )
    .unwrap();
    assert!(matches!(scene.write(7, &all).await, Ok(Written { records: 3, .. })));
    let found = scene.rows("id, visits, note", "contacts").await;
    let expected = [(1, 5, Some("5.0")), (2, 7, None), (3, 100, None)]
        .map(|(id, visits, note)| json!({"id": id, "visits": visits, "note": note}));
    assert_eq!(found, expected);
}

#[tokio::test]
async fn a_column_without_a_zone_keeps_the_moment_in_utc() {
    let scene = Scene::of(2).await;
    let column =
        "ALTER TABLE contacts ADD at timestamp(0), ADD \"o'clock\" time, ADD days timestamp[];
        GRANT SELECT (at, \"o'clock\", days), UPDATE (at, \"o'clock\", days) ON contacts TO gate;";
    scene.admin.batch_execute(column).await.unwrap();
    let write = |at: &str| json!([{"id": 1, "set": {"at": at}}]);
    let why = refused(scene.write(7, &write("2026-12-24 10:00 CEST")).await);
    assert!(why.contains("`at`: timestamp(0) without time zone would drop the zone"), "{why}");
    assert!(scene.write(8, &write("2026-12-24T10:00:00+02:00")).await.is_ok());
    let found = scene.rows("at", "contacts WHERE id = 1").await;
    assert_eq!(found, [json!({"at": "2026-12-24T08:00:00"})]);

    let (plain, zoned) = ("2026-12-24T10:00:00", "2026-12-24T10:00:00+02:00");
    for (column, value, fits) in [
        ("o'clock", json!("10:00"), true),
        ("o'clock", json!("10:00+02:00"), false),
        ("days", json!([plain, null]), true),
        ("days", json!([plain, zoned]), false),
        ("days", json!(format!("{{{plain}}}")), true),
        ("days", json!(format!("{{{zoned}}}")), false),
    ] {
        let record = json!([{"id": 2, "set": {column: value}}]);
        scene.admin.batch_execute("DROP TABLE IF EXISTS quorum_gate_effects").await.unwrap();
        match scene.write(9, &record).await {
            Ok(_) => assert!(fits, "{column} {value}"),
            Err(Fault::Refused(refused)) => {
                assert!(!fits && refused.why.contains("would drop the zone"), "{}", refused.why);
            }
            Err(other) => panic!("{column} {value}: {other:?}"),
        }
    }
}

#[tokio::test]
async fn what_does_not_fit_is_named_and_nothing_is_written() {
    let mut scene = Scene::of(50).await;
    let columns = ["email", "phone", "score", "industry", "nowhere", "secret"];
    scene.target.columns = columns.map(Into::into).into();
    let good = |id: u32| json!({"id": id, "set": {"email": format!("new{id}"), "phone": "1"}});
    #[rustfmt::skip]
    let cases = [
        // The record in the middle: its id, what it sets; what is said of it.
        ("99", json!({"phone": "1"}),     "(99): ", "has no such row (1 are missing)"),
        ("x1", json!({"phone": "1"}),     "(x1): ", "invalid input syntax for type bigint"),
        ("03", json!({"phone": "1"}),     "(03)",   "are the same row of"),
        ("30", json!({"id": 31}),         "(30): ", "does not allow writes to `id`"),
        ("30", json!({"tags": []}),       "(30): ", "does not allow writes to `tags`"),
        ("30", json!({"nowhere": 1}),     "(30): ", "has no column `nowhere`"),
        ("30", json!({"email": "x", "phone": "1234567890123"}), "(30), `phone`: ", "too long"),
        ("30", json!({"score": "many"}),  "(30), `score`: ", "invalid input syntax for type"),
        ("30", json!({"score": 1.234}),   "(30), `score`: ", "numeric(6,2) would round the number"),
        ("30", json!({"score": "1.234"}), "(30), `score`: ", "numeric(6,2) would round the number"),
        ("30", json!({"email": "x\u{0}", "phone": "1"}), "(30), `email`: ", "unsupported Unicode"),
        ("30", json!({"industry": null}), "(30), `industry`: ", "violates not-null constraint"),
        ("30", json!({"score": -1}),      "(30): ", "check constraint \"score_is_positive\""),
        ("30", json!({"email": "a40@example.com", "phone": "1"}), "(30): ", "duplicate key value"),
        ("30", json!({"secret": "1"}),    "", "permission denied"),
    ];
    let before = scene.rows("*", "contacts").await;
    for (id, set, place, what) in cases {
        let mut all: Vec<Value> = (1..=20).map(good).collect();
        all.push(json!({"id": id, "set": set}));
        all.extend((21..=29).map(good));
        let why = refused(scene.write(7, &json!(all)).await);
        assert!(why.contains(place) && why.contains(what), "{id} {set}: {why}");
        assert!(place.is_empty() || why.contains("payload.records[20]"), "{id} {set}: {why}");
        assert!(!why.contains("Failing row"), "{why}");
        assert_eq!(scene.rows("*", "contacts").await, before, "{id} {set}");
    }
    assert_eq!(scene.rows("*", "quorum_gate_effects").await.len(), 0);
}

#[tokio::test]
async fn a_trigger_can_read_the_trace_context() {
    let scene = Scene::of(1).await;
    let trigger = "CREATE FUNCTION note() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
            new.industry = current_setting('gate.traceparent', true); RETURN new; END $$;
        CREATE TRIGGER note BEFORE UPDATE ON contacts FOR EACH ROW EXECUTE FUNCTION note();";
    scene.admin.batch_execute(trigger).await.unwrap();
    let traceparent = "00-0af7651916cd43dd8448eb211c80319c-00f067aa0ba902b7-01";
    let records = json!([{"id": 1, "set": {"phone": "1"}}]);
    traces::scope(traces::TraceContext::parse(traceparent), scene.write(7, &records))
        .await
        .unwrap();
    assert_eq!(scene.rows("industry", "contacts").await[0]["industry"], traceparent);
}

#[tokio::test]
async fn the_table_itself_may_refuse() {
    let scene = Scene::of(3).await;
    scene
        .admin
        .batch_execute(
            "CREATE FUNCTION guard() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
                IF new.phone = 'skip' THEN RETURN NULL; END IF;
                IF new.phone = 'late' THEN RAISE 'nobody is called late'; END IF;
                RETURN new; END $$;
             CREATE TRIGGER guard BEFORE UPDATE ON contacts FOR EACH ROW EXECUTE FUNCTION guard();
             CREATE TABLE industries (name text PRIMARY KEY);
             INSERT INTO industries VALUES ('none');
             ALTER TABLE contacts ADD CONSTRAINT known FOREIGN KEY (industry)
                 REFERENCES industries DEFERRABLE INITIALLY DEFERRED;",
        )
        .await
        .unwrap();
    #[rustfmt::skip]
    let cases = [
        (json!({"phone": "late"}),       "[1] (2): PostgreSQL error P0001: nobody is called late"),
        (json!({"phone": "skip"}),       "a trigger or a policy of the table left rows unchanged"),
        (json!({"industry": "unknown"}), "violates foreign key constraint \"known\""),
    ];
    for (set, expected) in cases {
        let all = json!([{"id": 1, "set": {"phone": "1"}}, {"id": 2, "set": set}]);
        let why = refused(scene.write(7, &all).await);
        assert!(why.contains(expected), "{why}");
        assert_eq!(scene.rows("phone", "contacts").await[0]["phone"], "555-1");
    }
}

#[tokio::test]
async fn many_records_are_written_piece_by_piece() {
    let scene = Scene::of(10_000).await;
    let set = |id: u32| match id % 3 {
        0 => json!({"phone": "0"}),
        1 => json!({"score": 0}),
        _ => json!({"phone": "0", "score": 0}),
    };
    let all: Vec<Value> = (1..=10_000).rev().map(|id| json!({"id": id, "set": set(id)})).collect();
    let asked = std::sync::atomic::AtomicUsize::new(0);
    let wanted = || asked.fetch_add(1, std::sync::atomic::Ordering::Relaxed) < usize::MAX;
    let written = scene.write_records(7, &read(&json!(all)), Differing::Refuse, &wanted).await;
    assert_eq!(written.unwrap().records, 10_000);
    assert!(asked.into_inner() > 10_000 / SQL_RECORDS_MAX, "it is asked before each piece");
    let counts = "count(*) FILTER (WHERE phone <> '0') AS phones, \
                  count(*) FILTER (WHERE score <> 0) AS scores";
    let left = scene.rows(counts, "contacts").await;
    // Every third keeps its phone, and another third its score, where that was not 0 already.
    assert_eq!(left, [json!({"phones": 3_334, "scores": 3_300})]);
}

#[tokio::test]
async fn a_write_that_is_taken_back_leaves_nothing() {
    let scene = Scene::of(2).await;
    let all = read(&json!([{"id": 1, "set": {"phone": "1"}}, {"id": 2, "set": {"score": 1}}]));
    for stops_at in 0..3 {
        let asked = std::sync::atomic::AtomicUsize::new(0);
        let wanted = || asked.fetch_add(1, std::sync::atomic::Ordering::Relaxed) != stops_at;
        let written = scene.write_records(7, &all, Differing::Refuse, &wanted).await;
        assert!(matches!(written, Err(Fault::NotReady { .. })), "{stops_at}: {written:?}");
        assert_eq!(scene.rows("phone", "contacts").await[0]["phone"], "555-1");
        assert_eq!(scene.effect().await, None);
    }
}
