//! Mails that are attached to each other are read up to a depth, however they are encoded.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use serde_json::json;
use types::Outcome::{self, Allow, Block, Hold};

use crate::common::{Ask, gate};

const LEVEL: &str = "To: a@x.example\r\nContent-Type: message/rfc822\r\n\r\n";

/// The words of the innermost mail can be found only by reading it as a mail.
fn nested(level: &str, depth: usize, words: &str) -> String {
    let head = "To: b@x.example\r\nSubject: last\r\nContent-Transfer-Encoding: base64";
    format!("{}{head}\r\n\r\n{}", level.repeat(depth), STANDARD.encode(words))
}

/// The mail itself, and the mail inside each kind of wrapper.
fn wrapped(mail: &str) -> [String; 5] {
    let encoded = |name| format!("Content-Transfer-Encoding: {name}\r\n{LEVEL}");
    let base64 = encoded("base64") + &STANDARD.encode(mail);
    let digest = "To: a@x.example\r\nContent-Type: multipart/digest; boundary=digest";
    [
        mail.to_owned(),
        encoded("quoted-printable") + &mail.replace('=', "=3D").replace('/', "=2F"),
        format!("--cut\r\n{base64}\r\n--cut--"),
        format!("{digest}\r\n\r\n--digest\r\n\r\n{base64}\r\n--digest--"),
        base64,
    ]
}

fn outcome(mail: &str) -> Outcome {
    let ask = Ask::to("r").json(&json!({ "raw": mail }).to_string());
    ask.judged(&gate("block_if_terms: [guarantee]")).outcome
}

#[test]
fn attached_mails_are_read() {
    for (words, expected) in [("We guarantee it.", Block), ("We hope so.", Allow)] {
        assert_eq!(outcome(&nested(LEVEL, 32, words)), expected);
        for mail in wrapped(&nested(LEVEL, 2, words)) {
            assert_eq!(outcome(&mail), expected, "{mail}");
        }
    }
}

#[test]
fn deeply_nested_mails_are_held() {
    let unusual = LEVEL.replace("message/rfc822", "(global)\r\n Message/GLOBAL");
    for (level, depth) in [(LEVEL, 33), (LEVEL, 5_000), (&unusual, 5_000)] {
        for mail in wrapped(&nested(level, depth, "We hope so.")) {
            assert_eq!(outcome(&mail), Hold, "{depth}: {}", &mail[..200]);
        }
    }
}
