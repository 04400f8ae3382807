//! The facts of rules with expressions: conditions, budgets and order rules, and their look-ups.
//!
//! Everything here runs on the node that takes the request. Nothing is read from outside: a look-up
//! without an answer is noted as wanted, and the caller extracts the facts again once it has one.
//! Invariant: an expression that cannot be evaluated never allows, and no message contains a value
//! that was looked up.

mod amount;
mod approvers;
mod before;
mod bindings;
mod bounds;
mod charges;
mod compiled;
mod currency;
mod evaluator;
mod evidence;
mod meanings;
mod records;
mod rollback;
mod trace;
mod variables;

pub use amount::quantity_from_json;
pub use bounds::CompiledBounds;
pub(crate) use charges::{CANNOT_RUN, CompiledBudget, CompiledOrder};
pub(crate) use compiled::{Declarations, Expression, ITEM, VARIABLES};
pub(crate) use evaluator::Evaluator;
