//! The values of `before` on which a claim was granted, so that the write can insist on them.

use std::collections::BTreeMap;

use ledger::forms::intents::Head;
use ledger::query;
use serde_json::{Map, Value};
use types::{IntentId, LookupAnswer, LookupResult, LookupSource, NamespaceId};

use crate::errors::GateError;
use crate::handle::Gate;

/// Values by field, for each record's id. A field that the target did not return is null.
pub type JudgedFields = BTreeMap<String, Map<String, Value>>;

impl Gate {
    /// The fields that rules looked up of a claimed intent's records when it was first claimed.
    ///
    /// # Errors
    /// [`GateError::Fault`].
    pub fn fields_judged_at_claim(
        &self,
        namespace: NamespaceId,
        intent: IntentId,
    ) -> Result<JudgedFields, GateError> {
        let (reading, _) = self.look(|state, _| {
            let Some(row) = query::lookups(state, namespace, intent, None)? else {
                return Ok(None);
            };
            // The rules in force may no longer need a reading from before the claim. Only the first
            // attempt is judged, so later ones keep its reading.
            let is_outdated = |head: Head| head.attempts <= 1 && row.at < head.changed_at;
            Ok((!query::head(state, namespace, intent)?.is_some_and(is_outdated)).then_some(row))
        })?;
        let mut judged = JudgedFields::new();
        for LookupAnswer { request, result } in reading.into_iter().flat_map(|row| row.answers) {
            let (LookupSource::Before(names), LookupResult::Found(text)) = (request.source, result)
            else {
                continue;
            };
            let records = payloads::json::parse_str(&text).unwrap_or_default();
            for id in request.keys.into_iter().filter(|id| records[id].is_object()) {
                let values: Vec<_> =
                    names.iter().map(|name| (name.clone(), records[&id][name].clone())).collect();
                judged.entry(id).or_default().extend(values);
            }
        }
        Ok(judged)
    }
}
