//! What the checks of one set share: its compiled expressions, and what has been found.

use std::collections::{BTreeMap, BTreeSet};

use expression::Program;
use expression::analysis::{Analysis, Type, analyse};
use policy::{PolicySet, ScopeRef};
use types::limits::POLICY_PROBLEMS_MAX;
use yaml_reader::Problem;

use super::place::{FieldUse, Place};
use super::variables::{Context, Shapes};

/// Silences the warnings about its own line, or about the next one if it stands alone.
const IGNORE: &str = "# lint: ignore";
/// Resources are compared in pairs, which takes too long beyond these numbers.
const RESOURCES_MAX: usize = 5_000;
const RULES_MAX: usize = 20_000;

pub(super) struct Session<'s> {
    pub(super) set: &'s PolicySet,
    pub(super) shapes: Shapes<'s>,
    /// The fields that each scope names.
    pub(super) fields: Vec<(ScopeRef, BTreeSet<FieldUse>)>,
    /// The variables that any expression names.
    pub(super) used: BTreeSet<String>,
    programs: BTreeMap<&'s str, Option<Program>>,
    ignored: BTreeSet<Place>,
    /// The suggestion of each message.
    warnings: BTreeMap<(Place, String), Option<String>>,
}

impl<'s> Session<'s> {
    /// `texts` are those of the set's documents, as far as they are known.
    pub(super) fn new(set: &'s PolicySet, texts: &[String]) -> Self {
        let mut ignored = BTreeSet::new();
        for (document, text) in (0_u32..).zip(texts) {
            for (line, text) in (1_u32..).zip(text.lines()) {
                if let Some((before, _)) = text.split_once(IGNORE) {
                    let line = line + u32::from(before.trim().is_empty());
                    ignored.insert(Place { document, line });
                }
            }
        }
        Self {
            set,
            shapes: Shapes::new(set),
            fields: Vec::new(),
            used: BTreeSet::new(),
            programs: BTreeMap::new(),
            ignored,
            warnings: BTreeMap::new(),
        }
    }

    /// Every scope, also those in shadow mode.
    pub(super) fn scopes(&self) -> Vec<ScopeRef> {
        self.set.scopes().chain(self.set.shadow_scopes()).collect()
    }

    pub(super) fn is_too_large(&self) -> bool {
        let (set, scopes) = (self.set, self.scopes());
        let resources = scopes.iter().flat_map(|scope| set.patterns(*scope)).count();
        resources + set.declarations.len() > RESOURCES_MAX
            || scopes.iter().flat_map(|scope| set.rules_of(*scope)).count() > RULES_MAX
    }

    pub(super) fn warn(&mut self, place: Place, message: impl Into<String>) {
        self.suggest(place, message.into(), None);
    }

    pub(super) fn suggest(&mut self, place: Place, message: String, nearest: Option<&str>) {
        if !self.ignored.contains(&place) && self.warnings.len() < POLICY_PROBLEMS_MAX {
            self.warnings.insert((place, message), nearest.map(str::to_owned));
        }
    }

    pub(super) fn into_warnings(self) -> impl Iterator<Item = Problem> {
        let set = self.set;
        self.warnings.into_iter().map(move |((place, message), nearest)| Problem {
            nearest,
            ..place.problem(set, message)
        })
    }

    /// Checks an expression, and the keys of the look-ups that it uses.
    pub(super) fn expression(
        &mut self,
        context: &mut Context,
        place: Place,
        source: &'s str,
        expected: &[Type],
    ) -> Option<Analysis> {
        let shapes = &self.shapes;
        let program = self.programs.entry(source).or_insert_with(|| shapes.compile(source));
        let program = program.as_ref()?;
        let analysis = analyse(program, &|name| shapes.variable(context, name), expected);
        let variables = program.variables().to_vec();
        for finding in &analysis.findings {
            self.suggest(place, finding.message.clone(), finding.nearest.as_deref());
        }
        context
            .fields
            .extend(analysis.fields.iter().map(|read| FieldUse { place, read: read.clone() }));
        for read in analysis.fields.iter().filter(|read| read.is_optional) {
            if let [variable, field] = read.path.as_slice()
                && (variable == "metadata" || variable == "context" && field != "reason")
                && context.payload.field(field).is_some()
            {
                let message = format!("`{field}` is declared in the payload, not in `{variable}`");
                self.suggest(place, message, Some(&format!("payload.{field}")));
            }
        }
        for name in variables {
            if let Some(meaning) = context.missing_meaning(&name) {
                let why = format!("no resource of this rule declares its `{meaning}`");
                self.warn(place, format!("`{name}` is never known, because {why}"));
            }
            if let Some(lookup) = name.strip_prefix("lookup.")
                && context.lookups.insert(lookup.to_owned())
            {
                self.lookup_keys(context, lookup);
            }
            self.used.insert(name);
        }
        Some(analysis)
    }

    /// Whether an expression that was checked names a variable.
    pub(super) fn names(&self, source: &str, variable: &str) -> bool {
        let program = self.programs.get(source).and_then(Option::as_ref);
        program.is_some_and(|program| program.variables().iter().any(|name| name == variable))
    }

    fn lookup_keys(&mut self, context: &mut Context, name: &str) {
        let Some(lookup) = self.set.lookups.iter().find(|lookup| lookup.name == name) else {
            return;
        };
        let place = Place { document: lookup.document, line: lookup.line };
        let list = lookup.for_each.as_deref();
        let list = list.and_then(|list| self.expression(context, place, list, &[Type::List]));
        for key in &lookup.keys {
            // The previous key may have led to another look-up, with other items.
            context.item = list.as_ref().map(|list| list.shape.rest(Type::List));
            self.expression(context, place, key, &[Type::Text, Type::Number, Type::Bool]);
        }
    }
}
