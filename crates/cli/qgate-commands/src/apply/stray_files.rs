//! Judges the files and directories of a folder that `qgate apply` does not read.
//!
//! Invariant: a name that may be misspelled is a problem, because `--prune` would otherwise delete
//! what it defines.

use std::fs;
use std::path::{Path, PathBuf};

use policy_compiler::policy_id;
use yaml_reader::{Problem, distance, nearest};

use super::report::Kind;
use crate::policy::sources::problem_at_top;
use crate::policy::sources::walk::DirectoryListing;

/// How many entries of an unrelated directory are searched for a YAML file.
const SEARCHED_ENTRIES_MAX: usize = 1_000;

/// Files that people and file managers leave in directories, in lower case.
const UNRELATED: [&str; 4] = ["readme", "readme.txt", "thumbs.db", "desktop.ini"];

/// What to say about something that is not read.
pub(super) enum Stray {
    Ignored,
    Warning(Problem),
    Problem(Problem),
}

/// Judges an entry of the folder itself that is none of the five subfolders.
pub(super) fn beside_subfolders(path: &Path) -> Stray {
    let name = file_name(path).to_lowercase();
    let stem = policy_id(&name);
    let is_of_a_node = stem.unwrap_or(&name) == "node" || name.starts_with("node-");
    let has_yaml = if path.is_dir() { contains_yaml(path) } else { stem.is_some() };
    if name.starts_with('.') || is_of_a_node || !has_yaml {
        return Stray::Ignored;
    }
    let subfolders = Kind::ALL.map(Kind::plural);
    let message = format!("not read: only the subfolders {} are", subfolders.join(", "));
    let problem = problem_at_top(path, message);
    match nearest(stem.unwrap_or(&name), &subfolders) {
        Some(meant) => Stray::Problem(Problem { nearest: Some(format!("{meant}/")), ..problem }),
        None => Stray::Warning(problem),
    }
}

/// Judges a file in a subfolder whose name does not end in `.yaml` or `.yml`.
pub(super) fn in_subfolder(
    kind: Kind,
    subfolder: &Path,
    listing: &DirectoryListing,
    below: &Path,
) -> Stray {
    let (path, name) = (subfolder.join(below), file_name(below));
    let is_original = |read: &&PathBuf| {
        let is_renamed = below.extension().is_some_and(|extension| extension == "bak")
            && read.file_stem() == below.file_stem();
        read.parent() == below.parent() && (is_renamed || name.starts_with(&file_name(read)))
    };
    if let Some(original) = listing.policies.iter().chain(&listing.tests).find(is_original) {
        let message = format!("not read: it looks like a backup of {}", file_name(original));
        return Stray::Warning(problem_at_top(&path, message));
    }
    let name = name.to_lowercase();
    let extension = name.rsplit_once('.').map_or("", |(_, extension)| extension);
    let looks_like_yaml = listing.left_out.iter().any(|(left_out, _)| left_out == below);
    // Sample payloads and scripts are common next to policies and their tests.
    let is_sample =
        kind == Kind::Policy && !extension.is_empty() && distance(extension, "yaml") > 2;
    let is_unrelated = extension == "md" || UNRELATED.contains(&name.as_str()) || is_sample;
    if name.starts_with('.') || (is_unrelated && !looks_like_yaml) {
        return Stray::Ignored;
    }
    let message =
        format!("the file of a {kind} must end in `.yaml`; rename this one, or move it away");
    Stray::Problem(problem_at_top(&path, message))
}

/// A directory that cannot be read, such as a node's data, counts as having none.
fn contains_yaml(directory: &Path) -> bool {
    let entries = fs::read_dir(directory).into_iter().flatten().flatten();
    entries.take(SEARCHED_ENTRIES_MAX).any(|entry| policy_id(&file_name(&entry.path())).is_some())
}

fn file_name(path: &Path) -> String {
    path.file_name().unwrap_or_default().to_string_lossy().into_owned()
}
