//! Execution orders and their outcomes.

use serde::{Deserialize, Serialize};
use serde_json::Value;
use serde_json::value::RawValue;
use utoipa::ToSchema;

use crate::approvals::Evidence;
use crate::audit::Redaction;
use crate::enums::{Effect, OrderStatus, Phase, Status};
use crate::legacy::members::LegacyOrder;

/// A request for the execution order of an allowed intent.
#[derive(Debug, Clone, Default, Serialize, Deserialize, ToSchema)]
pub struct ExecuteRequest {
    /// A free-form label for how the execution order is run, such as `runner_exec` (the default).
    /// The gate records the label in the audit trail.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub mode: Option<String>,
    /// How long the order lasts without a heartbeat, from `5s` to `15m`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub lease: Option<String>,
}

/// A worker's request for an allowed intent.
#[derive(Debug, Clone, Default, Serialize, Deserialize, ToSchema)]
pub struct ClaimRequest {
    /// The names or patterns of the resources that the worker serves.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub destinations: Option<Vec<String>>,
    /// Claims only the rollbacks of calls that were reported with one of these names in
    /// `undo.function`. No other claim gets such a rollback.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub restores: Option<Vec<String>>,
    /// How long to wait for an intent, up to `60s`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub wait: Option<String>,
    /// How long the order lasts without a heartbeat, from `5s` to `15m`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub lease: Option<String>,
}

/// An execution order, which permits its holder to run an intent once.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct Order {
    /// The id of the execution order.
    pub execution_id: String,
    /// The id of the intent.
    pub intent_id: String,
    /// A free-form label for how the execution order is run, such as `runner_exec`.
    pub mode: String,
    /// Who runs the order: `gate` or `caller`.
    #[serde(default)]
    #[schema(required)]
    pub run_by: String,
    /// The guarded function whose earlier state was reported, if the call has changed that state.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub undo_function: Option<String>,
    /// The intent's resource.
    pub destination: String,
    /// The name of the action that the agent wants to perform. The default is the name of the
    /// resource.
    pub action: String,
    /// The path at which the intent can be read.
    pub payload_ref: String,
    /// The SHA-256 digest of the payload.
    #[schema(required)]
    pub payload_hash: Option<String>,
    /// The secret token for reporting the outcome. It is given only to a caller who may report.
    #[schema(required)]
    pub execution_token: Option<String>,
    /// The `Gate-Target-Key` with which the order was requested. It is given only with the token.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub target_key: Option<String>,
    /// The status of the order, such as `scheduled` or `succeeded`.
    #[schema(value_type = String)]
    pub status: OrderStatus,
    /// When the order was issued.
    #[schema(format = DateTime)]
    pub issued_at: String,
    /// When the order expires, even with heartbeats.
    #[schema(format = DateTime)]
    pub expires_at: String,
    /// When the order expires without another heartbeat.
    #[schema(required, format = DateTime)]
    pub lease_expires_at: Option<String>,
    /// When the action ran.
    #[schema(required, format = DateTime)]
    pub executed_at: Option<String>,
    /// What the action returned.
    #[schema(value_type = Option<Object>, required)]
    pub result: Option<Value>,
    /// The signed record of the reviewers' decision, if people decided.
    #[schema(required)]
    pub approval_evidence: Option<Evidence>,
    /// The number of this attempt, counted from 1.
    pub attempt: u32,
    /// A fencing token: a number that increases with each order, so that a target can refuse an
    /// outdated attempt.
    pub fence: u64,
    /// The W3C trace context of the submission, if it had one. Spans that name it as their parent
    /// continue the intent's trace.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub traceparent: Option<String>,
    /// Present if the intent's payload and texts were erased.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub redacted: Option<Redaction>,
    /// The older fields of an execution order.
    #[serde(flatten)]
    pub legacy: LegacyOrder,
}

/// An execution order with the data that is needed to run it.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct ClaimedOrder {
    /// An execution order, which permits its holder to run an intent once.
    #[serde(flatten)]
    pub order: Order,
    /// What the agent wants to write to, such as `crm.contacts`.
    pub resource: String,
    /// The revision of the payload. The agent's own payload is revision 1.
    #[serde(default)]
    #[schema(required)]
    pub revision: u32,
    /// The approved payload, which a reviewer may have revised.
    #[schema(value_type = Value)]
    pub payload: Box<RawValue>,
    /// Additional data that is stored with the intent.
    #[schema(value_type = Value)]
    pub metadata: Box<RawValue>,
    /// The number of records, if the gate can count them.
    #[schema(required)]
    pub record_count: Option<u64>,
}

/// An order after its lease was extended.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct Heartbeat {
    /// The id of the execution order.
    pub execution_id: String,
    /// The id of the intent.
    pub intent_id: String,
    /// The status of the order.
    #[schema(value_type = String)]
    pub status: OrderStatus,
    /// When the order expires without another heartbeat.
    #[schema(required, format = DateTime)]
    pub lease_expires_at: Option<String>,
    /// When the order expires, even with heartbeats.
    #[schema(format = DateTime)]
    pub expires_at: String,
}

/// The outcome of an execution order.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct ReportRequest {
    /// One of `succeeded`, `failed` or `in_doubt`.
    #[schema(value_type = String)]
    pub status: OrderStatus,
    /// How much a failed execution changed at the target: `none`, `partial` or `unknown`.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>)]
    pub effect: Option<Effect>,
    /// What the action returned.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Object)]
    pub result: Option<Value>,
    /// When the action ran.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(format = DateTime)]
    pub executed_at: Option<String>,
    /// What a worker needs to undo a successful write.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub undo: Option<KeptStates>,
}

/// What the caller read at the target right before and right after its write.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct KeptStates {
    /// The name under which a worker claims the rollback.
    pub function: String,
    /// The state that a rollback restores, up to 1 MiB.
    pub before: Value,
    /// The state that the target must still have at a rollback, up to 1 MiB.
    pub after: Value,
}

impl ReportRequest {
    /// Returns a report that has only a status.
    #[must_use]
    pub fn new(status: OrderStatus) -> Self {
        Self { status, effect: None, result: None, executed_at: None, undo: None }
    }
}

/// The real outcome of an intent that is in doubt, as determined by a reviewer.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct ResolveRequest {
    /// Either `succeeded` or `failed`.
    #[schema(value_type = String)]
    pub outcome: OrderStatus,
    /// How much a failed execution changed at the target: `none`, `partial` or `unknown`.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>)]
    pub effect: Option<Effect>,
    /// How the reviewer determined the outcome.
    pub reason: String,
}

/// An intent that is no longer in doubt.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct Resolved {
    /// The id of the intent.
    pub intent_id: String,
    /// The status of the intent, such as `pending_approval` or `approved`. It is less specific than
    /// the phase.
    #[schema(value_type = String)]
    pub status: Status,
    /// The phase of the intent, such as `held`, `allowed` or `succeeded`.
    #[schema(value_type = String)]
    pub phase: Phase,
    /// How much a failed execution changed at the target: `none`, `partial` or `unknown`.
    #[schema(value_type = Option<String>, required)]
    pub effect: Option<Effect>,
    /// The reason, which is recorded in the audit log.
    #[schema(required)]
    pub reason: Option<String>,
}
