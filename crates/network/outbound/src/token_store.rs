//! The place where the nodes of a cluster share the newest tokens of their OAuth grants.
//!
//! Invariant: a store encrypts what it is given, and gives the lease of a grant to one node at a
//! time.

use std::pin::Pin;

use types::Digest;
use zeroize::Zeroizing;

type BoxFuture<'a, T> = Pin<Box<dyn Future<Output = T> + Send + 'a>>;

/// The grant that began with one configured refresh token. Another token begins another grant.
pub struct RefreshGrant {
    secret: String,
    key: Zeroizing<[u8; 32]>,
}

/// What a store has of a grant.
#[derive(Default)]
pub struct StoredTokens {
    /// How often tokens were written; 0 for never.
    pub version: u64,
    /// What was written last.
    pub text: Option<Zeroizing<String>>,
    /// Another node took the lease and has not ended it. The lease may have expired.
    pub is_leased: bool,
}

/// Keeps the tokens of grants for all nodes. Errors are texts for this node's log.
pub trait TokenStore: Send + Sync {
    /// Waits until [`Self::read`] shows every earlier write, and returns whether the store can be
    /// used. If it cannot, new tokens stay in memory until it can.
    fn catch_up(&self) -> BoxFuture<'_, Result<bool, String>>;

    /// Reads this node's copy, which may be behind.
    ///
    /// # Errors
    /// The copy cannot be read or decrypted.
    fn read(&self, grant: &RefreshGrant) -> Result<StoredTokens, String>;

    /// Requests the right to send the refresh token of this version, and returns the lease's id.
    /// `None` means that another node has the lease, or has written a newer version.
    fn lease<'a>(
        &'a self,
        grant: &'a RefreshGrant,
        version: u64,
    ) -> BoxFuture<'a, Result<Option<u64>, String>>;

    /// Ends a lease that brought no new tokens. If that fails, the lease expires.
    fn release<'a>(
        &'a self,
        grant: &'a RefreshGrant,
        version: u64,
        lease: u64,
    ) -> BoxFuture<'a, ()>;

    /// Writes the successor of this version, unless it has one already, and ends the lease.
    fn write<'a>(
        &'a self,
        grant: &'a RefreshGrant,
        version: u64,
        text: &'a str,
    ) -> BoxFuture<'a, Result<(), String>>;
}

impl RefreshGrant {
    pub(crate) fn new(secret: &str, client_id: &str, configured: &str) -> Self {
        let parts = [b"quorum-gate refresh token", client_id.as_bytes(), configured.as_bytes()];
        Self { secret: secret.into(), key: Zeroizing::new(Digest::of_parts(&parts).0) }
    }

    /// The name of a secret that uses it.
    #[must_use]
    pub fn secret(&self) -> &str {
        &self.secret
    }

    /// Identifies it. The key is derived from the configured refresh token, and is as secret.
    #[must_use]
    pub fn key(&self) -> &[u8; 32] {
        &self.key
    }
}
