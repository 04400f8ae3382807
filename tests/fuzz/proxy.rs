//! The HTTP proxy's reading of requests: examples, a property, and fuzzed routes and forms.
//!
//! Invariants: nothing panics, no spelling of a write is a read, and a service receives what rules
//! have seen.
#![cfg(test)]

#[path = "proxy/bodies.rs"]
mod bodies;
#[path = "proxy/multipart.rs"]
mod multipart;
#[path = "proxy/openapi.rs"]
mod openapi;
mod support;

use bytes::Bytes;
use hyper::Request;
use payloads::http::{Encoding, form};
use percent_encoding::{NON_ALPHANUMERIC, percent_decode_str, utf8_percent_encode};
use proptest::prelude::*;
use proxy::{Outgoing, Plan, Refusal, Service, Write};
use serde_json::{Map, Value, json};
use support::{Target, shape};
use url::{Url, form_urlencoded};

const JSON: &str = "application/json";
const FORM: &str = "application/x-www-form-urlencoded";
const ORIGIN: &str = "http://127.0.0.1:1";
const ROUTES: &str = r#"
forward_headers: [Account]
routes:
  - { match: "* /oauth/**", refuse: It issues tokens. }
  - { match: GET /admin/wipe, resource: wipe }
  - { match: "POST /charges/{charge}", resource: refund, to_payload: [charge], query: [note] }
  - { match: "PATCH /contacts/{id}", resource: contacts, record: id }
  - { match: "POST /objects/{kind}", resource: "crm.{kind}.create" }
  - { match: "* /graphql", graphql: true, resource: graphql }
  - { match: ["GET /**", "POST /{index}/search"], read: true }
"#;

thread_local! {
    static SERVICE: Service = service(ROUTES).unwrap();
}

fn service(yaml: &str) -> Result<Service, String> {
    Service::from_yaml("s", &format!("origin: {ORIGIN}\n{yaml}"))
}

fn request(line: &str, content_type: &str, body: &str) -> Option<Request<Bytes>> {
    let (method, target) = line.split_once(' ')?;
    let head = Request::builder().method(method).uri(target).header("content-type", content_type);
    head.body(body.to_owned().into()).ok()
}

fn plan(request: &Request<Bytes>) -> Result<Plan, Refusal> {
    SERVICE.with(|service| service.plan(request, false))
}

fn write(request: &Request<Bytes>) -> Box<Write> {
    match plan(request) {
        Ok(Plan::Write(write)) => write,
        other => panic!("{other:?}"),
    }
}

fn verdict(request: &Request<Bytes>) -> String {
    match plan(request) {
        Ok(Plan::Read(_)) => "read".into(),
        Ok(Plan::Write(write)) => write.resource,
        Err(refusal) => refusal.code.into(),
    }
}

/// The URL as the proxy's HTTP client reads it.
fn url(sent: &Outgoing) -> Url {
    Url::parse(&format!("{ORIGIN}{}", sent.target)).unwrap()
}

#[test]
#[rustfmt::skip]
fn a_request_has_a_route_only_if_it_is_unambiguous() {
    let cases = [
        ("GET /things?a=1&a=2&method=card",   "",   "", "read"),
        ("GET /labels/a%2Fb",                 "",   "", "read"),
        ("HEAD /admin/%77ipe/",               "",   "", "wipe"),
        ("GET /Admin/wipe.json",              "",   "", "http.s.get"),
        ("GET /admin%2Fwipe",                 "",   "", "http.s.get"),
        ("GET /x/%2e%2E/admin/wipe",          "",   "", "bad_request"),
        ("GET /x%2F..%2Fadmin/wipe",          "",   "", "bad_request"),
        ("GET /admin//wipe",                  "",   "", "bad_request"),
        ("GET /admin;a/wipe",                 "",   "", "bad_request"),
        ("GET /admin/%2577ipe",               "",   "", "bad_request"),
        ("GET /OAuth%2Ftoken",                "",   "", "refused"),
        ("GET /things?method=delete",         "",   "", "http.s.get"),
        ("GET /things",                       JSON, "{}", "http.s.get"),
        ("POST /a/search",                    FORM, "method=POST", "read"),
        ("POST /a/search",                    FORM, "%5Fmethod=x", "http.s.post"),
        ("POST /a/search?_HttpMethod=PATCH",  JSON, "{}", "http.s.post"),
        ("POST /a%2Fdelete/search",           JSON, "{}", "http.s.post"),
        ("POST /charges/1?note=a",            FORM, "amount=1", "refund"),
        ("POST /charges/1?amount=9",          FORM, "amount=1", "bad_request"),
        ("POST /charges/1?amount=1",          FORM, "amount=1", "http.s.post"),
        ("POST /charges/1?note=a&note=b",     FORM, "", "bad_request"),
        ("POST /charges/1",                   FORM, "charge=2", "bad_request"),
        ("POST /charges/1",                   FORM, "a=1&a=2", "bad_request"),
        ("POST /charges/1",                   FORM, "a=1&a]=2", "bad_request"),
        ("POST /charges/1",                   FORM, "a[]=1&a[0]=2", "bad_request"),
        ("POST /charges/1",                   JSON, r#"{"a":1,"a":2}"#, "bad_request"),
        ("POST /charges/1",                   "text/plain", "amount=9", "http.s.post"),
        ("POST /charges/1", "application/json;charset=utf-7", "{}", "http.s.post"),
        ("POST /objects/Deals",               JSON, "{}", "crm.deals.create"),
        ("POST /objects/deals.read",          JSON, "{}", "http.s.post"),
        ("GET /graphql?query=%7Ba%7D",        "",   "", "read"),
        ("GET /graphql?query=mutation%7Ba%7D", "",  "", "http.s.get"),
        ("POST /graphql",         JSON, r#"{"query":"{a}"}"#, "read"),
        ("POST /graphql?query=b", JSON, r#"{"query":"{a}"}"#, "bad_request"),
        ("POST /graphql",         JSON, r#"{"query":"{a}","id":"stored"}"#, "http.s.post"),
        ("POST /graphql",         JSON, r#"[{"query":"{a}"}]"#, "http.s.post"),
        ("POST /graphql",         JSON, r#"{"query":"query A{a} mutation B{b}"}"#, "graphql"),
        ("POST /graphql",         JSON, r#"{"query":"{a} #\r mutation{b}"}"#, "http.s.post"),
        ("POST /graphql",         JSON, r#"{"query":"mutation{...{b}}"}"#, "http.s.post"),
    ];
    for (line, kind, body, expected) in cases {
        assert_eq!(verdict(&request(line, kind, body).unwrap()), expected, "{line} {body}");
    }
    for (name, value, expected) in [
        ("x-http-method-override", "DELETE", "unsupported"),
        ("upgrade", "websocket", "unsupported"),
        ("authorization", "AWS4-HMAC-SHA256 Signature=1", "unsupported"),
        ("content-encoding", "br", "unsupported"),
        ("if-match", "7", "http.s.patch"),
        ("x-request-id", "7", "contacts"),
        ("x-b3-traceid", "7", "contacts"),
        ("x-dry-run", "true", "unlisted_header"),
        ("x-dry-run", "", "unlisted_header"),
        ("cookie", "account=test", "unlisted_header"),
    ] {
        let mut request = request("PATCH /contacts/1", JSON, "{}").unwrap();
        request.headers_mut().insert(name, value.parse().unwrap());
        assert_eq!(verdict(&request), expected, "{name}");
    }
}

#[test]
#[rustfmt::skip]
fn a_near_miss_names_its_routes_and_has_their_payload() {
    let refund = json!({ "amount": "9", "charge": "1" });
    let update = json!({ "records": [{ "id": "1", "set": { "a": "2" } }] });
    let cases = [
        ("POST /charges/1?expand[]=a",     "amount=9", json!(["refund"]),           &refund),
        ("POST /Charges/1",                "amount=9", json!(["refund"]),           &refund),
        ("POST /charges%2F1",              "amount=9", json!(["refund"]),           &refund),
        ("POST /charges/1?amount=9",       "",         json!(["refund"]),           &refund),
        ("PATCH /contacts/1?x=1",          "a=2",      json!(["contacts"]),         &update),
        ("POST /contacts/1?_method=patch", "a=2",      json!(["contacts"]),         &update),
        ("POST /objects/Deals.json",       "",         json!(["crm.deals.create"]), &json!({})),
        ("POST /other?amount=9",           "",         Value::Null,                 &json!({})),
    ];
    for (line, body, resembles, payload) in cases {
        let write = write(&request(line, FORM, body).unwrap());
        assert_eq!(write.metadata["http"]["unmapped"], true, "{line}");
        assert_eq!(write.metadata["http"]["resembles"], resembles, "{line}");
        assert_eq!(&write.payload.get().parse::<Value>().unwrap(), payload, "{line}");
        assert_eq!(write.outgoing.body, body, "{line}");
    }
    let deleting = service("routes: [{match: DELETE /a, refuse: Never.}]").unwrap();
    let refusal = deleting.plan(&request("POST /a?_method=DELETE", "", "").unwrap(), false);
    assert_eq!(refusal.unwrap_err().code, "refused");
}

#[test]
fn a_revision_is_sent_exactly_or_not_at_all() {
    let refund = write(&request("POST /charges/1", FORM, "amount=9").unwrap());
    assert_eq!(refund.revised(&json!({ "charge": "1", "amount": 5 })).unwrap().body, "amount=5");
    assert!(refund.revised(&json!({ "charge": "2", "amount": 5 })).is_err());
    assert!(refund.revised(&json!({ "charge": "1", "amount": null })).is_err());
    assert!(refund.revised(&json!({ "charge": "1", "a[b]": "c" })).is_err());
    let numeric = write(&request("POST /charges/1", JSON, r#"{"charge":1,"a":1}"#).unwrap());
    assert_eq!(numeric.resource, "refund");
    assert_eq!(numeric.revised(&json!({ "charge": "1" })).unwrap().body, r#"{"charge":1}"#);
    let update = write(&request("PATCH /contacts/1", JSON, "{}").unwrap());
    let record = json!({ "id": "1", "set": { "a": 2 } });
    assert_eq!(update.revised(&json!({ "records": [record] })).unwrap().body, r#"{"a":2}"#);
    assert!(update.revised(&json!({ "records": [record, record] })).is_err());
}

#[test]
#[rustfmt::skip]
fn the_metadata_tells_the_gate_why_a_revision_cannot_be_sent() {
    let other_record = json!({ "records": [{ "id": "2", "set": {} }] });
    let cases = [
        ("POST /charges/1",   FORM,         "a=1", json!({ "charge": "2" }), "part of the URL"),
        ("POST /charges/1",   JSON,         "{}",  json!([]),                "part of the URL"),
        ("PATCH /contacts/1", JSON,         "{}",  other_record,             "names the record"),
        ("POST /objects/a",   FORM,         "a=1", json!({ "a": [] }),       "a form needs"),
        ("POST /objects/a",   JSON,         "{}",  json!(1),                 "object or list"),
        ("DELETE /files",     "",           "",    json!({ "a": 1 }),        "has no body"),
        ("PUT /files",        "text/plain", "a",   json!({}),                "must be a string"),
        ("PUT /files",        "image/png",  "\0",  json!({ "base64": "?" }), "is binary"),
    ];
    for (line, kind, body, revision, expected) in cases {
        let write = write(&request(line, kind, body).unwrap());
        let encoding = Encoding::from_metadata(&write.metadata.to_string()).unwrap();
        let unchanged = serde_json::from_str(write.payload.get()).unwrap();
        assert_eq!(encoding.body(&unchanged, Map::new()).unwrap(), body.as_bytes());
        let why = encoding.body(&revision, Map::new()).unwrap_err();
        assert!(why.contains(expected), "{line}: {why}");
        assert_eq!(write.revised(&revision).unwrap_err(), why);
    }
}

#[test]
fn uploads_that_differ_only_in_their_boundary_are_equal() {
    let [one, other] = ["abc", "xyz"].map(|boundary| {
        let kind = format!("multipart/form-data; boundary={boundary}");
        let body = format!("--{boundary}\r\n\r\nfile\r\n--{boundary}--\r\n");
        write(&request("POST /files", &kind, &body).unwrap())
    });
    assert_eq!((one.payload.get(), &one.metadata), (other.payload.get(), &other.metadata));
}

#[test]
fn shipped_services_load_and_mistakes_are_named() {
    for name in ["git", "github", "hubspot", "salesforce", "slack", "stripe"] {
        assert_eq!(service(&format!("use: {name}")).err(), None, "{name}");
    }
    for (yaml, expected) in [
        ("use: strip", "choose one of"),
        ("wait: soon", "wait: expected a duration"),
        ("credentials: {Authorization: abc}", "refer to a secret"),
        ("forward_headers: [Authorization]", "cannot be forwarded"),
        ("routes: [{match: get /a, read: true}]", "is not a pattern"),
        ("routes: [{match: GET /a}]", "exactly one of"),
        ("routes: [{match: 'PUT /{a}{b}', resource: a}]", "is not a pattern"),
        ("routes: [{match: PUT /a, resource: a, twins: {b: [c]}}]", "needs `graphql: true`"),
        ("routes: [{match: PUT /a, resource: a, ignore: [a..b]}]", "ignore: expected"),
        ("use: ./missing.yaml", "missing.yaml"),
        ("routes: [{match: PUT /a, resource: a, record: id}]", "`id` is neither"),
    ] {
        let error = service(yaml).err().unwrap();
        assert!(error.contains(expected), "{error}");
    }
}

#[test]
fn no_spelling_of_a_write_is_a_read() {
    let words: [&[u8]; 12] =
        [b"/", b"..", b"%2e", b"%2F", b"%25", b"%5c", b";", b"?", b"#", b"%20", b".json", b"%00"];
    let seeds = ["admin/wipe", "oauth/token", "a/../admin/%77ipe?b=c"].map(Vec::from).into();
    Target { name: "routes", iterations: 500, words: &words, seeds, structure: None }.run(
        |bytes| {
            let line = format!("GET /{}", String::from_utf8_lossy(bytes));
            let Some(request) = request(&line, "", "") else { return "not HTTP".into() };
            if let Ok(Plan::Read(sent)) = plan(&request) {
                // This is how a very lenient server would read it.
                let decode =
                    |text: &str| percent_decode_str(text).decode_utf8_lossy().to_lowercase();
                let path = decode(&decode(url(&sent).path()));
                let parts = path.split(['/', '\\']).filter(|part| !part.is_empty());
                let parts: Vec<_> =
                    parts.map(|part| part.trim().trim_end_matches(".json")).collect();
                assert!(!matches!(parts[..], ["admin", "wipe"] | ["oauth", ..]), "{path}");
                assert!(!path.split('/').any(|part| part == ".."), "{path}");
            }
            verdict(&request)
        },
    );
}

#[test]
fn forms_are_refused_or_lose_nothing() {
    let words: [&[u8]; 10] = [b"&", b"=", b"[", b"]", b"[]", b"[0]", b"%5B", b"%", b"+", b";"];
    let seeds = ["a=1&b[c]=%C3%A9", "i[0][p]=x&i[1][p]=y&e[]=1&e[]=2"].map(Vec::from).into();
    Target { name: "forms", iterations: 500, words: &words, seeds, structure: None }.run(|bytes| {
        let checked = form::decode(bytes).and_then(|pairs| {
            for text in [bytes, form::encode(&pairs).as_bytes()] {
                assert_eq!(Vec::from_iter(form_urlencoded::parse(text).into_owned()), pairs);
            }
            assert_eq!(form::flatten(form::nest(&pairs)?, &[]).unwrap().len(), pairs.len());
            Ok(format!("{} fields", pairs.len().min(8)))
        });
        checked.unwrap_or_else(|why| shape(&why))
    });
}

const TEXT: &str = "[ -~é\n]{0,8}";

fn bodies() -> impl Strategy<Value = Value> {
    let object = |inner| {
        prop::collection::btree_map("[a-c][a-c&=;+% ]{0,3}", inner, 1..4).prop_map(Value::from_iter)
    };
    let nested = TEXT.prop_map(Value::from).prop_recursive(3, 12, 3, move |inner| {
        prop_oneof![prop::collection::vec(inner.clone(), 1..4).prop_map(Value::from), object(inner)]
    });
    object(nested.boxed())
}

/// The fields that a client of Stripe sends for a value.
fn fields(name: &str, value: &Value) -> Vec<(String, String)> {
    let below = |key: &str| if name.is_empty() { key.to_owned() } else { format!("{name}[{key}]") };
    match value {
        Value::Object(members) => {
            members.iter().flat_map(|(key, one)| fields(&below(key), one)).collect()
        }
        Value::Array(items) => items
            .iter()
            .enumerate()
            .flat_map(|(at, one)| fields(&below(&at.to_string()), one))
            .collect(),
        text => vec![(name.to_owned(), text.as_str().unwrap().to_owned())],
    }
}

proptest! {
    /// The outgoing request is read with another library than the proxy's.
    #[test]
    fn rules_see_what_the_service_receives(
        body in bodies(),
        is_form in any::<bool>(),
        charge in "c[a-z?#&+;: é]{0,5}",
        note in TEXT,
        account in "[a-z]{1,5}",
    ) {
        let escape = |text: &str| utf8_percent_encode(text, NON_ALPHANUMERIC).to_string();
        let line = format!("POST /charges/{}?note={}", escape(&charge), escape(&note));
        let mut encoder = form_urlencoded::Serializer::new(String::new());
        let as_form = encoder.extend_pairs(fields("", &body)).finish().replace("%3B", ";");
        let (kind, text) = if is_form { (FORM, as_form) } else { (JSON, body.to_string()) };
        let mut request = request(&line, kind, &text).unwrap();
        for name in ["account", "traceparent", "user-agent"] {
            request.headers_mut().insert(name, account.parse().unwrap());
        }
        let write = write(&request);
        let mut payload = body.clone();
        payload["charge"] = json!(charge);
        prop_assert_eq!(&serde_json::from_str::<Value>(write.payload.get()).unwrap(), &payload);
        let seen = &write.metadata["http"];
        prop_assert_eq!(&seen["headers"], &json!({ "account": account, "content-type": kind }));
        for sent in [write.outgoing.clone(), write.revised(&payload).unwrap()] {
            let url = url(&sent);
            let path = percent_decode_str(url.path()).decode_utf8_lossy();
            prop_assert_eq!(path, format!("/charges/{charge}"));
            prop_assert_eq!(&seen["method"], &json!(sent.method));
            prop_assert_eq!(&seen["path"], &json!(url.path()));
            prop_assert_eq!(&seen["query"], &Value::from_iter(url.query_pairs()));
            prop_assert_eq!(&seen["headers"], &json!(sent.headers));
            if is_form {
                // Some servers also divide a form at semicolons.
                let parts = sent.body.split(|byte| *byte == b';');
                let received = parts.flat_map(|part| form_urlencoded::parse(part).into_owned());
                prop_assert_eq!(Vec::from_iter(received), fields("", &body));
            } else {
                prop_assert_eq!(&serde_json::from_slice::<Value>(&sent.body).unwrap(), &body);
            }
        }
    }
}
