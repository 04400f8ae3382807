//! The issuers whose tokens a node accepts: the provider of people, and those of workloads.
//!
//! Invariant: issuers share nothing. Each has its own keys, rules, trusted CAs and limit of waiting
//! requests, and a token reaches only the one that its `iss` names.

use outbound::{Client, Secrets};
use tokio::sync::{Semaphore, SemaphorePermit};
use types::limits::IN_FLIGHT_PER_KEY_MAX;

use crate::claims::{Mapping, Subjects};
use crate::error::SignInError;
use crate::metadata::{KeySource, MetadataCache};
use crate::provider::Provider;
use crate::settings::{EmailRule, Settings, secret_name};
use crate::tokens::{invalid_bearer, issuer_of};
use crate::workloads::WorkloadSettings;

/// All issuers of a node.
#[derive(Default)]
pub struct Issuers {
    /// Where people sign in.
    pub provider: Option<Provider>,
    /// Those whose tokens stand only for programs.
    pub workloads: Vec<Issuer>,
}

/// One issuer of tokens. Making one contacts nobody.
pub struct Issuer {
    pub(crate) audiences: Vec<String>,
    pub(crate) accepts_id_tokens: bool,
    /// The audience of the ID tokens that sign people in.
    pub(crate) client_id: Option<String>,
    pub(crate) mapping: Mapping,
    pub(crate) metadata: MetadataCache,
    /// An issuer that does not answer must not use up what requests for the others need.
    in_flight: Semaphore,
}

impl Issuers {
    /// Whether a bearer token is one for [`Issuers::of_token`], and not an API key.
    #[must_use]
    pub fn take(&self, bearer: &str) -> bool {
        self.with_bearer_tokens().next().is_some() && bearer.split('.').count() == 3
    }

    /// The issuer that a bearer token names. Nothing is verified yet.
    ///
    /// # Errors
    /// [`SignInError::Invalid`].
    pub fn of_token(&self, token: &str) -> Result<&Issuer, SignInError> {
        let named = issuer_of(token).map_err(invalid_bearer)?;
        self.with_bearer_tokens().find(|issuer| issuer.id() == named).ok_or_else(|| {
            invalid_bearer(
                "its `iss` is neither `oidc.issuer` with `oidc.audiences`, nor in \
                 `workload_issuers`",
            )
        })
    }

    fn with_bearer_tokens(&self) -> impl Iterator<Item = &Issuer> {
        let all = self.provider.iter().map(Provider::issuer).chain(&self.workloads);
        all.filter(|issuer| !issuer.audiences.is_empty())
    }
}

impl Issuer {
    /// The issuer of settings that passed [`WorkloadSettings::check`]. The client must trust the
    /// CAs of their `ca_file`.
    #[must_use]
    pub fn for_workloads(
        name: &str,
        settings: WorkloadSettings,
        client: Client,
        secrets: Secrets,
    ) -> Self {
        outbound::install_jwt_crypto();
        let section = format!("workload_issuers.{name}");
        let source = KeySource {
            section: section.clone(),
            issuer: settings.issuer.clone(),
            jwks_url: settings.jwks_url,
            credential: settings.credential.as_deref().and_then(secret_name).map(str::to_owned),
            signs_people_in: false,
            is_for_resource: false,
            client,
            secrets,
        };
        Self {
            audiences: settings.audiences,
            accepts_id_tokens: settings.accept_id_tokens,
            client_id: None,
            mapping: Mapping {
                section,
                issuer: settings.issuer,
                roles: settings.roles,
                email: EmailRule::Verified,
                subjects: Subjects::Workloads { prefix: name.to_owned() },
            },
            metadata: MetadataCache::new(source),
            in_flight: Semaphore::new(IN_FLIGHT_PER_KEY_MAX),
        }
    }

    pub(crate) fn for_people(settings: &Settings, client: Client, secrets: Secrets) -> Self {
        outbound::install_jwt_crypto();
        let source = KeySource {
            section: "oidc".into(),
            issuer: settings.issuer.clone(),
            jwks_url: None,
            credential: None,
            signs_people_in: !settings.redirect_urls.is_empty(),
            is_for_resource: false,
            client,
            secrets,
        };
        Self {
            audiences: settings.audiences.clone(),
            accepts_id_tokens: settings.accept_id_tokens,
            client_id: Some(settings.client_id.clone()),
            mapping: Mapping::for_people(settings),
            metadata: MetadataCache::new(source),
            in_flight: Semaphore::new(IN_FLIGHT_PER_KEY_MAX),
        }
    }

    /// Its mapping has no rules, so its tokens give no role.
    pub(crate) fn for_resource(issuer: &str, audiences: Vec<String>, client: Client) -> Self {
        outbound::install_jwt_crypto();
        let source = KeySource {
            section: issuer.to_owned(),
            issuer: issuer.to_owned(),
            jwks_url: None,
            credential: None,
            signs_people_in: false,
            is_for_resource: true,
            client,
            secrets: Secrets::default(),
        };
        Self {
            audiences,
            accepts_id_tokens: false,
            client_id: None,
            mapping: Mapping {
                section: issuer.to_owned(),
                issuer: issuer.to_owned(),
                roles: Vec::new(),
                email: EmailRule::Verified,
                subjects: Subjects::Workloads { prefix: String::new() },
            },
            metadata: MetadataCache::new(source),
            in_flight: Semaphore::new(IN_FLIGHT_PER_KEY_MAX),
        }
    }

    /// What its tokens have in `iss`.
    #[must_use]
    pub fn id(&self) -> &str {
        &self.mapping.issuer
    }

    /// Takes one of the slots for requests whose token is not known yet; `None` if all are taken.
    #[must_use]
    pub fn enter(&self) -> Option<SemaphorePermit<'_>> {
        self.in_flight.try_acquire().ok()
    }
}
