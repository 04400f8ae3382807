//! Destinations: the systems that the gate reads and writes.

use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};
use utoipa::ToSchema;

use crate::common::present;
use crate::settings::{Document, SetApplied, SetVersion};

/// A set of destinations that replaces the active one.
#[derive(Debug, Clone, Default, Serialize, Deserialize, ToSchema)]
pub struct DestinationsRequest {
    /// The YAML documents by name.
    #[schema(value_type = HashMap<String, String>)]
    pub destinations: Map<String, Value>,
}

/// The destinations after they were replaced.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct DestinationsApplied {
    /// The names of the destinations.
    pub destinations: Vec<String>,
    /// A set of documents after it was replaced.
    #[serde(flatten)]
    pub set: SetApplied,
}

/// The active destinations.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct DestinationList {
    /// The destinations.
    pub destinations: Vec<ListedDestination>,
    /// The active version of a set of documents.
    #[serde(flatten)]
    pub set: SetVersion,
}

/// A destination in a list.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct ListedDestination {
    /// The name of the destination.
    pub name: String,
    /// The kind of the destination, such as `http` or `postgres`.
    pub kind: String,
    /// The destination's `execute` setting, which controls when the gate runs an allowed intent. It
    /// is null if the gate does not run the intent itself.
    #[schema(required)]
    pub execute: Option<String>,
    /// The environment that policies see, such as `prod`.
    #[schema(required)]
    pub environment: Option<String>,
    /// `header` or `derived` if the target honours `Idempotency-Key`, and otherwise `none`.
    #[schema(required)]
    pub idempotency: Option<String>,
    /// The destination's delivery guarantee, in words.
    pub promise: String,
    /// The digest of the document.
    pub digest: String,
    /// The version of the set of documents. Send it in `If-Match` to make a change only if the set
    /// is still at this version.
    pub version: u64,
    /// Why and since when calls to the target are paused, if the circuit breaker is open.
    #[schema(required)]
    pub paused: Option<CircuitBreaker>,
}

/// A destination's document and its settings.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct Destination {
    /// A document as it was written.
    #[serde(flatten)]
    pub document: Document,
    /// The kind of the destination, such as `http` or `postgres`.
    pub kind: String,
    /// The destination's delivery guarantee, in words.
    pub promise: String,
    /// The settings, with defaults filled in.
    pub compiled: CompiledDestination,
    /// Why and since when calls to the target are paused, if the circuit breaker is open.
    #[schema(required)]
    pub paused: Option<CircuitBreaker>,
}

/// An open circuit breaker, which pauses a destination.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct CircuitBreaker {
    /// When the pause took effect.
    #[schema(format = DateTime)]
    pub since: String,
    /// When the gate will try the target again.
    #[schema(format = DateTime)]
    pub next_try_at: String,
    /// How many times in a row the circuit breaker has opened.
    pub times: u32,
    /// The failure that opened the circuit breaker.
    pub why: String,
}

/// How an intent is executed once it is approved.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct CarriedOutBy {
    /// The name of the destination.
    pub name: String,
    /// The kind of the destination, such as `http` or `postgres`.
    pub kind: String,
    /// The destination's `execute` setting, which controls when the gate runs an allowed intent. It
    /// is null if the gate does not run the intent itself.
    #[schema(required)]
    pub execute: Option<String>,
    /// The HTTP method or the SQL verb.
    #[schema(required)]
    pub method: Option<String>,
    /// The address, as written in the YAML document.
    #[schema(required)]
    pub url: Option<String>,
    /// The destination's delivery guarantee, in words.
    pub promise: String,
    /// What happens if writing a list of records is interrupted: nothing is written
    /// (`all_or_nothing`), the gate can continue (`resumable`), or the remaining records stay
    /// unwritten (`rest_is_left`).
    #[schema(required)]
    pub partial_failure: Option<String>,
    /// The sender of the mail.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub from: Option<String>,
}

/// The settings of a destination. Its kind determines which fields are present. Secrets appear only
/// by name.
#[derive(Debug, Clone, Default, Serialize, Deserialize, ToSchema)]
pub struct CompiledDestination {
    /// The kind of the destination, such as `http` or `postgres`.
    pub kind: String,
    /// The environment that policies see, such as `prod`.
    #[schema(required)]
    pub environment: Option<String>,
    /// Present if only look-ups use the destination.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub read_only: bool,
    /// A path into the payload. Intents with the same value at this path run one at a time, in
    /// order.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub order_by: Option<String>,
    /// `wait` or `fail`, if the document says what an outage does to intents. By default they wait.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub if_unreachable: Option<String>,
    /// What happens if writing a list of records is interrupted: nothing is written
    /// (`all_or_nothing`), the gate can continue (`resumable`), or the remaining records stay
    /// unwritten (`rest_is_left`).
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub partial_failure: Option<String>,
    /// Whether the gate runs an allowed intent immediately or waits for an `execute` request.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub execute: Option<String>,
    /// The request of an `http` destination.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub request: Option<HttpRequest>,
    /// `header` or `derived` if the target honours `Idempotency-Key`, and otherwise `none`.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub idempotency: Option<String>,
    /// The HTTP statuses that indicate success.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub success: Option<Vec<StatusRange>>,
    /// The HTTP statuses that indicate a failure that changed nothing at the target.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub failed_without_effect: Option<Vec<StatusRange>>,
    /// The values that the target's response must contain to count as a success, keyed by their
    /// path in the body.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Object)]
    pub success_when: Option<Map<String, Value>>,
    /// The values in the target's response that indicate that nothing was changed, keyed by their
    /// path in the body.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Object)]
    pub failed_without_effect_when: Option<Map<String, Value>>,
    /// The statuses after which the gate tries again.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub retry: Option<Vec<StatusRange>>,
    /// Maps field names in the payload to the names that the target uses.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = HashMap<String, String>)]
    pub names: Option<Map<String, Value>>,
    /// How long a write may take to appear in reads.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub reads_late_ms: Option<u32>,
    /// Present if the requests that write the records of one intent may overlap.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub parallel_writes: Option<bool>,
    /// How a `rest` destination reads records.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub read: Option<RestRead>,
    /// How a `rest` destination writes records.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub write: Option<RestWrite>,
    /// `etag` if every write sends `If-Match`, `ignore_etags` if none does, and otherwise `none`.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub precondition: Option<String>,
    /// The server of a `postgres` destination.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub connect: Option<PostgresServer>,
    /// The name of the table.
    #[serde(default, deserialize_with = "present", skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>)]
    pub table: Option<Option<String>>,
    /// The table's key column.
    #[serde(default, deserialize_with = "present", skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>)]
    pub key: Option<Option<String>>,
    /// The columns that intents may write. Null allows all.
    #[serde(default, deserialize_with = "present", skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<Vec<String>>)]
    pub columns: Option<Option<Vec<String>>>,
    /// The operations that an intent may perform on a record.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub operations: Option<Vec<String>>,
    /// The kinds of SQL statement that intents may send.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub statements: Option<Vec<String>>,
    /// The tables that triggers and cascades may change without a limit.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub also_changes: Option<Vec<String>>,
    /// The table in which the gate records its writes.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub effects: Option<String>,
    /// The time limit of a statement.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub statement_timeout_ms: Option<u32>,
    /// The time limit for getting a lock.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub lock_timeout_ms: Option<u32>,
    /// Which fields others may change between the preview and the write: `none`, or only fields
    /// that the intent does not write (`untouched`).
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub drift: Option<String>,
    /// The mail that an `smtp` destination sends.
    #[serde(flatten)]
    pub mail: Option<MailTemplate>,
    /// The number of calls that may run at once.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub concurrency: Option<u16>,
}

/// One or more HTTP statuses.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
#[serde(untagged)]
pub enum StatusRange {
    /// A single status.
    One(u16),
    /// An inclusive range, such as `200-299`.
    Range(String),
}

/// The template of a request to a target.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct HttpRequest {
    /// The HTTP method.
    pub method: String,
    /// The address, as written in the YAML document.
    pub url: String,
    /// The headers of the request.
    #[schema(value_type = HashMap<String, String>)]
    pub headers: Map<String, Value>,
    /// The template of the request's body.
    #[schema(required)]
    pub body: Option<String>,
    /// The time limit of a call.
    pub timeout_ms: u32,
}

/// How a destination reads records.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct RestRead {
    /// The template of a request to a target.
    #[serde(flatten)]
    pub request: HttpRequest,
    /// The number of records in one request.
    pub records_at_a_time: u32,
    /// The path of the list in the response.
    #[schema(required)]
    pub list: Option<String>,
    /// The path of the id in each item.
    #[schema(required)]
    pub id: Option<String>,
    /// The path of the fields in each item.
    #[schema(required)]
    pub fields: Option<String>,
}

/// How a destination writes records.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct RestWrite {
    /// The template of a request to a target.
    #[serde(flatten)]
    pub request: HttpRequest,
    /// The number of records in one request.
    pub records_at_a_time: u32,
    /// Where the response reports the result of each record.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub results: Option<RestResults>,
}

/// Where a response reports the result of each record.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct RestResults {
    /// The path of the list in the response.
    #[schema(required)]
    pub list: Option<String>,
    /// The path of the id in each item.
    #[schema(required)]
    pub id: Option<String>,
    /// The values that a result contains if its record was written, keyed by their path.
    #[schema(value_type = Object)]
    pub when: Map<String, Value>,
}

/// A connection to PostgreSQL.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct PostgresServer {
    /// The name or address of the server.
    pub host: String,
    /// The port of the server.
    pub port: u16,
    /// The name of the database.
    pub database: String,
    /// The user that the gate logs in as.
    pub user: String,
    /// A reference to the secret that contains the password.
    #[schema(required)]
    pub password: Option<String>,
    /// Either `require` or `off`.
    pub tls: String,
}

/// A connection to a mail server.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct MailServer {
    /// The name or address of the server.
    pub host: String,
    /// The port of the server.
    pub port: u16,
    /// How the connection is encrypted.
    pub tls: String,
    /// The user that the gate logs in as.
    #[schema(required)]
    pub user: Option<String>,
    /// A reference to the secret that contains the password.
    #[schema(required)]
    pub password: Option<String>,
}

/// The mail that an `smtp` destination sends.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct MailTemplate {
    /// The mail server.
    pub server: MailServer,
    /// The sender of the mail.
    pub from: String,
    /// The path of a list in the payload. Each item becomes one mail.
    #[schema(required)]
    pub each: Option<String>,
    /// The template of the recipients.
    pub to: String,
    /// The template of the subject.
    pub subject: String,
    /// The template of the plain text.
    #[schema(required)]
    pub text: Option<String>,
    /// The template of the HTML.
    #[schema(required)]
    pub html: Option<String>,
    /// The time limit of a call.
    pub timeout_ms: u32,
}
