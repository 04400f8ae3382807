//! `qgate intent revise`: replace the payload of a held intent, and read earlier payloads.
//!
//! Invariant: a revision names the digest of what it replaces, and its difference is shown first;
//! only `--yes` or `--digest` skip the confirmation.

use std::io::IsTerminal;
use std::path::PathBuf;

use clap::Args;
use client::{ReleasedForm, Request};
use qgate_terminal::failure::{Exit, Failure, Outcome};
use qgate_terminal::global::{Global, IntentRef};
use qgate_terminal::output::{Column, cell, table_of};
use serde_json::Value;
use serde_json::value::to_raw_value;

use crate::common::{read_json, reasons};
use crate::intent::diff::in_short;
use crate::intent::view::print_changes;
use crate::intent::{agreed, decided_by_another};

const REVISED: &[Column<api::Revised>] = &[
    ("intent", |row| cell(&row.intent_id)),
    ("phase", |row| cell(&row.phase)),
    ("revision", |row| cell(&row.revision)),
    ("needed", |row| cell(&row.required_approvals)),
    ("digest", |row| cell(&row.approval_digest)),
];

const REVISION: &[Column<api::Revision>] = &[
    ("intent", |row| cell(&row.intent_id)),
    ("revision", |row| cell(&row.revision)),
    ("records counted", |row| cell(&row.record_count)),
    ("payload hash", |row| cell(&row.payload_hash)),
    ("redacted", |row| cell(&row.redacted.as_ref()?.at)),
];

const PREVIEWS: &[Column<api::StoredPreview>] = &[
    ("preview", |row| cell(&row.number)),
    ("voted on", |row| cell(&if row.voted_on { "yes" } else { "no" })),
    ("result", |row| cell(&in_short(&row.preview, None))),
];

/// Replace the payload of a held intent. The intent is checked against policy again, loses its
/// approvals and stays held. In a terminal, this shows the changes and asks for confirmation.
#[derive(Debug, Args)]
#[command(after_help = "Example:\n  \
    qgate intent show int_2c2846cac3071a90 --output json | jq .payload > payload.json\n  \
    $EDITOR payload.json\n  \
    qgate intent revise int_2c2846cac3071a90 payload.json --reason 'only the German contacts'")]
pub(crate) struct ReviseArgs {
    #[command(flatten)]
    intent: IntentRef,
    /// JSON file with the complete new payload, or `-` for standard input, e.g. payload.json
    #[arg(value_name = "FILE", required_unless_present = "payload", conflicts_with = "payload")]
    file: Option<PathBuf>,
    /// The complete new payload as JSON, e.g. '{"lead_id":"lead-2"}'
    #[arg(long, value_name = "JSON")]
    payload: Option<String>,
    /// New number of records, which replaces the number that the agent declared, e.g. 40
    #[arg(long, value_name = "N")]
    record_count: Option<u64>,
    /// Revise without a prompt, but only if the intent still has this digest from
    /// `qgate intent show`, e.g. 5041bf1f713df204784353e82f6a4a535931cb64f1f4b4a5aeaffcb720918b22
    #[arg(long, value_name = "DIGEST")]
    digest: Option<String>,
    /// Replace the current payload without confirmation
    #[arg(long, conflicts_with = "digest")]
    yes: bool,
    /// Show how the new payload differs from the current payload, and change nothing
    #[arg(long)]
    dry_run: bool,
    /// Reason to record in the audit log, e.g. 'only the German contacts'
    #[arg(long, value_name = "TEXT")]
    reason: Option<String>,
}

pub(crate) async fn revise(global: &Global, args: ReviseArgs) -> Outcome {
    let (client, output, id) = (global.client()?, global.output(), &args.intent.id);
    let asks = !args.yes && args.digest.is_none() && !args.dry_run;
    if asks && (output.is_json() || !std::io::stdin().is_terminal()) {
        let what = "no terminal to ask for confirmation, and no --digest: nothing was revised";
        return Err(Failure::usage(what)
            .next("--dry-run shows the difference; --yes revises it without confirmation"));
    }
    let payload = to_raw_value(&payload_of(&args)?).expect("a value is JSON");
    let digest = match &args.digest {
        Some(digest) => digest.clone(),
        None => client.intent(id).await?.read::<api::Intent>()?.summary.approval_digest,
    };
    let path = ["v1", "intents", id, "revise"];
    if args.dry_run || !output.is_json() {
        let body = api::ReviseRequest {
            payload: payload.clone(),
            dry_run: Some(true),
            ..Default::default()
        };
        let difference = client.fetch(Request::post(&path, &body)).await?;
        match output.is_json() {
            true => output.answer(&difference, &[]),
            false => print_changes(output, &difference.data),
        }
    }
    if args.dry_run {
        return Ok(Exit::Done);
    }
    if asks && !agreed("Revise it like this?", &mut std::io::stdin().lock()) {
        return Err(Failure::refused("nothing was revised").next("say y to revise it"));
    }
    let body = api::ReviseRequest {
        payload,
        digest: Some(digest),
        reason: args.reason,
        record_count: args.record_count,
        dry_run: None,
    };
    let request = Request::post(&path, &body.released_form());
    let answer = client.fetch(request).await.map_err(|error| decided_by_another(id, error))?;
    output.say("");
    output.answer(&answer, REVISED);
    output.say(&format!("\nit is still held: qgate intent approve {id}"));
    Ok(Exit::Done)
}

/// Text that is not JSON is refused: a typing error must not turn records into one string.
fn payload_of(args: &ReviseArgs) -> Result<Value, Failure> {
    match (&args.file, &args.payload) {
        (Some(file), _) => read_json(file),
        (None, text) => {
            payloads::json::parse_str(text.as_deref().unwrap_or_default()).map_err(|error| {
                Failure::usage(format!("--payload is not JSON: {error}"))
                    .next("write it like '{\"lead_id\": \"lead-2\"}', and a text in double quotes")
            })
        }
    }
}

/// Runs `qgate intent show --revision`.
pub(crate) async fn show_revision(global: &Global, id: &str, revision: u32) -> Outcome {
    let request = Request::get(&["v1", "intents", id, "revisions", &revision.to_string()]);
    let answer = global.client()?.fetch::<api::Revision>(request).await?;
    let output = global.output();
    output.answer(&answer, REVISION);
    let all = format!("qgate intent show {id} --revision {revision} --output json");
    output.value("payload", &answer.data.payload, &all);
    reasons(output, &answer.data.reasons);
    if !answer.data.previews.is_empty() {
        output.say(&format!("\n{}", table_of(&answer.data.previews, PREVIEWS)));
        output.say(&format!("\nto see the values: qgate intent diff {id} --preview PREVIEW"));
    }
    Ok(Exit::Done)
}
