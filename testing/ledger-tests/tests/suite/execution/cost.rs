//! What one executed write costs every node over its whole life, counted instead of timed.

use std::cell::Cell;
use std::collections::BTreeSet;
use std::ops::Range;
use std::sync::Arc;

use ledger::table::Table;
use ledger::*;
use serde_json::json;
use types::*;

use crate::support::{ADMIN, Node, accepted, http_destination, replay};

const GATES: &str = "gates:
  - name: calls
    resource: phone
    policies:
      - idempotency_key: { window_seconds: 60, key: lead }
      - budgets:
          - { name: spent, sum: payload.cost, max: 1000, per: [payload.customer], within: 60s }
";
/// The tables whose rows the store keeps in pages. A page is read, decompressed, compressed and
/// encrypted again whenever one of its rows changes.
const PAGED: [Table; 4] = [Table::Intents, Table::Contents, Table::Leaves, Table::IntentsByPhase];

#[derive(Debug, Default, PartialEq, Eq)]
struct Cost {
    entries: usize,
    /// Look-ups and scans that reach the store. It answers some of them from its cache.
    reads: usize,
    /// Rows that are written or deleted.
    writes: usize,
    /// Writes of a page. Rows of one list in one entry count as one.
    pages: usize,
}

struct Counting<'s> {
    state: &'s MapState,
    reads: &'s Cell<usize>,
}

#[test]
fn the_cost_of_an_executed_write_does_not_grow() {
    let mut node = Node::new();
    node.send(Some(ADMIN), Command::RaiseFeatureLevel(FEATURE_LEVEL));
    node.apply_policies(&[("gates.yaml", GATES)]);
    node.apply_destinations(vec![http_destination("phone", true)]);
    let (agent, epoch) = (node.register("bot", Role::Agent, None), node.take_over());
    // The first write also creates rows that all later ones share.
    let [_, [submit, claim, outcome, expiry]] = [1_u8, 2].map(|lead| {
        expire_everything(&mut node);
        let request =
            json!({"resource": "phone", "payload": {"lead": lead, "customer": "c", "cost": 1}});
        let (command, digest) = (node.submission(&request), Digest::of(&[lead]));
        let mut envelope = node.envelope(Some(agent), Command::Submit(Box::new(command)));
        envelope.request_key = Some(RequestKey { digest, body: digest, call: None });
        let (intent, submit) = measure(&mut node, |node| accepted(&node.commit(&[envelope])[0]));
        let (reply, claim) = measure(&mut node, |node| node.claim(epoch, intent));
        let Reply::Claimed(order, _) = reply else { panic!("not claimed: {reply:?}") };
        let (_, outcome) =
            measure(&mut node, |node| node.report_attempt(order.id, AttemptEnd::Succeeded));
        assert_eq!(node.head(intent).phase, Phase::Succeeded);
        [submit, claim, outcome, measure(&mut node, expire_everything).1]
    });
    // A change that lowers a count lowers it here too, and in docs/development/benchmarks.md.
    let expected = [
        Cost { entries: 1, reads: 24, writes: 23, pages: 4 },
        Cost { entries: 1, reads: 21, writes: 21, pages: 4 },
        Cost { entries: 1, reads: 16, writes: 19, pages: 4 },
        Cost { entries: 6, reads: 46, writes: 35, pages: 0 },
    ];
    assert_eq!([submit, claim, outcome, expiry], expected);
}

/// Ticks at each deadline until none is left.
fn expire_everything(node: &mut Node) {
    while let Some(at) = query::next_due(&node.state).unwrap() {
        node.now = node.now.max(at);
        node.tick();
    }
}

/// Takes a step 10 ms after the last one, and counts the cost of its entries.
fn measure<T>(node: &mut Node, step: impl FnOnce(&mut Node) -> T) -> (T, Cost) {
    node.wait_ms(10);
    let first = node.entries.len();
    let result = step(node);
    (result, cost(&node.entries, first..node.entries.len()))
}

fn cost(entries: &[Vec<u8>], measured: Range<usize>) -> Cost {
    let (mut state, reads) = (replay(&entries[..measured.start], 1), Cell::new(0));
    let mut cost = Cost { entries: measured.len(), ..Cost::default() };
    for at in measured {
        let mut session = Session::open(Counting { state: &state, reads: &reads }).unwrap();
        session.apply(LogIndex(at as u64 + 1), &entries[at]).unwrap();
        let writes = session.finish().unwrap();
        let rows = writes.sorted();
        cost.writes += rows.len();
        cost.pages +=
            rows.iter().filter_map(|(key, _)| paged_list(key)).collect::<BTreeSet<_>>().len();
        state.write(&writes);
    }
    Cost { reads: reads.get(), ..cost }
}

/// The namespace and table of a paged row, with the first byte of its key, which for the lists of
/// phases is the phase.
fn paged_list(key: &[u8]) -> Option<&[u8]> {
    PAGED.iter().any(|table| *table as u8 == key[4]).then(|| &key[..6])
}

impl Read for Counting<'_> {
    fn get(&self, key: &[u8]) -> Result<Option<Vec<u8>>, Fault> {
        self.reads.set(self.reads.get() + 1);
        self.state.get(key)
    }

    fn scan(
        &self,
        from: &[u8],
        to: &[u8],
        direction: Direction,
        visit: &mut Visit<'_>,
    ) -> Result<(), Fault> {
        self.reads.set(self.reads.get() + 1);
        self.state.scan(from, to, direction, visit)
    }

    // The store keeps these documents decoded.
    fn compiled(&self, namespace: NamespaceId, version: u64) -> Result<Arc<PolicySet>, Fault> {
        self.state.compiled(namespace, version)
    }

    fn destinations(
        &self,
        namespace: NamespaceId,
        version: u64,
    ) -> Result<Arc<Vec<Destination>>, Fault> {
        self.state.destinations(namespace, version)
    }
}
