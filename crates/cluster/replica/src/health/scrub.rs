//! The scrubber: reads the whole audit tree continuously and slowly, and compares it with the
//! signed head.
//!
//! Promise: it reads no more than [`SCRUB_BYTES_PER_SECOND`], and continues where it was after a
//! restart. Invariant: once any damage of the state is known, whoever found it, the node is out of
//! service.

use std::sync::Arc;
use std::time::Duration;

use ledger::query::{Scrub, TreeFault};
use store::log::MetaKind;
use store::state::StateStore;
use tokio::time::Instant;
use types::limits::{SCRUB_BYTES_PER_SECOND, SCRUB_REST_MS};

use crate::health::service;
use crate::health::unfit::StateFault;
use crate::shared::Core;

/// How often it reads the next part, and checks whether others found damage.
const LOOK_EVERY: Duration = Duration::from_millis(500);

/// Bytes that it reads each time.
const BYTES_AT_A_TIME: usize = SCRUB_BYTES_PER_SECOND / 2;

/// Data that cannot be read this many times in a row is lost. A single failure may have a temporary
/// cause, such as too many open files.
const TRIES_MAX: u32 = 3;

/// The delay between these attempts: lost data stays lost, and a temporary cause may affect all
/// nodes at once.
const TRY_AGAIN_AFTER: Duration = Duration::from_secs(20);

/// Runs until the node stops, or is out of service.
pub(crate) async fn run(core: Arc<Core>) {
    let mut stopping = core.stopping.subscribe();
    let mut scrubber = Scrubber::after(read_before(&core));
    while !core.look.is_out_of_service() {
        tokio::select! {
            _ = stopping.wait_for(|stopping| *stopping) => return,
            () = tokio::time::sleep(LOOK_EVERY) => {}
        }
        scrubber.look(&core).await;
        if let Some(why) = service::damage_found(&core) {
            service::leave(&core, StateFault::Damaged, why, true).await;
        }
    }
}

/// Leaves that were read in the round that a restart interrupted.
fn read_before(core: &Core) -> u64 {
    let kept = core.log.meta(MetaKind::Scrubbed).ok().flatten();
    kept.and_then(|bytes| bytes.try_into().ok()).map_or(0, u64::from_be_bytes)
}

struct Scrubber {
    /// The current round.
    round: Option<Scrub>,
    /// Its leaves that were read and verified.
    leaves: u64,
    rests_until: Instant,
    failures: u32,
}

impl Scrubber {
    fn after(leaves: u64) -> Self {
        Self { round: None, leaves, rests_until: Instant::now(), failures: 0 }
    }

    async fn look(&mut self, core: &Core) {
        if Instant::now() < self.rests_until {
            return;
        }
        let (state, round, leaves) = (core.state.clone(), self.round.take(), self.leaves);
        let read = match platform::blocking(move || read_on(&state, round, leaves)).await {
            Ok(read) => read,
            Err(error) if error.is_cancelled() => return,
            Err(error) => std::panic::resume_unwind(error.into_panic()),
        };
        match read {
            Ok(Some((round, is_over))) => self.has_read(core, round, is_over),
            // Nothing is signed yet.
            Ok(None) => {}
            Err(TreeFault::Fault(fault)) if self.failures + 1 < TRIES_MAX => {
                self.failures += 1;
                self.rests_until = Instant::now() + TRY_AGAIN_AFTER;
                tracing::warn!(%fault, "the audit tree cannot be read; retrying");
            }
            Err(fault) => core.state.damage().note(fault.to_string()),
        }
    }

    fn has_read(&mut self, core: &Core, round: Scrub, is_over: bool) {
        core.meters.scrubbed(round.leaves(), is_over);
        self.failures = 0;
        self.leaves = if is_over { 0 } else { round.leaves() };
        if is_over {
            self.rests_until = Instant::now() + Duration::from_millis(SCRUB_REST_MS);
        } else {
            self.round = Some(round);
        }
        // A log that accepts no more writes reports that itself.
        _ = core.log.save_meta_lazy(MetaKind::Scrubbed, &self.leaves.to_be_bytes());
    }
}

/// Continues a round, or begins one after this many leaves; returns whether it is complete.
fn read_on(
    state: &StateStore,
    round: Option<Scrub>,
    leaves: u64,
) -> Result<Option<(Scrub, bool)>, TreeFault> {
    state.with_passing_view(|view| {
        let round = match round {
            Some(round) => Some(round),
            None => Scrub::begin(view, leaves)?,
        };
        let Some(mut round) = round else { return Ok(None) };
        let is_over = round.read_on(view, BYTES_AT_A_TIME)?;
        Ok(Some((round, is_over)))
    })
}
