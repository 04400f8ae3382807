//! The rows of groups, standing approvals, delegations and identities, and their keys.

use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;

use minicbor::{Decode, Encode};
use policy::ApprovalRule;
use policy::bindings::PinnedRecord;
use policy::budgets::Quantity;
use types::{AgentId, DelegationId, Digest, IntentId, LogTime, NamespaceId, StandingId};

use crate::forms::access::principals::AgentRow;
use crate::forms::intents::votes::Vote;
use crate::forms::table::{Table, prefix, with_digest, with_u64};

/// Who a principal is at the identity provider.
#[derive(Debug, Clone, Default, PartialEq, Eq, Encode, Decode)]
pub struct Identity {
    /// The provider.
    #[n(0)]
    pub issuer: String,
    /// Its id there.
    #[n(1)]
    pub subject: String,
    /// Its groups there, at its last sign-in.
    #[n(2)]
    pub groups: Vec<String>,
    /// Its owner is its verified address.
    #[n(3)]
    pub has_address: bool,
    /// When the provider issued its newest token, in Unix seconds by the provider's clock.
    #[n(4)]
    pub issued_at: Option<u64>,
    /// When the provider last vouched for these groups; known from feature level 11 on.
    #[n(5)]
    pub confirmed_at: Option<LogTime>,
    /// What the person was called before; kept from feature level 11 on.
    #[n(6)]
    pub former: Option<FormerNames>,
    /// When the principal was last suspended, in Unix seconds. Bearer tokens that were issued
    /// before then begin no session. It is kept from feature level 11 on.
    #[n(7)]
    pub suspended_at: Option<u64>,
}

/// The addresses and names that a person had at earlier sign-ins. Agents and API keys that were
/// registered under one of them still belong to that person.
#[derive(Debug, Clone, Default, PartialEq, Eq, Encode, Decode)]
pub struct FormerNames {
    /// Earlier owners that came from the person's claims.
    #[n(0)]
    pub addresses: Vec<String>,
    /// Earlier names.
    #[n(1)]
    pub names: Vec<String>,
}

/// Who suspended a principal, which decides who can end the suspension.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
#[cbor(index_only)]
pub enum SuspendedBy {
    /// An admin. Only an admin resumes it.
    #[n(0)]
    Admin,
    /// A reviewer. Any reviewer or admin resumes it.
    #[n(1)]
    Reviewer,
    /// The identity provider gave the person no role. A later sign-in with a role resumes them.
    #[n(2)]
    Provider,
}

/// A group of people that approval rules name.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct GroupRow {
    /// Its name.
    #[n(0)]
    pub name: String,
    /// Principals that belong to it.
    #[n(1)]
    pub members: Vec<AgentId>,
    /// Groups of the identity provider whose members belong to it.
    #[n(2)]
    pub claims: Vec<String>,
    /// How long those claims count after a person's last sign-in; from feature level 11 on.
    // The stored row uses number 3 for who added each member.
    #[n(4)]
    pub claims_max_age_seconds: Option<u64>,
}

impl GroupRow {
    /// The first of a person's groups at the provider that this group lists, however old it is.
    #[must_use]
    pub fn claim_of<'i>(&self, identity: &'i Identity) -> Option<&'i String> {
        identity.groups.iter().find(|claim| self.claims.contains(claim))
    }

    /// When a person's claims stop counting for this group. Claims of unknown age are too old.
    #[must_use]
    pub fn claims_expire_at(&self, identity: &Identity) -> Option<LogTime> {
        let age_ms = self.claims_max_age_seconds?.saturating_mul(1_000);
        Some(identity.confirmed_at.map_or(LogTime(0), |at| at.plus_ms(age_ms)))
    }

    /// Whether a person belongs to this group by a claim that is recent enough.
    #[must_use]
    pub fn admits(&self, identity: &Identity, now: LogTime) -> bool {
        self.claim_of(identity).is_some()
            && self.claims_expire_at(identity).is_none_or(|ends| now < ends)
    }
}

/// How much a standing approval covers.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub struct StandingLimits {
    /// Intents.
    #[n(0)]
    pub intents: u64,
    /// Their records, in all.
    #[n(1)]
    pub records: Option<u64>,
    /// When it ends.
    #[n(2)]
    pub until: LogTime,
}

/// The values that a standing approval covers. It has a condition, a total, or both.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct StandingBounds {
    /// An expression that must be true for every record of an intent.
    #[n(0)]
    pub condition: Option<String>,
    /// The limit on the sum of an amount over all intents that it allows.
    #[n(1)]
    pub total: Option<StandingTotal>,
}

/// The limit on the sum of an amount.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct StandingTotal {
    /// The expression of the amount.
    #[n(0)]
    pub sum: String,
    /// The largest sum.
    #[n(1)]
    pub max: Quantity,
}

/// An approval of later intents of one kind.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct StandingRow {
    /// Its id.
    #[n(0)]
    pub id: StandingId,
    /// The intent that people saw.
    #[n(1)]
    pub like: IntentId,
    /// Whose intents it covers.
    #[n(2)]
    pub agent: AgentId,
    /// For which resource.
    #[n(3)]
    pub resource: String,
    /// The names of the rules that would hold them.
    #[n(4)]
    pub rules: Vec<String>,
    /// Digest of their kind, and of the person on whose behalf they are submitted.
    #[n(5)]
    pub scope: Digest,
    /// How much.
    #[n(6)]
    pub limits: StandingLimits,
    /// Intents that it has allowed.
    #[n(7)]
    pub used_intents: u64,
    /// Their records.
    #[n(8)]
    pub used_records: u64,
    /// The approvals that each of them would need, and so it needs itself.
    #[n(9)]
    pub rule: ApprovalRule,
    /// Who has approved it.
    #[n(10)]
    pub votes: Vec<Vote>,
    /// When it was created.
    #[n(11)]
    pub created_at: LogTime,
    /// When it was revoked.
    #[n(12)]
    pub revoked_at: Option<LogTime>,
    /// Why it was created.
    #[n(13)]
    pub reason: Option<String>,
    /// The revision of `like` that it was made from.
    #[n(14)]
    pub revision: u32,
    /// Whether `scope` includes the operations of the payload, as it does from feature level 11 on.
    #[cbor(n(15), skip_if = "types::codec::is_false")]
    pub knows_operations: bool,
    /// Which values it covers. Without bounds it covers all.
    #[n(16)]
    pub bounds: Option<StandingBounds>,
    /// The sum of the amounts that it has allowed, if it has a total and was used.
    #[n(17)]
    pub used_total: Option<Quantity>,
    /// The pinned values of the records that `like` looked up; from feature level 17 on.
    #[cbor(n(18), skip_if = "Vec::is_empty")]
    pub pins: Vec<PinnedRecord>,
    /// The run that it is bound to, if any; from feature level 17 on.
    #[n(19)]
    pub run: Option<ApprovedRun>,
}

/// The run whose rest a standing approval covers.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct ApprovedRun {
    /// As the agent has named it.
    #[n(0)]
    pub name: String,
    /// The rules and the exceeded totals that held the sample, sorted. It overrules no others.
    #[n(1)]
    pub objections: Vec<Digest>,
}

/// One reviewer may approve in the place of another.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct DelegationRow {
    /// Its id.
    #[n(0)]
    pub id: DelegationId,
    /// The delegator.
    #[n(1)]
    pub from: AgentId,
    /// [`crate::forms::access::AgentRow::changes`] of the delegator then: it holds until that
    /// changes.
    #[n(2)]
    pub changes: u32,
    /// The delegate.
    #[n(3)]
    pub to: AgentId,
    /// Patterns of the resources that it covers.
    #[n(4)]
    pub resources: Vec<String>,
    /// When it ends.
    #[n(5)]
    pub until: LogTime,
    /// When it was created.
    #[n(6)]
    pub created_at: LogTime,
    /// When it was revoked.
    #[n(7)]
    pub revoked_at: Option<LogTime>,
    /// Why it was created.
    #[n(8)]
    pub reason: Option<String>,
    /// When it begins, if that is after its creation; from feature level 18 on.
    #[n(9)]
    pub starts_at: Option<LogTime>,
    /// The admin who created it, if the delegator did not; from feature level 18 on.
    #[n(10)]
    pub arranged_by: Option<AgentId>,
}

impl StandingBounds {
    /// The text for the audit log. Each expression has its own lines.
    pub(crate) fn text(&self) -> String {
        let condition = self.condition.iter().map(|condition| format!("where: {condition}"));
        let sum = self.total.iter().map(|total| format!("sum: {}", total.sum));
        condition.chain(sum).collect::<Vec<_>>().join("\n")
    }
}

impl StandingRow {
    /// The limit on the sum of an amount, if it has one.
    #[must_use]
    pub fn total(&self) -> Option<&StandingTotal> {
        self.bounds.as_ref()?.total.as_ref()
    }

    /// Whether it has allowed all that it may.
    #[must_use]
    pub fn is_used_up(&self) -> bool {
        self.used_intents >= self.limits.intents
            || self.limits.records.is_some_and(|max| self.used_records >= max)
            || self.total().is_some_and(|total| self.used_total >= Some(total.max))
    }

    /// Whether it is neither revoked, expired nor used up.
    #[must_use]
    pub fn is_open(&self, now: LogTime) -> bool {
        self.revoked_at.is_none() && now < self.limits.until && !self.is_used_up()
    }

    pub(crate) fn key(&self, namespace: NamespaceId) -> Vec<u8> {
        grant_key(namespace, Table::StandingApprovals, self.agent, self.id.0)
    }
}

impl DelegationRow {
    /// From when on the delegate may use it.
    #[must_use]
    pub fn start(&self) -> LogTime {
        self.starts_at.unwrap_or(self.created_at)
    }

    pub(crate) fn key(&self, namespace: NamespaceId) -> Vec<u8> {
        grant_key(namespace, Table::Delegations, self.to, self.id.0)
    }
}

/// Standing approvals are stored by their agent, delegations by their delegate.
pub(crate) fn grant_key(namespace: NamespaceId, table: Table, of: AgentId, id: u64) -> Vec<u8> {
    let mut key = with_u64(namespace, table, of.0);
    key.extend_from_slice(&id.to_be_bytes());
    key
}

/// The key of a [`GroupRow`].
#[must_use]
pub fn group_key(namespace: NamespaceId, name: &str) -> Vec<u8> {
    let mut key = prefix(namespace, Table::Groups);
    key.extend_from_slice(name.as_bytes());
    key
}

pub(crate) fn identity_key(namespace: NamespaceId, identity: &Identity) -> Vec<u8> {
    let who = Digest::of_parts(&[identity.issuer.as_bytes(), identity.subject.as_bytes()]);
    with_digest(namespace, Table::Identities, &who)
}

/// A group as it is stored: the fields of [`GroupRow`], and who added its entries.
#[derive(Encode, Decode)]
pub(crate) struct StoredGroup {
    #[n(0)]
    pub(crate) name: String,
    #[n(1)]
    pub(crate) members: Vec<AgentId>,
    #[n(2)]
    pub(crate) claims: Vec<String>,
    #[cbor(n(3), skip_if = "Vec::is_empty")]
    pub(crate) additions: Vec<Addition>,
    #[n(4)]
    pub(crate) claims_max_age_seconds: Option<u64>,
}

/// Who added a present member or claim to a group, and at which audit sequence.
#[derive(Clone, Encode, Decode)]
pub(crate) struct Addition {
    #[n(0)]
    pub(crate) entry: GroupEntry,
    #[n(1)]
    pub(crate) by: AgentId,
    #[n(2)]
    pub(crate) sequence: u64,
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Encode, Decode)]
pub(crate) enum GroupEntry {
    #[n(0)]
    Member(#[n(0)] AgentId),
    #[n(1)]
    Claim(#[n(0)] String),
}

impl GroupEntry {
    pub(crate) fn all(members: &[AgentId], claims: &[String]) -> impl Iterator<Item = Self> {
        members.iter().copied().map(Self::Member).chain(claims.iter().cloned().map(Self::Claim))
    }

    pub(crate) fn admits(&self, person: &AgentRow) -> bool {
        match self {
            Self::Member(id) => *id == person.id,
            Self::Claim(claim) => person.identity.iter().any(|one| one.groups.contains(claim)),
        }
    }
}
