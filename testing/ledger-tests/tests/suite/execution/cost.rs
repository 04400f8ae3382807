//! What one executed write costs every node over its whole life, counted instead of timed.

use std::cell::Cell;
use std::collections::BTreeSet;
use std::net::IpAddr;
use std::sync::Arc;

use ledger::forms::execution::{AttemptEnd, Claim, ReportAttempt};
use ledger::forms::intents::Submit;
use ledger::forms::rules::PolicySet;
use ledger::forms::table::Table;
use ledger::forms::{Command, Envelope, Fault, RequestKey};
use ledger::query::{self, Direction, MapState, Read, Visit};
use ledger::session::Session;
use serde_json::json;
use types::levels::FEATURE_LEVEL;
use types::*;

use crate::support::{ADMIN, NS, Node, http_destination, replay};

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

const WRITES: usize = 300;

/// The cost of one write, in hundredths.
#[derive(Debug, Default, PartialEq, Eq)]
struct Cost {
    entries: usize,
    /// Look-ups and scans that reach the store. It answers some of them from its cache.
    reads: usize,
    /// Rows that are written or deleted.
    writes: usize,
    /// Writes of a page.
    pages: usize,
}

/// How the leader puts the three commands of each write into log entries.
#[derive(Clone, Copy)]
enum Entries {
    /// A write to an idle destination: each command has its own entry.
    Separate,
    /// Frequent writes: a submit shares its entry with its claim and the last write's outcome.
    Shared,
}

struct Counting<'s> {
    state: &'s MapState,
    reads: &'s Cell<usize>,
}

#[test]
fn the_cost_of_an_executed_write_does_not_grow() {
    // A change that lowers a count lowers it here too, and in docs/development/benchmarks.md.
    let alone = Cost { entries: 800, reads: 8_900, writes: 7_617, pages: 1_200 };
    let busy = Cost { entries: 107, reads: 3_751, writes: 3_646, pages: 512 };
    let two_days_ms = 2 * limits::REQUEST_KEY_KEPT_MS;
    assert_eq!(
        [measure(two_days_ms, Entries::Separate, |_| {}), measure(7, Entries::Shared, |_| {})],
        [alone, busy]
    );
}

#[test]
fn an_address_adds_only_to_the_shared_rows_of_the_index() {
    let without = measure(7, Entries::Shared, |submit| submit.labels = Some(Box::default()));
    let with = measure(7, Entries::Shared, |submit| {
        submit.labels = Some(Box::default());
        submit.address = Some(IpAddr::from([192, 0, 2, 7]).into());
    });
    assert_eq!(with.pages, without.pages);
    assert!(with.writes <= without.writes + 20, "{with:?}, {without:?}");
}

/// Makes a write every `gap_ms`, and counts all that happens until the last deadline has passed.
fn measure(gap_ms: u64, entries: Entries, change: fn(&mut Submit)) -> Cost {
    let mut node = Node::new();
    node.send(Some(ADMIN), Command::RaiseFeatureLevel(FEATURE_LEVEL));
    node.apply_policies(&[("gates.yaml", GATES)]);
    node.apply_destinations(vec![http_destination("phone", true)]);
    let (agent, epoch) = (node.register("bot", Role::Agent, None), node.take_over());
    tick_until(&mut node, LogTime(u64::MAX));

    let (first, mut waiting_report) = (node.entries.len(), None);
    for number in 0..WRITES {
        let next = node.now.plus_ms(gap_ms);
        let [submit, claim, report] = commands(&mut node, agent, epoch, number, change);
        match entries {
            Entries::Separate => {
                for command in [submit, claim, report] {
                    node.commit(&[command]);
                    node.wait_ms(1);
                }
            }
            Entries::Shared => {
                let earlier = waiting_report.replace(report);
                node.commit(&[submit, claim].into_iter().chain(earlier).collect::<Vec<_>>());
            }
        }
        tick_until(&mut node, next);
        node.now = next;
    }
    if let Some(report) = waiting_report {
        node.commit(&[report]);
    }
    tick_until(&mut node, LogTime(u64::MAX));
    let counts = query::phase_counts(&node.state, NS).unwrap();
    assert!(counts.contains(&(Phase::Succeeded, WRITES as u64)), "{counts:?}");
    cost(&node.entries, first)
}

fn commands(
    node: &mut Node,
    agent: KeyId,
    epoch: LogIndex,
    number: usize,
    change: fn(&mut Submit),
) -> [Envelope; 3] {
    let payload = json!({ "lead": number, "customer": format!("c{number}"), "cost": 1 });
    let mut submit = node.submission(&json!({ "resource": "phone", "payload": payload }));
    change(&mut submit);
    // Intents of different milliseconds share no page.
    submit.intent = IntentId(ids::compose(node.now.0, NodeId(1), 0));
    let (intent, execution) = (submit.intent, ExecutionId(node.draw()));
    let digest = Digest::of(&number.to_be_bytes());
    let mut submit = node.envelope(Some(agent), Command::Submit(Box::new(submit)));
    submit.request_key = Some(RequestKey { digest, body: digest, call: None });
    let claim = Claim { intent, execution, epoch, facts: None };
    let (ended, result) = (AttemptEnd::Succeeded, Some("{}".into()));
    let report = ReportAttempt { execution, ended, result, why: None };
    let [claim, report] = [Command::Claim(claim.into()), Command::ReportAttempt(report.into())];
    [submit, node.envelope(None, claim), node.envelope(None, report)]
}

/// Ticks whenever the leader would.
fn tick_until(node: &mut Node, end: LogTime) {
    while let Some(at) = query::next_tick(&node.state).unwrap().filter(|at| *at <= end) {
        node.now = node.now.max(at);
        node.tick();
    }
}

fn cost(entries: &[Vec<u8>], first: usize) -> Cost {
    let (mut state, reads) = (replay(&entries[..first], 1), Cell::new(0));
    let (mut rows, mut pages) = (0, 0);
    for (at, entry) in entries.iter().enumerate().skip(first) {
        let mut session = Session::open(Counting { state: &state, reads: &reads }).unwrap();
        session.apply(LogIndex(at as u64 + 1), entry).unwrap();
        let writes = session.finish().unwrap();
        let sorted = writes.sorted();
        rows += sorted.len();
        pages += sorted.iter().filter_map(|(key, _)| page(key)).collect::<BTreeSet<_>>().len();
        state.write(&writes);
    }
    let [entries, reads, writes, pages] =
        [entries.len() - first, reads.get(), rows, pages].map(|all| all * 100 / WRITES);
    Cost { entries, reads, writes, pages }
}

/// The page of a row, if it has one. The numbers of a page's rows differ in the last four bits.
fn page(key: &[u8]) -> Option<Vec<u8>> {
    let table = PAGED.into_iter().find(|table| *table as u8 == key[4])?;
    let last = if table == Table::IntentsByPhase { 13 } else { 12 };
    Some([&key[..last], &[key[last] >> 4]].concat())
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
