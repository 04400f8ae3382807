//! A submit as it is compared with earlier ones.

use types::KeyId;

use crate::forms::access::AgentRow;
use crate::forms::intents::{Submit, SubmitIdentity};
use crate::forms::sameness::Write;

/// A submit, with who sends it.
pub(crate) struct Submission<'s> {
    pub(crate) command: &'s Submit,
    pub(crate) agent: &'s AgentRow,
    pub(crate) credential: KeyId,
    /// See [`identity_of`].
    pub(crate) identity: Option<&'s SubmitIdentity>,
}

impl Submission<'_> {
    pub(crate) fn write(&self) -> Write<'_> {
        Write {
            agent: self.agent.id,
            proposal: &self.command.proposal,
            by_value: self.command.facts.by_value,
            place: self.identity.and_then(|identity| identity.place),
        }
    }
}
