//! The language as a caller sees it: source text and JSON in, a value or a message out.
#![cfg(test)]

mod compiling;
mod errors;
mod features;
mod limits;
mod properties;
mod repetition;

use expression::{EvalError, Program, Scope, SortedList, Steps, Value};
use serde_json::Value as Json;

const STEPS: u64 = 1_000_000;
const VARIABLES: &[&str] = &["record", "now", "lookup.order", "lookup.broken", "lists.own"];
const RECORD: &str = r#"{
    "amount": 60.50, "text": "500", "id": 12345678901234567891, "huge": 1e999, "flag": true,
    "nothing": null, "name": "Zoë Ng", "tags": ["b", "a", "b"], "mixed": [1, "a"],
    "items": [{"price": 0.1}, {"price": 0.2}], "fields": {"b": 1, "c": 2, "a": 3},
    "local": "2026-05-01T09:30:00", "x-key": 7
}"#;

struct Inputs {
    record: Json,
    own: SortedList,
}

impl<'a> Scope<'a> for &'a Inputs {
    fn variable(&self, name: &str) -> Result<Value<'a>, EvalError> {
        match name {
            "record" => Ok(Value::from_json(&self.record)),
            // Friday, 1 May 2026, 22:30 UTC.
            "now" => Ok(Value::from_unix_ms(1_777_674_600_000)),
            "lookup.order" => Ok(Value::NULL),
            "lists.own" => Ok(Value::from_list(&self.own)),
            _ => Err(EvalError::new("the look-up failed")),
        }
    }
}

impl Inputs {
    fn new(record: Json) -> Self {
        Inputs { record, own: SortedList::new(vec!["z.org".into(), "a.com".into()]) }
    }

    fn example() -> Self {
        Inputs::new(serde_json::from_str(RECORD).unwrap())
    }

    /// The result as JSON, or the message of the error.
    fn outcome(&self, source: &str) -> String {
        let program = match Program::compile(source, VARIABLES) {
            Ok(program) => program,
            Err(error) => return error.to_string(),
        };
        let mut steps = Steps::new(STEPS);
        let json = program.evaluate(&self, &mut steps).and_then(|value| value.to_json(&mut steps));
        json.map_or_else(|error| error.to_string(), |json| json.to_string())
    }
}

#[track_caller]
fn check(cases: &[(&str, &str)]) {
    let inputs = Inputs::example();
    let wrong = cases.iter().filter_map(|(source, expected)| {
        let found = inputs.outcome(source);
        (found != *expected)
            .then(|| format!("{source}\n  expected {expected}\n  found    {found}\n"))
    });
    let report: String = wrong.collect();
    assert!(report.is_empty(), "{report}");
}
