//! Whether row-level security may have changed the answer of a query.
//!
//! A row that was found is true whatever else is hidden. An empty result, a list, a count and the
//! newest of several rows are not.
//! Invariant: a step of a plan that is not listed here counts as depending on hidden rows.

use tokio_postgres::Error;
use tokio_postgres::error::DbError;

use crate::connectors::postgres::session::{Session, Value};

/// Makes the server refuse a query instead of filtering its rows, also in views and functions.
pub(super) const REFUSE_FILTERING: &str = "SET LOCAL row_security = off";

/// Steps of a plan that would return each of their rows also if their input had more rows.
#[rustfmt::skip]
const PLAIN_STEPS: [&str; 17] = [
    "Append", "Bitmap Heap Scan", "Bitmap Index Scan", "BitmapAnd", "BitmapOr", "Gather", "Hash",
    "Hash Join", "Index Only Scan", "Index Scan", "Materialize", "Memoize", "Merge Join",
    "Nested Loop", "Seq Scan", "Sort", "Subquery Scan",
];

/// The error as that refusal. Missing privileges have the same code, and messages are translated.
pub(super) fn refusal(error: &Error) -> Option<&DbError> {
    error.as_db_error().filter(|reported| reported.routine() == Some("check_enable_rls"))
}

/// Whether a query only selects and joins rows, so that hidden rows cannot alter what it found.
pub(super) async fn only_selects(
    session: &Session,
    query: &str,
    keys: &[Value<'_>],
) -> Result<bool, Error> {
    let rows = session.rows(&format!("EXPLAIN (FORMAT YAML) {query}"), keys).await?;
    let Some(plan) = rows.first() else { return Ok(false) };
    let mut properties =
        plan.try_get::<_, &str>(0)?.lines().filter_map(|line| line.split_once(": "));
    Ok(properties.all(|(name, value)| {
        let value = value.trim_matches('"');
        match name.trim_start_matches([' ', '-']) {
            "Node Type" => PLAIN_STEPS.contains(&value),
            "Join Type" => matches!(value, "Inner" | "Semi"),
            name => name != "Subplan Name",
        }
    }))
}
