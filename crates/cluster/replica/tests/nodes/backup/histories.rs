//! Several clusters back up to one URL. A restore takes the last one that took over, and only that
//! one sends anything, or deletes the backups of others.

use std::fs;
use std::sync::Arc;

use cluster_log::Log as _;
use ledger::query::{self, ClusterMode};
use proptest::prelude::*;
use proptest::strategy::ValueTree as _;
use proptest::test_runner::{RngAlgorithm, TestRng, TestRunner};
use replica::{BackupError, BackupKind, BucketSource, Replica, check_backup, running_predecessor};
use types::LogTime;

use super::site::{AT_ONCE, NEVER, Site, backed_up, start, stop, until};
use crate::common::{create_namespace, propose, raise_level, sign_head, take_over};

#[derive(Debug, Clone, Copy)]
enum Step {
    Write,
    Lose,
    Restore,
    /// To the time of one of production's writes.
    RestoreEarlier(prop::sample::Index),
    Rehearse,
    Discard,
    TakeOver,
    /// A replaced cluster starts again.
    Return(prop::sample::Index),
    /// It also takes over again.
    GoBack(prop::sample::Index),
}

/// A stopped cluster that was once production.
struct Replaced {
    node: u64,
    id: String,
    written: Vec<u64>,
}

/// A running cluster, and the names of the namespaces that it must have.
struct Running {
    node: u64,
    replica: Arc<Replica>,
    id: String,
    written: Vec<u64>,
}

/// What the operator knows.
struct Operator {
    site: Site,
    /// The last cluster that took over, its writes, and the time after each.
    production_id: String,
    production_node: u64,
    written: Vec<u64>,
    times: Vec<LogTime>,
    production: Option<Arc<Replica>>,
    copies: Vec<Running>,
    replaced: Vec<Replaced>,
    /// How often a replaced cluster has returned, and how often it has taken over again.
    returns: [usize; 2],
    next_number: u64,
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_newest_state_is_that_of_the_last_cluster_that_took_over() {
    let step = prop_oneof![
        2 => Just(Step::Write),
        1 => Just(Step::Lose),
        2 => Just(Step::Restore),
        2 => any::<prop::sample::Index>().prop_map(Step::RestoreEarlier),
        1 => Just(Step::Rehearse),
        1 => Just(Step::Discard),
        5 => Just(Step::TakeOver),
        2 => any::<prop::sample::Index>().prop_map(Step::Return),
        2 => any::<prop::sample::Index>().prop_map(Step::GoBack),
    ];
    let (mut take_overs, mut returns, mut gone_back) = (0, 0, 0);
    for seed in 0..5_u8 {
        let random = TestRng::from_seed(RngAlgorithm::ChaCha, &[seed; 32]);
        let mut runner = TestRunner::new_with_rng(ProptestConfig::default(), random);
        let steps = prop::collection::vec(&step, 18).new_tree(&mut runner).unwrap().current();
        let mut operator = Operator::new(if seed % 2 == 0 { AT_ONCE } else { NEVER }).await;
        if seed > 0 {
            propose(operator.production.as_ref().unwrap(), raise_level(2)).await;
            operator.take(Step::Write).await;
            operator.times.remove(0);
        }
        for (done, step) in steps.iter().enumerate() {
            let before = operator.production_id.clone();
            operator.take(*step).await;
            take_overs += usize::from(operator.production_id != before);
            let (id, written) = operator.newest_state().await;
            let expected = (&operator.production_id, &operator.written);
            assert_eq!((&id, &written), expected, "seed {seed}: {:?}", &steps[..=done]);
        }
        operator.take(Step::Lose).await;
        (returns, gone_back) = (returns + operator.returns[0], gone_back + operator.returns[1]);
        for copy in operator.copies {
            stop(copy.replica).await;
        }
    }
    assert!(
        take_overs >= 8 && returns >= 5 && gone_back >= 2,
        "{take_overs} {returns} {gone_back}"
    );
}

impl Operator {
    async fn new(retention: std::time::Duration) -> Self {
        let mut site = Site::new();
        site.settings.retention = retention;
        let first = site.create(1).await;
        sign_head(&first).await;
        let mut operator = Self {
            site,
            production_id: "c".repeat(32),
            production_node: 1,
            written: Vec::new(),
            times: Vec::new(),
            production: Some(first),
            copies: Vec::new(),
            replaced: Vec::new(),
            returns: [0, 0],
            next_number: 2,
        };
        operator.take(Step::Write).await;
        operator
    }

    async fn take(&mut self, step: Step) {
        self.next_number += 1;
        let number = self.next_number;
        match step {
            Step::Write => self.write(number).await,
            Step::Lose => {
                if let Some(replica) = self.production.take() {
                    stop(replica).await;
                }
            }
            Step::Restore => self.start_copy(number, None, self.written.clone()).await,
            Step::RestoreEarlier(index) => {
                let place = index.index(self.times.len());
                let kept = self.written.len() - self.times.len() + place + 1;
                self.start_copy(number, Some(self.times[place]), self.written[..kept].to_vec())
                    .await;
            }
            Step::Rehearse => {
                let id = self.site.restore_as(number, self.site.source(), true).await.unwrap();
                let rehearsal = start(self.site.config(number)).await;
                until("it has no backup", || rehearsal.status().backup.is_none()).await;
                propose(&rehearsal, create_namespace(number)).await;
                stop(rehearsal).await;
                assert!(self.site.objects(&id.cluster_id).is_empty());
            }
            Step::Discard if !self.copies.is_empty() => stop(self.copies.remove(0).replica).await,
            Step::TakeOver if !self.copies.is_empty() => {
                let copy = self.copies.remove(0);
                self.promote(copy, number).await;
            }
            Step::Return(index) | Step::GoBack(index) if !self.replaced.is_empty() => {
                let old = self.replaced.remove(index.index(self.replaced.len()));
                let replica = self.start_replaced(&old).await;
                if matches!(step, Step::Return(_)) {
                    stop(replica).await;
                    return self.replaced.push(old);
                }
                self.returns[1] += 1;
                propose(&replica, raise_level(1_000 + number)).await;
                replica.wait_for_successor_check().await.unwrap();
                let Replaced { node, id, written } = old;
                self.promote(Running { node, replica, id, written }, number).await;
            }
            Step::Discard | Step::TakeOver | Step::Return(_) | Step::GoBack(_) => {}
        }
    }

    /// Ends the freeze of a cluster. Production, if it runs, must stop by itself.
    async fn promote(&mut self, new: Running, number: u64) {
        let Running { node, replica, id, written } = new;
        take_over(&replica).await;
        until("the new cluster may send", || !replica.may_be_replaced()).await;
        if let Some(old) = self.production.replace(replica.clone()) {
            until("production stops", || old.cluster_mode() == Some(ClusterMode::Replaced)).await;
            stop(old).await;
        }
        sign_head(&replica).await;
        self.replaced.push(Replaced {
            node: std::mem::replace(&mut self.production_node, node),
            id: std::mem::replace(&mut self.production_id, id),
            written: std::mem::replace(&mut self.written, written),
        });
        self.times.clear();
        self.write(number).await;
    }

    /// Starts a replaced cluster, which must not be free to send at any moment.
    async fn start_replaced(&mut self, old: &Replaced) -> Arc<Replica> {
        self.returns[0] += 1;
        let replica = start(self.site.config(old.node)).await;
        until("it knows that it is replaced", || {
            assert!(replica.may_be_replaced());
            replica.cluster_mode() == Some(ClusterMode::Replaced)
        })
        .await;
        replica
    }

    async fn write(&mut self, number: u64) {
        let Some(replica) = &self.production else { return };
        // The time after the last write must be before this one.
        backed_up(replica).await;
        propose(replica, create_namespace(number)).await;
        backed_up(replica).await;
        assert!(!replica.may_be_replaced());
        self.written.push(number);
        self.times.push(replica.leader_time().unwrap());
    }

    async fn start_copy(&mut self, node: u64, at: Option<LogTime>, written: Vec<u64>) {
        let restored = self.site.restore(node, at).await.unwrap();
        assert_eq!(restored.old_cluster_id, self.production_id);
        let replica = start(self.site.config(node)).await;
        backed_up(&replica).await;
        self.copies.push(Running { node, replica, id: restored.cluster_id, written });
    }

    async fn newest_state(&self) -> (String, Vec<u64>) {
        let scratch = tempfile::tempdir().unwrap();
        check_backup(&self.site.source(), &self.site.key, scratch.path()).await.unwrap();
        let key = replica::master_key(&self.site.key);
        let state = store::state::StateStore::open(scratch.path(), &key).unwrap();
        let read = |view: &dyn query::Read, _| (query::cluster(view), query::namespaces(view));
        let (cluster, namespaces) = state.with_view(read).unwrap();
        let names = namespaces.unwrap().into_iter().map(|row| row.name);
        let numbers = names.filter_map(|name| name.strip_prefix('n')?.parse().ok());
        (cluster.unwrap().unwrap().id, numbers.collect())
    }
}

fn named_copies(replica: &Replica) -> Option<String> {
    let warnings = replica.status().warnings;
    warnings.into_iter().find(|warning| warning.code == "backup_copies").map(|one| one.message)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn only_a_replaced_backup_expires_and_only_after_its_own_retention() {
    for old_retention in [AT_ONCE, NEVER] {
        let mut site = Site::new();
        site.settings.retention = old_retention;
        let old = site.create(1).await;
        let old_folder = site.assert_has(&old).await.folder;
        stop(old).await;

        site.settings.retention = AT_ONCE;
        let discarded = site.restore(4, None).await.unwrap().cluster_id;
        let copy = start(site.config(4)).await;
        backed_up(&copy).await;
        stop(copy).await;
        assert_eq!(site.check().await.unwrap().folder, old_folder);

        site.restore(5, None).await.unwrap();
        let new = start(site.config(5)).await;
        take_over(&new).await;
        backed_up(&new).await;
        stop(new).await;
        let new = start(site.config(5)).await;
        until("the status names the copy", || named_copies(&new).is_some()).await;
        assert!(named_copies(&new).unwrap().contains(&discarded));
        if old_retention == AT_ONCE {
            until("the old backup expires", || site.objects(&old_folder).is_empty()).await;
        }
        site.assert_has(&new).await;
        stop(new).await;
        assert_eq!(site.objects(&old_folder).is_empty(), old_retention == AT_ONCE);
        assert!(!site.objects(&discarded).is_empty());
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_time_before_a_take_over_is_restored_from_the_replaced_cluster() {
    let site = Site::new();
    let old = site.create(1).await;
    let new_id = site.restore(4, None).await.unwrap().cluster_id;
    let new = start(site.config(4)).await;
    backed_up(&new).await;
    let written = propose(&old, create_namespace(2)).await;
    backed_up(&old).await;
    let before = old.leader_time();

    let read = |view: &dyn query::Read, _| (query::cluster(view), query::ancestors(view));
    let (own, ancestors) = new.state().with_view(read).unwrap();
    let (own, ancestors) = (own.unwrap().unwrap(), ancestors.unwrap());
    for (later_ms, is_seen) in [(0, true), (120_000, false)] {
        let (bucket, now) = (site.settings.bucket.clone(), before.unwrap().plus_ms(later_ms));
        let found = running_predecessor(bucket, &site.key, &own, &ancestors, now).await.unwrap();
        assert_eq!(found.is_some(), is_seen);
    }
    stop(old).await;
    backed_up(&new).await;
    take_over(&new).await;
    backed_up(&new).await;
    stop(new).await;
    assert_eq!(site.restore(5, before).await.unwrap().last_index, written.index);
    assert_eq!(site.restore(6, None).await.unwrap().old_cluster_id, new_id);

    let source = BucketSource { cluster: Some("unknown".into()), ..site.source() };
    let Err(BackupError::UnknownCluster(all)) = site.restore_as(7, source, false).await else {
        panic!("no folder has that name");
    };
    let kinds: Vec<_> = all.iter().map(|listed| listed.kind).collect();
    assert_eq!(kinds, [BackupKind::Replaced, BackupKind::Production]);

    // Even the remains of a newer backup keep an older one from being chosen silently.
    let mut objects = site.objects(&new_id);
    objects.retain(|path| !path.to_string_lossy().contains("/base/"));
    objects.iter().for_each(|path| fs::remove_file(path).unwrap());
    assert!(matches!(site.check().await, Err(BackupError::SeveralClusters(_))));
}
