//! What a restored cluster holds and keeps, since it lacks what happened after its copy was made.

use policy::PolicySet;
use types::levels::RESTORE_WORDING_LEVEL;
use types::limits::{PRUNING_REST_MS, WINDOW_MS_MAX};
use types::{LogTime, Outcome};

use crate::decoded;
use crate::intents::judge::Judged;
use crate::intents::preview;
use crate::query::state;
use crate::read::{Fault, Read};
use crate::rows::ClusterRow;
use crate::table::{Meta, inline};

/// Why an intent is held that may repeat an action from the lost time.
pub(crate) const UNKNOWN_WINDOWS: &str = "unknown_windows";

/// The time until which nothing is pruned: legal holds from the lost time must be placed again
/// first.
pub(crate) fn payloads_stay_until(ledger: &impl Read) -> Result<Option<LogTime>, Fault> {
    let until = state::cluster(ledger)?.and_then(|row| row.unknown_until);
    Ok(until.map(|until| until.plus_ms(PRUNING_REST_MS)))
}

/// Holds an intent that opens windows while a window from the lost time may still be open.
pub(crate) fn mind_unknown_windows(
    ledger: &impl Read,
    now: LogTime,
    set: &PolicySet,
    judged: &mut Judged,
) -> Result<(), Fault> {
    let cluster = decoded::row::<ClusterRow>(ledger, &inline::meta(Meta::Cluster), "cluster")?;
    let Some(until) = cluster.and_then(|row| row.unknown_until) else {
        return Ok(());
    };
    // Most restored clusters were restored long ago.
    let may_be_open = |window_ms| now < until.plus_ms(window_ms);
    if may_be_open(WINDOW_MS_MAX) && may_be_open(set.longest_window_ms()) {
        // It is stored, so all nodes must agree on it.
        let restored = if state::feature_level(ledger)? < RESTORE_WORDING_LEVEL {
            "began anew"
        } else {
            "was restored"
        };
        let message = alloc::format!(
            "The cluster {restored} from a copy, and this may have been done shortly before: look \
             at its target, then decide"
        );
        judged.outcome = judged.outcome.max(Outcome::Hold);
        judged.reasons.push(preview::reason(UNKNOWN_WINDOWS, message));
    }
    Ok(())
}
