//! Which record a statement failed for, and which field.
//!
//! A server reports an error, but not for which of a thousand records. The statement is retried
//! with fewer of them until one is left, each time in a transaction that is rolled back.

use tokio_postgres::Error;
use tokio_postgres::error::{DbError, SqlState};
use tokio_postgres::types::Type;
use types::PostgresTarget;

use super::session::{Session, Value};
use super::sql::{Isolation, misfit, opening};
use super::style::unpinned;
use super::values;
use crate::connectors::records::{Fault, Record, place, refused};

/// A statement that failed, and what it was given.
pub(super) struct FailedStatement<'g> {
    pub(super) statement: &'g str,
    /// Each with its place among all.
    pub(super) records: &'g [(usize, &'g Record)],
    /// Name and type of the columns that it writes, which a delete has none of; `None` if it reads.
    pub(super) columns: Option<&'g [(&'g str, &'g str)]>,
}

impl FailedStatement<'_> {
    /// The error to report. The transaction is over then, except for a rollback, which goes on
    /// with its other records.
    pub(super) async fn blame(
        &self,
        session: &Session,
        target: &PostgresTarget,
        error: &Error,
    ) -> Fault {
        let Some(reported) = error.as_db_error().filter(|reported| is_of_a_record(reported)) else {
            return session.fault(error);
        };
        let why = session.reported(reported);
        if self.records.iter().any(|(_, record)| record.is_rollback) {
            if *reported.code() == SqlState::UNIQUE_VIOLATION {
                return refused(format!("{why}; first change the row that has this value now"));
            }
            return refused(why);
        }
        let Some(index) = self.first_failing(session, target, reported.code()).await else {
            return refused(why);
        };
        let (at, record) = self.records[index];
        let field = match reported.column() {
            Some(column) => Some(column.to_owned()),
            None => self.failing_field(session, target, record).await,
        };
        let field = field.map_or_else(String::new, |field| format!(", `{field}`"));
        refused(format!("{}{field}: {why}", place(at, record)))
    }

    /// The last of the fewest first records that fail together.
    async fn first_failing(
        &self,
        session: &Session,
        target: &PostgresTarget,
        code: &SqlState,
    ) -> Option<usize> {
        let (mut fine, mut failing) = (0, self.records.len());
        while failing - fine > 1 {
            let middle = fine + (failing - fine) / 2;
            match self.try_first(session, target, middle).await {
                Ok(()) => fine = middle,
                Err(error) if error.code() == Some(code) => failing = middle,
                // Another error now: the record stays unnamed.
                Err(_) => return None,
            }
        }
        Some(failing - 1)
    }

    async fn try_first(
        &self,
        session: &Session,
        target: &PostgresTarget,
        count: usize,
    ) -> Result<(), Error> {
        let records = &self.records[..count];
        let ids: Vec<&str> = records.iter().map(|(_, record)| record.id.as_str()).collect();
        let mut values: Vec<Value<'_>> = vec![(&ids, Type::TEXT_ARRAY)];
        let fields: Vec<String> = match self.columns {
            Some(columns) => {
                records.iter().map(|(_, record)| values::text(&record.set, columns)).collect()
            }
            None => Vec::new(),
        };
        replace_transaction(session, target).await?;
        if self.columns.is_none() {
            return session.rows(self.statement, &values).await.map(drop);
        }
        values.push((&fields, Type::TEXT_ARRAY));
        unpinned(session, session.change(self.statement, &values)).await.map(drop)
    }

    /// The field whose value its type does not accept, if that is the error.
    async fn failing_field(
        &self,
        session: &Session,
        target: &PostgresTarget,
        record: &Record,
    ) -> Option<String> {
        let columns = self.columns?;
        let fields = vec![values::text(&record.set, columns)];
        for column in columns {
            let statement = misfit(&[*column]);
            let values: [Value<'_>; 1] = [(&fields, Type::TEXT_ARRAY)];
            replace_transaction(session, target).await.ok()?;
            if session.rows(&statement, &values).await.is_err() {
                return Some(column.0.to_owned());
            }
        }
        None
    }
}

/// Begins a transaction that is never committed.
async fn replace_transaction(session: &Session, target: &PostgresTarget) -> Result<(), Error> {
    session.run("ROLLBACK").await?;
    session.run(&opening(target, Isolation::ReadCommitted)).await
}

/// Values, constraints, and what functions of the table raise.
fn is_of_a_record(error: &DbError) -> bool {
    ["22", "23", "P0"].iter().any(|class| error.code().code().starts_with(class))
}
