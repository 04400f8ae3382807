//! Archiving changes no reply and no audit entry, and loses no row.
//!
//! The log of a random history is applied again to a ledger that moves all it can before each
//! entry. If a command is refused for an archived intent, that is recalled, as the gate does.

use std::collections::{BTreeMap, BTreeSet};

use ledger::decide;
use ledger::forms::archive::{ArchiveCommand, ArchiveState, Bundle, IntentSegment, ObjectRef};
use ledger::forms::people::PeopleRefusal;
use ledger::forms::table::{self, Meta, Table};
use ledger::forms::{
    BatchHeader, Command, Envelope, Refusal, Reply, Writes, decode_batch, encode_batch,
};
use ledger::query::{self, MapState, archive};
use ledger::session::Session;
use policy::{RuleKind, RuleList};
use types::codec::encode;
use types::levels::FEATURE_LEVEL;
use types::{Digest, IntentId, LogIndex, LogTime, NamespaceId, NodeId};

use crate::campaign::{Campaign, NameOnPanic, Recording};
use crate::system::Entry;
use crate::{SHORT_CAMPAIGN, history_count, inventory, setting};

const NS: NamespaceId = NamespaceId::DEFAULT;
/// These histories are longer than those of the model, so only one in this many is run.
const SHARE: u64 = 16;
const INTENTS_PER_SEGMENT: usize = 3;
/// The first bytes of the search terms for gates and for labels.
const GATE: u8 = 3;
const LABEL: u8 = 7;

#[test]
fn archiving_changes_nothing_in_random_histories() {
    let (first, histories) = (setting("FIRST_SEED", 0), history_count());
    let (mut campaign, mut counts) = (Campaign::at_level(FEATURE_LEVEL), BTreeMap::new());
    for seed in first..first + histories.div_ceil(SHARE) {
        let _named = NameOnPanic(seed);
        let Recording { before, entries, after } = campaign.record(seed);
        let mut node = Archiving { rows: before, counts, ..Archiving::default() };
        // A new rate limit counts only live submits, so nothing moves before it is in force.
        let last_limit = entries.iter().rposition(applies_rate_limit);
        for (number, entry) in entries.iter().enumerate() {
            node.now = ledger::forms::batch_time(&entry.batch).unwrap();
            if Some(number) > last_limit {
                node.move_all();
            }
            node.replay(entry);
        }
        node.move_all();
        node.assert_nothing_is_left_behind();
        node.recall(&Vec::from_iter(node.archived.keys().copied()));
        for leaf in 0..query::tree_size(&after).unwrap() {
            assert_eq!(query::leaf(&node.rows, leaf), query::leaf(&after, leaf), "leaf {leaf}");
        }
        assert_eq!(query::tree(&node.rows), query::tree(&after));
        assert_same_rows(&node.rows, &after);
        counts = node.counts;
    }
    println!("{counts:#?}");
    let expected = [
        ("moved", 1_000),
        ("moved rollback", 10),
        ("moved undo", 10),
        ("moved step", 2),
        ("Redact", 300),
        ("Submit", 3),
        ("StartUndo", 1),
    ];
    for (what, least) in expected.into_iter().filter(|_| histories >= SHORT_CAMPAIGN) {
        assert!(counts.get(what) >= Some(&least), "too few of: {what}");
    }
}

#[derive(Default)]
struct Archiving {
    rows: MapState,
    now: LogTime,
    /// Stands for the bucket.
    archived: BTreeMap<IntentId, Bundle>,
    commands_sent: u64,
    /// How many intents have moved, and how often each kind of command has needed a recall.
    counts: BTreeMap<&'static str, u64>,
}

impl Archiving {
    fn replay(&mut self, entry: &Entry) {
        let command = command(entry);
        let (mut reply, mut writes) = self.try_entry(entry.index, &entry.batch);
        if let Reply::Refused(refusal) = &reply
            && self.recall(&self.unknown_intents(&command, refusal))
        {
            self.count(inventory::kinds_in(&command)[0]);
            (reply, writes) = self.try_entry(entry.index, &entry.batch);
        }
        self.rows.write(&writes);
        let first = &entry.replies[0];
        if let (Reply::Redacted(found), Reply::Redacted(expected)) = (&mut reply, first) {
            // The ledger cannot know whether an archived copy is already redacted.
            found
                .copies
                .retain(|id| expected.copies.contains(id) || !self.archived.contains_key(id));
        }
        assert_eq!(reply, *first, "{command:?}");
    }

    fn unknown_intents(&self, command: &Command, refusal: &Refusal) -> Vec<IntentId> {
        match (command, refusal) {
            (_, Refusal::UnknownIntent { id }) => vec![*id],
            (_, Refusal::SelectionChanged(all)) => {
                all.iter().flat_map(|(_, one)| self.unknown_intents(command, one)).collect()
            }
            // The recorded plan has writes that a plan of this ledger would leave out.
            (Command::StartUndo(start), Refusal::People(PeopleRefusal::PlanChanged)) => {
                start.writes.iter().copied().filter(|id| self.archived.contains_key(id)).collect()
            }
            _ => Vec::new(),
        }
    }

    /// Returns whether any of the intents was archived.
    fn recall(&mut self, ids: &[IntentId]) -> bool {
        let commands = decide::recalls(&self.rows, NS, ids, |_, id| Ok(self.archived.remove(&id)));
        let commands = commands.unwrap();
        let has_any = !commands.is_empty();
        commands.into_iter().for_each(|command| self.send(command));
        has_any
    }

    fn move_all(&mut self) {
        // A real seal needs 256 leaves, which is more than a history has.
        let sealed_to = query::tree_size(&self.rows).unwrap();
        let state = ArchiveState { sealed_to, ..archive::state(&self.rows).unwrap() };
        self.rows.0.insert(table::meta(Meta::Archive), encode(&state));
        while let Some(bundle) = self.movable(IntentId(0), IntentId(u64::MAX)).first() {
            let segment = archive::intent_segment(&self.rows, NS, bundle.intent).unwrap();
            self.move_segment(segment.unwrap_or_else(|| self.next_segment()));
        }
    }

    fn next_segment(&self) -> IntentSegment {
        let next = archive::next_range(&self.rows, NS, self.now.plus_ms(1), INTENTS_PER_SEGMENT);
        let (first, last) = next.unwrap().unwrap().0.into_inner();
        IntentSegment {
            namespace: NS,
            first,
            last,
            version: 0,
            object: None,
            oldest_unredacted: None,
            has_stale_copies: false,
        }
    }

    fn move_segment(&mut self, mut segment: IntentSegment) {
        let bundles = self.movable(segment.first, segment.last);
        let step = archive::state(&self.rows).unwrap().step;
        let hash = Digest::of(&step.to_be_bytes());
        segment.object = Some(ObjectRef { name: step.to_string(), hash, bytes: 0, key: hash.0 });
        let intents = bundles.iter().map(|bundle| bundle.intent).collect();
        self.send(ArchiveCommand::Move {
            step,
            segment,
            intents,
            digest: archive::digest(&bundles),
        });
        for bundle in bundles {
            let head = query::head(&bundle, NS, bundle.intent).unwrap().unwrap();
            self.count(match query::content(&bundle, NS, head.id, 1).unwrap().proposal.undoes {
                None if head.is_undo() => "moved undo",
                None => "moved",
                Some(_) if head.step_of().is_some() => "moved step",
                Some(_) => "moved rollback",
            });
            self.archived.insert(bundle.intent, bundle);
        }
    }

    fn movable(&self, first: IntentId, last: IntentId) -> Vec<Bundle> {
        archive::movable(&self.rows, NS, first..=last, self.now).unwrap()
    }

    fn send(&mut self, command: ArchiveCommand) {
        let envelope = Envelope {
            request: [0; 16],
            credential: None,
            namespace: NamespaceId::CLUSTER,
            request_key: None,
            command: Command::Archive(Box::new(command)),
        };
        let header = BatchHeader { level: FEATURE_LEVEL, time: self.now, proposer: NodeId(1) };
        // Leaves contain log indexes, so the recorded entries must keep theirs.
        self.commands_sent += 1;
        let index = LogIndex(1_000_000 + self.commands_sent);
        let (reply, writes) = self.try_entry(index, &encode_batch(&header, &[encode(&envelope)]));
        assert_eq!(reply, Reply::Done);
        self.rows.write(&writes);
    }

    fn try_entry(&self, index: LogIndex, batch: &[u8]) -> (Reply, Writes) {
        let mut session = Session::open(&self.rows).unwrap().checked();
        let reply = session.apply(index, batch).expect("no command stops the node").remove(0);
        (reply, session.finish().unwrap())
    }

    fn count(&mut self, what: &'static str) {
        *self.counts.entry(what).or_default() += 1;
    }

    fn assert_nothing_is_left_behind(&self) {
        let mut ids = BTreeSet::from_iter(self.archived.keys().map(|id| id.0));
        for (key, _) in self.archived.values().flat_map(|bundle| &bundle.rows) {
            ids.extend(table::last_u64(key).filter(|_| key[4] == Table::Orders as u8));
        }
        for key in self.rows.0.keys().filter(|key| !is_of_catalog(key)) {
            let mut numbers = key.windows(8).filter_map(table::last_u64);
            assert!(!numbers.any(|number| ids.contains(&number)), "{key:?} was left behind");
        }
        for (term, leaf) in postings(&indexed(&self.rows)) {
            assert!(self.rows.0.contains_key(&table::leaf(leaf)), "{term:?} names leaf {leaf}");
        }
    }
}

fn command(entry: &Entry) -> Command {
    decode_batch(&entry.batch).unwrap().1.remove(0).command
}

fn applies_rate_limit(entry: &Entry) -> bool {
    let Command::ApplyPolicies(apply) = command(entry) else { return false };
    let shadow_lists = apply.compiled.shadow_gates.iter().map(|gate| &gate.rules);
    let mut rules = apply.compiled.lists().chain(shadow_lists).flat_map(RuleList::all);
    rules.any(|rule| matches!(rule.kind, RuleKind::RateLimits(_)))
}

fn assert_same_rows(recalled: &MapState, expected: &MapState) {
    let (recalled, expected) = (&indexed(recalled), &indexed(expected));
    let write_hash = table::meta(Meta::WriteHash);
    for key in recalled.0.keys().chain(expected.0.keys()) {
        if !is_of_catalog(key) && key[4] != Table::LeafTerms as u8 && *key != write_hash {
            assert_eq!(recalled.0.get(key), expected.0.get(key), "{key:?}");
        }
    }
    let (found, all) = (postings(recalled), postings(expected));
    assert!(found.is_sorted(), "the rows of a term overlap");
    assert!(found.iter().all(|posting| all.binary_search(posting).is_ok()));
    for (term, leaf) in all.iter().filter(|posting| found.binary_search(posting).is_err()) {
        let id = query::leaf(expected, *leaf).unwrap().unwrap().0.intent.unwrap();
        let head = query::head(expected, NS, id).unwrap().unwrap();
        let is_needed = match term[5] {
            GATE => *leaf == head.first_leaf,
            LABEL => !query::is_redacted(expected, NS, &head).unwrap(),
            _ => true,
        };
        assert!(!is_needed, "leaf {leaf} has lost {term:?}");
    }
}

/// The same state with the terms of its newest leaves in the index.
fn indexed(rows: &MapState) -> MapState {
    let mut all = rows.clone();
    all.write(&query::with_recent_terms(rows).unwrap().into_writes());
    all
}

fn is_of_catalog(key: &[u8]) -> bool {
    (Table::AuditSegments as u8..=Table::StaleSegments as u8).contains(&key[4])
        || key[4..] == [Table::Meta as u8, Meta::Archive as u8]
}

/// Every search term with each of its leaves, in the order of the rows.
fn postings(rows: &MapState) -> Vec<(&[u8], u64)> {
    let mut all = Vec::new();
    for (key, row) in rows.0.iter().filter(|(key, _)| key[4] == Table::LeafTerms as u8) {
        let (term, last) = (&key[..key.len() - 8], table::last_u64(key).unwrap());
        let distances = row.as_chunks::<4>().0.iter().map(|bytes| u32::from_be_bytes(*bytes));
        all.extend(distances.chain([0]).map(|distance| (term, last - u64::from(distance))));
    }
    all
}
