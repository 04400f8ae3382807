//! The options that select intents, which all commands share.

use clap::{ArgGroup, Args};
use client::Client;
use qgate_terminal::failure::Failure;
use qgate_terminal::output::{Output, harmless};
use qgate_terminal::{names, shell};

use crate::audit::period::{Period, PeriodArgs};
use crate::completion::Suggested;

/// A whole selection. A command that has its own times or its own `--outcome` uses the parts.
#[derive(Debug, Args)]
pub(crate) struct SelectionArgs {
    #[command(flatten)]
    pub(crate) matching: MatchArgs,
    #[command(flatten)]
    pub(crate) outcome: OutcomeArg,
    #[command(flatten)]
    pub(crate) period: PeriodArgs,
}

/// The filters other than time and outcome.
#[derive(Debug, Args)]
pub(crate) struct MatchArgs {
    /// Only intents of this agent, by name or id, e.g. crm-bot
    #[arg(long)]
    agent: Option<String>,
    /// Only intents for this resource, by name or pattern, e.g. 'crm.*'
    #[arg(long)]
    resource: Option<String>,
    /// Only intents of this run, which is a conversation or job that the agent has named,
    /// e.g. nightly-42
    #[arg(long)]
    run: Option<String>,
    /// Only intents about this subject, which the policy declares, e.g. customer=C-17
    #[arg(long, value_name = "[NAME=]ID")]
    subject: Option<String>,
    /// Only intents with this value in a payload field such as `id` or `order_id`, e.g. lead-17
    #[arg(long, value_name = "ID")]
    record: Option<String>,
    /// Only intents with this text anywhere in their stored data, ignoring case,
    /// e.g. ada@example.com
    #[arg(long, value_name = "TEXT")]
    search: Option<String>,
    /// Only intents approved by this person, by name or id, e.g. rita
    #[arg(long, value_name = "PERSON")]
    approver: Option<String>,
}

/// The filter on the present phase.
#[derive(Debug, Args)]
pub(crate) struct OutcomeArg {
    /// Only intents that are now in one of these phases, e.g. succeeded,in_doubt
    #[arg(long, value_name = "PHASES", value_parser = Suggested::phases())]
    pub(crate) outcome: Option<String>,
}

/// The option of the commands that cover only live intents by default.
#[derive(Debug, Args)]
pub(crate) struct ArchivedArg {
    /// Include archived intents. This reads the whole archive, so it can take long
    #[arg(long)]
    pub(crate) archived: bool,
}

impl SelectionArgs {
    /// The selection for a command that acts on it. See [`MatchArgs::refuse_blanks`].
    pub(crate) async fn resolve(&self, client: &Client) -> Result<api::Selection, Failure> {
        self.matching.refuse_blanks(self.outcome.outcome.as_deref(), &self.period)?;
        self.resolve_for_list(client).await
    }

    /// The selection for a list, where an empty value means no filter.
    pub(crate) async fn resolve_for_list(
        &self,
        client: &Client,
    ) -> Result<api::Selection, Failure> {
        self.matching.resolve(client, self.outcome.outcome.clone(), self.period.resolve()?).await
    }
}

impl MatchArgs {
    /// The group `filter`, for a command that takes either an intent's id or a selection.
    pub(crate) fn instead_of_intent() -> ArgGroup {
        ArgGroup::new("filter")
            .args(["agent", "resource", "run", "subject", "record", "search", "approver"])
            .args(["since", "until"])
            .multiple(true)
            .conflicts_with("intent")
    }

    /// Refuses empty values, so that an unset shell variable cannot widen a selection.
    pub(crate) fn refuse_blanks(
        &self,
        outcome: Option<&str>,
        period: &PeriodArgs,
    ) -> Result<(), Failure> {
        let Self { agent, resource, run, subject, record, search, approver } = self;
        let values = [agent, resource, run, subject, record, search, approver];
        let mut values = values.into_iter().flatten().map(String::as_str).chain(outcome);
        if period.has_blank() || values.any(|value| value.trim().is_empty()) {
            return Err(Failure::usage("a filter is empty, so it would match every intent")
                .next("give it a value, or leave the option out"));
        }
        Ok(())
    }

    pub(crate) async fn resolve(
        &self,
        client: &Client,
        outcome: Option<String>,
        period: Period,
    ) -> Result<api::Selection, Failure> {
        let mut agent = self.agent.clone();
        names::resolve(client, &mut agent).await?;
        Ok(api::Selection {
            agent,
            resource: self.resource.clone(),
            since: period.since,
            until: period.until,
            run: self.run.clone(),
            subject: self.subject.clone(),
            record: self.record.clone(),
            outcome,
            search: self.search.clone(),
            approver: self.approver.clone(),
        })
    }
}

/// Says that an answer leaves out archived intents, if it does.
pub(crate) fn note_archived(output: Output, live_since: Option<&str>) {
    if let Some(since) = live_since {
        output.remark(&harmless(&format!(
            "note: archived intents, from before {since}, are left out; --archived includes them"
        )));
    }
}

/// The options for a selection, each after a space, as they can be pasted into a shell.
pub(crate) fn as_options(selection: &api::Selection) -> String {
    selection.pairs().map(|(name, value)| as_option(name, value)).collect()
}

pub(crate) fn as_option(name: &str, value: &str) -> String {
    format!(" {}", shell::option(name, value))
}
