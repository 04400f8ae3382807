//! Rows that are read first, and changed by others before they are written.

use executor::connectors::Rows as _;
use executor::connectors::postgres::{Differing, Reading};
use executor::connectors::records::{Difference, Differences, Fault, Record, Refused};
use executor::{Expected, Outcome};
use serde_json::{Value, json};

use super::support::{Scene, payload, read, refused};

/// Records that expect the current values.
async fn expecting(scene: &Scene, all: &Value) -> Vec<Record> {
    let mut records = read(all);
    let reading = Reading::begin(&scene.place()).await.unwrap();
    let current = reading.of(&records).await.unwrap();
    for (record, now) in records.iter_mut().zip(current) {
        assert!(now.found && now.id == record.id);
        record.expected = Some(now.before);
        record.expected_whole = now.whole;
    }
    records
}

#[tokio::test]
async fn current_values_are_read_as_the_server_has_them_and_no_others() {
    let scene = Scene::of(3).await;
    let change = "UPDATE contacts SET score = 12.50, tags = '{\"n\": 1.10}', email = NULL, \
                  seen = '2026-01-02 03:04:05+02' WHERE id = 2";
    scene.admin.batch_execute(change).await.unwrap();
    let records = read(&json!([
        {"id": 2, "set": {"score": 1, "tags": 1, "email": 1, "seen": 1}},
        {"id": 9, "set": {"score": 1}},
        {"id": 1, "set": {"phone": 1, "industry": 1}},
    ]));
    let reading = Reading::begin(&scene.place()).await.unwrap();
    // Everything is as of the moment at which it began.
    scene.admin.batch_execute("UPDATE contacts SET score = 0, phone = 'new'").await.unwrap();
    let found = reading.of(&records).await.unwrap();
    let shown: Vec<_> = found
        .iter()
        .map(|one| (&*one.id, one.found, serde_json::to_string(&one.before).unwrap()))
        .collect();
    let values =
        r#"{"email":null,"score":12.50,"seen":"2026-01-02T01:04:05+00:00","tags":{"n": 1.10}}"#;
    let expected = [
        ("2", true, values.to_owned()),
        ("9", false, "{}".to_owned()),
        ("1", true, r#"{"industry":"none","phone":"555-1"}"#.to_owned()),
    ];
    assert_eq!(shown, expected);
    let unknown = read(&json!([{"id": 1, "set": {"nowhere": 1}}]));
    let why = refused(reading.of(&unknown).await);
    assert!(why.contains("has no column `nowhere`"), "{why}");
    let none = read(&json!([{"id": 1, "set": {"phone": 1}}, {"id": "x", "set": {"phone": 1}}]));
    let why = refused(reading.of(&none).await);
    assert!(why.contains("payload.records[1] (x): PostgreSQL error 22P02: invalid input"), "{why}");
}

#[tokio::test]
async fn what_somebody_changed_meanwhile_stops_everything_or_is_skipped() {
    let scene = Scene::of(200).await;
    let all: Vec<Value> = (1..=200)
        .map(|id| json!({"id": id, "set": {"phone": "0", "score": 1.5, "email": null}}))
        .collect();
    let records = expecting(&scene, &json!(all)).await;
    // The industry is of no interest here.
    let change = "UPDATE contacts SET phone = 'x' WHERE id <= 120; \
                  UPDATE contacts SET score = NULL WHERE id = 7; \
                  UPDATE contacts SET industry = 'x'";
    scene.admin.batch_execute(change).await.unwrap();
    let refused = scene.write_records(7, &records, Differing::Refuse, &|| true).await;
    let Err(Fault::Refused(Refused { why, differences, .. })) = refused else {
        panic!("not refused: {refused:?}")
    };
    assert_eq!(why, "121 fields are not as expected, first `phone` of 1");
    assert_eq!((differences.count, differences.first.len()), (121, 100));
    let difference = |id: u32, field: &str| Difference { id: id.to_string(), field: field.into() };
    assert_eq!(differences.first[6..8], [difference(7, "phone"), difference(7, "score")]);
    assert_eq!(scene.rows("id", "contacts WHERE phone = '0' OR email IS NULL").await.len(), 0);
    assert_eq!(scene.effect().await, None);

    let written = scene.write_records(8, &records, Differing::Leave, &|| true).await.unwrap();
    assert_eq!(written.left, differences);
    assert_eq!(written.records, 200);
    let left = scene.rows("id", "contacts WHERE phone = 'x'").await.len();
    let set = scene.rows("id", "contacts WHERE phone = '0'").await.len();
    let scores = scene.rows("id", "contacts WHERE score = 1.5").await.len();
    let emails = scene.rows("id", "contacts WHERE email IS NULL").await.len();
    assert_eq!((left, set, scores, emails), (120, 80, 199, 200));
}

#[tokio::test]
async fn nothing_is_expected_of_what_is_not_named() {
    let scene = Scene::of(2).await;
    let mut records =
        expecting(&scene, &json!([{"id": 1, "set": {"phone": "0", "score": 1}}])).await;
    records[0].expected.as_mut().unwrap().0.remove("phone");
    records.extend(read(&json!([{"id": 2, "set": {"phone": "0"}}])));
    scene.admin.batch_execute("UPDATE contacts SET phone = 'x'").await.unwrap();
    let written = scene.write_records(7, &records, Differing::Refuse, &|| true).await.unwrap();
    assert_eq!(written.left, Differences::default());
    assert_eq!(scene.rows("id", "contacts WHERE phone = '0'").await.len(), 2);
}

#[tokio::test]
async fn no_column_may_change_where_no_drift_is_allowed() {
    let mut scene = Scene::of(2).await;
    scene.target.whole_rows = true;
    scene.target.columns = ["phone", "score"].map(str::to_owned).to_vec();
    let all = json!([{"id": 1, "set": {"phone": "0"}}, {"id": 2, "set": {"phone": "0"}}]);
    let looked = expecting(&scene, &all).await;
    let write = || scene.write_records(7, &looked, Differing::Refuse, &|| true);
    scene.admin.batch_execute("UPDATE contacts SET score = 1.5 WHERE id = 2").await.unwrap();
    assert!(refused(write().await).contains("first `phone` of 2"));
    scene.admin.batch_execute("UPDATE contacts SET score = 2 WHERE id = 2").await.unwrap();
    scene.admin.batch_execute("UPDATE contacts SET industry = 'x' WHERE id = 1").await.unwrap();
    write().await.expect("what the gate may not write may change");
}

#[tokio::test]
async fn a_rollback_reports_what_a_deferred_trigger_does_to_its_rows() {
    let mut scene = Scene::of(3).await;
    scene.target.also_changes = vec!["*".into()];
    let trigger = "
        CREATE FUNCTION react() RETURNS trigger LANGUAGE plpgsql SECURITY DEFINER
        SET search_path FROM CURRENT AS $$ BEGIN
            UPDATE contacts SET phone = 'other' WHERE id = 1;
            DELETE FROM contacts WHERE id = 2;
            RETURN NULL;
        END $$;
        CREATE CONSTRAINT TRIGGER react AFTER UPDATE ON contacts INITIALLY DEFERRED
        FOR EACH ROW WHEN (NEW.id = 3) EXECUTE FUNCTION react()";
    scene.admin.batch_execute(trigger).await.unwrap();
    let record = |id| {
        let before = json!({"phone": format!("555-{id}")});
        json!({"id": id, "set": {"phone": "old"}, "before": before})
    };
    let all: Value = (1..=3).map(record).collect();
    let outcome = scene.attempt((1, 7), payload(&all), &Expected::OwnWords).await;
    let Outcome::Succeeded { answer, .. } = outcome else { panic!("{outcome:?}") };
    assert_eq!(answer["kept_as"], json!([{"id": "1", "fields": {"phone": "other"}}]));
    assert_eq!(answer["ignored"]["fields"], json!([{"id": "2", "field": "phone"}]));
}

#[tokio::test]
async fn a_field_that_rules_have_read_must_still_have_its_value() {
    let scene = Scene::of(1).await;
    let mut records = expecting(&scene, &json!([{"id": 1, "set": {"phone": "0"}}])).await;
    let judged = r#"{"Industry": "none", "score": 1.00, "unknown": null}"#;
    records[0].judged = serde_json::from_str(judged).unwrap();
    let write = || scene.write_records(7, &records, Differing::Refuse, &|| true);
    scene.admin.batch_execute("UPDATE contacts SET industry = 'x'").await.unwrap();
    assert!(refused(write().await).contains("first `Industry` of 1"));
    scene.admin.batch_execute("UPDATE contacts SET industry = 'none', email = 'x'").await.unwrap();
    write().await.expect("what no rule has read may change");
}
