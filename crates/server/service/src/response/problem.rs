//! Error responses in one JSON format.
//!
//! `{"error", "message", "request_id", …}`. `error` is a code; where existing clients expect an
//! exact sentence it is that sentence, and `code` has the code. The outermost layer adds the
//! request id and serializes the problem.

use std::borrow::Cow;

use api::{Effect, Field, SubmitRequest, field};
use cluster_log::{ChangeError, ProposeError, ReadPoint};
use gate::{ErrorCode, GateError};
use http::header::{RETRY_AFTER, WWW_AUTHENTICATE};
use http::{HeaderValue, StatusCode, Uri};
use ledger::query::TreeFault;
use types::limits::LOG_COMMAND_BYTES_MAX;

use crate::response::answer::{Answer, Encoded};

/// An error response, boxed so that results stay small.
#[derive(Debug, Clone)]
pub struct Problem(Box<Details>);

#[derive(Debug, Clone)]
struct Details {
    status: StatusCode,
    error: Cow<'static, str>,
    code: ErrorCode,
    message: String,
    more: api::ProblemDetails,
    retry_after_s: Option<u32>,
    at: Option<ReadPoint>,
    /// Details for this node's log only.
    cause: Option<String>,
}

impl Problem {
    /// A problem whose `error` is its code.
    pub fn new(code: ErrorCode, message: impl Into<String>) -> Self {
        let status = StatusCode::from_u16(code.status()).expect("every code has a valid status");
        Self(Box::new(Details {
            status,
            error: Cow::Borrowed(code.name()),
            code,
            message: message.into(),
            more: api::ProblemDetails::default(),
            retry_after_s: None,
            at: None,
            cause: None,
        }))
    }

    /// Sets `error` to the sentence that existing clients expect.
    pub fn says(mut self, error: impl Into<Cow<'static, str>>) -> Self {
        self.0.error = error.into();
        self
    }

    /// Replaces the usual status of the code. Its entry in `docs/errors` must mention the case.
    pub fn with_status(mut self, status: StatusCode) -> Self {
        self.0.status = status;
        self
    }

    /// Sets `Retry-After`.
    pub(crate) fn retry_after(mut self, seconds: u32) -> Self {
        self.0.retry_after_s = Some(seconds);
        self
    }

    /// Sets one of the optional members of the body.
    pub fn with<T>(
        mut self,
        member: fn(&mut api::ProblemDetails) -> &mut Option<T>,
        value: impl Into<T>,
    ) -> Self {
        *member(&mut self.0.more) = Some(value.into());
        self
    }

    /// Adds the log position of the read that found it.
    pub(crate) fn at(mut self, point: ReadPoint) -> Self {
        self.0.at = Some(point);
        self
    }

    /// Adds the log position of the refusal.
    pub(crate) fn committed(self, answer: &gate::CommandReply) -> Self {
        self.at(ReadPoint { index: answer.index, term: answer.term })
    }

    /// 400 about one field, named by its JSON path, header or query parameter.
    pub fn field(field: impl Into<String>, message: impl Into<String>) -> Self {
        let field = field.into();
        let message = format!("{field}: {}", message.into());
        Self::new(ErrorCode::InvalidRequest, message).with(|body| &mut body.field, field)
    }

    /// 400 for a top-level field of the body.
    pub(crate) fn invalid<T>(field: Field<T>, message: impl Into<String>) -> Self {
        Self::field(field.path(), message)
    }

    /// The message, for use without HTTP.
    pub(crate) fn into_message(self) -> String {
        self.0.message
    }

    /// 404 with the message of one route.
    pub fn not_found(error: &'static str, message: impl Into<String>) -> Self {
        Self::new(ErrorCode::NotFound, message).says(error)
    }

    /// Replaces the message of a 404 by that of another route.
    pub(crate) fn instead_of_unknown(self, error: &'static str) -> Self {
        if self.0.status == StatusCode::NOT_FOUND { self.says(error) } else { self }
    }

    /// 403.
    pub(crate) fn forbidden(message: impl Into<String>) -> Self {
        Self::new(ErrorCode::Forbidden, message)
    }

    /// 401 without a usable header.
    pub(crate) fn no_key() -> Self {
        let message = GateError::NoKey.to_string();
        Self::new(ErrorCode::Unauthorized, message).says("Missing or invalid Authorization header")
    }

    /// 401 for an unknown key.
    pub(crate) fn unknown_key() -> Self {
        let message = GateError::UnknownKey.to_string();
        Self::new(ErrorCode::Unauthorized, message).says("Invalid API key")
    }

    /// 403 for a suspended or revoked principal.
    pub(crate) fn inactive(status: &'static str) -> Self {
        let message = GateError::Inactive(status).to_string();
        Self::new(ErrorCode::AgentInactive, message).with(|body| &mut body.status, status)
    }

    /// 429: this key has too many requests in flight.
    pub(crate) fn too_many_requests(message: impl Into<String>) -> Self {
        let mut problem = Self::new(ErrorCode::TooManyRequests, message);
        problem.0.retry_after_s = Some(1);
        problem
    }

    /// 429 until a quota lets the request pass.
    pub(crate) fn quota_exceeded(exhausted: &ledger::forms::quotas::Exhausted) -> Self {
        Self::new(ErrorCode::QuotaExceeded, exhausted.to_string())
            .retry_after(u32::try_from(exhausted.wait_seconds()).unwrap_or(u32::MAX))
            .with(|body| &mut body.scope, exhausted.subject.kind())
            .with(|body| &mut body.quota, exhausted.name.as_str())
            .with(|body| &mut body.limit, exhausted.limit)
            .with(|body| &mut body.outcome, Effect::None)
    }

    pub(crate) fn code(&self) -> ErrorCode {
        self.0.code
    }

    pub(crate) fn status(&self) -> StatusCode {
        self.0.status
    }

    /// The optional members of the body.
    pub(crate) fn details(&self) -> &api::ProblemDetails {
        &self.0.more
    }

    /// 429: the ledger has reached its limit of stored `Idempotency-Key`s.
    pub(crate) fn too_many_keys(message: impl Into<String>) -> Self {
        let mut problem = Self::new(ErrorCode::TooManyIdempotencyKeys, message);
        problem.0.retry_after_s = Some(60);
        problem
    }

    /// 500 without details; they are in this node's log under the request id.
    pub fn internal() -> Self {
        let message = "internal error; this node's log has the details under the request id";
        Self::new(ErrorCode::Internal, message)
    }

    /// Adds the cause for this node's log; callers never see it.
    pub fn because(mut self, cause: &impl ToString) -> Self {
        self.0.cause = Some(cause.to_string());
        self
    }

    /// The cause for this node's log.
    pub fn cause(&self) -> Option<&str> {
        self.0.cause.as_deref()
    }

    /// 503: this node's state is damaged; another node can answer.
    pub(crate) fn damaged(what: &str) -> Self {
        Self::from(GateError::Log(ProposeError::OutOfService)).because(&what)
    }

    /// Newly detected damage; `None` if the node was out of service before.
    pub(crate) fn damage(&self) -> Option<&str> {
        self.cause().filter(|_| self.0.code == ErrorCode::OutOfService)
    }

    /// Whether it is a 500.
    pub(crate) fn is_internal(&self) -> bool {
        self.0.status == StatusCode::INTERNAL_SERVER_ERROR
    }

    /// 503: `outcome` says whether anything may have happened.
    fn unavailable(code: ErrorCode, message: impl Into<String>, outcome: Effect) -> Self {
        let mut problem = Self::new(code, message);
        problem.0.retry_after_s = Some(1);
        problem.with(|body| &mut body.outcome, outcome)
    }

    /// 503: this node is overloaded; nothing happened.
    pub fn overloaded(message: impl Into<String>) -> Self {
        Self::unavailable(ErrorCode::Overloaded, message, Effect::None)
    }

    /// 503 for a read without a quorum; nothing happened.
    pub(crate) fn unconfirmed_read() -> Self {
        Self::unavailable(ErrorCode::NoQuorum, ProposeError::NoLeader.to_string(), Effect::None)
    }

    /// Adds to `no_quorum` how to read without a majority.
    pub(crate) fn offering_stale_read(mut self) -> Self {
        if self.0.code == ErrorCode::NoQuorum {
            self.0.message = format!("{}; {}", self.0.message, api::STALE_READ_ADVICE);
        }
        self
    }

    /// Whether it is a 401: the credential is missing or unknown.
    pub(crate) fn is_unauthorized(&self) -> bool {
        self.0.status == StatusCode::UNAUTHORIZED
    }

    /// The problem as a line of a batch's response, with its status and headers as members.
    pub(crate) fn line(&self, request_id: &str, number: usize) -> api::BatchLine {
        let mut problem = self.body(request_id);
        problem.details.line = Some(number);
        api::BatchLine {
            status: self.0.status.as_u16(),
            retry_after: self.0.retry_after_s,
            gate_index: self.0.at.map(|at| at.index.0),
            gate_term: self.0.at.map(|at| at.term),
            answer_status: problem.details.status.take(),
            problem: Some(problem),
            ..Default::default()
        }
    }

    pub(crate) fn body(&self, request_id: &str) -> api::Problem {
        api::Problem {
            error: self.0.error.to_string(),
            code: (self.0.error != self.0.code.name()).then(|| self.0.code.name().into()),
            message: self.0.message.clone(),
            request_id: request_id.into(),
            details: self.0.more.clone(),
        }
    }

    /// The answer with this request id.
    pub fn encode(&self, request_id: &str) -> Encoded {
        let mut answer = Answer::new(self.0.status, &self.body(request_id)).encoded;
        answer.at = self.0.at;
        answer.headers.extend(self.0.retry_after_s.map(|seconds| (RETRY_AFTER, seconds.into())));
        if self.is_unauthorized() {
            answer.headers.push((WWW_AUTHENTICATE, HeaderValue::from_static("Bearer")));
        }
        answer
    }
}

impl From<gate::pool::Panicked> for Problem {
    fn from(panicked: gate::pool::Panicked) -> Self {
        GateError::from(panicked).into()
    }
}

impl From<TreeFault> for Problem {
    fn from(fault: TreeFault) -> Self {
        match fault {
            TreeFault::Damaged(_) => Self::damaged(&fault.to_string()),
            TreeFault::Fault(fault) => fault.into(),
        }
    }
}

impl From<GateError> for Problem {
    fn from(error: GateError) -> Self {
        match error {
            GateError::Log(
                ProposeError::QueueFull | ProposeError::Slow | ProposeError::Stopping,
            ) => Self::unavailable(ErrorCode::Overloaded, error.to_string(), Effect::None),
            GateError::Archive(_) => {
                let message = "this request needs the archive, which this node cannot read; its \
                               log has the cause under the request id";
                Self::unavailable(ErrorCode::ArchiveUnavailable, message, Effect::None)
                    .because(&error)
            }
            GateError::ArchiveUnconfigured => {
                Self::unavailable(ErrorCode::ArchiveUnavailable, error.to_string(), Effect::None)
                    .because(&error)
            }
            GateError::ReadsBusy => Self::overloaded(error.to_string()),
            GateError::Log(ProposeError::OutOfService | ProposeError::AwaitsBackup)
            | GateError::NotServing(_) => {
                Self::unavailable(ErrorCode::OutOfService, error.to_string(), Effect::None)
            }
            GateError::Log(ProposeError::TooLarge) => {
                let problem = Self::new(ErrorCode::BodyTooLarge, error.to_string());
                problem
                    .with(|body| &mut body.limit_bytes, LOG_COMMAND_BYTES_MAX)
                    .with(|body| &mut body.outcome, Effect::None)
            }
            GateError::Log(ProposeError::NoLeader) => {
                Self::unavailable(ErrorCode::NoQuorum, error.to_string(), Effect::None)
            }
            GateError::Log(ProposeError::Behind) => {
                Self::unavailable(ErrorCode::NotYetApplied, error.to_string(), Effect::None)
            }
            GateError::Log(ProposeError::DiskFull) => {
                let problem = Self::new(ErrorCode::DiskQuota, error.to_string());
                problem.retry_after(60).with(|body| &mut body.outcome, Effect::None)
            }
            GateError::Log(ProposeError::Unknown) => {
                Self::unavailable(ErrorCode::OutcomeUnknown, error.to_string(), Effect::Unknown)
            }
            GateError::Change(ChangeError::Refused(message)) => {
                Self::new(ErrorCode::ClusterChangeRefused, message)
            }
            // It was recorded, and may have been partly applied.
            GateError::Change(ChangeError::NoLeader) => {
                Self::unavailable(ErrorCode::NoQuorum, error.to_string(), Effect::Unknown)
            }
            GateError::Change(ChangeError::Unknown(_)) => {
                Self::unavailable(ErrorCode::OutcomeUnknown, error.to_string(), Effect::Unknown)
            }
            GateError::Quota(exhausted) => Self::quota_exceeded(&exhausted),
            GateError::NoFreeId => Self::internal().because(&error),
            GateError::PolicyMoving => {
                Self::unavailable(ErrorCode::PolicyMoving, error.to_string(), Effect::None)
            }
            GateError::SettingsMoving => {
                Self::unavailable(ErrorCode::SettingsMoving, error.to_string(), Effect::None)
            }
            GateError::Unsettled(freeze) => {
                Self::unavailable(ErrorCode::FreezeUnsettled, error.to_string(), Effect::Unknown)
                    .with(|body| &mut body.freeze_id, freeze.to_string())
            }
            GateError::FreezeEnded(freeze) => Self::new(ErrorCode::FreezeEnded, error.to_string())
                .with(|body| &mut body.freeze_id, freeze.to_string()),
            GateError::Fault(fault) => Self::internal().because(&fault),
            GateError::NoKey => Self::no_key(),
            GateError::UnknownKey => Self::unknown_key(),
            GateError::Inactive(status) => Self::inactive(status),
            GateError::Forbidden(message) => Self::forbidden(message),
            GateError::TooManyRecords => {
                Self::invalid(field!(SubmitRequest, payload), error.to_string())
            }
            GateError::InvalidPolicy(problems) => invalid(ErrorCode::InvalidPolicy, &problems),
            GateError::InvalidDestination(problems) => {
                invalid(ErrorCode::InvalidDestination, &problems)
            }
            GateError::InvalidChannel(problems) => invalid(ErrorCode::InvalidChannel, &problems),
            GateError::InvalidSink(problems) => invalid(ErrorCode::InvalidSink, &problems),
            GateError::LevelTooLow { needed, .. } => {
                Self::new(ErrorCode::FeatureLevelTooLow, error.to_string())
                    .with(|body| &mut body.needed, needed)
            }
            GateError::NotFound(message) => Self::not_found("not_found", message),
        }
    }
}

/// 400: no policy covers the request, with the message of existing clients.
pub(crate) fn uncovered(message: impl Into<String>) -> Problem {
    Problem::new(ErrorCode::InvalidRequest, message).says("destination and policy are required")
}

/// 400 with the first problem at the top level, and all of them in a list.
fn invalid(code: ErrorCode, problems: &[yaml_reader::Problem]) -> Problem {
    let message = match problems.first() {
        Some(first) => first.to_string(),
        None => "the documents are not valid".into(),
    };
    let problem = Problem::new(code, message);
    let problem = match problems.first() {
        Some(first) => problem
            .with(|body| &mut body.file, first.file.as_str())
            .with(|body| &mut body.line, first.line as usize)
            .with(|body| &mut body.column, first.column as usize)
            .with(|body| &mut body.nearest, first.nearest.clone()),
        None => problem,
    };
    problem.with(|body| &mut body.problems, places(problems))
}

/// Problems or warnings of documents as JSON.
pub(crate) fn places(problems: &[yaml_reader::Problem]) -> Vec<api::Diagnostic> {
    let place = |problem: &yaml_reader::Problem| api::Diagnostic {
        file: problem.file.clone(),
        line: problem.line,
        column: problem.column,
        message: problem.message.clone(),
        nearest: problem.nearest.clone(),
    };
    problems.iter().map(place).collect()
}

/// 404 for a path without an operation.
pub fn no_such_route(uri: &Uri) -> Problem {
    Problem::not_found("Not found", "no such route; /openapi.json lists all of them")
        .with(|body| &mut body.path, uri.path())
}
