//! A submit as it is compared with earlier ones.

use types::{Feature, KeyId};

use super::write::Write;
use crate::command::{Submit, SubmitIdentity};
use crate::query::state;
use crate::read::{Fault, Read};
use crate::rows::AgentRow;

/// A submit, with who sends it.
pub(crate) struct Submission<'s> {
    pub(crate) command: &'s Submit,
    pub(crate) agent: &'s AgentRow,
    pub(crate) credential: KeyId,
    /// See [`identity_of`].
    pub(crate) identity: Option<&'s SubmitIdentity>,
}

impl Submission<'_> {
    pub(super) fn write(&self) -> Write<'_> {
        Write {
            agent: self.agent.id,
            proposal: &self.command.proposal,
            by_value: self.command.facts.by_value,
            place: self.identity.and_then(|identity| identity.place),
        }
    }
}

/// The identity of a submit, if it has one and all nodes heed it.
///
/// A node sends it at every feature level. If the node decided, one that lags behind the raise of
/// the level would miss the keys that others have stored since.
pub(crate) fn identity_of<'c>(
    ledger: &(impl Read + ?Sized),
    command: &'c Submit,
) -> Result<Option<&'c SubmitIdentity>, Fault> {
    let Some(identity) = command.identity.as_deref() else { return Ok(None) };
    Ok(state::has_feature(ledger, Feature::AgentKeys)?.then_some(identity))
}
