//! The stream of the audit log: server-sent events of the HTTP API become messages.
//!
//! Promise: a stream ends with an error that says how to resume; there is no gap before it.

use futures::{Stream, StreamExt as _, stream};
use http_body_util::BodyExt as _;
use platform::PoolShare;
use proto::gate::tail_reply::News;
use proto::gate::{SignOfLife, TailReply};
use tonic::Status;
use tonic::body::Body;

use crate::audit::entry_message;
use crate::refusal::broken;

/// The event that says up to which leaf the stream is complete.
const SIGN: &str = "index";
const RESUME: &str = "this node cannot continue the stream; resume on another node, with `from` \
                      one higher than the last `sequence` that you received, or the `size` of a \
                      later `sign`";

/// The messages of a stream until this node cannot continue it. Each frame of `events` is a page of
/// whole events, which is converted as a long read.
pub(crate) fn replies(
    events: Body,
    share: PoolShare,
) -> impl Stream<Item = Result<TailReply, Status>> + Send {
    let pages = stream::unfold(Some((events, share)), |reader| async move {
        let (mut events, share) = reader?;
        Some(match next_page(&mut events, &share).await {
            Ok(page) => (page.into_iter().map(Ok).collect(), Some((events, share))),
            Err(status) => (vec![Err(status)], None),
        })
    });
    pages.flat_map(stream::iter)
}

async fn next_page(events: &mut Body, share: &PoolShare) -> Result<Vec<TailReply>, Status> {
    let Some(Ok(frame)) = events.frame().await else { return Err(Status::unavailable(RESUME)) };
    let page = frame.into_data().unwrap_or_default();
    let convert = move || {
        // The page comes from this process, which has already limited its size.
        let events = sse::Decoder::new(usize::MAX).push(&page);
        events.map_err(|_| Status::unavailable(RESUME))?.iter().map(read).collect()
    };
    share.run(convert).await.map_err(|_| Status::unavailable(RESUME))?
}

fn read(event: &sse::Event) -> Result<TailReply, Status> {
    let data = event.data.as_deref().unwrap_or_default();
    let news = if event.field("event") == Some(SIGN) {
        let sign: api::AuditProgress =
            serde_json::from_str(data).map_err(|error| broken(&error))?;
        News::Sign(SignOfLife { index: sign.index, size: sign.size })
    } else {
        let entry = serde_json::from_str(data).map_err(|error| broken(&error))?;
        News::Entry(entry_message(entry)?)
    };
    Ok(TailReply { news: Some(news) })
}

#[cfg(test)]
mod tests {
    use std::pin::pin;
    use std::time::Duration;

    use platform::FairPool;
    use tonic::Code;

    use super::*;

    #[tokio::test]
    async fn a_page_is_converted_on_a_thread_for_long_reads() {
        let share = FairPool::new(1, Duration::from_secs(600)).share(());
        let page = "event: index\ndata: {\"index\":7,\"size\":3}\n\n".repeat(2);
        let mut replies = pin!(replies(Body::new(page), share.clone()));
        let reserved = share.reserve().await.unwrap();
        assert!(futures::poll!(replies.next()).is_pending());
        drop(reserved);
        for _ in 0..2 {
            let news = replies.next().await.unwrap().unwrap().news;
            assert_eq!(news, Some(News::Sign(SignOfLife { index: 7, size: 3 })));
        }
        assert_eq!(replies.next().await.unwrap().unwrap_err().code(), Code::Unavailable);
        assert!(replies.next().await.is_none());
    }
}
