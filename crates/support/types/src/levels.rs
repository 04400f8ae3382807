//! The features, and the feature level at which each is switched on.
//!
//! A cluster raises its level with a command in the log, once all of its nodes know that level.
//! Invariant: a released number never changes, because old logs must replay to the same state.

/// The newest feature level that this build knows.
pub const FEATURE_LEVEL: u32 = 19;

/// The newest level of the previous release. Below it, a node replays and replicates, but decides
/// and sends nothing, so only code that runs in a replay asks for the features up to this level.
pub const OLDEST_SERVING_LEVEL: u32 = 18;

/// The level of a cluster whose first command names none, as older builds knew no other.
pub const FIRST_FEATURE_LEVEL: u32 = 1;

macro_rules! features {
    ($($(#[$doc:meta])+ $name:ident = $level:literal,)+) => {
        /// Behaviour that older nodes lack. Code asks for a feature, and does not compare levels.
        #[derive(Debug, Clone, Copy, PartialEq, Eq)]
        pub enum Feature {
            $($(#[$doc])+ $name,)+
        }

        impl Feature {
            /// The feature level that switches it on.
            #[must_use]
            pub const fn level(self) -> u32 {
                match self {
                    $(Self::$name => $level,)+
                }
            }

            /// Whether a cluster at this feature level has it.
            #[must_use]
            pub const fn is_on_at(self, level: u32) -> bool {
                level >= self.level()
            }
        }
    };
}

features! {
    /// An approval counts only while its author may decide, and keys record who created them.
    ApproverChecks = 2,
    /// Policies have `expires_after`, and channels remind people before an intent expires.
    Expiry = 3,
    /// A key records who created the key that created it.
    KeyChains = 3,
    /// The reasons that a restore stores have their present wording.
    RestoreWording = 4,
    /// Joins, revisions, agents' leases, reported doubts, webhook events and longer-lived keys.
    GuardedCalls = 5,
    /// Quotas, and `of: gate` and the end time of rate limits.
    Quotas = 6,
    /// The state has format 10, which older builds refuse to open.
    StateGuard = 6,
    /// `records` of a gate, the variables `sql` and `shell`, and SQL statements in destinations.
    Statements = 9,
    /// Bounded standing approvals, remembered rejections, origins of votes, leavers and titles.
    Review = 11,
    /// Refused actions are recorded, and a newer preview no longer deletes the earlier ones.
    History = 13,
    /// Nodes encrypt their log and their state, which has format 11, and their keys can be rotated.
    Encryption = 15,
    /// Votes, blocking rules, look-ups and order rules are checked wherever a write is released.
    ReleaseChecks = 16,
    /// An operator can confirm a jump of log time, and retention waits after one that is
    /// unconfirmed.
    TimeJumps = 16,
    /// A restored cluster holds intents with keys or budgets, until an operator ends that
    /// precaution.
    Precaution = 16,
    /// Someone with access to a node can create a new admin.
    AdminRecovery = 16,
    /// Gates have `visible_to`, reviewers act only on their `allowed_destinations`, and disclosures
    /// are recorded.
    Privacy = 16,
    /// Many writes can be undone with one decision.
    Undo = 16,
    /// A preview identifies the rows of a statement and blocks one that cannot run, and a
    /// PostgreSQL destination can declare `also_changes`.
    SqlEffects = 16,
    /// Finished intents and their audit entries can move to the archive.
    Archive = 16,
    /// The keys and joins of a submit outlast its API key, a key has a lifetime, and a write a
    /// place.
    AgentKeys = 17,
    /// No rule judges a submit that the agent's registration forbids.
    AgentScope = 17,
    /// A waiting intent is held by a new objection, and must fit a new or changed budget. Reasons
    /// have an identity, `before` is looked up, and a near miss is judged as what it resembles.
    PresentRules = 17,
    /// A write that is rolled back no longer satisfies `require_earlier`.
    UndoneMarks = 17,
    /// The ledger keeps what a write has done and lists its rollbacks, statements can be undone,
    /// and expressions have the variable `reversible`.
    WriteEffects = 17,
    /// A tick deletes dedup windows and the keys of submits without reading them.
    Removals = 17,
    /// A write that a former leader reports as not sent is no longer in doubt, for any destination.
    UnsentWaits = 17,
    /// An executed write stores fewer rows: search terms are collected before they are indexed, a
    /// head names its last leaf, and an early claim is in no list and has no deadlines of its own.
    FewerRows = 17,
    /// The readable files of the archive have the names of actors, and record counts.
    ReadableNames = 17,
    /// An `http` destination can have `idempotency: derived`.
    DerivedKeys = 17,
    /// Expressions have the variable `actions`, and the targets of a call belong to its kind.
    Actions = 17,
    /// An intent that a restore puts in doubt blocks its whole `order_by` queue until it is
    /// resolved.
    RestoredQueues = 18,
    /// The leader announces that nobody can approve a held intent, or that somebody new can.
    Announcements = 18,
    /// A delegation can have a start, and an admin can arrange one for somebody else, who is told.
    ArrangedDelegations = 18,
    /// A held intent follows a change of the approvers that data names, and the fallback group
    /// completes the rule of an undo.
    FollowedApprovers = 18,
    /// `hold_after` tells more earlier intents apart. Beyond those, one that is allowed again is a
    /// new objection.
    RepeatedMarks = 18,
    /// A new blocking rule, a cancellation or an undo stops a write that is paused halfway.
    PausedWrites = 18,
    /// A channel's request for a decision is retried for as long as the intent waits for it.
    LastingNotices = 18,
    /// A retry after a doubt does not count as an attempt if it has sent nothing.
    UnsentRetries = 18,
    /// A preview that meets a passing fault is retried, and costs no vote.
    PreviewRetries = 18,
    /// An approved write waits while its look-up meets a passing fault, and keeps its votes.
    LookupWaits = 18,
    /// A rule that blocks after a preview ends the intent, unless it is already with people.
    BlocksAfterPreview = 18,
    /// A cluster records that another has replaced it, and then refuses all claims.
    Replacement = 18,
    /// The audit log has the key and the address of each submit, and the node of each write.
    Origins = 18,
    /// What a definition leaves out takes the safe default, and what cannot be judged is held.
    SafeDefaults = 19,
}
