//! What a release is decided on.

use policy::Facts;
use types::levels::RELEASE_CHECKS_LEVEL;
use types::{NamespaceId, Stamp};

use crate::query::state;
use crate::read::{Fault, Read};
use crate::rows::Head;

/// The state of one namespace at one command.
pub(crate) struct Context<'l, R> {
    pub(crate) ledger: &'l R,
    pub(crate) namespace: NamespaceId,
    pub(crate) stamp: Stamp,
}

/// A stored intent, with the facts that came with the command, if any did.
#[derive(Clone, Copy)]
pub(crate) struct Stored<'s> {
    pub(crate) head: &'s Head,
    pub(crate) facts: Option<&'s Facts>,
}

impl<R: Read> Context<'_, R> {
    /// Whether the checks of [`RELEASE_CHECKS_LEVEL`] apply. Older logs replay without them.
    pub(super) fn has_release_checks(&self) -> Result<bool, Fault> {
        Ok(state::feature_level(self.ledger)? >= RELEASE_CHECKS_LEVEL)
    }
}
