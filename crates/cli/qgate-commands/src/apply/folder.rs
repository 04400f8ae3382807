//! Reads the folder of `qgate apply`.
//!
//! Invariant: a file that cannot be used is a problem, and is never taken for a deleted file.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};
use std::time::SystemTime;

use qgate_terminal::failure::Failure;
use qgate_terminal::files;
use qgate_terminal::output::harmless;
use types::limits::SETTING_BYTES_MAX;
use types::text;
use yaml_reader::Problem;

use super::report::Kind;
use super::stray_files::{self, Stray};
use crate::policy::sources::walk::walk;
use crate::policy::sources::{Sources, problem_at_top};

/// The files of a folder, as they were at one moment.
#[derive(Debug, Clone)]
pub struct Folder {
    /// Its path.
    pub directory: PathBuf,
    /// Its policies. If they are missing, the folder has a problem.
    pub policies: Option<Sources>,
    /// The other files by name, for each subfolder that exists.
    pub(super) subfolders: BTreeMap<Kind, BTreeMap<String, File>>,
    pub(super) problems: Vec<Problem>,
    pub(super) warnings: Vec<Problem>,
}

/// The file of a group, a destination, a channel or a sink.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct File {
    pub(super) path: PathBuf,
    /// `None` if it cannot be read, which is one of the folder's problems.
    pub(super) text: Option<String>,
}

impl Folder {
    /// Reads a folder. The problems of its files are reported when it is applied.
    ///
    /// # Errors
    /// A path that is not a readable directory.
    pub fn read(directory: &Path) -> Result<Self, Failure> {
        let entries = fs::read_dir(directory).and_then(Iterator::collect::<Result<Vec<_>, _>>);
        let entries = entries.map_err(|error| {
            Failure::usage(harmless(&format!("cannot read {}: {error}", directory.display())))
                .next("name the folder that contains `policies`, or create one with `qgate init`")
        })?;
        let mut folder = Self {
            directory: directory.to_owned(),
            policies: None,
            subfolders: BTreeMap::new(),
            problems: Vec::new(),
            warnings: Vec::new(),
        };
        let mut paths: Vec<PathBuf> = entries.iter().map(fs::DirEntry::path).collect();
        paths.sort();
        for path in paths {
            match Kind::ALL.into_iter().find(|kind| path.ends_with(kind.plural())) {
                Some(kind) => folder.read_subfolder(kind, &path),
                None => folder.report(stray_files::beside_subfolders(&path)),
            }
        }
        if folder.policies.is_none() {
            let message = "found no policy files; name the folder that contains `policies`, with \
                           at least one policy in it";
            folder.problems.push(problem_at_top(&directory.join("policies"), message.into()));
        }
        Ok(folder)
    }

    /// Whether both have the same files with the same content.
    #[must_use]
    pub fn has_same_files(&self, other: &Self) -> bool {
        let policies = [self, other].map(|folder| folder.policies.as_ref().map(|set| &set.files));
        policies[0] == policies[1]
            && (&self.subfolders, &self.problems) == (&other.subfolders, &other.problems)
    }

    /// Whether it defines a destination, a channel or a sink.
    #[must_use]
    pub fn reaches_other_systems(&self) -> bool {
        self.subfolders.iter().any(|(kind, files)| *kind != Kind::Group && !files.is_empty())
    }

    /// When each file was last saved, as far as that can be read now.
    #[must_use]
    pub fn saved_at(&self) -> Vec<Option<SystemTime>> {
        let files = self.subfolders.values().flat_map(BTreeMap::values);
        let times = files.map(|file| file.path.metadata().ok()?.modified().ok());
        times.chain(self.policies.iter().flat_map(Sources::saved_at)).collect()
    }

    /// Replaces the gate's name for a file, such as `sinks/siem.yaml`, with its path.
    pub(super) fn placed(&self, found: api::Diagnostic) -> Problem {
        let api::Diagnostic { file, line, column, message, nearest } = found;
        let (subfolder, name) = file.split_once('/').unwrap_or_default();
        let name = name.strip_suffix(".yaml").unwrap_or(name);
        let path = match Kind::ALL.into_iter().find(|kind| kind.plural() == subfolder) {
            Some(Kind::Policy) => self.policies.as_ref().and_then(|set| set.path_of_id(name)),
            Some(kind) => {
                self.subfolders.get(&kind).and_then(|all| Some(all.get(name)?.path.clone()))
            }
            None => None,
        };
        let file = path.map_or_else(|| format!("the gate's {file}"), |at| at.display().to_string());
        Problem { file, line, column, message, nearest }
    }

    fn read_subfolder(&mut self, kind: Kind, subfolder: &Path) {
        let listing = match walk(subfolder) {
            Ok(listing) => listing,
            Err(error) => {
                self.problems.push(problem_at_top(subfolder, format!("cannot read {error}")));
                return;
            }
        };
        for path in &listing.others {
            self.report(stray_files::in_subfolder(kind, subfolder, &listing, path));
        }
        if kind == Kind::Policy {
            match Sources::of_directory(subfolder) {
                Ok(sources) => self.policies = Some(sources),
                Err(_) if listing.policies.is_empty() => {}
                Err(failure) => self.problems.push(problem_at_top(subfolder, failure.what)),
            }
            return;
        }
        let mut files = BTreeMap::<String, File>::new();
        // Only policies have tests, so `crm.test.yaml` is the destination `crm.test`.
        for below in listing.policies.iter().chain(&listing.tests) {
            let path = subfolder.join(below);
            let text = read_text(&path).map_err(|problem| self.problems.push(problem)).ok();
            if text.as_deref().is_some_and(has_only_comments) {
                continue;
            }
            let file_name = below.file_name().unwrap_or_default().to_string_lossy();
            let name = policy_compiler::policy_id(&file_name).unwrap_or_default();
            if let Some(other) = files.get(name) {
                let other = other.path.display();
                let message = format!("{other} also defines the {kind} `{name}`; remove one");
                self.problems.push(problem_at_top(&path, message));
                continue;
            }
            files.insert(name.to_owned(), File { path, text });
        }
        self.subfolders.insert(kind, files);
    }

    fn report(&mut self, stray: Stray) {
        match stray {
            Stray::Ignored => {}
            Stray::Warning(warning) => self.warnings.push(warning),
            Stray::Problem(problem) => self.problems.push(problem),
        }
    }
}

fn read_text(path: &Path) -> Result<String, Problem> {
    let bytes = files::read(path, SETTING_BYTES_MAX)
        .map_err(|error| problem_at_top(path, format!("cannot read {error}")))?;
    let file = path.display().to_string();
    match text::decode(&bytes) {
        Ok(text) if !text.contains('\0') => Ok(text.into_owned()),
        // The YAML reader finds the line of the fault.
        _ => Err(yaml_reader::read_tree(&file, &bytes, SETTING_BYTES_MAX)
            .err()
            .unwrap_or_else(|| problem_at_top(path, "this is not text; save it as UTF-8".into()))),
    }
}

/// An example that is commented out defines nothing. An empty file may have been cut off, so it
/// is left for the parser to refuse.
fn has_only_comments(text: &str) -> bool {
    let mut lines = text.split(['\n', '\r']).map(str::trim).filter(|line| !line.is_empty());
    lines.clone().next().is_some()
        && lines.all(|line| line.starts_with('#') || matches!(line, "---" | "..."))
}
