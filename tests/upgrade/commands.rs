//! The current command line against the released gate, whose answers lack newer members.

use serde_json::Value;
use tempfile::TempDir;

use crate::mixed::Build;
use crate::support::cluster::Cluster;
use crate::support::ports::base_port;
use crate::support::{fixture, incident, qgate};

const ADMIN: &str = "/admin_key";
const REVIEWER: &str = "/reviewer_keys/0";
const AGENT: &str = "/agent_key";

/// The feature level of the first release that has the route, a key, a command, and a part of what
/// it prints. `ID` stands for a held intent, and `DIGEST` for its approval digest.
const STEPS: &[(u32, &str, &str, &str)] = &[
    (1, ADMIN, "cluster status", "voter"),
    (1, ADMIN, "agent show dev-agent", "qgate dev"),
    (1, ADMIN, "agent register bot", "gate_sk_"),
    (1, ADMIN, "policy list", "crm-enrichment-guard"),
    (1, AGENT, "policy simulate bulk-overwrite.json", "require_approval_over"),
    (1, AGENT, "intent submit broken-template.json", "email-template-guard"),
    (1, AGENT, "intent submit duplicate-call.json --exit-decision", "allowed"),
    (1, AGENT, "intent submit duplicate-call.json", "no new intent"),
    (1, ADMIN, "intent list", "ID"),
    (1, ADMIN, "intent diff ID", "the target was not read"),
    (7, ADMIN, "queue list", "require_approval_over"),
    (7, ADMIN, "group put sales --member dev-reviewer-1", "sales"),
    (7, ADMIN, "group list", "dev-reviewer-1"),
    (7, REVIEWER, "standing create ID --digest DIGEST --max-intents 2 --for 1h", "stap_"),
    (1, REVIEWER, "intent approve ID --yes", "allowed"),
    (1, ADMIN, "intent show ID", "1 of 1: dev-reviewer-1"),
    (1, AGENT, "intent execute ID", "exe_"),
    (1, ADMIN, "audit show ID", "execution_requested"),
    (1, ADMIN, "audit query --intent ID", "ID"),
    (1, ADMIN, "freeze all --reason drill", "frz_"),
];

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs git history: builds the latest release"]
async fn commands_read_the_answers_of_the_released_gate() {
    run_commands(Build::Released).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs git history: builds an older release"]
async fn commands_read_the_answers_of_the_older_release_with_level_16() {
    run_commands(Build::Level16).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs git history: builds an older release"]
async fn commands_read_the_answers_of_the_older_release_with_level_15() {
    run_commands(Build::Level15).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs git history: builds an older release"]
async fn commands_read_the_answers_of_an_older_release() {
    run_commands(Build::Older).await;
}

async fn run_commands(old: Build) {
    let (home, released) = (TempDir::new().unwrap(), old.binary());
    let mut cluster = Cluster::start(&released, home.path(), &fixture(""), 1, base_port());
    let held = cluster.client(AGENT, 0).submit(&incident("bulk-overwrite.json"), None).await;
    let api::Submitted { intent_id: id, approval_digest, .. } =
        held.unwrap().answer.read().unwrap();
    let run = |key: &str, line: &str| {
        let mut command = qgate();
        command.env("QGATE_ENDPOINT", cluster.text("/nodes/0/http"));
        command.env("QGATE_API_KEY", cluster.text(key)).current_dir(fixture(""));
        let line = line.replace("ID", &id).replace("DIGEST", &approval_digest);
        let output = command.args(line.split(' ')).output().unwrap();
        assert!(output.status.success(), "{line}: {output:?}");
        String::from_utf8(output.stdout).unwrap()
    };

    // JSON output has no defaults in place of the members that the gate lacks.
    let printed: Value = serde_json::from_str(&run(ADMIN, "intent show ID --json")).unwrap();
    let sent = cluster.client(ADMIN, 0).get(&["v1", "intents", &id]).await.unwrap();
    assert_eq!(printed, sent.body);

    for (level, key, line, expected) in STEPS {
        if *level <= old.feature_level() {
            let printed = run(key, line);
            assert!(printed.contains(&expected.replace("ID", &id)), "{line}: {printed}");
        }
    }
    cluster.stop(&[1]);
}
