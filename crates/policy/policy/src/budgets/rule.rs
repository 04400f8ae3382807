//! The durable forms of `budgets`, `require_earlier` and `hold_after`.

use alloc::string::String;
use alloc::vec::Vec;

use minicbor::{Decode, Encode};
use types::{Digest, glob};

use super::calendar::Window;
use super::charge::AccountGroup;
use super::quantity::Quantity;

/// The key of a list of budgets.
pub const BUDGETS: &str = "budgets";
/// The key of the rule that asks for an earlier success.
pub const REQUIRE_EARLIER: &str = "require_earlier";
/// The key of the rule that objects to an earlier intent.
pub const HOLD_AFTER: &str = "hold_after";

/// One budget. Each entry of `budgets` is a rule of its own.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct Budget {
    /// Unique in its gate.
    #[n(0)]
    pub name: String,
    /// What is added up.
    #[n(1)]
    pub measure: Measure,
    /// The expression of the limit.
    #[n(2)]
    pub max: String,
    /// The limit, if `max` is a plain number.
    #[n(3)]
    pub fixed_max: Option<Quantity>,
    /// The expressions of the key.
    #[n(4)]
    pub per: Vec<String>,
    /// How long a booking counts.
    #[n(5)]
    pub window: Window,
    /// The ISO 4217 code of the amounts.
    #[n(6)]
    pub currency: Option<String>,
    /// Whether it blocks an intent that does not fit, instead of holding it.
    #[n(7)]
    pub blocks: bool,
    /// Whether it was written as `require_approval_over: {over, within}`.
    #[n(8)]
    pub is_short_form: bool,
    /// Whether the key comes from the target, so that reasons must not show it to the agent.
    #[n(9)]
    pub hides_key: bool,
}

/// What a budget adds up.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub enum Measure {
    /// One for each intent, or for each record if the key is a record's.
    #[n(0)]
    Count,
    /// `sum`: the value of this expression.
    #[n(1)]
    Sum(#[n(0)] String),
    /// `distinct`: one for each different value of this expression.
    #[n(2)]
    Distinct(#[n(0)] String),
}

impl Budget {
    /// Identifies its totals in the scope with this [digest](crate::PolicySet::scope_digest).
    ///
    /// They survive a new `max`, `within` or `sum`. They start empty where old bookings would mean
    /// something else: with another key, currency, period of the calendar or kind of measure.
    #[must_use]
    pub fn group(&self, scope: &Digest) -> AccountGroup {
        let measure: &[u8] = match self.measure {
            Measure::Count => b"count",
            Measure::Sum(_) => b"sum",
            Measure::Distinct(_) => b"distinct",
        };
        let (period, zone) = match &self.window {
            Window::Sliding(_) => ("", ""),
            Window::Calendar(period, zone) => (period.name(), zone.name.as_str()),
        };
        let currency = self.currency.as_deref().unwrap_or_default();
        let per: String = self.per.join(",").split_whitespace().collect();
        let texts = [&self.name, period, zone, currency, &per].map(str::as_bytes);
        AccountGroup::from_parts(&[&[b"budget", &scope.0[..], measure][..], &texts].concat())
    }

    /// The unit of its amounts, where that is known.
    #[must_use]
    pub fn unit(&self) -> Option<&str> {
        match &self.measure {
            Measure::Sum(source) if source == "count" => Some("records"),
            _ => self.currency.as_deref(),
        }
    }
}

/// `require_earlier` or `hold_after`.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct Order {
    /// True for `require_earlier`.
    #[n(0)]
    pub is_required: bool,
    /// The resource of the earlier intent, or a pattern.
    #[n(1)]
    pub resource: String,
    /// The expressions of the key in the intent that is judged.
    #[n(2)]
    pub same: Vec<String>,
    /// The expressions of the key in the earlier intent.
    #[n(3)]
    pub same_as: Vec<String>,
    /// How long an earlier intent counts.
    #[n(4)]
    pub within_ms: u64,
    /// Whether it blocks the intent instead of holding it.
    #[n(5)]
    pub blocks: bool,
    /// Whether the key comes from the target, so that reasons must not show it to the agent.
    #[n(6)]
    pub hides_key: bool,
    /// Whether its gate is in shadow mode, so that it shares no marks with enforced rules.
    #[cbor(n(7), skip_if = "types::codec::is_false")]
    pub is_shadow: bool,
    /// The rest of a list that was written as `resource`; from feature level 16 on.
    #[cbor(n(8), skip_if = "Vec::is_empty")]
    pub other_resources: Vec<String>,
}

impl Order {
    /// Its resources and patterns.
    pub fn resources(&self) -> impl Iterator<Item = &str> {
        core::iter::once(&self.resource).chain(&self.other_resources).map(String::as_str)
    }

    /// Whether an intent to this resource counts as an earlier one.
    #[must_use]
    pub fn watches(&self, resource: &str) -> bool {
        self.resources().any(|pattern| glob::matches(pattern, resource))
    }

    /// Its resources as messages name them, each in backticks.
    #[must_use]
    pub fn shown_resources(&self) -> String {
        alloc::format!("`{}`", self.resources().collect::<Vec<_>>().join("` or `"))
    }

    /// The rule's key in a document.
    #[must_use]
    pub fn key(&self) -> &'static str {
        if self.is_required { REQUIRE_EARLIER } else { HOLD_AFTER }
    }

    /// Identifies the marks that it looks for. They depend on neither its gate nor its window.
    #[must_use]
    pub fn group(&self) -> AccountGroup {
        // No name contains a line break.
        let resources = self.resources().collect::<Vec<_>>().join("\n");
        let own = self.is_shadow.then_some("shadow").into_iter().chain([self.key(), &resources]);
        let parts = own.chain(self.same_as.iter().map(String::as_str));
        AccountGroup::from_parts(&parts.map(str::as_bytes).collect::<Vec<_>>())
    }
}
