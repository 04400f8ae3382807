//! What the earlier commands of a line have done to the shell's directory and variables.
//!
//! A `cd` can fail, so only the commands that `&&` joins to it are sure to run in its directory.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use super::paths::{self, UNKNOWN_DIRECTORY};
use super::wrappers::{self, has};

/// Beyond these limits, a directory or the value of a variable counts as unknown.
const DIRECTORIES_MAX: usize = 16;
const VARIABLES_MAX: usize = 32;
const VALUE_BYTES_MAX: usize = 512;

/// Directories are relative to the one in which the line starts.
#[derive(Debug, Clone)]
pub(super) struct State {
    /// Where the next command may run.
    pub(super) directories: BTreeSet<Arc<str>>,
    /// Where the shell may be if an earlier command has failed or was skipped.
    visited: BTreeSet<Arc<str>>,
    /// `None` if a variable may have several values.
    variables: BTreeMap<Arc<str>, Option<Arc<str>>>,
    /// The `NAME=value` of each `export`.
    pub(super) exported: Arc<Vec<Arc<str>>>,
}

impl Default for State {
    fn default() -> Self {
        Self::in_directory(".")
    }
}

impl State {
    pub(super) fn in_directory(directory: &str) -> Self {
        let directories = BTreeSet::from([Arc::from(directory)]);
        let visited = directories.clone();
        Self { directories, visited, variables: BTreeMap::new(), exported: Arc::default() }
    }

    /// Follows a command that the shell runs itself.
    pub(super) fn apply(&mut self, program: &str, args: &[String]) {
        let mut operands = args.iter().filter(|arg| *arg == "-" || !arg.starts_with('-'));
        match program {
            "cd" => self.change_directory(operands.next().map_or("~", String::as_str)),
            "pushd" | "popd" => self.change_directory(operands.next().map_or("-", String::as_str)),
            "read" | "unset" => operands.for_each(|name| self.forget(name)),
            _ if has("declare export local readonly", program) => {
                for assignment in operands.filter(|arg| wrappers::is_assignment(arg)) {
                    self.assign(assignment);
                    if program == "export" {
                        Arc::make_mut(&mut self.exported).push(assignment.as_str().into());
                    }
                }
            }
            _ => {}
        }
    }

    /// Prepares for a command that runs whether or not the earlier ones have succeeded.
    pub(super) fn allow_failure(&mut self) {
        self.directories.clone_from(&self.visited);
    }

    /// Follows `NAME=value`. Only a variable that is set once, and to one word, is known.
    pub(super) fn assign(&mut self, assignment: &str) {
        let Some((name, value)) = assignment.split_once('=') else { return };
        let is_temporary = matches!(value, "$(mktemp)" | "$(mktemp -d)");
        let value = if is_temporary { "$TMPDIR/tmp".to_owned() } else { self.expand(value) };
        let is_word = !value.contains([' ', '\t', '\n', '(', '`']) && !value.contains("PWD");
        let is_small = value.len() <= VALUE_BYTES_MAX && self.variables.len() < VARIABLES_MAX;
        if is_word && is_small && name.chars().all(is_in_name) && !self.variables.contains_key(name)
        {
            self.variables.insert(name.into(), Some(value.into()));
        } else {
            self.forget(name.split(['+', '[']).next().unwrap_or(name));
        }
    }

    pub(super) fn forget(&mut self, name: &str) {
        if self.variables.len() < VARIABLES_MAX || self.variables.contains_key(name) {
            self.variables.insert(name.into(), None);
        }
    }

    /// Prepares for an inner shell, which does not share the variables of this one.
    pub(super) fn enter_shell(&mut self) {
        self.variables.clear();
        self.visited.clone_from(&self.directories);
    }

    /// Ends commands that began in an earlier state, and that may not run at all.
    pub(super) fn leave_branch(&mut self, earlier: &Self) {
        if self.directories != earlier.directories {
            self.allow_failure();
        }
        for (name, value) in &mut self.variables {
            if !earlier.variables.contains_key(name) {
                *value = None;
            }
        }
    }

    /// A word with the values of the known variables.
    pub(super) fn expand(&self, word: &str) -> String {
        let mut pieces = word.split('$');
        let mut expanded = pieces.next().unwrap_or_default().to_owned();
        for piece in pieces {
            let end = piece.find(|letter| !is_in_name(letter)).unwrap_or(piece.len());
            let braced = piece.strip_prefix('{').and_then(|inner| inner.split_once('}'));
            let (name, rest) = braced.unwrap_or(piece.split_at(end));
            match self.variables.get(name) {
                Some(Some(value)) if expanded.len() <= VALUE_BYTES_MAX => {
                    expanded.extend([&**value, rest]);
                }
                _ => expanded.extend(["$", piece]),
            }
        }
        expanded
    }

    pub(super) fn change_directory(&mut self, target: &str) {
        if target == "-" {
            self.allow_failure();
            return;
        }
        let target = self.expand(target);
        let has_room = self.visited.len() < DIRECTORIES_MAX;
        let changed = |directory: &Arc<str>| -> Arc<str> {
            match paths::join(directory, &target) {
                path if has_room && path.len() <= VALUE_BYTES_MAX => path.into(),
                _ => UNKNOWN_DIRECTORY.into(),
            }
        };
        self.directories = self.directories.iter().map(changed).collect();
        self.visited.extend(self.directories.iter().cloned());
    }
}

fn is_in_name(letter: char) -> bool {
    letter.is_ascii_alphanumeric() || letter == '_'
}
