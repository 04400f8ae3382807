//! The tokens of the person who has signed in at a local proxy: stored, loaded and refreshed.
//!
//! Invariant: a proxy keeps the sign-in that it started with, so a call never runs under an account
//! that signed in after it was submitted.

use std::path::PathBuf;
use std::sync::Arc;

use tokio::sync::{Mutex, oneshot};

use super::discovery::Authority;
use super::endpoint::{NotIssued, Registration, TokenEndpoint};
use super::settings::SignInSettings;
use super::sign_in::sign_in;
use super::token::Token;
use super::token_file::{SignIn, TokenFile};
use crate::error::Error;
use crate::tasks::Tasks;

pub(super) struct Login {
    pub(super) id: String,
    endpoint: TokenEndpoint,
    file: Option<PathBuf>,
    current: Arc<Mutex<Current>>,
    refreshes: Tasks,
}

struct Current {
    sign_in: SignIn,
    /// Whether the file lags behind, because it could not be written.
    is_unsaved: bool,
}

impl Login {
    /// Continues the stored sign-in if the issuer still accepts it, or else has a person sign in.
    pub(super) async fn start(
        mut authority: Authority,
        configured: Option<Registration>,
        settings: &SignInSettings,
    ) -> Result<Arc<Self>, Error> {
        let unusable = |what| Error { what, next: "check --upstream-token-file" };
        let file = &settings.token_file;
        let stored = match file {
            Some(path) => TokenFile::lock(path).await.and_then(|it| it.read()).map_err(unusable)?,
            None => None,
        };
        let stored = stored.filter(|stored| {
            !settings.replaces_stored
                && (&stored.issuer, &stored.resource)
                    == (&authority.metadata.issuer, &authority.resource)
                && configured.as_ref().is_none_or(|client| client.id == stored.client.id)
        });
        if let Some(stored) = stored {
            let client = configured.clone().unwrap_or_else(|| stored.client.clone());
            let login = Self::new(TokenEndpoint { authority, client }, file.clone(), stored);
            let renewed = login.renew(&mut *login.current.lock().await, None).await;
            match renewed {
                Ok(_) => return Ok(Arc::new(login)),
                Err(error) if error.is_refusal => authority = login.endpoint.authority,
                Err(error) => return Err(Error { what: error.why, next: "try again later" }),
            }
        }
        let is_configured = configured.is_some();
        let (endpoint, issued) = sign_in(authority, configured, settings).await?;
        let mut client = endpoint.client.clone();
        client.secret.take_if(|_| is_configured);
        let new = SignIn {
            id: client::fresh_key(),
            issuer: endpoint.authority.metadata.issuer.clone(),
            resource: endpoint.authority.resource.clone(),
            client,
            access_token: issued.token,
            refresh_token: issued.refresh_token,
        };
        if let Some(path) = file {
            TokenFile::lock(path).await.and_then(|file| file.write(&new)).map_err(unusable)?;
        }
        Ok(Arc::new(Self::new(endpoint, file.clone(), new)))
    }

    pub(super) async fn token(self: &Arc<Self>, refused: Option<&Token>) -> Result<Token, String> {
        let mut current = self.current.clone().lock_owned().await;
        if current.sign_in.access_token.is_fresh(refused) {
            return Ok(current.sign_in.access_token.clone());
        }
        // In a task, because a request that is cancelled must not lose a rotated refresh token.
        let (login, refused, (done, renewed)) =
            (self.clone(), refused.cloned(), oneshot::channel());
        self.refreshes.spawn(async move {
            let _ = done.send(login.renew(&mut current, refused.as_ref()).await);
        });
        let renewed = renewed.await.map_err(|_| "the proxy is shutting down")?;
        renewed.map_err(|NotIssued { why, is_refusal }| match is_refusal {
            true => format!("{why}; sign in again (--upstream-sign-in), and restart the proxy"),
            false => why,
        })
    }

    fn new(endpoint: TokenEndpoint, file: Option<PathBuf>, sign_in: SignIn) -> Self {
        let id = sign_in.id.clone();
        let current = Arc::new(Mutex::new(Current { sign_in, is_unsaved: false }));
        Self { id, endpoint, file, current, refreshes: Tasks::default() }
    }

    async fn renew(
        &self,
        current: &mut Current,
        refused: Option<&Token>,
    ) -> Result<Token, NotIssued> {
        let refreshed = self.refresh(current, refused).await;
        let token = &current.sign_in.access_token;
        match refreshed {
            Err(error) if !token.is_usable(refused) => Err(error),
            _ => Ok(token.clone()),
        }
    }

    async fn refresh(
        &self,
        current: &mut Current,
        refused: Option<&Token>,
    ) -> Result<(), NotIssued> {
        let file = self.load(current).await.map_err(|why| NotIssued { why, is_refusal: false })?;
        let sign_in = &mut current.sign_in;
        if sign_in.access_token.is_fresh(refused) {
            return Ok(());
        }
        let Some(refresh_token) = &sign_in.refresh_token else {
            let why = "the sign-in has expired, and it has no refresh token".into();
            return Err(NotIssued { why, is_refusal: true });
        };
        let issued = self.endpoint.refresh(refresh_token).await?;
        sign_in.access_token = issued.token;
        sign_in.refresh_token = issued.refresh_token.or(sign_in.refresh_token.take());
        let saved = file.map_or(Ok(()), |file| file.write(sign_in));
        current.is_unsaved =
            saved.inspect_err(|why| tracing::warn!(why, "the new tokens are not stored")).is_err();
        Ok(())
    }

    /// Locks the file and takes over what another proxy has refreshed. Returns `None` if the file
    /// does not have this sign-in, which then continues in memory.
    async fn load(&self, current: &mut Current) -> Result<Option<TokenFile>, String> {
        let Some(path) = &self.file else { return Ok(None) };
        let file = TokenFile::lock(path).await?;
        let Some(stored) = file.read()?.filter(|stored| stored.id == self.id) else {
            return Ok(None);
        };
        if !current.is_unsaved {
            current.sign_in = stored;
        }
        Ok(Some(file))
    }
}
