//! Tries secrets for `qgate doctor`, without requesting an access token.

use super::{SecretError, Secrets};
use crate::oauth::Tokens;
use crate::source::{self, SecretSource};

impl Secrets {
    /// The same secrets, except that no access token is ever requested, renewed or used.
    #[must_use]
    pub fn without_tokens(&self) -> Self {
        Self { declared: self.declared.clone(), tokens: Tokens::default() }
    }

    /// Checks that a secret may be used, for a host if that is known, and that its sources can be
    /// read. For an access token it returns the URL of the token endpoint, which it does not call.
    ///
    /// # Errors
    /// Why the secret would be unavailable.
    pub async fn try_sources(
        &self,
        name: &str,
        namespace: &str,
        host: Option<&str>,
    ) -> Result<Option<&str>, SecretError> {
        let declared = match host {
            Some(host) => self.permitted(name, namespace, host)?,
            None => self.served(name, namespace)?,
        };
        let (sources, token_url): (Vec<_>, _) = match &declared.source {
            SecretSource::OAuth2(from) => (from.sources().collect(), Some(from.token_url.as_str())),
            source => (vec![source], None),
        };
        for source in sources {
            let read = source::read(source).await;
            read.map_err(|reason| SecretError::Unavailable { name: name.into(), reason })?;
        }
        Ok(token_url)
    }
}
