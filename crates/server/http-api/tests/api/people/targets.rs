//! The hosts and paths of a call in its kind: what the queue shows, and what a standing approval
//! covers.

use super::*;
use crate::old_rows::applied_at;

const STAGING: &str = "kubectl --context staging apply -f web.yaml";
const PRODUCTION: &str = "kubectl --context production apply -f web.yaml";

async fn holding_all() -> TestApi {
    let rule = "{require_approval_when: {if: 'true', message: Ask first.}}";
    let gates = format!("gates: [{{name: all, resource: '*', policies: [{rule}]}}]");
    TestApi::policed(&[("all", &gates)]).await
}

fn call(resource: &str, payload: &Value) -> Value {
    json!({ "resource": resource, "payload": payload, "metadata": { "cwd": "/srv/shop" } })
}

fn command(line: &str) -> Value {
    call("claude.Bash", &json!({ "command": line }))
}

fn patch(path: &str, line: &str) -> Value {
    let text = format!("*** Begin Patch\n*** Update File: {path}\n@@\n+{line}\n*** End Patch");
    call("codex.apply_patch", &json!({ "command": text }))
}

async fn phase(api: &TestApi, call: Value) -> String {
    api.post("/v1/intents", &api.agent, call).await.text("phase").to_owned()
}

async fn approve_like(api: &TestApi, call: Value) -> TestResponse {
    let sample = api.post("/v1/intents", &api.agent, call).await;
    let body = json!({
        "like": sample.text("intentId"), "digest": sample.text("approval_digest"),
        "max_intents": 9, "until": api.log.leader_ms() + 3_600_000,
    });
    api.post("/v1/standing-approvals", &api.reviewer, body).await
}

#[tokio::test]
async fn a_standing_approval_covers_only_the_targets_of_its_sample() {
    let api = holding_all().await;
    let write = |path, text| call("opencode.write", &json!({ "filePath": path, "content": text }));
    let reply = |path: &str| command(&format!("gh api repos/acme/{path}/replies -f body=Done"));
    let on_server = |line: &str| call("mcp.shell.run", &json!({ "command": line }));
    for (sample, same, other) in [
        (command(STAGING), command(STAGING), command(PRODUCTION)),
        (command("rm -f dev.sqlite"), command("rm /srv/shop/dev.sqlite"), command("rm -f .env")),
        (reply("shop/comments/1"), reply("shop/comments/2"), reply("blog/comments/1")),
        (write(".env.local", "a"), write(".env.local", "b"), write(".env", "a")),
        (patch("a.ts", "one"), patch("a.ts", "two"), patch("b.ts", "one")),
        (on_server(STAGING), on_server(STAGING), on_server(PRODUCTION)),
    ] {
        approve_like(&api, sample.clone()).await.is(201);
        assert_eq!(phase(&api, same).await, "allowed", "{sample}");
        assert_eq!(phase(&api, other).await, "held", "{sample}");
    }
}

#[tokio::test]
async fn the_path_of_another_tool_is_no_part_of_its_kind() {
    let api = holding_all().await;
    let write = |path| call("mcp.files.write_file", &json!({ "path": path, "content": "Hello" }));
    approve_like(&api, write("/data/notes/a.md")).await.is(201);
    assert_eq!(phase(&api, write("/data/notes/b.md")).await, "allowed");
}

#[tokio::test]
async fn a_target_that_is_not_written_out_gets_no_standing_approval() {
    let api = holding_all().await;
    let refused = approve_like(&api, command("dropdb \"$NAME\"")).await;
    assert!(refused.text("message").contains("does not show what it acts on"), "{}", refused.body);
}

#[tokio::test]
async fn an_approval_from_before_level_17_covers_what_it_covered() {
    let api = holding_all().await;
    applied_at(&api, 16, approve_like(&api, command(STAGING))).await.is(201);
    let waiting =
        applied_at(&api, 16, api.post("/v1/intents", &api.agent, command("rm a.db"))).await;
    assert_eq!(phase(&api, command(PRODUCTION)).await, "allowed");
    assert_eq!(phase(&api, command("kubectl --context staging delete pod a")).await, "held");

    // An approval that is given now has targets, even if its sample is older.
    let body = json!({
        "like": waiting.text("intentId"), "digest": waiting.text("approval_digest"),
        "max_intents": 9, "until": api.log.leader_ms() + 3_600_000,
    });
    api.post("/v1/standing-approvals", &api.reviewer, body).await.is(201);
    assert_eq!(phase(&api, command("rm ./a.db")).await, "allowed");
    assert_eq!(phase(&api, command("rm .env")).await, "held");
    decide(&api, "approve", &[seen(&api, waiting.text("intentId")).await]).await.is(200);
    let path = format!("/v1/intents/{}", waiting.text("intentId"));
    assert_eq!(api.get(&path, &api.auditor).await.text("phase"), "allowed");
}

#[tokio::test]
async fn reviewers_see_the_targets_of_a_kind_and_a_patch_as_a_patch() {
    let api = holding_all().await;
    for line in [STAGING, STAGING, PRODUCTION] {
        api.submit(command(line)).await;
    }
    let queue = api.get("/v1/queue", &api.reviewer).await.is(200).body;
    let shown = |kind: &Value| json!([kind["count"], kind["operations"]]);
    let shown: Value = list(&queue, "groups").iter().map(shown).collect();
    let on = |host: &str| format!("kubectl apply -f web.yaml, host {host}, directory /srv/shop");
    assert_eq!(shown, json!([[2, [on("staging")]], [1, [on("production")]]]));

    let sent = api.post("/v1/intents", &api.agent, patch("a.ts", "one")).await;
    let intent = api.get(&format!("/v1/intents/{}", sent.text("intentId")), &api.reviewer).await;
    assert_eq!(intent.text("title"), "Apply a patch: edit a.ts");
    assert_eq!(intent.body["view"]["parts"], json!({ "patch": "/command" }));
}
