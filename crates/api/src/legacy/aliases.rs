//! Other names that the gate accepts for members of requests.
//!
//! In each pair, the first name is the one that the server reads, and the second is its alias.

/// The aliases in a submission.
pub const OF_SUBMITS: [(&str, &str); 11] = [
    ("recordCount", "record_count"),
    ("estimated_value_usd", "estimatedValueUsd"),
    ("sensitivity_tags", "sensitivityTags"),
    ("idempotency_key", "idempotencyKey"),
    ("on_behalf_of", "onBehalfOf"),
    ("expiresIn", "expires_in"),
    ("principal_id", "principalId"),
    ("approval_provider", "approvalProvider"),
    ("approval_channel", "approvalChannel"),
    ("runId", "run_id"),
    ("request_key", "requestKey"),
];
/// Aliases that only `POST /v1/intents` accepts.
pub const OF_INTENTS: [(&str, &str); 4] = [
    ("policy", "policy_id"),
    ("policy", "policyId"),
    ("recordCount", "estimated_records"),
    ("recordCount", "estimatedRecords"),
];
/// The aliases in a registration.
pub const OF_PRINCIPALS: [(&str, &str); 3] = [
    ("riskTier", "risk_tier"),
    ("allowed_policies", "allowedPolicies"),
    ("allowed_destinations", "allowedDestinations"),
];
/// The aliases in the rotation of a key.
pub const OF_ROTATIONS: [(&str, &str); 1] = [("overlap_seconds", "overlapSeconds")];
/// The aliases in a webhook.
pub const OF_WEBHOOKS: [(&str, &str); 3] =
    [("intentId", "proposalId"), ("intentId", "intent_id"), ("intentId", "proposal_id")];
/// The aliases in a worker's report.
pub const OF_REPORTS: [(&str, &str); 1] = [("executed_at", "executedAt")];

/// The aliases in a revision.
pub const OF_REVISIONS: [(&str, &str); 1] = [("recordCount", "record_count")];

/// The aliases of each request, by the name of its schema.
pub(crate) const BY_SCHEMA: [(&str, &[(&str, &str)]); 7] = [
    ("IntentFields", &OF_SUBMITS),
    ("IntentFields", &OF_INTENTS),
    ("RegisterRequest", &OF_PRINCIPALS),
    ("RotateKeyRequest", &OF_ROTATIONS),
    ("WebhookRequest", &OF_WEBHOOKS),
    ("ReportRequest", &OF_REPORTS),
    ("ReviseRequest", &OF_REVISIONS),
];
