//! What a policy names and intents never had.

use policy_compiler::Traffic;
use types::{LookupAnswer, LookupResult};

use crate::common::{Ask, engine};

const POLICY: &str = "\
lookups: {barred: {destination: d, id: payload.id}}
gates:
- name: pay
  resource: pay
  policies:
  - block_when: payload.?payee.iban.hasValue() || payload.lines.exists(line, has(line.price))
  - block_when: lookup.barred.?since.hasValue()
  - field_checks: [{path: total, max: 5}]
- {name: large, resource: pay, when: payload.id > 5, policies: [require_approval: always]}
- {name: wire, resource: wire, policies: [require_approval: always]}";

#[test]
fn a_note_stays_until_an_intent_has_what_it_names() {
    let engine = engine(&[("g.yaml", POLICY)]);
    let mut traffic = Traffic::new(engine.set());
    assert_eq!(traffic.notes(), []);
    let mut after = |resource: &str, payload: &str, result: LookupResult| -> Vec<String> {
        let mut ask = Ask::to(resource).json(payload);
        let request = ask.facts(&engine).wanted().first().cloned();
        ask.answers.extend(request.map(|request| LookupAnswer { request, result }));
        traffic.add(&ask.subject(), &ask.facts(&engine));
        traffic.notes().iter().map(|note| format!("{}: {}", note.line, note.message)).collect()
    };
    assert_eq!(
        after("pay", r#"{"id": 1, "lines": [{}]}"#, LookupResult::NotFound),
        [
            "1: the look-up `barred` found nothing in 1 read",
            "6: the field `payload.lines.*.price` never occurred in 1 intent",
            "6: the field `payload.payee` never occurred in 1 intent",
            "8: the field `total` never occurred in 1 intent",
            "9: the `when` of `large` was never true in 1 intent",
            "10: the gate `wire` matched no intent",
        ]
    );
    after("wire", "{}", LookupResult::NotFound);
    let whole = r#"{"id": 9, "payee": {"iban": 1}, "lines": [{"price": 1, "Total": 1}]}"#;
    assert_eq!(
        after("pay", whole, LookupResult::Found(r#"{"from": 1}"#.into())),
        ["7: the field `lookup.barred.since` never occurred in 1 intent"]
    );
}
