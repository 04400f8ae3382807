//! Reads for look-ups, from documents as operators write them, against real servers.

mod http;
mod postgres;

use types::{Destination, LookupOptions, LookupRequest, LookupResult, LookupSource};

#[track_caller]
fn destination(yaml: &str) -> Destination {
    let destination = documents::destination("shop", yaml.as_bytes()).unwrap();
    executor::connectors::check(&destination).unwrap();
    destination
}

fn request(source: LookupSource, keys: &[&str]) -> LookupRequest {
    let keys = keys.iter().map(|key| (*key).to_owned()).collect();
    LookupRequest {
        name: "order".into(),
        destination: "shop".into(),
        source,
        keys,
        options: LookupOptions::default(),
    }
}

/// A result as one line that a table can compare.
fn shown(result: LookupResult) -> String {
    match result {
        LookupResult::Found(json) => json,
        LookupResult::NotFound => "not found".into(),
        LookupResult::Failed(why) => format!("failed: {why}"),
    }
}

#[track_caller]
fn assert_fails(result: &str, reason: &str) {
    assert!(result.starts_with("failed: ") && result.contains(reason), "{reason}: {result}");
}
