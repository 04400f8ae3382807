//! A gate with some reviewers, an agent that one of them owns, and a directory of cost centres.

use std::collections::BTreeMap;
use std::sync::Arc;

use gate::LookupRead;
use parking_lot::Mutex;
use types::LookupResult;

use super::*;

pub(super) struct Office {
    pub(super) api: TestApi,
    /// The id and the API key of each account. `olga` owns `bot`, and `carl` and `cora` are the
    /// group `controllers`.
    pub(super) accounts: BTreeMap<&'static str, (String, String)>,
    directory: Arc<Mutex<Directory>>,
}

#[derive(Default)]
struct Directory {
    /// The owner of each cost centre. Reading any other centre fails.
    owners: BTreeMap<String, Value>,
    is_down: bool,
    reads: usize,
}

impl Directory {
    fn read(&mut self, centre: &str) -> LookupRead {
        self.reads += 1;
        LookupRead::Final(match self.owners.get(centre) {
            _ if self.is_down => return LookupRead::PassingFault("status 503".into()),
            Some(owner) => LookupResult::Found(json!({ "owner": owner }).to_string()),
            None => LookupResult::Failed("status 503".into()),
        })
    }
}

impl Office {
    pub(super) async fn open(policy: &str) -> Self {
        let api = TestApi::open().await;
        let directory = Arc::new(Mutex::new(Directory::default()));
        let erp = "{kind: http, url: 'https://erp.example', read_only: true}";
        let destinations = json!({ "destinations": { "erp": erp } });
        api.put("/v1/destinations", &api.admin, destinations).await.is(200);
        let shared = directory.clone();
        api.read_lookups(move |request| shared.lock().read(&request.keys[0]));
        let mut office = Self { api, accounts: BTreeMap::new(), directory };
        for name in ["ann", "bob", "carl", "cora", "olga"] {
            office.add(name, "reviewer", &format!("{name}@acme.example")).await;
        }
        office.add("bot", "agent", "Olga@acme.example").await;
        office.group("controllers", &["carl", "cora"]).await;
        office.apply(policy).await.is(200);
        office
    }

    pub(super) async fn add(&mut self, name: &'static str, role: &str, owner: &str) {
        let body = json!({ "name": name, "role": role, "owner": owner });
        let got = self.api.post("/v1/agents/register", &self.api.admin, body).await.is(201);
        self.accounts.insert(name, (got.text("agent_id").into(), got.text("apiKey").into()));
    }

    pub(super) async fn group(&self, name: &str, members: &[&str]) {
        let members: Vec<_> = members.iter().map(|name| &self.accounts[name].0).collect();
        let (path, body) = (format!("/v1/groups/{name}"), json!({ "members": members }));
        self.api.put(&path, &self.api.admin, body).await.is(200);
    }

    pub(super) async fn apply(&self, policy: &str) -> TestResponse {
        self.api.put("/v1/policies", &self.api.admin, json!({ "policies": { "p": policy } })).await
    }

    pub(super) fn set_owner(&self, centre: &str, owner: Value) {
        self.directory.lock().owners.insert(centre.into(), owner);
    }

    pub(super) fn set_down(&self, is_down: bool) {
        self.directory.lock().is_down = is_down;
    }

    /// The number of look-ups so far.
    pub(super) fn reads(&self) -> usize {
        self.directory.lock().reads
    }

    pub(super) async fn post(&self, who: &str, path: &str, body: Value) -> TestResponse {
        self.api.post(path, &self.accounts[who].1, body).await
    }

    pub(super) async fn submit(&self, payload: Value) -> String {
        let body = json!({ "resource": "invoice", "payload": payload });
        self.post("bot", "/v1/intents", body).await.text("intentId").into()
    }

    pub(super) async fn read(&self, who: &str, id: &str) -> Value {
        self.api.get(&format!("/v1/intents/{id}"), &self.accounts[who].1).await.is(200).body
    }

    pub(super) async fn phase(&self, id: &str) -> Value {
        self.read("ann", id).await["phase"].take()
    }

    pub(super) async fn approve(&self, who: &str, id: &str) -> TestResponse {
        let digest = self.read(who, id).await["approval_digest"].take();
        self.post(who, &format!("/v1/intents/{id}/approve"), json!({ "digest": digest })).await
    }

    /// The names of those whose approval would count now.
    pub(super) async fn approvers(&self, id: &str) -> String {
        let mut names = Vec::new();
        for name in self.accounts.keys().filter(|name| **name != "bot") {
            if self.read(name, id).await["approval"]["may_approve"] == true {
                names.push(*name);
            }
        }
        names.join(" ")
    }

    pub(super) async fn claim(&self, id: &str) -> TestResponse {
        self.post("bot", &format!("/v1/intents/{id}/execute"), json!({})).await
    }

    /// Runs an allowed intent as a call that can be undone.
    pub(super) async fn run(&self, id: &str) {
        let order = self.claim(id).await.is(201);
        let path = format!("/v1/executions/{}/report", order.text("execution_id"));
        let states = json!({ "function": "pay", "before": 0, "after": 1 });
        self.post("bot", &path, json!({ "status": "succeeded", "undo": states })).await.is(200);
    }

    /// Starts an undo of all invoices.
    pub(super) async fn undo(&self, who: &str) -> String {
        let selection = json!({ "resource": "invoice" });
        let plan =
            self.post(who, "/v1/undos/plan", json!({ "selection": selection })).await.is(200);
        let body = json!({ "selection": selection, "digest": plan.text("digest") });
        self.post(who, "/v1/undos", body).await.text("intent_id").into()
    }

    pub(super) async fn standing(&self, who: &str, like: &str) -> TestResponse {
        let digest = self.read(who, like).await["approval_digest"].take();
        let until = self.api.log.leader_ms() + 3_600_000;
        let body = json!({ "like": like, "digest": digest, "max_intents": 9, "until": until });
        self.post(who, "/v1/standing-approvals", body).await
    }

    pub(super) async fn entries(&self, id: &str, kind: &str) -> Vec<Value> {
        let path = format!("/v1/audit/entries?intent={id}&kind={kind}");
        list(&self.api.get(&path, &self.api.auditor).await.is(200).body, "entries").to_vec()
    }
}
