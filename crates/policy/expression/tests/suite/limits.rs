//! No source and no input can use unbounded stack, time or memory.

use expression::{DEPTH_MAX, Limits, PATTERNS_MAX, Program, SOURCE_BYTES_MAX, SortedList, Steps};
use serde_json::json;

use crate::{Inputs, STEPS, VARIABLES};

/// What comes before, within and after each level of nesting.
const NESTINGS: &[(&str, &str, &str)] = &[
    ("(", "1", ")"),
    ("[", "now", "]"),
    ("{1:", "1", "}"),
    ("dyn(", "1", ")"),
    ("-(", "1", ")"),
    ("!-", "now", ""),
    ("", "1", "+1"),
    ("", "record", ".a"),
    ("", "record", ".?a"),
    ("", "record", "[0]"),
    ("", "''", ".trim()"),
    ("", "[1]", ".map(x,true,[x])"),
    ("false?1:", "1", ""),
    ("(", "record", ".a.a.a.a.a.a.a.a.a.a.a.a.a.a.a.a.a.a.a.a)"),
    ("[1].map(x,", "x", ")"),
    (
        "[1].all(x,",
        "'a'.matches('((((((((((((((((((((((((((((((a))))))))))))))))))))))))))))))')",
        ")",
    ),
    ("1||1&&1<1+1*-dyn(", "1", ")"),
    ("cel.bind(record,[[[[[[[[record]]]]]]]],", "record==record", ")"),
];

#[test]
fn every_nesting_fits_half_a_default_stack() {
    let run = || {
        let inputs = Inputs::example();
        for (before, inner, after) in NESTINGS {
            let most = (SOURCE_BYTES_MAX - inner.len()) / (before.len() + after.len());
            let nested =
                |levels| format!("{}{inner}{}", before.repeat(levels), after.repeat(levels));
            for levels in (1..most.min(6 * DEPTH_MAX)).chain([most]) {
                let outcome = inputs.outcome(&nested(levels));
                let is_refused = outcome.ends_with("nested more than 32 levels deep");
                assert!(is_refused || levels <= DEPTH_MAX, "{}: {outcome}", nested(levels));
                assert!(!is_refused || levels > 1, "{}", nested(levels));
            }
        }
    };
    std::thread::Builder::new().stack_size(1 << 20).spawn(run).unwrap().join().unwrap();
}

#[test]
fn sources_are_accepted_up_to_each_limit() {
    let outcome = |source: String| Inputs::example().outcome(&source);
    let chain = |term: &str, count| vec![term; count].join(" && ");
    assert_eq!(outcome(format!("1{}", "+1".repeat(DEPTH_MAX))), "33");
    assert_eq!(outcome(chain("record.amount > 1", 190)), "true");
    assert_eq!(outcome(format!("size([{}])", "-1.5,".repeat(800))), "800");
    assert_eq!(outcome(format!("{:SOURCE_BYTES_MAX$}", "1")), "1");
    assert_eq!(
        outcome(format!(" {:SOURCE_BYTES_MAX$}", "1")),
        "1:1: the expression is longer than 4096 bytes"
    );
    assert_eq!(outcome(chain("'a'.matches('a')", PATTERNS_MAX)), "true");
    assert!(outcome(chain("'a'.matches('a')", PATTERNS_MAX + 1)).ends_with("than 32 patterns"));
}

#[test]
fn no_operator_absorbs_the_step_limit() {
    let inputs = Inputs::new(json!({
        "list": Vec::from_iter(0..2000),
        "text": "a".repeat(100_000),
        "map": serde_json::Map::from_iter((0..2000).map(|key| (key.to_string(), json!(0)))),
    }));
    let doubled = |start: &str, step: &str| {
        let inner = format!("cel.bind(x, {step}, ").repeat(25);
        format!("cel.bind(x, {start}, {inner}x == x{}", ")".repeat(26))
    };
    let for_each = |body: &str| format!("record.list.all(n, {body} != null)");
    let sources = [
        for_each("record.list.all(m, true)"),
        for_each("record.list.exists(m, m.absent)"),
        for_each("(-1 in record.list)"),
        for_each("(record == record)"),
        for_each("record.map.exists(key, true)"),
        for_each("record.list.distinct()"),
        for_each("record.list.sum()"),
        for_each("record.text.size()"),
        for_each("record.text.contains('b')"),
        for_each("record.text.matches('b')"),
        for_each("(record.text in record.map)"),
        for_each("record.text.split('')"),
        "record.text.replace('', record.text)".to_owned(),
        "record.list.map(n, '').join(record.text)".to_owned(),
        doubled("'ab'", "x + x"),
        doubled("b'ab'", "x + x"),
        doubled("[1]", "x + x"),
        doubled("[1]", "[x, x]"),
    ];
    for source in sources {
        let program = Program::compile(&format!("{source} || true"), VARIABLES).unwrap();
        let mut steps = Steps::new(STEPS / 10);
        let error = program.test(&&inputs, &mut steps).expect_err(&source);
        assert!(error.is_limit(), "{source}: {error}");
        assert_eq!(error.to_string(), "the limit of 100000 steps is exceeded");
    }
}

#[test]
fn everyday_conditions_take_few_steps() {
    let own = SortedList::new((0..100_000).map(|n| json!(format!("{n}.org"))).collect());
    let inputs = Inputs { own, ..Inputs::example() };
    for (source, expected) in [("record.amount > 200", 4), ("'x.org' in lists.own", 21)] {
        let mut steps = Steps::new(STEPS);
        let program = Program::compile(source, VARIABLES).unwrap();
        assert_eq!((program.test(&&inputs, &mut steps), steps.used()), (Ok(false), expected));
    }
}

#[test]
fn deep_values_are_refused() {
    let inputs = Inputs::new((0..200).fold(json!(1), |inner, _| json!([inner])));
    for source in ["record", "record == record", "record.flatten(999)"] {
        assert_eq!(inputs.outcome(source), "a value has more than 128 levels");
    }
}

/// Evaluates `source` twice with one budget, on a text of 1 MiB, with any number of steps.
fn with_large_text(source: &str, input_bytes: u64) -> Result<(), String> {
    let list = Vec::from_iter(0..40);
    let record = json!({ "text": "a".repeat(1 << 20), "list": list, "long": vec![true; 30_000] });
    let (inputs, program) = (Inputs::new(record), Program::compile(source, VARIABLES).unwrap());
    let mut steps = Steps::new(Limits { steps: u64::MAX, input_bytes });
    for _ in 0..2 {
        let value = program.evaluate(&&inputs, &mut steps);
        value.and_then(|value| value.to_json(&mut steps)).map_err(|error| error.to_string())?;
    }
    Ok(())
}

#[test]
fn every_way_to_build_a_value_is_limited_in_memory() {
    let exceeded = Err("the limit of 16 MiB of memory is exceeded".to_owned());
    for item in [
        "record.text.replace('a', record.text)",
        "record.text + 'b'",
        "record.text.trim()",
        "record.text.substring(0)",
        "record.text.split('')",
        "bytes(record.text)",
        "[record.text].join()",
        "optional.of({1: [record.text + 'b']})",
        "record.long + record.long",
        "record.long.filter(x, x)",
        "[record.long].flatten()",
        "[record.list.map(m, record.text)].distinct()",
    ] {
        let source = format!("size(record.list.map(n, {item})) > 0 || true");
        assert_eq!(with_large_text(&source, 0), exceeded, "{item}");
    }
    let copies = "record.list.map(n, record.text)";
    assert_eq!(with_large_text(copies, 0), exceeded);
    assert_eq!(with_large_text(copies, 5 << 20), Ok(()));
}

#[test]
fn dropped_values_do_not_count_as_memory() {
    for source in [
        "record.list.all(n, (record.text + 'b').startsWith('a'))",
        "record.list.map(n, n < 10, record.text)",
        &format!("record.text{}", ".trim()".repeat(20)),
    ] {
        assert_eq!(with_large_text(source, 0), Ok(()), "{source}");
    }
}
