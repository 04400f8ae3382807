//! Rollbacks of which the target refuses some records.

use executor::{Expected, Outcome};
use serde_json::{Value, json};
use test_support::crm::{Batches, Fault};
use types::{AnswerCheck, RestResults};

use super::support::{Scene, new_phones, told};

/// Contacts with unique phones, of which eight are written at a time.
async fn in_batches(contacts: usize, batches: Batches) -> Scene {
    let mut scene = Scene::of(contacts).await.in_bulk(8);
    (scene.crm.state().unique, scene.crm.state().batches) = (Some("phone"), batches);
    let when = vec![AnswerCheck { path: "success".into(), value: "true".into() }];
    scene.target.results =
        (batches == Batches::AllOrNone).then_some(RestResults { list: None, id: None, when });
    scene
}

/// The entry of a rollback that gives a contact this phone.
fn restoring(contact: usize, phone: &str) -> Value {
    let before = json!({ "phone": format!("555-{contact}") });
    json!({ "id": format!("c{contact}"), "set": { "phone": phone }, "before": before })
}

#[tokio::test]
async fn a_refused_record_fails_no_other_record_of_a_rollback() {
    let record = |n| restoring(n, &if n == 7 { "555-21".into() } else { format!("old-{n}") });
    let all: Value = (1..=20).map(record).collect();
    for batches in [Batches::StopAtError, Batches::Atomic, Batches::AllOrNone] {
        for honours_key in [false, true] {
            let mut scene = in_batches(21, batches).await;
            scene.target.write.honours_idempotency_key = honours_key;
            let outcome = scene.call(1, &all, &Expected::OwnWords).await;
            let Outcome::Failed { answer: Some(answer), .. } = outcome else {
                panic!("{batches:?}: {outcome:?}")
            };
            assert_eq!(answer["written"], json!([[1, 6], [8, 20]]), "{batches:?}: {answer}");
            let answers = answer["answers"].as_array().unwrap();
            assert_eq!(Vec::from_iter(answers.iter().map(|one| &one["record"])), [7], "{answer}");
            let state = scene.crm.state();
            assert!(state.written.values().all(|fences| fences.len() == 1), "{batches:?}");
            assert!(state.writes <= 12, "{batches:?}: {} requests", state.writes);
        }
    }
}

#[tokio::test]
async fn a_forbidden_record_fails_no_other_record_of_a_rollback() {
    let all: Value = (1..=3).map(|n| restoring(n, &format!("old-{n}"))).collect();
    let (locked, hidden) = (Scene::of(3).await, Scene::of(3).await.in_bulk(3));
    (2..5).step_by(2).for_each(|write| locked.fails(write, Fault::Refused(403)));
    hidden.crm.state().hidden = Some("c2");
    for scene in [locked, hidden] {
        let (_, why, parts) = told(scene.call(1, &all, &Expected::OwnWords).await);
        assert_eq!(parts, json!({ "written": [[1, 1], [3, 3]], "refused": [[2, 2]] }), "{why}");
    }
}

#[tokio::test]
async fn a_record_is_restored_once_another_has_freed_its_value() {
    const CONTACTS: usize = 30;
    // Each needs the phone of the next, and they come in no useful order.
    let shuffled = (0..CONTACTS).map(|n| n * 7 % CONTACTS + 1);
    let all: Value = shuffled.map(|n| restoring(n, &format!("555-{}", n + 1))).collect();
    for scene in [
        Scene::of(CONTACTS).await.with_versions(),
        Scene::of(CONTACTS).await.with_keys(),
        in_batches(CONTACTS, Batches::Atomic).await.with_keys(),
        in_batches(CONTACTS, Batches::AllOrNone).await,
    ] {
        scene.crm.state().unique = Some("phone");
        let outcome = scene.call(1, &all, &Expected::OwnWords).await;
        let Outcome::Succeeded { answer, .. } = outcome else { panic!("{outcome:?}") };
        assert_eq!(answer["answers"], json!([]));
        let writes = scene.crm.state().writes;
        assert!(writes <= 4 * CONTACTS, "{writes} requests");
    }
}

#[tokio::test]
async fn records_that_wait_for_each_other_are_refused() {
    let scene = in_batches(3, Batches::Atomic).await;
    let all = json!([restoring(1, "555-2"), restoring(2, "555-1"), restoring(3, "old")]);
    let (_, why, parts) = told(scene.call(1, &all, &Expected::OwnWords).await);
    assert_eq!(parts, json!({ "written": [[3, 3]], "refused": [[1, 2]] }), "{why}");
}

#[tokio::test]
async fn a_record_is_compared_again_before_it_is_sent_again() {
    let scene = in_batches(3, Batches::Atomic).await;
    let all = json!([restoring(1, "555-3"), restoring(2, "old")]);
    scene.fails(2, Fault::Delayed);
    let crm = scene.crm.clone();
    tokio::spawn(async move {
        crm.holds_an_answer().await;
        crm.change("c2", "phone", json!("theirs"));
        crm.release();
    });
    let outcome = scene.call(1, &all, &Expected::OwnWords).await;
    assert_eq!(told(outcome).2, json!({ "refused": [[1, 1]], "changed_by_others": [[2, 2]] }));
    assert_eq!(scene.phones(), ["555-1", "theirs", "555-3"]);
}

#[tokio::test]
async fn a_refused_batch_of_an_agent_is_not_split() {
    let (scene, all) = (in_batches(4, Batches::Atomic).await, new_phones(3));
    scene.crm.change("c4", "phone", json!("new-2"));
    let (_, why, parts) = told(scene.call(1, &all, &scene.looked(&all)).await);
    assert_eq!((parts, scene.crm.state().writes), (json!({ "refused": [[1, 3]] }), 1), "{why}");
}
