//! What a service that honours idempotency keys recognises the repeat of a write by.
//!
//! The gate stores this *target key* with the write's order, so that any proxy can repeat the
//! write. It is a digest of the request, a space, and the request's idempotency key.
//! Invariant: under the orders of one intent, requests with equal digests send equal bytes.

use serde_json::Value;
use types::Digest;

use crate::limits::REPEATED_KEY_BYTES_MAX;
use crate::plan::{Outgoing, Write};

/// The target key of a write that may be repeated.
#[derive(Debug)]
pub(crate) struct TargetKey {
    pub(crate) text: String,
    /// Whether the body is always built from the approved payload. A later request may have other
    /// values in the fields that its route ignores, and could not otherwise send the same bytes.
    pub(crate) rebuilds_body: bool,
}

impl TargetKey {
    /// For a write whose headers do not have its key yet. Returns `None` if it cannot be repeated.
    pub(crate) fn new(write: &Write, key: &str) -> Option<Self> {
        let Outgoing { method, target, headers, body } = &write.outgoing;
        // Services commonly ignore the keys of other methods, as Stripe does for DELETE.
        if !matches!(&**method, "POST" | "PATCH") || key.len() > REPEATED_KEY_BYTES_MAX {
            return None;
        }
        let rebuilds_body = write.metadata["http"]["ignored"].is_array()
            && serde_json::from_str::<Value>(write.payload.get())
                .is_ok_and(|payload| write.revised(&payload).is_ok());
        let head = calls::json::raw(&(method, target, headers));
        let body = if rebuilds_body { &[] } else { &body[..] };
        let digest = Digest::of_parts(&[head.get().as_bytes(), body]);
        Some(Self { text: format!("{digest} {key}"), rebuilds_body })
    }

    /// The idempotency key in a stored target key, if that is for the same request as this one.
    pub(crate) fn key_in<'s>(&self, stored: &'s str) -> Option<&'s str> {
        let (digest, key) = stored.split_once(' ')?;
        (self.text.split(' ').next() == Some(digest)).then_some(key)
    }
}
