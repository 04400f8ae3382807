//! Sends the requests of `object_store` with the node's own HTTP client, on kept connections.

use std::fmt;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use async_trait::async_trait;
use http::{Method, Request, StatusCode};
use http_body_util::BodyExt as _;
use object_store::client::{
    HttpClient, HttpConnector, HttpError, HttpErrorKind, HttpRequest, HttpResponse, HttpService,
};
use object_store::{ClientOptions, RetryConfig};
use outbound::{Client, KeptConnection, SendError};
use parking_lot::Mutex;
use tokio::time::Instant;

/// More than any object that the gate writes.
const OBJECT_BYTES_MAX: usize = 128 * 1024 * 1024;

/// The time-out of an empty upload. It is short, because later uploads wait for it.
const UPLOAD_WITHIN: Duration = Duration::from_secs(10);

/// A slower upload times out.
const UPLOAD_BYTES_PER_SECOND_MIN: u64 = 128 * 1024;

/// The time-out of other requests.
const ANSWER_WITHIN: Duration = Duration::from_secs(60);

const BRIEF_RETRIES_MAX: usize = 3;
const PATIENT_RETRY_MINUTES: u64 = 5;
const REPORT_EVERY: Duration = Duration::from_secs(5);

const IDLE_CONNECTIONS_MAX: usize = 16;

/// A firewall may drop an idle connection silently, and a request on it would have to time out.
const IDLE_MAX: Duration = Duration::from_secs(10);

/// A new connection follows a change of the endpoint's address.
const CONNECTION_AGE_MAX: Duration = Duration::from_secs(5 * 60);

/// How long a request is retried if the store cannot be reached, or reports a temporary failure.
#[derive(Debug, Clone, Copy)]
pub enum Retries {
    /// For less than a second, because the caller has a schedule of its own.
    Brief,
    /// For minutes, because the caller would lose its work. The function shows a line of progress.
    Patient(fn(&str)),
}

#[derive(Clone)]
pub(crate) struct Transport(Arc<Shared>);

struct Shared {
    client: Client,
    retries: Retries,
    /// Each has the time of its last use. The newest is last.
    idle: Mutex<Vec<(Instant, KeptConnection)>>,
    has_answered: AtomicBool,
    reported_at: Mutex<Option<Instant>>,
}

impl Retries {
    pub(crate) fn config(self) -> RetryConfig {
        match self {
            Self::Brief => RetryConfig { max_retries: BRIEF_RETRIES_MAX, ..RetryConfig::default() },
            Self::Patient(_) => RetryConfig {
                max_retries: usize::MAX,
                retry_timeout: Duration::from_secs(PATIENT_RETRY_MINUTES * 60),
                ..RetryConfig::default()
            },
        }
    }
}

impl Transport {
    pub(crate) fn new(client: Client, retries: Retries) -> Self {
        Self(Arc::new(Shared {
            client,
            retries,
            idle: Mutex::default(),
            has_answered: AtomicBool::new(false),
            reported_at: Mutex::default(),
        }))
    }
}

impl fmt::Debug for Transport {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str("Transport")
    }
}

impl HttpConnector for Transport {
    fn connect(&self, _: &ClientOptions) -> object_store::Result<HttpClient> {
        Ok(HttpClient::new(self.clone()))
    }
}

#[async_trait]
impl HttpService for Transport {
    async fn call(&self, request: HttpRequest) -> Result<HttpResponse, HttpError> {
        let (head, body) = request.into_parts();
        let body = body.collect().await?.to_bytes();
        let timeout = if head.method == Method::PUT {
            UPLOAD_WITHIN + Duration::from_secs(body.len() as u64 / UPLOAD_BYTES_PER_SECOND_MIN)
        } else {
            ANSWER_WITHIN
        };
        let (shared, request) = (&self.0, Request::from_parts(head, body));
        let mut kept = shared.take_connection();
        let result = shared.client.transfer(&mut kept, request, timeout, OBJECT_BYTES_MAX).await;
        shared.keep_connection(kept);
        let response = result.map_err(|error| shared.failure(error))?;
        shared.has_answered.store(true, Ordering::Relaxed);
        let status = response.status();
        if status.is_server_error() || status == StatusCode::TOO_MANY_REQUESTS {
            shared.report_retry(&status);
        }
        Ok(response.map(Into::into))
    }
}

impl Shared {
    fn take_connection(&self) -> Option<KeptConnection> {
        let mut idle = self.idle.lock();
        idle.retain(|(used_at, connection)| {
            used_at.elapsed() < IDLE_MAX && connection.opened().elapsed() < CONNECTION_AGE_MAX
        });
        idle.pop().map(|(_, connection)| connection)
    }

    fn keep_connection(&self, connection: Option<KeptConnection>) {
        let mut idle = self.idle.lock();
        if idle.len() < IDLE_CONNECTIONS_MAX {
            idle.extend(connection.map(|connection| (Instant::now(), connection)));
        }
    }

    fn failure(&self, error: SendError) -> HttpError {
        // A wrong endpoint must not take minutes to report, and no work is lost yet.
        let is_early = matches!(self.retries, Retries::Patient(_))
            && !self.has_answered.load(Ordering::Relaxed);
        if is_early || matches!(error, SendError::NotSent(_)) {
            return HttpError::new(HttpErrorKind::InvalidRequest, error);
        }
        self.report_retry(&error);
        // This kind is retried, which is safe for every request that a bucket makes.
        HttpError::new(HttpErrorKind::Request, error)
    }

    fn report_retry(&self, why: &dyn fmt::Display) {
        let Retries::Patient(report) = self.retries else { return };
        let mut reported_at = self.reported_at.lock();
        if reported_at.is_none_or(|at| at.elapsed() >= REPORT_EVERY) {
            *reported_at = Some(Instant::now());
            report(&format!(
                "the bucket is unavailable, retrying for up to {PATIENT_RETRY_MINUTES} minutes: \
                 {why}"
            ));
        }
    }
}
