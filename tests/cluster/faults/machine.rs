//! One machine: its network, its disk, its clock, and the node that runs on it.
//!
//! Invariant: the binary that runs here is unmodified, and knows nothing of the faults.

use std::fs;
use std::ops::Range;
use std::os::unix::process::ExitStatusExt as _;
use std::path::{Path, PathBuf};
use std::process::{Command, ExitStatus, Stdio};
use std::time::Duration;

use faulty_disk::{Disk, Mounted};
use rustix::process::{Signal, kill_process};

use crate::support::ground::Host;
use crate::support::{Process, log_file, pid};

/// More than a run needs.
const ROOM_BYTES: u64 = 4 * 1024 * 1024 * 1024;
/// Sync latency of an average disk.
const SYNCS_TAKE: Range<Duration> = Duration::from_micros(100)..Duration::from_millis(4);
/// Sync latency of a slow disk: long enough for a power loss in the middle of a sync, and not too
/// long for a vote.
const SLOW_SYNCS_TAKE: Range<Duration> = Duration::from_millis(20)..Duration::from_millis(80);
const HTTP_PORT: u16 = 4000;
pub(crate) const PEER_PORT: u16 = 4002;
const METRICS_PORT: u16 = 4003;
/// The offset of a clock that is right.
const RIGHT: &str = "+0";

pub(crate) struct Machine {
    pub(crate) id: u64,
    pub(crate) host: Host,
    pub(crate) disk: Disk,
    home: PathBuf,
    /// The rate in percent, if its clocks drift: the wall clock, and the monotonic one by which it
    /// waits. The clock since boot stays right.
    rate: Option<u32>,
    starts: u32,
    process: Option<Process>,
    _mounted: Mounted,
}

impl Machine {
    /// A machine with the configuration of a node, whose last lines are given; it does not run yet.
    pub(crate) fn new(id: u64, all: &Path, rate: Option<u32>, last_lines: &str) -> Self {
        let home = all.join(format!("node-{id}"));
        let mount = home.join("disk");
        fs::create_dir_all(&mount).expect("a directory");
        let disk = Disk::new(ROOM_BYTES);
        disk.syncs_take(SYNCS_TAKE);
        let mounted = disk.mount(&mount).expect("a mount");
        let host = Host::new(id);
        let own = host.address;
        let config = format!(
            "node: {{id: {id}}}\ndata_dir: disk/data\ndata_key_file: ../data.key\n\
             http: {{listen: \"{own}:{HTTP_PORT}\", plaintext: true}}\n\
             metrics: {{listen: \"{own}:{METRICS_PORT}\", plaintext: true}}\n\
             peer:\n  listen: \"{own}:{PEER_PORT}\"\n  tls: {{ca: ../ca/ca.pem, \
             certificate: ../ca/node-{id}.pem, key: ../ca/node-{id}.key}}\n\
             outbound: {{allow: [\"10.90.0.0/24\"]}}\ndisk_ballast_bytes: 0\n\
             disk_reserve_bytes: 16000000\nexecutor_drain_seconds: 3\n{last_lines}"
        );
        fs::write(home.join("node.yaml"), config).expect("a file");
        let machine =
            Self { id, host, disk, home, rate, starts: 0, process: None, _mounted: mounted };
        machine.set_clock(RIGHT);
        machine
    }

    /// Its HTTP address.
    pub(crate) fn http(&self) -> String {
        format!("http://{}:{HTTP_PORT}", self.host.address)
    }

    /// The value of one series of its metrics.
    pub(crate) fn metric(&self, series: &str) -> f64 {
        crate::support::metric(&format!("{}:{METRICS_PORT}", self.host.address), series)
    }

    /// Sets the clock, and lets it jump if the node runs: `+3600` is an hour ahead.
    pub(crate) fn set_clock(&self, offset: &str) {
        let new = self.home.join("clock.new");
        fs::write(&new, offset).expect("a file");
        fs::rename(new, self.home.join("clock")).expect("in its place");
    }

    pub(crate) fn set_clock_right(&self) {
        self.set_clock(RIGHT);
    }

    /// Makes its disk slow, or normal again.
    pub(crate) fn slow_down(&self, is_slow: bool) {
        self.disk.syncs_take(if is_slow { SLOW_SYNCS_TAKE } else { SYNCS_TAKE });
    }

    /// Starts the node; it may not answer yet.
    pub(crate) fn start(&mut self, gate: &Path) {
        assert!(self.process.is_none(), "node {} runs", self.id);
        self.starts += 1;
        self.disk.power_on();
        let log = log_file(&self.home, &format!("serve-{}.log", self.starts));
        let enter = self.host.enter();
        let mut command = Command::new(&enter[0]);
        command.args(&enter[1..]).arg("env");
        command.arg("LD_PRELOAD=/usr/$LIB/faketime/libfaketimeMT.so.1");
        match self.rate {
            None => {
                let clock = self.home.join("clock");
                command.arg(format!("FAKETIME_TIMESTAMP_FILE={}", clock.display()));
                // Setting the wall clock does not move the monotonic one.
                command.args(["FAKETIME_DONT_FAKE_MONOTONIC=1", "FAKETIME_CACHE_DURATION=1"]);
            }
            Some(percent) => {
                let (whole, rest) = (percent / 100, percent % 100);
                command.arg(format!("FAKETIME=+0 x{whole}.{rest:02}"));
            }
        }
        command.arg("FAKETIME_DISABLE_SHM=1").arg(gate);
        command.arg("serve").arg("--config").arg(self.home.join("node.yaml"));
        self.process = Some(Process::start(command.stdout(Stdio::null()).stderr(log)));
    }

    pub(crate) fn runs(&self) -> bool {
        self.process.is_some()
    }

    pub(crate) fn process_id(&self) -> u32 {
        self.process.as_ref().expect("it runs").0.id()
    }

    pub(crate) fn signal(&self, signal: Signal) {
        kill_process(pid(self.process_id()), signal).expect("it runs");
    }

    /// Waits until it exits.
    pub(crate) fn gone(&mut self) -> ExitStatus {
        self.process.take().expect("it runs").wait()
    }

    /// Its exit status, if it has exited by itself; then it counts as stopped.
    pub(crate) fn has_ended(&mut self) -> Option<ExitStatus> {
        let status = self.process.as_mut()?.0.try_wait().expect("it is ours")?;
        self.process = None;
        Some(status)
    }

    /// Whether its process is alive.
    pub(crate) fn is_there(&self) -> bool {
        let Some(process) = &self.process else { return false };
        let stat = fs::read_to_string(format!("/proc/{}/stat", process.0.id()));
        stat.is_ok_and(|line| !line.contains(") Z "))
    }

    /// Deletes all data, but not the file next to it that records that there was some.
    pub(crate) fn wipe(&self) {
        fs::remove_dir_all(self.home.join("disk/data")).expect("its data");
    }

    /// Flips a random bit of its data.
    pub(crate) fn flip_a_bit(&self) {
        let mount = self.home.join("disk");
        let mut files = Vec::new();
        below(&mount.join("data"), &mut files);
        let (path, bytes) = &files[rand::random_range(0..files.len())];
        let path = path.strip_prefix(&mount).expect("it is on the disk");
        let bit = rand::random_range(0..bytes * 8);
        self.disk.flip_bit(path.to_str().expect("a name"), bit).expect("the file has it");
    }

    /// kill -9: what it wrote survives.
    pub(crate) fn kill(&mut self) {
        self.signal(Signal::KILL);
        self.killed();
    }

    /// Waits for its end by SIGKILL; if it had exited by itself before, that is a violation.
    pub(crate) fn killed(&mut self) {
        let status = self.gone();
        let words = self.last_words();
        assert_eq!(status.signal(), Some(9), "violation: node {}: {status}: {words}", self.id);
    }

    /// The last lines of its log.
    pub(crate) fn last_words(&self) -> String {
        let path = self.home.join(format!("serve-{}.log", self.starts));
        let text = fs::read_to_string(path).unwrap_or_default();
        let lines: Vec<&str> = text.lines().collect();
        lines[lines.len().saturating_sub(12)..].join("\n")
    }

    /// How often its log has this text since the last start.
    pub(crate) fn said(&self, words: &str) -> usize {
        let path = self.home.join(format!("serve-{}.log", self.starts));
        fs::read_to_string(path).map_or(0, |text| text.matches(words).count())
    }
}

/// All files below a directory that are not empty, with their sizes.
fn below(dir: &Path, files: &mut Vec<(PathBuf, u64)>) {
    for entry in fs::read_dir(dir).expect("a directory").flatten() {
        let about = entry.metadata().expect("it is there");
        if about.is_dir() {
            below(&entry.path(), files);
        } else if about.len() > 0 {
            files.push((entry.path(), about.len()));
        }
    }
}
