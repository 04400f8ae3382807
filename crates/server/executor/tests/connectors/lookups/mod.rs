//! Reads for look-ups, from documents as operators write them, against real servers.

mod http;
mod postgres;

use std::sync::LazyLock;

use gate::{Asker, LookupRead};
use types::codec::{decode, encode};
use types::{
    Destination, IntentId, LookupOptions, LookupRequest, LookupResult, LookupSource, Proposal,
};

/// How [`shown`] ends a passing fault.
const PASSING: &str = "(may pass)";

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

fn asker() -> Asker<'static> {
    static PROPOSAL: LazyLock<Proposal> = LazyLock::new(proposal);
    Asker { intent: IntentId(1), agent: None, proposal: &PROPOSAL }
}

/// A proposal with only the fields that it must have.
fn proposal() -> Proposal {
    let none = None::<u8>;
    let fields = (
        "shop", "write", none, none, 0, none, none, none, none, [0_u8; 0], none, none, 9, none,
        none, false,
    );
    decode(&encode(&fields), "proposal").unwrap()
}

/// A result as one line that a table can compare.
fn shown(read: LookupRead) -> String {
    match read {
        LookupRead::Final(LookupResult::Found(json)) => json,
        LookupRead::Final(LookupResult::NotFound) => "not found".into(),
        LookupRead::Final(LookupResult::Failed(why)) => format!("failed: {why}"),
        LookupRead::PassingFault(why) => format!("failed: {why} {PASSING}"),
    }
}

#[track_caller]
fn assert_fails(result: &str, reason: &str) {
    assert!(result.starts_with("failed: ") && result.contains(reason), "{reason}: {result}");
}
