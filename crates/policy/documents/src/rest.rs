//! The document of a destination whose records the gate reads and writes over HTTP.
//!
//! Invariant: what the gate needs to write a record once, or to know that it cannot know, is said
//! by the document and not guessed from answers.

use types::limits::{LIST_ITEMS_MAX, REST_RECORDS_MAX};
use types::{Connector, HttpTarget, RestRead, RestResults, RestTarget};
use yaml_reader::{Fields, Node, Report};

use super::destination::{
    KEY_LIFETIME, Parts, Paths, QUOTA, read_checks, read_drift, read_key_lifetime, read_quota,
};
use super::{key_node, request};

const KEYS: [&str; 17] = [
    "kind",
    "execute",
    "environment",
    "headers",
    "read",
    "write",
    "precondition",
    "idempotency",
    KEY_LIFETIME,
    "concurrency",
    PARALLEL_WRITES,
    "order_by",
    "if_unreachable",
    "drift",
    "reads_late",
    "names",
    QUOTA,
];
const AT_A_TIME: &str = "records_at_a_time";
const PARALLEL_WRITES: &str = "parallel_writes";
const ID: &str = "id";
const RESULTS: &str = "results";

/// Reads a document from its tree; all its problems are reported.
pub(super) fn read(root: &Node, report: &mut Report<'_>) -> Option<Parts> {
    let fields = report.fields(root, &KEYS)?;
    Parts::of(&fields, report, |report| {
        Some(Connector::Rest(Box::new(read_target(root, &fields, report)?)))
    })
}

/// All of the target's keys are checked, so that every problem is reported at once.
fn read_target(root: &Node, fields: &Fields<'_>, report: &mut Report<'_>) -> Option<RestTarget> {
    let headers = fields.get("headers").map(|node| request::read_headers(node, report));
    let headers = headers.unwrap_or_default();
    let read = report.required(root, fields, "read");
    let read = read.and_then(|node| Some((node, read_read(node, report)?)));
    let write = report.required(root, fields, "write");
    let write = write.and_then(|node| Some((node, read_write(node, report)?)));
    let mut word = |key: &str, valid: &[&'static str]| {
        fields.get(key).and_then(|node| report.word(node, key, valid))
    };
    let precondition = word("precondition", &["etag", "none", "ignore_etags"]);
    let has_versions = precondition == Some("etag");
    let honours_key = word("idempotency", &["header", "none"]) == Some("header");
    let ((read_at, mut read), (write_at, write)) = (read?, write?);
    let Write { request: mut write, at_a_time: written_at_a_time, results } = write;
    if has_versions {
        for (node, at_a_time) in [(read_at, read.at_a_time), (write_at, written_at_a_time)] {
            if at_a_time > 1 {
                let place = key_node(node, AT_A_TIME).unwrap_or(node);
                let message = "an `ETag` belongs to one record, so `precondition: etag` reads and \
                               writes them one at a time";
                report.error(place, message);
            }
        }
    }
    if has_versions && honours_key {
        let place = key_node(root, "idempotency").unwrap_or(root);
        let message = "`precondition: etag` tells a late write from its repetition already; leave \
                       `idempotency` out";
        report.error(place, message);
    }
    let sets_it = |(name, _): &(String, String)| name.eq_ignore_ascii_case("if-match");
    if has_versions && headers.iter().chain(&write.headers).any(sets_it) {
        report.error(write_at, "`If-Match` is set by the gate itself; leave it out");
    }
    add_headers(&mut read.request, &headers);
    add_headers(&mut write, &headers);
    write.honours_idempotency_key = honours_key;
    write.key_lives_ms = read_key_lifetime(fields, honours_key, report);
    write.over_quota = read_quota(fields, report);
    read.request.over_quota.clone_from(&write.over_quota);
    let whole_rows = read_drift(fields, report);
    let reads_late = fields.get("reads_late").and_then(|node| request::read_timeout(node, report));
    let is_parallel = fields.get(PARALLEL_WRITES).and_then(|node| report.flag(node));
    Some(RestTarget {
        read,
        write,
        written_at_a_time,
        has_versions,
        ignores_etags: precondition == Some("ignore_etags"),
        writes_in_parallel: is_parallel.unwrap_or(false),
        whole_rows,
        results,
        reads_late_ms: reads_late.unwrap_or_default(),
        names: fields.get("names").map(|node| read_names(node, report)).unwrap_or_default(),
    })
}

/// Names of fields in payloads, each with the target's name for it.
fn read_names(node: &Node, report: &mut Report<'_>) -> Vec<(String, String)> {
    let mut names: Vec<(String, String)> = Vec::new();
    let Some(members) = node.map() else {
        let message = format!("expected fields with the target's names, found {}", node.kind());
        report.error(node, &message);
        return names;
    };
    if members.len() > LIST_ITEMS_MAX {
        report.error(node, &format!("more than {LIST_ITEMS_MAX} names"));
        return names;
    }
    for (ours, theirs) in members {
        let (Some(name), Some(their_name)) = (report.key(ours), report.text(theirs)) else {
            continue;
        };
        if names.iter().any(|(_, other)| *other == their_name) {
            report.error(theirs, &format!("two fields would be `{their_name}`"));
        }
        names.push((name.to_owned(), their_name));
    }
    names
}

/// A request's own headers take precedence.
fn add_headers(request: &mut HttpTarget, all: &[(String, String)]) {
    let own = std::mem::take(&mut request.headers);
    let is_own = |name: &str| own.iter().any(|(other, _)| other.eq_ignore_ascii_case(name));
    request.headers = all.iter().filter(|(name, _)| !is_own(name)).cloned().collect();
    request.headers.extend(own);
}

fn read_read(node: &Node, report: &mut Report<'_>) -> Option<RestRead> {
    let method = if key_node(node, "body").is_some() { "POST" } else { "GET" };
    let more = [AT_A_TIME, "list", ID, "fields"];
    let request = request::read(node, &more, method, "{{ ids }}", report);
    let at_a_time = read_at_a_time(node, report);
    let mut path = |key: &str| member(node, key).and_then(|node| report.path(node));
    let (list, id, fields) = (path("list"), path(ID), path("fields"));
    if at_a_time == Some(1) {
        for key in ["list", ID] {
            if let Some(key_at) = key_node(node, key) {
                let message =
                    format!("`{key}` is for answers with several records: set `{AT_A_TIME}`");
                report.error(key_at, &message);
            }
        }
    }
    Some(RestRead {
        request: request?,
        at_a_time: at_a_time?,
        list,
        id: id.unwrap_or_else(|| ID.into()),
        fields,
    })
}

struct Write {
    request: HttpTarget,
    at_a_time: u32,
    results: Option<RestResults>,
}

fn read_write(node: &Node, report: &mut Report<'_>) -> Option<Write> {
    let at_a_time = read_at_a_time(node, report);
    let body = if at_a_time == Some(1) { "{{ record.set }}" } else { "{{ records }}" };
    let request = request::read(node, &[AT_A_TIME, RESULTS], "PATCH", body, report);
    let results = member(node, RESULTS).and_then(|found| read_results(found, report));
    if let (Some(1), Some(key)) = (at_a_time, key_node(node, RESULTS)) {
        let message =
            format!("`{RESULTS}` is for answers about several records: set `{AT_A_TIME}`");
        report.error(key, &message);
    }
    Some(Write { request: request?, at_a_time: at_a_time?, results })
}

fn read_results(node: &Node, report: &mut Report<'_>) -> Option<RestResults> {
    let fields = report.fields(node, &["list", ID, "when"])?;
    let mut path = |key: &str| fields.get(key).and_then(|node| report.path(node));
    let (list, id) = (path("list"), path(ID));
    let when = fields.get("when").and_then(|node| read_checks(node, Paths::Plain, report));
    let when = when.unwrap_or_default();
    if id.is_none() && when.is_empty() {
        let message = "nothing here identifies a written record: say `when`, or `id` where the \
                       list has only such records";
        report.error(node, message);
    }
    Some(RestResults { list, id, when })
}

/// One, unless the document says more.
fn read_at_a_time(node: &Node, report: &mut Report<'_>) -> Option<u32> {
    let Some(number) = member(node, AT_A_TIME) else { return Some(1) };
    let found = report.whole_number(number, u64::from(REST_RECORDS_MAX))?;
    if found == 0 {
        report.error(number, &format!("expected 1 up to {REST_RECORDS_MAX}, found 0"));
        return None;
    }
    u32::try_from(found).ok()
}

fn member<'n>(node: &'n Node, name: &str) -> Option<&'n Node> {
    let members = node.map().unwrap_or_default();
    members.iter().find(|(key, _)| key.text() == Some(name)).map(|(_, value)| value)
}
