//! The identity provider at which the people of a node sign in.
//!
//! Invariant: making one contacts nobody, so a provider that is down stops no node.

use outbound::{Client, Secrets};
use tokio::sync::Semaphore;
use types::limits::SIGN_INS_MAX;

use crate::issuer::Issuer;
use crate::settings::Settings;

/// The namespace that the client's secret and the credentials for issuers must serve.
pub const SECRET_NAMESPACE: &str = "default";

/// An identity provider.
pub struct Provider {
    pub(crate) settings: Settings,
    pub(crate) issuer: Issuer,
    /// Anybody can have a node ask the provider about a code.
    pub(crate) exchanges: Semaphore,
}

impl Provider {
    /// The provider of settings that passed [`Settings::check`].
    #[must_use]
    pub fn new(settings: Settings, client: Client, secrets: Secrets) -> Self {
        let issuer = Issuer::for_people(&settings, client, secrets);
        Self { settings, issuer, exchanges: Semaphore::new(SIGN_INS_MAX) }
    }

    /// The provider as an issuer of tokens.
    #[must_use]
    pub fn issuer(&self) -> &Issuer {
        &self.issuer
    }

    /// Its configuration.
    #[must_use]
    pub fn settings(&self) -> &Settings {
        &self.settings
    }

    /// What the page calls it.
    #[must_use]
    pub fn name(&self) -> String {
        let host = || outbound::host_of(&self.settings.issuer).unwrap_or_default();
        self.settings.name.clone().unwrap_or_else(host)
    }
}
