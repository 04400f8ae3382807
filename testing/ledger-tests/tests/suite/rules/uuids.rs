//! A UUID is one key in either letter case, also with what was booked below feature level 16.

use super::*;

const LOWER: &str = "3f2b8c1e-9d4a-4b7e-a1c0-5e6f7a8b9c0d";
const UPPER: &str = "3F2B8C1E-9D4A-4B7E-A1C0-5E6F7A8B9C0D";
const MIXED: &str = "3F2B8C1E-9d4a-4b7e-a1c0-5e6f7a8b9c0d";
const BUDGET: &str = "{budgets: [{name: b, sum: payload.amount, per: payload.to, max: 100, \
                      within: 1h, over: block}]}";

fn pay(scene: &mut Scene, to: &str, amount: u64) -> &'static str {
    let intent = scene.submit(&json!({ "to": to, "amount": amount }));
    scene.phase(intent)
}

fn raise_level(scene: &mut Scene) {
    scene.node.send(Some(ADMIN), Command::RaiseFeatureLevel(16));
}

#[test]
fn uuid_case_is_ignored_by_budgets_and_order_rules() {
    let cases = [
        (BUDGET, "blocked", "allowed"),
        ("{budgets: [{name: b, distinct: payload.to, max: 2, within: 1h}]}", "allowed", "held"),
        ("{hold_after: {resource: pay, same: payload.to, within: 1h}}", "held", "allowed"),
    ];
    for (rule, same_key, other_key) in cases {
        let mut scene = Scene::new(rule);
        raise_level(&mut scene);
        let phases = [MIXED, UPPER, LOWER, "cus_a", "cus_A"].map(|to| pay(&mut scene, to, 60));
        assert_eq!(phases, ["allowed", same_key, same_key, "allowed", other_key], "{rule}");
    }
}

#[test]
fn uuid_totals_of_both_cases_are_kept_and_added() {
    for to in [LOWER, UPPER, MIXED] {
        let mut scene = Scene::new(BUDGET);
        assert_eq!([pay(&mut scene, UPPER, 40), pay(&mut scene, LOWER, 30)], ["allowed"; 2]);
        assert_eq!(scene.listed().len(), 2, "older nodes must find the same accounts");
        raise_level(&mut scene);
        let phases = [31, 30, 1].map(|amount| pay(&mut scene, to, amount));
        assert_eq!(phases, ["blocked", "allowed", "blocked"], "{to}");
    }
}

#[test]
fn uuid_marks_of_order_rules_are_kept() {
    let mut scene = Scene::new("{hold_after: {resource: pay, same: payload.to, within: 1h}}");
    assert_eq!(pay(&mut scene, UPPER, 1), "allowed");
    raise_level(&mut scene);
    assert_eq!([UPPER, LOWER].map(|to| pay(&mut scene, to, 1)), ["held"; 2]);
}

#[test]
fn uuid_intent_held_before_the_new_level_sees_later_bookings() {
    for (later, approval) in [(40, "approved"), (41, "refused: RuleBlocks")] {
        let rules = format!("{{require_approval_when: payload.amount > 50}}, {BUDGET}");
        let mut scene = Scene::new(&rules);
        let held = scene.submit(&json!({ "to": UPPER, "amount": 60 }));
        raise_level(&mut scene);
        assert_eq!(pay(&mut scene, UPPER, later), "allowed");
        assert_eq!(scene.approve(held), approval);
    }
}

#[test]
fn uuid_case_is_ignored_by_dedup_windows() {
    let mut scene = Scene::new("{idempotency_key: {key: to, window_seconds: 60}}");
    assert_eq!(pay(&mut scene, MIXED, 1), "allowed");
    for to in [UPPER, LOWER] {
        let request = json!({ "resource": "pay", "payload": { "to": to } });
        assert_eq!(word(&scene.node.submit(scene.agent, &request)), "duplicate");
    }
}
