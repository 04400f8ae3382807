//! Policy files on disk: a directory, or single files, become the sets that belong together.
//!
//! Files of one directory are judged together. Invariant: a problem names the file as the caller
//! would open it.

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::time::SystemTime;

use policy::PolicySet;
use policy_compiler::test_file::{self, TEST_FILE_BYTES_MAX, Test};
use policy_compiler::{Compiled, SourceFile};
use qgate_terminal::failure::Failure;
use qgate_terminal::files;
use qgate_terminal::output::harmless;
use qgate_terminal::shell;
use serde_json::{Map, Value, json};
use types::limits::POLICY_BYTES_MAX;
use types::text;
use yaml_reader::Problem;

pub(crate) mod walk;

/// Files that are judged together.
#[derive(Debug, Clone)]
pub struct Sources {
    /// Their directory.
    pub directory: PathBuf,
    /// Their names inside the set and their bytes.
    pub(crate) files: Vec<SourceFile>,
    /// The path of each below the directory.
    pub(crate) paths: Vec<PathBuf>,
    /// The paths of their tests below the directory.
    pub(crate) tests: Vec<PathBuf>,
    /// Other files there that may have been meant as policies.
    left_out: Vec<Problem>,
}

impl Sources {
    /// Reads every policy file of a directory and the folders below it; `walk` says which.
    ///
    /// # Errors
    /// A directory without policy files, and I/O errors.
    pub fn of_directory(directory: &Path) -> Result<Self, Failure> {
        if directory.is_file() {
            let what =
                format!("{} is a file, and this command needs all policies", directory.display());
            return Err(Failure::usage(what).next("name the directory that holds your policies"));
        }
        let found = walk::walk(directory).map_err(|error| cannot_read(&error.to_string()))?;
        let told = |(path, why): (PathBuf, String)| problem_at_top(&directory.join(path), why);
        let mut sources = Self::empty(directory);
        sources.left_out = found.left_out.into_iter().map(told).collect();
        sources.tests = found.tests;
        for path in found.policies {
            sources.read(path)?;
        }
        if sources.files.is_empty() {
            let left_out = sources.left_out.first().map(|problem| format!("; {problem}"));
            let what = format!(
                "{}: no policy files (*.yaml or *.yml){}",
                directory.display(),
                left_out.unwrap_or_default()
            );
            return Err(Failure::usage(what).next("name the directory that holds your policies"));
        }
        Ok(sources)
    }

    /// Reads a directory, or one file as a complete set.
    ///
    /// # Errors
    /// As [`Sources::of_directory`].
    pub(crate) fn from_path(path: &Path) -> Result<Self, Failure> {
        let Some(name) = path.file_name().filter(|_| path.is_file()) else {
            return Self::of_directory(path);
        };
        let mut sources = Self::empty(path.parent().unwrap_or(Path::new("")));
        sources.read(name.into())?;
        Ok(sources)
    }

    /// Reads directories and single files; files of one directory form one set.
    ///
    /// # Errors
    /// As [`Sources::of_directory`].
    pub(crate) fn of_paths(paths: &[PathBuf]) -> Result<Vec<Self>, Failure> {
        let mut all = Vec::new();
        let mut single: BTreeMap<PathBuf, Self> = BTreeMap::new();
        for path in paths {
            if path.is_dir() {
                all.push(Self::of_directory(path)?);
                continue;
            }
            let directory = path.parent().unwrap_or(Path::new("")).to_path_buf();
            let together = single.entry(directory).or_insert_with_key(|path| Self::empty(path));
            let name = PathBuf::from(path.file_name().unwrap_or_default());
            if together.paths.contains(&name) || together.tests.contains(&name) {
                continue;
            }
            let text = name.to_string_lossy();
            if policy_compiler::policy_id(&text).is_some()
                && !policy_compiler::is_policy_file(&text)
            {
                together.tests.push(name);
            } else {
                together.read(name)?;
            }
        }
        all.extend(single.into_values());
        Ok(all)
    }

    fn empty(directory: &Path) -> Self {
        let (files, paths, tests, left_out) = (Vec::new(), Vec::new(), Vec::new(), Vec::new());
        Self { directory: directory.to_path_buf(), files, paths, tests, left_out }
    }

    fn read(&mut self, path: PathBuf) -> Result<(), Failure> {
        // One byte more than the limit, so that the compiler reports the excess with its line.
        let bytes = files::read_start(&self.directory.join(&path), POLICY_BYTES_MAX + 1)
            .map_err(|error| cannot_read(&error.to_string()))?;
        // The gate expects UTF-8. Undecodable text stays: the compiler reports why.
        let bytes = match text::decode(&bytes) {
            Ok(Cow::Owned(text)) => text.into_bytes(),
            _ => bytes,
        };
        self.files.push(SourceFile { name: name_in_set(&path), bytes });
        self.paths.push(path);
        Ok(())
    }

    /// Whether both have the same policy files with the same content.
    #[must_use]
    pub fn has_same_policies(&self, other: &Self) -> bool {
        self.files == other.files
    }

    /// When each policy file was last saved, as far as that can be read now.
    #[must_use]
    pub fn saved_at(&self) -> Vec<Option<SystemTime>> {
        let saved_at = |path| self.directory.join(path).metadata().ok()?.modified().ok();
        self.paths.iter().map(saved_at).collect()
    }

    /// Compiles them.
    ///
    /// # Errors
    /// Every problem, with the path of its file.
    pub fn compile(&self) -> Result<Compiled, Vec<Problem>> {
        let placed = |problem| self.placed(problem);
        let (files, mut problems) = self.with_ids_of_their_own();
        match policy_compiler::compile(&files) {
            Ok(mut compiled) if problems.is_empty() => {
                compiled.warnings = compiled.warnings.into_iter().map(placed).collect();
                compiled.warnings.extend(self.left_out.iter().cloned());
                return Ok(compiled);
            }
            Ok(_) => {}
            Err(found) => problems.extend(found.into_iter().map(placed)),
        }
        Err(problems)
    }

    /// A problem with the path of its file instead of its name in the set.
    pub(crate) fn placed(&self, mut problem: Problem) -> Problem {
        problem.file = self.path_of(&problem.file);
        problem
    }

    /// The path of the file that has this name in the set.
    pub(crate) fn path_of(&self, name: &str) -> String {
        let at = self.files.iter().position(|file| file.name == name);
        let path = at.map_or(Path::new(name), |at| &self.paths[at]);
        self.directory.join(path).display().to_string()
    }

    /// The path of the policy with this id.
    pub(crate) fn path_of_id(&self, id: &str) -> Option<PathBuf> {
        let at = self.files.iter().position(|file| id_of(file) == id)?;
        Some(self.directory.join(&self.paths[at]))
    }

    /// Reads one of [`Sources::tests`]: its tests, or its problems. With a set, it also checks the
    /// names of look-ups.
    ///
    /// # Errors
    /// I/O errors.
    pub(crate) fn read_tests(
        &self,
        path: &Path,
        set: Option<&PolicySet>,
    ) -> Result<Result<Vec<Test>, Vec<Problem>>, Failure> {
        let path = self.directory.join(path);
        let bytes = files::read_start(&path, TEST_FILE_BYTES_MAX + 1)
            .map_err(|error| cannot_read(&error.to_string()))?;
        let lookups: Option<Vec<&str>> =
            set.map(|set| set.lookups.iter().map(|lookup| lookup.name.as_str()).collect());
        let file = path.display().to_string();
        Ok(test_file::read(&file, &bytes, lookups.as_deref()).and_then(|tests| {
            let problems = invalid_requests(&file, &tests);
            if problems.is_empty() { Ok(tests) } else { Err(problems) }
        }))
    }

    /// The command that runs the tests.
    pub(crate) fn test_command(&self) -> String {
        let is_here = self.directory.as_os_str().is_empty();
        let directory = if is_here { Path::new(".") } else { &self.directory };
        format!("qgate policy test {}", shell::path(directory))
    }

    /// Files that lost their indentation, with it restored where that is certain.
    pub(crate) fn meant(&self) -> Vec<(PathBuf, String)> {
        let files = self.files.iter().zip(&self.paths);
        let meant =
            files.filter_map(|(file, path)| Some((path, policy_compiler::reindented(file)?)));
        meant.map(|(path, text)| (self.directory.join(path), text)).collect()
    }

    /// The files without those whose id another one has, and the problems of these: folders and
    /// extensions are no part of an id.
    fn with_ids_of_their_own(&self) -> (Vec<SourceFile>, Vec<Problem>) {
        let (mut files, mut problems) = (Vec::new(), Vec::new());
        let mut seen: BTreeMap<&str, &Path> = BTreeMap::new();
        for (file, path) in self.files.iter().zip(&self.paths) {
            let id = id_of(file);
            if let Some(other) = seen.get(id) {
                let other = other.display();
                let message = format!("the id `{id}` is also that of {other}; rename one of them");
                problems.push(problem_at_top(&self.directory.join(path), message));
                continue;
            }
            seen.insert(id, path);
            files.push(file.clone());
        }
        (files, problems)
    }

    /// The documents by id, as `PUT /v1/policies` takes them.
    ///
    /// # Errors
    /// A document that is not UTF-8; two files with one id.
    pub(crate) fn documents(&self) -> Result<Map<String, Value>, Failure> {
        let mut documents = Map::new();
        for (file, path) in self.files.iter().zip(&self.paths) {
            let path = self.directory.join(path);
            let text = String::from_utf8(file.bytes.clone())
                .map_err(|_| Failure::refused(format!("{}: not UTF-8 text", path.display())))?;
            let id = id_of(file);
            if documents.insert(id.to_owned(), Value::from(text)).is_some() {
                let what = format!("{}: another file has the id `{id}` too", path.display());
                return Err(Failure::refused(what));
            }
        }
        Ok(documents)
    }
}

/// The requests of tests that the HTTP API would not accept.
fn invalid_requests(file: &str, tests: &[Test]) -> Vec<Problem> {
    let invalid = |step: &test_file::Step| {
        let test_file::Action::Submit(submission) = &step.action else { return None };
        // The gate's JSON reader is stricter than YAML: it refuses NUL, for example.
        let text = Value::Object(submission.body.clone()).to_string();
        let message = match payloads::json::parse_str(&text) {
            Ok(_) => service::read_intent(submission.body.clone()).err()?,
            Err(error) => format!("{} at {}", error.message, error.path),
        };
        let (line, column) = (submission.line, submission.column);
        Some(Problem { file: file.into(), line, column, message, nearest: None })
    };
    tests.iter().flat_map(|test| &test.steps).filter_map(invalid).collect()
}

/// The name by which the compiler knows a file: its own, or `<id>.yaml` if it is in a folder or has
/// another extension.
fn name_in_set(path: &Path) -> String {
    let name = path.file_name().unwrap_or_default().to_string_lossy();
    let is_plain = path.components().count() == 1
        && [".yaml", ".yml"].iter().any(|ending| name.ends_with(ending));
    match policy_compiler::policy_id(&name) {
        Some(id) if !is_plain => format!("{id}.yaml"),
        _ => name.into_owned(),
    }
}

fn id_of(file: &SourceFile) -> &str {
    policy_compiler::policy_id(&file.name).unwrap_or(&file.name)
}

/// A problem of a whole file.
pub(crate) fn problem_at_top(path: &Path, message: String) -> Problem {
    Problem { file: path.display().to_string(), line: 1, column: 1, message, nearest: None }
}

/// A problem as lint prints it: ``file:line:column: message (did you mean `word`?)``.
pub fn shown(problem: &Problem) -> String {
    harmless(&problem.to_string())
}

/// A problem as JSON.
pub(crate) fn as_json(problem: &Problem) -> Value {
    json!({
        "file": problem.file,
        "line": problem.line,
        "column": problem.column,
        "message": problem.message,
        "nearest": problem.nearest,
    })
}

fn cannot_read(what: &str) -> Failure {
    Failure::usage(format!("cannot read policies: {what}"))
        .next("name a directory of policies, or a policy file, that can be read")
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;

    const GOOD: &str = "gates:\n  - name: g\n    resource: r\n    policies:\n      - \
                        require_approval_over: 1\n";

    fn directory(files: &[(&str, &str)]) -> tempfile::TempDir {
        let dir = tempfile::tempdir().unwrap();
        for (name, text) in files {
            fs::write(dir.path().join(name), text).unwrap();
        }
        dir
    }

    #[test]
    fn a_directory_is_its_policy_files_in_order() {
        let dir = directory(&[
            ("b.yml", "x: 1"),
            ("a.yaml", GOOD),
            ("a.test.yaml", "no policy"),
            ("README.md", "text"),
        ]);
        let sources = Sources::of_directory(dir.path()).unwrap();
        let names: Vec<_> = sources.files.iter().map(|file| file.name.as_str()).collect();
        assert_eq!(names, ["a.yaml", "b.yml"]);
        let documents = Value::from(sources.documents().unwrap());
        assert_eq!(documents, json!({"a": GOOD, "b": "x: 1"}));
    }

    #[test]
    fn a_file_has_its_id_wherever_it_lies_and_however_it_was_saved() {
        let dir = directory(&[("a.YAML", GOOD), ("b.yml.txt", "approval_channel: x")]);
        let wide: Vec<u8> = "\u{feff}notes: ü".encode_utf16().flat_map(u16::to_le_bytes).collect();
        fs::create_dir(dir.path().join("eu")).unwrap();
        fs::write(dir.path().join("eu/c.yaml"), wide).unwrap();
        fs::write(dir.path().join("d.yaml.off"), GOOD).unwrap();
        let sources = Sources::of_directory(dir.path()).unwrap();
        let documents = Value::from(sources.documents().unwrap());
        assert_eq!(documents, json!({"a": GOOD, "b": "approval_channel: x", "c": "notes: ü"}));
        let warnings = sources.compile().unwrap().warnings;
        let files: Vec<_> = warnings.iter().map(|warning| warning.file.as_str()).collect();
        let path = |name: &str| dir.path().join(name).display().to_string();
        assert_eq!(files, [path("b.yml.txt"), path("eu/c.yaml"), path("d.yaml.off")]);

        fs::write(dir.path().join("eu/a.yaml"), "zz: 1").unwrap();
        let problems = Sources::of_directory(dir.path()).unwrap().compile().unwrap_err();
        let message = "the id `a` is also that of a.YAML; rename one of them";
        assert_eq!(shown(&problems[0]), format!("{}:1:1: {message}", path("eu/a.yaml")));
        assert_eq!(problems.len(), 1);
    }

    #[test]
    fn what_cannot_be_read_says_what_to_name() {
        let failure = Sources::of_paths(&[PathBuf::from("/nowhere/gates.yaml")]).unwrap_err();
        assert!(failure.what.contains("/nowhere/gates.yaml"), "{failure}");
        assert!(failure.next.unwrap_or_default().contains("policy file"));
    }

    #[test]
    fn a_single_file_is_read_alone_or_refused_with_advice() {
        let dir = directory(&[("gates.yaml", GOOD), ("other.yaml", GOOD)]);
        let path = dir.path().join("gates.yaml");
        assert_eq!(Sources::from_path(&path).unwrap().files.len(), 1);
        assert!(Sources::of_directory(&path).unwrap_err().what.contains("is a file"));
    }

    #[test]
    fn an_empty_directory_is_a_mistake() {
        let dir = directory(&[("README.md", "text")]);
        let failure = Sources::of_directory(dir.path()).unwrap_err();
        assert!(failure.what.contains("no policy files"), "{failure}");
    }

    #[test]
    fn problems_name_the_file_as_the_caller_would_open_it() {
        let wrong = GOOD.replace("resource", "resuorce");
        let dir = directory(&[("gates.yaml", &wrong)]);
        let path = dir.path().join("gates.yaml");
        let sources = Sources::of_paths(std::slice::from_ref(&path)).unwrap();
        let problems = sources[0].compile().unwrap_err();
        let text = shown(&problems[0]);
        assert!(text.starts_with(&format!("{}:3:5: ", path.display())), "{text}");
        assert!(text.ends_with("(did you mean `resource`?)"), "{text}");
    }
}
