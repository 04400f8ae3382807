//! A table for statements, and their diffs.

use serde_json::Value;

pub const CONTACTS: &str = "
    CREATE TABLE contacts (id int PRIMARY KEY, email text, score int);
    INSERT INTO contacts SELECT n, n || '@mail.example', n FROM generate_series(1, 1500) AS n";

pub async fn text(database: &tokio_postgres::Client, query: &str) -> String {
    database.query_one(query, &[]).await.unwrap().get(0)
}

pub async fn diff(client: &client::Client, id: &str) -> Value {
    client.get(&["v1", "intents", id, "diff"]).await.unwrap().body
}
