//! `qgate policy apply --dry-run`: the difference from the active policies, and a short backtest.
//!
//! Promise: it changes nothing, and it fails if the command would fail without `--dry-run`.

use jiff::tz::TimeZone;
use jiff::{SignedDuration, Timestamp};
use policy_compiler::Compiled;
use qgate_terminal::failure::{Exit, Failure, Outcome};
use qgate_terminal::global::Global;
use qgate_terminal::output::{harmless, json, line, note};
use serde::Serialize;
use serde_json::Value;
use types::limits::BACKTEST_LAST_MAX;

use super::{ApplyArgs, backtest, changes, warn};
use crate::policy::history::{Files, files, unified};
use crate::policy::sources::Sources;

const PERIOD: SignedDuration = SignedDuration::from_hours(7 * 24);

#[derive(Serialize)]
struct DryRun<'a> {
    /// The active version, for `--if-version`.
    version: u64,
    /// In the unified format; empty if nothing would change.
    diff: &'a str,
    backtest: &'a Value,
}

/// Shows what applying these policies would do.
pub(super) async fn run(
    global: &Global,
    args: &ApplyArgs,
    (sources, compiled): (&Sources, &Compiled),
    active: &api::PolicyList,
) -> Outcome {
    let (client, output, version) = (global.client()?, global.output(), active.version);
    let policies = sources.documents()?;
    let text = |yaml: &Value| yaml.as_str().unwrap_or_default().to_owned();
    let new: Files = policies.iter().map(|(id, yaml)| (format!("{id}.yaml"), text(yaml))).collect();
    let diff = unified((&version.to_string(), &files(&client, version).await?), ("new", &new));
    if diff.is_empty() {
        output.say(&format!("The files are the same as version {version}."));
    }
    diff.lines().for_each(|text| output.say(&harmless(text)));

    let since = Some(format!("{:.3}", Timestamp::now() - PERIOD));
    let request =
        api::BacktestRequest { policies, since, until: None, last: Some(BACKTEST_LAST_MAX) };
    let result = backtest::ask(global, &request, compiled).await?;
    warn(&result.data.warnings, &compiled.warnings);
    if output.is_json() {
        json(&serde_json::json!(DryRun { version, diff: &diff, backtest: &result.body }));
    } else {
        line("");
        changes::print(&result.data, &TimeZone::UTC);
    }
    for api::Diagnostic { file, line, message, .. } in &result.data.problems {
        note(&harmless(&format!("{file}:{line}: {message}")));
    }
    if !result.data.problems.is_empty() {
        return Err(Failure::refused("the cluster would refuse these policies"));
    }
    args.check_losses(sources, &active.policies, &result.data.losses)?;
    output.remark(&format!(
        "nothing was applied; to apply exactly this change, replace --dry-run with --if-version \
         {version}"
    ));
    Ok(Exit::Done)
}
