//! The worker of docs/reference/workers.md, verbatim, against a real gate: it claims what is
//! allowed, carries it out and reports.

use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::os::unix::process::CommandExt;
use std::path::Path;
use std::process::{Command, Stdio};

use client::Request;
use rustix::process::{Signal, kill_process_group};
use serde_json::json;
use tempfile::TempDir;

use crate::support::ports::base_port;
use crate::support::{Dev, log_file, pid};

const PAGE: &str = include_str!("../../docs/reference/workers.md");
/// Succeeds or fails as the payload says, and records it.
const CARRY_OUT: &str = "#!/bin/sh\ntee -a done.txt | grep --quiet '\"lead\": \"good\"'\n";

/// The process group of the worker, which is killed with the test.
struct Group(std::process::Child);

impl Drop for Group {
    fn drop(&mut self) {
        let _ = kill_process_group(pid(self.0.id()), Signal::KILL);
        let _ = self.0.wait();
    }
}

fn script(home: &Path, name: &str, text: &str) {
    let path = home.join(name);
    fs::write(&path, text).unwrap();
    fs::set_permissions(path, fs::Permissions::from_mode(0o755)).unwrap();
}

#[tokio::test]
async fn the_worker_of_the_page_carries_out_what_is_allowed() {
    let home = TempDir::new().unwrap();
    let policies = home.path().join("policies");
    fs::create_dir(&policies).unwrap();
    let gates = "gates: [{name: crm, resource: crm.*, policies: [{require_approval_over: 9}]}]";
    fs::write(policies.join("gates.yaml"), gates).unwrap();
    let dev = Dev::start(home.path(), &policies, base_port());
    let admin = dev.client("/admin_key");
    let register = json!({ "name": "importer", "role": "worker" });
    let worker = admin.post(&["v1", "agents", "register"], &register).await.unwrap();

    let text = PAGE.split("```sh\n").find(|part| part.starts_with("#!/bin/sh")).unwrap();
    script(home.path(), "worker", text.split("```").next().unwrap());
    script(home.path(), "carry-out", CARRY_OUT);
    let binaries = Path::new(env!("CARGO_BIN_EXE_qgate")).parent().unwrap().display();
    let found_in = format!("{binaries}:{}", std::env::var("PATH").unwrap());
    let mut command = Command::new("./worker");
    command.current_dir(home.path()).env("PATH", found_in);
    command.env("QGATE_ENDPOINT", dev.text("/nodes/0/http"));
    command.env("QGATE_API_KEY", worker.text("apiKey").unwrap());
    let (out, log) = (log_file(home.path(), "out"), log_file(home.path(), "log"));
    command.stdin(Stdio::null()).stdout(out).stderr(log).process_group(0);
    let _worker = Group(command.spawn().unwrap());

    let agent = dev.client("/agent_key");
    for (lead, phase) in [("good", "succeeded"), ("bad", "failed"), ("good", "succeeded")] {
        let intent = json!({ "resource": "crm.contacts", "payload": { "lead": lead } });
        let submitted = agent.submit(&intent, None).await.unwrap();
        let wait = std::time::Duration::from_secs(60);
        let request = Request::get(&["v1", "intents", &submitted.id]);
        let request = request.query("wait", "60s").query("until", "done").patience(wait);
        let ended = agent.send(request).await.unwrap();
        let log = || fs::read_to_string(home.path().join("log")).unwrap();
        assert_eq!(ended.text("phase"), Some(phase), "{lead}: {}", log());
    }
    let done = fs::read_to_string(home.path().join("done.txt")).unwrap();
    assert_eq!(done.matches("\"execution_id\"").count(), 3, "{done}");
}
