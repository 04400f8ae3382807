//! A NUL or another control character hides no text from the rules that search a payload.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use serde_json::{Value, json};
use types::Outcome::{Allow, Block, Hold};
use types::{Digest, Outcome};

use crate::common::{Ask, gate, named};

const TERMS: &str = "block_if_terms: [top secret]";

fn outcome(rule: &str, payload: &Value) -> Outcome {
    let engine = gate(rule);
    Ask::under(&engine).json(&payload.to_string()).judged(&engine).outcome
}

/// The forms in which the HTTP proxy, the SDKs and agents send bytes.
fn payloads(bytes: &[u8]) -> [Value; 5] {
    let digits = STANDARD.encode(bytes);
    let mail = format!(
        "To: ann@own.example\r\nSubject: Export\r\nContent-Type: application/octet-stream\r\n\
         Content-Transfer-Encoding: base64\r\n\r\n{digits}\r\n"
    );
    [
        json!({ "base64": digits }),
        json!({ "file": { "filename": "rows.csv", "base64": digits } }),
        json!({ "files": [format!("data:text/csv;base64,{digits}")] }),
        json!({ "raw": STANDARD.encode(mail) }),
        json!({ "raw": STANDARD.encode(format!("{{\"content\": \"{digits}\"}}\0")) }),
    ]
}

#[test]
fn every_searching_rule_finds_its_text() {
    let rules = [
        (TERMS, "top secret", Block),
        ("block_if_pii: true", "4242424242424242", Block),
        ("require_approval_if_template_error: {}", "{{name}}", Hold),
    ];
    for (rule, text, expected) in rules {
        let rows = "1,Ann,fine\r\n".repeat(100);
        let samples = [
            format!("{text}\0").into_bytes(),
            format!("7,Bob,{text}\r\n{rows}8,Eve,\0\r\n").into_bytes(),
            format!("{}\0{}", &text[..5], &text[5..]).into_bytes(),
            format!("7\0{text}\0{}7", "\0".repeat(500)).into_bytes(),
            format!("\x1b[1m {text} \x1b[0m and the rest").into_bytes(),
            [&b"Jos\xe9,"[..], text.as_bytes(), b"\0\r\n", rows.as_bytes()].concat(),
            format!("\u{feff}{text}\0").encode_utf16().flat_map(u16::to_le_bytes).collect(),
        ];
        for payload in samples.iter().flat_map(|bytes| payloads(bytes)) {
            assert_eq!(outcome(rule, &payload), expected, "{rule}: {payload}");
        }
    }
}

#[test]
fn hexadecimal_and_percent_encoded_text_is_searched() {
    let digits = format!("\\x{}", types::hex(b"this is top secret\0"));
    for text in [digits.as_str(), "id=7&note=top+sec%00ret", "data:,top%20secret%00"] {
        assert_eq!(outcome(TERMS, &json!({ "body": text })), Block, "{text}");
    }
}

#[test]
fn a_raw_mail_shows_its_recipients() {
    let raw = STANDARD.encode("To: kim@rival.example\r\nSubject: Prices\r\n\r\nHello\0");
    let payload = json!({ "to": "ann@own.example", "raw": raw });
    assert_eq!(outcome("allowed_recipients: [own.example]", &payload), Block);
}

#[test]
fn a_named_policy_searches_such_text_too() {
    let engine = named(&format!("auto_approve_under: 1\n{TERMS}"));
    let ask = Ask::under(&engine).text("data:,top%20secret%00").claim(1);
    assert_eq!(ask.judged(&engine).outcome, Block);
}

#[test]
fn harmless_text_and_random_data_pass() {
    for payload in payloads(b"id,note\r\n1,fine\0\r\n") {
        assert_eq!(outcome(TERMS, &payload), Allow, "{payload}");
    }
    // Nearly all random data of this length has a term of one letter.
    let random = |seed: u8| (0..8).flat_map(move |part| Digest::of(&[seed, part]).0);
    let blobs: Value = (0..200).map(|seed| types::hex(&Vec::from_iter(random(seed)))).collect();
    assert_eq!(outcome("block_if_terms: [z]", &json!({ "keys": blobs })), Allow);
}
