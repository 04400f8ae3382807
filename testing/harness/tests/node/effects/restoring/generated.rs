//! Random writes to generated schemas and to a REST API, with a person's edits between them. An
//! undo loses nobody's data, and reports every other difference. `QGATE_UNDO_SEED` chooses the
//! first seed, and `QGATE_UNDO_SEEDS` their number.

use std::fmt::Write as _;
use std::ops::Range;

use harness::Node;
use rand::prelude::*;
use serde_json::{Value, json};
use tempfile::TempDir;
use test_support::api::LOOPBACK;
use test_support::crm::Crm;
use test_support::effects::restoring::{
    STATEMENT_POLICY, create_tables, destination, plan_selection, run_sql, set_policy, statements,
    undo_run, write_in_run,
};
use test_support::postgres::Postgres;

use super::dumps::{Dump, Judge};

const ROWS: u32 = 30;
const WRITES: u32 = 10;
const COLUMNS: [&str; 10] =
    ["name", "state", "owner", "qty", "doc", "meta", "tags", "due", "size", "parts"];

/// What all schemas share. The database's zone differs from that in which the gate reads.
const SHARED: &str = "
    CREATE TYPE size AS (width int, note json);
    ALTER DATABASE postgres SET TimeZone = 'Asia/Kolkata';
    ALTER DEFAULT PRIVILEGES GRANT ALL ON TABLES TO public;
    ALTER DEFAULT PRIVILEGES GRANT ALL ON SEQUENCES TO public";

/// When each trigger fires, and what it does.
const TRIGGERS: [(&str, &str); 5] = [
    ("BEFORE UPDATE", "new.updated_at := now()"),
    ("BEFORE UPDATE", "new.version := old.version + 1"),
    ("BEFORE UPDATE OF state", "IF new.state = 'closed' THEN new.owner := NULL; END IF"),
    ("AFTER UPDATE OR DELETE", "INSERT INTO auto_log_# (what) VALUES (tg_op)"),
    ("AFTER INSERT", "UPDATE auto_total_# SET what = what || '+'"),
];

pub(super) fn seeds() -> Range<u64> {
    let number = |name, default| std::env::var(name).map_or(default, |text| text.parse().unwrap());
    let first = number("QGATE_UNDO_SEED", 1);
    first..first + number("QGATE_UNDO_SEEDS", 6)
}

/// One generated table, with those that its triggers and cascades reach.
struct Schema<'s> {
    seed: u64,
    random: StdRng,
    database: &'s tokio_postgres::Client,
    is_composite: bool,
    /// Only the table chooses its keys.
    is_generated: bool,
}

#[tokio::test]
async fn an_undo_in_postgresql_loses_nothing_and_reports_the_rest() {
    let (home, server) = (TempDir::new().unwrap(), Postgres::start("", &[]));
    let mut node = Node::start(home.path(), LOOPBACK).await;
    set_policy(&node.admin, STATEMENT_POLICY).await;
    let database = create_tables(&node, &server, SHARED, &[]).await;
    node.put("destinations", "crm.sql", &statements(server.port)).await;
    for seed in seeds() {
        let (is_composite, is_generated) = (seed % 3 == 0, seed % 3 == 1);
        let random = StdRng::seed_from_u64(seed);
        let mut schema = Schema { seed, random, database: &database, is_composite, is_generated };
        schema.create().await;
        let table = format!("items_{seed}");
        let records = format!("{}also_changes: ['*']\n", destination(&server, &table));
        node.put("destinations", &format!("crm.{table}"), &records).await;
        let mut judge = Judge::new(schema.dump().await);
        for step in 0..WRITES {
            schema.agent_writes(&node, &judge.ids(&table), step).await;
            judge.agent_wrote(schema.dump().await);
            schema.person_edits(&mut judge, step).await;
        }
        let result = undo_run(&node.reviewer, &table).await;
        judge.check(&schema.dump().await, &table, &result, &format!("seed {seed}"));
    }
    node.stop().await;
}

impl Schema<'_> {
    /// Runs SQL in which `#` stands for the seed.
    async fn run(&self, sql: &str) {
        let sql = sql.replace('#', &self.seed.to_string());
        self.database.batch_execute(&sql).await.unwrap_or_else(|error| panic!("{sql}: {error:?}"));
    }

    fn key(&self) -> &'static str {
        if self.is_composite { "shop, id" } else { "id" }
    }

    /// An expression for the id by which the gate names a row.
    fn id(&self) -> &'static str {
        if self.is_composite { "to_json(ARRAY[shop, id::text])::text" } else { "id::text" }
    }

    async fn create(&mut self) {
        let (key, is_parted) = (self.key(), !self.is_generated && self.random.random_bool(0.4));
        let identity = if self.is_generated { "ALWAYS" } else { "BY DEFAULT" };
        let mut sql = format!(
            "CREATE TABLE items_# (shop text DEFAULT 'a\"b', \
             id int GENERATED {identity} AS IDENTITY, \
             name text, state text DEFAULT 'open', owner text DEFAULT 'orla', qty int DEFAULT 1, \
             doc json DEFAULT '{{\"b\": 1,  \"a\": 2}}', meta jsonb DEFAULT 'null', \
             tags int[] DEFAULT '[0:1]={{1,2}}', due timestamptz DEFAULT now(), \
             size size DEFAULT ROW(3, ' [ ]'), twice int GENERATED ALWAYS AS (qty * 2) STORED, \
             parts jsonb[] DEFAULT ARRAY['[1]', '[2, 3]', 'null']::jsonb[], \
             updated_at timestamptz, version int DEFAULT 0, PRIMARY KEY ({key})) {}; ",
            if is_parted { "PARTITION BY HASH (id)" } else { "" }
        );
        for part in (0..2).filter(|_| is_parted) {
            _ = write!(
                sql,
                "CREATE TABLE part_{part}_# PARTITION OF items_# \
                 FOR VALUES WITH (MODULUS 2, REMAINDER {part}); "
            );
        }
        _ = write!(
            sql,
            "CREATE TABLE notes_# (n serial, shop text, id int, what text, \
             FOREIGN KEY ({key}) REFERENCES items_# ON DELETE CASCADE); \
             CREATE TABLE auto_log_# (n serial, what text); \
             CREATE TABLE auto_total_# AS SELECT 1 AS n, '' AS what; \
             INSERT INTO items_# (name) SELECT 'item ' || n FROM generate_series(1, {ROWS}) AS n; "
        );
        for (number, (when, body)) in TRIGGERS.iter().enumerate() {
            if self.random.random_bool(0.6) {
                _ = write!(
                    sql,
                    "CREATE FUNCTION f_{number}_#() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN \
                     {body}; RETURN new; END $$; CREATE TRIGGER t_{number} {when} ON items_# \
                     FOR EACH ROW EXECUTE FUNCTION f_{number}_#(); "
                );
            }
        }
        self.run(&sql).await;
    }

    async fn dump(&self) -> Dump {
        let mut dump = Dump::new();
        for table in ["items", "notes", "auto_log", "auto_total"] {
            let (id, columns) = if table == "items" {
                (self.id(), &COLUMNS[..])
            } else {
                ("n::text", &["what"][..])
            };
            let (table, texts) = (format!("{table}_{}", self.seed), columns.join("::text, "));
            let query = format!("SELECT {id}, ARRAY[{texts}::text] FROM {table}");
            for row in self.database.query(&query, &[]).await.unwrap() {
                let values = columns.iter().zip(row.get::<_, Vec<Option<String>>>(1));
                let values = values.filter_map(|(name, text)| Some(((*name).to_owned(), text?)));
                dump.insert((table.clone(), row.get(0)), values.collect());
            }
        }
        dump
    }

    async fn agent_writes(&mut self, node: &Node, ids: &[String], step: u32) {
        let (table, key, random) = (format!("items_{}", self.seed), self.key(), &mut self.random);
        let some = format!("id % 7 = {}", random.random_range(0..7));
        let set = [
            "name = NULL",
            "state = 'closed'",
            "state = 'open', qty = qty + 1",
            "owner = 'agent', due = due + interval '1 day'",
            "(doc, meta, tags, size) = (NULL, NULL, '{3}', ROW(4, '1'))",
            "doc = '[1,  2]', meta = 'null', parts = ARRAY['[4]', '{}']::jsonb[]",
        ];
        let set = set.choose(random).unwrap();
        let sql = match random.random_range(0..if self.is_composite { 6 } else { 9 }) {
            0 | 1 => format!("UPDATE {table} SET {set} WHERE {some} RETURNING *"),
            2 => format!(
                "UPDATE {table} t SET {set} FROM generate_series(1, 9) AS s WHERE t.id = s * 3"
            ),
            3 => format!("DELETE FROM {table} WHERE id % 11 = {}", random.random_range(0..11)),
            4 if !self.is_generated => format!(
                "INSERT INTO {table} AS t (id, name) VALUES ({}, 'x'), ({}, 'y') \
                 ON CONFLICT ({key}) DO UPDATE SET name = excluded.name, qty = t.qty + 1",
                random.random_range(1..=ROWS),
                1_000 + step
            ),
            4 | 5 => format!("INSERT INTO {table} (name) VALUES ('new'), ('newer')"),
            _ => {
                let sets = [
                    json!({ "state": "closed" }),
                    json!({ "name": null, "qty": step }),
                    json!({ "doc": { "n": step }, "tags": [step], "meta": null, "size": null }),
                ];
                let record = |id: &String| match sets.get(random.random_range(0..4)) {
                    Some(set) => json!({ "id": id, "set": set }),
                    None => json!({ "op": "delete", "id": id }),
                };
                let chosen = ids.iter().skip(step as usize % 5).step_by(5);
                let new = json!({ "op": "insert", "id": 2_000 + step, "set": { "name": "added" } });
                let records = chosen.map(record).chain((!self.is_generated).then_some(new));
                let (resource, records) = (format!("crm.{table}"), records.collect());
                write_in_run(&node.agent, &table, &resource, records).await;
                return;
            }
        };
        run_sql(&node.agent, &table, &sql).await;
    }

    /// The person's values are all different, since nothing would show an edit that repeats one.
    async fn person_edits(&mut self, judge: &mut Judge, step: u32) {
        let table = format!("items_{}", self.seed);
        let mut row = judge.ids(&table).choose(&mut self.random).unwrap().clone();
        // The newest row is often the agent's, which the undo would delete.
        if self.random.random_bool(0.5) {
            let newest = format!("SELECT {} FROM {table} t ORDER BY t.id DESC LIMIT 1", self.id());
            row = self.database.query_one(&newest, &[]).await.unwrap().get(0);
        }
        let chosen = format!("WHERE {} = '{row}'", self.id());
        let sql = match self.random.random_range(0..7) {
            0 => format!("UPDATE items_# SET name = 'person {step}' {chosen}"),
            1 => format!("UPDATE items_# SET owner = 'person {step}' {chosen}"),
            2 => format!("UPDATE items_# SET qty = {}, doc = '{step} ' {chosen}", 100 * (step + 1)),
            3 => format!("DELETE FROM items_# {chosen}"),
            4 => format!("INSERT INTO items_# (name) VALUES ('person {step}')"),
            _ => {
                judge.person_refers_to((table, row));
                format!(
                    "INSERT INTO notes_# (shop, id, what) \
                     SELECT shop, id, 'call' FROM items_# {chosen}"
                )
            }
        };
        self.run(&sql).await;
        judge.person_wrote(self.dump().await);
    }
}

#[tokio::test(start_paused = true)]
async fn an_undo_through_patch_or_put_loses_nothing_and_reports_the_rest() {
    const FIELDS: [&str; 3] = ["name", "phone", "stage"];
    let home = TempDir::new().unwrap();
    let mut node = Node::start(home.path(), LOOPBACK).await;
    set_policy(&node.admin, STATEMENT_POLICY).await;
    for seed in seeds() {
        let (mut random, run) = (StdRng::seed_from_u64(seed), format!("run {seed}"));
        let contact =
            |id: u32| json!({ "id": id.to_string(), "name": "Ann", "phone": id, "stage": [1] });
        let crm = Crm::start(&(0..ROWS).map(contact).collect::<Vec<_>>()).await;
        crm.state().shows_records = seed % 4 < 2;
        let url = format!("'http://127.0.0.1:{}/contacts/{{{{ record.id }}}}'", crm.port);
        let method = if seed % 2 == 0 { "PUT" } else { "PATCH" };
        let document =
            format!("kind: rest\nread: {{url: {url}}}\nwrite: {{url: {url}, method: {method}}}\n");
        node.put("destinations", "crm.contacts", &document).await;
        let mut judge = Judge::new(dump(&crm));
        for step in 0..WRITES {
            let mut records = Vec::new();
            for id in (0..ROWS).filter(|id| id % 5 == step % 5 || id % 7 == step % 7) {
                let [one, other] = [(); 2].map(|()| *FIELDS.choose(&mut random).unwrap());
                let set = json!({ one: format!("agent {step}"), other: format!("robot {step}") });
                records.push(json!({ "id": id.to_string(), "set": set }));
            }
            write_in_run(&node.agent, &run, "crm.contacts", records.into()).await;
            judge.agent_wrote(dump(&crm));
            for field in ["note", FIELDS.choose(&mut random).unwrap()] {
                crm.change(
                    &random.random_range(0..ROWS).to_string(),
                    field,
                    json!(format!("person {step}")),
                );
            }
            judge.person_wrote(dump(&crm));
        }
        let plan = plan_selection(&node.reviewer, &json!({ "run": run })).await;
        assert!(plan["counts"]["pending"].as_u64().unwrap() > 10, "{plan}");
        let result = undo_run(&node.reviewer, &run).await;
        judge.check(&dump(&crm), "contacts", &result, &format!("seed {seed} with {method}"));
    }
    node.stop().await;
}

pub(super) fn dump(crm: &Crm) -> Dump {
    let row = |row: Value| {
        let fields = row.as_object().unwrap().iter().filter(|(_, value)| !value.is_null());
        let fields = fields.map(|(name, value)| (name.clone(), value.to_string())).collect();
        (("contacts".to_owned(), row["id"].as_str().unwrap().to_owned()), fields)
    };
    crm.rows().into_iter().map(row).collect()
}
