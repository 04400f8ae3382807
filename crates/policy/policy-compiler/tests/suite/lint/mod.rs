//! Mistakes in policies: what is reported, what is not, and what is held when an intent arrives.

mod conditions;
mod letter_case;
mod meanings;
mod misspellings;
mod rules;
mod tables;
mod traffic;

use crate::common::warnings;

const DECLARED: &str = "
resources:
  bank.pay:
    amount: {value: payload.amount, currency: USD, unit: major}
    subjects: {vendor: {id: payload.vendor, compare: ignore_case}}
    schema:
      $defs:
        line: {properties: {price: {type: number}, parts: {items: {$ref: '#/$defs/line'}}}}
      allOf: [{properties: {urgent: {type: boolean}}}]
      properties:
        amount: {type: number}
        discount: {type: number, minimum: 0, maximum: 1}
        method: {anyOf: [{enum: [ach, wire]}, {type: 'null'}]}
        vendor: {type: string, pattern: '^V-[0-9]+$'}
        lines: {type: array, maxItems: 10, items: {$ref: '#/$defs/line'}}
        extra: {properties: {country: {type: string}}, additionalProperties: true}
  bank.details:
    schema: {properties: {vendor_id: {type: string}}}
";

/// A gate with one rule, or with several that are separated by `;;`.
fn gate(resource: &str, rules: &str) -> String {
    let rules: String = rules.split(";;").map(|rule| format!("\n  - {}", rule.trim())).collect();
    format!("gates:\n- name: g\n  resource: {resource}\n  policies:{rules}\n")
}

/// Each document gets a warning with the expected text, or none at all if that is empty.
#[track_caller]
fn check<'e>(cases: impl IntoIterator<Item = (String, &'e str)>) {
    let mut wrong = Vec::new();
    for (document, expected) in cases {
        let found = warnings("g.yaml", &document).join("\n");
        if !found.contains(expected) || expected.is_empty() != found.is_empty() {
            let document = document.replace(DECLARED, "");
            wrong.push(format!("{document}\nexpected: {expected}\nfound: {found}"));
        }
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n\n"));
}
