//! `require_approval_if_template_error: {patterns, fields}`: a person decides where a template was
//! not filled in. Bare, or without `patterns`, the defaults apply (`payloads::text::tokens`):
//! `crates/policy/policy-compiler/tests/merge-tags` has the texts that they are measured with.
//!
//! Every string of the payload is scanned after JSON decoding, keys are not. A `fields` entry
//! matches strings at or below that field, at any depth; list positions do not count. Text without
//! fields is always scanned, and a payload whose text cannot be read holds.

use alloc::string::String;
use alloc::vec::Vec;

use minicbor::{Decode, Encode};

/// The rule.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct RequireApprovalIfTemplateError {
    /// Globs; absent means the default patterns.
    #[n(0)]
    pub patterns: Option<Vec<String>>,
    /// Dot paths of fields; absent means all.
    #[n(1)]
    pub fields: Option<Vec<String>>,
}

impl RequireApprovalIfTemplateError {
    /// The rule's key in a document.
    pub const KEY: &'static str = "require_approval_if_template_error";
}
