//! Look-ups over HTTP: what is requested, what an answer means, and how connections are used.

use std::time::Duration;

use executor::lookups::Lookups;
use futures::future::join_all;
use outbound::{AddressRule, Client, Roots, Secrets};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::{TcpListener, TcpStream};
use types::LookupSource::{self, Record};
use types::limits::LOOKUP_ANSWER_BYTES_MAX;

use super::{assert_fails, destination, request, shown};
use crate::http::support::{Bench, CANARY, answer, request_of};

const PLAIN: &str = "kind: http\nurl: BASE/orders\n";
const BY_ID: &str = "kind: http\nurl: BASE/orders/{{ id }}.json?full=1\n";
const REST: &str =
    "kind: rest\nread: {url: 'BASE/orders/{{ record.id }}'}\nwrite: {url: 'BASE/other'}\n";
const WITH_TOKEN: &str =
    "kind: http\nurl: BASE\nheaders: {Authorization: 'Bearer ${secret:token}'}\n";

struct Shop {
    lookups: Lookups,
    listener: TcpListener,
    base: String,
    _secrets: tempfile::TempDir,
}

impl Shop {
    async fn new() -> Self {
        let Bench { listener, base, context, folder, .. } = Bench::new().await;
        let lookups = Lookups::new(context.client, context.secrets);
        Self { lookups, listener: listener.unwrap(), base, _secrets: folder }
    }

    async fn read(&self, yaml: &str, source: LookupSource, keys: &[&str]) -> String {
        let destination = destination(&yaml.replace("BASE", &self.base));
        shown(self.lookups.read("default", &destination, &request(source, keys)).await)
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
    let shop = Shop { lookups: Lookups::new(client, Secrets::default()), ..shop };
    assert_fails(&shop.read(PLAIN, Record, &["7"]).await, "does not let it connect");
    shop.assert_no_new_connection();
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
        (answer(404, "<html>"),                            Ok("not found")),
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
    shop.lookups.close_idle(Duration::from_secs(600));
    assert_eq!(tokio::join!(read(), respond(&mut stream, &ok)).0, "1");
    shop.lookups.close_idle(Duration::ZERO);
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
