//! The actions of each agent's tools, and their targets.

use serde_json::{Value, json};

use super::{Action, Tool, variable};

fn actions(resource: &str, payload: &Value) -> Result<Vec<Action>, String> {
    Tool::find(resource, payload).unwrap().actions(
        payload,
        Some(&json!({ "cwd": "/srv/shop" })),
        None,
    )
}

fn described(resource: &str, payload: &Value) -> String {
    let all = actions(resource, payload).unwrap();
    all.iter().map(Action::to_string).collect::<Vec<_>>().join("; ")
}

fn patch(body: &str) -> String {
    format!("*** Begin Patch\n{body}\n*** End Patch\n")
}

#[test]
#[rustfmt::skip]
fn every_tool_lists_the_files_that_it_changes() {
    let moved = patch("*** Update File: a\n*** Move to: ../b\n@@\n-x\n+y\n*** End of File");
    let through_shell = format!("cd web && apply_patch <<'E'\n{}E", patch("*** Delete File: a"));
    for (resource, payload, expected) in [
        ("claude.Bash", json!({ "command": "rm a", "cwd": "/b" }), "rm, delete /srv/shop/a"),
        ("ci.codex.Bash", json!({ "command": ["rm", "a"] }), "rm, delete /srv/shop/a"),
        ("gemini.run_shell_command", json!({ "command": "rm a", "dir_path": "web" }),
            "rm, delete /srv/shop/web/a"),
        ("opencode.bash", json!({ "command": "rm a", "workdir": "/etc" }), "rm, delete /etc/a"),
        ("team.Write", json!({ "file_path": "/a/../b" }), "overwrite /b"),
        ("claude.NotebookEdit", json!({ "notebook_path": "/a", "file_path": "/b" }), "edit /a"),
        ("gemini.write_file", json!({ "file_path": "{a,b}" }), "overwrite /srv/shop/{a,b}"),
        ("gemini.replace", json!({ "file_path": "a", "old_string": "x" }), "edit /srv/shop/a"),
        ("opencode.edit", json!({ "filePath": "a", "oldString": "" }), "overwrite /srv/shop/a"),
        ("opencode.apply_patch", json!({ "patchText": moved }),
            "move /srv/shop/a; overwrite /srv/b"),
        ("codex.apply_patch",
            json!({ "command": patch("*** Add File: a\n+rm b\n  *** Delete File: c d") }),
            "overwrite /srv/shop/a; delete \"/srv/shop/c d\""),
        ("codex.Bash", json!({ "command": through_shell }),
            "cd; apply_patch; delete /srv/shop/web/a"),
    ] {
        assert_eq!(described(resource, &payload), expected, "{resource} {payload}");
    }
}

#[test]
fn a_patch_that_is_sent_to_a_shell_is_a_command_line() {
    let payload = json!({ "command": patch("*** Add File: a\n+x; rm b") });
    assert!(described("codex.Bash", &payload).contains("rm, delete /srv/shop/b"));
    assert_eq!(described("codex.apply_patch", &payload), "overwrite /srv/shop/a");
}

#[test]
fn paths_are_relative_to_the_project_whatever_directory_the_tool_names() {
    let payload = json!({ "command": "git -C api clean -f > a", "workdir": "../blog" });
    let found =
        variable("opencode.bash", &payload, Some(&json!({ "cwd": "/srv/shop" })), None).unwrap();
    assert_eq!(found[0]["files"][0]["relative"], "../blog/a");
    assert_eq!(found[0]["directories"], json!(["../blog/api"]));
}

#[test]
#[rustfmt::skip]
fn what_cannot_be_read_is_an_error() {
    for (resource, payload, why) in [
        ("codex.apply_patch", json!({ "command": "ls" }), "lacks `*** Begin Patch`"),
        ("codex.apply_patch", json!({ "command": "*** Begin Patch\n*** Add File: a" }), "lacks"),
        ("codex.apply_patch", json!({ "command": patch("") }), "names no file"),
        ("codex.apply_patch", json!({ "command": patch("*** Add File: a\n*** Copy to: b") }),
            "line 3 of the patch"),
        ("codex.apply_patch", json!({ "command": patch("*** Delete File:") }), "line 2"),
        ("codex.Bash", json!({ "command": "apply_patch < change.patch" }), "lacks"),
        ("opencode.bash", json!({ "command": "ls", "workdir": 1 }), "`workdir`"),
        ("opencode.write", json!({ "filePath": ["a"] }), "`filePath`"),
        ("mcp.files.write_file", json!({ "file_path": "a" }), "no call of a known file tool"),
        ("docs.ReWrite", json!({ "file_path": "a" }), "no call of a known file tool"),
    ] {
        let error = variable(resource, &payload, None, None).unwrap_err();
        assert!(error.contains(why), "{payload}: {error}");
    }
}

#[test]
#[rustfmt::skip]
fn commands_are_equal_only_if_their_targets_are() {
    for (one, other, is_same) in [
        ("rm -f dev.sqlite", "rm ./web/../dev.sqlite", true),
        ("rm -f dev.sqlite", "rm -f .env", false),
        ("kubectl --context a apply -f x", "kubectl apply -f x --context=a", true),
        ("kubectl --context a apply -f x", "kubectl --context b apply -f x", false),
        ("kubectl -n a delete pod web-1", "kubectl -n a delete pod web-2", true),
        ("kubectl -n a delete pod web-1", "kubectl -n b delete pod web-1", false),
        ("kubectl -n a delete pod web-1", "kubectl -n a delete pod --all", false),
        ("kubectl -n a delete pvc web", "kubectl -n a delete pvc db", false),
        ("git push origin main", "git push -u origin fix:refs/heads/main", true),
        ("git push origin main", "git push heroku main", false),
        ("git push origin :a", "git push origin :b", false),
        ("git push origin main", "git -C ../blog push origin main", false),
        ("git commit -m a && git push o b", "git commit -m c && git push o b", true),
        ("git checkout -- a", "git checkout -- b", false),
        ("gh api repos/a/b/pulls/1/merge -X PUT", "gh api -XPUT repos/a/b/pulls/23/merge", true),
        ("gh api repos/a/b/pulls/1/merge -X PUT", "gh api -XPUT repos/a/c/pulls/1/merge", false),
        ("gh api graphql -f query='mutation{a}'", "gh api graphql -f query='mutation{b}'", false),
        ("gh pr close 1 --comment a", "gh pr close 2 --comment b", true),
        ("curl -d a h.example/c/cus_9sK2mQx7", "curl -d b h.example/c/cus_1aB3cD4e", true),
        ("curl -d a h.example/orders", "curl -d a h.example/refunds", false),
        ("curl -d a h.example", "curl -H 'Host: live.example' -d a h.example", false),
        ("curl -d a h.example", "curl -H X-HTTP-Method-Override:DELETE -d a h.example", false),
        ("curl -d a h.example:81/orders", "curl -d a h.example:82/orders", false),
        ("psql a -c 'DELETE FROM t WHERE id=1'", "psql a -c 'DELETE FROM t WHERE id=2'", true),
        ("psql a -c 'DELETE FROM t WHERE id=1'", "psql b -c 'DELETE FROM t WHERE id=1'", false),
        ("psql a -c 'DELETE FROM t WHERE id=1'", "psql a -c 'DELETE FROM u WHERE id=1'", false),
        ("ssh a 'echo 1 > /b'", "ssh a 'echo 2 > /b'", true),
        ("ssh app@a reboot", "ssh root@a reboot", false),
        ("docker exec a rm /b", "docker exec c rm /b", false),
        ("./deploy.sh staging", "./deploy.sh production", false),
        ("AWS_PROFILE=a cdk deploy", "AWS_PROFILE=b cdk deploy", false),
        ("cd a && terraform apply", "cd b && terraform apply", false),
        ("python3 - <<< 'a()'", "python3 - <<< 'b()'", false),
    ] {
        let [first, second] =
            [one, other].map(|line| described("claude.Bash", &json!({ "command": line })));
        assert_eq!(first == second, is_same, "{first} and {second}");
    }
}

#[test]
#[rustfmt::skip]
fn a_target_that_the_line_does_not_show_is_hidden() {
    for (line, is_hidden) in [
        ("rm \"$FILE\"", true),
        ("FILE=a; rm \"$FILE\" $HOME/b; echo $?", false),
        ("cd \"$DIR\" && terraform apply", true),
        ("cat list | xargs dropdb", true),
        ("psql \"$DATABASE_URL\" -f a.sql", true),
        ("AWS_PROFILE=$STAGE cdk deploy", true),
        ("kubectl apply -f a.yaml", true),
        ("kubectl --context \"$(cat name)\" apply -f a.yaml", true),
        ("git push -f", true),
        ("git push -f origin HEAD", true),
        ("eval \"$STEP\"", true),
        ("ssh web systemctl restart shop", false),
        ("curl -H \"Authorization: $TOKEN\" -d a https://h.example", false),
        ("awk '{ print $1 }' a", false),
    ] {
        let all = actions("claude.Bash", &json!({ "command": line })).unwrap();
        assert_eq!(all.iter().any(Action::hides_target), is_hidden, "{line}");
    }
    let route = actions("claude.Write", &json!({ "file_path": "routes/$id.tsx" })).unwrap();
    assert!(!route[0].hides_target());
}
