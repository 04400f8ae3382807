//! Reading destinations and channels: the active set, and one document as written.

use cluster_log::ReadPoint;
use http::header::ETAG;
use ledger::forms::outward::SetHead;
use ledger::query::{self, Read};
use serde::Serialize;
use types::{Channel, Destination, NamespaceId};

use crate::access::permission::{Permission, may_inspect};
use crate::admin::policies::etag;
use crate::admin::setting_view::{
    channel_compiled, channel_row, destination_compiled, destination_row, paused, promise,
};
use crate::operation::{Operation, READ, get};
use crate::request::call::Authed;
use crate::response::answer::{Answer, Answered};
use crate::response::problem::Problem;
use crate::response::times::iso;

pub(crate) const INSPECT: Permission = Permission::role(
    may_inspect,
    "reading these documents needs a key of role reviewer, auditor, operator or admin",
);

pub(crate) fn operations() -> Vec<Operation> {
    vec![
        get("listDestinations", "/v1/destinations", INSPECT, destinations)
            .summary("List active destinations")
            .query(READ),
        get("getDestination", "/v1/destinations/{name}", INSPECT, destination)
            .summary("Read a destination")
            .query(READ),
        get("listChannels", "/v1/channels", INSPECT, channels)
            .summary("List active channels")
            .query(READ),
        get("getChannel", "/v1/channels/{name}", INSPECT, channel)
            .summary("Read a channel's definition")
            .query(READ),
    ]
}

async fn destinations(call: Authed) -> Answered<api::DestinationList> {
    let namespace = call.namespace();
    let read = call.read(|state, _, _| {
        let Some(head) = query::settings_head(state, namespace)?.destinations else {
            return Ok((Vec::new(), None));
        };
        let set = state.destinations(namespace, head.version)?;
        let mut rows = Vec::with_capacity(set.len());
        for one in set.iter() {
            let breaker = query::breaker(state, namespace, one)?;
            rows.push(destination_row(one, head.version, breaker.as_ref()));
        }
        Ok((rows, Some(head)))
    });
    Ok(list(read.await?, |destinations, set| api::DestinationList { destinations, set }))
}

async fn destination(call: Authed) -> Answered<api::Destination> {
    let namespace = call.namespace();
    let read = call.read(|state, _, _| {
        let found = destination_in_force(state, namespace, call.path("name"))?;
        let (found, head) = found.ok_or_else(unknown_destination)?;
        let body = api::Destination {
            document: document(&head, &found.name, &found.source, &found.digest.to_string()),
            kind: found.connector.kind().into(),
            promise: promise(&found).into(),
            compiled: destination_compiled(&found),
            paused: query::breaker(state, namespace, &found)?.as_ref().map(paused),
        };
        Ok((body, head))
    });
    let ((body, head), point) = read.await?;
    Ok(Answer::ok(&body).at(point).header(ETAG, etag(head.version)))
}

async fn channels(call: Authed) -> Answered<api::ChannelList> {
    let namespace = call.namespace();
    let read = call.read(|state, _, _| {
        let Some(head) = query::settings_head(state, namespace)?.channels else {
            return Ok((Vec::new(), None));
        };
        let set = state.channels(namespace, head.version)?;
        let rows = set.iter().map(|one| channel_row(one, head.version)).collect();
        Ok((rows, Some(head)))
    });
    Ok(list(read.await?, |channels, set| api::ChannelList { channels, set }))
}

async fn channel(call: Authed) -> Answered<api::Channel> {
    let read = call.read(|state, reader, _| {
        let found = channel_in_force(state, reader.namespace, call.path("name"))?;
        let (found, head) = found.ok_or_else(unknown_channel)?;
        let body = api::Channel {
            document: document(&head, &found.name, &found.source, &found.digest.to_string()),
            kind: found.kind.name().into(),
            compiled: channel_compiled(&found),
        };
        Ok((body, head))
    });
    let ((body, head), point) = read.await?;
    Ok(Answer::ok(&body).at(point).header(ETAG, etag(head.version)))
}

fn destination_in_force(
    state: &dyn Read,
    namespace: NamespaceId,
    name: &str,
) -> Result<Option<(Destination, SetHead)>, Problem> {
    let Some(head) = query::settings_head(state, namespace)?.destinations else { return Ok(None) };
    let set = state.destinations(namespace, head.version)?;
    Ok(set.iter().find(|one| one.name == name).map(|one| (one.clone(), head)))
}

pub(crate) fn channel_in_force(
    state: &dyn Read,
    namespace: NamespaceId,
    name: &str,
) -> Result<Option<(Channel, SetHead)>, Problem> {
    let Some(head) = query::settings_head(state, namespace)?.channels else { return Ok(None) };
    let set = state.channels(namespace, head.version)?;
    Ok(set.iter().find(|one| one.name == name).map(|one| (one.clone(), head)))
}

/// Members that documents of all kinds share.
pub(crate) fn document(head: &SetHead, name: &str, source: &[u8], digest: &str) -> api::Document {
    api::Document {
        name: name.into(),
        yaml: String::from_utf8_lossy(source).into(),
        version: head.version,
        digest: digest.into(),
        applied_at: iso(head.applied_at),
        applied_by: head.by.to_string(),
    }
}

/// An active set.
pub(crate) fn list<R, T: Serialize>(
    found: ((Vec<R>, Option<SetHead>), ReadPoint),
    body: fn(Vec<R>, api::SetVersion) -> T,
) -> Answer<T> {
    let ((rows, head), point) = found;
    let version = head.map_or(0, |head| head.version);
    let set = api::SetVersion {
        count: rows.len(),
        version,
        digest: head.map(|head| head.digest.to_string()),
        applied_at: head.map(|head| iso(head.applied_at)),
        applied_by: head.map(|head| head.by.to_string()),
    };
    Answer::ok(&body(rows, set)).at(point).header(ETAG, etag(version))
}

/// 404.
pub(crate) fn unknown_destination() -> Problem {
    let message = "no such destination; GET /v1/destinations lists them";
    Problem::not_found("Destination not found", message)
}

/// 404.
pub(crate) fn unknown_channel() -> Problem {
    Problem::not_found("Channel not found", "no such channel; GET /v1/channels lists them")
}
