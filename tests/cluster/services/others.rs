//! Mocks of a payment service, a chat and a log collector that behave as documented.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use serde_json::{Value, json};

use crate::support::crms::Written;
use crate::support::http::{MockRequest, MockResponse};

/// Accepts each `Idempotency-Key` once, until it forgets them after a day:
/// <https://docs.stripe.com/api/idempotent_requests>.
#[derive(Default)]
pub(crate) struct Payments {
    keys: BTreeMap<String, Value>,
    /// The customer whose first payment is made, and not answered.
    pub(crate) leaves_waiting: Option<String>,
    /// Customers who wait for an answer.
    pub(crate) waiting: Vec<String>,
    /// Payments by customer.
    pub(crate) written: Written,
}

impl Payments {
    pub(crate) fn forget_keys(&mut self) {
        self.keys.clear();
    }

    pub(crate) fn take(&mut self, asked: &MockRequest) -> MockResponse {
        let key = asked.headers["idempotency-key"].clone();
        if let Some(made) = self.keys.get(&key) {
            return (200, made.clone()).into();
        }
        let fields: BTreeMap<&str, &str> =
            asked.body.split('&').map(|field| field.split_once('=').unwrap()).collect();
        let customer = fields["customer"].to_owned();
        let made = json!({ "id": format!("ch_{}", self.keys.len()), "amount": fields["amount"] });
        self.keys.insert(key, made.clone());
        *self.written.entry(customer.clone()).or_default() += 1;
        if self.leaves_waiting.take_if(|one| *one == customer).is_some() {
            self.waiting.push(customer);
            return MockResponse::Held;
        }
        (200, made).into()
    }
}

/// One message a second, and 429 with `Retry-After` for more:
/// <https://docs.slack.dev/apis/web-api/rate-limits>.
#[derive(Default)]
pub(crate) struct Slack {
    last: Option<Instant>,
    /// It refuses everything for now.
    pub(crate) is_busy: bool,
    /// How many intents were notified, by event.
    pub(crate) told: BTreeMap<String, u64>,
    /// All messages.
    pub(crate) texts: Vec<String>,
}

impl Slack {
    pub(crate) fn take(&mut self, asked: &MockRequest) -> MockResponse {
        let is_early = self.last.is_some_and(|last| last.elapsed() < Duration::from_millis(900));
        if self.is_busy || is_early {
            return MockResponse::Reply(429, "Retry-After: 1\r\n".into(), "rate_limited".into());
        }
        self.last = Some(Instant::now());
        let body = asked.json();
        let (event, about) = body["text"].as_str().unwrap().rsplit_once(": ").unwrap();
        let count = about.strip_suffix(" intents").map_or(1, |count| count.parse().unwrap());
        *self.told.entry(event.to_owned()).or_default() += count;
        self.texts.push(body.to_string());
        MockResponse::Reply(200, "Content-Type: text/html\r\n".into(), "ok".into())
    }

    pub(crate) fn told(&self, event: &str) -> u64 {
        self.told.get(event).copied().unwrap_or_default()
    }
}

/// Throttles with 503 and `Retry-After`, and accepts the retry:
/// <https://opentelemetry.io/docs/specs/otlp/#otlphttp-throttling>.
#[derive(Default)]
pub(crate) struct Collector {
    asked: u32,
    throttled_at: Option<Instant>,
    /// Requests that came before the `Retry-After` was over.
    pub(crate) too_early: u32,
    /// The bodies of all records, a line each.
    pub(crate) lines: String,
}

impl Collector {
    pub(crate) fn take(&mut self, asked: &MockRequest) -> MockResponse {
        self.asked += 1;
        let is_early = self.throttled_at.take().is_some_and(|at| at.elapsed().as_secs() < 1);
        self.too_early += u32::from(is_early);
        if self.asked % 10 == 1 {
            self.throttled_at = Some(Instant::now());
            return MockResponse::Reply(503, "Retry-After: 1\r\n".into(), String::new());
        }
        let body = asked.json();
        for record in body["resourceLogs"][0]["scopeLogs"][0]["logRecords"].as_array().unwrap() {
            self.lines.push_str(record["body"]["stringValue"].as_str().unwrap());
            self.lines.push('\n');
        }
        // `partialSuccess` is left out of a full success.
        (200, json!({})).into()
    }
}
