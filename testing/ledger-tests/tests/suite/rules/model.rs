//! Budgets against a model that keeps every booking in a list.

use std::collections::BTreeSet;

use ledger::forms::table::Table;
use proptest::collection::vec;
use proptest::prelude::*;

use super::*;

const WINDOW_MS: u64 = 60_000;

#[derive(Debug, Clone)]
enum Step {
    Submit {
        key: u8,
        value: u64,
    },
    /// An earlier intent fails without effect.
    Fail(prop::sample::Index),
    Wait {
        span_ms: u64,
        ticks: bool,
    },
}

struct Booked {
    intent: IntentId,
    at: LogTime,
    key: u8,
    value: u64,
}

fn wait(max_ms: u64) -> impl Strategy<Value = Step> {
    (0..max_ms, any::<bool>()).prop_map(|(span_ms, ticks)| Step::Wait { span_ms, ticks })
}

fn step() -> impl Strategy<Value = Step> {
    prop_oneof![
        40 => (prop_oneof![9 => Just(0), 1 => Just(1)], 0..12_u64)
            .prop_map(|(key, value)| Step::Submit { key, value }),
        5 => any::<prop::sample::Index>().prop_map(Step::Fail),
        30 => wait(1_500),
        1 => wait(WINDOW_MS),
    ]
}

/// Runs the steps, and compares each decision with what `total` makes of the live values.
fn check(budget: &str, max: u64, steps: &[Step], total: fn(&[u64]) -> u64, is_sliding: bool) {
    let mut scene = Scene::new(&format!(
        "{{budgets: [{{name: b, max: {max}, per: record.key, over: block, {budget}}}]}}"
    ));
    // Shortly before an hour ends.
    scene.node.wait_ms(HOUR_MS - WINDOW_MS);
    let mut booked: Vec<Booked> = Vec::new();
    for step in steps {
        let now = scene.node.now;
        let counts = |at: LogTime| match is_sliding {
            true => now < at.plus_ms(WINDOW_MS),
            false => now.0 / HOUR_MS == at.0 / HOUR_MS,
        };
        match *step {
            Step::Submit { key, value } => {
                let live = booked.iter().filter(|one| one.key == key && counts(one.at));
                let values: Vec<u64> = live.map(|one| one.value).chain([value]).collect();
                let intent = scene.submit(&json!({ "key": key, "value": value }));
                assert_eq!(scene.phase(intent) == "allowed", total(&values) <= max, "{values:?}");
                booked.extend((total(&values) <= max).then_some(Booked {
                    intent,
                    at: now,
                    key,
                    value,
                }));
            }
            Step::Fail(index) if !booked.is_empty() => {
                let failed = booked.remove(index.index(booked.len()));
                scene.run(failed.intent, Some(Effect::None));
            }
            Step::Fail(_) => {}
            Step::Wait { span_ms, ticks: true } => scene.node.pass(span_ms),
            Step::Wait { span_ms, ticks: false } => scene.node.wait_ms(span_ms),
        }
    }
    scene.node.pass(2 * HOUR_MS);
    let tables = [Table::Accounts, Table::AccountChunks, Table::AccountValues];
    assert_eq!(scene.rows(&tables), 0, "rows outlive their window");
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(24))]

    /// An intent passes exactly if the bookings of its key leave room for it.
    #[test]
    fn sums_are_exact(steps in vec(step(), 100..400), is_sliding: bool) {
        let window = if is_sliding { "within: 1m" } else { "each: hour" };
        let budget = format!("sum: record.value, {window}");
        check(&budget, 300, &steps, |values| values.iter().sum(), is_sliding);
    }

    #[test]
    fn distinct_values_are_exact(steps in vec(step(), 100..400), is_sliding: bool) {
        let window = if is_sliding { "within: 1m" } else { "each: hour" };
        let distinct = |values: &[u64]| values.iter().collect::<BTreeSet<_>>().len() as u64;
        check(&format!("distinct: record.value, {window}"), 8, &steps, distinct, is_sliding);
    }
}
