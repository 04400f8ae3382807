//! The leader is killed at certain moments while it writes to a database and calls two targets, all
//! of which fail as well: the first two have each effect once, the third never twice, and unknown
//! outcomes are reported, and resolved by a person.
//!
//! Each round kills it at all twelve moments, and injects every fault of a call at each target: the
//! number of the round is the seed. The tests run one round; `MOMENTS_ROUNDS=25` asks for more. The
//! counts are printed.

pub(crate) mod targets;

use std::path::Path;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use client::{Client, Method, Request, Resolution, Submitted, Verdict};
use rustix::process::Signal;
use serde_json::json;
use tempfile::TempDir;
use test_support::phone::{Phone, drawn, payload};
use tokio::task::JoinHandle;

use crate::moments::targets::Leads;
use crate::support::cluster::Cluster;
use crate::support::node::eventually;
use crate::support::ports::base_port;
use crate::support::postgres::{Commit, FaultyProxy, Postgres};
use crate::support::shown;

/// Milliseconds from when the intents are sent to when the leader is killed.
const MOMENTS: [u64; 12] = [0, 5, 10, 15, 20, 30, 40, 55, 70, 90, 120, 160];
/// Each kill has an intent for each of them.
const TARGETS: usize = 3;
/// The faults of commits, in turn. Never two in a row: an intent that is still in progress at the
/// next moment would exhaust its attempts.
const COMMITS: [Commit; 6] = [
    Commit::Passes,
    Commit::AnswerLost,
    Commit::Passes,
    Commit::Passes,
    Commit::Lost,
    Commit::Passes,
];
/// Everything that is not held by a rule is carried out at once.
const POLICY: &str = "gate:\n  default_policy:\n    - require_approval_over: 50\n";
/// An intent without an outcome after this time is printed.
const SHOWN_AFTER: Duration = Duration::from_secs(30);
/// Phases that are not final.
const OPEN: [&str; 4] = ["held", "allowed", "claimed", "in_doubt"];

/// Three nodes, and where they carry things out.
struct Run {
    cluster: Cluster,
    leads: Leads,
    /// A proxy to the database of the leads.
    way: FaultyProxy,
    /// It honours `Idempotency-Key`.
    keyed: Phone,
    /// It does not.
    plain: Phone,
    kills: usize,
    commits_stopped: usize,
    /// One for each intent.
    watches: Vec<JoinHandle<ReportedOutcome>>,
}

/// The reported outcome of an intent.
struct ReportedOutcome {
    resource: &'static str,
    id: String,
    phase: String,
    /// Its fault, for messages.
    befell: String,
    /// How long after the kill that was.
    after: Duration,
}

#[tokio::test(flavor = "multi_thread")]
async fn a_leader_that_is_killed_leaves_each_effect_once_or_a_doubt() {
    let rounds = std::env::var("MOMENTS_ROUNDS").map_or(1, |text| text.parse().expect("a number"));
    let home = TempDir::new().unwrap();
    let server = Postgres::start("", &[]);
    let mut run = Run::begin(home.path(), &server).await;
    for round in 0..rounds {
        let fates = [2 * round, 2 * round + 1].map(|seed| drawn(seed, MOMENTS.len()));
        for (at, moment) in MOMENTS.into_iter().enumerate() {
            let commit = COMMITS[(at + round) % COMMITS.len()];
            run.kill(moment, commit, [fates[0][at], fates[1][at]]).await;
        }
    }
    let told = run.all_told().await;
    run.nothing_was_done_twice(&told).await;
    run.every_doubt_is_ended(&told).await;
    for (name, count) in run.keyed.befell() {
        assert!(count as usize >= rounds, "{name}: {count} calls in {rounds} rounds prove nothing");
    }
    let all = run.cluster.ids();
    run.cluster.stop(&all);
}

impl Run {
    async fn begin(home: &Path, server: &Postgres) -> Self {
        let policies = home.join("policies");
        std::fs::create_dir(&policies).unwrap();
        std::fs::write(policies.join("gates.yaml"), POLICY).unwrap();
        let leads = Leads::make(server).await;
        let way = FaultyProxy::to(server.port).await;
        let (keyed, plain) = (Phone::start().await, Phone::start().await);
        let gate = Path::new(env!("CARGO_BIN_EXE_qgate"));
        let cluster = Cluster::start(gate, home, &policies, 3, base_port());
        let admin = cluster.client("/admin_key", 0);
        for (name, document) in [
            ("leads", leads.document(way.port)),
            ("keyed", keyed.document(true)),
            ("plain", plain.document(false)),
        ] {
            let put = Request::new(Method::Put, &["v1", "destinations", name]);
            admin.send(put.yaml(document.into_bytes())).await.unwrap();
        }
        let (kills, commits_stopped, watches) = (0, 0, Vec::new());
        Self { cluster, leads, way, keyed, plain, kills, commits_stopped, watches }
    }

    /// Kills the leader a moment after it was sent one intent for each target. Intents that are not
    /// carried out by then are also hit by the next kill, and the one after that.
    async fn kill(&mut self, moment: u64, commit: Commit, fates: [&str; 2]) {
        self.older_have_ended().await;
        // The back-off after a failed write grows with its attempts. Those of the leads are the
        // first of each kill.
        let is_first = self.watches.iter().step_by(TARGETS).all(JoinHandle::is_finished);
        let commit = if is_first { commit } else { Commit::Passes };
        let number = self.kills;
        self.kills += 1;
        let lead = self.leads.next().await;
        let record = json!({ "id": lead, "set": { "phone": "new" } });
        let intents: [_; TARGETS] = [
            ("leads", json!({ "records": [record] }), format!("{commit:?}")),
            ("keyed", payload(number, fates[0]), fates[0].to_owned()),
            ("plain", payload(number, fates[1]), fates[1].to_owned()),
        ];
        self.way.let_next_commit(commit);
        let leader = self.cluster.leader().await;
        let submits = intents.map(|(resource, payload, fate)| {
            let agent = self.cluster.client("/agent_key", number);
            let intent = json!({ "resource": resource, "payload": payload });
            let submit = tokio::spawn(async move { agent.submit(&intent, None).await.unwrap() });
            (resource, submit, format!("{resource} {number}, killed at {moment} ms: {fate}"))
        });
        // The moments are what this is about.
        tokio::time::sleep(Duration::from_millis(moment)).await;
        let killed_at = Instant::now();
        self.cluster.signal(leader, Signal::KILL);
        self.cluster.gone(leader);
        self.cluster.start_again(leader);
        let auditor = self.cluster.client("/auditor_key", 0);
        self.watches.extend(submits.map(|(resource, submit, befell)| {
            let auditor = auditor.clone();
            tokio::spawn(async move {
                let (id, phase) = ended(&auditor, resource, submit).await;
                ReportedOutcome { resource, id, phase, befell, after: killed_at.elapsed() }
            })
        }));
        if commit != Commit::Passes {
            self.way.stopped_one().await;
            self.commits_stopped += 1;
        }
        self.cluster.ready(leader).await;
    }

    /// Waits for all but the intents of the last two kills: none is hit by more than three. An
    /// attempt that died with its executor counts, and an intent has five.
    async fn older_have_ended(&self) {
        let (older, _) = self.watches.split_at(self.watches.len().saturating_sub(2 * TARGETS));
        eventually("older intents have ended", || async {
            older.iter().all(JoinHandle::is_finished).then_some(())
        })
        .await;
    }

    /// The outcome of every intent, once targets have had their late effects.
    async fn all_told(&mut self) -> Vec<ReportedOutcome> {
        let mut all = Vec::new();
        for watch in self.watches.drain(..) {
            all.push(watch.await.unwrap());
        }
        eventually("the targets have had their late effects", || async {
            (self.keyed.is_idle() && self.plain.is_idle()).then_some(())
        })
        .await;
        all
    }

    async fn nothing_was_done_twice(&self, all: &[ReportedOutcome]) {
        let not_once = self.leads.not_once().await;
        assert!(not_once.is_empty(), "{not_once:?}");
        let (mut calls, mut doubts, mut last) = (0, 0, Duration::ZERO);
        for ReportedOutcome { resource, id, phase, befell, after } in all {
            let is_sure = phase == "succeeded";
            match *resource {
                "leads" => assert!(is_sure, "{befell}: {phase}"),
                "keyed" => {
                    let done = self.keyed.done(id);
                    assert!(is_sure && done.len() == 1, "{befell}: {phase}, {done:?}");
                    assert!(done[0].effect.fence > 0, "{befell}: {done:?}");
                    assert_eq!(done[0].key.as_deref(), Some(id.as_str()), "{befell}");
                }
                _ => {
                    let (came, done) = (self.plain.came(id), self.plain.done(id));
                    let what = format!("{befell}: {phase}, {came} calls, {done:?}");
                    assert!(came <= 1 && done.len() <= 1, "{what}");
                    assert!(phase == "in_doubt" || is_sure && done.len() == 1, "{what}");
                    calls += done.len();
                    if !is_sure {
                        doubts += 1;
                        last = last.max(*after);
                    }
                }
            }
        }
        let (kills, moments, stopped) = (self.kills, MOMENTS.len(), self.commits_stopped);
        shown(&format!("{kills} kills of the leader at {moments} moments"));
        shown(&format!("{kills} rows written once, though {stopped} commits or answers were lost"));
        shown(&format!("{kills} calls with a key made once"));
        let seconds = last.as_secs_f64();
        shown(&format!(
            "{kills} calls without a key: {calls} made, none twice; {doubts} in doubt, the last \
             reported after {seconds:.1} s"
        ));
        for (name, phone) in [("with", &self.keyed), ("without", &self.plain)] {
            shown(&format!("faults of calls {name} a key: {:?}", phone.befell()));
        }
    }

    /// Resolves each doubt by what the target shows; then nothing is open.
    async fn every_doubt_is_ended(&self, all: &[ReportedOutcome]) {
        let reviewer = self.cluster.client("/reviewer_keys/0", 0);
        for ReportedOutcome { id, befell, .. } in all.iter().filter(|told| told.phase == "in_doubt")
        {
            let succeeded = !self.plain.done(id).is_empty();
            let effect = (!succeeded).then(|| "none".to_owned());
            let word = Resolution { succeeded, effect, reason: "the target's own list".into() };
            let ended = reviewer.resolve(id, &word).await.unwrap();
            let phase = if succeeded { "succeeded" } else { "failed" };
            assert_eq!(ended.text("phase"), Some(phase), "{befell}");
        }
        let auditor = self.cluster.client("/auditor_key", 0);
        for phase in OPEN {
            let request = Request::get(&["v1", "intents"]).query("phase", phase);
            let left = auditor.send(request).await.unwrap();
            assert_eq!(left.body["count"], 0, "{phase}: {}", left.body);
        }
    }
}

/// The id of an intent and its final phase, or doubt: writes to a database and calls with a key may
/// be in doubt for a while, and are retried automatically.
async fn ended(
    auditor: &Client,
    resource: &str,
    submit: JoinHandle<Submitted>,
) -> (String, String) {
    let submitted = submit.await.unwrap();
    assert_eq!(submitted.verdict, Verdict::Allowed);
    let (begun, is_shown) = (Instant::now(), AtomicBool::new(false));
    let phase = eventually("it has ended, or a person must resolve it", || async {
        let intent = auditor.intent(&submitted.id).await.ok()?.body;
        if begun.elapsed() > SHOWN_AFTER && !is_shown.swap(true, Ordering::Relaxed) {
            shown(&format!("{resource} takes its time: {intent}"));
        }
        let phase = intent["phase"].as_str()?.to_owned();
        let is_told = phase == "in_doubt" && resource == "plain";
        (is_told || ["succeeded", "failed", "expired"].contains(&&*phase)).then_some(phase)
    })
    .await;
    (submitted.id, phase)
}
