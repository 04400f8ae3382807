//! The fields of leaves about groups, standing approvals, delegations and sessions.

use ledger::forms::access::LeafAccess;
use ledger::forms::people::LeafPeople;
use serde::Serialize;

use crate::times::iso;
use crate::votes::key_id;

/// The metadata of an entry about people.
#[derive(Serialize)]
#[serde(untagged)]
pub(crate) enum PeopleMetadata<'a> {
    GroupSet {
        group: &'a str,
        members: Vec<String>,
        claims: &'a [String],
        #[serde(skip_serializing_if = "Option::is_none")]
        claims_max_age_seconds: Option<u64>,
    },
    GroupRemoved {
        group: &'a str,
    },
    StandingCreated {
        standing_approval_id: String,
        like: String,
        max_intents: u64,
        max_records: Option<u64>,
        until: String,
        required: u32,
        #[serde(skip_serializing_if = "Option::is_none")]
        rest_of_run: Option<bool>,
    },
    StandingBounded {
        standing_approval_id: String,
        max_total: Option<String>,
    },
    StandingApproved {
        standing_approval_id: String,
        votes: u32,
        key_id: Option<String>,
        #[serde(skip_serializing_if = "Option::is_none")]
        channel: Option<&'a str>,
        #[serde(skip_serializing_if = "Option::is_none")]
        named_digest: Option<bool>,
    },
    StandingRevoked {
        standing_approval_id: String,
    },
    StandingApplied {
        standing_approval_id: String,
        #[serde(rename = "use")]
        use_number: u64,
        records: u64,
    },
    DelegationCreated {
        delegation_id: String,
        to: String,
        resources: &'a [String],
        until: String,
        #[serde(skip_serializing_if = "Option::is_none")]
        starts_at: Option<String>,
        #[serde(skip_serializing_if = "Option::is_none")]
        from: Option<String>,
    },
    DelegationRevoked {
        delegation_id: String,
    },
    DelegationUsed {
        delegation_id: String,
        on_behalf_of: String,
    },
    SlackUsed {},
    Escalated {
        groups: &'a [String],
    },
    NobodyCanApprove {
        cause: &'static str,
    },
    AskedAgain {},
    ApproversReplaced {
        approval_digest: String,
    },
    ApproversNamed {
        required: u32,
        approvers: Vec<String>,
        groups: &'a [String],
        fallback: bool,
        escalates_at: Option<String>,
    },
    SignedIn {
        key_id: String,
        expires_at: Option<String>,
        role: &'a str,
        groups: &'a [String],
    },
    SignedOut {
        key_id: String,
    },
    SignInRefused {
        cause: &'a str,
        limited_until: Option<String>,
    },
    LoggedOut {
        key_ids: Vec<String>,
    },
    SignInsRedacted {
        sequences: &'a [u64],
    },
    ActionRefused(RefusedActionMetadata<'a>),
    Disclosed {
        key_id: String,
        #[serde(skip_serializing_if = "Option::is_none")]
        intent_id: Option<String>,
        #[serde(skip_serializing_if = "Option::is_none")]
        limited_until: Option<String>,
    },
}

/// The metadata of a refused action. What is not known is left out.
#[derive(Serialize)]
pub(crate) struct RefusedActionMetadata<'a> {
    route: &'a str,
    status: u16,
    cause: &'a str,
    #[serde(skip_serializing_if = "Option::is_none")]
    role: Option<&'a str>,
    #[serde(skip_serializing_if = "Option::is_none")]
    key_id: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    intent_id: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    legal_hold_id: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    limited_until: Option<String>,
}

impl<'a> From<&'a LeafPeople> for PeopleMetadata<'a> {
    fn from(leaf: &'a LeafPeople) -> Self {
        match leaf {
            LeafPeople::GroupSet(row) => Self::GroupSet {
                group: &row.name,
                members: row.members.iter().map(ToString::to_string).collect(),
                claims: &row.claims,
                claims_max_age_seconds: row.claims_max_age_seconds,
            },
            LeafPeople::GroupRemoved(group) => Self::GroupRemoved { group },
            LeafPeople::StandingCreated { id, like, limits, required, is_for_run, .. } => {
                Self::StandingCreated {
                    standing_approval_id: id.to_string(),
                    like: like.to_string(),
                    max_intents: limits.intents,
                    max_records: limits.records,
                    until: iso(limits.until),
                    required: *required,
                    rest_of_run: *is_for_run,
                }
            }
            LeafPeople::StandingBounded(id, _, max) => Self::StandingBounded {
                standing_approval_id: id.to_string(),
                max_total: max.map(|max| max.to_string()),
            },
            LeafPeople::StandingApproved(id, votes, key, origin) => Self::StandingApproved {
                standing_approval_id: id.to_string(),
                votes: *votes,
                // Entries from before origins were recorded never have null here.
                key_id: if origin.is_some() { key_id(*key) } else { Some(key.to_string()) },
                channel: origin.map(|origin| origin.channel.name()),
                named_digest: origin.map(|origin| origin.named_digest),
            },
            LeafPeople::StandingRevoked(id, _) => {
                Self::StandingRevoked { standing_approval_id: id.to_string() }
            }
            LeafPeople::StandingApplied(id, used, records, _) => Self::StandingApplied {
                standing_approval_id: id.to_string(),
                use_number: *used,
                records: *records,
            },
            LeafPeople::DelegationCreated { id, to, resources, until, starts_at, from, .. } => {
                Self::DelegationCreated {
                    delegation_id: id.to_string(),
                    to: to.to_string(),
                    resources,
                    until: iso(*until),
                    starts_at: starts_at.map(iso),
                    from: from.map(|id| id.to_string()),
                }
            }
            LeafPeople::DelegationRevoked(id, _) => {
                Self::DelegationRevoked { delegation_id: id.to_string() }
            }
            LeafPeople::DelegationUsed(id, from) => Self::DelegationUsed {
                delegation_id: id.to_string(),
                on_behalf_of: from.to_string(),
            },
            LeafPeople::SlackUsed => Self::SlackUsed {},
            LeafPeople::Escalated(groups) => Self::Escalated { groups },
            LeafPeople::NobodyCanApprove(why) => Self::NobodyCanApprove { cause: why.name() },
            LeafPeople::AskedAgain => Self::AskedAgain {},
            LeafPeople::ApproversReplaced(digest) => {
                Self::ApproversReplaced { approval_digest: digest.to_string() }
            }
            LeafPeople::ApproversNamed(named) => Self::ApproversNamed {
                required: named.count,
                approvers: named.approvers.people.iter().map(ToString::to_string).collect(),
                groups: &named.approvers.groups,
                fallback: named.approvers.is_fallback,
                escalates_at: named.escalates_at.map(iso),
            },
            LeafPeople::SignedIn { key, expires_at, role, groups } => Self::SignedIn {
                key_id: key.to_string(),
                expires_at: expires_at.map(iso),
                role: role.name(),
                groups,
            },
            LeafPeople::SignedOut(key) => Self::SignedOut { key_id: key.to_string() },
            LeafPeople::Access(access) => access.into(),
        }
    }
}

impl<'a> From<&'a LeafAccess> for PeopleMetadata<'a> {
    fn from(leaf: &'a LeafAccess) -> Self {
        match leaf {
            LeafAccess::Refused { cause, limited_until, .. } => {
                Self::SignInRefused { cause: cause.name(), limited_until: limited_until.map(iso) }
            }
            LeafAccess::LoggedOut(keys) => {
                Self::LoggedOut { key_ids: keys.iter().map(ToString::to_string).collect() }
            }
            LeafAccess::Redacted(sequences, _) => Self::SignInsRedacted { sequences },
            LeafAccess::Disclosed(what, key, limited_until) => Self::Disclosed {
                key_id: key.to_string(),
                intent_id: what.intent().map(|id| id.to_string()),
                limited_until: limited_until.map(iso),
            },
            LeafAccess::ActionRefused(action, limited_until) => {
                Self::ActionRefused(RefusedActionMetadata {
                    route: &action.route,
                    status: action.status,
                    cause: &action.cause,
                    role: action.caller.map(|caller| caller.role.name()),
                    key_id: action.caller.map(|caller| caller.key.to_string()),
                    intent_id: action.intent.map(|id| id.to_string()),
                    legal_hold_id: action.legal_hold.map(|id| id.to_string()),
                    limited_until: limited_until.map(iso),
                })
            }
        }
    }
}
