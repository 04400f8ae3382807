//! The features, and the feature level at which each is switched on.
//!
//! A cluster raises its level with a command in the log, once all of its nodes know that level.
//! Invariant: a released number never changes, because old logs must replay to the same state.

/// The newest feature level that this build knows.
pub const FEATURE_LEVEL: u32 = 18;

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
    /// Destinations have `when`, `results`, `quota_exceeded` and related keys.
    DestinationOptions = 3,
    /// Interrupted lists of records resume, and circuit breakers heed `Retry-After`.
    Resumption = 4,
    /// The reasons that a restore stores have their present wording.
    RestoreWording = 4,
    /// Joins, revisions, agents' leases, reported doubts, webhook events and longer-lived keys.
    GuardedCalls = 5,
    /// Quotas, and `of: gate` and the end time of rate limits.
    Quotas = 6,
    /// Namespaces can be temporary, and those can be removed.
    TemporaryNamespaces = 6,
    /// The state has format 10, which older builds refuse to open.
    StateGuard = 6,
    /// Groups, decisions on many intents, standing approvals, delegations, sign-in and more
    /// channels.
    People = 7,
    /// Conditions, look-ups, budgets, messages and the rules on order, time and content.
    Conditions = 8,
    /// A submit can have a `context`.
    Context = 8,
    /// `records` of a gate, the variables `sql` and `shell`, and SQL statements in destinations.
    Statements = 9,
    /// The ledger keeps encrypted OAuth tokens, and notes destinations that wait for a secret.
    Secrets = 10,
    /// `success.when` of a batch can have `*`.
    BatchWildcards = 10,
    /// Bounded standing approvals, remembered rejections, origins of votes, leavers and titles.
    Review = 11,
    /// A submit can claim its intent and refuse twins.
    Claim = 12,
    /// A person who leaves is suspended together with their API keys.
    LeaverKeys = 12,
    /// A gate can have `mode: shadow`.
    Shadow = 13,
    /// Refused actions are recorded, and a newer preview no longer deletes the earlier ones.
    History = 13,
    /// An intent keeps the trace context of its submit.
    Traces = 14,
    /// Permitted agents can mark `on_behalf_of` as verified, and expressions have the variable
    /// `user`.
    VerifiedUsers = 14,
    /// Nodes encrypt their log and their state, which has format 11, and their keys can be rotated.
    Encryption = 15,
    /// Votes, blocking rules, look-ups and order rules are checked wherever a write is released.
    ReleaseChecks = 16,
    /// Look-ups can pin values, be retried, and declare how incomplete answers are read.
    LookupOptions = 16,
    /// An operator can confirm a jump of log time, and retention waits after one that is
    /// unconfirmed.
    TimeJumps = 16,
    /// A restored cluster holds intents with keys or budgets, until an operator ends that
    /// precaution.
    Precaution = 16,
    /// Someone with access to a node can create a new admin.
    AdminRecovery = 16,
    /// A `rest` destination sends strong `ETag`s in `If-Match`, unless it declares `ignore_etags`.
    ConditionalWrites = 16,
    /// A destination can have `if_unreachable: wait`.
    UnreachableWaits = 16,
    /// Policies can have named expressions, macros with two variables, and a list as `resource`.
    ShorterPolicies = 16,
    /// Gates have `visible_to`, reviewers act only on their `allowed_destinations`, and disclosures
    /// are recorded.
    Privacy = 16,
    /// In budgets and order rules, a UUID is one key in either letter case.
    UuidKeys = 16,
    /// `require_approval_if_clears` can have `except`.
    ClearExceptions = 16,
    /// A report can keep the states around a guarded call, and a worker can restore the earlier
    /// one.
    GuardedRollbacks = 16,
    /// The commands in `shell` have their files, hosts, HTTP method, SQL and environment.
    ShellTargets = 16,
    /// An intent keeps its run, and is indexed by run, subjects and record ids.
    Selection = 16,
    /// A submit can ask to be refused if an equal one has run.
    Repeats = 16,
    /// Many writes can be undone with one decision.
    Undo = 16,
    /// The cursor of an audit query has a log index, which older nodes cannot parse.
    IndexedCursors = 16,
    /// A gate can state its former name.
    FormerNames = 16,
    /// A preview identifies the rows of a statement and blocks one that cannot run, and a
    /// PostgreSQL destination can declare `also_changes`.
    SqlEffects = 16,
    /// Policies declare resources, and the schemas of look-ups.
    Declarations = 16,
    /// Finished intents and their audit entries can move to the archive.
    Archive = 16,
    /// A submit can have a call key, which outlasts a rotation of the agent's API key.
    CallKeys = 16,
    /// The keys and joins of a submit outlast its API key, a key has a lifetime, and a write a
    /// place.
    AgentKeys = 17,
    /// No rule judges a submit that the agent's registration forbids.
    AgentScope = 17,
    /// A waiting intent is held by a new objection, and must fit a new or changed budget. Reasons
    /// have an identity, `before` is looked up, and a near miss is judged as what it resembles.
    PresentRules = 17,
    /// Expressions have the variable `write_time`.
    WriteTime = 17,
    /// A write that is rolled back no longer satisfies `require_earlier`.
    UndoneMarks = 17,
    /// The ledger keeps what a write has done and lists its rollbacks, statements can be undone,
    /// and expressions have the variable `reversible`.
    WriteEffects = 17,
    /// A `rest` destination can have `parallel_writes`.
    ParallelWrites = 17,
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
    /// A standing approval can be bound to a run, and then exceed budgets.
    RunApprovals = 17,
    /// Expressions have the variable `actions`, and the targets of a call belong to its kind.
    Actions = 17,
    /// Approvers can come from data, an agent's owner can confirm an intent, and an undo needs only
    /// the approvals of the gates that apply to its intents.
    NamedApprovers = 17,
    /// The preview of a statement counts the values that it overwrites in each column, and says if
    /// a count is unknown.
    OverwrittenValues = 18,
    /// An intent that a restore puts in doubt blocks its whole `order_by` queue until it is
    /// resolved.
    RestoredQueues = 18,
    /// Data names as approvers of a rollback only people who may see its original.
    RollbackApprovers = 18,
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
    /// A rule that holds can have its own `approvers`.
    RuleApprovers = 18,
    /// A new blocking rule, a cancellation or an undo stops a write that is paused halfway.
    PausedWrites = 18,
    /// A channel's request for a decision is retried for as long as the intent waits for it.
    LastingNotices = 18,
    /// A retry after a doubt does not count as an attempt if it has sent nothing.
    UnsentRetries = 18,
    /// A caller's order can have a target key, under which the caller may repeat a write in doubt.
    TargetKeys = 18,
    /// A preview that meets a passing fault is retried, and costs no vote.
    PreviewRetries = 18,
    /// An approved write waits while its look-up meets a passing fault, and keeps its votes.
    LookupWaits = 18,
    /// A rule that blocks after a preview ends the intent, unless it is already with people.
    BlocksAfterPreview = 18,
    /// A browser can have a session that stands for an API key.
    KeySessions = 18,
    /// An undo keeps added rows until later changes are restored, and repeats refused records.
    UndoPasses = 18,
    /// A cluster records that another has replaced it, and then refuses all claims.
    Replacement = 18,
    /// The audit log has the key and the address of each submit, and the node of each write.
    Origins = 18,
}
