//! Durable rows of outgoing work: destinations and channels in force, the executor, webhooks,
//! notifications. The rules for fields are those of [`crate::rows`].

use alloc::boxed::Box;
use alloc::string::String;
use alloc::vec::Vec;

use minicbor::{Decode, Encode};
use types::{AgentId, DeliveryId, Digest, IntentId, LogIndex, LogTime, NodeId, Notice, WebhookId};

/// The version of a set of destinations, channels or sinks.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub struct SetHead {
    /// From 1.
    #[n(0)]
    pub version: u64,
    /// Over the names and bytes of its documents.
    #[n(1)]
    pub digest: Digest,
    /// When it was applied.
    #[n(2)]
    pub applied_at: LogTime,
    /// By whom.
    #[n(3)]
    pub by: AgentId,
}

/// The sets in force in a namespace.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Encode, Decode)]
pub struct SettingsHead {
    /// Destinations; `None` before the first set.
    #[n(0)]
    pub destinations: Option<SetHead>,
    /// Channels; `None` before the first set.
    #[n(1)]
    pub channels: Option<SetHead>,
    /// Sinks; `None` before the first set.
    #[n(2)]
    pub sinks: Option<SetHead>,
}

/// The present executor.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub struct ExecutorRow {
    /// Log index at which it began.
    #[n(0)]
    pub epoch: LogIndex,
    /// Where it runs.
    #[n(1)]
    pub node: NodeId,
}

/// A webhook for the decision on one intent.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct WebhookRow {
    /// Its id.
    #[n(0)]
    pub id: WebhookId,
    /// Its URL.
    #[n(1)]
    pub url: String,
    /// Its signing key, sealed with the data key of the nodes; empty if there is none.
    #[cbor(n(2), with = "minicbor::bytes")]
    pub secret_sealed: Vec<u8>,
    /// Who registered it last.
    #[n(3)]
    pub by: AgentId,
    /// When.
    #[n(4)]
    pub at: LogTime,
    /// Events that it is notified of besides decisions.
    #[n(5)]
    pub events: Option<Vec<Notice>>,
}

impl WebhookRow {
    /// The decisions of people, which every webhook is notified of.
    pub const DECISIONS: [Notice; 3] = [Notice::Approved, Notice::Rejected, Notice::Cancelled];
    /// The events that a webhook can ask for in addition.
    pub const OUTCOMES: [Notice; 4] =
        [Notice::Expired, Notice::Executed, Notice::Failed, Notice::InDoubt];

    /// Whether it is notified of this event.
    pub(crate) fn wants(&self, notice: Notice) -> bool {
        Self::DECISIONS.iter().chain(self.events.iter().flatten()).any(|wanted| *wanted == notice)
    }
}

/// One notification to one receiver.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct DeliveryRow {
    /// Its id.
    #[n(0)]
    pub id: DeliveryId,
    /// To whom.
    #[n(1)]
    pub to: Receiver,
    /// About which intent.
    #[n(2)]
    pub intent: IntentId,
    /// The event.
    #[n(3)]
    pub notice: Notice,
    /// When it happened.
    #[n(4)]
    pub fired_at: LogTime,
    /// Who did it: a name at that time, or `system`.
    #[n(5)]
    pub actor: String,
    /// Their reason.
    #[n(6)]
    pub reason: Option<String>,
    /// Attempts so far.
    #[n(7)]
    pub attempts: u32,
    /// Its status.
    #[n(8)]
    pub status: DeliveryStatus,
    /// When the next attempt is due, or when it ended.
    #[n(9)]
    pub at: LogTime,
    /// Why the newest attempt failed.
    #[n(10)]
    pub error: Option<String>,
    /// The message with buttons that it became.
    #[n(11)]
    pub posted: Option<Box<PostedMessage>>,
    /// The earlier message that it rewrites without buttons; it is no new message then.
    #[n(12)]
    pub updates: Option<Box<PostedMessage>>,
}

/// A message in Slack whose buttons decide an intent.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct PostedMessage {
    /// The id of the Slack channel that has it.
    #[n(0)]
    pub conversation: String,
    /// Its id there.
    #[n(1)]
    pub ts: String,
    /// The approval digest of its buttons.
    #[n(2)]
    pub digest: Digest,
}

/// What an attempt has shown besides success or failure.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub enum DeliveryOutcome {
    /// It was delivered as a message with buttons.
    #[n(0)]
    Posted(#[n(0)] Box<PostedMessage>),
    /// It failed, and another attempt would not help.
    #[n(1)]
    Final,
}

/// The receiver of a notification.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub enum Receiver {
    /// A channel, by name.
    #[n(0)]
    Channel(#[n(0)] String),
    /// The webhook of the intent.
    #[n(1)]
    Webhook(#[n(0)] WebhookId),
}

/// The status of a notification.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
#[cbor(index_only)]
pub enum DeliveryStatus {
    /// Another attempt is due.
    #[n(0)]
    Pending,
    /// The receiver accepted it.
    #[n(1)]
    Delivered,
    /// The last attempt failed.
    #[n(2)]
    Failed,
}

impl DeliveryStatus {
    /// The name used on the wire.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::Pending => "pending",
            Self::Delivered => "delivered",
            Self::Failed => "failed",
        }
    }
}
