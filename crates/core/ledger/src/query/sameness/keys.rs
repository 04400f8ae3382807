//! Request keys: the reply to a request is stored under its `Idempotency-Key`, and replayed.
//!
//! The key of a submit belongs to its agent. That of any other request belongs to the API key.
//! Invariant: from feature level 5 on, the key of a submit lasts as long as its intent is open, and
//! for its lifetime after that. Ending an intent touches no key: each is looked at when it is due,
//! and put on the schedule again.

use types::codec::decode;
use types::limits::{REQUEST_KEY_KEPT_MS, REQUEST_KEYS_MAX};
use types::{Digest, Feature, IntentId, LogTime, NamespaceId};

use crate::forms::intents::{Submit, SubmitIdentity};
use crate::forms::sameness::{RequestKeyRow, StoredAnswer};
use crate::forms::table::{Meta, inline};
use crate::forms::{BoundKey, Command, Envelope, Fault, Refusal, Reply, RequestKey};
use crate::query::archive::catalog::may_be_archived;
use crate::query::read::Read;
use crate::query::state;

/// The keys of one request.
#[derive(Clone, Copy)]
pub(crate) struct Keys<'k> {
    key: RequestKey,
    identity: Option<&'k SubmitIdentity>,
}

impl<'k> Keys<'k> {
    /// Returns `None` for a request without a key.
    pub(crate) fn from_envelope(
        ledger: &impl Read,
        envelope: &'k Envelope,
    ) -> Result<Option<Self>, Fault> {
        let Some(key) = envelope.request_key else { return Ok(None) };
        let identity = match &envelope.command {
            Command::Submit(command) => identity_of(ledger, command)?,
            _ => None,
        };
        Ok(Some(Self { key, identity }))
    }

    /// Those under which a new reply is stored.
    ///
    /// A request with a `Gate-Call-Key` has that as its agent's key. Its `Idempotency-Key` stays
    /// with the API key, because the SDKs send another body under it after a rotation.
    pub(crate) fn bound(self) -> impl Iterator<Item = BoundKey> {
        let RequestKey { digest, body, call } = self.key;
        let of_agent = self.identity.and_then(|it| it.agent_key).filter(|_| call.is_none());
        [BoundKey { digest: of_agent.unwrap_or(digest), body }].into_iter().chain(call)
    }

    /// How long they last after the end of their intent, in milliseconds.
    pub(crate) fn lifetime_ms(self) -> u64 {
        self.identity.and_then(|it| it.key_lifetime_ms).unwrap_or(REQUEST_KEY_KEPT_MS)
    }

    /// Those that no other request may have. The first one that has a reply decides.
    fn own(self) -> impl Iterator<Item = BoundKey> {
        let RequestKey { digest, body, call } = self.key;
        let further = self
            .identity
            .into_iter()
            .flat_map(|identity| identity.agent_key.iter().chain(&identity.numbered_keys).copied());
        let with_body = move |digest| BoundKey { digest, body };
        [with_body(digest)].into_iter().chain(call).chain(further.map(with_body))
    }

    /// See [`SubmitIdentity::other_keys`].
    fn others(self) -> &'k [Digest] {
        self.identity.map_or(&[], |identity| &identity.other_keys)
    }
}

/// The reply to a request that one of its keys settles.
pub(crate) fn replay(
    ledger: &impl Read,
    now: LogTime,
    envelope: &Envelope,
    keys: Keys<'_>,
) -> Result<Option<Reply>, Fault> {
    let stored = |digest: &Digest| stored_row(ledger, envelope.namespace, digest);
    let mut needs_room = false;
    for BoundKey { digest, body } in keys.own() {
        let Some(row) = stored(&digest)? else {
            needs_room |= keys.bound().any(|bound| bound.digest == digest);
            continue;
        };
        if let Some(reply) = replay_row(ledger, now, envelope, row, body)? {
            return Ok(Some(reply));
        }
    }
    for digest in keys.others() {
        if let Some(row) = stored(digest)?.filter(|row| row.body == keys.key.body)
            && let Some(reply) = replay_row(ledger, now, envelope, row, keys.key.body)?
        {
            return Ok(Some(reply));
        }
    }
    let is_full = needs_room && count(ledger)? >= REQUEST_KEYS_MAX;
    Ok(is_full.then_some(Reply::Refused(Refusal::RequestKeysFull)))
}

/// The reply to a request whose key has this row, unless the row has expired.
fn replay_row(
    ledger: &impl Read,
    now: LogTime,
    envelope: &Envelope,
    row: RequestKeyRow,
    body: Digest,
) -> Result<Option<Reply>, Fault> {
    if now >= kept_until(ledger, now, envelope.namespace, &row)? {
        return Ok(None);
    }
    if row.body != body {
        return Ok(Some(Reply::Refused(Refusal::RequestKeyReused)));
    }
    let first = match row.answer {
        StoredAnswer::Submitted(intent) => {
            // Only a command that was resent after its key had expired can outlast the pin.
            if may_be_archived(ledger, envelope.namespace, intent)? {
                return Ok(None);
            }
            let first = state::submitted(ledger, envelope.namespace, intent)?;
            if matches!(&envelope.command, Command::Submit(again) if again.intent == intent) {
                return Ok(Some(first));
            }
            first
        }
        StoredAnswer::Reply(bytes) => decode(&bytes, "reply")?,
    };
    Ok(Some(Reply::Replayed(first.into())))
}

/// How many keys the cluster has stored.
pub(crate) fn count(ledger: &impl Read) -> Result<u64, Fault> {
    match ledger.get_borrowed(&inline::meta(Meta::RequestKeyCount))? {
        Some(bytes) => Ok(decode(&bytes, "request key count")?),
        None => Ok(0),
    }
}

/// Until when a key is kept at least, as far as is known now.
pub(crate) fn kept_until(
    ledger: &(impl Read + ?Sized),
    now: LogTime,
    namespace: NamespaceId,
    row: &RequestKeyRow,
) -> Result<LogTime, Fault> {
    if now < row.kept_until {
        return Ok(row.kept_until);
    }
    let intent = match &row.answer {
        StoredAnswer::Submitted(intent) => *intent,
        StoredAnswer::Reply(bytes) => match decode(bytes, "reply")? {
            Reply::Joined(open) => open.id,
            _ => return Ok(row.kept_until),
        },
    };
    Ok(needed_until(ledger, now, namespace, intent)?.max(row.kept_until))
}

/// Until when answers about an intent are needed at least, as far as is known now.
pub(crate) fn needed_until(
    ledger: &(impl Read + ?Sized),
    now: LogTime,
    namespace: NamespaceId,
    intent: IntentId,
) -> Result<LogTime, Fault> {
    if !state::has_feature(ledger, Feature::GuardedCalls)? {
        return Ok(LogTime::default());
    }
    // An intent is archived only after its keys have expired.
    let Some(head) = state::head(ledger, namespace, intent)? else { return Ok(LogTime::default()) };
    let earliest_end = if head.phase.is_terminal() { head.changed_at } else { now };
    Ok(earliest_end.plus_ms(head.key_lifetime_ms.unwrap_or(REQUEST_KEY_KEPT_MS)))
}

/// Whether a reply is kept under one of the keys of a request. Only a submit has an `identity`.
pub fn is_known(
    ledger: &(impl Read + ?Sized),
    namespace: NamespaceId,
    key: &RequestKey,
    identity: Option<&SubmitIdentity>,
) -> Result<bool, Fault> {
    let keys = Keys { key: *key, identity };
    for digest in keys.own().map(|own| own.digest).chain(keys.others().iter().copied()) {
        if ledger.get(&inline::request_key(namespace, &digest))?.is_some() {
            return Ok(true);
        }
    }
    Ok(false)
}

/// The digest of the body that a key was used with, unless the key has expired.
pub fn request_body(
    ledger: &(impl Read + ?Sized),
    now: LogTime,
    namespace: NamespaceId,
    key: &Digest,
) -> Result<Option<Digest>, Fault> {
    let Some(row) = stored_row(ledger, namespace, key)? else { return Ok(None) };
    Ok((now < kept_until(ledger, now, namespace, &row)?).then_some(row.body))
}

pub(crate) fn stored_row(
    ledger: &(impl Read + ?Sized),
    namespace: NamespaceId,
    key: &Digest,
) -> Result<Option<RequestKeyRow>, Fault> {
    let bytes = ledger.get(&inline::request_key(namespace, key))?;
    Ok(bytes.map(|bytes| decode(&bytes, "request key")).transpose()?)
}

/// The identity of a submit, if it has one and all nodes heed it.
///
/// A node sends it at every feature level. If the node decided, one that lags behind the raise of
/// the level would miss the keys that others have stored since.
pub(crate) fn identity_of<'c>(
    ledger: &(impl Read + ?Sized),
    command: &'c Submit,
) -> Result<Option<&'c SubmitIdentity>, Fault> {
    let Some(identity) = command.identity.as_deref() else { return Ok(None) };
    Ok(state::has_feature(ledger, Feature::AgentKeys)?.then_some(identity))
}
