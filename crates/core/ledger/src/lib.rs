//! The pure core: commands in; replies, events and effects out; events recorded as rows and audit
//! leaves. All that replicas agree on is the fold of these events.
//!
//! Pure and `no_std`: no clock, randomness, IO, floats or hash-map order. The same log gives the
//! same bytes on every node.
#![no_std]
#![forbid(unsafe_code)]

extern crate alloc;

mod access;
mod admin;
pub mod archive;
pub mod archived;
mod audit;
mod command;
mod credential;
mod decoded;
mod dispatch;
pub mod event;
mod execution;
mod identities;
mod intents;
mod overlay;
mod people;
pub mod query;
mod quota;
mod read;
mod record;
mod refusal;
mod release;
mod reply;
mod retention;
mod retries;
mod rows;
mod rules;
pub mod sameness;
mod secrets;
mod session;
pub mod table;
mod transition;
mod trial;
mod undo;
mod write_hash;
mod writes;

pub use access::action_forms::{RecentActions, RefusedAction, RefusedPrincipal};
pub use access::disclosure_forms::{Disclosed, Disclosure};
pub use access::forms::{
    AccessEvent, ChangeAccess, LeafAccess, Logout, RefusalCause, RefusedSignIn,
};
pub use admin::settings::Serving;
pub use admin::unknown_time::is_precaution;
pub use audit::LeafBody;
pub use audit::leaf::{
    Leaf, LeafBreaker, LeafDetail, LeafFreeze, LeafLate, LeafLists, LeafReason, LeafRetention,
    LeafRevision, LeafRows, LeafShadow, LeafTree,
};
pub use audit::namespace::LeafTemporary;
pub use audit::recent_terms::with_recent_terms;
pub use audit::restore::{LeafRestore, Lineage};
pub use audit::scrub::Scrub;
pub use audit::sinks::StreamedLeaf;
pub use audit::terms::Term;
pub use audit::words::what_next;
pub use command::audit::{ApplySinks, ReportSink};
pub use command::audit::{EndorseKey, KeepCheckpoint};
pub use command::breaker::SwitchBreaker;
pub use command::cluster::{ChangeCluster, ClusterChange, NewNode};
pub use command::codec::{
    BatchHeader, BatchWork, batch_level, batch_time, batch_work, decode_batch, encode_batch,
    level_needed, sender_of,
};
pub use command::freeze::Settled;
pub use command::freeze::{Freeze, SettleFreezes, Unfreeze};
pub use command::guard::{ClaimedTime, NonceClaim, ReplayGuard, ReplayReason};
pub use command::link::{DecideByLink, IssueLink};
pub use command::namespace::CreateTemporaryNamespace;
pub use command::outward::{
    ApplyChannels, ApplyDestinations, AttemptEnd, Claim, RegisterWebhook, ReportAttempt,
    ReportDelivery, TakeOver,
};
pub use command::pack::{encode_command, unpacked_bytes};
pub use command::preview::{EndReading, KeepEffect, KeepRows, Reading};
pub use command::properties::{COMMANDS, LowSpace, Properties, Sender};
pub use command::restore::{CopyOf, RestoreCluster, RestoreOptions};
pub use command::retention::{LiftLegalHold, PlaceLegalHold};
pub use command::retention::{Redact, Redacted, RetentionRefusal};
pub use command::revise::{PayloadChange, Revise, RevisionFault};
pub use command::worker::IssueOrder;
pub use command::worker::{ClaimOrder, Heartbeat, Starter, SubmitClaim};
pub use command::{
    ApplyPolicies, Approve, Bootstrap, BoundKey, Cancel, Command, CreateNamespace, Envelope,
    FirstKey, RegisterAgent, Reject, Repeats, ReportOrder, RequestKey, Resolve, RotateKey,
    SetAgentStatus, SetRole, Submit, SubmitIdentity,
};
pub use decoded::DecodedRows;
pub use dispatch::transition;
pub use execution::submit_claim::USUAL_MODE;
pub use identities::{Delegated, Identities, Vote};
pub use intents::agent_scope::scope_reasons;
pub use intents::exclusions::Exclusions;
pub use intents::guarded_rollback::RESTORE_MODE;
pub use intents::involved::{Exclusion, Involved};
pub use intents::origin::{Rejection, VoteChannel, VoteOrigin};
pub use intents::preview::{PENDING as PREVIEW_PENDING, comes_first as needs_preview};
pub use intents::submit::RULES_OUTSIDE_POLICY;
pub use overlay::Overlay;
pub use people::commands::{
    ChangeDelegation, ChangeGroup, ChangeStanding, DecideInSlack, DecideMany, NewDelegation,
    NewStanding, SaltedReason, Selected, SignIn,
};
pub use people::events::{GrantEvent, LeafPeople, PeopleEvent};
pub use people::kind::KindOf;
pub use people::many::NO_KEY;
pub use people::named::LeafApprovers;
pub use people::refusals::{HiddenBy, PeopleRefusal};
pub use people::roster::{Ballot, Roster, Tally};
pub use people::rows::{
    ApprovedRun, DelegationRow, FormerNames, GroupRow, Identity, StandingBounds, StandingLimits,
    StandingRow, StandingTotal, SuspendedBy,
};
pub use people::standing_use::STANDING_RULE;
pub use people::viewer::{Sight, Viewer};
pub use policy::PolicySet;
pub use policy::approvers::NamedApprovers;
pub use query::tree::TreeFault;
pub use quota::forms::{DailyUse, Exhausted, QuotaEvent, QuotaRow, SetQuota};
pub use read::{Direction, Fault, MapState, Read, Visit};
pub use reply::{Counted, Duplicate, Effect, OpenIntent, Refusal, Reply};
pub use retention::prune::DAY_MS;
pub use retries::forms::{LookupRetry, RetryEvent, RetryLookups};
pub use rows::SourceFile;
pub use rows::audit::SinkRow;
pub use rows::audit::{AuditKeyRow, CheckpointRow, origin};
pub use rows::audit::{CosignedRow, WitnessRow};
pub use rows::breaker::BreakerRow;
pub use rows::cluster::NodeRow;
pub use rows::effect::{EffectSummary, SideEffect, StatementEffect};
pub use rows::freeze::{FreezeRow, Running};
pub use rows::labels::{Label, LabelIndex, Labels};
pub use rows::link::{Factor, LinkMark, LinkRow};
pub use rows::namespace::Removal;
pub use rows::order::{ExecutorClaim, KeptStates, Lease, OrderReport, OrderRow, OrderStatus};
pub use rows::outward::{
    DeliveryOutcome, DeliveryRow, DeliveryStatus, ExecutorRow, PostedMessage, Receiver, SetHead,
    SettingsHead, WebhookRow,
};
pub use rows::preview::{
    AffectedTable, DiffCounts, PreviewRow, RowsRead, RowsWanted, TargetRow, TargetRows,
};
pub use rows::restore::{LostPeriod, RestoreRow, TargetKey};
pub use rows::retention::{Ends, LegalHold, LegalScope, Redaction};
pub use rows::{
    AgentRow, ApprovalState, ApprovalWaits, ClusterRow, Content, ContentRow, Decided, Decision,
    Head, KeyRow, NamespaceRow, PayloadRow, PolicyHead, PolicySourceRow, WindowRow,
};
pub use rules::events::{LeafEvidence, RulesEvent};
pub use rules::evidence::LookupsRow;
pub use rules::grounds::{Grounds, Stake, answers_digest};
pub use rules::queries::{BudgetPage, BudgetState};
pub use rules::refusal::{RuleCause, RuleRefusal};
pub use sameness::rejections::{RejectedRequests, RequestDigests};
pub use secrets::forms::{
    ChangeTokens, ReportSecrets, SecretEvent, TokenChange, TokenLease, TokenRow,
};
pub use session::Session;
pub use tlog::{
    Checkpoint, ExportHead, ExportedLeaf, Note, ProofError, ProvenLeaf, Receipt, SigningKey,
    VerifierKey, WitnessKey, leaf_hash,
};
pub use transition::Transition;
pub use trial::counters::{CounterSession, Counters, Occasion};
pub use trial::forms::{ShadowJudged, ShadowVerdict, Share, TrialVerdict};
pub use trial::rehearsal::Rehearsal;
pub use types::levels::{FEATURE_LEVEL, FIRST_FEATURE_LEVEL};
pub use undo::approvals::UndoScopes;
pub use undo::forms::{AdvanceUndo, StartUndo, UndoAction, UndoEvent, UndoRow, UndoTarget};
pub use undo::marks::{LeafUndo, UndoPart};
pub use write_hash::WriteHash;
pub use writes::{Chores, Writes};
