//! Applies the aliases in [`api::legacy::aliases`], and suggests names for misspelled fields.
//!
//! Existing clients use `camelCase` and `snake_case`: both are accepted. Unknown fields are
//! ignored, but one that resembles a known field is refused, or a misspelled count would be lost.

use api::legacy::LegacyIntentFields;
use api::legacy::aliases::{DESTINATION, OF_INTENTS, OF_SUBMITS};
use api::{IntentFields, SubmitRequest, field};

use crate::request::fields::{Fields, misspelled, nearest};
use crate::response::problem::Problem;

/// Fields without an alias.
const PLAIN: [&str; 9] = [
    DESTINATION.name(),
    field!(IntentFields, resource).name(),
    field!(IntentFields, action).name(),
    field!(IntentFields, trigger).name(),
    field!(IntentFields, policy).name(),
    field!(SubmitRequest, payload).name(),
    field!(IntentFields, metadata).name(),
    field!(IntentFields, profile).name(),
    field!(LegacyIntentFields, assurance).name(),
];

/// Replaces the aliases in a table by the names of their fields.
///
/// # Errors
/// 400 if a field and its alias conflict.
pub(crate) fn respell_by(
    fields: &mut Fields,
    aliases: &'static [(&'static str, &'static str)],
) -> Result<(), Problem> {
    aliases.iter().try_for_each(|(known, other)| fields.respell(known, other))
}

/// Refuses unknown fields that resemble a known one.
///
/// # Errors
/// 400 that names the known one.
pub(crate) fn refuse_misspelled(fields: &Fields) -> Result<(), Problem> {
    for name in fields.left() {
        if let Some(meant) = nearly(name) {
            return Err(misspelled(name, meant));
        }
    }
    Ok(())
}

/// The known field that this name resembles.
fn nearly(name: &str) -> Option<&'static str> {
    let spelled = OF_SUBMITS.iter().chain(&OF_INTENTS).flat_map(|(known, other)| [*known, *other]);
    nearest(name, spelled.chain(PLAIN))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_is_nearly_a_known_field_is_told_from_what_is_another() {
        let cases = [
            ("RecordCount", Some("recordCount")),
            ("record-count", Some("recordCount")),
            ("recrod_count", Some("recordCount")),
            ("recordCounts", Some("recordCount")),
            ("ressource", Some("resource")),
            ("triger", Some("trigger")),
            ("Payload", Some("payload")),
            ("idempotencykey", Some("idempotencyKey")),
            ("estimate_records", Some("estimatedRecords")),
            ("source", None),
            ("option", None),
            ("police", Some("policy")),
            ("records", None),
            ("tags", None),
            ("id", None),
            ("", None),
            ("correlation_id", None),
        ];
        for (name, meant) in cases {
            assert_eq!(nearly(name), meant, "{name}");
        }
    }
}
