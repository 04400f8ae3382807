//! Groups, standing approvals and delegations.

use super::*;

const RULE: &str = "{all_of: [{group: sales-ops}, {group: security, count: 2}]}";

async fn group(api: &TestApi, name: &str, members: &[&(String, String)]) {
    let members: Vec<_> = members.iter().map(|(id, _)| id).collect();
    api.put(&format!("/v1/groups/{name}"), &api.admin, json!({ "members": members })).await.is(200);
}

async fn reviewers<const N: usize>(api: &TestApi) -> [(String, String); N] {
    let mut all = Vec::new();
    for number in 0..N {
        all.push(api.register(&format!("r{number}"), "reviewer").await);
    }
    all.try_into().unwrap()
}

fn in_an_hour(api: &TestApi) -> u64 {
    api.log.leader_ms() + 3_600_000
}

/// A date without a time.
fn in_three_days(api: &TestApi) -> String {
    let ms = i64::try_from(api.log.leader_ms() + 72 * 3_600_000).unwrap();
    jiff::Timestamp::from_millisecond(ms).unwrap().strftime("%F").to_string()
}

#[tokio::test]
async fn a_rule_that_nobody_can_meet_is_refused_when_it_is_loaded() {
    let api = TestApi::open().await;
    let [one, two, three] = &reviewers(&api).await;
    let refusal = async || {
        let got = api.put("/v1/policies", &api.admin, gates(RULE)).await.is(400);
        assert_eq!((got.text("error"), &got.body["line"]), ("invalid_policy", &json!(7)));
        got.text("message").to_owned()
    };
    group(&api, "sales-ops", &[one]).await;
    assert!(refusal().await.contains("no group is named `security`"));
    let second_key = json!({ "name": "laptop", "role": "reviewer", "owner": "R1" });
    let second_key = api.post("/v1/agents/register", &api.admin, second_key).await.is(201);
    let (same, auditor) =
        ((second_key.text("agent_id").into(), String::new()), api.register("a", "auditor").await);
    group(&api, "security", &[one, two, &same, &auditor]).await;
    assert!(
        refusal().await.contains("nobody can meet this rule: group `security` is 1 short of 2")
    );

    // People of the identity provider are known only once they have signed in.
    api.put("/v1/groups/security", &api.admin, json!({ "claims": ["sec"] })).await.is(200);
    api.put("/v1/policies", &api.admin, gates(RULE)).await.is(200);
    group(&api, "security", &[two, three]).await;
    api.put("/v1/policies", &api.admin, gates(RULE)).await.is(200);
    for (members, warnings) in [(json!([two.0, three.0]), 0), (json!([two.0]), 1)] {
        let put = api.put("/v1/groups/security", &api.admin, json!({ "members": members })).await;
        assert_eq!(list(&put.is(200).body, "warnings").len(), warnings);
    }
    let held = api.post("/v1/intents", &api.agent, update(1, "phone", "5")).await.is(200);
    assert_eq!(held.body["too_few_approvers"], json!({ "needed": 3, "possible": 2 }));
}

#[tokio::test]
async fn groups_are_kept_by_admins_and_checked() {
    let api = TestApi::open().await;
    let unknown = json!({ "members": ["agt_0000000000000001"] });
    for (name, key, body, status) in [
        ("a", &api.reviewer, json!({}), 403),
        ("a%20b", &api.admin, json!({}), 400),
        ("a", &api.admin, json!({ "members": ["rita"] }), 400),
        ("a", &api.admin, json!({ "member": [] }), 400),
        ("a", &api.admin, unknown, 404),
    ] {
        api.put(&format!("/v1/groups/{name}"), key, body).await.is(status);
    }
    let [one] = &reviewers(&api).await;
    group(&api, "a", &[one, one]).await;
    let expected = json!([{
        "name": "a", "members": [{ "agent_id": one.0, "name": "r0" }], "claims": [],
        "members_by_claim": [], "claims_max_age_seconds": null,
    }]);
    assert_eq!(api.get("/v1/groups", &api.auditor).await.is(200).body["groups"], expected);
    for list in ["groups", "standing-approvals", "delegations"] {
        api.get(&format!("/v1/{list}"), &api.agent).await.is(403);
    }
}

#[tokio::test]
async fn an_intent_says_who_is_needed_and_a_delegate_stands_in() {
    let api = TestApi::open().await;
    let [sales, first, second] = &reviewers(&api).await;
    group(&api, "sales-ops", &[sales]).await;
    group(&api, "security", &[first, second]).await;
    api.put("/v1/policies", &api.admin, gates(RULE)).await.is(200);
    let path = format!("/v1/intents/{}", api.submit(update(1, "phone", "5")).await);
    let approve = async |key: &str, body| api.post(&format!("{path}/approve"), key, body).await;
    assert_eq!(
        approve(&api.reviewer, json!({})).await.is(403).text("error"),
        "approval_not_needed"
    );
    approve(&sales.1, json!({})).await.is(200);
    approve(&first.1, json!({})).await.is(200);

    let rita = api.get("/v1/agents/self", &api.reviewer).await.body["id"].take();
    let new = json!({ "to": rita, "resources": ["crm.*"], "until": in_an_hour(&api) });
    let mine = async || api.get("/v1/queue/intents?mine=true", &api.reviewer).await.body;
    assert_eq!(mine().await["total"], 0);
    let delegation = api.post("/v1/delegations", &second.1, new).await.is(201);
    let approval = api.get(&path, &api.reviewer).await.body["approval"].take();
    let needs: Value = list(&approval, "needs")
        .iter()
        .map(|need| json!([need["group"], need["approved"]]))
        .collect();
    assert_eq!(
        (needs, &approval["may_approve"]),
        (json!([["sales-ops", 1], ["security", 1]]), &json!(false))
    );
    assert_eq!(approval["on_behalf_of"], json!([{ "agent_id": second.0, "name": "r2" }]));
    assert_eq!(mine().await["intents"][0]["on_behalf_of"], approval["on_behalf_of"]);
    assert_eq!(api.get(&path, &api.agent).await.body["approval"], Value::Null);

    let approved =
        approve(&api.reviewer, json!({ "on_behalf_of_principal": second.0 })).await.is(200);
    assert_eq!(
        approved.body["approvalEvidence"]["proof"]["delegation"]["delegation_id"],
        delegation.body["id"]
    );
    assert_eq!(api.get(&path, &api.agent).await.body["votes"][2]["on_behalf_of"]["name"], "r2");
}

#[tokio::test]
async fn a_standing_approval_allows_its_number_and_says_so() {
    let api = policed("2").await;
    let like = seen(&api, &api.submit(update(1, "phone", "5")).await).await;
    let new = |name: &str, value: Value| {
        let mut new = json!({
            "like": like["id"], "digest": like["digest"], "max_intents": 2,
            "until": in_an_hour(&api),
        });
        new[name] = value;
        api.post("/v1/standing-approvals", &api.reviewer, new)
    };
    for (name, value) in [
        ("until", json!("Friday")),
        ("until", json!(in_three_days(&api))),
        ("until", json!("2020-01-01T00:00:00Z")),
        ("max_intents", json!(0)),
        ("max_intents", Value::Null),
    ] {
        assert_eq!(new(name, value).await.is(400).text("field"), format!("$.{name}"));
    }
    assert_eq!(
        new("digest", json!("other")).await.is(409).text("error"),
        "approval_digest_mismatch"
    );
    let made = new("reason", json!("import")).await.is(201);
    assert_eq!((made.text("state"), &made.body["you_approved"]), ("pending", &json!(true)));
    let [second] = &reviewers(&api).await;
    let path = format!("/v1/standing-approvals/{}", made.text("id"));
    assert_eq!(
        api.post(&format!("{path}/approve"), &second.1, json!({})).await.is(200).text("state"),
        "active"
    );

    let mut phases = Vec::new();
    for (first, value) in [(2, "5"), (3, ""), (4, "6"), (5, "7")] {
        let got = api.post("/v1/intents", &api.agent, update(first, "phone", value)).await.is(200);
        assert_eq!(
            got.body["standingApprovalId"] == made.body["id"],
            got.text("phase") == "allowed"
        );
        phases.push(got.text("phase").to_owned());
    }
    assert_eq!(phases, ["allowed", "held", "allowed", "held"]);
    let stored =
        api.get("/v1/standing-approvals", &api.auditor).await.body["standing_approvals"][0].take();
    assert_eq!((&stored["state"], &stored["used_records"]), (&json!("used_up"), &json!(4)));
    let uses =
        api.get("/v1/audit/entries?kind=standing_approval_applied", &api.auditor).await.is(200);
    let named: Vec<_> = list(&uses.body, "entries")
        .iter()
        .map(|one| &one["metadata"]["standing_approval_id"])
        .collect();
    assert_eq!(named, [&made.body["id"]; 2]);
    let late = api.post(&format!("{path}/approve"), &api.admin, json!({})).await.is(409);
    assert_eq!(late.text("error"), "standing_approval_ended");
}

#[tokio::test]
async fn a_retry_that_a_standing_approval_allowed_is_not_approved_again_unseen() {
    let api = policed("1").await;
    let id = api.submit(update(1, "phone", "5")).await;
    let like = seen(&api, &id).await;
    let new = json!({
        "like": id, "digest": like["digest"], "max_intents": 1, "until": in_an_hour(&api),
    });
    api.post("/v1/standing-approvals", &api.reviewer, new).await.is(201);
    api.submit(update(1, "phone", "5")).await;
    let single = api.post(&format!("/v1/intents/{id}/approve"), &api.reviewer, json!({})).await;
    assert_eq!(single.is(409).text("error"), "equal_intent_approved");
    let many = decide(&api, "approve", &[like]).await.is(409);
    assert_eq!(many.body["changed"][0]["code"], "equal_intent_approved");
}

#[tokio::test]
async fn a_standing_approval_is_outdated_exactly_while_it_covers_nothing() {
    let api = policed("1").await;
    let like = seen(&api, &api.submit(update(1, "phone", "5")).await).await;
    let new = json!({
        "like": like["id"], "digest": like["digest"], "max_intents": 9, "until": in_an_hour(&api),
    });
    let made = api.post("/v1/standing-approvals", &api.reviewer, new).await.is(201);
    assert_eq!(made.body["outdated"], false);
    let rules = [("1 # the same rules", false), ("2", true), ("1", false)];
    for (first, (rule, is_outdated)) in (10..).step_by(10).zip(rules) {
        api.put("/v1/policies", &api.admin, gates(rule)).await.is(200);
        if is_outdated {
            // Its intent is judged again, under the new rules.
            let path = format!("/v1/intents/{}/approve", like["id"].as_str().unwrap());
            let judged = api.post(&path, &api.reviewer, json!({})).await.is(409);
            assert_eq!(judged.text("error"), "policy_changed");
        }
        let listed = api.get("/v1/standing-approvals", &api.auditor).await.is(200).body;
        let next = api.post("/v1/intents", &api.agent, update(first, "phone", "5")).await.is(200);
        let told = (&listed["standing_approvals"][0]["outdated"], next.text("phase") == "held");
        assert_eq!(told, (&json!(is_outdated), is_outdated), "{rule}");
    }
}

#[tokio::test]
async fn rules_that_nobody_can_meet_together_or_in_time_are_refused() {
    let api = TestApi::open().await;
    let [ann, bob, eve] = &reviewers(&api).await;
    group(&api, "sales", &[ann]).await;
    group(&api, "security", &[ann, bob]).await;
    group(&api, "leads", &[eve]).await;
    let sales = "require_approvals: {group: sales}";
    let security = "require_approvals: {group: security, count: 2}";
    let escalating =
        "require_approvals: {group: sales, count: 2, escalate: {after: 4h, to: leads}}";
    let in_prod = format!("environments: {{prod: {{{sales}}}}}");
    let (together, late) = (Some("together with gates.yaml:1"), Some("only after `expires_after`"));
    for (first, second, refusal) in [
        (("resource: crm", sales), ("resource: crm", security), together),
        (("resource: crm.*", sales), ("resource: crm.deals, trigger: write", security), together),
        (("resource: crm", &in_prod), ("resource: crm", security), together),
        (("resource: crm", sales), ("resource: mail", security), None),
        (("resource: crm, trigger: a", sales), ("resource: crm, trigger: b", security), None),
        (("resource: crm", escalating), ("resource: '*'", "expires_after: 4h"), late),
        (("resource: crm", escalating), ("resource: crm", "expires_after: 5h"), None),
        (("resource: crm", escalating), ("resource: crm", sales), together),
    ] {
        let gate =
            |name, (scope, rule)| format!("{{name: {name}, {scope}, policies: [{{{rule}}}]}}");
        let gates = format!("gates: [{}, {}]", gate("a", first), gate("b", second));
        let body = json!({ "policies": { "gates": gates } });
        let got = api.put("/v1/policies", &api.admin, body).await;
        match refusal {
            Some(words) => assert!(got.is(400).text("message").contains(words), "{gates}"),
            None => _ = got.is(200),
        }
    }
    let everything = format!("gates: [{{name: a, resource: '*', policies: [{{{sales}}}]}}]");
    let body = json!({ "policies": { "gates": everything, "named": security } });
    let refused = api.put("/v1/policies", &api.admin, body).await.is(400);
    assert!(refused.text("message").contains("together with gates.yaml:1"), "{}", refused.body);

    // Without `expires_after` the agent says how long it waits.
    api.put("/v1/policies", &api.admin, gates(&escalating["require_approvals: ".len()..]))
        .await
        .is(200);
    for (seconds, too_few) in
        [(3_600, json!({ "needed": 2, "possible": 1 })), (18_000, json!(null))]
    {
        let mut intent = update(seconds, "phone", "5");
        intent["expiresIn"] = format!("{seconds}s").into();
        let held = api.post("/v1/intents", &api.agent, intent).await.is(200);
        assert_eq!(held.body["too_few_approvers"], too_few);
    }
}

#[tokio::test]
async fn an_earlier_approval_hides_no_repeat_that_a_standing_approval_allowed() {
    let api = policed("1").await;
    let oldest = seen(&api, &api.submit(update(1, "phone", "5")).await).await;
    let earlier = seen(&api, &api.submit(update(7, "phone", "5")).await).await;
    decide(&api, "approve", &[earlier]).await.is(200);
    api.log.advance_ms(1_000);
    let held = seen(&api, &api.submit(update(7, "phone", "5")).await).await;
    let new = json!({
        "like": oldest["id"], "digest": oldest["digest"], "max_intents": 1,
        "until": in_an_hour(&api),
    });
    api.post("/v1/standing-approvals", &api.reviewer, new).await.is(201);
    api.submit(update(7, "phone", "5")).await;
    let refused = decide(&api, "approve", &[oldest, held.clone()]).await.is(409);
    assert_eq!(refused.body["changed"][0]["id"], held["id"]);
}
