//! What can be known about an expression before it runs.
//!
//! Each part gets a [`Shape`], which describes its possible values. Each condition also gets the
//! [`Cases`] in which it is true, and those in which it is false.
//! Invariant: both err on the side of too many values, so what they rule out cannot happen.

mod calls;
mod cases;
mod comparisons;
mod shape;
pub mod spelling;
mod texts;
mod walk;

pub use cases::{Bound, Cases, Scalar};
pub use comparisons::Comparison;
pub use shape::{Form, Shape, TextRule, Type};
pub use walk::{Analysis, EACH, FieldRead, Finding, analyse};
