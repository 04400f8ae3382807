//! Random runs of statements that depend on each other, and a migration or a person's writes before
//! their undo. The seeds are those of [`super::generated`].
//!
//! Every text in the first dump is unique, so a dump shows whether it still has a copy.

use std::collections::BTreeSet;

use harness::Node;
use rand::prelude::*;
use serde_json::{Value, json};
use test_support::effects::restoring::{Scene, plan_selection, run_sql, undo_run};

use super::dumps::Dump;
use super::generated::seeds;

const JOBS: u32 = 4;
const TABLES: [&str; 5] = ["teams", "people", "archive", "badges", "posts"];

const SCHEMA: &str = "
    CREATE TABLE teams_# (id int PRIMARY KEY, name text UNIQUE, lead int);
    CREATE TABLE people_# (id int PRIMARY KEY, email text UNIQUE, note text, fax text,
        team int REFERENCES teams_#);
    ALTER TABLE teams_# ADD FOREIGN KEY (lead) REFERENCES people_#;
    CREATE TABLE archive_# (id int PRIMARY KEY, email text, note text);
    CREATE TABLE badges_# (id int PRIMARY KEY, team int REFERENCES teams_# ON DELETE CASCADE,
        name text);
    CREATE TABLE posts_# (id int PRIMARY KEY, parent int REFERENCES posts_#, body text);
    CREATE INDEX ON posts_# (parent);
    INSERT INTO teams_# SELECT n, 'first team ' || n FROM generate_series(1, 4) AS n;
    INSERT INTO people_# SELECT n, 'first email ' || n, 'first note ' || n, NULL, n % 3 + 1
        FROM generate_series(1, 12) AS n;
    INSERT INTO badges_# SELECT n, 3, 'first badge ' || n FROM generate_series(1, 3) AS n";

/// More rows than one step has. Parents are stored on both sides of their children, and the first
/// post refers to the last.
const THREAD: &str = "
    INSERT INTO posts_# SELECT n, CASE WHEN n % 2 = 0 THEN n - 1 ELSE nullif(n + 2, 1201) END,
        'first post ' || n FROM generate_series(1, 1200) AS n;
    UPDATE posts_# SET parent = 1 WHERE id = 1199";

/// What an agent may do. `$1` and `$2` are people, `$3` is a team, and `$4` is an unused id.
const JOB_KINDS: [&[&str]; 8] = [
    &[
        "INSERT INTO archive_# SELECT id + $4, email, note FROM people_# WHERE id IN ($1, $2)",
        "DELETE FROM people_# WHERE id IN ($1, $2)",
    ],
    &[
        "INSERT INTO archive_# SELECT id + $4, email FROM people_# WHERE id IN ($1, $2)",
        "UPDATE people_# SET email = NULL WHERE id IN ($1, $2)",
    ],
    // A copy is made by way of staging rows.
    &[
        "INSERT INTO archive_# SELECT id + $4 + 50, email, note FROM people_# WHERE id IN ($1, $2)",
        "DELETE FROM people_# WHERE id IN ($1, $2)",
        "INSERT INTO archive_# SELECT id - 50, email, note FROM archive_# WHERE id > $4 + 50",
        "DELETE FROM archive_# WHERE id > $4 + 50",
    ],
    // A person gets another key.
    &[
        "INSERT INTO people_# SELECT $4, 'x' || email, note, fax, team FROM people_# WHERE id = $1",
        "DELETE FROM people_# WHERE id = $1",
        "UPDATE people_# SET email = substr(email, 2) WHERE id = $4",
    ],
    // A team is created again under its name.
    &[
        "UPDATE people_# SET team = NULL WHERE team = $3",
        "DELETE FROM teams_# WHERE id = $3",
        "INSERT INTO teams_# VALUES ($4, 'first team $3')",
        "UPDATE people_# SET team = $4 WHERE team IS NULL",
    ],
    // New rows refer to each other.
    &[
        "INSERT INTO teams_# VALUES ($4, 'team $4')",
        "INSERT INTO people_# (id, team) VALUES ($4, $4)",
        "UPDATE teams_# SET lead = $4 WHERE id = $4",
        "UPDATE people_# SET team = $4 WHERE id = $1",
    ],
    // An address moves on, and its first owner is written again.
    &[
        "UPDATE people_# SET email = 'old ' || email WHERE id = $1",
        "INSERT INTO people_# (id, email) VALUES ($4, 'first email $1')",
        "UPDATE people_# SET fax = 'fax $4' WHERE id = $1",
    ],
    // Teams are merged, and the originals may go by cascade.
    &[
        "INSERT INTO badges_# SELECT id + $4, 4, name FROM badges_# WHERE team = $3",
        "UPDATE people_# SET team = 4 WHERE team = $3",
        "DELETE FROM teams_# WHERE id = $3",
    ],
];

const MIGRATIONS: [&str; 4] = [
    "ALTER TABLE people_# DROP fax",
    "ALTER TABLE archive_# ADD added text DEFAULT 'default', ADD added_at date DEFAULT now()",
    "ALTER TABLE archive_# ADD added text; ALTER TABLE people_# ADD added text",
    "ALTER TABLE people_# DROP note",
];

struct Run<'r> {
    seed: u64,
    random: StdRng,
    node: &'r Node,
    database: &'r tokio_postgres::Client,
}

#[tokio::test]
async fn an_undo_of_dependent_statements_never_removes_the_last_copy() {
    let mut scene =
        Scene::start(Node::start, "ALTER DEFAULT PRIVILEGES GRANT ALL ON TABLES TO public").await;
    for seed in seeds() {
        Run {
            seed,
            random: StdRng::seed_from_u64(seed),
            node: &scene.node,
            database: &scene.database,
        }
        .play()
        .await;
    }
    scene.node.stop().await;
}

impl Run<'_> {
    async fn play(&mut self) {
        self.execute(SCHEMA).await;
        if self.seed.is_multiple_of(5) {
            self.execute(THREAD).await;
        }
        let (first, mut story) = (self.dump().await, format!("seed {}", self.seed));
        for job in 1..=JOBS {
            let (kind, numbers) = (*JOB_KINDS.choose(&mut self.random).unwrap(), self.numbers(job));
            let thread =
                (job == 2 && self.seed.is_multiple_of(5)).then_some(&"DELETE FROM posts_#");
            for sql in thread.into_iter().chain(kind) {
                let sql = (1..).zip(&numbers).fold((*sql).to_owned(), |sql, (at, number)| {
                    sql.replace(&format!("${at}"), &number.to_string())
                });
                if !self.agent_writes(&sql).await {
                    break;
                }
                story = format!("{story}; {sql}");
            }
        }
        let written = self.dump().await;
        let has_cascaded = first.keys().any(|key| key.0 == "badges" && !written.contains_key(key));
        let migration = MIGRATIONS.get(self.random.random_range(0..2 * MIGRATIONS.len()));
        self.execute(migration.unwrap_or(&"")).await;
        if !self.seed.is_multiple_of(3) {
            self.person_writes(&first, migration.is_some_and(|it| it.contains("ADD"))).await;
        }
        let (before, story) = (self.dump().await, format!("{story}; {migration:?}"));
        // A repeat must not remove what the first undo has kept.
        for _ in 0..2 {
            let result = self.undo().await;
            let after = self.dump().await;
            let about = format!("{story}; {result}");
            check_nothing_is_lost(&before, &after, &about);
            let drops_values = migration.is_some_and(|it| it.contains("DROP"));
            if !has_cascaded && !drops_values && texts(&before, "person").is_empty() {
                assert_eq!(after, first, "{about}");
                assert_ne!(result["complete"], false, "{about}");
            } else if result["complete"] == true {
                assert!(drops_values || without_person(after) == first, "{about}");
            }
        }
        // Once the obstacles are gone, a repeat restores the rest.
        if !has_cascaded && migration.is_none() {
            // Restored rows may refer to the key that the person has taken.
            let removal = "SET session_replication_role = replica; \
                           DELETE FROM people_# WHERE note LIKE 'person%'; \
                           DELETE FROM teams_# WHERE name LIKE 'person%'; \
                           RESET session_replication_role";
            self.execute(removal).await;
            let result = self.undo().await;
            assert_eq!(self.dump().await, first, "{story}; {result}");
        }
    }

    fn numbers(&mut self, job: u32) -> [u32; 4] {
        let [one, other] = [(); 2].map(|()| self.random.random_range(1..=6));
        [one, other, self.random.random_range(1..=3), 100 * job]
    }

    /// Returns false for a statement that the database would refuse.
    async fn agent_writes(&self, sql: &str) -> bool {
        let sql = sql.replace('#', &self.seed.to_string());
        let is_valid = self.database.batch_execute(&format!("BEGIN; {sql}")).await.is_ok();
        self.execute("ROLLBACK").await;
        if is_valid {
            run_sql(&self.node.agent, &self.seed.to_string(), &sql).await;
        }
        is_valid
    }

    /// Takes an address or a key that has become free, and may fill in a new column.
    async fn person_writes(&mut self, first: &Dump, has_new_column: bool) {
        let now = self.dump().await;
        let is_lost = |(key, row): &(&(String, String), _)| now.get(key) != Some(*row);
        let lost = first.iter().filter(is_lost).filter(|(key, _)| key.0 != "posts");
        let Some(((table, id), row)) = lost.choose(&mut self.random) else { return };
        let sql = match row.get("email") {
            Some(email) if self.random.random_bool(0.7) => {
                format!("INSERT INTO people_# (id, email) VALUES (99, '{email}')")
            }
            _ if table == "teams" => format!("INSERT INTO teams_# VALUES ({id}, 'person')"),
            _ => format!("INSERT INTO people_# (id, email) VALUES ({id}, 'person')"),
        };
        let has_notes =
            now.values().any(|row| row.contains_key("note") && row.contains_key("team"));
        let mark = "UPDATE people_# SET note = 'person' WHERE id = 99 OR email = 'person'";
        self.execute(&format!("{sql} ON CONFLICT DO NOTHING")).await;
        self.execute(if has_notes { mark } else { "" }).await;
        if has_new_column {
            self.execute("UPDATE archive_# SET added = 'person ' || id WHERE id % 2 = 0").await;
        }
    }

    async fn undo(&self) -> Value {
        let (reviewer, run) = (&self.node.reviewer, self.seed.to_string());
        let plan = plan_selection(reviewer, &json!({ "run": run })).await;
        if plan["writes"] == 0 { plan } else { undo_run(reviewer, &run).await }
    }

    async fn execute(&self, sql: &str) {
        let sql = sql.replace('#', &self.seed.to_string());
        self.database.batch_execute(&sql).await.unwrap_or_else(|error| panic!("{sql}: {error:?}"));
    }

    /// It leaves out the defaults of columns that a migration has added.
    async fn dump(&self) -> Dump {
        let mut dump = Dump::new();
        for table in TABLES {
            let query = format!(
                "SELECT id::text, key, value FROM {table}_{} AS t, jsonb_each_text(to_jsonb(t)) \
                 WHERE value <> 'default' AND key <> 'added_at'",
                self.seed
            );
            for row in self.database.query(&query, &[]).await.unwrap() {
                dump.entry((table.into(), row.get(0))).or_default().insert(row.get(1), row.get(2));
            }
        }
        dump
    }
}

fn check_nothing_is_lost(before: &Dump, after: &Dump, about: &str) {
    for author in ["first", "person"] {
        let lost = Vec::from_iter(&texts(before, author) - &texts(after, author));
        assert!(lost.is_empty(), "the last copy of {lost:?} is gone: {about}");
    }
}

/// The values that begin with a word.
fn texts<'d>(dump: &'d Dump, word: &str) -> BTreeSet<&'d str> {
    let values = dump.values().flat_map(|row| row.values()).map(String::as_str);
    values.filter(|value| value.starts_with(word)).collect()
}

fn without_person(mut dump: Dump) -> Dump {
    dump.retain(|_, row| !row.values().any(|value| value == "person"));
    dump
}
