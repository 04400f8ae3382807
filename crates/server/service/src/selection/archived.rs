//! Selections and the archive: what an answer leaves out, and the search that leaves out nothing.
//!
//! Invariant: each page takes its live and its archived intents from one view, in the order of
//! their ids. An intent that moves in either direction during a search is therefore found once.

use std::cmp::Reverse;

use ledger::forms::Fault;
use ledger::query::{self, IntentFilter, IntentPage, Read, archive};
use types::limits::PAGE_LOOKS_MAX;
use types::{IntentId, LogTime, NamespaceId, Role};

use crate::access::permission::Permission;
use crate::selection::filters::Selection;

pub(super) const SEARCH_ARCHIVE: Permission = Permission::role(
    Role::may_read_all,
    "searching the archive needs a key of role reviewer, auditor or admin",
);

impl Selection {
    /// Where the live period begins, if archived intents could match.
    pub(crate) fn live_since(
        &self,
        state: &dyn Read,
        namespace: NamespaceId,
    ) -> Result<Option<LogTime>, Fault> {
        let only_open =
            self.phases.as_ref().is_some_and(|all| all.iter().all(|phase| !phase.is_terminal()));
        let Some(start) = archive::state(state)?.live_since else { return Ok(None) };
        if only_open || self.since.is_some_and(|since| since >= start) {
            return Ok(None);
        }
        Ok(archive::last_intent_segment(state, namespace)?.map(|_| start))
    }
}

/// Live and archived intents before a cursor, newest first. It reads at most one segment.
pub(super) fn page(
    state: &dyn Read,
    namespace: NamespaceId,
    before: Option<IntentId>,
) -> Result<IntentPage, Fault> {
    let filter = IntentFilter { before, limit: PAGE_LOOKS_MAX, ..IntentFilter::default() };
    let mut page = query::intents(query::live(state), namespace, filter)?;
    let newest_archived = archive::last_intent_segment(state, namespace)?.map(|one| one.last);
    if page.next > newest_archived {
        return Ok(page);
    }
    let segment = archive::intents(state, namespace, before)?;
    page.heads.extend(segment.heads);
    // Each of the two is complete only down to its own cursor.
    page.next = page.next.max(segment.next);
    page.heads.retain(|head| Some(head.id) >= page.next);
    page.heads.sort_by_key(|head| Reverse(head.id));
    Ok(page)
}
