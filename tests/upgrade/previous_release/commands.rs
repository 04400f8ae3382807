//! The command line of the previous release against this gate, since nodes are upgraded first.

use tempfile::TempDir;

use super::Build;
use crate::support::cluster::Cluster;
use crate::support::ports::base_port;
use crate::support::{fixture, incident, qgate_as};

const ADMIN: &str = "/admin_key";
const REVIEWER: &str = "/reviewer_keys/0";
const AGENT: &str = "/agent_key";

/// A key, a command, and a part of what it prints. `ID` stands for a held intent, and `DIGEST` for
/// its approval digest.
const STEPS: &[(&str, &str, &str)] = &[
    (ADMIN, "cluster status", "voter"),
    (ADMIN, "agent show dev-agent", "qgate dev"),
    (ADMIN, "agent register bot", "gate_sk_"),
    (ADMIN, "policy list", "crm-enrichment-guard"),
    (AGENT, "policy simulate bulk-overwrite.json", "require_approval_over"),
    (AGENT, "intent submit broken-template.json", "email-template-guard"),
    (AGENT, "intent submit duplicate-call.json --exit-decision", "allowed"),
    (AGENT, "intent submit duplicate-call.json", "no new intent"),
    (ADMIN, "intent list", "ID"),
    (ADMIN, "intent diff ID", "the target was not read"),
    (ADMIN, "queue list", "require_approval_over"),
    (ADMIN, "group put sales --member dev-reviewer-1", "sales"),
    (ADMIN, "group list", "dev-reviewer-1"),
    (REVIEWER, "standing create ID --digest DIGEST --max-intents 2 --for 1h", "stap_"),
    (REVIEWER, "intent approve ID --yes", "allowed"),
    (ADMIN, "intent show ID", "1 of 1: dev-reviewer-1"),
    (AGENT, "intent execute ID", "exe_"),
    (ADMIN, "audit show ID", "execution_requested"),
    (ADMIN, "audit query --intent ID", "ID"),
    (ADMIN, "freeze all --reason drill", "frz_"),
];

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs git history: builds the previous release"]
async fn released_commands_work_with_this_gate() {
    let (home, released) = (TempDir::new().unwrap(), Build::Released.binary());
    let gate = Build::Current.binary();
    let mut cluster = Cluster::start(&gate, home.path(), &fixture(""), 1, base_port());
    let held = cluster.client(AGENT, 0).submit(&incident("bulk-overwrite.json"), None).await;
    let api::Submitted { intent_id: id, approval_digest, .. } =
        held.unwrap().answer.read().unwrap();
    let run = |key: &str, line: &str| {
        let mut command = qgate_as(&released);
        command.env("QGATE_ENDPOINT", cluster.text("/nodes/0/http"));
        command.env("QGATE_API_KEY", cluster.text(key)).current_dir(fixture(""));
        let line = line.replace("ID", &id).replace("DIGEST", &approval_digest);
        let output = command.args(line.split(' ')).output().unwrap();
        assert!(output.status.success(), "{line}: {output:?}");
        String::from_utf8(output.stdout).unwrap()
    };

    for (key, line, expected) in STEPS {
        let printed = run(key, line);
        assert!(printed.contains(&expected.replace("ID", &id)), "{line}: {printed}");
    }
    cluster.stop(&[1]);
}
