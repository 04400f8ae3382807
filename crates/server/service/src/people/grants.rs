//! What requests about standing approvals and delegations share.

use std::str::FromStr;

use api::Field;
use gate::GrantRequest;
use ledger::query::{Read, Roster};
use types::{AgentId, LogTime, Role};

use crate::access::permission::Permission;
use crate::request::body::JsonBody;
use crate::request::call::Authed;
use crate::request::fields::Fields;
use crate::request::request_key::request_key;
use crate::response::problem::Problem;
use crate::response::times::read_ms;

pub(super) const LIST: Permission =
    Permission::role(Role::may_read_all, "this list needs role reviewer, auditor or admin");
pub(super) const GRANT: Permission =
    Permission::role(Role::may_decide, "this needs role reviewer or admin");

const EXPECTED_TIME: &str = "expected a time with its zone, such as 2026-11-27T18:00:00Z";

/// The reason, the `Idempotency-Key`, and the other fields.
pub(super) fn read_request(
    call: &Authed,
    body: JsonBody,
    reason: Field<Option<String>>,
) -> Result<(GrantRequest, Fields), Problem> {
    let request_key = request_key(call, &body)?;
    let mut fields = Fields::of(body.value);
    let reason = fields.words(reason)?;
    Ok((GrantRequest { reason, request_key, channel: call.channel() }, fields))
}

/// A field that must be there, and is an id.
pub(super) fn read_id<T: FromStr>(
    fields: &mut Fields,
    field: Field<String>,
    expected: &str,
) -> Result<T, Problem> {
    let id = fields.words(field)?.and_then(|text| text.parse().ok());
    id.ok_or_else(|| Problem::invalid(field, format!("expected {expected}")))
}

/// The id in the path; an invalid one is not found.
pub(super) fn id_in_path<T: FromStr>(call: &Authed) -> Result<T, Problem> {
    call.path("id").parse().map_err(|_| Problem::not_found("Not found", "this is no such id"))
}

/// `until`; there is nothing without an end. A date alone may mean its start or its end.
pub(crate) fn read_until(fields: &mut Fields, field: Field<String>) -> Result<LogTime, Problem> {
    read_time(fields, field)?.ok_or_else(|| Problem::invalid(field, EXPECTED_TIME))
}

/// A time with its zone, if the field is there.
pub(super) fn read_time<T>(
    fields: &mut Fields,
    field: Field<T>,
) -> Result<Option<LogTime>, Problem> {
    let Some(value) = fields.value(field) else { return Ok(None) };
    let is_date = value.as_str().is_some_and(|text| !text.contains(':'));
    let ms = read_ms(&value).filter(|_| !is_date).and_then(|ms| u64::try_from(ms).ok());
    ms.map(|ms| Some(LogTime(ms))).ok_or_else(|| Problem::invalid(field, EXPECTED_TIME))
}

/// A principal's present name.
pub(super) fn name_of(
    roster: &mut Roster<'_, dyn Read + '_>,
    id: AgentId,
) -> Result<Option<String>, Problem> {
    Ok(roster.person(id)?.map(|row| row.name.clone()))
}

/// A principal with its present name.
pub(super) fn person_view(
    roster: &mut Roster<'_, dyn Read + '_>,
    id: AgentId,
) -> Result<api::PersonRef, Problem> {
    Ok(api::PersonRef { agent_id: id.to_string(), name: name_of(roster, id)? })
}
