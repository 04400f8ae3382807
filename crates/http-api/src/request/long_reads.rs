//! Long reads for requests: lists, searches, streams and diffs, whose cost grows with the data.
//!
//! They run on the gate's pool for long reads. Formatting often costs more than reading, so a
//! handler also builds its response there.
//! Invariant: as in any read, the caller's key, status and role are those of the view that is read.

use cluster_log::{Progress, ReadPoint};
use gate::{Freshness, GateError, Reader};
use ledger::{AgentRow, Read};
use platform::PoolShare;
use serde::Serialize;
use types::NamespaceId;
use types::limits::INLINE_BYTES_MAX;

use crate::request::call::{Authed, Call, agent_at, enter_without_key};
use crate::response::answer::Success;
use crate::response::problem::Problem;

/// The outer error is about the caller or the state, and the inner one is the handler's own.
type Checked<T> = Result<Result<T, Problem>, GateError>;
/// Boxed, so that the code around it is compiled for each type of result, not for each handler.
type LongRead<T> = Box<dyn FnOnce(&dyn Read, Progress) -> Checked<T> + Send>;

impl Call {
    /// As [`Call::read_openly`], as a long read. All such requests share the turns of one caller.
    pub(crate) async fn read_openly_aside<T: Send + 'static>(
        &self,
        read: impl FnOnce(&dyn Read) -> Result<T, Problem> + Send + 'static,
    ) -> Result<T, Problem> {
        let _place = enter_without_key(&self.app)?;
        let anybody = (NamespaceId::CLUSTER, None);
        let read: LongRead<T> = Box::new(move |state, _| Ok(read(state)));
        Ok(self.long_read(anybody, self.freshness()?, read).await?.0)
    }

    async fn long_read<T: Send + 'static>(
        &self,
        reader: Reader,
        freshness: Freshness,
        read: LongRead<T>,
    ) -> Result<(T, ReadPoint), Problem> {
        let point = self.read_point(freshness).await?;
        let found = self.app.gate.read_aside(reader, move |_, state, progress| {
            let index = progress.index.max(point.index);
            Ok((read(state, progress)?, ReadPoint { index, term: point.term }))
        });
        self.or_elsewhere(found.await.map_err(Problem::from)).await
    }
}

impl Authed {
    /// The caller's share of the threads for long reads.
    pub(crate) fn long_reads(&self) -> PoolShare {
        self.app.gate.long_reads(self.caller.reader())
    }

    /// As [`Authed::read_at`], as a long read.
    pub(crate) async fn read_aside<T: Send + 'static>(
        &self,
        freshness: Freshness,
        read: impl FnOnce(&dyn Read, &AgentRow, Progress) -> Result<T, Problem> + Send + 'static,
    ) -> Result<(T, ReadPoint), Problem> {
        let key = (self.caller.key, self.key_hash);
        let read: LongRead<T> = Box::new(move |state, progress| {
            Ok(read(state, &agent_at(state, progress, key)?, progress))
        });
        self.long_read(self.caller.reader(), freshness, read).await
    }

    /// Answers with the result of a long read that has the requested freshness.
    pub(crate) async fn answer_aside<T: Serialize>(
        &self,
        read: impl FnOnce(&dyn Read, &AgentRow, Progress) -> Result<T, Problem> + Send + 'static,
    ) -> Result<Success, Problem> {
        let found = self.read_aside(self.freshness()?, move |state, reader, progress| {
            Ok(Success::ok(&read(state, reader, progress)?))
        });
        found.await.map(|(answer, point)| answer.at(point))
    }

    /// Formats rows that were read already: at once if they have few bytes, else as a long read.
    pub(crate) async fn print<T: Send + 'static>(
        &self,
        bytes: usize,
        print: impl FnOnce() -> T + Send + 'static,
    ) -> Result<T, GateError> {
        if bytes <= INLINE_BYTES_MAX {
            return Ok(print());
        }
        Ok(self.long_reads().run(print).await?)
    }
}
