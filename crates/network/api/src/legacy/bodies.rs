//! The bodies of routes that only the older product's clients call.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::listing::ListedIntent;

/// A page of intents, which older clients call proposals.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
#[schema(deprecated)]
pub struct ProposalList {
    /// The number of items in this response.
    pub count: usize,
    /// Send this as `before` to get the next page. It is null on the last page.
    #[schema(required)]
    pub next: Option<String>,
    /// The intents, newest first.
    pub proposals: Vec<ListedIntent>,
    /// Present if archived intents are left out. All of them were submitted before this time.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(format = DateTime, nullable = false)]
    pub live_since: Option<String>,
}

/// A webhook for one intent. Use a notification channel instead.
#[derive(Debug, Clone, Default, Serialize, Deserialize, ToSchema)]
#[schema(deprecated)]
#[serde(rename_all = "camelCase")]
pub struct WebhookRequest {
    /// The id of the intent.
    pub intent_id: String,
    /// The address to notify.
    pub url: String,
    /// The secret with which notifications are signed.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub secret: Option<String>,
    /// The outcomes to send in addition to the decision.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub events: Option<Vec<String>>,
}

/// A registered webhook.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
#[schema(deprecated)]
#[serde(rename_all = "camelCase")]
pub struct WebhookRegistered {
    /// Always true.
    pub registered: bool,
    /// The id of the webhook.
    pub webhook_id: String,
    /// The id of the intent.
    pub intent_id: String,
    /// The address to notify.
    pub url: String,
}
