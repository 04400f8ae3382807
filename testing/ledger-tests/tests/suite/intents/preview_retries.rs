//! A preview that meets a passing fault is retried. People can decide meanwhile, and lose no vote.

use ledger::forms::execution::AttemptEnd;
use ledger::forms::previews::EndReading;
use ledger::forms::{Command, Reply};
use ledger::query::{self, Step};
use serde_json::json;
use types::{Connector, Destination, Feature, IntentId, Role};

use super::previews::{Scene, payload};
use crate::support::{ADMIN, NS, postgres_destination, word};

const GATES: &str = "gates:
  - name: crm
    resource: crm
    policies:
      - require_approval: always
      - require_approval_if_clears: { over: 0 }
      - require_approvals: 2
  - name: leads
    resource: leads
    policies:
      - require_approval_if_clears: { over: 0 }
";

impl Scene {
    fn at_level(level: u32) -> Self {
        let mut scene = Self::new();
        scene.node.send(Some(ADMIN), Command::RaiseFeatureLevel(level));
        scene.node.apply_policies(&[("gates.yaml", GATES)]);
        scene
    }

    fn with_retries() -> Self {
        Self::at_level(Feature::PreviewRetries.level())
    }

    fn fail(&mut self, intent: IntentId, why: &str, may_pass: bool) {
        let (reading, fault) = (self.reading(intent), Some(why.to_owned()));
        let end =
            EndReading { reading, rows: None, fault, facts: None, is_invalid: false, may_pass };
        assert_eq!(self.node.send(None, Command::EndReading(Box::new(end))), Reply::Done);
    }

    fn refresh(&mut self, intent: IntentId) {
        assert_eq!(self.node.send(Some(self.person), Command::AskForRows(intent)), Reply::Done);
    }

    fn step(&self, intent: IntentId) -> Option<Step> {
        query::next_step(&self.node.state, self.epoch, NS, &self.node.head(intent)).unwrap()
    }

    fn messages(&self, intent: IntentId) -> String {
        let content = query::content(&self.node.state, NS, intent, self.node.head(intent).revision);
        content.unwrap().decision.reasons.into_iter().map(|reason| reason.message).collect()
    }
}

#[test]
fn only_a_passing_fault_is_retried_and_only_from_its_feature_level() {
    for (level, may_pass, is_retried) in [(17, true, false), (18, false, false), (18, true, true)] {
        let mut scene = Scene::at_level(level);
        let intent = scene.submit("leads", &[json!("")]);
        scene.fail(intent, "no connection", may_pass);
        assert_eq!(scene.stands(intent), ("held", 1, 0, vec!["preview_failed".into()]));
        assert_eq!(scene.step(intent), is_retried.then_some(Step::RetryRows));
        assert_eq!(scene.wanted().len(), usize::from(is_retried), "a new leader finds it");
        assert_eq!(scene.messages(intent).contains("without a reviewer"), is_retried);
        assert_eq!(scene.approve(intent), "approved");
        assert_eq!(scene.wanted(), []);
    }
}

#[test]
fn a_retry_is_judged_like_a_first_preview_even_after_a_refresh() {
    for (phone, phase) in [("", "allowed"), ("555", "held")] {
        let mut scene = Scene::with_retries();
        let intent = scene.submit("leads", &[json!("")]);
        scene.fail(intent, "no connection", true);
        scene.refresh(intent);
        assert_eq!(scene.step(intent), Some(Step::ReadRows));
        scene.fail(intent, "wrong password", true);
        let told = scene.messages(intent);
        assert!(told.contains("wrong password") && !told.contains("no connection"), "{told}");
        assert_eq!(scene.read(intent, phone), "Done");
        assert_eq!((scene.stands(intent).0, scene.stands(intent).1), (phase, 1));
        assert_eq!(scene.wanted(), []);
        assert!(!scene.messages(intent).contains("retries"));
    }
}

#[test]
fn a_lasting_fault_ends_the_retries() {
    let mut scene = Scene::with_retries();
    let intent = scene.submit("crm", &[json!("1")]);
    scene.fail(intent, "no connection", true);
    assert_eq!(scene.approve(intent), "vote 1 of 2");
    scene.fail(intent, "no such table", false);
    assert_eq!((scene.step(intent), scene.stands(intent).2), (None, 1));
    assert!(scene.messages(intent).ends_with("no such table"));
}

#[test]
fn a_failed_refresh_keeps_the_votes_unless_the_answer_differs() {
    for (phone, revision, votes) in [("0", 1, 1), ("7", 2, 0)] {
        let mut scene = Scene::with_retries();
        let intent = scene.submit("crm", &[json!("1")]);
        scene.read(intent, "0");
        assert_eq!(scene.approve(intent), "vote 1 of 2");
        scene.refresh(intent);
        scene.fail(intent, "no connection", true);
        assert_eq!((scene.step(intent), scene.stands(intent).2), (Some(Step::RetryRows), 1));
        assert!(scene.messages(intent).contains("shows the earlier values: no connection"));
        assert_eq!(scene.node.kinds(intent).last(), Some(&"preview_failed"));
        scene.read(intent, phone);
        assert_eq!((scene.stands(intent).1, scene.stands(intent).2), (revision, votes), "{phone}");
    }
}

#[test]
fn a_vote_without_a_preview_stays_unless_the_rows_add_an_objection_or_are_a_statements() {
    for (phone, takes_statements, votes) in [("", false, 1), ("555", false, 0), ("", true, 0)] {
        let mut scene = Scene::with_retries();
        let mut crm = postgres_destination("crm");
        if let Connector::Postgres(target) = &mut crm.connector {
            target.takes_statements = takes_statements;
        }
        scene.node.apply_destinations(vec![crm]);
        let intent = scene.submit("crm", &[json!("")]);
        scene.fail(intent, "no connection", true);
        assert_eq!(scene.approve(intent), "vote 1 of 2");
        scene.read(intent, phone);
        assert_eq!(scene.stands(intent).2, votes, "{phone:?}, {takes_statements}");
        scene.refresh(intent);
        scene.read(intent, phone);
        assert_eq!(scene.stands(intent).2, votes, "the same rows again");
        scene.refresh(intent);
        scene.read(intent, "other");
        assert_eq!(scene.stands(intent).2, 0);
    }
}

#[test]
fn a_retry_that_ends_after_the_approval_neither_replaces_its_rows_nor_fails_the_write() {
    let mut scene = Scene::with_retries();
    let [seen, unseen] = [(); 2].map(|()| scene.submit("leads", &[json!("")]));
    scene.read(seen, "555");
    scene.refresh(seen);
    for intent in [seen, unseen] {
        scene.fail(intent, "no connection", true);
        assert_eq!(scene.approve(intent), "approved");
    }
    assert_eq!(scene.read(seen, "other"), "refused: NotAllowed");
    scene.fail(unseen, "no connection", true);
    assert_eq!(scene.claim(unseen), Err("RowsFirst".into()));
}

#[test]
fn a_retry_after_drift_allows_nothing_that_people_had_to_approve() {
    let mut scene = Scene::with_retries();
    let intent = scene.submit("leads", &[json!("")]);
    scene.read(intent, "555");
    assert_eq!(scene.approve(intent), "approved");
    let order = scene.claim(intent).unwrap();
    scene.node.report_attempt(order.id, AttemptEnd::Drifted);
    let (reading, fault) = (scene.reading(intent), Some("no connection".to_owned()));
    let facts = Some(scene.node.facts_with_rows(intent, payload(&[json!("")], &json!(""))));
    let end = EndReading { reading, rows: None, fault, facts, is_invalid: false, may_pass: true };
    scene.node.send(None, Command::EndReading(Box::new(end)));
    assert_eq!(scene.step(intent), Some(Step::RetryRows));
    assert!(!scene.messages(intent).contains("without a reviewer"));
    scene.read(intent, "");
    assert_eq!(scene.stands(intent), ("held", 2, 0, vec!["rows_changed".into()]));
}

#[test]
fn later_writes_of_a_queue_wait_for_a_retry_until_it_needs_a_reviewer() {
    for ending in ["objection", "revision", "rejection"] {
        let mut scene = Scene::with_retries();
        let order_by = Some("region".into());
        let leads = Destination { order_by, ..postgres_destination("leads") };
        scene.node.apply_destinations(vec![leads]);
        let [first, second] = [(); 2].map(|()| scene.submit("leads", &[json!("")]));
        scene.fail(first, "no connection", true);
        scene.read(second, "");
        let ahead = |scene: &Scene| {
            query::before_it(&scene.node.state, NS, &scene.node.head(second)).unwrap()
        };
        assert_eq!(ahead(&scene), Some(first));
        let other = scene.node.register("rob", Role::Reviewer, None);
        let answer = match ending {
            "objection" => scene.read(first, "555"),
            "revision" => {
                word(&scene.node.revise(other, first, &payload(&[json!("1")], &json!(""))))
            }
            _ => word(&scene.node.reject(other, first)),
        };
        assert_eq!(ahead(&scene), None, "{ending}: {answer}");
    }
}
