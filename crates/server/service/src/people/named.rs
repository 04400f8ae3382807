//! The approvers that a look-up or a table names, as JSON.

use ledger::forms::Fault;
use ledger::query::{self, Read};
use policy::ApprovalRule;
use policy::approvers::NamedApprovers;
use types::{AgentId, NamespaceId};

/// Those approvals of a rule whose approvers come from data.
pub(crate) fn named_approvals(
    state: &dyn Read,
    namespace: NamespaceId,
    rule: &ApprovalRule,
) -> Result<Vec<api::NamedApproval>, Fault> {
    let mut all = Vec::new();
    for need in &rule.all_of {
        let Some(named) = &need.named else { continue };
        let approvers = approvers_view(state, namespace, named)?;
        all.push(api::NamedApproval { count: need.count, label: need.group.clone(), approvers });
    }
    Ok(all)
}

/// The approvers, with the names that the people have now.
pub(super) fn approvers_view(
    state: &dyn Read,
    namespace: NamespaceId,
    named: &NamedApprovers,
) -> Result<api::NamedApprovers, Fault> {
    let person = |id: &AgentId| {
        let name = query::agent(state, namespace, *id)?.map(|row| row.name);
        Ok(api::PersonRef { agent_id: id.to_string(), name })
    };
    Ok(api::NamedApprovers {
        people: named.people.iter().map(person).collect::<Result<_, Fault>>()?,
        groups: named.groups.clone(),
        fallback: named.is_fallback,
    })
}
