//! `qgate policy …`: start, check, test, apply, read and simulate policies.
//!
//! Invariant: what `lint` passes is what `apply` sends; both compile with the same code, and the
//! gate compiles it again.

use clap::{Args, Subcommand};
use client::{ApiResponse, Client, Request, Shape};
use policy::Problem;
use serde_json::{Value, json};

use crate::commands::policy_lint::LintArgs;
use crate::commands::simulate::SimulateArgs;
use crate::commands::{policy_lint, simulate};
use crate::policy_files::{Sources, shown};
use crate::policy_init::{self, InitArgs};
use crate::policy_tests::{self, TestArgs};
use crate::terminal::failure::{Exit, Failure, Outcome};
use crate::terminal::global::{Global, PolicyDirectory};
use crate::terminal::names::Names;
use crate::terminal::output::{Column, harmless, json as print_json, line, note};

const APPLIED: &[Column] = &[
    ("version", &["version"]),
    ("changed", &["changed"]),
    ("digest", &["digest"]),
    ("gates", &["gates"]),
    ("policies", &["policies"]),
];

const IN_FORCE: &[Column] = &[
    ("version", &["version"]),
    ("policies", &["policies"]),
    ("gates", &["gates"]),
    ("digest", &["digest"]),
    ("applied", &["applied_at"]),
    ("by", &["applied_by"]),
    ("from", &["origin"]),
];

/// Policies.
#[derive(Debug, Subcommand)]
pub(crate) enum PolicyCommand {
    Init(InitArgs),
    Lint(LintArgs),
    Test(TestArgs),
    Apply(ApplyArgs),
    /// List the active policies.
    #[command(after_help = "Example: qgate policy list")]
    List,
    Show(ShowArgs),
    Simulate(SimulateArgs),
}

/// Apply a directory of policies as one set, which replaces all others.
#[derive(Debug, Args)]
#[command(after_help = "Example: qgate policy apply policies --if-version 3")]
pub(crate) struct ApplyArgs {
    #[command(flatten)]
    policies: PolicyDirectory,
    /// Apply only if the active policies are still at this version, e.g. 3
    #[arg(long, value_name = "N")]
    if_version: Option<u64>,
}

/// Show one policy document as it was applied.
#[derive(Debug, Args)]
#[command(after_help = "Example: qgate policy show gates")]
pub(crate) struct ShowArgs {
    /// Id of the policy, which is its file name without the extension, e.g. gates
    id: String,
}

/// Runs `qgate policy …`.
pub(crate) async fn run(global: &Global, command: PolicyCommand) -> Outcome {
    match command {
        PolicyCommand::Init(args) => policy_init::run(global.output(), &args).await,
        PolicyCommand::Lint(args) => policy_lint::run(global.output(), &args),
        PolicyCommand::Test(args) => policy_tests::run(global, &args).await,
        PolicyCommand::Apply(args) => apply(global, &args).await,
        PolicyCommand::List => list(global).await,
        PolicyCommand::Show(args) => show(global, &args).await,
        PolicyCommand::Simulate(args) => simulate::run(global, args).await,
    }
}

/// Compiles a directory and reports its problems.
///
/// # Errors
/// A failure with every problem already printed on stderr.
pub(crate) fn checked(sources: &Sources) -> Result<policy::Compiled, Failure> {
    sources.compile().map_err(|problems| {
        problems.iter().for_each(|problem| note(&shown(problem)));
        let place = sources.directory.display();
        Failure::refused(format!("{} problem(s) in {place}; nothing was applied", problems.len()))
            .next(format!("correct the lines above, then run `qgate policy lint {place}`"))
    })
}

/// Applies a set that was checked, and shows the warnings that come with the answer, unless they
/// were shown before.
///
/// # Errors
/// Errors of the gate.
pub(crate) async fn apply_set(
    client: &Client,
    sources: &Sources,
    warnings: &[Problem],
    if_version: Option<u64>,
) -> Result<ApiResponse, Failure> {
    let body = json!({"policies": sources.documents()?});
    let mut request = Request::put(&["v1", "policies"], &body);
    if let Some(version) = if_version {
        request = request.header("If-Match", version.to_string());
    }
    let members = [("version", Shape::Number), ("digest", Shape::Text)];
    let answer = client.send(request.expecting(&members)).await?;
    warn(&answer.body, warnings);
    Ok(answer)
}

/// Shows the warnings of an answer, except those that were shown before.
pub(crate) fn warn(body: &Value, known: &[Problem]) {
    for warning in news(body, known) {
        note(&format!("warning: {}", harmless(&warning)));
    }
}

/// Warnings that only a gate can give, such as of too few reviewers.
fn news(body: &Value, known: &[Problem]) -> Vec<String> {
    let warnings = body["warnings"].as_array().map_or(&[][..], Vec::as_slice);
    let text = |warning: &Value, name: &str| warning[name].as_str().unwrap_or("-").to_owned();
    let is_new = |warning: &&Value| {
        known.iter().all(|known| Some(known.message.as_str()) != warning["message"].as_str())
    };
    let shown = |warning: &Value| {
        let (file, message) = (text(warning, "file"), text(warning, "message"));
        format!("{file}:{}: {message}", warning["line"])
    };
    warnings.iter().filter(is_new).map(shown).collect()
}

async fn apply(global: &Global, args: &ApplyArgs) -> Outcome {
    let sources = Sources::of_directory(&args.policies.directory)?;
    let compiled = checked(&sources)?;
    compiled.warnings.iter().for_each(|warning| note(&format!("warning: {}", shown(warning))));
    let answer =
        apply_set(&global.client()?, &sources, &compiled.warnings, args.if_version).await?;
    global.output().fields(&answer.body, APPLIED);
    if !sources.tests.is_empty() {
        let (count, command) = (sources.tests.len(), sources.test_command());
        note(&format!("{count} test file(s) were not applied; run them with `{command}`"));
    }
    Ok(Exit::Done)
}

async fn list(global: &Global) -> Outcome {
    let request = Request::get(&["v1", "policies"]);
    let request = request.expecting(&[("policies", Shape::List), ("version", Shape::Number)]);
    let (client, output) = (global.client()?, global.output());
    let mut answer = client.send(request).await?;
    Names::new(&client, output).replace(&mut answer.body, "/applied_by").await;
    output.fields(&answer.body, IN_FORCE);
    Ok(Exit::Done)
}

async fn show(global: &Global, args: &ShowArgs) -> Outcome {
    let request = Request::get(&["v1", "policies", &args.id]);
    let answer = global.client()?.send(request.expecting(&[("yaml", Shape::Text)])).await;
    let answer = answer.map_err(|error| {
        Failure::from(error).next_if_unknown("see which there are with `qgate policy list`")
    })?;
    match answer.text("yaml") {
        Some(yaml) if !global.output().is_json() => {
            yaml.lines().for_each(|text| line(&harmless(text)));
        }
        _ => print_json(&answer.body),
    }
    Ok(Exit::Done)
}
