//! Undoing what earlier releases wrote to PostgreSQL.
//!
//! In the sample, each run has changed a table of its own with five rows of score 70: as records,
//! it set the score of row 1 to 0, deleted row 2 and added row 6, and with a statement it set the
//! scores of rows 4 and 5 to 0. Release 0.2.0 wrote the runs of levels 16 and 17, and 0.3.0 those
//! of level 18. The undos of the runs `planned_…` await approval. `database.sql` has the tables.

use std::fs;
use std::path::Path;

use client::{Client, Decision};
use serde_json::json;
use tokio::io::copy_bidirectional;
use tokio::net::{TcpListener, TcpStream};

use crate::sample::{CASES, Sample};
use crate::support::node::{LOOPBACK, eventually};
use crate::support::postgres::Postgres;

/// The port in the sample's destinations. A planned undo is blocked if its destination changes.
const PORT: u16 = 15_433;
const RESTORED: &str = "1:70 2:70 3:70 4:70 5:70";

#[tokio::test(flavor = "multi_thread")]
async fn records_and_statements_that_releases_wrote_are_restored() {
    let (sample, server) = (
        Sample::unpack(&Path::new(CASES).join("undo.tar.xz"), 1, "data"),
        Postgres::start("", &[]),
    );
    let database = server.admin("postgres").await;
    let dump = fs::read_to_string(sample.home.path().join("database.sql")).unwrap();
    database.batch_execute(&dump).await.unwrap();
    sample.configure(1, |text| text + LOOPBACK);
    let listener = TcpListener::bind(("127.0.0.1", PORT)).await.unwrap();
    tokio::spawn(forward(listener, server.port));
    let (_node, admin) = sample.serve().await;

    // At level 16, a statement left no images, so the added row may be the last copy of its rows.
    let all = json!({ "restored": 5 });
    let some = json!({ "restored": 2, "kept": 1, "irreversible": 2 });
    for (run, counts, expected) in [
        ("level_16", &some, "1:70 2:70 3:70 4:0 5:0 6:1"),
        ("level_17", &all, RESTORED),
        ("planned_17", &all, RESTORED),
        ("level_18", &all, RESTORED),
        ("planned_18", &all, RESTORED),
    ] {
        let id = match sample.expected["undos"][run].as_str() {
            Some(id) => id.to_owned(),
            None => start_undo(&admin, run).await,
        };
        admin.approve(&id, &Decision::default()).await.unwrap();
        let undo = eventually("the undo ends", || async {
            let undo = admin.get(&["v1", "undos", &id]).await.ok()?.body;
            (undo["done"] == true).then_some(undo)
        })
        .await;
        assert_eq!(&undo["counts"], counts, "{run}: {undo}");
        let scores = format!("SELECT string_agg(id || ':' || score, ' ' ORDER BY id) FROM {run}");
        let scores: String = database.query_one(&scores, &[]).await.unwrap().get(0);
        assert_eq!(scores, expected, "{run}");
    }
}

async fn forward(listener: TcpListener, port: u16) {
    while let Ok((mut gate, _)) = listener.accept().await {
        let mut database = TcpStream::connect(("127.0.0.1", port)).await.unwrap();
        tokio::spawn(async move { copy_bidirectional(&mut gate, &mut database).await });
    }
}

async fn start_undo(admin: &Client, run: &str) -> String {
    let mut request = json!({ "selection": { "run": run } });
    request["digest"] =
        admin.post(&["v1", "undos", "plan"], &request).await.unwrap().body["digest"].take();
    admin.post(&["v1", "undos"], &request).await.unwrap().text("intent_id").unwrap().to_owned()
}
