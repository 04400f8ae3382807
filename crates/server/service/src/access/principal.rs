//! Authenticates each kind of credential, and defines the callers that functions can take.

use std::ops::Deref;

use cluster_log::ReadPoint;
use gate::{Credentials, Freshness, RequestSubject, TOKEN_PREFIX};
use ledger::forms::Refusal;
use ledger::forms::access::{Disclosed, Disclosure};
use ledger::forms::intents::LinkRow;
use ledger::query;
use types::ExecutionId;

use crate::access::permission::Credential;
use crate::access::reader::Reader;
use crate::request::call::{Authed, Call, bounded};
use crate::response::problem::Problem;
use crate::response::refusals::refused;

/// A caller whose credential is valid. A function takes this if it admits several kinds.
pub(crate) enum Principal {
    Anonymous(Box<Call>),
    Key(Authed),
    OrderToken(Box<Call>, String),
    Link(Box<GoodLink>),
}

/// A call with a valid approval link.
pub(crate) struct GoodLink {
    pub(crate) call: Box<Call>,
    pub(crate) row: LinkRow,
    /// Where the link was read.
    pub(crate) point: ReadPoint,
}

impl Principal {
    pub(crate) async fn authenticate(call: Box<Call>) -> Result<Self, Problem> {
        let is_open = match call.permission.credential {
            Credential::None => true,
            Credential::Key => false,
            Credential::KeyOrOpenRegistration => {
                !call.has_authorization() && call.app.gate.settings().open_registration
            }
            Credential::KeyOrPublicAudit => call.app.config.audit_is_public,
            Credential::KeyOrOrderToken => return Self::reporter(call).await,
            Credential::Link => return Self::link(call).await,
            Credential::Other(_) => return Err(Problem::no_key()),
        };
        Ok(if is_open { Self::Anonymous(call) } else { Self::Key(call.authenticate().await?) })
    }

    pub(crate) fn authed(&self) -> Option<&Authed> {
        if let Self::Key(call) = self { Some(call) } else { None }
    }

    async fn reporter(call: Box<Call>) -> Result<Self, Problem> {
        let Some(token) = call.bearer_in_any_case().filter(|one| one.starts_with(TOKEN_PREFIX))
        else {
            let reworded = |one: Problem| if one.is_unauthorized() { unauthorized() } else { one };
            return call.authenticate().await.map(Self::Key).map_err(reworded);
        };
        let (id, hash, token) = (execution_id(&call)?, gate::keys::hash(token), token.to_owned());
        if !call.app.gate.is_token_of_submit(id, hash)? {
            let read = call.app.gate.read(Freshness::default(), |state, _| {
                Ok(query::find_order(state, id)?.map(|(_, order)| order.token_hash))
            });
            if bounded(read).await?.0.ok_or_else(unknown_order)? != hash {
                return Err(unauthorized());
            }
        }
        Ok(Self::OrderToken(call, token))
    }

    async fn link(call: Box<Call>) -> Result<Self, Problem> {
        let token = match call.path("token") {
            "-" => call.bearer_in_any_case().unwrap_or_default(),
            token => token,
        };
        let (found, point) = bounded(call.app.gate.open_link(token, call.freshness()?)).await?;
        let unknown = || refused(&Refusal::UnknownLink).at(point);
        let gate::OpenedLink { row, refusal, .. } = found.ok_or_else(unknown)?;
        let subject = RequestSubject::Intent(row.intent);
        call.attempt.presents(Credentials::Link(row.credential));
        call.attempt.is_about(subject);
        if let Some(refusal) = refusal {
            return Err(refused(&refusal).at(point));
        }
        // A link gives no more access than its reviewer has now.
        let now = call.app.gate.now();
        let read = call.app.gate.read_at(point, |state, _| {
            let reader =
                |one| Reader::new(state, row.namespace, one, call.permission, Some(subject), now);
            Ok(query::agent(state, row.namespace, row.reviewer)?.map(reader))
        });
        let opened = read.await?.0.ok_or_else(unknown)??.opened.get();
        if let Some(what) = opened.map(Disclosed::Intent) {
            let disclosure = Disclosure { to: row.reviewer, key: row.credential, what };
            call.app.gate.record_disclosure(row.namespace, disclosure).await?;
        }
        Ok(Self::Link(Box::new(GoodLink { call, row, point })))
    }
}

impl Deref for Principal {
    type Target = Call;

    fn deref(&self) -> &Call {
        match self {
            Self::Anonymous(call) | Self::OrderToken(call, _) => call,
            Self::Key(call) => call,
            Self::Link(link) => &link.call,
        }
    }
}

/// The first parameter of an operation's function.
pub(crate) trait FromPrincipal: Sized + Send + 'static {
    fn from_principal(principal: Principal) -> Option<Self>;
}

impl FromPrincipal for Principal {
    fn from_principal(principal: Principal) -> Option<Self> {
        Some(principal)
    }
}

impl FromPrincipal for Authed {
    fn from_principal(principal: Principal) -> Option<Self> {
        if let Principal::Key(call) = principal { Some(call) } else { None }
    }
}

impl FromPrincipal for GoodLink {
    fn from_principal(principal: Principal) -> Option<Self> {
        if let Principal::Link(link) = principal { Some(*link) } else { None }
    }
}

pub(crate) fn execution_id(call: &Call) -> Result<ExecutionId, Problem> {
    call.path("id").parse().map_err(|_| unknown_order())
}

pub(crate) fn unknown_order() -> Problem {
    Problem::not_found("Execution not found", "no such order")
}

pub(crate) fn unauthorized() -> Problem {
    Problem::unknown_key().says("Invalid execution token or API key")
}
