//! The result of a single rollback, as the API shows it.

use gate::restore::{RecordResult, RecordState, RollbackOutcome};
use types::limits::DIFFERENCES_MAX;

/// `None` if the payload has no records.
pub(super) fn view(outcome: &RollbackOutcome, payload: &[u8]) -> Option<api::RollbackResult> {
    let mut results = outcome.results(payload);
    let records = results.len() as u64;
    results.retain(|result| result.state != RecordState::Restored);
    (records > 0).then(|| api::RollbackResult {
        records,
        restored: records - results.len() as u64,
        left: results.into_iter().take(DIFFERENCES_MAX).map(unrestored).collect(),
    })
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
