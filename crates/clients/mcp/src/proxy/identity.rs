//! Where a proxy's calls write, and for whom. It is the metadata of their intents, so the gate
//! joins two calls only if it is equal, apart from what changes with the API key.
//!
//! Invariant: arguments, variables and headers may be secret, so reviewers see only a keyed digest
//! of them.

use std::os::unix::ffi::OsStrExt as _;

use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use hmac::{Hmac, KeyInit as _, Mac as _};
use parking_lot::Mutex;
use serde_json::{Value, json};
use sha2::Sha256;

use super::settings::{ProxySettings, RunOn};
use crate::listener::is_loopback;
use crate::names::Patterns;
use crate::upstream::{Roots, Server, ServerUrl};
use crate::users::UserSettings;

/// The directory of a command, the origin of a URL, or `--scope`.
const PLACE: &str = "mcp_place";
/// The digest of the command, or of the URL and its headers.
const SERVER: &str = "mcp_server";
/// The digest of the surroundings that may select another target or account for that server.
const SETUP: &str = "mcp_setup";
/// The name of the client. Calls of earlier releases lack it, and their roots are unknown.
const CLIENT: &str = "mcp_client";
/// The URIs of the client's roots, if it has any.
const ROOTS: &str = "mcp_roots";
const PROXY_KEYS: [&str; 3] = [PLACE, SERVER, SETUP];
pub(super) const KEYS: [&str; 5] = [PLACE, SERVER, SETUP, CLIENT, ROOTS];

/// The name of a client whose handshake went through another proxy.
pub(super) const UNKNOWN_CLIENT: &str = "(unknown)";

/// Variables that shells, terminals, editors and service managers set for each session. Any
/// other variable may configure the server. One that is missing here only costs a new approval.
const SESSION_VARIABLES: &str = "_, PATH, PWD, OLDPWD, SHLVL, COLUMNS, LINES, TERM, TERM_*, \
    COLORTERM, DISPLAY, WAYLAND_DISPLAY, WINDOWID, XAUTHORITY, TMUX, TMUX_PANE, STY, GPG_TTY, \
    SSH_AUTH_SOCK, SSH_AGENT_PID, SSH_CLIENT, SSH_CONNECTION, SSH_TTY, XDG_SESSION_*, \
    DBUS_SESSION_BUS_ADDRESS, GNOME_TERMINAL_*, KONSOLE_*, KITTY_*, ITERM_*, WEZTERM_*, \
    ALACRITTY_*, WT_SESSION, WSL_INTEROP, VSCODE_*, CLAUDECODE, CLAUDE_CODE_*, CLAUDE_PID, \
    INVOCATION_ID, JOURNAL_STREAM, SYSTEMD_EXEC_PID";

/// The part of an intent's metadata that its proxy determines.
pub(super) struct Identity {
    metadata: Value,
    /// The digest of the same facts without the API key. Nobody else may see it.
    pub(super) unkeyed: String,
    /// The metadata that this proxy had under other API keys, as far as is known.
    aliases: Mutex<Vec<Value>>,
    /// Whether each of its intents has a verified user.
    pub(super) has_users: bool,
}

/// The part that its client determines.
pub(super) struct Source {
    pub(super) client: String,
    pub(super) roots: Roots,
}

/// How the proxy that submitted an intent relates to this one.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Relation {
    /// It reaches the same server in the same way.
    Same,
    /// It did not say where it writes, as proxies of earlier releases do not.
    Unstated,
    /// It has the same place and another set-up, so it may or may not write to the same target.
    Similar,
    Other,
}

impl Identity {
    pub(super) fn new(
        settings: &ProxySettings,
        users: Option<&UserSettings>,
        server: &Server,
    ) -> Self {
        let (place, mut address, mut setup, key) = match &settings.scope {
            // Proxies with one scope may have different keys, and have no secret to hide.
            Some(scope) => (scope.clone(), Vec::new(), Vec::new(), ""),
            None => (place(server), address(server), surroundings(server), &*settings.key),
        };
        // No other proxy may run in the background what has to wait for a repeat.
        setup.push(vec![u8::from(settings.run_on == RunOn::Repeat)]);
        // Whatever the scope says, the same name from another issuer or claim is another user.
        address.extend(users.map(|users| describe_users(users, server)));
        let unkeyed =
            format!("{}{}{}", short_digest(&place), digest("", &address), digest("", &setup));
        let (address, setup) = (digest(key, &address), digest(key, &setup));
        let metadata = json!({PLACE: place, SERVER: address, SETUP: setup});
        Self { metadata, unkeyed, aliases: Mutex::default(), has_users: users.is_some() }
    }

    /// The metadata of a call.
    pub(super) fn metadata(&self, source: &Source) -> Value {
        let mut metadata = self.metadata.clone();
        metadata[CLIENT] = source.client.as_str().into();
        if !source.roots.is_empty() {
            metadata[ROOTS] = source.roots.clone().into();
        }
        metadata
    }

    /// The digest of that metadata which stays the same when the API key is rotated.
    pub(super) fn unkeyed(&self, source: &Source) -> String {
        short_digest(json!([self.unkeyed, source.client, source.roots]).to_string())
    }

    /// Notes that an intent with this metadata was made through a proxy like this one. Returns
    /// whether that is news.
    pub(super) fn learn(&self, origin: &Value) -> bool {
        let is_new = self.relation(origin) == Relation::Similar;
        self.aliases.lock().extend(is_new.then(|| origin.clone()));
        is_new
    }

    /// Whether an intent is for this server, though perhaps with another environment.
    pub(super) fn has_server(&self, origin: &Value) -> bool {
        [PLACE, SERVER].iter().all(|key| origin[key] == self.metadata[key])
    }

    pub(super) fn relation(&self, origin: &Value) -> Relation {
        let is_same = |own: &Value| PROXY_KEYS.iter().all(|key| origin[key] == own[key]);
        if is_same(&self.metadata) || self.aliases.lock().iter().any(is_same) {
            Relation::Same
        } else if KEYS.iter().all(|key| origin.get(key).is_none()) {
            Relation::Unstated
        } else if origin[PLACE] == self.metadata[PLACE] {
            Relation::Similar
        } else {
            Relation::Other
        }
    }
}

impl Source {
    /// `None` for a call of an earlier release.
    pub(super) fn from_metadata(origin: &Value) -> Option<Self> {
        let uris = origin[ROOTS].as_array().into_iter().flatten();
        let roots = uris.map(|uri| uri.as_str().unwrap_or_default().to_owned()).collect();
        Some(Self { client: origin[CLIENT].as_str()?.to_owned(), roots })
    }

    pub(super) fn may_be_client(&self, name: &str) -> bool {
        self.client == name || self.client == UNKNOWN_CLIENT || name == UNKNOWN_CLIENT
    }
}

impl Relation {
    /// Whether this proxy may carry the call out, and take an equal call for its repeat.
    pub(super) fn is_own(self) -> bool {
        matches!(self, Self::Same | Self::Unstated)
    }
}

/// A digest that is short enough for a file name or a header.
pub(super) fn short_digest(bytes: impl AsRef<[u8]>) -> String {
    digest("", &[bytes.as_ref().to_vec()])
}

fn place(server: &Server) -> String {
    match server {
        Server::Command(_) => std::env::current_dir().unwrap_or_default().display().to_string(),
        Server::Url(ServerUrl { url, .. }) => {
            let authority = url.authority().map_or("", |authority| authority.as_str());
            format!("{}://{authority}", url.scheme_str().unwrap_or_default())
        }
    }
}

fn address(server: &Server) -> Vec<Vec<u8>> {
    match server {
        Server::Command(command) => {
            let words = [&command.program].into_iter().chain(&command.arguments);
            words.map(|word| word.as_bytes().to_vec()).collect()
        }
        Server::Url(ServerUrl { url, headers, credentials }) => {
            let lines = headers.iter().map(|(name, value)| [name.as_ref(), value.as_bytes()]);
            let mut parts: Vec<_> = lines.map(|line| line.join(&b':')).collect();
            parts.sort();
            parts.push(url.to_string().into_bytes());
            parts.extend(credentials.as_ref().map(|it| it.account.clone().into_bytes()));
            parts
        }
    }
}

/// Where the names of users come from, and whether their calls run under their own accounts.
fn describe_users(users: &UserSettings, server: &Server) -> Vec<u8> {
    let is_per_user = match server {
        Server::Url(server) => server.credentials.as_ref().is_some_and(|it| it.is_per_user()),
        Server::Command(_) => false,
    };
    json!([users.issuer, users.user_claim, is_per_user]).to_string().into_bytes()
}

/// The machine, if the server runs on it, and the variables that it inherits.
fn surroundings(server: &Server) -> Vec<Vec<u8>> {
    let host = rustix::system::uname().nodename().to_bytes().to_vec();
    let Server::Command(command) = server else {
        return is_loopback(&place(server)).then_some(host).into_iter().collect();
    };
    let ignored: Patterns = SESSION_VARIABLES.parse().expect("the patterns are constant");
    let variables = command.environment().filter(|it| !ignored.matches(&it.0.to_string_lossy()));
    let mut parts: Vec<_> =
        variables.map(|(name, value)| [name.as_bytes(), value.as_bytes()].join(&b'=')).collect();
    parts.sort();
    parts.push(host);
    parts
}

fn digest(key: &str, parts: &[Vec<u8>]) -> String {
    let mut digest = Hmac::<Sha256>::new_from_slice(key.as_bytes()).expect("any length fits");
    for part in parts {
        digest.update(&part.len().to_be_bytes());
        digest.update(part);
    }
    URL_SAFE_NO_PAD.encode(&digest.finalize().into_bytes()[..15])
}
