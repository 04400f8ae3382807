//! Selections of intents, and their totals.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// The filters that select intents. An intent must match all that are given.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct Selection {
    /// Only intents of the agent with this name or id.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub agent: Option<String>,
    /// Only intents for this resource, or for a pattern such as `crm.*`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub resource: Option<String>,
    /// Only intents submitted at or after this time or date.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub since: Option<String>,
    /// Only intents submitted before this time or date.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub until: Option<String>,
    /// Only intents of this run. Agents choose their runs, so give `agent` too.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub run: Option<String>,
    /// Only intents about this declared subject, as `NAME=ID` or `ID`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub subject: Option<String>,
    /// Only intents with this value in a payload field such as `id` or `order_id`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub record: Option<String>,
    /// Only intents that are now in one of these phases, separated by commas.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub outcome: Option<String>,
    /// Only intents that contain this text, ignoring case, or the intent with this id.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub search: Option<String>,
    /// Only intents that the reviewer with this name or id approved.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub approver: Option<String>,
}

impl Selection {
    /// The name and the value of each filter that is not blank.
    pub fn pairs(&self) -> impl Iterator<Item = (&'static str, &str)> {
        let all = [
            ("agent", &self.agent),
            ("resource", &self.resource),
            ("since", &self.since),
            ("until", &self.until),
            ("run", &self.run),
            ("subject", &self.subject),
            ("record", &self.record),
            ("outcome", &self.outcome),
            ("search", &self.search),
            ("approver", &self.approver),
        ];
        let given = all.into_iter().filter_map(|(name, value)| Some((name, value.as_deref()?)));
        given.filter(|(_, value)| !value.trim().is_empty())
    }

    /// Whether it has no filter, and so selects every intent.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.pairs().next().is_none()
    }
}

/// The counts and sums of selected intents.
#[derive(Debug, Clone, Default, Serialize, Deserialize, ToSchema)]
pub struct Totals {
    /// What the intents are grouped by.
    pub group_by: Vec<String>,
    /// The groups, beginning with the one that has the newest intent.
    pub groups: Vec<TotalsGroup>,
    /// The number of selected intents that are hidden from you, and so are in no group.
    pub restricted: u64,
    /// If this is not null, the totals are partial. Pass it as `before`, and add up the answers.
    #[schema(required)]
    pub next: Option<String>,
    /// Present if archived intents are left out. All of them were submitted before this time.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(format = DateTime, nullable = false)]
    pub live_since: Option<String>,
}

/// The totals of the intents that have the same keys.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct TotalsGroup {
    /// The value for each entry of `group_by`, or null if these intents have none.
    pub keys: Vec<Option<String>>,
    /// The agent's name, if the intents are grouped by agent.
    #[schema(required)]
    pub agent_name: Option<String>,
    /// The number of intents.
    pub intents: u64,
    /// The number of their records, where it is known.
    pub records: u64,
    /// The number of intents in each phase.
    pub outcomes: BTreeMap<String, u64>,
    /// How many of the succeeded intents have been undone since, at least in part.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub undone: u64,
    /// When the oldest intent was submitted.
    #[schema(format = DateTime)]
    pub first_at: String,
    /// When the newest intent was submitted.
    #[schema(format = DateTime)]
    pub last_at: String,
    /// The sum of the declared amounts in each currency.
    pub amounts: Vec<AmountSum>,
    /// The number of intents whose declared amount was erased or cannot be computed.
    pub unknown_amounts: u64,
}

/// The sum of amounts in one currency.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct AmountSum {
    /// The currency's code, such as `USD`.
    pub currency: String,
    /// The exact sum in major units, such as `120.50`.
    pub sum: String,
    /// The number of intents in the sum.
    pub intents: u64,
}

#[expect(clippy::trivially_copy_pass_by_ref, reason = "serde passes a reference")]
fn is_zero(number: &u64) -> bool {
    *number == 0
}
