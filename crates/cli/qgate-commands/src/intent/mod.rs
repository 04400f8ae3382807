//! `qgate intent …`: submit, read, decide, execute and resolve intents.
//!
//! Invariant: an approval names the digest of what a person was shown and confirmed, or one that
//! the caller named; only `--yes` approves unseen content.

use std::io::{BufRead, IsTerminal};
use std::time::Duration;

use clap::{Args, Subcommand};
use client::{Client, Decision, Request, Verdict, is_being_previewed};
use qgate_terminal::failure::{Exit, Failure, Outcome};
use qgate_terminal::global::{Global, IntentRef};
use qgate_terminal::names;
use qgate_terminal::output::{Column, cell, harmless, note};
use types::limits::WAIT_MS_MAX;

use crate::audit::files;
use crate::intent::view::print_whole;

pub(crate) mod action;

pub(crate) mod batch;
pub(crate) mod changes;

pub(crate) mod diff;

mod grounds;

mod held_back;

mod line_keys;

mod list;
mod previewed;

mod many;

pub(crate) mod precaution;

pub(crate) mod redact;

pub(crate) mod resolve;

pub(crate) mod revise;

mod rollback;

pub(crate) mod submit;

mod totals;

pub(crate) mod view;

mod wait;

const DECIDED: &[Column<api::DecideAnswer>] = &[
    ("intent", |row| cell(&row.intent_id)),
    ("phase", |row| cell(&row.phase)),
    ("confirmed", |row| row.confirmation.map(|_| "by the agent's owner".into())),
    ("votes", |row| cell(&row.votes)),
    ("needed", |row| cell(&row.required_approvals)),
    ("voted", |row| cell(&row.voted_by)),
    ("reason", |row| cell(&row.reason)),
    ("at", |row| cell(&row.approved_at)),
];

pub(crate) const ORDER: &[Column<api::Order>] = &[
    ("order", |row| cell(&row.execution_id)),
    ("intent", |row| cell(&row.intent_id)),
    ("status", |row| cell(&row.status)),
    ("mode", |row| cell(&row.mode)),
    ("resource", |row| cell(&row.destination)),
    ("attempt", |row| cell(&row.attempt)),
    ("fence", |row| cell(&row.fence)),
    ("token", |row| cell(&row.execution_token)),
    ("lease ends", |row| cell(&row.lease_expires_at)),
    ("expires", |row| cell(&row.expires_at)),
];

/// Intents.
#[derive(Debug, Subcommand)]
pub(crate) enum IntentCommand {
    Submit(Box<submit::SubmitArgs>),
    List(Box<list::ListArgs>),
    Totals(Box<totals::TotalsArgs>),
    Show(ShowArgs),
    Wait(wait::WaitArgs),
    Diff(diff::DiffArgs),
    Rollback(rollback::RollbackArgs),
    Receipt(files::ReceiptArgs),
    Approve(ApproveArgs),
    Revise(revise::ReviseArgs),
    Reject(RejectArgs),
    Cancel(CancelArgs),
    Execute(ExecuteArgs),
    Resolve(Box<resolve::ResolveArgs>),
    Redact(Box<redact::RedactArgs>),
}

/// Show an intent as the agent sent it, and the reasons for the gate's decision.
#[derive(Debug, Args)]
#[command(after_help = "Example: qgate intent show int_2c2846cac3071a90 --wait 30s")]
pub(crate) struct ShowArgs {
    #[command(flatten)]
    intent: IntentRef,
    /// Wait up to this long for reviewers to approve or reject a held intent, e.g. 30s
    #[arg(long, value_name = "TIME", value_parser = wait)]
    wait: Option<Duration>,
    /// Make --wait continue until the intent has finished, not only until it is decided
    #[arg(long, requires = "wait")]
    until_done: bool,
    /// Exit with 10 if the intent is held, 11 if it is blocked, or 13 if it is allowed but cannot
    /// run yet, as during a freeze. It first waits for a preview, and exits with 14 if that takes
    /// over 30 seconds
    #[arg(long)]
    exit_decision: bool,
    /// Show only the payload of this revision, what policy said about it, and its previews. The
    /// agent's own payload is revision 1, e.g. 2
    #[arg(long, value_name = "N", conflicts_with_all = ["wait", "exit_decision"])]
    revision: Option<u32>,
}

/// Approve a held intent. In a terminal, this shows the intent and asks for confirmation. In a
/// script, pass --digest.
#[derive(Debug, Args)]
#[command(after_help = "Examples:\n  \
    qgate intent approve int_2c2846cac3071a90 --reason 'checked'\n  \
    qgate intent approve int_2c2846cac3071a90 --digest \
    5041bf1f713df204784353e82f6a4a535931cb64f1f4b4a5aeaffcb720918b22")]
pub(crate) struct ApproveArgs {
    #[command(flatten)]
    intent: IntentRef,
    /// Approve without a prompt, but only if the intent still has this digest (a hash of its
    /// content), which `qgate intent show` prints,
    /// e.g. 5041bf1f713df204784353e82f6a4a535931cb64f1f4b4a5aeaffcb720918b22
    #[arg(long, value_name = "DIGEST")]
    digest: Option<String>,
    /// Approve without a prompt, even if the intent has changed since you reviewed it
    #[arg(long, conflicts_with = "digest")]
    yes: bool,
    /// Approve even if another intent for the same write is already approved, so that the write
    /// happens twice
    #[arg(long)]
    repeat: bool,
    /// Approve on behalf of this reviewer (name or id), who has delegated to you, e.g. rita
    #[arg(long, value_name = "AGENT")]
    on_behalf_of: Option<String>,
    /// Reason to record in the audit log, e.g. 'checked with sales'
    #[arg(long, value_name = "TEXT")]
    reason: Option<String>,
}

/// Reject a held intent. A single rejection is final.
#[derive(Debug, Args)]
#[command(after_help = "Examples:\n  \
    qgate intent reject int_2c2846cac3071a90 --reason 'wrong list'\n  \
    qgate intent reject int_2c2846cac3071a90 --request-changes --reason 'refund only shipping'")]
pub(crate) struct RejectArgs {
    #[command(flatten)]
    intent: IntentRef,
    /// Reject only if the intent still has this digest from `qgate intent show`,
    /// e.g. 5041bf1f713df204784353e82f6a4a535931cb64f1f4b4a5aeaffcb720918b22. Required if the
    /// intent changed after it was held
    #[arg(long, value_name = "DIGEST")]
    digest: Option<String>,
    /// Reason to record in the audit log, e.g. 'would blank good values'
    #[arg(long, value_name = "TEXT")]
    reason: Option<String>,
    /// Ask the agent to make the changes that --reason describes and to submit again
    #[arg(long, requires = "reason")]
    request_changes: bool,
}

/// Cancel an intent that is held, allowed but not yet started, or paused halfway. An agent can
/// cancel its own intents.
#[derive(Debug, Args)]
#[command(after_help = "Example: qgate intent cancel int_2c2846cac3071a90 --reason 'not needed'")]
pub(crate) struct CancelArgs {
    #[command(flatten)]
    intent: IntentRef,
    /// Reason to record in the audit log, e.g. 'sent twice'
    #[arg(long, value_name = "TEXT")]
    reason: Option<String>,
}

/// Execute an allowed intent. The gate calls the target itself or issues an execution order for a
/// worker.
#[derive(Debug, Args)]
#[command(after_help = "Example: qgate intent execute int_2c2846cac3071a90")]
pub(crate) struct ExecuteArgs {
    #[command(flatten)]
    intent: IntentRef,
    /// Label to store as the `mode` of the execution order, if a worker executes the intent,
    /// e.g. external_pull
    #[arg(long)]
    mode: Option<String>,
}

/// Runs `qgate intent …`.
pub(crate) async fn run(global: &Global, command: IntentCommand) -> Outcome {
    match command {
        IntentCommand::Submit(args) => submit::run(global, *args).await,
        IntentCommand::List(args) => list::run(global, *args).await,
        IntentCommand::Totals(args) => totals::run(global, *args).await,
        IntentCommand::Show(args) => show(global, args).await,
        IntentCommand::Wait(args) => wait::run(global, args).await,
        IntentCommand::Diff(args) => diff::diff(global, args).await,
        IntentCommand::Rollback(args) => rollback::run(global, args).await,
        IntentCommand::Receipt(args) => files::receipt(global, args).await,
        IntentCommand::Approve(args) => approve(global, args).await,
        IntentCommand::Revise(args) => revise::revise(global, args).await,
        IntentCommand::Reject(args) => {
            let decision =
                Decision { digest: args.digest, reason: args.reason, ..Decision::default() };
            let answer = if args.request_changes {
                global.client()?.request_changes(&args.intent.id, &decision).await
            } else {
                global.client()?.reject(&args.intent.id, &decision).await
            };
            let answer = answer.map_err(|error| decided_by_another(&args.intent.id, error))?;
            global.output().answer(&answer.typed()?, DECIDED);
            Ok(Exit::Done)
        }
        IntentCommand::Cancel(args) => {
            let decision = Decision { reason: args.reason, ..Decision::default() };
            let (id, output) = (&args.intent.id, global.output());
            let answer = global.client()?.cancel(id, &decision).await?.typed()?;
            output.answer(&answer, DECIDED);
            if !output.is_json() && answer.data.phase == api::Phase::Failed {
                note(&format!(
                    "it was paused halfway, and sends no more records; to restore the written \
                     ones, run `qgate intent rollback {id}`"
                ));
            }
            Ok(Exit::Done)
        }
        IntentCommand::Execute(args) => {
            let answer = global.client()?.execute(&args.intent.id, args.mode.as_deref()).await?;
            global.output().answer(&answer.typed()?, ORDER);
            Ok(Exit::Done)
        }
        IntentCommand::Resolve(args) => resolve::run(global, *args).await,
        IntentCommand::Redact(args) => redact::redact(global, *args).await,
    }
}

async fn show(global: &Global, args: ShowArgs) -> Outcome {
    if let Some(revision) = args.revision {
        return revise::show_revision(global, &args.intent.id, revision).await;
    }
    let mut request = Request::get(&["v1", "intents", &args.intent.id]);
    if let Some(wait) = args.wait {
        request = request.query("wait", format!("{}s", wait.as_secs())).patience(wait);
    }
    if args.until_done {
        request = request.query("until", "done");
    }
    let (client, output) = (global.client()?, global.output());
    let is_undecided = |intent: &api::Intent| args.exit_decision && is_being_previewed(intent);
    let mut answer = client.whole(request).await?;
    if is_undecided(&answer.data) {
        answer = client.previewed(&args.intent.id, previewed::PREVIEW_WAIT).await?;
    }
    print_whole(&client, output, &answer).await?;
    rollback::print_result(output, &answer.data);
    if is_undecided(&answer.data) {
        previewed::undecided(&args.intent.id);
        return Ok(Exit::TimedOut);
    }
    // The client passes known ones on and no others.
    let verdict = Verdict::of_intent(&answer.data.summary.status).unwrap_or(Verdict::Blocked);
    if args.exit_decision && verdict == Verdict::Allowed {
        return Ok(held_back::exit_of_allowed(answer.data.held_back.as_deref()));
    }
    Ok(Exit::of_verdict(verdict, args.exit_decision))
}

async fn approve(global: &Global, mut args: ApproveArgs) -> Outcome {
    let (client, output) = (global.client()?, global.output());
    names::resolve(&client, &mut args.on_behalf_of).await?;
    let id = &args.intent.id;
    let asks =
        !output.is_json() && !args.yes && args.digest.is_none() && std::io::stdin().is_terminal();
    let digest = match args.digest {
        Some(digest) => digest,
        None => {
            if !args.yes && !asks {
                let what =
                    "no terminal to ask for confirmation, and no --digest: nothing was decided";
                return Err(Failure::usage(what).next(format!(
                    "review it with `qgate intent show {id}`, then approve it with --digest \
                     DIGEST; --yes approves its current content, unseen"
                )));
            }
            let intent = client.intent(id).await?.typed::<api::Intent>()?;
            if !output.is_json() {
                print_whole(&client, output, &intent).await?;
                output.say("");
            }
            let verb = if view::may_confirm(&intent.data) { "Confirm" } else { "Approve" };
            if asks && !agreed(&format!("{verb} exactly this?"), &mut std::io::stdin().lock()) {
                return Err(Failure::refused("nothing was decided")
                    .next(format!("say y to approve it, or qgate intent reject {id}")));
            }
            // Every intent has one; the client has checked that.
            intent.data.summary.approval_digest
        }
    };
    confirm_after_rejection(&client, id, !output.is_json() && !args.yes).await?;
    let ApproveArgs { reason, repeat, on_behalf_of, .. } = args;
    let decision = Decision { digest: Some(digest), reason, repeat, on_behalf_of };
    let answer = client.approve(id, &decision).await;
    output.answer(&answer.map_err(|error| decided_by_another(id, error))?.typed()?, DECIDED);
    Ok(Exit::Done)
}

/// Says that an equal request was rejected, and asks a person at a terminal to confirm.
async fn confirm_after_rejection(client: &Client, id: &str, may_ask: bool) -> Result<(), Failure> {
    let intent = client.intent(id).await?.read::<api::Intent>()?;
    let Some(rejection) =
        intent.rejected_before.filter(|_| intent.summary.phase == api::Phase::Held)
    else {
        return Ok(());
    };
    note(&harmless(&view::rejected_before(&rejection)));
    let question = "Approve it although an equal request was rejected?";
    if may_ask && std::io::stdin().is_terminal() && !agreed(question, &mut std::io::stdin().lock())
    {
        return Err(Failure::refused("nothing was decided")
            .next(format!("say y to approve it, or qgate intent reject {id}")));
    }
    Ok(())
}

/// Asks the person at the terminal; only a plain yes is one.
pub(crate) fn agreed(question: &str, input: &mut impl BufRead) -> bool {
    note(&format!("{question} [y/N]"));
    let mut line = String::new();
    // Closed input is no confirmation.
    let read = input.read_line(&mut line).unwrap_or(0);
    read > 0 && matches!(line.trim().to_ascii_lowercase().as_str(), "y" | "yes")
}

/// Names the command that shows the current state.
pub(crate) fn decided_by_another(id: &str, error: client::Error) -> Failure {
    let refused = match &error {
        client::Error::Refused(refusal) => Some(refusal),
        _ => None,
    };
    let says =
        |codes: &[&str]| refused.is_some_and(|refusal| codes.iter().any(|code| refusal.is(code)));
    let stale = says(&["approval_digest_mismatch", "digest_required", "policy_changed"]);
    let done = says(&["equal_intent_approved"]);
    let failure = Failure::from(error);
    if done {
        return failure.next(format!(
            "if both writes are meant, as for two tenants, approve it with --repeat; otherwise \
             run `qgate intent reject {id}`"
        ));
    }
    if stale {
        return failure.next(format!("review its current state: qgate intent show {id}"));
    }
    failure
}

/// `30s` or `1m`, at most the longest wait of the server.
pub(crate) fn wait(text: &str) -> Result<Duration, String> {
    let seconds = yaml_reader::duration::parse_seconds(text).ok_or("write it like 30s or 1m")?;
    let most = WAIT_MS_MAX / 1_000;
    if seconds > most {
        return Err(format!("the server waits at most {most}s"));
    }
    Ok(Duration::from_secs(seconds))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_plain_yes_approves() {
        let cases = [
            ("y\n", true),
            (" YES \n", true),
            ("\n", false),
            ("n\n", false),
            ("", false),
            ("yes please\n", false),
        ];
        for (said, expected) in cases {
            assert_eq!(agreed("Approve?", &mut said.as_bytes()), expected, "{said:?}");
        }
    }

    #[test]
    fn waits_are_bounded() {
        let cases = [("30s", Some(30)), ("1m", Some(60)), ("0s", Some(0)), ("61s", None)];
        for (text, expected) in cases {
            assert_eq!(wait(text).ok().map(|wait| wait.as_secs()), expected, "{text}");
        }
        for bad in ["", "30", "s", "-1s", "1h", "99999999999999999999m"] {
            assert!(wait(bad).is_err(), "{bad}");
        }
    }
}
