//! The field's standard terms: words that once stood in their place do not come back.

use crate::{FOLDERS, assert_none, files_of, numbered, root, shown};

/// Words in any spelling of code or prose, and what to say instead.
const OLD_WORDS: &[(&str, &str)] = &[
    ("to be had", "available"),
    ("anew", "again, restored"),
    ("taken in", "accepted, admitted"),
    ("left alone", "skipped, circuit breaker open, back-off"),
    ("asking on", "retrying"),
    ("user not in", "rejected the login"),
    ("does not stand", "no active …"),
    ("goes on", "continues"),
    ("of so many", "of this many"),
    ("lost sight", "outcome unknown"),
    ("let out", "released"),
    ("beside", "alongside, next to"),
    ("door", "listener, server"),
    ("doors", "listeners"),
    ("reign", "leader term"),
    ("desk", "claim queue"),
    ("order begun", "execution claimed"),
    ("breaker switched", "destination paused"),
];

/// Names that say nothing of a type.
const OLD_TYPES: &[&str] =
    &["Answer", "Asked", "Means", "Place", "Said", "Sought", "Standing", "Told", "Unsaid"];

/// Texts that users write, and names and texts that released builds have stored or exported.
const EXEMPT: &[&str] = &["text/tokens/examples.rs", "began anew", "\"begin_anew\""];

#[test]
fn the_terms_are_those_of_the_field() {
    let of_kind = |kind| FOLDERS.iter().flat_map(move |name| files_of(&root().join(name), kind));
    let mut files: Vec<_> =
        ["rs", "md", "js", "css", "proto"].into_iter().flat_map(of_kind).collect();
    files.retain(|file| !shown(file).starts_with("testing/tidy"));
    files.extend(["README.md", "ARCHITECTURE.md", "CONTRIBUTING.md"].map(|name| root().join(name)));
    let mut faults = Vec::new();
    for file in files {
        let name = shown(&file);
        for (number, line) in numbered(&file) {
            if EXEMPT.iter().any(|exempt| name.ends_with(exempt) || line.contains(exempt)) {
                continue;
            }
            // There `let out` declares a variable.
            let words = words(line.trim_start().strip_prefix("let ").unwrap_or(&line));
            let old = OLD_WORDS.iter().filter(|(old, _)| words.contains(&format!(" {old} ")));
            faults.extend(
                old.map(|(old, term)| format!("{name}:{number} says `{old}`, not `{term}`")),
            );
            if let Some(old) = declared(&line).filter(|name| OLD_TYPES.contains(name)) {
                faults.push(format!("{name}:{number} declares `{old}`: say what it is"));
            }
        }
    }
    assert_none(&faults);
}

#[test]
fn words_are_found_in_every_spelling() {
    assert_eq!(words("HttpDoor::let_out(A_DESK)"), " http door let out a desk ");
    assert_eq!(declared("pub(crate) struct Place<'a> {"), Some("Place"));
}

/// The words of a line in lower case, each between two blanks.
fn words(line: &str) -> String {
    let (mut words, mut before) = (String::from(" "), ' ');
    for letter in line.chars().chain([' ']) {
        let begins = letter.is_uppercase() && before.is_lowercase();
        if (begins || !letter.is_alphanumeric()) && !words.ends_with(' ') {
            words.push(' ');
        }
        if letter.is_alphanumeric() {
            words.extend(letter.to_lowercase());
        }
        before = letter;
    }
    words
}

fn declared(line: &str) -> Option<&str> {
    let (_, rest) = ["struct ", "enum ", "type "].iter().find_map(|word| line.split_once(word))?;
    rest.split(|letter: char| !letter.is_alphanumeric()).next()
}
