//! Previews: what an intent would change is read before anybody decides, and rows that nobody has
//! seen are not overwritten.

use ledger::forms::execution::{AttemptEnd, OrderRow};
use ledger::forms::previews::{
    DiffCounts, EndReading, KeepRows, Reading, RowsRead, TargetRow, TargetRows,
};
use ledger::forms::table::{self, Table};
use ledger::forms::{Command, Reply};
use ledger::query;
use serde_json::{Value, json};
use types::Feature;
use types::codec::encode;
use types::*;

use crate::support::{ADMIN, NS, Node, accepted, http_destination, postgres_destination, word};

const GATES: &str = "gates:
  - name: crm
    resource: crm
    policies:
      - require_approval_over: 1
  - name: leads
    resource: leads
    policies:
      - require_approval_if_clears: { over: 0 }
";

pub(super) struct Scene {
    pub(super) node: Node,
    agent: KeyId,
    pub(super) person: KeyId,
    pub(super) epoch: LogIndex,
}

impl Scene {
    pub(super) fn new() -> Self {
        let mut node = Node::with_policies(&[("gates.yaml", GATES)]);
        let agent = node.register("bot", Role::Agent, None);
        let person = node.register("rita", Role::Reviewer, None);
        node.apply_destinations(vec![postgres_destination("crm"), postgres_destination("leads")]);
        let epoch = node.take_over();
        Self { node, agent, person, epoch }
    }

    /// Submits these phones, and claims that there were none before.
    pub(super) fn submit(&mut self, resource: &str, phones: &[Value]) -> IntentId {
        let payload = payload(phones, &json!(""));
        let reply =
            self.node.submit(self.agent, &json!({"resource": resource, "payload": payload}));
        accepted(&reply)
    }

    pub(super) fn reading(&self, intent: IntentId) -> Reading {
        let number = query::next_preview_number(&self.node.state, NS, intent).unwrap();
        let revision = self.node.head(intent).revision;
        Reading { epoch: self.epoch, intent, revision, number }
    }

    /// Reads one record whose phone is this one.
    pub(super) fn read(&mut self, intent: IntentId, phone: &str) -> String {
        let reading = self.reading(intent);
        self.read_as(reading, phone)
    }

    fn read_as(&mut self, reading: Reading, phone: &str) -> String {
        let before = Some(json!({ "phone": phone }).to_string());
        let rows = vec![TargetRow { id: "1".into(), before, ..TargetRow::default() }];
        let rows = encode(&TargetRows { rows, ..TargetRows::default() });
        let digest = Digest::of(&rows);
        let keep = KeepRows { reading, chunk: 0, rows };
        let kept = self.node.send(None, Command::KeepRows(Box::new(keep)));
        if kept != Reply::Done {
            return word(&kept);
        }
        let counts = DiffCounts { records: 1, changed_fields: 1, ..DiffCounts::default() };
        let mut payload = self.payload(reading.intent);
        for record in payload["records"].as_array_mut().unwrap() {
            record["before"]["phone"] = json!(phone);
        }
        let facts = Some(self.node.facts_with_rows(reading.intent, payload));
        let rows = Some(RowsRead { chunks: 1, digest, counts });
        let end =
            EndReading { reading, rows, fault: None, facts, is_invalid: false, may_pass: false };
        word(&self.node.send(None, Command::EndReading(Box::new(end))))
    }

    fn payload(&self, intent: IntentId) -> Value {
        let revision = self.node.head(intent).revision;
        let bytes = query::payload(&self.node.state, NS, intent, revision).unwrap().unwrap();
        serde_json::from_slice(&bytes).unwrap()
    }

    pub(super) fn approve(&mut self, intent: IntentId) -> String {
        let digest = Some(self.node.head(intent).approval.digest);
        word(&self.node.approve(self.person, intent, digest))
    }

    pub(super) fn claim(&mut self, intent: IntentId) -> Result<OrderRow, String> {
        match self.node.claim(self.epoch, intent) {
            Reply::Claimed(order, _) => Ok(*order),
            other => Err(word(&other)),
        }
    }

    /// Phase, revision, votes and the rules that hold it.
    pub(super) fn stands(&self, intent: IntentId) -> (&'static str, u32, usize, Vec<String>) {
        let head = self.node.head(intent);
        let content = query::content(&self.node.state, NS, intent, head.revision).unwrap();
        let held = |reason: &&Reason| reason.outcome == Outcome::Hold;
        let rules = content.decision.reasons.iter().filter(held);
        let rules = rules.map(|reason| reason.rule.clone()).collect();
        (head.phase.name(), head.revision, head.approval.votes.len(), rules)
    }

    pub(super) fn wanted(&self) -> Vec<IntentId> {
        let rows = query::rows_wanted(&self.node.state, None, 100).unwrap();
        rows.into_iter().map(|(_, intent)| intent).collect()
    }
}

pub(super) fn payload(phones: &[Value], before: &Value) -> Value {
    let records = phones.iter().enumerate().map(|(at, phone)| {
        let id = (at + 1).to_string();
        json!({ "id": id, "set": { "phone": phone }, "before": { "phone": before } })
    });
    json!({ "records": records.collect::<Vec<_>>() })
}

fn rules(names: &[&str]) -> Vec<String> {
    names.iter().map(|name| (*name).to_owned()).collect()
}

#[test]
fn nobody_decides_before_the_rows_are_read_and_then_on_these() {
    let mut scene = Scene::new();
    let intent = scene.submit("crm", &[json!("1"), json!("2")]);
    let pending = rules(&["require_approval_over", "preview_pending"]);
    assert_eq!(scene.stands(intent), ("held", 1, 0, pending));
    assert_eq!(scene.wanted(), [intent]);
    assert_eq!(scene.approve(intent), "refused: PreviewPending");
    let before = scene.node.head(intent).approval.digest;
    assert_eq!(scene.read(intent, "0"), "Done");
    assert_eq!(scene.wanted(), []);
    assert_eq!(scene.stands(intent), ("held", 1, 0, rules(&["require_approval_over"])));
    assert_ne!(scene.node.head(intent).approval.digest, before, "it is about these rows");
    let no_digest = scene.node.approve(scene.person, intent, None);
    assert_eq!(word(&no_digest), "approved", "the first that can be voted for is the only one");
    let order = scene.claim(intent).unwrap();
    scene.node.report_attempt(order.id, AttemptEnd::Succeeded);
    assert_eq!(
        scene.node.kinds(intent),
        [
            "intent_submitted",
            "preview_read",
            "approval_vote_recorded",
            "approved",
            "execution_requested",
            "execution_succeeded",
        ]
    );
}

#[test]
fn policy_goes_by_what_the_target_holds_and_not_by_the_agents_word() {
    let mut scene = Scene::new();
    for (phone, phase, held) in
        [("", "allowed", vec![]), ("555", "held", rules(&["require_approval_if_clears"]))]
    {
        let intent = scene.submit("leads", &[json!("")]);
        assert_eq!(scene.stands(intent).0, "held", "the agent says that nothing is cleared");
        assert_eq!(scene.read(intent, phone), "Done");
        assert_eq!(scene.stands(intent), (phase, 1, 0, held), "{phone}");
    }
}

#[test]
fn a_preview_after_a_restore_releases_nothing_that_may_have_run() {
    let mut scene = Scene::new();
    let older = scene.submit("leads", &[json!("")]);
    crate::admin::precaution::restore(&mut scene.node, Feature::Precaution.level());
    scene.epoch = scene.node.take_over();
    let payload = payload(&[json!("")], &json!(""));
    let retry = json!({"resource": "leads", "payload": payload, "idempotency_key": "lost"});
    let retry = accepted(&scene.node.submit(scene.agent, &retry));
    let unrelated = scene.submit("leads", &[json!("")]);
    for (intent, phase) in [(older, "held"), (retry, "held"), (unrelated, "allowed")] {
        assert_eq!(scene.read(intent, ""), "Done");
        assert_eq!(scene.stands(intent).0, phase);
    }
}

#[test]
fn what_policy_allows_at_once_is_written_only_over_rows_that_are_kept() {
    let mut scene = Scene::new();
    let intent = scene.submit("crm", &[json!("1")]);
    assert_eq!((scene.stands(intent).0, scene.wanted()), ("allowed", vec![]));
    assert_eq!(scene.claim(intent), Err("RowsFirst".into()));
    assert_eq!(scene.read(intent, "0"), "Done");
    assert_eq!(scene.stands(intent).0, "allowed");
    let order = scene.claim(intent).unwrap();
    let row = query::preview(&scene.node.state, NS, intent).unwrap().unwrap();
    let kept = query::preview_rows(&scene.node.state, NS, intent, row.number, 0).unwrap();
    assert_eq!(kept.rows[0].before.as_deref(), Some("{\"phone\":\"0\"}"));
    scene.node.report_attempt(order.id, AttemptEnd::Drifted);
    assert_eq!(scene.stands(intent), ("held", 1, 0, rules(&["preview_pending"])));
    assert_eq!(scene.read(intent, "7"), "Done");
    assert_eq!(scene.stands(intent), ("allowed", 2, 0, vec![]), "policy alone decides again");
    for revision in 2..5 {
        let order = scene.claim(intent).unwrap();
        scene.node.report_attempt(order.id, AttemptEnd::Drifted);
        scene.read(intent, &revision.to_string());
    }
    assert_eq!(scene.stands(intent).0, "allowed");
    let order = scene.claim(intent).unwrap();
    scene.node.report_attempt(order.id, AttemptEnd::Drifted);
    scene.read(intent, "9");
    let stands = scene.stands(intent);
    assert_eq!((stands.0, stands.3), ("held", rules(&["rows_changed"])), "not permanently");
}

#[test]
fn rows_that_changed_since_people_looked_go_back_to_them() {
    let mut scene = Scene::new();
    let intent = scene.submit("crm", &[json!("1"), json!("2")]);
    scene.read(intent, "0");
    let seen = scene.node.head(intent).approval.digest;
    assert_eq!(scene.approve(intent), "approved");
    let order = scene.claim(intent).unwrap();
    scene.node.report_attempt(order.id, AttemptEnd::Drifted);
    assert_eq!(scene.approve(intent), "refused: PreviewPending");
    scene.read(intent, "7");
    let reasons = rules(&["require_approval_over", "rows_changed"]);
    assert_eq!(scene.stands(intent), ("held", 2, 0, reasons));
    let old = scene.node.approve(scene.person, intent, Some(seen));
    assert_eq!(word(&old), "refused: DigestMismatch");
    assert_eq!(word(&scene.node.approve(scene.person, intent, None)), "refused: DigestRequired");
    assert_eq!(scene.approve(intent), "approved");
    scene.claim(intent).unwrap();
    let payload = scene.payload(intent);
    assert_eq!(payload["records"][0]["set"], json!({"phone": "1"}), "each revision has it");
}

#[test]
fn people_can_look_again_and_lose_no_vote_for_it_unless_something_changed() {
    let mut scene = Scene::new();
    let two = GATES.replacen("over: 1\n", "over: 1\n      - require_approvals: 2\n", 1);
    scene.node.apply_policies(&[("gates.yaml", &two)]);
    let other = scene.node.register("rob", Role::Reviewer, None);
    let intent = scene.submit("crm", &[json!("1"), json!("2")]);
    scene.read(intent, "0");
    assert_eq!(scene.approve(intent), "vote 1 of 2");
    for (phone, votes, revision) in [("0", 1, 1), ("7", 0, 2)] {
        let asked = scene.node.send(Some(other), Command::AskForRows(intent));
        assert_eq!((asked, scene.wanted()), (Reply::Done, vec![intent]));
        scene.read(intent, phone);
        let stands = scene.stands(intent);
        assert_eq!((stands.0, stands.1, stands.2), ("held", revision, votes), "{phone}");
    }
    let agent = scene.agent;
    assert_eq!(word(&scene.node.send(Some(agent), Command::AskForRows(intent))), "refused: Role");
    let allowed = scene.submit("crm", &[json!("1")]);
    let reply = scene.node.send(Some(other), Command::AskForRows(allowed));
    assert_eq!(word(&reply), "refused: NotHeld");
}

/// A reviewer may refresh as often as they like, and a target may change all the time.
#[test]
fn a_large_payload_is_kept_once_however_often_its_target_changes() {
    let mut scene = Scene::new();
    let intent = scene.submit("crm", &[json!("x".repeat(2_000)), json!("2")]);
    let asked = scene.payload(intent);
    for phone in 0..5 {
        scene.read(intent, &phone.to_string());
        let ask = Command::AskForRows(intent);
        assert_eq!(scene.node.send(Some(scene.person), ask), Reply::Done);
    }
    scene.read(intent, "5");
    assert_eq!(scene.node.head(intent).revision, 6);
    let prefix = table::prefix(NS, Table::Payloads);
    let payloads = scene.node.state.0.keys().filter(|key| key.starts_with(&prefix));
    assert_eq!(payloads.count(), 1);
    for revision in 1..=6 {
        let bytes = query::payload(&scene.node.state, NS, intent, revision).unwrap().unwrap();
        assert_eq!(serde_json::from_slice::<Value>(&bytes).unwrap(), asked, "revision {revision}");
    }
}

#[test]
fn what_cannot_be_read_is_for_people_who_are_told_so() {
    let mut scene = Scene::new();
    let intent = scene.submit("leads", &[json!("")]);
    let reading = scene.reading(intent);
    let fault = Some(String::from("no connection"));
    let end =
        EndReading { reading, rows: None, fault, facts: None, is_invalid: false, may_pass: false };
    scene.node.send(None, Command::EndReading(Box::new(end)));
    assert_eq!(scene.stands(intent), ("held", 1, 0, rules(&["preview_failed"])));
    assert_eq!(scene.approve(intent), "approved");
    assert_eq!(scene.claim(intent), Err("RowsFirst".into()), "they are kept before it is written");
    let (reading, fault) = (scene.reading(intent), Some(String::from("no such column")));
    let end =
        EndReading { reading, rows: None, fault, facts: None, is_invalid: false, may_pass: false };
    scene.node.send(None, Command::EndReading(Box::new(end)));
    scene.claim(intent).expect("its target's refusal is to be the outcome");
}

#[test]
fn an_invalid_statement_is_blocked_from_feature_level_16_unless_people_have_seen_it() {
    let cases = [(15, false, Phase::Held), (16, false, Phase::Blocked), (16, true, Phase::Held)];
    for (level, was_seen, phase) in cases {
        let mut scene = Scene::new();
        scene.node.send(Some(ADMIN), Command::RaiseFeatureLevel(level));
        let intent = scene.submit("crm", &[json!("1"), json!("2")]);
        if was_seen {
            scene.read(intent, "0");
            scene.node.send(Some(scene.person), Command::AskForRows(intent));
        }
        let (reading, fault) = (scene.reading(intent), Some(String::from("syntax error")));
        let end = EndReading {
            reading,
            rows: None,
            fault,
            facts: None,
            is_invalid: true,
            may_pass: false,
        };
        assert_eq!(scene.node.send(None, Command::EndReading(Box::new(end))), Reply::Done);
        assert_eq!(scene.node.head(intent).phase, phase, "{level}, {was_seen}");
    }
}

#[test]
fn a_reading_counts_once_and_only_from_the_executor_that_runs() {
    let mut scene = Scene::new();
    let intent = scene.submit("crm", &[json!("1"), json!("2")]);
    let reading = scene.reading(intent);
    let newer = scene.node.take_over();
    assert_eq!(scene.read_as(reading, "0"), "refused: EpochOver");
    let reading = Reading { epoch: newer, ..reading };
    for wrong in [Reading { number: 2, ..reading }, Reading { revision: 2, ..reading }] {
        assert_eq!(scene.read_as(wrong, "0"), "refused: NotAllowed");
    }
    assert_eq!(scene.read_as(reading, "0"), "Done");
    assert_eq!(scene.read_as(reading, "0"), "refused: NotAllowed");
    let reply = scene.node.reject(ADMIN, intent);
    assert_eq!(word(&reply), "rejected", "{reply:?}");
    let next = Reading { number: 2, ..reading };
    assert_eq!(scene.read_as(next, "0"), "refused: NotAllowed");
}

#[test]
fn what_was_written_is_put_back_once_by_an_intent_of_its_own() {
    let mut scene = Scene::new();
    let window = "gates:\n  - name: once\n    resource: crm\n    policies:\n      \
                  - idempotency_key: {window_seconds: 60, key: /lead}\n";
    scene.node.apply_policies(&[("gates.yaml", &window.replace("/lead", "records.0.id"))]);
    let first = scene.submit("crm", &[json!("1")]);
    let ask = |scene: &mut Scene, key: KeyId, undone: IntentId| {
        let request = json!({"resource": "crm", "payload": payload(&[json!("0")], &json!("1"))});
        let mut submit = scene.node.submission(&request);
        submit.proposal.undoes = Some(undone);
        let id = submit.intent;
        let reply = scene.node.send(Some(key), Command::Submit(Box::new(submit)));
        if let Reply::Submitted(head, _) = &reply {
            assert_eq!(head.first_leaf, scene.node.head(id).first_leaf, "it names its own leaf");
        }
        (id, word(&reply))
    };
    let (agent, person) = (scene.agent, scene.person);
    assert_eq!(ask(&mut scene, person, first).1, "refused: NothingWritten");
    scene.read(first, "0");
    let order = scene.claim(first).unwrap();
    scene.node.report_attempt(order.id, AttemptEnd::Succeeded);
    let stranger = scene.node.register("other bot", Role::Agent, None);
    assert_eq!(ask(&mut scene, stranger, first).1, "refused: NotYours");
    let (second, said) = ask(&mut scene, person, first);
    assert_eq!(said, "allowed", "the window of the first one is none of its concern");
    assert_eq!(ask(&mut scene, agent, first).1, "refused: RolledBack");
    let by = |scene: &Scene, intent: IntentId| {
        let head = scene.node.head(intent);
        query::rolled_back_by(&scene.node.state, NS, &head).unwrap()
    };
    assert_eq!(by(&scene, first), Some(second));
    scene.read(second, "1");
    let order = scene.claim(second).unwrap();
    scene.node.report_attempt(order.id, AttemptEnd::Failed(Effect::None));
    assert_eq!(by(&scene, first), None, "it put nothing back");
    let (third, _) = ask(&mut scene, agent, first);
    for (intent, undone) in [(third, Some(third)), (IntentId(0), None)] {
        let intent = if undone.is_some() { intent } else { ask(&mut scene, agent, third).0 };
        scene.read(intent, "1");
        let order = scene.claim(intent).unwrap();
        scene.node.report_attempt(order.id, AttemptEnd::Succeeded);
        assert_eq!(by(&scene, first), undone, "a rollback can be rolled back");
    }
}

#[test]
fn nobody_reads_for_what_is_decided_otherwise_or_has_expired() {
    let mut scene = Scene::new();
    let records = [json!("1"), json!("2")];
    let rejected = scene.submit("crm", &records);
    assert_eq!(word(&scene.node.reject(ADMIN, rejected)), "rejected");
    let expired = scene.submit("crm", &records);
    let drifts = scene.submit("crm", &[json!("1")]);
    scene.read(drifts, "0");
    scene.node.wait_ms(3_599_000);
    let order = scene.claim(drifts).unwrap();
    scene.node.wait_ms(1_000);
    scene.node.tick();
    assert_eq!((scene.stands(expired).0, scene.wanted()), ("expired", vec![]));
    scene.node.report_attempt(order.id, AttemptEnd::Drifted);
    assert_eq!((scene.stands(drifts).0, scene.wanted()), ("expired", vec![]), "not held forever");
}

#[test]
fn what_drifted_is_decided_again_though_it_reads_as_before() {
    let mut scene = Scene::new();
    let intent = scene.submit("crm", &[json!("1"), json!("2")]);
    scene.read(intent, "0");
    assert_eq!(scene.approve(intent), "approved");
    let order = scene.claim(intent).unwrap();
    scene.node.report_attempt(order.id, AttemptEnd::Drifted);
    scene.read(intent, "0");
    let reasons = rules(&["require_approval_over", "rows_changed"]);
    assert_eq!(scene.stands(intent), ("held", 2, 0, reasons));
    assert_eq!(scene.approve(intent), "approved");
}

#[test]
fn a_target_that_has_rows_since_it_was_decided_is_read_first() {
    let mut scene = Scene::new();
    scene.node.apply_destinations(vec![http_destination("leads", false)]);
    let intent = scene.submit("leads", &[json!("")]);
    assert_eq!(scene.stands(intent).0, "allowed", "by the agent's word");
    let digest = Digest::of(b"a table");
    let table = Destination { digest, ..postgres_destination("leads") };
    scene.node.apply_destinations(vec![table]);
    assert_eq!(scene.claim(intent), Err("policy changed".into()));
    assert_eq!((scene.stands(intent).0, scene.wanted()), ("held", vec![intent]));
    scene.read(intent, "555");
    let stands = scene.stands(intent);
    assert_eq!((stands.0, stands.3), ("held", rules(&["require_approval_if_clears"])));
}

#[test]
fn a_revised_payload_is_read_again_and_waits_for_a_person() {
    let mut scene = Scene::new();
    scene.node.send(Some(ADMIN), Command::RaiseFeatureLevel(5));
    let intent = scene.submit("crm", &[json!("1"), json!("2")]);
    let in_flight = scene.reading(intent);
    scene.node.revise(scene.person, intent, &payload(&[json!("3"), json!("4")], &json!("")));
    assert_eq!(scene.read_as(in_flight, "0"), "refused: NotAllowed");
    assert_eq!(scene.read(intent, "0"), "Done");
    // Policy alone would allow one record.
    scene.node.revise(scene.person, intent, &payload(&[json!("5")], &json!("")));
    assert_eq!(scene.approve(intent), "refused: PreviewPending");
    assert_eq!(scene.read(intent, "0"), "Done");
    assert_eq!(scene.stands(intent), ("held", 3, 0, rules(&["revised"])));
    assert_eq!(scene.approve(intent), "approved");
    assert!(scene.claim(intent).is_ok());
}

#[test]
fn a_rollback_is_as_restricted_as_its_original() {
    let mut scene = Scene::new();
    scene.node.send(Some(ADMIN), Command::RaiseFeatureLevel(Feature::Privacy.level()));
    let restricted = GATES.replace("resource: crm", "resource: crm\n    visible_to: [hr]");
    scene.node.apply_policies(&[("gates.yaml", &restricted)]);
    let first = scene.submit("crm", &[json!("1")]);
    scene.read(first, "0");
    let order = scene.claim(first).unwrap();
    scene.node.report_attempt(order.id, AttemptEnd::Succeeded);
    scene.node.apply_policies(&[("gates.yaml", GATES)]);

    let request = json!({"resource": "crm", "payload": payload(&[json!("0")], &json!("1"))});
    let [of_outsider, of_agent] = [scene.person, scene.agent].map(|key| {
        let mut submit = scene.node.submission(&request);
        submit.proposal.undoes = Some(first);
        scene.node.send(Some(key), Command::Submit(Box::new(submit)))
    });
    for reply in [of_outsider, scene.node.reject(scene.person, accepted(&of_agent))] {
        assert!(format!("{reply:?}").contains("Hidden"), "{reply:?}");
    }
}
