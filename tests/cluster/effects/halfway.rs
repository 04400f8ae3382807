//! A freeze pauses a write of five records after the second. What people do then decides whether
//! the other three are sent.

use client::{Decision, Request};
use serde_json::{Value, json};
use tempfile::TempDir;
use test_support::effects::halfway::{BLOCK, apply, freeze_halfway, let_it_pause, payload};

use crate::support::crm::{Crm, Fault};
use crate::support::node::{LOOPBACK, Node, eventually, refusal};

struct Scene {
    node: Node,
    crm: Crm,
    intent: String,
    freeze: String,
    _home: TempDir,
}

impl Scene {
    async fn frozen(fault: Fault) -> Self {
        let home = TempDir::new().unwrap();
        let node = Node::start(home.path(), LOOPBACK).await;
        let (crm, intent, freeze) = freeze_halfway(&node, "", fault).await;
        Self { node, crm, intent, freeze, _home: home }
    }

    async fn paused() -> Self {
        let scene = Self::frozen(Fault::Delayed).await;
        let_it_pause(&scene.node, &scene.crm, &scene.intent).await;
        scene
    }

    /// Runs a command as the reviewer, and returns all that it prints.
    #[track_caller]
    fn qgate(&self, line: &str) -> String {
        let output = self.node.qgate(&self.node.keys[0], &Vec::from_iter(line.split(' ')));
        assert!(output.status.success(), "{line}: {output:?}");
        String::from_utf8([output.stdout, output.stderr].concat()).unwrap()
    }

    fn unfreeze(&self) {
        self.qgate(&format!("unfreeze {}", self.freeze));
    }

    fn forecast(&self) -> String {
        self.qgate(&format!("unfreeze {} --dry-run", self.freeze))
    }

    fn scores(&self) -> Value {
        self.crm.rows().iter().map(|row| row["score"].clone()).collect()
    }

    /// Checks what a stopped write keeps.
    async fn has_stopped(&self, reason: &str) {
        let intent = self.node.in_phase(&self.intent, "failed").await;
        assert_eq!(intent["effect"], "partial");
        let shown = self.qgate(&format!("intent show {}", self.intent));
        assert!(shown.contains(reason), "{shown}");
        let told = self.node.agent.get(&["v1", "intents", &self.intent]).await.unwrap().body;
        assert!(!told.to_string().contains("remaining records: "), "{told}");
        let answer = &self.node.order(&self.intent, 1).await["result"]["answer"];
        assert_eq!(
            [&answer["written"], &answer["not_written"]],
            [&json!([[1, 2]]), &json!([[3, 5]])]
        );
        assert_eq!(self.scores(), json!([0, 0, 70, 70, 70]));

        let budgets = self.node.admin.send(Request::get(&["v1", "budgets"])).await.unwrap().body;
        assert_eq!(budgets["budgets"][0]["used"].to_string().trim_matches('"'), "1", "{budgets}");
        apply(&self.node, "").await;
        let again = json!({ "resource": "crm.contacts", "payload": payload() });
        let again = self.node.agent.submit(&again, None).await.unwrap();
        assert_eq!(again.verdict, client::Verdict::Duplicate);
    }

    /// Waits until the two records are restored, and checks that no others were written.
    async fn assert_restored(mut self, third: u32) {
        let expected = json!([70, 70, third, 70, 70]);
        eventually("it is restored", || async { (self.scores() == expected).then_some(()) }).await;
        self.node.stop();
        assert_eq!(self.crm.state().writes, 4);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn unfreeze_promises_nothing_that_a_second_freeze_covers() {
    let scene = Scene::paused().await;
    let other = json!({ "records": [{ "id": "e", "set": { "score": 1 } }] });
    scene.node.submit("crm.contacts", other).await;
    let alone = scene.forecast();
    assert!(alone.contains("1 allowed intent will run"), "{alone}");
    let freeze = json!({ "scope": "resource", "match": "crm.contacts", "reason": "migration" });
    scene.node.admin.put(&["v1", "freezes"], &freeze).await.unwrap();
    assert_eq!(scene.forecast().trim(), "0 allowed intents will run once it ends");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_new_block_stops_a_paused_write_also_after_a_restart() {
    let mut scene = Scene::paused().await;
    let forecast = scene.forecast();
    assert!(forecast.starts_with("1 started write will resume"), "{forecast}");
    assert!(forecast.contains(&scene.intent), "{forecast}");
    scene.node.kill_9();
    scene.node.start_again().await;
    apply(&scene.node, BLOCK).await;
    scene.unfreeze();
    scene.has_stopped("A new rule blocks the remaining records").await;

    // Somebody else's zero is not the write's.
    scene.crm.change("c", "score", json!(0));
    scene.qgate("undo --resource crm.* --yes");
    scene.assert_restored(0).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_freeze_that_ends_during_one_request_still_pauses_the_write() {
    let scene = Scene::frozen(Fault::Delayed).await;
    assert!(scene.forecast().contains(&scene.intent));
    apply(&scene.node, BLOCK).await;
    scene.unfreeze();
    scene.crm.release();
    scene.has_stopped("A new rule blocks the remaining records").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_cancelled_write_sends_no_more_records_and_can_be_rolled_back() {
    let scene = Scene::paused().await;
    let cancel = format!("intent cancel {}", scene.intent);
    let shown = scene.qgate(&format!("intent show {}", scene.intent));
    assert!(shown.contains(&cancel), "{shown}");
    let rollback = format!("intent rollback {}", scene.intent);
    let said = scene.qgate(&format!("{cancel} --reason mistaken"));
    assert!(said.contains(&rollback), "{said}");
    assert!(!scene.forecast().contains(&scene.intent));
    scene.unfreeze();
    scene.has_stopped("mistaken").await;
    scene.qgate(&rollback);
    scene.assert_restored(70).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_paused_write_that_is_resolved_as_failed_can_be_rolled_back() {
    let scene = Scene::paused().await;
    scene.qgate(&format!("intent resolve {} --outcome failed --reason mistaken", scene.intent));
    scene.unfreeze();
    scene.has_stopped("mistaken").await;
    scene.qgate(&format!("intent rollback {}", scene.intent));
    scene.assert_restored(70).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn one_undo_stops_a_paused_write_and_restores_its_records() {
    let scene = Scene::paused().await;
    let plan = scene.qgate("undo --resource crm.* --dry-run --output json");
    let plan: Value = serde_json::from_str(&plan).unwrap();
    assert_eq!((&plan["counts"], &plan["open"]), (&json!({ "pending": 2 }), &json!(1)));
    let start = ["undo", "--resource", "crm.*", "--yes", "--no-approve", "--output", "json"];
    let undo: Value =
        serde_json::from_slice(&scene.node.qgate(&scene.node.keys[0], &start).stdout).unwrap();
    scene.unfreeze();
    scene.has_stopped("Withdrawn by the undo").await;
    let undo = undo["intent_id"].as_str().unwrap();
    scene.node.admin.approve(undo, &Decision::default()).await.unwrap();
    scene.assert_restored(70).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_new_block_leaves_a_write_with_a_lost_answer_to_people() {
    let mut scene = Scene::frozen(Fault::Held).await;
    scene.node.kill_9();
    scene.node.start_again().await;
    let intent = scene.node.in_phase(&scene.intent, "in_doubt").await;
    assert_eq!(intent["paused_halfway"], Value::Null);
    assert!(scene.forecast().contains(&scene.intent));
    let cancelled = scene.node.reviewer.cancel(&scene.intent, &Decision::default()).await;
    assert_eq!(refusal(cancelled).status, 409);
    apply(&scene.node, BLOCK).await;
    scene.unfreeze();
    eventually("the gate stops retrying", || async {
        scene.node.trail(&scene.intent, "left_to_people").await.pop()
    })
    .await;
    scene.node.stop();
    assert_eq!(scene.scores(), json!([0, 0, 70, 70, 70]));
}
