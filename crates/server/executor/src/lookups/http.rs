//! Look-ups over HTTP: a GET with the destination's headers for each page.
//!
//! Invariant: a record is found only by 200 with JSON, and missing only by 404 or 410. Neither
//! counts if the answer has a sign of being incomplete that the look-up does not accept.

use std::time::Duration;

use minijinja::{Value, context};
use outbound::{OutboundAnswer, Redactor, SendError};
use serde::de::IgnoredAny;
use templates::template;
use tokio::time::{Instant, sleep};
use types::limits::{LOOKUP_CACHE_SECONDS_MAX, LOOKUP_WAIT_MS_MAX};
use types::{
    HttpTarget, Incomplete, LookupOptions, LookupRequest, LookupSource, RestTarget, destination,
};

use super::pages::{Pages, next_link, sign_of_more};
use super::{ReadResult, incomplete, redacted, too_large, url};
use crate::connectors::answer;
use crate::connectors::records::{Fault, refused};
use crate::connectors::request::{ID, Rendered, Unanswered};
use crate::connectors::transport::Transport;
use crate::connectors::url::Origin;
use crate::slots::Slots;

/// The variable for a record's key in the read request of `kind: rest`.
const RECORD_ID: &str = "record.id";

/// The request of one read.
pub(super) struct Get {
    target: HttpTarget,
    /// What its URL is rendered with.
    variables: Value,
    options: LookupOptions,
    started: Instant,
}

impl Get {
    pub(super) fn from_http(target: &HttpTarget, request: &LookupRequest) -> Result<Self, String> {
        Self::new(target, ID, request)
    }

    pub(super) fn from_rest(target: &RestTarget, request: &LookupRequest) -> Result<Self, String> {
        let read = &target.read.request;
        let has_id = template::variables(&read.url)?.iter().any(|name| name == RECORD_ID);
        if read.method != "GET" || read.body.is_some() || !has_id {
            return Err(format!(
                "the destination's `read` is not a GET with `{{{{ {RECORD_ID} }}}}` in its url; \
                 add a read-only destination for look-ups"
            ));
        }
        Self::new(read, RECORD_ID, request)
    }

    /// `id` is the variable that stands for a record's key in the target's URL.
    fn new(target: &HttpTarget, id: &str, request: &LookupRequest) -> Result<Self, String> {
        let has_id = template::variables(&target.url)?.iter().any(|name| name == id);
        let (url, key) = match (&request.source, request.keys.as_slice()) {
            (LookupSource::Record, [key]) if has_id => {
                url::check_key(key)?;
                (target.url.clone(), Some(key.as_str()))
            }
            (LookupSource::Record, keys) => {
                (url::joined(&target.url, &url::filled(&["/", ""], keys)?), None)
            }
            (LookupSource::Path(parts), keys) => {
                let base = if has_id { url::collection(&target.url) } else { target.url.clone() };
                (url::joined(&base, &url::filled(parts, keys)?), None)
            }
            (LookupSource::Before(_), _) => unreachable!("`before` is read like a preview"),
            (LookupSource::Row(_) | LookupSource::Rows(_), _) => {
                return Err("`query` needs a PostgreSQL destination; use `id` or `path`".into());
            }
        };
        refuse_variables("url", &url, key.and(Some(id)))?;
        for (name, value) in &target.headers {
            refuse_variables(&format!("header `{name}`"), value, None)?;
        }
        let mut headers = target.headers.clone();
        let no_cache =
            (!request.options.accepts(Incomplete::Cached)).then_some(("Cache-Control", "no-cache"));
        for (default, value) in [("Accept", "application/json")].into_iter().chain(no_cache) {
            if headers.iter().all(|(name, _)| !name.eq_ignore_ascii_case(default)) {
                headers.push((default.into(), value.into()));
            }
        }
        let (method, timeout_ms) = ("GET".into(), target.timeout_ms);
        Ok(Self {
            target: HttpTarget { method, url, headers, timeout_ms, ..HttpTarget::default() },
            variables: context! { id => key, record => context! { id => key } },
            options: request.options.clone(),
            started: Instant::now(),
        })
    }

    /// Reads the answer. `write` is the request with which the destination is written to.
    pub(super) async fn read(
        &self,
        transport: &Transport<'_>,
        write: &HttpTarget,
        slots: &Slots,
    ) -> ReadResult {
        let mut redactor = Redactor::new();
        let result = match self.learn_secrets(write, transport, &mut redactor).await {
            Ok(()) => self.read_pages(transport, slots, &mut redactor).await,
            Err(error) => Err(explained(error, &redactor)),
        };
        result.map_err(|fault| {
            let (is_passing, why) = (fault.is_passing(), redactor.text(&fault.into_why()));
            if is_passing { Fault::Later { why } } else { refused(why) }
        })
    }

    async fn read_pages(
        &self,
        transport: &Transport<'_>,
        slots: &Slots,
        redactor: &mut Redactor,
    ) -> ReadResult {
        let mut request = Rendered::of("request", &self.target, &self.variables)?;
        let mut earlier = Pages::default();
        loop {
            let answer = self.send(&request, transport, slots, redactor).await?;
            let page = match record(&answer, &self.options, redactor)? {
                Some(page) => page,
                None if earlier.is_empty() => return Ok(None),
                None => {
                    return Err(refused(format!(
                        "the next page answered {}",
                        answer.status_line()
                    )));
                }
            };
            if self.options.accepts(Incomplete::FirstPage) {
                return Ok(Some(page));
            }
            let Some(link) = next_link(&answer) else {
                let json = earlier.join(page)?;
                let Some(sign) = sign_of_more(&answer, &json) else { return Ok(Some(json)) };
                let why = format!("`{sign}` shows that the answer is only one page of a list");
                return Err(refused(incomplete(Incomplete::FirstPage, &why)));
            };
            if !self.options.follows_links {
                let why =
                    "the answer has a next page, which is not read without `follow_links: true`";
                return Err(refused(incomplete(Incomplete::FirstPage, why)));
            }
            earlier.push(&page)?;
            request.follow(&link)?;
        }
    }

    /// Sends a request when the destination is not paused, and once more after a `Retry-After`.
    async fn send(
        &self,
        request: &Rendered<'_>,
        transport: &Transport<'_>,
        slots: &Slots,
        redactor: &mut Redactor,
    ) -> Result<OutboundAnswer, Fault> {
        let _slot = slots.take().await;
        let mut is_retry = false;
        loop {
            while let Some(left) = slots.pause_left() {
                if self.started.elapsed() + left > Duration::from_millis(LOOKUP_WAIT_MS_MAX) {
                    let seconds = left.as_millis().div_ceil(1000);
                    let why = format!(
                        "the target asked for a pause with `Retry-After`; try again in {seconds} s"
                    );
                    return Err(Fault::Later { why });
                }
                sleep(left).await;
            }
            let answer = request.send(&[], transport, redactor).await;
            let answer = answer.map_err(|error| explained(error, redactor))?;
            let is_busy = matches!(answer.status, 403 | 429 | 500..);
            let Some(asked) = answer.retry_after().filter(|_| is_busy) else { return Ok(answer) };
            slots.pause(asked);
            if is_retry {
                return Ok(answer);
            }
            is_retry = true;
        }
    }

    /// Learns the secrets that only writes send, because a target may have kept one in a record.
    async fn learn_secrets(
        &self,
        write: &HttpTarget,
        transport: &Transport<'_>,
        redactor: &mut Redactor,
    ) -> Result<(), Unanswered> {
        let (secrets, namespace) = (&transport.context.secrets, transport.namespace);
        let sent: Vec<&str> = self.target.texts().flat_map(destination::secret_names).collect();
        for name in write.texts().flat_map(destination::secret_names) {
            if !sent.contains(&name) {
                let origin = Origin::of(&write.url).map_err(Unanswered::Unfit)?;
                redactor.learn(&secrets.reveal(name, namespace, origin.host()).await?);
            }
        }
        Ok(())
    }
}

/// Refuses a template that uses any variable but `known`.
fn refuse_variables(part: &str, text: &str, known: Option<&str>) -> Result<(), String> {
    match template::variables(text)?.iter().find(|name| Some(name.as_str()) != known) {
        Some(name) => Err(format!(
            "the destination's {part} needs `{name}`, which this look-up does not have; add a \
             read-only destination for look-ups"
        )),
        None => Ok(()),
    }
}

fn explained(error: Unanswered, redactor: &Redactor) -> Fault {
    match error {
        Unanswered::Unfit(why) => refused(why),
        Unanswered::Secret(error) => {
            tracing::warn!(%error, "secret unavailable");
            Fault::NoSecret { why: error.code().into() }
        }
        Unanswered::Send(error) => {
            // Hosts and addresses are for this node's log alone.
            tracing::info!(error = redactor.text(&error.to_string()), "look-up failed");
            let why = error.public();
            match error {
                SendError::NotSent(_) => refused(why),
                SendError::NotConnected { .. } | SendError::Lost(_) => Fault::Down { why },
            }
        }
    }
}

fn record(answer: &OutboundAnswer, options: &LookupOptions, redactor: &Redactor) -> ReadResult {
    let status = answer.status_line();
    match answer.status {
        200 | 404 | 410 if is_stale(answer) && !options.accepts(Incomplete::Cached) => {
            return Err(refused(incomplete(Incomplete::Cached, "a cache sent a stale answer")));
        }
        200 => {}
        404 | 410 if is_web_page(answer) && !options.accepts(Incomplete::Html404) => {
            let why = format!("the {status} is a web page, so it may come from a proxy");
            return Err(refused(incomplete(Incomplete::Html404, &why)));
        }
        404 | 410 => return Ok(None),
        300..=399 => {
            let why = format!("the target answered {status}, and redirects are not followed");
            return Err(refused(why));
        }
        code => {
            let why = format!("the target answered {status}; expected 200, 404 or 410");
            let is_over_quota = code == 403 && answer.retry_after().is_some();
            return Err(if is_over_quota {
                Fault::Later { why }
            } else {
                Fault::from_status(code, why)
            });
        }
    }
    if answer.truncated {
        return Err(refused(too_large()));
    }
    // The body is not quoted: a part of a secret in it would not be recognised.
    redacted(answer::text(answer)?, redactor).map(Some).map_err(|error| {
        let kind = answer.header("content-type").unwrap_or("no content type");
        refused(format!("the target's answer is not JSON ({kind}): {error}"))
    })
}

/// Whether `Age` (RFC 9111) or a `Warning` (RFC 7234) says that the answer is not current.
fn is_stale(answer: &OutboundAnswer) -> bool {
    let has = |name, test: fn(&str) -> bool| {
        answer.header_lines(name).join(",").split(',').map(str::trim).any(test)
    };
    has("age", |age| age.parse().is_ok_and(|age: u64| age > LOOKUP_CACHE_SECONDS_MAX))
        || has("warning", |warning| matches!(warning.get(..4), Some("110 " | "111 ")))
}

fn is_web_page(answer: &OutboundAnswer) -> bool {
    let body = String::from_utf8_lossy(&answer.body).to_ascii_lowercase();
    let kind = answer.header("content-type").unwrap_or_default().to_ascii_lowercase();
    let is_html =
        kind.contains("html") || body.contains("<html") || body.contains("<!doctype html");
    // Some frameworks label every answer as HTML.
    is_html && !body.trim().is_empty() && serde_json::from_str::<IgnoredAny>(&body).is_err()
}
