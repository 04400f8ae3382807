//! Tries the look-ups that read a PostgreSQL destination, without running their queries.

use executor::connectors::postgres::inspection::{names_in, without_terminator};
use gate::DeclaredLookup;
use outbound::Redactor;
use tokio_postgres::error::SqlState;
use types::{LookupSource, PostgresTarget};

use super::catalogue::Privilege::Select;
use super::catalogue::{Catalogue, Unreadable};
use super::describe;
use super::grants::existing_table;
use super::needs::{Needs, distinct};
use crate::checks::Checks;
use crate::destinations::LOOKUPS;

const CORRECT_QUERY: &str = "correct its `query` in the policy";

pub(super) async fn examine(
    catalogue: &Catalogue<'_>,
    target: &PostgresTarget,
    lookup: &DeclaredLookup,
    redactor: &Redactor,
    checks: &mut Checks,
) -> Result<(), Unreadable> {
    let name = &lookup.name;
    let (LookupSource::Row(query) | LookupSource::Rows(query)) = &lookup.source else {
        return examine_by_id(catalogue, target, name, checks).await;
    };
    let would_fail = |why: &str| format!("the look-up `{name}` would fail: {why}");
    let query = match without_terminator(query) {
        Ok(query) => query,
        Err(why) => {
            checks.fail(LOOKUPS, would_fail(&why), CORRECT_QUERY);
            return Ok(());
        }
    };
    let Err(error) = catalogue.session.plan(query, lookup.key_count).await else {
        checks.pass_with(LOOKUPS, format!("the server accepts the query of `{name}`"));
        return Ok(());
    };
    let message = would_fail(&describe(&error, redactor));
    match error.code() {
        None => return Err(Unreadable::Failed(error)),
        Some(code) if *code == SqlState::INSUFFICIENT_PRIVILEGE => {
            let sql = grants_for(catalogue, query).await?;
            let cure = match sql.is_empty() {
                true => format!("grant that privilege to {}", catalogue.server.user),
                false => catalogue.run_as_owner(),
            };
            checks.fail(LOOKUPS, message, cure).sql = sql;
        }
        Some(_) => _ = checks.fail(LOOKUPS, message, CORRECT_QUERY),
    }
    Ok(())
}

/// The server names only the first table that it refuses, and no column. So this grants the columns
/// whose names are in the query, and whole tables only if those are not what is missing.
async fn grants_for(catalogue: &Catalogue<'_>, query: &str) -> Result<Vec<String>, Unreadable> {
    let words = names_in(query);
    let tables = catalogue.tables_named(&words).await?;
    let grants = |is_whole: bool| {
        let statements = tables.iter().flat_map(|table| {
            let mut needs = Needs::new(table);
            needs.on_columns(Select, |column| is_whole || words.contains(&column.name));
            needs.statements(&catalogue.server.user)
        });
        distinct(statements.collect())
    };
    let named = grants(words.iter().any(|word| word == "*"));
    Ok(if named.is_empty() { grants(true) } else { named })
}

/// A look-up by `id` returns the columns that the user may read.
async fn examine_by_id(
    catalogue: &Catalogue<'_>,
    target: &PostgresTarget,
    name: &str,
    checks: &mut Checks,
) -> Result<(), Unreadable> {
    let Some(table) = existing_table(catalogue, target, LOOKUPS, checks).await? else {
        return Ok(());
    };
    let mut needs = Needs::new(&table);
    let has_none = !table.has_any(Select);
    needs.on_columns(Select, |column| {
        let is_listed = target.columns.is_empty() || target.columns.contains(&column.name);
        column.name == target.key || has_none && is_listed
    });
    let sql = needs.statements(&catalogue.server.user);
    if !sql.is_empty() {
        let message = format!("the look-up `{name}` may not read {}", target.table);
        checks.fail(LOOKUPS, message, catalogue.run_as_owner()).sql = sql;
    } else if table.column(&target.key).is_some() {
        let readable = table.columns.iter().filter(|column| column.has(Select));
        let readable = Vec::from_iter(readable.map(|column| column.name.as_str())).join(", ");
        checks.pass_with(LOOKUPS, format!("`{name}` gets the columns {readable}"));
    }
    Ok(())
}
