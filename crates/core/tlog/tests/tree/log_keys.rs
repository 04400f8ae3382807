//! Lists of the keys of a log: which heads are whose to sign, and the one text that they have.

use tlog::{Checkpoint, LogKey, LogKeys, Note, NoteSignature, SigningKey, VerifierKey};

const LOG: &str = "gate.example/1";

fn signer(number: u8) -> SigningKey {
    SigningKey::of_seed(&[number; 32])
}

fn key(name: &str, number: u8) -> VerifierKey {
    VerifierKey { name: name.into(), public: signer(number).public() }
}

fn log_key(number: u8, since: u64, until: Option<u64>) -> LogKey {
    LogKey { key: key(LOG, number), since, until }
}

/// Two keys of one node, the second in place of the first, and one of another node.
fn keys() -> LogKeys {
    let keys = vec![log_key(1, 3, Some(9)), log_key(2, 5, None), log_key(3, 9, None)];
    LogKeys::new(keys).expect("they are in order")
}

fn note(signatures: &[(u8, u8)]) -> Note {
    let text = Checkpoint { origin: LOG.into(), size: 7, root: [7; 32] }.text();
    let signature = |(named, by): &(u8, u8)| NoteSignature {
        name: LOG.into(),
        key: key(LOG, *named).id(),
        bytes: signer(*by).sign(&text).to_vec(),
    };
    Note { signatures: signatures.iter().map(signature).collect(), text }
}

#[test]
#[rustfmt::skip]
fn a_key_signs_heads_between_its_two_leaves() {
    let cases = [
        // since, until, size, signs it
        (3, None,    3,        false),
        (3, None,    4,        true),
        (3, None,    u64::MAX, true),
        (3, Some(9), 4,        true),
        (3, Some(9), 9,        true),
        (3, Some(9), 10,       false),
    ];
    for (since, until, size, expected) in cases {
        assert_eq!(log_key(1, since, until).signs(size), expected, "{since} {until:?} {size}");
    }
}

#[test]
fn a_signature_in_another_name_than_its_key_s_is_nobodys() {
    let found = |signatures: &[(u8, u8)]| keys().signer(&note(signatures)).map(|key| key.since);
    assert_eq!(found(&[(2, 2)]), Some(5));
    assert_eq!(found(&[(9, 9), (3, 3)]), Some(9), "others may sign too");
    assert_eq!(found(&[(9, 9)]), None);
    assert_eq!(found(&[(2, 1)]), None);
    assert_eq!(found(&[(1, 1), (2, 1)]), None, "one that is wrong spoils the note");
}

#[test]
fn a_list_is_accepted_in_its_one_form() {
    let text = keys().to_string();
    assert_eq!(text.parse(), Ok(keys()));
    let second = text.lines().nth(2).expect("a second key").to_owned() + "\n";
    let changes = [
        (0, text.replace("keys/1", "keys/2"), 1),
        (1, text.replace("key 3 9 ", "key 3 3 "), 2),
        (2, text.replace("key 3 9 ", "key 03 9 "), 2),
        (3, text.replace("key 5 - ", "key 5  "), 3),
        (4, text.replace("key 5 - ", "# 5 - "), 3),
        (5, text.replace("key 5 - ", "key 2 - "), 3),
        (6, text.clone() + "\n", 5),
        (7, text.clone() + &second, 5),
        (8, text.trim_end().to_owned(), 4),
        (9, "quorum-gate-keys/1\n".to_owned(), 2),
        (10, String::new(), 1),
        (11, text.replacen(LOG, "gate.example/2", 1), 2),
    ];
    for (number, changed, line) in changes {
        let error = changed.parse::<LogKeys>().expect_err("another text");
        assert_eq!(error.line, line, "{number}: {changed}");
    }
    let other = LogKey { key: key("gate.example/2", 2), since: 5, until: None };
    let after =
        LogKeys::new(vec![log_key(1, 3, Some(5)), other.clone()]).expect("one after another");
    assert_eq!(after.to_string().parse(), Ok(after.clone()));
    assert_eq!(after.origin(), "gate.example/2");
    assert_eq!((after.kept_of(LOG), after.kept_of("gate.example/2")), (Some(5), None));
    assert_eq!(LogKeys::new(vec![log_key(1, 3, Some(6)), other.clone()]), None, "at a time");
    assert_eq!(LogKeys::new(vec![log_key(1, 3, None), other]), None, "two logs");
    assert_eq!(LogKeys::new(vec![log_key(1, 5, None), log_key(2, 3, None)]), None, "no order");
}
