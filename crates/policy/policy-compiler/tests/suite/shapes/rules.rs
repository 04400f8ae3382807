//! Rules on contents decide for every shape as for the plain list: never weaker if one record
//! offends, and, in 99 of 100 payloads, not stricter if none does.

use policy::OpenWindow;
use serde_json::{Value, json};
use types::{IntentId, Outcome};

use super::{Dice, Misses, WITH_FIELDS, asking, transformed};
use crate::common::{MapWorld, gate, shown};

/// For each rule; every fourth is innocent.
const PAYLOADS: usize = 8_000;
/// The key of an open window.
const TAKEN: &str = "first@mail.example";

fn records(dice: &mut Dice) -> Vec<Value> {
    let start = 1_000 + dice.below(100_000);
    let note = dice.pick(&["call back", "Rückruf nötig", "met at the fair, wants a demo"]);
    let record = |number: usize| {
        let (id, email) = (format!("c{number}"), format!("p{number}@mail.example"));
        json!({ "id": id, "email": email, "phone": "5550100", "amount": number % 90, "note": note })
    };
    (start..start + 2 + dice.below(7)).map(record).collect()
}

/// Gives one record each of these values in turn, and compares the decisions.
fn compare(rule: &str, field: &str, offences: &[Value]) {
    let engine = gate(rule);
    let mut world = MapWorld::default();
    for window in asking(&json!([{ "email": TAKEN }])).judged(&engine).windows {
        world.windows.insert(window.fingerprint, OpenWindow { first: IntentId(9), ends_at: None });
    }
    let outcome = |payload: &Value| asking(payload).judged_in(&engine, &world).outcome;
    let (mut weaker, mut stricter) = (Misses::default(), Misses::default());
    for seed in 0..PAYLOADS as u64 {
        let mut dice = Dice(seed);
        let (mut plain, is_innocent) = (records(&mut dice), seed % 4 == 0);
        if !is_innocent {
            let at = dice.below(plain.len());
            plain[at][field] = offences[dice.below(offences.len())].clone();
        }
        let expected = outcome(&plain.clone().into());
        assert_eq!(expected == Outcome::Allow, is_innocent, "{plain:?}");
        let (payload, kinds) = transformed(&mut dice, plain, WITH_FIELDS);
        match outcome(&payload) {
            found if found < expected => weaker.add(kinds, seed, &payload),
            found if found > expected && is_innocent => stricter.add(kinds, seed, &payload),
            _ => {}
        }
    }
    let (name, innocent) = (rule.split(':').next().unwrap(), PAYLOADS / 4);
    let (offending, passed) = (PAYLOADS - innocent, innocent - stricter.count());
    let caught = offending - weaker.count();
    shown(&format!(
        "shapes, {name} on {field}: {caught} of {offending} as strict as the plain list, \
         {passed} of {innocent} innocent ones passed"
    ));
    assert!(caught == offending, "weaker:\n{}", weaker.listed());
    assert!(passed * 100 >= innocent * 99, "stricter:\n{}", stricter.listed());
}

#[test]
fn cleared_values_are_found_in_every_shape() {
    compare("require_approval_if_clears: {fields: [phone]}", "phone", &[json!(""), json!(null)]);
}

#[test]
fn changed_numbers_are_found_in_every_shape() {
    // Only the offending record has a number there.
    let rule = "require_approval_if_changes_over: {percent: 20, fields: [note]}";
    compare(rule, "note", &[json!(750), json!("750.00")]);
}

#[test]
fn bounds_are_checked_in_every_shape() {
    compare("field_checks: [{path: amount, max: 100}]", "amount", &[json!(101), json!(100.5)]);
}

#[test]
fn lengths_and_patterns_are_checked_in_every_shape() {
    let rule = "field_checks: [{path: email, required: true, max_length: 30, pattern: '@mail'}]";
    let offences = ["ann@mail.example, bob@mail.example", "ann@other.example", ""];
    compare(rule, "email", &offences.map(Value::from));
}

#[test]
fn terms_are_found_in_every_shape() {
    let offences = ["we guarantee it", "a wire transfer, today", "Rückerstattung"];
    let rule = "block_if_terms: [guarantee, wire transfer, Rückerstattung]";
    compare(rule, "note", &offences.map(Value::from));
}

#[test]
fn unfilled_templates_are_found_in_every_shape() {
    let offences = ["Hi {{first_name}}", "Dear None, welcome", "Hi %%FirstName%%", "Hi ${name}"];
    compare("require_approval_if_template_error", "note", &offences.map(Value::from));
}

#[test]
fn keys_are_found_in_every_shape() {
    let rule = "idempotency_key: {window_seconds: 5, key: email, per_record: true}";
    compare(rule, "email", &[json!(TAKEN), json!(TAKEN.to_uppercase())]);
}
