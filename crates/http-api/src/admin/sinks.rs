//! Sinks of the audit log: their documents and cursors.

use axum::extract::State;
use axum::http::header::ETAG;
use gate::GateError;
use ledger::{Read, SetHead, query};
use serde_json::{Value, json};
use types::{NamespaceId, Role, Sink, SinkTarget};

use crate::admin::policies::etag;
use crate::admin::policy_changes::if_match;
use crate::admin::setting_changes::{self, FORBIDDEN, change, deleted, whole};
use crate::admin::settings::{self, document, may_read};
use crate::request::body::{JsonBody, RawBody};
use crate::request::call::Authed;
use crate::response::answer::Success;
use crate::response::problem::Problem;
use crate::response::times::iso;
use crate::server::state::App;

/// `GET /v1/sinks`.
pub(crate) async fn list(call: Authed) -> Result<Success, Problem> {
    let namespace = call.namespace();
    let found = call
        .read(|state, reader, _| {
            may_read(reader)?;
            let Some((head, set)) = in_force(state, namespace)? else {
                return Ok((Vec::new(), None));
            };
            let rows: Result<_, Problem> =
                set.iter().map(|sink| row(state, namespace, sink)).collect();
            Ok((rows?, Some(head)))
        })
        .await?;
    Ok(settings::list("sinks", found))
}

/// `GET /v1/sinks/{name}`.
pub(crate) async fn one(call: Authed) -> Result<Success, Problem> {
    let namespace = call.namespace();
    let ((body, head), point) = call
        .read(|state, reader, _| {
            may_read(reader)?;
            let (head, set) = in_force(state, namespace)?.ok_or_else(unknown)?;
            let found = set.iter().find(|sink| sink.name == call.path("name"));
            let found = found.ok_or_else(unknown)?;
            let mut body = document(&head, &found.name, &found.source, &found.digest.to_string());
            if let (Value::Object(body), Value::Object(row)) =
                (&mut body, row(state, namespace, found)?)
            {
                body.extend(row);
            }
            Ok((body, head))
        })
        .await?;
    Ok(Success::ok(&body).at(point).header(ETAG, etag(head.version)))
}

/// `PUT /v1/sinks`.
pub(crate) async fn put_all(
    State(app): State<App>,
    mut call: Authed,
    body: JsonBody,
) -> Result<Success, Problem> {
    call.need(Role::may_administer, FORBIDDEN).await?;
    let (if_version, set) = (if_match(&call)?, setting_changes::documents(body, "sinks")?);
    whole("sinks", &app.gate.apply_sinks(&call.caller, set, if_version).await?)
}

/// `PUT /v1/sinks/{name}`.
pub(crate) async fn put_one(
    State(app): State<App>,
    mut call: Authed,
    body: RawBody,
) -> Result<Success, Problem> {
    call.need(Role::may_administer, FORBIDDEN).await?;
    let applied = app.gate.change_sink(&call.caller, change(&call, Some(body))?).await?;
    let mut more = json!({ "name": call.path("name") });
    if let Some(sink) = &applied.document {
        more["kind"] = json!(sink.target.kind());
    }
    let digest = applied.document.map(|sink| sink.digest);
    setting_changes::one(&applied.answer, applied.created, digest, more)
}

/// `DELETE /v1/sinks/{name}`.
pub(crate) async fn delete(State(app): State<App>, mut call: Authed) -> Result<Success, Problem> {
    call.need(Role::may_administer, FORBIDDEN).await?;
    match app.gate.change_sink(&call.caller, change(&call, None)?).await {
        Err(GateError::NotFound(_)) => Err(unknown()),
        applied => deleted(&call, &applied?.answer),
    }
}

fn in_force(
    state: &dyn Read,
    namespace: NamespaceId,
) -> Result<Option<(SetHead, Vec<Sink>)>, Problem> {
    let Some(head) = query::settings_head(state, namespace)?.sinks else { return Ok(None) };
    Ok(Some((head, query::sinks(state, namespace, head.version)?)))
}

/// A sink and its cursor.
fn row(state: &dyn Read, namespace: NamespaceId, sink: &Sink) -> Result<Value, Problem> {
    let standing = query::sink_row(state, namespace, &sink.name)?.ok_or_else(Problem::internal)?;
    let (lag, since) = query::sink_lag(state, &standing)?;
    Ok(json!({
        "name": sink.name,
        "kind": sink.target.kind(),
        "to": to(&sink.target),
        "signed": matches!(&sink.target, SinkTarget::Webhook { secret: Some(_), .. }),
        "from": if sink.from_now { "now" } else { "beginning" },
        "next_leaf": standing.next,
        "lag_leaves": lag,
        "lag_since": since.map(iso),
        "fault": standing.fault,
        "digest": sink.digest.to_string(),
    }))
}

/// Its address as written in the document, with only the names of secrets.
fn to(target: &SinkTarget) -> Option<String> {
    match target {
        SinkTarget::Webhook { url, .. } | SinkTarget::Otlp { url, .. } => Some(url.clone()),
        SinkTarget::Syslog { host, port, tls } => {
            let scheme = if *tls { "tls" } else { "tcp" };
            let host = if host.contains(':') { format!("[{host}]") } else { host.clone() };
            Some(format!("{scheme}://{host}:{port}"))
        }
        SinkTarget::File => None,
    }
}

/// 404.
fn unknown() -> Problem {
    Problem::not_found("Sink not found", "no such sink; GET /v1/sinks lists them")
}
