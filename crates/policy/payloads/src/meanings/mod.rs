//! What a payload means according to the declaration of its resource.
//!
//! Meanings depend only on the payload and the declaration. They are therefore never stored, and
//! disappear when the payload is erased.
//! Invariant: a declared meaning is computed exactly, or is an error. It is never guessed.

mod evaluation;
mod mail;
mod money;
pub(crate) mod values;

use std::sync::Arc;

use policy::resources::{
    Comparison, KnownPrograms, OPERATIONS, ResourceDeclaration, SubjectDeclaration,
};
use serde_json::Value;

use self::evaluation::{Evaluation, Programs, leaves, number};
pub use self::money::currency_decimals;
pub use self::values::{Meaning, Meanings, Money, SubjectIds};
use crate::sql::Database;
use crate::text::path::is_missing;
use crate::{Payload, variable};

/// A declaration with its compiled expressions.
pub struct MeaningReader {
    declaration: ResourceDeclaration,
    programs: Programs,
    known_programs: Option<Arc<KnownPrograms>>,
}

impl MeaningReader {
    /// Compiles the expressions of a declaration.
    pub fn new(declaration: &ResourceDeclaration) -> Self {
        Self {
            programs: Programs::new(declaration),
            known_programs: declaration.programs.clone().map(Arc::new),
            declaration: declaration.clone(),
        }
    }

    /// Only the subjects, without those that cannot be computed.
    pub fn subjects(&self, payload: &Value) -> Vec<SubjectIds> {
        let evaluation = Evaluation::new(&self.programs, Some(payload));
        let declared = self.declaration.subjects.iter();
        declared.filter_map(|subject| subject_ids(subject, &evaluation).ok()?).collect()
    }

    /// The meanings of a payload as it was submitted.
    pub fn read(&self, payload: &Payload) -> Meanings {
        let (declaration, payload) = (&self.declaration, variable::value(payload));
        let evaluation = &Evaluation::new(&self.programs, payload.as_deref());
        let declared = declaration.meanings();
        let has = |name: &'static str| declared.contains(&name);
        let mime = declaration.mime.as_deref().map(|source| mail::read_mime(source, evaluation));
        let mime = mime.unwrap_or_else(|| Ok(mail::Mime::default()));

        let amount = declaration.amount.as_ref().map(|amount| money::read(amount, evaluation));
        let subjects = has("subjects").then(|| {
            let all = declaration.subjects.iter();
            all.filter_map(|subject| subject_ids(subject, evaluation).transpose()).collect()
        });
        let operation = declaration.operation.as_deref().map(|one| operation(one, evaluation));
        let recipients = has("recipients")
            .then(|| mail::recipients(&declaration.recipients, mime.as_ref()?, evaluation));
        let attachments = has("attachments")
            .then(|| mail::attachments(&declaration.attachments, mime.as_ref()?, evaluation));
        Meanings {
            amount: named("amount", amount),
            subjects: named("subjects", subjects),
            operation: named("operation", operation),
            recipients: named("recipients", recipients),
            attachments: named("attachments", attachments),
            database: Database::from_declaration(declaration),
            programs: self.known_programs.clone(),
            declared,
        }
    }
}

/// An id in the form that equal ids share; `None` if the value cannot be such an id.
#[must_use]
pub fn compared_id(id: &Value, compare: Comparison) -> Option<String> {
    match (id, compare) {
        (Value::String(text), Comparison::Exact) => Some(text.clone()),
        (Value::String(text), Comparison::IgnoreCase) => Some(text.to_lowercase()),
        _ => number(id).map(|number| number.to_string()),
    }
}

fn named<T>(name: &str, meaning: Meaning<T>) -> Meaning<T> {
    Some(meaning?.map_err(|why| format!("`{name}` cannot be computed: {why}")))
}

fn subject_ids(
    subject: &SubjectDeclaration,
    evaluation: &Evaluation<'_>,
) -> Result<Option<SubjectIds>, String> {
    let value = evaluation.value(&subject.id)?;
    if is_missing(&value) {
        return Ok(None);
    }
    let (name, compare) = (subject.name.clone(), subject.compare);
    let normalised = |id: &Value| {
        compared_id(id, compare).ok_or_else(|| {
            let or_string = if compare == Comparison::Numeric { "" } else { " or a string" };
            format!("the id of `{name}` is not a number{or_string}")
        })
    };
    let ids = leaves(&value).into_iter().map(normalised).collect::<Result<_, _>>()?;
    Ok(Some(SubjectIds { name, compare, ids, is_list: value.is_array() }))
}

fn operation(source: &str, evaluation: &Evaluation<'_>) -> Result<&'static str, String> {
    let value = evaluation.value(source)?;
    let word = value.as_str().unwrap_or_default();
    let known = OPERATIONS.into_iter().find(|known| known.eq_ignore_ascii_case(word));
    known.ok_or_else(|| format!("its value is not one of {}", OPERATIONS.join(", ")))
}
