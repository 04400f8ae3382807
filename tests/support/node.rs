//! One `qgate serve` with a configuration of the test's own: killed, restarted, inspected.

use std::fs;
use std::ops::Deref;
use std::path::{Path, PathBuf};
use std::process::{Command, Output, Stdio};
use std::time::Instant;

use client::{Client, Request};
use rustix::process::{Signal, kill_process};
use test_support::api::{Api, client_of};
#[allow(unused_imports, reason = "each test uses its part of it")]
pub use test_support::api::{LOOPBACK, eventually, refusal};

use super::ports::base_port;
use super::{DEADLINE, Process, pid, qgate, until};

/// Otherwise each node of a test would write its ballast file.
pub const NO_BALLAST: &str = "disk_ballast_bytes: 0\n";

/// A node, and clients of its principals.
pub struct Node {
    pub home: PathBuf,
    metrics: String,
    process: Process,
    starts: u32,
    api: Api,
}

impl Deref for Node {
    type Target = Api;

    fn deref(&self) -> &Api {
        &self.api
    }
}

impl Node {
    /// Starts a node with more lines in its configuration; it has the gates of [`Api`].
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
        let api = Api::set_up(&http, key.trim()).await;
        Self { home: home.to_owned(), metrics, process, starts: 1, api }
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
        let api = Api { http, admin, reviewer, agent, keys: self.keys.clone() };
        Self { home: home.to_owned(), metrics, process, starts: 1, api }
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
