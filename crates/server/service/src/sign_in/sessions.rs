//! Sessions in the ledger: that of a cookie, and that which an access token becomes at first use.
//!
//! Invariant: a session's hash covers its kind and the issuer, so an API key, a cookie and an
//! access token never stand in for each other, and no session outlives a change of provider.

use std::collections::HashMap;
use std::sync::{Arc, Weak};
use std::time::Duration;

use gate::{Caller, CommandReply, Credentials, ErrorCode, Freshness, GateError, NewSession};
use ledger::forms::Reply;
use ledger::forms::access::{AgentRow, RefusalCause};
use ledger::forms::people::Identity;
use ledger::query;
use oidc::{Issuer, Principal, Provider, RefusedCaller, SignInError};
use parking_lot::Mutex;
use types::limits::READ_WAIT_MS_MAX;
use types::{Digest, LogTime};

use crate::request::attempt::Attempt;
use crate::request::call::{bounded, catch_up};
use crate::response::problem::Problem;
use crate::response::refusals::not_accepted;
use crate::sign_in::cookie::SessionCookie;
use crate::state::App;

/// The access tokens that are becoming sessions on this node.
#[derive(Default)]
pub(crate) struct FirstUses(Mutex<HashMap<Digest, Weak<tokio::sync::Mutex<()>>>>);

impl FirstUses {
    /// The lock that all requests with one token share.
    fn of(&self, hash: Digest) -> Arc<tokio::sync::Mutex<()>> {
        let mut all = self.0.lock();
        all.retain(|_, lock| lock.strong_count() > 0);
        all.get(&hash).and_then(Weak::upgrade).unwrap_or_else(|| {
            let lock = Arc::default();
            all.insert(hash, Arc::downgrade(&lock));
            lock
        })
    }
}

/// The caller with a session's cookie, which another node may just have set.
pub(crate) async fn caller_of_session(app: &App, hash: &Digest) -> Result<Caller, Problem> {
    if let Ok(caller) = app.gate.caller_of(hash) {
        return Ok(caller);
    }
    find(app, hash).await?.ok_or_else(session_ended)
}

/// The caller with an access token, and the hash of its session.
///
/// The hash covers the signature, so a known hash is a verified token. Anybody can turn an ECDSA
/// signature into its one twin; that is a second session of the same principal, with the same end.
pub(crate) async fn caller_of_token(
    app: &App,
    attempt: &Attempt,
    token: &str,
) -> Result<(Digest, Caller), Problem> {
    let issuer = app.outside.issuers.of_token(token);
    let issuer = issuer.map_err(|error| unauthorized(error.to_string()))?;
    let hash = hash(issuer, "access token", token);
    attempt.presents(Credentials::Hash(hash));
    if let Ok(caller) = app.gate.caller_of(&hash) {
        return Ok((hash, caller));
    }
    let _place = issuer.enter().ok_or_else(|| {
        let message = "too many new tokens of this issuer are being checked; retry in a moment";
        Problem::too_many_requests(message)
    })?;
    let (principal, expires_at) = match issuer.verify_access_token(token).await {
        Ok(verified) => verified,
        Err(SignInError::Invalid(message)) => return Err(unauthorized(message)),
        // Another node may have reached the provider.
        Err(error @ SignInError::Unavailable(_)) => {
            return Ok((hash, find(app, &hash).await?.ok_or(error)?));
        }
        Err(error) => return Err(refusal(app, issuer, error).await),
    };
    let lock = app.first_uses.of(hash);
    let turn = tokio::time::timeout(Duration::from_millis(READ_WAIT_MS_MAX), lock.lock()).await;
    let _turn = turn.map_err(|_| {
        Problem::overloaded("an earlier request with this token is still signing in; retry")
    })?;
    if let Ok(caller) = app.gate.caller_of(&hash) {
        return Ok((hash, caller));
    }
    if let Some(caller) = find(app, &hash).await? {
        return Ok((hash, caller));
    }
    if holder_of_session(app, &hash).await.is_ok() {
        // Another node may have begun the session since the last read.
        let ended = || unauthorized("the session of this bearer token has ended; get a new token");
        return Ok((hash, find(app, &hash).await?.ok_or_else(ended)?));
    }
    open(app, issuer, principal, true, hash, expires_at).await?;
    let found = find(app, &hash).await?;
    let ended = || unauthorized("the bearer token has expired by the cluster's clock");
    Ok((hash, found.ok_or_else(ended)?))
}

/// The stored hash of a session, which neither the cookie nor the proof gives alone.
pub(super) fn cookie_hash(provider: &Provider, cookie: &SessionCookie) -> Digest {
    hash(
        provider.issuer(),
        "session cookie and proof",
        &format!("{}.{}", cookie.value, cookie.proof),
    )
}

/// The principal of a session, whatever its status: a suspended person can sign out too.
pub(super) async fn holder_of_session(app: &App, hash: &Digest) -> Result<Caller, Problem> {
    let read = app.gate.read(Freshness::default(), |state, _| {
        let Some(key) = query::key_by_hash(state, hash)? else { return Ok(None) };
        let (namespace, quotas) = (key.namespace, Arc::default());
        let agent = query::agent(state, namespace, key.agent)?.map(Arc::new);
        Ok(agent.map(|agent| Caller { namespace, agent, key: key.id, quotas, address: None }))
    });
    bounded(read).await?.0.ok_or_else(session_ended)
}

/// Commits a session: its principal, and the ledger's answer.
pub(super) async fn open(
    app: &App,
    issuer: &Issuer,
    principal: Principal,
    is_bearer: bool,
    token_hash: Digest,
    expires_at: LogTime,
) -> Result<(AgentRow, CommandReply), Problem> {
    if let Some(error) = &principal.userinfo_error
        && changes_name_or_groups(app, issuer, &principal).await?
    {
        return Err(error.clone().into());
    }
    let Principal { subject, name, owner, has_address, issued_at, namespace, role, groups, .. } =
        principal;
    let caller = RefusedCaller {
        subject: subject.clone(),
        name: name.clone(),
        issued_at,
        has_no_role: false,
    };
    let session = NewSession {
        namespace,
        issuer: issuer.id().to_owned(),
        provider_session: principal.provider_session,
        is_bearer,
        subject,
        name,
        owner,
        has_address,
        issued_at,
        role,
        groups,
        token_hash,
        expires_at,
    };
    let answer = app.gate.sign_in(session).await;
    let cause = match &answer {
        Err(GateError::Inactive(_)) => Some(RefusalCause::Inactive),
        Err(GateError::Forbidden(_)) => Some(RefusalCause::UnusableClaims),
        _ => None,
    };
    if let Some(cause) = cause {
        record(app, issuer, &caller, cause).await?;
    }
    let answer = answer?;
    let Reply::Agent(row) = &answer.reply else { return Err(not_accepted(&answer)) };
    Ok((AgentRow::clone(row), answer))
}

/// Whether a sign-in would change a known principal's name or groups. Losing a group voids the
/// approvals that were given for it.
async fn changes_name_or_groups(
    app: &App,
    issuer: &Issuer,
    principal: &Principal,
) -> Result<bool, Problem> {
    let identity = Identity {
        issuer: issuer.id().to_owned(),
        subject: principal.subject.clone(),
        groups: principal.groups.clone(),
        has_address: principal.has_address,
        issued_at: principal.issued_at,
        ..Identity::default()
    };
    let read = app.gate.read(Freshness::default(), |state, _| {
        match query::namespace_by_name(state, &principal.namespace)? {
            Some(namespace) => Ok(query::principal_of(state, namespace, &identity)?),
            None => Ok(None),
        }
    });
    Ok(bounded(read).await?.0.is_some_and(|known| {
        known.name != principal.name
            || known.identity.is_some_and(|known| known.groups != identity.groups)
    }))
}

/// Looks for a session in everything that is committed.
async fn find(app: &App, hash: &Digest) -> Result<Option<Caller>, Problem> {
    catch_up(app).await?;
    match app.gate.caller_of(hash) {
        Err(GateError::UnknownKey) => Ok(None),
        found => Ok(Some(found?)),
    }
}

fn hash(issuer: &Issuer, kind: &str, token: &str) -> Digest {
    Digest::of_parts(&[kind.as_bytes(), issuer.id().as_bytes(), token.as_bytes()])
}

pub(super) fn session_ended() -> Problem {
    unauthorized("the session has ended; sign in again")
}

fn unauthorized(message: impl Into<String>) -> Problem {
    Problem::new(ErrorCode::Unauthorized, message)
}

impl From<SignInError> for Problem {
    fn from(error: SignInError) -> Self {
        let message = error.to_string();
        match error {
            SignInError::Unavailable(_) => {
                let problem = Self::new(ErrorCode::ProviderUnavailable, message);
                problem.retry_after(3).with(|body| &mut body.outcome, api::Effect::None)
            }
            SignInError::Invalid(_) => Self::new(ErrorCode::SignInFailed, message),
            SignInError::Refused(..) => Self::forbidden(message),
        }
    }
}

/// The answer to a failed sign-in. A refusal is sent only once the ledger has it, so that a person
/// who is told that they have no role has stopped counting.
pub(super) async fn refusal(app: &App, issuer: &Issuer, error: SignInError) -> Problem {
    let SignInError::Refused(_, caller) = &error else { return error.into() };
    let cause =
        if caller.has_no_role { RefusalCause::NoRole } else { RefusalCause::UnusableClaims };
    match record(app, issuer, caller, cause).await {
        Ok(()) => error.into(),
        Err(failure) => failure.into(),
    }
}

/// Records a refusal, unless the issuer is one for workloads: anybody may be able to get tokens of
/// such an issuer, and would then use up the room for the refusals of people.
async fn record(
    app: &App,
    issuer: &Issuer,
    caller: &RefusedCaller,
    cause: RefusalCause,
) -> Result<(), GateError> {
    if app.outside.issuers.provider.as_ref().is_none_or(|one| one.issuer().id() != issuer.id()) {
        return Ok(());
    }
    let RefusedCaller { subject, name, issued_at, .. } = caller.clone();
    let identity =
        Identity { issuer: issuer.id().into(), subject, issued_at, ..Identity::default() };
    app.gate.record_refusal(identity, name, cause).await
}
