//! The rules of a set that have expressions, compiled, and their part of an intent's facts.

use policy::budgets::{Mark, Order};
use policy::facts::Finding;
use policy::rules::RuleKind;
use policy::set::Rule;
use types::Digest;

use crate::conditions::{CompiledBudget, CompiledOrder, Declarations, Evaluator, Expression};

/// The compiled expressions of one rule.
pub(crate) enum RuleExpressions {
    Condition(Expression),
    Budget(Box<CompiledBudget>),
    Order(CompiledOrder),
    /// One for each `from` of a `require_approvals`.
    Approvers(Vec<Expression>),
}

impl RuleExpressions {
    /// `None` for a rule without expressions.
    pub(crate) fn new(kind: &RuleKind, scope: &Digest, declared: &Declarations) -> Option<Self> {
        Some(match kind {
            RuleKind::Condition(rule) => Self::Condition(declared.compile(&rule.source)),
            RuleKind::Budget(rule) => {
                Self::Budget(Box::new(CompiledBudget::new(rule, scope, declared)))
            }
            RuleKind::Order(rule) => Self::Order(CompiledOrder::new(rule, &rule.same, declared)),
            RuleKind::RequireApprovals(rule) if !rule.from.is_empty() => {
                Self::Approvers(rule.from.iter().map(|one| declared.compile(&one.source)).collect())
            }
            _ => return None,
        })
    }

    pub(crate) fn all(&self) -> Vec<&Expression> {
        match self {
            Self::Condition(expression) => vec![expression],
            Self::Budget(budget) => budget.expressions().collect(),
            Self::Order(order) => order.expressions().collect(),
            Self::Approvers(all) => all.iter().collect(),
        }
    }

    /// What the rule finds in the intent.
    pub(crate) fn facts(&self, kind: &RuleKind, evaluator: &Evaluator<'_>) -> Finding {
        match (self, kind) {
            (Self::Condition(expression), kind) if kind.blocks() => {
                evaluator.blocking_condition(expression)
            }
            (Self::Condition(expression), _) => evaluator.condition(expression),
            (Self::Budget(compiled), RuleKind::Budget(rule)) => compiled.facts(rule, evaluator),
            (Self::Order(compiled), RuleKind::Order(rule)) => compiled.facts(rule, evaluator),
            (Self::Approvers(all), RuleKind::RequireApprovals(rule)) => {
                evaluator.nominations(&rule.from, all)
            }
            _ => unreachable!("expressions are compiled from their own rule"),
        }
    }
}

/// The order rules of a set, as the earlier intents meet them.
pub(crate) struct Watchers(Vec<(Order, CompiledOrder)>);

impl Watchers {
    pub(crate) fn new<'s>(rules: impl Iterator<Item = &'s Rule>, declared: &Declarations) -> Self {
        let mut all: Vec<(Order, CompiledOrder)> = Vec::new();
        for rule in rules {
            let RuleKind::Order(order) = &rule.kind else { continue };
            // Rules that look for the same marks share them, for the longest of their windows.
            match all.iter_mut().find(|(other, _)| other.group() == order.group()) {
                Some((other, _)) => other.within_ms = other.within_ms.max(order.within_ms),
                None => {
                    all.push((order.clone(), CompiledOrder::new(order, &order.same_as, declared)));
                }
            }
        }
        Self(all)
    }

    /// Whether an intent to this resource leaves marks.
    pub(crate) fn watch(&self, resource: &str) -> bool {
        self.0.iter().any(|(order, _)| order.watches(resource))
    }

    /// The marks that an intent to this resource leaves. What it only `resembles` can hold a later
    /// intent, but proves nothing to `require_earlier`.
    pub(crate) fn marks(
        &self,
        resource: &str,
        resembles: &[String],
        evaluator: &Evaluator<'_>,
    ) -> Vec<Mark> {
        let watching = self.0.iter().filter(|(order, _)| {
            order.watches(resource)
                || (!order.is_required && resembles.iter().any(|name| order.watches(name)))
        });
        watching.flat_map(|(order, compiled)| compiled.marks(order, evaluator)).collect()
    }
}
