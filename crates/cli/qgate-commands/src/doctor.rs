//! `qgate doctor`: has the gate try its configuration, and prints each problem with its cure.

use std::time::Duration;

use api::{CheckResult, DoctorCheck, DoctorReport, DoctorRequest};
use clap::Args;
use client::{Client, Error, Request, TypedBody};
use qgate_terminal::failure::{Exit, Outcome};
use qgate_terminal::global::Global;
use qgate_terminal::output::{harmless, json as print_json, line, note};
use types::words::counted;

/// Longer than the gate waits for its slowest voter.
const PATIENCE: Duration = Duration::from_secs(60);

/// Try the configuration from every voter, and show each problem with its cure. It writes to no
/// target.
#[derive(Debug, Args)]
#[command(after_help = "Examples:\n  \
    qgate doctor\n  \
    qgate doctor --channel ops --send-test\n\n\
    It checks address rules, secrets, TLS, logins and database grants, the channels and sinks,\n\
    the number of reviewers, and the backup. It needs the API key of an admin or an operator.\n\n\
    Exits with 0 if there is no problem, and with 1 otherwise.")]
pub(crate) struct DoctorArgs {
    /// Check only this destination (repeatable), e.g. crm.contacts
    #[arg(long = "destination", value_name = "NAME")]
    destinations: Vec<String>,
    /// Check only this channel (repeatable), e.g. ops
    #[arg(long = "channel", value_name = "NAME")]
    channels: Vec<String>,
    /// Check only this sink (repeatable), e.g. siem
    #[arg(long = "sink", value_name = "NAME")]
    sinks: Vec<String>,
    /// Send one test message through each channel that is checked
    #[arg(long)]
    send_test: bool,
    /// Also exit with 1 if there is a warning
    #[arg(long)]
    strict: bool,
}

/// The kind of a thing that a command has changed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Changed {
    /// A group that was put or deleted. Its name is ignored.
    Group,
    /// A destination that was put.
    Destination,
    /// A channel that was put.
    Channel,
    /// A sink that was put.
    Sink,
    /// The policies. The name is ignored.
    Policies,
}

/// Runs `qgate doctor`.
pub(crate) async fn run(global: &Global, args: DoctorArgs) -> Outcome {
    let DoctorArgs { destinations, channels, sinks, send_test, strict } = args;
    let send_test = send_test.then_some(true);
    let request = DoctorRequest { destinations, channels, sinks, send_test, ..Default::default() };
    let (client, is_json) = (global.client()?, global.output().is_json());
    if !is_json {
        note("Checking from every voter, which takes less than a minute");
    }
    let TypedBody { data: report, body } = ask(&client, &request).await?;
    if is_json {
        print_json(&body);
    } else {
        report_lines(&report).iter().for_each(|text| line(&harmless(text)));
    }
    let has_failed = report.problems > 0 || strict && report.warnings > 0;
    Ok(if has_failed { Exit::Refused } else { Exit::Done })
}

/// Prints on stderr the problems and warnings that `qgate doctor` has for some changed things.
///
/// The change is made already, so this never fails.
pub(crate) async fn warn_about_changes(client: &Client, changed: &[(Changed, &str)]) {
    let mut request = DoctorRequest::default();
    for (kind, name) in changed {
        match kind {
            Changed::Destination => request.destinations.push((*name).to_owned()),
            Changed::Channel => request.channels.push((*name).to_owned()),
            Changed::Sink => request.sinks.push((*name).to_owned()),
            Changed::Group => request.reviewers = Some(true),
            Changed::Policies => (request.reviewers, request.lookups) = (Some(true), Some(true)),
        }
    }
    if changed.is_empty() {
        return;
    }
    let lines = match ask(client, &request).await {
        Ok(answer) => warning_lines(&answer.data),
        Err(error) => vec![format!("warning: `qgate doctor` could not try the change: {error}")],
    };
    lines.iter().for_each(|text| note(&harmless(text)));
}

async fn ask(client: &Client, request: &DoctorRequest) -> Result<TypedBody<DoctorReport>, Error> {
    client.fetch(Request::post(&["v1", "doctor"], request).patience(PATIENCE)).await
}

/// No line is wrapped, so that SQL can be copied as it is.
fn report_lines(report: &DoctorReport) -> Vec<String> {
    let mut lines = Vec::new();
    for checks in report.checks.chunk_by(|one, next| subject(one) == subject(next)) {
        lines.push(subject(&checks[0]));
        let mut groups = grouped(report, checks.iter());
        groups.sort_by_key(|(check, _)| match check.result {
            CheckResult::Ok => 0,
            CheckResult::NotTried => 2,
            _ => 1,
        });
        for (check, names) in groups {
            let result = check.result.as_str().replace('_', " ");
            lines.push(format!("  {result:<11}{}", finding(report, check, &names)));
            lines.extend(cure_lines(check).map(|text| format!("{:13}{text}", "")));
        }
        lines.push(String::new());
    }
    lines.push(format!(
        "{}, {}, {} not tried",
        counted(report.problems, "problem"),
        counted(report.warnings, "warning"),
        counted(report.not_tried, "check"),
    ));
    lines
}

fn warning_lines(report: &DoctorReport) -> Vec<String> {
    let needs_cure = |check: &&DoctorCheck| check.cure.is_some();
    let mut lines = Vec::new();
    for checks in report.checks.chunk_by(|one, next| subject(one) == subject(next)) {
        for check in checks.iter().filter(needs_cure) {
            let finding = finding(report, check, &[&check.check]);
            lines.push(format!("warning: {}: {finding}", subject(check)));
            lines.extend(cure_lines(check).map(|text| format!("  {text}")));
        }
        if checks.iter().any(|check| check.result == CheckResult::Problem) {
            let skipped = checks.iter().filter(|check| check.result == CheckResult::NotTried);
            for (check, names) in grouped(report, skipped) {
                lines.push(format!("  not tried: {}", finding(report, check, &names)));
            }
        }
    }
    lines
}

/// Joins the checks that differ only in their names.
fn grouped<'c>(
    report: &DoctorReport,
    checks: impl Iterator<Item = &'c DoctorCheck>,
) -> Vec<(&'c DoctorCheck, Vec<&'c str>)> {
    let mut groups: Vec<(&DoctorCheck, Vec<&str>)> = Vec::new();
    for check in checks {
        let is_alike = |first: &DoctorCheck| {
            (&first.result, &first.cure, &first.sql) == (&check.result, &check.cure, &check.sql)
                && finding(report, first, &[]) == finding(report, check, &[])
        };
        match groups.iter_mut().find(|(first, _)| is_alike(first)) {
            Some((_, names)) => names.push(&check.check),
            None => groups.push((check, vec![check.check.as_str()])),
        }
    }
    groups
}

fn subject(check: &DoctorCheck) -> String {
    match &check.name {
        Some(name) => format!("{} {name}", check.kind),
        None => check.kind.clone(),
    }
}

/// The names of the checks, the nodes unless they are all voters, and the message.
fn finding(report: &DoctorReport, check: &DoctorCheck, names: &[&str]) -> String {
    let mut text = names.join(", ").replace('_', " ");
    if !check.nodes.is_empty() && check.nodes != report.voters {
        let nodes = Vec::from_iter(check.nodes.iter().map(u64::to_string)).join(", ");
        let noun = if check.nodes.len() == 1 { "node" } else { "nodes" };
        text = format!("{text} ({noun} {nodes})");
    }
    if check.message.is_empty() { text } else { format!("{text}: {}", check.message) }
}

fn cure_lines(check: &DoctorCheck) -> impl Iterator<Item = String> {
    let cure = check.cure.iter().map(|cure| format!("cure: {cure}"));
    cure.chain(check.sql.iter().map(|statement| format!("  {statement}")))
}
