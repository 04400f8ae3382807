//! Queries, receipts and proofs give the same answers before and after archiving.

use std::fmt::Debug;

use ledger::forms::Fault;
use ledger::forms::archive::{Owner, owner};
use ledger::forms::audit::{ProofError, Term};
use ledger::forms::intents::{Head, Label};
use ledger::query::{
    self, Direction, IntentFilter, LeafSearch, MapState, Read, TextReach, TreeFault, archive,
};
use types::*;

use super::scene::{Scene, WORD};
use crate::support::{NS, START};

const EVERYTHING: LeafSearch<'static> = LeafSearch {
    namespaces: &[NS, NamespaceId::CLUSTER],
    terms: &[],
    intent: None,
    from: 0,
    to: u64::MAX,
    order: Direction::Ascending,
    limit: 1_000,
};

/// The items of a page, and the cursor of the next one.
type Page<T> = Result<(Vec<T>, Option<u64>), Fault>;

struct Comparison {
    before: MapState,
    after: Scene,
    size: u64,
    heads: Vec<Head>,
}

impl Comparison {
    /// Over ten audit segments and fifty intent segments, more than one page may read.
    fn new() -> Self {
        let mut after = Scene::new(20);
        let before = after.node.state.clone();
        after.archive();
        let all = IntentFilter { limit: usize::MAX, ..IntentFilter::default() };
        let heads = query::intents(&before, NS, all).unwrap().heads;
        assert!(archive::state(&after.node.state).unwrap().moved > 2_300);
        Self { size: query::tree_size(&before).unwrap(), before, after, heads }
    }

    /// Returns the number of objects that the read needs.
    #[track_caller]
    fn same<T: PartialEq + Debug>(&self, read: impl Fn(&dyn Read) -> Result<T, Fault>) -> usize {
        let (found, fetched) = self.after.read(|view| read(view));
        assert_eq!(found, read(&self.before).unwrap());
        fetched
    }

    /// Pages may end earlier, but have the same items in all. Returns the number of items.
    #[track_caller]
    fn same_pages<T: PartialEq + Debug>(
        &self,
        page: impl Fn(&dyn Read, Option<u64>) -> Page<T>,
    ) -> usize {
        let expected = all_pages(|cursor| page(&self.before, cursor));
        let found = all_pages(|cursor| {
            let (page, fetched) = self.after.read(|view| page(view, cursor));
            assert!(fetched <= 26, "one page needs {fetched} objects");
            Ok(page)
        });
        assert_eq!(found.len(), expected.len());
        assert_eq!(found.iter().zip(&expected).find(|(found, expected)| found != expected), None);
        found.len()
    }

    /// Compares a search in both directions, with its joined fields.
    #[track_caller]
    fn same_search(&self, search: LeafSearch<'_>, any_of: &[Term]) {
        for order in [Direction::Ascending, Direction::Descending] {
            let count = self.same_pages(|state, cursor| {
                let mut search = LeafSearch { order, ..search };
                match (cursor, order) {
                    (Some(last), Direction::Ascending) => search.from = last + 1,
                    (Some(last), Direction::Descending) => search.to = last,
                    (None, _) => {}
                }
                let page = query::search_any(state, search, any_of)?;
                let joined = query::join(state, &Vec::from_iter(&page.entries))?;
                Ok((page.entries.into_iter().zip(joined).collect(), page.next))
            });
            assert!(count > 0, "{search:?} tests nothing");
        }
    }
}

fn all_pages<T>(page: impl Fn(Option<u64>) -> Page<T>) -> Vec<T> {
    let (mut all, mut cursor) = (Vec::new(), None);
    loop {
        let (items, next) = page(cursor).unwrap();
        all.extend(items);
        if next.is_none() {
            return all;
        }
        assert_ne!(next, cursor);
        cursor = next;
    }
}

fn proven<T>(result: Result<T, ProofError<TreeFault>>) -> Result<T, Fault> {
    result.map_err(|error| match error {
        ProofError::Nodes(TreeFault::Fault(fault)) => fault,
        other => panic!("{other}"),
    })
}

#[test]
fn every_row_and_receipt_is_the_same() {
    let both = Comparison::new();
    let is_owned = |key: &&Vec<u8>| !matches!(owner(key), Owner::Live | Owner::Term);
    for key in both.before.0.keys().filter(is_owned) {
        assert!(both.same(|state| state.get(key)) <= 12);
    }
    both.same(|state| query::head(state, NS, IntentId(5)));
    both.same(|state| query::find_order(state, ExecutionId(5)));
    both.same(|state| query::head(state, NamespaceId(9), both.after.long));
    for head in both.heads.iter().filter(|one| one.phase != Phase::Blocked || one.id.0 % 97 == 0) {
        let fetched = both.same(|state| {
            let trail = query::trail(state, NS, head.id, None, 1_000)?;
            let mut proofs = Vec::new();
            for (leaf, _) in &trail.entries {
                proofs.push(proven(query::proven_leaf(state, leaf.sequence, both.size))?);
            }
            let is_reason = |text: &[u8]| text == b"bad data";
            let has_text = query::has_text(state, NS, head, TextReach::All, &is_reason)?;
            let content = query::content_and_payload(state, NS, head.id, head.revision)?;
            Ok((trail, proofs, has_text, content))
        });
        assert!(fetched <= 1, "the receipt of {} needs {fetched} objects", head.id);
    }
    assert_eq!(both.same(|state| query::trail(state, NS, both.after.held, None, 9)), 0);
}

#[test]
fn searches_are_the_same() {
    let mut both = Comparison::new();
    let (agent, long) = (AgentId(both.after.agent.0), both.after.long);
    let (crm, sales) = (Term::gate("crm"), Term::gate("sales"));
    both.same_search(EVERYTHING, &[]);
    both.same_search(EVERYTHING, &[sales, Term::kind("agent_suspended")]);
    for terms in [
        &[Term::agent(agent)][..],
        &[Term::resource("crm")],
        &[Term::actor(AgentId(both.after.person.0))],
        &[Term::phase(Phase::Succeeded), crm],
        &[Term::gate("mails"), Term::kind("intent_submitted")],
    ] {
        both.same_search(LeafSearch { terms, ..EVERYTHING }, &[]);
        both.same_search(LeafSearch { terms, from: 255, to: 513, limit: 7, ..EVERYTHING }, &[]);
    }
    both.same_pages(|state, after| {
        let page = query::feed(state, NS, agent, after.unwrap_or(0), 1_000)?;
        Ok((page.changes, page.has_more.then_some(page.next)))
    });
    for time in (0..420).step_by(5).map(|ms| START.plus_ms(ms)).chain([LogTime(u64::MAX)]) {
        assert!(both.same(|state| query::first_leaf_since(state, time)) <= 1);
    }

    let (order, terms) = (Direction::Descending, &[Term::agent(agent)]);
    let newest = LeafSearch { order, terms, limit: 2, ..EVERYTHING };
    assert_eq!(both.same(|state| query::search(state, newest)), 0);
    let rare = LeafSearch { terms: &[sales], ..EVERYTHING };
    let (page, fetched) = both.after.read(|view| query::search(view, rare));
    assert_eq!((page.next, fetched), (Some(8 * 256 - 1), 8));

    for _ in 0..2 {
        for terms in [&[][..], &[crm], &[sales]] {
            both.same_search(LeafSearch { terms, intent: Some(long), ..EVERYTHING }, &[]);
        }
        both.after.recall(long);
    }
}

#[test]
fn proofs_tiles_sinks_and_exports_are_the_same() {
    let both = Comparison::new();
    let sizes = [1, 255, 256, 300, 1_025, both.size / 256 * 256, both.size];
    for (at, old) in sizes.into_iter().enumerate() {
        both.same(|state| Ok(query::root_at(state, old)?));
        for new in &sizes[at..] {
            both.same(|state| proven(query::consistency_proof(state, old, *new)));
            both.same(|state| proven(query::proven_leaf(state, old - 1, *new)));
        }
    }
    assert_eq!(both.same(|state| Ok(query::tree_hashes(state, 0, 256, 256)?)), 1);
    assert_eq!(both.same(|state| Ok(query::tree_hashes(state, 8, 0, 9)?)), 0);
    both.same(|state| query::leaves_in(state, 100..both.size));
    let next = |from: u64, count: usize| Some(from + count as u64).filter(|at| *at < both.size);
    both.same_pages(|state, from| {
        let from = from.unwrap_or(0);
        let (_, leaves) = query::stretch(state, &[NS], from..both.size, usize::MAX)?;
        let next = next(from, leaves.len());
        Ok((leaves, next))
    });
    both.same_pages(|state, from| {
        let (before, leaves) = archive::readable_leaves(state, from.unwrap_or(0)..both.size)?;
        let next = next(before.size(), leaves.len());
        Ok((leaves, next))
    });
}

#[test]
fn each_intent_is_in_the_live_lists_or_in_the_list_of_the_archive() {
    let Comparison { after, heads, size, .. } = Comparison::new();
    let state = &after.node.state;
    let (live, moved): (Vec<_>, Vec<_>) =
        heads.into_iter().partition(|head| query::head(state, NS, head.id).unwrap().is_some());
    let listed = all_pages(|before| {
        let (page, _) = after.read(|view| archive::intents(view, NS, before.map(IntentId)));
        Ok((page.heads, page.next.map(|id| id.0)))
    });
    assert!(listed == moved);

    let (agent, before) = (Some(AgentId(after.agent.0)), Some(after.long));
    let older = IntentFilter { agent, before, phases: &[], limit: 9 };
    let (page, fetched) = after.read(|view| query::intents(view, NS, older));
    assert_eq!((page.heads, fetched), (vec![after.node.head(after.held)], 0));

    let index = query::label_index(state, NS).unwrap().unwrap();
    let run = [Term::label(&index, Label::Run(WORD).fingerprint())];
    for since in [START, START.plus_ms(100)] {
        let from = query::first_leaf_since(state, since).unwrap();
        let (page, _) =
            after.read(|view| query::submits_with(view, NS, &[], &run, from..size, 999));
        assert!(page.heads.iter().eq(live.iter().filter(|head| head.submitted_at >= since)));
    }
}
