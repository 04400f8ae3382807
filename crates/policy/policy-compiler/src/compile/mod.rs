//! The compiler: files in, one set out, or every problem with file, line, column and nearest word.
//!
//! The order in which files are given makes no difference. Invariant: a document that asks for
//! something this build cannot do is refused, unless leaving it out allows nothing more.

pub(crate) mod approvers;
mod budgets;
mod cluster;
mod declarations;
mod document;
mod entries;
mod expressions;
mod indent;
mod named_expressions;
mod pasted;
mod resources;
mod rules;
mod schemas;
mod together;
mod visibility;

use std::collections::{BTreeMap, BTreeSet};

use expression::{NAMED_MAX, NamedExpressions};
use policy::set::{Document, PolicySet, RuleList};
use types::limits::{
    LOOKUP_CHAIN_MAX, LOOKUPS_MAX, POLICY_DOCUMENTS_MAX, POLICY_ID_CHARS_MAX, POLICY_PROBLEMS_MAX,
    POLICY_SET_COMPILED_BYTES_MAX, POLICY_SET_PATTERNS_MAX,
};
use types::{Digest, name_fault};
use yaml_reader::{Node, Problem, Report, read_policy};

pub use cluster::{beyond_groups, beyond_people, people_needed};
pub use together::reviser_notes;

use crate::conditions::Declarations;
use document::Contents;

/// One policy file.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SourceFile {
    /// Name inside the set, such as `gates.yaml`.
    pub name: String,
    /// Its bytes as they are.
    pub bytes: Vec<u8>,
}

/// A set that may be applied.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Compiled {
    /// The compiled form.
    pub set: PolicySet,
    /// What loads but does not do what its author may think.
    pub warnings: Vec<Problem>,
}

/// True for `*.yaml` and `*.yml` that are no tests (`*.test.yaml`); see [`policy_id`].
#[must_use]
pub fn is_policy_file(name: &str) -> bool {
    policy_id(name).is_some_and(|id| without_ending(id, &[".test"]).is_none())
}

/// The id in a policy file's name: the part before `.yaml` or `.yml` in any case, also where an
/// editor appended `.txt`. Tests (`*.test.yaml`) have one, too.
#[must_use]
pub fn policy_id(name: &str) -> Option<&str> {
    let name = without_ending(name, &[".txt"]).unwrap_or(name);
    without_ending(name, &[".yaml", ".yml"]).filter(|id| !id.is_empty())
}

/// The name before one of the endings, whatever their case.
fn without_ending<'n>(name: &'n str, endings: &[&str]) -> Option<&'n str> {
    endings.iter().find_map(|ending| {
        let (start, end) = name.split_at_checked(name.len().checked_sub(ending.len())?)?;
        end.eq_ignore_ascii_case(ending).then_some(start)
    })
}

/// The repaired form of a document that does not compile because it was copied from a web page or
/// a chat, which removed its indentation or added markup. Every line keeps its words and comments.
/// `None` if that is not the cause, or if there is more than one way to read it.
#[must_use]
pub fn reindented(file: &SourceFile) -> Option<String> {
    if alone(file).is_ok() {
        return None;
    }
    let Some(cleaned) = pasted::look(file) else {
        return indent::look(file, |text| alone(&with_text(file, text)).ok())?.meant;
    };
    let text = cleaned.text.trim_start_matches(['\r', '\n']);
    let file = with_text(file, text);
    if alone(&file).is_ok() {
        return Some(text.to_owned());
    }
    indent::look(&file, |text| alone(&with_text(&file, text)).ok())?.meant
}

/// Compiles one file as it is. Its digests are left out: they differ with all whitespace.
fn alone(file: &SourceFile) -> Result<PolicySet, Vec<Problem>> {
    let mut building = Building::default();
    building.add_all(&[file]);
    let set = building.finish(&[file])?.set;
    Ok(PolicySet { digest: Digest([0; 32]), documents: Vec::new(), ..set })
}

fn with_text(file: &SourceFile, text: &str) -> SourceFile {
    SourceFile { name: file.name.clone(), bytes: text.as_bytes().to_vec() }
}

/// Replaces consequential problems by their root cause, where the document was pasted from a web
/// page or a chat.
fn explain(file: &SourceFile, problems: &mut Vec<Problem>) {
    if let Some(cleaned) = pasted::look(file) {
        let file = with_text(file, &cleaned.text);
        let mut remaining = alone(&file).err().unwrap_or_default();
        if !remaining.is_empty() {
            explain_indentation(&file, &mut remaining);
        }
        *problems = vec![cleaned.problem];
        problems.append(&mut remaining);
        return;
    }
    explain_indentation(file, problems);
}

fn explain_indentation(file: &SourceFile, problems: &mut Vec<Problem>) {
    let Some(finding) = indent::look(file, |text| alone(&with_text(file, text)).ok()) else {
        return;
    };
    let left = finding.meant.and_then(|text| alone(&with_text(file, &text)).err());
    *problems = vec![finding.problem];
    problems.extend(left.unwrap_or_default());
}

/// Compiles files into a set.
///
/// # Errors
/// The problems found, in order of files and lines, at most
/// [`types::limits::POLICY_PROBLEMS_MAX`]; of a file that is no YAML only the first.
pub fn compile(files: &[SourceFile]) -> Result<Compiled, Vec<Problem>> {
    let mut sorted: Vec<&SourceFile> = files.iter().collect();
    sorted.sort_by(|one, other| one.name.cmp(&other.name));
    let mut building = Building { looks_at_indentation: true, ..Building::default() };
    if let Some(excess) = sorted.get(POLICY_DOCUMENTS_MAX) {
        let message = format!("more than {POLICY_DOCUMENTS_MAX} documents in one set");
        building.problem_at_top(&excess.name, message);
        return Err(building.problems);
    }
    building.add_all(&sorted);
    let mut compiled = building.finish(&sorted)?;
    let documents: Vec<&[u8]> = sorted.iter().map(|file| file.bytes.as_slice()).collect();
    compiled.warnings.extend(crate::lint::warnings(&compiled.set, &documents));
    compiled.warnings.truncate(POLICY_PROBLEMS_MAX);
    Ok(compiled)
}

#[derive(Default)]
struct Building {
    documents: Vec<Document>,
    contents: Vec<Contents>,
    problems: Vec<Problem>,
    warnings: Vec<Problem>,
    compiled_bytes: usize,
    patterns: usize,
    /// The named expressions that any document uses.
    used_names: BTreeSet<String>,
    /// False while a repaired form of a document is tried.
    looks_at_indentation: bool,
}

impl Building {
    fn problem_at_top(&mut self, file: &str, message: String) {
        let file = file.to_owned();
        self.problems.push(Problem { file, line: 1, column: 1, message, nearest: None });
    }

    /// Adds the files. Each may refer to the lists and look-ups of all of them.
    fn add_all(&mut self, files: &[&SourceFile]) {
        let read = |file: &SourceFile| read_policy(&file.name, &file.bytes);
        // A set may have hundreds of large files, so their trees are not kept for the second pass.
        let may_declare = |file: &&&SourceFile| {
            let has_key = |text: &str| {
                ["lists", "lookups", "expressions", "resources"]
                    .into_iter()
                    .any(|key| text.contains(key))
            };
            types::text::decode(&file.bytes).is_ok_and(|text| has_key(&text))
        };
        let roots = files.iter().filter(may_declare).filter_map(|file| read(file).ok());
        let (mut declared, mut sources) = (Vec::new(), Vec::<(String, String)>::new());
        for root in roots {
            declared.extend(declarations::variables(&root));
            sources.extend(named_expressions::sources(&root).take(NAMED_MAX - sources.len()));
        }
        let named = NamedExpressions::new(sources.iter().map(|(name, text)| (&**name, &**text)));
        for file in files {
            self.add(file, &declared, &named);
        }
    }

    fn add(&mut self, file: &SourceFile, declared: &[String], named: &NamedExpressions) {
        let name = file.name.as_str();
        if self.problems.len() >= POLICY_PROBLEMS_MAX {
            return;
        }
        let id = policy_id(name).filter(|id| is_policy_file(name) && is_policy_id(id));
        let Some(id) = id else {
            let found = policy_id(name).and_then(|id| id.chars().find(|found| !is_in_id(*found)));
            let found = found.map(|found| format!("; this one has {}", shown(found)));
            let message = "a policy file is called <id>.yaml, and its id has letters, digits, \
                           `.`, `_` and `-`";
            self.problem_at_top(name, format!("{message}{}", found.unwrap_or_default()));
            return;
        };
        if let Some(other) = self.documents.iter().find(|document| document.id == id) {
            let message = format!("the id `{id}` is also that of {}", other.file);
            self.problem_at_top(name, message);
        }
        let mut report = Report::new(name);
        report.declared = declared;
        report.named = named;
        let index = u32::try_from(self.documents.len()).unwrap_or(u32::MAX);
        let contents = match read_policy(name, &file.bytes) {
            Ok(root) => {
                report.source =
                    types::text::decode(&file.bytes).map(Into::into).unwrap_or_default();
                document::read(&root, id, index, &mut report)
            }
            Err(problem) => {
                report.problems.push(problem);
                Contents::default()
            }
        };
        if !report.problems.is_empty() && self.looks_at_indentation {
            explain(file, &mut report.problems);
        }
        self.problems.append(&mut report.problems);
        self.warnings.append(&mut report.warnings);
        self.warnings.truncate(POLICY_PROBLEMS_MAX);
        self.compiled_bytes += report.compiled_bytes;
        self.used_names.append(&mut report.used_names);
        self.patterns += report.patterns;
        if self.patterns > POLICY_SET_PATTERNS_MAX {
            let message = format!("more than {POLICY_SET_PATTERNS_MAX} patterns in the set");
            self.problem_at_top(name, message);
            return;
        }
        if self.compiled_bytes > POLICY_SET_COMPILED_BYTES_MAX {
            let message = format!(
                "the compiled form of the set is longer than {POLICY_SET_COMPILED_BYTES_MAX} \
                 bytes from this document on"
            );
            self.problem_at_top(name, message);
            return;
        }
        self.documents.push(Document {
            id: id.to_owned(),
            file: name.to_owned(),
            kind: contents.kind(),
            digest: Digest::of(&file.bytes),
        });
        self.contents.push(contents);
    }

    fn finish(mut self, files: &[&SourceFile]) -> Result<Compiled, Vec<Problem>> {
        self.refuse_equal_names();
        if self.problems.is_empty() {
            self.refuse_shared_history();
            self.refuse_unreadable_lookups();
        }
        if !self.problems.is_empty() {
            self.problems.sort_by(|one, other| {
                (&one.file, one.line, one.column).cmp(&(&other.file, other.line, other.column))
            });
            self.problems.truncate(POLICY_PROBLEMS_MAX);
            return Err(self.problems);
        }
        let parts: Vec<&[u8]> =
            files.iter().flat_map(|file| [file.name.as_bytes(), &file.bytes]).collect();
        let mut set = PolicySet {
            digest: Digest::of_parts(&parts),
            documents: self.documents,
            ..PolicySet::empty()
        };
        for contents in self.contents {
            set.gates.extend(contents.gates.into_iter().map(|(gate, _)| gate));
            set.shadow_gates.extend(contents.shadow_gates.into_iter().map(|(gate, _)| gate));
            set.resources.extend(contents.resources.into_iter().map(|(entry, _)| entry));
            set.default_policy =
                set.default_policy.or(contents.default_policy.map(|(rules, _)| rules));
            set.unfreeze_persons =
                set.unfreeze_persons.or(contents.unfreeze_persons.map(|(persons, ..)| persons));
            set.retain_payload_days =
                set.retain_payload_days.or(contents.retain_payload_days.map(|(days, ..)| days));
            set.quotas = set.quotas.or(contents.quotas.map(|(quotas, _)| quotas));
            set.named.extend(contents.named);
            set.declarations.extend(contents.declarations.into_iter().map(|(one, _)| one));
            let complete = contents.complete.map(|(document, line)| set.place(document, line));
            set.complete = set.complete.or(complete);
            set.named_expressions.extend(contents.expressions.into_iter().map(|(one, _)| one));
            set.named_lists.extend(contents.lists.into_iter().map(|(list, _)| list));
            set.lookups.extend(contents.lookups.into_iter().map(|(lookup, _)| lookup));
        }
        self.warnings.extend(named_expressions::unused(&set, &self.used_names));
        set.named.sort_by(|one, other| one.id.cmp(&other.id));
        visibility::check(&set, &mut self.warnings)?;
        Ok(Compiled { set, warnings: self.warnings })
    }

    /// Gates whose `formerly` would have them count in the same windows and budgets.
    fn refuse_shared_history(&mut self) {
        let gates = self.contents.iter().flat_map(|one| one.gates.iter().chain(&one.shadow_gates));
        let mut owners = BTreeMap::new();
        for (gate, node) in gates {
            let (name, history) = (&gate.name, gate.history_name());
            let Some(other) = owners.insert(history, name) else { continue };
            let message = format!(
                "the gates `{other}` and `{name}` cannot both have the history of `{history}`; \
                 remove a `formerly`, or choose another name"
            );
            let file = self.documents[gate.rules.document as usize].file.clone();
            let (line, column) = (node.line, node.column);
            self.problems.push(Problem { file, line, column, message, nearest: None });
        }
    }

    /// Look-ups that are too many, that need their own answer, or that end too long a chain.
    fn refuse_unreadable_lookups(&mut self) {
        let placed: Vec<_> = self.contents.iter().flat_map(|contents| &contents.lookups).collect();
        let lookups: Vec<_> = placed.iter().map(|(lookup, _)| lookup.clone()).collect();
        let lists = self.contents.iter().flat_map(|contents| &contents.lists);
        let lists: Vec<_> = lists.map(|(list, _)| list.clone()).collect();
        let declarations = Declarations::new(&lists, &lookups[..lookups.len().min(LOOKUPS_MAX)]);
        for (index, (lookup, node)) in placed.into_iter().enumerate() {
            let message = if index >= LOOKUPS_MAX {
                format!("more than {LOOKUPS_MAX} look-ups in the set")
            } else if !declarations.can_read(lookup) {
                format!(
                    "the look-up `{}` depends on a circle of look-ups, or on a chain of more than \
                     {LOOKUP_CHAIN_MAX}",
                    lookup.name
                )
            } else {
                continue;
            };
            let file = self.documents[lookup.document as usize].file.clone();
            let (line, column) = (node.line, node.column);
            self.problems.push(Problem { file, line, column, message, nearest: None });
        }
    }

    /// Duplicate gates, entries or defaults: reported at the later place, naming the earlier.
    fn refuse_equal_names(&mut self) {
        let mut seen: BTreeMap<(&'static str, &str), String> = BTreeMap::new();
        let mut found = Vec::new();
        for contents in &self.contents {
            let gates = contents
                .gates
                .iter()
                .chain(&contents.shadow_gates)
                .map(|(gate, node)| ("gate", gate.name.as_str(), gate.rules.document, node));
            let entries = contents.resources.iter().map(|(entry, node)| {
                ("resource", entry.resource.as_str(), entry.rules.document, node)
            });
            let default = contents.default_policy.iter().map(|(rules, node): &(RuleList, Node)| {
                ("policy", "default_policy", rules.document, node)
            });
            let freeze = contents.unfreeze_persons.iter();
            let freeze =
                freeze.map(|(_, document, node)| ("settings of", "freeze", *document, node));
            let retention = contents.retain_payload_days.iter();
            let retention = retention
                .map(|(_, document, node)| ("setting", "retain_payload_days", *document, node));
            let quotas = contents.quotas.iter();
            let quotas = quotas.map(|(all, node)| ("setting", "quotas", all.document, node));
            let names = gates.chain(entries).chain(default).chain(freeze).chain(retention);
            let named = contents.expressions.iter();
            let named = named.map(|(one, node)| ("expression", &*one.name, one.document, node));
            let names = names.chain(named);
            let lists = contents.lists.iter();
            let lists = lists.map(|(list, node)| ("list", list.name.as_str(), list.document, node));
            let lookups = contents.lookups.iter();
            let lookups = lookups.map(|(one, node)| ("look-up", &*one.name, one.document, node));
            let declared = contents.declarations.iter();
            let names = names.chain(
                declared.map(|(one, node)| ("declaration of", &*one.resource, one.document, node)),
            );
            for (what, name, document, node) in names.chain(quotas).chain(lists).chain(lookups) {
                let file = &self.documents[document as usize].file;
                let place = format!("{file}:{}:{}", node.line, node.column);
                if let Some(earlier) = seen.get(&(what, name)) {
                    found.push(Problem {
                        file: file.clone(),
                        line: node.line,
                        column: node.column,
                        message: format!("the {what} `{name}` is already defined at {earlier}"),
                        nearest: None,
                    });
                }
                seen.entry((what, name)).or_insert(place);
            }
        }
        self.problems.append(&mut found);
    }
}

/// `[A-Za-z0-9][A-Za-z0-9._-]{0,127}`.
fn is_policy_id(id: &str) -> bool {
    id.len() <= POLICY_ID_CHARS_MAX
        && id.chars().all(is_in_id)
        && id.bytes().next().is_some_and(|byte| byte.is_ascii_alphanumeric())
}

fn is_in_id(character: char) -> bool {
    character.is_ascii_alphanumeric() || matches!(character, '.' | '_' | '-')
}

/// A character's code point, and the character itself if it is visible.
fn shown(character: char) -> String {
    let number = format!("U+{:04X}", u32::from(character));
    match name_fault(&format!("a{character}a")) {
        None if character != ' ' => format!("{number} {character}"),
        None => format!("a space ({number})"),
        Some(_) => number,
    }
}
