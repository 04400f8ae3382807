//! The commands that an unknown program may run, as `mise exec -- git clean` runs `git clean`.
//!
//! No list of such launchers is ever complete. So a command is guessed wherever the arguments name
//! a program that the policy knows. Invariant: a guess only adds commands to the list.

use policy::resources::KnownPrograms;

use super::quoting::Word;
use super::wrappers::{Runs, has};

/// Each guess repeats the rest of the arguments. A program with more counts as unresolved.
pub(super) const GUESSES_MAX: usize = 16;

/// What a program that is no wrapper may run with these arguments.
pub(super) fn guesses<'a>(
    programs: &KnownPrograms,
    program: &str,
    args: &'a [Word],
) -> Vec<Runs<'a>> {
    let is_known = is_in(&programs.known, program) || is_in(&programs.stop_words, program);
    if is_known && !args.first().is_some_and(|first| has("exec run", &first.text)) {
        return Vec::new();
    }
    let (mut found, mut is_searching, mut may_be_value) = (Vec::new(), true, false);
    for (at, word) in args.iter().enumerate() {
        let text = word.text.as_str();
        if text == "--" {
            is_searching = true;
        } else if !is_searching || is_in(&programs.stop_words, text) {
            is_searching = false;
        } else if let Some(line) = quoted_line(programs, text) {
            found.push(Runs::Line(Word::literal(line)));
        } else if names_program(programs, text) {
            found.push(Runs::Command(&args[at..]));
            // `git` may be no program in `--package git`, so another can follow.
            is_searching = may_be_value;
        }
        may_be_value = text.starts_with('-') && text != "--" && !text.contains('=');
    }
    found
}

/// The command line in one argument, such as `git clean -f` or `--run=git clean -f`.
fn quoted_line<'t>(programs: &KnownPrograms, text: &'t str) -> Option<&'t str> {
    let value = text.split_once('=').filter(|_| text.starts_with('-')).map(|(_, value)| value);
    let line = value.unwrap_or(text).trim_start();
    let (first, rest) = line.split_once(char::is_whitespace)?;
    // The values of leading assignments can have spaces, so only the parser can find their end.
    let follows_assignment =
        first.contains('=') && rest.split_whitespace().any(|word| names_program(programs, word));
    (names_program(programs, first) || follows_assignment).then_some(line)
}

/// Whether a word names a known program, also as in `/usr/bin/git` or `mkfs.ext4`.
fn names_program(programs: &KnownPrograms, word: &str) -> bool {
    // Any other path, such as `infra/terraform`, is more likely a directory.
    let (directory, file) = word.rsplit_once('/').unwrap_or(("bin", word));
    let stem = file.split('.').next().unwrap_or_default();
    let is_sought = |name| is_in(&programs.known, name) && !is_in(&programs.stop_words, name);
    directory.ends_with("bin") && (is_sought(file) || is_sought(stem))
}

fn is_in(sorted: &[String], word: &str) -> bool {
    sorted.binary_search_by_key(&word, String::as_str).is_ok()
}
