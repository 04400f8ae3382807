//! The filters on the origin of an entry: the key and the address of its submit, and its node.
//!
//! Invariant: only admins and auditors get an address, or learn from a filter whether it matches.
//! The role is checked for every page, so a stream follows a change of it.

use std::net::IpAddr;

use ledger::forms::Fault;
use ledger::forms::audit::Term;
use ledger::forms::intents::CallerAddress;
use ledger::query::{self, JoinedFields, JoinedOrigin, LeafEntry, Read};
use types::{KeyId, NodeId, Role};

use crate::access::permission::Permission;
use crate::access::reader::Reader;
use crate::request::call::Call;
use crate::response::problem::Problem;
use crate::selection::values::text;

const SEARCH_ADDRESSES: Permission = Permission::role(
    Role::sees_addresses,
    "searching by `address` needs a key of role auditor or admin",
);

/// An entry must have each part that is given.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(super) struct OriginFilter {
    key: Option<KeyId>,
    pub(super) address: Option<CallerAddress>,
    node: Option<NodeId>,
}

impl OriginFilter {
    pub(super) fn from_call(call: &Call) -> Result<Self, Problem> {
        // The value is not repeated in the error, since it may be the API key itself.
        let key = text(call, "key_id")?.map(str::parse).transpose().map_err(|_| {
            Problem::field("key_id", "expected the id of a key, as in an entry's `submitted_with`")
        })?;
        let address = text(call, "address")?.map(str::parse::<IpAddr>).transpose();
        let address = address
            .map_err(|_| Problem::field("address", "expected an IP address, such as 192.0.2.7"))?;
        let node = call.query_number("node")?.map(NodeId);
        Ok(Self { key, address: address.map(Into::into), node })
    }

    pub(super) fn is_empty(&self) -> bool {
        *self == Self::default()
    }

    pub(super) fn check_role(&self, reader: &Reader) -> Result<(), Problem> {
        self.address.map_or(Ok(()), |_| reader.require(&SEARCH_ADDRESSES))
    }

    /// Terms of which every match has one, if there are any. Keys need no index of their own,
    /// since each belongs to one principal.
    pub(super) fn owner_terms(&self, state: &dyn Read) -> Result<Vec<Term>, Fault> {
        let row = self.key.map_or(Ok(None), |key| query::key(state, key))?;
        // A refused duplicate can be about another agent's intent.
        Ok(row.map_or_else(Vec::new, |row| vec![Term::agent(row.agent), Term::actor(row.agent)]))
    }

    /// Keeps the matching entries, and removes their addresses unless the reader may see them.
    pub(super) fn apply(&self, reader: &Reader, entries: &mut Vec<(LeafEntry, JoinedFields)>) {
        if !reader.role.sees_addresses() {
            for (entry, joined) in entries.iter_mut() {
                (entry.detail.address, joined.origin.address) = (None, None);
            }
        }
        entries.retain(|(_, joined)| self.matches(joined.origin));
    }

    fn matches(&self, origin: JoinedOrigin) -> bool {
        self.key.is_none_or(|key| origin.key == Some(key))
            && self.address.is_none_or(|address| origin.address == Some(address))
            && self.node.is_none_or(|node| origin.node == Some(node))
    }
}
