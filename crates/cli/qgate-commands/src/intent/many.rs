//! What the commands share that change each intent of a selection with a request of its own.

use std::time::Duration;

use client::{Client, Error, Request};
use qgate_terminal::failure::Failure;
use qgate_terminal::global::Global;
use types::limits::PAGE_ROWS_MAX;

use crate::intent::list::explain_filter;

/// Requests in flight. They share entries of the log, and hide the round trips between regions.
pub(super) const AT_ONCE: usize = 128;
/// The interval between lines of progress, and between tries after a 429.
pub(super) const PAUSE: Duration = Duration::from_secs(1);
/// Intents of one command.
const MATCHES_MAX: usize = 1_000_000;
/// Tries of one intent while the answer is 429.
const TRIES_MAX: u32 = 30;

pub(super) fn refuse_idempotency_key(global: &Global) -> Result<(), Failure> {
    if global.idempotency_key.is_some() {
        let what = "--idempotency-key names one change, and a filter makes many";
        return Err(Failure::usage(what).next("run it without: a filter is safe to repeat"));
    }
    Ok(())
}

/// Collects what `keep` makes of the rows of a list of intents, archived ones too, newest first.
pub(super) async fn collect<T>(
    client: &Client,
    list: Request,
    keep: impl Fn(api::ListedIntent) -> Option<T>,
) -> Result<Vec<T>, Failure> {
    let list = list.query("limit", PAGE_ROWS_MAX.to_string());
    let (mut kept, mut before, mut archived) = (Vec::new(), None::<String>, None::<&str>);
    loop {
        let request =
            list.clone().query_if("archived", archived).query_if("before", before.as_deref());
        let page: api::IntentList = client.fetch(request).await.map_err(explain_filter)?.data;
        // Not every key may search the archive, so it is asked only once a page needs that.
        if page.live_since.is_some() && archived.is_none() {
            (kept, before, archived) = (Vec::new(), None, Some("true"));
            continue;
        }
        kept.extend(page.intents.into_iter().filter_map(&keep));
        if kept.len() > MATCHES_MAX {
            let what = format!("more than {MATCHES_MAX} intents match; nothing was changed");
            return Err(Failure::usage(what).next("divide them with --since and --until"));
        }
        if page.next.is_none() || page.next == before {
            return Ok(kept);
        }
        before = page.next;
    }
}

/// Sends a request again while a quota refuses it.
pub(super) async fn within_quota<T, F>(send: impl Fn() -> F) -> Result<T, Error>
where
    F: Future<Output = Result<T, Error>>,
{
    for _ in 1..TRIES_MAX {
        match send().await {
            Err(Error::Refused(refusal)) if refusal.status == 429 => {}
            other => return other,
        }
        tokio::time::sleep(PAUSE).await;
    }
    send().await
}
