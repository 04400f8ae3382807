//! Recording the labels of an intent, as search terms of its first audit leaf.
//!
//! Invariant: once a namespace has an index, each new intent is listed under all of its labels, or
//! as one that searches have to read.

use alloc::vec::Vec;

use types::{Digest, IntentId, NamespaceId};

use crate::forms::Fault;
use crate::forms::audit::{Term, leaves_of};
use crate::forms::intents::{CallerAddress, Content, Head, Label, LabelIndex};
use crate::forms::table::{self, Table};
use crate::query::audit::recent_terms::index_recent_terms;
use crate::query::intents::submits::label_index;
use crate::query::state::{self, go_on};
use crate::query::{Direction, Read};
use crate::record::Recorder;

impl<R: Read> Recorder<R> {
    pub(crate) fn index_labels(
        &mut self,
        namespace: NamespaceId,
        head: &Head,
        content: &Content,
    ) -> Result<(), Fault> {
        let Some(labels) = &content.labels else { return self.mark_unlisted(namespace, head) };
        let index = self.open_index(namespace, head, content)?;
        for fingerprint in &labels.fingerprints {
            self.postings.add(namespace, Term::label(&index, *fingerprint), head.first_leaf);
        }
        Ok(())
    }

    /// Lists the next leaf, which is about this intent, under the address of its submit.
    pub(crate) fn index_address(
        &mut self,
        namespace: NamespaceId,
        head: &Head,
        content: &Content,
        address: Option<CallerAddress>,
    ) -> Result<(), Fault> {
        let Some(address) = address else { return Ok(()) };
        let (index, leaf) = (self.open_index(namespace, head, content)?, self.next_leaf());
        self.postings.add(namespace, Term::address(&index, address), leaf);
        Ok(())
    }

    /// Makes searches read an intent whose payload has no labels, such as a revised one.
    pub(crate) fn mark_unlisted(
        &mut self,
        namespace: NamespaceId,
        head: &Head,
    ) -> Result<(), Fault> {
        let Some(index) = label_index(&self.ledger, namespace)? else { return Ok(()) };
        for label in [Label::UnlistedSubjects, Label::UnlistedRecords] {
            let term = Term::label(&index, label.fingerprint());
            self.set_term(namespace, term, head.first_leaf, true)?;
        }
        Ok(())
    }

    /// An intent without labels, such as a rollback, gets no run.
    pub(crate) fn move_to_run(
        &mut self,
        namespace: NamespaceId,
        intent: IntentId,
        run: &str,
    ) -> Result<(), Fault> {
        let Some(index) = label_index(&self.ledger, namespace)? else { return Ok(()) };
        let head = state::expect_head(&self.ledger, namespace, intent)?;
        let mut row = state::content_row(&self.ledger, namespace, intent, head.revision)?;
        let labels = row.content.labels.as_mut().filter(|old| old.run.as_deref() != Some(run));
        let Some(labels) = labels else { return Ok(()) };
        // Searches check what they find, so the earlier run can stay in the index.
        labels.run = Some(run.into());
        let fingerprint = Label::Run(run).fingerprint();
        if !labels.fingerprints.contains(&fingerprint) {
            labels.fingerprints.push(fingerprint);
        }
        self.ledger.put_encoded(table::content(namespace, intent, head.revision), &row);
        self.set_term(namespace, Term::label(&index, fingerprint), head.first_leaf, true)
    }

    pub(crate) fn erase_labels(
        &mut self,
        namespace: NamespaceId,
        head: &Head,
    ) -> Result<(), Fault> {
        let Some(index) = label_index(&self.ledger, namespace)? else { return Ok(()) };
        let Content { labels, address, .. } = self.content(namespace, head)?;
        let labels = labels.unwrap_or_default();
        if let Some(run) = &labels.run {
            self.mark_run_erased(namespace, head.agent, run)?;
        }
        for fingerprint in labels.fingerprints {
            self.set_term(namespace, Term::label(&index, fingerprint), head.first_leaf, false)?;
        }
        self.erase_address(namespace, head.first_leaf, address)
    }

    pub(crate) fn erase_address(
        &mut self,
        namespace: NamespaceId,
        leaf: u64,
        address: Option<CallerAddress>,
    ) -> Result<(), Fault> {
        let Some(address) = address else { return Ok(()) };
        let Some(index) = label_index(&self.ledger, namespace)? else { return Ok(()) };
        self.set_term(namespace, Term::address(&index, address), leaf, false)
    }

    /// The index of a namespace. If there is none yet, it begins with the next leaf.
    fn open_index(
        &mut self,
        namespace: NamespaceId,
        head: &Head,
        content: &Content,
    ) -> Result<LabelIndex, Fault> {
        if let Some(index) = label_index(&self.ledger, namespace)? {
            return Ok(index);
        }
        // Both are random. A receipt may disclose the salt, but never the request's digest.
        let secret = Digest::of_parts(&[b"labels", &content.salt.0, &head.request_digest.0]);
        let index = LabelIndex { secret, first_leaf: self.next_leaf() };
        self.ledger.put_encoded(table::prefix(namespace, Table::LabelIndexes), &index);
        Ok(index)
    }

    /// Adds a term to an earlier leaf or removes it, by replacing the row that spans the leaf.
    fn set_term(
        &mut self,
        namespace: NamespaceId,
        term: Term,
        leaf: u64,
        has_term: bool,
    ) -> Result<(), Fault> {
        let Self { postings, ledger, .. } = self;
        index_recent_terms(ledger)?;
        // The leaf may belong to the running entry.
        postings.end(|key, row| ledger.put(key, row));
        let from = table::leaf_term(namespace, &term, leaf);
        let to = table::end_of(&table::leaf_terms(namespace, &term));
        let mut leaves: Vec<u64> = Vec::new();
        ledger.scan(&from, &to, Direction::Ascending, &mut |key, row| {
            leaves.extend(leaves_of(key, row));
            go_on(false)
        })?;
        if leaves.first().is_some_and(|first| leaf < *first) {
            leaves.clear();
        }
        if let Some(last) = leaves.last() {
            ledger.delete(table::leaf_term(namespace, &term, *last));
        }
        leaves.retain(|other| *other != leaf);
        leaves.extend(has_term.then_some(leaf));
        leaves.sort_unstable();
        leaves.into_iter().for_each(|leaf| postings.add(namespace, term, leaf));
        postings.end(|key, row| ledger.put(key, row));
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use alloc::collections::BTreeSet;

    use proptest::prelude::*;
    use types::LogIndex;

    use super::*;
    use crate::query::MapState;
    use crate::query::Overlay;

    proptest! {
        /// Neighbouring leaves share a row. Edits keep the others, and the rows stay in order.
        #[test]
        fn an_edit_changes_only_its_leaf(
            steps in prop::collection::vec((0..5_u8, 0..6_u64), 0..40),
            level in 16..=17_u32,
        ) {
            let (namespace, term) = (NamespaceId::DEFAULT, Term::kind("any"));
            let level = (table::meta(table::Meta::FeatureLevel), types::codec::encode(&level));
            let state = MapState([level].into());
            let mut recorder = Recorder::new(Overlay::new(state), tlog::Edge::default());
            let mut expected = BTreeSet::new();
            for (leaf, (step, back)) in (6_u64..).zip(steps) {
                match step {
                    0 => recorder.end_entry(LogIndex(leaf)).unwrap(),
                    1 | 2 => {
                        recorder.set_term(namespace, term, leaf - back, step == 1).unwrap();
                        expected.remove(&(leaf - back));
                        expected.extend((step == 1).then_some(leaf - back));
                    }
                    _ => {
                        recorder.postings.add(namespace, term, leaf);
                        expected.insert(leaf);
                    }
                }
            }
            recorder.end_entry(LogIndex(99)).unwrap();
            index_recent_terms(&mut recorder.ledger).unwrap();
            let mut state = MapState::default();
            state.write(&recorder.ledger.into_writes());
            let stored: Vec<_> = state.0.iter().flat_map(|(k, row)| leaves_of(k, row)).collect();
            prop_assert_eq!(stored, Vec::from_iter(expected));
        }
    }
}
