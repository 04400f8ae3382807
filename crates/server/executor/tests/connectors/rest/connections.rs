//! Kept connections for `http` and `rest`, and requests that are made side by side.

use std::sync::atomic::{AtomicBool, Ordering};

use serde_json::json;
use test_support::crm::Fault;

use super::support::{Scene, new_phones, told};
use crate::relay::Fate;

const CLOSINGS: [Fate; 4] = [Fate::Dropped, Fate::AnswerLost, Fate::AnswerCut, Fate::TimedOut];

#[tokio::test]
async fn only_a_call_that_is_safe_to_repeat_keeps_its_connection() {
    // The target honours keys, it remembers them for so long, new connections.
    for (honours_key, key_lives_ms, connections) in
        [(true, None, 1), (true, Some(1), 3), (false, None, 3)]
    {
        let mut scene = Scene::of(1).await;
        scene.target.write.honours_idempotency_key = honours_key;
        scene.target.write.key_lives_ms = key_lives_ms;
        let relay = scene.relay().await;
        for number in 1..=3 {
            assert_eq!(told(scene.call_as_http(number, &|| true).await).0, "succeeded");
        }
        assert_eq!(relay.counted(), (3, connections), "{honours_key} {key_lives_ms:?}");
    }
}

#[tokio::test]
async fn a_call_on_a_connection_that_closes_is_made_once_and_is_not_in_doubt() {
    let mut scene = Scene::of(1).await.with_keys();
    let relay = scene.relay().await;
    scene.call_as_http(1, &|| true).await;
    for (number, fate) in (2..).zip(CLOSINGS) {
        relay.plan([fate]);
        assert_eq!(told(scene.call_as_http(number, &|| true).await).0, "succeeded", "{fate:?}");
    }
    assert_eq!(scene.crm.state().written["c1"], [1, 2, 3, 4, 5]);
}

#[tokio::test]
async fn a_repetition_that_fails_does_not_prove_that_nothing_was_done() {
    let mut scene = Scene::of(1).await.with_keys();
    let relay = scene.relay().await;
    scene.call_as_http(1, &|| true).await;
    relay.plan([Fate::AnswerLost]);
    scene.fails(3, Fault::Refused(422));
    assert_eq!(told(scene.call_as_http(2, &|| true).await).0, "doubt");
    // A freeze begins between the two requests.
    relay.plan([Fate::AnswerLost]);
    let is_frozen = AtomicBool::new(false);
    let outcome = scene.call_as_http(3, &|| !is_frozen.swap(true, Ordering::Relaxed)).await;
    assert_eq!(told(outcome).0, "doubt");
    let state = scene.crm.state();
    assert_eq!((state.writes, state.written["c1"].as_slice()), (4, &[1, 2, 3][..]));
}

#[tokio::test]
async fn a_changed_secret_closes_the_connection() {
    let mut scene = Scene::of(1).await.with_keys();
    scene.target.write.headers.push(("Authorization".into(), "${secret:crm_token}".into()));
    let relay = scene.relay().await;
    for (number, (token, connections)) in (1..).zip([("first", 1), ("first", 0), ("second", 1)]) {
        std::fs::write(scene.folder.path().join("token"), format!("the-{token}-token")).unwrap();
        assert_eq!(told(scene.call_as_http(number, &|| true).await).0, "succeeded");
        assert_eq!(relay.counted().1, connections, "call {number}");
        relay.has_open(1).await;
    }
}

#[tokio::test]
async fn one_record_takes_three_round_trips() {
    let plain = Scene::of(1).await;
    let cases =
        [(Scene::of(1).await.with_keys(), 1), (Scene::of(1).await.with_versions(), 1), (plain, 2)];
    for (mut scene, connections) in cases {
        scene.crm.state().shows_records = true;
        let (relay, all) = (scene.relay().await, new_phones(1));
        assert_eq!(told(scene.call(1, &all, &scene.read(&all).await).await).0, "succeeded");
        assert_eq!(relay.counted(), (3, connections));
    }
}

#[tokio::test]
async fn a_record_is_written_once_whenever_its_connection_closes() {
    for (at, fate) in (0..2).flat_map(|at| CLOSINGS.map(|fate| (at, fate))) {
        for mut scene in [Scene::of(1).await.with_keys(), Scene::of(1).await.with_versions()] {
            let (relay, all) = (scene.relay().await, new_phones(1));
            let seen = scene.read(&all).await;
            relay.plan(vec![Fate::Passes; at].into_iter().chain([fate]));
            let (word, why, _) = told(scene.call(1, &all, &seen).await);
            assert_eq!(word, "succeeded", "{fate:?} in request {at}: {why}");
            assert_eq!(scene.crm.state().written["c1"].len(), 1, "{fate:?} in request {at}");
        }
    }
}

#[tokio::test]
async fn a_record_whose_repeated_write_is_refused_stays_in_doubt() {
    let mut scene = Scene::of(1).await.with_versions();
    let (relay, all) = (scene.relay().await, new_phones(1));
    // For all that the gate knows, the first request may still arrive.
    relay.plan([Fate::Passes, Fate::Dropped]);
    scene.fails(1, Fault::Refused(422));
    let (word, why, parts) = told(scene.call(1, &all, &scene.looked(&all)).await);
    assert_eq!((word.as_str(), parts), ("doubt", json!({ "in_doubt": [[1, 1]] })), "{why}");
}

#[tokio::test]
async fn fifty_records_take_eighteen_round_trips_if_writes_may_overlap() {
    let reads = [16, 16, 16, 2, 16, 16, 16, 2];
    // Each record is read again right before its write, and the first one goes alone.
    let in_parallel = [1, 1, 16, 16, 16, 16, 16, 16, 1, 1];
    for (is_parallel, writes) in [(true, &in_parallel[..]), (false, &[1; 100])] {
        let mut scene = Scene::of(50).await.with_keys();
        (scene.crm.state().shows_records, scene.target.writes_in_parallel) = (true, is_parallel);
        let (relay, all) = (scene.relay().await, new_phones(50));
        relay.expect_rounds(&[&reads, writes].concat());
        let (word, why, parts) = told(scene.call(1, &all, &scene.read(&all).await).await);
        assert_eq!((word.as_str(), parts), ("succeeded", json!({ "written": [[1, 50]] })), "{why}");
        assert_eq!(relay.counted(), (200, 16));
        let in_order =
            (1..=50).flat_map(|n| ["GET", "PATCH"].map(|it| format!("{it} /contacts/c{n}")));
        assert_eq!(scene.crm.state().heads[100..].iter().cloned().eq(in_order), !is_parallel);
    }
}

#[tokio::test]
async fn intents_share_the_concurrency_of_their_destination() {
    let mut scene = Scene::of(40).await;
    let (relay, all) = (scene.relay().await, new_phones(40));
    tokio::join!(scene.read(&all), scene.read(&all), scene.read(&all));
    assert_eq!(relay.counted(), (120, 16));
}

#[tokio::test]
async fn overlapping_writes_are_all_accounted_for_when_one_stops_the_rest() {
    for fault in [Fault::Refused(403), Fault::Refused(500)] {
        let mut scene = Scene::of(60).await.with_versions();
        scene.target.writes_in_parallel = true;
        scene.fails(5, fault.clone());
        let all = new_phones(60);
        let (word, why, parts) = told(scene.call(1, &all, &scene.looked(&all)).await);
        assert!(word != "succeeded" && parts["not_written"].is_array(), "{fault:?}: {why}");
        let ranges: Vec<[usize; 2]> = serde_json::from_value(parts["written"].clone()).unwrap();
        let reported = ranges.into_iter().flat_map(|[first, last]| first..=last);
        let mut reported: Vec<String> = reported.map(|n| format!("c{n}")).collect();
        reported.sort();
        assert!(reported.len() >= 16, "{fault:?}: {why}");
        assert_eq!(
            Vec::from_iter(scene.crm.state().written.keys().cloned()),
            reported,
            "{fault:?}"
        );
    }
}

#[tokio::test]
async fn after_a_rate_limit_the_remaining_writes_go_alone() {
    let mut scene = Scene::of(40).await.with_versions();
    (scene.crm.state().shows_records, scene.target.writes_in_parallel) = (true, true);
    (2..=17).for_each(|write| scene.fails(write, Fault::Refused(429)));
    let all = new_phones(40);
    let (word, why, _) = told(scene.call(1, &all, &scene.looked(&all)).await);
    assert_eq!(word, "succeeded", "{why}");
    // All records were read, the first was written, and sixteen writes were turned away.
    let rest: Vec<_> = (2..=40).map(|n| format!("PATCH /contacts/c{n}")).collect();
    assert_eq!(scene.crm.state().heads[40 + 1 + 16..], rest);
}

#[tokio::test]
async fn overlapping_writes_start_only_if_the_first_has_not_drifted() {
    let mut scene = Scene::of(20).await.with_versions();
    scene.target.writes_in_parallel = true;
    scene.fails(1, Fault::Overtaken("phone".into(), json!("other")));
    let all = new_phones(20);
    assert_eq!(told(scene.call(1, &all, &scene.looked(&all)).await).0, "drifted");
    assert_eq!(scene.crm.state().writes, 1);
}
