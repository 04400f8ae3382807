//! The kinds of rows, with the bytes that their keys have.

/// One kind of row.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[repr(u8)]
pub enum Table {
    /// Cluster: id, feature level, log time, tree edge. Key: [`Meta`].
    Meta = 1,
    /// Cluster: namespaces by number.
    Namespaces = 2,
    /// Cluster: namespaces by name.
    NamespaceNames = 3,
    /// Cluster: API keys by id.
    Keys = 4,
    /// Cluster: API key ids by SHA-256 of the key.
    KeyHashes = 5,
    /// Cluster: what is due, by log time.
    Due = 6,
    /// Cluster: replies by request id, kept ten minutes.
    Replies = 7,
    /// Cluster: audit leaves by sequence.
    Leaves = 8,
    /// Cluster: completed nodes of the audit tree at every eighth level above the leaves.
    TreeNodes = 9,
    /// Principals.
    Agents = 20,
    /// Counter of an agent's submits.
    SubmitCounters = 21,
    /// The policy version in force.
    PolicyHead = 23,
    /// Compiled policies by version.
    PolicyCompiled = 24,
    /// Policy source bytes by version.
    PolicySource = 25,
    /// The versions of destinations, channels and sinks in force.
    SettingsHead = 26,
    /// Sets of destinations by version.
    Destinations = 27,
    /// Sets of channels by version.
    Channels = 28,
    /// How many active admins the namespace has.
    AdminCount = 29,
    /// Intents: the part that changes.
    Intents = 30,
    /// Intents: proposal and decision, by revision.
    Contents = 31,
    /// Payload bytes by intent and revision, where they are too many for the content's row.
    Payloads = 32,
    /// Windows that an intent holds open, where they are too many for the content's row.
    IntentWindows = 33,
    /// Dedup windows by fingerprint.
    Windows = 34,
    /// `Idempotency-Key` headers by digest.
    RequestKeys = 35,
    /// The body's `idempotency_key`s by digest.
    IdempotencyKeys = 36,
    /// Head and content as they were when an intent was submitted, kept once a change of policy
    /// rewrites them.
    FirstAnswers = 37,
    /// Cluster: used nonces, by digest, until they expire.
    UsedNonces = 38,
    /// Open intents that equal submits may join, by their join key. The value is empty, or the
    /// key of the intent's row in [`Table::Twins`].
    Joinable = 39,
    /// Intents by agent, each with its number among the agent's and its time.
    IntentsByAgent = 40,
    /// Intents by phase, except those with an early claim.
    IntentsByPhase = 41,
    /// Audit leaves by intent.
    IntentLeaves = 42,
    /// Readable text of an audit leaf (reasons), erasable without breaking the tree.
    LeafDetails = 43,
    /// The number of intents in each phase.
    PhaseCounts = 44,
    /// The number of submits that were refused as duplicates.
    DuplicateCount = 47,
    /// The number of approvals of held intents, and their total waiting time.
    ApprovalWaits = 48,
    /// Cluster: approval links by SHA-256 of the token.
    Links = 45,
    /// The newest approval link by intent and reviewer.
    IntentLinks = 46,
    /// Execution orders.
    Orders = 50,
    /// Cluster: namespaces of execution orders, for reporters that have only a token.
    OrderNamespaces = 51,
    /// Cluster: intents that the executor is to claim.
    Runnable = 52,
    /// Cluster: orders that the executor has begun, without an outcome.
    ExecutorClaims = 53,
    /// Webhooks by intent.
    Webhooks = 54,
    /// Notifications.
    Deliveries = 55,
    /// Cluster: notifications with another attempt due, by log time.
    PendingDeliveries = 56,
    /// Notifications by channel.
    ChannelDeliveries = 57,
    /// Cluster: requested orders that the executor has not begun, with namespace and intent.
    WaitingOrders = 58,
    /// Cluster: nodes that ever belonged to it, by id.
    Nodes = 59,
    /// Freezes by id: of a namespace, or the cluster's for those that cover all of them.
    Freezes = 60,
    /// Cluster: every freeze with the namespace that holds it, and whether it is settled.
    FreezeMarks = 61,
    /// The state of the reading of a target's rows for an intent.
    Previews = 62,
    /// These rows, by intent, reading and chunk.
    PreviewChunks = 63,
    /// Cluster: intents whose targets are to be read.
    RowsWanted = 64,
    /// Intents that wait for their turn, by their destination's key; and which one has it.
    Turns = 65,
    /// Open circuit breakers of destinations, by name.
    Breakers = 66,
    /// Cluster: signing keys of nodes, by the leaf that introduced them.
    AuditKeys = 67,
    /// Audit leaves by search term.
    LeafTerms = 68,
    /// The secret of the terms for runs, subjects and record ids: one row in each namespace.
    LabelIndexes = 140,
    /// Cluster: kept replies with texts about an intent, by intent.
    RepliesAbout = 69,
    /// Progress of pruning: one row in each namespace.
    Prunings = 70,
    /// Legal holds, by id.
    LegalHolds = 71,
    /// Quotas that operators have set, by subject.
    Quotas = 81,
    /// Their number, and what each subject has used on its last day.
    QuotaUse = 82,
    /// Times of intents by scope and agent, for rate limits.
    ScopeSubmits = 83,
    /// Groups of people, by name.
    Groups = 84,
    /// Standing approvals, by agent and id.
    StandingApprovals = 85,
    /// Delegations, by delegate and id.
    Delegations = 86,
    /// Principals of the identity provider, by the digest of issuer and subject.
    Identities = 87,
    /// Rejected intents, by the digest of their request and the time of the rejection.
    Rejections = 104,
    /// The refused sign-ins that were recorded lately: one row in each namespace.
    RecentRefusals = 110,
    /// The readings of a target that newer ones or revisions have replaced, by intent.
    EarlierPreviews = 111,
    /// The refused actions that were recorded lately: one row for the principals of a namespace,
    /// and one for unknown callers.
    RecentRefusedActions = 112,
    /// The number of refused actions in the history of an intent, if it has any.
    RefusedActionCounts = 113,
    /// One row in each namespace whose policy has ever had `visible_to`.
    UsesRestrictions = 114,
    /// The disclosures that were recorded lately, by principal.
    RecentDisclosures = 115,
    /// The number of disclosures in the history of an intent, if it has any.
    DisclosureCounts = 116,
    /// Cluster: the cursor of each sink, by namespace and name.
    SinkCursors = 76,
    /// Sets of sinks by version.
    Sinks = 77,
    /// Cluster: the newest head of the audit tree that witnesses have cosigned.
    Cosigned = 80,
    /// Messages whose buttons decide a held intent, by intent.
    PostedMessages = 90,
    /// Accounts of budgets and order rules, by their digest.
    Accounts = 91,
    /// Their older bookings, by account and number.
    AccountChunks = 92,
    /// The values that `distinct` budgets have seen, by their digest.
    AccountValues = 93,
    /// Answers of look-ups, by intent and audit leaf.
    Lookups = 94,
    /// Cluster: intents whose look-ups are retried, by their first audit leaf.
    LookupRetries = 130,
    /// Undos, by their intent.
    Undos = 150,
    /// The rollbacks that undos have submitted, by undo and step.
    UndoSteps = 151,
    /// The undos whose plans contain values of a write, by write and undo.
    UndosOfWrites = 152,
    /// Cluster: the undos that the leader has yet to finish, by namespace and undo.
    UnfinishedUndos = 153,
    /// Cluster: the encrypted tokens of OAuth grants, by the grant's digest.
    OAuthTokens = 95,
    /// Destinations whose secrets the executor cannot get, by name.
    SecretWaits = 96,
    /// Joinable intents, by the digest that twins have in common.
    Twins = 97,
    /// How far that index is built: one row in each namespace that has it.
    TwinIndex = 98,
    /// What gates in shadow mode said, by intent.
    ShadowVerdicts = 120,
    /// The shares of open intents in the counters of those gates, by intent.
    ShadowShares = 121,
    /// Cluster: the archive's audit segments, by their last leaf.
    AuditSegments = 160,
    /// The archive's intent segments, by their last id.
    IntentSegments = 161,
    /// Cluster: the audit segments that name the orders of a minute.
    OrderSegments = 162,
    /// Cluster: replaced objects of the archive, by the log entry that replaced them.
    RetiredObjects = 163,
    /// Cluster: the intent segments that have copies of recalled intents.
    StaleSegments = 164,
    /// The starts of runs, by the digest of agent and name.
    Runs = 170,
}

/// Rows of [`Table::Meta`].
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[repr(u8)]
pub enum Meta {
    /// Cluster id and time of creation.
    Cluster = 1,
    /// Feature level in force.
    FeatureLevel = 2,
    /// Log time of the last applied entry.
    LogTime = 3,
    /// Right edge of the audit tree.
    TreeEdge = 4,
    /// Number of namespaces ever created.
    NamespaceCount = 5,
    /// Number of live rows of [`Table::RequestKeys`].
    RequestKeyCount = 6,
    /// Log time up to which the schedule was processed.
    SweptTo = 7,
    /// The present executor.
    Executor = 8,
    /// Running hash of the row writes of every entry.
    WriteHash = 10,
    /// The newest signed head of the audit tree.
    Checkpoint = 11,
    /// Log time until which retention waits after a jump.
    RetentionPause = 12,
    /// How far archiving has come.
    Archive = 13,
    /// The search terms of the newest leaves, until they move to [`Table::LeafTerms`].
    RecentTerms = 14,
    /// The time of the last check for early claims that was put on the schedule.
    EarlyClaimsCheck = 15,
    /// The restore that created this cluster.
    Restore = 16,
}
