//! `qgate intent resolve`: ends the doubt of one intent, or of all that match a filter.
//!
//! Invariant: a filter resolves only the intents that were counted and confirmed, each by a request
//! of its own. One that is resolved no longer matches, so running it again finishes the rest.

use std::collections::BTreeMap;
use std::io::{IsTerminal, stdin};
use std::time::{Duration, Instant};

use audit_json::times::{TimeError, read_time};
use clap::{ArgGroup, Args};
use client::{Client, Error, Request, Resolution};
use futures::{StreamExt, stream};
use jiff::Timestamp;
use qgate_terminal::failure::{Exit, Failure, Outcome};
use qgate_terminal::global::{Global, intent_id};
use qgate_terminal::names;
use qgate_terminal::output::{Column, Output, cell, harmless, json as print_json, note};
use serde_json::json;
use types::limits::PAGE_ROWS_MAX;

use crate::intent::agreed;

/// Requests in flight. They share entries of the log, and hide the round trips between regions.
const AT_ONCE: usize = 128;
/// Intents of one run.
const MATCHES_MAX: usize = 1_000_000;
/// Resources that people are shown with the count.
const RESOURCES_SHOWN: usize = 10;
/// The interval between lines of progress, and between tries after a 429.
const PAUSE: Duration = Duration::from_secs(1);
/// Tries of one intent while the answer is 429.
const TRIES_MAX: u32 = 30;

const RESOLVED: &[Column<api::Resolved>] = &[
    ("intent", |row| cell(&row.intent_id)),
    ("status", |row| cell(&row.status)),
    ("phase", |row| cell(&row.phase)),
    ("effect", |row| cell(&row.effect)),
    ("reason", |row| cell(&row.reason)),
];

/// Record the real outcome of writes whose result is unknown (in doubt), after you have checked the
/// target. Give an intent's id, or a filter such as `--resource`.
#[derive(Debug, Args)]
#[command(
    group = ArgGroup::new("filter").multiple(true).conflicts_with("intent"),
    after_help = "Examples:\n  \
    qgate intent resolve int_2c2846cac3071a90 --outcome succeeded --reason 'the call is listed'\n  \
    qgate intent resolve --resource 'crm.*' --until 2026-11-22T12:00:00Z --dry-run\n  \
    qgate intent resolve --all --outcome failed --effect none --reason 'never sent' --count 847\n\n\
    With a filter, you are asked to confirm the number of matches. In a script, pass --count.\n\
    If the command is interrupted, run it again. It skips intents that are already resolved."
)]
pub(crate) struct ResolveArgs {
    /// Id of the intent, e.g. int_2c2846cac3071a90
    #[arg(value_name = "INTENT", value_parser = intent_id, required_unless_present = "filter",
        conflicts_with_all = ["dry_run", "count", "yes"])]
    intent: Option<String>,
    /// Outcome that you found at the target, e.g. failed
    #[arg(long, value_parser = ["succeeded", "failed"], required_unless_present = "dry_run")]
    outcome: Option<String>,
    /// How much a failed execution changed at the target, e.g. none. The default is `unknown`. Only
    /// `none` lets the same write be submitted again immediately without counting as a duplicate
    #[arg(long, value_parser = ["none", "partial", "unknown"])]
    effect: Option<String>,
    /// How you determined the outcome, for the audit log, e.g. 'the provider lists no such call'
    #[arg(long, value_name = "TEXT", required_unless_present = "dry_run")]
    reason: Option<String>,
    /// Resolve all intents in the namespace that are in doubt
    #[arg(long, group = "filter")]
    all: bool,
    /// Resolve the in-doubt intents of this agent, by name or id, e.g. crm-bot
    #[arg(long, group = "filter")]
    agent: Option<String>,
    /// Resolve the in-doubt intents for this resource, by name or pattern, e.g. 'crm.*'
    #[arg(long, group = "filter")]
    resource: Option<String>,
    /// Resolve the in-doubt intents submitted at or after this time, e.g. 2026-11-22T12:00:00Z
    #[arg(long, group = "filter", value_name = "TIME", value_parser = time)]
    since: Option<Timestamp>,
    /// Resolve the in-doubt intents submitted before this time, e.g. 2026-11-23
    #[arg(long, group = "filter", value_name = "TIME", value_parser = time)]
    until: Option<Timestamp>,
    /// Count the matching intents without resolving them
    #[arg(long)]
    dry_run: bool,
    /// Resolve without a prompt, but only if exactly this many intents match, e.g. 847
    #[arg(long, value_name = "N")]
    count: Option<usize>,
    /// Resolve all matching intents without a prompt
    #[arg(long, conflicts_with = "count")]
    yes: bool,
}

/// The intents in doubt that match.
#[derive(Default)]
struct Matches {
    /// Newest first.
    ids: Vec<String>,
    by_resource: BTreeMap<String, usize>,
}

/// What became of them.
#[derive(Default)]
struct Tally {
    resolved: usize,
    /// Reported or resolved by somebody else since they were counted.
    ended_meanwhile: usize,
    /// The caller submitted them.
    own: usize,
}

/// Runs `qgate intent resolve`.
pub(crate) async fn run(global: &Global, mut args: ResolveArgs) -> Outcome {
    let succeeded = args.outcome.as_deref() == Some("succeeded");
    if succeeded && args.effect.is_some() {
        let what = "--effect is for failures; a success has its full effect";
        return Err(Failure::usage(what).next("leave --effect out, or use --outcome failed"));
    }
    let reason = args.reason.clone().unwrap_or_default();
    let resolution = Resolution { succeeded, effect: args.effect.clone(), reason };
    let (client, output) = (global.client()?, global.output());
    if let Some(id) = &args.intent {
        output.answer(&client.resolve(id, &resolution).await?.typed()?, RESOLVED);
        return Ok(Exit::Done);
    }
    if global.idempotency_key.is_some() {
        let what = "--idempotency-key names one change, and a filter makes many";
        return Err(Failure::usage(what).next("run it without: a filter is safe to repeat"));
    }
    names::resolve(&client, &mut args.agent).await?;
    let matches = find(&client, &args).await?;
    show_count(output, &matches);
    let mut tally = Tally::default();
    let mut ended = Ok(());
    if !args.dry_run && !matches.ids.is_empty() {
        confirm(&args, output, matches.ids.len())?;
        ended = resolve_all(&client, &matches.ids, &resolution, &mut tally).await;
        output.say(&tally.shown(matches.ids.len()));
    }
    if output.is_json() {
        print_json(&json!({
            "matched": matches.ids.len(), "by_resource": matches.by_resource,
            "resolved": tally.resolved, "ended_meanwhile": tally.ended_meanwhile,
            "refused": tally.own,
        }));
    }
    ended?;
    if tally.own > 0 {
        let what = format!("{} stay in doubt, since you asked for them yourself", tally.own);
        return Err(Failure::refused(what).next("ask another reviewer to run the same command"));
    }
    Ok(Exit::Done)
}

async fn find(client: &Client, args: &ResolveArgs) -> Result<Matches, Failure> {
    let (mut matches, mut before) = (Matches::default(), None::<String>);
    loop {
        // The list of a phase is quick, that of an agent passes over all of its other intents.
        let request = Request::get(&["v1", "intents"])
            .query("phase", "in_doubt")
            .query("limit", PAGE_ROWS_MAX.to_string())
            .query_if("before", before.as_deref());
        let page: api::IntentList = client.fetch(request).await?.data;
        let rows = page.intents.iter().map(|row| &row.summary);
        for (id, resource) in rows.filter_map(|row| args.matched(row)) {
            matches.ids.push(id.to_owned());
            *matches.by_resource.entry(resource.to_owned()).or_default() += 1;
        }
        if matches.ids.len() > MATCHES_MAX {
            let what = format!("more than {MATCHES_MAX} intents match; nothing was resolved");
            return Err(Failure::usage(what).next("divide them with --since and --until"));
        }
        match page.next.as_deref() {
            Some(next) if Some(next) != before.as_deref() => before = Some(next.to_owned()),
            _ => return Ok(matches),
        }
    }
}

impl ResolveArgs {
    /// Id and resource of a row of the list, if it matches.
    fn matched<'r>(&self, row: &'r api::IntentSummary) -> Option<(&'r str, &'r str)> {
        let (id, resource) = (row.id.as_str(), row.resource.as_str());
        let at: Timestamp = row.created_at.parse().ok()?;
        let fits = self.agent.as_deref().is_none_or(|agent| row.sender_agent_id == agent)
            && self.resource.as_deref().is_none_or(|glob| types::glob::matches(glob, resource))
            && self.since.is_none_or(|since| since <= at)
            && self.until.is_none_or(|until| at < until);
        fits.then_some((id, resource))
    }
}

fn show_count(output: Output, matches: &Matches) {
    output.say(&format!("{} in doubt match", matches.ids.len()));
    let mut resources: Vec<_> = matches.by_resource.iter().collect();
    resources.sort_by_key(|(_, count)| std::cmp::Reverse(**count));
    for (resource, count) in resources.iter().take(RESOURCES_SHOWN) {
        output.say(&format!("{count:>9}  {}", harmless(resource)));
    }
    if resources.len() > RESOURCES_SHOWN {
        output.say(&format!("... {} more resources", resources.len() - RESOURCES_SHOWN));
    }
}

fn confirm(args: &ResolveArgs, output: Output, found: usize) -> Result<(), Failure> {
    let next = format!("if that is right, run it again with --count {found}");
    match args.count {
        Some(count) if count == found => Ok(()),
        Some(count) => {
            let what = format!("{found} match, not {count}: nothing was resolved");
            Err(Failure::refused(what).next(next))
        }
        None if args.yes => Ok(()),
        None if output.is_json() || !stdin().is_terminal() => {
            let what = format!("{found} match, and nobody confirmed it: nothing was resolved");
            Err(Failure::usage(what).next(next))
        }
        None => {
            let outcome = args.outcome.as_deref().unwrap_or_default();
            let question = format!("Resolve all {found} as {outcome}? This cannot be undone.");
            let is_agreed = agreed(&question, &mut stdin().lock());
            is_agreed.then_some(()).ok_or_else(|| Failure::refused("nothing was resolved"))
        }
    }
}

/// Oldest first, until all are done or the first error that would befall the others too.
async fn resolve_all(
    client: &Client,
    ids: &[String],
    resolution: &Resolution,
    tally: &mut Tally,
) -> Result<(), Failure> {
    let requests = stream::iter(ids.iter().rev()).map(|id| resolve_one(client, id, resolution));
    let (mut answers, mut shown_at) = (requests.buffer_unordered(AT_ONCE), Instant::now());
    while let Some(answer) = answers.next().await {
        match answer {
            Ok(()) => tally.resolved += 1,
            Err(Error::Refused(refusal)) if refusal.is("not_in_doubt") => {
                tally.ended_meanwhile += 1;
            }
            Err(Error::Refused(refusal)) if refusal.is("self_approval") => tally.own += 1,
            Err(error @ Error::Refused(_)) => return Err(error.into()),
            Err(error) => {
                let next = "run it again, without --count: it counts what is left";
                return Err(Failure::from(error).next(next));
            }
        }
        if shown_at.elapsed() >= PAUSE {
            note(&tally.shown(ids.len()));
            shown_at = Instant::now();
        }
    }
    Ok(())
}

async fn resolve_one(client: &Client, id: &str, resolution: &Resolution) -> Result<(), Error> {
    let mut tries = 1;
    loop {
        match client.resolve(id, resolution).await {
            Err(Error::Refused(refusal)) if refusal.status == 429 && tries < TRIES_MAX => {
                tries += 1;
                tokio::time::sleep(PAUSE).await;
            }
            other => return other.map(drop),
        }
    }
}

impl Tally {
    fn shown(&self, all: usize) -> String {
        let resolved = format!("{} of {all} resolved", self.resolved);
        match self.ended_meanwhile {
            0 => resolved,
            ended => format!("{resolved}, {ended} had ended meanwhile"),
        }
    }
}

/// A time with its zone, or a day, which begins at midnight UTC.
fn time(text: &str) -> Result<Timestamp, String> {
    let parsed = text.parse().or_else(|_| format!("{text}T00:00:00Z").parse());
    parsed.map_err(|_| read_time(text).err().unwrap_or(TimeError::Malformed).to_string())
}
