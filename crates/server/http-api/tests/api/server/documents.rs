//! Documents that must not drift: the OpenAPI document and the page of limits.

use crate::support::TestApi;

/// What programs written against a release rely on.
const RELEASED: &str = include_str!("../../../../../../tests/fixtures/released/interface.json");
const METRICS: &str = include_str!("../../../../../support/telemetry/src/table.rs");
const LIMITS: &str = concat!(
    include_str!("../../../../../support/types/src/limits.rs"),
    include_str!("../../../../../support/types/src/limits/access.rs"),
    include_str!("../../../../../support/types/src/limits/descriptions.rs"),
    include_str!("../../../../../support/types/src/limits/backtests.rs"),
    include_str!("../../../../../support/types/src/limits/oauth.rs"),
    include_str!("../../../../../support/types/src/limits/rules.rs"),
    include_str!("../../../../../support/types/src/limits/states.rs"),
    include_str!("../../../../../support/types/src/limits/statistics.rs"),
);
const PAGE: &str = include_str!("../../../../../../docs/reference/limits.md");

#[tokio::test]
async fn nothing_that_was_released_is_gone() {
    let released: serde_json::Value = serde_json::from_str(RELEASED).unwrap();
    let names = |of: &str| -> Vec<String> { serde_json::from_value(released[of].clone()).unwrap() };
    let document = TestApi::open().await.get("/openapi.json", "").await.is(200).body;
    for route in names("routes") {
        let (method, path) = route.split_once(' ').unwrap();
        let path = path.replace("{*", "{");
        assert!(document["paths"][&path][method].is_object(), "{route}");
    }
    for code in names("errors") {
        assert!(gate::ErrorCode::ALL.iter().any(|known| known.name() == code), "{code}");
    }
    for kind in names("audit_kinds") {
        assert!(ledger::forms::audit::LeafBody::KINDS.contains(&&*kind), "{kind}");
    }
    for metric in names("metrics") {
        assert!(METRICS.contains(&format!("\"{metric}\"")), "{metric}");
    }
}

#[tokio::test]
async fn the_document_names_headers_and_every_reference_resolves() {
    let api = TestApi::open().await;
    let document = api.get("/openapi.json", "").await.is(200).body;
    // A header is documented where it has an effect.
    for (path, expected) in [
        ("/v1/namespaces", true),
        ("/v1/agents/{id}/rotate-key", true),
        ("/v1/intents/{id}/approve", true),
        ("/v1/approval-links/{token}/approve", false),
        ("/v1/policies/simulate", false),
        ("/v1/intents/batch", false),
        ("/v1/executions/claim", true),
        ("/v1/executions/{id}/heartbeat", false),
        ("/v1/cluster/remove", true),
    ] {
        let parameters = document["paths"][path]["post"]["parameters"].as_array().unwrap();
        let named = parameters.iter().any(|parameter| parameter["name"] == "Idempotency-Key");
        assert_eq!(named, expected, "{path}");
    }
    let schemas = document["components"]["schemas"].as_object().unwrap();
    let text = document.to_string();
    for reference in text.split("#/components/schemas/").skip(1) {
        let name = reference.split('"').next().unwrap();
        assert!(schemas.contains_key(name), "{name}");
    }
}

#[test]
fn the_page_of_limits_says_what_the_code_says() {
    let mut shown = 0;
    for row in PAGE.lines().filter(|line| line.starts_with("| `")) {
        let cells: Vec<&str> = row.trim_matches('|').split('|').map(str::trim).collect();
        let (name, value) = (cells[0].trim_matches('`'), cells[1].replace(',', ""));
        assert_eq!(value_of(name), value.parse::<u128>().unwrap(), "{name}");
        shown += 1;
    }
    assert!(shown > 50, "{shown}");
}

/// The value of a constant as its product is written.
fn value_of(name: &str) -> u128 {
    let start = format!("pub const {name}:");
    let line = LIMITS.lines().find(|line| line.starts_with(&start)).expect("the limit is there");
    let product = line.split_once('=').expect("a limit has a value").1.trim_end_matches(';');
    if let Some(bits) = product.trim().strip_prefix("(1 << ") {
        let bits: u32 = bits.split(')').next().unwrap().parse().unwrap();
        return (1 << bits) - 1;
    }
    product
        .split('*')
        .map(|factor| factor.trim().replace('_', "").parse::<u128>().unwrap())
        .product()
}
