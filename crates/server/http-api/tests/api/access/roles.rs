//! Calls every route as every kind of caller, and compares the statuses with `roles.txt`.

use std::collections::BTreeSet;

use super::scene::{Scene, read_json};
use crate::support::TestApi;

const TABLE: &str = include_str!("roles.txt");

pub(super) struct Row {
    /// A method and a path, and a note in brackets if the route has several rows.
    pub(super) name: &'static str,
    pub(super) cells: Vec<&'static str>,
}

#[tokio::test]
async fn the_table_lists_every_route() {
    let document = TestApi::open().await.get("/openapi.json", "").await.is(200).body;
    let mut routes = BTreeSet::new();
    for (path, methods) in document["paths"].as_object().unwrap() {
        let methods = methods.as_object().unwrap().keys();
        routes.extend(methods.map(|method| format!("{} {path}", method.to_uppercase())));
    }
    let listed: BTreeSet<String> =
        rows().skip(1).map(|row| row.name.split(" (").next().unwrap().to_owned()).collect();
    let different: Vec<_> = routes.symmetric_difference(&listed).collect();
    assert!(different.is_empty(), "add these to roles.txt, or remove them: {different:?}");
}

#[tokio::test]
async fn every_caller_gets_the_status_in_the_table() {
    let mut scene = Scene::new().await;
    let mut rows = rows();
    let callers = rows.next().unwrap().cells;
    let mut differences = Vec::new();
    for Row { name, cells } in rows {
        assert_eq!(cells.len(), callers.len(), "{name} needs one status for each caller");
        for (caller, cell) in callers.iter().zip(cells) {
            let expected = if cell == "-" { "403" } else { cell };
            let response = scene.call(name, caller).await;
            let status = response.status();
            if status.as_str() != expected {
                let message = read_json(response).await["message"].take();
                differences
                    .push(format!("{name} as {caller}: {status}, not {expected}: {message}"));
            }
        }
    }
    assert!(differences.is_empty(), "{}", differences.join("\n"));
}

/// The rows of the table, beginning with its heading.
pub(super) fn rows() -> impl Iterator<Item = Row> {
    TABLE.lines().filter(|line| !line.is_empty() && !line.starts_with('#')).map(|line| {
        let (name, cells) = line.split_once("  ").expect("two spaces follow the route");
        Row { name, cells: cells.split_whitespace().collect() }
    })
}
