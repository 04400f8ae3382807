//! Service files that are written from OpenAPI documents.

use std::collections::BTreeSet;

use proxy::{Plan, Service, service_from_openapi};
use serde_json::{Value, json};

use crate::{JSON, request};

const DOCUMENT: &str = "
openapi: 3.0.3
servers: [{ url: 'https://{region}.shop.example/v1', variables: { region: { default: eu } } }]
components:
  parameters: { Note: { name: note, in: query } }
paths:
  /orders/{order-id}:
    get: {}
    post:
      operationId: orders/update
      parameters: [{ $ref: '#/components/parameters/Note' }]
      requestBody: { content: { application/json: {} } }
  /orders/search:
    post: { operationId: searchOrders }
  /orders/{id}:cancel:
    post:
      requestBody:
        content:
          multipart/form-data: { schema: { properties: { To: { type: array }, Text: {} } } }
  /calls/{sid}.json:
    delete: { operationId: DeleteCall }
    options: {}
";

#[test]
#[rustfmt::skip]
fn every_operation_but_get_and_head_is_a_write() {
    let file = service_from_openapi("shop", DOCUMENT).unwrap();
    assert!(file.contains("https://eu.shop.example"), "{file}");
    assert!(file.contains(r#"multipart: true, lists: ["To"]"#), "{file}");
    let service = Service::from_yaml("shop", &file).unwrap();
    let cases = [
        ("GET /v1/orders/7",           "",   "read"),
        ("HEAD /v1/orders/7",          "",   "read"),
        ("POST /v1/orders/7?note=a",   "{}", "shop.orders.update"),
        ("POST /v1/orders/search",     "{}", "shop.searchOrders"),
        ("POST /v1/orders/7:cancel",   "",   "shop.post.v1.orders.id.cancel"),
        ("DELETE /v1/calls/CA1.json",  "",   "shop.DeleteCall"),
        ("OPTIONS /v1/calls/CA1.json", "",   "shop.options.v1.calls.sid.json"),
        ("GET /v1/undocumented",       "",   "http.shop.get"),
    ];
    for (line, body, expected) in cases {
        let found = match service.plan(&request(line, JSON, body).unwrap(), false).unwrap() {
            Plan::Read(_) => "read".into(),
            Plan::Write(write) => write.resource,
        };
        assert_eq!(found, expected, "{line}");
    }
}

#[test]
fn a_document_may_be_saved_on_windows_and_mistakes_are_named() {
    let saved = format!("\u{feff}{}", DOCUMENT.replace('\n', "\r\n"));
    assert_eq!(service_from_openapi("shop", &saved), service_from_openapi("shop", DOCUMENT));
    for (text, expected) in [("{", "JSON is invalid"), ("paths: {}", "no OpenAPI document")] {
        assert!(service_from_openapi("shop", text).unwrap_err().contains(expected), "{text}");
    }
}

/// The file for a document, which is given without its version.
fn file_for(mut document: Value) -> String {
    document["openapi"] = "3.0.3".into();
    service_from_openapi("shop", &document.to_string()).unwrap()
}

fn resources(file: &str) -> Vec<&str> {
    let rests = file.lines().filter_map(|line| Some(line.split_once("resource: ")?.1));
    rests.filter_map(|rest| rest.split([' ', ',']).next()).collect()
}

#[test]
fn each_operation_has_its_own_resource_and_distinct_ones_keep_their_names() {
    let post = |id: &str| json!({ "post": { "operationId": id } });
    let long = "a".repeat(130);
    let file = file_for(json!({ "paths": {
        "/add": post("创建SKU"), "/drop": post("删除SKU"), "/kept": post("更新Order"),
        "/one": post("same"), "/two": post("same"), "/taken": post("post.one"),
        "/订单": post(""), "/退款": post(""),
        "/x": post(&format!("{long}x")), "/y": post(&format!("{long}y")),
        format!("/{long}1"): post(""), format!("/{long}2"): post(""),
    } }));
    let found = resources(&file);
    assert_eq!(BTreeSet::from_iter(&found).len(), 12, "{file}");
    for name in ["shop.post.add", "shop.post.drop", "shop.Order", "shop.post.two"] {
        assert!(found.contains(&name), "{file}");
    }
    assert!(file.contains(r#""POST /taken", resource: shop.post.one }"#), "{file}");
    assert!(!found.contains(&"shop.SKU") && !found.contains(&"shop.same"), "{file}");
}

#[test]
#[rustfmt::skip]
fn servers_are_followed_or_reported() {
    let at = |url: &str| json!([{ "url": url }]);
    let plain = json!({ "/a": { "post": {} } });
    let with = |item: Value| json!({
        "servers": at("https://a.test/v1"), "paths": { "/a": { "get": {} }, "/b": item },
    });
    let cases = [
        (json!({ "servers": at("//a.test/v1"), "paths": plain }), r#""https://a.test""#),
        (json!({ "servers": at("//a.test/v1"), "paths": plain }), "POST /v1/a"),
        (json!({ "host": "a.test", "schemes": ["http"], "paths": plain }), r#""http://a.test""#),
        (json!({ "host": "a.test", "schemes": ["http", "https"], "paths": plain }), "https://a."),
        (json!({ "host": "a.test", "schemes": ["wss"], "paths": plain }), "set `origin`"),
        (
            json!({ "host": "a.test", "paths": {
                "/a": { "get": {}, "post": { "schemes": ["http"] } },
            } }),
            r#"# Needs another service, for "http://a.test": POST "/a""#,
        ),
        (
            json!({ "paths": { "/a": { "servers": at("https://b.test"), "post": {} } } }),
            r#"origin: "https://b.test""#,
        ),
        (with(json!({ "servers": at("/v2"), "post": {} })), r#"/v2/b", resource: shop.post.v1.b"#),
        (
            with(json!({ "servers": at("/v2"), "post": { "servers": at("https://a.test/v3") } })),
            "POST /v3/b",
        ),
        (with(json!({ "post": { "servers": [] } })), "POST /v1/b"),
    ];
    for (document, expected) in cases {
        let file = file_for(document);
        assert!(file.contains(expected), "{expected} is not in:\n{file}");
    }
    let file = file_for(with(json!({ "servers": at("https://b.test"), "get": {} })));
    assert!(file.contains(r#"for "https://b.test": GET "/b""#) && !file.contains("/v1/b"));
}

#[test]
fn an_operation_that_an_earlier_route_hides_is_reported() {
    let file = file_for(json!({ "paths": { "/{a}": { "put": {} }, "/{b}/": { "put": {} } } }));
    assert!(file.contains(r#"# Counts as "PUT /{a}""#), "{file}");
}
