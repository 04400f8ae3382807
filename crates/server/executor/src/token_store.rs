//! Connects a node's OAuth secrets to the ledger, which keeps their newest tokens.
//!
//! Invariant: a node that stops in good order first completes its renewals and stores their tokens.

use std::sync::{Arc, Weak};
use std::time::Duration;

use futures::future::BoxFuture;
use gate::{Gate, GrantLease, OAuthGrant};
use outbound::{RefreshGrant, Secrets, StoredTokens, TokenStore};
use tokio::sync::watch;
use types::LogIndex;
use types::limits::OAUTH_GRANTS_MAX;

/// How often tokens that only this node has are offered to the ledger.
const SAVE_EVERY: Duration = Duration::from_secs(1);

/// Makes these secrets keep their tokens in the ledger. The returned future stores what could not
/// be stored at once, and ends at most `drain` after the stop signal.
pub fn keep_tokens(
    gate: &Arc<Gate>,
    secrets: Secrets,
    mut stopping: watch::Receiver<bool>,
    drain: Duration,
) -> impl Future<Output = ()> + use<> {
    secrets.store_tokens_in(Arc::new(LedgerTokens(Arc::downgrade(gate))));
    async move {
        let saving = async {
            loop {
                tokio::time::sleep(SAVE_EVERY).await;
                secrets.save_tokens().await;
            }
        };
        tokio::select! {
            _ = stopping.wait_for(|stop| *stop) => {}
            _ = saving => {}
        }
        let last_time = async {
            secrets.wait_for_renewals().await;
            secrets.save_tokens().await
        };
        if tokio::time::timeout(drain, last_time).await != Ok(true) {
            tracing::warn!(
                "the newest OAuth refresh token may be lost, because it is not in the ledger; if \
                 the next renewal is refused, configure a new one"
            );
        }
    }
}

/// The gate owns the secrets through its reader of look-ups, so this refers to it weakly.
struct LedgerTokens(Weak<Gate>);

impl LedgerTokens {
    fn gate(&self) -> Result<Arc<Gate>, String> {
        self.0.upgrade().ok_or_else(|| "this node is stopping".to_owned())
    }
}

impl TokenStore for LedgerTokens {
    fn catch_up(&self) -> BoxFuture<'_, Result<bool, String>> {
        Box::pin(async {
            self.gate()?.catch_up().await.map(|()| true).map_err(|error| error.to_string())
        })
    }

    fn read(&self, grant: &RefreshGrant) -> Result<StoredTokens, String> {
        let found = self.gate()?.grant_tokens(in_ledger(grant));
        let found = found.map_err(|error| error.to_string())?;
        let text = found.text.map(Into::into);
        Ok(StoredTokens { version: found.version, text, is_leased: found.is_leased })
    }

    fn lease<'a>(
        &'a self,
        grant: &'a RefreshGrant,
        version: u64,
    ) -> BoxFuture<'a, Result<Option<u64>, String>> {
        Box::pin(async move {
            match self.gate()?.lease_grant(in_ledger(grant), version).await {
                Ok(GrantLease::Granted(since)) => Ok(Some(since.0)),
                Ok(GrantLease::Denied) => Ok(None),
                Ok(GrantLease::Full) => Err(format!(
                    "it already has the tokens of {OAUTH_GRANTS_MAX} secrets; give this secret the \
                     name of one that is no longer used"
                )),
                Err(error) => Err(error.to_string()),
            }
        })
    }

    fn release<'a>(
        &'a self,
        grant: &'a RefreshGrant,
        version: u64,
        lease: u64,
    ) -> BoxFuture<'a, ()> {
        Box::pin(async move {
            let Ok(gate) = self.gate() else { return };
            let released = gate.release_grant(in_ledger(grant), version, LogIndex(lease)).await;
            if let Err(error) = released {
                tracing::debug!(secret = grant.secret(), %error, "a token lease is left to expire");
            }
        })
    }

    fn write<'a>(
        &'a self,
        grant: &'a RefreshGrant,
        version: u64,
        text: &'a str,
    ) -> BoxFuture<'a, Result<(), String>> {
        Box::pin(async move {
            match self.gate()?.store_tokens(in_ledger(grant), version, text).await {
                Ok(true) => Ok(()),
                Ok(false) => Err("it has no room for these tokens".into()),
                Err(error) => Err(error.to_string()),
            }
        })
    }
}

fn in_ledger(grant: &RefreshGrant) -> OAuthGrant<'_> {
    OAuthGrant { secret: grant.secret(), key: grant.key() }
}
