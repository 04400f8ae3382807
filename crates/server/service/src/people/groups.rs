//! Groups of people that approval rules name.

use api::{GroupRequest, field};
use ledger::forms::Reply;
use ledger::forms::access::AgentRow;
use ledger::forms::people::{ChangeGroup, GroupRow};
use ledger::query::{self, Roster};
use serde::Serialize;
use serde_json::Value;
use types::group::{GROUP_NAME, is_group_name};
use types::limits::{CLAIMS_AGE_SECONDS_MAX, GROUP_MEMBERS_MAX};
use types::{AgentId, AgentStatus, Role};

use crate::access::permission::Permission;
use crate::operation::{Operation, READ, delete, get, put};
use crate::people::grants::{LIST, person_view};
use crate::request::body::Json;
use crate::request::call::Authed;
use crate::request::fields::Fields;
use crate::response::answer::{Answer, Answered};
use crate::response::problem::{Problem, places};
use crate::response::refusals::not_accepted;
use crate::state::App;

const CHANGE: Permission =
    Permission::role(Role::may_administer, "changing a group needs role admin");

pub(crate) fn operations() -> Vec<Operation> {
    vec![
        get("listGroups", "/v1/groups", LIST, list).summary("List groups of people").query(READ),
        put("putGroup", "/v1/groups/{name}", CHANGE, set).summary("Create or replace a group"),
        delete("deleteGroup", "/v1/groups/{name}", CHANGE, remove).summary("Delete a group"),
    ]
}

async fn list(call: Authed) -> Answered<api::GroupList> {
    let namespace = call.namespace();
    call.answer_aside(move |state, _, progress| {
        let (mut roster, mut groups) = (Roster::new(state, namespace), Vec::new());
        let mut people = query::agents(state, namespace, None, usize::MAX)?;
        people.retain(|one| one.identity.is_some() && one.status != AgentStatus::Revoked);
        for row in query::groups(state, namespace)? {
            let is_admitted = |one: &&AgentRow| {
                one.identity.as_ref().is_some_and(|known| row.admits(known, progress.time))
            };
            let claimed = people.iter().filter(is_admitted).take(GROUP_MEMBERS_MAX);
            let claimed = claimed
                .map(|one| api::PersonRef {
                    agent_id: one.id.to_string(),
                    name: Some(one.name.clone()),
                })
                .collect();
            let GroupRow { name, members, claims, claims_max_age_seconds } = row;
            let members = members.into_iter().map(|id| person_view(&mut roster, id));
            let members = members.collect::<Result<Vec<_>, _>>()?;
            groups.push(api::Group {
                name,
                members,
                claims,
                members_by_claim: claimed,
                claims_max_age_seconds,
            });
        }
        Ok(api::GroupList { groups })
    })
    .await
}

async fn set(call: Authed, Json(body, _): Json<GroupRequest>) -> Answered<api::GroupSaved> {
    let row = read_group(name_of(&call)?, body.value)?;
    let GroupRow { name, members, claims, claims_max_age_seconds } = row.clone();
    let members = members.iter().map(AgentId::to_string).collect();
    let body =
        |warnings| api::GroupSaved { name, members, claims, claims_max_age_seconds, warnings };
    change(&call.app, &call, ChangeGroup::Set(row), body).await
}

/// Reads a [`GroupRequest`].
pub(crate) fn read_group(name: String, request: Value) -> Result<GroupRow, Problem> {
    let mut fields = Fields::of(request);
    let mut members = read_members(fields.value(field!(GroupRequest, members)))?;
    let mut claims = fields.strings(field!(GroupRequest, claims))?;
    let claims_max_age_seconds =
        fields.whole(field!(GroupRequest, claims_max_age_seconds), CLAIMS_AGE_SECONDS_MAX)?;
    fields.nothing_else(&[])?;
    members.sort_unstable();
    members.dedup();
    claims.sort_unstable();
    claims.dedup();
    Ok(GroupRow { name, members, claims, claims_max_age_seconds })
}

async fn remove(call: Authed) -> Answered<api::GroupDeleted> {
    let name = name_of(&call)?;
    let removal = ChangeGroup::Remove(name.clone());
    change(&call.app, &call, removal, |warnings| api::GroupDeleted {
        name,
        deleted: true,
        warnings,
    })
    .await
}

fn name_of(call: &Authed) -> Result<String, Problem> {
    let name = Some(call.path("name")).filter(|name| is_group_name(name));
    name.map(Into::into).ok_or_else(|| Problem::field("name", GROUP_NAME))
}

fn read_members(value: Option<Value>) -> Result<Vec<AgentId>, Problem> {
    let Some(value) = value else { return Ok(Vec::new()) };
    let items = value.as_array().filter(|items| items.len() <= GROUP_MEMBERS_MAX);
    let ids = items.and_then(|items| items.iter().map(|id| id.as_str()?.parse().ok()).collect());
    let message =
        format!("expected a list of at most {GROUP_MEMBERS_MAX} ids of principals (`agt_…`)");
    ids.ok_or_else(|| Problem::invalid(field!(GroupRequest, members), message))
}

/// Removing somebody is never refused; the answer warns of the rules that nobody can meet now.
async fn change<T: Serialize>(
    app: &App,
    call: &Authed,
    change: ChangeGroup,
    body: impl FnOnce(Vec<api::Diagnostic>) -> T,
) -> Answered<T> {
    let answer = app.gate.change_group(&call.caller, change).await?;
    let Reply::Done = &answer.reply else { return Err(not_accepted(&answer)) };
    // The change is made, whether or not this read succeeds.
    let unmet = app.gate.unmet_rules(call.namespace()).await.unwrap_or_default();
    Ok(Answer::ok(&body(places(&unmet))).committed(&answer))
}
