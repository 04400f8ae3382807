//! `qgate quota …` and `qgate agent top`: what agents may send, and what they do send.

use std::collections::BTreeMap;

use clap::{Args, Subcommand};
use client::{ReleasedForm, Request, TypedBody};
use qgate_terminal::failure::{Exit, Outcome};
use qgate_terminal::global::Global;
use qgate_terminal::names::{self, Names};
use qgate_terminal::output::{Column, bytes, cell, note};
use serde_json::json;

const SET: &[Column<Row>] = &[
    ("scope", |row| cell(&row.quota.scope)),
    ("of", |row| cell(&row.quota.agent).or_else(|| cell(&row.quota.owner))),
    ("requests/s", |row| used_of(row.used.requests, row.quota.requests_per_second, count)),
    ("bytes/s", |row| used_of(row.used.bytes, row.quota.bytes_per_second, bytes)),
    ("intents/day", |row| used_of(row.used.intents, row.quota.intents_per_day, count)),
    ("stored bytes/day", |row| {
        used_of(row.used.stored_bytes, row.quota.stored_bytes_per_day, bytes)
    }),
];

const TOP: &[Column<TypedBody<api::TopAgent>>] = &[
    ("agent", |row| cell(&row.data.id)),
    ("name", |row| cell(&row.data.name)),
    ("owner", |row| cell(&row.data.owner)),
    ("namespace", |row| cell(&row.data.namespace)),
    ("requests", |row| cell(&row.data.requests)),
    ("bytes", |row| bytes(row.data.bytes)),
    ("refused", |row| cell(&row.data.refused)),
];

const COUNTS: [&str; 3] = ["requests", "bytes", "refused"];

struct Row {
    quota: api::Quota,
    used: Used,
}

/// The use of each limit, in the unit of that limit.
#[derive(Default)]
struct Used {
    requests: Option<u64>,
    bytes: Option<u64>,
    intents: Option<u64>,
    stored_bytes: Option<u64>,
}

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
    let body = api::QuotaRequest {
        agent: subject.agent,
        owner: subject.owner,
        namespace: subject.namespace,
        requests_per_second: limits.requests_per_second,
        bytes_per_second: limits.bytes_per_second,
        intents_per_day: limits.intents_per_day,
        stored_bytes_per_day: limits.stored_bytes_per_day,
    };
    let request = Request::put(&["v1", "quotas"], &body.released_form());
    let TypedBody { data: mut quota, body } = client.fetch::<api::Quota>(request).await?;
    Names::new(&client, output).replace(&mut quota.agent).await;
    output.fields(&body, &Row { quota, used: Used::default() }, SET);
    Ok(Exit::Done)
}

async fn list(global: &Global, mut args: ListArgs) -> Outcome {
    let (client, output) = (global.client()?, global.output());
    names::resolve(&client, &mut args.agent).await?;

    let request = Request::get(&["v1", "quotas"])
        .query_if("agent", args.agent)
        .query_if("namespace", args.namespace);
    let TypedBody { data, body } = client.fetch::<api::QuotaList>(request).await?;
    let defaults = data.defaults.into_iter().map(|quota| Row {
        quota: api::Quota { owner: Some("each, by policy".into()), ..quota },
        used: Used::default(),
    });
    let mut rows: Vec<_> = data.quotas.into_iter().map(with_use).chain(defaults).collect();
    Names::new(&client, output).replace(rows.iter_mut().flat_map(|row| &mut row.quota.agent)).await;
    output.rows(&body, &rows, SET);
    Ok(Exit::Done)
}

/// Rates are the average of the last minute at the answering node.
fn with_use(usage: api::QuotaUsage) -> Row {
    let used = Used {
        requests: Some(usage.requests_last_minute.div_ceil(60)),
        bytes: Some(usage.bytes_last_minute.div_ceil(60)),
        intents: usage.intents_today,
        stored_bytes: usage.stored_bytes_today,
    };
    Row { quota: usage.quota, used }
}

fn used_of(
    used: Option<u64>,
    limit: Option<u64>,
    show: fn(Option<u64>) -> Option<String>,
) -> Option<String> {
    let limit = show(limit)?;
    Some(match show(used) {
        Some(used) => format!("{used} of {limit}"),
        None => limit,
    })
}

fn count(number: Option<u64>) -> Option<String> {
    cell(&number)
}

/// The counts in the order of [`COUNTS`].
fn counts(agent: &api::TopAgent) -> [u64; 3] {
    [agent.requests, agent.bytes, agent.refused]
}

/// Runs `qgate agent top`.
pub(crate) async fn top(global: &Global, TopArgs { by, limit }: TopArgs) -> Outcome {
    let (mut nodes, mut failure) = (BTreeMap::new(), None);
    for endpoint in global.endpoints()? {
        let request =
            Request::get(&["v1", "agents", "top"]).query("by", by.as_str()).query("limit", "1000");
        let name = endpoint.to_string();
        match global.client_of(vec![endpoint])?.fetch::<api::TopAgents>(request).await {
            Ok(mut answer) => {
                nodes.insert(answer.data.node_id, answer.take_rows());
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
    let mut agents = BTreeMap::new();
    for row in nodes.values().flatten() {
        let add = |TypedBody { data: sum, body }: &mut TypedBody<api::TopAgent>| {
            sum.requests = sum.requests.saturating_add(row.data.requests);
            sum.bytes = sum.bytes.saturating_add(row.data.bytes);
            sum.refused = sum.refused.saturating_add(row.data.refused);
            for (name, count) in COUNTS.into_iter().zip(counts(sum)) {
                body[name] = count.into();
            }
        };
        let api::TopAgent { namespace, id, .. } = &row.data;
        agents
            .entry((namespace.is_none(), namespace, id))
            .and_modify(add)
            .or_insert_with(|| row.clone());
    }
    let mut agents: Vec<_> = agents.into_values().collect();
    let by = COUNTS.iter().position(|name| *name == by).unwrap_or_default();
    agents.sort_by_key(|row| std::cmp::Reverse(counts(&row.data)[by]));
    agents.truncate(limit);
    let nodes: Vec<u64> = nodes.into_keys().collect();
    let output = global.output();
    output.rows(&json!({ "nodes": nodes, "agents": agents }), &agents, TOP);
    output.say(&format!(
        "
in the last minute, at nodes {nodes:?}"
    ));
    Ok(Exit::Done)
}
