//! One `qgate serve` with a configuration of the test's own: killed, restarted, inspected.

use std::fs;
use std::future::Future;
use std::path::{Path, PathBuf};
use std::process::{Command, Output, Stdio};
use std::time::{Duration, Instant};

use client::{Client, Endpoint, Error, Method, Refusal, Request};
use rustix::process::{Signal, kill_process};
use serde_json::{Value, json};

use super::ports::base_port;
use super::{DEADLINE, LOOK_EVERY, Process, client_settings, pid, qgate, until};

/// Allows calls and webhooks to targets on loopback.
pub const LOOPBACK: &str =
    "outbound: {allow: [\"127.0.0.0/8\"], webhooks_allow: [\"127.0.0.0/8\"]}\n";

/// Otherwise each node of a test would write its ballast file.
pub const NO_BALLAST: &str = "disk_ballast_bytes: 0\n";

/// `phone.*` is called once per lead in five minutes; `crm.*` waits for a person.
const GATES: &str = "\
gates:
  - name: calls
    resource: phone.*
    policies:
      - idempotency_key: { window_seconds: 300, key: lead_id }
  - name: guarded
    resource: crm.*
    policies:
      - require_approval: always
";

/// The time-out of one long poll.
const LOOK: Duration = Duration::from_secs(30);

/// A node, and clients of its principals.
pub struct Node {
    pub home: PathBuf,
    pub http: String,
    metrics: String,
    process: Process,
    starts: u32,
    pub admin: Client,
    pub reviewer: Client,
    pub agent: Client,
    /// Of the reviewer and of the agent, for the command line.
    pub keys: [String; 2],
}

impl Node {
    /// Starts a node with more lines in its configuration; it has the gates of this module.
    pub async fn start(home: &Path, more: &str) -> Self {
        Self::start_under(home, more, &[]).await
    }

    /// The same under a wrapper: `before` is the command that runs the command line after it.
    pub async fn start_under(home: &Path, more: &str, before: &[&str]) -> Self {
        let port = base_port();
        let metrics = format!("127.0.0.1:{}", port + 3);
        let text = format!(
            "node: {{id: 1}}\ndata_dir: data\nhttp: {{listen: \"127.0.0.1:{port}\"}}\n\
             metrics: {{listen: \"{metrics}\"}}\n\
             cluster: {{initialise: true}}\nadmin_key_file: admin.key\n{NO_BALLAST}{more}"
        );
        fs::write(home.join("node.yaml"), text).unwrap();
        let http = format!("http://127.0.0.1:{port}");
        let mut process = serve(home, 1, before);
        let nobody = client_of(&http, None);
        ready(&nobody, &mut process, home).await;
        let key = fs::read_to_string(home.join("admin.key")).unwrap();
        let admin = client_of(&http, Some(key.trim()));
        let (reviewer, reviewer_key) = register(&http, &admin, "reviewer").await;
        let (agent, agent_key) = register(&http, &admin, "agent").await;
        let policies = json!({ "policies": { "gates": GATES } });
        admin.put(&["v1", "policies"], &policies).await.unwrap();
        let keys = [reviewer_key, agent_key];
        let home = home.to_owned();
        Self { home, http, metrics, process, starts: 1, admin, reviewer, agent, keys }
    }

    /// Restores this node's cluster in another directory, and starts the copy as node `id`.
    pub async fn restored(&self, home: &Path, id: u64, more: &str, options: &[&str]) -> Self {
        let port = base_port();
        let metrics = format!("127.0.0.1:{}", port + 3);
        let text = format!(
            "node: {{id: {id}}}\ndata_dir: data\nhttp: {{listen: \"127.0.0.1:{port}\"}}\n\
             metrics: {{listen: \"{metrics}\"}}\n{NO_BALLAST}{more}"
        );
        fs::create_dir_all(home).unwrap();
        fs::write(home.join("node.yaml"), text).unwrap();
        let mut restore = qgate();
        restore.args(["cluster", "restore", "--by", "Ada", "--reason", "a test"]).args(options);
        let output = restore.arg("--config").arg(home.join("node.yaml")).output().unwrap();
        assert!(output.status.success(), "{output:?}");
        let (http, mut process) = (format!("http://127.0.0.1:{port}"), serve(home, 1, &[]));
        ready(&client_of(&http, None), &mut process, home).await;
        let admin_key = fs::read_to_string(self.home.join("admin.key")).unwrap();
        let [admin, reviewer, agent] =
            [admin_key.trim(), &self.keys[0], &self.keys[1]].map(|key| client_of(&http, Some(key)));
        let (home, keys) = (home.to_owned(), self.keys.clone());
        Self { home, http, metrics, process, starts: 1, admin, reviewer, agent, keys }
    }

    /// Waits until its continuous backup has everything that it has answered so far.
    pub async fn wait_for_backup(&self) {
        let called = Instant::now();
        eventually("the backup is up to date", || async {
            self.admin.get(&["v1", "cluster"]).await.unwrap().body["backup"]["age_seconds"]
                .as_u64()?;
            let passed = called.elapsed().as_secs_f64();
            (self.metric("gate_backup_age_seconds") < passed).then_some(())
        })
        .await;
    }

    /// Its status of the cluster.
    pub async fn status(&self) -> Value {
        self.admin.get(&["v1", "cluster"]).await.unwrap().body
    }

    /// Waits until its status has a warning, and returns the message.
    pub async fn warning(&self, code: &str) -> String {
        eventually(&format!("the status has {code}"), || async {
            let status = self.status().await;
            let found = status["warnings"].as_array()?.iter().find(|one| one["code"] == code)?;
            Some(found["message"].as_str()?.to_owned())
        })
        .await
    }

    /// Ends its only freeze, once it has one, although another cluster may seem to run.
    pub async fn take_over(&self) {
        let freeze = eventually("the cluster is frozen", || async {
            let freezes = self.admin.get(&["v1", "freezes"]).await.unwrap().body;
            freezes["freezes"][0]["id"].as_str().map(str::to_owned)
        });
        let body = json!({ "even_if_old_cluster_runs": true });
        self.admin.post(&["v1", "freezes", &freeze.await, "unfreeze"], &body).await.unwrap();
    }

    /// Another principal of a role.
    pub async fn register(&self, role: &str) -> Client {
        register(&self.http, &self.admin, role).await.0
    }

    /// Runs the command line with a key.
    pub fn qgate(&self, key: &str, words: &[&str]) -> Output {
        let mut command = qgate();
        command.env("QGATE_ENDPOINT", &self.http).env("QGATE_API_KEY", key);
        command.args(words).output().unwrap()
    }

    pub fn kill_9(&mut self) {
        self.process.stop(Signal::KILL);
    }

    pub async fn start_again(&mut self) {
        self.start_again_under(&[]).await;
    }

    /// Starts it again, and waits until it is unready only because its cluster is replaced.
    pub async fn start_replaced(&mut self) {
        self.starts += 1;
        self.process = serve(&self.home, self.starts, &[]);
        let http = client::TlsFiles::default().transport(false).unwrap().build().unwrap();
        let url = format!("{}/readyz", self.http);
        eventually("it is not ready, because it is replaced", || async {
            let answer = http.get(&url).send().await.ok().filter(|got| got.status() == 503)?;
            answer.text().await.ok()?.contains("not_replaced").then_some(())
        })
        .await;
    }

    /// Starts it again under a wrapper, as in [`Self::start_under`].
    pub async fn start_again_under(&mut self, before: &[&str]) {
        self.starts += 1;
        self.process = serve(&self.home, self.starts, before);
        ready(&client_of(&self.http, None), &mut self.process, &self.home).await;
    }

    /// Stops it gracefully.
    pub fn stop(&mut self) {
        self.ask_to_stop();
        self.stopped();
    }

    /// Requests a graceful stop, without waiting for it.
    pub fn ask_to_stop(&self) {
        kill_process(pid(self.process.0.id()), Signal::TERM).expect("it runs");
    }

    /// Waits until it has stopped gracefully.
    pub fn stopped(&mut self) {
        let status = self.process.wait();
        assert!(status.success(), "{status}: {}", self.log());
    }

    /// Waits until it has exited by itself; returns its exit code.
    pub fn ended(&mut self) -> Option<i32> {
        self.process.wait().code()
    }

    /// Starts it, expecting it to exit by itself; returns its output.
    pub fn serve_alone(&self) -> Output {
        let mut command = qgate();
        command.arg("serve").arg("--config").arg(self.home.join("node.yaml")).output().unwrap()
    }

    /// Its readiness report.
    pub async fn ready_body(&self) -> Value {
        self.agent.send(Request::get(&["readyz"]).anonymous()).await.unwrap().body
    }

    /// Waits until its HTTP listener is closed.
    pub async fn listener_closed(&self) {
        let address = self.http.trim_start_matches("http://").to_owned();
        eventually("the HTTP listener is closed", || async {
            tokio::net::TcpStream::connect(&address).await.is_err().then_some(())
        })
        .await;
    }

    /// Changes its configuration, for the next start.
    pub fn configure(&self, change: impl Fn(String) -> String) {
        let path = self.home.join("node.yaml");
        let text = fs::read_to_string(&path).unwrap();
        fs::write(path, change(text)).unwrap();
    }

    /// The value of one series of its metrics.
    pub fn metric(&self, series: &str) -> f64 {
        super::metric(&self.metrics, series)
    }

    /// All that its metrics port shows.
    pub fn metrics(&self) -> String {
        super::scrape(&self.metrics)
    }

    /// What it logged, over all starts.
    pub fn log(&self) -> String {
        let read = |start| fs::read_to_string(log_path(&self.home, start)).unwrap();
        (1..=self.starts).map(read).collect()
    }

    /// Waits until its log contains this text. A node writes its log in the background.
    pub fn wait_for_log(&self, text: &str) {
        until(&format!("the node logs `{text}`"), || self.log().contains(text).then_some(()));
    }

    /// Puts a document of a destination or a channel.
    pub async fn put(&self, kind: &str, name: &str, yaml: &str) {
        self.admin.send(document(kind, name, yaml)).await.unwrap();
    }

    /// The refusal of such a document.
    pub async fn refused(&self, kind: &str, name: &str, yaml: &str) -> Box<Refusal> {
        refusal(self.admin.send(document(kind, name, yaml)).await)
    }

    /// Submits a payload as the agent; returns the id of what was allowed or held.
    pub async fn submit(&self, resource: &str, payload: Value) -> String {
        let intent = json!({ "resource": resource, "payload": payload });
        let submitted = self.agent.submit(&intent, None).await.unwrap();
        let status = submitted.answer.text("status").unwrap_or_default();
        assert!(["approved", "pending_approval"].contains(&status), "{}", submitted.answer.body);
        submitted.id
    }

    /// Waits until an intent is in a phase, and returns it.
    pub async fn in_phase(&self, id: &str, phase: &str) -> Value {
        let look = || async {
            let seconds = format!("{}s", LOOK.as_secs());
            let request = Request::get(&["v1", "intents", id]);
            let request = request.query("wait", seconds).query("until", "done").patience(LOOK);
            let body = self.agent.send(request).await.unwrap().body;
            (body["phase"] == phase).then_some(body)
        };
        eventually(&format!("{id} is {phase}"), look).await
    }

    /// The events of one kind in an intent's audit trail, once there are some.
    pub async fn trail(&self, id: &str, kind: &str) -> Vec<Value> {
        let look = || async {
            let trail = self.admin.get(&["v1", "intents", id, "audit"]).await.unwrap();
            let mut rows = trail.body["events"].as_array().unwrap().clone();
            rows.retain(|row| row["event_type"] == kind);
            (!rows.is_empty()).then_some(rows)
        };
        eventually(&format!("{kind} of {id}"), look).await
    }

    /// The order of an intent's claim of this number, from 1.
    pub async fn order(&self, id: &str, claim: usize) -> Value {
        let claims = self.trail(id, "execution_claimed").await;
        let execution = claims[claim - 1]["metadata"]["executionId"].as_str().unwrap();
        self.agent.get(&["v1", "executions", execution]).await.unwrap().body
    }
}

/// What a request was refused with.
pub fn refusal(result: Result<client::ApiResponse, Error>) -> Box<Refusal> {
    match result {
        Err(Error::Refused(refusal)) => refusal,
        other => panic!("not refused: {other:?}"),
    }
}

/// Polls until there is a result; fails at the deadline.
pub async fn eventually<T, F: Future<Output = Option<T>>>(
    what: &str,
    mut look: impl FnMut() -> F,
) -> T {
    let ends = Instant::now() + DEADLINE;
    loop {
        if let Some(found) = look().await {
            return found;
        }
        assert!(Instant::now() < ends, "{what}: not within {DEADLINE:?}");
        tokio::time::sleep(LOOK_EVERY).await;
    }
}

fn serve(home: &Path, start: u32, before: &[&str]) -> Process {
    let log = fs::File::create(log_path(home, start)).unwrap();
    let mut command = match before {
        [] => qgate(),
        [wrapper, rest @ ..] => {
            let mut command = Command::new(wrapper);
            command.args(rest).arg(qgate().get_program());
            command
        }
    };
    // Its standard output shows the first admin key.
    command.stdout(Stdio::null()).stderr(log);
    Process::start(command.arg("serve").arg("--config").arg(home.join("node.yaml")))
}

fn log_path(home: &Path, start: u32) -> PathBuf {
    home.join(format!("serve-{start}.log"))
}

async fn ready(client: &Client, process: &mut Process, home: &Path) {
    let ends = Instant::now() + DEADLINE;
    while let Err(error) = client.send(Request::get(&["readyz"]).anonymous()).await {
        if let Some(status) = process.0.try_wait().unwrap() {
            panic!("the node ended with {status}; its log is in {}", home.display());
        }
        assert!(Instant::now() < ends, "the node is not ready: {error}");
    }
}

fn client_of(http: &str, key: Option<&str>) -> Client {
    let mut settings = client_settings(Endpoint::list(http).unwrap());
    settings.key = key.map(str::to_owned);
    Client::new(settings).unwrap()
}

async fn register(http: &str, admin: &Client, role: &str) -> (Client, String) {
    let body = json!({ "name": format!("the-{role}"), "role": role });
    let made = admin.post(&["v1", "agents", "register"], &body).await.unwrap();
    let key = made.text("apiKey").unwrap().to_owned();
    (client_of(http, Some(&key)), key)
}

fn document(kind: &str, name: &str, yaml: &str) -> Request {
    Request::new(Method::Put, &["v1", kind, name]).yaml(yaml.as_bytes().to_vec())
}
