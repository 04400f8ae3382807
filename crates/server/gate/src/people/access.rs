//! Refused sign-ins, and logouts by the identity provider.
//!
//! Invariant: what would not change the ledger is not proposed, however often it is sent.

use ledger::decide;
use ledger::forms::access::{AgentRow, ChangeAccess, Logout, RefusalCause, RefusedSignIn};
use ledger::forms::people::{Identity, SaltedReason};
use ledger::forms::{Command, RequestKey};
use ledger::query::{self, Read};
use types::{Digest, LogTime, NamespaceId};

use crate::errors::GateError;
use crate::handle::Gate;
use crate::ids::salt;
use crate::people::caller::{Caller, CommandReply};
use crate::people::directory::Directory;

/// What a verified logout token says.
#[derive(Debug, Clone)]
pub struct ProviderLogout {
    /// The provider.
    pub issuer: String,
    /// The token's `jti`.
    pub id: String,
    /// Whose sessions end.
    pub subject: Option<String>,
    /// Which of the provider's sessions has ended.
    pub provider_session: Option<String>,
    /// When the token expires.
    pub expires_at: LogTime,
}

impl Gate {
    /// Records a refused sign-in in each namespace that knows the subject, or else in `default`. A
    /// person without a role is suspended there, with their API keys.
    ///
    /// # Errors
    /// [`GateError`].
    pub async fn record_refusal(
        &self,
        identity: Identity,
        name: String,
        cause: RefusalCause,
    ) -> Result<(), GateError> {
        let refusal = RefusedSignIn { identity, name, cause, salt: salt(), key_holders: None };
        let now = self.now();
        let changes = self.before_deciding(|state| {
            let known = principals(state, &refusal.identity)?;
            let default = known.is_empty().then_some((NamespaceId::DEFAULT, None));
            let known = known.into_iter().map(|(namespace, row)| (namespace, Some(row)));
            let mut changes = Vec::new();
            for (namespace, person) in known.chain(default) {
                if !decide::refusal_has_effect(state, namespace, &refusal, now)? {
                    continue;
                }
                let mut refusal = refusal.clone();
                if let Some(person) = person {
                    refusal.key_holders = Some(Directory::read(state, namespace)?.keys_of(&person));
                }
                changes.push((namespace, ChangeAccess::Refused(refusal)));
            }
            Ok(changes)
        });
        self.change_access(changes.await?).await
    }

    /// Ends the sessions that a logout token names, in every namespace.
    ///
    /// # Errors
    /// [`GateError`].
    pub async fn log_out(&self, token: &ProviderLogout) -> Result<(), GateError> {
        let ProviderLogout { issuer, id, expires_at, .. } = token;
        let sid = token.provider_session.as_ref().map(|sid| session_digest(issuer, sid));
        let changes = self.before_deciding(|state| {
            let holders = match token.subject.clone() {
                Some(subject) => {
                    let issuer = issuer.clone();
                    principals(state, &Identity { issuer, subject, ..Identity::default() })?
                }
                None => holders(state, sid)?,
            };
            let mut changes = Vec::new();
            for (namespace, AgentRow { id: agent, .. }) in holders {
                let whose = format!("logout token of {agent} in {}", namespace.0);
                let token = Digest::of_parts(&[whose.as_bytes(), id.as_bytes()]);
                let logout =
                    Logout { agent, provider_session: sid, token, expires_at: *expires_at };
                if decide::logout_has_effect(state, &logout)? {
                    changes.push((namespace, ChangeAccess::LoggedOut(logout)));
                }
            }
            Ok(changes)
        });
        self.change_access(changes.await?).await
    }

    /// Erases the names in refused sign-ins, which are given by their sequence numbers.
    ///
    /// # Errors
    /// [`GateError`]; refusals are answers.
    pub async fn redact_refusals(
        &self,
        caller: &Caller,
        entries: Vec<u64>,
        reason: String,
        request_key: Option<RequestKey>,
    ) -> Result<CommandReply, GateError> {
        let change = ChangeAccess::Redact(entries, SaltedReason { text: reason, salt: salt() });
        self.command(caller, request_key, Command::ChangeAccess(Box::new(change))).await
    }

    async fn change_access(
        &self,
        changes: Vec<(NamespaceId, ChangeAccess)>,
    ) -> Result<(), GateError> {
        for (namespace, change) in changes {
            self.without_key(namespace, Command::ChangeAccess(Box::new(change))).await?;
        }
        Ok(())
    }
}

/// What the ledger stores of a provider's `sid`.
pub(super) fn session_digest(issuer: &str, sid: &str) -> Digest {
    Digest::of_parts(&[b"provider session", issuer.as_bytes(), sid.as_bytes()])
}

/// The principals of one subject, each with its namespace.
fn principals(
    state: &dyn Read,
    identity: &Identity,
) -> Result<Vec<(NamespaceId, AgentRow)>, GateError> {
    let mut found = Vec::new();
    for namespace in query::namespaces(state)? {
        let known = query::principal_of(state, namespace.id, identity)?;
        found.extend(known.map(|row| (namespace.id, row)));
    }
    Ok(found)
}

/// The people who have a session with this `sid`, for a token that names no subject.
fn holders(
    state: &dyn Read,
    sid: Option<Digest>,
) -> Result<Vec<(NamespaceId, AgentRow)>, GateError> {
    let mut found = Vec::new();
    for namespace in query::namespaces(state)? {
        let mut people = query::agents(state, namespace.id, None, usize::MAX)?;
        people.retain(|row| row.identity.is_some() && !row.role.is_for_programs());
        for row in people {
            let mut has_it = false;
            for id in &row.keys {
                let stored = query::key(state, *id)?.and_then(|key| key.provider_session);
                has_it |= stored.is_some() && stored == sid;
            }
            found.extend(has_it.then_some((namespace.id, row)));
        }
    }
    Ok(found)
}
