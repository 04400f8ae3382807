//! The list of people: every principal that is not a program, with its groups.

use gate::{Directory, Membership};
use ledger::forms::access::AgentRow;
use ledger::forms::people::SuspendedBy;
use types::limits::PAGE_ROWS_MAX;
use types::{AgentId, LogTime};

use crate::operation::{Operation, get};
use crate::people::grants::LIST;
use crate::request::call::Authed;
use crate::response::answer::Answered;
use crate::response::times::iso;

/// How many other principals of the same person a row names.
const SAME_SHOWN_MAX: usize = 20;

pub(crate) fn operations() -> Vec<Operation> {
    vec![
        get("listPeople", "/v1/people", LIST, list)
            .summary("List people with their groups")
            .query(&["limit", "after", "consistency", "min_index"]),
    ]
}

async fn list(call: Authed) -> Answered<api::People> {
    let (limit, namespace) = (call.limit(PAGE_ROWS_MAX)?, call.namespace());
    let after: Option<AgentId> = call.query_id("after")?;
    call.answer_aside(move |state, _, progress| {
        let directory = Directory::read(state, namespace)?;
        let mut rest = directory.people().filter(|row| Some(row.id) > after);
        let page: Vec<&AgentRow> = rest.by_ref().take(limit).collect();
        let next = rest.next().and(page.last()).map(|row| row.id.to_string());
        let people = page.iter().map(|row| view(&directory, row, progress.time)).collect();
        Ok(api::People { people, next })
    })
    .await
}

fn view(directory: &Directory, row: &AgentRow, now: LogTime) -> api::Person {
    let identity = row.identity.as_deref();
    let former = identity.and_then(|known| known.former.clone()).unwrap_or_default();
    let group = |Membership { group, claim, expires_at }: Membership<'_>| api::Membership {
        name: group.into(),
        claim: claim.map(Into::into),
        expires_at: expires_at.filter(|ends| now < *ends).map(iso),
        expired: expires_at.is_some_and(|ends| now >= ends),
    };
    let other = |one: &AgentRow| api::PersonRef {
        agent_id: one.id.to_string(),
        name: Some(one.name.clone()),
    };
    let same = directory.same_as(row.id).into_iter().take(SAME_SHOWN_MAX).map(other);
    api::Person {
        id: row.id.to_string(),
        name: row.name.clone(),
        owner: row.owner.clone(),
        former_owners: former.addresses,
        role: row.role.name().into(),
        status: row.status.name().into(),
        suspended_by: row.suspended_by.map(|by| match by {
            SuspendedBy::Admin => "admin".into(),
            SuspendedBy::Reviewer => "reviewer".into(),
            SuspendedBy::Provider => "provider".into(),
        }),
        signs_in_with: if identity.is_some() { "oidc" } else { "api_key" }.into(),
        last_sign_in_at: identity.and_then(|known| known.confirmed_at).map(iso),
        groups: directory.groups_of(row).map(group).collect(),
        same_person_as: same.collect(),
        warnings: Vec::from_iter(directory.warning(row)),
    }
}
