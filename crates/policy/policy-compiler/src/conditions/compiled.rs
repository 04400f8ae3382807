//! Expressions, lists and look-ups, compiled once for each version of a policy set.

use std::collections::{BTreeMap, BTreeSet};

use expression::{CompileError, Needs, Program, SortedList};
use payloads::json;
use policy::declared::{Lookup, NamedList};
use policy::resources::MEANING_VARIABLES;
use serde_json::Value;
use types::codec::encode;
use types::limits::LOOKUP_CHAIN_MAX;
use types::{LookupAnswer, LookupResult};

use crate::schema::StoredSchema;

/// The variables of every expression, apart from `lists.NAME` and `lookup.NAME`.
#[rustfmt::skip]
pub(crate) const VARIABLES: [&str; 16] = [
    "payload", "record", "count", "metadata", "context", "agent", "before", "recipients", "now",
    "sql", "shell", "user", "rollback", "write_time", "reversible", "actions",
];

/// The variable that the keys of a look-up with `for_each` have in addition.
pub(crate) const ITEM: &str = "item";

/// A compiled expression, and what it depends on.
pub(crate) struct Expression {
    pub(super) source: String,
    /// An error where this build cannot compile what another one accepted.
    pub(super) program: Result<Program, String>,
    /// Every variable that it uses, also through the keys of its look-ups.
    uses: BTreeSet<String>,
    /// The fields of `record` that it selects, also through the keys of its look-ups.
    pub(super) record_fields: BTreeSet<String>,
    /// What it needs of `before` itself, if it names that.
    pub(super) before: Option<Needs>,
    /// Whether it names `write_time`.
    pub(super) is_timed: bool,
    is_per_record: bool,
}

/// A compiled look-up.
pub(super) struct CompiledLookup {
    pub(super) declared: Lookup,
    pub(super) keys: Vec<Expression>,
    pub(super) for_each: Option<Expression>,
    schema: Option<StoredSchema>,
}

/// The lists and look-ups of a set, under the names of their variables.
#[derive(Default)]
pub(crate) struct Declarations {
    pub(super) lists: BTreeMap<String, SortedList>,
    pub(super) lookups: BTreeMap<String, CompiledLookup>,
    /// What each of them means, without its place in a file.
    definitions: BTreeMap<String, Vec<u8>>,
}

impl Expression {
    /// Whether it uses a variable, also through the keys of its look-ups.
    pub(crate) fn uses(&self, variable: &str) -> bool {
        self.uses.contains(variable)
    }

    /// The fields that it selects of `before`.
    pub(crate) fn before_fields(&self) -> impl Iterator<Item = &String> {
        self.before.iter().flat_map(|needs| &needs.fields)
    }

    /// Whether it names a look-up.
    pub(super) fn has_lookups(&self) -> bool {
        self.uses.iter().any(|name| name.starts_with("lookup."))
    }

    /// Whether it is evaluated for each record.
    pub(super) fn is_per_record(&self) -> bool {
        self.is_per_record
    }

    /// The variables that it names itself.
    pub(super) fn variables(&self) -> &[String] {
        self.program.as_ref().map_or(&[], Program::variables)
    }
}

impl CompiledLookup {
    /// The value of an answer, which is null if nothing was found.
    pub(super) fn parse(&self, answer: &LookupAnswer) -> Result<Value, String> {
        let value = match &answer.result {
            LookupResult::Found(text) => json::parse_str(text).ok(),
            LookupResult::NotFound => return Ok(Value::Null),
            LookupResult::Failed(_) => None,
        };
        let name = &self.declared.name;
        // The cause may quote the target, so it is only shown to reviewers.
        let value = value.ok_or_else(|| format!("the look-up `{name}` failed"))?;
        match self.schema.as_ref().map(|schema| schema.check_answer(&value)) {
            Some(Err(why)) => Err(format!("the look-up `{name}` does not fit its schema: {why}")),
            _ => Ok(value),
        }
    }

    pub(super) fn expressions(&self) -> impl Iterator<Item = &Expression> {
        self.for_each.iter().chain(&self.keys)
    }
}

impl Declarations {
    pub(crate) fn new(lists: &[NamedList], lookups: &[Lookup]) -> Self {
        let mut all = Self::default();
        for list in lists {
            let name = format!("lists.{}", list.name);
            // An unreadable list stays out, so that expressions which use it fail.
            if let Ok(items) = serde_json::from_str(&list.items) {
                all.lists.insert(name.clone(), SortedList::new(items));
            }
            all.definitions.insert(name, list.items.clone().into_bytes());
        }
        for lookup in lookups {
            // These fields change no result of a rule, so editing them voids no approval.
            let placeless = Lookup { document: 0, line: 0, retry_for_ms: None, ..lookup.clone() };
            all.definitions.insert(format!("lookup.{}", lookup.name), encode(&placeless));
        }
        // Each round adds the look-ups whose own look-ups are there. One in a cycle or in too long
        // a chain never gets in.
        let mut waiting: Vec<&Lookup> = lookups.iter().collect();
        for _ in 0..LOOKUP_CHAIN_MAX {
            let compiled = waiting.iter().map(|lookup| all.compile_lookup(lookup));
            let ready: Vec<_> = compiled.filter(|lookup| all.has_inputs_of(lookup)).collect();
            waiting.retain(|one| ready.iter().all(|other| other.declared.name != one.name));
            let named = ready.into_iter().map(|one| (format!("lookup.{}", one.declared.name), one));
            all.lookups.extend(named);
        }
        all
    }

    /// Whether a look-up can be read: it is in no cycle, and its chain is short enough.
    pub(crate) fn can_read(&self, lookup: &Lookup) -> bool {
        self.lookups.contains_key(&format!("lookup.{}", lookup.name))
    }

    /// Compiles an expression of a rule.
    pub(crate) fn compile(&self, source: &str) -> Expression {
        self.compile_with(source, None)
    }

    /// Checks that an expression compiles.
    pub(crate) fn check(&self, source: &str, has_meanings: bool) -> Result<(), CompileError> {
        let declared = self.definitions.keys().map(String::as_str);
        let meanings: &[&str] = if has_meanings { &MEANING_VARIABLES } else { &[] };
        let declared = declared.chain(meanings.iter().copied());
        let names: Vec<&str> = VARIABLES.into_iter().chain(declared).collect();
        Program::compile(source, &names).map(drop)
    }

    /// The definitions of the lists and look-ups that an expression depends on.
    pub(crate) fn definitions_of<'d>(
        &'d self,
        expression: &'d Expression,
    ) -> impl Iterator<Item = &'d [u8]> {
        expression.uses.iter().filter_map(|name| self.definitions.get(name).map(Vec::as_slice))
    }

    fn compile_lookup(&self, lookup: &Lookup) -> CompiledLookup {
        let item = lookup.for_each.as_ref().map(|_| ITEM);
        CompiledLookup {
            declared: lookup.clone(),
            schema: lookup.schema.as_deref().map(StoredSchema::new),
            keys: lookup.keys.iter().map(|key| self.compile_with(key, item)).collect(),
            for_each: lookup.for_each.as_deref().map(|list| self.compile(list)),
        }
    }

    fn has_inputs_of(&self, lookup: &CompiledLookup) -> bool {
        let mut names = lookup.expressions().flat_map(Expression::variables);
        names.all(|name| !name.starts_with("lookup.") || self.lookups.contains_key(name))
    }

    fn compile_with(&self, source: &str, item: Option<&str>) -> Expression {
        let declared = self.definitions.keys().map(String::as_str);
        let names: Vec<&str> =
            VARIABLES.into_iter().chain(item).chain(declared).chain(MEANING_VARIABLES).collect();
        let program = Program::compile(source, &names)
            .map_err(|error| format!("this node cannot compile `{source}`: {}", error.message));
        let naming = |variable: &str| {
            program.iter().find(|one| one.variables().iter().any(|name| name == variable))
        };
        let mut expression = Expression {
            source: source.to_owned(),
            uses: program.iter().flat_map(Program::variables).cloned().collect(),
            record_fields: program.iter().flat_map(|one| one.fields_of("record")).collect(),
            before: naming("before").map(|one| one.needs_of("before")),
            is_timed: naming("write_time").is_some(),
            is_per_record: false,
            program,
        };
        let lookups = expression.variables().iter().filter_map(|name| self.lookups.get(name));
        for input in lookups.flat_map(CompiledLookup::expressions).collect::<Vec<_>>() {
            expression.uses.extend(input.uses.iter().cloned());
            expression.record_fields.extend(input.record_fields.iter().cloned());
        }
        expression.is_per_record = expression.uses("record") || expression.uses("before");
        expression
    }
}
