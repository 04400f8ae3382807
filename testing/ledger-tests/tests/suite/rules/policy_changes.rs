//! What a new policy means for the intents that are waiting.

use types::Feature;

use super::*;

fn scene(rules: &str) -> Scene {
    let mut scene = Scene::new(rules);
    scene.node.send(Some(ADMIN), Command::RaiseFeatureLevel(Feature::PresentRules.level()));
    scene
}

fn budget(max: u64) -> String {
    format!("{{budgets: [{{name: b, sum: payload.amount, max: {max}, within: 1h, over: block}}]}}")
}

#[test]
fn waiting_intents_use_a_new_or_lowered_budget_in_the_order_of_their_claims() {
    for old in [budget(10_000), "{require_approval_over: 5}".into()] {
        let mut scene = scene(&old);
        let waiting = [900, 900, 900, 100].map(|amount| scene.pay(amount));
        scene.apply(&gates(&budget(1_000)));
        let phases = [1, 0, 3, 2].map(|index| scene.claim(waiting[index]));
        assert_eq!(phases, ["claimed", "held", "claimed", "held"], "{old}");
        assert_eq!(scene.used(), "1000");
        assert!(scene.messages(waiting[0])[0].contains("900 used within 1h, 900 asked"));
        assert_eq!(scene.approve(waiting[0]), "refused: PolicyBlocks");
    }
}

#[test]
fn a_lowered_budget_counts_the_writes_that_have_run() {
    let mut scene = scene(&budget(10_000));
    let [waiting, paid] = [900, 900].map(|amount| scene.pay(amount));
    scene.run(paid, None);
    scene.apply(&gates(&budget(1_000).replace("block", "hold")));
    assert_eq!(scene.claim(waiting), "held");
    assert_eq!((scene.approve(waiting).as_str(), scene.claim(waiting)), ("approved", "claimed"));
    assert_eq!(scene.used(), "1800");
}

#[test]
fn an_intent_keeps_its_place_if_its_limit_is_raised_and_lowered_again() {
    let mut scene = scene(&budget(1_000));
    let first = scene.pay(900);
    scene.apply(&gates(&budget(10_000)));
    let second = scene.pay(900);
    scene.apply(&gates(&budget(1_000)));
    assert_eq!([scene.claim(second), scene.claim(first)], ["held", "claimed"]);
}

#[test]
fn an_intent_keeps_its_place_in_a_budget_that_is_no_stricter() {
    let soft = |max| budget(max).replace("block", "hold");
    let with_another = soft(1_000).replace("}]", "}, {name: c, max: 9, within: 1h}]");
    for new in [soft(1_500), with_another] {
        let mut scene = scene(&soft(1_000));
        let [fitting, excess] = [900, 900].map(|amount| scene.pay(amount));
        assert_eq!(scene.approve(excess), "approved");
        scene.apply(&gates(&new));
        assert_eq!([scene.claim(excess), scene.claim(fitting)], ["claimed"; 2], "{new}");
    }
}

#[test]
fn a_limit_that_is_now_looked_up_applies_in_the_order_of_the_claims() {
    let mut scene = scene(&budget(9_000));
    scene.node.records.insert("o1".into(), LookupResult::Found(r#"{"total": 1000}"#.into()));
    let waiting =
        [900, 800].map(|amount| scene.submit(&json!({ "order": "o1", "amount": amount })));
    scene.apply(&gates(&budget(9_000).replace("9000", "lookup.order.total")));
    assert_eq!(waiting.map(|one| scene.claim(one)), ["claimed", "held"]);
    assert!(scene.messages(waiting[1])[0].contains("900 used"));
}

#[test]
fn a_longer_window_counts_an_intent_whose_booking_was_deleted() {
    let mut scene = scene(&budget(1_000));
    let waiting = scene.pay(900);
    scene.node.pass(2 * HOUR_MS);
    let paid = scene.pay(900);
    scene.run(paid, None);
    scene.apply(&gates(&budget(1_000).replace("1h", "24h")));
    assert_eq!(scene.claim(waiting), "held");
}

#[test]
fn a_lowered_budget_of_distinct_values_admits_those_that_are_claimed_first() {
    let rule = "{budgets: [{name: b, distinct: payload.to, max: 9, within: 1h}]}";
    let mut scene = scene(rule);
    let waiting = ["ann", "bob", "cy", "ann", "cy"].map(|to| scene.submit(&json!({ "to": to })));
    scene.apply(&gates(&rule.replace('9', "2")));
    assert_eq!(
        waiting.map(|one| scene.claim(one)),
        ["claimed", "claimed", "held", "claimed", "held"]
    );
    assert_eq!(scene.used(), "2");
}

#[test]
fn a_value_that_only_waiting_intents_booked_is_not_free_under_a_lowered_budget() {
    let rule = "{budgets: [{name: b, distinct: payload.to, max: 9, within: 1h}]}";
    let mut scene = scene(rule);
    let [ann, ..] = ["ann", "bob", "cy"].map(|to| scene.submit(&json!({ "to": to })));
    scene.apply(&gates(&rule.replace('9', "1")));
    assert_eq!(scene.claim(ann), "claimed");
    let later = ["ann", "bob", "cy"].map(|to| scene.submit(&json!({ "to": to })));
    assert_eq!(later.map(|one| scene.phase(one)), ["allowed", "held", "held"]);
}

#[test]
fn an_intent_that_is_held_again_is_not_blocked_for_a_value_that_it_shares() {
    let rule = "{budgets: [{name: b, distinct: payload.to, max: 1, within: 1h, over: block}]}";
    let mut scene = scene(rule);
    let [first, _] = ["ann"; 2].map(|to| scene.submit(&json!({ "to": to })));
    let with_another = rule.replace("}]", "}, {name: c, max: 9, within: 1h}]");
    scene.apply(&gates(&format!("{with_another}, {{require_approval: always}}")));
    assert_eq!((scene.claim(first), scene.approve(first).as_str()), ("held", "approved"));
}

#[test]
fn reviewers_are_asked_again_only_for_an_objection_that_they_have_not_seen() {
    let always = "{require_approval: always}";
    let with = |test| gates(&format!("{always}, {{require_approval_when: payload.amount {test}}}"));
    let renamed = gates(always).replace("name: pay,", "name: new, formerly: pay,");
    let cases = [
        (with("> 5"), ("policy changed", "held")),
        (with("> 500"), ("approved", "claimed")),
        (renamed, ("approved", "claimed")),
    ];
    for (policy, expected) in cases {
        let mut scene = scene(always);
        let [held, approved] = [60, 70].map(|amount| scene.pay(amount));
        assert_eq!(scene.approve(approved), "approved");
        scene.apply(&policy);
        assert_eq!((scene.approve(held).as_str(), scene.claim(approved)), expected, "{policy}");
    }
}
