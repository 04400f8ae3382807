//! Errors without an answer of the ledger, and the error codes of all interfaces.

use ledger::Fault;
use platform::TaskError;
use types::FreezeId;

use crate::log::{ChangeError, ProposeError};
use crate::pool::Panicked;

/// Why a request failed.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum GateError {
    /// The log gave no reply.
    #[error(transparent)]
    Log(#[from] ProposeError),
    /// The cluster's membership was not changed, or that is unknown.
    #[error(transparent)]
    Change(#[from] ChangeError),
    /// State on this node cannot be read.
    #[error("this node cannot read its state and leaves service; use another node")]
    Fault(Fault),
    /// A long read did not get its turn in time.
    #[error("this node is busy with other long reads; retry in a moment, or use another node")]
    ReadsBusy,
    /// No header, or another scheme than `Bearer`.
    #[error("send the header `Authorization: Bearer <API key>`")]
    NoKey,
    /// No such key, or it has expired.
    #[error("the API key is not valid; ask an admin for one")]
    UnknownKey,
    /// The principal was suspended or revoked.
    #[error("this principal is {status}{next}", status = .0, next = ledger::what_next(.0))]
    Inactive(&'static str),
    /// The role does not allow it.
    #[error("{0}")]
    Forbidden(String),
    /// A payload with more records than one intent may have.
    #[error("a payload has at most {} records; send several intents", types::limits::RECORDS_MAX)]
    TooManyRecords,
    /// Policy documents do not compile.
    #[error("the policy documents are not valid")]
    InvalidPolicy(Vec<policy::Problem>),
    /// A destination's document cannot be used.
    #[error("the destination is not valid")]
    InvalidDestination(Vec<policy::Problem>),
    /// A channel's document cannot be used.
    #[error("the channel is not valid")]
    InvalidChannel(Vec<policy::Problem>),
    /// A sink's document cannot be used.
    #[error("the sink is not valid")]
    InvalidSink(Vec<policy::Problem>),
    /// Destinations, or channels, kept changing while one of them was put or deleted.
    #[error("these documents kept changing during the request; retry it")]
    SettingsMoving,
    /// Policies kept changing while the request was judged.
    #[error("policies kept changing during the request; retry it")]
    PolicyMoving,
    /// Every generated id is in use already.
    #[error("no unused id was found: this node's clock was set back; synchronize it and retry")]
    NoFreeId,
    /// A freeze is in force, but no executor has reported which calls are running.
    #[error(
        "{0} is in force and prevents further claims, but no leader has settled it in time: a call \
         that was already claimed may still start; poll the freeze until it is settled"
    )]
    Unsettled(FreezeId),
    /// A freeze ended before the request for it was answered.
    #[error("{0} ended before it was settled: it stops nothing")]
    FreezeEnded(FreezeId),
    /// Not every node may know the feature yet.
    #[error(
        "{what} needs feature level {needed}, and the cluster has {level}; once every node is \
         upgraded, an admin runs `qgate cluster raise-level`"
    )]
    LevelTooLow {
        /// The feature.
        what: &'static str,
        /// Its level.
        needed: u32,
        /// The level in force.
        level: u32,
    },
    /// A quota is exhausted.
    #[error(transparent)]
    Quota(Box<ledger::Exhausted>),
    /// It does not exist.
    #[error("{0}")]
    NotFound(&'static str),
}

impl From<Panicked> for GateError {
    fn from(_: Panicked) -> Self {
        Self::Fault(Fault("large work panicked".into()))
    }
}

impl From<TaskError> for GateError {
    fn from(error: TaskError) -> Self {
        match error {
            TaskError::Busy => Self::ReadsBusy,
            TaskError::Panicked => Self::Fault(Fault("a long read panicked".into())),
        }
    }
}

impl From<Fault> for GateError {
    fn from(fault: Fault) -> Self {
        Self::Fault(fault)
    }
}

/// Every error code of the fields `error` and `code`; each has an entry in docs/errors.
pub const CODES: &[&str] = &[
    "agent_inactive",
    "already_answered",
    "already_initialised",
    "already_reported",
    "approval_cancelled",
    "approval_digest_mismatch",
    "approval_expired",
    "approval_not_needed",
    "body_too_large",
    "cluster_change_refused",
    "delegation_not_found",
    "digest_required",
    "disk_quota",
    "equal_intent_approved",
    "feature_level_too_low",
    "forbidden",
    "freeze_ended",
    "freeze_unsettled",
    "freezes_full",
    "frozen",
    "idempotency_key_reused",
    "internal",
    "invalid_channel",
    "invalid_destination",
    "invalid_feature_level",
    "invalid_link",
    "invalid_policy",
    "invalid_principal",
    "invalid_profile_payload",
    "invalid_provider",
    "invalid_request",
    "invalid_sink",
    "last_admin",
    "legal_hold",
    "legal_holds_full",
    "limit_reached",
    "link_already_used",
    "link_expired",
    "namespace_exists",
    "namespaces_full",
    "no_executor",
    "no_quorum",
    "no_rows",
    "not_allowed",
    "not_coverable",
    "not_found",
    "not_in_doubt",
    "not_over",
    "not_revised",
    "not_signed_yet",
    "not_temporary",
    "not_yet_applied",
    "nothing_written",
    "out_of_service",
    "outcome_unknown",
    "order_over",
    "overloaded",
    "policy_blocks",
    "policy_changed",
    "policy_moving",
    "policy_version_mismatch",
    "preview_pending",
    "profile_mismatch",
    "profile_required",
    "provider_unavailable",
    "quota_exceeded",
    "quotas_full",
    "redacted",
    "replay_rejected",
    "revoked",
    "rolled_back",
    "run_by_gate",
    "selection_changed",
    "self_approval",
    "settings_full",
    "settings_moving",
    "settings_version_mismatch",
    "sign_in_failed",
    "standing_approval_ended",
    "submitter_inactive",
    "temporary_namespace",
    "too_many_idempotency_keys",
    "too_many_keys",
    "too_many_requests",
    "twins_open",
    "unauthorized",
    "unsupported_factor",
    "window_held",
];
