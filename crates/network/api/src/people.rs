//! People, groups, standing approvals and delegations.

use serde::{Deserialize, Serialize};
use serde_json::Number;
use utoipa::ToSchema;

use crate::approvals::VoteOrigin;
use crate::common::Diagnostic;
use crate::enums::{AgentStatus, GrantState, Role};

/// A principal's id and name.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct PersonRef {
    /// The id of the principal.
    pub agent_id: String,
    /// The name of the principal.
    #[schema(required)]
    pub name: Option<String>,
}

/// A page of people.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct People {
    /// The people on this page.
    pub people: Vec<Person>,
    /// Send this as `after` to get the next page. It is null on the last page.
    #[schema(required)]
    pub next: Option<String>,
}

/// A person and their groups.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct Person {
    /// The id of the principal.
    pub id: String,
    /// The name of the principal.
    pub name: String,
    /// The person or team that is responsible for the principal.
    #[schema(required)]
    pub owner: Option<String>,
    /// The person's previous email addresses.
    pub former_owners: Vec<String>,
    /// The role, such as `agent`, `reviewer` or `admin`.
    #[schema(value_type = String)]
    pub role: Role,
    /// One of `active`, `suspended` or `revoked`.
    #[schema(value_type = String)]
    pub status: AgentStatus,
    /// Who suspended the person: `admin`, `reviewer` or `provider`.
    #[schema(required)]
    pub suspended_by: Option<String>,
    /// How the person signs in: `oidc` or `api_key`.
    pub signs_in_with: String,
    /// When the identity provider last confirmed the person.
    #[schema(required, format = DateTime)]
    pub last_sign_in_at: Option<String>,
    /// The person's groups.
    pub groups: Vec<Membership>,
    /// Other principals that count as the same person.
    pub same_person_as: Vec<PersonRef>,
    /// Problems that affect the person's approvals.
    pub warnings: Vec<String>,
}

/// A person's membership of a group.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct Membership {
    /// The name of the group.
    pub name: String,
    /// The identity provider's group that grants the membership.
    #[schema(required)]
    pub claim: Option<String>,
    /// When the membership ends unless the person signs in again.
    #[schema(required, format = DateTime)]
    pub expires_at: Option<String>,
    /// Whether the membership has expired.
    pub expired: bool,
}

/// The groups of a namespace.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct GroupList {
    /// The groups.
    pub groups: Vec<Group>,
}

/// A group of people from which a policy can require approvals.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct Group {
    /// The name of the group.
    pub name: String,
    /// The members that an admin has listed.
    pub members: Vec<PersonRef>,
    /// The identity provider's groups whose members also belong to this group.
    pub claims: Vec<String>,
    /// The people who are members because they belong to one of the groups in `claims`.
    #[serde(default)]
    #[schema(required)]
    pub members_by_claim: Vec<PersonRef>,
    /// How long a membership through `claims` lasts after the person signs in, in seconds.
    #[schema(required)]
    pub claims_max_age_seconds: Option<u64>,
}

/// The new members of a group.
#[derive(Debug, Clone, Default, Serialize, Deserialize, ToSchema)]
pub struct GroupRequest {
    /// The ids of the members.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub members: Option<Vec<String>>,
    /// The identity provider's groups whose members also belong to this group.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub claims: Option<Vec<String>>,
    /// How long a membership through `claims` lasts after the person signs in, in seconds.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub claims_max_age_seconds: Option<u64>,
}

/// A group that was created or replaced.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct GroupSaved {
    /// The name of the group.
    pub name: String,
    /// The ids of the members.
    pub members: Vec<String>,
    /// The identity provider's groups whose members also belong to this group.
    pub claims: Vec<String>,
    /// How long a membership through `claims` lasts after the person signs in, in seconds.
    #[schema(required)]
    pub claims_max_age_seconds: Option<u64>,
    /// Warnings about approval rules that can no longer be satisfied.
    pub warnings: Vec<Diagnostic>,
}

/// A group that was deleted.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct GroupDeleted {
    /// The name of the group.
    pub name: String,
    /// Always true.
    pub deleted: bool,
    /// Warnings about approval rules that can no longer be satisfied.
    pub warnings: Vec<Diagnostic>,
}

/// A request for a standing approval, which approves a limited number of similar intents in
/// advance.
#[derive(Debug, Clone, Default, Serialize, Deserialize, ToSchema)]
pub struct StandingApprovalRequest {
    /// The id of a held intent to use as the model. The standing approval covers future intents
    /// that are similar to it.
    pub like: String,
    /// The `approval_digest` of the intent given in `like`.
    pub digest: String,
    /// The maximum number of intents that the standing approval may allow.
    pub max_intents: u64,
    /// The maximum total number of records that the standing approval may allow.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub max_records: Option<u64>,
    /// When the standing approval ends.
    #[schema(format = DateTime)]
    pub until: String,
    /// An expression that must be true for an intent to be covered, such as `record.amount <= 600`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub r#where: Option<String>,
    /// A limit on the total amount across all intents that the standing approval allows.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub total: Option<TotalLimit>,
    /// Set this to true to cover only the run of the intent given in `like`, and to let that run
    /// exceed the budgets that hold that intent. It requires `max_records`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub rest_of_run: Option<bool>,
    /// The reason, which is recorded in the audit log.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub reason: Option<String>,
}

/// A limit on the total amount that a standing approval may allow.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct TotalLimit {
    /// The expression to add up, such as `record.amount`.
    pub sum: String,
    /// The maximum total.
    #[schema(value_type = f64)]
    pub max: Number,
}

/// A standing approval, which approves similar intents in advance, and its usage so far.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct StandingApproval {
    /// The id of the standing approval.
    pub id: String,
    /// One of `pending`, `active`, `used_up`, `expired` or `revoked`.
    #[schema(value_type = String)]
    pub state: GrantState,
    /// The id of a held intent to use as the model. The standing approval covers future intents
    /// that are similar to it.
    pub like: String,
    /// The id of the agent whose intents the standing approval covers.
    pub agent_id: String,
    /// The name of the agent.
    #[schema(required)]
    pub agent_name: Option<String>,
    /// What the agent wants to write to, such as `crm.contacts`.
    pub resource: String,
    /// The only currency that the standing approval covers, if the resource declares its amount.
    /// It is absent once the payload of the model intent is erased.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub currency: Option<String>,
    /// The only run that the standing approval covers, if it was created with `rest_of_run`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub run: Option<String>,
    /// The policy rules whose approval requirement the standing approval satisfies.
    pub rules: Vec<String>,
    /// The maximum number of intents that the standing approval may allow.
    pub max_intents: u64,
    /// The number of intents that the standing approval has allowed.
    pub used_intents: u64,
    /// The maximum total number of records that the standing approval may allow.
    #[schema(required)]
    pub max_records: Option<u64>,
    /// The number of records that the standing approval has allowed.
    pub used_records: u64,
    /// An expression that must be true for an intent to be covered, such as `record.amount <= 600`.
    #[serde(rename = "where")]
    #[schema(required)]
    pub condition: Option<String>,
    /// A limit on the total amount across all intents that the standing approval allows.
    #[schema(required)]
    pub total: Option<TotalUsed>,
    /// When the standing approval ends.
    #[schema(format = DateTime)]
    pub until: String,
    /// When the standing approval was created.
    #[schema(format = DateTime)]
    pub created_at: String,
    /// When the standing approval was revoked.
    #[schema(required, format = DateTime)]
    pub revoked_at: Option<String>,
    /// The reason, which is recorded in the audit log.
    #[schema(required)]
    pub reason: Option<String>,
    /// The number of reviewers who must approve before the standing approval becomes active.
    pub required_approvals: u32,
    /// The approvals so far.
    pub approved_by: Vec<StandingVote>,
    /// Whether the caller may approve without using a delegation.
    #[serde(default)]
    #[schema(required)]
    pub may_approve: bool,
    /// Whether the caller has approved.
    pub you_approved: bool,
    /// Whether the policy rules have changed, so that the standing approval no longer applies. It
    /// is null after the standing approval has ended.
    #[schema(required)]
    pub outdated: Option<bool>,
}

/// A standing approval's limit on a total amount, and the amount used so far. Both are exact
/// decimal strings.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct TotalUsed {
    /// The expression to add up, such as `record.amount`.
    pub sum: String,
    /// The maximum total.
    pub max: String,
    /// The total so far.
    pub used: String,
}

/// A reviewer's vote for a standing approval.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct StandingVote {
    /// The id of the principal.
    pub agent_id: String,
    /// The name of the reviewer.
    pub name: String,
    /// How a decision reached the gate.
    #[serde(flatten)]
    pub origin: VoteOrigin,
}

/// The standing approvals of a namespace.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct StandingApprovalList {
    /// The standing approvals, newest first.
    pub standing_approvals: Vec<StandingApproval>,
}

/// A request to let another reviewer approve on somebody's behalf.
#[derive(Debug, Clone, Default, Serialize, Deserialize, ToSchema)]
pub struct DelegationRequest {
    /// The id of the reviewer in whose place the delegate approves. The default is the caller, and
    /// only an admin can name somebody else.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub from: Option<String>,
    /// The id of the delegate.
    pub to: String,
    /// The names or patterns of the resources that the delegation covers.
    pub resources: Vec<String>,
    /// When the delegation begins. The default is at once.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(format = DateTime)]
    pub starts_at: Option<String>,
    /// When the delegation ends.
    #[schema(format = DateTime)]
    pub until: String,
    /// The reason, which is recorded in the audit log.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub reason: Option<String>,
}

/// The permission to approve in another reviewer's place.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct Delegation {
    /// The id of the delegation.
    pub id: String,
    /// One of `pending` (before its start), `active`, `expired` or `revoked`.
    #[schema(value_type = String)]
    pub state: GrantState,
    /// The id of the reviewer who delegated.
    pub from_id: String,
    /// The name of the reviewer who delegated.
    #[schema(required)]
    pub from_name: Option<String>,
    /// The id of the delegate.
    pub to_id: String,
    /// The name of the delegate.
    #[schema(required)]
    pub to_name: Option<String>,
    /// The names or patterns of the resources that the delegation covers.
    pub resources: Vec<String>,
    /// The admin who arranged the delegation, if the delegator did not create it.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub arranged_by: Option<PersonRef>,
    /// When the delegation begins, if that is later than its creation.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false, format = DateTime)]
    pub starts_at: Option<String>,
    /// When the delegation ends.
    #[schema(format = DateTime)]
    pub until: String,
    /// When the delegation was created.
    #[schema(format = DateTime)]
    pub created_at: String,
    /// When the delegation was revoked.
    #[schema(required, format = DateTime)]
    pub revoked_at: Option<String>,
    /// The reason, which is recorded in the audit log.
    #[schema(required)]
    pub reason: Option<String>,
}

/// The delegations of a namespace.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct DelegationList {
    /// The delegations, newest first.
    pub delegations: Vec<Delegation>,
}
