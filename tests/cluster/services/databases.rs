//! PostgreSQL with a standby behind one address, which routes to whichever of them is in service.
//!
//! A standby refuses writes with 25006, and a `READ WRITE` transaction with 0A000, until it is
//! promoted:
//! <https://www.postgresql.org/docs/current/hot-standby.html>.

use std::sync::Arc;
use std::sync::atomic::{AtomicU16, AtomicUsize, Ordering};

use tokio::io::copy_bidirectional;
use tokio::net::{TcpListener, TcpStream};

use crate::support::crms::Written;
use crate::support::node::eventually;
use crate::support::postgres::Postgres;

const TABLE: &str = "
    CREATE TABLE contacts (id text PRIMARY KEY, phone text, writes int NOT NULL DEFAULT 0);
    CREATE FUNCTION count_up() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
        new.writes := old.writes + 1; RETURN new; END $$;
    CREATE TRIGGER count_up BEFORE UPDATE ON contacts FOR EACH ROW EXECUTE FUNCTION count_up();
    CREATE ROLE open LOGIN;
    GRANT USAGE, CREATE ON SCHEMA public TO open;
    GRANT SELECT, UPDATE ON contacts TO open;
";

pub(crate) struct Databases {
    primary: Option<Postgres>,
    standby: Postgres,
    /// Where clients connect.
    pub(crate) port: u16,
    leads_to: Arc<AtomicU16>,
    connections: Arc<AtomicUsize>,
}

impl Databases {
    pub(crate) async fn holding(ids: &[String]) -> Self {
        let primary = Postgres::start("", &[]);
        let admin = primary.admin("postgres").await;
        admin.batch_execute(TABLE).await.unwrap();
        let fill = "INSERT INTO contacts SELECT id, '555' FROM unnest($1::text[]) AS id";
        admin.execute(fill, &[&ids]).await.unwrap();
        let standby = primary.standby().await;
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let port = listener.local_addr().unwrap().port();
        let leads_to = Arc::new(AtomicU16::new(primary.port));
        let connections = Arc::<AtomicUsize>::default();
        let (to, counted) = (leads_to.clone(), connections.clone());
        tokio::spawn(async move {
            loop {
                let (mut client, _) = listener.accept().await.unwrap();
                let to = to.load(Ordering::SeqCst);
                counted.fetch_add(1, Ordering::SeqCst);
                tokio::spawn(async move {
                    let Ok(mut server) = TcpStream::connect(("127.0.0.1", to)).await else {
                        return;
                    };
                    _ = copy_bidirectional(&mut client, &mut server).await;
                });
            }
        });
        Self { primary: Some(primary), standby, port, leads_to, connections }
    }

    /// The primary fails, and the address routes to the standby.
    pub(crate) fn lose_primary(&mut self) {
        self.primary = None;
        self.leads_to.store(self.standby.port, Ordering::SeqCst);
    }

    /// Promotes the standby after this many connections to it.
    pub(crate) async fn promote_after(&self, connections: usize) {
        let goal = self.connections.load(Ordering::SeqCst) + connections;
        eventually("clients connect to the standby", || async {
            (self.connections.load(Ordering::SeqCst) >= goal).then_some(())
        })
        .await;
        self.standby.promote();
    }

    /// What the server in service has.
    pub(crate) async fn written(&self) -> Written {
        let admin = self.standby.admin("postgres").await;
        let rows = admin.query("SELECT id, writes FROM contacts WHERE writes > 0", &[]).await;
        let count = |row: &tokio_postgres::Row| u32::try_from(row.get::<_, i32>(1)).unwrap();
        rows.unwrap().iter().map(|row| (row.get(0), count(row))).collect()
    }
}
