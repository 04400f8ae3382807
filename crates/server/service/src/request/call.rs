//! The head of a request: path, query and authentication, checked before its body is read.
//!
//! Invariant: this check is only a filter. Before a caller is refused, its key, role and status are
//! read again linearizably, since another node may have changed them; and again in every read.

use std::net::IpAddr;
use std::ops::Deref;
use std::str::FromStr;
use std::sync::Arc;
use std::time::Duration;

use cluster_log::{Consistency, ProposeError, ReadPoint};
use gate::{Caller, Credentials, ErrorCode, Freshness, GateError, RequestSubject};
use http::header::AUTHORIZATION;
use http::{HeaderMap, HeaderName, HeaderValue, Uri};
use ledger::forms::Fault;
use ledger::query::Read;
use types::limits::{PAGE_ROWS_MAX, READ_WAIT_MS_MAX};
use types::{Digest, KeyId, LogIndex, NamespaceId, ParseIdError};

use crate::access::permission::{Credential, Permission};
use crate::request::attempt::Attempt;
use crate::request::query_names;
use crate::response::damage;
use crate::response::problem::Problem;
use crate::sign_in::cookie::SessionCookie;
use crate::sign_in::sessions::{caller_of_session, caller_of_token};
use crate::state::{App, InFlight};

/// Length of an API key: the prefix and 48 hex digits.
const KEY_CHARS: usize = 56;
/// The id under which requests without a key are counted; no key has it.
const NOBODY: KeyId = KeyId(0);
const IDEMPOTENCY_KEY: HeaderName = HeaderName::from_static("idempotency-key");

/// What the server has received of a request before its body.
pub struct RequestHead {
    /// The path and the query.
    pub uri: Uri,
    /// The headers.
    pub headers: HeaderMap,
    /// The decoded parameters of the path, by their names in the operation's template.
    pub parameters: Vec<(&'static str, String)>,
    /// The other end of the connection, which may be a proxy.
    pub peer: Option<IpAddr>,
    /// The common name of a client certificate that stands in for a key.
    pub certified: Option<Arc<str>>,
    /// The session cookie that stands in for a key.
    pub session: Option<SessionCookie>,
    /// The request as the logs name it.
    pub attempt: Attempt,
    /// The server's buffer space for the body, which stays reserved as long as the call exists.
    pub reservation: Arc<dyn Send + Sync>,
}

/// A call of an operation, whose caller is not authenticated.
pub struct Call {
    /// The state that all requests share.
    pub app: App,
    pub(crate) permission: &'static Permission,
    authorization: Option<HeaderValue>,
    pub(crate) idempotency_key: Option<HeaderValue>,
    head: RequestHead,
    query: Vec<(String, String)>,
    /// The intent or the order that the path names.
    pub(crate) subject: Option<RequestSubject>,
}

impl Deref for Call {
    type Target = RequestHead;

    fn deref(&self) -> &RequestHead {
        &self.head
    }
}

impl Call {
    /// Begins a call that takes these query parameters. It is boxed, since futures move it often.
    ///
    /// # Errors
    /// 400 for an unknown query parameter or a repeated `Idempotency-Key`.
    pub fn new(
        app: App,
        head: RequestHead,
        permission: &'static Permission,
        names: &[&'static str],
    ) -> Result<Box<Self>, Problem> {
        let query = head.uri.query().unwrap_or_default().as_bytes();
        let query: Vec<_> = form_urlencoded::parse(query).into_owned().collect();
        // Open operations ignore unknown parameters, for probes of all kinds.
        if permission.credential != Credential::None {
            query_names::check(names, &query)?;
        }
        let authorization = head.headers.get(AUTHORIZATION).cloned();
        let idempotency_key = only_one(&head.headers, &IDEMPOTENCY_KEY)?;
        let id = head.parameters.iter().find(|(name, _)| *name == "id");
        let subject = id.and_then(|(_, id)| {
            let intent = id.parse().ok().map(RequestSubject::Intent);
            intent.or_else(|| id.parse().ok().map(RequestSubject::Order))
        });
        head.attempt.begin(&app.gate, subject);
        Ok(Box::new(Self { app, permission, authorization, idempotency_key, head, query, subject }))
    }

    /// What the client says that it is. This is recorded with a decision, and grants nothing.
    pub(crate) fn channel(&self) -> ledger::forms::intents::VoteChannel {
        match self.headers.get("qgate-channel").map(HeaderValue::as_bytes) {
            Some(b"page") => ledger::forms::intents::VoteChannel::Page,
            Some(b"cli") => ledger::forms::intents::VoteChannel::Cli,
            _ => ledger::forms::intents::VoteChannel::Api,
        }
    }

    /// A path parameter.
    pub fn path(&self, name: &str) -> &str {
        let found = self.parameters.iter().find(|(known, _)| *known == name);
        found.map_or("", |(_, value)| value.as_str())
    }

    /// A query parameter; repeated ones are refused.
    pub(crate) fn query(&self, name: &'static str) -> Result<Option<&str>, Problem> {
        let mut found = self.query.iter().filter(|(known, _)| known == name);
        let value = found.next().map(|(_, value)| value.as_str());
        match found.next() {
            None => Ok(value),
            Some(_) => Err(Problem::field(name, "comes more than once")),
        }
    }

    /// A query parameter that is a whole number.
    pub(crate) fn query_number(&self, name: &'static str) -> Result<Option<u64>, Problem> {
        let Some(text) = self.query(name)? else { return Ok(None) };
        let digits = !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_digit());
        let number = text.parse().ok().filter(|_| digits);
        number.map(Some).ok_or_else(|| Problem::field(name, "expected a whole number"))
    }

    /// A query parameter that is `true` or `false`. An absent or empty one is false.
    pub(crate) fn query_flag(&self, name: &'static str) -> Result<bool, Problem> {
        match self.query(name)? {
            None | Some("" | "false") => Ok(false),
            Some("true") => Ok(true),
            Some(_) => Err(Problem::field(name, "expected true or false")),
        }
    }

    /// A query parameter that is an id; an empty one is absent.
    pub(crate) fn query_id<T: FromStr<Err = ParseIdError>>(
        &self,
        name: &'static str,
    ) -> Result<Option<T>, Problem> {
        match self.query(name)? {
            None | Some("") => Ok(None),
            Some(text) => {
                let parsed = text.parse().map(Some);
                parsed.map_err(|error: ParseIdError| Problem::field(name, error.to_string()))
            }
        }
    }

    /// `limit`, or the default of the list.
    pub(crate) fn limit(&self, usual: u64) -> Result<usize, Problem> {
        let limit = self.query_number("limit")?.unwrap_or(usual);
        if limit > PAGE_ROWS_MAX {
            let message = format!("a page has at most {PAGE_ROWS_MAX} rows");
            return Err(Problem::field("limit", message));
        }
        Ok(usize::try_from(limit).unwrap_or(usize::MAX))
    }

    /// `consistency` and `min_index`.
    pub(crate) fn freshness(&self) -> Result<Freshness, Problem> {
        let consistency = match self.query("consistency")? {
            None | Some("linearizable") => Consistency::Linearizable,
            Some("lease") => Consistency::Lease,
            Some("stale") => Consistency::Stale,
            Some(_) => {
                let message = "expected linearizable, lease or stale";
                return Err(Problem::field("consistency", message));
            }
        };
        let min_index = LogIndex(self.query_number("min_index")?.unwrap_or(0));
        Ok(Freshness { consistency, min_index })
    }

    /// The `Bearer` key, if the header has one.
    pub(crate) fn bearer(&self) -> Option<&str> {
        let text = self.authorization.as_ref()?.to_str().ok()?;
        text.strip_prefix("Bearer ").map(str::trim).filter(|key| !key.is_empty())
    }

    /// The `Bearer` value with the scheme in any case, as workers of existing clients send it.
    pub(crate) fn bearer_in_any_case(&self) -> Option<&str> {
        let text = self.authorization.as_ref()?.to_str().ok()?;
        let (scheme, value) = text.split_once(' ')?;
        let value = value.trim();
        (scheme.eq_ignore_ascii_case("bearer") && !value.is_empty()).then_some(value)
    }

    /// Whether a client certificate stands in for a key.
    pub(crate) fn is_certified(&self) -> bool {
        self.certified.is_some()
    }

    /// Whether there is an `Authorization` header, or a certificate or a session in its place.
    pub(crate) fn has_authorization(&self) -> bool {
        self.authorization.is_some() || self.certified.is_some() || self.session.is_some()
    }

    /// Reads one consistent view of public data, with the requested freshness. All such requests
    /// share the in-flight limit of one key.
    pub(crate) async fn read_openly<T>(
        &self,
        read: impl Fn(&dyn Read) -> Result<T, Problem>,
    ) -> Result<T, Problem> {
        let _place = enter_without_key(&self.app)?;
        let found = self.app.gate.read(self.freshness()?, move |state, _| Ok(read(state)));
        Ok(self.read_result(bounded(found).await.map_err(|problem| self.with_advice(problem)))?.0)
    }

    /// The result of a read. Damage is reported here, because a stream ends without a problem.
    pub(crate) fn read_result<T>(
        &self,
        found: Result<(Result<T, Problem>, ReadPoint), Problem>,
    ) -> Result<(T, ReadPoint), Problem> {
        let problem = match found {
            Ok((Ok(value), point)) => return Ok((value, point)),
            Ok((Err(problem), point)) => problem.at(point),
            Err(problem) => problem,
        };
        damage::report(&self.app.gate, &problem);
        Err(problem)
    }

    /// Waits until this node's state is fresh enough. Unlike the reads, it is compiled only once.
    pub(crate) async fn read_point(&self, freshness: Freshness) -> Result<ReadPoint, Problem> {
        let fresh = self.app.gate.log().read_point(freshness.consistency, freshness.min_index);
        bounded(async { Ok(fresh.await?) }).await.map_err(|problem| self.with_advice(problem))
    }

    /// Changes read too, but cannot do without a majority.
    fn with_advice(&self, problem: Problem) -> Problem {
        let is_stale = matches!(self.query("consistency"), Ok(Some("stale")));
        if self.attempt.method().is_safe() && !is_stale {
            problem.offering_stale_read()
        } else {
            problem
        }
    }

    /// Authenticates the caller.
    pub async fn authenticate(self: Box<Self>) -> Result<Authed, Problem> {
        // Boxed, so that the futures of requests with API keys stay small.
        let (key_hash, mut caller) = match (&self.session, self.access_token()) {
            (Some(cookie), _) => {
                let hash = cookie.hash(&self.app)?;
                self.attempt.presents(Credentials::Hash(hash));
                (hash, Box::pin(caller_of_session(&self.app, &hash)).await?)
            }
            (None, Some(token)) => {
                Box::pin(caller_of_token(&self.app, &self.attempt, token)).await?
            }
            (None, None) => self.caller_of_key().await?,
        };
        let proxies = &self.app.outside.proxies;
        caller.address = self.peer.map(|peer| proxies.caller(peer, &self.headers).into());
        self.attempt.comes_from(&caller);
        let place = self.app.enter(caller.key).ok_or_else(too_many_in_flight)?;
        Ok(Authed { call: self, key_hash, caller, place })
    }

    /// The `Bearer` value, if it is for an issuer of tokens to vouch for.
    fn access_token(&self) -> Option<&str> {
        self.bearer_in_any_case().filter(|token| self.app.outside.issuers.take(token))
    }

    /// The caller with an API key or a client certificate, and the hash of its key.
    async fn caller_of_key(&self) -> Result<(Digest, Caller), Problem> {
        let (key_hash, may_be_new) = match (&self.certified, self.bearer()) {
            (Some(name), _) => (self.key_of(name).await?, true),
            (None, Some(key)) => (gate::keys::hash(key), looks_like_a_key(key)),
            (None, None) => {
                if self.authorization.is_none() {
                    self.attempt.presents(Credentials::Missing);
                }
                return Err(Problem::no_key());
            }
        };
        self.attempt.presents(Credentials::Hash(key_hash));
        let caller = match self.app.gate.caller_of(&key_hash) {
            Ok(caller) => caller,
            Err(GateError::UnknownKey | GateError::Inactive(_)) if may_be_new => {
                catch_up(&self.app).await?;
                self.app.gate.caller_of(&key_hash)?
            }
            Err(error) => return Err(error.into()),
        };
        Ok((key_hash, caller))
    }

    /// The key that a client certificate stands for.
    async fn key_of(&self, name: &str) -> Result<Digest, Problem> {
        if let Some(hash) = self.app.gate.key_of_certified(name)? {
            return Ok(hash);
        }
        catch_up(&self.app).await?;
        self.app.gate.key_of_certified(name)?.ok_or_else(|| {
            let message = format!(
                "the client certificate's common name {name:?} is no principal's id (`agt_…`, or \
                 `NAMESPACE/agt_…`); use such a certificate, or send an API key"
            );
            Problem::new(ErrorCode::Unauthorized, message)
        })
    }
}

/// Takes one of the in-flight slots that all requests without a known key share.
pub(crate) fn enter_without_key(app: &App) -> Result<InFlight, Problem> {
    app.enter(NOBODY).ok_or_else(|| {
        let message = "too many requests without a key are in flight; retry in a moment";
        Problem::too_many_requests(message)
    })
}

fn too_many_in_flight() -> Problem {
    let message = "this key has too many requests in flight; wait for responses";
    Problem::too_many_requests(message)
}

/// A header that must not be repeated, since two values are ambiguous.
pub(crate) fn only_one(
    headers: &HeaderMap,
    name: &HeaderName,
) -> Result<Option<HeaderValue>, Problem> {
    let mut values = headers.get_all(name).iter();
    match (values.next(), values.next()) {
        (found, None) => Ok(found.cloned()),
        _ => Err(Problem::field(name.as_str(), "comes more than once")),
    }
}

/// Catches up before a key is refused, since another node may just have created it.
pub(crate) async fn catch_up(app: &App) -> Result<(), Problem> {
    let fresh = app.gate.log().read_point(Consistency::Linearizable, LogIndex(0));
    // Boxed, so that the futures of requests that need not catch up stay small.
    Box::pin(bounded(async move { Ok(fresh.await?) })).await.map(|_| ())
}

pub(crate) fn looks_like_a_key(text: &str) -> bool {
    text.len() == KEY_CHARS && text.starts_with(gate::keys::PREFIX)
}

/// A read with a time-out, which is reported as a missing quorum.
pub(crate) async fn bounded<T>(
    read: impl Future<Output = Result<T, GateError>>,
) -> Result<T, Problem> {
    match tokio::time::timeout(Duration::from_millis(READ_WAIT_MS_MAX), read).await {
        Ok(Ok(value)) => Ok(value),
        Ok(Err(error)) => Err(read_problem(error)),
        Err(_) => Err(Problem::unconfirmed_read()),
    }
}

/// A read has no side effects, so its outcome is never unknown.
pub(crate) fn read_problem(error: GateError) -> Problem {
    match error {
        GateError::Log(ProposeError::Unknown) => Problem::unconfirmed_read(),
        other => other.into(),
    }
}

/// The head of a request with a valid key.
pub struct Authed {
    call: Box<Call>,
    pub(crate) key_hash: Digest,
    pub(crate) caller: Caller,
    place: InFlight,
}

impl Deref for Authed {
    type Target = Call;

    fn deref(&self) -> &Call {
        &self.call
    }
}

impl Authed {
    /// The id of the caller's key.
    pub fn key(&self) -> KeyId {
        self.caller.key
    }

    /// The caller's namespace.
    pub(crate) fn namespace(&self) -> NamespaceId {
        self.caller.namespace
    }

    /// Counts as this many requests in flight from here on.
    pub(crate) fn counts_as(&mut self, requests: usize) -> Result<(), Problem> {
        if self.place.widen(requests) { Ok(()) } else { Err(too_many_in_flight()) }
    }
}

/// A fault of the state is an internal error.
impl From<Fault> for Problem {
    fn from(fault: Fault) -> Self {
        GateError::Fault(fault).into()
    }
}
