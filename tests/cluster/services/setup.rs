//! Starts all services, and writes the documents by which the gate reaches them.

use std::sync::{Arc, Mutex};

use super::databases::Databases;
use super::others::{Collector, Payments, Slack};
use super::{BURST, NEXT_DAY, long_list};
use crate::support::crms::{self, HubSpot, LaggingCrm, Salesforce, Written};
use crate::support::http::{MockRequest, MockResponse, serve};
use crate::support::node::eventually;

/// A mock whose state the test inspects.
pub(super) type Shared<T> = Arc<Mutex<T>>;

async fn start<T: Send + 'static>(
    service: T,
    take: impl Fn(&mut T, &MockRequest) -> MockResponse + Send + 'static,
) -> (Shared<T>, String) {
    let shared = Arc::new(Mutex::new(service));
    let served = shared.clone();
    let base = serve(move |asked| take(&mut served.lock().unwrap(), &asked)).await;
    (shared, base)
}

pub(super) struct Services {
    pub(super) salesforce: Shared<Salesforce>,
    pub(super) hubspot: Shared<HubSpot>,
    pub(super) late: Shared<LaggingCrm>,
    pub(super) payments: Shared<Payments>,
    pub(super) databases: Databases,
    pub(super) slack: Shared<Slack>,
    pub(super) collector: Shared<Collector>,
    /// Their documents for the gate, by path.
    pub(super) documents: Vec<([&'static str; 2], String)>,
    /// Where Salesforce issues sessions.
    pub(super) token_url: String,
}

impl Services {
    pub(super) async fn start() -> Self {
        let ids = |name: &str| -> Vec<String> {
            let (_, count) = BURST.iter().find(|(known, _)| *known == name).unwrap();
            (0..count + NEXT_DAY).map(|number| format!("{name}-{number}")).collect()
        };
        let contacts = [ids("salesforce"), long_list()].concat();
        let (salesforce, salesforce_url) =
            start(Salesforce::holding(&contacts), Salesforce::take).await;
        let (hubspot, hubspot_url) = start(HubSpot::holding(&ids("hubspot")), HubSpot::take).await;
        let (late, late_url) = start(LaggingCrm::holding(&ids("late")), LaggingCrm::take).await;
        let (payments, payments_url) = start(Payments::default(), Payments::take).await;
        let (slack, slack_url) = start(Slack::default(), Slack::take).await;
        let (collector, collector_url) = start(Collector::default(), Collector::take).await;
        let databases = Databases::holding(&ids("contacts")).await;
        let documents = vec![
            (
                ["destinations", "sales.salesforce"],
                include_str!("../../../examples/destinations/salesforce.yaml")
                    .replace("https://acme.my.salesforce.com", &salesforce_url),
            ),
            (
                ["destinations", "sales.hubspot"],
                include_str!("../../../examples/destinations/hubspot.yaml")
                    .replace("https://api.hubapi.com", &hubspot_url),
            ),
            (
                ["destinations", "sales.late"],
                format!(
                    "kind: rest\nreads_late: {}ms\n\
                     read: {{url: '{late_url}/{{{{ record.id }}}}'}}\n\
                     write: {{url: '{late_url}/{{{{ record.id }}}}'}}\n",
                    crms::READS_LATE.as_millis() + 100
                ),
            ),
            (
                ["destinations", "sales.payments"],
                format!(
                    "kind: http\nidempotency: header\nidempotency_key_lifetime: 24h\nrequest:\n  \
                     url: {payments_url}/v1/charges\n  timeout: 2m\n  \
                     headers: {{Content-Type: application/x-www-form-urlencoded}}\n  body:\n    \
                     amount: '{{{{ payload.amount }}}}'\n    \
                     customer: '{{{{ payload.customer }}}}'\n"
                ),
            ),
            (
                ["destinations", "sales.contacts"],
                format!(
                    "kind: postgres\nconnect: {{host: 127.0.0.1, port: {}, database: postgres, \
                     user: open, tls: off}}\ntable: public.contacts\nkey: id\ncolumns: [phone]\n",
                    databases.port
                ),
            ),
            (
                ["channels", "people"],
                format!(
                    "kind: slack\nurl: {slack_url}/services/T0/B0/x\n\
                     events: [held, expiring, expired, executed, failed, in_doubt]\n"
                ),
            ),
            (["sinks", "otel"], format!("kind: otlp\nurl: {collector_url}/v1/logs\n")),
        ];
        let token_url = format!("{salesforce_url}/services/oauth2/token");
        Self {
            salesforce,
            hubspot,
            late,
            payments,
            databases,
            slack,
            collector,
            documents,
            token_url,
        }
    }

    /// How often each record was written, and each customer charged.
    pub(super) async fn written(&self) -> Written {
        let mut all = self.databases.written().await;
        all.extend(self.salesforce.lock().unwrap().written.clone());
        all.extend(self.hubspot.lock().unwrap().written.clone());
        all.extend(self.late.lock().unwrap().written.clone());
        all.extend(self.payments.lock().unwrap().written.clone());
        all
    }

    /// Waits until people were notified of an event for this many intents.
    pub(super) async fn told(&self, event: &str, count: u64) {
        eventually(&format!("{count} intents are notified: {event}"), || async {
            (self.slack.lock().unwrap().told(event) >= count).then_some(())
        })
        .await;
    }
}
