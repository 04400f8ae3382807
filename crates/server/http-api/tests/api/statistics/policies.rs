//! The rules of a version, and the history of versions.

use super::*;

const GATES: &str = "\
gates:
  - name: refunds
    resource: shop.refund
    trigger: write
    when: payload.amount > 0
    policies:
      - require_approval_when:
          if: payload.amount > 200
          message: Large refund.
      - require_approvals: 1
      - hold_after: {resource: shop.address, same: [payload.amount], within: 1h}
      - environments:
          staging:
            require_approval_when: payload.amount > 900
";

async fn rules(api: &TestApi, query: &str) -> Value {
    api.get(&format!("/v1/policy-rules?{query}"), &api.auditor).await.is(200).body
}

#[tokio::test]
async fn every_rule_is_listed_with_its_place_and_its_text() {
    let api = TestApi::policed(&[("shop", GATES), ("basic", "auto_approve_under: 10")]).await;
    let found = rules(&api, "").await;
    let show = |rule: &Value| json!([rule["line"], rule["key"], rule["environment"]]);
    let shown = |gate: &Value| json!(list(gate, "rules").iter().map(show).collect::<Vec<_>>());
    let [basic, refunds] = list(&found, "gates") else { panic!("{found}") };
    assert_eq!((&basic["kind"], &basic["file"]), (&json!("policy"), &json!("basic.yaml")));
    assert_eq!(
        shown(basic),
        json!([[1, "auto_approve_under", null], [1, "awaiting_review", null]])
    );
    let expected = json!([
        [5, "when", null],
        [7, "require_approval_when", null],
        [10, "require_approvals", null],
        [11, "hold_after", null],
        [14, "require_approval_when", "staging"],
    ]);
    assert_eq!(shown(refunds), expected);
    let source = "require_approval_when:\n  if: payload.amount > 200\n  message: Large refund.";
    assert_eq!(refunds["rules"][1]["source"], source);
    assert_eq!(
        api.get("/v1/policy-rules?version=2", &api.auditor).await.is(404).text("message"),
        "the policies have versions 1 to 1"
    );
}

#[tokio::test]
async fn ids_do_not_depend_on_lines_messages_or_shadow_mode() {
    let api = TestApi::policed(&[("shop", GATES)]).await;
    let moved =
        GATES.replace("Large", "Big").replace("    trigger", "    mode: shadow\n    trigger");
    apply(&api, json!({ "other": moved })).await;
    apply(&api, json!({ "other": moved.replace("200", "300") })).await;
    let mut ids = Vec::new();
    for version in 1..=3 {
        let found = rules(&api, &format!("version={version}")).await;
        assert_eq!(found["gates"][0]["shadow"], version > 1);
        let own = list(&found["gates"][0], "rules").iter().map(|rule| rule["id"].clone());
        ids.push(own.collect::<Vec<_>>());
    }
    assert_eq!(ids[0], ids[1]);
    let is_same: Vec<bool> = ids[1].iter().zip(&ids[2]).map(|(old, new)| old == new).collect();
    assert_eq!(is_same, [true, false, true, true, true]);
}

#[tokio::test]
async fn the_history_says_what_each_version_changed() {
    let api = TestApi::policed(&[("shop", GATES)]).await;
    let mail = shop(&["require_approval: always"]).replace("shop", "mail");
    apply(&api, json!({ "shop": format!("# Refunds\n{GATES}"), "mail": mail })).await;
    apply(&api, json!({ "shop": GATES.replace("200", "300") })).await;
    let first = api.get("/v1/policy-history?limit=2", &api.auditor).await.is(200).body;
    let rest = format!("/v1/policy-history?before={}", first["next"]);
    let rest = api.get(&rest, &api.auditor).await.is(200).body;
    assert_eq!(rest["next"], Value::Null);
    let show = |version: &Value| {
        let all = list(version, "documents").iter().chain(list(version, "gates"));
        let all: Vec<_> = all.map(|one| format!("{} {}", one["change"], one["name"])).collect();
        format!("{}: {}", version["version"], all.join(", ")).replace('"', "")
    };
    let versions = [list(&first, "versions"), list(&rest, "versions")].concat();
    let expected = [
        "3: removed mail, changed shop, removed mail, changed refunds",
        "2: added mail, changed shop, added mail",
        "1: added shop, added refunds",
    ];
    assert_eq!(versions.iter().map(show).collect::<Vec<_>>(), expected);
    assert!(versions.iter().all(|version| version["applied_by_name"].is_string()));
}

#[tokio::test]
async fn the_queue_names_the_version_and_line_of_a_rule() {
    let api = TestApi::policed(&[("a", &shop(&["require_approval: always"]))]).await;
    refund(&api, 1).await;
    apply(&api, json!({ "b": shop(&["require_approvals: 1", "require_approval: always"]) })).await;
    let queue = api.get("/v1/queue", &api.auditor).await.is(200).body;
    let rule = &queue["groups"][0]["rules"][0];
    let place = json!([rule["policy_version"], rule["file"], rule["line"]]);
    assert_eq!(place, json!([1, "a.yaml", 5]));
}
