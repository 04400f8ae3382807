//! What a release is decided on.

use policy::Facts;
use types::{LogIndex, LogTime, NamespaceId, NodeId, Stamp};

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

impl<'l, R> Context<'l, R> {
    /// The context of a question that is no command, and so has no position in the log.
    pub(crate) fn at(ledger: &'l R, namespace: NamespaceId, time: LogTime) -> Self {
        let stamp = Stamp { index: LogIndex(0), position: 0, time, proposer: NodeId(0) };
        Self { ledger, namespace, stamp }
    }
}
