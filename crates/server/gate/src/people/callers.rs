//! Authentication: looks up keys in the state, and caches the result.
//!
//! Invariant: a cached caller is used only while no key and no principal has changed on this node,
//! and its key's expiry is checked each time. It is only a filter: the ledger checks key, status
//! and role again at apply, and reads check them in their own view.

use std::collections::BTreeMap;
use std::sync::Arc;

use cluster_log::Log;
use ledger::query;
use parking_lot::Mutex;
use types::limits::CALLERS_KEPT_MAX;
use types::{AgentStatus, Digest, LogIndex, LogTime};

use crate::errors::GateError;
use crate::people::caller::Caller;

/// Cached callers by the hash of their key, valid for one version of the state.
#[derive(Default)]
pub(crate) struct Callers {
    kept: Mutex<CallerCache>,
}

#[derive(Default)]
struct CallerCache {
    changed: LogIndex,
    by_hash: BTreeMap<Digest, CachedCaller>,
}

#[derive(Clone)]
struct CachedCaller {
    caller: Caller,
    expires_at: Option<LogTime>,
}

impl CachedCaller {
    fn unless_expired(self, log: &dyn Log) -> Result<Caller, GateError> {
        if self.expires_at.is_some_and(|ends| log.now() >= ends) {
            return Err(GateError::UnknownKey);
        }
        Ok(self.caller)
    }
}

impl Callers {
    /// The caller with this key.
    pub(crate) fn find(&self, log: &dyn Log, hash: &Digest) -> Result<Caller, GateError> {
        let standing = log.cache_version();
        if let Some(known) = self.known(standing.changed, hash) {
            return known.unless_expired(log);
        }
        let mut found = Err(GateError::UnknownKey);
        log.with_state(&mut |state, _| {
            found = (|| {
                let row = query::key_by_hash(state, hash)?.ok_or(GateError::UnknownKey)?;
                let agent =
                    query::agent(state, row.namespace, row.agent)?.ok_or(GateError::UnknownKey)?;
                if agent.status != AgentStatus::Active {
                    return Err(GateError::Inactive(agent.status.name()));
                }
                let (namespace, key) = (row.namespace, row.id);
                let policy = query::policy_set(state, namespace)?;
                let quotas = query::quotas_of(state, namespace, &policy, &agent)?.into();
                let caller =
                    Caller { namespace, agent: Arc::new(agent), key, quotas, address: None };
                let known = CachedCaller { caller, expires_at: row.expires_at };
                known.clone().unless_expired(log)?;
                Ok(known)
            })();
        })?;
        let known = found?;
        self.keep(standing.changed, hash, &known);
        Ok(known.caller)
    }

    fn known(&self, changed: LogIndex, hash: &Digest) -> Option<CachedCaller> {
        let mut kept = self.kept.lock();
        if kept.changed < changed {
            kept.changed = changed;
            kept.by_hash.clear();
        }
        (kept.changed == changed).then(|| kept.by_hash.get(hash).cloned())?
    }

    /// Caches a caller, unless something has changed since it was read.
    fn keep(&self, changed: LogIndex, hash: &Digest, known: &CachedCaller) {
        let mut kept = self.kept.lock();
        if kept.changed != changed {
            return;
        }
        if kept.by_hash.len() >= CALLERS_KEPT_MAX {
            kept.by_hash.clear();
        }
        kept.by_hash.insert(*hash, known.clone());
    }
}
