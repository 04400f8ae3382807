//! The list of people: every principal that is not a program, with its groups.

use gate::{Directory, Membership};
use ledger::{AgentRow, SuspendedBy};
use serde_json::{Value, json};
use types::limits::PAGE_ROWS_MAX;
use types::{AgentId, LogTime};

use crate::people::grants::NOT_A_READER;
use crate::request::call::Authed;
use crate::response::answer::Success;
use crate::response::problem::Problem;
use crate::response::times::iso;

/// How many other principals of the same person a row names.
const SAME_SHOWN_MAX: usize = 20;

/// `GET /v1/people`.
pub(super) async fn list(call: Authed) -> Result<Success, Problem> {
    let (limit, namespace) = (call.limit(PAGE_ROWS_MAX)?, call.namespace());
    let after: Option<AgentId> = call.query_id("after")?;
    call.answer_aside(move |state, reader, progress| {
        if !reader.role.may_read_all() {
            return Err(Problem::forbidden(NOT_A_READER));
        }
        let directory = Directory::read(state, namespace)?;
        let mut rest = directory.people().filter(|row| Some(row.id) > after);
        let page: Vec<&AgentRow> = rest.by_ref().take(limit).collect();
        let next = rest.next().and(page.last()).map(|row| row.id.to_string());
        let people: Value = page.iter().map(|row| view(&directory, row, progress.time)).collect();
        Ok(json!({ "people": people, "next": next }))
    })
    .await
}

fn view(directory: &Directory, row: &AgentRow, now: LogTime) -> Value {
    let identity = row.identity.as_deref();
    let former = identity.and_then(|known| known.former.clone()).unwrap_or_default();
    let group = |Membership { group, claim, expires_at }: Membership<'_>| {
        json!({
            "name": group,
            "claim": claim,
            "expires_at": expires_at.filter(|ends| now < *ends).map(iso),
            "expired": expires_at.is_some_and(|ends| now >= ends),
        })
    };
    let other = |one: &AgentRow| json!({ "agent_id": one.id.to_string(), "name": one.name });
    let same = directory.same_as(row.id).into_iter().take(SAME_SHOWN_MAX).map(other);
    json!({
        "id": row.id.to_string(),
        "name": row.name,
        "owner": row.owner,
        "former_owners": former.addresses,
        "role": row.role.name(),
        "status": row.status.name(),
        "suspended_by": row.suspended_by.map(|by| match by {
            SuspendedBy::Admin => "admin",
            SuspendedBy::Reviewer => "reviewer",
            SuspendedBy::Provider => "provider",
        }),
        "signs_in_with": if identity.is_some() { "oidc" } else { "api_key" },
        "last_sign_in_at": identity.and_then(|known| known.confirmed_at).map(iso),
        "groups": directory.groups_of(row).map(group).collect::<Value>(),
        "same_person_as": same.collect::<Value>(),
        "warnings": Vec::from_iter(directory.warning(row)),
    })
}
