//! Sinks: the audit log is streamed out, and the ledger stores a cursor for each sink.
//!
//! Progress of a sink is no leaf, or each would require the next one. The leader advances the
//! cursor; repeated and late reports change nothing. Invariant: a cursor never decreases, and
//! belongs to one sink: another one of the same name begins with a cursor of its own.

use alloc::string::{String, ToString as _};
use alloc::vec::Vec;

use tlog::{Edge, Hash};
use types::codec::{decode, encode};
use types::{LogTime, NamespaceId, Sink, Stamp};

use crate::archive::catalog;
use crate::audit::LeafBody;
use crate::audit::leaf::{Leaf, LeafDetail};
use crate::command::Envelope;
use crate::command::audit::ReportSink;
use crate::event::Event;
use crate::event::audit::SinkEvent;
use crate::query::audit;
use crate::query::audit::{LeafEntry, with_detail};
use crate::query::joins::{JoinedFields, join};
use crate::query::state;
use crate::query::state::go_on;
use crate::query::tree;
use crate::query::tree::TreeFault;
use crate::read::{Direction, Fault, Read, live, missing};
use crate::record::Recorder;
use crate::reply::Reply;
use crate::rows::audit::SinkRow;
use crate::table;
use crate::table::Table;
use crate::transition::{Stop, Transition};

/// A leaf as a sink receives it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct StreamedLeaf {
    /// Its position in the tree.
    pub sequence: u64,
    /// Its hash.
    pub hash: Hash,
    /// Its content, if the sink's namespace may read it.
    pub entry: Option<LeafEntry>,
    /// The fields that are joined to that content.
    pub joined: JoinedFields,
}

/// The leader reports the progress of a sink.
///
/// # Errors
/// Only those of the state.
pub(crate) fn report(
    ledger: &impl Read,
    stamp: Stamp,
    envelope: &Envelope,
    command: &ReportSink,
) -> Result<Transition, Stop> {
    let ReportSink { sink, since, next, fault } = command;
    let before = sink_row(ledger, envelope.namespace, sink)?.filter(|row| row.since == *since);
    let Some(before) = before else { return Ok(Transition::reply(Reply::Done)) };
    let next = before.next.max(*next);
    if next == before.next && *fault == before.fault {
        return Ok(Transition::reply(Reply::Done));
    }
    let row = SinkRow { since: before.since, next, at: stamp.time, fault: fault.clone() };
    let event = Event::Sink(SinkEvent::Reported(sink.clone(), row));
    Ok(Transition { reply: Reply::Done, events: alloc::vec![event], effects: Vec::new() })
}

/// The cursor of a sink; `None` if there is none of that name.
///
/// # Errors
/// [`Fault`] if state cannot be read; so for every function here.
pub fn sink_row(
    ledger: &(impl Read + ?Sized),
    namespace: NamespaceId,
    sink: &str,
) -> Result<Option<SinkRow>, Fault> {
    state::row(ledger, &table::sink_cursor(namespace, sink), |bytes| decode(bytes, "sink"))
}

/// Every sink of the cluster, or of one namespace, by its name.
///
/// # Errors
/// See [`sink_row`].
pub fn sink_rows(
    ledger: &(impl Read + ?Sized),
    namespace: Option<NamespaceId>,
) -> Result<Vec<(NamespaceId, String, SinkRow)>, Fault> {
    let prefix = match namespace {
        Some(namespace) => table::sink_cursor(namespace, ""),
        None => table::prefix(NamespaceId::CLUSTER, Table::SinkCursors),
    };
    let (mut rows, mut broken) = (Vec::new(), None);
    ledger.scan(&prefix, &table::end_of(&prefix), Direction::Ascending, &mut |key, value| {
        match (table::parse_sink_cursor(key), decode(value, "sink")) {
            (Some((namespace, name)), Ok(row)) => rows.push((namespace, name.to_string(), row)),
            (_, Err(error)) => broken = Some(error.into()),
            (None, _) => broken = Some(Fault("the key of a sink has no name".into())),
        }
        go_on(broken.is_none())
    })?;
    broken.map_or(Ok(rows), Err)
}

/// How many leaves a sink has not received, and since when the oldest of them waits. If that one
/// is archived, the time is the end of its segment.
///
/// # Errors
/// See [`sink_row`].
pub fn sink_lag(
    ledger: &(impl Read + ?Sized),
    row: &SinkRow,
) -> Result<(u64, Option<LogTime>), Fault> {
    let leaves = state::tree_size(ledger)?.saturating_sub(row.next);
    if leaves == 0 {
        return Ok((0, None));
    }
    let since = match audit::leaf(live(&ledger), row.next)? {
        Some((leaf, _)) => Some(leaf.time),
        None => catalog::audit_segment(ledger, row.next)?.map(|segment| segment.last_time),
    };
    Ok((leaves, since))
}

/// The sinks of a version, which never changes.
///
/// # Errors
/// See [`sink_row`].
pub fn sinks(
    ledger: &(impl Read + ?Sized),
    namespace: NamespaceId,
    version: u64,
) -> Result<Vec<Sink>, Fault> {
    let set = state::row(ledger, &table::sinks(namespace, version), |b| decode(b, "sinks"))?;
    set.ok_or_else(|| missing("a version of the sinks"))
}

/// Leaves from one on and before another, as readers of these namespaces may see them, and the tree
/// before them. There are fewer if they have more than so many bytes, but there is at least one.
///
/// # Errors
/// [`TreeFault::Damaged`] if they do not match the signed head, and if state cannot be read.
pub fn stretch(
    ledger: &(impl Read + ?Sized),
    namespaces: &[NamespaceId],
    (from, to): (u64, u64),
    bytes_max: usize,
) -> Result<(Edge, Vec<StreamedLeaf>), TreeFault> {
    let end = tree::end_with_intents(ledger, from..to, bytes_max)?;
    let (before, found) = tree::tree_leaves(ledger, from, end)?;
    let leaf = |(sequence, bytes): (u64, Vec<u8>)| -> Result<StreamedLeaf, Fault> {
        let (hash, leaf) = (tlog::leaf_hash(&bytes), decode::<Leaf>(&bytes, "audit leaf")?);
        let joined = JoinedFields::default();
        if !namespaces.contains(&leaf.namespace) {
            return Ok(StreamedLeaf { sequence, hash, entry: None, joined });
        }
        let (leaf, detail) = with_detail(ledger, leaf)?;
        Ok(StreamedLeaf { sequence, hash, entry: Some(LeafEntry { leaf, detail, bytes }), joined })
    };
    let mut leaves: Vec<StreamedLeaf> = (from..).zip(found).map(leaf).collect::<Result<_, _>>()?;
    let entries: Vec<&LeafEntry> = leaves.iter().filter_map(|leaf| leaf.entry.as_ref()).collect();
    let joined = join(ledger, &entries)?;
    for (leaf, joined) in leaves.iter_mut().filter(|leaf| leaf.entry.is_some()).zip(joined) {
        leaf.joined = joined;
    }
    Ok((before, leaves))
}

impl<R: Read> Recorder<R> {
    #[deny(clippy::wildcard_enum_match_arm)]
    pub(crate) fn record_sink(
        &mut self,
        stamp: Stamp,
        namespace: NamespaceId,
        event: &SinkEvent,
    ) -> Result<(), Fault> {
        let (head, set) = match event {
            SinkEvent::Applied(head, set) => (head, set),
            SinkEvent::Reported(sink, row) => {
                self.ledger.put(table::sink_cursor(namespace, sink), encode(row));
                return Ok(());
            }
        };
        let mut known = Vec::new();
        for (_, name, _) in sink_rows(&self.ledger, Some(namespace))? {
            if set.iter().any(|sink| sink.name == name) {
                known.push(name);
            } else {
                self.ledger.delete(table::sink_cursor(namespace, &name));
            }
        }
        for sink in set.iter().filter(|sink| !known.contains(&sink.name)) {
            let next = if sink.from_now { self.next_leaf() } else { 0 };
            let row = SinkRow { since: stamp.index, next, at: stamp.time, fault: None };
            self.ledger.put(table::sink_cursor(namespace, &sink.name), encode(&row));
        }
        let version = head.version;
        let mut settings = state::settings_head(&self.ledger, namespace)?;
        settings.sinks = Some(*head);
        self.ledger.put(table::settings_head(namespace), encode(&settings));
        self.ledger.put(table::sinks(namespace, version), encode(set));
        let body = LeafBody::SinksApplied(version, head.digest);
        self.leaf(stamp, namespace, Some(head.by), None, body, &LeafDetail::default())
    }
}
