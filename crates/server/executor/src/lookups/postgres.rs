//! Look-ups in PostgreSQL: one query with bound parameters.
//!
//! Invariant: every query runs in a read-only transaction that is rolled back, and a session is
//! kept only after that rollback.

use std::pin::pin;
use std::sync::Arc;

use futures::TryStreamExt as _;
use tokio_postgres::Error;
use tokio_postgres::error::SqlState;
use tokio_postgres::types::Type;
use types::limits::{LOOKUP_ANSWER_BYTES_MAX, LOOKUPS_MS_MAX};
use types::{Incomplete, LookupRequest, LookupSource, PostgresTarget};

use super::{ReadResult, incomplete, redacted, row_security, statement, too_large};
use crate::connectors::postgres::session::{Session, SessionContext, TextParameter, Value};
use crate::connectors::postgres::sql;
use crate::connectors::postgres::style::Style;
use crate::connectors::records::{Fault, refused};

/// Makes one read.
pub(super) async fn read(place: &SessionContext<'_>, request: &LookupRequest) -> ReadResult {
    let query = Query::new(place.target, request)?;
    // The query is the user's, so it is not sent before the transaction is known to be read-only.
    let opening = query.opening(!request.options.accepts(Incomplete::HiddenRows));
    let style = |session: Arc<Session>| async move { Style::read(&session).await };
    let (session, style) = Session::begin(place, &opening, style).await?;
    let result = match query.run(&session, &style).await {
        Ok(json) => {
            let json = json.map(|json| redacted(&json, &session.redactor)).transpose();
            json.map_err(|error| refused(format!("the rows cannot be read as JSON: {error}")))
        }
        // More rows may be on their way, and closing the session stops them.
        Err(Failure::TooLarge) => return Err(refused(too_large())),
        Err(Failure::Session(error)) => Err(explained(&session, &error)),
        Err(Failure::Refused(why)) => Err(refused(session.redactor.text(&why))),
    };
    session.roll_back().await;
    result
}

/// One read, checked as far as possible without a server.
struct Query<'a> {
    target: &'a PostgresTarget,
    request: &'a LookupRequest,
    /// `None` reads a row of the target's table.
    statement: Option<&'a str>,
    is_single: bool,
    keys: Vec<TextParameter<'a>>,
}

/// Why a query gave no result.
enum Failure {
    Session(Error),
    TooLarge,
    Refused(String),
}

impl From<Error> for Failure {
    fn from(error: Error) -> Self {
        Self::Session(error)
    }
}

impl<'a> Query<'a> {
    fn new(target: &'a PostgresTarget, request: &'a LookupRequest) -> Result<Self, String> {
        let is_single = !matches!(request.source, LookupSource::Rows(_));
        let statement = match &request.source {
            LookupSource::Record if target.has_table() => None,
            LookupSource::Record => {
                return Err("`id` needs a destination with `table` and `key`; use `query`".into());
            }
            LookupSource::Path(_) => {
                return Err("`path` needs an HTTP destination; use `id` or `query`".into());
            }
            LookupSource::Before(_) => unreachable!("`before` is read like a preview"),
            LookupSource::Row(query) | LookupSource::Rows(query) => {
                Some(statement::without_terminator(query)?)
            }
        };
        let keys = request.keys.iter().map(|key| TextParameter(key)).collect();
        Ok(Self { target, request, statement, is_single, keys })
    }

    /// The statements that begin its transaction.
    fn opening(&self, refuses_filtering: bool) -> String {
        // The server does not notice that a read was dropped, so it needs the same deadline.
        let most_ms = u32::try_from(LOOKUPS_MS_MAX).unwrap_or(u32::MAX);
        let statement_timeout_ms = self.target.statement_timeout_ms.min(most_ms);
        let limited = PostgresTarget { statement_timeout_ms, ..self.target.clone() };
        let begin = if self.statement.is_some() { sql::querying } else { sql::reading };
        let filtering = if refuses_filtering { row_security::REFUSE_FILTERING } else { "" };
        format!("{}; {filtering}", begin(&limited))
    }

    /// Reads in a transaction that has begun. The caller ends it.
    async fn run(&self, session: &Session, style: &Style) -> Result<Option<String>, Failure> {
        let accepts_hidden = self.request.options.accepts(Incomplete::HiddenRows);
        let error = match self.select(session, style).await {
            Err(Failure::Session(error)) if !accepts_hidden => error,
            result => return result,
        };
        let Some(refusal) = row_security::refusal(&error) else { return Err(error.into()) };
        // An error with a context comes from within a function, whose plan cannot be seen.
        if self.is_single && refusal.where_().is_none() {
            session.run(&format!("ROLLBACK; {}", self.opening(false))).await?;
            let row = self.select(session, style).await?;
            let is_reliable = row.is_some()
                && match &self.request.source {
                    LookupSource::Row(query) => {
                        row_security::only_selects(session, query, &self.values()).await?
                    }
                    _ => true,
                };
            if is_reliable {
                return Ok(row);
            }
        }
        let why = format!("rows may be hidden from the database user ({})", refusal.message());
        Err(Failure::Refused(incomplete(Incomplete::HiddenRows, &why)))
    }

    /// The server infers the type of an unknown parameter from its place in the query.
    fn values(&self) -> Vec<Value<'_>> {
        self.keys.iter().map(|key| (key as _, Type::UNKNOWN)).collect()
    }

    /// Runs the query once.
    async fn select(&self, session: &Session, style: &Style) -> Result<Option<String>, Failure> {
        let statement = match self.statement {
            Some(statement) => statement,
            None => &self.record_statement(session).await?,
        };
        let statement = &statement::as_json(statement, self.is_single, style);
        let keys = self.values();
        let mut stream = pin!(session.stream(statement, &keys).await?);
        let (mut rows, mut bytes) = (Vec::new(), 0);
        while let Some(row) = stream.try_next().await? {
            if let Some(name) = row.try_get::<_, Option<&str>>(1)? {
                let why = format!("the query has two columns named `{name}`; rename one with AS");
                return Err(Failure::Refused(why));
            }
            let json = row.try_get::<_, Option<String>>(0)?.ok_or(Failure::TooLarge)?;
            bytes += json.len();
            if bytes > LOOKUP_ANSWER_BYTES_MAX {
                return Err(Failure::TooLarge);
            }
            rows.push(json);
        }
        if !self.is_single {
            return Ok(Some(format!("[{}]", rows.join(","))));
        }
        if rows.len() > 1 {
            return Err(Failure::Refused(match self.statement {
                Some(_) => {
                    "the query returned more than one row; add `rows: all` for a list".into()
                }
                None => "the table has several rows with this id; `key` must be unique".into(),
            }));
        }
        Ok(rows.pop())
    }

    /// The statement for a row of the table. It names its columns, because `*` is refused where the
    /// user may read only some of them.
    async fn record_statement(&self, session: &Session) -> Result<String, Failure> {
        let (table, key) = (sql::quoted(&self.target.table), sql::name(&self.target.key));
        let rows = session.rows(sql::READABLE_COLUMNS, &[(&table, Type::TEXT)]).await?;
        let columns = rows.iter().map(|row| row.try_get(0).map(sql::name));
        let columns = columns.collect::<Result<Vec<_>, _>>()?.join(", ");
        Ok(format!("SELECT {columns} FROM {table} WHERE {key} = $1"))
    }
}

fn explained(session: &Session, error: &Error) -> Fault {
    let Some(reported) = error.as_db_error() else {
        tracing::info!(%error, "look-up failed");
        let why = "the connection to PostgreSQL closed before the answer was complete".into();
        return Fault::Down { why };
    };
    let (code, message) = (reported.code(), session.message(reported));
    let is_of_a_write = [
        SqlState::SYNTAX_ERROR,
        SqlState::FEATURE_NOT_SUPPORTED,
        SqlState::READ_ONLY_SQL_TRANSACTION,
    ];
    let why = format!("the query failed in PostgreSQL (code {}): {message}", code.code());
    if is_of_a_write.contains(code) {
        return refused(format!("{why}; a look-up runs one SELECT that changes nothing"));
    }
    // The server may reach the time limit of look-ups a moment before this node does.
    if *code == SqlState::QUERY_CANCELED || session.fault(error).is_passing() {
        return Fault::Later { why };
    }
    refused(why)
}
