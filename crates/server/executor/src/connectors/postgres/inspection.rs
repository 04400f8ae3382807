//! A session that asks a server what the gate's user may do, for `qgate doctor`.
//!
//! Invariant: every statement runs in a read-only transaction that is rolled back. The connection
//! is a new one, so that the login is really tried, and is never used for anything else.

use outbound::Opened;
use tokio_postgres::types::Type;
use tokio_postgres::{Error, Row};
use types::PostgresTarget;

use super::lexer::{after_token, is_letter};
use super::login::authenticate;
use super::session::{TextParameter, Value};
use super::sql::querying;
use crate::pool::PostgresConnection;

pub use super::effects::definition as effects_definition;
pub use super::login::{OpenError, open};
pub use super::sql::name as quoted_name;
pub use crate::lookups::statement::without_terminator;

/// The time limit of each statement, and of each wait for a lock.
const STATEMENT_MS_MAX: u32 = 5_000;

/// A session that only reads.
pub struct Inspection {
    connection: PostgresConnection,
    opening: String,
}

impl Inspection {
    /// Logs in on a connection from [`open`]. The caller sets a deadline.
    ///
    /// # Errors
    /// The server's rejection, whose text may contain the password.
    pub async fn log_in(
        stream: Opened,
        target: &PostgresTarget,
        password: Option<&str>,
    ) -> Result<Self, Error> {
        let (statement_timeout_ms, lock_timeout_ms) = (STATEMENT_MS_MAX, STATEMENT_MS_MAX);
        let limited = PostgresTarget { statement_timeout_ms, lock_timeout_ms, ..target.clone() };
        let connection = authenticate(stream, target, password).await?;
        Ok(Self { connection, opening: querying(&limited) })
    }

    /// The first column of a query's rows. `$1` is the array `words`.
    ///
    /// # Errors
    /// That of the server or the connection.
    pub async fn texts(&self, query: &str, words: &[String]) -> Result<Vec<String>, Error> {
        let rows = self.read(query, &[(&words, Type::TEXT_ARRAY)]).await?;
        rows.iter().map(|row| row.try_get(0)).collect()
    }

    /// Has the server plan the query of a look-up, which checks its names and the privileges on
    /// its tables. The query does not run.
    ///
    /// # Errors
    /// Why the query would fail.
    pub async fn plan(&self, query: &str, key_count: usize) -> Result<(), Error> {
        let null = None::<TextParameter<'_>>;
        let key: Value<'_> = (&null, Type::UNKNOWN);
        let keys = vec![key; key_count];
        let explain = format!("EXPLAIN SELECT * FROM (\n{query}\n) AS looked_up");
        self.read(&explain, &keys).await.map(drop)
    }

    async fn read(&self, statement: &str, values: &[Value<'_>]) -> Result<Vec<Row>, Error> {
        let client = &self.connection.client;
        client.batch_execute(&self.opening).await?;
        let rows = client.query_typed(statement, values).await;
        client.batch_execute("ROLLBACK").await?;
        rows
    }
}

impl Drop for Inspection {
    fn drop(&mut self) {
        self.connection.driver.abort();
    }
}

/// The words of a query that may name a schema, a table or a column, as the catalogue spells them.
/// A `*` that selects all columns is among them.
#[must_use]
pub fn names_in(query: &str) -> Vec<String> {
    let (mut rest, mut names, mut previous) = (query, Vec::new(), String::new());
    while let Some(first) = rest.chars().next() {
        let after = after_token(rest, first).unwrap_or_default();
        let token = &rest[..rest.len() - after.len()];
        match first {
            '"' => names.push(token.trim_matches('"').to_owned()),
            '*' if ["select", "distinct", ",", "."].contains(&previous.as_str()) => {
                names.push(token.to_owned());
            }
            _ if is_letter(first) => names.push(token.to_ascii_lowercase()),
            _ => {}
        }
        if !first.is_whitespace() {
            previous = token.to_ascii_lowercase();
        }
        rest = after;
    }
    names
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    #[rustfmt::skip]
    fn names_exclude_literals_comments_and_products() {
        let cases = [
            ("SELECT Total FROM \"My Orders\" -- note", "select|total|from|My Orders"),
            ("select o.* from o where a = 'text'",      "select|o|*|from|o|where|a"),
            ("select count(*), a * b from t",           "select|count|a|b|from|t"),
        ];
        for (query, expected) in cases {
            assert_eq!(names_in(query).join("|"), expected, "{query}");
        }
    }
}
