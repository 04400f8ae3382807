//! When a cluster waits for its check for a successor, and when a backup is newer than a node.

use std::fs;
use std::time::Duration;

use cluster_log::{Log as _, ProposeError, Status};
use ledger::query::{self, ClusterMode};
use replica::{Config, Replica, Restored, newer_backup};
use tokio::net::TcpListener;
use types::LogIndex;

use super::site::{Site, Uploads, backed_up, start, stop, until};
use crate::common::cluster::{Cluster, is_voter};
use crate::common::{bootstrap, create_namespace, propose, raise_level, take_over};

fn is_unsure(replica: &Replica) -> bool {
    let is_doubt = |code: &str| ["successor_unknown", "backup_awaited"].contains(&code);
    replica.status().warnings.iter().any(|warning| is_doubt(warning.code))
}

/// Asserts that a node waits for its backup, and returns the file that it advises to delete.
async fn assert_waits(replica: &Replica) -> String {
    assert_eq!(replica.wait_for_successor_check().await, Err(ProposeError::AwaitsBackup));
    until("it warns", || is_unsure(replica)).await;
    assert!(replica.may_be_replaced());
    let warnings = replica.status().warnings;
    let warning = warnings.iter().find(|warning| warning.code == "backup_awaited").unwrap();
    warning.message.rsplit('`').nth(1).unwrap().to_owned()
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
async fn a_cluster_waits_for_its_bucket_and_stops_when_that_shows_a_successor() {
    let site = Site::new();
    stop(site.create(1).await).await;
    replace(&site).await;
    site.uploads.send_replace(Uploads::WorkWithoutFolders);
    let old = start(site.config(1)).await;
    assert_waits(&old).await;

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
async fn a_take_over_counts_even_if_its_head_was_never_uploaded() {
    let site = Site::new();
    stop(site.create(1).await).await;
    site.restore(4, None).await.unwrap();
    let new = start(site.config(4)).await;
    backed_up(&new).await;
    let heads = site.objects("/head/");
    take_over(&new).await;
    backed_up(&new).await;
    stop(new).await;
    site.objects("/head/").iter().for_each(|head| fs::remove_file(head).unwrap());
    heads.iter().for_each(|head| fs::write(head, "").unwrap());

    let old = start(site.config(1)).await;
    until("it is replaced", || old.cluster_mode() == Some(ClusterMode::Replaced)).await;
    stop(old).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_cluster_that_misses_its_backup_waits_for_the_mount_or_an_operator() {
    for is_lost in [false, true] {
        let site = Site::new();
        stop(site.create(1).await).await;
        site.set_mounted(false);
        let replica = start(site.config(1)).await;
        let marker = assert_waits(&replica).await;
        assert!(site.objects("/").is_empty());
        if is_lost {
            fs::remove_file(marker).unwrap();
        } else {
            site.set_mounted(true);
        }
        until("it goes on", || !replica.may_be_replaced() && !is_unsure(&replica)).await;
        backed_up(&replica).await;
        stop(replica).await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_cluster_goes_on_if_its_url_has_never_had_its_backup() {
    let mut site = Site::new();
    stop(site.create(1).await).await;
    for uploads in [Uploads::Work, Uploads::WorkWithoutFolders] {
        let other = Site::new();
        other.uploads.send_replace(uploads);
        site.settings = other.settings.clone();
        let replica = start(site.config(1)).await;
        until("it goes on", || !replica.may_be_replaced()).await;
        assert_eq!(is_unsure(&replica), uploads != Uploads::Work);
        stop(replica).await;
    }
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
    let heads = site.objects("/head/");
    propose(&old, create_namespace(2)).await;
    backed_up(&old).await;
    stop(old).await;
    // The newest segment counts even if its head was never uploaded.
    for head in site.objects("/head/").iter().filter(|head| !heads.contains(head)) {
        fs::remove_file(head).unwrap();
    }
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
