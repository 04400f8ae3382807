//! What a write does beyond the rows that it names. A preview predicts it, and the executor
//! measures it when the write runs.

use alloc::string::String;
use alloc::vec::Vec;

use minicbor::{Decode, Encode};
use types::{Operation, OverwrittenField, TableName};

/// The number under which the chunks of a measured effect are stored beside those of previews, so
/// that they are encrypted, archived and erased with them.
pub(crate) const MEASURED: u32 = u32::MAX;

/// The part of an effect that is not about a single row; from feature level 17 on.
#[derive(Debug, Clone, Default, PartialEq, Eq, Encode, Decode)]
pub struct EffectSummary {
    /// What a SQL statement does; `None` for records.
    #[n(0)]
    pub statement: Option<StatementEffect>,
    /// The rows that triggers and cascades change.
    #[n(1)]
    pub side_effects: Vec<SideEffect>,
    /// Why the gate cannot undo the write, or for records, all of it.
    #[n(2)]
    pub irreversible: Option<String>,
}

/// What a SQL statement does to its own table.
#[derive(Debug, Clone, Default, PartialEq, Eq, Encode, Decode)]
pub struct StatementEffect {
    /// Its verb.
    #[n(0)]
    pub operation: Operation,
    /// Its table.
    #[n(1)]
    pub table: TableName,
    /// The columns of the table's primary key.
    #[n(2)]
    pub key: Vec<String>,
    /// The columns that its `SET` names.
    #[n(3)]
    pub assigned: Vec<String>,
    /// The number of rows that it writes.
    #[n(4)]
    pub rows: u64,
    /// In a preview, the values that it would change, as far as they can be computed.
    #[n(5)]
    pub changed_fields: u64,
    /// Those of them that it would clear.
    #[n(6)]
    pub cleared_fields: u64,
    /// `schema.table` of the topmost table of which its own is a partition.
    #[n(7)]
    pub root: Option<String>,
    /// In a preview, the fields in which it replaces or deletes values; from feature level 18 on.
    #[cbor(n(8), skip_if = "Option::is_none")]
    pub overwritten: Option<Vec<OverwrittenField>>,
}

/// The rows of one table that triggers and cascades change.
#[derive(Debug, Clone, Default, PartialEq, Eq, Encode, Decode)]
pub struct SideEffect {
    /// `schema.table`, quoted where SQL needs it.
    #[n(0)]
    pub table: String,
    /// The number of new rows.
    #[n(1)]
    pub inserted: u64,
    /// The number of updated rows.
    #[n(2)]
    pub updated: u64,
    /// The number of deleted rows.
    #[n(3)]
    pub deleted: u64,
}

impl EffectSummary {
    /// Why an undo cannot restore all that the write overwrites.
    #[must_use]
    pub fn obstacle(&self) -> Option<String> {
        self.irreversible.clone().or_else(|| {
            let table = &self.side_effects.iter().find(|one| one.overwritten() > 0)?.table;
            Some(alloc::format!(
                "an undo does not restore what triggers or cascades change in {table}"
            ))
        })
    }
}

impl SideEffect {
    /// The rows whose earlier values are gone. The gate has no images of them.
    #[must_use]
    pub fn overwritten(&self) -> u64 {
        self.updated.saturating_add(self.deleted)
    }
}
