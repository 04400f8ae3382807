//! The description of a stored intent: its title, its key fields and its view.

use std::sync::Arc;

use ledger::forms::Fault;
use ledger::forms::intents::Content;
use ledger::query::Read;
use payload_views::describe::{Audience, Described, Description};
use policy::PolicySet;
use types::NamespaceId;

/// The policies that made the decision on a stored intent.
///
/// # Errors
/// [`Fault`] if state cannot be read.
pub fn judging_policies(
    state: &dyn Read,
    namespace: NamespaceId,
    content: &Content,
) -> Result<Arc<PolicySet>, Fault> {
    match content.decision.policy_version {
        0 => Ok(Arc::new(PolicySet::empty())),
        version => state.compiled(namespace, version),
    }
}

/// Describes a stored intent. `payload` is `None` if there is none, or if it was not read.
#[must_use]
pub fn describe(
    content: &Content,
    payload: Option<&[u8]>,
    in_force: &PolicySet,
    judged_by: &PolicySet,
    audience: Audience,
) -> Description {
    let intent = Described {
        proposal: &content.proposal,
        reasons: &content.decision.reasons,
        judged_by,
        payload,
        is_erased: content.redacted.is_some(),
    };
    Description::new(&intent, in_force, audience)
}
