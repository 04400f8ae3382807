//! Opens a connection to a server, logs in, and finds out how to reset its session.

use std::time::Duration;

use outbound::{Client, Opened, Redactor, SendError};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::time::{Instant, timeout};
use tokio_postgres::config::SslMode;
use tokio_postgres::error::SqlState;
use tokio_postgres::{Config, Error, NoTls, SimpleQueryMessage};
use types::{PostgresTarget, limits};

use crate::connectors::records::{Fault, refused};
use crate::pool::PostgresConnection;

const CONNECT_WITHIN: Duration = Duration::from_millis(limits::CONNECT_MS_MAX);

/// The `SSLRequest` message: its length, and a version number that does not exist.
const TLS_REQUEST: [u8; 8] = [0, 0, 0, 8, 4, 210, 22, 47];
/// The server continues with TLS.
const TLS_GRANTED: u8 = b'S';

/// Removes what triggers and functions may have left in the session. `DISCARD ALL` does the same,
/// but cannot share a message with COMMIT, so a pooler might send it to another server.
const RESET: &str = "CLOSE ALL; SET SESSION AUTHORIZATION DEFAULT; RESET ALL; DEALLOCATE ALL; \
     UNLISTEN *; SELECT pg_catalog.pg_advisory_unlock_all(); DISCARD TEMP; DISCARD SEQUENCES";

/// The statements that restore what was set before the gate got the session. A pooler sets the
/// encoding in this way, and whatever its own configuration asks for.
const FIRST_SETTINGS: &str = "SELECT pg_catalog.format(\
     '; SELECT pg_catalog.set_config(%L, %L, false)', name, pg_catalog.current_setting(name)) \
     FROM (SELECT name FROM pg_catalog.pg_settings WHERE source = 'session' \
     UNION ALL SELECT 'role') AS s";

/// Why there is no connection to log in on.
#[derive(Debug)]
pub enum OpenError {
    /// The address rule, TCP or the TLS handshake has failed.
    NotConnected(SendError),
    /// The server offers no TLS.
    NoTls,
    /// The server closed the connection when it was asked for TLS.
    Closed(std::io::Error),
}

/// Connects and logs in. The `redactor` knows the password.
pub(super) async fn log_in(
    client: &Client,
    target: &PostgresTarget,
    password: Option<&str>,
    redactor: &Redactor,
) -> Result<PostgresConnection, Fault> {
    let begun = timeout(CONNECT_WITHIN, async {
        let stream = open(client, target).await?;
        authenticate(stream, target, password).await.map_err(|error| no_login(&error, redactor))
    });
    let mut connection = begun.await.map_err(|_| timed_out())??;
    let settings = connection.client.simple_query(FIRST_SETTINGS).await;
    for message in settings.map_err(|error| no_login(&error, redactor))? {
        if let SimpleQueryMessage::Row(row) = message {
            connection.reset.extend(row.get(0));
        }
    }
    Ok(connection)
}

/// Connects, with TLS if the target asks for it. The caller sets a deadline.
///
/// # Errors
/// The step that has failed. No credentials were sent.
pub async fn open(client: &Client, target: &PostgresTarget) -> Result<Opened, OpenError> {
    let opened = client.open(&target.host, target.port, CONNECT_WITHIN).await;
    let mut stream = opened.map_err(OpenError::NotConnected)?;
    if !target.tls {
        return Ok(stream);
    }
    stream.write_all(&TLS_REQUEST).await.map_err(OpenError::Closed)?;
    // One byte and no more: anything sent with it was not under TLS.
    if stream.read_u8().await.map_err(OpenError::Closed)? != TLS_GRANTED {
        return Err(OpenError::NoTls);
    }
    client.secure(stream).await.map_err(OpenError::NotConnected)
}

pub(super) async fn authenticate(
    stream: Opened,
    target: &PostgresTarget,
    password: Option<&str>,
) -> Result<PostgresConnection, Error> {
    let (mut config, opened) = (Config::new(), Instant::now());
    config.user(&target.user).dbname(&target.database).application_name("quorum-gate");
    // TLS, if any, is established before this begins.
    config.ssl_mode(SslMode::Disable);
    if let Some(password) = password {
        config.password(password);
    }
    let (client, driver) = config.connect_raw(stream, NoTls).await?;
    let driver = tokio::spawn(async move {
        // Its errors fail every later statement of the session.
        if let Err(error) = driver.await {
            tracing::debug!(%error, "a PostgreSQL session failed");
        }
    });
    Ok(PostgresConnection { client, reset: RESET.into(), driver, opened })
}

pub(super) fn timed_out() -> Fault {
    Fault::Down { why: "no connection: timed out".into() }
}

/// Errors that a retry may not meet: locks and deadlocks, and a server that starts or is full.
pub(super) fn of_code(code: &SqlState, why: String) -> Fault {
    let class = |class: &str| code.code().starts_with(class);
    // Connections; resources; the server is stopping or starting.
    if class("08") || class("53") || class("57P") {
        return Fault::Down { why };
    }
    // The driver looks up types with a prepared statement, which an earlier reset has removed.
    if *code == SqlState::INVALID_SQL_STATEMENT_NAME {
        return Fault::Down { why };
    }
    // A standby, or a server that a switch-over has made read-only.
    if *code == SqlState::READ_ONLY_SQL_TRANSACTION {
        return Fault::Down { why: format!("the server accepts no writes now: {why}") };
    }
    // Serialization and deadlocks.
    if class("40") || *code == SqlState::LOCK_NOT_AVAILABLE {
        return Fault::Later { why };
    }
    refused(why)
}

/// Every rejection makes writes wait: a password changes at the server and in the gate at different
/// moments, and no rejection is the fault of an intent.
///
/// Hosts, addresses and users are for the log alone: what is kept is shown to agents.
fn no_login(error: &Error, redactor: &Redactor) -> Fault {
    let shown = redactor.text(&error.to_string());
    let Some(reported) = error.as_db_error() else {
        tracing::info!(error = shown, "no session with PostgreSQL");
        return Fault::Down { why: "no connection: connection closed".into() };
    };
    let (code, message) = (reported.code().code(), redactor.text(reported.message()));
    tracing::info!(code, message, "no session with PostgreSQL");
    let cause = match code {
        "28P01" => ": the password is wrong or has expired",
        "28000" => ": the role may not log in, or `pg_hba.conf` does not admit it",
        "3D000" => ": the database does not exist",
        "42501" => ": the role lacks a privilege, such as `CONNECT`",
        "55000" => ": the database does not accept connections",
        _ => "",
    };
    Fault::Down { why: format!("PostgreSQL rejected the login (code {code}){cause}") }
}

impl From<OpenError> for Fault {
    fn from(error: OpenError) -> Self {
        match error {
            OpenError::NotConnected(error) => error.into(),
            OpenError::NoTls => refused("the server has no TLS, which `tls` requires"),
            OpenError::Closed(error) => {
                tracing::info!(%error, "no session with PostgreSQL");
                Self::Down { why: "no connection: connection closed".into() }
            }
        }
    }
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
