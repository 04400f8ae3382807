//! `qgate quota …` and `qgate agent top`: what agents may send, and what they do send.

use std::collections::BTreeMap;

use clap::{Args, Subcommand};
use client::{Request, Shape};
use serde_json::{Value, json};

use crate::terminal::failure::{Exit, Outcome};
use crate::terminal::global::Global;
use crate::terminal::names::{self, Names};
use crate::terminal::output::{Column, note, with_unit};

const SET: &[Column] = &[
    ("scope", &["scope"]),
    ("of", &["agent", "owner"]),
    ("requests/s", &["requests_per_second"]),
    ("bytes/s", &["bytes_per_second"]),
    ("intents/day", &["intents_per_day"]),
    ("stored bytes/day", &["stored_bytes_per_day"]),
];

const TOP: &[Column] = &[
    ("agent", &["id"]),
    ("name", &["name"]),
    ("owner", &["owner"]),
    ("namespace", &["namespace"]),
    ("requests", &["requests"]),
    ("bytes", &["bytes"]),
    ("refused", &["refused"]),
];

const COUNTS: [&str; 3] = ["requests", "bytes", "refused"];

/// Quotas.
#[derive(Debug, Subcommand)]
pub(crate) enum QuotaCommand {
    Set(SetArgs),
    /// Remove a quota set with `qgate quota set`, so that the policy's quota applies again.
    #[command(after_help = "Example: qgate quota remove --owner team-a")]
    Remove(Subject),
    List(ListArgs),
}

/// Set the quota of an agent, an owner or a namespace, replacing any earlier one.
#[derive(Debug, Args)]
#[command(after_help = "Example: qgate quota set --owner team-a --requests-per-second 50")]
pub(crate) struct SetArgs {
    #[command(flatten)]
    subject: Subject,
    #[command(flatten)]
    limits: Limits,
}

#[derive(Debug, Args)]
#[group(required = true, multiple = false)]
pub(crate) struct Subject {
    /// Agent that the quota applies to, by name or id, e.g. crm-bot
    #[arg(long, value_name = "AGENT")]
    agent: Option<String>,
    /// Owner whose agents share the quota, e.g. team-a
    #[arg(long)]
    owner: Option<String>,
    /// Namespace whose agents share the quota, e.g. default
    #[arg(long, value_name = "NAME")]
    namespace: Option<String>,
}

#[derive(Debug, Default, Args)]
#[group(required = true, multiple = true)]
struct Limits {
    /// Maximum requests per second at each node, e.g. 50
    #[arg(long, value_name = "N")]
    requests_per_second: Option<u64>,
    /// Maximum bytes of request bodies per second at each node, e.g. 1000000
    #[arg(long, value_name = "N")]
    bytes_per_second: Option<u64>,
    /// Maximum intents submitted per day (UTC) across the cluster, e.g. 10000
    #[arg(long, value_name = "N")]
    intents_per_day: Option<u64>,
    /// Maximum bytes of payloads and metadata stored per day, e.g. 100000000
    #[arg(long, value_name = "N")]
    stored_bytes_per_day: Option<u64>,
}

/// List the quotas and their current usage.
#[derive(Debug, Args)]
#[command(after_help = "Example: qgate quota list --agent agt_45c0f6b0910eccd2")]
pub(crate) struct ListArgs {
    /// Show all quotas that apply to this agent, by name or id, e.g. crm-bot
    #[arg(long, value_name = "AGENT")]
    agent: Option<String>,
    /// Show the quotas of this namespace instead of your own, e.g. team-b
    #[arg(long, value_name = "NAME")]
    namespace: Option<String>,
}

/// Show the busiest agents of the last minute, summed over the nodes given in --endpoint.
#[derive(Debug, Args)]
#[command(after_help = "Example: qgate agent top --by bytes")]
pub(crate) struct TopArgs {
    /// Column to sort by, e.g. bytes
    #[arg(long, default_value = "requests", value_parser = COUNTS)]
    by: String,
    /// Maximum number of rows to show, e.g. 50
    #[arg(long, value_name = "N", default_value_t = 20)]
    limit: usize,
}

/// Runs `qgate quota …`.
pub(crate) async fn run(global: &Global, command: QuotaCommand) -> Outcome {
    let (mut subject, limits) = match command {
        QuotaCommand::Set(args) => (args.subject, args.limits),
        QuotaCommand::Remove(subject) => (subject, Limits::default()),
        QuotaCommand::List(args) => return list(global, args).await,
    };
    let (client, output) = (global.client()?, global.output());
    names::resolve(&client, &mut subject.agent).await?;
    let body = json!({
        "agent": subject.agent, "owner": subject.owner, "namespace": subject.namespace,
        "requests_per_second": limits.requests_per_second,
        "bytes_per_second": limits.bytes_per_second,
        "intents_per_day": limits.intents_per_day,
        "stored_bytes_per_day": limits.stored_bytes_per_day,
    });
    let request = Request::put(&["v1", "quotas"], &body).expecting(&[("scope", Shape::Text)]);
    let mut body = client.send(request).await?.body;
    Names::new(&client, output).replace(&mut body, "/agent").await;
    output.fields(&body, SET);
    Ok(Exit::Done)
}

async fn list(global: &Global, mut args: ListArgs) -> Outcome {
    let (client, output) = (global.client()?, global.output());
    names::resolve(&client, &mut args.agent).await?;

    let request = Request::get(&["v1", "quotas"])
        .query_if("agent", args.agent)
        .query_if("namespace", args.namespace)
        .expecting(&[("quotas", Shape::List), ("defaults", Shape::List)]);
    let mut body = client.send(request).await?.body;
    if !output.is_json() {
        let rows = |list: &str| body[list].as_array().cloned().unwrap_or_default().into_iter();
        let defaults = rows("defaults").map(|mut row| {
            row["owner"] = "each, by policy".into();
            row
        });
        body["quotas"] = rows("quotas").map(with_use).chain(defaults).collect();
    }
    Names::new(&client, output).replace(&mut body["quotas"], "/agent").await;
    output.rows(&body, "quotas", SET);
    Ok(Exit::Done)
}

/// Each limit as "used of limit"; rates are the average of the last minute at the answering node.
fn with_use(mut row: Value) -> Value {
    let used = [("requests_last_minute", 60), ("bytes_last_minute", 60)];
    let used = used.into_iter().chain([("intents_today", 1), ("stored_bytes_today", 1)]);
    for (name, (count, seconds)) in types::Quota::NAMES.into_iter().zip(used) {
        if let (Some(limit), Some(count)) = (row[name].as_u64(), row[count].as_u64()) {
            let used = with_unit(name, count.div_ceil(seconds));
            row[name] = format!("{used} of {}", with_unit(name, limit)).into();
        }
    }
    row
}

/// Runs `qgate agent top`.
pub(crate) async fn top(global: &Global, TopArgs { by, limit }: TopArgs) -> Outcome {
    let (mut nodes, mut failure) = (BTreeMap::new(), None);
    for endpoint in global.endpoints()? {
        let request = Request::get(&["v1", "agents", "top"])
            .query("by", by.as_str())
            .query("limit", "1000")
            .expecting(&[("agents", Shape::List), ("node_id", Shape::Number)]);
        let name = endpoint.to_string();
        match global.client_of(vec![endpoint])?.send(request).await {
            Ok(mut answer) => {
                let node = answer.body["node_id"].as_u64().unwrap_or_default();
                nodes.insert(node, answer.body["agents"].take());
            }
            Err(error) => {
                note(&format!("{name} did not answer; its requests are missing"));
                failure = Some(error);
            }
        }
    }
    if let Some(error) = failure.filter(|_| nodes.is_empty()) {
        return Err(error.into());
    }
    let mut agents = BTreeMap::<String, Value>::new();
    for row in nodes.values().filter_map(Value::as_array).flatten() {
        let add = |sum: &mut Value| {
            for count in COUNTS {
                let both = [&sum[count], &row[count]].map(|part| part.as_u64().unwrap_or(0));
                sum[count] = both[0].saturating_add(both[1]).into();
            }
        };
        let id = format!("{} {}", row["namespace"], row["id"]);
        agents.entry(id).and_modify(add).or_insert_with(|| row.clone());
    }
    let mut agents: Vec<Value> = agents.into_values().collect();
    agents.sort_by_key(|row| std::cmp::Reverse(row[&by].as_u64()));
    agents.truncate(limit);
    let nodes: Vec<u64> = nodes.into_keys().collect();
    let output = global.output();
    output.rows(&json!({ "nodes": nodes, "agents": agents }), "agents", TOP);
    output.say(&format!(
        "
in the last minute, at nodes {nodes:?}"
    ));
    Ok(Exit::Done)
}
