//! Names of agents and people in place of their ids.

use std::sync::atomic::{AtomicUsize, Ordering};

use serde_json::json;
use tempfile::TempDir;

use super::{assert_fails, json, stdout, words};
use crate::support::ports::base_port;
use crate::support::{Dev, fixture, http, qgate};

#[test]
fn a_name_is_accepted_wherever_an_id_is() {
    let home = TempDir::new().unwrap();
    let dev = Dev::start(home.path(), &fixture(""), base_port());
    let run = |line: &str| dev.qgate("/admin_key", &words(line));
    let as_agent = |line| dev.qgate("/agent_key", &words(line));
    stdout(as_agent("intent submit --resource crm.contacts --trigger write --record-count 500"));
    let agent = ("dev-agent", &json(as_agent("agent show dev-agent --json"))["id"]);
    let rita = ("rita", &json(run("agent register rita --role reviewer --json"))["agent_id"]);
    assert_fails(&as_agent("agent show rita"), 2, "only its own name");
    for (line, (name, id)) in [
        ("agent show", agent),
        ("intent list --agent", agent),
        ("queue list --agent", agent),
        ("audit query --agent", agent),
        ("audit query --actor", agent),
        ("quota set --intents-per-day 5 --agent", agent),
        ("quota list --agent", agent),
        ("legal-hold place --reason case --agent", agent),
        ("freeze --reason outage agent", agent),
        ("group put security --member", rita),
        ("delegation create --resource crm.* --for 1d", rita),
        ("agent suspend", agent),
    ] {
        let answer = stdout(run(&format!("{line} {name} --json")));
        assert!(answer.contains(id.as_str().unwrap()), "{line}: {answer}");
    }
    for line in [
        "agent list --after",
        "audit tail --actor",
        "intent resolve --dry-run --agent",
        "intent approve int_2c2846cac3071a90 --yes --on-behalf-of",
        "queue approve 5041bf1f713d --yes --on-behalf-of",
    ] {
        assert_fails(&run(&format!("{line} nobody")), 2, "no agent or person named `nobody`");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_name_that_recurs_on_a_later_page_is_ambiguous() {
    let agent = |id: &str, role: &str| {
        json!({
            "id": id, "name": "bot", "role": role, "status": "active", "risk_tier": "standard",
            "allowed_policies": [], "allowed_destinations": [], "created_at": "",
        })
    };
    let page = move |id, next: Option<&str>| {
        (200, json!({ "agents": [agent(id, "agent")], "count": 1, "next": next }))
    };
    let requests = AtomicUsize::new(0);
    let gate = http::serve(move |_| match requests.fetch_add(1, Ordering::Relaxed) {
        // The caller asks for its own role first.
        0 => (200, agent("agt_0", "admin")),
        1 => page("agt_1", Some("agt_1")),
        _ => page("agt_2", None),
    })
    .await;
    let done = qgate().args(["agent", "revoke", "bot", "--endpoint", &gate]).output().unwrap();
    assert_fails(&done, 2, "agt_1 (agent, active), agt_2 (agent, active)");
}
