//! The privileges that are needed on one table and that the user lacks, as `GRANT` statements.

use std::collections::BTreeSet;

use super::catalogue::{Column, Privilege, Table};

/// The missing privileges on one table.
#[derive(Clone)]
pub(super) struct Needs<'t> {
    table: &'t Table,
    /// Privileges, each with the position of a column.
    columns: BTreeSet<(Privilege, usize)>,
    delete: bool,
    schema: bool,
    sequences: BTreeSet<&'t str>,
}

impl<'t> Needs<'t> {
    /// What any use of the table needs.
    pub(super) fn new(table: &'t Table) -> Self {
        let (columns, sequences) = (BTreeSet::new(), BTreeSet::new());
        Self { table, columns, delete: false, schema: !table.may_use_schema, sequences }
    }

    pub(super) fn on_columns(&mut self, privilege: Privilege, is_used: impl Fn(&Column) -> bool) {
        let columns = self.table.columns.iter().enumerate();
        let missing = columns.filter(|(_, column)| is_used(column) && !column.has(privilege));
        self.columns.extend(missing.map(|(position, _)| (privilege, position)));
    }

    pub(super) fn for_deleting(&mut self) {
        self.delete = !self.table.may_delete;
    }

    /// PostgreSQL locks a row only for a user who may update at least one of its columns.
    pub(super) fn for_locking(&mut self, is_preferred: impl Fn(&Column) -> bool) {
        let is_needed = |(privilege, _): &(Privilege, usize)| *privilege == Privilege::Update;
        if !self.table.has_any(Privilege::Update) && !self.columns.iter().any(is_needed) {
            let position = self.table.columns.iter().position(is_preferred);
            self.columns.insert((Privilege::Update, position.unwrap_or(0)));
        }
    }

    /// An insert evaluates the defaults of the columns that it leaves out.
    pub(super) fn for_defaults(&mut self, may_be_left_out: impl Fn(&Column) -> bool) {
        let columns = self.table.columns.iter().filter(|column| may_be_left_out(column));
        self.sequences.extend(columns.flat_map(|one| &one.denied_sequences).map(String::as_str));
    }

    /// Those that `other` does not have.
    pub(super) fn beyond(&self, other: &Self) -> Self {
        Self {
            table: self.table,
            columns: &self.columns - &other.columns,
            delete: self.delete && !other.delete,
            schema: self.schema && !other.schema,
            sequences: &self.sequences - &other.sequences,
        }
    }

    /// The statements that grant them to a user, whose name is quoted.
    pub(super) fn statements(&self, user: &str) -> Vec<String> {
        let Table { name, schema, .. } = self.table;
        let mut statements = Vec::from_iter(self.schema.then(|| schema_usage(schema, user)));
        let keywords = [
            (Privilege::Select, "SELECT"),
            (Privilege::Insert, "INSERT"),
            (Privilege::Update, "UPDATE"),
        ];
        let mut privileges = Vec::new();
        for (privilege, keyword) in keywords {
            let columns = self.table.columns.iter().enumerate();
            let columns = columns.filter(|(at, _)| self.columns.contains(&(privilege, *at)));
            let names: Vec<&str> = columns.map(|(_, column)| column.quoted.as_str()).collect();
            match names.len() {
                0 => {}
                count if count == self.table.columns.len() => privileges.push(keyword.to_owned()),
                _ => privileges.push(format!("{keyword} ({})", names.join(", "))),
            }
        }
        privileges.extend(self.delete.then(|| "DELETE".to_owned()));
        if !privileges.is_empty() {
            statements.push(format!("GRANT {} ON {name} TO {user};", privileges.join(", ")));
        }
        let usage = |sequence| format!("GRANT USAGE ON SEQUENCE {sequence} TO {user};");
        statements.extend(self.sequences.iter().map(usage));
        statements
    }
}

pub(super) fn schema_usage(schema: &str, user: &str) -> String {
    format!("GRANT USAGE ON SCHEMA {schema} TO {user};")
}

/// Removes repeats, and keeps the order.
pub(super) fn distinct(mut statements: Vec<String>) -> Vec<String> {
    let mut seen = BTreeSet::new();
    statements.retain(|statement| seen.insert(statement.clone()));
    statements
}
