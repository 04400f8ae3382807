//! Sinks of the audit log: their documents and cursors.

use api::{SinksRequest, field};
use gate::GateError;
use http::header::ETAG;
use ledger::forms::outward::SetHead;
use ledger::query::{self, Read};
use types::{NamespaceId, Sink, SinkTarget};

use crate::admin::policies::etag;
use crate::admin::policy_changes::if_match;
use crate::admin::setting_changes::{self, CHANGE, SavedDocument, change, deleted, whole};
use crate::admin::settings::{self, INSPECT, document};
use crate::operation::{Operation, READ, delete, get, put};
use crate::request::body::{Json, Yaml};
use crate::request::call::Authed;
use crate::response::answer::{Answer, Answered};
use crate::response::problem::Problem;
use crate::response::times::iso;

pub(crate) fn operations() -> Vec<Operation> {
    vec![
        get("listSinks", "/v1/sinks", INSPECT, list)
            .summary("List the audit log's sinks and their progress")
            .query(READ),
        put("replaceSinks", "/v1/sinks", CHANGE, put_all).summary("Replace all sinks"),
        get("getSink", "/v1/sinks/{name}", INSPECT, one)
            .summary("Read a sink and its progress")
            .query(READ),
        put("putSink", "/v1/sinks/{name}", CHANGE, put_one)
            .summary("Create or replace a sink")
            .statuses(&[200, 201]),
        delete("deleteSink", "/v1/sinks/{name}", CHANGE, remove).summary("Delete one sink"),
    ]
}

async fn list(call: Authed) -> Answered<api::SinkList> {
    let namespace = call.namespace();
    let read = call.read(|state, _, _| {
        let Some((head, set)) = in_force(state, namespace)? else {
            return Ok((Vec::new(), None));
        };
        let listed = |sink: &Sink| {
            Ok(api::ListedSink {
                name: sink.name.clone(),
                state: row(state, namespace, sink)?,
                digest: sink.digest.to_string(),
            })
        };
        let rows: Result<_, Problem> = set.iter().map(listed).collect();
        Ok((rows?, Some(head)))
    });
    Ok(settings::list(read.await?, |sinks, set| api::SinkList { sinks, set }))
}

async fn one(call: Authed) -> Answered<api::Sink> {
    let namespace = call.namespace();
    let read = call.read(|state, _, _| {
        let (head, set) = in_force(state, namespace)?.ok_or_else(unknown)?;
        let found = set.iter().find(|sink| sink.name == call.path("name"));
        let found = found.ok_or_else(unknown)?;
        let document = document(&head, &found.name, &found.source, &found.digest.to_string());
        Ok((api::Sink { document, state: row(state, namespace, found)? }, head))
    });
    let ((body, head), point) = read.await?;
    Ok(Answer::ok(&body).at(point).header(ETAG, etag(head.version)))
}

async fn put_all(call: Authed, Json(body, _): Json<SinksRequest>) -> Answered<api::SinksApplied> {
    let if_version = if_match(&call)?;
    let set = setting_changes::documents(body, field!(SinksRequest, sinks))?;
    let applied = call.app.gate.apply_sinks(&call.caller, set, if_version).await?;
    whole(applied, |sinks, set| api::SinksApplied { sinks, set })
}

async fn put_one(call: Authed, body: Yaml) -> Answered<api::DocumentSaved> {
    let applied = call.app.gate.change_sink(&call.caller, change(&call, Some(body))?).await?;
    let saved = applied.document.as_ref().map(|sink| SavedDocument {
        kind: sink.target.kind(),
        promise: None,
        digest: sink.digest,
    });
    setting_changes::one(&call, &applied, saved)
}

async fn remove(call: Authed) -> Answered<api::DocumentDeleted> {
    match call.app.gate.change_sink(&call.caller, change(&call, None)?).await {
        Err(GateError::NotFound(_)) => Err(unknown()),
        applied => deleted(&call, &applied?),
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
fn row(state: &dyn Read, namespace: NamespaceId, sink: &Sink) -> Result<api::SinkState, Problem> {
    let standing = query::sink_row(state, namespace, &sink.name)?.ok_or_else(Problem::internal)?;
    let (lag, since) = query::sink_lag(state, &standing)?;
    Ok(api::SinkState {
        kind: sink.target.kind().into(),
        to: to(&sink.target),
        signed: matches!(&sink.target, SinkTarget::Webhook { secret: Some(_), .. }),
        from: if sink.from_now { "now" } else { "beginning" }.into(),
        next_leaf: standing.next,
        lag_leaves: lag,
        lag_since: since.map(iso),
        fault: standing.fault,
    })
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
