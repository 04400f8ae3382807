//! The promises about commands and reads, which every node keeps.

use cluster_log::{Consistency, Log};
use futures::future::join;
use ledger::forms::{Effect, Reply};
use ledger::query::ClusterMode;
use types::LogIndex;

use super::calls::{Client, commit, in_time, view};

/// Proposes through `log`. `other` is another node, if the cluster has one.
pub(super) async fn check_all(client: &mut Client, log: &dyn Log, other: &dyn Log) {
    reply_comes_after_its_command_is_visible(client, log).await;
    repeated_request_gets_the_first_reply(client, log, other).await;
    progress_and_effects_follow(client, log).await;
    cache_version_changes_before_the_reply(client, log).await;
    fresh_read_includes_every_reply(client, log, other).await;
    read_waits_for_its_min_index(client, log, other).await;
    reads_may_be_nested(log);
}

async fn reply_comes_after_its_command_is_visible(client: &mut Client, log: &dyn Log) {
    let (before, (name, command)) = (view(log), client.create_namespace());
    let committed = commit(log, &command).await;
    let after = view(log);
    assert!(matches!(committed.reply, Reply::Namespace(_)), "{committed:?}");
    assert!(after.namespaces.contains(&name));
    assert!(before.applied.index < committed.index && committed.index <= after.applied.index);
    assert!(before.applied.time <= after.applied.time);
}

async fn repeated_request_gets_the_first_reply(
    client: &mut Client,
    log: &dyn Log,
    other: &dyn Log,
) {
    let (_, command) = client.create_namespace();
    let first = commit(log, &command).await;
    let namespaces = view(log).namespaces;
    for node in [log, other] {
        assert_eq!(commit(node, &command).await.reply, first.reply);
        assert_eq!(view(node).namespaces, namespaces);
    }
}

async fn progress_and_effects_follow(client: &mut Client, log: &dyn Log) {
    let (progress, mut effects) = (log.progress(), log.effects());
    let committed = commit(log, &client.create_namespace().1).await;
    assert!(progress.has_changed().expect("the log is open"));
    assert!(progress.borrow().index >= committed.index);
    let mut is_announced = false;
    while !is_announced {
        let hints = in_time("the effect is announced", effects.recv()).await;
        is_announced = hints.expect("no hint is lost").contains(&Effect::PrincipalsChanged);
    }
}

async fn cache_version_changes_before_the_reply(client: &mut Client, log: &dyn Log) {
    let before = log.cache_version();
    let committed = commit(log, &client.create_namespace().1).await;
    let after = log.cache_version();
    assert!(before.changed < committed.index && committed.index <= after.changed);
    assert!(before.time <= after.time);

    let ticked = commit(log, &client.tick()).await;
    assert!(log.cache_version().changed < ticked.index, "a tick leaves the caches valid");
}

async fn fresh_read_includes_every_reply(client: &mut Client, log: &dyn Log, other: &dyn Log) {
    for consistency in [Consistency::Linearizable, Consistency::Stale] {
        let (name, command) = client.create_namespace();
        let committed = commit(log, &command).await;
        // A stale read has to say what it needs.
        let min_index = if consistency == Consistency::Stale { committed.index.0 } else { 0 };
        let read = other.read_point(consistency, LogIndex(min_index));
        let point = in_time("the read is answered", read).await.expect("it is fresh");
        assert!(point.index >= committed.index && point.term >= committed.term, "{consistency:?}");
        assert!(view(other).namespaces.contains(&name), "{consistency:?}");
    }
}

async fn read_waits_for_its_min_index(client: &mut Client, log: &dyn Log, other: &dyn Log) {
    let next = LogIndex(commit(log, &client.tick()).await.index.0 + 1);
    let (read, tick) = (other.read_point(Consistency::Stale, next), client.tick());
    let (point, _) = in_time("the read is answered", join(read, commit(log, &tick))).await;
    assert!(point.expect("the entry comes").index >= next);
    assert!(view(other).applied.index >= next);
}

/// The gate asks these questions during its reads.
fn reads_may_be_nested(log: &dyn Log) {
    let read = log.with_state(&mut |_, outer| {
        assert!(view(log).applied.index >= outer.index);
        assert!(log.cache_version().changed <= view(log).applied.index);
        assert_eq!(log.cluster_mode(), Some(ClusterMode::Production));
        assert!(log.status().healthy);
    });
    read.expect("there is a view");
}
