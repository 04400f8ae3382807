//! The section `outbound.proxy` of a node's configuration.
//!
//! Invariant: names that agents choose reach the proxy's DNS only through a list of their own.

use outbound::{Proxy, SecretDeclaration, SecretSource};
use serde::Deserialize;
use types::glob;

/// An HTTP proxy, as the configuration writes it.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize, schemars::JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ProxySettings {
    /// The proxy's `http://` or `https://` URL, with host and port.
    url: String,
    /// The user for Basic authentication. It requires `password`.
    user: Option<String>,
    /// The password, as `${secret:NAME}`. The secret's `hosts` must include the proxy.
    #[schemars(extend("format" = "secret-reference"))]
    password: Option<String>,
    /// The host names, addresses and networks that the node connects to directly. In a name, `*` is
    /// a wildcard.
    #[serde(default)]
    bypass: Vec<String>,
    /// The host names that the proxy resolves instead of the node, with `*` as a wildcard. The gate
    /// cannot check which IP addresses these names resolve to.
    #[serde(default)]
    remote_dns: Vec<String>,
    /// The same setting as `remote_dns`, but for webhooks registered by agents.
    #[serde(default)]
    webhooks_remote_dns: Vec<String>,
}

impl ProxySettings {
    /// The proxy for what operators and admins name, and the one for the webhooks of agents.
    ///
    /// # Errors
    /// The invalid key and why.
    pub(super) fn read(&self, secrets: &[SecretDeclaration]) -> Result<(Proxy, Proxy), String> {
        let at = |key: &'static str| move |why: String| format!("outbound.proxy.{key}: {why}");
        let proxy = Proxy::new(&self.url).map_err(at("url"))?;
        let proxy = proxy.with_bypass(&self.bypass).map_err(at("bypass"))?;
        let proxy = match (&self.user, &self.password) {
            (None, None) => proxy,
            (Some(user), Some(reference)) => {
                let password = password_source(reference, proxy.host(), secrets);
                proxy.with_login(user, password.map_err(at("password"))?).map_err(at("user"))?
            }
            _ => return Err("outbound.proxy: set both `user` and `password`, or neither".into()),
        };
        let for_admins = proxy.clone().with_remote_dns(&self.remote_dns);
        let for_agents = proxy.with_remote_dns(&self.webhooks_remote_dns);
        Ok((for_admins.map_err(at("remote_dns"))?, for_agents.map_err(at("webhooks_remote_dns"))?))
    }
}

/// The source of the secret that a reference names, if it may be sent to the proxy's host.
fn password_source(
    reference: &str,
    host: &str,
    secrets: &[SecretDeclaration],
) -> Result<SecretSource, String> {
    let name = reference.strip_prefix("${secret:").and_then(|rest| rest.strip_suffix('}'));
    let name =
        name.ok_or("expected a reference to a secret, such as `${secret:proxy_password}`")?;
    let Some(secret) = secrets.iter().find(|secret| secret.name == name) else {
        return Err(format!("declare `{name}` under `secrets`"));
    };
    if matches!(secret.source, SecretSource::OAuth2(_)) {
        return Err(format!("`{name}` is an access token; use `env`, `file` or `command`"));
    }
    if !secret.hosts.iter().any(|pattern| glob::matches(&pattern.to_ascii_lowercase(), host)) {
        return Err(format!("add `{host}` to secrets.{name}.hosts"));
    }
    Ok(secret.source.clone())
}
