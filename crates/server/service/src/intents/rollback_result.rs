//! The result of a single rollback, as the API shows it.

use gate::GateError;
use gate::rollbacks::{RecordResult, RecordState, RollbackOutcome, effect_summary};
use ledger::forms::intents::{Content, Head};
use ledger::forms::previews::SideEffect;
use ledger::query::{self, Read};
use types::limits::DIFFERENCES_MAX;
use types::{NamespaceId, Phase};

use crate::access::withheld::Withheld;

/// A rollback that has run.
pub(crate) struct Ran {
    outcome: RollbackOutcome,
    /// Only the ids of its records and the names of their fields are shown.
    pub(super) payload: Vec<u8>,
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
        content: &Content,
        payload: Option<&[u8]>,
        withheld: Withheld,
    ) -> Result<Option<Self>, GateError> {
        let has_run = matches!(rollback.phase, Phase::Succeeded | Phase::Failed);
        let (true, Some(id), Some(payload)) = (has_run, content.proposal.undoes, payload) else {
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
            payload: payload.to_vec(),
            withheld,
            outcome: RollbackOutcome::read(state, namespace, rollback)?,
            earlier_side_effects,
        }))
    }

    /// `None` if the payload has no records.
    pub(super) fn view(&self) -> Option<api::RollbackResult> {
        let mut results = self.outcome.results(&self.payload);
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
