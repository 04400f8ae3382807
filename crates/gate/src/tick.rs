//! The scheduler: when something is due, the leader commits a `Tick` command that processes it.

use std::sync::Arc;
use std::time::Duration;

use ledger::{Command, Reply, query};
use types::NamespaceId;

use crate::handle::Gate;

/// Poll interval of the leader. A deadline is processed at most twice this late.
const LOOK_EVERY: Duration = Duration::from_millis(50);

/// An idle leader ticks this often, so that the ledger can tell idle days from a jump of the time.
const IDLE_MS_MAX: u64 = 60 * 60 * 1_000;

/// Polls for what is due while this node is the leader, until `stop` resolves.
pub async fn run_tick(gate: Arc<Gate>, stop: impl Future<Output = ()>) {
    tokio::pin!(stop);
    let mut clock = tokio::time::interval(LOOK_EVERY);
    clock.set_missed_tick_behavior(tokio::time::MissedTickBehavior::Delay);
    loop {
        tokio::select! {
            () = &mut stop => return,
            _ = clock.tick() => {}
        }
        while due(&gate) {
            match tick(&gate).await {
                Ok(true) => {}
                Ok(false) => break,
                Err(error) => {
                    tracing::debug!(%error, "a tick got no reply; the next one retries");
                    break;
                }
            }
        }
    }
}

fn due(gate: &Gate) -> bool {
    let Some(now) = gate.log.leader_time() else { return false };
    match gate.look(|state, _| Ok(query::next_due(state)?)) {
        Ok((next, applied)) => {
            let is_idle = applied.time.0 > 0 && now.since_ms(applied.time) >= IDLE_MS_MAX;
            is_idle || next.is_some_and(|at| at <= now)
        }
        Err(error) => {
            tracing::warn!(%error, "cannot read the schedule");
            false
        }
    }
}

async fn tick(gate: &Gate) -> Result<bool, crate::GateError> {
    let answer = gate.without_key(NamespaceId::CLUSTER, Command::Tick).await?;
    Ok(matches!(answer.reply, Reply::Ticked { more: true }))
}
