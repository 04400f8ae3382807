//! Continuous backup to a directory: uploads under faults, expiry, damage, and restores.

mod histories;
mod site;
mod successors;

use std::fs;
use std::path::Path;

use cluster_keys::seal::DataKey;
use cluster_log::{Log as _, Status};
use replica::{BackupError, Config, Replica};
use types::{LogIndex, LogTime};

use self::site::{
    AT_ONCE, NEVER, Site, Uploads, backed_up, files, is_complete_after, start, stop, until,
};
use crate::common::cluster::{Cluster, is_voter};
use crate::common::{bootstrap, create_large_namespace, create_namespace, propose, tick};

fn flip_a_bit(path: &Path) {
    let mut bytes = fs::read(path).unwrap();
    *bytes.last_mut().unwrap() ^= 1;
    fs::write(path, bytes).unwrap();
}

fn maintenance_fails(replica: &Replica) -> bool {
    replica.status().warnings.iter().any(|warning| warning.code == "backup_maintenance_failing")
}

/// Runs node 1 until its backup has at least one more base.
async fn add_base(site: &mut Site) {
    let bases = site.check().await.unwrap().bases;
    site.settings.base_every = AT_ONCE;
    let replica = start(site.config(1)).await;
    // A base begins only when the one before it is complete.
    let manifests = || site.objects("/base/").iter().filter(|at| at.ends_with("00000000")).count();
    until("another base is complete", || manifests() >= bases + 2).await;
    stop(replica).await;
    site.settings.base_every = NEVER;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn running_cluster_notices_an_emptied_bucket() {
    let site = Site::new();
    let replica = site.create(1).await;
    for (number, lost) in [(2, "/"), (3, "/log/"), (4, "/base/")] {
        propose(&replica, create_namespace(number)).await;
        backed_up(&replica).await;
        site.uploads.send_replace(Uploads::FailForBases);
        site.objects(lost).iter().for_each(|path| _ = fs::remove_file(path));
        until("the loss is noticed", || maintenance_fails(&replica)).await;
        site.uploads.send_replace(Uploads::Work);
        until("a new base is complete", || !maintenance_fails(&replica)).await;
    }
    let last = propose(&replica, create_namespace(5)).await;
    backed_up(&replica).await;
    assert_eq!(site.restore(4, None).await.unwrap().last_index, last.index);
    stop(replica).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn archive_learns_the_oldest_base_and_nothing_before_there_is_one() {
    let site = Site::new();
    site.uploads.send_replace(Uploads::FailForBases);
    let replica = start(site.config(1)).await;
    let first = propose(&replica, bootstrap()).await;
    until("the log is uploaded", || !site.objects("/head/").is_empty()).await;
    assert_eq!(replica.oldest_backup(), Some(LogIndex(0)));
    site.uploads.send_replace(Uploads::Work);
    backed_up(&replica).await;
    let later = propose(&replica, create_namespace(2)).await;
    backed_up(&replica).await;
    assert!((first.index..later.index).contains(&replica.oldest_backup().unwrap()));
    stop(replica).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn restore_gives_the_newest_state_or_that_of_a_time_across_a_new_data_key() {
    let mut site = Site::new();
    let replica = site.create(1).await;
    let early = propose(&replica, create_namespace(2)).await;
    let time = replica.leader_time().unwrap();
    backed_up(&replica).await;
    stop(replica).await;

    let old_key = site.key.clone();
    site.key = DataKey::parse(&format!("{}\n{}", old_key.to_hex(), "7".repeat(64))).unwrap();
    let replica = start(site.config(1)).await;
    // It is larger than a segment usually is.
    let late = propose(&replica, create_large_namespace(3, 5 << 20)).await;
    assert_eq!(site.assert_has(&replica).await.bases, 1);
    stop(replica).await;

    assert_eq!(site.restore(4, None).await.unwrap().last_index, late.index);
    let restored = site.restore(5, Some(time)).await.unwrap();
    assert!((early.index..late.index).contains(&restored.last_index), "{restored:?}");
    let refused = site.restore(6, Some(LogTime(1))).await;
    assert!(matches!(refused, Err(BackupError::BeginsLater(_))), "{refused:?}");
    site.key = old_key;
    assert!(site.restore(6, None).await.unwrap_err().to_string().contains("another data key"));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn every_missing_or_changed_object_is_named_and_a_new_base_heals_the_backup() {
    let site = Site::new();
    let replica = site.create(1).await;
    let kept = propose(&replica, create_namespace(2)).await;
    backed_up(&replica).await;
    propose(&replica, create_namespace(3)).await;
    until("what precedes the base is deleted", || site.objects("/log/000000000001").is_empty())
        .await;
    backed_up(&replica).await;
    stop(replica).await;

    let objects = [site.objects("/base/"), site.objects("/log/")].concat();
    for (place, path) in objects.iter().enumerate() {
        let intact = fs::read(path).unwrap();
        let is_changed = |error| matches!(error, BackupError::Changed(at) if path.ends_with(&at));
        flip_a_bit(path);
        assert!(site.check().await.is_err_and(is_changed), "{path:?}");
        fs::copy(&objects[(place + 1) % objects.len()], path).unwrap();
        assert!(site.check().await.is_err_and(is_changed), "{path:?}");
        fs::remove_file(path).unwrap();
        let found = site.check().await;
        assert!(matches!(&found, Err(BackupError::Missing(at)) if path.ends_with(at)), "{found:?}");
        fs::write(path, intact).unwrap();
    }

    fs::remove_file(objects.last().unwrap()).unwrap();
    let refused = site.restore(4, None).await;
    let Err(BackupError::EndsEarly { at, .. }) = refused else { panic!("{refused:?}") };
    assert_eq!(site.restore(4, Some(at)).await.unwrap().last_index, kept.index);

    let replica = start(site.config(1)).await;
    let last = propose(&replica, create_namespace(4)).await;
    backed_up(&replica).await;
    assert_eq!(site.restore(5, None).await.unwrap().last_index, last.index);
    stop(replica).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn lost_answers_and_a_new_leader_leave_no_gap() {
    let site = Site::new();
    let mut cluster = Cluster { key: site.key.clone(), ..Cluster::empty() };
    for node in 1..=3 {
        cluster.add_with(node, |config| config.backup = Some(site.settings.clone())).await;
        if node == 1 {
            cluster.propose(1, bootstrap()).await;
        }
    }
    let is_formed = |status: &Status| !status.changing && (1..=3).all(|n| is_voter(status, n));
    for node in 1..=3 {
        cluster
            .until(node, |status| is_formed(status) && status.backup.unwrap().age.is_some())
            .await;
    }
    for (number, is_deposed) in [(10, false), (20, true)] {
        let leader = cluster.leader();
        backed_up(&cluster.running[&leader]).await;
        let newest = site.objects("/log/").pop();
        site.uploads.send_replace(Uploads::LoseTheirAnswers);
        cluster.propose(leader, create_namespace(number)).await;
        until("the segment is stored", || site.objects("/log/").pop() > newest).await;
        cluster.propose(leader, create_namespace(number + 1)).await;
        if is_deposed {
            cluster.stop(leader).await;
        }
        site.uploads.send_replace(Uploads::Work);
    }
    let leader = || cluster.running.values().find(|replica| replica.leading_term().is_some());
    until("another node leads", || leader().is_some()).await;
    propose(leader().unwrap(), create_namespace(30)).await;
    assert_eq!(site.assert_has(leader().unwrap()).await.bases, 1);
    for node in cluster.others(0) {
        cluster.stop(node).await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn hanging_bucket_stops_neither_commands_nor_the_purge_of_the_log() {
    let site = Site::new();
    let replica =
        start(Config { snapshot_entries: 5, log_kept_entries: 2, ..site.config(1) }).await;
    propose(&replica, bootstrap()).await;
    backed_up(&replica).await;
    site.uploads.send_replace(Uploads::Hang);
    let mut number = 1;
    // The upload that hangs may still arrive, so the purge must go beyond what it has.
    for _ in 0..2 {
        let applied = Some(replica.status().applied.0 + 1);
        for _ in 0..40 {
            number += 1;
            propose(&replica, tick(number)).await;
        }
        until("the log is purged", || replica.purged() > applied).await;
    }
    let in_gap = replica.leader_time().unwrap();
    site.uploads.send_replace(Uploads::FailForBases);
    until("a new base is attempted", || maintenance_fails(&replica)).await;
    assert!(!is_complete_after(&replica, in_gap));

    site.uploads.send_replace(Uploads::Work);
    let checked = site.assert_has(&replica).await;
    assert!(checked.oldest < in_gap && in_gap < checked.unbroken_since, "{checked:?}");
    let refused = site.restore(4, Some(in_gap)).await.unwrap_err();
    assert!(refused.to_string().contains("has a gap"), "{refused}");
    stop(replica).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn base_expires_only_when_a_newer_one_is_intact() {
    let mut site = Site::new();
    stop(site.create(1).await).await;
    let (first_base, first_log) = (site.objects("/base/"), site.objects("/log/"));
    add_base(&mut site).await;
    let last_index = site.check().await.unwrap().last_index;
    for path in site.objects("/base/").iter().filter(|path| !first_base.contains(path)) {
        flip_a_bit(path);
    }
    assert_eq!(site.restore(4, None).await.unwrap().last_index, last_index);

    site.settings.retention = AT_ONCE;
    site.uploads.send_replace(Uploads::FailForBases);
    let replica = start(site.config(1)).await;
    let is_kept = || first_base.iter().all(|path| path.exists());
    until("the sweep ends", || maintenance_fails(&replica) || !is_kept()).await;
    assert!(is_kept());

    site.uploads.send_replace(Uploads::Work);
    let old = [first_base, first_log].concat();
    until("the old objects are deleted", || old.iter().all(|path| !path.exists())).await;
    assert_eq!(site.assert_has(&replica).await.bases, 1);
    stop(replica).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn copy_of_a_cluster_cannot_mix_its_history_into_the_backup() {
    let site = Site::new();
    stop(site.create(1).await).await;
    let (original, copy) = (site.config(1).data_dir, site.config(2).data_dir);
    for file in files(&original) {
        let target = copy.join(file.strip_prefix(&original).unwrap());
        fs::create_dir_all(target.parent().unwrap()).unwrap();
        fs::copy(file, target).unwrap();
    }
    let replica = start(site.config(1)).await;
    propose(&replica, create_namespace(2)).await;
    let checked = site.assert_has(&replica).await;
    stop(replica).await;

    // A node that stops waits for its uploads, for longer with this interval.
    let mut config = Config { data_dir: copy, ..site.config(1) };
    config.backup.as_mut().unwrap().upload_every *= 15;
    let replica = start(config).await;
    for number in 3..6 {
        propose(&replica, create_namespace(number)).await;
    }
    stop(replica).await;
    assert_eq!(site.check().await.unwrap().state_hash, checked.state_hash);

    // A second cluster with the same id and the same key has a folder of its own.
    stop(site.create(3).await).await;
    assert!(matches!(site.check().await, Err(BackupError::SeveralClusters(_))));
}
