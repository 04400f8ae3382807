//! `qgate policy test --from INTENT`: a test that repeats a real intent.
//!
//! The test is read back and run before it is handed over. Invariant: it has the request and the
//! answers digit for digit, and if it does not pass, a comment in it says so.

use std::fmt::Write as _;
use std::io::{self, Write as _};
use std::path::Path;
use std::sync::Arc;

use api::legacy::aliases::RECORD_COUNT;
use client::{Client, Request};
use policy::PolicySet;
use policy_compiler::test_file::{self, Action, LookupTable, Test};
use policy_compiler::{Engine, SourceFile};
use qgate_terminal::failure::{Exit, Failure, Outcome};
use qgate_terminal::global::Global;
use qgate_terminal::output::{harmless, json as print_json, line, note};
use serde_json::{Map, Value, json};
use types::{BEFORE_LOOKUP, LookupResult};

use super::coverage::Reached;
use super::{runner, yaml};
use crate::policy::sources::Sources;

const REAL_DATA: &str = "contains real data: the request and the records that were looked up";

/// An intent as the gate has shown it.
struct Recorded {
    view: api::Intent,
    /// The first revision, which is the view itself unless people have revised the intent.
    first: api::Revision,
    agent: api::Agent,
}

/// How the request and the records are written.
#[derive(Clone, Copy)]
enum Form {
    Yaml,
    /// As JSON in a string, for what is too large, too deep or too unusual for the YAML reader.
    JsonText,
}

pub(super) async fn run(global: &Global, id: &str, directory: Option<&Path>) -> Outcome {
    let sources = directory.map(Sources::of_directory).transpose()?;
    let client = global.client()?;
    let recorded = Recorded::fetch(&client, id).await?;
    let set = match &sources {
        Some(sources) => sources.compile().ok().map(|compiled| compiled.set),
        None => policies_in_force(&client).await,
    };
    let (body, test) = recorded.test()?;
    let mut notes = recorded.notes();
    notes.extend(trial(set, &test));
    let mut text = format!("# Made from {id}.\n# This file {REAL_DATA}.\n");
    for comment in notes.iter().flat_map(|note| note.lines()) {
        // Only printable ASCII is a comment for every YAML reader.
        let plain =
            |one: char| if matches!(one, ' '..='~') || one.is_alphanumeric() { one } else { '?' };
        _ = writeln!(text, "# {}", comment.chars().map(plain).collect::<String>());
    }
    text.push_str(&body);
    let path = directory.map(|directory| directory.join(format!("{id}.test.yaml")));
    if let Some(path) = &path {
        write_new(path, &text)?;
    }
    if global.output().is_json() {
        print_json(&json!({ "intent": id, "file": path, "yaml": text, "notes": notes }));
        return Ok(Exit::Done);
    }
    match &path {
        Some(path) => line(&harmless(&format!("{}: written", path.display()))),
        None => text.lines().for_each(line),
    }
    note(&format!("warning: the test {REAL_DATA}; review it before you commit it"));
    notes.iter().flat_map(|text| text.lines()).for_each(|text| note(&harmless(text)));
    Ok(Exit::Done)
}

impl Recorded {
    async fn fetch(client: &Client, id: &str) -> Result<Self, Failure> {
        let view = client.whole(Request::get(&["v1", "intents", id])).await.map_err(|error| {
            Failure::from(error).next_if_unknown("see which there are with `qgate intent list`")
        })?;
        let view = view.data;
        let first = match view.summary.revision {
            2.. => client.get(&["v1", "intents", id, "revisions", "1"]).await?.read()?,
            revision => api::Revision {
                intent_id: id.to_owned(),
                revision,
                payload: view.payload.clone(),
                payload_hash: view.summary.payload_hash.clone(),
                record_count: view.summary.record_count,
                reasons: view.reasons.clone(),
                previews: Vec::new(),
                redacted: None,
            },
        };
        if view.summary.redacted.is_some() || first.redacted.is_some() {
            let what = format!("{id} is redacted: its payload and its look-ups are erased");
            return Err(Failure::refused(what).next("choose another intent, or write the test"));
        }
        if let Some(first) = &view.undoes {
            let what = format!("{id} is a rollback, which a test cannot submit");
            return Err(Failure::refused(what).next(format!("make a test from {first} instead")));
        }
        if view.lookups.is_none() {
            let what = format!("the gate does not show the look-ups of {id} to this key");
            return Err(Failure::refused(what).next("use the key of a reviewer or an admin"));
        }
        let agent = client.get(&["v1", "agents", &view.summary.sender_agent_id]).await?.read()?;
        Ok(Self { view, first, agent })
    }

    /// The text of the test, and the test as it is read from that text.
    fn test(&self) -> Result<(String, Test), Failure> {
        let read = |form| {
            let text = yaml::document(&self.document(form));
            let tests = test_file::read("test", text.as_bytes(), None);
            tests.map(|mut tests| (text, tests.remove(0)))
        };
        let exact = read(Form::JsonText).map_err(|problems| {
            Failure::refused(format!("this intent cannot become a test: {}", problems[0].message))
                .next("write the test by hand; docs/guides/policy/testing.md has the format")
        })?;
        let readable = read(Form::Yaml).ok().filter(|(_, test)| data(test) == data(&exact.1));
        Ok(readable.unwrap_or(exact))
    }

    fn document(&self, form: Form) -> Value {
        let (view, request) = (&self.view, Value::Object(self.request()));
        let api::AgentProfile { name, owner, framework, risk_tier, .. } = &self.agent.profile;
        let agent = present([
            ("owner", json!(owner)),
            ("framework", json!(framework)),
            ("risk_tier", json!(risk_tier)),
            ("metadata", json!(self.agent.metadata)),
        ]);
        let mut step = json!({
            "at": view.judged_at.iter().flatten().next().unwrap_or(&view.summary.created_at),
            "agent": name,
            "submit": match form {
                Form::Yaml => request,
                Form::JsonText => request.to_string().into(),
            },
        });
        let lookups = self.lookups(form);
        if !lookups.is_empty() {
            step["lookups"] = lookups.into();
        }
        step["expect"] = self.expectation();
        let title = format!("{} to {}", view.summary.id, view.summary.resource);
        json!({ "tests": [{ "name": title, "agents": { name: agent }, "steps": [step] }] })
    }

    fn request(&self) -> Map<String, Value> {
        let (view, summary) = (&self.view, &self.view.summary);
        let mut body =
            present([("resource", json!(summary.resource)), ("trigger", json!(summary.trigger))]);
        if summary.action != summary.resource {
            body.extend(present([("action", json!(summary.action))]));
        }
        if let Some(policy) = summary.policy_id.as_deref() {
            body.insert("policy".into(), policy.into());
        }
        // The view has the larger of the agent's claim and the gate's count.
        let claim = summary.estimated_records;
        if claim > summary.record_count {
            body.insert(RECORD_COUNT.name().into(), claim.into());
        }
        let tags = Some(&summary.sensitivity_tags).filter(|tags| *tags != "[]");
        if let Some(tags) = tags.and_then(|tags| serde_json::from_str(tags).ok()) {
            body.insert("sensitivity_tags".into(), tags);
        }
        body.extend(present([
            ("estimated_value_usd", json!(summary.estimated_value_usd)),
            ("idempotency_key", json!(summary.idempotency_key)),
            ("on_behalf_of", json!(summary.on_behalf_of)),
            ("on_behalf_of_verified", json!(summary.on_behalf_of_verified.then_some(true))),
            ("profile", json!(view.profile)),
            ("payload", self.payload()),
            ("metadata", json!(view.metadata)),
            ("context", json!(view.context)),
        ]));
        body
    }

    /// A test has no destination, so what the gate has read there becomes each record's `before`.
    fn payload(&self) -> Value {
        let mut payload = json!(self.first.payload);
        for answer in self.answers().filter(|answer| answer.name == BEFORE_LOOKUP) {
            let records = payload.get_mut("records").and_then(Value::as_array_mut);
            let found = json!(answer.value);
            for (record, id) in records.into_iter().flatten().zip(&answer.keys) {
                if let Some((record, fields)) = record.as_object_mut().zip(found[id].as_object()) {
                    let before = record.get("before").and_then(Value::as_object).cloned();
                    let merged = before.into_iter().flatten().chain(fields.clone());
                    record.insert("before".into(), merged.collect());
                }
            }
        }
        payload
    }

    fn answers(&self) -> impl Iterator<Item = &api::Lookup> {
        self.view.lookups.iter().flatten().flat_map(|lookups| &lookups.answers)
    }

    fn lookups(&self, form: Form) -> Map<String, Value> {
        let mut all = Map::new();
        for answer in self.answers().filter(|answer| answer.name != BEFORE_LOOKUP) {
            let error = answer.error.as_deref().filter(|error| !error.is_empty());
            let written = match (&answer.status, form) {
                (api::LookupStatus::Found, Form::Yaml) => json!(answer.value),
                (api::LookupStatus::Found, Form::JsonText) => {
                    json!({ "$json": json!(answer.value).to_string() })
                }
                (api::LookupStatus::NotFound, _) => Value::Null,
                _ => json!({ "$error": error.unwrap_or("the read failed") }),
            };
            let by_key = all.entry(&answer.name).or_insert_with(|| json!({}));
            by_key[LookupTable::spelling(&answer.keys)] = written;
        }
        all
    }

    /// What policy decided at the submit, whatever happened to the intent later.
    fn expectation(&self) -> Value {
        let status = self
            .event("policy_checked")
            .map(|row| row.metadata.result.as_ref()?.as_ref()?.as_str().map(api::Status::from));
        let decision = match status.unwrap_or_else(|| Some(self.view.summary.status.clone())) {
            _ if self.view.summary.standing_approval_id.is_some() => return "hold".into(),
            Some(api::Status::PendingApproval) => api::Outcome::Hold,
            Some(api::Status::Blocked) => api::Outcome::Block,
            _ => return "allow".into(),
        };
        let reason = self.first.reasons.iter().find(|one| one.outcome == decision);
        let Some(reason) = reason.filter(|_| !self.was_judged_again()) else {
            return json!(decision);
        };
        let mut expect = json!({ "decision": decision, "rule": reason.rule });
        if let Some(gate) = reason.gate.as_deref().or(reason.policy.as_deref()) {
            expect["gate"] = gate.into();
        }
        expect
    }

    /// What a reader must know about the difference between the intent and the test.
    fn notes(&self) -> Vec<String> {
        let mut notes = Vec::new();
        if self.view.summary.standing_approval_id.is_some() {
            notes.push("Policy held the intent, and a standing approval then allowed it.".into());
        }
        if self.was_judged_again() {
            notes.push(
                "The intent was revised or judged again later. This is its first request and \
                 decision,\nbut the answers of look-ups are the latest ones."
                    .into(),
            );
        }
        for budget in self.view.budgets.iter().flatten().filter(|one| one.exceeded) {
            let api::Budget { budget: name, used, asked, max, .. } = budget;
            let [asked, max] = [asked, max].map(|amount| amount.as_deref().unwrap_or("null"));
            notes.push(format!(
                "The budget `{name}` is exceeded at the gate: {used} used, {asked} asked, {max} \
                 allowed."
            ));
        }
        notes
    }

    fn was_judged_again(&self) -> bool {
        self.view.summary.revision != 1
            || self.event("policy_changed").is_some()
            || self.event("lookups_retried").is_some()
    }

    fn event(&self, kind: &str) -> Option<&api::AuditEvent> {
        self.view.audit_trail.iter().find(|row| row.event_type == kind)
    }
}

/// Runs the test, and says what is missing if it does not pass.
fn trial(set: Option<PolicySet>, test: &Test) -> Option<String> {
    const MISSING: &str = "A test starts with an empty ledger. If the decision depended on earlier \
        intents\n(budgets, require_earlier, hold_after, rate limits), add steps for them before \
        this one.\nOtherwise the policies have changed, or the rules read something that is not \
        here:\nthe agent's scope, or a destination's environment or rows.";
    let Some(set) = set else {
        return Some(format!("This test was not run: its policies could not be read.\n{MISSING}"));
    };
    let failure = runner::run(&Engine::new(Arc::new(set), 1), test, &mut Reached::default())?;
    Some(format!("This test does not pass yet: {}.\n{MISSING}", failure.message))
}

async fn policies_in_force(client: &Client) -> Option<PolicySet> {
    let mut files = Vec::new();
    let list: api::PolicyList = client.get(&["v1", "policies"]).await.ok()?.read().ok()?;
    for id in &list.policies {
        let document: api::Policy = client.get(&["v1", "policies", id]).await.ok()?.read().ok()?;
        files.push(SourceFile { name: format!("{id}.yaml"), bytes: document.yaml.into() });
    }
    policy_compiler::compile(&files).ok().map(|compiled| compiled.set)
}

/// The request and the answers of a test of one step, to compare two spellings of it.
fn data(test: &Test) -> Option<(String, Vec<&LookupResult>)> {
    let step = test.steps.first()?;
    let Action::Submit(submission) = &step.action else { return None };
    Some((Value::Object(submission.body.clone()).to_string(), step.lookups.0.values().collect()))
}

/// Writes a file that does not exist yet, completely or not at all. Only its owner can read it.
fn write_new(path: &Path, text: &str) -> Result<(), Failure> {
    let write = || {
        let mut file = tempfile::NamedTempFile::new_in(path.parent().unwrap_or(Path::new(".")))?;
        file.write_all(text.as_bytes())?;
        file.persist_noclobber(path).map(drop).map_err(|failed| failed.error)
    };
    write().map_err(|error| {
        let what = match error.kind() {
            io::ErrorKind::AlreadyExists => format!("{} exists already", path.display()),
            _ => format!("cannot write {}: {error}", path.display()),
        };
        Failure::refused(what).next("leave out the directory to print the test instead")
    })
}

/// The members that have a value.
fn present<const N: usize>(members: [(&str, Value); N]) -> Map<String, Value> {
    let members = members.into_iter().filter(|(_, value)| !value.is_null() && value != "");
    members.map(|(name, value)| (name.to_owned(), value)).collect()
}
