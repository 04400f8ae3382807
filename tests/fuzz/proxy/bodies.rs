//! Forms with lists, multipart forms, pushes and GraphQL mutations, as rules see them.

use payloads::http::multipart::BOUNDARY;
use proxy::{Plan, Write};
use serde_json::{Value, json};

use crate::support::{Target, shape};
use crate::{FORM, JSON, request, service};

const ROUTES: &str = r#"
formats: [json, form, text]
routes:
  - { match: POST /mail, resource: mail, multipart: true, lists: [to] }
  - { match: POST /upload, resource: upload }
  - { match: POST /push, resource: push, git: true }
  - { match: "POST /calls/{sid}.json", resource: call, to_payload: [sid] }
  - { match: "POST /sheets/{id}:batchUpdate", resource: sheet, to_payload: [id] }
  - { match: POST /graphql, resource: graphql, graphql: true, twins: { merge: [pulls.merge] } }
  - { match: POST /search, read: true }
"#;
const MULTIPART: &str = "multipart/form-data; boundary=b";
const MAIL: &str = "--b\r\nContent-Disposition: form-data; name=\"to\"\r\n\r\nann\r\n\
    --b\r\nContent-Disposition: form-data; name=\"file\"; filename=\"a.csv\"\r\n\
    Content-Type: text/csv\r\n\r\n1,2\r\n--b--\r\n";

fn plan(line: &str, content_type: &str, body: &str) -> Result<Plan, String> {
    let request = request(line, content_type, body).unwrap();
    service(ROUTES).unwrap().plan(&request, false).map_err(|refusal| refusal.message)
}

fn write(line: &str, content_type: &str, body: &str) -> Result<Box<Write>, String> {
    match plan(line, content_type, body)? {
        Plan::Write(write) => Ok(write),
        Plan::Read(_) => Err("a read".into()),
    }
}

fn payload(write: &Write) -> Value {
    write.payload.get().parse().unwrap()
}

fn push(commands: &[String]) -> String {
    let packets = commands.iter().map(|line| format!("{:04x}{line}", line.len() + 4));
    packets.chain(["0000PACK".to_owned()]).collect()
}

#[test]
#[rustfmt::skip]
fn a_route_says_how_its_body_is_decoded() {
    let file = json!({ "filename": "a.csv", "content_type": "text/csv", "text": "1,2" });
    let cases = [
        ("POST /mail",                 FORM,      "to=a&to=b", json!({ "to": ["a", "b"] })),
        ("POST /mail",                 FORM,      "to=a",      json!({ "to": ["a"] })),
        ("POST /mail",                 MULTIPART, MAIL,  json!({ "to": ["ann"], "file": file })),
        ("POST /upload",               MULTIPART, MAIL,  json!(fixed(MAIL))),
        ("POST /calls/CA1.json",       FORM,      "a=1", json!({ "a": "1", "sid": "CA1" })),
        ("POST /sheets/7:batchUpdate", JSON,      "{}",  json!({ "id": "7" })),
    ];
    for (line, kind, body, expected) in cases {
        let write = write(line, kind, body).unwrap();
        assert_eq!(write.metadata["http"]["unmapped"], Value::Null, "{line}");
        assert_eq!(payload(&write), expected, "{line}");
        assert_eq!(write.outgoing.body, fixed(body), "{line}");
    }
    assert!(write("POST /mail", FORM, "cc=a&cc=b").unwrap_err().contains("`lists`"));
}

fn fixed(body: &str) -> String {
    body.replace("--b", &format!("--{BOUNDARY}"))
}

#[test]
fn every_boundary_is_replaced_in_an_upload_with_bare_line_feeds() {
    let body = "--b\nContent-Type: text/plain\n\none\n--b\n\ntwo\n--b--\n";
    let sent = write("POST /upload", "multipart/related; boundary=\"b\"", body).unwrap().outgoing;
    assert_eq!(sent.body, fixed(body));
    assert_eq!(sent.headers["content-type"], format!("multipart/related; boundary={BOUNDARY}"));
}

#[test]
fn a_read_is_sent_with_its_own_bytes() {
    for (kind, body) in [(FORM, "q=a+b&q=%7e"), (MULTIPART, MAIL)] {
        let Ok(Plan::Read(sent)) = plan("POST /search?x=a+b", kind, body) else { panic!("{body}") };
        assert_eq!((&*sent.target, &*sent.headers["content-type"]), ("/search?x=a+b", kind));
        assert_eq!(sent.body, body);
    }
}

#[test]
fn rules_see_what_a_push_does_to_each_ref() {
    let [none, old, new] = ["0", "a", "b"].map(|digit| digit.repeat(40));
    let body = push(&[
        format!("{none} {new} refs/tags/v1\0report-status"),
        format!("{old} {new} refs/heads/main"),
        format!("{old} {none} refs/heads/old\n"),
    ]);
    let write = write("POST /push", "", &body).unwrap();
    let expected = json!({ "refs": [
        { "ref": "refs/tags/v1", "action": "create", "old": none, "new": new },
        { "ref": "refs/heads/main", "action": "update", "old": old, "new": new },
        { "ref": "refs/heads/old", "action": "delete", "old": old, "new": none },
    ] });
    assert_eq!(payload(&write), expected);
    assert_eq!(write.outgoing.body, body);
    assert!(write.revised(&json!({ "refs": [] })).is_err());
    assert!(plan("POST /push", "", &push(&["push-cert\0".into()])).is_err());
}

#[test]
#[rustfmt::skip]
fn a_mutation_names_its_twins_however_it_is_written() {
    let cases = [
        (r#"{"query":"mutation{merge{id}}"}"#,                 json!(["pulls.merge"])),
        (r#"{"query":"mutation{comment other: merge}"}"#,      json!(["pulls.merge"])),
        (r#"{"query":"mutation{...{merge}}"}"#,                json!(["pulls.merge"])),
        (r#"[{"query":"mutation{m\u0065rge}"}]"#,              json!(["pulls.merge"])),
        (r#"{"query":"mutation{comment(text:\"merge\")}"}"#,   Value::Null),
    ];
    for (body, expected) in cases {
        let write = write("POST /graphql", JSON, body).unwrap();
        assert_eq!(write.metadata["http"]["twins"], expected, "{body}");
    }
}

#[test]
fn multipart_forms_are_refused_or_survive_a_revision() {
    let words: [&[u8]; 8] =
        [b"\r\n", b"\n", b"--b", b"--b--", b"\"", b"; filename=\"x\"", b"[]", b"Content-Type: a"];
    let seeds = vec![MAIL.into()];
    Target { name: "multipart", iterations: 500, words: &words, seeds, structure: None }.run(
        |bytes| match write("POST /mail", MULTIPART, &String::from_utf8_lossy(bytes)) {
            Ok(first) if !first.outgoing.body.is_empty() => {
                let Ok(revised) = first.revised(&payload(&first)) else { return "fixed".into() };
                let body = str::from_utf8(&revised.body).unwrap().replace(BOUNDARY, "other");
                let again = write("POST /mail", "multipart/form-data; boundary=other", &body);
                assert_eq!(payload(&again.unwrap()), payload(&first));
                "revised".into()
            }
            other => shape(&other.err().unwrap_or_default()),
        },
    );
}

#[test]
fn pushes_are_refused_or_sent_unchanged() {
    let words: [&[u8]; 5] = [b"0000", b"0004", b"ffff", b"\0push-options", b"shallow "];
    let seeds = vec![push(&[format!("{0} {0} refs/heads/main\0", "a".repeat(40))]).into()];
    Target { name: "pushes", iterations: 500, words: &words, seeds, structure: None }.run(
        |bytes| {
            let body = String::from_utf8_lossy(bytes);
            write("POST /push", "", &body).map_or_else(
                |why| shape(&why),
                |write| {
                    assert_eq!(write.outgoing.body, body.as_bytes());
                    "sent".into()
                },
            )
        },
    );
}
