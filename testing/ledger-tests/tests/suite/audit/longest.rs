//! Every kind of audit leaf at its longest: the largest numbers, the longest names that the ledger
//! accepts, and as many list items as one leaf takes.

use std::collections::BTreeSet;

use ledger::forms::access::{Disclosed, LeafAccess, RefusalCause, RefusedAction, RefusedPrincipal};
use ledger::forms::audit::{
    Leaf, LeafBody, LeafBreaker, LeafFreeze, LeafLate, LeafLists, LeafReason, LeafRestore,
    LeafRetention, LeafRevision, LeafRows, LeafShadow, LeafTemporary, LeafTree, Lineage,
};
use ledger::forms::cluster::{ClusterChange, CopyOf};
use ledger::forms::execution::AttemptEnd;
use ledger::forms::freezes::Running;
use ledger::forms::intents::{Rejection, VoteChannel, VoteOrigin};
use ledger::forms::outward::DeliveryStatus;
use ledger::forms::people::{GroupRow, LeafApprovers, LeafPeople, StandingLimits};
use ledger::forms::previews::DiffCounts;
use ledger::forms::quotas::QuotaRow;
use ledger::forms::retention::LegalScope;
use ledger::forms::rules::{LeafEvidence, NamedApprovers};
use ledger::forms::undo::LeafUndo;
use types::codec::encode;
use types::limits::{LEAF_BYTES_MAX, STRING_BYTES_MAX};
use types::*;

const DIGEST: Digest = Digest([0xff; 32]);
const SOME: Option<Digest> = Some(DIGEST);
const TIME: LogTime = LogTime(u64::MAX);
const INDEX: LogIndex = LogIndex(u64::MAX);
const EXECUTION: ExecutionId = ExecutionId(u64::MAX);
const INTENT: IntentId = IntentId(u64::MAX);
const AGENT: AgentId = AgentId(u64::MAX);
const KEY: KeyId = KeyId(u64::MAX);
const NODE: NodeId = NodeId(u64::MAX);
const FREEZE: FreezeId = FreezeId(u64::MAX);
const ORIGIN: VoteOrigin = VoteOrigin::new(VoteChannel::Slack, true);
const EFFECT: Option<Effect> = Some(Effect::Unknown);
/// Windows that fill a leaf's room for the lists of a submit: rules take as many bytes.
const WINDOWS: usize = 1_445;
/// Calls that one leaf of a settled freeze names.
const CALLS: usize = 3_276;

fn name() -> String {
    "x".repeat(STRING_BYTES_MAX)
}

fn of_decisions() -> Vec<LeafBody> {
    let windows = vec![DIGEST; WINDOWS];
    let lists = LeafLists { reasons: Vec::new(), windows: windows.clone() };
    let ended = [Phase::Rejected, Phase::Cancelled, Phase::Expired, Phase::Blocked];
    let rejection = Some(Rejection { credential: KEY, origin: ORIGIN, requests_changes: true });
    let ended = ended.map(|phase| LeafBody::Ended { phase, reason: SOME, rejection });
    let vote = |origin| LeafBody::Approved {
        digest: DIGEST,
        votes: u32::MAX,
        required: u32::MAX,
        credential: KEY,
        reason: SOME,
        owner: SOME,
        origin: Some(origin),
    };
    let others = [
        LeafBody::Submitted {
            phase: Phase::Held,
            destination: name(),
            policy: Some(name()),
            payload: SOME,
            proposal: DIGEST,
            policy_version: u64::MAX,
            policy_digest: SOME,
            rules_digest: DIGEST,
            reasons: Vec::new(),
            approval_digest: DIGEST,
            approvals_needed: u32::MAX,
            windows,
            expires_at: TIME,
            credential: KEY,
        },
        LeafBody::Joined(KEY),
        LeafBody::Revised(Box::new(LeafRevision {
            revision: u32::MAX,
            payload_before: SOME,
            payload: SOME,
            proposal: DIGEST,
            policy_version: u64::MAX,
            rules_digest: DIGEST,
            lists: lists.clone(),
            approval_digest: DIGEST,
            approvals_needed: u32::MAX,
            credential: KEY,
            reason: SOME,
        })),
        LeafBody::SubmissionContinued(Box::new(lists)),
        LeafBody::DuplicateRefused { gate: Some(name()), fingerprint: DIGEST, payload: SOME },
        vote(ORIGIN),
        vote(VoteOrigin { is_confirmation: true, ..ORIGIN }),
        LeafBody::Allowed,
        LeafBody::PolicyChanged {
            policy_version: u64::MAX,
            rules_digest: DIGEST,
            outcome: Outcome::Block,
            approval_digest: DIGEST,
            is_retry: None,
        },
        LeafBody::PolicyChanged {
            policy_version: u64::MAX,
            rules_digest: DIGEST,
            outcome: Outcome::Block,
            approval_digest: DIGEST,
            is_retry: Some(true),
        },
        LeafBody::LinkIssued(TIME),
        LeafBody::LinkUsed(KEY),
        LeafBody::LeftToPeople,
        LeafBody::Expiring,
    ];
    others.into_iter().chain(ended).collect()
}

fn of_orders() -> Vec<LeafBody> {
    let reported = |phase| LeafBody::Reported {
        execution: EXECUTION,
        phase,
        effect: EFFECT,
        result: SOME,
        rules_out: Some(true),
    };
    vec![
        LeafBody::OrderIssued {
            execution: EXECUTION,
            attempt: u32::MAX,
            fence: INDEX,
            mode: name(),
            expires_at: TIME,
        },
        LeafBody::ExecutionClaimed { execution: EXECUTION, epoch: INDEX, expires_at: TIME },
        reported(Phase::Succeeded),
        reported(Phase::Failed),
        LeafBody::DoubtBegan { execution: EXECUTION, why: SOME },
        LeafBody::Resolved { phase: Phase::Failed, effect: EFFECT, reason: SOME },
        LeafBody::GivenBack { execution: EXECUTION, why: SOME },
        LeafBody::ReportedLate(Box::new(LeafLate {
            execution: EXECUTION,
            fence: INDEX,
            ended: AttemptEnd::Failed(Effect::Unknown),
            why: SOME,
        })),
        LeafBody::Drifted(EXECUTION, SOME),
        LeafBody::RollbackBegan(INTENT),
        LeafBody::Undo(LeafUndo::Started {
            writes: u64::MAX,
            steps: u64::MAX,
            withdrawn: u64::MAX,
        }),
        LeafBody::Undo(LeafUndo::StepOf(INTENT)),
        LeafBody::Undo(LeafUndo::Finished(Phase::Failed)),
        LeafBody::RowsWanted,
        LeafBody::ApprovalVoided(AGENT),
    ]
}

fn of_targets() -> Vec<LeafBody> {
    let read = |fault| {
        let count = u64::MAX;
        LeafBody::RowsRead(Box::new(LeafRows {
            number: u32::MAX,
            rows: SOME,
            counts: Some(DiffCounts {
                records: count,
                unknown: count,
                changed_records: count,
                changed_fields: count,
                cleared_fields: count,
                is_incomplete: true,
            }),
            fault,
            outcome: Some(Outcome::Block),
            approval_digest: SOME,
        }))
    };
    let breaker = |probe_at| {
        let breaker = LeafBreaker { destination: name(), probe_at, times: u32::MAX };
        LeafBody::DestinationPausedOrResumed(Box::new(breaker))
    };
    let delivered = |status| LeafBody::DeliveryReported {
        delivery: DeliveryId(u64::MAX),
        channel: Some(name()),
        notice: Notice::InDoubt,
        attempts: u32::MAX,
        status,
        error: SOME,
    };
    vec![
        read(None),
        read(SOME),
        breaker(None),
        breaker(Some(TIME)),
        delivered(DeliveryStatus::Pending),
        delivered(DeliveryStatus::Delivered),
        delivered(DeliveryStatus::Failed),
        LeafBody::WebhookRegistered { webhook: WebhookId(u64::MAX), url: DIGEST },
        LeafBody::ExecutorTookOver(INDEX, NODE),
    ]
}

fn of_settings() -> Vec<LeafBody> {
    let (version, digest) = (u64::MAX, DIGEST);
    let changed = |status| LeafBody::AgentStatusChanged { agent: AGENT, status };
    vec![
        LeafBody::AgentRegistered {
            agent: AGENT,
            role: Role::Worker,
            key: KEY,
            verifies_users: None,
        },
        changed(AgentStatus::Active),
        changed(AgentStatus::Suspended),
        changed(AgentStatus::Revoked),
        LeafBody::KeyRotated { agent: AGENT, key: KEY, ends_at: TIME },
        LeafBody::RoleChanged { agent: AGENT, role: Role::Worker },
        LeafBody::NamespaceCreated(name(), AGENT),
        temporary(Some(TIME)),
        temporary(None),
        LeafBody::PoliciesApplied { version, digest },
        LeafBody::DestinationsApplied { version, digest },
        LeafBody::ChannelsApplied { version, digest },
        LeafBody::QuotaSet(Box::new(QuotaRow {
            subject: QuotaSubject::Owner("o".repeat(STRING_BYTES_MAX)),
            quota: Quota::of([Some(u64::MAX); 4]),
        })),
        LeafBody::SinksApplied(version, digest),
        LeafBody::FeatureLevelRaised(u32::MAX),
    ]
}

/// Freezes and legal holds.
fn of_what_is_stopped() -> Vec<LeafBody> {
    let (votes, needed) = (u32::MAX, u32::MAX);
    let running = vec![Running { execution: EXECUTION, intent: INTENT }; CALLS];
    let frozen = LeafFreeze {
        freeze: FREEZE,
        scope: FreezeScope::Environment(name()),
        until: Some(TIME),
        persons: u32::MAX,
        reason: DIGEST,
        settled: true,
    };
    let scope = LegalScope {
        intent: Some(INTENT),
        agent: Some(AGENT),
        resource: Some(name()),
        since: Some(TIME),
        until: Some(TIME),
    };
    let (hold, reason) = (LegalHoldId(u64::MAX), DIGEST);
    let retention = [
        LeafRetention::Redacted { reason: SOME },
        LeafRetention::HoldPlaced { hold, scope, reason },
        LeafRetention::HoldLifted { hold, reason },
    ];
    let others = [
        LeafBody::Frozen(Box::new(frozen)),
        LeafBody::FreezeSettled { freeze: FREEZE, running },
        LeafBody::UnfreezeVoted { freeze: FREEZE, votes, needed, reason: SOME },
        LeafBody::Unfrozen { freeze: FREEZE, votes, needed, reason: SOME },
    ];
    others.into_iter().chain(retention.map(|kept| LeafBody::Retention(Box::new(kept)))).collect()
}

fn of_the_cluster() -> Vec<LeafBody> {
    let lineage = Lineage {
        cluster_id: name(),
        size: u64::MAX,
        root: DIGEST,
        last_index: INDEX,
        from: CopyOf::Node,
        next_cluster_id: name(),
        node: NODE,
        by: DIGEST,
        reason: DIGEST,
    };
    vec![
        LeafBody::Bootstrapped { cluster_id: name(), admin: AGENT, key: KEY, node: Some(NODE) },
        LeafBody::NodeAdmitted { node: NODE, incarnation: [0xff; 16] },
        LeafBody::NodeRemoved(NODE),
        LeafBody::ClusterChangeRequested { change: ClusterChange::BackUp, node: Some(NODE) },
        LeafBody::JoinTokenIssued(TIME),
        LeafBody::Tree(LeafTree::KeyEndorsed { node: NODE, public: [0xff; 32] }),
        LeafBody::Tree(LeafTree::HeadRefused { node: NODE, size: u64::MAX }),
        LeafBody::Restored(Box::new(LeafRestore::Lineage(lineage))),
        LeafBody::Restored(Box::new(LeafRestore::OutcomeUnknown(DIGEST))),
    ]
}

fn of_people() -> Vec<LeafBody> {
    use types::limits::*;
    let texts = |count, bytes| vec!["x".repeat(bytes); count];
    let (standing, delegation) = (StandingId(u64::MAX), DelegationId(u64::MAX));
    let limits = StandingLimits { intents: u64::MAX, records: Some(u64::MAX), until: TIME };
    let (members, claims) =
        (vec![AGENT; GROUP_MEMBERS_MAX], texts(GROUP_CLAIMS_MAX, GROUP_CLAIM_BYTES_MAX));
    let resources = texts(DELEGATED_PATTERNS_MAX, DELEGATED_PATTERN_BYTES_MAX);
    let groups = texts(CLAIMS_BYTES_MAX / 260, 256);
    let all = [
        LeafPeople::GroupSet(GroupRow {
            name: name(),
            members,
            claims,
            claims_max_age_seconds: Some(u64::MAX),
        }),
        LeafPeople::GroupRemoved(name()),
        LeafPeople::StandingCreated {
            id: standing,
            like: INTENT,
            limits,
            required: u32::MAX,
            reason: SOME,
            is_for_run: Some(true),
        },
        LeafPeople::StandingApproved(standing, u32::MAX, KEY, Some(ORIGIN)),
        LeafPeople::StandingBounded(
            standing,
            SOME,
            Some(policy::budgets::Quantity::from_units(u128::MAX)),
        ),
        LeafPeople::StandingRevoked(standing, SOME),
        LeafPeople::StandingApplied(standing, u64::MAX, u64::MAX, Some(u32::MAX)),
        LeafPeople::DelegationCreated {
            id: delegation,
            to: AGENT,
            resources,
            until: TIME,
            reason: SOME,
            starts_at: Some(TIME),
            from: Some(AGENT),
        },
        LeafPeople::DelegationRevoked(delegation, SOME),
        LeafPeople::DelegationUsed(delegation, AGENT),
        LeafPeople::SlackUsed,
        LeafPeople::ApproversNamed(LeafApprovers {
            count: u32::MAX,
            approvers: NamedApprovers {
                people: vec![AGENT; policy::approvers::NAMES_MAX.pow(2)],
                groups: texts(policy::approvers::NAMES_MAX, 64),
                is_fallback: true,
            },
            escalates_at: Some(TIME),
        }),
        LeafPeople::Escalated(texts(GROUPS_MAX, 64)),
        LeafPeople::NobodyCanApprove(ledger::forms::intents::Impasse::Duplicate),
        LeafPeople::AskedAgain,
        LeafPeople::ApproversReplaced(DIGEST),
        LeafPeople::SignedIn { key: KEY, expires_at: Some(TIME), role: Role::Admin, groups },
        LeafPeople::SignedOut(KEY),
        LeafPeople::Access(LeafAccess::Refused {
            cause: RefusalCause::NoRole,
            who: Digest([255; 32]),
            limited_until: Some(TIME),
        }),
        LeafPeople::Access(refused_action()),
        LeafPeople::Access(LeafAccess::Disclosed(Disclosed::Intent(INTENT), KEY, Some(TIME))),
        LeafPeople::Access(LeafAccess::Disclosed(Disclosed::Receipt(INTENT), KEY, Some(TIME))),
        LeafPeople::Access(LeafAccess::Disclosed(Disclosed::Export, KEY, Some(TIME))),
        LeafPeople::Access(LeafAccess::LoggedOut(vec![KEY; SESSIONS_MAX])),
        LeafPeople::Access(LeafAccess::Redacted(
            vec![u64::MAX; REDACTED_SIGN_INS_MAX],
            Digest([255; 32]),
        )),
    ];
    all.map(|leaf| LeafBody::People(Box::new(leaf))).into()
}

fn refused_action() -> LeafAccess {
    let action = RefusedAction {
        route: name(),
        status: u16::MAX,
        cause: name(),
        caller: Some(RefusedPrincipal { agent: AGENT, key: KEY, role: Role::Admin }),
        intent: Some(INTENT),
        legal_hold: Some(LegalHoldId(u64::MAX)),
    };
    LeafAccess::ActionRefused(Box::new(action), Some(TIME))
}

fn temporary(expires_at: Option<LogTime>) -> LeafBody {
    let id = NamespaceId(u32::MAX);
    LeafBody::Temporary(Box::new(LeafTemporary { id, name: name(), expires_at }))
}

/// A leaf of every kind. The test of the filter `kind` uses them too.
pub(super) fn leaves() -> Vec<Leaf> {
    let decided = of_decisions().into_iter().chain(of_orders()).chain(of_targets());
    let set = of_settings().into_iter().chain(of_what_is_stopped()).chain(of_the_cluster());
    let evidence = LeafEvidence { reads: u32::MAX, lookups: SOME, context: SOME };
    // One leaf has room for 48 KiB of reasons.
    let reason = LeafReason {
        source: RuleSource::Gate("g".repeat(24 * 1024)),
        rule: String::new(),
        outcome: Outcome::Block,
        place: SourceLocation { file: "f".repeat(24 * 1024), line: u32::MAX },
    };
    let shadow = LeafShadow { outcome: Outcome::Block, reasons: vec![reason] };
    let of_rules = [LeafBody::Evidence(evidence.into()), LeafBody::Shadow(shadow.into())];
    let leaf = |body| Leaf {
        version: u8::MAX,
        sequence: u64::MAX,
        index: INDEX,
        position: u32::MAX,
        time: TIME,
        namespace: NamespaceId(u32::MAX),
        actor: Some(AGENT),
        intent: Some(INTENT),
        body,
        previous: Some(u64::MAX),
    };
    decided.chain(set).chain(of_people()).chain(of_rules).map(leaf).collect()
}

#[test]
fn every_leaf_has_room_at_its_longest() {
    let mut kinds = BTreeSet::new();
    for leaf in leaves() {
        let (kind, length) = (leaf.body.kind(), encode(&leaf).len());
        kinds.insert(kind);
        assert!(length <= LEAF_BYTES_MAX, "{kind} has {length} bytes");
    }
    assert_eq!(kinds, BTreeSet::from(LeafBody::KINDS), "a kind of leaf is missing here");
}
