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
