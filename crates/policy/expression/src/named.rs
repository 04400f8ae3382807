//! Named expressions. A source refers to one as `expr.NAME`, and is written out before it is
//! compiled, so whatever examines an expression sees all that it depends on.
//!
//! Invariant: a definition means the same wherever it is used. It is written out only once, and
//! no result is longer than [`SOURCE_BYTES_MAX`].

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use crate::compile::Outline;
use crate::error::CompileError;
use crate::limits::{NAMED_MAX, SOURCE_BYTES_MAX};

/// The definitions by their names, or why they cannot be written out.
#[derive(Debug, Default)]
pub struct NamedExpressions(BTreeMap<String, Result<Definition, String>>);

/// A source with its named expressions written out.
#[derive(Debug, Default)]
pub struct Expansion {
    /// The resulting source.
    pub source: String,
    replacements: Vec<Replacement>,
}

#[derive(Debug)]
struct Definition {
    source: String,
    free_names: BTreeSet<String>,
    has_operator: bool,
}

#[derive(Debug)]
struct Replacement {
    name: String,
    written: Range<usize>,
    expanded: Range<usize>,
}

impl NamedExpressions {
    /// Has no definitions.
    pub const NONE: &'static Self = &Self(BTreeMap::new());

    /// Takes the first [`NAMED_MAX`] names with their sources, which may refer to each other.
    pub fn new<'s>(sources: impl Iterator<Item = (&'s str, &'s str)>) -> Self {
        let sources: BTreeMap<&str, &str> = sources.take(NAMED_MAX).collect();
        let mut all = Self::default();
        for name in sources.keys() {
            all.resolve(name, &sources, &mut Vec::new());
        }
        all
    }

    /// Whether there is a definition of this name, valid or not.
    pub fn contains(&self, name: &str) -> bool {
        self.0.contains_key(name)
    }

    /// Writes out the names in a source. Unknown names stay, for the compiler to report.
    ///
    /// # Errors
    /// A token or a definition is invalid, a macro's variable hides a name that a definition
    /// needs, or the result is too long.
    pub fn expand(&self, source: &str) -> Result<Expansion, CompileError> {
        let (mut result, mut copied) = (Expansion::default(), 0);
        for reference in Outline::new(source)?.references {
            let (name, written) = (reference.name, reference.bytes);
            let fail = |message: String| CompileError::at(source, written.start, message);
            let Some(definition) = self.0.get(name) else { continue };
            let definition = definition.as_ref().map_err(|why| fail(why.clone()))?;
            let mut locals = reference.locals.into_iter();
            if let Some(local) = locals.find(|local| definition.free_names.contains(*local)) {
                return Err(fail(format!(
                    "`expr.{name}` cannot see the `{local}` of the macro around it; rename the \
                     macro's variable, or name the whole macro"
                )));
            }
            result.source.push_str(&source[copied..written.start]);
            let start = result.source.len();
            if definition.has_operator && !reference.stands_alone {
                result.source.extend(["(", definition.source.as_str(), ")"]);
            } else {
                result.source.push_str(&definition.source);
            }
            copied = written.end;
            if result.source.len() + source.len() - copied > SOURCE_BYTES_MAX {
                return Err(fail(format!(
                    "with `expr.{name}` written out, the expression is longer than \
                     {SOURCE_BYTES_MAX} bytes; split the rule, or use the name once in `cel.bind`"
                )));
            }
            let expanded = start..result.source.len();
            result.replacements.push(Replacement { name: name.to_owned(), written, expanded });
        }
        result.source.push_str(&source[copied..]);
        Ok(result)
    }

    /// Defines a name after those that it uses. `path` has the names that are waiting for it.
    fn resolve<'s>(
        &mut self,
        name: &'s str,
        sources: &BTreeMap<&'s str, &'s str>,
        path: &mut Vec<&'s str>,
    ) {
        let Some(&source) = sources.get(name).filter(|_| !self.contains(name)) else { return };
        if let Some(start) = path.iter().position(|waiting| *waiting == name) {
            let cycle = path[start..].join(" → ");
            let why = format!("`expr.{name}` depends on itself ({cycle} → {name})");
            self.0.insert(name.to_owned(), Err(why));
            return;
        }
        path.push(name);
        for reference in Outline::new(source).map(|it| it.references).unwrap_or_default() {
            self.resolve(reference.name, sources, path);
        }
        path.pop();
        let definition = self.define(name, source);
        self.0.insert(name.to_owned(), definition);
    }

    fn define(&self, name: &str, source: &str) -> Result<Definition, String> {
        let invalid = |error: CompileError| format!("in `expr.{name}`: {}", error.message);
        let code = Outline::new(source).map_err(invalid)?.code;
        let source = self.expand(&source[code]).map_err(|error| error.message)?.source;
        let outline = Outline::new(&source).map_err(invalid)?;
        let free_names = outline.free_names.iter().copied().map(str::to_owned).collect();
        let has_operator = outline.has_operator;
        Ok(Definition { source: source.clone(), free_names, has_operator })
    }
}

impl Expansion {
    /// The names that the written source uses itself.
    pub fn names(&self) -> impl Iterator<Item = &str> {
        self.replacements.iter().map(|one| one.name.as_str())
    }

    /// The name from which this byte of the result comes.
    pub fn name_at(&self, offset: usize) -> Option<&str> {
        let found = self.replacements.iter().find(|one| one.expanded.contains(&offset));
        found.map(|one| one.name.as_str())
    }

    /// The byte of the written source from which this byte of the result comes.
    pub fn written_offset(&self, offset: usize) -> usize {
        match self.replacements.iter().rfind(|one| one.expanded.start <= offset) {
            None => offset,
            Some(one) if offset < one.expanded.end => one.written.start,
            Some(one) => one.written.end + (offset - one.expanded.end),
        }
    }
}
