//! Checking changes of groups, destinations, channels, sinks and policies together.

use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};
use utoipa::ToSchema;

use crate::common::Diagnostic;

/// Changes to check. Anything that the request does not name counts as unchanged.
#[derive(Debug, Clone, Default, Serialize, Deserialize, ToSchema)]
pub struct ConfigurationCheckRequest {
    /// The groups by name, each as the body of `PUT /v1/groups/{name}`. Null stands for a
    /// deletion.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<HashMap<String, Value>>)]
    pub groups: Option<Map<String, Value>>,
    /// The YAML documents of destinations by name. Null stands for a deletion.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<HashMap<String, Option<String>>>)]
    pub destinations: Option<Map<String, Value>>,
    /// The YAML documents of channels by name. Null stands for a deletion.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<HashMap<String, Option<String>>>)]
    pub channels: Option<Map<String, Value>>,
    /// The YAML documents of sinks by name. Null stands for a deletion.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<HashMap<String, Option<String>>>)]
    pub sinks: Option<Map<String, Value>>,
    /// The complete set of policies, as YAML documents by id. Without it, no policy is checked.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<HashMap<String, String>>)]
    pub policies: Option<Map<String, Value>>,
    /// Whether a rule whose groups have too few members is a warning instead of a problem.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub allow_missing_members: Option<bool>,
}

/// What the check found. Each `file` has the form `destinations/crm.yaml`.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct ConfigurationCheck {
    /// The reasons why a change would be refused, or a look-up would fail.
    pub problems: Vec<Diagnostic>,
    /// Probable mistakes in the policies that would not stop them from being applied.
    pub warnings: Vec<Diagnostic>,
    /// What the gate would forget: the histories of rules, and data beyond a shorter retention.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub losses: Vec<String>,
}
