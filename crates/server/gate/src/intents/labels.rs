//! The run, subjects and record ids by which a new intent is indexed.
//!
//! Invariant: the work is bounded, whatever the payload's size. Stored indexes depend on these
//! functions, so a change that finds more ids needs a feature level.

use std::borrow::Cow;

use ledger::forms::intents::{Label, Labels};
use payload_views::{Number, declaration_of, with_reader};
use payloads::reading::names::split_last_word;
use payloads::{Payload, variable};
use policy::PolicySet;
use serde_json::Value;
use types::Proposal;
use types::limits::{INDEXED_BYTES_MAX, INDEXED_IDS_MAX, RUN_CHARS_MAX};

/// A run as it is stored and compared; `None` if it is blank.
#[must_use]
pub fn run_name(sent: &str) -> Option<String> {
    let sent = sent.trim_start();
    let end = sent.char_indices().nth(RUN_CHARS_MAX).map_or(sent.len(), |(end, _)| end);
    (end > 0).then(|| sent[..end].trim_end().to_owned())
}

/// The fingerprint that all spellings of a subject's id share, however the subject is compared.
#[must_use]
pub fn subject_fingerprint(id: &str) -> u64 {
    let folded = Number::parse(id).map_or_else(|| id.to_lowercase(), |number| number.to_string());
    Label::Subject(&folded).fingerprint()
}

/// A record id as it is indexed and compared. Only a UUID is known to mean the same in any case.
#[must_use]
pub fn record_id(id: &str) -> Cow<'_, str> {
    let fits = |(at, byte): (usize, u8)| match at {
        8 | 13 | 18 | 23 => byte == b'-',
        _ => byte.is_ascii_hexdigit(),
    };
    let is_uuid = id.len() == 36 && id.bytes().enumerate().all(fits);
    if is_uuid { id.to_ascii_lowercase().into() } else { id.into() }
}

/// Whether a test accepts any record id in a payload. These are the values of the fields whose last
/// word is `id`, `ids` or `uuid`, at any depth.
pub fn any_record_id(payload: &Value, accepts: &mut dyn FnMut(&str) -> bool) -> bool {
    any_id_below(payload, "", accepts)
}

/// The labels of a submit whose payload has this many bytes.
pub(crate) fn labels(
    set: &PolicySet,
    proposal: &Proposal,
    payload: &Payload,
    bytes: usize,
    run: Option<String>,
) -> Box<Labels> {
    let payload = if bytes <= INDEXED_BYTES_MAX { variable::value(payload) } else { None };
    let mut fingerprints = Vec::new();
    let mut overflows = |id: &str| !add(&mut fingerprints, Label::Record(id).fingerprint());
    if payload.as_deref().is_none_or(|payload| any_record_id(payload, &mut overflows)) {
        fingerprints = vec![Label::UnlistedRecords.fingerprint()];
    }
    if let Some(declaration) = declaration_of(set, proposal).filter(|it| !it.subjects.is_empty()) {
        let mut listed = Vec::new();
        let all_fit = payload.as_deref().is_some_and(|payload| {
            let subjects = with_reader(set, declaration, |reader| reader.subjects(payload));
            let mut ids = subjects.iter().flat_map(|subject| &subject.ids);
            ids.all(|id| add(&mut listed, subject_fingerprint(id)))
        });
        fingerprints.extend(if all_fit {
            listed
        } else {
            vec![Label::UnlistedSubjects.fingerprint()]
        });
    }
    fingerprints.extend(run.as_deref().map(|run| Label::Run(run).fingerprint()));
    Box::new(Labels { fingerprints, run })
}

/// Returns whether the list is still within its limit.
fn add(fingerprints: &mut Vec<u64>, fingerprint: u64) -> bool {
    if !fingerprints.contains(&fingerprint) {
        fingerprints.push(fingerprint);
    }
    fingerprints.len() <= INDEXED_IDS_MAX
}

fn any_id_below(value: &Value, name: &str, accepts: &mut dyn FnMut(&str) -> bool) -> bool {
    let id = match value {
        Value::Object(members) => {
            return members.iter().any(|(name, member)| any_id_below(member, name, accepts));
        }
        Value::Array(items) => return items.iter().any(|item| any_id_below(item, name, accepts)),
        Value::String(text) => text.as_str(),
        Value::Number(number) => number.as_str(),
        Value::Null | Value::Bool(_) => return false,
    };
    let (_, word) = split_last_word(name);
    ["id", "ids", "uuid"].iter().any(|known| word.eq_ignore_ascii_case(known))
        && accepts(&record_id(id))
}
