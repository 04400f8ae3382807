//! Reads: linearizable by default, weaker only on request.
//!
//! A read of a few rows runs on the thread of its request. A read whose cost grows with the stored
//! data runs on the pool for long reads.
//!
//! Reads see the archive unless they say otherwise. An attempt that misses an object is discarded,
//! and is repeated on a new view once the object has been fetched.

use std::sync::Arc;

use cluster_log::{Consistency, Progress, ReadPoint};
use ledger::forms::Fault;
use ledger::forms::archive::ObjectRef;
use ledger::query::archive::View;
use ledger::query::{Read, TreeFault};
use platform::PoolShare;
use types::LogIndex;

use crate::archive::fetch::Fetches;
use crate::errors::GateError;
use crate::handle::Gate;
use crate::long_reads::Reader;

/// How fresh a read must be.
#[derive(Debug, Clone, Copy, Default)]
pub struct Freshness {
    /// The consistency level.
    pub consistency: Consistency,
    /// State must include at least this entry.
    pub min_index: LogIndex,
}

impl Freshness {
    /// Whatever this node has applied. It needs no quorum.
    pub const LOCAL: Self = Self::including(LogIndex(0));

    /// This node's state, once it has applied an entry.
    #[must_use]
    pub const fn including(min_index: LogIndex) -> Self {
        Self { consistency: Consistency::Stale, min_index }
    }
}

/// How one attempt at a read has ended.
enum Attempt<T> {
    Done(T),
    Missed(Vec<ObjectRef>),
}

impl Gate {
    /// Reads one consistent view with the requested freshness.
    ///
    /// # Errors
    /// [`GateError::Log`] without a quorum, and those of [`Gate::read_at`].
    pub async fn read<T>(
        &self,
        freshness: Freshness,
        read: impl Fn(&dyn Read, Progress) -> Result<T, GateError>,
    ) -> Result<(T, ReadPoint), GateError> {
        let point = self.log.read_point(freshness.consistency, freshness.min_index).await?;
        self.read_at(point, read).await
    }

    /// As [`Gate::read`], of whatever this node has applied.
    pub(crate) async fn read_local<T>(
        &self,
        read: impl Fn(&dyn Read, Progress) -> Result<T, GateError>,
    ) -> Result<(T, ReadPoint), GateError> {
        self.read(Freshness::LOCAL, read).await
    }

    /// The second half of [`Gate::read`], for a caller that has waited for the read point itself.
    ///
    /// # Errors
    /// [`GateError::Fault`] if state cannot be read, [`GateError::Archive`], and those of `read`.
    pub async fn read_at<T>(
        &self,
        point: ReadPoint,
        read: impl Fn(&dyn Read, Progress) -> Result<T, GateError>,
    ) -> Result<(T, ReadPoint), GateError> {
        let mut fetches = Fetches::default();
        loop {
            let missed = match self.attempt_read(&fetches, |view, at| read(view, at))? {
                (Attempt::Done(value), Progress { index, .. }) => {
                    return Ok((value, ReadPoint { index: index.max(point.index), ..point }));
                }
                (Attempt::Missed(missed), _) => missed,
            };
            // Boxed, so that the futures of live reads stay small.
            Box::pin(self.archive.fetch(&mut fetches, missed)).await?;
        }
    }

    /// Reads the state that this node has applied, and its archive, as a long read.
    ///
    /// # Errors
    /// [`GateError::Archive`], and those of [`Gate::read_aside`].
    pub async fn read_archived<T: Send + 'static>(
        self: &Arc<Self>,
        reader: Reader,
        mut read: impl Fn(&View<'_>, Progress) -> Result<T, GateError> + Send + 'static,
    ) -> Result<T, GateError> {
        let mut fetches = Fetches::default();
        loop {
            let gate = self.clone();
            let task = move || (gate.attempt_read(&fetches, &read), read, fetches);
            let attempt;
            (attempt, read, fetches) = self.long_reads(reader).run(task).await?;
            match attempt?.0 {
                Attempt::Done(value) => return Ok(value),
                Attempt::Missed(missed) => {
                    Box::pin(self.archive.fetch(&mut fetches, missed)).await?;
                }
            }
        }
    }

    /// A reader's share of the threads for long reads.
    #[must_use]
    pub fn long_reads(&self, reader: Reader) -> PoolShare {
        self.long_reads.share(reader)
    }

    /// Reads only the live state that this node has applied, as a long read.
    ///
    /// # Errors
    /// [`GateError::ReadsBusy`] if its turn does not come in time, [`GateError::Fault`] if state
    /// cannot be read, and the errors of `read`.
    pub async fn read_aside<T: Send + 'static>(
        self: &Arc<Self>,
        reader: Reader,
        read: impl FnOnce(&Self, &dyn Read, Progress) -> Result<T, GateError> + Send + 'static,
    ) -> Result<T, GateError> {
        let gate = self.clone();
        let looking = move || gate.look(|state, progress| read(&gate, state, progress));
        Ok(self.long_reads(reader).run(looking).await??.0)
    }

    fn attempt_read<T>(
        &self,
        fetches: &Fetches,
        read: impl FnOnce(&View<'_>, Progress) -> Result<T, GateError>,
    ) -> Result<(Attempt<T>, Progress), GateError> {
        self.look(|state, progress| {
            let view = View::new(state, &fetches.objects);
            let result = read(&view, progress);
            // The view is asked, because `read` may have ignored the error of a miss.
            let missed = view.missed();
            if missed.is_empty() { result.map(Attempt::Done) } else { Ok(Attempt::Missed(missed)) }
        })
    }

    /// Reads only the live state that this node has applied.
    ///
    /// # Errors
    /// The error of `read`, or why the state cannot be read.
    pub fn look<T>(
        &self,
        read: impl FnOnce(&dyn Read, Progress) -> Result<T, GateError>,
    ) -> Result<(T, Progress), GateError> {
        let mut read = Some(read);
        let mut found = None;
        self.log.with_state(&mut |state, progress| {
            if let Some(read) = read.take() {
                found = Some(read(state, progress).map(|value| (value, progress)));
            }
        })?;
        found.ok_or_else(|| Fault("state was not read".into()))?
    }

    /// Converts a fault of the audit tree for this node's background tasks. If the tree is damaged,
    /// the node leaves service and another one takes over the work.
    pub(crate) fn without_tree(&self, fault: TreeFault) -> GateError {
        if let TreeFault::Damaged(_) = fault {
            self.log.found_damage(&fault.to_string());
        }
        Fault::from(fault).into()
    }
}
