//! The diff of an intent, record by record; refreshing its preview, and rolling it back.
//!
//! Promise: `observed` values were read from the target and are in the log; all others are marked
//! as claims of the agent. Updates (`records` with `set`) come first, then all other records that
//! policy reads in the payload.

pub(crate) mod cache;
mod page;
mod records;
mod selection;
mod totals;
mod version;

use api::{OptionalReason, field};
use axum::extract::State;
use axum::http::StatusCode;
use ledger::{PreviewRow, Reply};
use types::Role;

pub(crate) use self::page::overview;
pub(crate) use self::records::Source;
use self::selection::Selection;
use self::version::Version;
pub(crate) use self::version::revision_of;
use crate::intents::read::{intent_id, visible};
use crate::intents::submit::told;
use crate::intents::submitted::AnswerForm;
use crate::request::body::JsonBody;
use crate::request::call::Authed;
use crate::request::fields::Fields;
use crate::request::request_key::request_key;
use crate::response::answer::Success;
use crate::response::problem::Problem;
use crate::response::refusals::{refused, unexpected};
use crate::response::times::iso;
use crate::server::state::App;

/// The query parameters of a diff.
#[rustfmt::skip]
pub(crate) const QUERY: &[&str] = &[
    "revision", "preview", "limit", "after", "only", "field", "search", "order", "summary",
    "consistency", "min_index",
];

const UNKNOWN: &str = "Proposal not found";
const FORBIDDEN: &str = "refreshing a preview needs a key of role reviewer or admin";

/// `GET /v1/intents/{id}/diff`.
pub(crate) async fn diff(call: Authed) -> Result<Success, Problem> {
    let id = intent_id(&call, UNKNOWN)?;
    let (selection, version) = (Selection::of(&call)?, Version::from_call(&call)?);
    let (namespace, app) = (call.namespace(), call.app.clone());
    let read = call.read_aside(call.freshness()?, move |state, reader, _| {
        let head = visible(state, namespace, reader, id)?;
        let mut source = match version.find(state, namespace, &head)? {
            None => Source::read(state, namespace, head)?,
            Some(earlier) => Source::read_earlier(state, namespace, head, earlier)?,
        };
        source.use_cache(&app.diffs, namespace)?;
        Ok(page::print(&source, &selection, summary(source.preview.as_ref()))?)
    });
    let (body, point) = read.await?;
    Ok(Success::bytes(StatusCode::OK, body).at(point))
}

/// The state of a preview, with its counts.
pub(crate) fn summary(preview: Option<&PreviewRow>) -> api::Preview {
    let state = match preview {
        None => "claimed",
        Some(PreviewRow { wanted: Some(_), .. }) => "pending",
        Some(PreviewRow { rows: Some(_), .. }) => "observed",
        Some(_) => "failed",
    };
    let counts = preview.and_then(|row| row.rows).map(|rows| api::PreviewCounts {
        records: rows.counts.records,
        unknown_records: rows.counts.unknown,
        changed_records: rows.counts.changed_records,
        changed_fields: rows.counts.changed_fields,
        cleared_fields: rows.counts.cleared_fields,
    });
    api::Preview {
        state: state.into(),
        read_at: preview.and_then(|row| row.at).map(iso),
        error: preview.and_then(|row| row.fault.clone()),
        counts,
    }
}

/// `POST /v1/intents/{id}/rollback`.
pub(crate) async fn roll_back(
    State(app): State<App>,
    call: Authed,
    body: JsonBody,
) -> Result<Success, Problem> {
    let id = intent_id(&call, UNKNOWN)?;
    let request_key = request_key(&call, &body)?;
    let mut fields = Fields::of(body.value);
    let reason = fields.words(field!(OptionalReason, reason))?;
    fields.nothing_else(&[])?;
    let answer = app.gate.roll_back(&call.caller, id, reason, request_key).await?;
    Ok(told(&app.gate, call.namespace(), &answer, AnswerForm::Full)?.response(&answer))
}

/// `POST /v1/intents/{id}/preview`.
pub(crate) async fn refresh(
    State(app): State<App>,
    mut call: Authed,
    body: JsonBody,
) -> Result<Success, Problem> {
    call.need(Role::may_decide, FORBIDDEN).await?;
    let id = intent_id(&call, UNKNOWN)?;
    let request_key = request_key(&call, &body)?;
    Fields::of(body.value).nothing_else(&[])?;
    let answer = app.gate.ask_for_rows(&call.caller, id, request_key).await?;
    let (reply, replayed) = answer.unwrapped();
    match reply {
        Reply::Done => {
            let body = api::PreviewRequested { intent_id: id.to_string(), state: "pending".into() };
            Ok(Success::new(StatusCode::ACCEPTED, &body).committed(&answer).replayed(replayed))
        }
        Reply::Refused(refusal) => Err(refused(refusal).committed(&answer)),
        other => Err(unexpected(other)),
    }
}
