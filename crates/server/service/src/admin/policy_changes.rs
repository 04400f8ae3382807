//! Changing policies: the complete set, or one document.
//!
//! Invariant: documents that do not compile change nothing and are refused with all problems found.

use api::{Field, PoliciesRequest, field};
use gate::{MissingMembers, NewPolicies, PolicyChange};
use http::StatusCode;
use http::header::{ETAG, IF_MATCH};
use ledger::forms::rules::SourceFile;
use ledger::forms::{Refusal, Reply};
use serde_json::Value;
use types::Role;

use crate::access::permission::Permission;
use crate::admin::policies::{etag, unknown};
use crate::operation::{Operation, delete, put};
use crate::request::body::{Json, Yaml};
use crate::request::call::Authed;
use crate::request::fields::{Fields, Object, wrong_type};
use crate::response::answer::{Answer, Answered};
use crate::response::problem::{Problem, places};
use crate::response::refusals::not_accepted;

const CHANGE: Permission =
    Permission::role(Role::may_administer, "changing policies needs a key of role admin");

pub(crate) fn operations() -> Vec<Operation> {
    vec![
        put("replacePolicies", "/v1/policies", CHANGE, put_all).summary("Replace all policies"),
        put("putPolicy", "/v1/policies/{id}", CHANGE, put_one)
            .summary("Create or replace a policy")
            .statuses(&[200, 201]),
        delete("deletePolicy", "/v1/policies/{id}", CHANGE, delete_one)
            .summary("Delete one policy"),
    ]
}

async fn put_all(
    call: Authed,
    Json(body, _): Json<PoliciesRequest>,
) -> Answered<api::PoliciesApplied> {
    let if_version = if_match(&call)?;
    let mut fields = Fields::of(body.value);
    let files = documents(&mut fields, field!(PoliciesRequest, policies))?;
    let files = files.ok_or_else(|| {
        Problem::invalid(field!(PoliciesRequest, policies), "required: all documents")
    })?;
    let origin = fields.words(field!(PoliciesRequest, origin))?;
    let missing = missing_members(&mut fields, field!(PoliciesRequest, allow_missing_members))?;
    fields.nothing_else(&[])?;
    let files: Vec<SourceFile> =
        files.into_iter().map(|file| SourceFile { name: file.name, bytes: file.bytes }).collect();
    let ids: Vec<String> = files.iter().map(|file| stem(&file.name).to_owned()).collect();
    let applied =
        call.app.gate.apply_policies_with(&call.caller, files, if_version, origin, missing).await?;
    let more = api::PoliciesApplied { policies: Some(ids), ..Default::default() };
    answer(&applied, StatusCode::OK, more)
}

/// The `allow_missing_members` of a body.
pub(crate) fn missing_members(
    fields: &mut Fields,
    field: Field<Option<bool>>,
) -> Result<MissingMembers, Problem> {
    Ok(if fields.flag(field)? { MissingMembers::Warn } else { MissingMembers::Refuse })
}

/// The `policies` of a body: documents by id.
///
/// # Errors
/// 400 for another type.
pub(crate) fn documents(
    fields: &mut Fields,
    field: Field<impl Object>,
) -> Result<Option<Vec<policy_compiler::SourceFile>>, Problem> {
    let Some(members) = fields.object(field)? else { return Ok(None) };
    let file = |(id, yaml): (String, Value)| match yaml {
        Value::String(yaml) => {
            Ok(policy_compiler::SourceFile { name: format!("{id}.yaml"), bytes: yaml.into_bytes() })
        }
        other => Err(wrong_type(&format!("{field}.{id}"), "a string of YAML", &other)),
    };
    members.into_iter().map(file).collect::<Result<_, _>>().map(Some)
}

async fn put_one(call: Authed, body: Yaml) -> Answered<api::PoliciesApplied> {
    let id = call.path("id").to_owned();
    let change =
        PolicyChange { id: id.clone(), yaml: Some(body.document()), if_version: if_match(&call)? };
    let applied = call.app.gate.change_policy(&call.caller, change).await?;
    let status = if applied.created { StatusCode::CREATED } else { StatusCode::OK };
    answer(&applied, status, api::PoliciesApplied { id: Some(id), ..Default::default() })
}

async fn delete_one(call: Authed) -> Answered<api::PoliciesApplied> {
    let id = call.path("id").to_owned();
    let change = PolicyChange { id: id.clone(), yaml: None, if_version: if_match(&call)? };
    let applied = match call.app.gate.change_policy(&call.caller, change).await {
        Err(gate::GateError::NotFound(_)) => return Err(unknown()),
        applied => applied?,
    };
    answer(
        &applied,
        StatusCode::OK,
        api::PoliciesApplied { id: Some(id), deleted: true, ..Default::default() },
    )
}

fn answer(
    applied: &NewPolicies,
    status: StatusCode,
    mut body: api::PoliciesApplied,
) -> Answered<api::PoliciesApplied> {
    let committed = &applied.answer;
    match &committed.reply {
        Reply::Policies { version, digest, changed } => {
            body.version = *version;
            body.digest = digest.to_string();
            body.changed = *changed;
            body.gates.clone_from(&applied.gates);
            body.shadow_gates.clone_from(&applied.shadow_gates);
            body.warnings = places(&applied.warnings);
            Ok(Answer::new(status, &body).committed(committed).header(ETAG, etag(*version)))
        }
        Reply::Refused(Refusal::Role { .. }) => Err(CHANGE.refused().committed(committed)),
        _ => Err(not_accepted(committed)),
    }
}

/// The version that `If-Match` names; `*` is any.
pub(crate) fn if_match(call: &Authed) -> Result<Option<u64>, Problem> {
    let Some(sent) = call.headers.get(IF_MATCH) else { return Ok(None) };
    let text = sent.to_str().unwrap_or_default().trim();
    if text == "*" {
        return Ok(None);
    }
    let digits = text.trim_matches('"');
    let version = digits.parse().ok().filter(|_| digits.bytes().all(|b| b.is_ascii_digit()));
    let problem = || Problem::field("If-Match", "expected a version, such as 3");
    version.map(Some).ok_or_else(problem)
}

fn stem(name: &str) -> &str {
    name.strip_suffix(".yaml").unwrap_or(name)
}
