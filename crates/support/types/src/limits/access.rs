//! Limits of sign-in at an identity provider, and of recording refusals and disclosures.

/// Bytes of a JWT of the identity provider.
pub const JWT_BYTES_MAX: usize = 16 * 1024;
/// Bytes of a subject, a name, an e-mail address or a group in its claims.
pub const CLAIM_BYTES_MAX: usize = 256;
/// Groups in its claims.
pub const CLAIM_GROUPS_MAX: usize = 256;
/// Bytes of a response of the identity provider.
pub const PROVIDER_BYTES_MAX: usize = 256 * 1024;
/// Issuers for workloads in a node's configuration.
pub const WORKLOAD_ISSUERS_MAX: usize = 32;
/// Sign-ins that one node completes at the identity provider at a time.
pub const SIGN_INS_MAX: usize = 64;
/// How long a person may take to sign in at the identity provider, in milliseconds.
pub const SIGN_IN_MS_MAX: u64 = 10 * 60 * 1_000;
/// Refused sign-ins that one namespace records in one window.
pub const REFUSED_SIGN_INS_MAX: usize = 30;
/// The length of that window, in milliseconds: one hour.
pub const REFUSED_SIGN_INS_WINDOW_MS: u64 = 60 * 60 * 1_000;
/// Refused actions of its principals that one namespace records in such a window. As many of
/// unknown callers are recorded besides.
pub const REFUSED_ACTIONS_MAX: usize = 30;
/// Those of them that one principal can cause.
pub const REFUSED_ACTIONS_PER_PRINCIPAL_MAX: usize = 10;
/// Refused actions that become part of one intent's history, and so of its receipt.
pub const REFUSED_ACTIONS_PER_INTENT_MAX: u32 = 20;
/// How long the answer to a refused action waits for its audit entry, in milliseconds.
pub const REFUSED_ACTION_WAIT_MS_MAX: u64 = 500;
/// How long a node does not propose the same refused action again, in milliseconds.
pub const REFUSED_ACTION_REPEAT_MS: u64 = 10_000;
/// How long a principal's repeats of a disclosure are not recorded, in milliseconds: one hour.
pub const DISCLOSURES_WINDOW_MS: u64 = 60 * 60 * 1_000;
/// Disclosures of each kind that are recorded for one principal in such a window.
pub const DISCLOSURES_PER_PRINCIPAL_MAX: usize = 1_000;
/// Disclosures that become part of one intent's history, and so of its receipt.
pub const DISCLOSURES_PER_INTENT_MAX: u32 = 50;
/// Refused sign-ins whose names one request erases.
pub const REDACTED_SIGN_INS_MAX: usize = 1_000;
/// Earlier addresses and names of one person, together.
pub const FORMER_NAMES_MAX: usize = 64;
/// The largest maximum age of group claims, in seconds: 365 days.
pub const CLAIMS_AGE_SECONDS_MAX: u64 = 365 * 24 * 60 * 60;
