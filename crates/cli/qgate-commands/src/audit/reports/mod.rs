//! `qgate audit report …`: answers to the recurring questions of auditors.
//!
//! A report reads the entries that any client can search for, and keeps no state in the gate.
//! Invariant: a report is complete or fails. It never stops at the end of a page.

mod access;
mod approvals;
mod approvers;
mod conflicts;
mod decision_times;

use clap::{Args, Subcommand};
use client::Client;
use qgate_terminal::failure::Failure;
use qgate_terminal::output::Output;

use crate::audit::entries::{self, Pages};
use crate::audit::period::{Period, PeriodArgs};
use crate::audit::query::IntentFilters;

/// Answer a recurring question about the audit log, as a table, JSON or CSV.
#[derive(Debug, Args)]
#[command(after_help = "Example: qgate audit report approvals --since 7d --output csv")]
pub(crate) struct ReportArgs {
    #[command(subcommand)]
    report: Report,
}

#[derive(Debug, Subcommand)]
enum Report {
    /// List who approved which intents, and which revision of the payload they approved.
    #[command(after_help = "Example: qgate audit report approvals --resource crm.contacts \
        --min-records 501 --since 7d")]
    Approvals(Scope),
    /// List the approvals by people who changed policy on the same day, or who had revised the
    /// intent.
    #[command(after_help = "Example: qgate audit report conflicts --since 30d --tz Europe/Berlin")]
    Conflicts(Scope),
    /// List the intents that standing approvals allowed, and the people who gave those approvals.
    #[command(after_help = "Example: qgate audit report standing --since 30d")]
    Standing(Scope),
    Approvers(approvers::ApproversArgs),
    /// List freezes, refused sign-ins and actions, and changes to roles, groups, delegations and
    /// API keys.
    #[command(after_help = "Example: qgate audit report access --since 2026-11-01 --until \
        2026-12-01")]
    Access(PeriodArgs),
    /// Show how long reviewers took to decide, by month and resource.
    #[command(after_help = "Example: qgate audit report decision-times --since 2026-01-01")]
    DecisionTimes(Scope),
}

/// The intents and the period of a report.
#[derive(Debug, Args)]
struct Scope {
    #[command(flatten)]
    intents: IntentFilters,
    #[command(flatten)]
    period: PeriodArgs,
}

impl Scope {
    /// The entries of these kinds about these intents, in a period.
    async fn pages<'c>(
        &self,
        client: &'c Client,
        period: &Period,
        kinds: &[&str],
    ) -> Result<Pages<'c>, Failure> {
        let search = entries::search(period).query("kind", kinds.join(","));
        Ok(Pages::new(client, self.intents.add(client, search).await?))
    }
}

/// Runs `qgate audit report …`.
pub(crate) async fn run(client: &Client, output: Output, args: ReportArgs) -> Result<(), Failure> {
    match args.report {
        Report::Approvals(scope) => approvals::approvals(client, output, &scope).await,
        Report::Conflicts(scope) => conflicts::run(client, output, &scope).await,
        Report::Standing(scope) => approvals::standing(client, output, &scope).await,
        Report::Approvers(args) => approvers::run(client, output, &args).await,
        Report::Access(period) => access::run(client, output, &period).await,
        Report::DecisionTimes(scope) => decision_times::run(client, output, &scope).await,
    }
}
