//! The examples and packs have no warnings, and each name in them is reported if it is misspelled.

use std::collections::BTreeSet;
use std::ops::Range;
use std::path::Path;
use std::sync::LazyLock;

use policy_compiler::{SourceFile, compile, is_policy_file};
use regex::Regex;
use serde_json::{Value, json};
use yaml_reader::{Node, read_tree};

use crate::common::file;

/// The keys whose values name no field, resource, list or look-up.
const WITHOUT_NAMES: [&str; 7] =
    ["message", "schema", "lists", "query", "endpoint", "harmless_functions", "patterns"];
/// The keys whose values are names or paths.
#[rustfmt::skip]
const NAMING: [&str; 9] =
    ["resource", "key", "keys", "fields", "except", "key_fields", "pin", "records", "parts"];

static WORD: LazyLock<Regex> = LazyLock::new(|| Regex::new(r"([a-zA-Z_]{2,})").unwrap());
/// Skips strings and methods, and captures a selected name or the start of a placeholder.
static SELECTION: LazyLock<Regex> = LazyLock::new(|| {
    Regex::new(r#"(?s)""".*?"""|"[^"]*"|'[^']*'|\.\w+\(|(?:\.\??|\{\{)([a-zA-Z_]\w+)"#).unwrap()
});

/// A name in the string at a JSON pointer.
struct Name {
    pointer: String,
    bytes: Range<usize>,
}

#[test]
fn every_misspelled_name_of_the_examples_and_packs_is_reported() {
    let examples = ["policies", "airline/policies", "support/policies"];
    let examples = examples.map(|folder| policies(&format!("examples/{folder}")));
    let packs = policies("crates/cli/qgate-commands/packs").into_iter().map(|pack| vec![pack]);
    let (mut tried, mut wrong) = (0, Vec::new());
    for files in examples.into_iter().chain(packs) {
        wrong.extend(compile(&files).unwrap().warnings.iter().map(ToString::to_string));
        for (index, source) in files.iter().enumerate() {
            let document = to_json(&read_tree(&source.name, &source.bytes, 1 << 20).unwrap());
            let mut names = Vec::new();
            find_names(&document, "", &mut BTreeSet::new(), &mut names);
            for name in &names {
                let (word, changed) = misspelled(&document, name);
                let mut files = files.clone();
                files[index] = file(&source.name, &changed.to_string());
                let said = compile(&files).map_or_else(|problems| problems, |set| set.warnings);
                if !said.iter().any(|problem| problem.message.contains(&word)) {
                    wrong.push(format!("{}{}: {word} passes", source.name, name.pointer));
                }
            }
            tried += names.len();
        }
    }
    assert!(tried > 200 && wrong.is_empty(), "of {tried} names:\n{}", wrong.join("\n"));
}

fn policies(folder: &str) -> Vec<SourceFile> {
    let entries = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../..").join(folder).read_dir();
    let files = entries.unwrap().map(Result::unwrap).map(|entry| SourceFile {
        name: entry.file_name().into_string().unwrap(),
        bytes: std::fs::read(entry.path()).unwrap(),
    });
    files.filter(|source| is_policy_file(&source.name)).collect()
}

fn to_json(node: &Node) -> Value {
    match (node.list(), node.map(), node.number()) {
        (Some(items), ..) => items.iter().map(to_json).collect(),
        (_, Some(members), _) => {
            members.iter().map(|(key, value)| (key.written().unwrap(), to_json(value))).collect()
        }
        (.., Some(number)) => number.parse().unwrap(),
        _ => node.flag().map_or_else(|| json!(node.text()), Value::Bool),
    }
}

/// A path that a file repeats is found only once.
fn find_names(value: &Value, pointer: &str, seen: &mut BTreeSet<String>, names: &mut Vec<Name>) {
    for (index, item) in value.as_array().into_iter().flatten().enumerate() {
        find_names(item, &format!("{pointer}/{index}"), seen, names);
    }
    for (key, member) in value.as_object().into_iter().flatten() {
        if !WITHOUT_NAMES.contains(&key.as_str()) {
            find_names(member, &format!("{pointer}/{key}"), seen, names);
        }
    }
    let Some(text) = value.as_str() else { return };
    let key = pointer.rsplit('/').find(|step| step.parse::<usize>().is_err()).unwrap();
    let pattern = if NAMING.contains(&key) { &WORD } else { &SELECTION };
    for found in pattern.captures_iter(text).filter_map(|groups| groups.get(1)) {
        let path = text[..found.end()].rsplit([' ', '(', '[', '!']).next().unwrap();
        // Metadata has no declaration, so only the pack's own tests can check its names.
        if !path.starts_with("metadata.") && seen.insert(path.to_owned()) {
            names.push(Name { pointer: pointer.to_owned(), bytes: found.range() });
        }
    }
}

/// The name with two letters swapped, and the document with it. If the name is in a rule, the other
/// rules are left out, because compiling their patterns takes most of the time.
fn misspelled(document: &Value, name: &Name) -> (String, Value) {
    let mut changed = document.clone();
    let Some(Value::String(text)) = changed.pointer_mut(&name.pointer) else { unreachable!() };
    let mut letters: Vec<char> = text[name.bytes.clone()].chars().collect();
    match letters.windows(2).rposition(|pair| pair[0] != pair[1]) {
        Some(at) => letters.swap(at, at + 1),
        None => letters.push('x'),
    }
    let word = String::from_iter(letters);
    text.replace_range(name.bytes.clone(), &word);
    if let ["", "gates", gate, "policies", rule, ..] =
        name.pointer.split('/').collect::<Vec<_>>()[..]
    {
        let mut gate = changed["gates"][gate.parse::<usize>().unwrap()].take();
        gate["policies"] = json!([gate["policies"][rule.parse::<usize>().unwrap()]]);
        changed["gates"] = json!([gate]);
    }
    (word, changed)
}
