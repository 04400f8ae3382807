//! Namespaces isolate teams. Admins of `default` run the cluster and create them, and remove
//! temporary ones.

use api::{NamespaceRequest, field};
use gate::Freshness;
use http::StatusCode;
use ledger::forms::cluster::NamespaceRow;
use ledger::forms::{Refusal, Reply};
use ledger::query;
use types::limits::NAMESPACE_NAME_CHARS_MAX;
use types::{AgentId, LogIndex, NamespaceId, Role};

use crate::access::permission::Permission;
use crate::operation::{Operation, READ, delete, get, post};
use crate::request::body::Json;
use crate::request::call::Authed;
use crate::request::request_key::request_key;
use crate::request::spans::lifetime_ms;
use crate::response::answer::{Answer, Answered};
use crate::response::problem::Problem;
use crate::response::refusals::{not_accepted, refused};
use crate::response::times::iso;

const CREATE: Permission = Permission::role(
    Role::may_administer,
    "creating namespaces needs a key of role admin of namespace default",
)
.note("The admin must be in the namespace `default`.");
const REMOVE: Permission = Permission::role(
    Role::may_administer,
    "removing namespaces needs a key of role admin of namespace default",
)
.note("The admin must be in the namespace `default`.");

pub(crate) fn operations() -> Vec<Operation> {
    vec![
        get("listNamespaces", "/v1/namespaces", Permission::ANY_KEY, list)
            .summary("List namespaces")
            .query(READ),
        post("createNamespace", "/v1/namespaces", CREATE, create)
            .summary("Create a namespace with its first admin")
            .statuses(&[201]),
        delete("removeNamespace", "/v1/namespaces/{name}", REMOVE, remove)
            .summary("Remove a temporary namespace"),
    ]
}

/// All of them for admins of `default`, their own for others.
async fn list(call: Authed) -> Answered<api::NamespaceList> {
    let own = call.namespace();
    call.answer_aside(move |state, reader, _| {
        let all = reader.role.may_administer() && own == NamespaceId::DEFAULT;
        let rows = query::namespaces(state)?;
        let shown = rows.iter().filter(|row| all || row.id == own);
        let namespaces: Vec<_> = shown.map(view).collect();
        Ok(api::NamespaceList { count: namespaces.len(), namespaces })
    })
    .await
}

fn view(row: &NamespaceRow) -> api::Namespace {
    api::Namespace {
        id: row.id.0,
        name: row.name.clone(),
        created_at: iso(row.created_at),
        expires_at: row.expires_at.map(iso),
    }
}

async fn create(call: Authed, body: Json<NamespaceRequest>) -> Answered<api::NamespaceCreated> {
    let request_key = request_key(&call, &body.0)?;
    let NamespaceRequest { name, expires_in } = body.read(&[])?;
    let invalid = || Problem::field("$.expires_in", "expected 1s to 24h, such as 10m");
    let lifetime_ms = expires_in.map(|text| lifetime_ms(&text).ok_or_else(invalid)).transpose()?;
    let name = Some(name).filter(|name| is_name(name)).ok_or_else(|| {
        let message = format!(
            "expected 1 to {NAMESPACE_NAME_CHARS_MAX} of a-z, 0-9 and -, beginning with a letter"
        );
        Problem::invalid(field!(NamespaceRequest, name), message)
    })?;
    let made = call
        .app
        .gate
        .create_namespace(&call.caller, name.clone(), lifetime_ms, request_key)
        .await?;
    let (reply, replayed) = made.answer.unwrapped();
    let Reply::Namespace(id) = reply else { return Err(not_accepted(&made.answer)) };
    let admin =
        if replayed { first_admin(&call, *id, made.answer.index).await? } else { Some(made.admin) };
    let body = api::NamespaceCreated {
        id: id.0,
        name,
        admin: api::NamespaceAdmin {
            agent_id: admin.map(|id| id.to_string()),
            // As for a registration: only the first response showed it.
            api_key: (!replayed).then(|| made.key.reveal().into()),
        },
    };
    Ok(Answer::new(StatusCode::CREATED, &body).committed(&made.answer))
}

async fn remove(call: Authed) -> Answered<api::NamespaceRemoved> {
    let name = call.path("name");
    if !is_name(name) {
        return Err(refused(&Refusal::UnknownNamespace));
    }
    let answer = call.app.gate.remove_namespace(&call.caller, name.to_owned()).await?;
    let Reply::Namespace(id) = &answer.reply else { return Err(not_accepted(&answer)) };
    let body = api::NamespaceRemoved { id: id.0, name: name.into(), removed: true };
    Ok(Answer::ok(&body).committed(&answer))
}

/// The first admin of a namespace: its oldest principal.
async fn first_admin(
    call: &Authed,
    namespace: NamespaceId,
    min_index: LogIndex,
) -> Result<Option<AgentId>, Problem> {
    let (rows, _) = call
        .read_at(Freshness::including(min_index), |state, _, _| {
            Ok(query::agents(state, namespace, None, 1)?)
        })
        .await?;
    Ok(rows.first().map(|row| row.id))
}

fn is_name(name: &str) -> bool {
    let inner = |byte: u8| matches!(byte, b'a'..=b'z' | b'0'..=b'9' | b'-');
    name.len() <= NAMESPACE_NAME_CHARS_MAX
        && name.bytes().next().is_some_and(|byte| byte.is_ascii_lowercase())
        && name.bytes().all(inner)
}
