//! Blocking conditions on rollbacks.
//!
//! A rollback has only the values to restore. It lacks the other fields of the original intent, and
//! what the agent said about it, so a person decides where a condition depends on those.

use policy::facts::Finding;

use super::compiled::Expression;
use super::evaluator::Evaluator;
use super::variables::REQUEST_VARIABLES;

impl Evaluator<'_> {
    /// What a `block_when` finds. A condition such as `!has(metadata.ticket)` is true of every
    /// rollback, so it does not block one unless it names `rollback`.
    pub(crate) fn blocking_condition(&self, condition: &Expression) -> Finding {
        let finding = self.condition(condition);
        let may_be_unintended = self.variables.view.get().is_rollback
            && matches!(finding, Finding::Found(_))
            && !condition.uses("rollback")
            && REQUEST_VARIABLES.iter().any(|name| condition.uses(name));
        if !may_be_unintended {
            return finding;
        }
        self.variables.hides_request.set(true);
        let finding = self.condition(condition);
        self.variables.hides_request.set(false);
        finding
    }

    /// Ends a scope, and returns its [`policy::facts::ScopeFacts::may_lack_values`].
    pub(crate) fn end_scope(&self) -> bool {
        !self.was_interrupted.take() && self.variables.view.get().is_rollback
    }
}
