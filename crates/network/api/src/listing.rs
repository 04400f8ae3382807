//! Lists of intents.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::changes::{ChangeSummary, DecidedBy};
use crate::intents::IntentSummary;
use crate::payloads::Description;

/// An intent in a list.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct ListedIntent {
    /// The fields that an intent has both in a list and on its own.
    #[serde(flatten)]
    pub summary: IntentSummary,
    /// A short, human-readable description of an intent.
    #[serde(flatten)]
    pub description: Description,
    /// The name of the agent.
    #[schema(required)]
    pub agent_name: Option<String>,
    /// Present if the caller may not see the intent's content. The row then has the id, resource,
    /// agent, phase and times, and the other members are empty or placeholders.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub restricted: Option<bool>,
    /// The old and new values in short, if the gate has read the target.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub changes: Option<ChangeSummary>,
    /// While it is held, its first reason as a plain sentence for people. The wording may change
    /// with any release.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub reason_sentence: Option<String>,
    /// Who allowed or stopped it. It is absent while it is held, and if it expired undecided.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub decided_by: Option<DecidedBy>,
}

/// A page of intents. A filtered page can be empty and still have a next page.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct IntentList {
    /// The number of items in this response.
    pub count: usize,
    /// Send this as `before` to get the next page. It is null on the last page.
    #[schema(required)]
    pub next: Option<String>,
    /// The intents, newest first.
    pub intents: Vec<ListedIntent>,
    /// Present if archived intents are left out. All of them were submitted before this time.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(format = DateTime, nullable = false)]
    pub live_since: Option<String>,
}
