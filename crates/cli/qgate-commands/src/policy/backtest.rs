//! `qgate policy backtest`: what the policies in a directory would have decided about past intents.
//!
//! The backtest runs on a node, so that payloads never leave the cluster. It prefers a follower,
//! since the leader has the most other work.

use std::time::{Duration, Instant};

use clap::Args;
use client::{Client, Endpoint, Request, TypedBody, decode};
use futures::future::join_all;
use policy_compiler::Compiled;
use qgate_terminal::failure::{Exit, Failure, Outcome};
use qgate_terminal::global::{Global, PolicyDirectory};
use qgate_terminal::output::{harmless, json, note};

use super::{changes, checked, warn};
use crate::audit::period::PeriodArgs;
use crate::policy::sources::{Sources, shown};

/// How long an endpoint has to say whether it leads.
const ROLE_WAIT: Duration = Duration::from_secs(2);
/// The time between two lines of progress.
const PROGRESS_EVERY: Duration = Duration::from_secs(5);

/// Judge past intents by the policies in a directory, and show which decisions would change.
///
/// Nothing is applied or written. Without --since, the period is the last 30 days.
#[derive(Debug, Args)]
#[command(after_help = "Examples:\n  \
    qgate policy backtest policies --since 30d\n  \
    qgate policy backtest policies --since 2026-11-01 --until 2026-12-01 --json")]
pub(crate) struct BacktestArgs {
    #[command(flatten)]
    policies: PolicyDirectory,
    #[command(flatten)]
    period: PeriodArgs,
}

/// Runs `qgate policy backtest`.
pub(super) async fn run(global: &Global, args: &BacktestArgs) -> Outcome {
    let sources = Sources::from_path(&args.policies.directory)?;
    let compiled = checked(&sources)?;
    compiled.warnings.iter().for_each(|warning| note(&format!("warning: {}", shown(warning))));
    let period = args.period.resolve()?;
    let request = api::BacktestRequest {
        policies: sources.documents()?,
        since: period.since,
        until: period.until,
        last: None,
    };
    let result = ask(global, &request, &compiled).await?;
    warn(&result.data.problems, &[]);
    if global.output().is_json() {
        json(&result.body);
    } else {
        changes::print(&result.data, &args.period.zone());
    }
    Ok(Exit::Done)
}

/// Runs a backtest on a node, and shows its progress.
pub(super) async fn ask(
    global: &Global,
    request: &api::BacktestRequest,
    compiled: &Compiled,
) -> Result<TypedBody<api::Backtest>, Failure> {
    let (client, output) = (followers_first(global).await?, global.output());
    let mut events = client.events(Request::post(&["v1", "policies", "backtest"], request));
    let mut reported = None::<Instant>;
    let result: TypedBody<api::Backtest> = loop {
        let event = events.next().await?;
        match event.name.as_str() {
            "result" => break TypedBody { data: decode(&event.data)?, body: event.data },
            "error" => return Err(Failure::refused(decode::<api::Problem>(&event.data)?.message)),
            "progress" if reported.is_none_or(|at| at.elapsed() >= PROGRESS_EVERY) => {
                output.remark(&progress(decode(&event.data)?));
                reported = Some(Instant::now());
            }
            _ => {}
        }
    };
    if let Some(since) = &result.data.live_since {
        output.remark(&harmless(&format!(
            "note: the history before {since} is archived; it is not judged, and budgets and \
             limits do not count it"
        )));
    }
    if result.data.on_leader {
        output.remark("note: this ran on the leader; to spare it, name a follower in --endpoint");
    }
    for gate in &compiled.set.shadow_gates {
        output.remark(&harmless(&format!(
            "note: the gate `{}` is in shadow mode and changes no decision; to see what it would \
             do, remove `mode: shadow`",
            gate.name
        )));
    }
    Ok(result)
}

fn progress(
    api::BacktestProgress { entries_done, entries_total }: api::BacktestProgress,
) -> String {
    match entries_total {
        Some(total) => format!("replayed {entries_done} of {total} audit entries"),
        None => "waiting for another backtest on this node to end".into(),
    }
}

/// A client that asks the endpoints that are known to be followers before the others.
async fn followers_first(global: &Global) -> Result<Client, Failure> {
    let endpoints = global.endpoints()?;
    if endpoints.len() == 1 {
        return global.client();
    }
    let follows = async |endpoint: &Endpoint| {
        let client = global.client_of(vec![endpoint.clone()]).ok()?;
        let status = client.fetch::<api::NodeList>(Request::get(&["v1", "nodes"]));
        let status = tokio::time::timeout(ROLE_WAIT, status).await.ok()?.ok()?.data;
        Some(status.leader_id? != status.node_id)
    };
    let roles = join_all(endpoints.iter().map(follows)).await;
    let mut ranked: Vec<_> = roles.into_iter().zip(endpoints).collect();
    ranked.sort_by_key(|(follows, _)| std::cmp::Reverse(*follows));
    global.client_of(ranked.into_iter().map(|(_, endpoint)| endpoint).collect())
}
