//! Sinks in the ledger: the cursor of each, and what it is sent.

use ledger::forms::audit::{ApplySinks, LeafBody, ReportSink, SinkRow};
use ledger::forms::{Command, Reply};
use ledger::query;
use tlog::Edge;
use types::codec::encode;
use types::limits::SINKS_MAX;
use types::*;

use crate::support::{ADMIN, NS, Node, word};

fn sink(name: &str, from_now: bool) -> Sink {
    let (digest, source) = (Digest::of(name.as_bytes()), b"kind: file".to_vec());
    Sink { name: name.into(), target: SinkTarget::File, from_now, digest, source }
}

fn apply_as(node: &mut Node, key: KeyId, sinks: Vec<Sink>) -> Reply {
    let command = ApplySinks { if_version: None, sinks };
    node.send(Some(key), Command::ApplySinks(Box::new(command)))
}

fn apply(node: &mut Node, sinks: Vec<Sink>) {
    assert!(matches!(apply_as(node, ADMIN, sinks), Reply::Policies { .. }));
}

fn row(node: &Node, name: &str) -> Option<SinkRow> {
    query::sink_row(&node.state, NS, name).unwrap()
}

/// The cursor of a sink after this report of the leader.
fn report(node: &mut Node, since: LogIndex, next: u64, fault: Option<&str>) -> (u64, bool) {
    let report = ReportSink { sink: "siem".into(), since, next, fault: fault.map(Into::into) };
    assert_eq!(node.send(None, Command::ReportSink(Box::new(report))), Reply::Done);
    let row = row(node, "siem").unwrap();
    (row.next, row.fault.is_some())
}

#[test]
fn a_cursor_only_continues_and_belongs_to_one_sink() {
    let mut node = Node::new();
    apply(&mut node, vec![sink("siem", false), sink("late", true)]);
    let leaves = query::tree(&node.state).unwrap().0;
    let first = row(&node, "siem").unwrap();
    assert_eq!((first.next, query::sink_lag(&node.state, &first).unwrap().0), (0, leaves));
    assert_eq!(row(&node, "late").unwrap().next, leaves - 1, "it begins with its own leaf");
    assert_eq!(report(&mut node, first.since, 2, None), (2, false));
    assert_eq!(report(&mut node, first.since, 1, Some("down")), (2, true), "none goes back");
    assert_eq!(report(&mut node, LogIndex(1), 3, None), (2, true), "that is another sink");
    assert_eq!(query::tree(&node.state).unwrap().0, leaves, "no report is a leaf");
    // Another document of its name continues; one that comes after its removal does not.
    apply(&mut node, vec![Sink { digest: Digest::of(b"new"), ..sink("siem", true) }]);
    assert_eq!(row(&node, "siem").map(|row| (row.since, row.next)), Some((first.since, 2)));
    assert_eq!(row(&node, "late"), None);
    apply(&mut node, Vec::new());
    apply(&mut node, vec![sink("siem", false)]);
    let second = row(&node, "siem").unwrap();
    assert_eq!((second.next, second.since > first.since), (0, true));
    assert_eq!(report(&mut node, first.since, 4, None), (0, false));
}

#[test]
fn admins_alone_make_sinks_and_only_so_many() {
    let mut node = Node::new();
    let auditor = node.register("oda", Role::Auditor, None);
    let sinks = |count: usize| (0..count).map(|at| sink(&at.to_string(), false)).collect();
    assert_eq!(word(&apply_as(&mut node, auditor, sinks(1))), "refused: Role");
    assert_eq!(word(&apply_as(&mut node, ADMIN, sinks(SINKS_MAX + 1))), "refused: SettingsFull");
    apply(&mut node, sinks(SINKS_MAX));
    assert_eq!(query::sink_rows(&node.state, None).unwrap().len(), SINKS_MAX);
    assert!(query::sink_rows(&node.state, Some(NamespaceId(7))).unwrap().is_empty());
}

/// Readers of one namespace get its leaves, and hashes of all others that make the same tree.
#[test]
fn a_sink_gets_every_leaf_or_its_hash() {
    let mut node = Node::new();
    node.register("bot", Role::Agent, None);
    let (size, root) = query::tree(&node.state).unwrap();
    let stretch = |namespaces: &[NamespaceId], bytes_max| {
        query::stretch(&node.state, namespaces, 0..size, bytes_max).unwrap()
    };
    for (namespaces, is_shown) in [(query::shown_to(NS), true), (vec![NamespaceId(7)], false)] {
        let (mut edge, leaves) = stretch(&namespaces, usize::MAX);
        assert_eq!(edge, Edge::new());
        for leaf in &leaves {
            assert_eq!((leaf.sequence, leaf.entry.is_some()), (edge.size(), is_shown));
            edge.append(leaf.hash, &mut |_, _| {});
        }
        assert_eq!((edge.size(), Digest(edge.root())), (size, root));
    }
    assert_eq!(stretch(&query::shown_to(NS), 1).1.len(), 1, "a long leaf goes alone");
}

/// What an older build wrote this one reads, and writes the same way.
#[test]
fn durable_forms_stay_as_they_are() {
    let (since, at, next) = (LogIndex(5), LogTime(7), 9);
    let row = SinkRow { since, next, at, fault: Some("down".into()) };
    assert_eq!(hex(&encode(&row)), "8405090764646f776e");
    let report = ReportSink { sink: "siem".into(), since, next, fault: None };
    assert_eq!(hex(&encode(&report)), "83647369656d0509");
    let five = "05".repeat(32);
    let leaf = LeafBody::SinksApplied(3, Digest([5; 32]));
    assert_eq!(hex(&encode(&leaf)), format!("82183782035820{five}"));
    let (url, secret) = (String::from("https://a/"), String::from("${secret:s}"));
    let header = (String::from("A"), secret.clone());
    #[rustfmt::skip]
    let cases = [
        (SinkTarget::Webhook { url: url.clone(), secret: Some(secret) },
         "8200826a68747470733a2f2f612f6b247b7365637265743a737d"),
        (SinkTarget::Syslog { host: "a".into(), port: 6_514, tls: true }, "8201836161191972f5"),
        (SinkTarget::Otlp { url, headers: vec![header] },
         "8202826a68747470733a2f2f612f818261416b247b7365637265743a737d"),
        (SinkTarget::File, "820380"),
    ];
    for (target, bytes) in cases {
        let (digest, source) = (Digest([5; 32]), b"kind".to_vec());
        let sink = Sink { name: "siem".into(), target, from_now: true, digest, source };
        let expected = format!("85647369656d{bytes}f55820{five}446b696e64");
        assert_eq!(hex(&encode(&sink)), expected);
        assert_eq!(codec::decode::<Sink>(&encode(&sink), "sink").unwrap(), sink);
    }
}
