//! Circuit breakers: how long they stay open, and what closes them.

use ledger::forms::execution::{BreakerRow, SwitchBreaker};
use ledger::forms::{Command, Reply};
use ledger::query;
use types::limits::{BREAKER_MS_MAX, BREAKER_MS_MIN, RETRY_AFTER_MS_MAX};
use types::{Destination, Digest, LogIndex};

use crate::support::phone::Scene;
use crate::support::{NS, http_destination, leaves, word};

fn switch(scene: &mut Scene, epoch: LogIndex, fault: Option<&str>) -> Reply {
    switch_for(scene, epoch, fault, None)
}

fn switch_for(
    scene: &mut Scene,
    epoch: LogIndex,
    fault: Option<&str>,
    retry_after_ms: Option<u64>,
) -> Reply {
    let phone = http_destination("phone", true);
    let fault = fault.map(str::to_owned);
    let command = SwitchBreaker {
        epoch,
        destination: phone.name,
        document: phone.digest,
        fault,
        retry_after_ms,
    };
    scene.node.send(None, Command::SwitchBreaker(Box::new(command)))
}

fn breaker(scene: &Scene) -> Option<BreakerRow> {
    query::breaker(&scene.node.state, NS, &http_destination("phone", true)).unwrap()
}

#[test]
fn a_breaker_opens_for_twice_as_long_each_time() {
    let mut scene = Scene::of(true);
    let epoch = scene.epoch;
    let mut expected = BREAKER_MS_MIN;
    for times in 1..=8 {
        assert_eq!(switch(&mut scene, epoch, Some("no answer")), Reply::Done);
        let row = breaker(&scene).unwrap();
        assert_eq!((row.times, row.probe_at), (times, scene.node.now.plus_ms(expected)));
        // Calls that were in flight show nothing new.
        switch(&mut scene, epoch, Some("no answer"));
        assert_eq!(breaker(&scene), Some(row));
        scene.node.wait_ms(expected);
        expected = (2 * expected).min(BREAKER_MS_MAX);
    }
    switch(&mut scene, epoch, None);
    assert_eq!(breaker(&scene), None);
    let page = leaves(&scene.node.state, &[NS], None, 1_000);
    let kinds: Vec<_> = page.entries.iter().map(|entry| entry.leaf.body.kind()).collect();
    let count = |kind| kinds.iter().filter(|one| **one == kind).count();
    assert_eq!((count("destination_paused"), count("destination_resumed")), (8, 1));
}

#[test]
fn a_breaker_stays_open_for_the_retry_after_of_its_target() {
    for (asked, open) in
        [(1, BREAKER_MS_MIN), (3_600_000, 3_600_000), (u64::MAX, RETRY_AFTER_MS_MAX)]
    {
        let mut scene = Scene::of(true);
        let epoch = scene.epoch;
        switch_for(&mut scene, epoch, Some("429"), Some(asked));
        assert_eq!(breaker(&scene).unwrap().probe_at, scene.node.now.plus_ms(open));
    }
}

#[test]
fn only_the_executor_of_the_epoch_switches_and_a_new_document_resets() {
    let mut scene = Scene::of(true);
    let before = scene.epoch;
    scene.epoch = scene.node.take_over();
    assert_eq!(word(&switch(&mut scene, before, Some("no answer"))), "refused: EpochOver");
    assert_eq!(breaker(&scene), None);
    let epoch = scene.epoch;
    switch(&mut scene, epoch, Some("no answer"));
    let other = Destination { digest: Digest::of(b"other"), ..http_destination("phone", true) };
    assert!(breaker(&scene).is_some());
    assert_eq!(query::breaker(&scene.node.state, NS, &other).unwrap(), None);
}
