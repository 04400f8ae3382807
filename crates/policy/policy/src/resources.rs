//! The durable form of declared resources: the schema of a payload, and what its fields mean.
//!
//! Schemas and expressions are stored as text. Replicas only judge the [`DeclarationFault`] that
//! the node which took the request has found with them.

use alloc::collections::BTreeMap;
use alloc::string::String;
use alloc::vec::Vec;

use minicbor::{Decode, Encode};
use types::{Outcome, Reason, RuleSource, SourceLocation};

/// The values of `operation`.
pub const OPERATIONS: [&str; 7] =
    ["read", "create", "update", "upsert", "delete", "merge", "other"];

/// The values of `dialect`.
pub const DIALECTS: &[&str] =
    &["generic", "postgres", "mysql", "sqlite", "sqlserver", "snowflake", "bigquery"];

/// The variables that expressions have in a set that declares resources.
pub const MEANING_VARIABLES: [&str; 6] =
    ["amount", "currency", "subjects", "operation", "attachments", "declared"];

/// An entry of the top-level `resources`. Each meaning is an expression over `payload`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Encode, Decode)]
pub struct ResourceDeclaration {
    /// A resource or a glob over resources.
    #[n(0)]
    pub resource: String,
    /// Index into [`crate::PolicySet::documents`].
    #[n(1)]
    pub document: u32,
    /// Line, from 1.
    #[n(2)]
    pub line: u32,
    /// The JSON Schema of the payload, as JSON.
    #[n(3)]
    pub schema: Option<String>,
    /// The money that the write moves.
    #[n(4)]
    pub amount: Option<AmountDeclaration>,
    /// Whom or what the write is about.
    #[n(5)]
    pub subjects: Vec<SubjectDeclaration>,
    /// Gives one of [`OPERATIONS`].
    #[n(6)]
    pub operation: Option<String>,
    /// Each gives e-mail addresses.
    #[n(7)]
    pub recipients: Vec<String>,
    /// Each gives attached files.
    #[n(8)]
    pub attachments: Vec<String>,
    /// Gives a whole mail, which has further recipients and attachments.
    #[n(9)]
    pub mime: Option<String>,
    /// One of [`DIALECTS`].
    #[n(10)]
    pub dialect: Option<String>,
    /// The SQL functions that only read, besides the dialect's own.
    #[cbor(n(11), skip_if = "Vec::is_empty")]
    pub harmless_functions: Vec<String>,
    /// The programs that the rules on its command lines know.
    #[n(12)]
    pub programs: Option<KnownPrograms>,
}

/// The `programs` of a resource. Both lists are sorted.
#[derive(Debug, Clone, Default, PartialEq, Eq, Encode, Decode)]
pub struct KnownPrograms {
    /// A command may begin where the arguments of another program name one of these.
    #[n(0)]
    pub known: Vec<String>,
    /// After one of these, the arguments are only data.
    #[n(1)]
    pub stop_words: Vec<String>,
}

/// The `amount` of a resource.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct AmountDeclaration {
    /// The expression of the number.
    #[n(0)]
    pub value: String,
    /// The expression of the currency's code.
    #[n(1)]
    pub currency: String,
    /// Whether the number counts minor units, such as cents.
    #[n(2)]
    pub is_minor: bool,
    /// The decimals of the currencies for which the target does not follow ISO 4217.
    #[n(3)]
    pub decimals: BTreeMap<String, u32>,
}

/// An entry of a resource's `subjects`.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct SubjectDeclaration {
    /// Expressions refer to it as `subjects.NAME`.
    #[n(0)]
    pub name: String,
    /// The expression of its id, or of a list of ids.
    #[n(1)]
    pub id: String,
    /// Which ids are the same.
    #[n(2)]
    pub compare: Comparison,
}

/// How the target compares the ids of a subject.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
#[cbor(index_only)]
pub enum Comparison {
    /// Character by character.
    #[n(0)]
    Exact,
    /// Without regard to letter case.
    #[n(1)]
    IgnoreCase,
    /// As numbers, so that `007` is `7`.
    #[n(2)]
    Numeric,
}

/// Why the declarations stop an intent.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct DeclarationFault {
    /// Which check failed.
    #[n(0)]
    pub kind: FaultKind,
    /// The explanation for the agent and for reviewers.
    #[n(1)]
    pub message: String,
    /// The declaration, or `resources_complete`.
    #[n(2)]
    pub place: SourceLocation,
}

/// The checks that declarations add.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
#[cbor(index_only)]
pub enum FaultKind {
    /// The payload does not fit the schema. No rule was evaluated.
    #[n(0)]
    Schema,
    /// A meaning cannot be computed.
    #[n(1)]
    Meaning,
    /// The resource needs a declaration of its own.
    #[n(2)]
    Undeclared,
}

impl ResourceDeclaration {
    /// The source of each of its expressions.
    pub fn expressions(&self) -> impl Iterator<Item = &str> {
        let amount = self.amount.iter().flat_map(|amount| [&amount.value, &amount.currency]);
        let subjects = self.subjects.iter().map(|subject| &subject.id);
        let mail = self.recipients.iter().chain(&self.attachments).chain(&self.mime);
        amount.chain(subjects).chain(&self.operation).chain(mail).map(String::as_str)
    }

    /// The names of the meanings that it declares.
    #[must_use]
    pub fn meanings(&self) -> Vec<&'static str> {
        let all = [
            self.amount.is_some().then_some("amount"),
            (!self.subjects.is_empty()).then_some("subjects"),
            self.operation.is_some().then_some("operation"),
            (self.mime.is_some() || !self.recipients.is_empty()).then_some("recipients"),
            (self.mime.is_some() || !self.attachments.is_empty()).then_some("attachments"),
        ];
        all.into_iter().flatten().collect()
    }
}

impl DeclarationFault {
    /// It is a built-in reason, so no standing approval overrules it.
    pub(crate) fn reason(&self) -> Reason {
        let (rule, outcome) = match self.kind {
            FaultKind::Schema => ("schema", Outcome::Block),
            FaultKind::Meaning => ("meaning", Outcome::Hold),
            FaultKind::Undeclared => ("undeclared_resource", Outcome::Hold),
        };
        Reason {
            source: RuleSource::System,
            rule: rule.into(),
            outcome,
            message: self.message.clone(),
            place: self.place.clone(),
            hits: Vec::new(),
            hits_total: 0,
            identity: None,
        }
    }
}
