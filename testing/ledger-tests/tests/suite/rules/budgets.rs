//! Budgets: when an intent is checked, booked and given back.

use types::Effect;

use super::*;
use crate::support::http_destination;

const HUNDRED: &str = "{budgets: [{name: b, sum: record.amount, max: 100, within: 1h}]}";
const HARD: &str = "{budgets: [{name: b, sum: record.amount, max: 100, within: 1h, over: block}]}";
const LARGE: &str = "{require_approval_when: record.amount > 50}";

#[test]
fn a_reason_says_what_is_used_and_when_there_is_room() {
    let mut scene = Scene::new(HUNDRED);
    for amount in [30, 30, 40] {
        assert_eq!(scene.tries(amount), "allowed");
        scene.node.wait_ms(600_000);
    }
    let (held, never) = (scene.pay(31), scene.pay(101));
    let start = "Budget `b` is exceeded: 100 used within 1h,";
    let room = "there is room again at 2027-01-15T09:10:00Z";
    assert_eq!(scene.messages(held), [format!("{start} 31 asked, 100 allowed; {room}")]);
    let never_fits = format!("{start} 101 asked, 100 allowed; this is more than the whole budget");
    assert_eq!(scene.messages(never), [never_fits]);
    assert_eq!((scene.tries(0), scene.used()), ("allowed", "100".into()), "held ones book nothing");
    scene.node.wait_ms(HOUR_MS - 1_200_000 - 1);
    assert_eq!(scene.tries(31), "held");
    scene.node.wait_ms(1);
    assert_eq!(scene.tries(31), "allowed");
}

#[test]
fn slices_count_as_one_write() {
    let mut scene = Scene::new("{require_approval_over: {over: 100, within: 1h}}");
    let slice = |count: u64| (0..count).map(|id| json!({ "id": id })).collect::<Value>();
    let phases = [94, 94, 6, 1].map(|count| {
        let intent = scene.submit(&slice(count));
        scene.phase(intent)
    });
    assert_eq!(phases, ["allowed", "held", "allowed", "held"]);
}

#[test]
fn only_what_is_known_to_have_had_no_effect_is_given_back() {
    type End = fn(&mut Scene, IntentId);
    let cases: [(&str, End, &str); 6] = [
        ("success", |scene, id| scene.run(id, None), "60"),
        ("no effect", |scene, id| scene.run(id, Some(Effect::None)), "0"),
        ("partial", |scene, id| scene.run(id, Some(Effect::Partial)), "60"),
        ("unknown", |scene, id| scene.run(id, Some(Effect::Unknown)), "60"),
        ("withdrawn", withdraw, "60"),
        (
            "in doubt",
            |scene, id| {
                scene.node.order_for(scene.worker, id, 1_000);
                scene.node.pass(2_000);
                assert_eq!(scene.phase(id), "in_doubt");
            },
            "60",
        ),
    ];
    for (name, end, used) in cases {
        let mut scene = Scene::new(HUNDRED);
        let intent = scene.pay(60);
        end(&mut scene, intent);
        assert_eq!(scene.used(), used, "{name}");
    }
    // Nobody but the gate could have carried this one out.
    let mut scene = Scene::new(HUNDRED);
    scene.node.apply_destinations(vec![http_destination("pay", false)]);
    let intent = scene.pay(60);
    withdraw(&mut scene, intent);
    assert_eq!(scene.used(), "0");
}

fn withdraw(scene: &mut Scene, intent: IntentId) {
    let cancel = Cancel { intent, reason: None, guard: None, withdraws: Some(true) };
    assert_eq!(word(&scene.node.send(Some(scene.agent), Command::Cancel(cancel))), "cancelled");
}

#[test]
fn an_approval_overrules_only_the_excess_that_was_shown() {
    let mut scene = Scene::new(&format!("{LARGE}, {HUNDRED}"));
    let (first, second) = (scene.pay(60), scene.pay(60));
    assert_eq!(scene.approve(first), "approved");
    assert_eq!(scene.approve(second), "policy changed");
    assert!(scene.messages(second)[1].contains("60 used within 1h, 60 asked"));
    assert_eq!((scene.phase(second), scene.used()), ("held", "60".into()));
    assert_eq!((scene.approve(second), scene.used()), ("approved".into(), "120".into()));
}

#[test]
fn nobody_can_approve_beyond_a_budget_that_blocks() {
    let mut scene = Scene::new(&format!("{LARGE}, {HARD}"));
    let (first, second) = (scene.pay(60), scene.pay(60));
    assert_eq!([scene.approve(first), scene.approve(second)], ["approved", "refused: RuleBlocks"]);
    assert_eq!(scene.tries(41), "blocked");
    scene.node.pass(HOUR_MS);
    assert_eq!(scene.approve(second), "approved");
}

#[test]
fn a_budget_that_blocks_must_be_checked_before_anybody_approves() {
    for (budget, approval) in [(HUNDRED, "approved"), (HARD, "refused: RuleBlocks")] {
        let mut scene = Scene::new(budget);
        let intent = scene.submit(&json!({ "amount": "1,750" }));
        assert_eq!((scene.phase(intent), scene.approve(intent)), ("held", approval.into()));
    }
}

#[test]
fn a_longer_window_keeps_the_bookings_that_still_count() {
    let rules = [
        "{budgets: [{name: b, sum: record.amount, max: 100, within: 5s}]}",
        "{budgets: [{name: b, distinct: record.amount, max: 1, within: 5s}]}",
        "{hold_after: {resource: pay, within: 5s}}",
    ];
    for (rule, again) in rules.into_iter().zip(["held", "allowed", "held"]) {
        let mut scene = Scene::new(rule);
        assert_eq!(scene.tries(100), "allowed");
        scene.node.apply_policies(&[("gates.yaml", &gates(&rule.replace("5s", "1h")))]);
        scene.node.pass(HOUR_MS - 1);
        assert_eq!([scene.tries(99), scene.tries(100)], ["held", again], "{rule}");
        scene.node.pass(HOUR_MS);
        assert_eq!(scene.tries(99), "allowed", "{rule}");
    }
}

#[test]
fn intents_of_one_decision_count_against_each_other() {
    let mut scene = Scene::new(&format!("{LARGE}, {HUNDRED}"));
    let (first, second) = (scene.pay(60), scene.pay(60));
    let selected = |intent| {
        let digest = scene.node.head(intent).approval.digest;
        Selected { intent, digest, asked: false, facts: None, may_confirm: false, arranged: vec![] }
    };
    let intents = vec![selected(first), selected(second)];
    let many = DecideMany {
        approves: true,
        intents,
        reason: None,
        on_behalf_of: None,
        same: vec![],
        channel: None,
        requests_changes: None,
    };
    let reply = scene.node.send(Some(scene.person), Command::DecideMany(many.into()));
    let Reply::Refused(Refusal::SelectionChanged(changed)) = reply else { panic!("{reply:?}") };
    let [(_, Refusal::RuleBlocks(refusal))] = &changed[..] else { panic!("{changed:?}") };
    assert_eq!((refusal.intent, refusal.cause), (second, RuleCause::Together));
    assert_eq!(scene.messages(second).len(), 1, "a reason counts what was never booked");
    assert_eq!((scene.used(), scene.approve(second)), ("0".into(), "approved".into()));
}

#[test]
fn a_standing_approval_never_covers_an_exceeded_budget() {
    let mut scene = Scene::new(&format!("{LARGE}, {HUNDRED}"));
    let shape =
        payload_views::Outline::shape_of(&payloads::Payload::Json(json!({ "amount": 1 })), None);
    let stand_like = |scene: &mut Scene, intent| {
        let facts =
            Some(policy::Facts { shape: Some(shape), ..scene.node.facts_of(intent) }.into());
        let digest = scene.node.head(intent).approval.digest;
        let like =
            Selected { intent, digest, asked: false, facts, may_confirm: false, arranged: vec![] };
        let limits =
            StandingLimits { intents: 9, records: None, until: scene.node.now.plus_ms(HOUR_MS) };
        let new = NewStanding {
            id: StandingId(scene.node.draw()),
            like,
            limits,
            reason: None,
            bounds: None,
            channel: None,
            is_for_run: false,
        };
        let command = Command::ChangeStanding(ChangeStanding::Create(new.into()).into());
        matches!(scene.node.send(Some(scene.person), command), Reply::Standing(_))
    };
    let (fitting, exceeding) = (scene.pay(60), scene.pay(101));
    assert_eq!([fitting, exceeding].map(|like| stand_like(&mut scene, like)), [true, false]);
    let phases = [json!(60), json!(60), json!("60")].map(|amount| {
        let request = json!({ "resource": "pay", "payload": { "amount": amount } });
        let mut submit = scene.node.submission(&request);
        submit.facts.shape = Some(shape);
        word(&scene.node.send(Some(scene.agent), Command::Submit(submit.into())))
    });
    assert_eq!(
        (phases, scene.used()),
        (["allowed", "held", "held"].map(String::from), "60".into())
    );
}

#[test]
fn a_revision_books_its_own_amount() {
    let mut scene = Scene::new(HUNDRED);
    let intent = scene.pay(500);
    scene.node.revise(scene.person, intent, &json!({ "amount": 70 }));
    assert_eq!((scene.approve(intent), scene.used()), ("approved".into(), "70".into()));
}

#[test]
fn totals_survive_a_new_policy_and_nothing_is_booked_twice() {
    let mut scene = Scene::new(HUNDRED);
    let (allowed, held) = (scene.pay(60), scene.pay(70));
    let stricter = format!("{LARGE}, {}", HUNDRED.replace("100", "90"));
    scene.node.apply_policies(&[("gates.yaml", &gates(&stricter))]);
    assert_eq!((scene.tries(31), scene.used()), ("held", "60".into()));
    assert_eq!(word(&scene.node.claim_order(scene.worker, allowed, 1_000)), "policy changed");
    assert_eq!((scene.phase(allowed), scene.used()), ("held", "0".into()));
    assert_eq!((scene.approve(allowed), scene.used()), ("approved".into(), "60".into()));
    // What waited under the old policy is booked by the new one.
    scene.node.apply_policies(&[("gates.yaml", &gates(&HUNDRED.replace("name: b", "name: c")))]);
    assert_eq!((scene.approve(held), scene.used()), ("approved".into(), "70".into()));
    scene.run(held, Some(Effect::None));
    assert_eq!(scene.used(), "0");
}

#[test]
fn a_duplicate_is_a_duplicate_even_if_the_first_used_the_budget_up() {
    let mut scene =
        Scene::new(&format!("{HARD}, {{idempotency_key: {{window_seconds: 9, key: amount}}}}"));
    scene.pay(100);
    let request = json!({ "resource": "pay", "payload": { "amount": 100 } });
    assert_eq!(word(&scene.node.submit(scene.agent, &request)), "duplicate");
}

#[test]
fn a_list_shows_each_key_until_its_intent_is_redacted() {
    let mut scene = Scene::new(
        "{budgets: [{name: b, max: 1, per: record.to, each: day, timezone: Asia/Tokyo}]}",
    );
    let intents = ["ann", "bob", "cy"].map(|to| scene.submit(&json!({ "to": to })));
    scene.run(intents[1], None);
    let redact = Redact { intent: intents[1], reason: "asked".into(), salt: Salt([9; 32]) };
    scene.node.send(Some(ADMIN), Command::Redact(redact));
    let mut keys: Vec<_> = scene.listed().into_iter().map(|state| state.key).collect();
    keys.sort();
    assert_eq!(keys, [None, Some("ann".into()), Some("cy".into())]);
    assert!(!scene.node.state.0.values().any(|row| row.windows(3).any(|part| part == b"bob")));
    let midnight = Some(scene.node.now.plus_ms(7 * HOUR_MS));
    assert!(scene.listed().iter().all(|state| state.is_exceeded && state.room_at == midnight));
    let again = scene.submit(&json!({ "to": "bob" }));
    assert_eq!(scene.phase(again), "held", "a redacted intent still counts");
}
