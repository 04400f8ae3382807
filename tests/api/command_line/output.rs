//! What people read: names, units, warnings about retries, and completions.

use std::process::Command;
use std::sync::atomic::{AtomicU32, Ordering};

use serde_json::{Value, json};
use tempfile::TempDir;

use super::{assert_fails, json, stdout, words};
use crate::support::ports::base_port;
use crate::support::{Dev, fixture, http, qgate};

#[test]
fn tables_have_names_and_units_while_json_keeps_ids_and_numbers() {
    let home = TempDir::new().unwrap();
    let dev = Dev::start(home.path(), &fixture(""), base_port());
    let run = |line: &str| dev.qgate("/admin_key", &words(line));
    let id = |key| json(dev.qgate(key, &["whoami", "--json"]))["id"].as_str().unwrap().to_owned();
    let (admin, agent) = (id("/admin_key"), id("/agent_key"));
    for line in [
        format!("quota set --agent {agent} --bytes-per-second 2097152"),
        format!("legal-hold place --agent {agent} --reason case"),
        format!("freeze agent {agent} --reason outage"),
        format!("group put security --member {admin}"),
    ] {
        let table = stdout(run(&line));
        assert!(!table.contains("agt_"), "{table}");
    }
    for (line, name, id) in [
        ("policy list", "admin", &admin),
        ("group list", "admin", &admin),
        ("quota list", "dev-agent", &agent),
        ("legal-hold list", "dev-agent", &agent),
        ("freeze --list", "dev-agent", &agent),
        ("audit query --kind group_set", "admin", &admin),
    ] {
        let [table, wide, json] =
            ["table", "wide", "json"].map(|format| stdout(run(&format!("{line} -o {format}"))));
        assert!(table.contains(name) && !table.contains(id), "{table}");
        assert!(wide.contains(&format!("{name} ({id})")), "{wide}");
        assert!(json.contains(&format!("\"{id}\"")), "{json}");
    }
    assert!(stdout(run("quota list")).contains("0 B of 2.0 MiB"));
    assert_eq!(json(run("quota list --json"))["quotas"][0]["bytes_per_second"], 2_097_152);

    let holds = json(run("legal-hold list --json"));
    let hold = holds["legal_holds"][0]["id"].as_str().unwrap();
    let lifted = stdout(run(&format!("legal-hold lift {hold} --reason closed")));
    assert!(lifted.contains(&format!("lifted legal hold {hold}")), "{lifted}");

    let status = stdout(run("cluster status"));
    assert!(status.lines().all(|line| line.chars().count() <= 100), "{status}");
    let address = dev.text("/nodes/0/http").trim_start_matches("http://");
    assert!(stdout(run("cluster status -o wide")).contains(address));
}

#[tokio::test(flavor = "multi_thread")]
async fn retries_are_reported_once_and_never_in_json_output() {
    let requests = AtomicU32::new(0);
    let gate = http::serve(move |_| match requests.fetch_add(1, Ordering::Relaxed) % 3 {
        2 => (403, json!({ "error": "forbidden" })),
        _ => (503, json!({ "error": "no_quorum", "outcome": "none" })),
    })
    .await;
    let stderr = |format| {
        let done = qgate().args(["whoami", "--endpoint", &gate, "-o", format]).output().unwrap();
        String::from_utf8(done.stderr).unwrap()
    };
    let text = stderr("table");
    assert!(text.starts_with(&format!("warning: {gate}: no quorum, retrying\nerror:")), "{text}");
    assert_eq!(serde_json::from_str::<Value>(&stderr("json")).unwrap()["code"], "forbidden");
}

#[tokio::test(flavor = "multi_thread")]
async fn audit_tail_exits_with_4_without_a_quorum() {
    let gate = http::serve(|_| (503, json!({ "error": "no_quorum" }))).await;
    let done = qgate().args(["audit", "tail", "--endpoint", &gate]).output().unwrap();
    assert_fails(&done, 4, "503 no_quorum");
}

#[tokio::test(flavor = "multi_thread")]
async fn cluster_status_says_that_there_is_no_leader() {
    let body = || {
        json!({
            "cluster_id": "c", "node_id": 1, "term": 2, "leader_id": null, "nodes": [],
            "committed_index": 9, "applied_index": 9, "changing": false, "profile": "lan",
            "warnings": [], "member_of_a_later_release": 1,
        })
    };
    let gate = http::serve(move |_| (200, body())).await;
    let run = |line| qgate().args(words(line)).args(["--endpoint", &gate]).output().unwrap();
    let table = stdout(run("cluster status"));
    assert!(table.lines().any(|line| words(line) == ["leader", "none"]), "{table}");
    assert!(table.contains("no leader, and possibly no quorum"), "{table}");
    assert_eq!(json(run("cluster status --json")), body());
}

#[test]
fn a_held_intent_has_aligned_rows_and_no_hit_count_of_zero() {
    let home = TempDir::new().unwrap();
    let dev = Dev::start(home.path(), &fixture(""), base_port());
    let line = "intent submit --resource crm.contacts --trigger write --record-count 500";
    let table = stdout(dev.qgate("/agent_key", &words(line)));
    let column = |text| table.lines().find_map(|line| line.find(text)).unwrap();
    assert_eq!(column("1 needed"), column("held"), "{table}");
    let reason = table.lines().find(|line| line.starts_with("hold ")).unwrap();
    assert_eq!(reason.chars().nth(column("HITS")), Some('-'), "{table}");
}

#[test]
fn tables_fit_a_terminal_and_keep_one_line_a_row_in_a_pipe() {
    let home = TempDir::new().unwrap();
    let dev = Dev::start(home.path(), &fixture(""), base_port());
    let submit = "intent submit --resource crm.contacts --trigger write --record-count 500 --json";
    let held = json(dev.qgate("/agent_key", &words(submit)));
    let id = held["intentId"].as_str().unwrap();
    let in_terminal = |columns: usize, line: &str| {
        let command = format!("stty cols {columns} && \"$QGATE\" {line}");
        let mut script = Command::new("script");
        script.args(["--quiet", "--return", "--command", &command, "/dev/null"]);
        script.env("SHELL", "/bin/sh").env("QGATE", env!("CARGO_BIN_EXE_qgate"));
        script.env("QGATE_ENDPOINT", dev.text("/nodes/0/http")).env_remove("QGATE_CONTEXT");
        let done = script.env("QGATE_API_KEY", dev.text("/admin_key")).output().unwrap();
        stdout(done).replace("\r\n", "\n")
    };
    let piped = stdout(dev.qgate("/admin_key", &["intent", "list"]));
    assert!(piped.lines().count() == 2 && piped.lines().any(|line| line.len() > 80), "{piped}");
    for columns in [0, 500] {
        assert_eq!(in_terminal(columns, "intent list"), piped);
    }
    for columns in [60, 80, 120] {
        let shown = in_terminal(columns, "intent list");
        assert!(shown.lines().all(|line| line.chars().count() <= columns), "{shown}");
        assert!(shown.contains(id), "{shown}");
    }
}

#[test]
fn a_payload_that_looks_like_broken_json_is_sent_with_a_warning() {
    let home = TempDir::new().unwrap();
    let dev = Dev::start(home.path(), &fixture(""), base_port());
    for (payload, place) in [
        ("{\"id\": 1,\n \"name\": }", Some("$.name, line 2, column 10")),
        ("'{\"id\": 1}'", Some("line 1, column 1")),
        ("{\"id\": 1}", None),
        ("plain text", None),
    ] {
        let line = ["intent", "submit", "--resource", "notes", "--json", "--payload", payload];
        let done = dev.qgate("/agent_key", &line);
        let warning = String::from_utf8_lossy(&done.stderr).into_owned();
        assert_eq!(warning.contains("looks like JSON"), place.is_some(), "{warning}");
        assert!(warning.contains(place.unwrap_or_default()), "{warning}");
        assert!(json(done)["intentId"].is_string());
    }
}

#[test]
fn only_the_first_help_lists_the_global_options() {
    let help = |line| stdout(qgate().args(words(line)).output().unwrap());
    let options = ["--ca-file <FILE>", "--context <NAME>", "--output <FORMAT>"];
    assert!(options.iter().all(|option| help("--help").contains(option)));
    for line in ["whoami -h", "intent --help", "intent list --help", "help audit report approvals"]
    {
        let text = help(line);
        assert!(!options.iter().any(|option| text.contains(option)), "{text}");
        assert!(text.contains("Global options: `qgate --help` lists"), "{text}");
    }
}

#[test]
fn bash_completes_commands_options_and_values() {
    let script = r#"eval "$("$0" completion bash)"
        COMP_WORDS=(qgate "$@") COMP_CWORD=$#
        _qgate qgate "${COMP_WORDS[$#]}" "${COMP_WORDS[$# - 1]}"
        echo "${COMPREPLY[@]}""#;
    for (typed, expected) in [
        ("intent list --status he", "held"),
        ("intent list --status pe", "pending_approval"),
        ("audit query --phase in", "in_doubt"),
        ("intent wa", "wait"),
        ("legal-hold list --cont", "--context"),
        ("cluster status -o w", "wide"),
        ("person add --end", "--endpoint"),
    ] {
        let mut bash = Command::new("bash");
        bash.args(["-c", script, env!("CARGO_BIN_EXE_qgate")]).args(words(typed));
        assert_eq!(stdout(bash.output().unwrap()).trim(), expected);
    }
}
