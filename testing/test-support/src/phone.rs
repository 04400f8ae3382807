//! A mock phone line with faults: the payload of an intent names the fault of its first call, and
//! later calls succeed.

use std::collections::BTreeMap;
use std::sync::{Arc, LazyLock, Mutex};
use std::time::{Duration, Instant};

use checker::effects::Effect;
use faulty_target::{CallPlan, Connections, EffectRecord, Ending, HANGS, Target};
use rand::SeedableRng as _;
use rand::rngs::StdRng;
use rand::seq::SliceRandom as _;
use serde_json::{Value, json};
use tokio::net::TcpListener;

/// When the clock of this process started.
static BEGAN: LazyLock<Instant> = LazyLock::new(Instant::now);

/// The time-out of a call: far shorter than the line may hang.
const TIMEOUT: &str = "1s";

/// The faults of a call, by name.
const FATES: [(&str, CallPlan); 9] = [
    ("answered", CallPlan::WELL),
    ("timed out, then done", CallPlan { before: HANGS, ..CallPlan::WELL }),
    ("done, then timed out", CallPlan { after: HANGS, ..CallPlan::WELL }),
    ("500 and not done", CallPlan { ends: Ending::Refused, ..CallPlan::WELL }),
    ("502 and done", CallPlan { ends: Ending::Failed, ..CallPlan::WELL }),
    ("hung and not done", CallPlan { ends: Ending::Ignored, ..CallPlan::WELL }),
    ("done, reply lost", CallPlan { ends: Ending::ReplyLost, ..CallPlan::WELL }),
    ("done, reply cut", CallPlan { ends: Ending::ReplyCut, ..CallPlan::WELL }),
    ("closed and not done", CallPlan { ends: Ending::Closed, ..CallPlan::WELL }),
];

/// The faults of the first calls of this many intents: evenly distributed, in an order that follows
/// from the seed.
pub fn drawn(seed: usize, intents: usize) -> Vec<&'static str> {
    let names = FATES.iter().map(|(name, _)| *name).cycle();
    let mut fates: Vec<_> = names.skip(seed % FATES.len()).take(intents).collect();
    fates.shuffle(&mut StdRng::seed_from_u64(seed as u64));
    fates
}

/// The payload of a call with this fault.
pub fn payload(number: usize, fate: &str) -> Value {
    json!({ "call": number, "befalls": fate })
}

/// The line.
pub struct Phone {
    target: Target,
    port: u16,
    calls: Arc<Mutex<Calls>>,
}

#[derive(Default)]
struct Calls {
    /// Calls of each intent.
    came: BTreeMap<String, u32>,
    /// Calls with each fault.
    befell: BTreeMap<&'static str, u32>,
}

impl Phone {
    pub async fn start() -> Self {
        let calls: Arc<Mutex<Calls>> = Arc::default();
        let kept = calls.clone();
        let target = Target::new(now).faring(move |call| kept.lock().unwrap().next(call));
        let port = listen(&target).await;
        Self { target, port, calls }
    }

    pub fn document(&self, honours_key: bool) -> String {
        http(self.port, honours_key, TIMEOUT)
    }

    /// A document with `Idempotency-Key` whose calls do not time out.
    pub fn patient_document(&self) -> String {
        http(self.port, true, "120s")
    }

    /// What it did for an intent.
    pub fn done(&self, intent: &str) -> Vec<EffectRecord> {
        let mut log = self.target.log();
        log.retain(|kept| kept.effect.intent == intent);
        log
    }

    /// Whether all of its late effects have happened.
    pub fn is_idle(&self) -> bool {
        self.target.is_idle()
    }

    pub fn connections(&self) -> Connections {
        self.target.connections()
    }

    /// How many calls came for an intent.
    pub fn came(&self, intent: &str) -> u32 {
        self.calls.lock().unwrap().came.get(intent).copied().unwrap_or_default()
    }

    /// The number of calls with each fault.
    pub fn befell(&self) -> [(&'static str, u32); FATES.len()] {
        let calls = self.calls.lock().unwrap();
        FATES.map(|(name, _)| (name, calls.befell.get(name).copied().unwrap_or_default()))
    }
}

impl Calls {
    fn next(&mut self, call: &Effect) -> CallPlan {
        let payload: Value = serde_json::from_str(&call.content).unwrap();
        let came = self.came.entry(call.intent.clone()).or_default();
        *came += 1;
        let is_first = *came == 1;
        let fate = FATES.iter().find(|(name, _)| is_first && payload["befalls"] == *name);
        let (name, fare) = fate.copied().unwrap_or(FATES[0]);
        *self.befell.entry(name).or_default() += 1;
        // Latency that differs between intents, and is the same in each run.
        let number = payload["call"].as_u64().unwrap();
        let span = |factor: u64| Duration::from_millis(number * factor % 40);
        CallPlan { before: fare.before + span(7), after: fare.after + span(11), ..fare }
    }
}

/// The time that targets keep.
pub fn now() -> Duration {
    BEGAN.elapsed()
}

/// Serves a target on a port of its own.
pub async fn listen(target: &Target) -> u16 {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let port = listener.local_addr().unwrap().port();
    tokio::spawn(target.clone().serve(listener));
    port
}

/// The document of a target behind a port.
pub fn http(port: u16, honours_key: bool, timeout: &str) -> String {
    let (idempotency, path) = if honours_key { ("header", "keyed") } else { ("none", "plain") };
    format!(
        "kind: http\nidempotency: {idempotency}\n\
         request: {{url: 'http://127.0.0.1:{port}/{path}', timeout: {timeout}}}\n"
    )
}
