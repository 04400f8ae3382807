//! What is checked from feature level 16 on, before an intent is allowed and before it runs.

use types::Feature;

use super::*;
use crate::support::http_destination;

const PAYMENT: &str = r#"{"order": "o1", "amount": 60}"#;

impl Scene {
    fn checked(policy: &str, order: &Value) -> Self {
        let mut scene = Self::new("{require_approval: always}");
        scene.node.send(Some(ADMIN), Command::RaiseFeatureLevel(Feature::ReleaseChecks.level()));
        scene.apply(policy);
        scene.set_order(order);
        scene
    }

    pub(super) fn apply(&mut self, policy: &str) {
        self.node.apply_policies(&[("gates.yaml", policy)]);
    }

    fn set_order(&mut self, order: &Value) {
        self.node.records.insert("o1".into(), LookupResult::Found(order.to_string()));
    }

    fn payment(&mut self) -> IntentId {
        self.submit(&PAYMENT.parse().unwrap())
    }

    /// The phase after a worker has tried to claim it.
    pub(super) fn claim(&mut self, intent: IntentId) -> &'static str {
        self.node.claim_order(self.worker, intent, 60_000);
        self.phase(intent)
    }
}

fn with_when(condition: &str, rules: &str) -> String {
    gates(rules).replace("resource: pay,", &format!("resource: pay, when: '{condition}',"))
}

#[test]
#[rustfmt::skip]
fn an_approval_is_bound_to_the_values_that_asked_and_to_pinned_ones() {
    let asks = |condition: &str| gates(&format!("{{require_approval_when: '{condition}'}}"));
    let large = asks("lookup.order != null && lookup.order.total > 1000");
    let pinned = |pin: &str| large.replace("record.order}", &format!("record.order, pin: {pin}}}"));
    let each = asks("lookup.order.exists(one, one.total > 1000)")
        .replace("id: record.order", "for_each: '[payload.order]', id: item");
    let line = asks("lookup.order.lines.exists(line, line.price > 5)");
    let when = with_when("lookup.order.total > 1000", "{require_approval: always}");
    let silent =
        gates("{require_approval: always}, {require_approval_when: lookup.order.total > 5000}");
    let budget = |max| gates(&format!("{{require_approval: always}}, {{budgets: [{{name: b, \
        sum: record.amount, max: lookup.order.{max}, within: 1h}}]}}"));
    // The steps run out before the last term, which the first one had made unnecessary.
    let many = format!("{:?}", [0; 90]);
    let slow = format!("{many}.all(a, {many}.all(b, {many}.all(c, a + b == c)))");
    let cut_short = asks(&format!("payload.amount > 5 || {slow} || lookup.order.total > 5000"));
    let cases = [
        (&cut_short, "/total", json!(9000), "held"),
        (&large, "/total", json!(120_000), "held"),
        (&large, "/total", json!(900), "held"),
        (&large, "/total", json!(1200.0), "claimed"),
        (&large, "/payee/iban", json!("B"), "claimed"),
        (&pinned("[payee.iban]"), "/payee/iban", json!("B"), "held"),
        (&pinned("[payee.iban]"), "/payee", json!({ "seen": 2, "iban": "A" }), "claimed"),
        (&pinned("[payee.bic]"), "/payee", json!({ "iban": "A", "bic": "X" }), "held"),
        (&pinned("[lines.price]"), "/lines/0/price", json!(8), "held"),
        (&pinned("[lines.price]"), "/lines/0/seen", json!(2), "claimed"),
        (&pinned("all"), "/lines/0/seen", json!(2), "held"),
        (&each, "/total", json!(1300), "held"),
        (&each, "/seen", json!(2), "claimed"),
        (&line, "/lines/0/price", json!(700), "held"),
        (&line, "/lines", json!([{ "price": 7 }, { "price": 700 }]), "held"),
        (&line, "/lines/0/seen", json!(2), "claimed"),
        (&asks("payload.amount > 5 || lookup.order.total > 5000"), "/total", json!(9000), "held"),
        (&asks("[9, lookup.order].exists(x, x == 9 || x.total > 5)"), "/total", json!(9), "held"),
        (&when, "/total", json!(1300), "held"),
        (&when, "/seen", json!(2), "claimed"),
        (&silent, "/total", json!(1300), "claimed"),
        (&silent, "/total", json!(6000), "held"),
        (&budget("total"), "/total", json!(1300), "claimed"),
        (&budget("seen"), "/seen", json!(2), "held"),
    ];
    for (policy, pointer, value, phase) in cases {
        let mut order = json!({
            "total": 1200, "seen": 1, "payee": { "iban": "A" },
            "lines": [{ "price": 7, "seen": 1 }],
        });
        let mut scene = Scene::checked(policy, &order);
        let intent = scene.payment();
        assert_eq!(scene.approve(intent), "approved", "{policy}");
        *order.pointer_mut(pointer).unwrap() = value;
        scene.set_order(&order);
        assert_eq!(scene.claim(intent), phase, "{order} under {policy}");
        if phase == "held" {
            assert_eq!(scene.approve(intent), "approved");
            assert_eq!(scene.claim(intent), "claimed");
        }
    }
}

#[test]
fn nobody_approves_while_a_blocking_rule_cannot_be_evaluated() {
    let cases = [
        (gates("{block_when: payload.order > 5}"), "refused: RuleBlocks"),
        (gates("{allowed_recipients: [example.com]}"), "refused: RuleBlocks"),
        (with_when("payload.absent", "{block_when: payload.amount > 5}"), "refused: RuleBlocks"),
        (with_when("payload.absent", "{block_when: payload.amount > 500}"), "approved"),
        (gates("{require_approval_when: payload.order > 5}"), "approved"),
    ];
    for (policy, approval) in cases {
        let mut scene = Scene::checked(&policy, &json!({}));
        let intent = scene.payment();
        assert_eq!((scene.phase(intent), scene.approve(intent).as_str()), ("held", approval));
    }
}

#[test]
fn an_approval_reads_the_failed_look_up_of_a_blocking_rule_again() {
    let rule = "{block_when: {if: record.amount > lookup.order.total, message: Too much.}}";
    for (total, last) in [(100, "approved"), (10, "refused: PolicyBlocks")] {
        let mut scene = Scene::checked(&gates(rule), &json!({}));
        scene.node.records.insert("o1".into(), LookupResult::Failed("down".into()));
        let intent = scene.payment();
        assert!(scene.messages(intent)[1].ends_with("The rule says: Too much."));
        assert_eq!(scene.approve(intent), "refused: RuleBlocks");
        scene.set_order(&json!({ "total": total }));
        assert_eq!([scene.approve(intent), scene.approve(intent)], ["policy changed", last]);
    }
}

#[test]
fn editing_a_rule_releases_an_intent_only_if_it_no_longer_blocks() {
    let mut scene = Scene::checked(&gates("{require_approval: always}"), &json!({}));
    let intent = scene.payment();
    let edits = [
        ("payload.order > 5", "refused: RuleBlocks"),
        ("payload.amount > 5", "refused: PolicyBlocks"),
        ("payload.amount > 6", "refused: PolicyBlocks"),
        ("payload.amount > 600", "approved"),
    ];
    for (condition, last) in edits {
        scene.apply(&gates(&format!("{{block_when: {condition}}}")));
        assert_eq!([scene.approve(intent), scene.approve(intent)], ["policy changed", last]);
    }
}

#[test]
fn old_look_ups_of_an_allowed_intent_are_read_again() {
    let policy = gates("{block_when: record.amount > lookup.order.total}");
    let cases = [(5_000, 10, "claimed"), (5_001, 10, "held"), (5_001, 70, "claimed")];
    for (age_ms, total, phase) in cases {
        let mut scene = Scene::checked(&policy, &json!({ "total": 100 }));
        let intent = scene.payment();
        scene.set_order(&json!({ "total": total }));
        scene.node.wait_ms(age_ms);
        assert_eq!(scene.claim(intent), phase, "{age_ms} ms, {total}");
    }
}

#[test]
fn ordered_writes_read_their_look_ups_in_their_own_turn() {
    let policy = gates("{block_when: record.amount > lookup.order.total}");
    let mut scene = Scene::checked(&policy, &json!({ "total": 100 }));
    let ordered = Destination { order_by: Some("order".into()), ..http_destination("pay", true) };
    scene.node.apply_destinations(vec![ordered]);
    let epoch = scene.node.take_over();
    let [first, intent] = [scene.payment(), scene.payment()];
    let small = scene.submit(&json!({ "order": "o1", "amount": 40 }));
    let facts = Some(scene.node.facts_of(intent));
    let Reply::Claimed(order, _) = scene.node.claim(epoch, first) else { panic!("not claimed") };
    scene.set_order(&json!({ "total": 40 }));
    scene.node.report_attempt(order.id, AttemptEnd::Succeeded);

    let stale = Claim { intent, execution: ExecutionId(scene.node.draw()), epoch, facts };
    let reply = scene.node.send(None, Command::Claim(stale.into()));
    assert!(matches!(reply, Reply::FactsNeeded { .. }), "{reply:?}");
    for (intent, phase) in [(intent, "held"), (small, "claimed")] {
        scene.node.claim(epoch, intent);
        assert_eq!(scene.phase(intent), phase);
    }
}

#[test]
fn hold_after_sees_what_was_allowed_before_the_first_attempt() {
    let policy = gates("{hold_after: {resource: other, same: payload.order, within: 1h}}");
    let cases = [
        (json!({ "order": "o1" }), "held"),
        (json!({ "order": "o2" }), "claimed"),
        (json!({ "name": "unknown" }), "held"),
    ];
    for (change, phase) in cases {
        let mut scene = Scene::checked(&policy, &json!({}));
        let intent = scene.payment();
        scene.submit_to("other", &change);
        assert_eq!(scene.claim(intent), phase);
        if phase == "held" {
            assert_eq!(
                (scene.approve(intent).as_str(), scene.claim(intent)),
                ("approved", "claimed")
            );
        }
    }
}

#[test]
fn hold_after_ignores_the_intent_itself_and_what_people_approved() {
    let policy = gates("{hold_after: {resource: pay, same: payload.order, within: 1h}}");
    let mut scene = Scene::checked(&policy, &json!({}));
    let [first, second] = [scene.payment(), scene.payment()];
    assert_eq!(scene.claim(first), "claimed");
    assert_eq!((scene.approve(second).as_str(), scene.claim(second)), ("approved", "claimed"));
}

#[test]
fn require_earlier_must_still_be_met_at_the_first_attempt() {
    let policy = gates("{require_earlier: {resource: other, same: payload.order, within: 1h}}");
    let mut scene = Scene::checked(&policy, &json!({}));
    let step = scene.submit_to("other", &json!({ "order": "o1" }));
    scene.run(step, None);
    let [early, late] = [scene.payment(), scene.payment()];
    assert_eq!(scene.claim(early), "claimed");
    scene.node.pass(HOUR_MS);
    assert_eq!(scene.claim(late), "held");
    assert_eq!((scene.approve(late).as_str(), scene.claim(late)), ("approved", "claimed"));
}

#[test]
fn hold_after_forgets_an_intent_that_had_no_effect() {
    let policy = gates("{hold_after: {resource: other, same: payload.order, within: 1h}}");
    let change = json!({ "order": "o1" });
    // An account tells only its newest intents apart.
    for earlier in [1, 20, 80] {
        for (effect, approval) in [(Some(Effect::None), "approved"), (None, "policy changed")] {
            let mut scene = Scene::checked(&policy, &json!({}));
            (0..earlier).for_each(|_| _ = scene.submit_to("other", &change));
            let intent = scene.payment();
            let later = scene.submit_to("other", &change);
            scene.run(later, effect);
            assert_eq!(scene.approve(intent), approval, "after {earlier}");
        }
    }
}

#[test]
fn a_hard_budget_under_an_unknown_when_is_checked_again() {
    let budget = "{budgets: [{name: b, sum: record.amount, max: 50, within: 1h, over: block}]}";
    for (total, last) in [(1, "approved"), (100, "refused: PolicyBlocks")] {
        let mut scene = Scene::checked(&with_when("lookup.order.total > 10", budget), &json!({}));
        let intent = scene.payment();
        assert!(scene.content(intent).decision.unchecked().is_some());
        assert_eq!(scene.approve(intent), "refused: RuleBlocks");
        scene.set_order(&json!({ "total": total }));
        assert_eq!([scene.approve(intent), scene.approve(intent)], ["policy changed", last]);
    }
}

#[test]
fn a_vote_on_an_intent_that_is_blocked_and_unchecked_begins_no_new_round() {
    let budget = "{budgets: [{name: b, sum: record.amount, max: 50, within: 1h, over: block}]}";
    let policy = with_when("payload.absent", budget)
        + "\n  - {name: total, resource: pay, policies: [block_when: lookup.order.total < 50]}";
    let mut scene = Scene::checked(&policy, &json!({ "total": 100 }));
    scene.node.send(Some(ADMIN), Command::RaiseFeatureLevel(Feature::Announcements.level()));
    let intent = scene.payment();
    scene.set_order(&json!({ "total": 10 }));
    assert_eq!(scene.approve(intent), "policy changed");
    assert!(scene.content(intent).decision.retries_lookups());
    assert_eq!(scene.approve(intent), "refused: PolicyBlocks");
}

#[test]
fn a_lower_limit_applies_after_the_booking_has_left_its_window() {
    let budget = "{budgets: [{name: b, sum: record.amount, max: lookup.order.total, within: 1h}]}";
    for (total, phase) in [(60, "claimed"), (59, "held")] {
        let mut scene = Scene::checked(&gates(budget), &json!({ "total": 100 }));
        let intent = scene.payment();
        scene.node.pass(HOUR_MS);
        scene.set_order(&json!({ "total": total }));
        assert_eq!(scene.claim(intent), phase);
    }
}

#[test]
fn a_new_rule_without_an_objection_holds_nothing_again() {
    let old = "{block_when: record.amount > lookup.order.total}";
    let cases = [
        ("{budgets: [{name: b, max: 5, within: 1h}]}", 100),
        ("{hold_after: {resource: pay, same: payload.order, within: 1h}}", 200),
    ];
    for (new, total) in cases {
        let mut scene = Scene::checked(&gates(old), &json!({ "total": 100 }));
        let intent = scene.payment();
        scene.apply(&gates(&format!("{old}, {new}")));
        scene.set_order(&json!({ "total": total }));
        assert_eq!(scene.claim(intent), "claimed", "{new}");
    }
}

#[test]
fn a_new_budget_that_asks_again_shows_its_look_up() {
    let mut scene = Scene::checked(&gates("{require_approval: always}"), &json!({ "total": 10 }));
    let intent = scene.payment();
    scene.apply(&gates(
        "{budgets: [{name: b, sum: record.amount, max: lookup.order.total, within: 1h}]}",
    ));
    assert_eq!(scene.approve(intent), "policy changed");
    assert!(scene.content(intent).decision.lookups().is_some());
    assert_eq!((scene.approve(intent).as_str(), scene.claim(intent)), ("approved", "claimed"));
}

/// The additions of feature level 16, for the golden bytes.
pub(crate) fn golden_log() -> Node {
    let rules = "{require_approval_when: lookup.order.total > 5}, \
                 {hold_after: {resource: other, same: payload.order, within: 1h}}";
    let policy = with_when("lookup.order != null", rules)
        .replace("record.order}", "record.order, pin: [iban], accept: [cached]}")
        .replace("name: pay,", "name: pay, formerly: payments,");
    let mut scene = Scene::checked(&policy, &json!({ "total": 9, "iban": "A" }));
    let intent = scene.payment();
    assert_eq!(scene.approve(intent), "approved");
    scene.submit_to("other", &json!({ "order": "o1" }));
    scene.set_order(&json!({ "total": 9, "iban": "B" }));
    assert_eq!(scene.claim(intent), "held");
    scene.node
}
