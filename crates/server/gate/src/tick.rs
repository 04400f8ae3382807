//! The scheduler: when something is due, the leader commits a `Tick` command that processes it.

use std::sync::Arc;
use std::time::Duration;

use ledger::forms::{Command, Reply};
use ledger::query;
use types::NamespaceId;

use crate::handle::Gate;

/// The shortest pause between two reads of the schedule.
const PAUSE: Duration = Duration::from_millis(50);

/// An idle leader ticks this often, so that the ledger can tell idle days from a jump of the time.
const IDLE_MS_MAX: u64 = 60 * 60 * 1_000;

/// Processes what is due while this node is the leader, until `stop` resolves.
pub async fn run_tick(gate: Arc<Gate>, stop: impl Future<Output = ()>) {
    tokio::pin!(stop);
    let mut wakeups = gate.wakeups(PAUSE);
    loop {
        let wait = until_due(&gate);
        if wait.is_zero() {
            match tick(&gate).await {
                Ok(true) => continue,
                Ok(false) => {}
                Err(error) => tracing::debug!(%error, "a tick got no reply; the next one retries"),
            }
        }
        tokio::select! {
            () = &mut stop => return,
            () = wakeups.after_entry_or(wait) => {}
        }
    }
}

/// The time until the next tick, unless an entry changes the schedule first.
fn until_due(gate: &Gate) -> Duration {
    let Some(now) = gate.log.leader_time() else {
        // A new leader may not know the time yet.
        return if gate.leading_term().is_some() { PAUSE } else { Duration::MAX };
    };
    match gate.look(|state, _| Ok(query::next_tick(state)?)) {
        Ok((next, applied)) => {
            let idle_at = (applied.time.0 > 0).then(|| applied.time.plus_ms(IDLE_MS_MAX));
            let first = next.into_iter().chain(idle_at).min();
            first.map_or(Duration::MAX, |at| Duration::from_millis(at.since_ms(now)))
        }
        Err(error) => {
            tracing::warn!(%error, "cannot read the schedule");
            Duration::MAX
        }
    }
}

async fn tick(gate: &Gate) -> Result<bool, crate::GateError> {
    let answer = gate.without_key(NamespaceId::CLUSTER, Command::Tick).await?;
    Ok(matches!(answer.reply, Reply::Ticked { more: true }))
}
