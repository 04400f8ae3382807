//! Events of previews and rollbacks.

use alloc::boxed::Box;
use alloc::string::String;
use alloc::vec::Vec;

use types::{AgentId, ExecutionId, IntentId};

use crate::event::parts::Judgement;
use crate::rows::preview::{PreviewRow, RowsWanted};

/// What happens to previews and rollbacks.
#[derive(Debug, Clone, PartialEq)]
pub enum PreviewEvent {
    /// An intent is to be rolled back.
    RollbackBegan {
        /// The intent.
        intent: IntentId,
        /// Its rollback.
        rollback: IntentId,
        /// Who asks for it.
        by: AgentId,
        /// Under which name.
        name: String,
    },
    /// The target is to be read again: on request, or (without a leaf) because it is another one.
    RowsWanted {
        /// For which intent.
        intent: IntentId,
        /// What may follow.
        wanted: RowsWanted,
        /// Who, under which name.
        by: Option<(AgentId, String)>,
    },
    /// A part of the target's rows. No leaf: the reading has one when it ends.
    RowsKept {
        /// For which intent.
        intent: IntentId,
        /// Which reading.
        number: u32,
        /// Which part of it.
        chunk: u32,
        /// Encoded [`crate::TargetRows`].
        rows: Vec<u8>,
    },
    /// The target was read, or could not be.
    RowsRead {
        /// For which intent.
        intent: IntentId,
        /// The reading.
        row: Box<PreviewRow>,
        /// What policy says now; `None` of what was decided before.
        judgement: Option<Box<Judgement>>,
    },
}

/// The target's rows are not those that were decided on: nothing was written.
#[derive(Debug, Clone, PartialEq)]
pub struct Drifted {
    /// What.
    pub intent: IntentId,
    /// Under which order.
    pub execution: ExecutionId,
    /// Which fields differ.
    pub why: Option<String>,
    /// What may follow once they are read again.
    pub wanted: RowsWanted,
    /// What a statement changed before it was rolled back.
    pub measured: Option<String>,
}
