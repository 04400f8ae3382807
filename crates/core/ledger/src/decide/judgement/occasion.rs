//! The occasions on which an intent is judged, each with what the steps need besides the facts.

use types::{AgentId, Destination, Proposal};

use crate::decide::intents::judge::Judged;
use crate::decide::judgement::history::History;
use crate::decide::sameness::submission::Submission;
use crate::forms::intents::{Content, Decision, Head};
use crate::forms::previews::RowsRead;
use crate::forms::rules::Stake;

/// Why an intent is judged. `serving` is the destination that serves its resource now.
#[derive(Clone, Copy)]
pub(crate) enum Occasion<'o> {
    /// An agent submits it, or asks for a rollback.
    Submit(Proposed<'o>),
    /// An undo submits it.
    UndoStep(Proposed<'o>),
    /// A reviewer has replaced its payload.
    Revision { head: &'o Head, earlier: &'o Decision, serving: Option<&'o Destination> },
    /// A reading of its target has ended. A standing approval `may_cover` only the first rows.
    Preview { held: HeldIntent<'o>, may_cover: bool },
    /// Its failed look-ups have answered. `may_allow` is true if nothing else held it.
    Retry { held: HeldIntent<'o>, may_allow: bool },
    /// Somebody votes on it, and its decision may be out of date.
    Vote(&'o Head),
    /// It is claimed for its first attempt, and its decision may be out of date.
    Claim(&'o Head),
    /// The plan of this person's undo asks what would happen to a step.
    Forecast(AgentId),
    /// A gate in shadow mode or a backtest tries rules on it.
    Trial { agent: AgentId, history: History },
    /// Somebody asks what a submit would get. They may not learn about the `hidden` stakes.
    Simulation { agent: AgentId, hidden: &'o [Stake] },
}

/// An intent that is not stored yet.
#[derive(Clone, Copy)]
pub(crate) struct Proposed<'p> {
    pub(crate) sent: &'p Submission<'p>,
    pub(crate) serving: Option<&'p Destination>,
    /// How long its keys would have recognised a repeat at most, if it has any.
    pub(crate) key_lifetime_ms: Option<u64>,
}

/// A held intent for which rows or look-ups were read.
#[derive(Clone, Copy)]
pub(crate) struct HeldIntent<'h> {
    pub(crate) head: &'h Head,
    pub(crate) content: &'h Content,
    pub(crate) serving: Option<&'h Destination>,
    /// The target's rows, if they are in view.
    pub(crate) rows: Option<&'h RowsRead>,
}

impl<'o> Occasion<'o> {
    pub(super) fn proposed(self) -> Option<Proposed<'o>> {
        if let Self::Submit(new) | Self::UndoStep(new) = self { Some(new) } else { None }
    }
}

impl<'p> Proposed<'p> {
    pub(super) fn proposal(self) -> &'p Proposal {
        &self.sent.command.proposal
    }
}

impl HeldIntent<'_> {
    /// Its new decision.
    pub(crate) fn decision(self, judged: &Judged) -> Decision {
        Decision { rows: self.rows.map(|rows| rows.digest), ..judged.decision(self.serving) }
    }
}
