//! One run of entries against a base state: each command sees the writes of the one before it.
//!
//! Invariant: the writes of a session are a function of the base and the batches alone. The caller
//! puts them into one atomic write with the applied index, and sends replies only afterwards.

mod counters;
mod rehearsal;

use alloc::vec::Vec;

use tlog::Edge;
use types::codec::{decode, encode};
use types::{LogIndex, LogTime, NamespaceId, Stamp, limits};

use crate::decide::Transition;
use crate::decide::access::credential::shared_principal;
use crate::decide::dispatch::decide;
use crate::decide::execution::submit_claim::after_submit;
use crate::decide::intents::submit_reply::{filled_in, final_reply};
use crate::forms::cluster::ChangeCluster;
use crate::forms::sameness::{ReplyRow, RequestKeyRow, StoredAnswer};
use crate::forms::table::due::DueKind;
use crate::forms::table::{Meta, inline};
use crate::forms::{
    BoundKey, Command, Effect, Envelope, Fault, Hashing, KeepsReply, Reply, Stop, WriteHash,
    Writes, decode_command, namespace_of, open_batch,
};
use crate::query::audit::recent_terms::index_recent_terms;
use crate::query::sameness::keys::{self, Keys};
use crate::query::{Overlay, Read, retention};
use crate::record::Recorder;

pub use self::counters::{BacktestStep, CounterSession, Counters};
pub use self::rehearsal::Rehearsal;

/// A run of entries.
pub struct Session<R> {
    recorder: Recorder<R>,
    time: LogTime,
    effects: Vec<Effect>,
}

impl<R: Read> Session<R> {
    /// Starts on a base state.
    ///
    /// # Errors
    /// [`Fault`] if the base cannot be read.
    pub fn open(base: R) -> Result<Self, Fault> {
        let mut overlay = Overlay::new(base);
        let time = match overlay.get(&inline::meta(Meta::LogTime))? {
            Some(bytes) => decode(&bytes, "log time")?,
            None => LogTime::default(),
        };
        let edge = match overlay.get(&inline::meta(Meta::TreeEdge))? {
            Some(bytes) => {
                Edge::decode(&bytes).map_err(|error| Fault(alloc::format!("tree edge: {error}")))?
            }
            None => Edge::new(),
        };
        let last = match overlay.get(&inline::meta(Meta::WriteHash))? {
            Some(bytes) => decode(&bytes, "write hash")?,
            None => WriteHash::default(),
        };
        overlay.hashing = Some(Hashing::after(last));
        let recorder = Recorder::new(overlay, edge);
        Ok(Self { recorder, time, effects: Vec::new() })
    }

    /// Makes it return a [`Fault`] if a command changes a phase in a way that the life cycle does
    /// not have, or takes a count below zero. Tests use this for the logs that they generate.
    #[must_use]
    pub fn checked(mut self) -> Self {
        self.recorder.is_checked = true;
        self
    }

    /// Applies one entry; one reply per command.
    ///
    /// # Errors
    /// [`Fault`] if state cannot be read or the entry is not known to this build. The session
    /// cannot be used then, and the node stops.
    pub fn apply(&mut self, index: LogIndex, batch: &[u8]) -> Result<Vec<Reply>, Fault> {
        let mut replies = Vec::new();
        self.apply_each(index, batch, |reply| replies.push(reply))?;
        Ok(replies)
    }

    /// The same, reply by reply. Only one command is decoded at a time, so that the next one reuses
    /// memory that is still in the processor's cache.
    ///
    /// # Errors
    /// As [`Session::apply`]; the replies so far are void then.
    pub fn apply_each(
        &mut self,
        index: LogIndex,
        batch: &[u8],
        mut answer: impl FnMut(Reply),
    ) -> Result<(), Fault> {
        let (header, commands) = open_batch(batch)?;
        if let Some(until) = retention::after_gap(&self.recorder.ledger, self.time, header.time)? {
            self.recorder.ledger.put_encoded(inline::meta(Meta::RetentionPause), &until);
        }
        self.time = self.time.max(header.time);
        self.recorder.ledger.reserve_for(commands.len(), batch.len());
        for (position, command) in commands.into_iter().enumerate() {
            let position = u32::try_from(position)
                .map_err(|_| Fault("a log entry with more than 2^32 commands".into()))?;
            let stamp = Stamp { index, position, time: self.time, proposer: header.proposer };
            answer(self.step(stamp, &decode_command(command)?)?);
        }
        self.recorder.end_entry(index)
    }

    /// Log time after the last applied entry.
    pub fn time(&self) -> LogTime {
        self.time
    }

    /// Hints collected so far; they leave after the writes are on disk.
    pub fn take_effects(&mut self) -> Vec<Effect> {
        core::mem::take(&mut self.effects)
    }

    /// The running hash of row writes after each entry so far.
    pub fn take_hashes(&mut self) -> Vec<(LogIndex, WriteHash)> {
        self.recorder.ledger.hashing.as_mut().map(Hashing::take).unwrap_or_default()
    }

    /// All row writes, with log time, tree edge and their hash.
    ///
    /// # Errors
    /// None today; the signature leaves room for checks.
    pub fn finish(self) -> Result<Writes, Fault> {
        let (mut overlay, edge) = self.recorder.into_parts();
        // The following rows depend on the position in the log, and are written once per session.
        if let Some(hashing) = overlay.hashing.take() {
            overlay.put_encoded(inline::meta(Meta::WriteHash), &hashing.last());
        }
        overlay.put_encoded(inline::meta(Meta::LogTime), &self.time);
        overlay.put(inline::meta(Meta::TreeEdge), edge.encode());
        Ok(overlay.into_writes())
    }

    fn step(&mut self, mut stamp: Stamp, envelope: &Envelope) -> Result<Reply, Fault> {
        let keys = Keys::from_envelope(&self.recorder.ledger, envelope)?;
        if let Some(first) = self.remembered(stamp, envelope, keys)? {
            return Ok(first);
        }
        if matches!(envelope.command, Command::Archive(_)) {
            index_recent_terms(&mut self.recorder.ledger)?;
        }
        let done = decide(&self.recorder.ledger, stamp, envelope)?;
        if let Command::ChangeCluster(ChangeCluster::ConfirmTime(time)) = envelope.command
            && done.reply == Reply::Done
        {
            // The audit entry of the confirmation is the first with the new time.
            self.time = self.time.max(time);
            stamp.time = self.time;
        }
        let first_leaf = self.recorder.next_leaf();
        self.record(stamp, envelope.namespace, &done)?;
        if let Some(claim) = after_submit(&self.recorder.ledger, stamp, envelope, &done.events)? {
            self.record(stamp, envelope.namespace, &claim)?;
        }
        let reply = final_reply(done.reply, done.events.into_iter());
        let reply = filled_in(reply, stamp, first_leaf);
        self.remember(stamp, envelope, keys, &reply)?;
        Ok(reply)
    }

    fn record(
        &mut self,
        stamp: Stamp,
        namespace: NamespaceId,
        done: &Transition,
    ) -> Result<(), Fault> {
        for event in &done.events {
            self.recorder.record(stamp, namespace_of(event, namespace), event)?;
        }
        self.effects.extend(&done.effects);
        self.effects.append(&mut self.recorder.effects);
        Ok(())
    }

    /// The first reply, if this request was answered before.
    fn remembered(
        &self,
        stamp: Stamp,
        envelope: &Envelope,
        keys: Option<Keys<'_>>,
    ) -> Result<Option<Reply>, Fault> {
        let ledger = &self.recorder.ledger;
        if !matches!(
            envelope.command,
            Command::Tick | Command::Bootstrap(_) | Command::Claim(_) | Command::ReportAttempt(_)
        ) && let Some(bytes) = ledger.get(&inline::reply(&envelope.request))?
        {
            let row: ReplyRow = decode(&bytes, "kept reply")?;
            return Ok(Some(decode(&row.reply, "reply")?));
        }
        let Some(keys) = keys else { return Ok(None) };
        // Only a caller that is still authorised gets the first reply.
        match shared_principal(ledger, envelope, stamp.time) {
            Ok(_) => keys::replay(ledger, stamp.time, envelope, keys),
            Err(Stop::Refused(refusal)) => Ok(Some(Reply::Refused(refusal))),
            Err(Stop::Fault(fault)) => Err(fault),
        }
    }

    fn remember(
        &mut self,
        stamp: Stamp,
        envelope: &Envelope,
        keys: Option<Keys<'_>>,
        reply: &Reply,
    ) -> Result<(), Fault> {
        if is_internal(reply) {
            return Ok(());
        }
        if keeps_reply(envelope, reply) {
            let kept_until = stamp.time.plus_ms(limits::REPLY_KEPT_MS);
            let row = ReplyRow { kept_until, reply: encode(reply) };
            let key = inline::reply(&envelope.request);
            self.recorder.ledger.put(key, encode(&row));
            self.recorder.list_reply(reply, &key);
            let (cluster, kind) = (NamespaceId::CLUSTER, DueKind::Reply);
            self.recorder.schedule.add(kept_until, cluster, kind, &envelope.request);
        }
        let Some(keys) = keys.filter(|_| is_final(reply)) else { return Ok(()) };
        if let Reply::Joined(open) = reply {
            self.recorder.bind_request_key(envelope.namespace, open.id, keys.lifetime_ms())?;
        }
        let kept_until = stamp.time.plus_ms(keys.lifetime_ms());
        keys.bound().try_for_each(|key| self.bind(kept_until, envelope.namespace, key, reply))
    }

    fn bind(
        &mut self,
        kept_until: LogTime,
        namespace: NamespaceId,
        BoundKey { digest, body }: BoundKey,
        reply: &Reply,
    ) -> Result<(), Fault> {
        let answer = match reply {
            Reply::Submitted(head, _) => StoredAnswer::Submitted(head.id),
            other => StoredAnswer::Reply(encode(other)),
        };
        let key_row = inline::request_key(namespace, &digest);
        let replaced = keys::stored_row(&self.recorder.ledger, namespace, &digest)?;
        if replaced.is_none() {
            let count = keys::count(&self.recorder.ledger)?.saturating_add(1);
            self.recorder.ledger.put_encoded(inline::meta(Meta::RequestKeyCount), &count);
        } else {
            self.recorder.unlist_reply(&key_row)?;
        }
        let row = RequestKeyRow { body, kept_until, answer, removed_at: None };
        let row = self.recorder.schedule_request_key(namespace, digest, row, replaced.as_ref())?;
        self.recorder.ledger.put_encoded(key_row, &row);
        self.recorder.list_reply(reply, &key_row);
        Ok(())
    }
}

fn keeps_reply(envelope: &Envelope, reply: &Reply) -> bool {
    match envelope.command.properties().keeps_reply {
        KeepsReply::Always => true,
        KeepsReply::Never => false,
        KeepsReply::Duplicate => {
            matches!(reply, Reply::Duplicate(_) | Reply::Joined(_) | Reply::Twins { .. })
        }
    }
}

/// Whether an `Idempotency-Key` replays this reply. A reply that may differ for a repeated request,
/// such as a refusal or a policy that changed in between, is computed again.
fn is_final(reply: &Reply) -> bool {
    !matches!(
        reply,
        Reply::Refused(_) | Reply::PolicyChanged { .. } | Reply::Replayed(_) | Reply::Twins { .. }
    )
}

/// Replies that only the node sees: nothing was decided.
fn is_internal(reply: &Reply) -> bool {
    matches!(reply, Reply::FactsNeeded { .. } | Reply::IdTaken | Reply::Ticked { .. })
}
