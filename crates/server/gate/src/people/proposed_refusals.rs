//! Keeps a node from proposing a refused action that it has just proposed.

use std::collections::HashMap;

use ledger::forms::access::{RecentActions, RefusedAction};
use parking_lot::Mutex;
use types::limits::REFUSED_ACTION_REPEAT_MS;
use types::{LogTime, NamespaceId};

/// What this node has proposed lately, for each namespace and for known and unknown callers. The
/// state shows a refusal only once it is applied here, and many equal ones may arrive before that.
#[derive(Default)]
pub(crate) struct ProposedRefusals(Mutex<HashMap<(NamespaceId, bool), RecentActions>>);

impl ProposedRefusals {
    pub(super) fn admit(
        &self,
        namespace: NamespaceId,
        action: &RefusedAction,
        now: LogTime,
    ) -> bool {
        let mut all = self.0.lock();
        let recent = all.entry((namespace, action.caller.is_some())).or_default();
        recent.renew(now, REFUSED_ACTION_REPEAT_MS);
        recent.admit(action)
    }
}
