//! Changing destinations and channels, with code that all documents share: put or delete one, or
//! replace the complete set.
//!
//! Invariant: invalid documents change nothing and are refused with all problems found.

use api::{ChannelsRequest, DestinationsRequest, Field, field};
use gate::{ErrorCode, GateError, NewSetting, NewSettings, SettingChange};
use http::StatusCode;
use http::header::ETAG;
use ledger::forms::{Refusal, Reply};
use serde::Serialize;
use serde_json::Value;
use types::{Digest, Role};

use crate::access::permission::Permission;
use crate::admin::policies::etag;
use crate::admin::policy_changes::if_match;
use crate::admin::setting_view::promise;
use crate::admin::settings::{unknown_channel, unknown_destination};
use crate::operation::{Operation, delete, put};
use crate::request::body::{Json, JsonBody, Yaml};
use crate::request::call::Authed;
use crate::request::fields::{Fields, Object, wrong_type};
use crate::response::answer::{Answer, Answered};
use crate::response::problem::{Problem, places};
use crate::response::refusals::not_accepted;

pub(crate) const CHANGE: Permission =
    Permission::role(Role::may_administer, "changing these documents needs a key of role admin");

pub(crate) fn operations() -> Vec<Operation> {
    vec![
        put("replaceDestinations", "/v1/destinations", CHANGE, put_destinations)
            .summary("Replace all destinations"),
        put("putDestination", "/v1/destinations/{name}", CHANGE, put_destination)
            .summary("Create or replace a destination")
            .statuses(&[200, 201]),
        delete("deleteDestination", "/v1/destinations/{name}", CHANGE, delete_destination)
            .summary("Delete one destination"),
        put("replaceChannels", "/v1/channels", CHANGE, put_channels)
            .summary("Replace all channels"),
        put("putChannel", "/v1/channels/{name}", CHANGE, put_channel)
            .summary("Create or replace a channel")
            .statuses(&[200, 201]),
        delete("deleteChannel", "/v1/channels/{name}", CHANGE, delete_channel)
            .summary("Delete one channel"),
    ]
}

/// What the answer says about a document that was put.
#[derive(Clone, Copy)]
pub(crate) struct SavedDocument {
    pub(crate) kind: &'static str,
    pub(crate) promise: Option<&'static str>,
    pub(crate) digest: Digest,
}

async fn put_destinations(
    call: Authed,
    Json(body, _): Json<DestinationsRequest>,
) -> Answered<api::DestinationsApplied> {
    let if_version = if_match(&call)?;
    let set = documents(body, field!(DestinationsRequest, destinations))?;
    let applied = call.app.gate.apply_destinations(&call.caller, set, if_version).await?;
    whole(applied, |destinations, set| api::DestinationsApplied { destinations, set })
}

async fn put_channels(
    call: Authed,
    Json(body, _): Json<ChannelsRequest>,
) -> Answered<api::ChannelsApplied> {
    let if_version = if_match(&call)?;
    let set = documents(body, field!(ChannelsRequest, channels))?;
    let applied = call.app.gate.apply_channels(&call.caller, set, if_version).await?;
    whole(applied, |channels, set| api::ChannelsApplied { channels, set })
}

async fn put_destination(call: Authed, body: Yaml) -> Answered<api::DocumentSaved> {
    let change = change(&call, Some(body))?;
    let applied = call.app.gate.change_destination(&call.caller, change).await?;
    let saved = applied.document.as_ref().map(|found| SavedDocument {
        kind: found.connector.kind(),
        promise: Some(promise(found)),
        digest: found.digest,
    });
    one(&call, &applied, saved)
}

async fn put_channel(call: Authed, body: Yaml) -> Answered<api::DocumentSaved> {
    let change = change(&call, Some(body))?;
    let applied = call.app.gate.change_channel(&call.caller, change).await?;
    let saved = applied.document.as_ref().map(|found| SavedDocument {
        kind: found.kind.name(),
        promise: None,
        digest: found.digest,
    });
    one(&call, &applied, saved)
}

async fn delete_destination(call: Authed) -> Answered<api::DocumentDeleted> {
    match call.app.gate.change_destination(&call.caller, change(&call, None)?).await {
        Err(GateError::NotFound(_)) => Err(unknown_destination()),
        applied => deleted(&call, &applied?),
    }
}

async fn delete_channel(call: Authed) -> Answered<api::DocumentDeleted> {
    match call.app.gate.change_channel(&call.caller, change(&call, None)?).await {
        Err(GateError::NotFound(_)) => Err(unknown_channel()),
        applied => deleted(&call, &applied?),
    }
}

/// The named member of a body: documents by name.
pub(crate) fn documents(
    body: JsonBody,
    field: Field<impl Object>,
) -> Result<Vec<(String, Vec<u8>)>, Problem> {
    let mut fields = Fields::of(body.value);
    let members = fields.object(field)?;
    fields.nothing_else(&[])?;
    let members = members.ok_or_else(|| Problem::invalid(field, "required: all documents"))?;
    let document = |(name, yaml): (String, Value)| match yaml {
        Value::String(yaml) => Ok((name, yaml.into_bytes())),
        other => Err(wrong_type(&format!("{field}.{name}"), "a string of YAML", &other)),
    };
    members.into_iter().map(document).collect()
}

/// The requested change: puts or deletes the document of the path.
pub(crate) fn change(call: &Authed, body: Option<Yaml>) -> Result<SettingChange, Problem> {
    Ok(SettingChange {
        name: call.path("name").to_owned(),
        yaml: body.map(|body| body.document()),
        if_version: if_match(call)?,
    })
}

/// The response to a put document.
pub(crate) fn one<T>(
    call: &Authed,
    applied: &NewSetting<T>,
    saved: Option<SavedDocument>,
) -> Answered<api::DocumentSaved> {
    let status = if applied.created { StatusCode::CREATED } else { StatusCode::OK };
    answer(&applied.answer, &applied.warnings, status, |set| api::DocumentSaved {
        name: call.path("name").into(),
        kind: saved.map(|saved| saved.kind.into()),
        promise: saved.and_then(|saved| saved.promise).map(Into::into),
        digest: saved.map(|saved| saved.digest.to_string()),
        version: set.version,
        set_digest: set.digest,
        changed: set.changed,
        warnings: set.warnings,
    })
}

/// The response to a deleted document.
pub(crate) fn deleted<T>(call: &Authed, applied: &NewSetting<T>) -> Answered<api::DocumentDeleted> {
    answer(&applied.answer, &applied.warnings, StatusCode::OK, |set| api::DocumentDeleted {
        name: call.path("name").into(),
        deleted: true,
        version: set.version,
        set_digest: set.digest,
        changed: set.changed,
        warnings: set.warnings,
    })
}

/// The response to a replaced set.
pub(crate) fn whole<T: Serialize>(
    applied: NewSettings,
    body: fn(Vec<String>, api::SetApplied) -> T,
) -> Answered<T> {
    answer(&applied.answer, &applied.warnings, StatusCode::OK, |set| body(applied.names, set))
}

/// The response to a change, with a body that is made from the new version of the set.
fn answer<T: Serialize>(
    committed: &gate::CommandReply,
    warnings: &[yaml_reader::Problem],
    status: StatusCode,
    body: impl FnOnce(api::SetApplied) -> T,
) -> Answered<T> {
    match &committed.reply {
        Reply::Policies { version, digest, changed } => {
            let body = body(api::SetApplied {
                version: *version,
                digest: digest.to_string(),
                changed: *changed,
                warnings: places(warnings),
            });
            Ok(Answer::new(status, &body).committed(committed).header(ETAG, etag(*version)))
        }
        Reply::Refused(Refusal::Role { .. }) => Err(CHANGE.refused().committed(committed)),
        Reply::Refused(refusal @ Refusal::VersionMismatch { current }) => {
            let problem = Problem::new(ErrorCode::SettingsVersionMismatch, refusal.to_string());
            Err(problem.with(|body| &mut body.current, *current).committed(committed))
        }
        _ => Err(not_accepted(committed)),
    }
}
