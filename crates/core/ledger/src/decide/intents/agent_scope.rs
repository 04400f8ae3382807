//! The scope of an agent: the resources and named policies that its registration lets it use.
//!
//! Invariant: from feature level 17 on, no rule judges a submit outside that scope. Reasons can
//! show totals, earlier intents and looked-up values, which such an agent must not learn.

use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;

use types::{Feature, Outcome, Proposal, Reason, Role, glob};

use crate::forms::Fault;
use crate::forms::access::AgentRow;
use crate::forms::intents::Submit;
use crate::query::{Read, previews, state};

pub(crate) const DESTINATION_NOT_ALLOWED: &str = "destination_not_allowed";

pub(crate) const POLICY_NOT_ALLOWED: &str = "policy_not_allowed";

/// Why an agent's registration blocks a proposal, which `resembles` some other resources. The list
/// is empty if it does not.
#[must_use]
pub fn scope_reasons(agent: &AgentRow, proposal: &Proposal, resembles: &[String]) -> Vec<Reason> {
    reasons(agent, proposal, resembles, agent.role == Role::Reviewer)
}

/// What an agent's registration says of a submit, at the cluster's feature level.
pub(crate) struct ScopeCheck {
    pub(crate) reasons: Vec<Reason>,
    /// Whether the submit is blocked without a look at the rules.
    pub(crate) skips_rules: bool,
}

impl ScopeCheck {
    pub(crate) fn new(
        ledger: &impl Read,
        agent: &AgentRow,
        Submit { proposal, facts, .. }: &Submit,
    ) -> Result<Self, Fault> {
        let has_patterns =
            agent.role == Role::Reviewer && state::has_feature(ledger, Feature::Undo)?;
        let reasons = reasons(agent, proposal, &facts.resembles, has_patterns);
        let skips_rules = !reasons.is_empty() && state::has_feature(ledger, Feature::AgentScope)?;
        Ok(Self { reasons, skips_rules })
    }
}

fn reasons(
    agent: &AgentRow,
    proposal: &Proposal,
    resembles: &[String],
    has_patterns: bool,
) -> Vec<Reason> {
    let mut reasons = Vec::new();
    let mut block = |rule: &str, message: String| {
        reasons.push(Reason { outcome: Outcome::Block, ..previews::reason(rule, message) });
    };
    let allowed = &agent.allowed_destinations;
    let may_use = |name: &String| {
        allowed.is_empty()
            || allowed.iter().any(|one| one == name || (has_patterns && glob::matches(one, name)))
    };
    let mut resources = [&proposal.destination].into_iter().chain(resembles);
    if let Some(destination) = resources.find(|name| !may_use(name)) {
        block(
            DESTINATION_NOT_ALLOWED,
            format!("Agent {} may not use destination '{destination}'", agent.name),
        );
    }
    if let Some(policy) = &proposal.policy
        && !agent.allowed_policies.is_empty()
        && !agent.allowed_policies.contains(policy)
    {
        block(POLICY_NOT_ALLOWED, format!("Agent {} may not name policy '{policy}'", agent.name));
    }
    reasons
}
