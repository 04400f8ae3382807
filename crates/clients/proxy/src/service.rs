//! A service behind the proxy, from the user's entry and the service file that it uses.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::path::Path;
use std::time::Duration;

use calls::Effect;
use calls::limits::KEY_LIFETIME;
use hyper::header::HeaderName;
use payloads::http::Format;
use serde::Deserialize;
use serde_json::Value;
use url::Url;

use crate::config::{Host, duration, is_plain, read_text};
use crate::headers::OWN_HEADERS;
use crate::limits::{KEY_LIFETIME_MAX, REPEAT_WINDOW_MAX};
use crate::route::Route;

const SHIPPED: [(&str, &str); 6] = [
    ("git", include_str!("../services/git.yaml")),
    ("github", include_str!("../services/github.yaml")),
    ("hubspot", include_str!("../services/hubspot.yaml")),
    ("salesforce", include_str!("../services/salesforce.yaml")),
    ("slack", include_str!("../services/slack.yaml")),
    ("stripe", include_str!("../services/stripe.yaml")),
];

/// Top-level fields of a JSON answer, each with the values that match.
type AnswerFields = BTreeMap<String, Vec<Value>>;

/// A service as it is written.
#[derive(Default, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub(crate) struct ServiceEntry {
    r#use: Option<String>,
    origin: Option<String>,
    aliases: Vec<Host>,
    listen: Option<SocketAddr>,
    credentials: Option<BTreeMap<String, String>>,
    forward_headers: Option<Vec<String>>,
    drop_headers: Option<Vec<String>>,
    idempotency_header: Option<String>,
    formats: Option<Vec<ListedFormat>>,
    strip_prefixes: Option<Vec<String>>,
    wait: Option<String>,
    repeat_window: Option<String>,
    key_lifetime: Option<String>,
    honours_keys_for: Option<String>,
    timeout: Option<String>,
    failed_without_effect: Option<Vec<u16>>,
    failed_when: Option<AnswerFields>,
    unknown_when: Option<AnswerFields>,
    graphql_failed_when: Option<AnswerFields>,
    routes: Vec<Route>,
}

/// An item of `formats`. Only a route can ask for the other formats.
#[derive(Deserialize)]
#[serde(rename_all = "snake_case")]
enum ListedFormat {
    None,
    Json,
    Form,
    Text,
    Binary,
}

/// A checked service. The names of its headers are in lower case.
pub struct Service {
    pub(crate) name: String,
    pub(crate) origin: String,
    pub(crate) host: Host,
    pub(crate) aliases: Vec<Host>,
    pub(crate) listen: Option<SocketAddr>,
    pub(crate) credentials: BTreeMap<String, String>,
    pub(crate) forward_headers: Vec<String>,
    pub(crate) drop_headers: Vec<String>,
    pub(crate) idempotency_header: String,
    pub(crate) formats: Vec<Format>,
    pub(crate) strip_prefixes: Vec<String>,
    pub(crate) wait: Duration,
    pub(crate) repeat_window: Duration,
    pub(crate) key_lifetime: Duration,
    /// Zero unless the service itself recognises a repeat by its idempotency key.
    pub(crate) honours_keys_for: Duration,
    pub(crate) timeout: Duration,
    pub(crate) routes: Vec<Route>,
    pub(crate) graphql_failed_when: AnswerFields,
    failed_without_effect: Option<Vec<u16>>,
    failed_when: AnswerFields,
    unknown_when: AnswerFields,
}

/// The text of a service file that comes with the program.
///
/// # Errors
/// An unknown name.
pub fn shipped_service(name: &str) -> Result<&'static str, String> {
    SHIPPED.iter().find(|(known, _)| *known == name).map(|(_, text)| *text).ok_or_else(|| {
        let names = SHIPPED.map(|(name, _)| name).join(", ");
        format!("there is no service file `{name}`; choose one of {names}")
    })
}

impl Service {
    /// Reads one entry of `services`.
    ///
    /// # Errors
    /// The invalid key, and why.
    pub fn from_yaml(name: &str, yaml: &str) -> Result<Self, String> {
        let entry = serde_yaml::from_str(yaml).map_err(|error| error.to_string())?;
        Self::new(name, entry, Path::new(""))
    }

    /// A file in `use` is relative to `directory`.
    pub(crate) fn new(name: &str, own: ServiceEntry, directory: &Path) -> Result<Self, String> {
        let base = own.r#use.as_ref().map(|file| used(file, directory)).transpose()?;
        let base = base.unwrap_or_default();
        let (origin, host) = own
            .origin
            .or(base.origin)
            .as_deref()
            .and_then(origin)
            .ok_or("set `origin` to a URL without a path, such as https://api.example.com")?;
        let credentials = own.credentials.or(base.credentials).unwrap_or_default();
        let key_header = own.idempotency_header.or(base.idempotency_header);
        let window = own.repeat_window.or(base.repeat_window);
        let formats = own.formats.or(base.formats);
        let formats = formats.unwrap_or(vec![ListedFormat::Json, ListedFormat::Form]);
        let service = Self {
            name: name.to_owned(),
            origin,
            host,
            aliases: own.aliases,
            listen: own.listen,
            credentials: credentials
                .into_iter()
                .map(|(name, value)| (name.to_lowercase(), value))
                .collect(),
            forward_headers: in_lower_case(own.forward_headers.or(base.forward_headers)),
            drop_headers: in_lower_case(own.drop_headers.or(base.drop_headers)),
            idempotency_header: key_header.as_deref().unwrap_or("Idempotency-Key").to_lowercase(),
            formats: formats.into_iter().map(Format::from).collect(),
            strip_prefixes: own.strip_prefixes.or(base.strip_prefixes).unwrap_or_default(),
            wait: duration("wait", own.wait.or(base.wait), 10, 0..=3_600)?,
            repeat_window: duration("repeat_window", window, 600, 1..=REPEAT_WINDOW_MAX.as_secs())?,
            key_lifetime: duration(
                "key_lifetime",
                own.key_lifetime.or(base.key_lifetime),
                KEY_LIFETIME.as_secs(),
                1..=KEY_LIFETIME_MAX.as_secs(),
            )?,
            honours_keys_for: duration(
                "honours_keys_for",
                own.honours_keys_for.or(base.honours_keys_for),
                0,
                0..=KEY_LIFETIME_MAX.as_secs(),
            )?,
            timeout: duration("timeout", own.timeout.or(base.timeout), 120, 1..=600)?,
            routes: own.routes.into_iter().chain(base.routes).collect(),
            failed_without_effect: own.failed_without_effect.or(base.failed_without_effect),
            failed_when: own.failed_when.or(base.failed_when).unwrap_or_default(),
            unknown_when: own.unknown_when.or(base.unknown_when).unwrap_or_default(),
            graphql_failed_when: own
                .graphql_failed_when
                .or(base.graphql_failed_when)
                .unwrap_or_default(),
        };
        service.check().map(|()| service)
    }

    /// What a write with this answer has changed.
    pub(crate) fn effect(&self, status: u16, body: &[u8]) -> Effect {
        let is_read = !self.failed_when.is_empty() || !self.unknown_when.is_empty();
        let json: Value =
            if is_read { serde_json::from_slice(body).unwrap_or_default() } else { Value::Null };
        let matches = |fields: &AnswerFields| {
            fields
                .iter()
                .any(|(name, values)| json.get(name).is_some_and(|one| values.contains(one)))
        };
        let is_harmless = match &self.failed_without_effect {
            Some(statuses) => statuses.contains(&status),
            None => matches!(status, 301 | 307 | 308 | 400..=407 | 409..=498),
        };
        match status {
            _ if matches(&self.unknown_when) => Effect::Unknown,
            _ if is_harmless => Effect::Nothing,
            200..=299 if matches(&self.failed_when) => Effect::Nothing,
            200..=299 | 303 => Effect::Done,
            _ => Effect::Unknown,
        }
    }

    fn check(&self) -> Result<(), String> {
        if !is_plain(&self.name) {
            return Err("a service's name has up to 128 letters, digits, `_` and `-`".into());
        }
        let mut relayed = self.forward_headers.iter().chain([&self.idempotency_header]);
        let mut names = relayed.clone().chain(self.credentials.keys()).chain(&self.drop_headers);
        if let Some(name) = names.find(|name| name.parse::<HeaderName>().is_err()) {
            return Err(format!("`{name}` is not a header name"));
        }
        let is_own = |name: &&String| {
            OWN_HEADERS.contains(&name.as_str()) || self.credentials.contains_key(*name)
        };
        if let Some(name) = relayed.find(is_own) {
            return Err(format!("`{name}` cannot be forwarded, because only the proxy sets it"));
        }
        if self.forward_headers.contains(&self.idempotency_header) {
            return Err("remove the idempotency header from `forward_headers`".into());
        }
        if !self.honours_keys_for.is_zero() && self.honours_keys_for <= self.timeout {
            return Err(format!(
                "honours_keys_for: no write could be repeated, because `timeout` is {}s; shorten \
                 that, or set 0s here",
                self.timeout.as_secs()
            ));
        }
        // Only secrets are removed from answers.
        if let Some((name, _)) =
            self.credentials.iter().find(|(_, text)| !text.contains("${secret:"))
        {
            return Err(format!("credentials.{name}: refer to a secret, as in ${{secret:NAME}}"));
        }
        if self.failed_without_effect.iter().flatten().any(|status| !(300..600).contains(status)) {
            return Err("failed_without_effect: expected statuses from 300 to 599".into());
        }
        let mut routes = self.routes.iter().enumerate();
        routes
            .try_for_each(|(at, route)| route.check().map_err(|why| format!("routes[{at}]: {why}")))
    }
}

impl From<ListedFormat> for Format {
    fn from(listed: ListedFormat) -> Self {
        match listed {
            ListedFormat::None => Self::None,
            ListedFormat::Json => Self::Json,
            ListedFormat::Form => Self::Form,
            ListedFormat::Text => Self::Text,
            ListedFormat::Binary => Self::Binary,
        }
    }
}

/// Reads a shipped service file by its name, or the user's by its path.
fn used(file: &str, directory: &Path) -> Result<ServiceEntry, String> {
    let text = if is_plain(file) {
        shipped_service(file)?.to_owned()
    } else {
        read_text(&directory.join(file)).map_err(|error| format!("{file}: {error}"))?
    };
    let entry: ServiceEntry =
        serde_yaml::from_str(&text).map_err(|error| format!("{file}: {error}"))?;
    if entry.r#use.is_some() || entry.listen.is_some() || !entry.aliases.is_empty() {
        return Err(format!("{file}: move `use`, `listen` and `aliases` to the proxy's own file"));
    }
    Ok(entry)
}

fn in_lower_case(names: Option<Vec<String>>) -> Vec<String> {
    names.into_iter().flatten().map(|name| name.to_lowercase()).collect()
}

fn origin(text: &str) -> Option<(String, Host)> {
    let (name, url) = (outbound::host_of(text).ok()?, Url::parse(text).ok()?);
    let origin = url.origin().ascii_serialization();
    let host = Host { name, port: url.port_or_known_default()? };
    (url.as_str() == format!("{origin}/")).then_some((origin, host))
}
