//! The executor's life: each time that this node becomes the leader, it takes over and schedules.
//!
//! Invariant: nothing is carried over from one term to the next, except through the ledger.

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use futures::future::BoxFuture;
use gate::Gate;
use tokio::sync::watch;
use types::limits::DRAIN_MS_MAX;

use crate::context::Context;
use crate::meters::ExecutorMeters;
use crate::scheduler::attempt::LeaderTerm;
use crate::scheduler::rounds::Scheduler;

/// The shortest pause between two attempts to take over.
const PAUSE: Duration = Duration::from_millis(50);

/// Runs what is runnable until the stop signal. Started calls then complete, limited by their own
/// time-outs, and no new ones start.
pub fn run(
    gate: Arc<Gate>,
    context: Arc<Context>,
    stopping: watch::Receiver<bool>,
) -> BoxFuture<'static, ()> {
    Box::pin(run_until_stopped(gate, context, stopping))
}

async fn run_until_stopped(
    gate: Arc<Gate>,
    context: Arc<Context>,
    mut stopping: watch::Receiver<bool>,
) {
    let meters = Arc::new(ExecutorMeters::default());
    loop {
        meters.leader_term(None);
        let leader_term = tokio::select! {
            _ = stopping.wait_for(|stop| *stop) => return,
            leader_term = begin(&gate, &context, &meters) => leader_term,
        };
        meters.leader_term(Some(leader_term.epoch));
        tracing::info!(epoch = leader_term.epoch.0, "the executor started");
        let mut scheduler = Scheduler::new(leader_term.clone());
        scheduler.run(&mut stopping).await;
        if *stopping.borrow() {
            scheduler.drain(context.drain).await;
            meters.leader_term(None);
            return;
        }
        leader_term.over.store(true, Ordering::Release);
        // Calls still running are in doubt for the next executor by now; their outcome is still
        // reported, and counts unless a newer attempt runs.
        tracing::info!(epoch = leader_term.epoch.0, "the executor has stopped");
        scheduler.drain(Duration::from_millis(DRAIN_MS_MAX)).await;
    }
}

/// Waits until this node leads, and begins its term as executor.
async fn begin(
    gate: &Arc<Gate>,
    context: &Arc<Context>,
    meters: &Arc<ExecutorMeters>,
) -> Arc<LeaderTerm> {
    let mut wakeups = gate.wakeups(PAUSE);
    loop {
        let Some(term) = gate.leading_term().filter(|_| !gate.may_be_replaced()) else {
            wakeups.after_entry().await;
            continue;
        };
        // If leadership is lost before the take-over is committed, the term is over as it begins.
        match gate.take_over().await {
            Ok(epoch) => {
                let (gate, context) = (gate.clone(), context.clone());
                return Arc::new(LeaderTerm::new(gate, context, meters.clone(), (epoch, term)));
            }
            Err(error) => tracing::debug!(%error, "the executor cannot start yet; retrying"),
        }
        tokio::time::sleep(PAUSE).await;
    }
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::AtomicU64;

    use cluster_keys::seal::DataKey;
    use cluster_log::{
        CacheVersion, Change, ChangeError, Committed, Consistency, Log, Progress, ProposeError,
        Reach, ReadPoint, Status,
    };
    use futures::future::BoxFuture;
    use gate::{DocumentChecks, Settings};
    use ledger::forms::{Effect, Fault};
    use ledger::query::Read;
    use outbound::{AddressRule, Client, Roots, Secrets};
    use tokio::sync::{broadcast, oneshot};
    use types::{LogIndex, LogTime, NodeId};

    use super::*;

    /// The log of a node that leads in this term, and of which nothing else is asked.
    struct Leads(AtomicU64);

    #[rustfmt::skip]
    impl Log for Leads {
        fn leading_term(&self) -> Option<u64> { Some(self.0.load(Ordering::SeqCst)) }
        fn leader_time(&self) -> Option<LogTime> { Some(LogTime(0)) }
        fn holds_lease(&self) -> bool { true }
        fn propose(&self, _: Vec<u8>, _: Reach)
            -> Result<oneshot::Receiver<Result<Committed, ProposeError>>, ProposeError>
        { Err(ProposeError::Stopping) }
        fn read_point(&self, _: Consistency, _: LogIndex)
            -> BoxFuture<'_, Result<ReadPoint, ProposeError>>
        { Box::pin(async { Err(ProposeError::Stopping) }) }
        fn with_state(&self, _: &mut dyn FnMut(&dyn Read, Progress)) -> Result<(), Fault> {
            Err(Fault("there is none".into()))
        }
        fn cache_version(&self) -> CacheVersion { CacheVersion::default() }
        fn effects(&self) -> broadcast::Receiver<Arc<Vec<Effect>>> { broadcast::channel(1).1 }
        fn progress(&self) -> watch::Receiver<Progress> { watch::channel(Progress::default()).1 }
        fn status(&self) -> Status { unreachable!("nobody asks") }
        fn change(&self, _: Change) -> BoxFuture<'_, Result<LogIndex, ChangeError>> {
            unreachable!("nobody asks")
        }
    }

    /// Another executor may have started between the two, and somebody may have resolved its doubt
    /// about a call that still waits for its connection here.
    #[tokio::test]
    async fn a_lead_that_was_lost_and_won_again_is_another_term() {
        let log = Arc::new(Leads(AtomicU64::new(7)));
        let settings = Settings {
            open_registration: false,
            data_key: DataKey::draw(),
            documents: DocumentChecks::default(),
            witnesses: Vec::new(),
        };
        let gate = Gate::new(log.clone(), NodeId(1), settings);
        let client = Client::new(AddressRule::new::<&str>(&[]).unwrap(), Roots::none());
        let context = Context::new(client, Secrets::new(Vec::new()).unwrap());
        let leader_term =
            LeaderTerm::new(gate, Arc::new(context), Arc::default(), (LogIndex(1), 7));
        assert!(leader_term.is_current());
        log.0.store(9, Ordering::SeqCst);
        assert!(!leader_term.is_current(), "it leads again, in a newer term");
    }
}
