//! Removes moved intents from the lists, counts and search terms, and adds recalled ones again.

use alloc::collections::BTreeMap;
use alloc::vec::Vec;

use types::{NamespaceId, RuleSource};

use crate::forms::Fault;
use crate::forms::archive::ArchiveEvent;
use crate::forms::audit::{LeafBody, NamedTerms, Postings, Term, leaves_of};
use crate::forms::intents::{AgentSubmit, Label};
use crate::forms::table::{self, phase_byte};
use crate::query::archive::bundle::Intent;
use crate::query::archive::scans::dense_ranges;
use crate::query::audit::leaves::gate_terms;
use crate::query::intents::submits::label_index;
use crate::query::state::{self, go_on};
use crate::query::{Direction, Read};

/// The labels of an intent that every search has to read.
const UNLISTED: [Label<'static>; 2] = [Label::UnlistedSubjects, Label::UnlistedRecords];

/// Adds the changes to the indexes of a namespace to an event.
pub(crate) struct Indexes<'a> {
    pub(crate) ledger: &'a dyn Read,
    pub(crate) namespace: NamespaceId,
    pub(crate) event: &'a mut ArchiveEvent,
}

impl Indexes<'_> {
    pub(crate) fn remove(&mut self, intents: &[Intent]) -> Result<(), Fault> {
        let namespace = self.namespace;
        for Intent { head, .. } in intents {
            self.event.delete(table::intent_by_agent(namespace, head.agent, head.number));
            self.event.delete(table::intent_by_phase(namespace, phase_byte(head.phase), head.id));
        }
        self.change_counts(intents, u64::saturating_sub)?;

        // An intent that was judged again or redacted no longer shows which of these terms it has.
        let mut possible = gate_terms(self.ledger, namespace)?;
        if let Some(index) = label_index(self.ledger, namespace)? {
            possible.extend(UNLISTED.map(|label| Term::label(&index, label.fingerprint())));
        }
        let trails = intents.iter().flat_map(|intent| &intent.trail);
        let mut all: Vec<u64> = trails.map(|leaf| leaf.sequence).collect();
        all.sort_unstable();
        let mut known = self.terms(intents)?;
        for term in possible {
            known.remove(&term);
            self.remove_term(term, &all)?;
        }
        known.iter().try_for_each(|(term, leaves)| self.remove_term(*term, leaves))
    }

    pub(crate) fn add(&mut self, intents: &[Intent]) -> Result<(), Fault> {
        let namespace = self.namespace;
        for Intent { head, .. } in intents {
            let submit = AgentSubmit { intent: head.id, at: head.submitted_at };
            self.event.put(table::intent_by_agent(namespace, head.agent, head.number), &submit);
            let phase = phase_byte(head.phase);
            self.event.put_empty(table::intent_by_phase(namespace, phase, head.id));
        }
        self.change_counts(intents, u64::saturating_add)?;
        self.terms(intents)?.iter().try_for_each(|(term, leaves)| self.add_term(*term, leaves))
    }

    fn change_counts(
        &mut self,
        intents: &[Intent],
        change: fn(u64, u64) -> u64,
    ) -> Result<(), Fault> {
        for (phase, before) in state::phase_counts(self.ledger, self.namespace)? {
            let count = intents.iter().filter(|intent| intent.head.phase == phase).count() as u64;
            if count > 0 {
                let key = table::phase_count(self.namespace, phase_byte(phase));
                self.event.put(key, &change(before, count));
            }
        }
        Ok(())
    }

    /// The search terms of some intents, each with its leaves in ascending order. Only first leaves
    /// get gates: lists need no more, and audit queries find sealed leaves in the audit segments.
    fn terms(&self, intents: &[Intent]) -> Result<BTreeMap<Term, Vec<u64>>, Fault> {
        let index = label_index(self.ledger, self.namespace)?;
        let (mut names, mut terms) = (NamedTerms::default(), BTreeMap::<Term, Vec<u64>>::new());
        let mut add = |term: Term, leaf: u64| terms.entry(term).or_default().push(leaf);
        for intent in intents {
            let Intent { head, content, trail, .. } = intent;
            let resource = names.resource(&content.proposal.destination);
            for leaf in trail {
                let always = [Term::agent(head.agent), resource, names.kind(leaf.body.kind())];
                let others = [leaf.body.phase().map(Term::phase), leaf.actor.map(Term::actor)];
                for term in always.into_iter().chain(others.into_iter().flatten()) {
                    add(term, leaf.sequence);
                }
                let LeafBody::Submitted { reasons, .. } = &leaf.body else { continue };
                for reason in reasons {
                    if let RuleSource::Gate(name) | RuleSource::Policy(name) = &reason.source {
                        add(names.gate(name), leaf.sequence);
                    }
                }
            }
            let Some(index) = &index else { continue };
            for fingerprint in fingerprints(intent) {
                add(Term::label(index, fingerprint), head.first_leaf);
            }
            for (leaf, address) in &intent.addresses {
                add(Term::address(index, *address), *leaf);
            }
        }
        for leaves in terms.values_mut() {
            leaves.sort_unstable();
            leaves.dedup();
        }
        Ok(terms)
    }

    fn remove_term(&mut self, term: Term, leaves: &[u64]) -> Result<(), Fault> {
        for (last, mut row) in self.rows_around(term, leaves)? {
            let before = row.len();
            row.retain(|leaf| leaves.binary_search(leaf).is_err());
            if row.len() < before {
                self.event.delete(table::leaf_term(self.namespace, &term, last));
                self.put_row(term, &row);
            }
        }
        Ok(())
    }

    /// The rows of a term must not overlap, so a leaf joins the row that spans it, if one does.
    fn add_term(&mut self, term: Term, leaves: &[u64]) -> Result<(), Fault> {
        let mut rows = self.rows_around(term, leaves)?;
        for leaf in leaves.iter().copied() {
            let spanning = rows.range(leaf..).next().filter(|(_, row)| row.first() <= Some(&leaf));
            let last = spanning.map_or(leaf, |(last, _)| *last);
            let row = rows.entry(last).or_default();
            if let Err(at) = row.binary_search(&leaf) {
                row.insert(at, leaf);
            }
        }
        rows.retain(|_, row| row.iter().any(|leaf| leaves.binary_search(leaf).is_ok()));
        rows.values().for_each(|row| self.put_row(term, row));
        Ok(())
    }

    /// The rows of a term that may span any of these leaves, by their last leaves.
    fn rows_around(&self, term: Term, leaves: &[u64]) -> Result<BTreeMap<u64, Vec<u64>>, Fault> {
        let mut rows = BTreeMap::<u64, Vec<u64>>::new();
        for (first, last) in dense_ranges(leaves).map(|range| range.into_inner()) {
            if rows.range(last..).next().is_some() {
                continue;
            }
            let from = table::leaf_term(self.namespace, &term, first);
            // Most labels have one leaf, and a look-up is cheaper than a scan.
            if first == last
                && let Some(row) = self.ledger.get(&from)?
            {
                rows.insert(last, leaves_of(&from, &row).collect());
                continue;
            }
            let to = table::end_of(&table::leaf_terms(self.namespace, &term));
            self.ledger.scan(&from, &to, Direction::Ascending, &mut |key, row| {
                let end = table::last_u64(key).unwrap_or_default();
                rows.insert(end, leaves_of(key, row).collect());
                go_on(end < last)
            })?;
        }
        Ok(rows)
    }

    fn put_row(&mut self, term: Term, leaves: &[u64]) {
        let mut postings = Postings::default();
        leaves.iter().for_each(|leaf| postings.add(self.namespace, term, *leaf));
        postings.end(|key, row| self.event.writes.push((key, Some(row))));
    }
}

fn fingerprints(intent: &Intent) -> impl Iterator<Item = u64> {
    let Intent { head, content, .. } = intent;
    let is_unlisted =
        content.redacted.is_none() && (content.labels.is_none() || head.revised.is_some());
    let unlisted = UNLISTED.into_iter().filter(move |_| is_unlisted).map(Label::fingerprint);
    content.labels.iter().flat_map(|labels| &labels.fingerprints).copied().chain(unlisted)
}
