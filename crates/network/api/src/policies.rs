//! Policy documents and their versions.

mod backtests;

use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};
use utoipa::ToSchema;

pub use self::backtests::*;
use crate::common::{Diagnostic, present};

/// The active policies.
#[derive(Debug, Clone, Default, Serialize, Deserialize, ToSchema)]
pub struct PolicyList {
    /// The ids of the documents.
    pub policies: Vec<String>,
    /// The version of the set of documents. Send it in `If-Match` to make a change only if the set
    /// is still at this version.
    pub version: u64,
    /// The digest of the whole set of documents.
    #[schema(required)]
    pub digest: Option<String>,
    /// When this version was applied.
    #[schema(required, format = DateTime)]
    pub applied_at: Option<String>,
    /// The id of the admin who applied this version.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub applied_by: Option<String>,
    /// Where the documents came from, such as a commit.
    #[serde(default, deserialize_with = "present", skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>)]
    pub origin: Option<Option<String>>,
    /// The names of the gates in the set.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub gates: Option<Vec<String>>,
    /// The names of the gates in shadow mode, which `gates` does not list.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub shadow_gates: Vec<String>,
}

/// A policy document as it was written.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct Policy {
    /// The id of the document.
    pub id: String,
    /// The file name of the document.
    pub file: String,
    /// The text of the document.
    pub yaml: String,
    /// The version of the set of documents. Send it in `If-Match` to make a change only if the set
    /// is still at this version.
    pub version: u64,
    /// The digest of the document.
    pub digest: String,
    /// When this version was applied.
    #[schema(format = DateTime)]
    pub applied_at: String,
}

/// A page of the change history of a policy document.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct PolicyVersions {
    /// The id of the document.
    pub id: String,
    /// The versions, newest first.
    pub versions: Vec<PolicyVersion>,
    /// The number of items in this response.
    pub count: usize,
    /// Send this as `before` to get the next page. It is null on the last page.
    #[schema(required)]
    pub next: Option<u64>,
}

/// One change of a policy document.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct PolicyVersion {
    /// The version of the set of documents.
    pub version: u64,
    /// The digest of the document.
    #[schema(required)]
    pub digest: Option<String>,
    /// Whether this version deleted the document.
    pub deleted: bool,
    /// The digest of the whole set of documents.
    pub set_digest: String,
    /// When this version was applied.
    #[schema(format = DateTime)]
    pub applied_at: String,
    /// The id of the admin who applied this version.
    pub applied_by: String,
    /// Where the documents came from, such as a commit.
    #[schema(required)]
    pub origin: Option<String>,
}

/// A set of policies that replaces the active one.
#[derive(Debug, Clone, Default, Serialize, Deserialize, ToSchema)]
pub struct PoliciesRequest {
    /// The YAML documents by id.
    #[schema(value_type = HashMap<String, String>)]
    pub policies: Map<String, Value>,
    /// Where the documents came from, such as a commit.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub origin: Option<String>,
    /// Whether to accept, with a warning, a rule whose groups have too few members. Nobody can
    /// approve its intents until they have enough.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub allow_missing_members: Option<bool>,
}

/// The policies after a change.
#[derive(Debug, Clone, Default, Serialize, Deserialize, ToSchema)]
pub struct PoliciesApplied {
    /// The ids of all documents, if the whole set was replaced.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub policies: Option<Vec<String>>,
    /// The id of the document, if only one was changed.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub id: Option<String>,
    /// Present if the document was deleted.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub deleted: bool,
    /// The version of the set of documents. Send it in `If-Match` to make a change only if the set
    /// is still at this version.
    pub version: u64,
    /// The digest of the whole set of documents.
    pub digest: String,
    /// Whether the set differs from the previous one.
    pub changed: bool,
    /// The names of the gates in the set.
    pub gates: Vec<String>,
    /// The names of the gates in shadow mode, which `gates` does not list.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub shadow_gates: Vec<String>,
    /// Problems in the documents that did not stop the change.
    pub warnings: Vec<Diagnostic>,
}
