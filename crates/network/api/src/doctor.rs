//! The checks of `qgate doctor`.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::enums::CheckResult;

/// What to check in the caller's namespace. A request that selects nothing checks everything.
#[derive(Debug, Clone, Default, Serialize, Deserialize, ToSchema)]
pub struct DoctorRequest {
    /// The names of stored destinations.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub destinations: Vec<String>,
    /// The names of stored channels.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub channels: Vec<String>,
    /// The names of stored sinks.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub sinks: Vec<String>,
    /// Selects the destinations that rules read, through look-ups or `before`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub lookups: Option<bool>,
    /// Selects the counts of reviewers, for each rule and for an undo.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub reviewers: Option<bool>,
    /// Sends one test message through each channel that is checked.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub send_test: Option<bool>,
}

/// The results of all checks.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct DoctorReport {
    /// The ids of the voters that were asked.
    pub voters: Vec<u64>,
    /// The checks. Those with the same result on several nodes are listed once.
    pub checks: Vec<DoctorCheck>,
    /// The number of checks with the result `problem`.
    pub problems: usize,
    /// The number of checks with the result `warning`.
    pub warnings: usize,
    /// The number of checks with the result `not_tried`.
    pub not_tried: usize,
}

/// The result of one check.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct DoctorCheck {
    /// What was checked: `cluster`, `destination`, `channel`, `sink`, `policies` or `backup`.
    pub kind: String,
    /// The name of the destination, the channel or the sink.
    #[schema(required)]
    pub name: Option<String>,
    /// The name of the check, such as `address`, `tls`, `login` or `grants`.
    pub check: String,
    /// One of `ok`, `problem`, `warning` or `not_tried`.
    #[schema(value_type = String)]
    pub result: CheckResult,
    /// What was found, or why the check was not tried. It can be empty if the result is `ok`.
    pub message: String,
    /// What to do about a problem or a warning.
    #[schema(required)]
    pub cure: Option<String>,
    /// The SQL statements that the cure refers to.
    pub sql: Vec<String>,
    /// The ids of the nodes with this result. It is empty if the check depends on no node.
    pub nodes: Vec<u64>,
}

impl DoctorRequest {
    /// Whether it selects nothing in particular.
    #[must_use]
    pub fn is_for_everything(&self) -> bool {
        [&self.destinations, &self.channels, &self.sinks].iter().all(|names| names.is_empty())
            && ![self.lookups, self.reviewers].contains(&Some(true))
    }
}

impl DoctorCheck {
    /// A result without a cure, which depends on no node.
    #[must_use]
    pub fn new(
        kind: &str,
        name: Option<&str>,
        check: &str,
        result: CheckResult,
        message: impl Into<String>,
    ) -> Self {
        Self {
            kind: kind.to_owned(),
            name: name.map(str::to_owned),
            check: check.to_owned(),
            result,
            message: message.into(),
            cure: None,
            sql: Vec::new(),
            nodes: Vec::new(),
        }
    }

    /// The same with a cure.
    #[must_use]
    pub fn with_cure(self, cure: impl Into<String>) -> Self {
        Self { cure: Some(cure.into()), ..self }
    }
}
