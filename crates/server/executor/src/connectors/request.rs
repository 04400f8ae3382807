//! HTTP requests of templates: rendered first, and their secrets filled in last, for the host that
//! is literal in the document.
//!
//! Invariant: a secret goes only to the host that the document names.

use std::collections::BTreeMap;
use std::time::Duration;

use outbound::{OutboundAnswer, OutboundRequest, QUERY, Redactor, SecretError, Secrets, SendError};
use percent_encoding::utf8_percent_encode;
use serde_json::value::RawValue;
use serde_json::{Value as Json, json};
use templates::body::{Body, Quotes, escaped};
use templates::form;
use templates::secret_marks::{Marks, Piece};
use templates::template::{self, TemplateKind};
use tokio::time::Instant;
use traces::TRACEPARENT;
use types::{Digest, HttpTarget, IntentId, LogIndex, destination, limits};

use crate::connectors::transport::Transport;
use crate::connectors::url::{Origin, encoding_after};
use crate::pool::PoolKey;

/// The variable for the key of a look-up in the URL of a read-only destination.
pub(crate) const ID: &str = "id";
/// The `User-Agent` of every request, unless its document sets another one.
const USER_AGENT: &str = concat!("quorum-gate/", env!("CARGO_PKG_VERSION"));
/// Authentication failed, and nothing was done (RFC 9110, 15.5.2).
const UNAUTHORIZED: u16 = 401;
const FORM: &str = "application/x-www-form-urlencoded";
/// Headers that only the gate sets, besides all that begin with `gate-`.
const OWN_HEADERS: [&str; 5] =
    ["idempotency-key", "host", "content-length", "transfer-encoding", "connection"];

/// A request with marks in place of its secrets.
pub(crate) struct Rendered<'a> {
    target: &'a HttpTarget,
    /// The document's key that holds it.
    key: &'static str,
    marks: Marks,
    origin: Origin,
    url: String,
    headers: Vec<(String, String)>,
    body: Body,
}

impl<'a> Rendered<'a> {
    /// Fills the templates below `key`.
    ///
    /// # Errors
    /// Which part is wrong, and how.
    pub(crate) fn of(
        key: &'static str,
        target: &'a HttpTarget,
        context: &minijinja::Value,
    ) -> Result<Self, String> {
        let mut marks = Marks::draw()?;
        let mut part = |name: &str, text: &str, place| {
            let hidden = marks.hide(text);
            let rendered = hidden.and_then(|text| template::render(&text, place, context));
            rendered.map_err(|why| format!("{key}.{name}: {why}"))
        };
        let in_url = |why| format!("{key}.url: {why}");
        let origin = Origin::of(&target.url).map_err(in_url)?;
        let url = part("url", &target.url, TemplateKind::Url)?;
        origin.check(&url).map_err(in_url)?;
        let mut headers = Vec::with_capacity(target.headers.len());
        for (name, value) in target.headers.iter().filter(|(name, _)| !is_own(name)) {
            let value = part(&format!("headers.{name}"), value, TemplateKind::Header)?;
            headers.push((name.clone(), value));
        }
        let hidden = marks.hide(target.body.as_deref().unwrap_or_default());
        let is_form = |(name, value): &(String, String)| {
            name.eq_ignore_ascii_case("content-type") && value.trim_start().starts_with(FORM)
        };
        let body = hidden.and_then(|text| match target.headers.iter().any(is_form) {
            true => form::render(&text, context, &marks),
            false => template::render_body(&text, context, &marks),
        });
        let body = body.map_err(|why| format!("{key}.body: {why}"))?;
        Ok(Self { target, key, marks, origin, url, headers, body })
    }

    /// Makes it the request for the next page. Its secrets never go to another origin.
    pub(crate) fn follow(&mut self, link: &str) -> Result<(), String> {
        self.url = self.origin.resolve(&self.url, link).ok_or(
            "the link to the next page does not have the destination's scheme, host and port",
        )?;
        Ok(())
    }

    /// Its body, with marks in place of its secrets.
    pub(super) fn body(&self) -> &str {
        &self.body.text
    }

    /// Sends it with the current secrets and with these headers of the gate's own. If the target
    /// refuses an access token (401), nothing was done, and it is sent again with another one, if
    /// there is one.
    pub(crate) async fn send(
        &self,
        own_headers: &[(String, String)],
        way: &Transport<'_>,
        redactor: &mut Redactor,
    ) -> Result<OutboundAnswer, Unanswered> {
        let mut is_last = false;
        loop {
            let sent = Instant::now();
            let (request, key) = self.reveal(own_headers.to_vec(), way, redactor).await?;
            let answer = way.send(&request, &key).await;
            let is_refused = matches!(&answer, Ok(answer) if answer.status == UNAUTHORIZED);
            let secrets = &way.context.secrets;
            if is_last || !is_refused || !secrets.renew(self.target.texts(), sent).await {
                return Ok(answer?);
            }
            is_last = true;
        }
    }

    /// The request with its secrets in it, and the key of the connections that it may use.
    async fn reveal(
        &self,
        own_headers: Vec<(String, String)>,
        Transport { context, namespace, keeps, .. }: &Transport<'_>,
        redactor: &mut Redactor,
    ) -> Result<(OutboundRequest, PoolKey), Unanswered> {
        let (secrets, host, used) = (&context.secrets, self.origin.host(), BTreeMap::new());
        let mut filling = Filling { marks: &self.marks, secrets, namespace, host, redactor, used };
        let url = filling.fill(&self.url, Escaping::Url).await?;
        let mut headers = own_headers;
        let lacks = |own| self.headers.iter().all(|(name, _)| !name.eq_ignore_ascii_case(own));
        if lacks("user-agent") {
            headers.push(("User-Agent".into(), USER_AGENT.into()));
        }
        if let Some(trace) = traces::current().filter(|_| lacks(TRACEPARENT)) {
            headers.push((TRACEPARENT.into(), trace.to_string()));
        }
        for (name, value) in &self.headers {
            let value = filling.fill(value, Escaping::Text).await?;
            headers.push((name.clone(), value));
        }
        let place = match &self.body {
            Body { is_json: true, .. } => Escaping::Json,
            Body { is_form: true, .. } => Escaping::Form,
            _ => Escaping::Text,
        };
        let body = filling.fill(&self.body.text, place).await?;
        if let Err(why) = self.origin.check(&url) {
            return Err(Unanswered::Unfit(format!("{}.url: {why}", self.key)));
        }
        let typed = headers.iter().any(|(name, _)| name.eq_ignore_ascii_case("content-type"));
        if !typed && serde_json::from_str::<&RawValue>(&body).is_ok() {
            headers.push(("Content-Type".into(), "application/json".into()));
        }
        let request = OutboundRequest {
            method: self.target.method.clone(),
            url,
            headers,
            body: body.into_bytes().into(),
            timeout: Duration::from_millis(u64::from(self.target.timeout_ms)),
            keeps: *keeps,
        };
        Ok((request, PoolKey::new(namespace, &[self.origin.as_str()], &filling.used)))
    }
}

/// Why there is no answer.
pub(crate) enum Unanswered {
    /// A secret is not available.
    Secret(SecretError),
    /// Its secrets make it invalid.
    Unfit(String),
    Send(SendError),
}

impl From<SecretError> for Unanswered {
    fn from(error: SecretError) -> Self {
        Self::Secret(error)
    }
}

impl From<SendError> for Unanswered {
    fn from(error: SendError) -> Self {
        Self::Send(error)
    }
}

/// Where a secret goes, which decides how it is escaped.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Escaping {
    Url,
    Text,
    /// Between quotes it is escaped.
    Json,
    Form,
}

/// Replaces marks by their secrets.
struct Filling<'a> {
    marks: &'a Marks,
    secrets: &'a Secrets,
    namespace: &'a str,
    host: &'a str,
    redactor: &'a mut Redactor,
    /// The digests of the secrets that were filled in, by name.
    used: BTreeMap<String, Digest>,
}

impl Filling<'_> {
    async fn fill(&mut self, rendered: &str, place: Escaping) -> Result<String, SecretError> {
        let (mut text, mut quotes) = (String::with_capacity(rendered.len()), Quotes::default());
        for piece in self.marks.split(rendered) {
            let name = match piece {
                Piece::Text(piece) => {
                    text.push_str(piece);
                    quotes.pass(piece);
                    continue;
                }
                Piece::Secret { name, .. } => name,
            };
            let secret = self.secrets.reveal(name, self.namespace, self.host).await?;
            self.redactor.learn(&secret);
            self.used.insert(name.to_owned(), Digest::of(secret.expose().as_bytes()));
            match place {
                Escaping::Url => {
                    let encoded = utf8_percent_encode(secret.expose(), encoding_after(&text));
                    let encoded = encoded.to_string();
                    text.push_str(&encoded);
                }
                Escaping::Form => {
                    let written = utf8_percent_encode(secret.expose(), QUERY).to_string();
                    text.push_str(&written);
                }
                Escaping::Json if quotes.are_open => {
                    let written = escaped(secret.expose());
                    self.redactor.learn_text(&written);
                    text.push_str(&written);
                }
                Escaping::Json | Escaping::Text => text.push_str(secret.expose()),
            }
        }
        Ok(text)
    }
}

/// What every request carries, whatever its document says.
pub(super) fn own_headers(
    intent: IntentId,
    fence: LogIndex,
    idempotency_key: Option<String>,
) -> Vec<(String, String)> {
    let mut headers = vec![
        ("Gate-Intent".to_owned(), intent.to_string()),
        ("Gate-Fence".to_owned(), fence.0.to_string()),
    ];
    headers.extend(idempotency_key.map(|key| ("Idempotency-Key".to_owned(), key)));
    headers
}

/// Documents are refused if they set one of these; if one does nevertheless, it is ignored.
fn is_own(name: &str) -> bool {
    let lower = name.to_ascii_lowercase();
    lower.starts_with("gate-") || OWN_HEADERS.contains(&lower.as_str())
}

/// What is kept of an answer.
pub(super) fn shown(answer: &OutboundAnswer, redactor: &Redactor) -> Json {
    let kept = &answer.body[..answer.body.len().min(limits::CAPTURE_BYTES_MAX)];
    let truncated = answer.truncated || kept.len() < answer.body.len();
    let text = redactor.body(kept, truncated);
    let whole = if truncated { None } else { serde_json::from_str::<Json>(&text).ok() };
    let body = match whole.filter(|value| depth(value) <= limits::JSON_DEPTH_MAX) {
        // A second time, since escapes may have hidden a secret from the first pass.
        Some(value) => redactor.json(value),
        None => Json::from(text),
    };
    json!({ "http_status": answer.status, "body": body, "truncated": truncated })
}

fn depth(value: &Json) -> usize {
    match value {
        Json::Array(items) => 1 + items.iter().map(depth).max().unwrap_or(0),
        Json::Object(members) => 1 + members.values().map(depth).max().unwrap_or(0),
        _ => 0,
    }
}

/// Whether every secret of a request is available on this node now; nothing is sent.
///
/// # Errors
/// Which one is not, and why.
pub(super) async fn ready(
    target: &HttpTarget,
    namespace: &str,
    secrets: &Secrets,
) -> Result<(), SecretError> {
    for name in target.texts().flat_map(destination::secret_names) {
        // What cannot be read fails when it is called.
        let Ok(origin) = Origin::of(&target.url) else { return Ok(()) };
        secrets.reveal(name, namespace, origin.host()).await?;
    }
    Ok(())
}

/// Checks whether the secrets of the request below `key` may go to the host that it names.
///
/// # Errors
/// Which one may not.
pub(super) fn check_secrets(
    key: &str,
    target: &HttpTarget,
    secrets: &Secrets,
) -> Result<(), String> {
    let origin = Origin::of(&target.url).map_err(|why| format!("{key}.url: {why}"))?;
    let mut checked = target.texts().map(|text| secrets.check_host(text, origin.host()));
    checked.find_map(Result::err).map_or(Ok(()), |error| Err(error.to_string()))
}

/// Checks the templates of a read-only destination, which has no intent to fill them from.
///
/// # Errors
/// Which part is wrong, and how.
pub(super) fn check_read_only(target: &HttpTarget) -> Result<(), String> {
    let mut marks = Marks::draw()?;
    let url = marks.hide(&target.url);
    let url = url.and_then(|hidden| template::check(&hidden, TemplateKind::Url, &[ID]));
    url.and_then(|()| Origin::of(&target.url)).map_err(|why| format!("url: {why}"))?;
    for (name, value) in &target.headers {
        let used = marks.hide(value).and_then(|hidden| template::variables(&hidden));
        if let Some(variable) = used.map_err(|why| format!("headers.{name}: {why}"))?.first() {
            return Err(format!("headers.{name}: a look-up has no variable `{variable}` here"));
        }
    }
    Ok(())
}

/// Checks the templates of the request below `key`, which know these variables, as far as possible
/// without an intent.
///
/// # Errors
/// Which part is wrong, with what and in which line.
pub(super) fn check(key: &str, target: &HttpTarget, known: &[&str]) -> Result<(), String> {
    let mut marks = Marks::draw()?;
    let mut part = |name: &str, text: &str, place| {
        let hidden = marks.hide(text);
        let checked = hidden.and_then(|hidden| template::check(&hidden, place, known));
        checked.map_err(|why| format!("{key}.{name}: {why}"))
    };
    part("url", &target.url, TemplateKind::Url)?;
    for (name, value) in &target.headers {
        part(&format!("headers.{name}"), value, TemplateKind::Header)?;
    }
    if let Some(body) = &target.body {
        part("body", body, TemplateKind::Text)?;
    }
    Origin::of(&target.url).map(|_| ()).map_err(|why| format!("{key}.url: {why}"))
}
