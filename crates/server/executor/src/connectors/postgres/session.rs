//! Sessions: the use of a connection for one write or read.
//!
//! The statement that ends a transaction also resets the server's session. Nothing is pipelined
//! behind it, because a pooler may hand the server to another client at that moment.
//! Invariant: a connection is kept only if that reset was the last thing that it did. Any other is
//! closed, so that a server that never received COMMIT never commits.

use std::collections::BTreeMap;
use std::pin::pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use bytes::BytesMut;
use futures::{TryStreamExt as _, future};
use outbound::Redactor;
use tokio::time::timeout;
use tokio_postgres::error::DbError;
use tokio_postgres::types::{Format, IsNull, ToSql, Type, to_sql_checked};
use tokio_postgres::{Error, Row, RowStream};
use types::{Digest, PostgresTarget, limits};

use super::login::{log_in, of_code, timed_out};
use super::pipeline::both;
use crate::connectors::records::{Fault, Refused, invalid};
use crate::context::Context;
use crate::pool::{PoolKey, Pools, PostgresConnection};

/// A server and what is needed to speak to it.
#[derive(Clone, Copy)]
pub struct SessionContext<'a> {
    /// Has the client, the password and the open connections.
    pub context: &'a Context,
    /// Which server, which table.
    pub target: &'a PostgresTarget,
    /// Whose secrets may be used.
    pub namespace: &'a str,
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

/// A connection while it is in use.
pub(crate) struct Session {
    connection: Option<PostgresConnection>,
    pools: Arc<Pools>,
    key: PoolKey,
    /// The number of messages with statements that were sent.
    sent: AtomicU64,
    /// The number of the last one that has reset the session.
    reset_at: AtomicU64,
    /// Knows the password.
    pub(crate) redactor: Redactor,
}

impl Session {
    /// Begins a transaction with the statements in `opening`, and runs `first` in the same round
    /// trip. If a kept connection turns out to be broken, both are repeated on a new one.
    ///
    /// If BEGIN fails, the statements of `first` run outside of a transaction, so they must be
    /// harmless there.
    pub(crate) async fn begin<T, F: Future<Output = Result<T, Fault>>>(
        place: &SessionContext<'_>,
        opening: &str,
        first: impl Fn(Arc<Self>) -> F,
    ) -> Result<(Arc<Self>, T), Fault> {
        let SessionContext { context: Context { client, secrets, pools, .. }, target, namespace } =
            *place;
        let (mut password, mut used) = (None, BTreeMap::new());
        if let Some(reference) = &target.password {
            let found = secrets.resolve(reference, namespace, &target.host).await;
            let found = found.map_err(|error| {
                tracing::warn!(%error, "secret unavailable");
                Fault::NotReady { why: error.code().into() }
            })?;
            used.insert(reference.clone(), Digest::of(found.expose().as_bytes()));
            password = Some(found);
        }
        let address = format!("{}:{} {}", target.host, target.port, target.tls);
        // No reset removes the name of a setting, so triggers would find an empty trace context.
        let is_traced = traces::current().is_some().to_string();
        let server = [&address, &target.database, &target.user, &is_traced];
        let key = PoolKey::new(namespace, &server.map(String::as_str), &used);
        let redactor = || {
            let mut redactor = Redactor::new();
            password.iter().for_each(|password| redactor.learn(password));
            redactor
        };
        let session = |connection| {
            let (pools, key, redactor) = (pools.clone(), key.clone(), redactor());
            let (connection, sent, reset_at) = (Some(connection), 1.into(), 0.into());
            Arc::new(Self { connection, pools, key, sent, reset_at, redactor })
        };
        if let Some(kept) = pools.postgres.take(&key).map(session) {
            // A server that has vanished in a failover never answers.
            let within = Duration::from_millis(limits::CONNECT_MS_MAX);
            let opened = timeout(within, kept.perform(opening));
            let opened = async { opened.await.map_err(|_| timed_out())? };
            match both(opened, first(kept.clone())).await {
                Err(Fault::Down { .. }) => pools.postgres.discard(&key),
                begun => return begun.map(|((), found)| (kept.clone(), found)),
            }
        }
        let password = password.as_ref().map(|password| password.expose());
        let new = session(log_in(client, target, password, &redactor()).await?);
        let ((), found) = both(new.perform(opening), first(new.clone())).await?;
        Ok((new, found))
    }

    /// Sends COMMIT. An error is never that of the reset.
    pub(super) async fn commit(&self) -> Result<(), Error> {
        self.end("COMMIT").await
    }

    /// Ends the transaction. If that fails, closing the connection does.
    pub(crate) async fn roll_back(&self) {
        let within = Duration::from_millis(limits::CONNECT_MS_MAX);
        _ = timeout(within, self.end("ROLLBACK")).await;
    }

    /// Runs the last step of a transaction, and rolls it back in the same round trip.
    pub(super) async fn roll_back_after<T>(
        &self,
        last: impl Future<Output = Result<T, Fault>>,
    ) -> Result<T, Fault> {
        let ended = async { Ok(self.end("ROLLBACK").await.is_ok()) };
        Ok(both(last, ended).await?.0)
    }

    async fn end(&self, how: &str) -> Result<(), Error> {
        let statements = format!("{how}; {}", self.connection().reset);
        let sending = self.client().simple_query_raw(&statements);
        let number = self.sent.load(Ordering::Relaxed);
        let mut answers = pin!(sending.await?);
        answers.try_next().await?;
        if answers.try_for_each(|_| future::ok(())).await.is_ok() {
            self.reset_at.store(number, Ordering::Relaxed);
        }
        Ok(())
    }

    fn connection(&self) -> &PostgresConnection {
        self.connection.as_ref().expect("only the end of a session takes its connection")
    }

    /// The client, for one more message.
    fn client(&self) -> &tokio_postgres::Client {
        self.sent.fetch_add(1, Ordering::Relaxed);
        &self.connection().client
    }

    /// Runs statements that take no values.
    pub(crate) async fn run(&self, statements: &str) -> Result<(), Error> {
        self.client().batch_execute(statements).await
    }

    /// The same, with an error as a fault.
    pub(super) async fn perform(&self, statements: &str) -> Result<(), Fault> {
        self.run(statements).await.map_err(|error| self.fault(&error))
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
    pub(crate) fn fault(&self, error: &Error) -> Fault {
        let Some(reported) = error.as_db_error() else {
            tracing::info!(%error, "a PostgreSQL session ended");
            return Fault::Down { why: "connection closed before anything was written".into() };
        };
        let why = self.reported(reported);
        of_code(reported.code(), why)
    }

    /// An error in parsing an intent's SQL. No row was read, so the agent gets all of it.
    pub(super) fn fault_of_parsing(&self, error: &Error) -> Fault {
        match (self.fault_of_statement(error), error.as_db_error()) {
            (Fault::Refused(refusal), Some(reported)) => {
                Fault::Refused(Refused { why: self.message(reported), ..refusal })
            }
            (fault, _) => fault,
        }
    }

    /// The server's error. A message that may quote a row follows its code and its constraint,
    /// which are all that [`gate::Withheld`] leaves for agents.
    pub(super) fn reported(&self, error: &DbError) -> String {
        // These are about connections, transactions, resources, locks, timeouts and privileges.
        const ABOUT_THE_SERVER: [&str; 7] = ["08", "25", "40", "53", "55", "57", "42501"];
        let (code, message) = (error.code().code(), self.message(error));
        if ABOUT_THE_SERVER.iter().any(|class| code.starts_with(class)) {
            return message;
        }
        let constraint = error.constraint().map(|name| format!(" in the constraint `{name}`"));
        format!("PostgreSQL error {code}{}: {message}", constraint.unwrap_or_default())
    }

    /// The server's message. Its details are left out: they may show rows that were not requested.
    pub(crate) fn message(&self, error: &DbError) -> String {
        self.redactor.text(error.message())
    }

    /// Whether the images of a row contain the password.
    pub(super) fn holds_secret(&self, row: &ledger::forms::previews::TargetRow) -> bool {
        [&row.before, &row.after]
            .into_iter()
            .flatten()
            .any(|text| self.redactor.text(text) != *text)
    }
}

impl Drop for Session {
    fn drop(&mut self) {
        let Some(connection) = self.connection.take() else { return };
        if self.sent.get_mut() == self.reset_at.get_mut() {
            self.pools.postgres.put(self.key.clone(), connection);
        } else {
            connection.driver.abort();
        }
    }
}
