//! Writes that are lost, refused or overtaken.

use std::sync::atomic::{AtomicUsize, Ordering};

use executor::CallGuard;
use serde_json::json;
use test_support::crm::Fault;
use tokio::net::TcpSocket;

use super::support::{Scene, new_phones, told};

#[tokio::test]
async fn each_record_is_accounted_for() {
    let all = json!({ "written": [[1, 3]] });
    let but_one = json!({ "written": [[1, 1], [3, 3]], "refused": [[2, 2]] });
    let not_let_in = json!({ "written": [[1, 1]], "refused": [[2, 2]], "not_written": [[3, 3]] });
    let open = json!({ "written": [[1, 1]], "in_doubt": [[2, 2]], "not_written": [[3, 3]] });
    #[rustfmt::skip]
    let cases = [
        (Fault::AnswerLost,   "succeeded",      all.clone()),
        (Fault::Refused(401), "succeeded",      all.clone()),
        (Fault::Refused(429), "succeeded",      all),
        (Fault::Refused(422), "failed partial", but_one),
        (Fault::Refused(403), "failed partial", not_let_in),
        (Fault::Refused(500), "doubt",          open.clone()),
        (Fault::Refused(302), "doubt",          open.clone()),
        (Fault::Dropped,      "doubt",          open),
    ];
    for (fault, expected, account) in cases {
        let scene = Scene::of(3).await;
        scene.fails(2, fault.clone());
        let all = new_phones(3);
        let (word, why, parts) = told(scene.call(1, &all, &scene.looked(&all)).await);
        assert_eq!((word.as_str(), parts), (expected, account), "{fault:?}: {why}");
        for (id, fences) in &scene.crm.state().written {
            assert_eq!(fences.len(), 1, "{fault:?}: {id} was written again");
        }
    }
}

#[tokio::test]
async fn the_next_claim_continues_where_one_stopped() {
    for scene in [Scene::of(4).await.with_versions(), Scene::of(4).await.with_keys()] {
        let all = new_phones(4);
        let looked = scene.looked(&all);
        scene.drops(2);
        assert_eq!(told(scene.call(1, &all, &looked).await).0, "doubt");
        // Written, and the node that did so knew nothing of it.
        scene.crm.change("c4", "phone", json!("new-4"));
        scene.crm.state().written.clear();
        let (word, why, parts) = told(scene.call(2, &all, &looked).await);
        assert_eq!((word.as_str(), parts), ("succeeded", json!({ "written": [[1, 4]] })), "{why}");
        let written: Vec<String> = scene.crm.state().written.keys().cloned().collect();
        assert_eq!(written, ["c2", "c3"], "nothing that was done is done again");
        assert_eq!(scene.phones(), ["new-1", "new-2", "new-3", "new-4"]);
    }
}

#[tokio::test]
async fn a_retry_whose_writes_are_all_unauthorized_has_sent_nothing() {
    let (all, scene) = (new_phones(2), Scene::of(2).await.with_versions());
    let looked = scene.looked(&all);
    (2..20).for_each(|write| scene.fails(write, Fault::Refused(401)));
    assert_eq!(told(scene.call(1, &all, &looked).await).0, "doubt");
    let (word, why, _) = told(scene.call(2, &all, &looked).await);
    assert!(word == "unreachable" && why.contains("401 Unauthorized"), "{word}: {why}");
    assert_eq!(scene.phones(), ["new-1", "555-2"]);
}

/// A written record counts as written whatever others change later, also after a failed claim.
#[tokio::test]
async fn a_claim_that_finds_nobody_leaves_what_the_one_before_it_knew() {
    let mut scene = Scene::of(3).await.with_versions();
    let all = new_phones(3);
    let looked = scene.looked(&all);
    scene.drops(2);
    let first = scene.call(1, &all, &looked).await;
    scene.ended(&first);
    // Bound and not listening: connections are refused, and nobody else takes the port.
    let nobody = TcpSocket::new_v4().unwrap();
    nobody.bind("127.0.0.1:0".parse().unwrap()).unwrap();
    let url = format!("http://{}/", nobody.local_addr().unwrap());
    let there = std::mem::replace(&mut scene.target.read.request.url, url);
    let second = scene.call(2, &all, &looked).await;
    scene.ended(&second);
    scene.target.read.request.url = there;
    scene.crm.change("c1", "phone", json!("theirs"));
    let (word, why, parts) = told(scene.call(3, &all, &looked).await);
    assert_eq!((word.as_str(), parts), ("succeeded", json!({ "written": [[1, 3]] })), "{why}");
    assert_eq!(scene.phones(), ["theirs", "new-2", "new-3"]);
}

#[tokio::test]
async fn a_version_keeps_a_write_from_going_over_another_one() {
    let all = new_phones(3);
    let scene = Scene::of(3).await.with_versions();
    scene.fails(2, Fault::Overtaken("phone".into(), json!("other")));
    let (word, why, parts) = told(scene.call(1, &all, &scene.looked(&all)).await);
    let account = json!({ "written": [[1, 1], [3, 3]], "changed_by_others": [[2, 2]] });
    assert_eq!((word.as_str(), parts), ("failed partial", account), "{why}");
    assert_eq!(scene.phones(), ["new-1", "other", "new-3"]);

    let scene = Scene::of(3).await.with_versions();
    scene.fails(1, Fault::Overtaken("phone".into(), json!("other")));
    assert_eq!(told(scene.call(1, &all, &scene.looked(&all)).await).0, "drifted");
    assert_eq!(scene.phones(), ["other", "555-2", "555-3"], "nothing was written yet");

    let scene = Scene::of(3).await.with_versions();
    scene.fails(2, Fault::Overtaken("score".into(), json!(0)));
    assert_eq!(told(scene.call(1, &all, &scene.looked(&all)).await).0, "succeeded");
    assert_eq!(scene.phones(), ["new-1", "new-2", "new-3"]);
}

#[tokio::test]
async fn a_strong_etag_protects_a_record_without_being_declared() {
    let (all, scene) = (new_phones(2), Scene::of(2).await);
    scene.fails(1, Fault::Overtaken("phone".into(), json!("other")));
    assert_eq!(told(scene.call(1, &all, &scene.looked(&all)).await).0, "drifted");
    assert_eq!(scene.phones(), ["other", "555-2"]);
}

#[tokio::test]
async fn a_stale_read_after_a_refused_etag_loses_no_update() {
    let (all, scene) = (new_phones(1), Scene::of(1).await);
    let looked = scene.looked(&all);
    let record = json!(scene.crm.state().records["c1"]);
    scene.crm.state().cached = Some(("ETag: \"0\"\r\n".into(), record));
    scene.crm.change("c1", "phone", json!("other"));
    let (_, why, parts) = told(scene.call(1, &all, &looked).await);
    assert_eq!(parts, json!({ "refused": [[1, 1]] }), "{why}");
    assert_eq!(scene.phones(), ["other"]);
}

#[tokio::test]
async fn a_write_stays_conditional_if_a_rate_limit_follows_its_refused_etag() {
    let (all, mut scene) = (new_phones(2), Scene::of(2).await);
    (scene.crm.state().shows_records, scene.target.writes_in_parallel) = (true, true);
    (1..=2).for_each(|write| scene.fails(write, Fault::Delayed));
    scene.fails(3, Fault::Refused(429));
    let crm = scene.crm.clone();
    tokio::spawn(async move {
        // The first write goes alone. The second may overlap, and is answered with 412.
        crm.holds_an_answer().await;
        crm.state().etag_suffix = "-gzip";
        crm.release();
        // From then on, reads are stale and have no `ETag`.
        crm.holds_an_answer().await;
        let record = json!(crm.state().records["c2"]);
        crm.state().cached = Some((String::new(), record));
        crm.change("c2", "phone", json!("other"));
        crm.release();
    });
    let (_, why, _) = told(scene.call(1, &all, &scene.looked(&all)).await);
    assert_eq!(scene.phones(), ["new-1", "other"], "{why}");
    assert!(scene.crm.state().writes > 3, "nothing was sent after the rate limit: {why}");
}

#[tokio::test]
async fn a_target_that_refuses_its_own_etags_is_written_only_if_they_are_ignored() {
    for (ignores_etags, phone) in [(true, "new-1"), (false, "555-1")] {
        let (all, mut scene) = (new_phones(1), Scene::of(1).await);
        scene.target.ignores_etags = ignores_etags;
        scene.crm.state().etag_suffix = "-gzip";
        let (word, why, _) = told(scene.call(1, &all, &scene.looked(&all)).await);
        assert_eq!(word == "succeeded", ignores_etags, "{why}");
        assert_eq!(why.contains("precondition: ignore_etags"), !ignores_etags, "{why}");
        assert_eq!(scene.phones(), [phone]);
    }
}

/// Wanted until it was asked this many times.
struct Until(AtomicUsize);

impl CallGuard for Until {
    fn still(&self) -> bool {
        self.0.load(Ordering::Relaxed) > 0
    }

    fn starts(&self) -> bool {
        self.0
            .fetch_update(Ordering::Relaxed, Ordering::Relaxed, |left| left.checked_sub(1))
            .is_ok()
    }

    fn continues(&self) -> bool {
        self.starts()
    }
}

#[tokio::test]
async fn a_freeze_stops_it_between_two_records() {
    let all = new_phones(3);
    let scene = Scene::of(3).await.with_versions();
    let looked = scene.looked(&all);
    let outcome = scene.call_if(1, &all, &looked, &Until(AtomicUsize::new(0))).await;
    assert_eq!(told(outcome).0, "not ready");
    assert_eq!(scene.crm.state().writes, 0);
    // Once to begin; each further record is asked for twice.
    let outcome = scene.call_if(1, &all, &looked, &Until(AtomicUsize::new(3))).await;
    let (word, why, parts) = told(outcome);
    let account = json!({ "written": [[1, 2]], "not_written": [[3, 3]] });
    assert_eq!((word.as_str(), parts), ("interrupted", account), "{why}");
    assert_eq!(told(scene.call(2, &all, &looked).await).0, "succeeded");
    assert_eq!(scene.phones(), ["new-1", "new-2", "new-3"]);
}
