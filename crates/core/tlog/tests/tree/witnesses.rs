//! Witnesses: cosignatures against one that a public witness made of a public log, and what a
//! witness cosigns.

use tlog::{
    AddCheckpoint, Checkpoint, Hash, LogKey, LogKeys, NotCosigned, Note, NoteSignature, SigningKey,
    VerifierKey, WitnessKey, consistency_proof, leaf_hash, root_at,
};

use crate::reference::{Computed, leaf_hashes};

const PUBLIC_LOG: &str =
    "arche2025h1.staging.ct.transparency.dev+ba2f06c0+AU0vHmlGCS/PdN8b2OaGmKprLI8HKM+dJ472xgFYh15f";
const PUBLIC_WITNESS: &str = "remora.n621.de+da77ade7+BOvN63jn/bLvkieywe8R6UYAtVtNbZpXh34x7onlmtw2";
const COSIGNED: &str = "arche2025h1.staging.ct.transparency.dev\n\
    1432088532\n\
    U7WM79jrzyhGZ5/GUBTpM7NzwdyfFx61t3RovgcC4Ro=\n\
    \n\
    \u{2014} arche2025h1.staging.ct.transparency.dev ui8GwCF1+kWqZrxGdhj4aX3gcw7XUlXQQabg/27lefwh\
    UkzbC3NygNI75MdhL1bfTW9g8Ei59RA23oHP7Ry1k3ZFWwQ=\n\
    \u{2014} remora.n621.de 2net5wAAAABqEiEgPlfF3V06o0Y+fHM+J5J9s27wgxxcOVSpZ/2g/KSiXCg9DEZI+aVCI\
    obWX9sXTynk5XeU/zZ0WBxtqB0DrAWfBw==\n";

const LOG: &str = "gate.example/1";

fn signer(number: u8) -> SigningKey {
    SigningKey::of_seed(&[number; 32])
}

#[test]
fn a_cosignature_of_a_public_witness_holds() {
    let (witness, note): (WitnessKey, Note) =
        (PUBLIC_WITNESS.parse().expect("a key"), COSIGNED.parse().expect("a note"));
    assert_eq!(witness.to_string(), PUBLIC_WITNESS);
    assert_eq!(note.to_string(), COSIGNED);
    assert!(PUBLIC_LOG.parse::<VerifierKey>().expect("a key").has_signed(&note));
    let cosignature = witness.cosignature(&note).expect("it is there");
    assert_eq!(cosignature.at, 1_779_573_024);
    assert_eq!(witness.line(&cosignature), note.signatures[1]);
    // The two kinds of keys are told apart, whatever their bytes.
    assert!(PUBLIC_LOG.parse::<WitnessKey>().is_err());
    assert!(PUBLIC_WITNESS.parse::<VerifierKey>().is_err());
}

#[test]
fn no_changed_cosignature_holds() {
    let text = Checkpoint { origin: LOG.into(), size: 7, root: [7; 32] }.text();
    let witness = WitnessKey { name: "witness.example/1".into(), public: signer(9).public() };
    let cosignature = signer(9).cosign(&text, 1_800_000_000);
    let note = Note { text: text.clone(), signatures: vec![witness.line(&cosignature)] };
    assert_eq!(witness.cosignature(&note), Some(cosignature));
    for at in 0..note.signatures[0].bytes.len() {
        let mut changed = note.clone();
        changed.signatures[0].bytes[at] ^= 1;
        assert_eq!(witness.cosignature(&changed), None, "byte {at}");
        changed.signatures.push(witness.line(&cosignature));
        assert_eq!(witness.cosignature(&changed), None, "one that is wrong spoils the note");
    }
    let other = Note { text: text.replace("\n7\n", "\n8\n"), ..note.clone() };
    assert_eq!(witness.cosignature(&other), None);
    // A cosignature without a time is invalid, and so is the signature of a log.
    assert!(!witness.verifies(&text, &signer(9).cosign(&text, 0)));
    assert!(!witness.verifies(&text, &signer(9).cosign(&text, u64::MAX)));
    let bytes = signer(9).sign(&text).to_vec();
    let signed = NoteSignature { name: witness.name.clone(), key: witness.id(), bytes };
    assert_eq!(witness.cosignature(&Note { text, signatures: vec![signed] }), None);
}

/// The signed head of a log, and the proof that it is consistent with an earlier one.
fn asked(leaves: &[Hash], old: u64, size: u64, by: u8) -> (AddCheckpoint, Checkpoint) {
    let nodes = Computed(leaves);
    let head = Checkpoint { origin: LOG.into(), size, root: root_at(size, &nodes).unwrap() };
    let key = VerifierKey { name: LOG.into(), public: signer(by).public() };
    let bytes = signer(by).sign(&head.text()).to_vec();
    let signatures = vec![NoteSignature { name: LOG.into(), key: key.id(), bytes }];
    let proof = consistency_proof(old.min(size), size, &nodes).unwrap();
    (AddCheckpoint { old, proof, note: Note { text: head.text(), signatures } }, head)
}

#[test]
#[rustfmt::skip]
fn a_witness_continues_from_what_it_cosigned_last() {
    let leaves = leaf_hashes(20);
    let mut forked = leaves.clone();
    forked[4] = leaf_hash(b"another");
    let key = LogKey {
        key: VerifierKey { name: LOG.into(), public: signer(1).public() },
        since: 2,
        until: Some(15),
    };
    let keys = LogKeys::new(vec![key]).expect("one key");
    let elsewhere = |last| Err(NotCosigned::Elsewhere { last });
    let cases = [
        // what, the log, cosigned last, claimed to be last, the new head, signed with
        ("the first",            &leaves, 0,  0,  7,  1, Ok(())),
        ("it grows",             &leaves, 7,  7,  12, 1, Ok(())),
        ("the same again",       &leaves, 7,  7,  7,  1, Ok(())),
        ("not from there",       &leaves, 7,  5,  12, 1, elsewhere(7)),
        ("as if it were new",    &leaves, 7,  0,  12, 1, elsewhere(7)),
        ("never seen",           &leaves, 0,  7,  12, 1, elsewhere(0)),
        ("it shrinks",           &leaves, 12, 12, 7,  1, Err(NotCosigned::Shrinking)),
        ("another past",         &forked, 7,  7,  12, 1, Err(NotCosigned::Inconsistent)),
        ("another of that size", &forked, 7,  7,  7,  1, Err(NotCosigned::Forked { size: 7 })),
        ("another key",          &leaves, 7,  7,  12, 2, Err(NotCosigned::Unsigned)),
        ("an old key",           &leaves, 7,  7,  16, 1, Err(NotCosigned::Unsigned)),
    ];
    for (what, log, last, old, size, by, expected) in cases {
        let seen = (last > 0).then(|| asked(&leaves, 0, last, 1).1);
        let (request, head) = asked(log, old, size, by);
        let text = request.to_string();
        assert_eq!(text.parse(), Ok(request.clone()), "{what}");
        assert_eq!(request.judge(&head, &keys, seen.as_ref()), expected, "{what}");
    }
    let (mut request, head) = asked(&leaves, 0, 7, 1);
    request.proof.push([0; 32]);
    let found = request.judge(&head, &keys, None);
    assert_eq!(found, Err(NotCosigned::Inconsistent), "a proof where there is nothing to prove");
}

#[test]
fn a_request_is_accepted_in_its_one_form() {
    let (request, _) = asked(&leaf_hashes(12), 7, 12, 1);
    let text = request.to_string();
    assert!(text.starts_with("old 7\n"), "{text}");
    let first = text.lines().nth(1).expect("a hash").to_owned() + "\n";
    for changed in [
        text.replacen("old 7", "old 07", 1),
        text.replacen("old 7", "old +7", 1),
        text.replacen("old 7", "7", 1),
        text.replacen('=', "", 1),
        text.replacen("\n\n", "\n", 1),
        text.replacen("old 7\n", &format!("old 7\n{}", first.repeat(64)), 1),
        text.trim_end().to_owned(),
        String::new(),
    ] {
        assert!(changed.parse::<AddCheckpoint>().is_err(), "{changed:?}");
    }
}
