//! One entry of the section `workload_issuers` of a node's configuration.
//!
//! Invariant: settings that were checked take a workload's owner only from the configuration, so
//! no claim of such an issuer makes a workload the same person as somebody else.

use std::path::PathBuf;

use serde::{Deserialize, Serialize};

use crate::settings::{RoleRule, check_issuer, check_roles, check_text, secret_name, secure_url};

/// Every repository on GitHub gets tokens from this issuer, for any audience.
const GITHUB_ACTIONS: &str = "https://token.actions.githubusercontent.com";
/// Its claims that tell one customer from another. Names do not: they can be given up and taken.
const GITHUB_IDS: [&str; 3] = ["repository_id", "repository_owner_id", "enterprise_id"];

/// An issuer whose tokens stand for programs, such as a Kubernetes cluster or GitHub Actions.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, schemars::JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct WorkloadSettings {
    /// The issuer, exactly as it appears in the `iss` claim of its tokens. It must differ from
    /// every other configured issuer.
    pub issuer: String,
    /// The values of `aud` that a token may have.
    #[schemars(length(min = 1))]
    pub audiences: Vec<String>,
    /// Whether the gate also accepts an ID token as a bearer token, if it was issued for one of
    /// `audiences`.
    #[serde(default)]
    pub accept_id_tokens: bool,
    /// The URL of the issuer's keys. By default, the gate reads it from the discovery document.
    #[schemars(url)]
    pub jwks_url: Option<String>,
    /// A bearer token for reading the discovery document and the keys, as `${secret:NAME}`.
    #[schemars(extend("format" = "secret-reference"))]
    pub credential: Option<String>,
    /// The PEM file with the only certificate authorities to trust for this issuer.
    pub ca_file: Option<PathBuf>,
    /// The rules that assign a role based on a token's claims. The first matching rule applies.
    #[schemars(length(min = 1))]
    pub roles: Vec<RoleRule>,
}

impl WorkloadSettings {
    /// Refuses what cannot work or is not safe.
    ///
    /// # Errors
    /// The key below the entry, and what is wrong.
    pub fn check(&self) -> Result<(), String> {
        match &self.jwks_url {
            // Without discovery the issuer is only a name, and in some clusters it is not a URL.
            Some(url) => drop(secure_url(url).map_err(|why| format!("jwks_url: {why}"))?),
            None => check_issuer(&self.issuer)?,
        }
        check_text("issuer", Some(&self.issuer))?;
        if self.audiences.is_empty() {
            return Err("audiences: name the `aud` that tokens for this gate have".into());
        }
        self.audiences.iter().try_for_each(|audience| check_text("audiences", Some(audience)))?;
        if self.credential.is_some() && self.secret_name().is_none() {
            return Err("credential: expected \"${secret:NAME}\", not the secret itself; declare \
                        NAME under `secrets`"
                .into());
        }
        check_roles(&self.roles)?;
        self.roles.iter().enumerate().try_for_each(|(at, rule)| {
            self.check_rule(rule).map_err(|why| format!("roles[{at}].{why}"))
        })
    }

    /// The name of the secret in `credential`.
    #[must_use]
    pub fn secret_name(&self) -> Option<&str> {
        secret_name(self.credential.as_deref()?)
    }

    fn check_rule(&self, rule: &RoleRule) -> Result<(), String> {
        if rule.owner_claim.is_some() {
            return Err("owner_claim: a workload's owner never comes from its token; write the \
                        rule's `owner`"
                .into());
        }
        if rule.role.may_decide() && rule.owner.is_none() {
            return Err(format!(
                "owner: role {} can approve intents, so name who answers for this workload",
                rule.role
            ));
        }
        let is_exact = |claim: &&str| rule.when.get(*claim).is_some_and(|id| !id.contains('*'));
        if self.issuer == GITHUB_ACTIONS && !GITHUB_IDS.iter().any(is_exact) {
            return Err(
                "when: anybody can get a token of GitHub Actions for any audience; add your \
                 `repository_id`, `repository_owner_id` or `enterprise_id`"
                    .into(),
            );
        }
        Ok(())
    }
}
