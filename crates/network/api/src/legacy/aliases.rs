//! Other names that the gate accepts for members of requests.
//!
//! In each pair, the first name is the one that the server reads, and the second is its alias.
//! The server reads some fields under their older name, because released error messages show that
//! name. Handlers must read those fields through the constants here, such as [`RECORD_COUNT`].

use crate::agents::{RegisterRequest, RotateKeyRequest};
use crate::approvals::DecideRequest;
use crate::executions::ReportRequest;
use crate::field;
use crate::field::Field;
use crate::legacy::bodies::WebhookRequest;
use crate::legacy::members::{LegacyIntentFields, LegacyIntentRef};
use crate::payloads::ReviseRequest;
use crate::submit::IntentFields;

/// The older name of `record_count` in a submission.
pub const RECORD_COUNT: Field<Option<u64>> =
    field!(IntentFields, record_count).spelled("recordCount");
/// The older name of `record_count` in a revision.
pub const REVISED_RECORD_COUNT: Field<Option<u64>> =
    field!(ReviseRequest, record_count).spelled("recordCount");
/// The older name of `expires_in` in a submission.
pub const EXPIRES_IN: Field<Option<String>> = field!(IntentFields, expires_in).spelled("expiresIn");
/// The older name of `resource` in a submission.
pub const DESTINATION: Field<Option<String>> = field!(LegacyIntentFields, destination);
/// The older name of `run_id` in a submission.
pub const RUN_ID: Field<Option<String>> = field!(LegacyIntentFields, run_id).spelled("runId");
/// The alias of `request_key` in a submission.
pub const REQUEST_KEY_ALIAS: Field<Option<String>> =
    field!(IntentFields, request_key).spelled("requestKey");
/// The older name of `risk_tier` in a registration.
pub const RISK_TIER: Field<Option<String>> = field!(RegisterRequest, risk_tier).spelled("riskTier");
/// The id of the intent in a decision, on the routes that have no id in their path.
pub const PROPOSAL_ID: Field<Option<String>> =
    field!(LegacyIntentRef, proposal_id).spelled("proposalId");
/// Another name for [`PROPOSAL_ID`].
pub const INTENT_ID: Field<Option<String>> = field!(LegacyIntentRef, intent_id).spelled("intentId");
/// The id of the intent in a webhook.
pub const WEBHOOK_INTENT_ID: Field<String> = field!(WebhookRequest, intent_id).spelled("intentId");

/// The address in a submission's `approval_channel`. The gate reads it only to choose an error.
pub const CHANNEL_ADDRESS: &str = "address";
/// The type of the address in [`CHANNEL_ADDRESS`].
pub const CHANNEL_TYPE: &str = "type";

/// The members that older clients send with any decision. A route that does not use one ignores it.
pub const IGNORED_IN_DECISIONS: [&str; 4] = [
    INTENT_ID.name(),
    field!(DecideRequest, on_behalf_of_principal).name(),
    "principal_id",
    PROPOSAL_ID.name(),
];
/// The members in which older clients repeat the path's id when they execute or resolve an intent.
pub const IGNORED_IN_EXECUTIONS: [&str; 3] = [INTENT_ID.name(), "intent_id", PROPOSAL_ID.name()];

/// The aliases in a submission.
pub const OF_SUBMITS: [(&str, &str); 11] = [
    (RECORD_COUNT.name(), field!(IntentFields, record_count).name()),
    (field!(IntentFields, estimated_value_usd).name(), "estimatedValueUsd"),
    (field!(IntentFields, sensitivity_tags).name(), "sensitivityTags"),
    (field!(IntentFields, idempotency_key).name(), "idempotencyKey"),
    (field!(IntentFields, on_behalf_of).name(), "onBehalfOf"),
    (EXPIRES_IN.name(), field!(IntentFields, expires_in).name()),
    (field!(LegacyIntentFields, principal_id).name(), "principalId"),
    (field!(LegacyIntentFields, approval_provider).name(), "approvalProvider"),
    (field!(LegacyIntentFields, approval_channel).name(), "approvalChannel"),
    (RUN_ID.name(), field!(LegacyIntentFields, run_id).name()),
    (field!(IntentFields, request_key).name(), REQUEST_KEY_ALIAS.name()),
];
/// Aliases that only `POST /v1/intents` accepts.
pub const OF_INTENTS: [(&str, &str); 4] = [
    (field!(IntentFields, policy).name(), "policy_id"),
    (field!(IntentFields, policy).name(), "policyId"),
    (RECORD_COUNT.name(), "estimated_records"),
    (RECORD_COUNT.name(), "estimatedRecords"),
];
/// The aliases in a registration.
pub const OF_PRINCIPALS: [(&str, &str); 3] = [
    (RISK_TIER.name(), field!(RegisterRequest, risk_tier).name()),
    (field!(RegisterRequest, allowed_policies).name(), "allowedPolicies"),
    (field!(RegisterRequest, allowed_destinations).name(), "allowedDestinations"),
];
/// The aliases in the rotation of a key.
pub const OF_ROTATIONS: [(&str, &str); 1] =
    [(field!(RotateKeyRequest, overlap_seconds).name(), "overlapSeconds")];
/// The aliases in a webhook.
pub const OF_WEBHOOKS: [(&str, &str); 3] = [
    (WEBHOOK_INTENT_ID.name(), "proposalId"),
    (WEBHOOK_INTENT_ID.name(), "intent_id"),
    (WEBHOOK_INTENT_ID.name(), "proposal_id"),
];
/// The aliases in a worker's report.
pub const OF_REPORTS: [(&str, &str); 1] =
    [(field!(ReportRequest, executed_at).name(), "executedAt")];
/// The aliases in a revision.
pub const OF_REVISIONS: [(&str, &str); 1] =
    [(REVISED_RECORD_COUNT.name(), field!(ReviseRequest, record_count).name())];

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
