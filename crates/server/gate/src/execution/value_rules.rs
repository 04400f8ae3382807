//! The rules on cleared and changed values that a SQL statement has passed with its preview.
//!
//! A statement computes its values when it runs, and by then the data may have changed. Comparing
//! its rows with the preview would stop every update of a busy row, so the executor checks only
//! that these rules still have no objection.

use ledger::query;
use policy::RuleKind;
use policy_compiler::holds_overwriting;
use types::OverwrittenField;

use crate::errors::GateError;
use crate::execution::run::Work;
use crate::handle::Gate;

/// The rules that had no objection to the values in a statement's preview.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct ValueRules(Vec<RuleKind>);

impl ValueRules {
    /// Whether there is nothing to check.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Whether one of them would hold a statement that overwrites these fields.
    #[must_use]
    pub fn object_to(&self, overwritten: &[OverwrittenField]) -> bool {
        self.0.iter().any(|rule| holds_overwriting(rule, overwritten) == Some(true))
    }
}

impl Gate {
    /// The rules in force that a statement passes with the preview of this number.
    ///
    /// # Errors
    /// [`GateError::Fault`].
    pub fn value_rules(&self, work: &Work, preview: u32) -> Result<ValueRules, GateError> {
        let (namespace, intent) = (work.namespace, work.head.id);
        let (rows, _) =
            self.look(|state, _| Ok(query::preview_rows(state, namespace, intent, preview, 0)?))?;
        let Some(previewed) = rows.overwritten() else { return Ok(ValueRules::default()) };
        let engine = self.engines.in_force(self.log.as_ref(), namespace)?.engine;
        let scopes = engine.coverage(&work.content.proposal).scopes;
        let rules = scopes.iter().flat_map(|scope| engine.set().rules_of(*scope));
        let passed = rules.filter(|rule| holds_overwriting(&rule.kind, previewed) == Some(false));
        Ok(ValueRules(passed.map(|rule| rule.kind.clone()).collect()))
    }
}
