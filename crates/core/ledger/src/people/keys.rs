//! Keys of the rows of groups, standing approvals, delegations and identities.

use alloc::vec::Vec;

use types::{AgentId, Digest, NamespaceId};

use crate::people::rows::{DelegationRow, Identity, StandingRow};
use crate::table::{Table, prefix, with_digest, with_u64};

impl StandingRow {
    pub(crate) fn key(&self, namespace: NamespaceId) -> Vec<u8> {
        grant_key(namespace, Table::StandingApprovals, self.agent, self.id.0)
    }
}

impl DelegationRow {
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

pub(crate) fn group_key(namespace: NamespaceId, name: &str) -> Vec<u8> {
    let mut key = prefix(namespace, Table::Groups);
    key.extend_from_slice(name.as_bytes());
    key
}

pub(crate) fn identity_key(namespace: NamespaceId, identity: &Identity) -> Vec<u8> {
    let who = Digest::of_parts(&[identity.issuer.as_bytes(), identity.subject.as_bytes()]);
    with_digest(namespace, Table::Identities, &who)
}
