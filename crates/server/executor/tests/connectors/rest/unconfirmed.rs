//! Writes that the target has not confirmed, and whose values it may have converted.

use executor::{Expected, Outcome};
use serde_json::{Value, json};
use test_support::crm::Fault;

use super::support::{Scene, told};

fn phones(all: &[&str]) -> Value {
    let record = |(phone, n): (&&str, usize)| {
        let before = json!({ "phone": format!("555-{n}") });
        json!({ "id": format!("c{n}"), "set": { "phone": phone }, "before": before })
    };
    all.iter().zip(1..).map(record).collect()
}

#[tokio::test]
async fn a_lost_write_is_recognised_in_lower_case() {
    for is_rollback in [false, true] {
        let (scene, all) = (Scene::of(1).await, phones(&["NEW"]));
        scene.crm.state().keeps_lower_case = true;
        scene.fails(1, Fault::AnswerLost);
        let expected = if is_rollback { Expected::OwnWords } else { scene.looked(&all) };
        // The second attempt has no account of the first, as after a crash.
        for attempt in [1, 2] {
            let (word, why, parts) = told(scene.call(attempt, &all, &expected).await);
            assert_eq!(word, "succeeded", "{why}");
            assert_eq!(parts["kept_as"], json!([{ "id": "c1", "fields": { "phone": "new" } }]));
        }
    }
}

#[tokio::test]
async fn a_retry_blames_others_only_for_records_that_were_never_sent() {
    for (has_account, expected) in [
        (true, json!({ "written": [[1, 1]], "in_doubt": [[2, 2]], "changed_by_others": [[3, 3]] })),
        (false, json!({ "written": [[1, 1]], "in_doubt": [[2, 3]] })),
    ] {
        let (mut scene, all) = (Scene::of(3).await.with_versions(), phones(&["1", "2 2", "3"]));
        scene.crm.state().unspaced = Some("phone");
        scene.fails(2, Fault::AnswerLost);
        let looked = scene.looked(&all);
        let first = scene.call(1, &all, &looked).await;
        scene.ended(&first);
        scene.crm.change("c3", "phone", json!("theirs"));
        // The third attempt does not know what the second one has sent.
        let outcome = scene.call(if has_account { 2 } else { 3 }, &all, &looked).await;
        let Outcome::Failed { answer: Some(answer), .. } = &outcome else { panic!("{outcome:?}") };
        assert!(!answer["left"].to_string().contains("c2"), "{answer}");
        let (word, why, parts) = told(outcome);
        assert_eq!((word.as_str(), parts), ("failed partial", expected), "{why}");
    }
}

#[tokio::test]
async fn a_record_that_has_changed_during_a_refused_batch_is_in_doubt() {
    let (scene, all) = (Scene::of(3).await.in_bulk(2), phones(&["1 1", "555-3"]));
    (scene.crm.state().unspaced, scene.crm.state().unique) = (Some("phone"), Some("phone"));
    let (word, why, parts) = told(scene.call(1, &all, &scene.looked(&all)).await);
    let expected = json!({ "in_doubt": [[1, 1]], "refused": [[2, 2]] });
    assert_eq!((word.as_str(), parts), ("doubt", expected), "{why}");
}
