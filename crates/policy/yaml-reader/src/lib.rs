//! Reads the YAML that people write: policies, their tests, destinations, channels and sinks.
//!
//! Promise: a [`Problem`] names its file, line and column, and the nearest valid word if any.

pub mod duration;
mod node;
mod policy_file;
mod problem;
mod report;

pub use node::{LEADING_TAG, Node, plain_yaml, position, read as read_tree};
pub use policy_file::{LISTS, read_policy};
pub use problem::{Problem, distance, nearest};
pub use report::{Fields, Report};
