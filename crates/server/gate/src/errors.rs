//! Errors without an answer of the ledger, and the error codes of all interfaces.

use cluster_log::{ChangeError, ProposeError};
use ledger::forms::Fault;
use platform::TaskError;
use types::FreezeId;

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
    /// The request needs archived rows, which are unavailable for this reason.
    #[error("cannot read the archive: {0}")]
    Archive(String),
    /// The cluster has an archive, but this node has no settings for it.
    #[error(
        "this node cannot read the cluster's archive; add the section `archive` to its \
         configuration and restart it"
    )]
    ArchiveUnconfigured,
    /// No header, or another scheme than `Bearer`.
    #[error("send the header `Authorization: Bearer <API key>`")]
    NoKey,
    /// No such key, or it has expired.
    #[error("the API key is not valid; ask an admin for one")]
    UnknownKey,
    /// The principal was suspended or revoked.
    #[error("this principal is {status}{next}", status = .0, next = ledger::forms::what_next(.0))]
    Inactive(&'static str),
    /// The role does not allow it.
    #[error("{0}")]
    Forbidden(String),
    /// A payload with more records than one intent may have.
    #[error("a payload has at most {} records; send several intents", types::limits::RECORDS_MAX)]
    TooManyRecords,
    /// Policy documents do not compile.
    #[error("the policy documents are not valid")]
    InvalidPolicy(Vec<yaml_reader::Problem>),
    /// A destination's document cannot be used.
    #[error("the destination is not valid")]
    InvalidDestination(Vec<yaml_reader::Problem>),
    /// A channel's document cannot be used.
    #[error("the channel is not valid")]
    InvalidChannel(Vec<yaml_reader::Problem>),
    /// A sink's document cannot be used.
    #[error("the sink is not valid")]
    InvalidSink(Vec<yaml_reader::Problem>),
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
    /// The cluster has this feature level, at which this build decides nothing.
    #[error(
        "this node serves only from feature level {oldest} on, and the cluster has {0}; use \
         another node, or ask an operator to follow the advice of `qgate cluster status`",
        oldest = types::levels::OLDEST_SERVING_LEVEL
    )]
    NotServing(u32),
    /// Not every node may know the feature yet.
    #[error(
        "{what} needs feature level {needed}, and the cluster has {level}; ask an operator to \
         finish the upgrade, as `qgate cluster status` describes"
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
    Quota(Box<ledger::forms::quotas::Exhausted>),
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

macro_rules! error_codes {
    ($($variant:ident: $name:literal, $status:literal;)*) => {
        /// The code in the member `error` or `code` of an error response.
        ///
        /// The headings and statuses in `docs/errors/README.md` are generated from these codes.
        #[derive(Debug, Clone, Copy, PartialEq, Eq)]
        pub enum ErrorCode {
            $(#[doc = concat!("`", $name, "`.")] $variant,)*
        }

        impl ErrorCode {
            /// Every code, in alphabetical order.
            pub const ALL: &[Self] = &[$(Self::$variant),*];

            /// Returns the code as clients see it.
            #[must_use]
            pub fn name(self) -> &'static str {
                match self {
                    $(Self::$variant => $name,)*
                }
            }

            /// Returns the HTTP status that the error has unless a route sets another.
            #[must_use]
            pub fn status(self) -> u16 {
                match self {
                    $(Self::$variant => $status,)*
                }
            }
        }
    };
}

error_codes! {
    AgentInactive: "agent_inactive", 403;
    AlreadyAnswered: "already_answered", 409;
    AlreadyInitialised: "already_initialised", 409;
    AlreadyReported: "already_reported", 409;
    ApprovalCancelled: "approval_cancelled", 409;
    ApprovalDigestMismatch: "approval_digest_mismatch", 409;
    ApprovalExpired: "approval_expired", 410;
    ApprovalNotNeeded: "approval_not_needed", 403;
    ArchiveUnavailable: "archive_unavailable", 503;
    BodyTooLarge: "body_too_large", 413;
    ClusterChangeRefused: "cluster_change_refused", 409;
    DelegationNotFound: "delegation_not_found", 403;
    DigestRequired: "digest_required", 409;
    DiskQuota: "disk_quota", 507;
    EqualIntentApproved: "equal_intent_approved", 409;
    FeatureLevelTooLow: "feature_level_too_low", 409;
    Forbidden: "forbidden", 403;
    FreezeEnded: "freeze_ended", 409;
    FreezeUnsettled: "freeze_unsettled", 503;
    FreezesFull: "freezes_full", 409;
    Frozen: "frozen", 409;
    IdempotencyKeyReused: "idempotency_key_reused", 422;
    IntentRestricted: "intent_restricted", 403;
    Internal: "internal", 500;
    InvalidChannel: "invalid_channel", 400;
    InvalidDestination: "invalid_destination", 400;
    InvalidFeatureLevel: "invalid_feature_level", 400;
    InvalidLink: "invalid_link", 404;
    InvalidPolicy: "invalid_policy", 400;
    InvalidPrincipal: "invalid_principal", 400;
    InvalidProfilePayload: "invalid_profile_payload", 400;
    InvalidProvider: "invalid_provider", 400;
    InvalidRequest: "invalid_request", 400;
    InvalidSink: "invalid_sink", 400;
    LastAdmin: "last_admin", 409;
    LegalHold: "legal_hold", 409;
    LegalHoldsFull: "legal_holds_full", 409;
    LimitReached: "limit_reached", 409;
    LinkAlreadyUsed: "link_already_used", 410;
    LinkExpired: "link_expired", 410;
    LookupUnavailable: "lookup_unavailable", 409;
    NamespaceExists: "namespace_exists", 409;
    NamespacesFull: "namespaces_full", 409;
    NoExecutor: "no_executor", 503;
    NoQuorum: "no_quorum", 503;
    NoRows: "no_rows", 409;
    NotAllowed: "not_allowed", 409;
    NotCoverable: "not_coverable", 409;
    NotFound: "not_found", 404;
    NotInDoubt: "not_in_doubt", 409;
    NotOver: "not_over", 409;
    NotRevised: "not_revised", 409;
    NotSignedYet: "not_signed_yet", 409;
    NotTemporary: "not_temporary", 409;
    NotYetApplied: "not_yet_applied", 503;
    NothingToUndo: "nothing_to_undo", 409;
    NothingWritten: "nothing_written", 409;
    OrderOver: "order_over", 409;
    OutOfService: "out_of_service", 503;
    OutcomeUnknown: "outcome_unknown", 503;
    Overloaded: "overloaded", 503;
    PlanChanged: "plan_changed", 409;
    PolicyBlocks: "policy_blocks", 409;
    PolicyChanged: "policy_changed", 409;
    PolicyMoving: "policy_moving", 503;
    PolicyVersionMismatch: "policy_version_mismatch", 412;
    PreviewPending: "preview_pending", 409;
    ProfileMismatch: "profile_mismatch", 400;
    ProfileRequired: "profile_required", 400;
    ProviderUnavailable: "provider_unavailable", 503;
    QuotaExceeded: "quota_exceeded", 429;
    QuotasFull: "quotas_full", 409;
    Redacted: "redacted", 409;
    ReplayRejected: "replay_rejected", 409;
    Revoked: "revoked", 409;
    RolledBack: "rolled_back", 409;
    RunByGate: "run_by_gate", 409;
    SelectionChanged: "selection_changed", 409;
    SelfApproval: "self_approval", 403;
    SettingsFull: "settings_full", 409;
    SettingsMoving: "settings_moving", 503;
    SettingsVersionMismatch: "settings_version_mismatch", 412;
    SignInFailed: "sign_in_failed", 400;
    StandingApprovalEnded: "standing_approval_ended", 409;
    StartSuperseded: "start_superseded", 409;
    SubmitterInactive: "submitter_inactive", 409;
    TakeOverRefused: "take_over_refused", 409;
    TemporaryNamespace: "temporary_namespace", 409;
    TooManyIdempotencyKeys: "too_many_idempotency_keys", 429;
    TooManyKeys: "too_many_keys", 409;
    TooManyRequests: "too_many_requests", 429;
    TwinsOpen: "twins_open", 409;
    Unauthorized: "unauthorized", 401;
    UnsupportedFactor: "unsupported_factor", 400;
    WindowHeld: "window_held", 409;
}
