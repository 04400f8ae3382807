//! What the cluster shares about secrets: the tokens of OAuth grants, and which destinations wait
//! for a secret.
//!
//! Invariant: tokens enter the log only encrypted, with a key that needs both the data key and the
//! refresh token of the configuration.

use cluster_keys::seal::DataKey;
use ledger::forms::secrets::{ChangeTokens, ReportSecrets, TokenChange, TokenRow};
use ledger::forms::{Command, Fault};
use ledger::query;
use types::{Digest, IntentId, LogIndex, NamespaceId};

use crate::errors::GateError;
use crate::handle::Gate;
use crate::read::Freshness;

/// An OAuth grant, as a node's configuration names it.
#[derive(Clone, Copy)]
pub struct OAuthGrant<'a> {
    /// The name of the secret.
    pub secret: &'a str,
    /// Derived from the configured refresh token, and as secret as that.
    pub key: &'a [u8; 32],
}

/// The decrypted row of a grant. The default is that of a grant that was never used.
#[derive(Default)]
pub struct GrantTokens {
    /// How often tokens were stored.
    pub version: u64,
    /// What was stored last.
    pub text: Option<String>,
    /// Another node took the lease and has not ended it. The lease may have expired.
    pub is_leased: bool,
}

/// The result of a request for the lease of a grant.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum GrantLease {
    /// This node has the lease that began at this index.
    Granted(LogIndex),
    /// Another node has the lease, or has stored newer tokens.
    Denied,
    /// The ledger has no room for another grant.
    Full,
}

impl Gate {
    /// Waits until this node has applied everything that the cluster has committed.
    ///
    /// # Errors
    /// [`GateError::Log`] without a quorum.
    pub async fn catch_up(&self) -> Result<(), GateError> {
        self.read(Freshness::default(), |_, _| Ok(())).await.map(drop)
    }

    /// The tokens of a grant, as applied on this node.
    ///
    /// # Errors
    /// [`GateError::Fault`], also if they cannot be decrypted.
    pub fn grant_tokens(&self, grant: OAuthGrant<'_>) -> Result<GrantTokens, GateError> {
        let Some(row) = self.token_row(grant)? else { return Ok(GrantTokens::default()) };
        let text = (row.version > 0)
            .then(|| self.key_of_grant(grant).unseal(&owner(row.version), &row.sealed))
            .transpose()
            .map_err(|error| Fault(format!("the stored tokens cannot be decrypted: {error}")))?;
        let is_leased = row.lease.is_some_and(|lease| lease.node != self.node());
        Ok(GrantTokens { version: row.version, text, is_leased })
    }

    /// Requests the right to send the refresh token of this version.
    ///
    /// # Errors
    /// [`GateError`]: this node must not send it.
    pub async fn lease_grant(
        &self,
        grant: OAuthGrant<'_>,
        version: u64,
    ) -> Result<GrantLease, GateError> {
        self.change_tokens(grant, version, TokenChange::Lease(self.node())).await?;
        let Some(row) = self.token_row(grant)? else { return Ok(GrantLease::Full) };
        let own = row.lease.filter(|lease| lease.node == self.node() && row.version == version);
        Ok(own.map_or(GrantLease::Denied, |lease| GrantLease::Granted(lease.since)))
    }

    /// Ends a lease that brought no new tokens.
    ///
    /// # Errors
    /// [`GateError`]: the lease expires instead.
    pub async fn release_grant(
        &self,
        grant: OAuthGrant<'_>,
        version: u64,
        lease: LogIndex,
    ) -> Result<(), GateError> {
        self.change_tokens(grant, version, TokenChange::Release(lease)).await
    }

    /// Replaces the tokens of this version. Returns whether the ledger now has a newer version,
    /// which is another node's if that was first.
    ///
    /// # Errors
    /// [`GateError`]: it is safe to try again.
    pub async fn store_tokens(
        &self,
        grant: OAuthGrant<'_>,
        version: u64,
        text: &str,
    ) -> Result<bool, GateError> {
        let sealed = self.key_of_grant(grant).seal(&owner(version.saturating_add(1)), text);
        self.change_tokens(grant, version, TokenChange::Store(sealed)).await?;
        Ok(self.token_row(grant)?.is_some_and(|row| row.version > version))
    }

    /// Reports whether the executor has the secrets for an intent, unless the ledger already says
    /// so.
    ///
    /// # Errors
    /// [`GateError`]: it must be reported again.
    pub async fn report_secrets(
        &self,
        epoch: LogIndex,
        (namespace, intent): (NamespaceId, IntentId),
        destination: &str,
        are_available: bool,
    ) -> Result<(), GateError> {
        let (is_news, _) = self.look(|state, _| {
            if are_available {
                return Ok(query::secret_unavailable_at(state, namespace, destination)?.is_some());
            }
            let Some(head) = query::head(state, namespace, intent)? else { return Ok(false) };
            Ok(!query::waits_for_secret(state, namespace, destination, &head)?)
        })?;
        if is_news {
            let report = ReportSecrets { epoch, destination: destination.into(), are_available };
            self.without_key(namespace, Command::ReportSecrets(Box::new(report))).await?;
        }
        Ok(())
    }

    async fn change_tokens(
        &self,
        grant: OAuthGrant<'_>,
        if_version: u64,
        change: TokenChange,
    ) -> Result<(), GateError> {
        let command =
            ChangeTokens { grant: grant.id(), secret: grant.secret.into(), if_version, change };
        self.without_key(NamespaceId::CLUSTER, Command::ChangeTokens(Box::new(command))).await?;
        Ok(())
    }

    fn token_row(&self, grant: OAuthGrant<'_>) -> Result<Option<TokenRow>, GateError> {
        Ok(self.look(|state, _| Ok(query::oauth_tokens(state, &grant.id())?))?.0)
    }

    fn key_of_grant(&self, grant: OAuthGrant<'_>) -> DataKey {
        self.settings().data_key.combined_with("oauth tokens", grant.key)
    }
}

impl OAuthGrant<'_> {
    /// The id does not depend on the data key. A node with a wrong data key therefore finds the row
    /// and fails to decrypt it, instead of sending the spent original.
    fn id(self) -> Digest {
        Digest::of_parts(&[b"quorum-gate oauth grant", self.key])
    }
}

/// The associated data: a ciphertext is valid as one version only.
fn owner(version: u64) -> String {
    format!("oauth tokens {version}")
}
