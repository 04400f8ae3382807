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

/// Passes every row of a list of intents to a function, newest first.
pub(super) async fn for_each(
    client: &Client,
    list: Request,
    mut take: impl FnMut(api::ListedIntent),
) -> Result<(), Failure> {
    let list = list.query("limit", PAGE_ROWS_MAX.to_string());
    let (mut count, mut before) = (0, None::<String>);
    loop {
        let request = list.clone().query_if("before", before.as_deref());
        let page: api::IntentList = client.fetch(request).await.map_err(explain_filter)?.data;
        count += page.intents.len();
        if count > MATCHES_MAX {
            let what = format!("more than {MATCHES_MAX} intents match; nothing was changed");
            return Err(Failure::usage(what).next("divide them with --since and --until"));
        }
        page.intents.into_iter().for_each(&mut take);
        if page.next.is_none() || page.next == before {
            return Ok(());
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
