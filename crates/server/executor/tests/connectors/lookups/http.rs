//! Look-ups over HTTP: what is requested, what an answer means, and how connections are used.

use std::sync::Arc;
use std::time::Duration;

use executor::lookups::Lookups;
use executor::{Context, Pools};
use futures::future::join_all;
use outbound::{AddressRule, Client, Roots, Secrets};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::{TcpListener, TcpStream};
use types::Incomplete::{Cached, FirstPage, Html404};
use types::LookupSource::{self, Record};
use types::limits::{LOOKUP_ANSWER_BYTES_MAX, LOOKUP_PAGES_MAX};
use types::{LookupOptions, LookupRequest};

use super::{PASSING, asker, assert_fails, destination, request, shown};
use crate::http::support::{Bench, CANARY, answer, request_of};

const PLAIN: &str = "kind: http\nurl: BASE/orders\n";
const BY_ID: &str = "kind: http\nurl: BASE/orders/{{ id }}.json?full=1\n";
const REST: &str =
    "kind: rest\nread: {url: 'BASE/orders/{{ record.id }}'}\nwrite: {url: 'BASE/other'}\n";
const WITH_TOKEN: &str =
    "kind: http\nurl: BASE\nheaders: {Authorization: 'Bearer ${secret:token}'}\n";

struct Shop {
    lookups: Lookups,
    pools: Arc<Pools>,
    listener: TcpListener,
    base: String,
    _secrets: tempfile::TempDir,
}

impl Shop {
    async fn new() -> Self {
        let Bench { listener, base, context, folder, .. } = Bench::new().await;
        let (pools, lookups) = (context.pools.clone(), Lookups::new(Arc::new(context)));
        Self { lookups, pools, listener: listener.unwrap(), base, _secrets: folder }
    }

    async fn read(&self, yaml: &str, source: LookupSource, keys: &[&str]) -> String {
        let destination = destination(&yaml.replace("BASE", &self.base));
        shown(self.lookups.read("default", &destination, &request(source, keys), asker()).await)
    }

    /// Reads order 7 while the shop gives these answers; returns the result and the requests.
    async fn exchange(&self, options: LookupOptions, answers: &[Vec<u8>]) -> (String, Vec<String>) {
        let destination = destination(&WITH_TOKEN.replace("BASE", &self.base));
        let request = LookupRequest { options, ..request(Record, &["7"]) };
        let mut sent = Vec::new();
        let server = async {
            for answer in answers {
                sent.push(self.accept(answer).await.1);
            }
            self.accept(b"").await.1
        };
        let result = tokio::select! {
            result = self.lookups.read("default", &destination, &request, asker()) => result,
            extra = server => panic!("one request too many: {extra}"),
        };
        (shown(result), sent)
    }

    /// Answers the first request of a new connection.
    async fn accept(&self, answer: &[u8]) -> (TcpStream, String) {
        let accepted = tokio::time::timeout(crate::DEADLINE, self.listener.accept());
        let (mut stream, _) = accepted.await.expect("nobody connected").unwrap();
        let request = respond(&mut stream, answer).await;
        (stream, request)
    }

    fn assert_no_new_connection(&self) {
        let mut context = std::task::Context::from_waker(std::task::Waker::noop());
        assert!(self.listener.poll_accept(&mut context).is_pending());
    }
}

async fn respond(stream: &mut TcpStream, answer: &[u8]) -> String {
    let request = request_of(stream).await;
    // The client may close the connection within a long answer.
    let _ = stream.write_all(answer).await;
    request
}

fn path(text: &str) -> LookupSource {
    LookupSource::Path(text.split("<>").map(str::to_owned).collect())
}

#[tokio::test]
#[rustfmt::skip]
async fn a_key_stays_a_value_below_the_destinations_url() {
    let writable = "kind: http\nrequest: {url: 'BASE/v1/?tenant=a', method: PUT}\n";
    let cases: [(&str, LookupSource, &[&str], &str); 16] = [
        (PLAIN,    Record,                 &["7"],               "/orders/7"),
        (PLAIN,    Record,                 &["a/b"],             "/orders/a%2Fb"),
        (PLAIN,    Record,                 &["a?x=1"],           "/orders/a%3Fx%3D1"),
        (PLAIN,    Record,                 &["a#b"],             "/orders/a%23b"),
        (PLAIN,    Record,                 &["%2e%2e"],          "/orders/%252e%252e"),
        (PLAIN,    Record,                 &["é \r\n"],          "/orders/%C3%A9%20%0D%0A"),
        (PLAIN,    Record,                 &["${secret:token}"], "/orders/%24%7Bsecret%3Atoken%7D"),
        (PLAIN,    Record,                 &["{{7}}"],           "/orders/%7B%7B7%7D%7D"),
        (PLAIN,    path("/<>/on/<>"),      &["A1", "2024-05"],   "/orders/A1/on/2024-05"),
        (PLAIN,    path("?$q=<>"),         &["a&b=c"],           "/orders?$q=a%26b%3Dc"),
        (PLAIN,    path("/${secret:a}"),   &[],                  "/orders/$%7Bsecret:a%7D"),
        (BY_ID,    Record,                 &["a/b"],             "/orders/a%2Fb.json?full=1"),
        (BY_ID,    path("/<>/items"),      &["7"],               "/orders/7/items?full=1"),
        (REST,     Record,                 &["a?b"],             "/orders/a%3Fb"),
        (REST,     path("/<>/items"),      &["7"],               "/orders/7/items"),
        (writable, path("users?mail=<>"),  &["a@b"],             "/v1/users?tenant=a&mail=a%40b"),
    ];
    let (shop, ok) = (Shop::new().await, answer(200, "{}"));
    for (yaml, source, keys, expected) in cases {
        let (result, (_, sent)) = tokio::join!(shop.read(yaml, source, keys), shop.accept(&ok));
        assert_eq!(result, "{}");
        assert!(sent.starts_with(&format!("GET {expected} HTTP/1.1\r\n")), "{expected}: {sent}");
        assert!(sent.contains("accept: application/json\r\n"), "{sent}");
        assert!(sent.ends_with("\r\n\r\n") && !sent.contains("content-length"), "{sent}");
    }
}

#[tokio::test]
#[rustfmt::skip]
async fn what_cannot_be_asked_safely_is_not_sent() {
    let shop = Shop::new().await;
    for key in ["", ".", "..", "../admin", "a/../b", "..\\admin"] {
        for (yaml, source) in [(PLAIN, Record), (BY_ID, Record), (REST, path("/<>/items"))] {
            assert_fails(&shop.read(yaml, source, &[key]).await, "a key");
        }
    }
    let secret = |name| WITH_TOKEN.replace("token", name);
    let (missing, elsewhere) = (secret("missing"), secret("elsewhere"));
    let of_intent = "kind: http\nrequest: {url: 'BASE/{{ payload.id }}'}\n";
    let header = "kind: http\nrequest: {url: BASE, headers: {X-Id: '{{ intent.id }}'}}\n";
    let search = REST.replace("read: {", "read: {body: all, ");
    let cases = [
        (PLAIN,          path("/../<>"),                  "`..`"),
        (PLAIN,          path("/%<>"),                    "write `%25`"),
        (PLAIN,          path("/<>/<>"),                  "takes 2 key(s), but got 1"),
        (PLAIN,          LookupSource::Row("x".into()),   "needs a PostgreSQL destination"),
        (of_intent,      Record,                          "url needs `payload.id`"),
        (header,         Record,                          "header `X-Id` needs `intent.id`"),
        (&search,        Record,                          "is not a GET"),
        (&missing,       Record,                          "secret_unavailable"),
        (&elsewhere,     Record,                          "secret_not_permitted"),
        ("kind: worker", Record,                          "kind worker cannot be read"),
    ];
    for (yaml, source, reason) in cases {
        assert_fails(&shop.read(yaml, source, &["2f"]).await, reason);
    }
    let client = Client::new(AddressRule::new(&[""; 0]).unwrap(), Roots::none());
    let context = Arc::new(Context::new(client, Secrets::default()));
    let shop = Shop { lookups: Lookups::new(context), ..shop };
    assert_fails(&shop.read(PLAIN, Record, &["7"]).await, "does not let it connect");
    shop.assert_no_new_connection();
}

#[tokio::test]
async fn outages_are_passing_faults_and_wrong_answers_are_not() {
    let shop = Shop::new().await;
    let passing = [401, 408, 425, 429, 500, 503].map(|status| (status, true));
    for (status, may_pass) in passing.into_iter().chain([200, 302, 400, 403].map(|it| (it, false)))
    {
        let answer = answer(status, "no JSON");
        let (result, _) = tokio::join!(shop.read(PLAIN, Record, &["7"]), shop.accept(&answer));
        assert_eq!(result.ends_with(PASSING), may_pass, "{result}");
        shop.pools.clear();
    }
    assert_fails(
        &shop.read(&WITH_TOKEN.replace("token", "missing"), Record, &["7"]).await,
        PASSING,
    );
    let closes = async { drop(shop.accept(b"").await) };
    assert_fails(&tokio::join!(shop.read(PLAIN, Record, &["7"]), closes).0, PASSING);
}

#[tokio::test]
#[rustfmt::skip]
async fn only_200_with_json_is_a_record() {
    let text = |bytes: usize| format!("\"{}\"", "a".repeat(bytes - 2));
    let (largest, echo) = (text(LOOKUP_ANSWER_BYTES_MAX), format!("[\"{CANARY}\"]"));
    let cases = [
        (answer(200, "{\"total\": 1.10}"),                 Ok("{\"total\": 1.10}")),
        (answer(200, "\u{feff}[]"),                        Ok("[]")),
        (answer(200, &largest),                            Ok(largest.as_str())),
        (answer(200, &echo),                               Ok("[\"[secret]\"]")),
        (answer(200, "[\"canary-4711\\/\\u00e9\"]"),       Ok("[\"[secret]\"]")),
        (answer(404, "{}"),                                Ok("not found")),
        (answer(410, ""),                                  Ok("not found")),
        (answer(200, &text(LOOKUP_ANSWER_BYTES_MAX + 1)),  Err("larger than 262144 bytes")),
        (answer(200, &format!("<html>{CANARY}")),          Err("a web page")),
        (answer(200, ""),                                  Err("not JSON")),
        (answer(204, ""),                                  Err("204 No Content")),
        (answer(302, "{}"),                                Err("redirects are not followed")),
        (answer(401, "{}"),                                Err("401 Unauthorized")),
        (answer(503, "{}"),                                Err("503 Service Unavailable")),
        (Vec::new(),                                       Err("the answer was lost")),
    ];
    let shop = Shop::new().await;
    for (answer, expected) in cases {
        let server = async { shop.accept(&answer).await.1 };
        let (result, sent) = tokio::join!(shop.read(WITH_TOKEN, Record, &["7"]), server);
        assert!(sent.contains(&format!("authorization: Bearer {CANARY}\r\n")), "{sent}");
        assert!(!result.contains("canary"), "{result}");
        match expected {
            Ok(expected) => assert_eq!(result, expected),
            Err(reason) => assert_fails(&result, reason),
        }
    }
}

#[tokio::test]
async fn an_endless_answer_is_read_only_up_to_the_limit() {
    let shop = Shop::new().await;
    let start = format!("HTTP/1.1 200 OK\r\n\r\n[{}", " ".repeat(LOOKUP_ANSWER_BYTES_MAX));
    let (result, _open) =
        tokio::join!(shop.read(PLAIN, Record, &["7"]), shop.accept(start.as_bytes()));
    assert_fails(&result, "larger than");
}

#[tokio::test]
async fn reads_share_a_connection_until_either_side_closes_it() {
    let (shop, ok) = (Shop::new().await, answer(200, "1"));
    let yaml = format!("{PLAIN}concurrency: 1\n");
    let read = || shop.read(&yaml, Record, &["7"]);
    let server = async {
        let (mut stream, _) = shop.accept(&ok).await;
        respond(&mut stream, &ok).await;
        // The third request arrives just as the target closes the connection.
        respond(&mut stream, b"").await;
        shop.assert_no_new_connection();
        drop(stream);
        shop.accept(&ok).await.0
    };
    let (results, mut stream) = tokio::join!(join_all([read(), read(), read()]), server);
    assert_eq!(results, ["1"; 3]);
    shop.pools.close_idle(Duration::from_secs(600));
    assert_eq!(tokio::join!(read(), respond(&mut stream, &ok)).0, "1");
    shop.pools.close_idle(Duration::ZERO);
    assert_eq!(stream.read(&mut [0]).await.unwrap(), 0);
}

#[tokio::test]
async fn a_dropped_read_closes_its_connection_and_frees_its_slot() {
    let (shop, ok) = (Shop::new().await, answer(200, "2"));
    let yaml = format!("{PLAIN}concurrency: 1\n");
    let (mut silent, _) = tokio::select! {
        result = shop.read(&yaml, Record, &["1"]) => panic!("{result}"),
        accepted = shop.accept(b"") => accepted,
    };
    assert_eq!(silent.read(&mut [0]).await.unwrap(), 0);
    assert_eq!(tokio::join!(shop.read(&yaml, Record, &["2"]), shop.accept(&ok)).0, "2");
}

#[test]
#[rustfmt::skip]
fn a_read_only_document_has_no_intent_to_fill_its_templates() {
    let cases = [
        ("url: 'https://a/{{ payload.id }}'",           "url: there is no variable `payload`"),
        ("url: https://a\nheaders: {X-A: '{{ id }}'}",  "headers.X-A: a look-up has no variable"),
    ];
    for (keys, expected) in cases {
        let yaml = format!("kind: http\n{keys}\n");
        let destination = documents::destination("a", yaml.as_bytes()).unwrap();
        let why = executor::connectors::check(&destination).unwrap_err();
        assert!(why.starts_with(expected), "{why}");
    }
}

fn with_header(status: u16, header: &str, body: &str) -> Vec<u8> {
    format!("HTTP/1.1 {status} X\r\nConnection: close\r\n{header}\r\n\r\n{body}").into_bytes()
}

fn page(next: &str, body: &str) -> Vec<u8> {
    with_header(200, &format!("Link: <{next}>; rel=\"next\""), body)
}

#[tokio::test]
#[rustfmt::skip]
async fn an_incomplete_answer_fails_unless_its_sign_is_accepted() {
    let (json, html) = ("Content-Type: application/json", "Content-Type: text/html");
    let cases = [
        (200, "Link: </a>; rel=prev, </b?c=1,2>; REL=\"last Next\"", "[]", Some(FirstPage)),
        (200, "Link: </a>; rel=prev\r\nLink: </é>; rel=next",        "[]", Some(FirstPage)),
        (200, "Link: </next>; title=\"a; rel=next\"; rel=prev",      "[]", None),
        (200, "Content-Range: 0-0/2", "[1]",                               Some(FirstPage)),
        (200, "X-Total-Count: 1",     "[1]",                               None),
        (200, json, r#"{"data": [], "has_more": true}"#,                   Some(FirstPage)),
        (200, json, r#"{"value": [], "@odata.nextLink": "a"}"#,            Some(FirstPage)),
        (200, json, r#"{"all": [], "paging": {"next": {"after": "1"}}}"#,  Some(FirstPage)),
        (200, json, r#"{"data": [], "has_more": false, "next_url": ""}"#,  None),
        (200, json, r#"{"tags": [], "next": "ship", "next_payment": 5}"#,  None),
        (404, html, "<h1>No such site</h1>",                               Some(Html404)),
        (410, json, "<HTML>",                                              Some(Html404)),
        (404, html, "{}",                                                  None),
        (200, "Age: 6", "{}",                                              Some(Cached)),
        (404, "Age: 6", "{}",                                              Some(Cached)),
        (200, "Age: 5", "{}",                                              None),
        (200, "Warning: 110 - \"stale\"", "{}",                            Some(Cached)),
    ];
    let shop = Shop::new().await;
    for (status, header, body, sign) in cases {
        let answers = [with_header(status, header, body)];
        if let Some(sign) = sign {
            assert_fails(&shop.exchange(LookupOptions::default(), &answers).await.0, sign.name());
        }
        let options = LookupOptions { accepted: Vec::from_iter(sign), follows_links: false };
        let (result, sent) = shop.exchange(options, &answers).await;
        assert_eq!(result, if status == 200 { body } else { "not found" }, "{header}");
        assert_eq!(sent[0].contains("cache-control: no-cache"), sign != Some(Cached));
    }
}

#[tokio::test]
async fn links_are_followed_within_the_origin_and_the_limits() {
    let (shop, other) = (Shop::new().await, Shop::new().await);
    let follow = || LookupOptions { follows_links: true, ..LookupOptions::default() };
    let third = format!("{}/7?p=${{secret:token}}", shop.base);
    let pages = [page("?p=2", "[1.10]"), page(&third, "[2]"), answer(200, "[3]")];
    let (result, sent) = shop.exchange(follow(), &pages).await;
    assert_eq!(result, "[1.10,2,3]");
    assert!(sent[1].starts_with("GET /7?p=2 ") && sent[1].contains(CANARY), "{}", sent[1]);
    assert!(sent[2].starts_with("GET /7?p=${secret:token} "), "{}", sent[2]);
    let pages = [page("/8", r#"{"a": [1]}"#), answer(200, r#"{"a": [2]}"#)];
    assert_eq!(shop.exchange(follow(), &pages).await.0, r#"{"a":[1,2]}"#);

    let half = format!("[\"{}\"]", "a".repeat(LOOKUP_ANSWER_BYTES_MAX / 2));
    let cases = [
        (vec![page(&other.base, "[]")], "scheme, host and port"),
        (vec![page("/8", "[]"), answer(404, "")], "the next page answered 404"),
        (vec![page("/8", r#"{"a": [], "b": []}"#)], "cannot be joined"),
        (vec![page("/7", "[]"); LOOKUP_PAGES_MAX], "more than 20 pages"),
        (vec![page("/7", &half); 2], "larger than"),
    ];
    for (pages, reason) in cases {
        assert_fails(&shop.exchange(follow(), &pages).await.0, reason);
    }
    other.assert_no_new_connection();
}

#[tokio::test]
async fn retry_after_is_retried_once_or_pauses_the_destination() {
    let (shop, plain) = (Shop::new().await, LookupOptions::default);
    let busy = |seconds: u64| with_header(429, &format!("Retry-After: {seconds}"), "");
    assert_eq!(shop.exchange(plain(), &[busy(0), answer(200, "1")]).await.0, "1");
    assert_fails(&shop.exchange(plain(), &[busy(0), busy(0)]).await.0, "429");
    assert_fails(&shop.exchange(plain(), &[busy(u64::MAX)]).await.0, "Retry-After");
    shop.pools.close_idle(Duration::ZERO);
    assert_fails(&shop.exchange(plain(), &[]).await.0, "Retry-After");
}

/// Releases accept this, although they refuse a plain `{{ id }}` in a header.
#[tokio::test]
async fn a_header_may_have_a_slice_of_the_id() {
    let yaml = "kind: http\nurl: BASE/orders/{{ id }}\nheaders: {X-Shard: '{{ id[:2] }}'}\n";
    let (shop, ok) = (Shop::new().await, answer(200, "{}"));
    let (result, (_, sent)) = tokio::join!(shop.read(yaml, Record, &["eu7"]), shop.accept(&ok));
    assert_eq!(result, "{}");
    assert!(sent.contains("x-shard: eu\r\n"), "{sent}");
}
