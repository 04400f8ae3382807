//! Whether an alert would reach somebody: Prometheus scrapes the nodes, evaluates the rules, and
//! has an Alertmanager. No alert is sent.

use client::{Client, Error, Request};
use serde_json::Value;

use crate::verify::report::{Finding, NotPassed, ensure};

/// The job that the rules select.
const JOB: &str = "quorum-gate";
/// Without these nobody learns of an outage; other rules may be left out.
const RULES: [&str; 3] = ["GateGone", "GateNodeDown", "GateNoLeader"];

/// Asks the Prometheus of a cluster with this many nodes.
pub(super) async fn check(prometheus: Option<&Client>, nodes: usize) -> Finding {
    let Some(prometheus) = prometheus else {
        return Err(NotPassed::NotTestable("name your Prometheus with --prometheus".into()));
    };
    let targets = ask(prometheus, "targets", Some(("state", "active"))).await?;
    let mut targets: Vec<&Value> = list(&targets["activeTargets"]).iter().collect();
    targets.retain(|target| target["labels"]["job"] == JOB);
    if let Some(down) = targets.iter().find(|target| target["health"] == "down") {
        let (url, why) = (text(&down["scrapeUrl"]), text(&down["lastError"]));
        return Err(NotPassed::Failed(format!("Prometheus cannot scrape {url}: {why}")));
    }
    let up = targets.iter().filter(|target| target["health"] == "up").count();
    ensure!(up >= nodes, "Prometheus scrapes {up} of {nodes} nodes as job {JOB}");

    let groups = ask(prometheus, "rules", Some(("type", "alert"))).await?;
    let rules = list(&groups["groups"]).iter().flat_map(|group| list(&group["rules"]));
    let rules: Vec<&Value> = rules.filter(|rule| text(&rule["name"]).starts_with("Gate")).collect();
    for name in RULES {
        let is_loaded = rules.iter().any(|rule| rule["name"] == name);
        ensure!(is_loaded, "Prometheus lacks the rule {name}: load deploy/prometheus/alerts.yml");
    }
    for rule in &rules {
        let (name, why) = (text(&rule["name"]), text(&rule["lastError"]));
        ensure!(rule["health"] != "err", "the rule {name} cannot be evaluated: {why}");
    }

    let managers = ask(prometheus, "alertmanagers", None).await?;
    let managers = list(&managers["activeAlertmanagers"]).len();
    ensure!(managers > 0, "Prometheus has no Alertmanager, so its alerts reach nobody");
    let rules = rules.len();
    Ok(format!(
        "Prometheus scrapes {up} nodes, has {rules} rules and knows {managers} Alertmanager(s); \
         no alert was sent"
    ))
}

/// A successful answer of Prometheus.
#[derive(serde::Deserialize)]
struct Envelope {
    data: Value,
}

/// The `data` of a route of Prometheus's HTTP API.
async fn ask(
    prometheus: &Client,
    route: &str,
    filter: Option<(&str, &str)>,
) -> Result<Value, NotPassed> {
    let request = Request::get(&["api", "v1", route]);
    let request = filter.into_iter().fold(request, |all, (name, value)| all.query(name, value));
    match prometheus.send(request).await.and_then(|answer| answer.read()) {
        Ok(Envelope { data }) => Ok(data),
        Err(Error::NotAGate { endpoint, what }) => {
            Err(NotPassed::Failed(format!("{endpoint} did not respond like Prometheus: {what}")))
        }
        Err(error) => Err(NotPassed::Failed(format!("Prometheus: {error}"))),
    }
}

fn text(value: &Value) -> &str {
    value.as_str().unwrap_or_default()
}

fn list(value: &Value) -> &[Value] {
    value.as_array().map_or(&[], Vec::as_slice)
}
