//! The options of a proxy that gets access tokens for its server.

use std::collections::BTreeMap;
use std::path::PathBuf;

/// How a proxy gets access tokens for its server.
#[derive(Clone)]
pub struct UpstreamOAuth {
    /// For whom the tokens are issued.
    pub grant: Grant,
    /// The authorization server. The default is the first that the server's metadata names.
    pub issuer: Option<String>,
    /// Another name under which the server's metadata may list that issuer.
    pub issuer_alias: Option<String>,
    /// The proxy's id at the issuer. Without one, the authorization code flow registers a client.
    pub client_id: Option<String>,
    /// The client's secret. It is used only if the issuer is named.
    pub client_secret: Option<String>,
    /// The scopes to request. The default is those that the server asks for.
    pub scopes: Vec<String>,
    /// The `resource` parameter. The default is the one in the server's metadata, or its URL.
    pub resource: Option<String>,
    /// Whether to leave out `resource`, for issuers that select the server by the scopes.
    pub omits_resource: bool,
    /// The `audience` parameter, for issuers that select the server by it.
    pub audience: Option<String>,
}

/// An OAuth grant.
#[derive(Clone)]
pub enum Grant {
    /// The proxy has an account of its own.
    ClientCredentials,
    /// Each user's token is exchanged for one of the same user (RFC 8693).
    TokenExchange,
    /// A person signs in with a browser on this machine.
    AuthorizationCode(SignInSettings),
}

/// How a person signs in.
#[derive(Clone)]
pub struct SignInSettings {
    /// Where the tokens are stored. Without a file, they last as long as the process.
    pub token_file: Option<PathBuf>,
    /// The loopback port to which the browser returns; 0 for any.
    pub callback_port: u16,
    /// Whether to sign in even if the file has usable tokens.
    pub replaces_stored: bool,
    /// Whether the issuer is known to check PKCE, although its metadata does not mention it.
    pub assumes_pkce: bool,
    /// Further parameters of the authorization request, by name.
    pub parameters: BTreeMap<String, String>,
    /// Shows the person the URL at which they sign in.
    pub show: fn(&str),
}
