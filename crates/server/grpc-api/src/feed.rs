//! The feed of an agent: one long poll of the HTTP API, or one after the other as a stream.
//!
//! Promise: a stream ends with the error of its last poll; there is no gap before it.

use futures::StreamExt as _;
use futures::stream::{self, BoxStream};
use proto::gate::{ChangesReply, ChangesRequest, PhaseChange};
use tonic::metadata::MetadataMap;
use tonic::{Response, Status};
use types::limits::STREAM_SIGN_MS;

use crate::http::Http;
use crate::question::Question;
use crate::texts::time;

/// The messages of a stream.
pub(crate) type Replies = BoxStream<'static, Result<ChangesReply, Status>>;

/// One long poll.
pub(crate) async fn poll(
    http: &Http,
    caller: &MetadataMap,
    ChangesRequest { after, wait, limit }: ChangesRequest,
) -> Result<Response<ChangesReply>, Status> {
    let question = Question::get(&["v1", "changes"]).with_number("after", after);
    let answer = http.ask(question.with("wait", &wait).with_number("limit", limit), caller).await?;
    let api::Changes { changes, next } = answer.read()?;
    let message = |api::Change { sequence, index, at, intent_id, event, phase, .. }| {
        let phase = phase.to_string();
        Ok(PhaseChange { sequence, index, at: Some(time(&at)?), intent_id, event, phase })
    };
    let changes = changes.into_iter().map(message).collect::<Result<_, Status>>()?;
    Ok(answer.reply(ChangesReply { changes, next }))
}

/// A stream whose first message comes at once.
pub(crate) async fn watch(
    http: Http,
    mut caller: MetadataMap,
    after: Option<u64>,
) -> Result<Response<Replies>, Status> {
    let first = poll(&http, &caller, ChangesRequest { after, ..Default::default() }).await?;
    // It describes the first position only. Later ones come from this cluster.
    caller.remove("gate-seen-index");
    let rest = stream::try_unfold((http, caller, first.get_ref().next), next_message);
    Ok(first.map(|first| stream::iter([Ok(first)]).chain(rest).boxed()))
}

type Cursor = (Http, MetadataMap, u64);

async fn next_message(
    (http, caller, after): Cursor,
) -> Result<Option<(ChangesReply, Cursor)>, Status> {
    let (began, wait) = (tokio::time::Instant::now(), format!("{}s", STREAM_SIGN_MS / 1_000));
    let request = ChangesRequest { after: Some(after), wait, limit: None };
    let reply = poll(&http, &caller, request).await?.into_inner();
    // Only a node that stops answers early without a change.
    if reply.changes.is_empty() && began.elapsed().as_millis() < u128::from(STREAM_SIGN_MS) {
        return Err(Status::unavailable("this node stops; resume on another with the last `next`"));
    }
    let next = reply.next;
    Ok(Some((reply, (http, caller, next))))
}
