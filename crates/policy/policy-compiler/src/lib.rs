//! The compiler of policies, and the engine that makes the facts of an intent.
//!
//! Both run on the node that takes a request: documents become a [`policy::PolicySet`], and an
//! intent becomes [`policy::Facts`]. Replicas only judge, with [`policy`].
//! Invariant: a rule that errs never allows.

// The helpers of `tests/` name the crate; here they mean this one.
#[cfg(test)]
extern crate self as policy_compiler;

mod compile;
mod conditions;
mod engine;
mod expressions;
mod lint;
mod near;
pub mod profiles;
mod resources;
mod risk;
mod rules;
mod schema;
pub mod test_file;

#[cfg(test)]
#[path = "../tests/common/mod.rs"]
mod common;

pub use compile::{
    Compiled, SourceFile, beyond_groups, beyond_people, compile, is_policy_file, people_needed,
    policy_id, reindented, reviser_notes,
};
pub use conditions::{CompiledBounds, quantity_from_json};
pub use engine::{Engine, ROLLBACK_HINTS};
pub use lint::Traffic;
pub use near::folded_name;
pub use rules::overwritten::holds_overwriting;
pub use schema::schema_fault;
