//! Lays out generated declarations and gates as policy files.
//!
//! Invariant: no meaning is ever declared, and a schema that is left out is reported.

use policy::PolicySet;
use policy_compiler::SourceFile;
use qgate_terminal::failure::Failure;
use qgate_terminal::output::{harmless, note};
use serde_json::{Value, json};

use crate::policy::testing::yaml;

const MEANINGS: &str = "\
# The gate blocks a payload that does not fit its schema. A schema does not say what its fields
# mean, so add meanings such as these next to it:
#   amount: { value: payload.amount, currency: USD, unit: minor }
#   subjects: { customer: payload.customer_id }
#   operation: delete
";

/// What is known about one resource.
pub(super) struct Resource {
    pub(super) name: String,
    pub(super) schema: Option<Value>,
    /// Its entry under `gates`, as YAML.
    pub(super) gate: Option<String>,
}

/// A policy that is yet to be written.
pub(super) struct Draft {
    /// The name of its first file, without the extension.
    pub(super) id: String,
    /// The comment at the top of each file.
    pub(super) heading: String,
    pub(super) resources: Vec<Resource>,
}

/// The YAML of one resource.
struct Entry {
    declaration: Option<String>,
    gate: Option<String>,
}

impl Draft {
    /// The files, which do not declare again what `existing` declares.
    pub(super) fn files(&self, existing: Option<&PolicySet>) -> Result<Vec<SourceFile>, Failure> {
        let entries: Vec<Entry> =
            self.resources.iter().filter_map(|resource| Entry::new(resource, existing)).collect();
        if entries.is_empty() {
            return Err(Failure::refused(
                "every resource is declared already; nothing was written",
            )
            .next("name another directory to compare the declarations"));
        }
        let mut files = Vec::new();
        self.split(&entries, &mut files);
        match first_problem(&files) {
            None => Ok(files),
            Some(why) => Err(Failure::refused(format!("the generated policy is invalid: {why}"))
                .next("write it by hand; docs/reference/policy.md has the format")),
        }
    }

    /// Halves the entries until each part is within the limits of a policy file.
    fn split(&self, entries: &[Entry], files: &mut Vec<SourceFile>) {
        let name = match files.len() {
            0 => format!("{}.yaml", self.id),
            earlier => format!("{}.{}.yaml", self.id, earlier + 1),
        };
        let file = SourceFile { name, bytes: (self.heading.clone() + &text(entries)).into_bytes() };
        if entries.len() == 1 || first_problem(std::slice::from_ref(&file)).is_none() {
            files.push(file);
            return;
        }
        let (first, second) = entries.split_at(entries.len() / 2);
        self.split(first, files);
        self.split(second, files);
    }
}

impl Entry {
    fn new(resource: &Resource, existing: Option<&PolicySet>) -> Option<Self> {
        let Resource { name, schema, gate } = resource;
        if existing.is_some_and(|set| set.declaration(name).is_some()) {
            note(&harmless(&format!("{name} keeps the declaration that it has")));
            return gate.is_some().then(|| Self { declaration: None, gate: gate.clone() });
        }
        let declared = |body: Value| {
            let yaml = yaml::document(&json!({ name: body }));
            let indented = yaml.split_inclusive('\n').flat_map(|line| ["  ", line]).collect();
            Self { declaration: Some(indented), gate: gate.clone() }
        };
        if let Some(schema) = schema {
            let entry = declared(json!({ "schema": schema }));
            let bytes = text(std::slice::from_ref(&entry)).into_bytes();
            let Some(why) = first_problem(&[SourceFile { name: "trial.yaml".into(), bytes }])
            else {
                return Some(entry);
            };
            note(&harmless(&format!("warning: {name} is declared without its schema: {why}")));
        }
        Some(declared(json!({})))
    }
}

fn text(entries: &[Entry]) -> String {
    let gates: Vec<&str> = entries.iter().filter_map(|entry| entry.gate.as_deref()).collect();
    let declarations: String =
        entries.iter().filter_map(|entry| entry.declaration.as_deref()).collect();
    let mut sections = Vec::new();
    if !gates.is_empty() {
        sections.push(format!("gates:\n{}", gates.join("\n")));
    }
    if !declarations.is_empty() {
        sections.push(format!("{MEANINGS}resources:\n{declarations}"));
    }
    sections.join("\n")
}

fn first_problem(files: &[SourceFile]) -> Option<String> {
    let problems = policy_compiler::compile(files).err()?;
    Some(harmless(&problems.first()?.message))
}
