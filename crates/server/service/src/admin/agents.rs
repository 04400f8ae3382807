//! Principals: registration, lists, suspension, roles and key rotation.
//!
//! Invariant: a key is shown only in the response that created it.

use std::time::Duration;

use api::legacy::aliases::{OF_PRINCIPALS, OF_ROTATIONS, RISK_TIER};
use api::{RegisterRequest, RoleRequest, RotateKeyRequest, field};
use gate::NewPrincipal;
use http::StatusCode;
use ledger::forms::access::AgentRow;
use ledger::forms::{Refusal, Reply};
use ledger::query;
use serde_json::{Map, Value};
use types::limits::{KEY_OVERLAP_MS_MAX, METADATA_BYTES_MAX, PAGE_ROWS_MAX};
use types::{AgentId, AgentStatus, Role};

use crate::access::permission::{Credential, Permission};
use crate::access::principal::Principal;
use crate::compat::spellings::respell_by;
use crate::operation::{Operation, READ, get, post};
use crate::request::body::{Json, JsonBody};
use crate::request::call::{Authed, Call};
use crate::request::fields::Fields;
use crate::request::request_key::request_key;
use crate::response::answer::{Answer, Answered};
use crate::response::problem::Problem;
use crate::response::refusals::not_accepted;
use crate::response::times::iso;

const UNKNOWN: &str = "Agent not found";
/// Alias for the caller's own id, since a key alone does not show whose it is.
const SELF: &str = "self";

const REGISTER: Permission =
    Permission::role(Role::may_administer, "registering agents needs a key of role admin")
        .by(Credential::KeyOrOpenRegistration);
const LIST: Permission =
    Permission::role(Role::may_read_all, "Reviewer API key required to list agents");
const READ_SELF: Permission =
    Permission::ANY_KEY.note("Only reviewers, auditors and admins can read other agents.");
const READ_OTHERS: Permission = Permission::role(Role::may_read_all, "Cannot access other agents");
const SET_STATUS: Permission =
    Permission::role(Role::may_decide, "this needs a key of role reviewer or admin");
const SET_ROLE: Permission =
    Permission::role(Role::may_administer, "giving roles needs a key of role admin");
const ROTATE: Permission =
    Permission::ANY_KEY.note("It must be that of the agent itself or an admin.");

pub(crate) fn operations() -> Vec<Operation> {
    vec![
        post("registerAgent", "/v1/agents/register", REGISTER, register)
            .summary("Register an agent and return its API key")
            .statuses(&[201]),
        get("listAgents", "/v1/agents", LIST, list).summary("List agents").query(&[
            "limit",
            "after",
            "consistency",
            "min_index",
        ]),
        get("getAgent", "/v1/agents/{id}", READ_SELF, one)
            .summary("Read an agent (use the id `self` for the caller)")
            .query(READ),
        post("suspendAgent", "/v1/agents/{id}/suspend", SET_STATUS, suspend)
            .summary("Suspend an agent"),
        post("resumeAgent", "/v1/agents/{id}/resume", SET_STATUS, resume)
            .summary("Resume a suspended agent"),
        post("revokeAgent", "/v1/agents/{id}/revoke", SET_STATUS, revoke)
            .summary("Revoke an agent permanently"),
        post("setRole", "/v1/agents/{id}/role", SET_ROLE, role).summary("Change an agent's role"),
        post("rotateKey", "/v1/agents/{id}/rotate-key", ROTATE, rotate_key)
            .summary("Rotate an agent's key")
            .statuses(&[201]),
    ]
}

async fn register(
    call: Principal,
    Json(body, _): Json<RegisterRequest>,
) -> Answered<api::Registered> {
    let authed = call.authed();
    let request_key = match &authed {
        Some(authed) => request_key(authed, &body)?,
        None => None,
    };
    let mut principal = read(Fields::of(body.value), authed.is_some())?;
    principal.request_key = request_key;
    let caller = authed.as_ref().map(|authed| &authed.caller);
    let made = call.app.gate.register(caller, &principal).await?;
    let (reply, replayed) = made.answer.unwrapped();
    let Reply::Agent(row) = reply else { return Err(not_accepted(&made.answer)) };
    // The first response showed the key; it is not stored and cannot be shown again.
    let key = (!replayed).then(|| made.key.reveal());
    let mut body = registered(row, key);
    if let Some(caller) = caller.filter(|_| row.role.may_decide()) {
        // The principal exists, whether or not this read succeeds.
        let warnings = call.app.gate.approver_warnings(caller.namespace, Some(row.id));
        body.warnings = warnings.unwrap_or_default();
    }
    Ok(Answer::new(StatusCode::CREATED, &body).committed(&made.answer))
}

fn read(mut fields: Fields, by_admin: bool) -> Result<NewPrincipal, Problem> {
    respell_by(&mut fields, &OF_PRINCIPALS)?;
    let named = fields.name(field!(RegisterRequest, name))?;
    let name = named.ok_or_else(|| {
        Problem::invalid(field!(RegisterRequest, name), "give the agent a name")
            .says("name is required")
    })?;
    let role = match fields.words(field!(RegisterRequest, role))? {
        // As existing clients expect: open registration creates agents, whatever role it requests.
        Some(_) if !by_admin => Role::Agent,
        Some(word) => parse_role(&word)?,
        None => Role::Agent,
    };
    let metadata = fields.object(field!(RegisterRequest, metadata))?.map(Value::Object);
    let metadata = metadata.as_ref().map(payloads::json::canonical);
    if metadata.as_ref().is_some_and(|text| text.len() > METADATA_BYTES_MAX) {
        let message = format!("longer than {METADATA_BYTES_MAX} bytes");
        return Err(Problem::invalid(field!(RegisterRequest, metadata), message));
    }
    let principal = NewPrincipal {
        name,
        owner: fields.words(field!(RegisterRequest, owner))?,
        framework: fields.words(field!(RegisterRequest, framework))?,
        risk_tier: fields.words(RISK_TIER)?.unwrap_or_else(|| "standard".into()),
        role,
        allowed_policies: fields.names(field!(RegisterRequest, allowed_policies))?,
        allowed_destinations: fields.names(field!(RegisterRequest, allowed_destinations))?,
        verifies_users: fields.flag(field!(RegisterRequest, verifies_users))?,
        metadata,
        request_key: None,
    };
    // If a restriction were ignored, the new key could have too many rights.
    fields.nothing_else(&[])?;
    Ok(principal)
}

fn parse_role(word: &str) -> Result<Role, Problem> {
    word.parse().map_err(|()| {
        let names: Vec<&str> = Role::ALL.iter().map(|role| role.name()).collect();
        Problem::invalid(field!(RoleRequest, role), format!("expected one of {}", names.join(", ")))
    })
}

fn registered(row: &AgentRow, key: Option<&str>) -> api::Registered {
    api::Registered {
        agent_id: row.id.to_string(),
        profile: profile(row),
        api_key: key.map(Into::into),
        key_id: row.keys.last().map(|key| key.to_string()),
        warnings: Vec::new(),
        legacy: api::legacy::LegacyAgentId { agent_id: row.id.to_string() },
    }
}

async fn list(call: Authed) -> Answered<api::AgentList> {
    let limit = call.limit(PAGE_ROWS_MAX)?;
    let after = call.query_id("after")?;
    call.answer_aside(move |state, reader, _| {
        let mut rows = match limit {
            0 => Vec::new(),
            _ => query::agents(state, reader.namespace, after, limit.saturating_add(1))?,
        };
        let more = rows.len() > limit;
        rows.truncate(limit);
        let next = rows.last().filter(|_| more).map(|row| row.id.to_string());
        let agents: Vec<_> = rows
            .iter()
            .map(|row| api::ListedAgent { id: row.id.to_string(), profile: profile(row) })
            .collect();
        Ok(api::AgentList { agents, count: rows.len(), next })
    })
    .await
}

async fn one(call: Authed) -> Answered<api::Agent> {
    let is_own = call.path("id") == SELF;
    let named: Option<AgentId> = call.path("id").parse().ok();
    let namespace = call.namespace();
    call.answer(|state, reader, _| {
        let named = if is_own { Some(reader.id) } else { named };
        if named != Some(reader.id) {
            reader.require(&READ_OTHERS)?;
        }
        let row = match named {
            Some(id) => query::agent(state, namespace, id)?,
            None => None,
        };
        let row = row.ok_or_else(unknown)?;

        let metadata = row.metadata.as_deref().unwrap_or("{}");
        Ok(api::Agent {
            id: row.id.to_string(),
            profile: profile(&row),
            metadata: payloads::json::parse_str(metadata).unwrap_or_default(),
            namespace: query::namespace(state, namespace)?.map(|row| row.name),
            keys: row.keys.iter().map(ToString::to_string).collect(),
        })
    })
    .await
}

fn profile(row: &AgentRow) -> api::AgentProfile {
    api::AgentProfile {
        name: row.name.clone(),
        owner: row.owner.clone(),
        risk_tier: row.risk_tier.clone(),
        role: row.role.name().into(),
        status: row.status.name().into(),
        framework: row.framework.clone(),
        allowed_policies: row.allowed_policies.clone(),
        allowed_destinations: row.allowed_destinations.clone(),
        verifies_users: row.verifies_users.is_some(),
        created_at: iso(row.created_at),
    }
}

async fn suspend(call: Authed) -> Answered<api::AgentChanged> {
    set_status(call, AgentStatus::Suspended).await
}

async fn resume(call: Authed) -> Answered<api::AgentChanged> {
    set_status(call, AgentStatus::Active).await
}

async fn revoke(call: Authed) -> Answered<api::AgentChanged> {
    set_status(call, AgentStatus::Revoked).await
}

async fn set_status(call: Authed, status: AgentStatus) -> Answered<api::AgentChanged> {
    let id = named(&call)?;
    // The body is ignored: retries with another body are the same request.
    let request_key = request_key(&call, &JsonBody::of(Map::new().into(), 0))?;
    let answer = call.app.gate.set_status(&call.caller, id, status, request_key).await?;
    changed(&answer)
}

async fn role(call: Authed, Json(body, _): Json<RoleRequest>) -> Answered<api::AgentChanged> {
    let id = named(&call)?;
    let request_key = request_key(&call, &body)?;
    let mut fields = Fields::of(body.value);
    let word = fields.words(field!(RoleRequest, role))?;
    fields.nothing_else(&[])?;
    let word =
        word.ok_or_else(|| Problem::invalid(field!(RoleRequest, role), "required: the new role"))?;
    let answer = call.app.gate.set_role(&call.caller, id, parse_role(&word)?, request_key).await?;
    changed(&answer)
}

fn changed(answer: &gate::CommandReply) -> Answered<api::AgentChanged> {
    let Reply::Agent(row) = answer.unwrapped().0 else { return Err(not_accepted(answer)) };
    let body = api::AgentChanged {
        agent_id: row.id.to_string(),
        status: row.status.name().into(),
        role: row.role.name().into(),
    };
    Ok(Answer::ok(&body).committed(answer))
}

async fn rotate_key(
    call: Authed,
    Json(body, _): Json<RotateKeyRequest>,
) -> Answered<api::RotatedKey> {
    let id = named(&call)?;
    let request_key = request_key(&call, &body)?;
    let seconds_max = KEY_OVERLAP_MS_MAX / 1_000;
    let mut fields = Fields::of(body.value);
    respell_by(&mut fields, &OF_ROTATIONS)?;
    let overlap = fields.whole(field!(RotateKeyRequest, overlap_seconds), seconds_max)?;
    // If a misspelled overlap were ignored, the old key would expire while still in use.
    fields.nothing_else(&[])?;
    if overlap.is_none() && call.caller.agent.id == id && call.caller.agent.role.may_administer() {
        let message = "required for your own key, because with 0 a lost answer locks you out";
        return Err(Problem::invalid(field!(RotateKeyRequest, overlap_seconds), message));
    }
    let overlap = overlap.unwrap_or(0);
    let span = Duration::from_secs(overlap);
    let made = call.app.gate.rotate_key(&call.caller, id, span, request_key).await?;
    let (reply, replayed) = made.answer.unwrapped();
    match reply {
        Reply::KeyAdded { agent, key } => {
            let body = api::RotatedKey {
                agent_id: agent.to_string(),
                key_id: key.to_string(),
                // As for a registration: only the first response showed it.
                api_key: (!replayed).then(|| made.key.reveal().into()),
                overlap_seconds: overlap,
            };
            Ok(Answer::new(StatusCode::CREATED, &body).committed(&made.answer))
        }
        Reply::Refused(Refusal::Role { .. }) => {
            let message = "rotating another agent's key needs a key of role admin";
            Err(Problem::forbidden(message).committed(&made.answer))
        }
        _ => Err(not_accepted(&made.answer)),
    }
}

fn named(call: &Call) -> Result<AgentId, Problem> {
    call.path("id").parse().map_err(|_| unknown())
}

fn unknown() -> Problem {
    Problem::not_found(UNKNOWN, "no such agent; GET /v1/agents lists them")
}
