//! Kept replies that repeat texts about an intent, and the index by which its redaction finds them.
//!
//! Invariant: each kept reply with such texts has one row in the list of its intent.

use types::IntentId;
use types::codec::{decode, encode};

use crate::forms::sameness::{ReplyRow, RequestKeyRow, StoredAnswer};
use crate::forms::table::{self, Table};
use crate::forms::{Fault, Reply};
use crate::query::Read;
use crate::query::outward::keys;
use crate::record::Recorder;
use crate::record::retention::redactions::{REDACTED, order_has_words, order_without_words};

/// The intent about which a reply has erasable texts.
fn about(reply: &Reply) -> Option<IntentId> {
    match reply {
        Reply::Ended { intent, reason: Some(_), .. } => Some(*intent),
        Reply::Order(order) if order_has_words(order) => Some(order.intent),
        Reply::Duplicate(found) => Some(found.first),
        _ => None,
    }
}

fn without_words(reply: Reply) -> Reply {
    match reply {
        Reply::Ended { intent, phase, .. } => Reply::Ended { intent, phase, reason: None },
        Reply::Order(order) => Reply::Order(order_without_words(*order).into()),
        Reply::Duplicate(mut found) => {
            found.message = REDACTED.into();
            Reply::Duplicate(found)
        }
        other => other,
    }
}

fn is_of_a_header(key: &[u8]) -> bool {
    key.get(4) == Some(&(Table::RequestKeys as u8))
}

/// The reply in a row; of an accepted submit only the intent is kept.
fn reply_in(key: &[u8], row: &[u8]) -> Result<Option<Reply>, Fault> {
    let reply = if is_of_a_header(key) {
        match decode::<RequestKeyRow>(row, "request key")?.answer {
            StoredAnswer::Reply(reply) => reply,
            StoredAnswer::Submitted(_) => return Ok(None),
        }
    } else {
        decode::<ReplyRow>(row, "kept reply")?.reply
    };
    Ok(Some(decode(&reply, "reply")?))
}

impl<R: Read> Recorder<R> {
    /// Lists a reply that is kept under this key.
    pub(crate) fn list_reply(&mut self, reply: &Reply, key: &[u8]) {
        if let Some(intent) = about(reply) {
            self.ledger.put(table::reply_about(intent, key), []);
        }
    }

    /// Removes the reply under this key from its list, since it is deleted or replaced.
    pub(crate) fn unlist_reply(&mut self, key: &[u8]) -> Result<(), Fault> {
        let Some(row) = self.ledger.get(key)? else { return Ok(()) };
        if let Some(intent) = reply_in(key, &row)?.as_ref().and_then(about) {
            self.ledger.delete(table::reply_about(intent, key));
        }
        Ok(())
    }

    /// Erases the texts of kept replies about an intent, this many at a time. Returns whether
    /// there may be more.
    pub(crate) fn erase_replies(
        &mut self,
        intent: IntentId,
        at_once: usize,
    ) -> Result<bool, Fault> {
        let list = table::replies_about(intent);
        let found = keys(&self.ledger, &list, &table::end_of(&list), at_once)?;
        for listed in &found {
            self.erase_reply(listed.get(list.len()..).unwrap_or_default())?;
            self.ledger.delete(listed);
        }
        Ok(found.len() >= at_once)
    }

    fn erase_reply(&mut self, key: &[u8]) -> Result<(), Fault> {
        let Some(row) = self.ledger.get(key)? else { return Ok(()) };
        let Some(reply) = reply_in(key, &row)? else { return Ok(()) };
        let reply = encode(&without_words(reply));
        let row = if is_of_a_header(key) {
            let row: RequestKeyRow = decode(&row, "request key")?;
            encode(&RequestKeyRow { answer: StoredAnswer::Reply(reply), ..row })
        } else {
            let row: ReplyRow = decode(&row, "kept reply")?;
            encode(&ReplyRow { reply, ..row })
        };
        self.ledger.put(key, row);
        Ok(())
    }
}
