//! The connection that an HTTP request takes, and when the request is sent again.
//!
//! Only a request that is safe to repeat uses a kept connection, because the target may close one
//! just as the request arrives. It is then sent once more, on a new connection.
//! Invariant: any other request is written at most once, on a connection of its own.

use std::sync::OnceLock;
use std::time::Duration;

use outbound::{NotSent, OutboundAnswer, OutboundRequest, SendError};
use tokio::time::{Instant, sleep};
use types::HttpTarget;
use types::limits::ANSWER_BYTES_MAX;

use crate::connectors::retry::{CallGuard, RetryPolicy, pause};
use crate::context::Context;
use crate::pool::PoolKey;

/// How a request is sent.
pub(crate) struct Transport<'a> {
    pub(crate) context: &'a Context,
    pub(crate) namespace: &'a str,
    /// Bytes of the answer that are kept.
    pub(super) keeps: usize,
    /// Present for a write, whose connections are retried while it is wanted.
    guard: Option<&'a dyn CallGuard>,
    is_repeatable: bool,
    lost: OnceLock<String>,
}

impl<'a> Transport<'a> {
    pub(crate) fn for_read(context: &'a Context, namespace: &'a str, keeps: usize) -> Self {
        Self { context, namespace, keeps, guard: None, is_repeatable: true, lost: OnceLock::new() }
    }

    pub(super) fn for_write(
        context: &'a Context,
        namespace: &'a str,
        guard: &'a dyn CallGuard,
        is_repeatable: bool,
    ) -> Self {
        let read = Self::for_read(context, namespace, ANSWER_BYTES_MAX);
        Self { guard: Some(guard), is_repeatable, ..read }
    }

    /// Why a request that was sent again got no answer the first time. The target may have carried
    /// that one out, so a later failure does not prove that nothing was done.
    pub(super) fn lost(&self) -> Option<&str> {
        self.lost.get().map(String::as_str)
    }

    /// Sends a request. A write is retried where no connection was established.
    pub(super) async fn send(
        &self,
        request: &OutboundRequest,
        key: &PoolKey,
    ) -> Result<OutboundAnswer, SendError> {
        let Some(wanted) = self.guard else { return self.try_once(request, key).await };
        let RetryPolicy { tries_max, within, first_pause } = self.context.retries;
        let (begun, mut tries) = (Instant::now(), 0);
        loop {
            let result = self.try_once(request, key).await;
            let Err(SendError::NotConnected { .. }) = result else { return result };
            if !wanted.still() {
                // It was never written, so it is cancelled rather than failed.
                return Err(NotSent::Cancelled.into());
            }
            let pause = pause(first_pause, tries);
            if tries >= tries_max || begun.elapsed() + pause > within {
                return result;
            }
            tries += 1;
            sleep(pause).await;
            if !wanted.still() {
                return Err(NotSent::Cancelled.into());
            }
        }
    }

    async fn try_once(
        &self,
        request: &OutboundRequest,
        key: &PoolKey,
    ) -> Result<OutboundAnswer, SendError> {
        let Context { client, pools, .. } = self.context;
        let starts = || self.guard.is_none_or(CallGuard::starts);
        if !self.is_repeatable {
            return client.send_if(request.clone(), &starts).await;
        }
        let (begun, mut kept) = (Instant::now(), pools.http.take(key));
        let is_reused = kept.is_some();
        let mut result = client.send_on(&mut kept, request.clone(), &starts).await;
        if is_reused && let Err(error @ SendError::Lost(_)) = &result {
            pools.http.discard(key);
            let timeout = request.timeout.saturating_sub(begun.elapsed());
            if timeout > Duration::ZERO {
                self.lost.get_or_init(|| error.public());
                let again = OutboundRequest { timeout, ..request.clone() };
                result = client.send_on(&mut kept, again, &starts).await;
            }
        }
        if let Some(connection) = kept {
            pools.http.put(key.clone(), connection);
        }
        result
    }
}

/// Whether the target still knows a request's idempotency key when the request times out.
pub(super) fn remembers_key(target: &HttpTarget) -> bool {
    target.honours_idempotency_key
        && target.key_lives_ms.is_none_or(|ms| ms > u64::from(target.timeout_ms))
}
