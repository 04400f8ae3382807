//! `qgate intent submit`: one intent, from a file, from flags or from both.
//!
//! Promise: it does not exit with 0 if the gate has decided that the write will not happen.

use std::path::PathBuf;

use api::Phase;
use clap::Args;
use client::{ReleasedForm, Request, Submission, Verdict};
use qgate_terminal::failure::{Exit, Failure, Outcome};
use qgate_terminal::global::Global;
use qgate_terminal::output::{Column, cell, harmless, note};
use serde_json::value::to_raw_value;
use serde_json::{Map, Value};

use crate::common::{read_json, reasons};
use crate::intent::batch;
use crate::intent::held_back::{exit_of_allowed, unless_undone};
use crate::intent::previewed::{self, Undecided};
use crate::intent::view::{OWNER_MAY_CONFIRM, equal, rejected_before, waiting_for};

/// How long a key that the caller chose lasts after its intent has ended.
const KEY_LIFETIME: &str = "30d";

const SUBMITTED: &[Column<api::SubmitAnswer>] = &[
    ("joined", |row| {
        let id = &row.intent.intent_id;
        row.intent.joined.then(|| format!("{id}, which is equal and open; no new intent"))
    }),
    ("intent", |row| cell(&row.intent.intent_id)),
    ("phase", |row| cell(&row.intent.phase)),
    ("undone by", |row| cell(&row.intent.undone_by)),
    ("note", |row| cell(&row.intent.message).filter(|_| !row.intent.joined)),
    ("held back", |row| cell(&row.intent.held_back)),
    ("frozen by", |row| cell(&row.intent.frozen_by)),
    ("reason", |row| cell(&row.intent.created.as_ref()?.block_reason)),
    ("limit ends", |row| cell(&row.intent.created.as_ref()?.rate_limit_ends_at)),
    ("expires", |row| row.intent.created.as_ref().and(cell(&row.intent.expires_at))),
    ("approvals", |row| Some(format!("{} needed", newly_held(row)?.intent.required_approvals))),
    ("confirmation", |row| {
        row.intent.created.as_ref()?.owner_may_confirm.map(|_| OWNER_MAY_CONFIRM.into())
    }),
    ("equal to", |row| {
        Some(format!("{}; approve one of them", equal(&newly_held(row)?.notes.equal_intents)?))
    }),
    ("rejected", |row| newly_held(row)?.notes.rejected_before.as_ref().map(rejected_before)),
    ("waiting for", |row| newly_held(row)?.notes.waiting_for.as_ref().map(waiting_for)),
];

const DUPLICATE: &[Column<api::DuplicateAnswer>] = &[
    ("duplicate", |row| {
        let (id, phase) = (&row.duplicate.legacy.ids.intent_id, &row.duplicate.phase);
        Some(format!("of {id}, which is {phase}; no new intent"))
    }),
    ("intent", |row| cell(&row.duplicate.legacy.ids.intent_id)),
    ("phase", |row| cell(&row.duplicate.phase)),
    ("undone by", |row| cell(&row.duplicate.undone_by)),
    ("reason", |row| cell(&row.duplicate.block_reason)),
    ("window ends", |row| cell(&row.duplicate.window_ends_at)),
];

/// Submit an intent and print the gate's decision.
#[derive(Debug, Args)]
#[command(
    override_usage = "qgate intent submit [OPTIONS] <FILE>\n       \
        qgate intent submit [OPTIONS] --resource <RESOURCE>\n       \
        qgate intent submit [OPTIONS] --batch <FILE> --idempotency-key <KEY>",
    after_help = "Examples:\n  \
    qgate intent submit intent.json --exit-decision\n  \
    qgate intent submit --resource crm.contacts --trigger write --payload '{\"records\":[]}'\n  \
    jq .intent report.json | qgate intent submit -\n  \
    qgate intent submit --batch intents.ndjson --idempotency-key import-17\n\n\
    The command exits with 11 if the intent is blocked, or with 12 if it is a duplicate or\n\
    repeats a write that was undone. An intent that waits exits with 0. To continue only if\n\
    it may run now, use --exit-decision:\n  \
    qgate intent submit intent.json --exit-decision && do_the_write\n\n\
    A batch exits with 4 if the cluster was unavailable for one of its requests, or 1 if a\n\
    request was refused with an error. Otherwise, with --exit-decision, it exits with the\n\
    first code that applies to any request: 14 (no preview yet), 11 (blocked), 10 (held),\n\
    13 (cannot run yet) or 12 (duplicate)."
)]
pub(crate) struct SubmitArgs {
    /// JSON file with the request, or `-` for standard input, e.g. intent.json. Options override
    /// its fields
    #[arg(value_name = "FILE", required_unless_present_any = ["resource", "batch"])]
    file: Option<PathBuf>,
    /// File with up to 1,000 JSON requests, one per line, or `-` for standard input,
    /// e.g. intents.ndjson. It needs --idempotency-key. Nothing is sent unless all lines are valid
    #[arg(long, value_name = "FILE", conflicts_with_all = [
        "file", "resource", "trigger", "policy", "payload", "metadata", "record_count",
        "expires_in", "on_behalf_of", "join", "context", "run",
    ])]
    batch: Option<PathBuf>,
    /// Resource that the intent writes to, e.g. crm.contacts
    #[arg(long)]
    resource: Option<String>,
    /// Type of operation, such as `write`, `webhook` or `send`, e.g. write
    #[arg(long)]
    trigger: Option<String>,
    /// Named policy to evaluate in addition to the policies' `gates` entries that match the intent,
    /// e.g. crm-basic
    #[arg(long, value_name = "ID")]
    policy: Option<String>,
    /// Payload of the intent, e.g. '{"lead_id":"lead-1"}'. A value that is not valid JSON is sent
    /// as text
    #[arg(long, value_name = "JSON")]
    payload: Option<String>,
    /// Metadata as a JSON object, e.g. '{"environment":"staging"}'
    #[arg(long, value_name = "JSON")]
    metadata: Option<String>,
    /// JSON object with background information for rules and reviewers, e.g. '{"reason":"the parcel
    /// was lost"}'
    #[arg(long, value_name = "JSON")]
    context: Option<String>,
    /// Conversation or job that the intent belongs to, e.g. nightly-42
    #[arg(long)]
    run: Option<String>,
    /// Number of records that you declare the intent to affect, e.g. 847
    #[arg(long, value_name = "N")]
    record_count: Option<u64>,
    /// How long reviewers have to approve or reject the intent before it expires, e.g. 2h
    #[arg(long, value_name = "TIME")]
    expires_in: Option<String>,
    /// User or customer for whom the agent acts, e.g. customer-17
    #[arg(long, value_name = "WHO")]
    on_behalf_of: Option<String>,
    /// If this agent has an unfinished intent for the same request, return that intent instead of
    /// creating another. That intent must have been held, or submitted with `--join`
    #[arg(long)]
    join: bool,
    /// How long --idempotency-key, or the `request_key` of a request, lasts after its intent has
    /// ended, e.g. 60d. The default is 30d, and the limit 90d
    #[arg(long, value_name = "TIME")]
    key_lifetime: Option<String>,
    /// Exit with 10 if the intent is held, 13 if it is allowed but cannot run yet, as during a
    /// freeze, or 14 if its preview takes over 30 seconds
    #[arg(long)]
    exit_decision: bool,
}

/// Runs `qgate intent submit`.
pub(crate) async fn run(global: &Global, args: SubmitArgs) -> Outcome {
    let (exit_decision, has_key) = (args.exit_decision, global.idempotency_key.is_some());
    let key_lifetime = args.key_lifetime.clone().or_else(|| has_key.then(|| KEY_LIFETIME.into()));
    if let Some(file) = &args.batch {
        return batch::run(global, file, key_lifetime.as_deref(), exit_decision).await;
    }
    let intent = intent_of(args)?;
    let client = global.client()?;
    let request = Request::post(&["v1", "intents"], &intent).query_if("key_lifetime", key_lifetime);
    let mut submitted = client.submit_request(request).await?;
    let mut is_undecided = false;
    if submitted.verdict == Verdict::Held {
        let status = api::field!(api::SubmitAnswer, status).name();
        match previewed::decide(&client, &mut submitted.answer.body, status).await {
            Ok(verdict) => submitted.verdict = verdict,
            Err(Undecided) => is_undecided = true,
        }
    }
    let output = global.output();
    let body = &submitted.answer.body;
    let (warnings, held_back, mut phase) = match submitted.read()? {
        Submission::Intent(answer) => {
            output.fields(body, &*answer, SUBMITTED);
            if let Some(created) = &answer.intent.created {
                reasons(output, &created.reasons);
            }
            (answer.intent.warnings, answer.intent.held_back, answer.intent.phase)
        }
        Submission::Duplicate(answer) => {
            output.fields(body, &*answer, DUPLICATE);
            (answer.duplicate.warnings, None, answer.duplicate.phase)
        }
    };
    if submitted.answer.is_replayed() {
        note(&harmless(&format!(
            "note: this repeats an earlier request, and shows its first decision; \
             `qgate intent show {}` shows the current state",
            submitted.id
        )));
    }
    for api::FieldWarning { field, message } in warnings {
        note(&harmless(&format!("warning: {field}: {message}")));
    }
    let verdict = unless_undone(submitted.verdict, body);
    if matches!(verdict, Verdict::Blocked | Verdict::Duplicate) {
        return Ok(Exit::of_verdict(verdict, true));
    }
    if has_key && submitted.answer.is_replayed() {
        // The first decision does not say whether the intent has since been rejected or has failed.
        phase = client.intent(&submitted.id).await?.read::<api::Intent>()?.summary.phase;
        note(&harmless(&format!("note: its phase is now {phase}")));
    }
    Ok(match exit_without_write(&phase) {
        Some(exit) => exit,
        None if !exit_decision => Exit::Done,
        None if is_undecided => Exit::TimedOut,
        None if verdict == Verdict::Allowed => exit_of_allowed(held_back.as_deref()),
        None => Exit::Held,
    })
}

/// The exit code of a phase after which the write will not happen.
fn exit_without_write(phase: &Phase) -> Option<Exit> {
    match phase {
        Phase::Failed => Some(Exit::Failed),
        Phase::Blocked
        | Phase::Rejected
        | Phase::Cancelled
        | Phase::Superseded
        | Phase::Expired => Some(Exit::Blocked),
        _ => None,
    }
}

/// The answer, if the submit created an intent that is held.
fn newly_held(answer: &api::SubmitAnswer) -> Option<&api::SubmitAnswer> {
    let is_held = Verdict::of_status(&answer.status) == Some(Verdict::Held);
    (is_held && !answer.intent.joined).then_some(answer)
}

/// The request: the file, with the flags, which take precedence.
fn intent_of(args: SubmitArgs) -> Result<Value, Failure> {
    let mut intent = match &args.file {
        None => Map::new(),
        Some(file) => match read_json(file)? {
            Value::Object(fields) => fields,
            _ => {
                let what = format!("{}: not a JSON object", file.display());
                return Err(Failure::usage(what)
                    .next("write it like {\"resource\": \"crm.contacts\", \"payload\": {}}"));
            }
        },
    };
    let mut flags = api::IntentFields {
        resource: args.resource,
        trigger: args.trigger,
        policy: args.policy,
        run: args.run,
        join: args.join.then_some(true),
        record_count: args.record_count,
        expires_in: args.expires_in,
        on_behalf_of: args.on_behalf_of,
        ..Default::default()
    };
    if let Some(text) = args.metadata {
        let metadata = payloads::json::parse_str(&text).map_err(|error| {
            Failure::usage(format!("--metadata is not JSON: {error}"))
                .next("write it like '{\"environment\": \"staging\"}', in single quotes")
        })?;
        flags.metadata = Some(metadata);
    }
    if let Some(text) = args.context {
        let context = payloads::json::parse_str(&text).ok().filter(Value::is_object);
        let context = context.ok_or_else(|| {
            Failure::usage("--context is not a JSON object").next(
                "write it like '{\"reason\": \"the parcel was lost\"}', in single quotes; a saved \
                 context goes before the command: qgate --context NAME intent submit",
            )
        })?;
        flags.context = Some(context);
    }
    let payload =
        args.payload.map(|text| to_raw_value(&json_or_text(&text)).expect("a value is JSON"));
    let flags = api::SubmitRequest { intent: flags, payload };
    if let Value::Object(flags) = flags.released_form() {
        intent.extend(flags);
    }
    Ok(Value::Object(intent))
}

fn json_or_text(text: &str) -> Value {
    payloads::json::parse_str(text).unwrap_or_else(|error| {
        // Quotes remain around JSON if a shell did not remove them.
        if text.trim_start().trim_start_matches(['\'', '"']).starts_with(['{', '[']) {
            note(&harmless(&format!(
                "warning: --payload looks like JSON but is sent as text, which has no fields for \
                 rules to read: {error}; write it like '{{\"id\": 1}}', in single quotes"
            )));
        }
        Value::from(text)
    })
}

#[cfg(test)]
mod tests {
    use clap::Parser;

    use serde_json::json;

    use super::*;

    #[derive(Parser)]
    struct Line {
        #[command(flatten)]
        args: SubmitArgs,
    }

    #[test]
    fn flags_win_over_the_file() {
        let dir = tempfile::tempdir().unwrap();
        let file = dir.path().join("intent.json");
        std::fs::write(&file, r#"{"resource":"a","trigger":"write","extra":15}"#).unwrap();
        let file = file.to_str().unwrap();
        let cases: [(&[&str], Value); 5] = [
            (
                &["--resource", "b", "--context", "{\"reason\":\"x\"}"],
                json!({"resource": "b", "context": {"reason": "x"}}),
            ),
            (&[file], json!({"resource": "a", "trigger": "write", "extra": 15})),
            (
                &[file, "--resource", "b", "--payload", "{\"x\":[1]}"],
                json!({"resource": "b", "trigger": "write", "extra": 15, "payload": {"x": [1]}}),
            ),
            (
                &["--resource", "b", "--payload", "plain text"],
                json!({"resource": "b", "payload": "plain text"}),
            ),
            (
                &["--resource", "b", "--metadata", "{\"environment\":\"x\"}"],
                json!({"resource": "b", "metadata": {"environment": "x"}}),
            ),
        ];
        for (words, expected) in cases {
            let line = Line::parse_from(std::iter::once(&"submit").chain(words));
            let intent = intent_of(line.args).unwrap();
            assert_eq!(intent, expected, "{words:?}");
        }
    }

    #[test]
    fn a_file_that_is_no_request_is_named_with_its_line() {
        let dir = tempfile::tempdir().unwrap();
        let file = dir.path().join("intent.json");
        for (text, expected) in [("{\n \"a\": }", ":2:"), ("[1]", "not a JSON object")] {
            std::fs::write(&file, text).unwrap();
            let line = Line::parse_from(["submit", file.to_str().unwrap()]);
            let failure = intent_of(line.args).unwrap_err();
            assert_eq!(failure.exit, Exit::Usage);
            assert!(failure.what.contains(expected), "{failure}");
            assert!(failure.next.is_some(), "{failure}");
        }
        let line = Line::parse_from(["submit", "/nowhere/intent.json"]);
        let failure = intent_of(line.args).unwrap_err();
        assert!(failure.what.contains("/nowhere/intent.json"), "{failure}");
        assert!(failure.next.unwrap_or_default().contains("standard input"));
        let line = Line::parse_from(["submit", "--resource", "r", "--metadata", "{"]);
        assert!(intent_of(line.args).unwrap_err().next.is_some());
    }
}
