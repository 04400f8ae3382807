//! Compares the user's privileges with what the connector's statements need.
//!
//! What writes, previews and rules need is a problem if it is missing. What only an undo needs is a
//! warning, because a table may be append-only on purpose.

use std::collections::BTreeSet;

use executor::connectors::postgres::inspection::{effects_definition, quoted_name};
use types::words::counted;
use types::{Operation, PostgresTarget};

use super::catalogue::Privilege::{Insert, Select, Update};
use super::catalogue::{Catalogue, Column, TABLES_MAX, Table, Unreadable};
use super::needs::{Needs, distinct, schema_usage};
use crate::checks::Checks;

pub(super) const GRANTS: &str = "grants";
pub(super) const UNDO_GRANTS: &str = "undo_grants";

const EFFECTS_COLUMNS: [&str; 5] = ["intent", "fence", "state", "records", "at"];

/// The statements that would grant what is missing.
#[derive(Default)]
struct Missing {
    for_writes: Vec<String>,
    for_undo: Vec<String>,
}

/// Checks a destination that writes. Rules read the `before_fields` of its table.
pub(super) async fn examine(
    catalogue: &Catalogue<'_>,
    target: &PostgresTarget,
    before_fields: &BTreeSet<String>,
    checks: &mut Checks,
) -> Result<(), Unreadable> {
    let user = &catalogue.server.user;
    if catalogue.server.is_read_only {
        let cure = "connect to the primary, or turn off `default_transaction_read_only`";
        checks.fail(GRANTS, "the server accepts no writes from this user", cure);
    }
    let missing = if target.takes_statements {
        for_statements(catalogue, target, checks).await?
    } else {
        let table = existing_table(catalogue, target, GRANTS, checks).await?;
        table.map(|table| for_records(catalogue, target, &table, before_fields, checks))
    };
    let for_effects = for_effects(catalogue, target, checks).await?;
    let for_writes = missing.iter().flat_map(|missing| missing.for_writes.clone());
    let for_writes = distinct(for_writes.chain(for_effects).collect());
    let can_write = for_writes.is_empty();
    if !can_write {
        let message =
            format!("the user {user} lacks privileges that writes, previews or rules need");
        checks.fail(GRANTS, message, catalogue.run_as_owner()).sql = for_writes;
    } else if checks.pending().contains(&GRANTS) {
        checks.pass(&[GRANTS]);
    }
    match missing.map(|missing| missing.for_undo) {
        Some(for_undo) if !for_undo.is_empty() => {
            let message = format!("the user {user} lacks privileges that an undo needs");
            checks.warn(UNDO_GRANTS, message, catalogue.run_as_owner()).sql = for_undo;
        }
        Some(_) if can_write => checks.pass(&[UNDO_GRANTS]),
        // An undo also needs what a write needs.
        _ => {}
    }
    Ok(())
}

/// The destination's table. If it or a column is missing, that is a problem of this check.
pub(super) async fn existing_table(
    catalogue: &Catalogue<'_>,
    target: &PostgresTarget,
    check: &str,
    checks: &mut Checks,
) -> Result<Option<Table>, Unreadable> {
    let Some(table) = catalogue.table(&target.table).await? else {
        let message = format!("the table {} does not exist", target.table);
        checks.fail(check, message, "create it, or spell `table` as the server does");
        return Ok(None);
    };
    for name in target.columns.iter().chain([&target.key]) {
        if table.column(name).is_none() {
            let message = format!("{} has no column `{name}`", target.table);
            checks.fail(check, message, "spell `key` and `columns` as the server does");
        }
    }
    Ok(Some(table))
}

fn for_records(
    catalogue: &Catalogue<'_>,
    target: &PostgresTarget,
    table: &Table,
    before_fields: &BTreeSet<String>,
    checks: &mut Checks,
) -> Missing {
    let user = &catalogue.server.user;
    let is_allowed = |column: &Column| {
        column.is_settable
            && column.name != target.key
            && (target.columns.is_empty() || target.columns.contains(&column.name))
    };
    let is_granted = |column: &Column| {
        is_allowed(column)
            && (!target.allows(Operation::Update) || column.has(Update))
            && (!target.allows(Operation::Insert) || column.has(Insert))
    };
    // Without `columns`, grants on some columns may be how the owner has chosen them.
    let is_chosen_by_grants = target.columns.is_empty() && table.columns.iter().any(is_granted);
    let is_written: &dyn Fn(&Column) -> bool =
        if is_chosen_by_grants { &is_granted } else { &is_allowed };
    let mut writes = record_needs(target, table, is_written);
    writes.on_columns(Select, |column| {
        before_fields.iter().any(|field| field.eq_ignore_ascii_case(&column.name))
    });
    for field in before_fields {
        if !table.columns.iter().any(|column| field.eq_ignore_ascii_case(&column.name)) {
            let name = &target.table;
            let message = format!("a rule reads `before.{field}`, but {name} has no such column");
            checks.warn("rules", message, "correct the name in the policy");
        }
    }
    let others = record_needs(target, table, &is_allowed).beyond(&writes).statements(user);
    if !others.is_empty() {
        let message = format!("intents may write every column, but {user} may write only some");
        let cure = format!("list those in `columns`, or {}", catalogue.run_as_owner());
        checks.warn(GRANTS, message, cure).sql = others;
    }

    // An insert is undone by a delete, and a delete by an insert of the whole row.
    let mut undo = writes.clone();
    if target.allows(Operation::Insert) {
        undo.on_columns(Select, |column| !column.is_generated);
        undo.for_deleting();
        undo.for_locking(is_written);
    }
    if target.allows(Operation::Delete) {
        undo.on_columns(Insert, |column| !column.is_generated);
    }
    Missing { for_writes: writes.statements(user), for_undo: undo.beyond(&writes).statements(user) }
}

/// What the previews and the writes of records need.
fn record_needs<'t>(
    target: &PostgresTarget,
    table: &'t Table,
    is_written: &dyn Fn(&Column) -> bool,
) -> Needs<'t> {
    let is_key = |column: &Column| column.name == target.key;
    let mut needs = Needs::new(table);
    needs.on_columns(Select, |column| {
        is_key(column) || is_written(column) || target.whole_rows && target.columns.is_empty()
    });
    if target.allows(Operation::Update) {
        needs.on_columns(Update, is_written);
    }
    if target.allows(Operation::Insert) {
        needs.on_columns(Insert, |column| is_key(column) || is_written(column));
        needs.for_defaults(|column| !is_key(column));
    }
    if target.allows(Operation::Delete) {
        needs.on_columns(Select, |column| !column.is_generated);
        needs.for_deleting();
        needs.for_locking(is_written);
    }
    needs
}

/// Statements can name any table, so this checks the tables that the user can already change.
async fn for_statements(
    catalogue: &Catalogue<'_>,
    target: &PostgresTarget,
    checks: &mut Checks,
) -> Result<Option<Missing>, Unreadable> {
    let (user, tables) =
        (&catalogue.server.user, catalogue.writable_tables(&target.effects).await?);
    let (mut missing, mut has_table) = (Missing::default(), false);
    for table in &tables {
        let inserts = target.allows(Operation::Insert) && table.has_any(Insert);
        let updates = target.allows(Operation::Update) && table.has_any(Update);
        let deletes = target.allows(Operation::Delete) && table.may_delete;
        if !(inserts || updates || deletes) {
            continue;
        }
        has_table = true;
        let mut writes = Needs::new(table);
        writes.for_defaults(|_| inserts);
        let mut undo = writes.clone();
        undo.on_columns(Select, |one| inserts || deletes || one.is_primary || one.has(Update));
        undo.on_columns(Insert, |column| deletes && !column.is_generated);
        if inserts {
            undo.for_deleting();
            undo.for_locking(|column| column.is_settable && !column.is_primary);
        }
        missing.for_writes.extend(writes.statements(user));
        missing.for_undo.extend(undo.beyond(&writes).statements(user));
    }
    if !has_table {
        let message =
            format!("the user {user} may not run the destination's statements on any table");
        checks.fail(GRANTS, message, "grant it privileges on the tables that agents may change");
    }
    if tables.len() == TABLES_MAX {
        checks.skip("other_tables", format!("only {} are checked", counted(TABLES_MAX, "table")));
    }
    Ok(has_table.then_some(missing))
}

/// The statements that let the gate use the table which makes each write happen once.
async fn for_effects(
    catalogue: &Catalogue<'_>,
    target: &PostgresTarget,
    checks: &mut Checks,
) -> Result<Vec<String>, Unreadable> {
    let (user, effects) = (&catalogue.server.user, &target.effects);
    if let Some(table) = catalogue.table(effects).await? {
        if EFFECTS_COLUMNS.iter().any(|name| table.column(name).is_none()) {
            let message = format!("{effects} does not have the columns of a table of effects");
            checks.fail(GRANTS, message, "set `effects` to the name of a new table");
            return Ok(Vec::new());
        }
        let mut needs = Needs::new(&table);
        for privilege in [Select, Insert] {
            needs.on_columns(privilege, |column| EFFECTS_COLUMNS.contains(&&*column.name));
        }
        needs.on_columns(Update, |column| EFFECTS_COLUMNS[1..].contains(&&*column.name));
        return Ok(needs.statements(user));
    }
    let Some(schema) = catalogue.schema(&effects.schema).await? else {
        let message = format!("the schema of the table of effects, {effects}, does not exist");
        checks.fail(GRANTS, message, "create the schema, or correct `effects`");
        return Ok(Vec::new());
    };
    let mut statements =
        Vec::from_iter((!schema.may_use).then(|| schema_usage(&schema.name, user)));
    // Otherwise, the gate creates the table with its first write.
    if !schema.may_create {
        let table = format!("{}.{}", schema.name, quoted_name(&effects.name));
        statements.push(format!("{};", effects_definition(target)));
        statements.push(format!("GRANT SELECT, INSERT, UPDATE ON {table} TO {user};"));
    }
    Ok(statements)
}
