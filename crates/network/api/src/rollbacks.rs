//! The result of a single rollback.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// What a rollback has restored, and what it has left.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct RollbackResult {
    /// The number of records in the rollback.
    pub records: u64,
    /// The number of those that have all their earlier values again.
    pub restored: u64,
    /// The first 100 of the other records.
    pub left: Vec<UnrestoredRecord>,
    /// The further rows that the write and its rollback have changed. They are not restored.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub side_effects: Vec<SideEffect>,
}

/// The rows of one table that triggers or cascades have changed.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct SideEffect {
    /// The name of the table.
    pub table: String,
    /// The number of inserted rows.
    pub inserted: u64,
    /// The number of updated rows.
    pub updated: u64,
    /// The number of deleted rows.
    pub deleted: u64,
}

/// A record that a rollback has not restored completely.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct UnrestoredRecord {
    /// The record's id.
    pub record: String,
    /// `changed`, `failed` or `in_doubt`.
    pub state: String,
    /// The fields that somebody else has changed.
    pub fields: Vec<String>,
    /// Why the record was not restored.
    pub reason: String,
}
