//! Reading groups, standing approvals and delegations. Each list has a limit of its own.

use alloc::vec::Vec;

use minicbor::Decode;
use types::codec::decode;
use types::{AgentId, DelegationId, NamespaceId, StandingId};

use crate::forms::Fault;
use crate::forms::access::AgentRow;
use crate::forms::people::{
    DelegationRow, GroupRow, Identity, StandingRow, StoredGroup, grant_key, group_key, identity_key,
};
use crate::forms::table::{Table, end_of, prefix, with_u64};
use crate::query::read::{Direction, Read};
use crate::query::state::{agent, go_on, row};

/// The group of this name.
pub fn group(
    ledger: &(impl Read + ?Sized),
    namespace: NamespaceId,
    name: &str,
) -> Result<Option<GroupRow>, Fault> {
    row(ledger, &group_key(namespace, name), |bytes| decode(bytes, "group"))
}

/// All groups, by name.
pub fn groups(
    ledger: &(impl Read + ?Sized),
    namespace: NamespaceId,
) -> Result<Vec<GroupRow>, Fault> {
    all(ledger, namespace, Table::Groups, None)
}

/// The standing approvals of one agent or of all; those of one agent oldest first.
pub fn standing_approvals(
    ledger: &(impl Read + ?Sized),
    namespace: NamespaceId,
    agent: Option<AgentId>,
) -> Result<Vec<StandingRow>, Fault> {
    all(ledger, namespace, Table::StandingApprovals, agent)
}

/// One standing approval of an agent.
pub fn standing_approval(
    ledger: &(impl Read + ?Sized),
    namespace: NamespaceId,
    agent: AgentId,
    id: StandingId,
) -> Result<Option<StandingRow>, Fault> {
    let key = grant_key(namespace, Table::StandingApprovals, agent, id.0);
    row(ledger, &key, |bytes| decode(bytes, "standing approval"))
}

/// The delegations to one delegate or to all.
pub fn delegations(
    ledger: &(impl Read + ?Sized),
    namespace: NamespaceId,
    to: Option<AgentId>,
) -> Result<Vec<DelegationRow>, Fault> {
    all(ledger, namespace, Table::Delegations, to)
}

/// The principal that has signed in with this issuer and subject.
pub fn principal_of(
    ledger: &(impl Read + ?Sized),
    namespace: NamespaceId,
    identity: &Identity,
) -> Result<Option<AgentRow>, Fault> {
    match row(ledger, &identity_key(namespace, identity), |bytes| decode(bytes, "identity"))? {
        Some(id) => agent(ledger, namespace, id),
        None => Ok(None),
    }
}

pub(crate) fn delegation(
    ledger: &(impl Read + ?Sized),
    namespace: NamespaceId,
    to: AgentId,
    id: DelegationId,
) -> Result<Option<DelegationRow>, Fault> {
    let key = grant_key(namespace, Table::Delegations, to, id.0);
    row(ledger, &key, |bytes| decode(bytes, "delegation"))
}

fn all<T: for<'b> Decode<'b, ()>>(
    ledger: &(impl Read + ?Sized),
    namespace: NamespaceId,
    table: Table,
    of: Option<AgentId>,
) -> Result<Vec<T>, Fault> {
    let from = of.map_or_else(|| prefix(namespace, table), |of| with_u64(namespace, table, of.0));
    let mut rows = Vec::new();
    ledger.scan(&from, &end_of(&from), Direction::Ascending, &mut |_, value| {
        rows.push(decode(value, "a group, standing approval or delegation"));
        go_on(true)
    })?;
    Ok(rows.into_iter().collect::<Result<_, _>>()?)
}

pub(crate) fn stored_group(
    ledger: &(impl Read + ?Sized),
    namespace: NamespaceId,
    name: &str,
) -> Result<Option<StoredGroup>, Fault> {
    let bytes = ledger.get(&group_key(namespace, name))?;
    Ok(bytes.map(|bytes| decode(&bytes, "group")).transpose()?)
}
