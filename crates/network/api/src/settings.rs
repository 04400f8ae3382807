//! Channels, sinks, and what their documents share with those of destinations.

use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};
use utoipa::ToSchema;

use crate::common::Diagnostic;
use crate::destinations::MailServer;
use crate::enums::DeliveryStatus;

/// The active version of a set of documents.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct SetVersion {
    /// The number of items in this response.
    pub count: usize,
    /// The version of the set of documents. Send it in `If-Match` to make a change only if the set
    /// is still at this version.
    pub version: u64,
    /// The digest of the whole set of documents.
    #[schema(required)]
    pub digest: Option<String>,
    /// When this version was applied.
    #[schema(required, format = DateTime)]
    pub applied_at: Option<String>,
    /// The id of the admin who applied this version.
    #[schema(required)]
    pub applied_by: Option<String>,
}

/// A document as it was written.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct Document {
    /// The name of the document.
    pub name: String,
    /// The text of the document.
    pub yaml: String,
    /// The version of the set of documents. Send it in `If-Match` to make a change only if the set
    /// is still at this version.
    pub version: u64,
    /// The digest of the document.
    pub digest: String,
    /// When this version was applied.
    #[schema(format = DateTime)]
    pub applied_at: String,
    /// The id of the admin who applied this version.
    pub applied_by: String,
}

/// A set of documents after it was replaced.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct SetApplied {
    /// The version of the set of documents. Send it in `If-Match` to make a change only if the set
    /// is still at this version.
    pub version: u64,
    /// The digest of the whole set of documents.
    pub digest: String,
    /// Whether the set differs from the previous one.
    pub changed: bool,
    /// Warnings about look-ups that no destination can answer after the change.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub warnings: Vec<Diagnostic>,
}

/// A destination, channel or sink that was created or replaced.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct DocumentSaved {
    /// The name of the document.
    pub name: String,
    /// The `kind` in the document.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub kind: Option<String>,
    /// The destination's delivery guarantee, in words.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub promise: Option<String>,
    /// The digest of the document.
    #[schema(required)]
    pub digest: Option<String>,
    /// The version of the set of documents. Send it in `If-Match` to make a change only if the set
    /// is still at this version.
    pub version: u64,
    /// The digest of the whole set of documents.
    pub set_digest: String,
    /// Whether the set differs from the previous one.
    pub changed: bool,
    /// Warnings about look-ups that no destination can answer after the change.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub warnings: Vec<Diagnostic>,
}

/// A destination, channel or sink that was deleted.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct DocumentDeleted {
    /// The name of the document.
    pub name: String,
    /// Always true.
    pub deleted: bool,
    /// The version of the set of documents. Send it in `If-Match` to make a change only if the set
    /// is still at this version.
    pub version: u64,
    /// The digest of the whole set of documents.
    pub set_digest: String,
    /// Whether the set differs from the previous one.
    pub changed: bool,
    /// Warnings about look-ups that no destination can answer after the change.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub warnings: Vec<Diagnostic>,
}

/// A set of channels that replaces the active one.
#[derive(Debug, Clone, Default, Serialize, Deserialize, ToSchema)]
pub struct ChannelsRequest {
    /// The YAML documents by name.
    #[schema(value_type = HashMap<String, String>)]
    pub channels: Map<String, Value>,
}

/// The channels after they were replaced.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct ChannelsApplied {
    /// The names of the channels.
    pub channels: Vec<String>,
    /// A set of documents after it was replaced.
    #[serde(flatten)]
    pub set: SetApplied,
}

/// The active channels.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct ChannelList {
    /// The channels.
    pub channels: Vec<ListedChannel>,
    /// The active version of a set of documents.
    #[serde(flatten)]
    pub set: SetVersion,
}

/// A channel in a list.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct ListedChannel {
    /// The settings of a channel. Secrets appear only by name.
    #[serde(flatten)]
    pub compiled: CompiledChannel,
    /// The name of the channel.
    pub name: String,
    /// The digest of the document.
    pub digest: String,
    /// The version of the set of documents. Send it in `If-Match` to make a change only if the set
    /// is still at this version.
    pub version: u64,
}

/// A channel's document and its settings.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct Channel {
    /// A document as it was written.
    #[serde(flatten)]
    pub document: Document,
    /// The kind of the channel, such as `webhook` or `email`.
    pub kind: String,
    /// The settings, with defaults filled in.
    pub compiled: CompiledChannel,
}

/// The settings of a channel. Secrets appear only by name.
#[derive(Debug, Clone, Default, Serialize, Deserialize, ToSchema)]
pub struct CompiledChannel {
    /// The kind of the channel, such as `webhook` or `email`.
    pub kind: String,
    /// The address, as written in the YAML document.
    pub url: String,
    /// Whether a signing secret is set.
    pub signed: bool,
    /// The events that cause a notification.
    pub events: Vec<String>,
    /// The names or patterns of the resources that the channel covers.
    pub resources: Vec<String>,
    /// Limits the channel to intents that need an approval from one of these groups.
    #[serde(default)]
    #[schema(required)]
    pub groups: Vec<String>,
    /// Whether messages show values of the payload.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub show_values: Option<bool>,
    /// The id of the Slack conversation.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub channel: Option<String>,
    /// Maps each Slack member's id to the id of the corresponding reviewer.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = HashMap<String, String>)]
    pub users: Option<Map<String, Value>>,
    /// The mail server.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub server: Option<MailServer>,
    /// The sender of the mail.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub from: Option<String>,
    /// The recipients of the mail.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub to: Option<Vec<String>>,
    /// The headers of the request.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = HashMap<String, String>)]
    pub headers: Option<Map<String, Value>>,
    /// The template of the request's body.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub body: Option<String>,
    /// Whether several notifications can be merged into one.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub merge: Option<bool>,
}

/// A page of a channel's deliveries.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct DeliveryList {
    /// The deliveries, newest first.
    pub deliveries: Vec<Delivery>,
    /// The number of items in this response.
    pub count: usize,
    /// Send this as `before` to get the next page. It is null on the last page.
    #[schema(required)]
    pub next: Option<String>,
}

/// The delivery of one notification.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct Delivery {
    /// The id of the delivery.
    pub id: String,
    /// The id of the intent. It is empty for the event `delegated`.
    pub intent_id: String,
    /// The name of the event.
    pub event: String,
    /// Whether the delivery edits an earlier message.
    #[serde(default)]
    #[schema(required)]
    pub updates_message: bool,
    /// One of `pending`, `delivered` or `failed`.
    #[schema(value_type = String)]
    pub status: DeliveryStatus,
    /// The number of attempts so far.
    pub attempts: u32,
    /// Why the last attempt failed.
    #[schema(required)]
    pub error: Option<String>,
    /// When the event happened.
    #[schema(format = DateTime)]
    pub fired_at: String,
    /// When the gate will try again.
    #[schema(required, format = DateTime)]
    pub next_attempt_at: Option<String>,
    /// When the notification was delivered, or when the gate stopped trying.
    #[schema(required, format = DateTime)]
    pub ended_at: Option<String>,
}

/// A set of sinks that replaces the active one.
#[derive(Debug, Clone, Default, Serialize, Deserialize, ToSchema)]
pub struct SinksRequest {
    /// The YAML documents by name.
    #[schema(value_type = HashMap<String, String>)]
    pub sinks: Map<String, Value>,
}

/// The sinks after they were replaced.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct SinksApplied {
    /// The names of the sinks.
    pub sinks: Vec<String>,
    /// A set of documents after it was replaced.
    #[serde(flatten)]
    pub set: SetApplied,
}

/// The active sinks of the audit log.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct SinkList {
    /// The sinks.
    pub sinks: Vec<ListedSink>,
    /// The active version of a set of documents.
    #[serde(flatten)]
    pub set: SetVersion,
}

/// A sink in a list.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct ListedSink {
    /// The name of the sink.
    pub name: String,
    /// Where a sink sends the audit log, and how much it has sent.
    #[serde(flatten)]
    pub state: SinkState,
    /// The digest of the document.
    pub digest: String,
}

/// A sink's document and its progress.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct Sink {
    /// A document as it was written.
    #[serde(flatten)]
    pub document: Document,
    /// Where a sink sends the audit log, and how much it has sent.
    #[serde(flatten)]
    pub state: SinkState,
}

/// Where a sink sends the audit log, and how much it has sent.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct SinkState {
    /// The kind of the sink, such as `webhook` or `syslog`.
    pub kind: String,
    /// The address, as written in the YAML document.
    #[schema(required)]
    pub to: Option<String>,
    /// Whether a signing secret is set.
    pub signed: bool,
    /// Where in the audit log the sink started: at the `beginning`, or with new entries only
    /// (`now`).
    pub from: String,
    /// The sequence number of the next audit entry to send.
    pub next_leaf: u64,
    /// The number of audit entries that have not been sent yet.
    pub lag_leaves: u64,
    /// When the oldest unsent audit entry was recorded.
    #[schema(required, format = DateTime)]
    pub lag_since: Option<String>,
    /// Why the last attempt failed.
    #[schema(required)]
    pub fault: Option<String>,
}
