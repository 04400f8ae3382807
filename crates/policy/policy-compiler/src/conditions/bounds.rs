//! The condition and the total of a standing approval, evaluated for one intent.
//!
//! Invariant: an intent is within the bounds only if the condition is true for every record and
//! every amount is known. An error here never changes what policy says about the intent.

use policy::bindings::BoundBy;
use policy::budgets::Quantity;
use policy::facts::BoundsCheck;
use types::StandingId;

use super::amount::Rounding;
use super::charges::amount_of;
use super::compiled::{Declarations, Expression};
use super::evaluator::{Evaluator, ForRecord};
use super::records;

/// The compiled expressions of one standing approval.
pub struct CompiledBounds {
    standing: StandingId,
    condition: Option<Expression>,
    sum: Option<Expression>,
}

impl CompiledBounds {
    pub(crate) fn new(
        standing: StandingId,
        (condition, sum): (Option<&str>, Option<&str>),
        declarations: &Declarations,
    ) -> Self {
        let compile = |source| declarations.compile(source);
        Self { standing, condition: condition.map(compile), sum: sum.map(compile) }
    }

    pub(crate) fn check(&self, evaluator: &Evaluator<'_>) -> BoundsCheck {
        let had_failed = evaluator.has_failed.get();
        // Both are evaluated, so that their look-ups are wanted together.
        let is_met = self.condition.as_ref().is_none_or(|condition| is_true(condition, evaluator));
        // The condition is checked again before the run, but the amount is booked only once.
        evaluator.end_rule(false, || BoundBy::Standing(self.standing));
        let amount = self.sum.as_ref().map_or(Some(Quantity::ZERO), |sum| total(sum, evaluator));
        evaluator.has_failed.set(had_failed);
        evaluator.end_rule(true, || BoundBy::Standing(self.standing));
        BoundsCheck { standing: self.standing, amount: amount.filter(|_| is_met) }
    }
}

fn is_true(condition: &Expression, evaluator: &Evaluator<'_>) -> bool {
    let mut is_always_true = true;
    let is_known = run(condition, evaluator, &mut |position, _, steps| {
        is_always_true &= evaluator.test(condition, position, steps)?;
        Ok(())
    });
    is_known && is_always_true
}

fn total(sum: &Expression, evaluator: &Evaluator<'_>) -> Option<Quantity> {
    let mut total = Quantity::ZERO;
    let is_known = run(sum, evaluator, &mut |position, _, steps| {
        total = total.plus(amount_of(sum, None, Rounding::Up, evaluator, position, steps)?);
        Ok(())
    });
    is_known.then_some(total)
}

/// Runs an expression once, or for each record if it reads one. Returns whether it ran at least
/// once, and without an error.
fn run(expression: &Expression, evaluator: &Evaluator<'_>, each: &mut ForRecord<'_>) -> bool {
    let (fields, mut has_run) = (&expression.record_fields, false);
    let per_record = expression.is_per_record().then_some(fields);
    let error = evaluator.for_each(per_record, &mut |position, path, steps| {
        has_run = true;
        each(position, path, steps)?;
        position.record.map_or(Ok(()), |record| records::check_nothing_hidden(record, fields))
    });
    has_run && error.is_none()
}
