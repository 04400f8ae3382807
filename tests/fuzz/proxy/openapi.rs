//! Service files that are written from OpenAPI documents.

use proxy::{Plan, Service, service_from_openapi};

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
