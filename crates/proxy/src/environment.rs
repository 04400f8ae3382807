//! The environment variables that send a program's requests through the proxy.

use crate::certificates::{BUNDLE_FILE, CA_FILE, authority};
use crate::clients::{RUN_SEPARATOR, token};
use crate::config::{Config, is_plain};

/// The variables for one run of a client. `address` is where it reaches the proxy, if that is not
/// the address that the proxy listens on.
///
/// # Errors
/// An unknown client, an invalid run or address, or a token or CA that cannot be read.
pub async fn environment(
    config: &Config,
    client: &str,
    run: &str,
    address: Option<&str>,
) -> Result<Vec<(&'static str, String)>, String> {
    if !run.split('.').all(is_plain) {
        return Err("the name of a run has only letters, digits, `_`, `-` and `.`".into());
    }
    if address.is_none() && (config.listen.port() == 0 || config.listen.ip().is_unspecified()) {
        return Err(format!("clients cannot connect to {}; pass --address", config.listen));
    }
    let token = format!("{}{RUN_SEPARATOR}{run}", token(config, client).await?);
    // The agent's user can read the public files, but not the key.
    if !config.ca_dir.join(BUNDLE_FILE).exists() {
        authority(&config.ca_dir)?;
    }
    let address = address.map_or_else(|| config.listen.to_string(), str::to_owned);
    let url = format!("http://{client}:{token}@{address}");
    let file = |name: &str| config.ca_dir.join(name).display().to_string();
    let mut variables = vec![("HTTPS_PROXY", url.clone()), ("https_proxy", url.clone())];
    if config.services.iter().any(|service| service.origin.starts_with("http:")) {
        variables.extend([("HTTP_PROXY", url.clone()), ("http_proxy", url)]);
    }
    variables.extend([
        ("SSL_CERT_FILE", file(BUNDLE_FILE)),
        ("REQUESTS_CA_BUNDLE", file(BUNDLE_FILE)),
        ("CURL_CA_BUNDLE", file(BUNDLE_FILE)),
        ("NODE_EXTRA_CA_CERTS", file(CA_FILE)),
        ("NODE_USE_ENV_PROXY", "1".to_owned()),
        ("QGATE_PROXY_TOKEN", token),
        ("QGATE_RUN", run.to_owned()),
    ]);
    Ok(variables)
}
