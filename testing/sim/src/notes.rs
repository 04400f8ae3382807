//! Notes, which people approve or reject while nodes fail, or ignore until they expire.

use std::time::Duration;

use checker::effects::{ObservedVote, VoteResult};
use checker::history::KeyHistory;
use checker::questions::{RequestKind, words};
use rand::RngExt as _;
use serde_json::json;

use crate::cluster::{Cluster, Keys};
use crate::http::Question;
use crate::workload::submit;

/// How long people have to decide.
pub(crate) const EXPIRE_AFTER_MS: u64 = 2_000;
/// Range of leads of one submitter.
const STEP: u64 = 1_000_000;

/// Submits one note after the other, each with its decisions.
pub(crate) async fn ask(cluster: &Cluster, keys: &Keys, asker: u64) {
    let mut numbers = cluster.numbers();
    let mut turn = 0;
    while !cluster.is_over() {
        turn += 1;
        let lead = RequestKind::Note.first_lead() + asker * STEP + turn;
        let key = format!("n{asker}-{turn}");
        let asked = KeyHistory { key: key.clone(), lead, calls: Vec::new() };
        let intent = json!({ "expiresIn": "2s" });
        let Some(id) = submit(cluster, &mut numbers, &keys.agent, asked, intent, 0).await else {
            continue;
        };
        let said = words(turn).iter().enumerate().map(|(word, (who, rejects))| {
            let key = format!("{key}-{word}");
            let verb = if *rejects { "reject" } else { "approve" };
            decide(cluster, &keys.people[*who], &id, key, verb)
        });
        futures::future::join_all(said).await;
    }
}

/// Sends a person's decision after a delay, until it is answered or too late.
async fn decide(
    cluster: &Cluster,
    (by, api_key): &(String, String),
    intent: &str,
    key: String,
    verb: &str,
) {
    let mut numbers = cluster.numbers();
    // One in a few is sent around the time of expiry.
    tokio::time::sleep(Duration::from_millis(match numbers.random_range(0..4) {
        0 => numbers.random_range(1_800..2_400),
        _ => numbers.random_range(0..300),
    }))
    .await;
    let (path, body) = (format!("/v1/intents/{intent}/{verb}"), json!({ "reason": key }));
    let (key, idempotency_key) = (api_key, Some(&*key));
    let question = Question { method: "POST", path: &path, key, idempotency_key, body: &body };
    let told = question.answer(&mut numbers).await;
    tracing::info!(intent, by, verb, status = told.status, "said");
    let answer = match told.status {
        // An approval of an intent that is already allowed does not count.
        200 if !told.body["approvalState"].is_null() => VoteResult::Counts,
        410 => VoteResult::Late,
        200 | 409 => VoteResult::Decided,
        _ => panic!("{verb} of {intent} got {told:?}"),
    };
    cluster.count(|counts| counts.votes += u64::from(answer == VoteResult::Counts));
    let (intent, by) = (intent.to_owned(), by.clone());
    let rejects = verb == "reject";
    cluster.heard.borrow_mut().push(ObservedVote { intent, by, rejects, answer });
}
