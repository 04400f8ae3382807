//! What rows must still hold when an intent is written over them.

use gate::{GateError, JudgedFields, ValueRules, Work};
use ledger::forms::previews::{AffectedTable, TargetRow};
use types::{Destination, NamespaceId};

use crate::scheduler::attempt::LeaderTerm;

/// What the rows of a target are expected to hold.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Expected {
    /// They were never read.
    Anything,
    /// What was read before the decision, and the fields that rules read at the claim. If anything
    /// differs, nothing is written.
    Rows(Vec<TargetRow>, JudgedFields),
    /// What the records themselves say in `before`: fields that differ are left as they are.
    OwnWords,
    /// A statement may affect this many rows of these tables, and none of any other. Where a table
    /// has a fingerprint, they must be those rows. Its new values must still pass these rules.
    AtMost(Vec<AffectedTable>, ValueRules),
    /// They could not be read, for this reason, and so they are not written.
    Refused(String),
}

impl LeaderTerm {
    /// What an intent's target is expected to hold by now.
    pub(crate) fn expected(
        &self,
        namespace: NamespaceId,
        work: &Work,
        destination: &Destination,
    ) -> Result<Expected, GateError> {
        if !destination.reads_rows() {
            return Ok(Expected::Anything);
        }
        if work.content.proposal.undoes.is_some() {
            return Ok(Expected::OwnWords);
        }
        let intent = work.head.id;
        let preview = self.gate.preview(namespace, intent)?.unwrap_or_default();
        let Some(read) = preview.rows else {
            let why = preview.fault.unwrap_or_else(|| "its rows were never read".into());
            return Ok(Expected::Refused(why));
        };
        if destination.takes_statements() {
            // Rows that were counted only after the decision were approved by nobody.
            let was_seen = work.content.decision.rows == Some(read.digest);
            let mut tables = self.gate.affected_tables(namespace, intent, preview.number)?;
            // Rules and standing approvals do not see which rows change, so their decision stands.
            if work.head.approval.votes.is_empty() {
                tables.iter_mut().for_each(AffectedTable::forget_rows);
            }
            let rules = self.gate.value_rules(work, preview.number)?;
            return Ok(Expected::AtMost(if was_seen { tables } else { Vec::new() }, rules));
        }
        let chunks = (preview.number, read.chunks);
        let rows = self.gate.preview_rows(namespace, intent, chunks)?;
        Ok(Expected::Rows(rows, self.gate.fields_judged_at_claim(namespace, intent)?))
    }
}
