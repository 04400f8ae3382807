//! The diff of an intent, record by record; refreshing its preview, and rolling it back.
//!
//! Promise: `observed` values were read from the target and are in the log; all others are marked
//! as claims of the agent. Updates (`records` with `set`) come first, then all other records that
//! policy reads in the payload.

pub(crate) mod cache;
mod page;
mod records;
mod selection;
mod statement;
mod states;
mod totals;
mod version;

use api::OptionalReason;
use http::StatusCode;
use ledger::forms::Reply;
use ledger::forms::previews::PreviewRow;
use types::Role;

pub(crate) use self::page::overview;
pub(crate) use self::records::Source;
use self::selection::Selection;
use self::version::Version;
pub(crate) use self::version::revision_of;
use crate::access::permission::{Permission, Scope};
use crate::intents::read::intent_id;
use crate::intents::submitted::AnswerForm;
use crate::intents::told::told;
use crate::operation::{Operation, get, post};
use crate::request::body::{Json, NoFields};
use crate::request::call::Authed;
use crate::request::fields::Fields;
use crate::request::request_key::request_key;
use crate::response::answer::{Answer, Answered};
use crate::response::refusals::not_accepted;
use crate::response::times::iso;

/// The query parameters of a diff.
#[rustfmt::skip]
pub(crate) const QUERY: &[&str] = &[
    "revision", "preview", "limit", "after", "only", "field", "search", "order", "summary",
    "consistency", "min_index",
];

const UNKNOWN: &str = "Proposal not found";

const REFRESH: Permission = Permission::role(
    Role::may_decide,
    "refreshing a preview needs a key of role reviewer or admin",
)
.on(Scope::IntentContent);

pub(crate) fn operations() -> Vec<Operation> {
    vec![
        get("getDiff", "/v1/intents/{id}/diff", Permission::READ_INTENT, diff)
            .summary("Show what an intent would change in each record")
            .query(QUERY),
        post("rollBackIntent", "/v1/intents/{id}/rollback", Permission::CHANGE_INTENT, roll_back)
            .summary("Submit a rollback of an intent")
            .or::<api::DuplicateAnswer>(409),
        post("refreshPreview", "/v1/intents/{id}/preview", REFRESH, refresh)
            .summary("Refresh the preview of an intent")
            .statuses(&[202]),
    ]
}

async fn diff(call: Authed) -> Answered<api::Diff> {
    let id = intent_id(&call, UNKNOWN)?;
    let (selection, version) = (Selection::of(&call)?, Version::from_call(&call)?);
    let (namespace, app) = (call.namespace(), call.app.clone());
    let read = call.read_aside(call.freshness()?, move |state, reader, _| {
        let head = reader.intent(state, id)?;
        let mut source = match version.find(state, namespace, &head)? {
            None => Source::read(state, namespace, head)?,
            Some((revision, preview)) => {
                Source::read_earlier(state, namespace, head, revision, preview)?
            }
        };
        source.use_cache(&app.diffs, namespace)?;
        let withheld = reader.filter(&source.head, &mut source.content);
        source.preview.iter_mut().for_each(|row| withheld.filter_preview(row));
        Ok(page::print(&source, &selection, summary(source.preview.as_ref()), withheld)?)
    });
    let (body, point) = read.await?;
    Ok(Answer::bytes(StatusCode::OK, body).at(point))
}

/// The state of a preview, with its counts.
pub(crate) fn summary(preview: Option<&PreviewRow>) -> api::Preview {
    let state = match preview {
        None => api::PreviewState::Claimed,
        Some(PreviewRow { wanted: Some(_), .. }) => api::PreviewState::Pending,
        Some(PreviewRow { rows: Some(_), .. }) => api::PreviewState::Observed,
        Some(_) => api::PreviewState::Failed,
    };
    let counts = preview.and_then(|row| row.rows).map(|rows| api::PreviewCounts {
        records: rows.counts.records,
        unknown_records: rows.counts.unknown,
        changed_records: rows.counts.changed_records,
        changed_fields: rows.counts.changed_fields,
        cleared_fields: rows.counts.cleared_fields,
        incomplete: rows.counts.is_incomplete,
    });
    api::Preview {
        state,
        read_at: preview.and_then(|row| row.at).map(iso),
        error: preview.and_then(|row| row.fault.clone()),
        counts,
    }
}

async fn roll_back(call: Authed, body: Json<OptionalReason>) -> Answered<api::SubmitAnswer> {
    let id = intent_id(&call, UNKNOWN)?;
    let request_key = request_key(&call, &body.0)?;
    let answer = call.app.gate.roll_back(&call.caller, id, body.reason()?, request_key).await?;
    Ok(told(&call.app.gate, &call.caller, &answer, AnswerForm::Full)?.response(&answer))
}

async fn refresh(call: Authed, NoFields(body): NoFields) -> Answered<api::PreviewRequested> {
    let id = intent_id(&call, UNKNOWN)?;
    let request_key = request_key(&call, &body)?;
    Fields::of(body.value).nothing_else(&[])?;
    let answer = call.app.gate.ask_for_rows(&call.caller, id, request_key).await?;
    let Reply::Done = answer.unwrapped().0 else { return Err(not_accepted(&answer)) };
    let body =
        api::PreviewRequested { intent_id: id.to_string(), state: api::PreviewState::Pending };
    Ok(Answer::new(StatusCode::ACCEPTED, &body).committed(&answer))
}
