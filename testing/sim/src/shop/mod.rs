//! A shop, whose systems fail at times: payments need look-ups, changes of its stock are undone,
//! and a receiver is notified. Its intents have checks of their own.
//!
//! Invariant: a run without a shop draws no random number here, and has no host for it.

mod lookups;
mod notifications;
mod undos;

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::time::Duration;

use checker::effects::Effect;
use faulty_target::{CallPlan, Ending, HANGS, Target};
use futures::future::{join, join_all};
use parking_lot::Mutex;
use platform::net::TcpListener;
use rand::RngExt as _;
use serde_json::Value;

use crate::cluster::{Cluster, Keys, now};
use crate::http::{Question, SimResponse};

/// Smaller seeds have no shop: they include the recorded runs of planted bugs.
const FIRST_SEED: u64 = 400_000;

const HOST: &str = "shop";
const ORDERS_PORT: u16 = 81;
const BOOKS_PORT: u16 = 82;
const RECEIVER_PORT: u16 = 83;

const PAYMENT: &str = "shop.payment";
const STOCK: &str = "shop.stock";

/// Further gates, and the look-up. This must be the end of the policy file.
pub(crate) const POLICY: &str = r#"  - name: stock
    resource: shop.stock
    policies:
      - require_approval_over: 1000
  - name: payments
    resource: shop.payment
    policies:
      - block_when: lookup.order.risk == "banned"
      - require_approval_when: lookup.order.risk == "high"
lookups:
  order: {destination: shop.orders, id: payload.order, retry_for: 1h, pin: [payee]}
"#;

/// Clients of each kind.
const CLIENTS: u64 = 4;
const POLL_EVERY: Duration = Duration::from_millis(400);
/// A freeze can outlast the faults by 20 seconds, and the gate pauses for up to 30 between retries.
const ENDS_WITHIN: Duration = Duration::from_secs(80);

pub(crate) struct Shop {
    /// Answers look-ups.
    orders: Target,
    /// Takes payments, and has the records of the stock.
    books: Target,
    receiver: Target,
    faults_end: Duration,
    payments: RefCell<Vec<lookups::Payment>>,
    /// The owner that each record of the stock must have in the end.
    owners: RefCell<BTreeMap<String, &'static str>>,
}

/// What has happened in a shop.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct ShopCounts {
    payments: u64,
    /// Payments that were judged again when their look-up answered.
    retried_lookups: u64,
    /// Approved payments that were stopped because their payee had changed.
    changed_pins: u64,
    undos: u64,
    rollbacks: u64,
    restored_records: u64,
    notifications: u64,
    failed_deliveries: u64,
}

impl ShopCounts {
    fn named(self) -> [(u64, &'static str); 8] {
        [
            (self.payments, "payments"),
            (self.retried_lookups, "retried-lookups"),
            (self.changed_pins, "changed-pins"),
            (self.undos, "undos"),
            (self.rollbacks, "rollbacks"),
            (self.restored_records, "restored-records"),
            (self.notifications, "notifications"),
            (self.failed_deliveries, "failed-deliveries"),
        ]
    }

    pub(crate) fn must_prove_something(self) -> Result<(), String> {
        match self.named().into_iter().find(|(count, _)| *count == 0) {
            Some((_, name)) => Err(format!("it proves nothing, it had no {name}")),
            None => Ok(()),
        }
    }
}

impl fmt::Display for ShopCounts {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.named().map(|(count, name)| format!("{count} {name}")).join(", "))
    }
}

impl Shop {
    /// The shop of a run, if it has one. No other choice divides the seed by 17.
    pub(crate) fn for_seed(seed: u64, faults_end: Duration) -> Option<Self> {
        let failed = Mutex::new(BTreeSet::new());
        // Each intent meets one fault at most, because a run ends before a fifth attempt is due.
        let plan_write = move |call: &Effect| {
            let plan = plan_call();
            let is_spared = plan != CallPlan::WELL && !failed.lock().insert(call.intent.clone());
            if is_spared { CallPlan::WELL } else { plan }
        };
        (seed >= FIRST_SEED && seed % 17 < 8).then(|| Self {
            orders: target(faults_end, |_| lookups::plan_read()),
            books: target(faults_end, plan_write),
            receiver: target(faults_end, |call| notifications::plan_delivery(&call.content)),
            faults_end,
            payments: RefCell::default(),
            owners: RefCell::default(),
        })
    }

    pub(crate) fn start(&self, sim: &mut turmoil::Sim<'_>) {
        let targets = [
            (ORDERS_PORT, self.orders.clone()),
            (BOOKS_PORT, self.books.clone()),
            (RECEIVER_PORT, self.receiver.clone()),
        ];
        sim.host(HOST, move || {
            let targets = targets.clone();
            async move {
                let mut serving = Vec::new();
                for (port, target) in targets {
                    serving.push(target.serve(TcpListener::bind(("0.0.0.0", port)).await?));
                }
                join_all(serving).await;
                Ok(())
            }
        });
    }

    /// Compares what its systems have seen with the answers and the final audit log.
    pub(crate) fn check(&self, cluster: &Cluster, entries: &[Value]) -> Result<(), String> {
        lookups::check(self, entries)?;
        let restored = undos::check(self)?;
        let notifications = notifications::check(self, entries)?;
        let count = |event: &str| entries.iter().filter(|it| it["event_type"] == event).count();
        cluster.count(|counts| {
            counts.shop.payments = self.payments.borrow().len() as u64;
            counts.shop.retried_lookups = count("lookups_retried") as u64;
            counts.shop.failed_deliveries = count("webhook_attempt_failed") as u64;
            (counts.shop.restored_records, counts.shop.notifications) = (restored, notifications);
        });
        Ok(())
    }
}

/// Creates the destinations and the channel.
pub(crate) async fn prepare(cluster: &Cluster) {
    let request = |port: u16, path: &str| format!("url: \"http://{HOST}:{port}{path}\"");
    let orders = request(ORDERS_PORT, "/records");
    let payment = request(BOOKS_PORT, "/plain");
    let stock = request(BOOKS_PORT, "/records/{{ record.id }}");
    let receiver = request(RECEIVER_PORT, "/plain");
    let documents = [
        ("destinations/shop.orders", format!("kind: http\nread_only: true\n{orders}\ntimeout: 2s")),
        ("destinations/shop.payment", format!("kind: http\nrequest: {{{payment}, timeout: 2s}}")),
        (
            "destinations/shop.stock",
            format!(
                "kind: rest\nread: {{{stock}, timeout: 2s}}\nwrite: {{{stock}, timeout: 2s}}\n\
                 precondition: etag"
            ),
        ),
        (
            "channels/shop",
            format!(
                "kind: webhook\n{receiver}\nresources: [{PAYMENT}]\n\
                 events: [held, approved, rejected]"
            ),
        ),
    ];
    for (name, document) in documents {
        let (path, body) = (format!("/v1/{name}"), Value::String(document));
        let key = cluster.admin_key.reveal();
        let question =
            Question { method: "PUT", path: &path, key, idempotency_key: None, body: &body };
        let answer = question.answer(&mut cluster.numbers()).await;
        assert!(answer.status < 300, "PUT {path} got {answer:?}");
    }
}

/// Works until the faults are over, and waits for the end of all that has begun.
pub(crate) async fn run(cluster: &Cluster, keys: &Keys) {
    let Some(shop) = &cluster.shop else { return };
    let client = Client { cluster, shop, agent: &keys.agent, reviewer: &keys.people[0].1 };
    let paying = join_all((0..CLIENTS).map(|number| lookups::run(client, number)));
    let undoing = join_all((0..CLIENTS).map(|number| undos::run(client, number)));
    join(paying, undoing).await;
    notifications::await_all(client).await;
}

/// The ids of the shop's intents, with those that the gate has submitted for undos.
pub(crate) fn intents(entries: &[Value]) -> BTreeSet<String> {
    let all = [PAYMENT, STOCK, "qgate.undo"].into_iter();
    all.flat_map(|resource| submitted(entries, resource)).map(str::to_owned).collect()
}

/// The ids of the intents for a resource.
fn submitted<'e>(entries: &'e [Value], resource: &str) -> BTreeSet<&'e str> {
    let submits = entries.iter().filter(|entry| {
        entry["event_type"] == "intent_submitted" && entry["metadata"]["destination"] == resource
    });
    submits.map(|entry| text(entry, "intent_id")).collect()
}

fn text<'v>(value: &'v Value, name: &str) -> &'v str {
    value[name].as_str().unwrap_or_default()
}

/// A system whose calls follow `plan` until the faults end.
fn target(
    faults_end: Duration,
    plan: impl Fn(&Effect) -> CallPlan + Send + Sync + 'static,
) -> Target {
    Target::new(now)
        .faring(move |call| if now() < faults_end { plan(call) } else { CallPlan::WELL })
}

/// About one call in six fails or hangs.
fn plan_call() -> CallPlan {
    match rand::rng().random_range(0..32_u32) {
        0 => CallPlan { ends: Ending::Refused, ..CallPlan::WELL },
        1 => CallPlan { ends: Ending::Failed, ..CallPlan::WELL },
        2 => CallPlan { ends: Ending::ReplyLost, ..CallPlan::WELL },
        3 => CallPlan { before: HANGS, ..CallPlan::WELL },
        4 => CallPlan { after: HANGS, ..CallPlan::WELL },
        _ => CallPlan::WELL,
    }
}

/// Sends the requests of the shop's agent and its reviewer.
#[derive(Clone, Copy)]
struct Client<'a> {
    cluster: &'a Cluster,
    shop: &'a Shop,
    agent: &'a str,
    reviewer: &'a str,
}

impl Client<'_> {
    /// Repeats a request with the idempotency key `name` until its answer is definite.
    async fn post(self, key: &str, path: &str, name: &str, body: &Value) -> SimResponse {
        let question = Question { method: "POST", path, key, idempotency_key: Some(name), body };
        question.answer(&mut self.cluster.numbers()).await
    }

    /// The same for a request that must succeed.
    async fn succeed(self, key: &str, path: &str, name: &str, body: &Value) -> Value {
        let answer = self.post(key, path, name, body).await;
        assert_eq!(answer.status, 200, "POST {path} got {answer:?}");
        answer.body
    }

    async fn intent(self, id: &str) -> Value {
        let (path, key, body) = (format!("/v1/intents/{id}"), self.reviewer, Value::Null);
        let question =
            Question { method: "GET", path: &path, key, idempotency_key: None, body: &body };
        let answer = question.answer(&mut self.cluster.numbers()).await;
        assert_eq!(answer.status, 200, "GET {path} got {answer:?}");
        answer.body
    }

    /// Pauses before the next look at something, which is a violation if it never changes.
    async fn wait(self, state: &str) {
        let ends = self.shop.faults_end + ENDS_WITHIN;
        assert!(now() < ends, "long after the last fault, {state}");
        tokio::time::sleep(POLL_EVERY).await;
    }

    async fn wait_for_intent(self, intent: &Value) {
        let (id, phase) = (text(intent, "id"), text(intent, "phase"));
        self.wait(&format!("{id} is {phase}, and waits for {}", intent["waiting_for"])).await;
    }
}
