//! Policy from the outside: documents in, judgements out.
#![cfg(test)]

#[path = "../common/mod.rs"]
mod common;

mod approvers;
mod bounds;
mod budget_amounts;
mod conditions;
mod declared_variables;
mod describe;
mod documents;
mod gates;
mod golden;
mod incidents;
mod indentation;
mod json;
mod keys;
mod launchers;
mod lint;
mod long_lists;
mod lookups;
mod mails;
mod manual;
mod merge_tags;
mod named;
mod near;
mod reference;
mod released;
mod repetition;
mod schemas;
mod shapes;
mod shell;
mod spelled_paths;
mod sql;
mod stray_controls;
mod unicode_forms;
mod words;
