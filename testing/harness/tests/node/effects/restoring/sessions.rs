//! Statements are undone exactly, whatever settings the database has.

use harness::Node;
use tempfile::TempDir;
use test_support::api::LOOPBACK;
use test_support::effects::restoring::{
    STATEMENT_POLICY, Scene, create_tables, run_sql, set_policy, statements, undo_run,
};
use test_support::postgres::Postgres;

const READINGS: &str = "
    CREATE TABLE readings (at timestamptz, ratio float8, span interval, days daterange,
        bytes bytea, PRIMARY KEY (at, ratio));
    INSERT INTO readings SELECT timestamptz '2026-04-03 10:00Z' + n * interval '1 day', n / 7.0,
        '-1 day +2 hours', '[2026-04-03,2026-05-06)', '\\x00ff' FROM generate_series(0, 3) AS n";

/// `IST` is read as the time of Israel, so a key with this spelling would find no row.
const UNUSUAL: &str = "
    ALTER ROLE open SET DateStyle = 'SQL, DMY'; ALTER ROLE open SET TimeZone = 'Asia/Kolkata';
    ALTER ROLE open SET IntervalStyle = sql_standard; ALTER ROLE open SET bytea_output = escape;
    ALTER ROLE open SET extra_float_digits = -13";

/// The trigger derives a column from the settings of its session.
const VISITS: &str = "
    CREATE TABLE visits (id int PRIMARY KEY, at timestamptz, shown text);
    INSERT INTO visits SELECT n, '2026-03-04 20:00Z', '05/03/2026' FROM generate_series(1, 2) AS n;
    CREATE FUNCTION shown() RETURNS trigger LANGUAGE plpgsql AS
        $$ BEGIN new.shown = new.at::date; RETURN new; END $$;
    CREATE TRIGGER shown BEFORE INSERT OR UPDATE ON visits FOR EACH ROW EXECUTE FUNCTION shown()";

const CONTENT: &str = "SELECT string_agg(t::text, ' ' ORDER BY at) FROM readings AS t";

#[tokio::test]
async fn statements_are_undone_in_a_database_with_unusual_settings() {
    let (home, server) = (TempDir::new().unwrap(), Postgres::start("", &[]));
    let mut node = Node::start(home.path(), LOOPBACK).await;
    set_policy(&node.admin, STATEMENT_POLICY).await;
    let database = create_tables(&node, &server, READINGS, &[]).await;
    database.batch_execute(UNUSUAL).await.unwrap();
    node.put("destinations", "crm.sql", &statements(server.port)).await;
    let content = async || database.query_one(CONTENT, &[]).await.unwrap().get::<_, String>(0);
    let before = content().await;
    let cases = [
        "UPDATE readings SET span = '-1 1:00', days = '[01/02/2026,)', bytes = 'a'",
        "WITH readings AS (SELECT date '05/04/2026' AS day) \
         DELETE FROM readings WHERE at < (SELECT day FROM readings)",
        "WITH r AS (SELECT at + '1 year', ratio FROM readings) INSERT INTO readings TABLE r",
    ];
    for (run, sql) in ["update", "delete", "insert"].into_iter().zip(cases) {
        run_sql(&node.agent, run, sql).await;
        assert_ne!(content().await, before, "{sql}");
        let undone = undo_run(&node.reviewer, run).await;
        assert_eq!(undone["complete"], true, "{sql}: {undone}");
        assert_eq!(content().await, before, "{sql}");
    }
    node.stop().await;
}

#[tokio::test]
async fn an_undo_fires_triggers_with_the_settings_of_the_database() {
    let mut scene = Scene::start(Node::start, VISITS).await;
    scene.person_runs(UNUSUAL).await;
    let before = scene.text("TABLE visits").await;
    let script =
        "UPDATE visits SET at = at + '7 days' WHERE id = 1; DELETE FROM visits WHERE id = 2";
    scene.agent_runs("visits", script).await;
    let undone = undo_run(&scene.node.reviewer, "visits").await;
    assert_eq!(scene.text("TABLE visits").await, before, "{undone}");
    assert_eq!(undone["complete"], true, "{undone}");
    scene.node.stop().await;
}
