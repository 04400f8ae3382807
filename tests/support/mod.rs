//! The real binary for tests: started on free ports, inspected, killed, stopped.
//!
//! Every wait has a deadline, and every process started here is stopped here, also when a test
//! fails.
#![allow(dead_code, unreachable_pub, reason = "each test uses its part of it")]

pub mod cluster;
pub mod delay;
pub mod ground;
pub mod history;
pub mod load;
pub mod node;
pub mod operator;
pub mod regions;
pub mod stored;

use std::fmt::Write as _;
use std::fs;
use std::io::{Read as _, Write as _};
use std::net::TcpStream;
use std::path::Path;
use std::process::{Command, Output};

use client::{Client, Endpoint, Request, Submitted};
use serde_json::Value;
#[allow(unused_imports, reason = "each test uses its part of it")]
pub use test_support::{
    DEADLINE, LOOK_EVERY, Process, authorization, client_settings, crm, crms, fixture, http,
    incident, link, pid, ports, postgres, target, until,
};
use types::Digest;

/// Prints a line that the test harness does not capture: figures of a run.
pub fn shown(line: &str) {
    _ = writeln!(std::io::stdout(), "{line}");
}

/// A running `qgate dev` and what it wrote into `dev.json`.
pub struct Dev {
    /// The launcher.
    pub process: Process,
    /// Its `dev.json`.
    pub file: Value,
}

impl Dev {
    pub fn start(data: &Path, policies: &Path, base_port: u16) -> Self {
        Self::start_with(data, "--policies", policies, base_port)
    }

    /// Starts it with `--policies` or `--folder`.
    pub fn start_with(data: &Path, option: &str, files: &Path, base_port: u16) -> Self {
        let (out, log) = (log_file(data, "dev.out"), log_file(data, "dev.log"));
        let mut command = qgate();
        command.arg("dev").arg("--data").arg(data.join("dev")).arg(option).arg(files);
        command.arg("--base-port").arg(base_port.to_string()).stdout(out).stderr(log);
        let mut process = Process::start(&mut command);
        let path = data.join("dev/dev.json");
        let file = until("dev.json appears", || {
            if let Some(status) = process.0.try_wait().unwrap() {
                let log = fs::read_to_string(data.join("dev.log")).unwrap();
                panic!("qgate dev ended with {status}: {log}");
            }
            fs::read(&path).ok().map(|bytes| serde_json::from_slice(&bytes).unwrap())
        });
        Self { process, file }
    }

    pub fn text(&self, pointer: &str) -> &str {
        self.file.pointer(pointer).and_then(Value::as_str).expect(pointer)
    }

    /// What the metrics port says.
    pub fn metrics(&self) -> String {
        scrape(self.text("/nodes/0/metrics").trim_start_matches("http://"))
    }

    pub fn client(&self, key: &str) -> Client {
        let endpoint: Endpoint = self.text("/nodes/0/http").parse().unwrap();
        Client::new(client_settings(vec![endpoint]).with_key(self.text(key))).unwrap()
    }

    /// The command line, with one of the keys.
    pub fn qgate(&self, key: &str, words: &[&str]) -> Output {
        let mut command = qgate();
        command.env("QGATE_ENDPOINT", self.text("/nodes/0/http"));
        command.env("QGATE_API_KEY", self.text(key));
        command.args(words).output().unwrap()
    }
}

/// Submits an intent that may take long, because it is large or one of very many.
///
/// Otherwise a client of several nodes abandons each attempt after five seconds, whatever its
/// deadline. Every repeat then adds to the work of the nodes, and none may ever be answered.
pub async fn submit_patiently(
    client: &Client,
    intent: &Value,
    key: &str,
) -> Result<Submitted, client::Error> {
    let request = Request::post(&["v1", "intents"], intent).idempotency_key(key);
    client.submit_request(request.patience(DEADLINE)).await
}

/// What the metrics port at an address says.
pub fn scrape(address: &str) -> String {
    let mut stream = TcpStream::connect(address).expect("the metrics port listens");
    stream.set_read_timeout(Some(DEADLINE)).unwrap();
    let request = format!("GET /metrics HTTP/1.1\r\nHost: {address}\r\nConnection: close\r\n\r\n");
    stream.write_all(request.as_bytes()).unwrap();
    let mut answer = String::new();
    stream.read_to_string(&mut answer).unwrap();
    assert!(answer.starts_with("HTTP/1.1 200"), "{answer}");
    answer
}

/// The value of one series that the metrics port at an address shows.
pub fn metric(address: &str, series: &str) -> f64 {
    test_support::metric_in(&scrape(address), series)
}

pub fn qgate() -> Command {
    qgate_as(Path::new(env!("CARGO_BIN_EXE_qgate")))
}

/// The command line of any build.
pub fn qgate_as(program: &Path) -> Command {
    let mut command = Command::new(program);
    command.env_remove("QGATE_ENDPOINT").env_remove("QGATE_API_KEY").env_remove("QGATE_CONTEXT");
    // A test must never reach the gate of the developer's current context.
    command.env("XDG_CONFIG_HOME", env!("CARGO_TARGET_TMPDIR"));
    command
}

/// The value of `LD_PRELOAD` that lets a test set the clock of a process.
pub fn faketime_library() -> &'static str {
    let library = "/usr/$LIB/faketime/libfaketimeMT.so.1";
    // The loader only warns of a missing library, and the process would run on the real clock.
    let mut probe = Command::new("true");
    probe.env("LD_PRELOAD", library).env("FAKETIME_DISABLE_SHM", "1");
    let output = probe.output().unwrap();
    assert!(output.stderr.is_empty(), "this test needs libfaketime: {output:?}");
    library
}

pub fn log_file(data: &Path, name: &str) -> fs::File {
    fs::File::create(data.join(name)).unwrap()
}

/// Hexadecimal digits, different for each number, that compress to half their size.
pub fn digits(number: usize, chars: usize) -> String {
    let mut text = String::with_capacity(chars);
    let mut digest = Digest::of(&number.to_be_bytes());
    while text.len() < chars {
        digest = Digest::of(&digest.0);
        write!(text, "{digest}").expect("memory takes it");
    }
    text
}
