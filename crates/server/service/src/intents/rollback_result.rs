//! The result of a single rollback, as the API shows it.

use gate::rollbacks::{RecordResult, RecordState, RollbackOutcome, effect_summary};
use gate::{GateError, Withheld};
use ledger::forms::intents::Head;
use ledger::forms::previews::SideEffect;
use ledger::query::{self, Read};
use types::limits::DIFFERENCES_MAX;
use types::{NamespaceId, Phase};

use crate::access::reader::Revision;

/// A rollback that has run.
pub(crate) struct Ran {
    outcome: RollbackOutcome,
    /// Only the ids of its records and the names of their fields are shown.
    pub(super) withheld_payload: Option<Vec<u8>>,
    withheld: Withheld,
    /// Those of its write. An undo lists them itself, so its steps have none.
    earlier_side_effects: Vec<SideEffect>,
}

impl Ran {
    /// `None` for any other intent, and if the payload was erased.
    pub(super) fn read(
        state: &dyn Read,
        namespace: NamespaceId,
        rollback: &Head,
        revision: &mut Revision,
    ) -> Result<Option<Self>, GateError> {
        let has_run = matches!(rollback.phase, Phase::Succeeded | Phase::Failed);
        let is_kept = revision.payload.is_some() || revision.withheld_payload.is_some();
        let Some(id) = revision.content.proposal.undoes.filter(|_| has_run && is_kept) else {
            return Ok(None);
        };
        let mut earlier_side_effects = Vec::new();
        if rollback.step_of().is_none()
            && let Some(write) = query::head(state, namespace, id)?
            && let Some(summary) = effect_summary(state, namespace, &write)?
        {
            earlier_side_effects = summary.side_effects;
        }
        Ok(Some(Self {
            withheld_payload: revision.withheld_payload.take(),
            withheld: revision.withheld,
            outcome: RollbackOutcome::read(state, namespace, rollback)?,
            earlier_side_effects,
        }))
    }

    /// `None` if the payload has no records.
    pub(super) fn view(&self, shown_payload: Option<&[u8]>) -> Option<api::RollbackResult> {
        let mut results = self.outcome.results(shown_payload.or(self.withheld_payload.as_deref())?);
        let records = results.len() as u64;
        results.retain(|result| result.state != RecordState::Restored);
        for reason in results.iter_mut().filter_map(|result| result.reason.as_mut()) {
            self.withheld.filter_error(reason);
        }
        let side_effects = self.earlier_side_effects.iter().chain(&self.outcome.side_effects);
        (records > 0).then(|| api::RollbackResult {
            records,
            restored: records - results.len() as u64,
            left: results.into_iter().take(DIFFERENCES_MAX).map(unrestored).collect(),
            side_effects: side_effects.cloned().map(side_effect).collect(),
        })
    }
}

fn side_effect(SideEffect { table, inserted, updated, deleted }: SideEffect) -> api::SideEffect {
    api::SideEffect { table, inserted, updated, deleted }
}

fn unrestored(result: RecordResult) -> api::UnrestoredRecord {
    let changed = result.fields.into_iter().filter(|field| field.changed);
    let reason = result.reason.unwrap_or_default();
    api::UnrestoredRecord {
        record: result.id,
        state: result.state.name().into(),
        fields: changed.map(|field| field.field).collect(),
        reason: payloads::text::mask::stored(&reason).into_owned(),
    }
}
