//! What a release is decided on.

use policy::Facts;
use types::{NamespaceId, Stamp};

use crate::forms::intents::Head;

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
