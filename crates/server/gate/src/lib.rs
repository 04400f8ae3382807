//! The application service behind every interface: submit, decide, administer, query, watch.
//!
//! Interfaces parse requests and format responses; the gate extracts facts, generates ids, salts
//! and keys, and turns requests into commands; the ledger judges. If the policy changes between
//! facts and judgement, the gate extracts the facts again, unseen by the caller.
//! Invariant: nothing is decided here, and every answer was committed first.

mod admin;
mod archive;
mod audit;
pub mod backtest;
mod errors;
mod execution;
mod fleet;
mod handle;
pub mod ids;
mod intents;
pub mod keys;
mod levels;
mod long_reads;
mod meters;
mod people;
pub mod pool;
mod read;
pub mod rollbacks;
mod tick;
mod time;
pub mod undo;
mod wakeups;

pub use admin::administer::{NewKey, NewNamespace, NewPolicies, NewPrincipal, PolicyChange};
pub use admin::checks::{
    CheckChannel, CheckDestination, CheckSink, CheckWebhook, DocumentChecks, Findings,
    SecretDeclared,
};
pub use admin::cluster::{ChangedCluster, JoinToken, NewJoinToken};
pub use admin::configuration::{ConfigurationChanges, DocumentChanges};
pub use admin::freezes::{FreezeRequest, NewFreeze};
pub use admin::known_resources::{KnownResources, UnknownResource};
pub use admin::recovery::RecoveryError;
pub use admin::rule_reads::{DeclaredLookup, RuleReads};
pub use admin::settings::{NewSetting, NewSettings, SettingChange};
pub use admin::warnings::lookup_warning;
pub use archive::fetch::ArchiveSource;
pub use audit::checkpoints::run_checkpoints;
pub use audit::heads::NewestHead;
pub use audit::hold_spans::run_hold_spans;
pub use audit::results::{EXECUTOR, shown_reason};
pub use audit::sinks::SinkPart;
pub use documents::fails_if_unreachable;
pub use errors::{ErrorCode, GateError};
pub use execution::collector::Collector;
pub use execution::command_batch::{EarlyClaim, FreeSlots};
pub use execution::execute::{IssuedOrder, ReportRequest, TOKEN_PREFIX};
pub use execution::judged_fields::JudgedFields;
pub use execution::notify::{
    Dispatch, NotifiedIntent, NotifiedNeed, NotifiedValues, Target, TargetChanges, WebhookRequest,
};
pub use execution::pending::{Obstacle, Pending};
pub use execution::run::{Claimed, Work, woken};
pub use execution::secrets::{GrantLease, GrantTokens, OAuthGrant};
pub use execution::submit_claim::SubmitOrder;
pub use execution::value_rules::ValueRules;
pub use execution::workers::ClaimRequest;
pub use fleet::quotas::Charge;
pub use fleet::traffic::{Sent, Traffic};
pub use fleet::turns::{Turn, Turns};
pub use handle::{Gate, Settings};
pub use intents::batch::{Judged, NotJudged, Piece};
pub use intents::candidate::{SubmitRequest, agent_view};
pub use intents::changes::{LISTED_CHANGES_MAX, Previewed, parse_small, statement_changes};
pub use intents::describe::{describe, describe_in_list, judging_policies, sentences};
pub use intents::equals::{Equals, approved_since, has_effect};
pub use intents::guarded_rollback::is_guarded_rollback;
pub use intents::labels::{any_record_id, record_id, run_name, subject_fingerprint};
pub use intents::lookup_reader::{Asker, LookupRead, LookupReader};
pub use intents::lookups::Lookups;
pub use intents::previews::{Read, count_changes};
pub use intents::retries::RetryReading;
pub use intents::retry_schedule::{READ_BACK_OFF_MAX, READ_BACK_OFF_MIN, run_lookup_retries};
pub use intents::revise::ReviseRequest;
pub use intents::sameness::review_sameness;
pub use intents::stored::History;
pub use intents::submit::DecideRequest;
pub use intents::sweep::{Swept, run_sweeps};
pub use intents::watch::Until;
pub use ledger::forms::audit::{SigningKey, WitnessKey};
pub use long_reads::{Reader, long_read_threads};
pub use payload_views::describe::{Audience, Description, KeyField};
pub use payload_views::diff::is_same;
pub use payloads::json::canonical;
pub use people::access::ProviderLogout;
pub use people::amounts::{AmountColumn, KindAmounts, Outlier};
pub use people::approver::{Approver, Part};
pub use people::caller::{Acting, Caller, CommandReply};
pub use people::count::MissingMembers;
pub use people::directory::{Directory, Membership};
pub use people::grants::{DelegationTerms, GrantRequest, StandingTerms};
pub use people::kind_changes::{ChangeColumn, KindChanges};
pub use people::links::{IssuedLink, LINK_PREFIX, OpenedLink};
pub use people::nominees::{Candidates, Nominator};
pub use people::nonces::Nonce;
pub use people::queue::{Held, Queue, Queues, Similar};
pub use people::refused_actions::{Credentials, RefusedRequest, RequestSubject};
pub use people::sessions::NewSession;
pub use people::shortages::{ApproverCount, Shortage, UndoApprovers};
pub use people::summary::{Impact, Summary, outline};
pub use people::withheld::Withheld;
pub use read::Freshness;
pub use tick::run_tick;
pub use wakeups::Wakeups;
