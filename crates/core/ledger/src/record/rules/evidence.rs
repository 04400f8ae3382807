//! Recording the answers of look-ups with their audit leaf, and erasing them.

use alloc::boxed::Box;
use alloc::vec::Vec;

use types::{IntentId, LookupAnswer, NamespaceId, Stamp};

use crate::forms::audit::{LeafBody, LeafDetail};
use crate::forms::intents::Content;
use crate::forms::rules::{LeafEvidence, LookupsRow, answers_digest};
use crate::forms::{Fault, table};
use crate::query::rules::evidence;
use crate::query::{Direction, Read, state};
use crate::record::Recorder;

impl<R: Read> Recorder<R> {
    /// Deletes the answers of an intent's look-ups.
    pub(crate) fn erase_lookups(
        &mut self,
        namespace: NamespaceId,
        intent: IntentId,
    ) -> Result<(), Fault> {
        let (from, mut keys) = (evidence::prefix(namespace, intent), Vec::new());
        self.ledger.scan(&from, &table::end_of(&from), Direction::Ascending, &mut |key, _| {
            keys.push(key.to_vec());
            state::go_on(true)
        })?;
        keys.into_iter().for_each(|key| self.ledger.delete(key));
        Ok(())
    }

    pub(super) fn keep_evidence(
        &mut self,
        stamp: Stamp,
        namespace: NamespaceId,
        intent: IntentId,
        answers: &[LookupAnswer],
    ) -> Result<(), Fault> {
        let head = state::expect_head(&self.ledger, namespace, intent)?;
        let Content { salt, context, .. } = self.content(namespace, &head)?;
        let (digest, leaf) = (answers_digest(answers), self.next_leaf());
        if let Some(digest) = digest {
            let key = evidence::key(namespace, intent, leaf);
            let row = LookupsRow { at: stamp.time, digest, leaf, answers: answers.to_vec() };
            self.ledger.put_encoded(key, &row);
        }
        let body = LeafBody::Evidence(Box::new(LeafEvidence {
            reads: u32::try_from(answers.len()).unwrap_or(u32::MAX),
            lookups: digest.map(|digest| salt.commit(&digest.0)),
            context: context.map(|context| salt.commit(context.as_bytes())),
        }));
        self.leaf(stamp, namespace, None, Some(intent), body, &LeafDetail::default())
    }
}
