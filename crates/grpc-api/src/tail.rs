//! The stream of the audit log: server-sent events of the HTTP API become messages.
//!
//! Promise: a stream ends with an error that says how to resume; there is no gap before it.

use futures::{Stream, stream};
use http_body_util::BodyExt as _;
use proto::gate::tail_reply::News;
use proto::gate::{SignOfLife, TailReply};
use serde::Deserialize;
use tonic::Status;
use tonic::body::Body;

use crate::audit::Entry;
use crate::refusal::broken;

/// The end of an event.
const END: &[u8] = b"\n\n";
/// The event that says up to which leaf the stream is complete.
const SIGN: &str = "index";

/// The messages of a stream until this node cannot continue it.
pub(crate) fn replies(events: Body) -> impl Stream<Item = Result<TailReply, Status>> + Send {
    stream::unfold(Some((events, Vec::<u8>::new())), |reader| async move {
        let (mut events, mut rest) = reader?;
        loop {
            if let Some(end) = rest.windows(END.len()).position(|bytes| bytes == END) {
                let event: Vec<u8> = rest.drain(..end + END.len()).collect();
                let told = read(&String::from_utf8_lossy(&event));
                let reader = told.is_ok().then_some((events, rest));
                return Some((told, reader));
            }
            let Some(Ok(frame)) = events.frame().await else {
                let message = "this node cannot continue the stream; resume on another node, with \
                               `from` one higher than the last `sequence` that you received, or \
                               the `size` of a later `sign`";
                return Some((Err(Status::unavailable(message)), None));
            };
            if let Ok(bytes) = frame.into_data() {
                rest.extend_from_slice(&bytes);
            }
        }
    })
}

fn read(event: &str) -> Result<TailReply, Status> {
    let field =
        |name: &str| event.lines().find_map(|line| line.strip_prefix(name)).map(str::trim_start);
    let data = field("data:").unwrap_or_default();
    let news = if field("event:") == Some(SIGN) {
        let sign: Sign = serde_json::from_str(data).map_err(|error| broken(&error))?;
        News::Sign(SignOfLife { index: sign.index, size: sign.size })
    } else {
        let entry: Entry = serde_json::from_str(data).map_err(|error| broken(&error))?;
        News::Entry(entry.into_message())
    };
    Ok(TailReply { news: Some(news) })
}

#[derive(Deserialize)]
struct Sign {
    index: u64,
    size: u64,
}
