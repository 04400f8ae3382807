//! `GET /v1/call-keys/{key}`: whether a `Gate-Call-Key` has been used, without using it.
//!
//! Invariant: a caller reaches only its own keys.

use ledger::query;
use types::Role;

use crate::access::permission::Permission;
use crate::operation::{Operation, READ, get};
use crate::request::call::Authed;
use crate::request::request_key::check;
use crate::request::submit_keys::call_key_digest;
use crate::response::answer::Answered;

const OWN_KEYS: Permission =
    Permission::role(Role::may_submit, "only a key of role agent or admin has call keys");

pub(crate) fn operations() -> Vec<Operation> {
    vec![
        get("getCallKey", "/v1/call-keys/{key}", OWN_KEYS, read)
            .summary("Ask whether one of your call keys is taken")
            .query(READ),
    ]
}

async fn read(call: Authed) -> Answered<api::CallKey> {
    let (key, now) = (call.path("key").as_bytes(), call.app.gate.now());
    check(key, "key")?;
    call.answer(|state, reader, progress| {
        let (digest, now) = (call_key_digest(reader.id, key), now.max(progress.time));
        let body = query::request_body(state, now, reader.namespace, &digest)?;
        Ok(api::CallKey { taken: body.is_some() })
    })
    .await
}
