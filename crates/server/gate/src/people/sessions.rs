//! Beginning and ending sessions of principals of the identity provider, and of API keys.

use ledger::forms::people::{Identity, KeySession, SignIn};
use ledger::forms::{Command, Reply};
use ledger::query;
use types::{AgentId, Digest, KeyId, LogTime, NamespaceId, Role};

use crate::errors::GateError;
use crate::handle::Gate;
use crate::intents::attempts::TRIES_MAX;
use crate::people::access::session_digest;
use crate::people::caller::{Caller, CommandReply};

/// What a verified token of the identity provider says, mapped to the gate's terms.
#[derive(Debug, Clone)]
pub struct NewSession {
    /// The name of the namespace.
    pub namespace: String,
    /// The provider.
    pub issuer: String,
    /// The id there.
    pub subject: String,
    /// The name that people see.
    pub name: String,
    /// The verified address: principals with the same owner are one person.
    pub owner: Option<String>,
    /// See [`Identity::has_address`].
    pub has_address: bool,
    /// See [`Identity::issued_at`].
    pub issued_at: Option<u64>,
    /// The provider's `sid`.
    pub provider_session: Option<String>,
    /// See [`SignIn::is_bearer`].
    pub is_bearer: bool,
    /// The role.
    pub role: Role,
    /// The groups at the provider.
    pub groups: Vec<String>,
    /// SHA-256 of the session's token.
    pub token_hash: Digest,
    /// When the session ends.
    pub expires_at: LogTime,
}

impl Gate {
    /// Creates or updates the principal, and begins its session; again for the same token, it
    /// changes nothing. The answer is [`Reply::Agent`], or a refusal.
    ///
    /// # Errors
    /// [`GateError`]. A token of an unknown namespace or an inactive principal is refused before it
    /// reaches the log.
    pub async fn sign_in(&self, session: NewSession) -> Result<CommandReply, GateError> {
        let NewSession {
            issuer, subject, name, owner, role, groups, token_hash, expires_at, ..
        } = session;
        let NewSession { has_address, issued_at, is_bearer, .. } = session;
        let provider_session = session.provider_session.map(|sid| session_digest(&issuer, &sid));
        let identity =
            Identity { issuer, subject, groups, has_address, issued_at, ..Identity::default() };
        let namespace = self.before_deciding(|state| {
            let found = query::namespace_by_name(state, &session.namespace)?;
            let unknown = "the claims map to a namespace that does not exist; ask an admin";
            let namespace = found.ok_or_else(|| GateError::Forbidden(unknown.into()))?;
            match query::principal_of(state, namespace, &identity)? {
                Some(row) if !row.may_sign_in(&identity, is_bearer) => {
                    Err(GateError::Inactive(row.status.name()))
                }
                _ => Ok(namespace),
            }
        });
        let namespace = namespace.await?;
        for _ in 0..TRIES_MAX {
            let (agent, key) = (AgentId(self.ids.next()), KeyId(self.ids.next()));
            let (identity, name, owner) = (identity.clone(), name.clone(), owner.clone());
            let command = SignIn {
                identity,
                name,
                owner,
                role,
                agent,
                key,
                token_hash,
                expires_at,
                provider_session,
                is_bearer: Some(is_bearer),
            };
            let answer = self.without_key(namespace, Command::SignIn(Box::new(command))).await?;
            if answer.reply != Reply::IdTaken {
                return Ok(answer);
            }
        }
        Err(GateError::NoFreeId)
    }

    /// Ends the caller's session, on every node.
    ///
    /// # Errors
    /// [`GateError`]; refusals are answers.
    pub async fn sign_out(&self, caller: &Caller) -> Result<CommandReply, GateError> {
        self.command(caller, None, Command::SignOut).await
    }

    /// Whether a session of an API key has expired, or this node knows of its sign-out.
    ///
    /// # Errors
    /// [`GateError::Fault`].
    pub fn is_key_session_over(&self, session: &KeySession) -> Result<bool, GateError> {
        let (has_ended, progress) =
            self.look(|state, _| Ok(query::is_nonce_used(state, &session.digest)?))?;
        Ok(has_ended || progress.time.max(self.now()) >= session.expires_at)
    }

    /// Ends a session of an API key, on every node.
    ///
    /// # Errors
    /// [`GateError`].
    pub async fn end_key_session(&self, session: KeySession) -> Result<CommandReply, GateError> {
        self.without_key(NamespaceId::CLUSTER, Command::EndKeySession(session)).await
    }
}
