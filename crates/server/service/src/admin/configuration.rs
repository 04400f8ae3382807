//! `POST /v1/configuration/check`: finds the problems of several changes before any is made.
//!
//! Invariant: it changes nothing.

use std::collections::BTreeMap;

use api::{ConfigurationCheckRequest as Request, Field, field};
use gate::{ConfigurationChanges, DocumentChanges};
use ledger::forms::people::GroupRow;
use serde_json::Value;
use types::Role;
use types::group::{GROUP_NAME, is_group_name};

use crate::access::permission::Permission;
use crate::admin::policy_changes::{documents, missing_members};
use crate::operation::{Operation, post};
use crate::people::groups::read_group;
use crate::request::body::Json;
use crate::request::call::Authed;
use crate::request::fields::{Fields, Object, wrong_type};
use crate::response::answer::{Answer, Answered};
use crate::response::problem::{Problem, places};

const CHECK: Permission =
    Permission::role(Role::may_administer, "checking a configuration needs a key of role admin");

pub(crate) fn operations() -> Vec<Operation> {
    vec![
        post("checkConfiguration", "/v1/configuration/check", CHECK, check)
            .summary("Check changes of groups, destinations, channels, sinks and policies"),
    ]
}

async fn check(call: Authed, Json(body, _): Json<Request>) -> Answered<api::ConfigurationCheck> {
    let mut fields = Fields::of(body.value);
    let changes = ConfigurationChanges {
        groups: groups(&mut fields)?,
        destinations: changes(&mut fields, field!(Request, destinations))?,
        channels: changes(&mut fields, field!(Request, channels))?,
        sinks: changes(&mut fields, field!(Request, sinks))?,
        policies: documents(&mut fields, field!(Request, policies))?,
        missing_members: missing_members(&mut fields, field!(Request, allow_missing_members))?,
    };
    fields.nothing_else(&[])?;
    let (found, losses) = call.app.gate.check_configuration(call.namespace(), &changes).await?;
    let (problems, warnings) = (places(&found.problems), places(&found.warnings));
    Ok(Answer::ok(&api::ConfigurationCheck { problems, warnings, losses }))
}

fn groups(fields: &mut Fields) -> Result<BTreeMap<String, Option<GroupRow>>, Problem> {
    let field = field!(Request, groups);
    let group = |(name, group): (String, Value)| match group {
        _ if !is_group_name(&name) => Err(Problem::invalid(field, GROUP_NAME)),
        Value::Null => Ok((name, None)),
        Value::Object(_) => Ok((name.clone(), Some(read_group(name, group)?))),
        other => Err(wrong_type(&format!("{field}.{name}"), "an object or null", &other)),
    };
    fields.object(field)?.unwrap_or_default().into_iter().map(group).collect()
}

fn changes(fields: &mut Fields, field: Field<impl Object>) -> Result<DocumentChanges, Problem> {
    let members = fields.object(field)?.unwrap_or_default();
    let document = |(name, yaml): (String, Value)| match yaml {
        Value::Null => Ok((name, None)),
        Value::String(yaml) => Ok((name, Some(yaml.into_bytes()))),
        other => Err(wrong_type(&format!("{field}.{name}"), "a string of YAML or null", &other)),
    };
    members.into_iter().map(document).collect()
}
