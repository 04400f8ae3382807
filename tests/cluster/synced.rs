//! Every answer and every call comes after its sync: between the write of a request into the log
//! and the answer on the socket, and between the write of a claim and the call of its target, that
//! file was synced to the disk successfully.
//!
//! A kill cannot reveal a missing sync, since the kernel keeps what was written; so the system
//! calls of a real node are traced (`strace`). Invariant: only the order of the trace counts,
//! nothing is measured in time.

use std::collections::HashMap;
use std::fs;
use std::process::Command;

use serde_json::json;
use tempfile::TempDir;

use crate::support::node::{LOOPBACK, Node};
use crate::support::target::Target;
use crate::support::until;

const REQUESTS: usize = 25;
/// Requests go to these in turn. A claim may share the log entry of its submit, except for a
/// destination that runs one call at a time.
const CONCURRENCIES: [usize; 2] = [1, 4];
/// The log is encrypted, so the write of a submit is recognised by its size. Each payload is longer
/// than any other write of that time, but too short to be packed.
const PADDING_BYTES: usize = 2_000;
/// The system calls that are traced.
const CALLS: &str = "trace=write,writev,pwrite64,pwritev,fdatasync,fsync,sendto,sendmsg";

/// One successful system call.
#[derive(Debug, Clone)]
struct Call {
    /// Line of its begin and of its end.
    begin: usize,
    end: usize,
    name: String,
    /// The file or socket.
    path: String,
    /// Its arguments as the trace shows them.
    arguments: String,
}

impl Call {
    fn of(begin: usize, end: usize, text: &str) -> Option<Self> {
        let (name, arguments) = text.split_once('(')?;
        let path = arguments.split_once('<')?.1.split_once('>')?.0;
        let (name, path, arguments) = (name.to_owned(), path.to_owned(), arguments.to_owned());
        Some(Self { begin, end, name, path, arguments })
    }

    fn is_log_write(&self) -> bool {
        let is_log = self.path.contains("/raft/") && self.path.ends_with(".log");
        is_log && self.name.contains("write")
    }

    /// The number of bytes that a write was given.
    fn length(&self) -> usize {
        let after_text = self.arguments.rsplit_once("\", ").map_or("", |(_, rest)| rest);
        let digits = after_text.split(|char: char| !char.is_ascii_digit()).next();
        digits.and_then(|digits| digits.parse().ok()).unwrap_or(0)
    }

    fn is_sync(&self) -> bool {
        self.name == "fdatasync" || self.name == "fsync"
    }

    fn is_answer(&self) -> bool {
        self.arguments.contains("\"HTTP/1.1 2")
    }

    fn is_call(&self) -> bool {
        self.arguments.contains("\"POST /calls ")
    }
}

/// The system calls of a trace, of all threads, in the order of their ends.
fn calls(trace: &str) -> Vec<Call> {
    let mut found = Vec::new();
    let mut open: HashMap<&str, (usize, &str)> = HashMap::new();
    for (number, line) in trace.lines().enumerate() {
        let Some((thread, text)) = line.split_once(' ') else { continue };
        let text = text.trim_start();
        if let Some(begun) = text.strip_suffix("<unfinished ...>") {
            open.insert(thread, (number, begun));
            continue;
        }
        let succeeded = |text: &str| {
            let result = text.rsplit_once(" = ").map_or("", |(_, result)| result);
            result.starts_with(|first: char| first.is_ascii_digit())
        };
        if !succeeded(text) {
            open.remove(thread);
        } else if text.starts_with("<...") {
            let (begin, begun) = open.remove(thread).unwrap_or((number, ""));
            found.extend(Call::of(begin, number, begun));
        } else {
            found.extend(Call::of(number, number, text));
        }
    }
    found
}

/// The end of the first sync of that file after the write.
fn synced(syncs: &[&Call], written: &Call) -> Option<usize> {
    let after = syncs.iter().filter(|sync| sync.begin > written.end && sync.path == written.path);
    after.map(|sync| sync.end).min()
}

/// The requests that were answered before their log entry was synced, and those whose target was
/// called before their claim was.
fn unsynced(calls: &[Call], markers: &[String]) -> Vec<String> {
    let mut missing = Vec::new();
    let [writes, syncs, answers] = [Call::is_log_write, Call::is_sync, Call::is_answer]
        .map(|is_wanted| calls.iter().filter(|call| is_wanted(call)).collect::<Vec<_>>());
    let mut calling = calls.iter().filter(|call| call.is_call());
    let long: Vec<_> = writes.iter().filter(|call| call.length() > PADDING_BYTES).collect();
    let submits = &long[long.len().checked_sub(markers.len()).expect("a write for each submit")..];
    let turns = submits.iter().zip(calling.clone()).flat_map(|(one, call)| [one.begin, call.begin]);
    assert!(turns.is_sorted(), "the long writes and the calls do not alternate");
    for ((marker, submit), concurrency) in
        markers.iter().zip(submits).zip(CONCURRENCIES.into_iter().cycle())
    {
        let answers = answers.iter().filter(|call| call.begin > submit.begin);
        let answer = answers.min_by_key(|call| call.begin);
        let answer = answer.unwrap_or_else(|| panic!("{marker} was never answered"));
        let submit_synced = synced(&syncs, submit);
        if submit_synced.is_none_or(|end| end > answer.begin) {
            missing.push(format!("the answer to {marker}"));
        }
        // They come in the order of the submits.
        let call = calling.next().unwrap_or_else(|| panic!("no call was made for {marker}"));
        let since =
            if concurrency == 1 { submit_synced.unwrap_or(submit.end) + 1 } else { submit.begin };
        let mut claims = writes.iter().filter(|write| write.begin >= since);
        if !claims.any(|claim| synced(&syncs, claim).is_some_and(|end| end < call.begin)) {
            missing.push(format!("the call for {marker}"));
        }
    }
    missing
}

#[tokio::test(flavor = "multi_thread")]
async fn no_answer_and_no_call_comes_before_its_sync() {
    let home = TempDir::new().unwrap();
    let (probe, trace) = (home.path().join("probe"), home.path().join("trace"));
    let probed = Command::new("strace").arg("-o").arg(&probe).arg("true").output();
    let traces = probed.is_ok_and(|output| output.status.success())
        && fs::read_to_string(&probe).is_ok_and(|text| text.contains("exited with 0"));
    assert!(traces, "this test needs strace, and the permission to trace its own processes");
    let file = trace.to_str().unwrap();
    // `-D` detaches the tracer, so that the node is a child of this process.
    let tracer = ["strace", "-D", "-f", "-y", "-s", "65536", "-e", CALLS, "-e", "signal=none"];
    let before = [&tracer[..], &["-o", file]].concat();
    let mut target = Target::start().await;
    let mut node = Node::start_under(home.path(), LOOPBACK, &before).await;
    for concurrency in CONCURRENCIES {
        let request = format!("{{url: \"{}\", timeout: 2m}}", target.url("/calls"));
        let document = format!("kind: http\nconcurrency: {concurrency}\nrequest: {request}\n");
        node.put("destinations", &format!("phone.calls{concurrency}"), &document).await;
    }
    let mut markers = Vec::new();
    for (number, concurrency) in (0..REQUESTS).zip(CONCURRENCIES.into_iter().cycle()) {
        let marker = format!("sync-marker-{number}-of-{REQUESTS}");
        let note = ".".repeat(PADDING_BYTES);
        let resource = format!("phone.calls{concurrency}");
        let id = node.submit(&resource, json!({ "lead_id": marker, "note": note })).await;
        target.next().await.answer(200, "").await;
        node.in_phase(&id, "succeeded").await;
        markers.push(marker);
    }
    node.stop();
    // Its own last line is that of the last thread.
    let trace = until("the trace is complete", || {
        let text = fs::read_to_string(&trace).unwrap();
        let ended = text.lines().next_back().is_some_and(|line| line.contains("+++ exited with 0"));
        ended.then_some(text)
    });
    let all = calls(&trace);
    let missing = unsynced(&all, &markers);
    assert!(missing.is_empty(), "before a sync: {missing:?}");
    // Without any sync this would name every request.
    let without: Vec<Call> = all.into_iter().filter(|call| !call.is_sync()).collect();
    assert_eq!(unsynced(&without, &markers).len(), 2 * REQUESTS);
}
