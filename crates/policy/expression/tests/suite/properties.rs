//! Invariants that hold for every source and every input.

use expression::{Number, Program, SortedList, Steps};
use proptest::collection::vec;
use proptest::prelude::*;
use proptest::sample::select;
use serde_json::{Value as Json, json};

use crate::{Inputs, VARIABLES};

#[rustfmt::skip]
const TOKENS: &[&str] = &[
    "record", "lookup", "order", "has", "all", "map", "cel", "bind", "size", "x", "in", "if", ".",
    ".", ",", "(", "(", ")", ")", "[", "]", "{", "}", "?", ":", "!", "-", "+", "&&", "==", "1",
    ".5", "2u", "0x", "1e", "'é'", "r'", "b'\\", "'''", "`", "é", "\n", "\r", " ", "//", "null",
];
#[rustfmt::skip]
const LEAVES: &[&str] = &[
    "record", "record.text", "record.number", "record.list", "record.map", "record.?map", "now",
    "lists.own", "0", "-1", "2.5", "1e99", "''", "'é'", "true", "null", "[]", "duration('1h')",
];
#[rustfmt::skip]
const SHAPES: &[&str] = &[
    "(A + B)", "(A - B)", "(A * B)", "(A / B)", "(A % B)", "(A == B)", "(A < B)", "(A in B)",
    "(A || B)", "(A ? B : A)", "(-A)", "(!A)", "A[B]", "A[?B]", "(A).f", "has((A).f)", "[A, B]",
    "{A: B}", "A.map(x, x[B])", "A.all(x, x.f)", "A.filter(x, x > B)", "A.map(x, A[x] + B)",
    "A.exists_one(x, x == B)", "cel.bind(x, A, x + B)", "A.orValue(B)", "A.or(B)", "A.value()",
    "int(A)", "uint(A)", "decimal(A)", "bool(A)", "string(A)", "bytes(A)", "type(A)", "size(A)",
    "timestamp(A)", "duration(A)", "A.getHours(B)", "A.sum()", "A.max()", "A.distinct()",
    "A.flatten(B)", "A.join(B)", "A.last()", "A.split(A, B)", "A.substring(B)", "A.indexOf(A, B)",
    "A.replace(B, A)", "A.matches('a')", "math.round(A)", "math.least(A, B)", "math.abs(A)",
];

fn sources() -> impl Strategy<Value = String> {
    select(LEAVES).prop_map(str::to_owned).prop_recursive(3, 12, 2, |inner| {
        (select(SHAPES), inner.clone(), inner)
            .prop_map(|(shape, a, b)| shape.replace('A', &a).replace('B', &b))
    })
}

fn secrets() -> Inputs {
    let record = json!({
        "text": "secret", "number": 4711, "list": ["secret", 4711, {"secret": 4711}],
        "map": {"secret": "secret", "4711": [4711]},
    });
    Inputs { record, own: SortedList::new(vec![json!("secret"), json!(4711)]) }
}

fn scalars() -> impl Strategy<Value = Json> {
    let texts = ["0", "1", "1.0", "1e30", "1e999", "\"a\"", "\"1\"", "true", "null", "[1]", "{}"];
    select(texts.to_vec()).prop_map(|text| serde_json::from_str(text).unwrap())
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(2000))]

    /// Arithmetic agrees with integers of the smallest unit, on both sides of 64 bits.
    #[test]
    fn arithmetic_agrees_with_integers(a: i64, b: i64, scale in 0..25u32, more in 0..10u32) {
        let inputs = Inputs::new(Json::Null);
        let (left, right) = (format!("{a}e-{scale}"), format!("{b}e-{}", scale + more));
        let (a, b, shift) = (i128::from(a), i128::from(b) , 10i128.pow(more));
        let units = |operator: &str, places| {
            let text = inputs.outcome(&format!("{left} {operator} {right}"));
            Number::parse(&text).and_then(|number| number.to_fixed(places))
        };
        prop_assert_eq!(units("+", scale + more), Some(a * shift + b));
        prop_assert_eq!(units("-", scale + more), Some(a * shift - b));
        prop_assert_eq!(units("*", 2 * scale + more), Some(a * b));
        prop_assert_eq!(units("%", scale + more), (a * shift).checked_rem(b));
        prop_assert_eq!(inputs.outcome(&format!("{left} < {right}")), (a * shift < b).to_string());
    }

    /// Long numbers lose no digit, and equal numbers have one representation.
    #[test]
    fn operations_can_be_undone(
        a in "-?[0-9]{1,25}\\.[0-9]{1,20}",
        b in "-?[1-9][0-9]{0,20}(\\.[0-9]{1,20})?",
    ) {
        let inputs = Inputs::new(Json::Null);
        for source in [format!("{a} + {b} - {b}"), format!("{a} * {b} / {b}")] {
            prop_assert_eq!(Number::parse(&inputs.outcome(&source)), Number::parse(&a));
        }
    }

    #[test]
    fn no_source_panics(tokens in vec(select(TOKENS), 0..14), noise in "\\PC{0,12}") {
        for source in [tokens.concat(), tokens.join(" "), noise] {
            let outcome = Inputs::example().outcome(&source);
            prop_assert!(!outcome.contains('\n') && !outcome.contains("unsupported syntax"));
        }
    }

    /// An error reveals no value and no key, and every node was matched with its source.
    #[test]
    fn errors_contain_no_runtime_values(source in sources()) {
        let outcome = secrets().outcome(&source);
        if serde_json::from_str::<Json>(&outcome).is_err() {
            prop_assert!(!outcome.contains("secret") && !outcome.contains("4711"), "{outcome}");
            prop_assert!(!outcome.contains("unsupported syntax"), "{outcome}");
        }
    }

    /// With one step too few, the outcome is the step limit and never another value.
    #[test]
    fn fewer_steps_never_change_a_result(source in sources()) {
        let (inputs, mut steps) = (secrets(), Steps::new(u64::MAX));
        let Ok(program) = Program::compile(&source, VARIABLES) else { return Ok(()) };
        let _ = program.evaluate(&&inputs, &mut steps);
        let short = program.evaluate(&&inputs, &mut Steps::new(steps.used() - 1));
        prop_assert!(short.is_err_and(|error| error.is_limit()));
    }

    #[test]
    fn a_sorted_list_behaves_as_a_list(items in vec(scalars(), 0..6), item in scalars()) {
        let record = json!({"item": item, "own": items});
        let inputs = Inputs { record, own: SortedList::new(items) };
        let plain = inputs.outcome("record.item in record.own").replace("record.own", "lists.own");
        prop_assert_eq!(inputs.outcome("record.item in lists.own"), plain);
    }
}
