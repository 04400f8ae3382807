//! Decides whether a case that does not pass shows a documented difference.
//!
//! Each rule looks at what the case expects and at what happened, never at the name of the case.

use serde_json::Value as Json;

pub(crate) const PASSED: &str = "passed";
pub(crate) const FAILED: &str = "FAILED";

const EXACT: &str = "difference: numbers are exact";
const ONE_TYPE: &str = "difference: there is one type of number";

pub(crate) struct Case {
    pub(crate) source: String,
    /// Whether the case switches off CEL's checker.
    pub(crate) is_unchecked: bool,
    /// `None` if the suite expects an error.
    pub(crate) expected: Option<Json>,
    pub(crate) actual: Result<Json, String>,
}

pub(crate) fn classify(case: &Case) -> &'static str {
    match &case.actual {
        Err(message) if message.ends_with("protobuf messages are not supported") => {
            "not offered: protobuf messages"
        }
        actual if actual.as_ref().ok() == case.expected.as_ref() => PASSED,
        Err(message) => classify_error(case, message),
        Ok(value) => classify_value(case, value),
    }
}

fn classify_error(case: &Case, message: &str) -> &'static str {
    let says = |words| message.contains(words);
    let types = ["a number", "a string", "a bool", "bytes", "a list", "a map"];
    let unquoted: String = message.split('`').step_by(2).collect();
    let names_two_types = types.iter().filter(|name| unquoted.contains(*name)).count() == 2;
    if case.is_unchecked && (says("unknown variable") || says("unknown function")) {
        "difference: unknown names do not compile"
    } else if message == "`0.0/0.0` divides by zero" {
        "difference: there is no NaN"
    } else if says("all numbers have the type `number`") {
        ONE_TYPE
    } else if names_two_types && (says(", but ") || says(" where ")) {
        "difference: comparing unlike types is an error"
    } else {
        FAILED
    }
}

fn classify_value(case: &Case, value: &Json) -> &'static str {
    let source = case.source.as_str();
    let is_unsigned = source.trim_end_matches(')').ends_with('u');
    let fits = if is_unsigned { value.is_u64() } else { value.is_i64() };
    let runs_of_digits = source.split(|letter: char| !letter.is_ascii_digit());
    let exceeds_double = runs_of_digits.flat_map(str::parse::<u128>).any(|it| it > 1 << 53);
    let is_type_of_number = |side: &str| {
        side.trim().strip_prefix("type(").is_some_and(|it| it.starts_with(char::is_numeric))
    };
    if case.expected.is_none() && value.is_number() && !fits {
        "difference: integers do not overflow at 64 bits"
    } else if exceeds_double && (source.contains(".0") || source.contains("double(")) {
        EXACT
    } else if source.split("==").flat_map(|it| it.split("!=")).all(is_type_of_number) {
        ONE_TYPE
    } else {
        FAILED
    }
}
