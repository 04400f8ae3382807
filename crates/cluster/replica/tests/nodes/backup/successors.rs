//! When a cluster waits for its check for a successor, and when a backup is newer than a node.

use std::time::{Duration, Instant};

use cluster_log::{Log as _, Status};
use ledger::query::{self, ClusterMode};
use replica::{Config, Replica, Restored, newer_backup};
use tokio::net::TcpListener;
use types::LogIndex;

use super::site::{Site, Uploads, backed_up, start, stop, until};
use crate::common::cluster::{Cluster, is_voter};
use crate::common::{bootstrap, create_namespace, propose, raise_level, take_over};

fn is_unsure(replica: &Replica) -> bool {
    replica.status().warnings.iter().any(|warning| warning.code == "successor_unknown")
}

/// Restores the backup as another cluster, which takes over and stops.
async fn replace(site: &Site) -> Restored {
    let restored = site.restore(4, None).await.unwrap();
    let new = start(site.config(4)).await;
    take_over(&new).await;
    backed_up(&new).await;
    stop(new).await;
    restored
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_cluster_goes_on_without_its_bucket_and_stops_when_that_shows_a_successor() {
    let site = Site::new();
    stop(site.create(1).await).await;
    replace(&site).await;
    site.uploads.send_replace(Uploads::WorkWithoutFolders);
    let began = Instant::now();
    let old = start(site.config(1)).await;
    old.wait_for_successor_check().await.unwrap();
    assert!(began.elapsed() >= Duration::from_secs(5));
    assert!(!old.may_be_replaced() && is_unsure(&old));

    site.uploads.send_replace(Uploads::Work);
    until("it is replaced", || old.cluster_mode() == Some(ClusterMode::Replaced)).await;
    assert!(old.may_be_replaced() && !is_unsure(&old));
    // The ledger records the successor once its level is raised, and then refuses claims itself.
    propose(&old, raise_level(2)).await;
    old.wait_for_successor_check().await.unwrap();
    let recorded = old.state().with_view(|view, _| query::cluster_mode(view)).unwrap();
    assert_eq!(recorded, Ok(Some(ClusterMode::Replaced)));
    stop(old).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn only_a_long_outage_makes_a_node_wait_for_the_bucket() {
    let site = Site::new();
    let configure = |config: &mut Config| {
        config.backup = Some(site.settings.clone());
        config.behind_after = Duration::ZERO;
    };
    let mut cluster = Cluster { key: site.key.clone(), ..Cluster::empty() };
    for node in 1..=3 {
        cluster.add_with(node, configure).await;
        if node == 1 {
            cluster.propose(1, bootstrap()).await;
        }
    }
    let is_formed = |status: &Status| !status.changing && (1..=3).all(|n| is_voter(status, n));
    for node in 1..=3 {
        cluster.until(node, is_formed).await;
        cluster.running[&node].wait_for_successor_check().await.unwrap();
    }
    site.uploads.send_replace(Uploads::WorkWithoutFolders);

    // A node that had waited in vain would warn.
    let former = cluster.leader();
    cluster.running[&former].hand_over().await;
    cluster.stop(former).await;
    let listener = TcpListener::bind(&cluster.places[&former].peer).await.unwrap();
    cluster.again_with(former, Some(listener), configure).await;
    for replica in cluster.running.values() {
        replica.wait_for_successor_check().await.unwrap();
        assert!(!is_unsure(replica));
    }

    site.uploads.send_replace(Uploads::Work);
    for node in cluster.others(former) {
        cluster.stop(node).await;
    }
    until("the last node must check again", || cluster.running[&former].may_be_replaced()).await;
    cluster.stop(former).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_backup_is_newer_by_its_term_its_length_or_a_take_over() {
    let site = Site::new();
    let old = site.create(1).await;
    propose(&old, create_namespace(2)).await;
    stop(old).await;
    let equal = site.restore(2, None).await.unwrap();
    let newer_than = async |survivor: &Restored| {
        let found = newer_backup(site.settings.bucket.clone(), &site.key, survivor).await;
        found.unwrap().map(|backup| backup.folder)
    };
    let (term, index) = (equal.last_term, equal.last_index.0);
    for (last_term, index, expected) in
        [(term, index, false), (term, index + 1, false), (term, index - 1, true), (0, 99, true)]
    {
        let survivor = Restored { last_term, last_index: LogIndex(index), ..equal.clone() };
        assert_eq!(newer_than(&survivor).await.is_some(), expected, "{last_term}, {index}");
    }
    let successor = replace(&site).await.cluster_id;
    assert!(newer_than(&equal).await.unwrap().starts_with(&successor));
}
