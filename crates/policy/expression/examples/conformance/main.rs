//! Runs the conformance suite of CEL: `conformance DIRECTORY [--verbose]`.
//!
//! The directory holds `.textproto` files from `tests/simple/testdata` of cel-spec. Each case
//! passes, is not offered, or shows a difference that `docs/reference/expressions.md` lists.
//! The exit status is 1 if a case does none of these.
#![allow(clippy::print_stdout, clippy::print_stderr)]

mod rules;
mod textproto;

use std::collections::BTreeMap;
use std::error::Error;
use std::process::ExitCode;

use base64::Engine;
use expression::{EvalError, Number, Program, Scope, Steps, Value};
use serde_json::Value as Json;

use rules::{Case, FAILED};
use textproto::Field;

const STEPS: u64 = 1_000_000;

/// Each variable as an expression, because JSON has no bytes and no durations.
struct Bindings<'a>(&'a BTreeMap<String, Program>);

impl<'a> Scope<'a> for Bindings<'a> {
    fn variable(&self, name: &str) -> Result<Value<'a>, EvalError> {
        self.0[name].evaluate(self, &mut Steps::new(STEPS))
    }
}

fn main() -> Result<ExitCode, Box<dyn Error>> {
    let directory = std::env::args().nth(1).ok_or("usage: conformance DIRECTORY [--verbose]")?;
    let is_verbose = std::env::args().any(|argument| argument == "--verbose");
    let mut paths: Vec<_> = std::fs::read_dir(directory)?.flatten().map(|it| it.path()).collect();
    paths.retain(|path| path.extension().is_some_and(|extension| extension == "textproto"));
    paths.sort();
    let mut counts = BTreeMap::<&str, usize>::new();
    for path in paths {
        let file = Field::parse(&std::fs::read(path)?);
        for test in file.all("section").flat_map(|section| section.all("test")) {
            let case = run(test);
            let class = rules::classify(&case);
            *counts.entry(class).or_default() += 1;
            if class == FAILED || (is_verbose && class != rules::PASSED) {
                let Case { source, expected, actual, .. } = case;
                let name = format!("{}/{}", file.text_of("name"), test.text_of("name"));
                let expected = expected.map_or("an error".to_owned(), |json| json.to_string());
                let actual = actual.map_or_else(|message| message, |json| json.to_string());
                println!("{class}: {name}: {source} should be {expected}: {actual}");
            }
        }
    }
    counts.iter().for_each(|(class, count)| println!("{count:5} {class}"));
    println!("{:5} in all", counts.values().sum::<usize>());
    Ok(ExitCode::from(u8::from(counts.is_empty() || counts.contains_key(FAILED))))
}

fn run(test: &Field) -> Case {
    let source = test.text_of("expr");
    // A case that names no result expects true.
    let value = test.get("value").map_or(Json::Bool(true), json);
    let expected = test.get("eval_error").is_none().then_some(value);
    let actual = evaluate(&source, test).map_err(|error| error.to_string());
    Case { source, is_unchecked: test.text_of("disable_check") == "true", expected, actual }
}

fn evaluate(source: &str, test: &Field) -> Result<Json, Box<dyn Error>> {
    let mut bindings = BTreeMap::new();
    for binding in test.all("bindings") {
        let value = binding.get("value").and_then(|it| it.get("value")).ok_or("no value")?;
        bindings.insert(binding.text_of("key"), Program::compile(&literal(value), &[])?);
    }
    let names: Vec<&str> = bindings.keys().map(String::as_str).collect();
    let (program, mut steps) = (Program::compile(source, &names)?, Steps::new(STEPS));
    Ok(program.evaluate(&Bindings(&bindings), &mut steps)?.to_json(&mut steps)?)
}

/// A `cel.expr.Value` in the form that `Value::to_json` gives it.
fn json(value: &Field) -> Json {
    let Some(value) = value.fields.first() else { return Json::Null };
    match value.name.as_str() {
        "null_value" => Json::Null,
        "bool_value" => Json::Bool(value.text() == "true"),
        "int64_value" | "uint64_value" | "double_value" => Number::parse(&value.text())
            .and_then(|number| number.to_string().parse().ok())
            .unwrap_or_else(|| value.text().into()),
        "bytes_value" => base64::engine::general_purpose::STANDARD.encode(&value.bytes).into(),
        "list_value" => value.all("values").map(json).collect(),
        "map_value" => {
            let name = |key: Json| key.as_str().map_or_else(|| key.to_string(), str::to_owned);
            entries(value).map(|(key, value)| (name(json(key)), json(value))).collect()
        }
        _ => value.text().into(),
    }
}

/// A `cel.expr.Value` as source text.
fn literal(outer: &Field) -> String {
    let Some(value) = outer.fields.first() else { return "null".to_owned() };
    match value.name.as_str() {
        "bytes_value" => {
            format!("b'{}'", String::from_iter(value.bytes.iter().map(|it| format!("\\x{it:02x}"))))
        }
        "list_value" => format!("[{}]", Vec::from_iter(value.all("values").map(literal)).join(",")),
        "map_value" => {
            let pairs =
                entries(value).map(|(key, it)| format!("{}:{},", literal(key), literal(it)));
            format!("{{{}}}", String::from_iter(pairs))
        }
        "object_value" => match value.get("[type.googleapis.com/google.protobuf.Duration]") {
            Some(it) => format!("duration('{}s{}ns')", it.text_of("seconds"), it.text_of("nanos")),
            None => "Message{}".to_owned(),
        },
        _ => json(outer).to_string(),
    }
}

fn entries(map: &Field) -> impl Iterator<Item = (&Field, &Field)> {
    map.all("entries").filter_map(|entry| entry.get("key").zip(entry.get("value")))
}
