//! Planted bugs: wrong behaviour that a node can be given, to check that the tests detect it.

use crate::armed;

/// A bug that can be planted.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Bug {
    /// A node answers linearizable reads from its own state, without asking the leader.
    ReadsOwnState,
    /// A leader answers linearizable reads without checking that it still leads.
    ReadsWithoutRound,
    /// A node answers linearizable reads before it has applied what they must see.
    ReadsUnapplied,
    /// Entries count as durable before they are synced.
    EarlyCallback,
    /// A vote is answered before it is synced.
    UnsyncedVote,
    /// A sync that failed counts as one that did not.
    SyncErrorIgnored,
    /// A failed sync is retried, and its second result is trusted.
    SyncTriedAgain,
    /// The high-water mark covers entries before they are synced.
    MarkTooHigh,
    /// Files of purged entries are deleted before the purge is synced.
    FilesBeforePurge,
    /// The log purges entries that the state has applied but not made durable.
    PurgeAheadOfState,
    /// A snapshot lacks the dedup windows.
    SnapshotWithoutWindows,
    /// An `Idempotency-Key` does not reach the log.
    RequestKeyDropped,
    /// The effect of an entry depends on the clock of the node that applies it.
    ClockInApply,
    /// Log time follows a node's wall clock when that jumps ahead.
    LeaderTimeJumps,
    /// A node applies its last entry again at its start.
    AppliedOneBehind,
    /// The replies to one entry are returned in another order than its commands.
    RepliesSwapped,
    /// A linearizable read is answered by a round to the majority that began before it.
    ReadsReuseRound,
    /// Answers to forwarded commands are returned in another order than the commands.
    ForwardedAnswersSwapped,
    /// Cached rows are kept when the rows are written.
    HotRowsStale,
    /// A snapshot lacks the answers to `Idempotency-Key`s.
    SnapshotWithoutRequestKeys,
    /// The membership is not stored with the state.
    SnapshotWithoutMembership,
    /// A node loses one audit leaf of twenty.
    LeafDropped,
    /// Installing a snapshot updates the applied index, but not the rows.
    SnapshotMarkAlone,
    /// A dedup window ends once its intent is carried out.
    WindowReleasedEarly,
    /// An approval counts although the intent has expired.
    ApproveAfterExpiry,
    /// Repeated approvals of one reviewer count each time.
    ApproverCountsTwice,
    /// A target is called before its claim is committed.
    ExecuteBeforeClaim,
    /// All claims of one executor have the same fence.
    FenceReused,
    /// The leader keeps calling the old address of a node that has moved.
    LinkKeepsAddress,
    /// A membership change is made although it leaves no live majority.
    MajorityNotChecked,
    /// An intent in doubt is retried at a target that would execute it twice.
    DoubtTriedAgain,
    /// A freeze is ignored: claims continue, and calls start.
    FreezeIgnored,
    /// A freeze is answered while calls that it covers may still start, and they do.
    FreezeAnsweredEarly,
    /// An order whose worker is silent goes to another worker.
    SilenceGivesBack,
    /// A record is written although it differs from the one that people saw.
    DriftIgnored,
    /// The leader signs another audit tree than the cluster's.
    ForkSigned,
    /// A budget lets an intent pass that does not fit, as long as it is not exceeded yet.
    BudgetIgnoresAsked,
    /// Whoever repeats a submit gets the order that another caller has claimed with it.
    ClaimIgnoresNonce,
    /// An equal submit does not join an intent that is being carried out.
    JoinMissesClaimed,
    /// The approvals of an intent still count after its payload was revised.
    RevisionKeepsVotes,
    /// A segment of the backup whose name is taken counts as uploaded, whatever it contains.
    UploadAssumedStored,
    /// An object of the archive counts as stored although its upload has failed.
    ArchiveSkipsReadBack,
    /// Intents move to the archive although they have changed since their upload.
    ArchiveIgnoresDigest,
    /// A deletion cancels a row in the state's buffer, although the database has an older value.
    BufferCancelsStoredRow,
}

impl Bug {
    /// All of them.
    pub const ALL: [Self; 44] = [
        Self::ReadsOwnState,
        Self::ReadsWithoutRound,
        Self::ReadsUnapplied,
        Self::EarlyCallback,
        Self::UnsyncedVote,
        Self::SyncErrorIgnored,
        Self::SyncTriedAgain,
        Self::MarkTooHigh,
        Self::FilesBeforePurge,
        Self::PurgeAheadOfState,
        Self::SnapshotWithoutWindows,
        Self::RequestKeyDropped,
        Self::ClockInApply,
        Self::LeaderTimeJumps,
        Self::AppliedOneBehind,
        Self::RepliesSwapped,
        Self::ReadsReuseRound,
        Self::ForwardedAnswersSwapped,
        Self::HotRowsStale,
        Self::SnapshotWithoutRequestKeys,
        Self::SnapshotWithoutMembership,
        Self::LeafDropped,
        Self::SnapshotMarkAlone,
        Self::WindowReleasedEarly,
        Self::ApproveAfterExpiry,
        Self::ApproverCountsTwice,
        Self::ExecuteBeforeClaim,
        Self::FenceReused,
        Self::LinkKeepsAddress,
        Self::MajorityNotChecked,
        Self::DoubtTriedAgain,
        Self::FreezeIgnored,
        Self::FreezeAnsweredEarly,
        Self::SilenceGivesBack,
        Self::DriftIgnored,
        Self::ForkSigned,
        Self::BudgetIgnoresAsked,
        Self::ClaimIgnoresNonce,
        Self::JoinMissesClaimed,
        Self::RevisionKeepsVotes,
        Self::UploadAssumedStored,
        Self::ArchiveSkipsReadBack,
        Self::ArchiveIgnoresDigest,
        Self::BufferCancelsStoredRow,
    ];

    /// Its name on the command line.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::ReadsOwnState => "reads-own-state",
            Self::ReadsWithoutRound => "reads-without-round",
            Self::ReadsUnapplied => "reads-unapplied",
            Self::EarlyCallback => "early-callback",
            Self::UnsyncedVote => "unsynced-vote",
            Self::SyncErrorIgnored => "sync-error-ignored",
            Self::SyncTriedAgain => "sync-tried-again",
            Self::MarkTooHigh => "mark-too-high",
            Self::FilesBeforePurge => "files-before-purge",
            Self::PurgeAheadOfState => "purge-ahead-of-state",
            Self::SnapshotWithoutWindows => "snapshot-without-windows",
            Self::RequestKeyDropped => "request-key-dropped",
            Self::ClockInApply => "clock-in-apply",
            Self::LeaderTimeJumps => "leader-time-jumps",
            Self::AppliedOneBehind => "applied-one-behind",
            Self::RepliesSwapped => "replies-swapped",
            Self::ReadsReuseRound => "reads-reuse-round",
            Self::ForwardedAnswersSwapped => "forwarded-answers-swapped",
            Self::HotRowsStale => "hot-rows-stale",
            Self::SnapshotWithoutRequestKeys => "snapshot-without-request-keys",
            Self::SnapshotWithoutMembership => "snapshot-without-membership",
            Self::LeafDropped => "leaf-dropped",
            Self::SnapshotMarkAlone => "snapshot-mark-alone",
            Self::WindowReleasedEarly => "window-released-early",
            Self::ApproveAfterExpiry => "approve-after-expiry",
            Self::ApproverCountsTwice => "approver-counts-twice",
            Self::ExecuteBeforeClaim => "execute-before-claim",
            Self::FenceReused => "fence-reused",
            Self::LinkKeepsAddress => "link-keeps-address",
            Self::MajorityNotChecked => "majority-not-checked",
            Self::DoubtTriedAgain => "doubt-tried-again",
            Self::FreezeIgnored => "freeze-ignored",
            Self::FreezeAnsweredEarly => "freeze-answered-early",
            Self::SilenceGivesBack => "silence-gives-back",
            Self::DriftIgnored => "drift-ignored",
            Self::BudgetIgnoresAsked => "budget-ignores-asked",
            Self::ClaimIgnoresNonce => "claim-ignores-nonce",
            Self::JoinMissesClaimed => "join-misses-claimed",
            Self::RevisionKeepsVotes => "revision-keeps-votes",
            Self::UploadAssumedStored => "upload-assumed-stored",
            Self::ArchiveSkipsReadBack => "archive-skips-read-back",
            Self::ArchiveIgnoresDigest => "archive-ignores-digest",
            Self::BufferCancelsStoredRow => "buffer-cancels-stored-row",
            Self::ForkSigned => "fork-signed",
        }
    }

    /// Plants the bug in all nodes of this process from now on.
    #[cfg(feature = "enabled")]
    pub fn plant(self) {
        armed::arm(self as usize);
    }

    /// Whether this node has the bug.
    #[inline]
    #[must_use]
    pub fn is_planted(self) -> bool {
        armed::is(self as usize)
    }
}

// The number of a failpoint is its position in the list.
const _: () = {
    let mut at = 0;
    while at < Bug::ALL.len() {
        assert!(Bug::ALL[at] as usize == at);
        at += 1;
    }
};
