//! Random histories of an agent's writes, single rollbacks and a person's edits: after an undo,
//! only the person's edits remain. The same is true of two interleaved runs, once their undos have
//! been repeated in turn. `QGATE_UNDO_SEED` chooses other histories.
//!
//! Both targets store addresses in lower case, so they never have exactly what the agent sent.

use std::collections::{BTreeMap, BTreeSet};

use harness::Node;
use rand::prelude::*;
use serde_json::{Value, json};
use tempfile::TempDir;
use test_support::api::LOOPBACK;
use test_support::crm::Crm;
use test_support::effects::interfaces;
use test_support::effects::restoring::{
    POLICY, create_tables, ended, finished, plan, plan_selection, roll_back, rows, set_policy,
    start_request, start_selection, undo, write_in_run,
};
use test_support::postgres::Postgres;

/// Each record is a case of its own. A write changes about a quarter of them.
const RECORDS: u32 = 60;
const WRITES: u32 = 24;
const INTERLEAVED_WRITES: usize = 8;
const FIELDS: [&str; 3] = ["email", "phone", "stage"];

const TABLE: &str = "
    CREATE TABLE leads (id text PRIMARY KEY, email text, phone text, stage text DEFAULT 'new',
        updates int DEFAULT 0);
    CREATE FUNCTION tidy() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
        new.email := lower(new.email);
        IF tg_op = 'UPDATE' THEN new.updates := old.updates + 1; END IF;
        RETURN new; END $$;
    CREATE TRIGGER tidy BEFORE INSERT OR UPDATE ON leads FOR EACH ROW EXECUTE FUNCTION tidy()";

enum Target {
    Table(Box<tokio_postgres::Client>),
    /// The gate can only update its records.
    Crm(Crm),
}

struct Run {
    target: Target,
    random: StdRng,
    /// The rows as the person alone has made them. Of a row that the agent inserted and the person
    /// edited, only the edited fields are known.
    expected: BTreeMap<String, Value>,
    /// Rows that the person inserted while the agent worked. If they deleted one of these too,
    /// nothing would show that they had acted.
    inserted: BTreeSet<String>,
}

#[tokio::test]
async fn only_other_peoples_edits_remain_after_an_undo() {
    let seed: u64 = std::env::var("QGATE_UNDO_SEED").map_or(1, |seed| seed.parse().unwrap());
    let (home, server) = (TempDir::new().unwrap(), Postgres::start("", &[]));
    let mut node = Node::start(home.path(), LOOPBACK).await;
    set_policy(&node.admin, POLICY).await;
    let table = Target::Table(Box::new(create_tables(&node, &server, TABLE, &["leads"]).await));
    let crm = Crm::start(&[]).await;
    crm.state().keeps_lower_case = true;
    node.admin.send(interfaces::destination(&crm)).await.unwrap();
    for (resource, target) in [("crm.leads", table), ("crm.contacts", Target::Crm(crm))] {
        let random = StdRng::seed_from_u64(seed);
        let mut run = Run { target, random, expected: BTreeMap::new(), inserted: BTreeSet::new() };
        for id in 0..RECORDS / 2 {
            run.person_inserts(&id.to_string(), "first").await;
        }
        for number in 0..WRITES {
            run.agent_writes(&node, resource, "only").await;
            run.person_edits(&format!("person {number}")).await;
        }
        undo_past_taken_ids(&node.reviewer, &json!({ "resource": resource })).await;
        run.check(resource).await;
        let again = plan(&node.reviewer, resource).await;
        assert_eq!(again["counts"]["pending"], Value::Null, "{again}");
        undo(&node.reviewer, resource).await;
        run.check(resource).await;

        for names in [["a", "b"], ["c", "d"]] {
            for name in names.iter().cycle().take(INTERLEAVED_WRITES) {
                run.agent_writes(&node, resource, name).await;
            }
            // First the run that began is undone first, and then the run that ended.
            let turns = names.iter().cycle().skip(usize::from(names[0] == "c"));
            for name in turns.take(INTERLEAVED_WRITES + 1) {
                let selection = json!({ "resource": resource, "run": name });
                if plan_selection(&node.reviewer, &selection).await["total"] != 0 {
                    undo_past_taken_ids(&node.reviewer, &selection).await;
                }
            }
            run.check(&format!("{resource} after {names:?}")).await;
        }
    }
    node.stop().await;
}

/// Added rows stay for deleted ones whose ids others have taken, until those are left out.
async fn undo_past_taken_ids(reviewer: &client::Client, selection: &Value) {
    let result = finished(reviewer, &start_selection(reviewer, selection).await).await;
    if result["counts"]["kept"].is_null() {
        return;
    }
    let rest = result["rest"].as_array().unwrap().iter();
    let taken = rest.filter(|item| item["state"] == "changed" && item["operation"] == "insert");
    let except: Value = taken.map(|item| json!({ "record": item["record"] })).collect();
    let request = json!({ "selection": selection, "except": except });
    finished(reviewer, &start_request(reviewer, request).await).await;
}

impl Run {
    async fn check(&self, case: &str) {
        let rows = self.target.rows().await;
        assert_eq!(Vec::from_iter(rows.keys()), Vec::from_iter(self.expected.keys()), "{case}");
        for (id, expected) in &self.expected {
            for (field, value) in expected.as_object().unwrap() {
                assert_eq!(rows[id][field], *value, "`{field}` of {id} in {case}");
            }
        }
    }

    async fn agent_writes(&mut self, node: &Node, resource: &str, run: &str) {
        let (before, has_rows) =
            (self.target.rows().await, matches!(self.target, Target::Table(_)));
        let mut records = Vec::new();
        for id in self.some_ids(0.25) {
            // There are few values, so that some writes change nothing or change a field back.
            let value = format!("Agent {run} {}", self.random.random_range(0..3));
            let mut set = json!({ self.field(): value, self.field(): value });
            match before.contains_key(&id) {
                true if has_rows && self.random.random_bool(0.3) => {
                    records.push(json!({ "op": "delete", "id": id }));
                }
                true => {
                    // The CRM's answer would not tell this from a write that it has ignored.
                    let fields = set.as_object_mut().unwrap();
                    fields
                        .retain(|field, _| has_rows || before[&id][field] != value.to_lowercase());
                    records
                        .extend((!fields.is_empty()).then(|| json!({ "id": id, "set": fields })));
                }
                false if has_rows => {
                    set["email"] = json!(value);
                    records.push(json!({ "op": "insert", "id": id, "set": set }));
                }
                false => {}
            }
        }
        if records.is_empty() {
            return;
        }
        let id = write_in_run(&node.agent, run, resource, records.into()).await;
        if self.random.random_bool(0.2) {
            let rollback = ended(&node.agent, &roll_back(&node.agent, &id).await).await;
            assert_eq!(rollback["rollback_result"]["left"], json!([]), "{rollback}");
        }
    }

    async fn person_edits(&mut self, value: &str) {
        let mut rows = self.target.rows().await;
        for id in self.some_ids(0.06) {
            match rows.remove(&id) {
                None => {
                    self.person_inserts(&id, value).await;
                    self.inserted.insert(id);
                }
                Some(_) if !self.inserted.contains(&id) && self.random.random_bool(0.25) => {
                    self.target.replace(&id, None).await;
                    self.expected.remove(&id);
                }
                Some(mut row) => {
                    let field = self.field();
                    row[field] = json!(value);
                    self.target.replace(&id, Some(&row)).await;
                    self.expected.entry(id).or_default()[field] = json!(value);
                }
            }
        }
    }

    async fn person_inserts(&mut self, id: &str, value: &str) {
        let row = json!({ "id": id, "email": value, "phone": value, "stage": value });
        self.target.replace(id, Some(&row)).await;
        self.expected.insert(id.to_owned(), row);
    }

    fn some_ids(&mut self, share: f64) -> Vec<String> {
        (0..RECORDS).filter(|_| self.random.random_bool(share)).map(|id| id.to_string()).collect()
    }

    fn field(&mut self) -> &'static str {
        FIELDS[self.random.random_range(0..FIELDS.len())]
    }
}

impl Target {
    async fn rows(&self) -> BTreeMap<String, Value> {
        let rows = match self {
            Self::Table(database) => rows(database, "leads").await,
            Self::Crm(crm) => crm.rows(),
        };
        rows.into_iter().map(|row| (row["id"].as_str().unwrap().to_owned(), row)).collect()
    }

    /// Sets or deletes a row without the gate.
    async fn replace(&self, id: &str, row: Option<&Value>) {
        match (self, row) {
            (Self::Table(database), row) => {
                database.execute("DELETE FROM leads WHERE id = $1", &[&id]).await.unwrap();
                let insert = "INSERT INTO leads \
                              SELECT * FROM jsonb_populate_recordset(null::leads, $1::text::jsonb)";
                database.execute(insert, &[&json!(row.as_slice()).to_string()]).await.unwrap();
            }
            (Self::Crm(crm), Some(row)) => {
                crm.state().records.insert(id.to_owned(), row.as_object().unwrap().clone());
            }
            (Self::Crm(crm), None) => _ = crm.state().records.remove(id),
        }
    }
}
