//! Documents that must not drift: the OpenAPI document, the page of limits, the error pages.

use std::collections::BTreeSet;

use crate::support::TestApi;

/// What programs written against the first release rely on.
const RELEASED: &str = include_str!("../../../../../tests/fixtures/released/interface.json");
const METRICS: &str = include_str!("../../../../telemetry/src/table.rs");
const LIMITS: &str = concat!(
    include_str!("../../../../types/src/limits.rs"),
    include_str!("../../../../types/src/limits/access.rs"),
    include_str!("../../../../types/src/limits/descriptions.rs"),
    include_str!("../../../../types/src/limits/oauth.rs"),
    include_str!("../../../../types/src/limits/rules.rs"),
);
const PAGE: &str = include_str!("../../../../../docs/limits.md");

#[tokio::test]
async fn nothing_of_the_first_release_is_gone() {
    let released: serde_json::Value = serde_json::from_str(RELEASED).unwrap();
    let names = |of: &str| -> Vec<String> { serde_json::from_value(released[of].clone()).unwrap() };
    let document = TestApi::open().await.get("/openapi.json", "").await.is(200).body;
    for route in names("routes") {
        let (method, path) = route.split_once(' ').unwrap();
        let path = path.replace("{*", "{");
        assert!(document["paths"][&path][method].is_object(), "{route}");
    }
    for code in names("errors") {
        assert!(gate::CODES.contains(&&*code), "{code}");
    }
    for kind in names("audit_kinds") {
        assert!(ledger::LeafBody::KINDS.contains(&&*kind), "{kind}");
    }
    for metric in names("metrics") {
        assert!(METRICS.contains(&format!("\"{metric}\"")), "{metric}");
    }
}

#[tokio::test]
async fn every_route_is_in_the_document_and_every_reference_resolves() {
    let api = TestApi::open().await;
    let document = api.get("/openapi.json", "").await.is(200).body;
    let listed: BTreeSet<String> = document["paths"]
        .as_object()
        .unwrap()
        .iter()
        .flat_map(|(path, methods)| {
            methods.as_object().unwrap().keys().map(move |method| format!("{method} {path}"))
        })
        .collect();
    #[rustfmt::skip]
    let expected = [
        "delete /v1/channels/{name}", "delete /v1/destinations/{name}",
        "delete /v1/policies/{id}", "get /", "get /ui/{file}",
        "get /.well-known/gate", "get /health", "get /livez",
        "get /openapi.json", "get /readyz", "get /v1/agents", "get /v1/agents/{id}",
        "get /v1/audit/checkpoint", "get /v1/audit/entries", "get /v1/audit/{id}",
        "get /v1/audit/export", "get /v1/audit/keys", "get /v1/audit/log/checkpoint",
        "get /v1/audit/log/tile/{tile}", "get /v1/audit/proof/consistency",
        "get /v1/audit/proof/inclusion", "get /v1/intents/{id}/receipt",
        "get /v1/channels",
        "get /v1/channels/{name}", "get /v1/cluster", "get /v1/destinations",
        "get /v1/destinations/{name}", "get /v1/approval-links/{token}",
        "get /v1/executions/{id}", "get /v1/freezes", "get /v1/freezes/{id}", "get /v1/intents",
        "post /v1/freezes/{id}/unfreeze", "put /v1/freezes", "get /v1/legal-holds",
        "get /v1/budgets", "get /v1/quotas", "put /v1/quotas", "get /v1/agents/top",
        "put /v1/legal-holds", "post /v1/legal-holds/{id}/lift",
        "get /v1/intents/{id}", "get /v1/intents/{id}/approval-link",
        "post /v1/intents/{id}/approval-link",
        "get /v1/intents/{id}/audit", "get /v1/intents/{id}/decision",
        "get /v1/intents/{id}/diff", "post /v1/intents/{id}/preview",
        "post /v1/intents/{id}/rollback", "post /v1/intents/{id}/redact",
        "get /v1/metrics", "get /v1/namespaces", "get /v1/nonce",
        "get /v1/policies", "get /v1/policies/{id}",
        "get /v1/policies/{id}/versions", "get /v1/proposals", "get /v1/proposals/{id}",
        "post /v1/agents/register", "post /v1/agents/{id}/resume", "post /v1/agents/{id}/revoke",
        "post /v1/agents/{id}/role", "post /v1/agents/{id}/rotate-key",
        "post /v1/agents/{id}/suspend",
        "post /v1/cluster/backup", "post /v1/cluster/demote", "post /v1/cluster/join-token",
        "post /v1/cluster/promote", "post /v1/cluster/raise-level", "post /v1/cluster/remove",
        "post /v1/cluster/transfer-leader",
        "post /v1/approval-links/{token}/approve",
        "post /v1/approval-links/{token}/reject", "post /v1/approve",
        "post /v1/executions/claim", "post /v1/executions/{id}/heartbeat",
        "post /v1/executions/{id}/report", "post /v1/intents",
        "post /v1/intents/batch", "get /v1/changes", "get /v1/changes/stream",
        "post /v1/intents/{id}/revise", "get /v1/intents/{id}/revisions/{revision}",
        "post /v1/intents/{id}/approve", "post /v1/intents/{id}/cancel",
        "post /v1/intents/{id}/cancel-approval",
        "post /v1/intents/{id}/execute", "post /v1/intents/{id}/reject",
        "post /v1/intents/{id}/resolve", "post /v1/namespaces", "post /v1/policies/simulate",
        "post /v1/propose", "post /v1/reject", "post /v1/webhooks/register",
        "get /v1/channels/{name}/deliveries", "put /v1/channels", "put /v1/channels/{name}",
        "put /v1/destinations", "put /v1/destinations/{name}", "put /v1/policies",
        "put /v1/policies/{id}", "post /v1/slack/{namespace}/interactions",
        "get /v1/sinks", "get /v1/sinks/{name}", "put /v1/sinks", "put /v1/sinks/{name}",
        "delete /v1/sinks/{name}", "get /v1/audit/stream", "delete /v1/namespaces/{name}",
        "get /v1/people", "post /v1/sessions/backchannel-logout",
        "post /v1/refused-sign-ins/redact",
        "get /v1/sign-in", "post /v1/sign-in", "post /v1/sessions", "delete /v1/sessions/current",
        "get /ui/{file}/{name}", "get /v1/nodes", "get /v1/queue", "get /v1/queue/intents",
        "post /v1/decisions", "get /v1/groups", "put /v1/groups/{name}", "delete /v1/groups/{name}",
        "get /v1/standing-approvals", "post /v1/standing-approvals",
        "post /v1/standing-approvals/{id}/approve", "post /v1/standing-approvals/{id}/revoke",
        "get /v1/delegations", "post /v1/delegations", "post /v1/delegations/{id}/revoke",
    ];
    assert_eq!(listed, expected.map(str::to_owned).into());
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

#[test]
fn every_code_has_an_entry_that_says_what_to_do() {
    let page = include_str!("../../../../../docs/errors/README.md");
    let entries = page.split("\n## ").skip(1).map(|entry| entry.split_once('\n').unwrap());
    let entries: std::collections::BTreeMap<&str, &str> = entries.collect();
    let codes: BTreeSet<&str> = gate::CODES.iter().copied().collect();
    assert!(entries.keys().eq(&codes), "{:?} are not {codes:?}", entries.keys());
    for (code, entry) in entries {
        assert!(entry.contains("\nStatus ") && entry.contains("\n- "), "{code}: {entry}");
    }
}
