//! Proofs and receipts over HTTP: they verify with a signed head, and invalid requests get a
//! reason.

use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use serde_json::{Value, json};
use tlog::{
    Checkpoint, EMPTY_ROOT, Hash, Note, Receipt, VerifierKey, leaf_hash, verify_consistency,
    verify_inclusion,
};
use types::Digest;
use types::limits::STRING_BYTES_MAX;

use crate::audit::signed::sign;
use crate::support::{BASIC, TestApi, basic};

fn bytes(value: &Value) -> Vec<u8> {
    BASE64_STANDARD.decode(value.as_str().expect("text")).expect("base64")
}

fn hash(value: &Value) -> Hash {
    bytes(value).try_into().expect("32 bytes")
}

fn hashes(value: &Value) -> Vec<Hash> {
    value.as_array().expect("a list").iter().map(hash).collect()
}

/// The head in a note, after verifying the node's signature.
async fn opened(api: &TestApi, note: &Note) -> Checkpoint {
    let keys = api.get("/v1/audit/keys", &api.agent).await.is(200).body;
    let key: VerifierKey = keys["keys"][0]["key"].as_str().expect("a key").parse().expect("a key");
    assert!(key.has_signed(note), "{note}");
    Checkpoint::parse(&note.text).expect("a checkpoint")
}

#[tokio::test]
async fn proofs_hold_under_the_heads_that_were_signed() {
    let api = TestApi::policed(&[("basic", BASIC)]).await;
    let mut heads = Vec::new();
    for count in [1, 6, 9] {
        for _ in 0..count {
            api.submit(basic(5)).await;
        }
        heads.push(sign(&api).await);
    }
    let entries = api.get("/v1/audit/entries?limit=1000", &api.auditor).await.is(200).body;
    let newest = heads.last().expect("three of them");
    for head in &heads {
        let root = Digest(head.root).to_string();
        let size = head.size;
        for leaf in 0..size {
            let path = format!("/v1/audit/proof/inclusion?leaf={leaf}&size={size}");
            let told = api.get(&path, &api.agent).await.is(200).body;
            let entry = &entries["entries"][usize::try_from(leaf).expect("a small tree")];
            let hash_of_leaf = leaf_hash(&bytes(&entry["leaf"]));
            assert_eq!((&told["root"], &entry["sequence"]), (&json!(root), &json!(leaf)));
            assert_eq!(hash(&told["leaf_hash"]), hash_of_leaf, "{path}");
            let proof = hashes(&told["proof"]);
            assert!(verify_inclusion(&hash_of_leaf, leaf, size, &proof, &head.root), "{path}");
        }
        let path = format!("/v1/audit/proof/consistency?from={size}");
        let told = api.get(&path, &api.agent).await.is(200).body;
        assert_eq!(told["to"], newest.size, "the newest signed head, unless another is named");
        let proof = hashes(&told["proof"]);
        assert!(verify_consistency(size, &head.root, newest.size, &newest.root, &proof), "{path}");
        let path = format!("/v1/audit/proof/consistency?from=0&to={size}");
        let told = api.get(&path, &api.agent).await.is(200).body;
        let proof = hashes(&told["proof"]);
        assert!(verify_consistency(0, &EMPTY_ROOT, size, &head.root, &proof), "{path}");
    }
}

#[tokio::test]
#[rustfmt::skip]
async fn what_cannot_be_proved_is_told_why() {
    let api = TestApi::policed(&[("basic", BASIC)]).await;
    for path in ["inclusion?leaf=0", "consistency?from=0"] {
        let got = api.get(&format!("/v1/audit/proof/{path}"), &api.agent).await.is(409);
        assert_eq!(got.text("error"), "not_signed_yet", "{path}");
        api.get(&format!("/v1/audit/proof/{path}"), "").await.is(401);
    }
    let size = sign(&api).await.size;
    api.submit(basic(5)).await;
    let next = size + 1;
    let cases: [(String, &str, &str); 27] = [
        // path below /v1/audit/, the invalid field, and its message
        ("proof/inclusion".into(),                       "leaf",   "required"),
        ("proof/inclusion?leaf=two".into(),              "leaf",   "expected a whole number"),
        ("proof/inclusion?leaf=".into(),                 "leaf",   "expected a whole number"),
        ("proof/inclusion?leaf=-1".into(),               "leaf",   "expected a whole number"),
        ("proof/inclusion?leaf=0x1".into(),              "leaf",   "expected a whole number"),
        (format!("proof/inclusion?leaf={}0", u64::MAX),  "leaf",   "expected a whole number"),
        (format!("proof/inclusion?leaf={}", u64::MAX),   "leaf",   "is not in a tree of"),
        (format!("proof/inclusion?leaf={size}"),         "leaf",   "is not in a tree of"),
        ("proof/inclusion?leaf=3&size=3".into(),         "leaf",   "is not in a tree of 3 leaves"),
        ("proof/inclusion?leaf=0&size=0".into(),         "leaf",   "is not in a tree of 0 leaves"),
        (format!("proof/inclusion?leaf=0&size={next}"),  "size",   "leaves are signed so far"),
        ("proof/inclusion?leaf=0&size=all".into(),       "size",   "expected a whole number"),
        ("proof/inclusion?leaf=0&leaf=1".into(),         "leaf",   "comes more than once"),
        ("proof/inclusion?lef=0".into(),                 "lef",    "did you mean `leaf`?"),
        ("proof/consistency".into(),                     "from",   "the earlier size"),
        ("proof/consistency?from=first".into(),          "from",   "expected a whole number"),
        ("proof/consistency?from=3&to=2".into(),         "from",   "swap the sizes"),
        (format!("proof/consistency?from={next}"),       "from",   "leaves are signed so far"),
        (format!("proof/consistency?from=1&to={next}"),  "to",     "leaves are signed so far"),
        ("proof/consistency?from=1&till=2".into(),       "till",   "no such query parameter"),
        ("export?from=2&to=1".into(),                    "from",   "the export ends at 1"),
        (format!("export?from=0&to={next}"),             "to",     "leaves are signed so far"),
        ("export?witnesses=17".into(),                   "witnesses", "at most 16 of them"),
        ("export?limit=0".into(),                        "limit",  "at least one leaf"),
        ("entries?kind=approvd".into(),                  "kind",   "did you mean `approved`?"),
        ("entries?phase=lost".into(),                    "phase",  "there is no `lost`"),
        ("entries?colour=red".into(),                    "colour", "no such query parameter"),
    ];
    for (path, field, says) in cases {
        let path = format!("/v1/audit/{path}");
        let got = api.get(&path, &api.auditor).await.is(400);
        assert_eq!((got.text("error"), got.text("field")), ("invalid_request", field), "{path}");
        assert!(got.text("message").contains(says), "{path}: {}", got.body);
    }
}

#[tokio::test(start_paused = true)]
async fn a_receipt_proves_every_leaf_of_its_intent_once_they_are_signed() {
    let api = TestApi::policed(&[("basic", BASIC)]).await;
    let id = api.submit(basic(500)).await;
    let path = format!("/v1/intents/{id}/receipt");
    assert_eq!(api.get(&path, &api.agent).await.is(409).text("error"), "not_signed_yet");
    sign(&api).await;
    api.post(&format!("/v1/intents/{id}/approve"), &api.reviewer, json!({})).await.is(200);
    let got = api.get(&path, &api.agent).await.is(409);
    assert_eq!(got.text("error"), "not_signed_yet", "its newest leaves are not covered");
    let head = sign(&api).await;

    let told = api.get(&path, &api.agent).await.is(200);
    let receipt: Receipt = told.text("receipt").parse().expect("a receipt");
    assert_eq!(opened(&api, &receipt.note).await, head);
    assert!(receipt.leaves.iter().all(|leaf| leaf.is_in(&head)));
    let entries = format!("/v1/audit/entries?intent={id}");
    let entries = api.get(&entries, &api.auditor).await.is(200).body;
    let recorded = entries["entries"].as_array().expect("entries").iter();
    let recorded: Vec<Vec<u8>> = recorded.map(|entry| bytes(&entry["leaf"])).collect();
    let proved: Vec<Vec<u8>> = receipt.leaves.into_iter().map(|leaf| leaf.bytes).collect();
    assert_eq!(proved, recorded);

    let (_, stranger) = api.register("other-bot", "agent").await;
    for (path, key, status) in [
        (path.as_str(), stranger.as_str(), 403),
        (path.as_str(), "", 401),
        ("/v1/intents/int_0000000000000001/receipt", api.auditor.as_str(), 404),
        ("/v1/intents/first/receipt", api.auditor.as_str(), 404),
    ] {
        api.get(path, key).await.is(status);
    }
}

#[tokio::test(start_paused = true)]
async fn the_answer_to_a_submit_can_carry_its_proof() {
    let api = TestApi::policed(&[("basic", BASIC)]).await;
    api.post("/v1/intents?proof=yes", &api.agent, basic(5)).await.is(400);
    let told = api.post("/v1/intents?proof=1", &api.agent, basic(5)).await.is(200).body;
    assert_eq!(told["audit_proof"], Value::Null, "nobody signs, but it was accepted");

    let key = gate::SigningKey::of_seed(&[7; 32]);
    tokio::spawn(gate::run_checkpoints(api.gate.clone(), key, std::future::pending()));
    for path in ["/v1/intents?proof=1", "/v1/propose?proof=1"] {
        let told = api.post(path, &api.agent, basic(5)).await.is(200).body;
        let (leaf, proof) = (told["audit_leaf"].as_u64().expect("a leaf"), &told["audit_proof"]);
        let note: Note = proof["checkpoint"].as_str().expect("a note").parse().expect("a note");
        let head = opened(&api, &note).await;
        let entries = format!("/v1/audit/entries?intent={}", told["intentId"].as_str().unwrap());
        let entries = api.get(&entries, &api.auditor).await.is(200).body;
        let first = &entries["entries"][0];
        assert_eq!((&first["sequence"], &proof["leaf"]), (&json!(leaf), &json!(leaf)), "{path}");
        let hash_of_leaf = leaf_hash(&bytes(&first["leaf"]));
        let hashes = hashes(&proof["proof"]);
        assert!(verify_inclusion(&hash_of_leaf, leaf, head.size, &hashes, &head.root), "{path}");
    }
}

#[tokio::test]
async fn pages_of_an_export_and_receipts_have_a_bounded_number_of_bytes() {
    // Enough rules to exceed the limit, each of a gate with a name of maximum length.
    let gate = |number: usize| {
        let name = format!("g{number:0width$}", width = STRING_BYTES_MAX - 1);
        format!("  - {{name: {name}, resource: crm, policies: [{{require_approval: always}}]}}\n")
    };
    let document = |number: usize| {
        let gates: String = (number * 240..(number + 1) * 240).map(gate).collect();
        (format!("gates-{number}"), format!("gates:\n{gates}"))
    };
    let documents: Vec<(String, String)> = (0..10).map(document).collect();
    let documents: Vec<_> =
        documents.iter().map(|(id, yaml)| (id.as_str(), yaml.as_str())).collect();
    let api = TestApi::policed(&documents).await;
    let id = api.submit(json!({ "resource": "crm", "payload": "hello" })).await;
    let size = sign(&api).await.size;
    let (mut from, mut pages) = (0, Vec::new());
    loop {
        let path = format!("/v1/audit/export?from={from}&to={size}&limit=1000");
        let page = api.get(&path, &api.auditor).await.is(200).body;
        let lines = page["lines"].as_array().expect("lines");
        pages.push(lines.len() as u64);
        match page["next"].as_u64() {
            Some(next) => from = next,
            None => break,
        }
    }
    assert_eq!((pages.len(), pages.iter().sum::<u64>()), (2, size), "{pages:?}");
    let receipt = api.get(&format!("/v1/intents/{id}/receipt"), &api.auditor).await.is(400);
    assert!(receipt.text("message").contains("bytes"), "{}", receipt.body);
}
