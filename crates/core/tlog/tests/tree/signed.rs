//! Checkpoints and signed notes against the published example of the note format
//! (golang.org/x/mod/sumdb/note), and with every byte changed.

use tlog::{Checkpoint, KeyError, Note, NoteError, SigningKey, VerifierKey};

const KEY: &str = "PeterNeumann+c74f20a3+ARpc2QcUPDhMQegwxbzhKqiBfsVkmqq/LDE4izWy10TW";
const NOTE: &str = "If you think cryptography is the answer to your problem,\n\
    then you don't know what your problem is.\n\
    \n\
    \u{2014} PeterNeumann x08go/ZJkuBS9UG/SffcvIAQxVBtiFupLLr8pAcElZInNIuGUgYN1FFYC2pZSNXgKvqf\
    qdngotpRZb6KE6RyyBwJnAM=\n";

fn seed() -> [u8; 32] {
    use base64::Engine as _;
    // The published signer key without its first byte, which names the algorithm.
    let key = "AYEKFALVFGyNhPJEMzD1QIDr+Y7hfZx09iUvxdXHKDFz";
    let bytes = base64::prelude::BASE64_STANDARD.decode(key).expect("base64");
    bytes[1..].try_into().expect("32 bytes")
}

#[test]
fn the_published_example_is_verified_and_made_again() {
    let (key, note): (VerifierKey, Note) =
        (KEY.parse().expect("a key"), NOTE.parse().expect("a note"));
    assert_eq!((key.to_string(), note.to_string()), (KEY.to_owned(), NOTE.to_owned()));
    assert!(key.has_signed(&note));
    let signer = SigningKey::of_seed(&seed());
    assert_eq!(signer.public(), key.public);
    assert_eq!(signer.sign(&note.text)[..], note.signatures[0].bytes);
}

#[test]
fn a_note_with_another_byte_is_none_or_not_signed() {
    let key: VerifierKey = KEY.parse().expect("a key");
    for at in 0..NOTE.len() {
        for changed in [1, 0x20, 0x80] {
            let mut bytes = NOTE.as_bytes().to_vec();
            bytes[at] ^= changed;
            let note = String::from_utf8(bytes).ok().and_then(|text| text.parse::<Note>().ok());
            assert!(!note.is_some_and(|note| key.has_signed(&note)), "byte {at} ^ {changed}");
        }
        assert!(!NOTE[..at.min(40)].parse::<Note>().is_ok_and(|note| key.has_signed(&note)));
    }
}

#[test]
#[rustfmt::skip]
fn what_is_no_note_says_why() {
    let cases = [
        ("",                                Err(NoteError::Text)),
        ("a\n",                             Err(NoteError::Text)),
        ("a\u{7}\n\n\u{2014} n AAAAAAAA\n", Err(NoteError::Text)),
        ("a\n\n",                           Err(NoteError::Count { count: 0 })),
        ("a\n\nn AAAAAAAA\n",               Err(NoteError::Signature { line: 1 })),
        ("a\n\n\u{2014} n AAAAAAAA\n\u{2014} n\n", Err(NoteError::Signature { line: 2 })),
        ("a\n\n\u{2014} n AAAA\n",          Err(NoteError::Signature { line: 1 })),
        ("a\n\n\u{2014} n AAAAAAAA\n",      Ok(())),
    ];
    for (text, expected) in cases {
        assert_eq!(text.parse::<Note>().map(|_| ()), expected, "{text:?}");
    }
}

#[test]
fn a_key_is_accepted_in_its_one_form() {
    for at in 0..KEY.len() {
        assert_eq!(KEY[..at].parse::<VerifierKey>(), Err(KeyError), "{}", &KEY[..at]);
        let mut bytes = KEY.as_bytes().to_vec();
        bytes[at] ^= 1;
        let changed = String::from_utf8(bytes).expect("ASCII");
        assert_eq!(changed.parse::<VerifierKey>(), Err(KeyError), "{changed}");
    }
}

#[test]
fn a_checkpoint_is_accepted_in_its_one_form() {
    let checkpoint =
        Checkpoint { origin: "gate.example/1".into(), size: 12, root: tlog::leaf_hash(b"a") };
    let text = checkpoint.text();
    assert_eq!(Checkpoint::parse(&text), Some(checkpoint));
    let root = text.lines().last().expect("a root").to_owned();
    for other in [
        format!("gate.example/1\n012\n{root}\n"),
        format!("gate.example/1\n+12\n{root}\n"),
        format!("gate.example/1\n12\n{root}"),
        format!("gate.example/1\n12\n{root}\nmore\n"),
        format!("\n12\n{root}\n"),
        format!("gate.example/1\n12\n{}\n", &root[..40]),
    ] {
        assert_eq!(Checkpoint::parse(&other), None, "{other:?}");
    }
}
