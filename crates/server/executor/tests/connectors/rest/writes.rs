//! What is written, and over what.

use executor::Expected;
use serde_json::{Value, json};
use test_support::crm::Fault;
use types::limits::KEPT_AS_BYTES_MAX;

use super::support::{Scene, new_phones, told};

#[tokio::test]
async fn records_are_written_one_by_one_or_together() {
    let scenes = [
        (Scene::of(5).await, 5),
        (Scene::of(5).await.with_versions(), 5),
        (Scene::of(5).await.with_keys(), 5),
        (Scene::of(5).await.in_bulk(2), 3),
    ];
    for (scene, writes) in scenes {
        let all = new_phones(5);
        let (word, why, parts) = told(scene.call(1, &all, &scene.looked(&all)).await);
        assert_eq!(
            (word.as_str(), &parts),
            ("succeeded", &json!({ "written": [[1, 5]] })),
            "{why}"
        );
        assert_eq!(scene.phones(), ["new-1", "new-2", "new-3", "new-4", "new-5"]);
        assert_eq!(scene.crm.state().writes, writes);
        assert_eq!(scene.crm.rows()[0]["score"], 1, "what is not set stays");
    }
}

#[tokio::test]
async fn what_holds_its_new_values_is_not_written() {
    let scene = Scene::of(2).await;
    let all = json!([{ "id": "c1", "set": { "phone": "555-1" } },
                     { "id": "c2", "set": { "phone": "555-2", "score": 9 } }]);
    let (word, why, parts) = told(scene.call(1, &all, &scene.looked(&all)).await);
    assert_eq!((word.as_str(), parts), ("succeeded", json!({ "written": [[1, 2]] })), "{why}");
    assert_eq!(scene.crm.rows()[1]["score"], 9);
    assert_eq!(scene.crm.state().writes, 1);
}

#[tokio::test]
async fn nothing_is_written_over_what_nobody_looked_at() {
    for scene in
        [Scene::of(3).await, Scene::of(3).await.with_versions(), Scene::of(3).await.in_bulk(2)]
    {
        let all = new_phones(3);
        let expected = scene.looked(&all);
        scene.crm.change("c2", "score", json!(99));
        scene.crm.change("c3", "phone", json!("other"));
        let (word, why, _) = told(scene.call(1, &all, &expected).await);
        assert_eq!(word, "drifted", "{why}");
        assert!(why.contains("first `phone` of c3"), "{why}");
        assert_eq!(scene.crm.state().writes, 0);
        // Read again, it is written: a field that it does not set may change.
        let (word, why, _) = told(scene.call(1, &all, &scene.looked(&all)).await);
        assert_eq!(word, "succeeded", "{why}");
        assert_eq!(scene.crm.rows()[1]["score"], 99);
    }
}

#[tokio::test]
async fn no_field_may_change_where_no_drift_is_allowed() {
    let mut scene = Scene::of(2).await;
    scene.target.whole_rows = true;
    let all = new_phones(2);
    let expected = scene.read(&all).await;
    scene.crm.change("c2", "score", json!(99));
    let (word, why, _) = told(scene.call(1, &all, &expected).await);
    assert_eq!((word.as_str(), scene.crm.state().writes), ("drifted", 0), "{why}");
    let expected = scene.read(&all).await;
    assert_eq!(told(scene.call(1, &all, &expected).await).0, "succeeded");
}

#[tokio::test]
async fn a_rollback_leaves_what_others_have_changed() {
    for scene in [Scene::of(3).await, Scene::of(3).await.in_bulk(3)] {
        let all = json!([
            { "id": "c1", "set": { "phone": "old" }, "before": { "phone": "555-1" } },
            { "id": "c2", "set": { "phone": "old", "score": 0 },
              "before": { "phone": "x", "score": 2 } },
            { "id": "c3", "set": { "phone": "old" }, "before": { "phone": "x" } },
        ]);
        let outcome = scene.call(1, &all, &Expected::OwnWords).await;
        let executor::Outcome::Succeeded { answer, .. } = outcome else { panic!("{outcome:?}") };
        let left = json!({ "count": 2, "fields": [
            { "id": "c2", "field": "phone" }, { "id": "c3", "field": "phone" },
        ] });
        assert_eq!(answer["left"], left, "{answer}");
        assert_eq!(scene.phones(), ["old", "555-2", "555-3"]);
        assert_eq!(scene.crm.rows()[1]["score"], 0);
    }
}

#[tokio::test]
async fn what_cannot_be_written_as_a_whole_is_not_begun() {
    let twice =
        json!([{ "id": "c1", "set": { "phone": 1 } }, { "id": "c1", "set": { "phone": 2 } }]);
    let unknown =
        json!([{ "id": "c1", "set": { "phone": 1 } }, { "id": "zz", "set": { "phone": 2 } }]);
    let fault = Expected::Refused("the target answered 403".into());
    #[rustfmt::skip]
    let cases: [(&Value, &Expected, &str); 3] = [
        (&twice,         &Expected::Anything, "payload.records[1] are the same record"),
        (&unknown,       &Expected::Anything, "payload.records[1] (zz): the target has no such"),
        (&new_phones(1), &fault,              "could not be read: the target answered 403"),
    ];
    for (all, expected, because) in cases {
        let scene = Scene::of(2).await;
        let (word, why, _) = told(scene.call(1, all, expected).await);
        assert!(word == "failed none" && why.contains(because), "{word}: {why}");
        assert_eq!(scene.crm.state().writes, 0);
    }
}

/// A rollback finds the value that the target converted, not the one that was sent.
#[tokio::test]
async fn what_a_target_makes_of_a_value_is_kept() {
    for (scene, shows) in [
        (Scene::of(2).await, false),
        (Scene::of(2).await, true),
        (Scene::of(2).await.in_bulk(2), false),
    ] {
        (scene.crm.state().keeps_lower_case, scene.crm.state().shows_records) = (true, shows);
        let all = json!([{ "id": "c1", "set": { "phone": "NEW", "score": 7 } },
                         { "id": "c2", "set": { "phone": "new" } }]);
        let outcome = scene.call(1, &all, &scene.looked(&all)).await;
        let executor::Outcome::Succeeded { answer, .. } = outcome else { panic!("{outcome:?}") };
        let kept_as = json!([{ "id": "c1", "fields": { "phone": "new" } }]);
        assert_eq!(answer["kept_as"], kept_as, "{answer}");
    }
}

#[tokio::test]
async fn what_a_target_made_of_a_value_is_known_to_the_next_claim() {
    let mut scene = Scene::of(2).await.with_keys();
    scene.crm.state().keeps_lower_case = true;
    scene.drops(2);
    let all = json!([{ "id": "c1", "set": { "phone": "NEW" } },
                     { "id": "c2", "set": { "phone": "new" } }]);
    let looked = scene.looked(&all);
    let first = scene.call(1, &all, &looked).await;
    scene.ended(&first);
    let (word, why, parts) = told(scene.call(2, &all, &looked).await);
    assert_eq!(word, "succeeded", "{why}");
    assert_eq!(parts["kept_as"], json!([{ "id": "c1", "fields": { "phone": "new" } }]));
}

#[tokio::test]
async fn conversions_beyond_the_report_limit_fail_only_a_rollback() {
    let phone = "X".repeat(KEPT_AS_BYTES_MAX / 3);
    let record = |n| {
        let before = json!({ "phone": format!("555-{n}") });
        json!({ "id": format!("c{n}"), "set": { "phone": phone }, "before": before })
    };
    let all: Value = (1..=3).map(record).collect();

    let scene = Scene::of(3).await;
    scene.crm.state().keeps_lower_case = true;
    let (word, why, _) = told(scene.call(1, &all, &scene.looked(&all)).await);
    assert_eq!(word, "succeeded", "{why}");

    let scene = Scene::of(3).await;
    scene.crm.state().keeps_lower_case = true;
    let outcome = scene.call(1, &all, &Expected::OwnWords).await;
    let executor::Outcome::Failed { why, answer: Some(answer), .. } = outcome else {
        panic!("the rollback ended as {}", told(outcome).0)
    };
    assert!(why.contains("than the gate can report, starting with c3"), "{why}");
    assert_eq!(answer["written"], json!([[1, 3]]));
    assert_eq!(answer["ignored"]["fields"], json!([{ "id": "c3", "field": "phone" }]));
}

#[tokio::test]
async fn a_field_that_a_target_ignores_is_named() {
    for shows in [true, false] {
        let scene = Scene::of(1).await;
        (scene.crm.state().shows_records, scene.crm.state().read_only) = (shows, Some("score"));
        let all = json!([{ "id": "c1", "set": { "phone": "new", "score": 7 } }]);
        let (word, why, _) = told(scene.call(1, &all, &scene.looked(&all)).await);
        assert_eq!(word, if shows { "failed partial" } else { "doubt" }, "{why}");
        assert!(why.contains("`score`") && !why.contains("`phone`"), "{why}");
    }
}

/// It answers 200, and the record stays as it was.
#[tokio::test]
async fn what_a_target_ignores_is_not_written() {
    for (shows, expected) in [(true, "failed partial"), (false, "doubt")] {
        let scene = Scene::of(3).await;
        scene.crm.state().shows_records = shows;
        scene.fails(2, Fault::Ignored);
        let all = new_phones(3);
        let (word, why, parts) = told(scene.call(1, &all, &scene.looked(&all)).await);
        assert_eq!(word, expected, "{why}: {parts}");
        assert_eq!(parts["written"], json!([[1, 1], [3, 3]]), "{why}");
        assert!(!shows || why.contains("accepted the write of c2 and ignored `phone`"), "{why}");
    }
}

#[tokio::test]
async fn a_secret_that_a_target_shows_is_not_read() {
    let mut scene = Scene::of(1).await;
    let header = ("Authorization".to_owned(), "Bearer ${secret:crm_token}".to_owned());
    scene.target.read.request.headers.push(header);
    scene.crm.state().shows_keys = true;
    let all = new_phones(1);
    let (word, why, _) = told(scene.call(1, &all, &Expected::Anything).await);
    assert!(word == "failed none" && why.contains("shows a secret of this gate"), "{word}: {why}");
    assert_eq!(scene.crm.state().writes, 0);

    // Only writes have one, and a record kept it.
    let mut scene = Scene::of(1).await;
    scene.target.write.headers.push(("Authorization".into(), "Bearer ${secret:crm_token}".into()));
    scene.crm.change("c1", "phone", json!("t0k3n-4711-canary"));
    let (word, why, _) = told(scene.call(1, &all, &Expected::Anything).await);
    assert!(word == "failed none" && why.contains("shows a secret of this gate"), "{word}: {why}");
}
