//! `qgate intent submit --batch`: many intents of one file, an answer for each line.
//!
//! Promise: nothing is sent unless every line is valid, and a repeat of the command writes no line
//! again.

use std::path::Path;

use client::{BatchKeys, BatchLine, Client, Verdict};
use qgate_terminal::failure::{Exit, Failure, Outcome};
use qgate_terminal::global::Global;
use qgate_terminal::output::{Column, cell, json_line, line, note, table_of};
use serde_json::Value;
use types::limits::INTENT_BATCH_BYTES_MAX;

use crate::common::read_bytes;
use crate::intent::held_back::unless_undone;
use crate::intent::line_keys::line_keys;
use crate::intent::previewed::{self, Undecided};

const LINES: &[Column<(usize, api::BatchLine)>] = &[
    ("line", |(number, _)| cell(number)),
    ("intent", |(_, line)| {
        let first = line.duplicate.as_ref().map(|duplicate| &duplicate.legacy.ids.intent_id);
        cell(&line.intent.as_ref().map(|intent| &intent.intent_id).or(first))
    }),
    ("answer", |(_, line)| match (&line.intent, &line.duplicate) {
        (Some(api::Submitted { undone_by: Some(by), .. }), _)
        | (_, Some(api::Duplicate { undone_by: Some(by), .. })) => cell(&format!("undone by {by}")),
        (Some(intent), _) => cell(&intent.phase),
        (_, Some(duplicate)) => cell(&format!("duplicate ({})", duplicate.phase)),
        _ => line.problem.as_ref().and_then(|one| cell(one.code.as_ref().unwrap_or(&one.error))),
    }),
    ("replayed", |(_, line)| cell(&line.idempotency_replayed.then_some(true))),
    ("reason", |(_, line)| match (&line.intent, &line.duplicate) {
        (Some(intent), _) => cell(&intent.message)
            .or_else(|| cell(&intent.created.as_ref()?.block_reason))
            .or_else(|| cell(&intent.held_back)),
        (_, Some(duplicate)) => cell(&duplicate.block_reason),
        _ => cell(&line.problem.as_ref()?.message),
    }),
];

/// Submits the lines of a file and prints what each was answered.
pub(crate) async fn run(
    global: &Global,
    file: &Path,
    key_lifetime: Option<&str>,
    exit_decision: bool,
) -> Outcome {
    let key = global.idempotency_key.as_deref().ok_or_else(|| {
        Failure::usage("a batch needs a key, because a repeat without one would write again")
            .next("add --idempotency-key NAME with a name for this job, such as payouts-2027-03")
    })?;
    let text = read_lines(file)?;
    let client = global.client()?;
    let of_lines = line_keys(key, &text);
    let keys = BatchKeys { key, of_lines: Some(&of_lines), lifetime: key_lifetime };
    let mut answers = client.submit_keyed_batch(&text, keys).await?;
    let is_undecided = exit_decision && decide_all(&client, &mut answers).await.is_err();
    if global.output().is_json() {
        answers.iter().for_each(|found| json_line(&found.answer));
    } else {
        line(&table_of(&rows(&answers)?, LINES));
    }
    let exit = exit_of(&answers, exit_decision);
    if answers.iter().any(|found| matches!(found.status(), 429 | 503)) {
        note(" next: run the same command again; decided lines are not repeated");
    }
    if is_undecided && !matches!(exit, Exit::Refused | Exit::NoQuorum) {
        return Ok(Exit::TimedOut);
    }
    if exit_decision && matches!(exit, Exit::Done | Exit::Duplicate) {
        for found in answers.iter().filter(|found| found.verdict == Some(Verdict::Allowed)) {
            if client::decode::<api::Submitted>(&found.answer)?.held_back.is_some() {
                return Ok(Exit::HeldBack);
            }
        }
    }
    Ok(exit)
}

/// The text of a file in which every line is a valid request.
fn read_lines(file: &Path) -> Result<String, Failure> {
    let (name, bytes) = read_bytes(file, INTENT_BATCH_BYTES_MAX)?;
    for (number, line) in (1_usize..).zip(bytes.trim_ascii_end().split(|byte| *byte == b'\n')) {
        check_line(line).map_err(|fault| {
            Failure::usage(format!("{name}:{number}: {fault}; nothing was sent"))
                .next("write one request on each line, as a JSON object, and run the command again")
        })?;
    }
    String::from_utf8(bytes).map_err(|error| Failure::usage(format!("{name}: {error}")))
}

/// Reads a line as the gate does.
fn check_line(line: &[u8]) -> Result<(), String> {
    if line.trim_ascii().is_empty() {
        return Err("the line is empty".into());
    }
    match payloads::json::parse(line) {
        Ok(Value::Object(request)) => service::read_intent(request).map(drop),
        Ok(_) => Err("not a JSON object".into()),
        Err(error) => Err(format!("{} at {}, column {}", error.message, error.path, error.column)),
    }
}

/// Waits for the previews of the held lines, until one takes too long.
async fn decide_all(client: &Client, answers: &mut [BatchLine]) -> Result<(), Undecided> {
    let status = api::field!(api::BatchLine, answer_status).name();
    for line in answers.iter_mut().filter(|line| line.verdict == Some(Verdict::Held)) {
        line.verdict = Some(previewed::decide(client, &mut line.answer, status).await?);
    }
    Ok(())
}

/// The answers with the number of each line.
fn rows(answers: &[BatchLine]) -> Result<Vec<(usize, api::BatchLine)>, client::Error> {
    (1..).zip(answers).map(|(number, line)| Ok((number, line.read()?))).collect()
}

/// The worst result of all lines.
fn exit_of(answers: &[BatchLine], exit_decision: bool) -> Exit {
    let mut refused = answers.iter().filter(|found| found.verdict.is_none()).peekable();
    if refused.peek().is_some() {
        let undecided = refused.any(|found| found.status() == 503);
        return if undecided { Exit::NoQuorum } else { Exit::Refused };
    }
    let is = |verdict| {
        let of = |line: &BatchLine| line.verdict.map(|it| unless_undone(it, &line.answer));
        answers.iter().any(|line| of(line) == Some(verdict))
    };
    let worst = [Verdict::Blocked, Verdict::Held, Verdict::Duplicate].into_iter().find(|v| is(*v));
    Exit::of_verdict(worst.unwrap_or(Verdict::Allowed), exit_decision)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn answered(words: &[&str]) -> Vec<BatchLine> {
        let one = |word: &&str| match Verdict::of_status(&(*word).into()) {
            verdict @ Some(_) => BatchLine { verdict, answer: json!({ "answer_status": word }) },
            None => {
                BatchLine { verdict: None, answer: json!({ "status": word.parse::<u16>().ok() }) }
            }
        };
        words.iter().map(one).collect()
    }

    #[test]
    #[rustfmt::skip]
    fn the_worst_line_gives_the_exit_code() {
        let cases: [(&[&str], u8, u8); 6] = [
            (&["approved", "approved"],                            0, 0),
            (&["approved", "duplicate_blocked"],                   0, 12),
            (&["duplicate_blocked", "pending_approval"],           0, 10),
            (&["pending_approval", "blocked", "duplicate_blocked"], 0, 11),
            (&["blocked", "400"],                                  1, 1),
            (&["400", "approved", "503"],                          4, 4),
        ];
        for (words, plain, with_decision) in cases {
            let answers = answered(words);
            assert_eq!(exit_of(&answers, false) as u8, plain, "{words:?}");
            assert_eq!(exit_of(&answers, true) as u8, with_decision, "{words:?}");
        }
    }

    #[test]
    fn every_line_is_a_row_with_its_number() {
        let answers = [
            json!({
                "status": 200, "answer_status": "approved", "phase": "allowed", "intentId": "int_1",
                "intent_id": "int_1", "proposalId": "int_1", "revision": 1, "approval_digest": "",
                "required_approvals": 0, "expires_at": "",
            }),
            json!({
                "status": 400, "error": "invalid_request", "message": "no\u{1b}", "line": 2,
                "request_id": "r",
            }),
        ];
        let answers = answers.map(|answer| BatchLine { verdict: None, answer });
        let expected = "\
LINE  INTENT  ANSWER           REPLAYED  REASON
1     int_1   allowed          -         -
2     -       invalid_request  -         no\\u{1b}";
        assert_eq!(table_of(&rows(&answers).unwrap(), LINES), expected);
    }
}
