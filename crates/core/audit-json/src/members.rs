//! The members of an entry's `metadata`.
//!
//! Invariant: a member keeps its name and its form, because the verifier compares these members
//! with lines that sinks received from earlier releases.

use serde::Serialize;

use crate::people::PeopleMetadata;
use crate::votes::Origin;

/// The metadata of an entry. Kinds of leaves that have the same members share a variant.
#[derive(Serialize)]
#[serde(untagged)]
pub(crate) enum Metadata<'a> {
    Empty {},

    // Intents and their review.
    Submitted {
        phase: &'a str,
        destination: &'a str,
        policy: Option<&'a str>,
        policy_version: u64,
    },
    DuplicateRefused {
        gate: Option<&'a str>,
    },
    Shadow {
        outcome: &'static str,
        rules: Vec<ShadowRule<'a>>,
    },
    Evidence {
        lookups: u32,
        lookups_commitment: Option<String>,
        context_commitment: Option<String>,
    },
    Approved {
        approval_digest: String,
        votes: u32,
        required: u32,
        #[serde(flatten)]
        origin: Option<Origin>,
    },
    ApprovalVoided {
        voter: String,
    },
    Ended {
        phase: &'a str,
        #[serde(skip_serializing_if = "Option::is_none")]
        changes_requested: Option<bool>,
        #[serde(flatten)]
        origin: Option<Origin>,
    },
    Revised {
        revision: u32,
        replaces: u32,
        policy_version: u64,
        approval_digest: String,
    },
    PolicyChanged {
        policy_version: u64,
        outcome: &'a str,
        approval_digest: String,
    },
    RowsRead {
        reading: u32,
        counts: Option<PreviewCounts>,
        outcome: Option<&'a str>,
        approval_digest: Option<String>,
    },
    UndoStarted {
        writes: u64,
        steps: u64,
        withdrawn: u64,
    },
    UndoStep {
        undo: String,
    },
    UndoFinished {
        outcome: &'a str,
    },
    RollbackBegan {
        rollback: String,
    },

    // Executions and notifications.
    Execution {
        #[serde(rename = "executionId")]
        execution_id: String,
    },
    OrderIssued {
        #[serde(rename = "executionId")]
        execution_id: String,
        attempt: u32,
        fence: u64,
        mode: &'a str,
        expires_at: String,
    },
    ExecutionClaimed {
        #[serde(rename = "executionId")]
        execution_id: String,
        epoch: u64,
        expires_at: String,
    },
    Reported {
        #[serde(rename = "executionId")]
        execution_id: String,
        outcome: &'a str,
        effect: Option<&'a str>,
        #[serde(skip_serializing_if = "Option::is_none")]
        earlier_attempts: Option<&'a str>,
    },
    ReportedLate {
        #[serde(rename = "executionId")]
        execution_id: String,
        fence: u64,
        said: &'a str,
    },
    Resolved {
        outcome: &'a str,
        effect: Option<&'a str>,
    },
    ExecutorTookOver {
        epoch: u64,
        node_id: u64,
    },
    CircuitBreaker {
        destination: &'a str,
        next_try_at: Option<String>,
        times: u32,
    },
    WebhookRegistered {
        #[serde(rename = "webhookId")]
        webhook_id: String,
    },
    DeliveryReported {
        #[serde(rename = "deliveryId")]
        delivery_id: String,
        channel: Option<&'a str>,
        event: &'a str,
        attempts: u32,
    },

    // Principals and their credentials.
    AgentRegistered {
        agent_id: String,
        role: &'a str,
        key_id: String,
        #[serde(skip_serializing_if = "Option::is_none")]
        verifies_users: Option<bool>,
    },
    AgentStatusChanged {
        agent_id: String,
        status: &'a str,
    },
    RoleChanged {
        agent_id: String,
        role: &'a str,
    },
    KeyRotated {
        agent_id: String,
        key_id: String,
        older_end: String,
    },
    KeyUsed {
        key_id: String,
    },
    TokenIssued {
        expires_at: String,
    },
    People(PeopleMetadata<'a>),

    // Administration of a namespace.
    NamespaceCreated {
        name: &'a str,
        agent_id: String,
    },
    TemporaryNamespace {
        namespace_id: u32,
        name: &'a str,
        expires_at: Option<String>,
    },
    DocumentsApplied {
        version: u64,
        digest: String,
    },
    QuotaSet {
        scope: &'a str,
        #[serde(skip_serializing_if = "Option::is_none")]
        owner: Option<&'a str>,
        #[serde(skip_serializing_if = "Option::is_none")]
        agent: Option<String>,
        requests_per_second: Option<u64>,
        bytes_per_second: Option<u64>,
        intents_per_day: Option<u64>,
        stored_bytes_per_day: Option<u64>,
    },
    Frozen {
        freeze_id: String,
        scope: &'a str,
        #[serde(rename = "match")]
        matches: Option<String>,
        until: Option<String>,
        persons_to_unfreeze: u32,
        settled: bool,
    },
    FreezeSettled {
        freeze_id: String,
        running: Vec<RunningCall>,
    },
    UnfreezeVotes {
        freeze_id: String,
        votes: u32,
        required: u32,
    },
    LegalHoldPlaced {
        intent: Option<String>,
        agent: Option<String>,
        resource: Option<&'a str>,
        since: Option<String>,
        until: Option<String>,
        legal_hold_id: String,
    },
    LegalHoldLifted {
        legal_hold_id: String,
    },

    // The cluster.
    Bootstrapped {
        cluster_id: &'a str,
        agent_id: String,
        key_id: String,
        node_id: Option<u64>,
    },
    FeatureLevelRaised {
        level: u32,
    },
    NodeAdmitted {
        node_id: u64,
        incarnation: String,
    },
    NodeRemoved {
        node_id: u64,
    },
    ClusterChangeRequested {
        change: &'a str,
        node_id: Option<u64>,
    },
    KeyEndorsed {
        node_id: u64,
        public_key: String,
    },
    HeadRefused {
        node_id: u64,
        size: u64,
    },
    Restored {
        old_cluster_id: &'a str,
        size: u64,
        root: String,
        last_index: u64,
        from: &'a str,
        cluster_id: &'a str,
        node_id: u64,
    },
}

/// How many records and fields an intent would change.
#[derive(Serialize)]
pub(crate) struct PreviewCounts {
    pub(crate) records: u64,
    pub(crate) unknown_records: u64,
    pub(crate) changed_records: u64,
    pub(crate) changed_fields: u64,
    pub(crate) cleared_fields: u64,
    /// The two counts of fields are only lower bounds.
    #[serde(skip_serializing_if = "core::ops::Not::not")]
    pub(crate) incomplete: bool,
}

/// A call that was still running when a freeze settled.
#[derive(Serialize)]
pub(crate) struct RunningCall {
    pub(crate) execution_id: String,
    pub(crate) intent_id: String,
}

/// A rule of a gate in shadow mode that objected.
#[derive(Serialize)]
pub(crate) struct ShadowRule<'a> {
    gate: Option<&'a str>,
    rule: &'a str,
    outcome: &'static str,
    file: &'a str,
    line: u32,
}

impl<'a> From<&'a ledger::forms::audit::LeafReason> for ShadowRule<'a> {
    fn from(reason: &'a ledger::forms::audit::LeafReason) -> Self {
        let gate = match &reason.source {
            types::RuleSource::Gate(name) => Some(name.as_str()),
            _ => None,
        };
        let types::SourceLocation { file, line } = &reason.place;
        Self { gate, rule: &reason.rule, outcome: reason.outcome.name(), file, line: *line }
    }
}
