//! The audit log proves what the other checks did: receipts pass the offline verifier, and the log
//! only grows. Both through every node.

use std::fs;
use std::path::Path;

use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use client::{Error, Request, Verdict};
use tlog::{Checkpoint, Hash, Receipt, verify_consistency};
use types::limits::PAGE_ROWS_MAX;

use crate::audit::files::log_keys;
use crate::verify::report::{Finding, NotPassed, ensure};
use crate::verify::trial::{PLAIN, Trial, Via};

/// Each waits two seconds for the leader's signature.
const TRIES_MAX: u32 = 10;

/// With the caller's own file of the nodes' keys, or with those that the nodes name.
pub(super) async fn check(trial: &Trial, own_keys: Option<&Path>) -> Finding {
    let first = trial.via(0);
    let earlier = receipt(first, &first.submit(PLAIN, Verdict::Allowed).await?.id).await?;
    let newest = first.submit(PLAIN, Verdict::Allowed).await?.id;
    for via in &trial.nodes {
        grows(via, &head_of(&earlier)?, &head_of(&receipt(via, &newest).await?)?).await?;
    }
    let all = Request::get(&["v1", "intents"]).query("limit", PAGE_ROWS_MAX.to_string());
    let all: api::IntentList = first.admin.fetch(all).await?.data;
    let ids = all.intents.iter().map(|row| row.summary.id.as_str());
    let mut receipts = Vec::new();
    for id in ids {
        for via in &trial.nodes {
            receipts.push((via.node, id, receipt(via, id).await?));
        }
    }
    ensure!(receipts.iter().any(|(_, id, _)| *id == newest), "the list of intents lacks {newest}");

    let unwritten = |error| NotPassed::NotTestable(format!("no temporary file: {error}"));
    let home = tempfile::tempdir().map_err(unwritten)?;
    let (file, named_keys) = (home.path().join("receipt"), home.path().join("keys"));
    if own_keys.is_none() {
        // After the receipts: a new leader signs with a new key.
        let keys = log_keys(&first.admin.get(&["v1", "audit", "keys"]).await?.read()?);
        let keys = keys.ok_or_else(|| NotPassed::Failed("the nodes' keys are invalid".into()))?;
        fs::write(&named_keys, keys.to_string()).map_err(unwritten)?;
    }
    let keys = own_keys.map_or(named_keys, Path::to_owned);
    let files = ::verify::Files { file, keys, witnesses: None, trusted: None };
    for (node, id, text) in &receipts {
        fs::write(&files.file, text).map_err(unwritten)?;
        let wrong = |fault| NotPassed::Failed(format!("receipt of {id} from node {node}: {fault}"));
        let summary = ::verify::check(&files).map_err(wrong)?;
        ensure!(summary.contains(id), "the receipt of {id} from node {node} is another intent's");
    }
    let whose = if own_keys.is_some() { "your keys" } else { "the keys that the nodes name" };
    Ok(format!("{} receipts verify with {whose}, and the log only grew", receipts.len()))
}

async fn receipt(via: &Via, id: &str) -> Result<String, NotPassed> {
    let request = Request::get(&["v1", "intents", id, "receipt"]);
    for _ in 0..TRIES_MAX {
        match via.admin.send(request.clone()).await {
            Err(Error::Refused(refusal)) if refusal.is("not_signed_yet") => {}
            answer => return Ok(answer?.read::<api::Receipt>()?.receipt),
        }
    }
    Err(NotPassed::Failed(format!("node {} has no signed head that covers {id}", via.node)))
}

fn head_of(receipt: &str) -> Result<Checkpoint, NotPassed> {
    let head = receipt.parse::<Receipt>().ok().and_then(|read| Checkpoint::parse(&read.note.text));
    head.ok_or_else(|| NotPassed::Failed("a receipt has no signed head".into()))
}

/// The node proves that one head extends another.
async fn grows(via: &Via, old: &Checkpoint, new: &Checkpoint) -> Result<(), NotPassed> {
    let (node, from, to) = (via.node, old.size, new.size);
    ensure!(from < to, "node {node} signs {to} leaves after there were {from}");
    let request = Request::get(&["v1", "audit", "proof", "consistency"])
        .query("from", from.to_string())
        .query("to", to.to_string());
    let answer: api::ConsistencyProof = via.admin.fetch(request).await?.data;
    let hash = |text: &String| Hash::try_from(BASE64_STANDARD.decode(text).ok()?).ok();
    let proof: Option<Vec<Hash>> = answer.proof.iter().map(hash).collect();
    let holds =
        proof.is_some_and(|proof| verify_consistency(from, &old.root, to, &new.root, &proof));
    ensure!(holds, "the log of {to} leaves at node {node} does not extend that of {from}");
    Ok(())
}
