//! The load while nodes fail: calls of leads, notes that people approve or reject, and reads of the
//! audit tree.
//!
//! Invariant: a key is sent with one payload only, until it has a definite answer.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Mutex, RwLock};
use std::time::{Duration, Instant};

use checker::changes::Held;
use checker::effects::{ObservedVote, Reported, VoteResult};
use checker::freezes::Freeze;
use checker::history::{Call, History, IntentRead, KeyHistory, SubmitResult, TreeRead};
use checker::questions::{RequestKind, payload, words};
use client::{Client, Error, Refusal, Request, Verdict};
use faulty_target::Target;
use rand::RngExt as _;
use serde_json::{Value, json};
use tokio::task::JoinSet;
use tokio::time::{sleep, timeout};

use crate::now;
use crate::support::DEADLINE;
use crate::support::node::eventually;
use crate::world::{Keys, client_of};

const SUBMITTERS: u64 = 6;
const NOTERS: u64 = 2;
const CHANGERS: u64 = 2;
const WORKERS: u64 = 2;
const READERS: u64 = 4;
/// Turns of one client for each new lead.
const TURNS: u64 = 2;
/// How many of the newest leads clients pick from at random: few, so that they collide.
const LEADS: u64 = 8;
/// One turn in this many picks any earlier lead.
const ONE_IN_IS_OLD: u32 = 16;
/// Time after which held notes expire.
pub(crate) const EXPIRE_AFTER_MS: u64 = 4_000;
/// The back-off before a retry.
const AGAIN: Duration = Duration::from_millis(20);
/// Time-out of a request to one node: an isolated node uses all of it.
const PATIENCE: Duration = Duration::from_secs(1);
/// One request in this many is abandoned before its answer.
const ONE_IN_IS_LEFT: u32 = 16;

/// All requests and their answers.
#[derive(Default)]
pub(crate) struct Record {
    pub(crate) history: History,
    /// The audit trees of nodes that were about to be removed.
    pub(crate) left: Vec<TreeRead>,
    pub(crate) heard: Vec<ObservedVote>,
    /// What people saw of records when they approved changes.
    pub(crate) saw: Vec<Held>,
    /// Reports of workers that were accepted.
    pub(crate) reported: Vec<Reported>,
    pub(crate) freezes: Vec<Freeze>,
    /// The intent that was accepted last.
    newest: Option<String>,
}

/// Running clients. Cheap to clone.
#[derive(Clone)]
pub(crate) struct Work(Arc<Shared>);

struct Shared {
    keys: Keys,
    /// Where workers have their effects.
    target: Target,
    stop: AtomicBool,
    /// No client submits anything more.
    all_asked: AtomicBool,
    answers: AtomicU64,
    reads: AtomicU64,
    /// Answers to keys whose first request had none.
    lost_replies: AtomicU64,
    endpoints: RwLock<Vec<String>>,
    record: Mutex<Record>,
}

/// The tasks of all clients, until they are stopped.
pub(crate) struct Crowd {
    pub(crate) work: Work,
    submitters: JoinSet<()>,
    workers: JoinSet<()>,
    readers: JoinSet<()>,
}

impl Crowd {
    pub(crate) fn start(keys: Keys, endpoints: Vec<String>, target: Target) -> Self {
        let work = Work(Arc::new(Shared {
            keys,
            target,
            all_asked: AtomicBool::new(false),
            stop: AtomicBool::new(false),
            answers: AtomicU64::new(0),
            reads: AtomicU64::new(0),
            lost_replies: AtomicU64::new(0),
            endpoints: RwLock::default(),
            record: Mutex::default(),
        }));
        work.go_to(endpoints);
        let (mut submitters, mut workers, mut readers) =
            (JoinSet::new(), JoinSet::new(), JoinSet::new());
        for number in 0..SUBMITTERS {
            let work = work.clone();
            submitters.spawn(async move { work.submit(number).await });
        }
        for number in 0..NOTERS {
            let work = work.clone();
            submitters.spawn(async move { work.note(number).await });
        }
        for number in 0..CHANGERS {
            let work = work.clone();
            submitters.spawn(async move { work.change(number).await });
        }
        for number in 0..WORKERS {
            let work = work.clone();
            workers.spawn(async move { work.carry_out(number).await });
        }
        let (freezing, giving) = (work.clone(), work.clone());
        submitters.spawn(async move { freezing.freeze().await });
        submitters.spawn(async move { giving.give_jobs().await });
        for _ in 0..READERS {
            let work = work.clone();
            readers.spawn(async move { work.read().await });
        }
        Self { work, submitters, workers, readers }
    }

    /// Stops the load once everything has its definite answer.
    pub(crate) async fn stop(mut self) -> Record {
        self.work.0.stop.store(true, Ordering::SeqCst);
        while let Some(ended) = self.submitters.join_next().await {
            ended.expect("a client that does not panic");
        }
        self.work.0.all_asked.store(true, Ordering::SeqCst);
        while let Some(ended) = self.workers.join_next().await {
            ended.expect("a worker that does not panic");
        }
        while let Some(ended) = self.readers.join_next().await {
            ended.expect("a reader that does not panic");
        }
        std::mem::take(&mut *self.work.0.record.lock().expect("the lock is not poisoned"))
    }
}

impl Work {
    /// Sets the nodes that clients use.
    pub(crate) fn go_to(&self, endpoints: Vec<String>) {
        *self.0.endpoints.write().expect("the lock is not poisoned") = endpoints;
    }

    /// How many definite answers there were.
    pub(crate) fn answered(&self) -> u64 {
        self.0.answers.load(Ordering::SeqCst)
    }

    pub(crate) fn reads(&self) -> u64 {
        self.0.reads.load(Ordering::SeqCst)
    }

    pub(crate) fn lost_replies(&self) -> u64 {
        self.0.lost_replies.load(Ordering::SeqCst)
    }

    /// Records the audit tree of a node that is about to be removed.
    pub(crate) fn leaves(&self, leaves: u64, root: String) {
        let (began, ended) = (now(), now());
        self.with_record(|record| record.left.push(TreeRead { began, ended, leaves, root }));
    }

    /// Waits for this many more answers.
    pub(crate) async fn answers(&self, more: u64) {
        let goal = self.answered() + more;
        eventually("the load makes progress", || async { (self.answered() >= goal).then_some(()) })
            .await;
    }

    pub(crate) fn is_over(&self) -> bool {
        self.0.stop.load(Ordering::SeqCst)
    }

    pub(crate) fn have_all_asked(&self) -> bool {
        self.0.all_asked.load(Ordering::SeqCst)
    }

    pub(crate) fn target(&self) -> &Target {
        &self.0.target
    }

    pub(crate) fn keys(&self) -> &Keys {
        &self.0.keys
    }

    pub(crate) fn with_record(&self, change: impl FnOnce(&mut Record)) {
        change(&mut self.0.record.lock().expect("the lock is not poisoned"));
    }

    /// The address of a random node.
    fn endpoint(&self) -> String {
        let endpoints = self.0.endpoints.read().expect("the lock is not poisoned");
        endpoints[rand::random_range(0..endpoints.len())].clone()
    }

    /// Submits one call of a lead after the other.
    async fn submit(&self, number: u64) {
        let mut clients = NodeClients::of(self, &self.0.keys.agent);
        let mut turn = 0;
        while !self.is_over() {
            let (rest, lead, more) = {
                let mut numbers = rand::rng();
                let rest = Duration::from_millis(numbers.random_range(1..30));
                let newest = turn / TURNS + numbers.random_range(0..LEADS);
                let is_old = numbers.random_ratio(1, ONE_IN_IS_OLD);
                let lead = if is_old { numbers.random_range(0..=newest) } else { newest };
                (rest, lead, numbers.random_range(0..4_u32) / 3)
            };
            sleep(rest).await;
            turn += 1;
            let key = format!("c{number}-{turn}");
            _ = self.ask(&mut clients, key, lead, json!({}), more).await;
        }
    }

    /// Retries a key until its answer is definite, and then repeats it `more` times. Returns the
    /// intent that was accepted.
    pub(crate) async fn ask(
        &self,
        clients: &mut NodeClients,
        key: String,
        lead: u64,
        mut intent: Value,
        mut more: u32,
    ) -> Option<String> {
        intent["resource"] = json!(RequestKind::of(lead).resource());
        intent["payload"] = serde_json::from_str(&payload(&key, lead)).expect("it is JSON");
        let mut asked = KeyHistory { key, lead, calls: Vec::new() };
        let (mut accepted, mut is_answered) = (None, false);
        let ends = Instant::now() + DEADLINE;
        loop {
            let began = now();
            let told = clients.submit(&intent, &asked.key).await;
            asked.calls.push(Call { began, ended: now(), told: told.clone() });
            if told != SubmitResult::Nothing {
                if !is_answered && asked.calls.len() > 1 {
                    self.0.lost_replies.fetch_add(1, Ordering::SeqCst);
                }
                is_answered = true;
                self.0.answers.fetch_add(1, Ordering::SeqCst);
                if let SubmitResult::Accepted(id) = told {
                    self.with_record(|record| record.newest = Some(id.clone()));
                    accepted = Some(id);
                }
                match more.checked_sub(1) {
                    Some(less) => more = less,
                    None => break,
                }
            }
            assert!(Instant::now() < ends, "violation: key {} has no answer", asked.key);
            sleep(AGAIN).await;
        }
        self.with_record(|record| record.history.asked.push(asked));
        accepted
    }

    /// Submits one note after the other, each with the votes of people.
    async fn note(&self, number: u64) {
        let mut clients = NodeClients::of(self, &self.0.keys.agent);
        let people = &self.0.keys.reviewers;
        let mut turn = 0;
        while !self.is_over() {
            turn += 1;
            let lead = RequestKind::Note.first_lead() + turn * NOTERS + number;
            let key = format!("n{number}-{turn}");
            let (intent, sent) = (json!({ "expiresIn": "4s" }), Instant::now());
            let asked = self.ask(&mut clients, key.clone(), lead, intent, 0).await;
            let id = asked.unwrap_or_else(|| panic!("violation: note {key} was not accepted"));
            let said = words(turn).iter().enumerate().map(|(word, (who, rejects))| {
                let vote = self.decide(&people[*who], &id, format!("{key}-{word}"), *rejects);
                async move {
                    sleep(vote_delay(sent)).await;
                    vote.await;
                }
            });
            futures::future::join_all(said).await;
        }
    }

    /// Casts a person's vote, until it is accepted or too late.
    async fn decide(&self, (by, own): &(String, String), id: &str, key: String, rejects: bool) {
        let mut clients = NodeClients::of(self, own);
        let verb = if rejects { "reject" } else { "approve" };
        let body = json!({ "reason": key });
        let request = Request::post(&["v1", "intents", id, verb], &body).idempotency_key(key);
        let answer = match clients.insist(&request).await {
            // The third approval finds the note allowed, and does not count.
            Ok(answer) if answer.body["approvalState"].is_null() => VoteResult::Decided,
            Ok(_) => {
                self.0.answers.fetch_add(1, Ordering::SeqCst);
                VoteResult::Counts
            }
            Err(refusal) if refusal.status == 409 => VoteResult::Decided,
            Err(refusal) if refusal.status == 410 => VoteResult::Late,
            Err(refusal) => panic!("violation: {verb} of {id}: {refusal}"),
        };
        let (intent, by) = (id.to_owned(), by.to_owned());
        let heard = ObservedVote { intent, by, rejects, answer };
        self.with_record(|record| record.heard.push(heard));
    }

    /// Reads the audit tree, or the intent that was accepted last, through a random node.
    async fn read(&self) {
        let mut clients = NodeClients::of(self, &self.0.keys.admin);
        while !self.is_over() {
            let consistency = if rand::random_bool(0.3) { "lease" } else { "linearizable" };
            let newest = self.0.record.lock().expect("the lock is not poisoned").newest.clone();
            match newest.filter(|_| rand::random_bool(0.3)) {
                Some(intent) => self.find(&mut clients, consistency, intent).await,
                None => self.see(&mut clients, consistency).await,
            }
            sleep(Duration::from_millis(10)).await;
        }
    }

    async fn find(&self, clients: &mut NodeClients, consistency: &str, intent: String) {
        let began = now();
        let request = Request::get(&["v1", "intents", &intent]).query("consistency", consistency);
        let shown = match clients.any().send(request).await {
            Ok(answer) => Some(answer.text("payload_hash").expect("a digest").to_owned()),
            Err(Error::Refused(refusal)) if refusal.status == 404 => None,
            Err(_) => return,
        };
        let found = IntentRead { began, intent, shown };
        self.with_record(|record| record.history.found.push(found));
        self.0.reads.fetch_add(1, Ordering::SeqCst);
    }

    async fn see(&self, clients: &mut NodeClients, consistency: &str) {
        let began = now();
        let request = Request::get(&["v1", "audit", "checkpoint"]);
        let answer = clients.any().send(request.query("consistency", consistency)).await;
        let ended = now();
        if let Ok(answer) = answer {
            let leaves = answer.body["size"].as_u64().expect("a size");
            let root = answer.text("root").expect("a root").to_owned();
            let seen = TreeRead { began, ended, leaves, root };
            self.with_record(|record| record.history.seen.push(seen));
            self.0.reads.fetch_add(1, Ordering::SeqCst);
        }
    }
}

/// Whether a status permits a retry. 500 does not: it reports a defect.
fn is_for_later(status: u16) -> bool {
    status == 429 || status > 500
}

/// The clients of one principal, one for each node that it has used.
pub(crate) struct NodeClients {
    work: Work,
    key: String,
    known: BTreeMap<String, Client>,
}

impl NodeClients {
    pub(crate) fn of(work: &Work, key: &str) -> Self {
        Self { work: work.clone(), key: key.to_owned(), known: BTreeMap::new() }
    }

    pub(crate) fn any(&mut self) -> &Client {
        let endpoint = self.work.endpoint();
        let Self { key, known, .. } = self;
        known.entry(endpoint.clone()).or_insert_with(|| client_of(&[endpoint], key, PATIENCE))
    }

    /// Retries a request through random nodes until its answer is definite.
    pub(crate) async fn insist(
        &mut self,
        request: &Request,
    ) -> Result<client::ApiResponse, Box<Refusal>> {
        let ends = Instant::now() + DEADLINE;
        loop {
            match self.any().send(request.clone()).await {
                Ok(answer) => return Ok(answer),
                Err(Error::Refused(refusal)) if !is_for_later(refusal.status) => {
                    return Err(refusal);
                }
                Err(_) => {}
            }
            assert!(Instant::now() < ends, "violation: {request:?} has no answer");
            sleep(AGAIN).await;
        }
    }

    async fn submit(&mut self, intent: &Value, key: &str) -> SubmitResult {
        let is_left = rand::random_ratio(1, ONE_IN_IS_LEFT);
        let waits = Duration::from_millis(rand::random_range(0..8));
        let sending = self.any().submit(intent, Some(key));
        let sent = if is_left {
            // The reply is lost, before or after the commit.
            match timeout(waits, sending).await {
                Ok(sent) => sent,
                Err(_) => return SubmitResult::Nothing,
            }
        } else {
            sending.await
        };
        match sent {
            Ok(submitted) => match submitted.verdict {
                Verdict::Allowed | Verdict::Held => SubmitResult::Accepted(submitted.id),
                Verdict::Duplicate => SubmitResult::Duplicate(submitted.id),
                Verdict::Blocked => SubmitResult::Refused(submitted.answer.status),
            },
            Err(Error::Refused(refusal)) if !is_for_later(refusal.status) => {
                SubmitResult::Refused(refusal.status)
            }
            Err(_) => SubmitResult::Nothing,
        }
    }
}

/// How long a vote waits. One in four aims at the 50 ms in which its note has expired, but the
/// leader has not noticed. That counts from when the note was sent, because answers can be slow.
fn vote_delay(note_sent: Instant) -> Duration {
    if rand::random_bool(0.25) {
        let age_ms = rand::random_range(EXPIRE_AFTER_MS - 20..EXPIRE_AFTER_MS + 60);
        Duration::from_millis(age_ms).saturating_sub(note_sent.elapsed())
    } else {
        Duration::from_millis(rand::random_range(0..100))
    }
}
