//! The permission that an operation declares: a credential, roles and a scope.

use ledger::forms::Refusal;
use types::{IntentId, NamespaceId, Role};

use crate::response::problem::Problem;
use crate::response::refusals::refused;

/// Who may call an operation.
#[derive(Debug, Clone, Copy)]
pub struct Permission {
    /// What the caller presents.
    pub credential: Credential,
    /// Whether a key may have this role.
    pub allows: fn(Role) -> bool,
    /// What else the caller needs access to.
    pub scope: Scope,
    /// A sentence for the documentation, about a condition that the roles do not express.
    pub note: Option<&'static str>,
    /// The message for a caller with another role.
    pub(crate) refusal: &'static str,
    /// The error for a caller who names somebody else's intent.
    pub(crate) not_own: fn(Role, IntentId) -> Problem,
    /// Whether a majority must confirm the state by which a caller is refused.
    pub(crate) needs_quorum: bool,
    /// Whether the operation reaches its intent only through reads, each of which checks it.
    pub(crate) only_reads: bool,
}

/// What a caller presents. A session, an access token or a client certificate counts as a key.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Credential {
    /// Nothing.
    None,
    /// A key.
    Key,
    /// A key, or nothing if the node has open registration.
    KeyOrOpenRegistration,
    /// A key, or nothing if the node's audit tree is public.
    KeyOrPublicAudit,
    /// A key, or the token of the order in the path.
    KeyOrOrderToken,
    /// The token of an approval link.
    Link,
    /// A cookie or a signature, which the text describes. The HTTP server runs these operations.
    Other(&'static str),
}

/// What an operation is about.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Scope {
    /// The caller's namespace.
    Namespace,
    /// The whole cluster, so the caller must be in the namespace `default`.
    Cluster,
    /// The intent in the path or the body, whose content the caller reads or acts on.
    IntentContent,
    /// The intent in the path, of which the caller learns only that it exists.
    IntentExistence,
    /// The order in the path, and the content of its intent.
    Order,
}

impl Permission {
    /// Anybody, without a key.
    pub const OPEN: Self = Self::ANY_KEY.by(Credential::None);
    pub(crate) const ANY_KEY: Self = Self::role(|_| true, "");
    pub(crate) const READ_INTENT: Self =
        Self { only_reads: true, ..Self::ANY_KEY }.on(Scope::IntentContent).note(
            "It must be that of the intent's agent or worker, a reviewer, an auditor or an admin.",
        );
    pub(crate) const CHANGE_INTENT: Self = Self {
        not_own: |_, id| refused(&Refusal::NotYours { id }),
        note: Some("It must be that of the submitting agent, a reviewer or an admin."),
        ..Self::ANY_KEY.on(Scope::IntentContent)
    };
    pub(crate) const LINK: Self = Self::ANY_KEY.by(Credential::Link).on(Scope::IntentContent);
    /// The ledger decides who may report, because that changes with each claim.
    pub(crate) const REPORT: Self = Self::ANY_KEY
        .by(Credential::KeyOrOrderToken)
        .note("A key must be that of the order's worker, the submitting agent or an admin.");

    /// A key with one of some roles. Other keys get status 403 with this message.
    pub(crate) const fn role(allows: fn(Role) -> bool, refusal: &'static str) -> Self {
        Self {
            credential: Credential::Key,
            allows,
            scope: Scope::Namespace,
            note: None,
            refusal,
            not_own: |_, _| other_agent(),
            needs_quorum: true,
            only_reads: false,
        }
    }

    /// See [`Credential::Other`].
    pub const fn other(description: &'static str) -> Self {
        Self::ANY_KEY.by(Credential::Other(description))
    }

    pub(crate) const fn by(self, credential: Credential) -> Self {
        Self { credential, ..self }
    }

    pub(crate) const fn on(self, scope: Scope) -> Self {
        Self { scope, ..self }
    }

    pub(crate) const fn note(self, note: &'static str) -> Self {
        Self { note: Some(note), ..self }
    }

    pub(crate) const fn without_quorum(self) -> Self {
        Self { needs_quorum: false, ..self }
    }

    pub(crate) fn admits(&self, role: Role, namespace: NamespaceId) -> bool {
        (self.allows)(role) && (self.scope != Scope::Cluster || namespace == NamespaceId::DEFAULT)
    }

    pub(crate) fn refused(&self) -> Problem {
        Problem::forbidden(self.refusal)
    }
}

/// Whether a role may read policies, destinations and other settings.
pub(crate) fn may_inspect(role: Role) -> bool {
    role.may_read_all() || role == Role::Operator
}

pub(super) fn other_agent() -> Problem {
    Problem::forbidden("Cannot access intents from other agents")
}
