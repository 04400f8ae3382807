//! Random writes to a REST API that converts values, loses answers and refuses whole batches, with
//! a person's edits between them. An undo restores each record unless it has a reason not to, lists
//! the others, and blames people only for their own edits.

use std::collections::BTreeSet;

use futures::StreamExt as _;
use harness::Node;
use rand::prelude::*;
use serde_json::{Value, json};
use tempfile::TempDir;
use test_support::api::{LOOPBACK, eventually};
use test_support::crm::{Batches, Crm, Fault};
use test_support::effects::restoring::{POLICY, set_policy, undo_run, write_in_run};

use super::dumps::Judge;
use super::generated::{dump, seeds};

const ROWS: usize = 16;
const WRITES: usize = 6;
/// The seeds that run side by side, since they mostly wait for retries.
const SEEDS_AT_A_TIME: usize = 10;

/// One run of an agent, against a CRM of its own.
struct Run<'r> {
    node: &'r Node,
    name: String,
    random: StdRng,
    crm: Crm,
    judge: Judge,
    /// The address that each contact would have without the agent.
    addresses: Vec<Value>,
    /// The contacts that the person has edited.
    edited: BTreeSet<String>,
    /// Whether the gate repeats a write that is in doubt.
    repeats: bool,
}

#[tokio::test(start_paused = true)]
async fn an_undo_through_an_unreliable_api_restores_or_lists_each_record() {
    let home = TempDir::new().unwrap();
    let mut node = Node::start(home.path(), LOOPBACK).await;
    set_policy(&node.admin, POLICY).await;
    let runs = futures::stream::iter(seeds()).for_each_concurrent(SEEDS_AT_A_TIME, async |seed| {
        let mut run = Run::start(&node, seed).await;
        for step in 0..WRITES {
            run.agent_writes(step).await;
            run.person_edits(step);
        }
        run.undo().await;
    });
    runs.await;
    node.stop().await;
}

#[tokio::test(start_paused = true)]
async fn a_repeated_undo_blames_nobody_for_a_rollback_without_an_answer() {
    let home = TempDir::new().unwrap();
    let mut node = Node::start(home.path(), LOOPBACK).await;
    set_policy(&node.admin, POLICY).await;
    // The first target takes one record at a time, and the second four.
    for (seed, lost) in [(0, 1), (3, 4)] {
        let run = Run::start(&node, seed).await;
        let ids = || (0..6).map(|id: usize| id.to_string());
        // These values are older than the target's conversion.
        for id in ids().take(lost) {
            run.crm.state().records.get_mut(&id).unwrap().insert("phone".into(), json!("555 1"));
        }
        let records = ids().map(|id| json!({ "id": id, "set": { "phone": "0" } }));
        write_in_run(&node.agent, &run.name, &run.name, records.collect()).await;
        let next = run.crm.state().writes + 1;
        run.crm.state().faults.insert(next, Fault::AnswerLost);
        let first = undo_run(&node.reviewer, &run.name).await;
        run.settle(first["rest"][0]["step_id"].as_str().unwrap()).await;
        for _ in 0..2 {
            let repeat = undo_run(&node.reviewer, &run.name).await;
            let rest = repeat["rest"].as_array().unwrap();
            assert_eq!(rest.len(), lost, "{repeat}");
            for item in rest {
                assert_eq!(item["state"], "in_doubt", "{item}");
                assert!(item["reason"].to_string().contains("an earlier rollback"), "{item}");
            }
        }
        let phones = ids().map(|id| run.crm.state().records[&id]["phone"].clone());
        let expected = (0..6).map(|id| if id < lost { "5551" } else { "555" });
        assert_eq!(Vec::from_iter(phones), Vec::from_iter(expected));
    }
    node.stop().await;
}

fn key(id: usize) -> (String, String) {
    ("contacts".to_owned(), id.to_string())
}

impl<'r> Run<'r> {
    async fn start(node: &'r Node, seed: u64) -> Self {
        let addresses: Vec<Value> = (0..ROWS).map(|id| format!("{id}@mail").into()).collect();
        let contact = |id: usize| {
            let (id, email) = (id.to_string(), &addresses[id]);
            json!({ "id": id, "email": email, "name": "ann", "phone": "555" })
        };
        let crm = Crm::start(&(0..ROWS).map(contact).collect::<Vec<_>>()).await;
        let url = format!("http://127.0.0.1:{}", crm.port);
        let record = format!("{{url: '{url}/contacts/{{{{ record.id }}}}'}}");
        let single = format!("read: {record}\nwrite: {record}");
        let bulk = format!(
            "read: {{url: '{url}/read', body: '{{\"ids\": {{{{ ids }}}}}}', records_at_a_time: 50, \
             list: data.found, id: key, fields: attributes}}\n\
             write: {{url: '{url}/write', records_at_a_time: 4}}"
        );
        let (requests, repeats_by, batches) = [
            (&single, "", Batches::Atomic),
            (&single, "precondition: etag", Batches::Atomic),
            (&single, "idempotency: header", Batches::Atomic),
            (&bulk, "", Batches::Atomic),
            (&bulk, "", Batches::StopAtError),
            (&bulk, "idempotency: header", Batches::Atomic),
        ][usize::try_from(seed % 6).unwrap()];
        {
            let state = &mut *crm.state();
            (state.keeps_lower_case, state.unspaced) = (true, Some("phone"));
            (state.unique, state.batches) = (Some("email"), batches);
        }
        let name = format!("crm.seed_{seed}");
        node.put("destinations", &name, &format!("kind: rest\n{requests}\n{repeats_by}\n")).await;
        let (random, judge) = (StdRng::seed_from_u64(seed), Judge::new(dump(&crm)));
        let repeats = !repeats_by.is_empty();
        Self { node, name, random, crm, judge, addresses, edited: BTreeSet::new(), repeats }
    }

    fn address(&self, id: usize) -> Value {
        self.crm.state().records[&id.to_string()]["email"].clone()
    }

    /// Often makes one of the next requests fail, and returns whether it does.
    fn plan_fault(&mut self, faults: &[Fault]) -> bool {
        let state = &mut *self.crm.state();
        state.faults.clear();
        let request = state.writes + self.random.random_range(1..=2);
        let fault = faults.choose(&mut self.random).filter(|_| self.random.random_bool(0.6));
        state.faults.extend(fault.map(|fault| (request, fault.clone())));
        fault.is_some()
    }

    async fn agent_writes(&mut self, step: usize) {
        let mut ids: Vec<usize> = (0..ROWS).collect();
        ids.shuffle(&mut self.random);
        ids.truncate(6);
        // With an idempotency key, the gate takes a 409 for a busy target, and waits for long.
        let kind = self.random.random_range(0..if self.repeats { 4 } else { 5 });
        let set = |at: usize| match kind {
            0 => json!({ "email": null }),
            // Each takes the address that the one before it has freed.
            1 if at == 0 => json!({ "email": format!("Agent-{step}@Mail") }),
            1 => json!({ "email": self.address(ids[at - 1]) }),
            2 => json!({ "name": format!("Agent {step}") }),
            // The target refuses a taken address in the middle of a batch.
            4 if at == 2 => json!({ "email": self.address(ids[5]) }),
            _ => json!({ "name": format!("Agent {step}"), "phone": format!("555 {step}") }),
        };
        let record = |at: usize| json!({ "id": ids[at].to_string(), "set": set(at) });
        let payload = json!({ "records": Value::from_iter((0..ids.len()).map(record)) });
        let has_fault = self.plan_fault(&[Fault::AnswerLost, Fault::AnswerLost, Fault::Dropped]);
        let intent = json!({ "resource": self.name, "payload": payload, "run": self.name });
        let id = self.node.agent.submit(&intent, None).await.unwrap().id;
        self.settle(&id).await;
        // Without an answer, nothing tells a reformatted phone from a person's edit.
        let may_be_applied = kind == 4 && self.crm.state().batches == Batches::StopAtError;
        if kind >= 3 && has_fault || may_be_applied {
            for id in ids {
                self.judge.person_refers_to(key(id));
            }
        }
        self.judge.agent_wrote(dump(&self.crm));
    }

    /// Waits until an intent has ended, and resolves it if it stays in doubt.
    async fn settle(&self, id: &str) {
        let reviewer = &self.node.reviewer;
        let finding = json!({ "outcome": "failed", "effect": "partial", "reason": "checked" });
        eventually("the write ends", || async {
            let request = client::Request::get(&["v1", "intents", id]);
            let request = request.query("until", "done").query("wait", "1s");
            let intent = reviewer.send(request).await.ok()?.body;
            // A further retry would only take time.
            let is_stuck = !self.repeats || intent["attempts"].as_u64()? >= 2;
            if intent["phase"] == "in_doubt" && is_stuck {
                reviewer.post(&["v1", "intents", id, "resolve"], &finding).await.ok()?;
            }
            (intent["phase"] == "succeeded" || intent["phase"] == "failed").then_some(())
        })
        .await;
    }

    fn person_edits(&mut self, step: usize) {
        let id = self.random.random_range(0..ROWS);
        let is_free =
            |address: &&Value| self.crm.rows().iter().all(|row| row["email"] != **address);
        let free = self.addresses.iter().find(is_free).cloned();
        match (["name", "phone", "email"].choose(&mut self.random).unwrap(), free) {
            // Somebody signs up with an address that the agent has removed.
            (_, Some(address)) if step % 2 == 1 => {
                let row = json!({ "id": format!("new-{step}"), "email": address });
                let row = row.as_object().unwrap().clone();
                self.crm.state().records.insert(format!("new-{step}"), row);
            }
            (&field, _) => {
                self.crm.change(&id.to_string(), field, json!(format!("person-{step}")));
                self.edited.insert(id.to_string());
                if field == "email" {
                    self.addresses[id] = self.address(id);
                }
            }
        }
        self.judge.person_wrote(dump(&self.crm));
    }

    /// Undoes the run, and once more if a step has ended in doubt.
    async fn undo(mut self) {
        let mut result = Value::Null;
        for faults in [&[Fault::AnswerLost, Fault::Dropped][..], &[]] {
            self.plan_fault(faults);
            result = undo_run(&self.node.reviewer, &self.name).await;
            let mut rest = result["rest"].as_array().unwrap().iter();
            let is_unknown = |item: &&Value| item["reason"].to_string().contains("the rollback");
            let Some(unknown) = rest.find(is_unknown) else { break };
            self.settle(unknown["step_id"].as_str().unwrap()).await;
        }
        let rows = self.crm.rows();
        let is_taken = |id: usize| {
            rows.iter().any(|row| row["email"] == self.addresses[id] && row["id"] != key(id).1)
        };
        let taken: Vec<usize> = (0..ROWS).filter(|id| is_taken(*id)).collect();
        for item in result["rest"].as_array().unwrap() {
            let (record, about) = (item["record"].as_str(), format!("{}: {item}", self.name));
            match item["state"].as_str().unwrap() {
                "changed" => assert!(self.edited.contains(record.unwrap()), "blamed, {about}"),
                "failed" => assert!(item["reason"].to_string().contains("409"), "{about}"),
                _ => assert!(item["state"] == "in_doubt" && record.is_some(), "{about}"),
            }
        }
        for id in taken {
            self.judge.person_refers_to(key(id));
        }
        self.judge.check(&dump(&self.crm), "contacts", &result, &self.name);
    }
}
