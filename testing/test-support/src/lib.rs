//! What tests need without the `qgate` binary: stand-ins for other systems, a real PostgreSQL,
//! requests to any node, and waits with a deadline.
#![allow(missing_docs, clippy::unwrap_used, reason = "only tests use it")]

pub mod api;
pub mod authorization;
pub mod crm;
pub mod crms;
pub mod effects;
pub mod http;
pub mod issuer;
pub mod link;
pub mod phone;
pub mod ports;
pub mod postgres;
pub mod target;

use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, ExitStatus, Stdio};
use std::thread;
use std::time::{Duration, Instant};

use client::{Endpoint, Settings};
use rustix::process::{Pid, Signal, kill_process};
use serde_json::Value;

/// The deadline of every wait and request whose duration a test does not check. Only a failing test
/// reaches it, so it is long enough for an unoptimised build on a slow and busy machine.
pub const DEADLINE: Duration = Duration::from_secs(180);
/// The polling interval.
pub const LOOK_EVERY: Duration = Duration::from_millis(20);

/// A process that does not outlive its test.
pub struct Process(pub Child);

impl Process {
    pub fn start(command: &mut Command) -> Self {
        Self(command.stdin(Stdio::null()).spawn().expect("the binary starts"))
    }

    /// Signals it and waits until it exits.
    pub fn stop(&mut self, signal: Signal) -> ExitStatus {
        kill_process(pid(self.0.id()), signal).expect("it runs");
        self.wait()
    }

    pub fn wait(&mut self) -> ExitStatus {
        until("the process ends", || self.0.try_wait().expect("it is ours"))
    }
}

impl Drop for Process {
    fn drop(&mut self) {
        if let Ok(None) = self.0.try_wait() {
            let _ = kill_process(pid(self.0.id()), Signal::TERM);
            let ends = Instant::now() + DEADLINE;
            while matches!(self.0.try_wait(), Ok(None)) && Instant::now() < ends {
                thread::sleep(LOOK_EVERY);
            }
            let _ = self.0.kill();
        }
    }
}

/// The settings of a client that waits until [`DEADLINE`].
pub fn client_settings(endpoints: Vec<Endpoint>) -> Settings {
    Settings { deadline: Some(DEADLINE), ..Settings::new(endpoints) }
}

pub fn pid(id: u32) -> Pid {
    Pid::from_raw(i32::try_from(id).unwrap()).expect("a process id is not 0")
}

/// Polls until there is a result; fails at the deadline.
pub fn until<T>(what: &str, mut look: impl FnMut() -> Option<T>) -> T {
    let ends = Instant::now() + DEADLINE;
    loop {
        if let Some(found) = look() {
            return found;
        }
        assert!(Instant::now() < ends, "{what}: not within {DEADLINE:?}");
        thread::sleep(LOOK_EVERY);
    }
}

/// The value of one series in the text of a metrics port.
pub fn metric_in(text: &str, series: &str) -> f64 {
    let start = format!("{series} ");
    let found = text.lines().find_map(|line| line.strip_prefix(&start));
    found.unwrap_or_else(|| panic!("no {series} in\n{text}")).parse().expect("a number")
}

pub fn fixture(name: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../../tests/fixtures/incident").join(name)
}

pub fn incident(name: &str) -> Value {
    serde_json::from_slice(&fs::read(fixture(name)).unwrap()).unwrap()
}
