//! Sessions: open connections to a server, with the login done.
//!
//! Invariant: a dropped session closes its connection, so that a server that never received COMMIT
//! never commits.

use std::time::Duration;

use bytes::BytesMut;
use outbound::{Client, Redactor, Secrets, SendError};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::task::JoinHandle;
use tokio::time::timeout;
use tokio_postgres::config::SslMode;
use tokio_postgres::error::{DbError, SqlState};
use tokio_postgres::types::{Format, IsNull, ToSql, Type, to_sql_checked};
use tokio_postgres::{Config, Error, NoTls, Row, RowStream};
use types::{PostgresTarget, limits};

use crate::connectors::records::{Fault, invalid, refused};
use crate::context::Context;

/// The `SSLRequest` message: its length, and a version number that does not exist.
const TLS_REQUEST: [u8; 8] = [0, 0, 0, 8, 4, 210, 22, 47];
/// The server continues with TLS.
const TLS_GRANTED: u8 = b'S';
/// How long the end of a session may take.
const GOODBYE: Duration = Duration::from_secs(1);

/// A server and what is needed to speak to it.
#[derive(Clone, Copy)]
pub struct SessionContext<'a> {
    /// Checks the address.
    pub client: &'a Client,
    /// Has the password.
    pub secrets: &'a Secrets,
    /// Which server, which table.
    pub target: &'a PostgresTarget,
    /// Whose secrets may be used.
    pub namespace: &'a str,
}

impl<'a> SessionContext<'a> {
    pub(super) fn of(target: &'a PostgresTarget, context: &'a Context, namespace: &'a str) -> Self {
        Self { client: &context.client, secrets: &context.secrets, target, namespace }
    }
}

/// A statement's value and its type.
pub(crate) type Value<'v> = (&'v (dyn ToSql + Sync), Type);

/// A parameter in text format, which the server parses as whatever type the query needs.
#[derive(Debug)]
pub(crate) struct TextParameter<'a>(pub(crate) &'a str);

impl ToSql for TextParameter<'_> {
    fn to_sql(
        &self,
        _: &Type,
        out: &mut BytesMut,
    ) -> Result<IsNull, Box<dyn std::error::Error + Sync + Send>> {
        out.extend_from_slice(self.0.as_bytes());
        Ok(IsNull::No)
    }

    fn accepts(_: &Type) -> bool {
        true
    }

    fn encode_format(&self, _: &Type) -> Format {
        Format::Text
    }

    to_sql_checked!();
}

/// A session; its connection is closed when it is dropped.
pub(crate) struct Session {
    client: Option<tokio_postgres::Client>,
    connection: JoinHandle<()>,
    /// Knows the password.
    pub(crate) redactor: Redactor,
}

impl Session {
    /// Connects and logs in.
    pub(crate) async fn begin(place: &SessionContext<'_>) -> Result<Self, Fault> {
        let target = place.target;
        let mut redactor = Redactor::new();
        let mut config = Config::new();
        config.user(&target.user).dbname(&target.database).application_name("quorum-gate");
        // TLS, if any, is established before this begins.
        config.ssl_mode(SslMode::Disable);
        if let Some(password) = &target.password {
            let (namespace, host) = (place.namespace, &target.host);
            let password = place.secrets.resolve(password, namespace, host).await;
            let password = password.map_err(|error| {
                tracing::warn!(%error, "secret unavailable");
                Fault::NotReady { why: error.code().into() }
            })?;
            redactor.learn(&password);
            config.password(password.expose());
        }
        let within = Duration::from_millis(limits::CONNECT_MS_MAX);
        let begun = timeout(within, async {
            let mut stream = place.client.open(&target.host, target.port, within).await?;
            if target.tls {
                stream.write_all(&TLS_REQUEST).await.map_err(|error| hung_up(&error))?;
                // One byte and no more: anything sent with it was not under TLS.
                let answer = stream.read_u8().await.map_err(|error| hung_up(&error))?;
                if answer != TLS_GRANTED {
                    return Err(refused("the server has no TLS, which `tls` requires"));
                }
                stream = place.client.secure(stream).await?;
            }
            config.connect_raw(stream, NoTls).await.map_err(|error| no_login(&error, &redactor))
        });
        let late = || Fault::Down { why: "no connection: timed out".into() };
        let (client, connection) = begun.await.map_err(|_| late())??;
        let connection = tokio::spawn(async move {
            // Its errors fail every later statement of the session.
            if let Err(error) = connection.await {
                tracing::debug!(%error, "a PostgreSQL session failed");
            }
        });
        Ok(Self { client: Some(client), connection, redactor })
    }

    fn client(&self) -> &tokio_postgres::Client {
        self.client.as_ref().expect("only the end of a session takes its client")
    }

    /// Runs statements that take no values.
    pub(crate) async fn run(&self, statements: &str) -> Result<(), Error> {
        self.client().batch_execute(statements).await
    }

    /// Runs a statement and counts the rows that it changed.
    pub(super) async fn change(&self, statement: &str, values: &[Value<'_>]) -> Result<u64, Error> {
        self.client().execute_typed(statement, values).await
    }

    /// Has the server parse one statement without running it; returns the types of its parameters.
    pub(super) async fn parameter_types(&self, statement: &str) -> Result<Vec<Type>, Error> {
        Ok(self.client().prepare(statement).await?.params().to_vec())
    }

    /// The rows of a statement.
    pub(crate) async fn rows(
        &self,
        statement: &str,
        values: &[Value<'_>],
    ) -> Result<Vec<Row>, Error> {
        self.client().query_typed(statement, values).await
    }

    /// The same, one after the other: the whole answer is never held in memory.
    pub(crate) async fn stream(
        &self,
        statement: &str,
        values: &[Value<'_>],
    ) -> Result<RowStream, Error> {
        let values = values.iter().map(|(value, kind)| (*value, kind.clone()));
        self.client().query_typed_raw(statement, values).await
    }

    /// The first column of a query's rows.
    pub(super) async fn texts(
        &self,
        query: &str,
        values: &[Value<'_>],
    ) -> Result<Vec<String>, Fault> {
        let rows = self.rows(query, values).await;
        let texts = rows.and_then(|rows| rows.iter().map(|row| row.try_get(0)).collect());
        texts.map_err(|error| self.fault(&error))
    }

    /// An error of an intent's own SQL as a fault.
    pub(super) fn fault_of_statement(&self, error: &Error) -> Fault {
        // An unsupported feature, a wrong value, a write in a query, a missing schema, wrong syntax
        // or privileges, and a view that cannot be written.
        let codes = ["0A", "21", "22", "25006", "3F", "42", "55000"];
        let is_own =
            |error: &&DbError| codes.iter().any(|code| error.code().code().starts_with(code));
        match error.as_db_error().filter(is_own) {
            Some(reported) => invalid(self.reported(reported)),
            None => self.fault(error),
        }
    }

    /// An error outside of COMMIT as a fault: nothing was written.
    pub(super) fn fault(&self, error: &Error) -> Fault {
        let Some(reported) = error.as_db_error() else {
            tracing::info!(%error, "a PostgreSQL session ended");
            return Fault::Down { why: "connection closed before anything was written".into() };
        };
        let why = self.reported(reported);
        of_code(reported.code(), why)
    }

    /// The same of a transaction that does not begin: a standby refuses a writing one as an
    /// unsupported feature.
    pub(super) fn fault_of_opening(&self, error: &Error) -> Fault {
        match error.as_db_error() {
            Some(reported) if *reported.code() == SqlState::FEATURE_NOT_SUPPORTED => {
                of_code(&SqlState::READ_ONLY_SQL_TRANSACTION, self.reported(reported))
            }
            _ => self.fault(error),
        }
    }

    /// The server's message. Its details are left out: they may show rows that were not requested.
    pub(crate) fn reported(&self, error: &DbError) -> String {
        self.redactor.text(error.message())
    }

    /// Whether the images of a row contain the password.
    pub(super) fn holds_secret(&self, row: &ledger::TargetRow) -> bool {
        [&row.before, &row.after]
            .into_iter()
            .flatten()
            .any(|text| self.redactor.text(text) != *text)
    }

    /// Closes a session in order.
    pub(super) async fn end(mut self) {
        drop(self.client.take());
        let _ = timeout(GOODBYE, &mut self.connection).await;
    }
}

impl Drop for Session {
    fn drop(&mut self) {
        self.connection.abort();
    }
}

/// Errors that a retry may not meet: locks and deadlocks, and a server that starts or is full.
fn of_code(code: &SqlState, why: String) -> Fault {
    let class = |class: &str| code.code().starts_with(class);
    // Connections; resources; the server is stopping or starting.
    if class("08") || class("53") || class("57P") {
        return Fault::Down { why };
    }
    // A standby, or a server that was one a moment ago, during a failover.
    if *code == SqlState::READ_ONLY_SQL_TRANSACTION {
        return Fault::Down { why: format!("the server accepts no writes now: {why}") };
    }
    // Serialization and deadlocks.
    if class("40") || *code == SqlState::LOCK_NOT_AVAILABLE {
        return Fault::Later { why };
    }
    refused(why)
}

/// Hosts, addresses and users are for the log alone: what is kept is shown to agents.
fn no_login(error: &Error, redactor: &Redactor) -> Fault {
    let shown = redactor.text(&error.to_string());
    let Some(reported) = error.as_db_error() else {
        tracing::info!(error = shown, "no session with PostgreSQL");
        return Fault::Down { why: "no connection: connection closed".into() };
    };
    let (code, message) = (reported.code().code(), redactor.text(reported.message()));
    tracing::info!(code, message, "no session with PostgreSQL");
    let why = format!("PostgreSQL rejected the login (code {code})");
    of_code(reported.code(), why)
}

fn hung_up(error: &std::io::Error) -> Fault {
    tracing::info!(%error, "no session with PostgreSQL");
    Fault::Down { why: "no connection: connection closed".into() }
}

impl From<SendError> for Fault {
    fn from(error: SendError) -> Self {
        tracing::info!(%error, "no connection to PostgreSQL");
        match error {
            SendError::NotSent(_) => refused(error.public()),
            SendError::NotConnected { .. } | SendError::Lost(_) => {
                Self::Down { why: error.public() }
            }
        }
    }
}
