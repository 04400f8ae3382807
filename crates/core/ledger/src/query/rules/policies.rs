//! The policies in force in a namespace.

use alloc::rc::Rc;
use alloc::sync::Arc;

use policy::{Facts, PolicySet};
use types::codec::decode;
use types::{Digest, NamespaceId};

use crate::forms::Fault;
use crate::forms::rules::PolicyHead;
use crate::forms::table::inline;
use crate::query::read::Read;
use crate::query::{decoded, outward};

/// The policies that commands are judged by now.
pub(crate) struct PolicyInForce {
    /// 0 if no set was ever applied.
    pub(crate) version: u64,
    pub(crate) digest: Option<Digest>,
    pub(crate) set: Arc<PolicySet>,
}

impl PolicyInForce {
    /// Whether some facts were made for these policies and for the destinations in force.
    pub(crate) fn fits(
        &self,
        ledger: &impl Read,
        namespace: NamespaceId,
        facts: &Facts,
    ) -> Result<bool, Fault> {
        let destinations = outward::destinations_version(ledger, namespace)?;
        Ok((facts.policy_version, facts.destinations_version) == (self.version, destinations))
    }

    /// These facts, if there are any and they [fit](Self::fits).
    pub(crate) fn current<'f>(
        &self,
        ledger: &impl Read,
        namespace: NamespaceId,
        facts: Option<&'f Facts>,
    ) -> Result<Option<&'f Facts>, Fault> {
        let Some(facts) = facts else { return Ok(None) };
        Ok(self.fits(ledger, namespace, facts)?.then_some(facts))
    }
}

/// The policies in force, an empty set under version 0 if there are none.
pub(crate) fn policy_in_force(
    ledger: &(impl Read + ?Sized),
    namespace: NamespaceId,
) -> Result<Rc<PolicyInForce>, Fault> {
    let in_force = decoded::derived(ledger, &inline::policy_head(namespace), |bytes| {
        let PolicyHead { version, digest, .. } = decode(bytes, "policy head")?;
        let set = ledger.compiled(namespace, version)?;
        Ok(PolicyInForce { version, digest: Some(digest), set })
    })?;
    Ok(in_force.unwrap_or_else(|| {
        Rc::new(PolicyInForce { version: 0, digest: None, set: Arc::new(PolicySet::empty()) })
    }))
}

/// The set in force; an empty one if there is none.
pub fn policy_set(
    ledger: &(impl Read + ?Sized),
    namespace: NamespaceId,
) -> Result<Arc<PolicySet>, Fault> {
    Ok(policy_in_force(ledger, namespace)?.set.clone())
}
