//! Recording approval links: issued, used, and deleted.

use alloc::string::String;

use types::codec::{decode, encode};
use types::limits::LINK_KEPT_MS;
use types::{NamespaceId, Stamp};

use crate::forms::audit::{LeafBody, LeafDetail};
use crate::forms::intents::{LINK_NAME, LinkEvent, LinkMark, LinkRow};
use crate::forms::table::due::DueKind;
use crate::forms::{Fault, table};
use crate::query::{Read, state};
use crate::record::Recorder;

impl<R: Read> Recorder<R> {
    #[deny(clippy::wildcard_enum_match_arm)]
    pub(crate) fn record_link(
        &mut self,
        stamp: Stamp,
        namespace: NamespaceId,
        event: &LinkEvent,
    ) -> Result<(), Fault> {
        match event {
            LinkEvent::LinkIssued { row, name } => {
                let key = table::intent_link(namespace, row.intent, row.reviewer);
                self.ledger.put(key, encode(&row.token_hash));
                let forgotten_at = row.expires_at.plus_ms(LINK_KEPT_MS);
                let subject = &row.token_hash.0;
                self.schedule.add(forgotten_at, namespace, DueKind::LinkEnd, subject);
                let body = LeafBody::LinkIssued(row.expires_at);
                self.put_link(stamp, row, false, body, name)
            }
            LinkEvent::LinkUsed { row, rejected } => {
                let body = LeafBody::LinkUsed(row.credential);
                self.put_link(stamp, row, *rejected, body, LINK_NAME)
            }
        }
    }

    /// Also deletes the link from its reviewer's list, unless that person got another one.
    pub(crate) fn unlist_link(&mut self, key: &[u8]) -> Result<(), Fault> {
        let Some(bytes) = self.ledger.get(key)? else { return Ok(()) };
        let row: LinkRow = decode(&bytes, "approval link")?;
        let newest = table::intent_link(row.namespace, row.intent, row.reviewer);
        if self.ledger.get(&newest)?.is_some_and(|token| token == encode(&row.token_hash)) {
            self.ledger.delete(newest);
        }
        Ok(())
    }

    fn put_link(
        &mut self,
        stamp: Stamp,
        row: &LinkRow,
        rejected: bool,
        body: LeafBody,
        name: &str,
    ) -> Result<(), Fault> {
        let namespace = row.namespace;
        self.ledger.put(table::link(&row.token_hash), encode(row));
        let mut head = state::expect_head(&self.ledger, namespace, row.intent)?;
        let used_before = head.link.and_then(|mark| mark.used_at);
        head.link = Some(LinkMark { used_at: row.used_at.or(used_before), rejected });
        let phase = head.phase;
        self.mark(&mut head, stamp, phase)?;
        self.ledger.put(table::intent(namespace, head.id), encode(&head));
        let detail = LeafDetail { actor_name: Some(String::from(name)), ..LeafDetail::default() };
        self.leaf(stamp, namespace, Some(row.reviewer), Some(row.intent), body, &detail)
    }
}
