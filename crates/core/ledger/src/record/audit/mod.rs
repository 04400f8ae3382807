//! Recording the audit log: its leaves, their labels, and the signed heads of its tree.

mod labels;
pub(crate) mod leaves;
mod tree;
