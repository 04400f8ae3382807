//! Exactly once: fences, probes, and a network link that loses commits or their answers.

use executor::Outcome;
use executor::connectors::postgres::{Probed, probe};
use executor::connectors::records::Fault;
use serde_json::{Value, json};
use test_support::postgres::{Commit, FaultyProxy};
use types::{Effect, LogIndex};

use super::support::{INTENT, Scene, refused};

/// Adds one to what was written, so that twice would be seen.
const COUNTING: &str = "
    ALTER TABLE contacts ADD COLUMN writes int NOT NULL DEFAULT 0;
    CREATE FUNCTION count_up() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
        new.writes := old.writes + 1; RETURN new; END $$;
    CREATE TRIGGER count_up BEFORE UPDATE ON contacts FOR EACH ROW EXECUTE FUNCTION count_up();
";

async fn counting() -> (Scene, Value) {
    let scene = Scene::of(2).await;
    scene.admin.batch_execute(COUNTING).await.unwrap();
    (scene, json!([{"id": 1, "set": {"phone": "0"}}, {"id": 2, "set": {"score": 0}}]))
}

async fn writes(scene: &Scene) -> Vec<Value> {
    scene.rows("id, writes", "contacts").await.iter().map(|row| row["writes"].clone()).collect()
}

#[tokio::test]
async fn an_effect_that_is_there_is_a_success_and_no_second_write() {
    let (scene, all) = counting().await;
    assert!(!scene.write(7, &all).await.unwrap().before);
    for fence in [6, 7, 8] {
        let again = scene.write(fence, &all).await.unwrap();
        assert_eq!((again.before, again.records), (true, 2), "fence {fence}");
        let probed = probe(&scene.place(), INTENT, LogIndex(fence)).await;
        assert_eq!(probed, Ok(Probed::Done { records: 2 }), "fence {fence}");
    }
    assert_eq!(writes(&scene).await, [1, 1]);
    assert_eq!(scene.effect().await, Some((7, "done".into())));
}

#[tokio::test]
async fn a_probe_makes_older_attempts_impossible_and_no_newer_one() {
    let (scene, all) = counting().await;
    for fence in [7, 5] {
        let probed = probe(&scene.place(), INTENT, LogIndex(fence)).await;
        assert_eq!(probed, Ok(Probed::RuledOut));
        assert_eq!(scene.effect().await, Some((7, "abandoned".into())));
    }
    for fence in [6, 7] {
        let why = refused(scene.write(fence, &all).await);
        assert!(why.contains("a newer attempt has abandoned"), "{why}");
    }
    assert_eq!(writes(&scene).await, [0, 0]);
    assert!(!scene.write(8, &all).await.unwrap().before);
    assert_eq!(writes(&scene).await, [1, 1]);
    assert_eq!(scene.effect().await, Some((8, "done".into())));
}

#[tokio::test]
async fn of_two_attempts_at_once_one_writes() {
    let (scene, all) = counting().await;
    let attempts = (7..15).map(|fence| scene.write(fence, &all));
    let ended = futures::future::join_all(attempts).await;
    let first = ended.iter().filter(|ended| !ended.as_ref().unwrap().before).count();
    assert_eq!(first, 1, "{ended:?}");
    assert_eq!(writes(&scene).await, [1, 1]);
}

#[tokio::test]
async fn a_lost_answer_is_a_doubt_that_the_next_attempt_ends() {
    for (commit, before) in [(Commit::AnswerLost, true), (Commit::Lost, false)] {
        let (mut scene, all) = counting().await;
        let mut way = FaultyProxy::to(scene.target.port).await;
        scene.target.port = way.port;
        way.let_next_commit(commit);
        let lost = scene.call(1, 7, &all).await;
        assert!(matches!(lost, Outcome::Doubt { .. }), "{commit:?}: {lost:?}");
        way.stopped_one().await;
        let Outcome::Succeeded { answer, .. } = scene.call(2, 9, &all).await else {
            panic!("{commit:?}: no success")
        };
        assert_eq!(answer, json!({"records": 2, "written_before": before}), "{commit:?}");
        assert_eq!(writes(&scene).await, [1, 1], "{commit:?}");
    }
}

/// What the second attempt cannot do either is proved not to have been done by the first.
#[tokio::test]
async fn a_later_attempt_that_fails_rules_out_those_before_it_or_finds_them_done() {
    for (commit, was_done) in [(Commit::AnswerLost, true), (Commit::Lost, false)] {
        let (mut scene, all) = counting().await;
        let mut way = FaultyProxy::to(scene.target.port).await;
        scene.target.port = way.port;
        way.let_next_commit(commit);
        assert!(matches!(scene.call(1, 7, &all).await, Outcome::Doubt { .. }));
        way.stopped_one().await;
        scene.admin.batch_execute("ALTER TABLE contacts RENAME phone TO telephone").await.unwrap();
        let second = scene.call(2, 9, &all).await;
        if was_done {
            assert!(matches!(second, Outcome::Succeeded { .. }), "{second:?}");
        } else {
            let Outcome::RuledOut { why, .. } = second else { panic!("{second:?}") };
            assert!(why.contains("has no column `phone`"), "{why}");
            assert_eq!(scene.effect().await, Some((9, "abandoned".into())));
        }
        // The first one is rejected now, whenever it comes.
        scene.admin.batch_execute("ALTER TABLE contacts RENAME telephone TO phone").await.unwrap();
        let late = scene.write(7, &all).await;
        assert_eq!(late.is_ok(), was_done, "{late:?}");
        let expected = u32::from(was_done);
        assert_eq!(writes(&scene).await, [expected, expected]);
    }
}

#[tokio::test]
async fn only_a_first_attempt_proves_by_itself_that_nothing_happened() {
    let (mut scene, all) = counting().await;
    let bad = json!([{"id": 77, "set": {"phone": "0"}}]);
    let first = scene.call(1, 7, &bad).await;
    assert!(matches!(first, Outcome::Failed { effect: Effect::None, .. }), "{first:?}");
    assert_eq!(scene.effect().await, None, "nobody else is to be kept out");
    let second = scene.call(2, 8, &bad).await;
    assert!(matches!(second, Outcome::RuledOut { .. }), "{second:?}");
    scene.target.database = "nowhere".into();
    let third = scene.call(2, 9, &all).await;
    assert!(matches!(third, Outcome::Unavailable { .. }), "it waits: {third:?}");
    let fourth = scene.call(2, 10, &json!([{"id": 1, "set": {"id": 2}}])).await;
    assert!(matches!(fourth, Outcome::Failed { .. }), "nobody could be asked: {fourth:?}");
}

#[tokio::test]
async fn a_row_that_others_hold_is_waited_for_and_then_given_up() {
    let (mut scene, all) = counting().await;
    scene.target.lock_timeout_ms = 50;
    scene.admin.batch_execute("BEGIN; UPDATE contacts SET phone = 'x'").await.unwrap();
    let held = scene.write(7, &all).await;
    let Err(Fault::Later { why }) = held else { panic!("{held:?}") };
    assert_eq!(why, "canceling statement due to lock timeout");
    scene.admin.batch_execute("ROLLBACK").await.unwrap();
    scene.write(7, &all).await.unwrap();
    assert_eq!(writes(&scene).await, [1, 1]);
}
