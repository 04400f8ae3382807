//! Which servers are reached, and that a password reaches them alone.

use std::sync::Arc;

use executor::Outcome;
use executor::connectors::records::Fault;
use outbound::{AddressRule, Client, Roots};
use serde_json::{Value, json};
use test_support::postgres::Postgres;

use super::support::{CANARY, Scene, refused};

fn one() -> Value {
    json!([{"id": 1, "set": {"phone": "0"}}])
}

#[tokio::test]
async fn tls_is_spoken_with_who_proves_its_name() {
    let mut scene = Scene::of(1).await;
    scene.target.tls = true;
    let mut roots = Roots::none();
    roots.add_pem(scene.authority.as_bytes()).unwrap();
    let loopback = || AddressRule::new(&["127.0.0.0/8", "::1/128"]).unwrap();
    #[rustfmt::skip]
    let cases = [
        // The host, trusted authorities, whether it succeeds.
        ("localhost", roots.clone(),  true),
        ("localhost", Roots::none(),  false),
        ("127.0.0.1", roots,          false),
    ];
    for (fence, (host, roots, good)) in (7..).zip(cases) {
        scene.target.host = host.into();
        scene.context.client = Client::new(loopback(), roots);
        scene.context.pools.clear();
        match scene.write(fence, &one()).await {
            Ok(written) => assert!(good && !written.before, "{host}"),
            Err(Fault::Down { why }) => assert!(!good && why.contains("TLS"), "{host}: {why}"),
            Err(other) => panic!("{host}: {other:?}"),
        }
        scene.admin.batch_execute("DROP TABLE IF EXISTS quorum_gate_effects").await.unwrap();
    }
}

#[tokio::test]
async fn a_server_without_tls_is_told_nothing_where_tls_is_asked_for() {
    let mut scene = Scene::of(1).await;
    let plain = Postgres::start("", &[]);
    scene.target.tls = true;
    scene.target.port = plain.port;
    let why = refused(scene.write(7, &one()).await);
    assert_eq!(why, "the server has no TLS, which `tls` requires");
}

#[tokio::test]
async fn an_address_that_is_not_allowed_is_not_connected_to() {
    let mut scene = Scene::of(1).await;
    scene.context.client = Client::new(AddressRule::public_only(), Roots::none());
    let why = refused(scene.write(7, &one()).await);
    assert!(why.contains("configuration does not let it connect there"), "{why}");
    assert!(!why.contains("127.0.0.1"), "{why}");
}

/// A failover takes longer than the retries of one call.
#[tokio::test]
async fn an_intent_waits_for_a_server_that_is_down() {
    let mut scene = Scene::of(1).await;
    let stopped = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    scene.target.port = stopped.local_addr().unwrap().port();
    drop(stopped);
    let outcome = scene.call(1, 7, &one()).await;
    assert!(matches!(outcome, Outcome::Unavailable { .. }), "{outcome:?}");
}

/// Collects what is logged.
#[derive(Clone, Default)]
struct Log(Arc<std::sync::Mutex<Vec<u8>>>);

impl std::io::Write for Log {
    fn write(&mut self, bytes: &[u8]) -> std::io::Result<usize> {
        self.0.lock().unwrap().extend_from_slice(bytes);
        Ok(bytes.len())
    }

    fn flush(&mut self) -> std::io::Result<()> {
        Ok(())
    }
}

#[tokio::test]
async fn the_password_shows_up_nowhere() {
    let log = Log::default();
    let writer = log.clone();
    let subscriber = tracing_subscriber::fmt()
        .with_max_level(tracing::Level::TRACE)
        .with_writer(move || writer.clone())
        .finish();
    let _guard = tracing::subscriber::set_default(subscriber);
    let mut scene = Scene::of(1).await;
    // A database may repeat it.
    let raise = format!(
        "CREATE FUNCTION tell() RETURNS trigger LANGUAGE plpgsql AS \
         $$ BEGIN RAISE 'it is {CANARY}'; END $$; \
         CREATE TRIGGER tell BEFORE UPDATE ON contacts FOR EACH ROW EXECUTE FUNCTION tell()"
    );
    scene.admin.batch_execute(&raise).await.unwrap();
    let Outcome::Failed { why, .. } = scene.call(1, 7, &one()).await else { panic!("it raises") };
    assert_eq!(why, "payload.records[0] (1): PostgreSQL error P0001: it is [secret]");

    std::fs::write(scene.folder.path().join("crm"), "canary of another").unwrap();
    let outcome = scene.call(1, 7, &one()).await;
    let Outcome::Unavailable { why, .. } = &outcome else { panic!("{outcome:?}") };
    assert!(why.starts_with("PostgreSQL rejected the login (code 28P01)"), "{why}");

    #[rustfmt::skip]
    let cases = [
        ("${secret:unknown}", "127.0.0.1", "secret_undeclared"),
        ("${secret:crm}",     "127.0.0.2", "secret_not_permitted"),
    ];
    for (password, host, expected) in cases {
        scene.target.password = Some(password.into());
        scene.target.host = host.into();
        let outcome = scene.call(1, 7, &one()).await;
        assert_eq!(outcome, Outcome::NotReady { why: expected.into() }, "{password} to {host}");
    }
    let logged = String::from_utf8(log.0.lock().unwrap().clone()).unwrap();
    assert!(logged.contains("28P01"), "{logged}");
    assert!(!logged.contains("canary"), "{logged}");
}

#[tokio::test]
async fn a_missing_table_of_effects_is_made_or_asked_for() {
    let scene = Scene::of(1).await;
    let schema = &scene.target.table.schema;
    let revoke = format!("REVOKE CREATE ON SCHEMA {schema} FROM gate");
    scene.admin.batch_execute(&revoke).await.unwrap();
    let why = refused(scene.write(7, &one()).await);
    let (_, definition) = why.split_once("run: ").expect(&why);
    scene.admin.batch_execute(definition).await.unwrap();
    let why = refused(scene.write(7, &one()).await);
    assert!(why.contains("permission denied for table quorum_gate_effects"), "{why}");
    let grant = "GRANT SELECT, INSERT, UPDATE ON quorum_gate_effects TO gate";
    scene.admin.batch_execute(grant).await.unwrap();
    scene.write(7, &one()).await.unwrap();
    assert_eq!(scene.rows("phone", "contacts").await, [json!({"phone": "0"})]);
}
