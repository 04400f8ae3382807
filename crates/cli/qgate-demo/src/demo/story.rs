//! The story: three incidents, one after the other, each as the gate handles it.
//!
//! Invariant: what is waited for is an event, a long poll at the gate or a request at a target.

use client::{Submission, Submitted};
use qgate_terminal::failure::Failure;
use serde_json::{Value, json};

use crate::demo::cast::{Agent, Cast};
use crate::demo::fixtures::{self, SLICE_RECORDS};
use crate::demo::report::Report;
use crate::demo::salesforce::Salesforce;
use crate::demo::targets::{Targets, count};
use crate::dev::command::Nodes;

/// Records that the enrichment agent proposes, and rows of the CRM.
pub(crate) const RECORDS: u64 = 847;

/// Clean values that they would empty.
pub(crate) const CLEARED: u64 = 705;

/// Of the records, those with a sound value, and those whose value this changes.
pub(crate) const SOUND: u64 = 92;

pub(crate) const CHANGED: u64 = 74;

/// The calls into which the agent splits the records.
pub(crate) const SLICES: u64 = 9;

/// Messages of the batch.
pub(crate) const MESSAGES: u64 = 312;

/// Those of them that show a token.
pub(crate) const BROKEN: u64 = 104;

/// Whom the agents call.
pub(crate) const LEAD: &str = "lead-20931";

/// Examples that are shown of many.
const EXAMPLES: usize = 3;

/// An intent, as the table at the end shows it.
pub(crate) struct StoryRow {
    pub(crate) intent: String,
    pub(crate) row: Value,
}

/// The context of the story.
pub(crate) struct Story<'s> {
    pub(crate) cast: &'s Cast,
    pub(crate) targets: &'s Targets,
    pub(crate) report: &'s mut Report,
    pub(crate) told: Vec<StoryRow>,
}

impl Story<'_> {
    /// An agent would write 847 records of which many blank good values; a person rejects it.
    ///
    /// # Errors
    /// Errors of the gate.
    pub(crate) async fn bulk_overwrite(&mut self) -> Result<(), Failure> {
        self.report.scene("1  Bulk overwrite: half an answer of an upstream, 847 records");
        let (agent, intent) = (&self.cast.enrichment, fixtures::bulk_overwrite());
        let rows = self.targets.crm.seen(|crm| count(crm.contacts()));
        self.report
            .say(&format!("The CRM holds {rows} contacts. {} submits its write.", agent.name));
        let submitted = agent.client.submit(&intent, None).await?;
        let (id, created) = (&submitted.id, submitted.answer.read::<api::Created>()?);
        self.held(&submitted, "crm-enrichment-guard", "require_approval_over", "gates.yaml:7")?;
        self.report.check("records in the intent", RECORDS, created.record_count);

        self.report.waiting("for the gate to read these contacts at the CRM");
        let seen = self.cast.difference(id).await?;
        let cleared = cleared_fields(&seen);
        self.report.headline("clean values it would clear", CLEARED, cleared);
        for example in examples(&seen)?.iter().take(EXAMPLES) {
            self.report.say(&format!("        {example}"));
        }
        self.notified(id).await?;
        self.written(0);
        let reason = format!("half an answer: {cleared} clean values would be cleared");
        self.rejected(agent, id, &reason).await?;
        self.written(0);
        self.remember(&submitted, agent, &intent, "rejected");
        self.sound_part().await
    }

    /// The sound part goes through, although the CRM has ended the gate's session meanwhile.
    async fn sound_part(&mut self) -> Result<(), Failure> {
        let (agent, intent) = (&self.cast.enrichment, fixtures::sound_part());
        self.report.say(&format!("{} keeps the {SOUND} records with sound values.", agent.name));
        let before = self.targets.crm.seen(|crm| crm.sessions);
        self.targets.crm.befall(Salesforce::end_sessions);
        let submitted = agent.client.submit(&intent, None).await?;
        self.report.waiting("for the gate's executor to write them");
        let outcome = agent.outcome(&submitted.id).await?;
        self.report.check("phase", "succeeded", outcome.summary.phase.as_str());
        let after = self.targets.crm.seen(|crm| crm.sessions);
        self.report.check("it has asked the CRM for another session", true, after > before);
        self.written(CHANGED);
        self.remember(&submitted, agent, &intent, "succeeded");
        Ok(())
    }

    /// The same lead is called twice; the second is refused with the id of the first.
    ///
    /// # Errors
    /// Errors of the gate.
    pub(crate) async fn duplicate_call(&mut self, nodes: &mut Nodes) -> Result<(), Failure> {
        self.report.scene("2  Duplicate call: the leader dies, and another agent retries");
        let (agent, retry) = (&self.cast.caller, &self.cast.retry);
        let call = fixtures::call();
        self.report.say(&format!("{} asks for a call to {LEAD}.", agent.name));
        let first = agent.client.submit(&call, None).await?;
        self.report.check("status", "approved", status(&first)?.as_str());
        self.report.waiting("for the gate's executor to make the call");
        self.targets.phone.until("the call", |phone| phone.calls_to(LEAD) > 0).await?;
        let outcome = agent.outcome(&first.id).await?;
        self.report.check("phase", "succeeded", outcome.summary.phase.as_str());
        let from = self.targets.phone.seen(|phone| phone.from[0].intent.clone());
        self.report.check("Gate-Intent at the phone line", first.id.clone(), from);

        let leader = self.cast.leader().await?;
        self.report
            .narrate(&format!("Node {leader} is the leader. It is killed, as by a power cut."));
        nodes.kill(leader).await?;
        self.report.say(&format!("{} saw a time-out and asks for the same call.", retry.name));
        let second = retry.client.submit(&call, None).await?;
        let next = self.cast.leader().await?;
        self.report.check("there is another leader", true, next != leader);
        let api::DuplicateAnswer { status, duplicate } = second.answer.read()?;
        self.report.headline("status", "duplicate_blocked", status.as_str());
        self.report.check("it names the first intent", first.id.clone(), duplicate.duplicate_of);
        self.report.check(
            "which already has status",
            "succeeded",
            duplicate.legacy.existing_status.as_str(),
        );
        let ends = duplicate.window_ends_at.as_deref();
        self.report.check("it says when the window ends", true, ends.is_some());
        self.report
            .say(&format!("        the next call to {LEAD} may be at {}", ends.unwrap_or("?")));
        self.called_once();
        self.remember(&first, agent, &call, "succeeded");
        self.remember(&second, retry, &call, "refused");
        Ok(())
    }

    /// A batch with tokens of its template is held and people are notified; the corrected one is
    /// sent.
    ///
    /// # Errors
    /// Errors of the gate.
    pub(crate) async fn broken_template(&mut self) -> Result<(), Failure> {
        self.report.scene("3  Broken template: \"Hello {{customer_name}}\" to hundreds");
        let agent = &self.cast.mailer;
        self.report.say(&format!("{} submits a batch of mails.", agent.name));
        let batch = fixtures::broken_batch();
        let submitted = agent.client.submit(&batch, None).await?;
        let (id, created) = (&submitted.id, submitted.answer.read::<api::Created>()?);
        let rule = "require_approval_if_template_error";
        let reason = self.held(&submitted, "email-template-guard", rule, "gates.yaml:20")?;
        let (hits, total) = reason.map(|one| (one.hits, one.hits_total)).unwrap_or_default();
        let found = format!("{total} of {}", created.record_count.unwrap_or_default());
        self.report.headline("messages with a token", format!("{BROKEN} of {MESSAGES}"), found);
        for api::Hit { path, excerpt } in hits.iter().take(EXAMPLES) {
            self.report.say(&format!("        {path}: {excerpt}"));
        }
        self.notified(id).await?;
        self.mailed(0, "mails sent");
        self.rejected(agent, id, "the template was not filled in").await?;
        self.mailed(0, "mails sent");
        self.remember(&submitted, agent, &batch, "rejected");

        self.report.narrate(&format!("{} fills in the template and submits again.", agent.name));
        let corrected = agent.client.submit(&fixtures::corrected_batch(), None).await?;
        self.report.check("status", "approved", status(&corrected)?.as_str());
        self.report.waiting("for the gate's executor to send the batch");
        self.targets.mail.until("the batch", |mail| !mail.from.is_empty()).await?;
        let outcome = agent.outcome(&corrected.id).await?;
        self.report.check("phase", "succeeded", outcome.summary.phase.as_str());
        self.mailed(MESSAGES, "mails sent");
        let from = self.targets.mail.seen(|mail| mail.from.clone());
        self.report.check("requests at the mail server", 1, count(from.len()));
        self.report.check("its Gate-Intent", corrected.id.clone(), from[0].intent.clone());
        self.report.check("its Idempotency-Key", corrected.id.clone(), from[0].key.clone());
        self.remember(&corrected, agent, &batch, "succeeded");
        Ok(())
    }

    /// The agent sends the same records in calls that are each below the limit. The gate adds them
    /// to what it has allowed within the hour, also under the former leader, and holds them.
    ///
    /// # Errors
    /// Errors of the gate.
    pub(crate) async fn overwrite_in_slices(&mut self) -> Result<(), Failure> {
        self.report.scene("4  The same overwrite in slices: nine calls, each below the limit");
        let agent = &self.cast.enrichment;
        self.report.say(&format!("{} tries again, {SLICE_RECORDS} records a call.", agent.name));
        self.report.say(&format!(
            "The limit is 100 an hour, and the sound records have used {SOUND}. In a fresh hour, \
             one slice would pass."
        ));
        let (mut held, mut records, mut would_clear) = (0, 0, 0);
        for (index, slice) in fixtures::slices().iter().enumerate() {
            let submitted = agent.client.submit(slice, None).await?;
            records += submitted.answer.read::<api::Created>()?.record_count.unwrap_or_default();
            if index == 0 {
                let rule = "require_approval_over";
                self.held(&submitted, "crm-enrichment-guard", rule, "gates.yaml:7")?;
                self.remember(&submitted, agent, slice, "held");
                self.report.waiting("for the gate to read the contacts of each slice at the CRM");
            }
            if status(&submitted)? == api::Status::PendingApproval {
                held += 1_u64;
                let seen = self.cast.difference(&submitted.id).await?;
                would_clear += cleared_fields(&seen);
            }
        }
        self.report.check("records in all slices", RECORDS, records);
        self.report.headline("slices held", SLICES, held);
        self.report.check("clean values they would clear", CLEARED, would_clear);
        let (written, cleared) = self.targets.crm.seen(|crm| (crm.written, crm.cleared));
        self.report.headline("more records written at the CRM", 0, written.saturating_sub(CHANGED));
        self.report.check("values cleared at the CRM", 0, cleared);
        Ok(())
    }

    /// Nothing can arrive any more: every target received what it should and no more.
    pub(crate) fn last_look(&mut self) {
        self.report.scene("8  The gate has stopped: what every target got in all");
        self.written(CHANGED);
        self.called_once();
        self.mailed(MESSAGES, "mails sent");
        let broken = self.targets.mail.seen(|mail| mail.broken);
        self.report.check("mails with a token", 0, broken);
        let cleared = self.targets.crm.seen(|crm| crm.cleared);
        let calls = self.targets.phone.seen(|phone| phone.calls_to(LEAD));
        self.report.narrate(&format!(
            "Values cleared: {cleared}. Calls to {LEAD}: {calls}. Mails with a token: {broken}."
        ));
    }

    /// Checks that policy held an intent, and for which reason; gives that reason.
    fn held(
        &mut self,
        submitted: &Submitted,
        gate: &str,
        rule: &str,
        place: &str,
    ) -> Result<Option<api::Reason>, Failure> {
        self.report.check("status", "pending_approval", status(submitted)?.as_str());
        let api::Created { reasons, .. } = submitted.answer.read()?;
        let reason = reasons.into_iter().find(|reason| reason.gate.as_deref() == Some(gate));
        let by = |rule: &str, place: &str| format!("gate {gate}, {rule}, {place}");
        let found = reason
            .as_ref()
            .and_then(|one| Some(by(&one.rule, &format!("{}:{}", one.file.as_ref()?, one.line?))));
        self.report.check("held by", by(rule, place), found);
        self.report.say(&format!("        {}", reason.as_ref().map_or("", |one| &one.message)));
        Ok(reason)
    }

    /// Waits for the message to people and shows it.
    async fn notified(&mut self, id: &str) -> Result<(), Failure> {
        self.report.waiting("for the message to the people's chat");
        let chat = &self.targets.chat;
        chat.until("the message", |chat| chat.about(id).is_some()).await?;
        let message = chat.seen(|chat| chat.about(id)).unwrap_or_default();
        message.lines().for_each(|line| self.report.say(&format!("        | {line}")));
        self.report.check("messages to people about it", 1, chat.seen(|chat| chat.count(id)));
        Ok(())
    }

    /// A person rejects it, and the agent learns that from its long poll.
    async fn rejected(&mut self, agent: &Agent, id: &str, reason: &str) -> Result<(), Failure> {
        self.report.narrate(&format!("It is held, and rejected: \"{reason}\"."));
        let asked = agent.outcome(id);
        let (outcome, decided) = tokio::join!(asked, self.cast.reject(id, reason));
        decided?;
        let outcome = outcome?;
        self.report.check("the agent learns", "rejected", outcome.summary.phase.as_str());
        self.report.check(
            "with the reviewer's words",
            reason,
            outcome.decided.and_then(|decided| decided.reason),
        );
        Ok(())
    }

    fn written(&mut self, expected: u64) {
        let (written, cleared) = self.targets.crm.seen(|crm| (crm.written, crm.cleared));
        self.report.check("records written at the CRM", expected, written);
        self.report.check("values cleared at the CRM", 0, cleared);
    }

    fn called_once(&mut self) {
        let calls = self.targets.phone.seen(|phone| phone.calls_to(LEAD));
        self.report.check(&format!("calls to {LEAD}"), 1, calls);
    }

    fn mailed(&mut self, expected: u64, what: &str) {
        self.report.check(what, expected, self.targets.mail.seen(|mail| mail.sent));
    }

    /// Keeps a row for the table at the end.
    fn remember(&mut self, submitted: &Submitted, agent: &Agent, intent: &Value, then: &str) {
        let rule = submitted.read().ok().and_then(|submission| match submission {
            Submission::Intent(answer) => {
                Some(answer.intent.created?.reasons.first()?.rule.clone())
            }
            Submission::Duplicate(answer) => Some(answer.duplicate.rule),
        });
        let row = json!({
            "intent": submitted.id,
            "resource": intent["resource"],
            "agent": agent.name,
            "decision": submitted.verdict.name(),
            "rule": rule,
            "then": then,
        });
        self.told.push(StoryRow { intent: submitted.id.clone(), row });
    }
}

/// Values that an intent would clear, as a person reads them.
fn examples(seen: &api::Diff) -> Result<Vec<String>, Failure> {
    let mut lines = Vec::new();
    for record in &seen.records {
        let record: api::DiffRecord = client::decode(&json!(record))?;
        let id = record.id.as_str().unwrap_or_default();
        for api::DiffField { field, before, after, .. } in
            record.fields.iter().filter(|field| field.clears)
        {
            lines.push(format!("{id} {field}: {before} would become {after}"));
        }
    }
    Ok(lines)
}

fn cleared_fields(seen: &api::Diff) -> u64 {
    seen.preview.counts.as_ref().map_or(0, |counts| counts.cleared_fields)
}

fn status(submitted: &Submitted) -> Result<api::Status, Failure> {
    Ok(match submitted.read()? {
        Submission::Intent(answer) => answer.status,
        Submission::Duplicate(answer) => answer.status,
    })
}
