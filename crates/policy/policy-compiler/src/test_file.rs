//! `NAME.test.yaml`: the tests of a policy set, read with the same means as policies.
//!
//! Invariant: nothing that a file says is ignored. An unknown key, or a key that has no effect
//! where it stands, is a problem with its line and column.

use std::collections::{BTreeMap, BTreeSet};

use jiff::Timestamp;
use payloads::json;
use serde_json::{Map, Value};
use types::limits::{BODY_BYTES_MAX, LOOKUP_ANSWER_BYTES_MAX, POLICY_PROBLEMS_MAX};
use types::{LogTime, LookupResult};
use yaml_reader::{Fields, Node, Problem, Report, read_tree};

mod model;

pub use model::{
    Action, Cast, Ending, Expectation, LookupTable, START, State, Step, Submission, Test, TestAgent,
};

/// The size of a test file. It has room for the largest request, written as text.
pub const TEST_FILE_BYTES_MAX: usize = 3 * BODY_BYTES_MAX;

/// How often one step submits.
const REPEAT_MAX: u64 = 10_000;
/// The longest step of the clock: ten years.
const ADVANCE_MS_MAX: u64 = 3_660 * 86_400_000;

const ACTIONS: [&str; 4] = ["submit", "approve", "reject", "report"];
#[rustfmt::skip]
const STEP_KEYS: [&str; 11] = [
    "at", "lookups", "submit", "agent", "name", "repeat", "approve", "reject", "report", "intent",
    "expect",
];
const EXPECT_KEYS: [&str; 8] =
    ["decision", "rule", "gate", "message", "approvals", "approvers", "confirmable", "paths"];
/// The gate ignores fields that it does not know, which in a test would hide a mistake.
#[rustfmt::skip]
const SUBMIT_KEYS: [&str; 30] = [
    "resource", "trigger", "payload", "metadata", "context", "policy", "destination", "action",
    "recordCount", "record_count", "estimated_records", "estimated_value_usd", "sensitivity_tags",
    "idempotency_key", "on_behalf_of", "expiresIn", "expires_in", "profile", "join", "runId",
    "run_id", "estimatedRecords", "estimatedValueUsd", "sensitivityTags", "idempotencyKey",
    "onBehalfOf", "policy_id", "policyId", "request_key", "on_behalf_of_verified",
];

/// Reads a test file. `lookups` are the names that the policies declare, if those are known.
///
/// # Errors
/// Every problem, in the order of the lines.
pub fn read(file: &str, bytes: &[u8], lookups: Option<&[&str]>) -> Result<Vec<Test>, Vec<Problem>> {
    let root = read_tree(file, bytes, TEST_FILE_BYTES_MAX).map_err(|problem| vec![problem])?;
    let mut reader = Reader { report: Report::new(file), lookups };
    let tests = reader.file(&root);
    let mut problems = reader.report.problems;
    problems.sort_by_key(|problem| (problem.line, problem.column));
    problems.dedup();
    problems.truncate(POLICY_PROBLEMS_MAX);
    tests.filter(|_| problems.is_empty()).ok_or(problems)
}

/// Its methods return `None` only after they have reported a problem.
struct Reader<'a> {
    report: Report<'a>,
    lookups: Option<&'a [&'a str]>,
}

/// What the earlier steps of a test have done.
#[derive(Default)]
struct Progress {
    /// `None` before the first step.
    now: Option<LogTime>,
    has_submitted: bool,
    names: BTreeSet<String>,
}

impl Reader<'_> {
    fn file(&mut self, root: &Node) -> Option<Vec<Test>> {
        if root.is_null() {
            return self.error(root, "the file has no tests; begin it with `tests:`");
        }
        let fields = self.report.fields(root, &["tests", "lookups", "agents", "groups"])?;
        let (cast, lookups) = (self.cast(&fields, Cast::default()), self.lookups(&fields));
        let list = self.report.required(root, &fields, "tests")?;
        let mut tests: Vec<Test> = Vec::new();
        for node in self.items(list, "tests")? {
            let Some(test) = self.test(node, &cast, &lookups) else { continue };
            if let Some(first) = tests.iter().find(|other| other.name == test.name) {
                let message = format!("the test on line {} has the same name", first.line);
                self.report.error(node, &message);
            }
            tests.push(test);
        }
        Some(tests)
    }

    fn test(&mut self, node: &Node, cast: &Cast, shared: &LookupTable) -> Option<Test> {
        let fields = self.report.fields(node, &["name", "steps", "lookups", "agents", "groups"])?;
        let name = self.report.required(node, &fields, "name");
        let name = name.and_then(|name| self.report.any_text(name));
        let cast = self.cast(&fields, cast.clone());
        let lookups = [shared.clone(), self.lookups(&fields)];
        let list = self.report.required(node, &fields, "steps")?;
        let (mut progress, mut steps) = (Progress::default(), Vec::new());
        let before = self.report.problems.len();
        for step in self.items(list, "steps")? {
            steps.extend(self.step(step, &mut progress));
        }
        if self.report.problems.len() == before && !progress.has_submitted {
            return self.error(node, "the test submits nothing; add a step with `submit`");
        }
        Some(Test { name: name?, line: node.line, cast, lookups, steps })
    }

    fn step(&mut self, node: &Node, progress: &mut Progress) -> Option<Step> {
        let had_submitted = progress.has_submitted;
        // A step with a mistake still counts, so that later steps get no errors because of it.
        for (key, value) in node.map().unwrap_or_default() {
            progress.has_submitted |= key.text() == Some("submit");
            if let (Some("name"), Some(name)) = (key.text(), value.written())
                && !progress.names.insert(name.into())
            {
                self.report.error(value, "an earlier step has given this name to its intent");
            }
        }
        let fields = self.report.fields(node, &STEP_KEYS)?;
        let now = progress.now.unwrap_or(START);
        let at = fields.get("at").map_or(Some(now), |at| self.time(at, progress.now));
        progress.now = at.or(Some(now));
        let (lookups, action) = (self.lookups(&fields), self.action(node, &fields)?);
        let expect = self.optional(&fields, "expect", Self::expectation)?;
        let intent =
            self.optional(&fields, "intent", |reader, node| reader.intent(node, progress))?;
        let mistake = match (&action, &expect) {
            (Action::Submit(_), None) => {
                Some("a step with `submit` needs `expect`, such as `expect: allow`")
            }
            (Action::Submit(_), _) if intent.is_some() => {
                Some("`intent` refers to an earlier intent; name a new one with `name`")
            }
            (Action::Wait, None) if intent.is_some() => Some("`intent` needs `expect` here"),
            (Action::Submit(_), _) | (Action::Wait, None) => None,
            _ => (!had_submitted).then_some("no earlier step has submitted an intent"),
        };
        if let Some(mistake) = mistake {
            return self.error(node, mistake);
        }
        Some(Step { line: node.line, at: at?, lookups, action, intent, expect })
    }

    fn intent(&mut self, node: &Node, progress: &Progress) -> Option<String> {
        let name = self.report.any_text(node)?;
        if progress.names.is_empty() {
            return self.error(node, "no earlier step has a `name`");
        }
        if !progress.names.contains(&name) {
            let known: Vec<&str> = progress.names.iter().map(String::as_str).collect();
            self.report.unknown_word(node, "intent", &name, &known);
        }
        Some(name)
    }

    fn action(&mut self, step: &Node, fields: &Fields<'_>) -> Option<Action> {
        let mut actions = ACTIONS.iter().filter_map(|key| Some((*key, fields.get(key)?)));
        let action = actions.next();
        if let (Some((first, _)), Some((second, _))) = (action, actions.next()) {
            let message = format!("`{first}` and `{second}` are two steps; begin each with `-`");
            return self.error(step, &message);
        }
        if let Some(("submit", body)) = action {
            return self.submission(body, fields).map(Action::Submit);
        }
        for key in ["agent", "name", "repeat"] {
            if let Some(node) = fields.get(key) {
                return self.error(node, &format!("`{key}` belongs to a step with `submit`"));
            }
        }
        match action {
            None => Some(Action::Wait),
            Some(("approve", node)) => self.names(node).map(Action::Approve),
            Some(("reject", node)) => self.name(node).map(Action::Reject),
            Some((key, node)) => self.one_of(node, key, Ending::WORDS).map(Action::Report),
        }
    }

    fn submission(&mut self, node: &Node, fields: &Fields<'_>) -> Option<Submission> {
        let agent = self.optional(fields, "agent", Self::name);
        let name = self.optional(fields, "name", Self::text);
        let repeat = self.optional(fields, "repeat", |reader, node| {
            let count = reader.report.whole_number(node, REPEAT_MAX)?;
            if count == 0 { reader.error(node, "`repeat` is at least 1") } else { Some(count) }
        });
        let body = if node.text().is_some() {
            self.json_text(node)?
        } else {
            self.report.fields(node, &SUBMIT_KEYS)?;
            self.value(node)?
        };
        let Value::Object(body) = body else { return self.error(node, "expected a JSON object") };
        Some(Submission {
            line: node.line,
            column: node.column,
            body,
            agent: agent?.unwrap_or_else(|| "agent".into()),
            name: name?,
            repeat: repeat?.unwrap_or(1),
        })
    }

    fn expectation(&mut self, node: &Node) -> Option<Expectation> {
        if !node.is_map() {
            let state = self.one_of(node, "expect", State::WORDS)?;
            return Some(Expectation::new(state));
        }
        let fields = self.report.fields(node, &EXPECT_KEYS)?;
        let decision = self.report.required(node, &fields, "decision")?;
        let count = |reader: &mut Self, node: &Node| reader.report.whole_number(node, 1_000);
        let flag = |reader: &mut Self, node: &Node| reader.report.flag(node);
        Some(Expectation {
            state: self.one_of(decision, "decision", State::WORDS)?,
            rule: self.optional(&fields, "rule", Self::text)?,
            gate: self.optional(&fields, "gate", Self::text)?,
            message: self.optional(&fields, "message", Self::text)?,
            approvals: self.optional(&fields, "approvals", count)?,
            approvers: self.optional(&fields, "approvers", Self::names)?.map(BTreeSet::from_iter),
            confirmable: self.optional(&fields, "confirmable", flag)?,
            paths: self.paths(&fields)?,
        })
    }

    fn paths(&mut self, fields: &Fields<'_>) -> Option<BTreeMap<String, BTreeSet<String>>> {
        let mut paths = BTreeMap::new();
        for (key, node) in self.members(fields.get("paths")) {
            let items = node.list().unwrap_or(std::slice::from_ref(node));
            let own = items.iter().map(|item| self.text(item)).collect::<Option<BTreeSet<_>>>()?;
            paths.insert(self.lookup_name(key)?, own);
        }
        Some(paths)
    }

    fn time(&mut self, node: &Node, now: Option<LogTime>) -> Option<LogTime> {
        let text = self.report.text(node)?;
        if let Some(span) = text.strip_prefix('+') {
            let span = Node::text_at(node, span);
            let span_ms = self.report.span(&span, "the span after `+`", ADVANCE_MS_MAX)?;
            return Some(now.unwrap_or(START).plus_ms(span_ms));
        }
        let time = text.parse::<Timestamp>().ok();
        let Some(time) = time.and_then(|time| u64::try_from(time.as_millisecond()).ok()) else {
            let message = "expected a time from 1970 on with its offset, such as \
                           `2030-01-11T22:30:00Z`, or a span such as `+90m`";
            return self.error(node, message);
        };
        if now.is_some_and(|now| time < now.0) {
            let message = "this is earlier than the previous step, and time never moves \
                           backwards; set `at` in the first step, or begin another test";
            return self.error(node, message);
        }
        Some(LogTime(time))
    }

    /// The agents and groups of these fields, in addition to the inherited ones.
    fn cast(&mut self, fields: &Fields<'_>, mut cast: Cast) -> Cast {
        for (key, node) in self.members(fields.get("agents")) {
            cast.agents.extend(self.name(key).zip(self.agent(node)));
        }
        for (key, node) in self.members(fields.get("groups")) {
            cast.groups.extend(self.name(key).zip(self.names(node)));
        }
        cast
    }

    fn agent(&mut self, node: &Node) -> Option<TestAgent> {
        let fields = self.report.fields(node, &["owner", "framework", "risk_tier", "metadata"])?;
        let metadata = self.optional(&fields, "metadata", |reader, node| {
            if node.is_map() {
                reader.value(node)
            } else {
                reader.error(node, "expected a mapping")
            }
        })?;
        Some(TestAgent {
            owner: self.optional(&fields, "owner", Self::text)?,
            framework: self.optional(&fields, "framework", Self::text)?,
            risk_tier: self.optional(&fields, "risk_tier", Self::text)?,
            metadata: metadata.as_ref().map(json::canonical),
        })
    }

    fn lookups(&mut self, fields: &Fields<'_>) -> LookupTable {
        let mut table = BTreeMap::new();
        for (key, answers) in self.members(fields.get("lookups")) {
            let Some(name) = self.lookup_name(key) else { continue };
            for (key, answer) in self.members(Some(answers)) {
                let Some(keys) = self.report.key(key).map(lookup_keys) else { continue };
                let Some(answer) = self.answer(answer) else { continue };
                if table.insert((name.clone(), keys), answer).is_some() {
                    self.report.error(key, "this key already has an answer");
                }
            }
        }
        LookupTable(table)
    }

    fn lookup_name(&mut self, key: &Node) -> Option<String> {
        let name = self.text(key)?;
        match self.lookups {
            Some([]) => self.report.error(key, "the policies declare no look-ups"),
            Some(known) if !known.contains(&name.as_str()) => {
                self.report.unknown_word(key, "look-up", &name, known);
            }
            _ => {}
        }
        Some(name)
    }

    fn answer(&mut self, node: &Node) -> Option<LookupResult> {
        let record = match node.map() {
            _ if node.is_null() => return Some(LookupResult::NotFound),
            Some([(key, value)]) if key.text().is_some_and(|key| key.starts_with('$')) => {
                if self.report.fields(node, &["$error", "$json"])?.get("$error").is_some() {
                    return self.text(value).map(LookupResult::Failed);
                }
                self.json_text(value)?
            }
            _ => self.value(node)?,
        };
        let text = record.to_string();
        if text.len() > LOOKUP_ANSWER_BYTES_MAX {
            let message = format!("a gate reads at most {LOOKUP_ANSWER_BYTES_MAX} bytes for a key");
            return self.error(node, &message);
        }
        Some(LookupResult::Found(text))
    }

    /// A node as JSON. Numbers keep their digits.
    fn value(&mut self, node: &Node) -> Option<Value> {
        if let Some(items) = node.list() {
            return items.iter().map(|item| self.value(item)).collect();
        }
        if let Some(members) = node.map() {
            let mut object = Map::new();
            for (key, value) in members {
                let name = self.report.key(key)?;
                if object.insert(name.into(), self.value(value)?).is_some() {
                    return self.error(key, "duplicate key");
                }
            }
            return Some(Value::Object(object));
        }
        if let Some(written) = node.number().and(node.written()) {
            // `+4930123` and `0x10` are numbers in YAML, but more likely meant as text.
            let message = format!("`{written}` is no JSON number; put it in quotes if it is text");
            return json::parse_str(written).ok().or_else(|| self.error(node, &message));
        }
        let scalar = node.flag().map(Value::Bool).or_else(|| node.text().map(Value::from));
        Some(scalar.unwrap_or(Value::Null))
    }

    fn json_text(&mut self, node: &Node) -> Option<Value> {
        let Some(text) = node.text() else { return self.error(node, "expected JSON as text") };
        match json::parse_str(text) {
            Ok(value) => Some(value),
            Err(error) => self.error(node, &format!("this text is not valid JSON: {error}")),
        }
    }

    fn one_of<T: Copy>(&mut self, node: &Node, key: &str, words: &[(&str, T)]) -> Option<T> {
        let valid: Vec<&str> = words.iter().map(|(word, _)| *word).collect();
        let found = self.report.word(node, key, &valid)?;
        words.iter().find(|(word, _)| *word == found).map(|(_, meaning)| *meaning)
    }

    /// The inner `None` is a key that is absent.
    #[allow(clippy::option_option, reason = "the outer one is the failure, as in every reader")]
    fn optional<T>(
        &mut self,
        fields: &Fields<'_>,
        key: &str,
        read: impl FnOnce(&mut Self, &Node) -> Option<T>,
    ) -> Option<Option<T>> {
        fields.get(key).map_or(Some(None), |node| read(self, node).map(Some))
    }

    fn items<'n>(&mut self, node: &'n Node, what: &str) -> Option<&'n [Node]> {
        let items = node.list().filter(|items| !items.is_empty());
        items.or_else(|| self.error(node, &format!("expected a list of one or more {what}")))
    }

    fn members<'n>(&mut self, node: Option<&'n Node>) -> &'n [(Node, Node)] {
        let Some(node) = node else { return &[] };
        let wrong = || self.error(node, &format!("expected a mapping, found {}", node.kind()));
        node.map().or_else(wrong).unwrap_or_default()
    }

    /// One name, or a list of names.
    fn names(&mut self, node: &Node) -> Option<Vec<String>> {
        if node.list().is_none() {
            return self.name(node).map(|name| vec![name]);
        }
        self.items(node, "names")?.iter().map(|item| self.name(item)).collect()
    }

    fn name(&mut self, node: &Node) -> Option<String> {
        if node.flag().is_some() || node.is_null() {
            return self.error(node, "expected the name of a person or an agent, such as `alice`");
        }
        self.text(node)
    }

    fn text(&mut self, node: &Node) -> Option<String> {
        self.report.any_text(node)
    }

    fn error<T>(&mut self, node: &Node, message: &str) -> Option<T> {
        self.report.error(node, message);
        None
    }
}

/// The keys that a mapping key stands for; `None` for `*`.
fn lookup_keys(written: &str) -> Option<Vec<String>> {
    let text = |key: Value| key.as_str().map_or_else(|| key.to_string(), Into::into);
    match json::parse_str(written) {
        Ok(Value::Array(keys)) => Some(keys.into_iter().map(text).collect()),
        _ => (written != "*").then(|| vec![written.into()]),
    }
}
