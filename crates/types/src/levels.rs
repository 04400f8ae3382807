//! The feature level at which each behaviour is switched on.
//!
//! A cluster raises its level with a command in the log, once all of its nodes know that level.
//! Invariant: a released number never changes, because old logs must replay to the same state.

/// The newest feature level that this build knows.
pub const FEATURE_LEVEL: u32 = 18;

/// The level of a cluster whose first command names none, as older builds knew no other.
pub const FIRST_FEATURE_LEVEL: u32 = 1;
/// An approval counts only while its author may decide, and keys record who created them.
pub const APPROVER_CHECKS_LEVEL: u32 = 2;
/// Policies have `expires_after`, and channels remind people before an intent expires.
pub const EXPIRY_LEVEL: u32 = 3;
/// A key records who created the key that created it.
pub const KEY_CHAINS_LEVEL: u32 = 3;
/// Destinations have `when`, `results`, `quota_exceeded` and related keys.
pub const DESTINATION_OPTIONS_LEVEL: u32 = 3;
/// Interrupted lists of records resume, and circuit breakers heed `Retry-After`.
pub const RESUMPTION_LEVEL: u32 = 4;
/// The reasons that a restore stores have their present wording.
pub const RESTORE_WORDING_LEVEL: u32 = 4;
/// Joins, revisions, agents' leases, reported doubts, webhook events and longer-lived keys.
pub const GUARDED_CALLS_LEVEL: u32 = 5;
/// Quotas, and `of: gate` and the end time of rate limits.
pub const QUOTAS_LEVEL: u32 = 6;
/// Namespaces can be temporary, and those can be removed.
pub const TEMPORARY_NAMESPACES_LEVEL: u32 = 6;
/// The state has format 10, which older builds refuse to open.
pub const STATE_GUARD_LEVEL: u32 = 6;
/// Groups, decisions on many intents, standing approvals, delegations, sign-in and more channels.
pub const PEOPLE_LEVEL: u32 = 7;
/// Conditions, look-ups, budgets, messages and the rules on order, time and content.
pub const CONDITIONS_LEVEL: u32 = 8;
/// A submit can have a `context`.
pub const CONTEXT_LEVEL: u32 = 8;
/// `records` of a gate, the variables `sql` and `shell`, and SQL statements in destinations.
pub const STATEMENTS_LEVEL: u32 = 9;
/// The ledger keeps encrypted OAuth tokens, and notes destinations that wait for a secret.
pub const SECRETS_LEVEL: u32 = 10;
/// `success.when` of a batch can have `*`.
pub const BATCH_WILDCARDS_LEVEL: u32 = 10;
/// Bounded standing approvals, remembered rejections, origins of votes, leavers and titles.
pub const REVIEW_LEVEL: u32 = 11;
/// A submit can claim its intent and refuse twins.
pub const CLAIM_LEVEL: u32 = 12;
/// A person who leaves is suspended together with their API keys.
pub const LEAVER_KEYS_LEVEL: u32 = 12;
/// A gate can have `mode: shadow`.
pub const SHADOW_LEVEL: u32 = 13;
/// Refused actions are recorded, and a newer preview no longer deletes the earlier ones.
pub const HISTORY_LEVEL: u32 = 13;
/// An intent keeps the trace context of its submit.
pub const TRACES_LEVEL: u32 = 14;
/// Permitted agents can mark `on_behalf_of` as verified, and expressions have the variable `user`.
pub const VERIFIED_USERS_LEVEL: u32 = 14;
/// Nodes encrypt their log and their state, which has format 11, and their keys can be rotated.
pub const ENCRYPTION_LEVEL: u32 = 15;
/// Votes, blocking rules, look-ups and order rules are checked wherever a write is released.
pub const RELEASE_CHECKS_LEVEL: u32 = 16;
/// Look-ups can pin values, be retried, and declare how incomplete answers are read.
pub const LOOKUP_OPTIONS_LEVEL: u32 = 16;
/// An operator can confirm a jump of log time, and retention waits after one that is unconfirmed.
pub const TIME_JUMPS_LEVEL: u32 = 16;
/// A restored cluster holds intents with keys or budgets, until an operator ends that precaution.
pub const PRECAUTION_LEVEL: u32 = 16;
/// Someone with access to a node can create a new admin.
pub const ADMIN_RECOVERY_LEVEL: u32 = 16;
/// A `rest` destination sends strong `ETag`s in `If-Match`, unless it declares `ignore_etags`.
pub const CONDITIONAL_WRITES_LEVEL: u32 = 16;
/// A destination can have `if_unreachable: wait`.
pub const UNREACHABLE_WAITS_LEVEL: u32 = 16;
/// Policies can have named expressions, macros with two variables, and a list as `resource`.
pub const SHORTER_POLICIES_LEVEL: u32 = 16;
/// Gates have `visible_to`, reviewers act only on their `allowed_destinations`, and disclosures are
/// recorded.
pub const PRIVACY_LEVEL: u32 = 16;
/// In budgets and order rules, a UUID is one key in either letter case.
pub const UUID_KEYS_LEVEL: u32 = 16;
/// `require_approval_if_clears` can have `except`.
pub const CLEAR_EXCEPTIONS_LEVEL: u32 = 16;
/// A report can keep the states around a guarded call, and a worker can restore the earlier one.
pub const GUARDED_ROLLBACKS_LEVEL: u32 = 16;
/// The commands in `shell` have their files, hosts, HTTP method, SQL and environment.
pub const SHELL_TARGETS_LEVEL: u32 = 16;
/// An intent keeps its run, and is indexed by run, subjects and record ids.
pub const SELECTION_LEVEL: u32 = 16;
/// A submit can ask to be refused if an equal one has run.
pub const REPEATS_LEVEL: u32 = 16;
/// Many writes can be undone with one decision.
pub const UNDO_LEVEL: u32 = 16;
/// The cursor of an audit query has a log index, which older nodes cannot parse.
pub const INDEXED_CURSORS_LEVEL: u32 = 16;
/// A gate can state its former name.
pub const FORMER_NAMES_LEVEL: u32 = 16;
/// A preview identifies the rows of a statement and blocks one that cannot run, and a PostgreSQL
/// destination can declare `also_changes`.
pub const SQL_EFFECTS_LEVEL: u32 = 16;
/// Policies declare resources, and the schemas of look-ups.
pub const DECLARATIONS_LEVEL: u32 = 16;
/// Finished intents and their audit entries can move to the archive.
pub const ARCHIVE_LEVEL: u32 = 16;
/// A submit can have a call key, which outlasts a rotation of the agent's API key.
pub const CALL_KEYS_LEVEL: u32 = 16;
/// The keys and joins of a submit outlast its API key, a key has a lifetime, and a write a place.
pub const AGENT_KEYS_LEVEL: u32 = 17;
/// No rule judges a submit that the agent's registration forbids.
pub const AGENT_SCOPE_LEVEL: u32 = 17;
/// A waiting intent is held by a new objection, and must fit a new or changed budget. Reasons have
/// an identity, `before` is looked up, and a near miss is judged as what it resembles.
pub const PRESENT_RULES_LEVEL: u32 = 17;
/// Expressions have the variable `write_time`.
pub const WRITE_TIME_LEVEL: u32 = 17;
/// A write that is rolled back no longer satisfies `require_earlier`.
pub const UNDONE_MARKS_LEVEL: u32 = 17;
/// The ledger keeps what a write has done and lists its rollbacks, statements can be undone, and
/// expressions have the variable `reversible`.
pub const WRITE_EFFECTS_LEVEL: u32 = 17;
/// A `rest` destination can have `parallel_writes`.
pub const PARALLEL_WRITES_LEVEL: u32 = 17;
/// A tick deletes dedup windows and the keys of submits without reading them.
pub const REMOVALS_LEVEL: u32 = 17;
/// A write that a former leader reports as not sent is no longer in doubt, for any destination.
pub const UNSENT_WAITS_LEVEL: u32 = 17;
/// An executed write stores fewer rows: search terms are collected before they are indexed, a head
/// names its last leaf, and an early claim is in no list and has no deadlines of its own.
pub const FEWER_ROWS_LEVEL: u32 = 17;
/// The readable files of the archive have the names of actors, and record counts.
pub const READABLE_NAMES_LEVEL: u32 = 17;
/// An `http` destination can have `idempotency: derived`.
pub const DERIVED_KEYS_LEVEL: u32 = 17;
/// A standing approval can be bound to a run, and then exceed budgets.
pub const RUN_APPROVALS_LEVEL: u32 = 17;
/// Expressions have the variable `actions`, and the targets of a call belong to its kind.
pub const ACTIONS_LEVEL: u32 = 17;
/// Approvers can come from data, an agent's owner can confirm an intent, and an undo needs only the
/// approvals of the gates that apply to its intents.
pub const NAMED_APPROVERS_LEVEL: u32 = 17;
/// The preview of a statement counts the values that it overwrites in each column, and says if a
/// count is unknown.
pub const OVERWRITTEN_VALUES_LEVEL: u32 = 18;
