//! `POST /v1/intents/batch`: many intents in one NDJSON request, answered line by line.
//!
//! Each line is a body of `POST /v1/intents`, and gets the response of that route, with the headers
//! as members. Lines are judged in order; an invalid one fails alone. Invariant: a line of the
//! response is sent after its command is durable and applied, and after the lines before it; an
//! aborted response has fewer lines than the request.

use std::collections::{BTreeMap, VecDeque};
use std::io;
use std::sync::Arc;

use bytes::Bytes;
use futures::stream;
use gate::{Caller, Charge, Gate, NotJudged, Piece, SubmitRequest};
use http::StatusCode;
use parking_lot::Mutex;
use tokio::sync::mpsc;
use tokio::task::JoinSet;
use types::limits::{INLINE_BYTES_MAX, INTENT_BATCH_LINES_MAX, INTENT_PIECE_LINES_MAX};

use crate::intents::submit::{SUBMIT, Spelling, header_run, read_named, warning};
use crate::intents::submitted::AnswerForm;
use crate::intents::told::told;
use crate::operation::content::Lines;
use crate::operation::{Operation, post};
use crate::request::admission::charge;
use crate::request::attempt::{Attempt, is_refusal};
use crate::request::body::{JsonBody, malformed, plain};
use crate::request::call::Authed;
use crate::request::submit_keys::{INTENTS_ROUTE, KeySettings};
use crate::request::{LOG_TARGET, trace};
use crate::response::answer::{Answer, AnswerBody, Answered, append_json};
use crate::response::damage;
use crate::response::problem::Problem;

pub(crate) fn operations() -> Vec<Operation> {
    vec![
        post("submitBatch", "/v1/intents/batch", SUBMIT, batch)
            .summary("Submit up to 1,000 intents as NDJSON")
            .or::<Lines<api::MinimalLine>>(200)
            // `qgate` 0.3.0 sends `former_key`, which has no effect.
            .query(&["key_lifetime", "former_key"]),
    ]
}

type Judged = gate::Judged<Problem>;

/// The warnings of lines that were read and are not answered yet, by their numbers.
type Warnings = Arc<Mutex<BTreeMap<usize, api::FieldWarning>>>;

/// Consecutive lines.
#[derive(Clone)]
struct Chunk {
    bytes: Bytes,
    /// Number of the first one, from 1.
    first: usize,
}

async fn batch(
    mut call: Authed,
    Lines(bytes, _): Lines<api::SubmitRequest>,
) -> Answered<Lines<api::BatchLine>> {
    let app = call.app.clone();
    if call.idempotency_key.is_some() {
        let message = "not supported for a batch; give each item a `request_key`";
        return Err(Problem::field("Idempotency-Key", message));
    }
    let keys = Arc::new(KeySettings::read_query(&call, INTENTS_ROUTE)?);
    let (length, form) = (bytes.len(), AnswerForm::preferred(&call.headers));
    let together = app.gate.turns().piece_lines(call.caller.who());
    let pieces = app.gate.pool().run(length, move || cut(&bytes, together)).await??;
    let lines: usize = pieces.iter().map(|piece| piece.items).sum();
    call.counts_as(lines)?;
    charge(&app, &call.caller, Charge::Lines(lines as u64 - 1)).await?;
    // Buffers answers for slow readers, so that they hold no other resources.
    let (out, judged) = mpsc::channel(lines);
    let (caller, gate) = (call.caller.clone(), app.gate.clone());
    let attempt = call.attempt.clone();
    let mut task = JoinSet::new();
    let warnings = Warnings::default();
    let noted = warnings.clone();
    let mut traced = trace::begin("gate.submit_batch", &call.caller, attempt.parent_trace());
    traced.set_number("gate.batch.lines", lines as u64);
    let work = async move {
        let run = header_run(&call.headers);
        let read = move |lines| {
            let mut requests = read(&keys, &lines, &noted);
            for request in requests.iter_mut().flatten().filter(|one| one.run.is_none()) {
                request.run.clone_from(&run);
            }
            requests
        };
        let submitting = app.gate.submit_batch(&call.caller, pieces, read, &out);
        traces::scope(traced.context(), submitting).await;
        // Releases buffer space and in-flight slots once all is judged, however slow the client.
        drop(call);
    };
    task.spawn(attempt.scope(work));
    let (buffer, next) = (VecDeque::new(), 1);
    let answers =
        Answers { gate, caller, judged, buffer, next, lines, task, form, warnings, attempt };
    let pages = Box::pin(stream::unfold(answers, Answers::step));
    Ok(Answer::with_body(StatusCode::OK, AnswerBody::Lines(pages)))
}

/// Splits a body into pieces of up to so many lines. White space at its end is not a line.
///
/// # Errors
/// 400 without a line, or with too many.
fn cut(body: &Bytes, together: usize) -> Result<Vec<Piece<Chunk>>, Problem> {
    let marked = body.len() - plain(body)?.len();
    let body = &body.slice(marked..);
    let text = body.trim_ascii_end();
    if text.is_empty() {
        return Err(Problem::field("body", "empty; send one JSON object per line"));
    }
    if is_list(text) {
        return Err(Problem::field(
            "body",
            "send one JSON object per line, with no list around them",
        ));
    }
    let mut pieces = Vec::new();
    let (mut start, mut items, mut lines, mut end) = (0, 0, 0, 0);
    for line in lines_of(text) {
        lines += 1;
        if lines > INTENT_BATCH_LINES_MAX {
            let message = format!("more than {INTENT_BATCH_LINES_MAX} lines; nothing was done");
            let problem = Problem::field("body", message);
            return Err(problem.with(|body| &mut body.limit_lines, INTENT_BATCH_LINES_MAX));
        }
        let after = end + line.len() + 1;
        if items == together || (items > 0 && after - start > INLINE_BYTES_MAX) {
            pieces.push(piece(body.slice(start..end), items, lines - items));
            (start, items) = (end, 0);
        }
        (items, end) = (items + 1, after);
    }
    pieces.push(piece(body.slice(start..text.len()), items, lines + 1 - items));
    Ok(pieces)
}

/// What is before, between and after the line feeds of a text.
fn lines_of(text: &[u8]) -> impl Iterator<Item = &[u8]> {
    let mut start = 0;
    let ends = memchr::memchr_iter(b'\n', text).chain([text.len()]);
    ends.map(move |end| &text[std::mem::replace(&mut start, end + 1)..end])
}

/// Whether the lines are one JSON list. A single line that is a list is refused alone.
fn is_list(text: &[u8]) -> bool {
    if text.trim_ascii_start().first() != Some(&b'[') {
        return false;
    }
    let first = text.trim_ascii_start().split(|byte| *byte == b'\n').next().unwrap_or_default();
    first.len() == text.trim_ascii_start().len() || JsonBody::parse(first).is_err()
}

fn piece(bytes: Bytes, items: usize, first: usize) -> Piece<Chunk> {
    Piece { items, bytes: bytes.len(), content: Chunk { bytes, first } }
}

impl Chunk {
    /// The lines, each with its number.
    fn lines(&self) -> impl Iterator<Item = (&[u8], usize)> {
        lines_of(self.bytes.strip_suffix(b"\n").unwrap_or(&self.bytes)).zip(self.first..)
    }
}

/// Reads the lines of a piece, each as if it were the body of a request.
fn read(
    keys: &KeySettings,
    lines: &Chunk,
    noted: &Warnings,
) -> Vec<Result<SubmitRequest, Problem>> {
    let read_line = |(line, number): (&[u8], usize)| {
        let body = parse_line(line, number)?;
        if let Some(warning) = warning(&body.value) {
            noted.lock().insert(number, warning);
        }
        read_named(keys, body, Spelling::Intents)
    };
    lines.lines().map(read_line).collect()
}

fn parse_line(line: &[u8], number: usize) -> Result<JsonBody, Problem> {
    if line.trim_ascii().is_empty() {
        return Err(Problem::field("$", "an empty line; only the end of the body may have some"));
    }
    let body = JsonBody::parse(line).map_err(|mut error| {
        error.line = number;
        malformed(&error)
    })?;
    if !body.value.is_object() {
        return Err(Problem::field("$", "expected an object"));
    }
    Ok(body)
}

/// The source of the response's body.
struct Answers {
    gate: Arc<Gate>,
    caller: Caller,
    judged: mpsc::Receiver<Judged>,
    /// Judged and not sent yet.
    buffer: VecDeque<Judged>,
    /// Number of the next line, from 1.
    next: usize,
    lines: usize,
    /// Aborted when this is dropped.
    task: JoinSet<()>,
    form: AnswerForm,
    warnings: Warnings,
    attempt: Attempt,
}

impl Answers {
    /// The next lines that are available, up to a limit.
    async fn step(mut self) -> Option<(io::Result<Bytes>, Self)> {
        if self.buffer.is_empty() {
            let mut more = Vec::new();
            self.judged.recv_many(&mut more, INTENT_PIECE_LINES_MAX).await;
            self.buffer = more.into();
        }
        if !self.buffer.is_empty() {
            let (bytes, refusals) = self.print().await;
            for refusal in refusals {
                self.attempt.record_if_refused(&refusal).await;
            }
            return Some((Ok(bytes), self));
        }
        let is_whole = self.next == self.lines + 1;
        if is_whole && self.task.join_next().await.is_none_or(|ended| ended.is_ok()) {
            return None;
        }
        self.attempt.sync_scope(
            || tracing::error!(target: LOG_TARGET, line = self.next, "a batch was aborted"),
        );
        // The stream ends if it is polled after the error.
        self.next = self.lines + 1;
        self.task = JoinSet::new();
        Some((Err(io::Error::other("the batch was aborted")), self))
    }

    /// The next lines, and one of each kind of refusal among them.
    async fn print(&mut self) -> (Bytes, Vec<Problem>) {
        let line_bytes = match self.form {
            AnswerForm::Full => 1_200,
            AnswerForm::Minimal => 256,
        };
        let mut text = Vec::with_capacity(self.buffer.len() * line_bytes);
        let mut refusals = Vec::<Problem>::new();
        while text.len() < INLINE_BYTES_MAX
            && let Some(judged) = self.buffer.pop_front()
        {
            let warning = self.warnings.lock().remove(&self.next);
            let printed = match judged {
                Ok(answer) => told(&self.gate, &self.caller, &answer, self.form)
                    .map(|outcome| outcome.with_warning(warning).append_line(&answer, &mut text)),
                Err(NotJudged::Unread(problem)) => Err(problem),
                Err(NotJudged::Failed(error)) => Err(error.into()),
            };
            if let Err(problem) = printed {
                // Any other problem already says whether this line was committed.
                let may_have_changed = problem.is_internal();
                let problem = damage::answer(&self.gate, problem, may_have_changed).await;
                if let Some(cause) = problem.cause() {
                    let line = self.next;
                    self.attempt.sync_scope(
                        || tracing::error!(target: LOG_TARGET, cause, line, "a line failed"),
                    );
                }
                if is_refusal(&problem) && refusals.iter().all(|one| one.code() != problem.code()) {
                    refusals.push(problem.clone());
                }
                append_json(&mut text, &problem.line(self.attempt.request_id().text(), self.next));
            }
            text.push(b'\n');
            self.next += 1;
        }
        (text.into(), refusals)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn cut(body: &Bytes) -> Result<Vec<Piece<Chunk>>, Problem> {
        super::cut(body, INTENT_PIECE_LINES_MAX)
    }

    /// Every line is in exactly one piece, with its number, whatever its line ending.
    #[test]
    fn pieces_hold_every_line_once() {
        let (long, half) = ("x".repeat(INLINE_BYTES_MAX + 1), "y".repeat(INLINE_BYTES_MAX / 2));
        let cases = [
            ("a".to_owned(), vec![1]),
            ("a\n".to_owned(), vec![1]),
            ("a\n\nb\r\n \n\n".to_owned(), vec![3]),
            ("\na".to_owned(), vec![2]),
            ("a\n".repeat(64), vec![64]),
            ("a\n".repeat(65), vec![64, 1]),
            ("a\n".repeat(1_000), [vec![64; 15], vec![40]].concat()),
            (format!("{half}\n{half}\n{half}"), vec![1, 1, 1]),
            (format!("a\n{long}\nb\nc\n"), vec![1, 1, 2]),
        ];
        for (text, expected) in cases {
            let body = Bytes::from(text);
            let pieces = cut(&body).expect("lines");
            let items: Vec<usize> = pieces.iter().map(|piece| piece.items).collect();
            assert_eq!(items, expected, "{:?}", &body[..body.len().min(10)]);
            let (mut first, mut lines) = (1, Vec::new());
            for piece in &pieces {
                assert_eq!(piece.content.first, first);
                first += piece.items;
                let found: Vec<&[u8]> = piece.content.lines().map(|(line, _)| line).collect();
                assert_eq!(found.len(), piece.items);
                lines.extend(found);
            }
            let whole: Vec<&[u8]> = body.trim_ascii_end().split(|byte| *byte == b'\n').collect();
            assert!(lines == whole);
        }
        for text in ["", "\n", " \r\n\n\t"] {
            assert!(cut(&Bytes::from(text)).is_err(), "{text:?}");
        }
        assert!(cut(&Bytes::from("a\n".repeat(1_001))).is_err());
        let marked = cut(&Bytes::from("\u{feff}{}\n{}\n")).expect("lines");
        assert_eq!(marked[0].content.bytes, "{}\n{}");
    }

    #[test]
    fn a_list_is_told_as_one() {
        for text in ["[{}]", " [\n{},\n{}\n]\n", "[{},\n{}]", "\u{feff}[]", "[", "[{}\n"] {
            let problem = cut(&Bytes::from(text)).err().expect(text);
            let told = problem.into_message();
            assert!(told.contains("no list around them"), "{text}: {told}");
        }
        for text in ["{}\n[1]\n", "[1]\n{}", "[]\n[]"] {
            assert!(cut(&Bytes::from(text)).is_ok(), "{text}: that line is refused alone");
        }
    }
}
