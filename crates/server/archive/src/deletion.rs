//! Deletes replaced objects. Without its key, such an object only takes space, so it is kept
//! whenever a backup or another cluster may need it.
//!
//! Invariant: an object is deleted only if this cluster wrote it, and a committed entry replaced
//! it. No later state refers to it again, so a deposed leader can do no harm.

use ledger::forms::archive::ArchiveCommand;
use ledger::query::{self, archive};
use types::LogIndex;

use crate::error::ArchiveError;
use crate::leader::Leader;
use crate::markers::first_unshared_step;
use crate::node::look;
use crate::retention::is_paused;
use crate::settings::millis;

const OBJECTS_AT_ONCE: usize = 1_000;

pub(crate) async fn delete_replaced(leader: &Leader<'_>) -> Result<(), ArchiveError> {
    let node = leader.node;
    let Some(keep) = node.settings.keep_replaced else { return Ok(()) };
    // Only an applied time is safe, because a jump begins its pause when it is applied.
    let now = look(&node.gate, |state| query::log_time(state))?;
    if is_paused(&node.gate)? {
        return Ok(());
    }
    let oldest_backup = node.gate.log().oldest_backup();
    let mut after = LogIndex(0);
    loop {
        let mut expired =
            node.read_live(move |state| archive::retired(state, after, OBJECTS_AT_ONCE)).await?;
        expired.retain(|(index, time, _)| {
            now.since_ms(*time) >= millis(keep) && oldest_backup.is_none_or(|base| *index <= base)
        });
        let Some((last, ..)) = expired.last() else { return Ok(()) };
        after = *last;
        let unshared = first_unshared_step(leader).await?;
        let (mut names, mut retired) = (Vec::new(), Vec::new());
        for (index, _, name) in expired {
            match leader.folder.number_in(&name) {
                Some(step) if step < unshared => continue,
                Some(_) => names.push(name),
                // The cluster from which this one was restored may still be running.
                None => {}
            }
            retired.push(index);
        }
        if !names.is_empty() {
            let count = names.len() as u64;
            node.bucket().delete(names).await?;
            node.meters.deletions.increment(count);
        }
        if !retired.is_empty() {
            node.gate.archive(ArchiveCommand::Forget { retired }).await?;
        }
    }
}
