//! Redactions: no text of anybody is left in any row, and the audit tree stays.

mod log_entries;
mod pruning;

use std::collections::BTreeSet;

use ledger::forms::audit::LeafBody;
use ledger::forms::execution::{AttemptEnd, ReportAttempt, ReportOrder, Resolve};
use ledger::forms::intents::Approve;
use ledger::forms::outward::{RegisterWebhook, ReportDelivery};
use ledger::forms::previews::{
    DiffCounts, EndReading, KeepRows, Reading, RowsRead, TargetRow, TargetRows,
};
use ledger::forms::retention::{Redact, Redacted};
use ledger::forms::table::Table;
use ledger::forms::{Command, Reply, RequestKey};
use ledger::query::{self, MapState};
use serde_json::{Value, json};
use types::codec::encode;
use types::limits::{
    PRUNED_AT_ONCE_MAX, PRUNED_CHUNKS_MAX, PRUNED_STEPS_MAX, PRUNING_MS, REDACTION_ROWS_MAX,
};
use types::*;

use crate::support::phone::issue_as;
use crate::support::{ADMIN, NS, Node, accepted, channel, postgres_destination, replay, word};

/// A word in every text.
const WORD: &str = "Zebulon";

const DAY_MS: u64 = 24 * 60 * 60 * 1_000;

const GATES: &str = "gates:
  - name: crm
    resource: crm
    policies:
      - require_approval_over: 1
      - idempotency_key: { window_seconds: 600, key: records.0.id }
  - name: calls
    resource: phone
    policies:
      - require_approval_over: 1
  - name: mails
    resource: mail
    policies:
      - block_if_terms: [zebulon]
";

struct Scene {
    node: Node,
    agent: KeyId,
    person: KeyId,
    epoch: LogIndex,
}

impl Scene {
    fn new() -> Self {
        let mut node = Node::with_policies(&[("gates.yaml", GATES)]);
        let agent = node.register("bot", Role::Agent, None);
        let person = node.register("rita", Role::Reviewer, None);
        node.apply_destinations(vec![postgres_destination("crm")]);
        node.apply_channels(vec![channel("ops", &Notice::ALL, &[])]);
        let epoch = node.take_over();
        Self { node, agent, person, epoch }
    }

    /// A submit with the word wherever an agent can put text.
    fn submission(&mut self, resource: &str, records: usize) -> ledger::forms::intents::Submit {
        let record = json!({ "id": WORD, "set": { "phone": WORD.repeat(200) } });
        let request = json!({
            "resource": resource, "trigger": WORD, "payload": { "records": vec![record; records] },
        });
        let mut submit = self.node.submission(&request);
        let said = Some(String::from(WORD));
        submit.proposal = Proposal {
            action: WORD.into(),
            payload_type: said.clone(),
            sensitivity_tags: vec![WORD.into()],
            on_behalf_of: said.clone(),
            metadata: Some(json!({ "note": WORD }).to_string()),
            profile: said,
            ..submit.proposal
        };
        submit
    }

    fn submit(&mut self, resource: &str, records: usize) -> IntentId {
        let submit = self.submission(resource, records);
        accepted(&self.node.send(Some(self.agent), Command::Submit(Box::new(submit))))
    }

    fn register_webhook(&mut self, intent: IntentId) {
        let url = format!("http://{WORD}/");
        let webhook = RegisterWebhook {
            intent,
            webhook: WebhookId(7),
            url,
            secret_sealed: vec![1],
            events: None,
        };
        let reply = self.node.send(Some(self.agent), Command::RegisterWebhook(webhook));
        assert!(matches!(reply, Reply::Webhook(_)), "{reply:?}");
    }

    /// The executor begins to read the target, whose rows have the word too.
    fn begin_to_read(&mut self, intent: IntentId) -> (Reading, Digest) {
        let revision = self.node.head(intent).revision;
        let reading = Reading { epoch: self.epoch, intent, revision, number: 1 };
        let before = Some(json!({ "phone": WORD }).to_string());
        let rows = vec![TargetRow { id: WORD.into(), before, ..TargetRow::default() }];
        let rows = encode(&TargetRows { rows, ..TargetRows::default() });
        let digest = Digest::of(&rows);
        let keep = KeepRows { reading, chunk: 0, rows };
        assert_eq!(self.node.send(None, Command::KeepRows(Box::new(keep))), Reply::Done);
        (reading, digest)
    }

    fn read(&mut self, intent: IntentId) {
        self.read_in(intent, 1);
    }

    fn read_in(&mut self, intent: IntentId, chunks: u32) {
        let (reading, digest) = self.begin_to_read(intent);
        let revision = reading.revision;
        let payload = query::payload(&self.node.state, NS, intent, revision).unwrap().unwrap();
        let payload: Value = serde_json::from_slice(&payload).unwrap();
        let facts = Some(self.node.facts_with_rows(intent, payload));
        let rows = Some(RowsRead { chunks, digest, counts: DiffCounts::default() });
        let end =
            EndReading { reading, rows, fault: None, facts, is_invalid: false, may_pass: false };
        assert_eq!(self.node.send(None, Command::EndReading(Box::new(end))), Reply::Done);
    }

    fn approve(&mut self, intent: IntentId) {
        let digest = Some(self.node.head(intent).approval.digest);
        let reason = Some(WORD.into());
        let approve = Approve {
            intent,
            digest,
            facts: None,
            reason,
            guard: None,
            on_behalf_of: None,
            who: None,
            channel: None,
        };
        let reply = self.node.send(Some(self.person), Command::Approve(Box::new(approve)));
        assert_eq!(word(&reply), "approved");
    }

    /// Carried out, with the word in the responses of the target and of a receiver.
    fn run(&mut self, intent: IntentId) {
        let Reply::Claimed(order, _) = self.node.claim(self.epoch, intent) else {
            panic!("not claimed")
        };
        let result = Some(json!({ "answer": WORD }).to_string());
        let ended = AttemptEnd::Succeeded;
        let report = ReportAttempt { execution: order.id, ended, result, why: None };
        self.node.send(None, Command::ReportAttempt(Box::new(report)));
        let due = query::pending_deliveries(&self.node.state, LogTime(0), 1).unwrap();
        let (.., delivery) = due[0];
        let report =
            ReportDelivery { delivery, attempt: 1, error: Some(WORD.into()), outcome: None };
        self.node.send(None, Command::ReportDelivery(report));
    }

    fn redact_as(&mut self, key: KeyId, intent: IntentId) -> Result<Redacted, String> {
        let reason = String::from("request 17");
        let redact = Redact { intent, reason, salt: Salt([9; 32]) };
        match self.node.send(Some(key), Command::Redact(redact)) {
            Reply::Redacted(redacted) => Ok(*redacted),
            Reply::Refused(refusal) => Err(refusal.to_string()),
            other => panic!("{other:?}"),
        }
    }

    fn redact(&mut self, intent: IntentId) -> Redacted {
        self.redact_as(ADMIN, intent).unwrap()
    }

    fn tree(&self) -> (u64, Digest) {
        query::tree(&self.node.state).unwrap()
    }
}

/// Tables with a row that has the word, in its key or in its value.
fn tables_with_it(state: &MapState) -> BTreeSet<u8> {
    let has = |bytes: &[u8]| bytes.windows(WORD.len()).any(|part| part == WORD.as_bytes());
    let rows = state.0.iter().filter(|(key, row)| has(key) || has(row));
    rows.map(|(key, _)| key[4]).collect()
}

/// An intent with the word in every possible text, and a duplicate of it.
fn whole_life() -> (Scene, IntentId, ledger::forms::Envelope) {
    let mut scene = Scene::new();
    let intent = scene.submit("crm", 2);
    scene.register_webhook(intent);
    let repeat = scene.submission("crm", 2);
    let mut repeat = scene.node.envelope(Some(scene.agent), Command::Submit(Box::new(repeat)));
    repeat.request_key =
        Some(RequestKey { digest: Digest([1; 32]), body: Digest([2; 32]), call: None });
    assert_eq!(word(&scene.node.commit(std::slice::from_ref(&repeat))[0]), "duplicate");
    scene.read(intent);
    scene.approve(intent);
    scene.run(intent);
    (scene, intent, repeat)
}

#[test]
fn no_row_has_a_word_of_it_any_more_and_the_tree_has_one_leaf_more() {
    let (mut scene, intent, repeat) = whole_life();
    let found = tables_with_it(&scene.node.state);
    let expected = [
        Table::Replies,
        Table::Intents,
        Table::Contents,
        Table::Payloads,
        Table::RequestKeys,
        Table::FirstAnswers,
        Table::LeafDetails,
        Table::Orders,
        Table::Webhooks,
        Table::Deliveries,
        Table::PreviewChunks,
    ];
    assert_eq!(found, expected.map(|table| table as u8).into(), "all that is to be erased");
    let (size, root) = scene.tree();
    let redacted = scene.redact(intent);
    assert_eq!(tables_with_it(&scene.node.state), BTreeSet::new());
    assert_eq!(scene.tree().0, size + 1);
    assert_eq!(query::root_at(&scene.node.state, size).unwrap(), root, "older proofs hold");
    assert_eq!((redacted.redaction.by, redacted.copies.len()), (Some(AgentId(1)), 0));

    let state = &scene.node.state;
    let head = scene.node.head(intent);
    let content = query::content(state, NS, intent, head.revision).unwrap();
    assert_eq!(content.redacted, Some(redacted.redaction));
    assert_eq!((content.proposal.destination.as_str(), head.phase), ("crm", Phase::Succeeded));
    assert_eq!(query::payload(state, NS, intent, head.revision).unwrap(), None);
    assert_eq!(query::preview(state, NS, intent).unwrap(), None);
    let trail = query::trail(state, NS, intent, None, 1_000).unwrap().entries;
    let (leaf, detail) = trail.last().unwrap();
    assert_eq!(
        (leaf.body.kind(), detail.reason.as_deref()),
        ("intent_redacted", Some("request 17"))
    );
    let vote = trail.iter().find(|(leaf, _)| matches!(leaf.body, LeafBody::Approved { .. }));
    let (_, detail) = vote.unwrap();
    assert_eq!((detail.actor_name.as_deref(), detail.redacted), (Some("rita"), content.redacted));

    // A caller who did not receive the reply asks again, and gets it without the texts.
    let Reply::Duplicate(again) = scene.node.commit(&[repeat]).remove(0) else {
        panic!("no repeat")
    };
    assert_eq!((again.first, again.message.as_str()), (intent, "redacted"));
    for cut in [1, 3, usize::MAX] {
        assert!(replay(&scene.node.entries, cut) == scene.node.state, "cut {cut}");
    }
}

#[test]
fn asked_for_again_it_erases_what_was_said_since_and_leaves_no_leaf() {
    let (mut scene, intent, _) = whole_life();
    let first = scene.redact(intent);
    let repeat = scene.submission("crm", 2);
    let reply = scene.node.send(Some(scene.agent), Command::Submit(Box::new(repeat)));
    assert_eq!(word(&reply), "duplicate", "its window is open");
    scene.register_webhook(intent);
    let since = [Table::Replies, Table::Webhooks].map(|table| table as u8);
    assert_eq!(tables_with_it(&scene.node.state), since.into());
    let size = scene.tree().0;
    scene.node.wait_ms(1_000);
    assert_eq!(scene.redact(intent), first);
    assert_eq!((tables_with_it(&scene.node.state), scene.tree().0), (BTreeSet::new(), size));
}

#[test]
fn however_an_intent_ended_nothing_of_it_is_left() {
    type End = fn(&mut Scene) -> IntentId;
    let endings: [(&str, End); 6] = [
        ("rejected", |scene| {
            let intent = scene.submit("phone", 2);
            let reason = Some(WORD.into());
            let reject = crate::support::decisions::rejection(intent, None, reason);
            scene.node.send(Some(scene.person), reject);
            intent
        }),
        ("cancelled", |scene| {
            let intent = scene.submit("phone", 1);
            let (reason, withdraws) = (Some(WORD.into()), Some(true));
            let cancel = ledger::forms::intents::Cancel { intent, reason, guard: None, withdraws };
            scene.node.send(Some(scene.agent), Command::Cancel(cancel));
            intent
        }),
        ("expired", |scene| {
            let intent = scene.submit("phone", 2);
            scene.node.wait_ms(3_600_000);
            scene.node.tick();
            intent
        }),
        ("failed", |scene| {
            let intent = scene.submit("phone", 1);
            let execution = ExecutionId(5_000);
            scene.node.send(Some(scene.agent), issue_as(intent, execution));
            let report = ReportOrder {
                execution,
                token: Some(Digest::of(b"token")),
                succeeded: false,
                effect: None,
                result: Some(json!({ "error": WORD }).to_string()),
                executed_at: None,
                doubt: None,
                states: None,
            };
            scene.node.send(None, Command::ReportOrder(Box::new(report)));
            intent
        }),
        ("succeeded", |scene| {
            let intent = scene.submit("phone", 1);
            scene.node.send(Some(scene.agent), issue_as(intent, ExecutionId(6_000)));
            scene.node.wait_ms(15 * 60_000);
            scene.node.tick();
            let reason = WORD.into();
            let resolve = Resolve { intent, succeeded: true, effect: None, reason };
            scene.node.send(Some(scene.person), Command::Resolve(resolve));
            intent
        }),
        ("blocked", |scene| scene.submit("mail", 1)),
    ];
    for (phase, end) in endings {
        let mut scene = Scene::new();
        let intent = end(&mut scene);
        assert_eq!(scene.node.head(intent).phase.name(), phase);
        assert!(!tables_with_it(&scene.node.state).is_empty(), "{phase}");
        scene.redact(intent);
        assert_eq!(tables_with_it(&scene.node.state), BTreeSet::new(), "{phase}");
    }
}

#[test]
fn what_was_read_goes_even_if_the_reading_never_ended() {
    let mut scene = Scene::new();
    let intent = scene.submit("crm", 1);
    assert_eq!(scene.node.head(intent).phase, Phase::Allowed);
    scene.begin_to_read(intent);
    let cancel =
        ledger::forms::intents::Cancel { intent, reason: None, guard: None, withdraws: Some(true) };
    scene.node.send(Some(scene.agent), Command::Cancel(cancel));
    assert!(tables_with_it(&scene.node.state).contains(&(Table::PreviewChunks as u8)));
    scene.redact(intent);
    assert_eq!(tables_with_it(&scene.node.state), BTreeSet::new());
}

#[test]
fn a_rollback_is_named_however_much_happened_before_it() {
    let (mut scene, first, _) = whole_life();
    let repeat = Command::Submit(Box::new(scene.submission("crm", 2)));
    let (agent, person) = (Some(scene.agent), Some(scene.person));
    let repeats: Vec<_> =
        (0..REDACTION_ROWS_MAX).map(|_| scene.node.envelope(agent, repeat.clone())).collect();
    let replies = scene.node.commit(&repeats);
    assert!(replies.iter().all(|reply| word(reply) == "duplicate"));
    let mut undo = scene.submission("crm", 2);
    undo.proposal.undoes = Some(first);
    let rollback = undo.intent;
    assert_eq!(word(&scene.node.send(person, Command::Submit(Box::new(undo)))), "held");
    assert_eq!(word(&scene.node.reject(ADMIN, rollback)), "rejected");
    assert_eq!(scene.redact(first).copies, [rollback]);
}

#[test]
fn what_is_not_over_stays_and_only_admins_erase() {
    let mut scene = Scene::new();
    let first = scene.submit("crm", 2);
    let refused = scene.redact_as(ADMIN, first).unwrap_err();
    assert!(refused.contains("is held and needs its payload"), "{refused}");
    scene.read(first);
    scene.approve(first);
    scene.run(first);
    for key in [scene.agent, scene.person] {
        assert!(scene.redact_as(key, first).unwrap_err().contains("it needs admin"));
    }
    // An active rollback may fail, and another one needs the same rows.
    let mut undo = scene.submission("crm", 2);
    undo.proposal.undoes = Some(first);
    let rollback = undo.intent;
    let person = scene.person;
    let reply = scene.node.send(Some(person), Command::Submit(Box::new(undo)));
    assert_eq!(word(&reply), "held");
    let refused = scene.redact_as(ADMIN, first).unwrap_err();
    assert!(refused.contains(&format!("{rollback} is held")), "{refused}");
    assert_eq!(word(&scene.node.reject(ADMIN, rollback)), "rejected");
    assert_eq!(scene.redact(first).copies, [rollback], "it has the same values");
    assert_eq!(scene.redact(rollback).copies, []);
    assert_eq!(tables_with_it(&scene.node.state), BTreeSet::new());

    let mut undo = scene.submission("crm", 2);
    undo.proposal.undoes = Some(first);
    let reply = scene.node.send(Some(person), Command::Submit(Box::new(undo)));
    let Reply::Refused(refusal) = reply else { panic!("{reply:?}") };
    assert!(refusal.to_string().contains("was redacted"), "{refusal}");
}
