//! `qgate policy …`: start, check, test, apply, read and simulate policies.
//!
//! Invariant: what `lint` passes is what `apply` sends; both compile with the same code, and the
//! gate compiles it again.

mod backtest;
mod changes;
mod dry_run;
pub(crate) mod history;
mod init;
mod lint;
pub(crate) mod losses;
mod simulate;
pub(crate) mod sources;
mod testing;

use clap::{Args, Subcommand};
use client::{Client, Request, TypedBody};
use qgate_terminal::failure::{Exit, Failure, Outcome};
use qgate_terminal::global::{Global, PolicyDirectory};
use qgate_terminal::names::Names;
use qgate_terminal::output::{Column, cell, harmless, json as print_json, line, note};
use qgate_terminal::shell;
use yaml_reader::Problem;

use crate::policy::init::InitArgs;
use crate::policy::lint::LintArgs;
use crate::policy::losses::{APPLY_AGAIN, Confirmed};
use crate::policy::simulate::SimulateArgs;
use crate::policy::sources::{Sources, shown};
use crate::policy::testing::TestArgs;

const APPLIED: &[Column<api::PoliciesApplied>] = &[
    ("version", |row| cell(&row.version)),
    ("changed", |row| cell(&row.changed)),
    ("digest", |row| cell(&row.digest)),
    ("gates", |row| cell(&row.gates)),
    ("in shadow", |row| cell(&Some(&row.shadow_gates).filter(|names| !names.is_empty()))),
    ("policies", |row| cell(&row.policies)),
];

const IN_FORCE: &[Column<api::PolicyList>] = &[
    ("version", |row| cell(&row.version)),
    ("policies", |row| cell(&row.policies)),
    ("gates", |row| cell(&row.gates)),
    ("in shadow", |row| cell(&Some(&row.shadow_gates).filter(|names| !names.is_empty()))),
    ("digest", |row| cell(&row.digest)),
    ("applied", |row| cell(&row.applied_at)),
    ("by", |row| cell(&row.applied_by)),
    ("from", |row| cell(&row.origin)),
];

/// Policies.
#[derive(Debug, Subcommand)]
pub(crate) enum PolicyCommand {
    Init(InitArgs),
    Lint(LintArgs),
    Test(TestArgs),
    Backtest(backtest::BacktestArgs),
    Apply(ApplyArgs),
    /// List the active policies.
    #[command(after_help = "Example: qgate policy list")]
    List,
    Show(ShowArgs),
    Diff(history::DiffArgs),
    Simulate(SimulateArgs),
}

/// Replace all active policies with the policies in a directory.
#[derive(Debug, Args)]
#[command(after_help = "Examples:\n  \
    qgate policy apply policies --dry-run\n  \
    qgate policy apply policies --if-version 3")]
pub(crate) struct ApplyArgs {
    #[command(flatten)]
    policies: PolicyDirectory,
    /// Apply only if the active policies are still at this version, e.g. 3
    #[arg(long, value_name = "N")]
    if_version: Option<u64>,
    /// Apply nothing. Show the difference from the active policies, how many open intents it would
    /// stop, and what it would have changed for the last 10,000 intents of the past week
    #[arg(long)]
    dry_run: bool,
    #[command(flatten)]
    confirmed: Confirmed,
}

impl ApplyArgs {
    /// Refuses what the options do not confirm.
    fn check_losses(&self, sources: &Sources, active: &[String], losses: &[String]) -> Outcome {
        let problems = self.confirmed.problems(sources, active, losses);
        if problems.is_empty() {
            return Ok(Exit::Done);
        }
        Err(refusal(sources, &problems).next(APPLY_AGAIN))
    }
}

/// Show one policy document as it was applied.
#[derive(Debug, Args)]
#[command(disable_version_flag = true, after_help = "Example: qgate policy show gates --version 3")]
pub(crate) struct ShowArgs {
    /// Id of the policy, which is its file name without the extension, e.g. gates
    id: String,
    /// Show the document as it was in this version of the policies, e.g. 3
    #[arg(long, value_name = "VERSION")]
    version: Option<u64>,
}

/// Runs `qgate policy …`.
pub(crate) async fn run(global: &Global, command: PolicyCommand) -> Outcome {
    match command {
        PolicyCommand::Init(args) => init::run(global, &args).await,
        PolicyCommand::Lint(args) => lint::run(global.output(), &args),
        PolicyCommand::Test(args) => testing::run(global, &args).await,
        PolicyCommand::Backtest(args) => backtest::run(global, &args).await,
        PolicyCommand::Apply(args) => apply(global, &args).await,
        PolicyCommand::List => list(global).await,
        PolicyCommand::Show(args) => show(global, &args).await,
        PolicyCommand::Diff(args) => history::run(global, &args).await,
        PolicyCommand::Simulate(args) => simulate::run(global, args).await,
    }
}

/// Compiles a directory and reports its problems.
///
/// # Errors
/// A failure with every problem already printed on stderr.
pub fn checked(sources: &Sources) -> Result<policy_compiler::Compiled, Failure> {
    sources.compile().map_err(|problems| {
        let place = shell::path(&sources.directory);
        refusal(sources, &problems)
            .next(format!("correct the lines above, then run `qgate policy lint {place}`"))
    })
}

/// Prints the problems, and returns the failure that counts them.
fn refusal(sources: &Sources, problems: &[Problem]) -> Failure {
    problems.iter().for_each(|problem| note(&shown(problem)));
    let place = shell::path(&sources.directory);
    Failure::refused(format!("{} problem(s) in {place}; nothing was applied", problems.len()))
}

/// Applies a set that was checked, and shows the warnings that come with the answer, unless they
/// were shown before.
///
/// # Errors
/// Errors of the gate.
pub async fn apply_set(
    client: &Client,
    sources: &Sources,
    warnings: &[Problem],
    if_version: Option<u64>,
) -> Result<TypedBody<api::PoliciesApplied>, Failure> {
    let body = api::PoliciesRequest { policies: sources.documents()?, ..Default::default() };
    let mut request = Request::put(&["v1", "policies"], &body);
    if let Some(version) = if_version {
        request = request.header("If-Match", version.to_string());
    }
    let answer = client.fetch::<api::PoliciesApplied>(request).await?;
    warn(&answer.data.warnings, warnings);
    Ok(answer)
}

/// Shows the warnings of an answer, except those that were shown before.
pub(crate) fn warn(warnings: &[api::Diagnostic], known: &[Problem]) {
    for api::Diagnostic { file, line, message, .. } in warnings {
        if known.iter().all(|known| known.message != *message) {
            note(&harmless(&format!("warning: {file}:{line}: {message}")));
        }
    }
}

async fn apply(global: &Global, args: &ApplyArgs) -> Outcome {
    let sources = Sources::of_directory(&args.policies.directory)?;
    let compiled = checked(&sources)?;
    compiled.warnings.iter().for_each(|warning| note(&format!("warning: {}", shown(warning))));
    let client = global.client()?;
    let active: api::PolicyList = client.get(&["v1", "policies"]).await?.read()?;
    let version = active.version;
    if let Some(expected) = args.if_version.filter(|expected| *expected != version) {
        let what = format!("the active policies are at version {version}, not {expected}");
        return Err(Failure::refused(what).next(format!("see `qgate policy diff --to {version}`")));
    }
    if args.dry_run {
        return dry_run::run(global, args, (&sources, &compiled), &active).await;
    }
    let policies = Some(sources.documents()?);
    let request = api::ConfigurationCheckRequest { policies, ..Default::default() };
    let check: api::ConfigurationCheck =
        client.post(&["v1", "configuration", "check"], &request).await?.read()?;
    args.check_losses(&sources, &active.policies, &check.losses)?;
    // The gate refuses the change if somebody else has made one since the check.
    let answer = apply_set(&client, &sources, &compiled.warnings, Some(version)).await?;
    global.output().answer(&answer, APPLIED);
    if !sources.tests.is_empty() {
        let (count, command) = (sources.tests.len(), sources.test_command());
        note(&format!("{count} test file(s) were not applied; run them with `{command}`"));
    }
    Ok(Exit::Done)
}

async fn list(global: &Global) -> Outcome {
    let request = Request::get(&["v1", "policies"]);
    let (client, output) = (global.client()?, global.output());
    let mut answer = client.fetch::<api::PolicyList>(request).await?;
    Names::new(&client, output).replace(&mut answer.data.applied_by).await;
    output.answer(&answer, IN_FORCE);
    Ok(Exit::Done)
}

async fn show(global: &Global, args: &ShowArgs) -> Outcome {
    let request = Request::get(&["v1", "policies", &args.id])
        .query_if("version", args.version.map(|version| version.to_string()));
    let answer = global.client()?.fetch::<api::Policy>(request).await;
    let answer = answer.map_err(|error| {
        Failure::from(error).next_if_unknown(match args.version {
            Some(_) => {
                "`qgate policy list` shows the newest version, and \
                        `qgate policy diff --to VERSION` what a version changed"
            }
            None => "see which there are with `qgate policy list`",
        })
    })?;
    if global.output().is_json() {
        print_json(&answer.body);
    } else {
        answer.data.yaml.lines().for_each(|text| line(&harmless(text)));
    }
    Ok(Exit::Done)
}
