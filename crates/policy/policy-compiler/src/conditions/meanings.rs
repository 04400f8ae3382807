//! The meanings of a payload as variables of expressions.

use std::cell::OnceCell;

use expression::{EvalError, Value as Operand};
use payloads::meanings::{Meaning, Meanings, SubjectIds};
use serde_json::Value;

/// The variables that are lists or maps. They are built once, however often a rule reads them.
#[derive(Default)]
pub(super) struct MeaningVariables {
    declared: OnceCell<Value>,
    subjects: OnceCell<Value>,
    attachments: OnceCell<Value>,
}

impl MeaningVariables {
    /// The value of one of [`policy::resources::MEANING_VARIABLES`].
    pub(super) fn get<'v>(
        &'v self,
        name: &str,
        meanings: Option<&'v Meanings>,
    ) -> Result<Operand<'v>, EvalError> {
        let money = || known("amount", meanings.map(|all| &all.amount)).map(Option::as_ref);
        Ok(match name {
            "amount" => {
                money()?.map_or(Operand::NULL, |one| Operand::from_number(one.value.clone()))
            }
            "currency" => money()?.map_or(Operand::NULL, |one| Operand::from_text(&one.currency)),
            "operation" => {
                let operation = known(name, meanings.map(|all| &all.operation))?;
                Operand::from_text(operation)
            }
            "subjects" => {
                let all = known(name, meanings.map(|all| &all.subjects))?;
                Operand::from_json(self.subjects.get_or_init(|| all.iter().map(member).collect()))
            }
            "attachments" => {
                let names = known(name, meanings.map(|all| &all.attachments))?;
                Operand::from_json(self.attachments.get_or_init(|| names.clone().into()))
            }
            "declared" => {
                let names = meanings.into_iter().flat_map(|all| &all.declared);
                Operand::from_json(self.declared.get_or_init(|| names.copied().collect()))
            }
            _ => return Err(EvalError::new(format!("`{name}` is not available"))),
        })
    }
}

fn known<'m, T>(name: &str, meaning: Option<&'m Meaning<T>>) -> Result<&'m T, EvalError> {
    match meaning.and_then(Option::as_ref) {
        Some(result) => result.as_ref().map_err(EvalError::new),
        None => Err(EvalError::new(format!("this resource does not declare its `{name}`"))),
    }
}

fn member(subject: &SubjectIds) -> (String, Value) {
    let value = match subject.ids.as_slice() {
        [id] if !subject.is_list => id.as_str().into(),
        ids => ids.into(),
    };
    (subject.name.clone(), value)
}
