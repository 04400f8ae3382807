//! Notifications: created with their event, retried until they are accepted or the attempts are
//! used up, and deleted when they have expired.

use ledger::forms::execution::AttemptEnd;
use ledger::forms::outward::{
    DeliveryOutcome, DeliveryRow, DeliveryStatus, PostedMessage, Receiver, RegisterWebhook,
    ReportDelivery,
};
use ledger::forms::{Command, Reply};
use ledger::query;
use serde_json::json;
use types::limits::{DELIVERY_ATTEMPTS_MAX, DELIVERY_KEPT_MS};
use types::*;

use crate::support::{ADMIN, NS, Node, accepted, channel, http_destination, word};

const HOUR_MS: u64 = 3_600_000;
const GATES: &str = "gates:
  - name: all
    resource: \"*\"
    policies:
      - require_approval_over: 1
";

struct Scene {
    node: Node,
    agent: KeyId,
    person: KeyId,
}

impl Scene {
    fn with_channels(channels: Vec<Channel>) -> Self {
        let mut node = Node::with_policies(&[("gates.yaml", GATES)]);
        let agent = node.register("bot", Role::Agent, None);
        let person = node.register("rita", Role::Reviewer, None);
        node.apply_channels(channels);
        Self { node, agent, person }
    }

    fn submit(&mut self, resource: &str, records: usize) -> IntentId {
        let records: Vec<_> = (0..records).map(|id| json!({"id": id})).collect();
        let request = json!({
            "resource": resource, "payload": {"records": records}, "expires_in_ms": 1_000,
        });
        accepted(&self.node.submit(self.agent, &request))
    }

    fn pending(&self) -> Vec<DeliveryRow> {
        let pending = query::pending_deliveries(&self.node.state, LogTime(0), 100).unwrap();
        pending
            .into_iter()
            .map(|(at, namespace, id)| {
                let row = query::delivery(&self.node.state, namespace, id).unwrap().unwrap();
                assert_eq!((row.at, namespace), (at, NS));
                row
            })
            .collect()
    }

    /// `receiver notice actor reason` of the notifications that are due.
    fn told(&self) -> Vec<String> {
        let words = |row: &DeliveryRow| {
            let to = match &row.to {
                Receiver::Channel(name) => name.clone(),
                Receiver::Webhook(_) => "webhook".into(),
            };
            let reason = row.reason.as_deref().unwrap_or("-");
            format!("{to} {} {} {reason}", row.notice.name(), row.actor)
        };
        self.pending().iter().map(words).collect()
    }

    fn report(&mut self, row: &DeliveryRow, error: Option<&str>) -> Reply {
        self.report_with(row, error, None)
    }

    fn report_with(
        &mut self,
        row: &DeliveryRow,
        error: Option<&str>,
        outcome: Option<DeliveryOutcome>,
    ) -> Reply {
        let (delivery, attempt) = (row.id, row.attempts + 1);
        let report = ReportDelivery { delivery, attempt, error: error.map(Into::into), outcome };
        let mut envelope = self.node.envelope(None, Command::ReportDelivery(report));
        envelope.namespace = NS;
        self.node.commit(&[envelope]).remove(0)
    }

    /// Reports a notification as a message with buttons for a digest.
    fn post(&mut self, row: &DeliveryRow, ts: &str, digest: Digest) {
        let message = PostedMessage { conversation: "C1".into(), ts: ts.into(), digest };
        self.report_with(row, None, Some(DeliveryOutcome::Posted(Box::new(message))));
    }

    /// Delivers the updates that are due; returns `ts notice actor` of each.
    fn updates(&mut self) -> Vec<String> {
        let mut updates = Vec::new();
        for row in self.pending() {
            let Some(message) = &row.updates else { continue };
            updates.push(format!("{} {} {}", message.ts, row.notice.name(), row.actor));
            self.report(&row, None);
        }
        updates
    }

    fn hook(&mut self, key: KeyId, intent: IntentId, url: &str) -> Reply {
        let webhook = WebhookId(self.node.draw());
        let register = RegisterWebhook {
            intent,
            webhook,
            url: url.into(),
            secret_sealed: vec![1, 2, 3],
            events: None,
        };
        self.node.send(Some(key), Command::RegisterWebhook(register))
    }
}

#[test]
fn a_channel_is_told_what_its_document_asks_for() {
    let all = channel("all", &Notice::ALL, &[]);
    let ends = channel("ends", &[Notice::Rejected, Notice::Expired], &[]);
    let mail = channel("mail", &Notice::ALL, &["email.*"]);
    let mut scene = Scene::with_channels(vec![all, ends, mail]);

    let crm = scene.submit("crm", 2);
    let held = "all held system Record count 2 exceeds auto-approve threshold (1)";
    assert_eq!(scene.told(), [held]);
    scene.node.reject(scene.person, crm);
    assert_eq!(scene.told(), [held, "all rejected rita bad data", "ends rejected rita bad data"]);

    let mut scene = Scene::with_channels(vec![channel("mail", &Notice::ALL, &["email.*"])]);
    scene.submit("crm", 2);
    assert!(scene.told().is_empty());
    scene.submit("email.batch", 1);
    assert!(scene.told().is_empty(), "nobody is told that policy allowed something");
    scene.submit("email.batch", 2);
    scene.node.wait_ms(2_000);
    scene.node.tick();
    let told = scene.told();
    assert_eq!(told.len(), 3, "{told:?}");
    assert_eq!(told[1], "mail expired system -");
}

#[test]
fn a_webhook_is_told_of_an_end_only_if_it_asks() {
    let notices = [Notice::Expired, Notice::Executed, Notice::Failed, Notice::InDoubt];
    for (notice, asks) in notices.into_iter().flat_map(|notice| [(notice, true), (notice, false)]) {
        let mut scene = Scene::with_channels(Vec::new());
        scene.node.send(Some(ADMIN), Command::RaiseFeatureLevel(5));
        let (agent, intent) = (Some(scene.agent), scene.submit("crm", 1));
        let events = Some(notices.into_iter().filter(|one| (*one == notice) == asks).collect());
        let (webhook, url, secret_sealed) = (WebhookId(7), "http://a/".into(), Vec::new());
        let register = RegisterWebhook { intent, webhook, url, secret_sealed, events };
        scene.node.send(agent, Command::RegisterWebhook(register));
        if notice != Notice::Expired {
            scene.node.send(agent, crate::support::phone::issue(intent));
        }
        match (notice, scene.node.head(intent).execution) {
            (Notice::Executed | Notice::Failed, Some(order)) => {
                scene.node.report_order(agent, order, None, notice == Notice::Executed);
            }
            _ => scene.node.pass(HOUR_MS),
        }
        let told: Vec<Notice> = scene.pending().iter().map(|row| row.notice).collect();
        assert_eq!(told, Vec::from_iter(asks.then_some(notice)));
    }
}

/// Sent once, a quarter of its time before it expires, and only while nobody has decided.
#[test]
fn people_are_reminded_before_a_held_intent_expires() {
    let mut scene = Scene::with_channels(vec![channel("all", &[Notice::Expiring], &[])]);
    scene.submit("crm", 2);
    scene.node.pass(1_000);
    assert!(scene.told().is_empty(), "older nodes know no such word");
    scene.node.send(Some(ADMIN), Command::RaiseFeatureLevel(3));
    scene.submit("crm", 2);
    let (decided, allowed) = (scene.submit("crm", 3), scene.submit("crm", 1));
    scene.node.reject(scene.person, decided);
    scene.node.pass(749);
    assert!(scene.told().is_empty());
    let reminder = "all expiring system Record count 2 exceeds auto-approve threshold (1)";
    scene.node.pass(1);
    assert_eq!(scene.told(), [reminder]);
    scene.node.pass(250);
    assert_eq!(scene.told(), [reminder]);
    assert_eq!(scene.node.head(allowed).phase, Phase::Expired);
}

#[test]
fn policy_says_how_long_people_have() {
    let gates = format!("{GATES}      - expires_after: 3d\n");
    let mut scene = Scene::with_channels(vec![channel("all", &[Notice::Expiring], &[])]);
    scene.node.send(Some(ADMIN), Command::RaiseFeatureLevel(3));
    scene.node.apply_policies(&[("gates.yaml", &gates)]);
    let (held, allowed) = (scene.submit("crm", 2), scene.submit("crm", 1));
    assert_eq!(scene.node.head(held).expires_at, scene.node.now.plus_ms(72 * HOUR_MS));
    assert_eq!(scene.node.head(allowed).expires_at, scene.node.now.plus_ms(1_000));
    scene.node.pass(54 * HOUR_MS - 1);
    assert!(scene.told().is_empty());
    scene.node.pass(1);
    assert_eq!(scene.told().len(), 1);
}

#[test]
fn the_course_of_an_execution_is_told() {
    let mut scene = Scene::with_channels(vec![channel("all", &Notice::ALL, &[])]);
    scene.node.apply_destinations(vec![http_destination("phone", false)]);
    let epoch = scene.node.take_over();
    let intent = scene.submit("phone", 2);
    let digest = scene.node.head(intent).approval.digest;
    scene.node.approve(scene.person, intent, Some(digest));
    let Reply::Claimed(order, _) = scene.node.claim(epoch, intent) else { panic!("not claimed") };
    scene.node.report_attempt(order.id, AttemptEnd::InDoubt);
    scene.node.report_attempt(order.id, AttemptEnd::Succeeded);
    let notices: Vec<_> = scene.pending().iter().map(|row| row.notice.name()).collect();
    assert_eq!(notices, ["held", "approved", "in_doubt", "executed"]);
}

#[test]
fn a_webhook_is_told_of_the_decision_and_of_nothing_else() {
    let mut scene = Scene::with_channels(vec![]);
    let intent = scene.submit("crm", 2);
    let other = scene.node.register("other", Role::Agent, None);
    assert_eq!(word(&scene.hook(other, intent, "http://a/")), "refused: NotYours");
    let Reply::Webhook(first) = scene.hook(scene.agent, intent, "http://a/") else { panic!() };
    let again = scene.hook(scene.person, intent, "http://b/");
    assert_eq!(again, Reply::Webhook(first), "it keeps its id");
    let row = query::webhook(&scene.node.state, NS, intent).unwrap().unwrap();
    assert_eq!(row.url, "http://b/");
    assert!(scene.told().is_empty());
    scene.node.reject(scene.person, intent);
    assert_eq!(scene.told(), ["webhook rejected rita bad data"]);

    let late = scene.submit("crm", 2);
    scene.node.reject(scene.person, late);
    scene.hook(scene.agent, late, "http://a/");
    assert_eq!(scene.told().len(), 1, "registered after the decision, it never fires");
}

#[test]
fn an_attempt_that_failed_is_made_again_after_a_while_until_the_last() {
    let mut scene = Scene::with_channels(vec![channel("all", &[Notice::Held], &[])]);
    let intent = scene.submit("crm", 2);
    let first = scene.pending().remove(0);
    assert_eq!(first.at, scene.node.now, "the first attempt is made at once");
    for (attempt, wait) in [5_000, 30_000, 120_000, 600_000].into_iter().enumerate() {
        let row = scene.pending().remove(0);
        assert_eq!((row.id, row.attempts as usize), (first.id, attempt));
        scene.report(&row, Some("connection refused"));
        let next = scene.pending().remove(0);
        assert_eq!(next.at, scene.node.now.plus_ms(wait));
        assert_eq!(next.error.as_deref(), Some("connection refused"));
        // A repeated report counts once.
        scene.report(&row, Some("again"));
        assert_eq!(scene.pending(), [next]);
        scene.node.wait_ms(wait);
    }
    let last = scene.pending().remove(0);
    assert_eq!(last.attempts + 1, DELIVERY_ATTEMPTS_MAX);
    scene.report(&last, Some("gone"));
    assert!(scene.pending().is_empty());
    let row = query::delivery(&scene.node.state, NS, first.id).unwrap().unwrap();
    assert_eq!(row.status, DeliveryStatus::Failed);
    let kinds = scene.node.kinds(intent);
    let attempts = kinds.iter().filter(|kind| **kind == "webhook_attempt_failed").count();
    assert_eq!((attempts, *kinds.last().unwrap()), (4, "webhook_failed"));
}

#[test]
fn a_request_for_a_decision_is_retried_until_it_is_decided() {
    let level = Feature::LastingNotices.level();
    for (level, is_lasting) in [(level - 1, false), (level, true)] {
        let notices = [Notice::Held, Notice::Rejected];
        let mut scene = Scene::with_channels(vec![channel("all", &notices, &[])]);
        scene.node.send(Some(ADMIN), Command::RaiseFeatureLevel(level));
        scene.node.apply_policies(&[("gates.yaml", GATES)]);
        let request = json!({"resource": "crm", "payload": {"records": [{"id": 1}, {"id": 2}]}});
        let intent = accepted(&scene.node.submit(scene.agent, &request));
        let fail_twenty_times = |scene: &mut Scene| {
            for _ in 0..20 {
                for row in scene.pending() {
                    scene.report(&row, Some("connection refused"));
                }
            }
        };
        fail_twenty_times(&mut scene);
        let due: Vec<_> = scene.pending().iter().map(|row| row.at).collect();
        assert_eq!(due, Vec::from_iter(is_lasting.then(|| scene.node.now.plus_ms(600_000))));
        let kinds = scene.node.kinds(intent);
        let recorded = kinds.iter().filter(|kind| kind.starts_with("webhook_")).count();
        assert_eq!(recorded, DELIVERY_ATTEMPTS_MAX as usize, "{kinds:?}");

        scene.node.reject(scene.person, intent);
        fail_twenty_times(&mut scene);
        assert_eq!(scene.pending(), []);
        let kinds = scene.node.kinds(intent);
        assert_eq!(kinds.iter().filter(|kind| **kind == "webhook_failed").count(), 2);
    }
}

#[test]
fn what_was_delivered_stays_for_a_while_and_is_swept() {
    let mut scene = Scene::with_channels(vec![channel("all", &[Notice::Held], &[])]);
    let intents = [scene.submit("crm", 2), scene.submit("crm", 3)];
    for row in scene.pending() {
        scene.report(&row, None);
    }
    assert!(scene.pending().is_empty());
    assert!(scene.node.kinds(intents[0]).contains(&"webhook_delivered"));
    let listed = |scene: &Scene, before| {
        query::channel_deliveries(&scene.node.state, NS, "all", before, 10).unwrap()
    };
    let newest = listed(&scene, None);
    assert_eq!(newest.iter().map(|row| row.intent).collect::<Vec<_>>(), [intents[1], intents[0]]);
    assert_eq!(listed(&scene, Some(newest[0].id)).len(), 1);
    assert!(query::channel_deliveries(&scene.node.state, NS, "al", None, 10).unwrap().is_empty());
    scene.node.wait_ms(DELIVERY_KEPT_MS);
    scene.node.tick();
    assert!(listed(&scene, None).is_empty());
    assert_eq!(query::delivery(&scene.node.state, NS, newest[0].id).unwrap(), None);
}

#[test]
fn no_two_notifications_have_one_id() {
    let channels = (0..20).map(|n| channel(&format!("c{n}"), &Notice::ALL, &[])).collect();
    let mut scene = Scene::with_channels(channels);
    for _ in 0..5 {
        scene.submit("crm", 2);
    }
    scene.node.wait_ms(2_000);
    scene.node.tick();
    let ids: std::collections::BTreeSet<_> = scene.pending().iter().map(|row| row.id).collect();
    assert_eq!(ids.len(), 100, "one page of them");
    let all = query::pending_deliveries(&scene.node.state, LogTime(0), 1_000).unwrap();
    assert_eq!(all.len(), 20 * 5 * 2);
}

#[test]
fn a_final_failure_is_not_tried_again() {
    let mut scene = Scene::with_channels(vec![channel("all", &[Notice::Held], &[])]);
    let intent = scene.submit("crm", 2);
    let row = scene.pending().remove(0);
    scene.report_with(&row, Some("550"), Some(DeliveryOutcome::Final));
    assert!(scene.pending().is_empty());
    assert_eq!(scene.node.kinds(intent).last(), Some(&"webhook_failed"));
}

#[test]
fn a_message_is_updated_once_however_its_intent_ends_and_whenever_it_is_reported() {
    let ends = ["approved rita", "rejected rita", "expired system"];
    for (end, is_late) in ends.into_iter().flat_map(|end| [(end, false), (end, true)]) {
        let mut scene = Scene::with_channels(vec![channel("app", &[Notice::Held], &[])]);
        let intent = scene.submit("crm", 2);
        let (row, digest) = (scene.pending().remove(0), scene.node.head(intent).approval.digest);
        if !is_late {
            scene.post(&row, "1.1", digest);
            assert!(scene.pending().is_empty());
        }
        match end {
            "approved rita" => _ = scene.node.approve(scene.person, intent, Some(digest)),
            "rejected rita" => _ = scene.node.reject(scene.person, intent),
            _ => scene.node.pass(1_000),
        }
        if is_late {
            scene.post(&row, "1.1", digest);
        }
        assert_eq!(scene.updates(), [format!("1.1 {end}")], "late: {is_late}");
        scene.node.pass(HOUR_MS);
        assert!(scene.pending().is_empty());
    }
}

#[test]
fn a_message_is_updated_for_another_digest_and_for_a_newer_message() {
    let events = [Notice::Held, Notice::Expiring];
    let mut scene = Scene::with_channels(vec![channel("app", &events, &[])]);
    scene.node.send(Some(ADMIN), Command::RaiseFeatureLevel(3));
    let intent = scene.submit("crm", 2);
    let (row, first) = (scene.pending().remove(0), scene.node.head(intent).approval.digest);
    scene.post(&row, "1.1", first);
    scene.node.apply_policies(&[("gates.yaml", &format!("{GATES}      - require_approvals: 2\n"))]);
    scene.node.approve(scene.person, intent, Some(first));
    assert_eq!(scene.updates(), ["1.1 held system"]);

    let (row, second) = (scene.pending().remove(0), scene.node.head(intent).approval.digest);
    scene.post(&row, "1.2", second);
    scene.node.pass(750);
    let reminder = scene.pending().remove(0);
    scene.post(&reminder, "1.3", second);
    assert_eq!(scene.updates(), ["1.2 held system"]);
    scene.node.pass(250);
    assert_eq!(scene.updates(), ["1.3 expired system"]);
}
