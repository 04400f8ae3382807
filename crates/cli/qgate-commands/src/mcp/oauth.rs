//! The OAuth options of `qgate mcp`: for the users of its clients, and toward its server.

use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use clap::builder::NonEmptyStringValueParser;
use clap::{ArgGroup, Args, ValueEnum};
use client::Client;
use mcp::{Grant, SignInSettings, UpstreamOAuth, UserSettings};
use qgate_terminal::failure::Failure;
use qgate_terminal::files;
use qgate_terminal::output::note;
use types::limits::SECRET_BYTES_MAX;

use super::secret;

#[derive(Debug, Args)]
#[command(next_help_heading = "OAuth for clients")]
pub(super) struct UserArgs {
    /// Require clients to send an access token from this authorization server, and keep the calls
    /// of its users apart, e.g. https://id.example. The agent must be registered with
    /// --verifies-users
    #[arg(long, value_name = "URL", requires = "listen", conflicts_with = "token_env")]
    oauth_issuer: Option<String>,
    /// URL at which clients reach this proxy, e.g. https://mcp.example/mcp. Required unless
    /// listening on a loopback address
    #[arg(long, value_name = "URL", requires = "oauth_issuer")]
    oauth_resource: Option<String>,
    /// Audience that access tokens must name (repeatable), e.g. api://crm-proxy. The default is the
    /// proxy's URL
    #[arg(long, value_name = "TEXT", requires = "oauth_issuer",
        value_parser = NonEmptyStringValueParser::new())]
    oauth_audience: Vec<String>,
    /// Scope that every access token must have (repeatable), e.g. crm:write
    #[arg(long, value_name = "SCOPE", requires = "oauth_issuer")]
    oauth_scope: Vec<String>,
    /// Start of the required scopes that the authorization server leaves out of its tokens, e.g.
    /// api://crm-proxy/
    #[arg(long, value_name = "TEXT", requires = "oauth_scope")]
    oauth_scope_prefix: Option<String>,
    /// Claim of the access token that names the user, e.g. email
    #[arg(long, value_name = "CLAIM", default_value = "sub", requires = "oauth_issuer")]
    oauth_user_claim: String,
}

#[derive(Debug, Args)]
#[command(
    next_help_heading = "OAuth toward the MCP server",
    group(ArgGroup::new("client_secret").requires("upstream_client_id")
        .args(["upstream_client_secret_env", "upstream_client_secret_file"]))
)]
pub(super) struct UpstreamArgs {
    /// Get access tokens for the MCP server with this OAuth grant, e.g. client-credentials
    #[arg(long, value_name = "GRANT", conflicts_with_all = ["command", "upstream_token_env"])]
    upstream_oauth: Option<GrantName>,
    /// The MCP server's authorization server, e.g. https://id.example. Required with a client id,
    /// except that token exchange defaults to --oauth-issuer
    #[arg(long, value_name = "URL", requires = "upstream_oauth")]
    upstream_issuer: Option<String>,
    /// Another name under which the MCP server's metadata lists that authorization server, e.g.
    /// https://id.example/
    #[arg(long, value_name = "URL", requires = "upstream_issuer")]
    upstream_issuer_alias: Option<String>,
    /// The proxy's client id at the authorization server, e.g. crm-proxy. Without one, the
    /// authorization code flow registers a client
    #[arg(long, value_name = "ID", requires = "upstream_oauth")]
    upstream_client_id: Option<String>,
    /// Environment variable with the client's secret, e.g. CRM_CLIENT_SECRET
    #[arg(long, value_name = "VARIABLE")]
    upstream_client_secret_env: Option<String>,
    /// File with the client's secret, e.g. /run/secrets/crm-proxy
    #[arg(long, value_name = "FILE")]
    upstream_client_secret_file: Option<PathBuf>,
    /// Scope to request (repeatable), e.g. contacts:write. The default is the scopes that the MCP
    /// server asks for
    #[arg(long, value_name = "SCOPE", requires = "upstream_oauth")]
    upstream_scope: Vec<String>,
    /// The `resource` parameter of token requests, e.g. https://crm.example. The default comes from
    /// the MCP server's metadata
    #[arg(long, value_name = "URL", requires = "upstream_oauth")]
    upstream_resource: Option<String>,
    /// Send no `resource` parameter, for authorization servers that refuse it. Requires
    /// --upstream-scope
    // The scopes then select the API, so the MCP server must not be the one to choose them.
    #[arg(long, requires = "upstream_scope")]
    upstream_omit_resource: bool,
    /// The `audience` parameter of token requests, for authorization servers that need one, e.g.
    /// crm
    #[arg(long, value_name = "TEXT", requires = "upstream_oauth")]
    upstream_audience: Option<String>,
    /// File in which the authorization code flow stores its tokens, e.g. ~/.qgate/crm.json. Without
    /// one, you sign in at every start
    #[arg(long, value_name = "FILE", requires = "upstream_oauth")]
    upstream_token_file: Option<PathBuf>,
    /// Loopback port to which the browser returns after the sign-in, e.g. 8976. The default is any
    /// free port
    #[arg(long, value_name = "PORT", requires = "upstream_oauth")]
    upstream_callback_port: Option<u16>,
    /// Sign in with PKCE even if the authorization server's metadata does not mention it
    #[arg(long, requires = "upstream_issuer")]
    upstream_assume_pkce: bool,
    /// Further parameter of the sign-in's URL (repeatable), e.g. access_type=offline
    #[arg(long, value_name = "NAME=VALUE", requires = "upstream_oauth",
        value_parser = sign_in_parameter)]
    upstream_sign_in_parameter: Vec<(String, String)>,
    /// Sign in, store the tokens in --upstream-token-file, and exit
    #[arg(long, requires = "upstream_token_file")]
    pub(super) upstream_sign_in: bool,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
enum GrantName {
    ClientCredentials,
    TokenExchange,
    AuthorizationCode,
}

impl UserArgs {
    pub(super) fn settings(&self) -> Option<UserSettings> {
        Some(UserSettings {
            issuer: self.oauth_issuer.clone()?,
            resource: self.oauth_resource.clone(),
            audiences: self.oauth_audience.clone(),
            scopes: self.oauth_scope.clone(),
            scope_prefix: self.oauth_scope_prefix.clone(),
            user_claim: self.oauth_user_claim.clone(),
        })
    }
}

impl UpstreamArgs {
    pub(super) fn settings(&self, users: &UserArgs) -> Result<Option<UpstreamOAuth>, Failure> {
        let Some(name) = self.upstream_oauth else { return Ok(None) };
        let grant = self.grant(name, users.oauth_issuer.is_some())?;
        let of_users = users.oauth_issuer.clone().filter(|_| name == GrantName::TokenExchange);
        let issuer = self.upstream_issuer.clone().or(of_users);
        // Otherwise the MCP server could name an issuer of its own, and so collect the secret.
        if self.upstream_client_id.is_some() && issuer.is_none() {
            return Err(Failure::usage("a client id is valid at only one authorization server")
                .next("name that server with --upstream-issuer"));
        }
        let client_secret = match &self.upstream_client_secret_file {
            Some(path) => Some(secret_in(path)?),
            None => self.upstream_client_secret_env.as_deref().map(secret).transpose()?,
        };
        if name != GrantName::AuthorizationCode && client_secret.is_none() {
            return Err(Failure::usage("this grant needs a client id and its secret").next(
                "pass --upstream-client-id, and --upstream-client-secret-env or \
                 --upstream-client-secret-file",
            ));
        }
        Ok(Some(UpstreamOAuth {
            grant,
            issuer,
            issuer_alias: self.upstream_issuer_alias.clone(),
            client_id: self.upstream_client_id.clone(),
            client_secret,
            scopes: self.upstream_scope.clone(),
            resource: self.upstream_resource.clone(),
            omits_resource: self.upstream_omit_resource,
            audience: self.upstream_audience.clone(),
        }))
    }

    fn grant(&self, name: GrantName, has_users: bool) -> Result<Grant, Failure> {
        let signs_in = self.upstream_token_file.is_some()
            || self.upstream_callback_port.is_some()
            || self.upstream_assume_pkce
            || !self.upstream_sign_in_parameter.is_empty();
        match name {
            GrantName::AuthorizationCode if has_users => {
                Err(Failure::usage("all users would act as the one person who signs in")
                    .next("with --oauth-issuer, use token-exchange or client-credentials"))
            }
            GrantName::AuthorizationCode => Ok(Grant::AuthorizationCode(SignInSettings {
                token_file: self.upstream_token_file.clone(),
                callback_port: self.upstream_callback_port.unwrap_or(0),
                replaces_stored: self.upstream_sign_in,
                assumes_pkce: self.upstream_assume_pkce,
                parameters: self.upstream_sign_in_parameter.iter().cloned().collect(),
                show: show_sign_in,
            })),
            _ if signs_in => Err(Failure::usage("nobody signs in with this grant").next(
                "remove --upstream-token-file, --upstream-callback-port, --upstream-assume-pkce \
                 and --upstream-sign-in-parameter",
            )),
            GrantName::TokenExchange if !has_users => {
                Err(Failure::usage("token exchange needs the access tokens of users")
                    .next("pass --listen and --oauth-issuer"))
            }
            GrantName::TokenExchange => Ok(Grant::TokenExchange),
            GrantName::ClientCredentials => Ok(Grant::ClientCredentials),
        }
    }
}

/// Refuses to start a proxy for users if the gate would refuse each of their calls.
pub(super) async fn check_agent(client: &Client) -> Result<(), Failure> {
    let own: api::ListedAgent = client.get(&["v1", "agents", "self"]).await?.read()?;
    if own.profile.verifies_users {
        return Ok(());
    }
    Err(Failure::refused("--oauth-issuer needs the API key of an agent that may verify users")
        .next("have an admin run `qgate agent register NAME --verifies-users`, and use that key"))
}

fn sign_in_parameter(text: &str) -> Result<(String, String), String> {
    #[rustfmt::skip]
    const RESERVED: [&str; 9] = [
        "audience", "client_id", "code_challenge", "code_challenge_method", "redirect_uri",
        "resource", "response_type", "scope", "state",
    ];
    match text.split_once('=') {
        None | Some(("", _)) => Err("expected NAME=VALUE, such as access_type=offline".into()),
        Some((name, _)) if RESERVED.contains(&name) => {
            Err(format!("the proxy sets `{name}` itself"))
        }
        Some((name, value)) => Ok((name.into(), value.into())),
    }
}

fn secret_in(path: &Path) -> Result<String, Failure> {
    let why = match files::read_word(path, SECRET_BYTES_MAX) {
        Ok(secret) if !secret.is_empty() => return Ok(secret),
        Ok(_) => format!("{} is empty", path.display()),
        Err(error) => format!("the client's secret cannot be read: {error}"),
    };
    Err(Failure::usage(why).next("name a file that contains the client's secret"))
}

/// Prints the URL, and also opens it, because MCP clients hide a server's standard error.
fn show_sign_in(url: &str) {
    note(&format!("to sign in, open {url}"));
    let mut browser = Command::new(std::env::var_os("BROWSER").unwrap_or("xdg-open".into()));
    browser.arg(url).stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::null());
    for (name, _) in std::env::vars_os() {
        if name.as_encoded_bytes().starts_with(b"QGATE_") {
            browser.env_remove(name);
        }
    }
    // Without a browser, the person opens the printed URL.
    if let Ok(mut browser) = browser.spawn() {
        std::thread::spawn(move || browser.wait());
    }
}
