//! Records whose triggers, rules and cascades change further rows.

use serde_json::json;
use types::Operation;

use super::support::{Scene, described};

/// Team 1 has 500 members. The records are written to the view `shown` or to `teams`.
const SETUP: &str = "
    DROP TABLE IF EXISTS teams, members CASCADE;
    CREATE TABLE teams (id int, name text) PARTITIONS;
    INSERT INTO teams VALUES (1, 'a');
    CREATE VIEW shown AS TABLE teams;
    CREATE TABLE members AS SELECT n, 'a' AS team FROM generate_series(1, 500) AS n;
    CREATE UNIQUE INDEX ON teams (name);
    GRANT ALL ON teams, shown, members TO gate;
";
const PARTITIONS: &str = "PARTITION BY LIST (name);
    CREATE TABLE first PARTITION OF teams FOR VALUES IN ('a');
    CREATE TABLE others PARTITION OF teams DEFAULT";

fn trigger(body: &str) -> String {
    format!(
        "CREATE OR REPLACE FUNCTION react() RETURNS trigger LANGUAGE plpgsql
         SET search_path FROM CURRENT AS $$ BEGIN {body}; RETURN NULL; END $$;
         CREATE CONSTRAINT TRIGGER react AFTER INSERT OR UPDATE OR DELETE ON teams
         INITIALLY DEFERRED FOR EACH ROW EXECUTE FUNCTION react()"
    )
}

#[tokio::test]
#[rustfmt::skip]
async fn changes_beyond_bookkeeping_are_refused_unless_they_are_declared() {
    let key = |on|
        format!("ALTER TABLE members ADD FOREIGN KEY (team) REFERENCES teams(name) {on}");
    let rule = "CREATE RULE tidy AS ON DELETE TO teams DO ALSO DELETE FROM members";
    let delete = json!([{ "op": "delete", "id": 1 }]);
    let update = json!([{ "id": 1, "set": { "name": "b" } }]);
    let insert = json!([{ "op": "insert", "id": 2, "set": { "name": "b" } }]);
    let members = Some("test1.members");
    let cases = [
        // records, what reacts to them, the declaration that they need
        (&delete, key("ON DELETE CASCADE"),                          members),
        (&update, key("ON UPDATE CASCADE"),                          members),
        (&delete, rule.to_owned(),                                   members),
        (&delete, trigger("DELETE FROM members WHERE n = 1"),        members),
        (&insert, trigger("UPDATE members SET team = NULL"),         members),
        (&update, trigger("INSERT INTO members TABLE members"),      members),
        (&update, trigger("TRUNCATE members"),                       Some("*")),
        (&update, trigger("INSERT INTO members VALUES (0)"),         None),
        (&delete, trigger("UPDATE members SET n = 0 WHERE n = 1"),   None),
    ];
    let mut scene = Scene::of(0).await;
    scene.target.operations = Operation::ALL.to_vec();
    for (table, partitions) in [("teams", ""), ("shown", ""), ("teams", PARTITIONS)] {
        for (records, reaction, needed) in &cases {
            let setup = SETUP.replace("PARTITIONS", partitions) + reaction;
            scene.admin.batch_execute(&setup).await.unwrap();
            (scene.target.table.name, scene.target.also_changes) = (table.into(), Vec::new());
            if let Some(needed) = needed {
                let outcome = described(&scene.call(1, 7, records).await);
                assert!(outcome.contains("also_changes"), "{table}, {reaction}: {outcome}");
                assert_eq!(scene.rows("n", "members WHERE team = 'a'").await.len(), 500);
                scene.target.also_changes.push((*needed).into());
            }
            let outcome = described(&scene.call(1, 8, records).await);
            assert_eq!(outcome, "1 written now, 0 left", "{table}, {reaction}");
            scene.forget_effects().await;
        }
    }
}

#[tokio::test]
async fn a_view_updates_one_row_for_each_record() {
    let mut scene = Scene::of(0).await;
    scene.target.table.name = "shown".into();
    for (rows, expected) in [("id <= 2", "also_changes"), ("id = 1", "1 written now")] {
        let setup = format!(
            "{} DROP INDEX teams_name_idx; INSERT INTO teams VALUES (2, 'c');
             CREATE OR REPLACE FUNCTION spread() RETURNS trigger LANGUAGE plpgsql
             SET search_path FROM CURRENT
             AS $$ BEGIN UPDATE teams SET name = new.name WHERE {rows}; RETURN new; END $$;
             CREATE TRIGGER spread INSTEAD OF UPDATE ON shown
             FOR EACH ROW EXECUTE FUNCTION spread()",
            SETUP.replace("PARTITIONS", "")
        );
        scene.admin.batch_execute(&setup).await.unwrap();
        let outcome = scene.call(1, 7, &json!([{ "id": 1, "set": { "name": "b" } }])).await;
        assert!(described(&outcome).contains(expected), "{rows}: {outcome:?}");
    }
}

#[tokio::test]
async fn a_row_of_a_table_that_a_view_only_reads_is_not_taken_for_the_record() {
    let mut scene = Scene::of(0).await;
    (scene.target.table.name, scene.target.operations) = ("shown".into(), Operation::ALL.to_vec());
    let setup = SETUP.replace("PARTITIONS", "")
        + "CREATE OR REPLACE VIEW shown AS
           SELECT * FROM teams WHERE name IN (SELECT team FROM members);
           CREATE FUNCTION retire() RETURNS trigger LANGUAGE plpgsql SET search_path FROM CURRENT
           AS $$ BEGIN UPDATE teams SET name = 'retired'; DELETE FROM members WHERE n = 1;
           RETURN old; END $$;
           CREATE TRIGGER retire INSTEAD OF DELETE ON shown FOR EACH ROW EXECUTE FUNCTION retire()";
    scene.admin.batch_execute(&setup).await.unwrap();
    let outcome = described(&scene.call(1, 7, &json!([{ "op": "delete", "id": 1 }])).await);
    assert!(outcome.contains("cascade to 1 rows of test1.members"), "{outcome}");
}
