//! What an open intent waits for.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::enums::WaitKind;

/// What has to happen next for an open intent.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct WaitingFor {
    /// `read` (the gate reads from a target), `people`, `nobody`, `caller`, `turn`, `freeze`,
    /// `suspended_agent`, `target` or `resolution`.
    #[schema(value_type = String)]
    pub kind: WaitKind,
    /// For `read`: `preview`, `preview_failed`, `lookup_failed` or `successor`. For `nobody`:
    /// `too_few_approvers`, `blocked`, `block_unchecked`, `limit_reached`, `agent_revoked` or
    /// `duplicate`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub cause: Option<String>,
    /// A human-readable explanation.
    pub message: String,
    /// For `people`: the groups and the named people whose approvals are missing. It is absent if
    /// any reviewer may approve, and if the caller is an agent.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub approvers: Vec<String>,
}
