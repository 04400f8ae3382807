//! `qgate intent resolve`: ends the doubt of one intent, or of all that match a filter.
//!
//! Invariant: a filter resolves only the intents that were counted and confirmed, each by a request
//! of its own. One that is resolved no longer matches, so running it again finishes the rest.

use std::collections::BTreeMap;
use std::io::{IsTerminal, stdin};
use std::time::Instant;

use clap::Args;
use client::{Client, Error, Request, Resolution};
use futures::{StreamExt, stream};
use qgate_terminal::failure::{Exit, Failure, Outcome};
use qgate_terminal::global::{Global, intent_id};
use qgate_terminal::output::{Column, Output, cell, harmless, json as print_json, note};
use serde_json::json;

use crate::audit::period::PeriodArgs;
use crate::intent::agreed;
use crate::intent::many::{self, AT_ONCE, PAUSE};
use crate::selection::MatchArgs;

/// Resources that people are shown with the count.
const RESOURCES_SHOWN: usize = 10;

const RESOLVED: &[Column<api::Resolved>] = &[
    ("intent", |row| cell(&row.intent_id)),
    ("phase", |row| cell(&row.phase)),
    ("effect", |row| cell(&row.effect)),
    ("reason", |row| cell(&row.reason)),
];

/// Record the real outcome of writes whose result is unknown (in doubt), after you have checked the
/// target. Give an intent's id, or a filter such as `--resource`.
#[derive(Debug, Args)]
#[command(
    group = MatchArgs::instead_of_intent(),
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
    #[command(flatten)]
    matching: MatchArgs,
    #[command(flatten)]
    period: PeriodArgs,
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
pub(crate) async fn run(global: &Global, args: ResolveArgs) -> Outcome {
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
    many::refuse_idempotency_key(global)?;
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
    args.matching.refuse_blanks(None, &args.period)?;
    let selection = args.matching.resolve(client, None, args.period.resolve()?).await?;
    let list = Request::get(&["v1", "intents"]).query("phase", "in_doubt").selection(&selection);
    let mut matches = Matches::default();
    let rows = many::collect(client, list, |row| Some((row.summary.id, row.summary.resource)));
    for (id, resource) in rows.await? {
        matches.ids.push(id);
        *matches.by_resource.entry(resource).or_default() += 1;
    }
    Ok(matches)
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
    many::within_quota(|| client.resolve(id, resolution)).await.map(drop)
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
