//! `qgate intent redact`: erase the payload and all texts of a finished intent.
//!
//! Invariant: nothing is erased without confirmation, or `--yes`.

use std::io::IsTerminal;

use clap::Args;
use client::Request;
use qgate_terminal::failure::{Exit, Failure, Outcome};
use qgate_terminal::global::{Global, IntentRef};
use qgate_terminal::names::Names;
use qgate_terminal::output::{Column, cell};

use crate::intent::agreed;

const REDACTED: &[Column<api::Redacted>] = &[
    ("intent", |row| cell(&row.intent_id)),
    ("redacted at", |row| cell(&row.redacted.at)),
    ("by", |row| cell(&row.redacted.by)),
];

const STILL_IN: &[Column<api::RemainingCopy>] = &[
    ("still in", |row| cell(&row.place)),
    ("what", |row| cell(&row.what)),
    ("until", |row| cell(&row.until)),
    ("intents", |row| cell(&row.intents)),
];

/// Permanently erase a finished intent's payload and related data, such as its metadata, reviewers'
/// reasons and the target's responses. The intent's entries stay in the audit log. In a terminal,
/// this asks for confirmation.
#[derive(Debug, Args)]
#[command(
    after_help = "Example: qgate intent redact int_2c2846cac3071a90 --reason 'erasure request 17'"
)]
pub(crate) struct RedactArgs {
    #[command(flatten)]
    intent: IntentRef,
    /// Reason for the erasure, e.g. 'erasure request 17'. It stays in the audit log, so do not
    /// quote the erased data
    #[arg(long, value_name = "TEXT")]
    reason: String,
    /// Erase without asking for confirmation
    #[arg(long)]
    yes: bool,
}

pub(crate) async fn redact(global: &Global, args: RedactArgs) -> Outcome {
    let (output, id) = (global.output(), &args.intent.id);
    if !args.yes {
        if output.is_json() || !std::io::stdin().is_terminal() {
            let what = "no terminal to ask for confirmation: nothing was erased";
            return Err(Failure::usage(what).next("--yes erases it without confirmation"));
        }
        let question = format!("Permanently erase payload and texts of {id}?");
        if !agreed(&question, &mut std::io::stdin().lock()) {
            return Err(Failure::refused("nothing was erased").next("say y to erase it"));
        }
    }
    let request = Request::post(
        &["v1", "intents", id, "redact"],
        &api::RequiredReason { reason: args.reason },
    );
    let client = global.client()?;
    let mut answer = client.fetch::<api::Redacted>(request).await?;
    Names::new(&client, output).replace(&mut answer.data.redacted.by).await;
    output.answer(&answer, REDACTED);
    if !output.is_json() {
        output.say("\nThe gate no longer returns it. Copies remain in:\n");
        output.rows(&answer.body, &answer.data.still_in, STILL_IN);
    }
    Ok(Exit::Done)
}
