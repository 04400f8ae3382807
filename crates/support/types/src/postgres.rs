//! Tables of a PostgreSQL server that the gate writes to itself.

use alloc::string::String;
use alloc::vec::Vec;

use minicbor::{Decode, Encode};

/// The records of an intent, written to one table in one transaction, or its SQL statement.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct PostgresTarget {
    /// A host name or an IP address.
    #[n(0)]
    pub host: String,
    /// The server's port.
    #[n(1)]
    pub port: u16,
    /// Its database.
    #[n(2)]
    pub database: String,
    /// The user that logs in.
    #[n(3)]
    pub user: String,
    /// `${secret:NAME}`; `None` where the server asks for no password.
    #[n(4)]
    pub password: Option<String>,
    /// Whether the connection uses TLS, with a certificate for the host.
    #[n(5)]
    pub tls: bool,
    /// The table that is written to; see [`Self::has_table`].
    #[n(6)]
    pub table: TableName,
    /// The key column, with the `id` of each record.
    #[n(7)]
    pub key: String,
    /// The columns that may be written; empty: every column but the key.
    #[n(8)]
    pub columns: Vec<String>,
    /// The table that records which intents were written, so that each is written once.
    #[n(9)]
    pub effects: TableName,
    /// Time-out of each statement, in milliseconds.
    #[n(10)]
    pub statement_timeout_ms: u32,
    /// Time-out for each lock, in milliseconds.
    #[n(11)]
    pub lock_timeout_ms: u32,
    /// Nothing in a row may have changed since people saw it, not only in what is written.
    #[n(12)]
    pub whole_rows: bool,
    /// What intents may do with rows; empty if the document does not say, and they only update.
    #[cbor(n(13), skip_if = "Vec::is_empty")]
    pub operations: Vec<Operation>,
    /// An intent has one SQL statement instead of records.
    #[cbor(n(14), skip_if = "crate::codec::is_false")]
    pub takes_statements: bool,
    /// Tables that triggers and cascades may change freely when records are written, each as
    /// `schema.table`, or [`Self::ANY_TABLE`].
    #[cbor(n(15), skip_if = "Vec::is_empty")]
    pub also_changes: Vec<String>,
    /// The columns of a key that has several. No document has them: they belong to the table of a
    /// statement that is rolled back, and `key` then only names them in messages.
    #[cbor(skip)]
    pub composite_key: Vec<String>,
}

impl PostgresTarget {
    /// The entry of `also_changes` that permits every change.
    pub const ANY_TABLE: &str = "*";

    /// Whether its document names a table. If not, `table` and `key` are empty: it takes
    /// statements, or it is read-only and `effects` is empty too.
    #[must_use]
    pub fn has_table(&self) -> bool {
        !self.key.is_empty()
    }

    /// The columns that identify a row of its table.
    #[must_use]
    pub fn key_columns(&self) -> &[String] {
        if self.composite_key.is_empty() {
            core::slice::from_ref(&self.key)
        } else {
            &self.composite_key
        }
    }

    /// Whether intents may use an operation.
    #[must_use]
    pub fn allows(&self, operation: Operation) -> bool {
        match self.operations.as_slice() {
            [] => operation == Operation::Update,
            listed => listed.contains(&operation),
        }
    }
}

/// What a record or a statement does with rows.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Encode, Decode)]
#[cbor(index_only)]
pub enum Operation {
    /// It adds rows.
    #[n(0)]
    Insert,
    /// It changes values of existing rows.
    #[default]
    #[n(1)]
    Update,
    /// It removes rows.
    #[n(2)]
    Delete,
}

impl Operation {
    /// All of them.
    pub const ALL: [Self; 3] = [Self::Insert, Self::Update, Self::Delete];

    /// The name used in documents and payloads.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::Insert => "insert",
            Self::Update => "update",
            Self::Delete => "delete",
        }
    }

    /// The operation with this name.
    #[must_use]
    pub fn from_name(name: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|operation| operation.name() == name)
    }
}

/// A table by its schema and its own name, as the server spells them.
#[derive(Debug, Clone, Default, PartialEq, Eq, Encode, Decode)]
pub struct TableName {
    /// Such as `public`.
    #[n(0)]
    pub schema: String,
    /// Such as `contacts`.
    #[n(1)]
    pub name: String,
}

impl core::fmt::Display for TableName {
    fn fmt(&self, f: &mut core::fmt::Formatter<'_>) -> core::fmt::Result {
        write!(f, "{}.{}", self.schema, self.name)
    }
}
