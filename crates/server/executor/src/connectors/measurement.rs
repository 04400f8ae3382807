//! What a connector has measured of a write, and where it is kept.

use futures::future::BoxFuture;
use ledger::forms::previews::{EffectSummary, TargetRow};
use types::limits::ROWS_BYTES_MAX;

use crate::connectors::records::Fault;

/// The effect of a write.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Measurement {
    /// What is not about a single row.
    pub summary: EffectSummary,
    /// The images of its rows.
    pub rows: Vec<TargetRow>,
    /// Whether earlier attempts have written other records, whose images stay.
    pub continues: bool,
}

/// Keeps the effect of a running write, so that it can be undone.
pub trait EffectStore: Sync {
    /// Returns once it is committed. The error is never a doubt.
    fn keep(&self, measurement: Measurement) -> BoxFuture<'_, Result<(), Fault>>;
}

impl Measurement {
    /// Drops the images if they are too large, and says so with this reason.
    pub(crate) fn limit(&mut self, reason: impl FnOnce() -> String) {
        if self.rows.iter().map(TargetRow::bytes).sum::<usize>() > ROWS_BYTES_MAX {
            self.rows = Vec::new();
            self.summary.irreversible = Some(reason());
        }
    }
}

/// Why an undo of records cannot restore what the target changed by itself.
pub(crate) fn too_many_reactions() -> String {
    "the records are too large to keep the fields that the target changed by itself; check those \
     by hand"
        .into()
}
