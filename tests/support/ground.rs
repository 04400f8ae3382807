//! The network of the nodes: each has a namespace of its own, and all are on one bridge.
//!
//! Everything is in namespaces that end with the test's process: networks, mounts and processes.
//! Invariant: nothing of it reaches the machine's own network.

use std::env;
use std::ffi::OsStr;
use std::fs;
use std::net::Ipv4Addr;
use std::process::{Command, ExitCode};

use super::{Process, until};

/// Tells the test's own program that it runs in the namespaces.
const INSIDE: &str = "QGATE_FAULTS_INSIDE";
/// Succeeds if all requirements are met.
const NEEDS: &str = "iptables -w -L && ip link && setpriv --version && test -c /dev/fuse && \
                     test -e /usr/lib/*/faketime/libfaketimeMT.so.1";
const BRIDGE: &str = "gates";
/// Where the clients and the targets are.
pub const HUB: Ipv4Addr = Ipv4Addr::new(10, 90, 0, 1);

/// Whether this process is in its namespaces. If not, the test of this name is run again in new
/// ones, and must succeed there.
pub fn entered(test: &str) -> bool {
    let outside = enter(&["--exact", test, "--include-ignored", "--nocapture"]);
    assert_ne!(outside, Some(ExitCode::FAILURE), "it failed inside");
    outside.is_none()
}

/// The same for any program: `None` in its namespaces; else it is run again there with these
/// arguments, and this is how that ended.
pub fn enter(arguments: &[impl AsRef<OsStr>]) -> Option<ExitCode> {
    if env::var_os(INSIDE).is_some() {
        lay();
        return None;
    }
    let spaces = ["--net", "--mount", "--pid", "--fork", "--kill-child", "--mount-proc"];
    let may = Command::new("unshare").args(spaces).args(["sh", "-c", NEEDS]).output();
    assert!(
        may.as_ref().is_ok_and(|output| output.status.success()),
        "this needs root, namespaces, /dev/fuse, ip, iptables, setpriv and libfaketime: {may:?}"
    );
    let mut inside = Command::new("setpriv");
    inside.args(["--pdeathsig", "KILL", "unshare"]).args(spaces);
    inside.arg(env::current_exe().expect("its own path"));
    inside.args(arguments).env(INSIDE, "yes");
    let status = inside.status().expect("it starts");
    Some(if status.success() { ExitCode::SUCCESS } else { ExitCode::FAILURE })
}

/// Runs a command that must succeed.
fn must(program: &str, words: &str) -> String {
    let output = Command::new(program).args(words.split(' ')).output().expect(program);
    assert!(output.status.success(), "{program} {words}: {output:?}");
    String::from_utf8_lossy(&output.stdout).into_owned()
}

/// Creates the bridge.
fn lay() {
    must("ip", "link set lo up");
    must("ip", &format!("link add {BRIDGE} type bridge"));
    must("ip", &format!("addr add {HUB}/24 dev {BRIDGE}"));
    must("ip", &format!("link set {BRIDGE} up"));
}

/// One machine's network.
pub struct Host {
    pub address: Ipv4Addr,
    network: String,
    /// Keeps the namespace while no node runs in it.
    _keeper: Process,
}

/// The direction in which messages between two hosts are lost.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Lost {
    Both,
    /// Those that the dropping host receives.
    In,
    /// Those that it sends.
    Out,
}

impl Host {
    pub fn new(number: u64) -> Self {
        let own = fs::read_link("/proc/self/ns/net").expect("a network");
        let keeper = Process::start(Command::new("unshare").args(["--net", "sleep", "infinity"]));
        let id = keeper.0.id();
        let network = format!("/proc/{id}/ns/net");
        until("the network is there", || {
            // `unshare` becomes `sleep` only once it has its own network.
            let name = fs::read_to_string(format!("/proc/{id}/comm")).ok()?;
            let there = fs::read_link(&network).ok()?;
            (name.trim() == "sleep" && there != own).then_some(())
        });
        let last = u8::try_from(number + 10).expect("few hosts");
        let address = Ipv4Addr::new(10, 90, 0, last);
        must("ip", &format!("link add node{number} type veth peer name eth0 netns {id}"));
        must("ip", &format!("link set node{number} master {BRIDGE} up"));
        let host = Self { address, network, _keeper: keeper };
        host.must("ip link set lo up");
        host.must(&format!("ip addr add {address}/24 dev eth0"));
        host.must("ip link set eth0 up");
        host
    }

    /// The command that runs what follows it in this network.
    pub fn enter(&self) -> Vec<String> {
        vec!["nsenter".to_owned(), format!("--net={}", self.network), "--".to_owned()]
    }

    fn must(&self, words: &str) -> String {
        must("nsenter", &format!("--net={} -- {words}", self.network))
    }

    /// Drops messages from and to another host.
    pub fn lose(&self, other: &Self, lost: Lost) {
        let Self { address, .. } = other;
        if lost != Lost::Out {
            self.must(&format!("iptables -w -A INPUT -s {address} -j DROP"));
        }
        if lost != Lost::In {
            self.must(&format!("iptables -w -A OUTPUT -d {address} -j DROP"));
        }
    }

    /// Drops the connections of other hosts to one of its ports. Its own connections still work.
    pub fn close_port(&self, port: u16) {
        self.must(&format!("iptables -w -A INPUT -i eth0 -p tcp --dport {port} -j DROP"));
    }

    /// Drops everything that it sends and receives.
    pub fn isolate(&self) {
        self.must("iptables -w -A INPUT -i eth0 -j DROP");
        self.must("iptables -w -A OUTPUT -o eth0 -j DROP");
    }

    /// How many messages were dropped since.
    pub fn lost(&self) -> u64 {
        let lists =
            ["INPUT", "OUTPUT"].map(|chain| self.must(&format!("iptables -w -nvxL {chain}")));
        let rules = lists.iter().flat_map(|list| list.lines()).filter(|line| line.contains("DROP"));
        let count = |rule: &str| rule.split_whitespace().next()?.parse::<u64>().ok();
        rules.filter_map(count).sum()
    }

    /// Drops nothing any more.
    pub fn heal(&self) {
        self.must("iptables -w -F");
    }
}
