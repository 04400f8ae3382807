//! The risk score that existing clients get. It informs and decides nothing.
//!
//! In hundredths, without floats: every part is a whole number of hundredths, so the level taken
//! before rounding is the level of the sum.

use memchr::memmem;
use payloads::text::sensitive::is_sensitive;
use payloads::text::walk;
use payloads::{Content, View};
use serde_json::Value;
use types::{Proposal, Risk, RiskLevel};

const HIGH_RISK: [&str; 7] = ["stripe", "quickbooks", "netsuite", "payroll", "wire", "ach", "bank"];
const MEDIUM_RISK: [&str; 5] = ["salesforce", "hubspot", "marketo", "zendesk", "intercom"];
const USD: u64 = 1_000_000;

/// Scores an intent.
pub(crate) fn score(proposal: &Proposal, view: &View<'_>) -> Risk {
    let mut sum = 0;
    let mut factors = Vec::new();
    let parts = [
        destination(&proposal.destination),
        records(view.count.max(proposal.record_count_claim)),
        value(proposal.value_usd_micros),
        tags(&proposal.sensitivity_tags),
        mentions_sensitive(view).then_some((15, "sensitive_fields_detected")),
    ];
    for (add, factor) in parts.into_iter().flatten() {
        sum += add;
        factors.push(factor.to_owned());
    }
    let level = match sum {
        75.. => RiskLevel::Critical,
        50.. => RiskLevel::High,
        25.. => RiskLevel::Medium,
        _ => RiskLevel::Low,
    };
    Risk { score_hundredths: sum.min(100), level, factors }
}

type Part = Option<(u8, &'static str)>;

fn destination(name: &str) -> Part {
    let name = name.to_ascii_lowercase();
    // A search is slow for short texts, and most names lack some letter of each word.
    let present = letters(&name);
    let has = |word: &&str| {
        letters(word) & !present == 0 && memmem::find(name.as_bytes(), word.as_bytes()).is_some()
    };
    if HIGH_RISK.iter().any(has) {
        Some((35, "high_risk_destination"))
    } else if MEDIUM_RISK.iter().any(has) {
        Some((15, "medium_risk_destination"))
    } else {
        None
    }
}

/// A set with one bit for each byte of a text. Several bytes share a bit.
fn letters(text: &str) -> u32 {
    text.bytes().fold(0, |set, byte| set | 1 << (byte % 32))
}

fn records(count: Option<u64>) -> Part {
    match count.unwrap_or(0) {
        10_001.. => Some((30, "very_large_record_count")),
        1_001.. => Some((20, "large_record_count")),
        101.. => Some((10, "elevated_record_count")),
        _ => None,
    }
}

fn value(micros: Option<u64>) -> Part {
    let micros = micros.unwrap_or(0);
    if micros > 10_000 * USD {
        Some((25, "high_financial_value"))
    } else if micros > 1_000 * USD {
        Some((15, "elevated_financial_value"))
    } else if micros > 0 {
        Some((5, "financial_value_present"))
    } else {
        None
    }
}

fn tags(tags: &[String]) -> Part {
    let has = |wanted: [&str; 2]| tags.iter().any(|tag| wanted.contains(&tag.as_str()));
    if has(["financial", "legal"]) {
        Some((20, "sensitive_data_tagged"))
    } else if has(["pii", "health"]) {
        Some((15, "pii_tagged"))
    } else {
        None
    }
}

fn mentions_sensitive(view: &View<'_>) -> bool {
    match &view.content {
        Content::Absent | Content::Opaque(_) => false,
        Content::Text(text) => is_sensitive(text),
        Content::Json(value) => view.is_sensitive.unwrap_or_else(|| mentioned_in(value, None)),
    }
}

/// Keys count too: a JSON text was always searched whole. Records of a list have the same keys:
/// those of the item before are known.
fn mentioned_in(value: &Value, before: Option<&Value>) -> bool {
    match value {
        Value::String(text) => is_sensitive(text),
        Value::Array(items) => {
            let mut before = None;
            items.iter().any(|item| mentioned_in(item, before.replace(item)))
        }
        Value::Object(members) => {
            walk::paired(members, before.and_then(Value::as_object)).any(|(key, value, before)| {
                before.is_none() && is_sensitive(key)
                    || !walk::is_text_of(before, value) && mentioned_in(value, before)
            })
        }
        _ => false,
    }
}

#[cfg(test)]
mod tests {
    use std::borrow::Cow;

    use payloads::reading::Reading;
    use proptest::prelude::*;
    use serde_json::json;

    use super::*;
    use crate::engine::tests::view_of;

    proptest! {
        #[test]
        fn every_risky_word_in_a_name_is_found(name in "(wire|Ach|hubspot|zendesk|[a-z.é]){0,6}") {
            let has = |word: &&str| name.to_ascii_lowercase().contains(word);
            let is_risky = HIGH_RISK.iter().chain(&MEDIUM_RISK).any(has);
            prop_assert_eq!(destination(&name).is_some(), is_risky);
        }
    }

    #[test]
    fn the_first_look_at_a_payload_finds_the_same() {
        for (payload, expected) in [
            (json!({"id": 1, "note": "her passport"}), Some(true)),
            (json!([{"id": 1}, {"id": 2, "ssn": 3}]), Some(true)),
            (json!([{"note": "hello"}, {"note": "hello"}, {"note": "IBAN"}]), Some(true)),
            (json!([{"note": {"a": ["x", "dob"]}}]), Some(true)),
            (json!([{"note": "hello"}, {"note": ["hello", 5]}]), Some(false)),
            (json!({"rows": "id,name\n1,a\n2,b"}), None),
        ] {
            let reading = Reading::of(Cow::Borrowed(&payload));
            assert_eq!(reading.is_sensitive, expected, "{payload}");
            if let Some(expected) = expected {
                assert_eq!(mentioned_in(&payload, None), expected, "{payload}");
            }
        }
    }

    #[test]
    #[allow(clippy::type_complexity)]
    fn parts_add_up_as_existing_clients_know_it() {
        #[rustfmt::skip]
        let cases: [(&str, Option<u64>, Option<u64>, &[&str], &str, u8, RiskLevel); 10] = [
            ("crm.contacts", None, None, &[], "hello", 0, RiskLevel::Low),
            ("Stripe.refund", None, None, &[], "hello", 35, RiskLevel::Medium),
            ("teach.course", Some(100), None, &[], "hello", 35, RiskLevel::Medium),
            ("hubspot", Some(101), Some(USD), &[], "x", 30, RiskLevel::Medium),
            ("hubspot", Some(1_001), Some(1_001 * USD), &[], "x", 50, RiskLevel::High),
            ("bank", Some(10_001), Some(10_001 * USD), &["pii", "legal"], "my SSN", 100,
             RiskLevel::Critical),
            ("x", None, None, &["pii"], "{\"dob\":\"1970\"}", 30, RiskLevel::Medium),
            ("x", None, None, &["other"], "a diagnosis, adobe", 15, RiskLevel::Low),
            ("x", None, None, &[], "adobe dobs x_ssn ssn_x swiftly", 0, RiskLevel::Low),
            ("x", None, None, &[], "my Credit Card.", 15, RiskLevel::Low),
        ];
        for (destination, claim, micros, tags, text, hundredths, level) in cases {
            let risk = view_of(destination, text, |proposal, view| {
                proposal.record_count_claim = claim;
                proposal.value_usd_micros = micros;
                proposal.sensitivity_tags = tags.iter().map(|tag| (*tag).into()).collect();
                score(proposal, view)
            });
            assert_eq!((risk.score_hundredths, risk.level), (hundredths, level), "{destination}");
        }
    }
}
