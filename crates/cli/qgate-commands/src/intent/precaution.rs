//! `qgate cluster end-precaution --release`: approves the intents that only the precaution holds.
//!
//! Invariant: each approval is an ordinary vote of the caller, for the digest that was listed.

use std::time::Instant;

use client::{Client, Decision, Error, Request};
use futures::{StreamExt as _, TryStreamExt as _, stream};
use qgate_terminal::failure::{Exit, Failure, Outcome};
use qgate_terminal::global::Global;
use qgate_terminal::output::{Column, Output, cell, filled, harmless, json, note, table_of};
use serde_json::json;

use crate::intent::many::{self, AT_ONCE, PAUSE};
use crate::people::confirm;

const REASON: &str = "released at the end of the precaution after a restore";

const HELD: &[Column<api::ListedIntent>] = &[
    ("intent", |row| cell(&row.summary.id)),
    ("resource", |row| cell(&row.summary.resource)),
    ("agent", |row| cell(&row.agent_name)),
    ("records", |row| cell(&row.summary.record_count)),
    ("created", |row| cell(&row.summary.created_at)),
    ("action", |row| filled(&row.description.title)),
];

/// The intents that the operator has agreed to release, oldest first.
pub(crate) struct Release {
    client: Client,
    output: Output,
    intents: Vec<api::ListedIntent>,
}

impl Release {
    /// Shows the intents, and asks for confirmation unless `is_confirmed`.
    pub(crate) async fn confirm(global: &Global, is_confirmed: bool) -> Result<Self, Failure> {
        many::refuse_idempotency_key(global)?;
        let (client, output) = (global.client()?, global.output());
        let list = Request::get(&["v1", "intents"]).query("phase", "held");
        let held = many::collect(&client, list, Some).await?;
        let count = held.len();
        output.remark(&format!("reading why {count} intents are held"));
        let checks = stream::iter(held.into_iter().rev()).map(|row| if_releasable(&client, row));
        let found: Vec<_> = checks.buffered(AT_ONCE).try_collect().await?;
        let intents: Vec<_> = found.into_iter().flatten().collect();
        if !intents.is_empty() {
            output.say(&table_of(&intents, HELD));
        }
        output.say(&format!("only the precaution holds {} of {count} intents", intents.len()));
        if !intents.is_empty() {
            note("warning: any of these may repeat a lost write");
        }
        if !is_confirmed && !intents.is_empty() {
            let question = "End the precaution, and approve these intents?";
            confirm(output, question, "add --yes to end the precaution and approve them")?;
        }
        Ok(Self { client, output, intents })
    }

    /// Approves them in their order, so that budgets and order rules see them as they came.
    pub(crate) async fn run(self) -> Outcome {
        let (mut released, mut still_held) = (Vec::new(), Vec::new());
        let mut shown_at = Instant::now();
        for api::ListedIntent { summary, .. } in &self.intents {
            match self.approve(summary).await? {
                None => released.push(&summary.id),
                Some(why) => {
                    note(&format!("{} was not released: {}", summary.id, harmless(&why)));
                    still_held.push(&summary.id);
                }
            }
            if shown_at.elapsed() >= PAUSE {
                note(&format!("{} of {} released", released.len(), self.intents.len()));
                shown_at = Instant::now();
            }
        }
        self.output.say(&format!("{} of {} released", released.len(), self.intents.len()));
        if self.output.is_json() {
            json(&json!({ "released": released, "not_released": still_held }));
        }
        if still_held.is_empty() {
            return Ok(Exit::Done);
        }
        let what = "the precaution has ended, but not all intents were released";
        Err(Failure::refused(what).next("review them: qgate intent list --status held"))
    }

    /// Returns why the intent was not released, if it was not.
    async fn approve(&self, intent: &api::IntentSummary) -> Result<Option<String>, Failure> {
        let (digest, reason) = (Some(intent.approval_digest.clone()), Some(REASON.to_owned()));
        let decision = Decision { digest, reason, ..Decision::default() };
        match many::within_quota(|| self.client.approve(&intent.id, &decision)).await {
            Ok(answer) => {
                let is_held = answer.read::<api::DecideAnswer>()?.phase == api::Phase::Held;
                Ok(is_held.then(|| "it needs further approvals".to_owned()))
            }
            Err(Error::Refused(refusal)) if refusal.status < 500 => Ok(Some(refusal.message)),
            Err(error) => Err(Failure::from(error).next("run it again to release the rest")),
        }
    }
}

async fn if_releasable(
    client: &Client,
    row: api::ListedIntent,
) -> Result<Option<api::ListedIntent>, Failure> {
    if row.restricted == Some(true) {
        return Ok(None);
    }
    let answer = many::within_quota(|| client.intent(&row.summary.id)).await?;
    let intent = answer.read::<api::Intent>()?;
    let mut objections =
        intent.reasons.iter().filter(|reason| reason.outcome != api::Outcome::Allow).peekable();
    let is_releasable = objections.peek().is_some()
        && objections.all(|reason| ledger::decide::is_precaution(&reason.rule, &reason.message))
        && intent.rejected_before.is_none()
        && intent.summary.approval_digest == row.summary.approval_digest;
    Ok(is_releasable.then_some(row))
}
