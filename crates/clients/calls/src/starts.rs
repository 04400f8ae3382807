//! The starts of one run, as the ledger has them.

use client::{Error, Request};

use crate::gate::Gate;
use crate::run::unix_ms;

/// What the ledger remembers of a run. Times are Unix milliseconds.
#[derive(Debug, Clone)]
pub struct Starts {
    /// The id of its agent.
    pub agent: String,
    /// The only start that may write.
    pub present: String,
    /// When the first one was recorded.
    pub created_ms: Option<i64>,
    /// When a superseding start last ran its program.
    pub began_ms: Option<i64>,
    /// Whether only a job has run since then.
    pub is_job: bool,
    /// Whether a program since then has failed, or is still running.
    pub has_unfinished: bool,
    /// When a user last accepted the writes that followed an error.
    pub accepted_ms: Option<i64>,
    /// When it finished as a job, as a text for people.
    pub finished_at: Option<String>,
    /// Whether one of its intents was redacted.
    pub is_erased: bool,
    /// When a job's program last failed by itself.
    pub failed_ms: Option<i64>,
    /// The time of the first write that a later start has left out, until a user accepts that.
    pub left_out_from_ms: Option<i64>,
    /// The first and the last time of the writes that starts may leave out.
    pub optional_ms: Option<(i64, i64)>,
}

/// How a program is started.
#[derive(Debug, Clone, Copy, Default)]
pub struct Beginning {
    /// Whether it runs as a job. Only then is its exit reported.
    pub is_job: bool,
    /// Whether this may be the first start of its run.
    pub may_be_new: bool,
    /// Whether its user accepts the earlier writes that followed an error.
    pub accepts_writes: bool,
}

/// Whether the gate has refused a request because another start has taken over its run.
pub fn is_superseded(error: &Error) -> bool {
    matches!(error, Error::Refused(refusal) if refusal.is("start_superseded"))
}

impl Gate {
    /// Returns `None` if no start is recorded.
    pub async fn starts(&self, run: &str) -> Result<Option<Starts>, Error> {
        match self.fetch_starts(Request::get(&["v1", "runs", run])).await {
            Err(Error::Refused(refusal)) if refusal.status == 404 => Ok(None),
            answer => answer.map(Some),
        }
    }

    /// Adds a program to the present start.
    pub async fn join_start(&self, run: &str) -> Result<Starts, Error> {
        self.change_run(run, "join", api::RunRequest::default()).await
    }

    /// Makes a new start. From now on the gate refuses the submits and claims of earlier ones.
    pub async fn supersede(&self, run: &str) -> Result<Starts, Error> {
        self.change_run(run, "supersede", api::RunRequest::default()).await
    }

    /// Records that a new start runs its program.
    pub async fn begin_start(&self, run: &str, start: &str, how: Beginning) -> Result<(), Error> {
        let body = api::RunRequest {
            start: Some(start.to_owned()),
            job: Some(how.is_job),
            reports_exit: Some(how.is_job),
            accepts_writes: Some(how.accepts_writes),
            ..Default::default()
        };
        self.change_run(run, "begin", body).await.map(drop)
    }

    /// Records that a program has exited with 0, which finishes a job.
    pub async fn record_success(&self, run: &str, start: &str, is_job: bool) -> Result<(), Error> {
        let (start, job) = (Some(start.to_owned()), Some(is_job));
        let body = api::RunRequest { start, job, ..Default::default() };
        self.change_run(run, "succeed", body).await.map(drop)
    }

    /// Records that a job's program has failed by itself, or else that it has left out the writes
    /// of such a start from this time on.
    pub async fn record_failure(
        &self,
        run: &str,
        start: &str,
        left_out_from_ms: Option<i64>,
    ) -> Result<(), Error> {
        let left_out_from_ms = left_out_from_ms.map(i64::unsigned_abs);
        let start = Some(start.to_owned());
        let body = api::RunRequest { start, left_out_from_ms, ..Default::default() };
        self.change_run(run, "fail", body).await.map(drop)
    }

    async fn change_run(
        &self,
        run: &str,
        action: &str,
        body: api::RunRequest,
    ) -> Result<Starts, Error> {
        let body = api::RunRequest { action: action.to_owned(), ..body };
        self.fetch_starts(Request::post(&["v1", "runs", run], &body)).await
    }

    async fn fetch_starts(&self, request: Request) -> Result<Starts, Error> {
        let run: api::Run = self.client.fetch(request).await?.data;
        let ms = |time: Option<String>| time.as_deref().map(unix_ms).transpose();
        Ok(Starts {
            agent: run.agent_id,
            present: run.start,
            created_ms: ms(run.created_at)?,
            began_ms: ms(run.began_at)?,
            is_job: run.job,
            has_unfinished: run.unfinished > 0,
            accepted_ms: ms(run.accepted_at)?,
            finished_at: run.finished_at,
            is_erased: run.erased,
            failed_ms: ms(run.failed_at)?,
            left_out_from_ms: ms(run.left_out_from)?,
            optional_ms: ms(run.optional_from)?.zip(ms(run.optional_until)?),
        })
    }
}
