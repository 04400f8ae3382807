//! Runs that test object storage: the cluster backs up and archives while its leaders and both
//! buckets fail. In the end all nodes are lost, and a new one is restored from the buckets.
//!
//! Requests and log entries take most of an ordinary run's processor time, and simulated seconds
//! take the rest. These runs are therefore short, and submit their intents in a few batches.

mod checks;
mod clients;

use std::rc::Rc;
use std::time::Duration;

use rand::RngExt as _;
use rand::rngs::StdRng;
use replica::{RestoreReason, restore_from_bucket};
use turmoil::Sim;

use self::clients::Clients;
use crate::archiving::{Archive, ArchiveCounts};
use crate::backup::Backup;
use crate::clock::Drift;
use crate::cluster::{self, Cluster, NODES, RESTORED_NODE, Report};
use crate::encryption::Operator;
use crate::faults::{self, Schedule};
use crate::moves::Moves;
use crate::{node, workload};

/// Smaller seeds are ordinary runs.
pub(crate) const FIRST_SEED: u64 = 2_000_000_000;

/// Each fault lasts long enough for an election.
const SCHEDULE: Schedule = Schedule {
    period: Duration::from_secs(2)..Duration::from_secs(24),
    interval_ms: 1_200..3_000,
    length_ms: 700..2_000,
};

/// Runs the scenario with at most `most` faults of nodes.
pub(crate) fn run(sim: &mut Sim<'_>, plan: &mut StdRng, seed: u64, most: u64) -> Report {
    let mut cluster = Cluster::new(plan, Drift::of(seed), false, false, Moves::default());
    let archive = Archive::new(plan.random());
    cluster.backup = Some(Backup::with_archive(plan.random(), archive.clone()));
    cluster.archive = Some(archive);
    let cluster = Rc::new(cluster);
    node::start_all(sim, &cluster, Operator::default());
    workload::start_target(sim, &cluster);
    let clients = Rc::new(Clients::new(cluster.clone()));
    sim.client(workload::CLIENTS, work_and_check(clients.clone()));
    let outcome = faults::drive(sim, &cluster, plan, &SCHEDULE, most);
    // What the restored node does is no evidence of work under faults.
    let archived = clients.archive().counts();
    let outcome = outcome.and_then(|()| lose_all_nodes(sim, &clients));
    report(&clients, archived, outcome)
}

async fn work_and_check(clients: Rc<Clients>) -> turmoil::Result {
    tokio::select! {
        biased;
        () = clients.work() => {}
        () = checks::watch_backup(&clients) => {}
    }
    checks::after_faults(&clients).await;
    // The checks report a violation by a panic.
    clients.cluster.judged(Ok(()));
    Ok(())
}

fn lose_all_nodes(sim: &mut Sim<'_>, clients: &Rc<Clients>) -> Result<(), String> {
    NODES.for_each(|node| sim.crash(faults::name(node)));
    clients.nodes.replace(RESTORED_NODE..=RESTORED_NODE);
    let (restoring, checking) = (clients.clone(), clients.clone());
    sim.host(faults::name(RESTORED_NODE), move || restore_and_serve(restoring.clone()));
    sim.client("auditor", async move {
        checks::after_restore(&checking).await;
        Ok(())
    });
    sim.run().map_err(|error| faults::told(&error.to_string()))
}

async fn restore_and_serve(clients: Rc<Clients>) -> turmoil::Result {
    let config = clients.cluster.config(RESTORED_NODE).await;
    let reason = RestoreReason {
        by: "operator".into(),
        reason: "all nodes were lost".into(),
        ..RestoreReason::default()
    };
    restore_from_bucket(&config, &clients.backup().source(None), &reason).await?;
    // A simulated log stays locked until its task has ended.
    tokio::time::sleep(Duration::from_millis(100)).await;
    node::run(RESTORED_NODE, clients.cluster.clone(), Operator::default()).await
}

fn report(clients: &Clients, archived: ArchiveCounts, outcome: Result<(), String>) -> Report {
    let (counts, asked) = (clients.cluster.counts(), clients.counts.borrow());
    let (backup, archive) = (clients.backup().bucket.faults(), clients.archive().bucket.faults());
    // Each row has a name, a count, and the least count of a valid run.
    let rows: &[(&str, u64, u64)] = &[
        ("accepted", clients.intents.borrow().len() as u64, 256),
        ("faults", counts.faults, 3),
        ("leader-changes", archived.leader_changes, 2),
        ("installs", NODES.map(cluster::installs).sum(), 0),
        ("backup-faults", backup.all, 1),
        ("failed-backup-uploads", backup.failed_uploads, 0),
        ("hung-backup-uploads", backup.hung_uploads, 0),
        ("unanswered-backup-uploads", backup.unanswered_uploads, 0),
        ("archive-faults", archive.all, 1),
        ("failed-archive-uploads", archive.failed_uploads, 0),
        ("hung-archive-uploads", archive.hung_uploads, 0),
        ("unanswered-archive-uploads", archive.unanswered_uploads, 0),
        ("interrupted-archive-uploads", archived.interrupted_uploads, 0),
        ("seals", archived.seals, 2),
        ("archive-moves", archived.moves, 1),
        ("recalls", archived.recalls, 1),
        ("rewrites", archived.rewrites, 1),
        ("deletions", archived.deletions, 1),
        ("reads", asked.reads, 1),
        ("receipts", clients.receipts.borrow().len() as u64, 1),
        ("redactions", asked.redactions, 1),
        ("legal-holds", asked.holds, 0),
        ("restores", counts.restores, 2),
    ];
    let counts: Vec<String> =
        rows.iter().map(|(name, count, _)| format!("{count} {name}")).collect();
    let coverage = match rows.iter().find(|(_, count, least)| count < least) {
        Some((name, count, _)) => Err(format!("it proves nothing, it had {count} {name}")),
        None => Ok(()),
    };
    Report { outcome, counts: counts.join(", "), coverage }
}
