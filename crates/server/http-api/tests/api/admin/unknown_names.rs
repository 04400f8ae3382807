//! Channels, delegations and freezes whose resources nothing knows.

use serde_json::json;

use crate::support::TestApi;

const GATES: &str = "gates:
  - {name: refunds, resource: billing.refund, policies: [require_approval: always]}
  - {name: crm, resource: crm.*, policies: [require_approval: always]}
  - {name: all, resource: '*', policies: [require_approval: always]}
";

fn channel(resource: &str) -> String {
    format!(
        "{{kind: webhook, url: 'https://a.example', events: [held], resources: ['{resource}']}}"
    )
}

#[tokio::test]
async fn an_unknown_name_is_refused_or_reported_with_the_nearest_one() {
    let api = TestApi::policed(&[("gates", GATES)]).await;
    let destinations = json!({ "destinations": { "shop.orders": "kind: worker" } });
    api.put("/v1/destinations", &api.admin, destinations).await.is(200);
    for resource in ["crm.contacts", "mail.send"] {
        api.submit(json!({ "resource": resource, "payload": {} })).await;
    }
    let (deputy, _) = api.register("deputy", "reviewer").await;
    let cases = [
        ("*", None),
        ("billing.*", None),
        ("shop.orders", None),
        ("mail.send", None),
        ("mail.*", None),
        ("crm.deals", None),
        ("billing.refunds", Some("did you mean `billing.refund`?")),
        ("shop.order", Some("did you mean `shop.orders`?")),
        ("crm.contact", Some("did you mean `crm.contacts`?")),
        ("zebra.*", Some("first add a gate for it")),
    ];
    for (name, advice) in cases {
        let channels = json!({ "channels": { "ops": channel(name) } });
        let put = api.put("/v1/channels", &api.admin, channels).await;
        let until = api.log.leader_ms() + 3_600_000;
        let terms = json!({ "to": deputy, "resources": [name], "until": until });
        let delegated = api.post("/v1/delegations", &api.reviewer, terms).await;
        let freeze = json!({ "scope": "resource", "match": name, "reason": "incident" });
        let frozen = api.put("/v1/freezes", &api.reviewer, freeze).await.is(201);
        if let Some(advice) = advice {
            let (put, delegated) = (put.is(400), delegated.is(400));
            for said in [put.text("message"), delegated.text("message"), frozen.text("warning")] {
                assert!(said.contains(advice), "{name}: {said}");
            }
        } else {
            put.is(200);
            delegated.is(201);
            assert!(frozen.body["warning"].is_null(), "{name}: {}", frozen.body);
        }
    }
}

#[tokio::test]
async fn a_channel_is_accepted_once_it_has_a_gate_and_outlasts_that_gate() {
    let api = TestApi::open().await;
    let channels = json!({ "channels": { "ops": channel("billing.refund") } });
    api.put("/v1/channels", &api.admin, channels.clone()).await.is(400);
    for gates in [GATES.to_owned(), GATES.replace("billing.refund", "payouts")] {
        let policies = json!({ "policies": { "gates": gates } });
        api.put("/v1/policies", &api.admin, policies).await.is(200);
        api.put("/v1/channels", &api.admin, channels.clone()).await.is(200);
    }
}
