//! Validation of documents by the components that use them.

use std::fmt;
use std::sync::Arc;

use types::{Channel, Destination, Sink};
use yaml_reader::Problem;

/// Whether the configuration declares a secret for a namespace, both by name.
pub type SecretDeclared = Arc<dyn Fn(&str, &str) -> bool + Send + Sync>;

/// A connector's error about a destination, such as an invalid template; it begins with the field,
/// as in `request.body: …`.
pub type CheckDestination = Arc<dyn Fn(&Destination) -> Result<(), String> + Send + Sync>;

/// This node's error about a channel, such as a secret that its host must not receive.
pub type CheckChannel = Arc<dyn Fn(&Channel) -> Result<(), String> + Send + Sync>;

/// This node's error about a sink, such as an undeclared file; takes the namespace's name.
pub type CheckSink = Arc<dyn Fn(&Sink, &str) -> Result<(), String> + Send + Sync>;

/// This node's error about a webhook's URL, such as an address that agents must not reach.
pub type CheckWebhook = Arc<dyn Fn(&str) -> Result<(), String> + Send + Sync>;

/// This node's checks for documents and webhook URLs, in addition to their syntax.
#[derive(Clone)]
pub struct DocumentChecks {
    /// Which secrets a document may refer to.
    pub secret_declared: SecretDeclared,
    /// Whether a connector could use a destination.
    pub check_destination: Option<CheckDestination>,
    /// Whether a channel can be notified.
    pub check_channel: Option<CheckChannel>,
    /// Whether a sink can receive the audit log.
    pub check_sink: Option<CheckSink>,
    /// Whether a webhook can be notified.
    pub check_webhook: Option<CheckWebhook>,
}

/// What a check of documents found.
#[derive(Debug, Default)]
pub struct Findings {
    /// Why a change would be refused, or a look-up would fail.
    pub problems: Vec<Problem>,
    /// Probable mistakes that would not stop a change.
    pub warnings: Vec<Problem>,
}

impl Default for DocumentChecks {
    /// No secret is declared, and all other checks pass.
    fn default() -> Self {
        Self {
            secret_declared: Arc::new(|_, _| false),
            check_destination: None,
            check_channel: None,
            check_sink: None,
            check_webhook: None,
        }
    }
}

impl fmt::Debug for DocumentChecks {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("DocumentChecks").finish_non_exhaustive()
    }
}
