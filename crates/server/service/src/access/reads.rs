//! Reads on behalf of a caller.
//!
//! Long reads, whose cost grows with the data, run on the gate's pool for them. Formatting often
//! costs more than reading, so an operation also builds its answer there.
//! Every read but [`Authed::read_live`] sees the archive, and runs again after fetching from it.
//! Invariant: each read checks the caller's key, status and permission in the view that it reads.

use cluster_log::{Progress, ReadPoint};
use gate::{Freshness, GateError, RequestSubject};
use ledger::forms::access::{Disclosed, Disclosure};
use ledger::query::{self, Read};
use platform::PoolShare;
use serde::Serialize;
use types::limits::INLINE_BYTES_MAX;
use types::{AgentStatus, Digest, IntentId, KeyId, LogTime, NamespaceId};

use crate::access::permission::Permission;
use crate::access::reader::Reader;
use crate::request::call::{Authed, Call, enter_without_key, read_problem};
use crate::response::answer::{Answer, Answered};
use crate::response::problem::Problem;

/// The outer error is about the caller or the state, and the inner one is the handler's own.
type Checked<T> = Result<Result<T, Problem>, GateError>;
/// Boxed, so that the code around it is compiled for each type of result, not for each handler.
type LongRead<T> = Box<dyn Fn(&dyn Read, Progress) -> Checked<T> + Send>;

impl Call {
    /// As [`Call::read_openly`], as a long read. All such requests share the turns of one caller.
    pub(crate) async fn read_openly_aside<T: Send + 'static>(
        &self,
        read: impl Fn(&dyn Read) -> Result<T, Problem> + Send + 'static,
    ) -> Result<T, Problem> {
        let _place = enter_without_key(&self.app)?;
        let anybody = (NamespaceId::CLUSTER, None);
        let read: LongRead<T> = Box::new(move |state, _| Ok(read(state)));
        Ok(self.long_read(anybody, self.freshness()?, read).await?.0)
    }

    async fn long_read<T: Send + 'static>(
        &self,
        reader: gate::Reader,
        freshness: Freshness,
        read: LongRead<T>,
    ) -> Result<(T, ReadPoint), Problem> {
        let point = self.read_point(freshness).await?;
        let found = self.app.gate.read_archived(reader, move |state, progress| {
            let index = progress.index.max(point.index);
            Ok((read(state, progress)?, ReadPoint { index, term: point.term }))
        });
        self.read_result(found.await.map_err(Problem::from))
    }
}

impl Authed {
    /// Reads one consistent view with the requested freshness; the caller's key, status and role
    /// are those of that view.
    pub(crate) async fn read<T>(
        &self,
        read: impl Fn(&dyn Read, &Reader, Progress) -> Result<T, Problem>,
    ) -> Result<(T, ReadPoint), Problem> {
        self.read_at(self.freshness()?, read).await
    }

    /// As [`Authed::read`], with this freshness.
    pub(crate) async fn read_at<T>(
        &self,
        freshness: Freshness,
        read: impl Fn(&dyn Read, &Reader, Progress) -> Result<T, Problem>,
    ) -> Result<(T, ReadPoint), Problem> {
        let point = self.read_point(freshness).await?;
        let guard = self.guard();
        let found = self.app.gate.read_at(point, move |state, at| guard.run(state, at, &read));
        let found = found.await.map_err(read_problem);
        let ((value, opened), point) = self.read_result(found)?;
        self.record(opened.map(Disclosed::Intent)).await?;
        Ok((value, point))
    }

    /// Records in the audit log what the caller is about to be given, if anything.
    pub(crate) async fn record(&self, what: Option<Disclosed>) -> Result<(), Problem> {
        let Some(what) = what else { return Ok(()) };
        let disclosure = Disclosure { to: self.caller.agent.id, key: self.caller.key, what };
        // Boxed, so that the futures of all other reads stay small.
        Ok(Box::pin(self.app.gate.record_disclosure(self.namespace(), disclosure)).await?)
    }

    /// Requires the role of a permission, if need be by a fresh read: another node may just have
    /// changed it.
    pub(crate) async fn require(&self, permission: &Permission) -> Result<(), Problem> {
        if permission.admits(self.caller.agent.role, self.namespace()) {
            return Ok(());
        }
        if !permission.needs_quorum {
            return Err(permission.refused());
        }
        let freshness = self.freshness().ok().filter(|_| self.attempt.method().is_safe());
        let read = self.read_at(freshness.unwrap_or_default(), |_, one, _| one.require(permission));
        read.await.map(|_| ())
    }

    /// Requires access to the intents of a command. Those that do not exist are left to the ledger.
    pub(crate) async fn require_intents(&self, ids: &[IntentId]) -> Result<(), Problem> {
        let count = |state: &dyn Read, reader: &Reader, _: Progress| -> Result<usize, Problem> {
            let mut found = 0;
            for id in ids {
                found += usize::from(reader.find_intent(state, *id)?.is_some());
            }
            // This check shows the caller nothing.
            reader.opened.set(None);
            Ok(found)
        };
        let local = Freshness::LOCAL;
        if !self.read_at(local, count).await.is_ok_and(|(found, _)| found == ids.len()) {
            self.read_at(Freshness::default(), count).await?;
        }
        Ok(())
    }

    fn guard(&self) -> Guard {
        let Call { permission, subject, .. } = **self;
        let now = self.app.gate.now();
        Guard { key: self.caller.key, hash: self.key_hash, permission, subject, now }
    }

    /// The caller's share of the threads for long reads.
    pub(crate) fn long_reads(&self) -> PoolShare {
        self.app.gate.long_reads(self.caller.reader())
    }

    /// As [`Authed::read_at`], as a long read.
    pub(crate) async fn read_aside<T: Send + 'static>(
        &self,
        freshness: Freshness,
        read: impl Fn(&dyn Read, &Reader, Progress) -> Result<T, Problem> + Send + 'static,
    ) -> Result<(T, ReadPoint), Problem> {
        let guard = self.guard();
        let read: LongRead<(T, Option<IntentId>)> =
            Box::new(move |state, progress| guard.run(state, progress, &read));
        let ((value, opened), point) =
            self.long_read(self.caller.reader(), freshness, read).await?;
        self.record(opened.map(Disclosed::Intent)).await?;
        Ok((value, point))
    }

    /// A long read that runs once, without the archive. Its answer must say what it leaves out.
    pub(crate) async fn read_live<T: Send + 'static>(
        &self,
        freshness: Freshness,
        read: impl FnOnce(&dyn Read, &Reader, Progress) -> Result<T, Problem> + Send + 'static,
    ) -> Result<(T, ReadPoint), Problem> {
        let (point, guard) = (self.read_point(freshness).await?, self.guard());
        let found = self.app.gate.read_aside(self.caller.reader(), move |_, state, progress| {
            let index = progress.index.max(point.index);
            Ok((guard.run(state, progress, read)?, ReadPoint { index, ..point }))
        });
        let ((value, opened), point) = self.read_result(found.await.map_err(Problem::from))?;
        self.record(opened.map(Disclosed::Intent)).await?;
        Ok((value, point))
    }

    /// Answers with the result of [`Authed::read`].
    pub(crate) async fn answer<T: Serialize>(
        &self,
        read: impl Fn(&dyn Read, &Reader, Progress) -> Result<T, Problem>,
    ) -> Answered<T> {
        self.read(read).await.map(|(body, point)| Answer::ok(&body).at(point))
    }

    /// Answers with the result of a long read that has the requested freshness.
    pub(crate) async fn answer_aside<T: Serialize + 'static>(
        &self,
        read: impl Fn(&dyn Read, &Reader, Progress) -> Result<T, Problem> + Send + 'static,
    ) -> Answered<T> {
        let found = self.read_aside(self.freshness()?, move |state, reader, progress| {
            Ok(Answer::ok(&read(state, reader, progress)?))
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

/// What a read checks before it runs.
struct Guard {
    key: KeyId,
    hash: Digest,
    permission: &'static Permission,
    subject: Option<RequestSubject>,
    /// The state's own time stands still while nothing is written, and group claims must expire.
    now: LogTime,
}

impl Guard {
    /// Runs a read if the caller may. Also returns the restricted intent that it has opened.
    fn run<T>(
        &self,
        state: &dyn Read,
        progress: Progress,
        read: impl FnOnce(&dyn Read, &Reader, Progress) -> Result<T, Problem>,
    ) -> Checked<(T, Option<IntentId>)> {
        let reader = self.check(state, progress)?;
        Ok(reader.and_then(|reader| Ok((read(state, &reader, progress)?, reader.opened.get()))))
    }

    fn check(&self, state: &dyn Read, progress: Progress) -> Checked<Reader> {
        let key = query::key(state, self.key)?.filter(|key| key.hash == self.hash);
        let key = key.filter(|key| key.expires_at.is_none_or(|ends| progress.time < ends));
        let key = key.ok_or(GateError::UnknownKey)?;
        let agent = query::agent(state, key.namespace, key.agent)?.ok_or(GateError::UnknownKey)?;
        if agent.status != AgentStatus::Active {
            return Err(GateError::Inactive(agent.status.name()));
        }
        let now = self.now.max(progress.time);
        Ok(Reader::new(state, key.namespace, agent, self.permission, self.subject, now))
    }
}
