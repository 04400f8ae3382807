//! Restate's side of the steady state: three nodes, and a service in Node.js that has the duties.
//!
//! Invariant: Restate looks for updates at every start, so it is started only where loopback is the
//! only network interface.

use std::fs::{self, File};
use std::net::{Ipv4Addr, SocketAddr};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::sync::Arc;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use clap::Args;
use futures::future::try_join_all;
use rustix::process::Signal;
use serde_json::{Value, json};

use crate::Options;
use crate::callers::lead_id;
use crate::http::{HttpConnection, random_key};
use crate::load::Caller;
use crate::process::Owned;
use crate::steady::{self, BUDGET, Plan, WINDOW, priced_payload};
use crate::support::ports::base_port;
use crate::target::Target;
use crate::timing::{Figures, Load, STALL_MAX, wait_for_count};

/// Restate's rounds are shorter by this factor, because it is slower.
const ROUND_DIVISOR: u64 = 6;
/// Callers pause while this many writes have not reached the target. Restate answers a send before
/// it does any of the work, so nothing else would hold them back.
const BACKLOG_MAX: u64 = 512;
const PAUSE: Duration = Duration::from_millis(20);
const START_WITHIN: Duration = Duration::from_secs(60);
const ASK_EVERY: Duration = Duration::from_millis(100);
const LOG_LINES_SHOWN: usize = 20;
const SUCCEEDED: &str = "select count(*) as writes from sys_invocation_status \
    where target_handler_name = 'submit' and completion_result = 'success'";

/// Where Restate is installed.
#[derive(Debug, Args)]
pub(crate) struct Programs {
    /// Restate's server, for the steady state; benches/with-restate gives it
    #[arg(long, value_name = "FILE", required = false, requires = "restate_service")]
    restate_server: PathBuf,
    /// The service that Restate calls, beside its packages
    #[arg(long, value_name = "FILE", required = false, requires = "restate_server")]
    restate_service: PathBuf,
}

/// A running cluster with its service. It is killed when it is dropped.
struct Cluster {
    nodes: [Node; 3],
    servers: Vec<Owned>,
    service: Owned,
    service_address: SocketAddr,
}

/// The addresses of a node.
struct Node {
    fabric: SocketAddr,
    admin: SocketAddr,
    ingress: SocketAddr,
}

/// A caller that sends one write at a time, and does not wait for it to run.
struct Sender {
    connection: HttpConnection,
    target: Arc<Target>,
}

/// Fails unless this process can reach nothing but loopback.
pub(crate) fn require_only_loopback() -> Result<()> {
    // Unlike /sys/class/net, this file follows the network namespace of its reader.
    let table = fs::read_to_string("/proc/self/net/dev")?;
    let names = table.lines().filter_map(|line| Some(line.split_once(':')?.0.trim()));
    let others: Vec<&str> = names.filter(|name| *name != "lo").collect();
    ensure!(
        others.is_empty(),
        "Restate looks for updates, and could do so through {}; run the benchmark with \
         benches/with-restate, which leaves it only loopback",
        others.join(", ")
    );
    Ok(())
}

/// Measures the rounds of a new cluster, once its first windows have ended.
pub(crate) async fn steady(
    options: &Options,
    programs: &Programs,
    home: &Path,
) -> Result<Vec<Figures>> {
    let (target, log_path) = (Arc::new(Target::start().await?), home.join("restate.log"));
    let log = File::create(&log_path)?;
    let cluster = Cluster::start(programs, home, &service_settings(options, &target), &log)?;
    measure(options, cluster, &target).await.with_context(|| {
        let log = fs::read_to_string(&log_path).unwrap_or_default();
        let lines: Vec<&str> = log.lines().collect();
        let last = lines[lines.len().saturating_sub(LOG_LINES_SHOWN)..].join("\n");
        format!("Restate's log ends with:\n{last}\nRestate")
    })
}

fn service_settings(options: &Options, target: &Target) -> Value {
    json!({
        "target": format!("http://{}/calls", target.address),
        "concurrency": options.concurrency,
        "windowMs": WINDOW.as_secs() * 1_000,
        "budget": BUDGET,
    })
}

async fn measure(
    options: &Options,
    mut cluster: Cluster,
    target: &Arc<Target>,
) -> Result<Vec<Figures>> {
    let ingress = cluster.wait_until_ready().await?;
    println!("  ({})", cluster.versions().await?);
    let open = |_| Sender::open(ingress, target.clone());
    let mut load = Load::new(try_join_all((0..options.callers).map(open)).await?);
    load.service = Some(cluster.service.id());
    let servers: Vec<u32> = cluster.servers.iter().map(Owned::id).collect();
    let plan = Plan { stored: 0, round_writes: options.round_writes.div_ceil(ROUND_DIVISOR) };
    // Counting the outcomes scans all invocations, so it is kept out of the measured time.
    let finished = async |writes| target.wait_for_calls(writes).await;
    let rounds = steady::rounds(options, &mut load, plan, &servers, finished).await?;
    wait_for_count("recorded outcomes", load.submitted, async || cluster.succeeded().await).await?;
    target.verify(load.submitted, priced_payload).await?;

    tokio::time::timeout(STALL_MAX, verify_duties(ingress)).await??;
    drop(cluster);
    // Only the first write of that check may have reached the target.
    target.wait_for_calls(load.submitted + 1).await?;
    Ok(rounds)
}

/// Checks that a retry gets its first answer, and that a duplicate and an excess are refused.
async fn verify_duties(ingress: SocketAddr) -> Result<()> {
    let mut connection = connect(ingress).await?;
    #[rustfmt::skip]
    let cases = [
        // what, idempotency key, lead, customer, cost, status
        ("a whole budget",     "first",  "one", "spender", BUDGET, 200),
        ("a retry",            "first",  "one", "spender", BUDGET, 200),
        ("a duplicate",        "second", "one", "another", 1,      409),
        ("an exceeded budget", "third",  "two", "spender", 1,      403),
    ];
    for (what, key, lead, customer, cost, expected) in cases {
        let call = format!("POST /restate/call/lead/{lead}/submit");
        let payload = json!({ "lead_id": lead, "customer": customer, "cost": cost }).to_string();
        let (status, body) = connection.exchange(&call, Some(key), &payload).await?;
        let answer = String::from_utf8_lossy(body);
        ensure!(status == expected, "{what} got {status} in place of {expected}: {answer}");
    }
    Ok(())
}

impl Cluster {
    fn start(programs: &Programs, home: &Path, settings: &Value, log: &File) -> Result<Self> {
        require_only_loopback()?;
        let first_port = base_port();
        let address = |offset| SocketAddr::from((Ipv4Addr::LOCALHOST, first_port + offset));
        let nodes = [0, 10, 20].map(|first| Node {
            fabric: address(first),
            admin: address(first + 1),
            ingress: address(first + 2),
        });
        let start = |name, command: &mut Command| {
            command.stdin(Stdio::null()).stdout(log.try_clone()?).stderr(log.try_clone()?);
            Owned::start(name, command, Signal::KILL)
        };
        let mut servers = Vec::new();
        for number in 0..nodes.len() {
            let file = home.join(format!("node-{number}.toml"));
            fs::write(&file, configuration(&nodes, number, home))?;
            let mut command = Command::new(&programs.restate_server);
            // Variables would override the file, and could name a proxy.
            command.env_clear().env("HOME", home).env("DO_NOT_TRACK", "1");
            command.args(["--no-logo", "--config-file"]).arg(file);
            servers.push(start("restate-server", &mut command)?);
        }
        let (service_address, mut settings) = (address(30), settings.clone());
        settings["port"] = service_address.port().into();
        let mut command = Command::new("node");
        command.env("NODE_ENV", "production").env("RESTATE_LOGGING", "ERROR");
        command.arg(&programs.restate_service).arg(settings.to_string());
        Ok(Self { nodes, servers, service: start("the service", &mut command)?, service_address })
    }

    /// Returns the ingress of the partition's leader, since the gate's callers go to a leader too.
    async fn wait_until_ready(&mut self) -> Result<SocketAddr> {
        let limit = Instant::now() + START_WITHIN;
        loop {
            self.servers.iter_mut().try_for_each(Owned::check_runs)?;
            self.service.check_runs()?;
            match self.register_and_find_leader().await {
                Ok(ingress) => return Ok(ingress),
                Err(error) if Instant::now() >= limit => return Err(error),
                Err(_) => tokio::time::sleep(ASK_EVERY).await,
            }
        }
    }

    async fn register_and_find_leader(&self) -> Result<SocketAddr> {
        let deployment = json!({ "uri": format!("http://{}", self.service_address) });
        ask(self.nodes[0].admin, "POST /deployments", &deployment.to_string()).await?;
        let mut leader = None;
        for node in &self.nodes {
            let services = ask(node.ingress, "GET /restate/health", "").await?;
            ensure!(services.contains("lead"), "a node does not know the service: {services}");
            let metrics = ask(node.fabric, "GET /metrics", "").await?;
            let leads = metrics.lines().any(|line| {
                line.starts_with("restate_num_active_partition_leaders") && line.ends_with(" 1")
            });
            leader = leader.or(leads.then_some(node.ingress));
        }
        leader.context("the partition has no leader")
    }

    async fn versions(&self) -> Result<String> {
        let answer = ask(self.nodes[0].admin, "GET /version", "").await?;
        let answer: Value = serde_json::from_str(&answer)?;
        let restate = answer["version"].as_str().context("an answer without a version")?;
        let node = Command::new("node").arg("--version").output()?.stdout;
        Ok(format!("Restate {restate}, Node.js {}", String::from_utf8_lossy(&node).trim()))
    }

    /// The number of writes whose success is recorded.
    async fn succeeded(&self) -> Result<u64> {
        let query = json!({ "query": SUCCEEDED }).to_string();
        let answer = ask(self.nodes[0].admin, "POST /query", &query).await?;
        let answer: Value = serde_json::from_str(&answer)?;
        answer["rows"][0]["writes"].as_u64().with_context(|| format!("no count in {answer}"))
    }
}

/// The log is synced by default. With an advertised host, Restate looks for no routable address.
fn configuration(nodes: &[Node; 3], number: usize, home: &Path) -> String {
    let Node { fabric, admin, ingress } = &nodes[number];
    let peers = json!(nodes.each_ref().map(|node| format!("http://{}/", node.fabric)));
    let (data, is_first) = (json!(home.join("data").to_string_lossy()), number == 0);
    format!(
        r#"node-name = "node-{number}"
base-dir = {data}
auto-provision = {is_first}
default-replication = 2
default-num-partitions = 1
default-journal-retention = "0s"
disable-telemetry = true
log-filter = "warn"
listen-mode = "tcp"
bind-ip = "127.0.0.1"
advertised-host = "127.0.0.1"
bind-address = "{fabric}"
advertised-address = "http://{fabric}/"
[metadata-client]
addresses = {peers}
[networking]
disable-compression = true
[admin]
disable-web-ui = true
bind-address = "{admin}"
advertised-address = "http://{admin}/"
[ingress]
bind-address = "{ingress}"
advertised-address = "http://{ingress}/"
"#
    )
}

impl Sender {
    async fn open(ingress: SocketAddr, target: Arc<Target>) -> Result<Self> {
        Ok(Self { connection: connect(ingress).await?, target })
    }

    async fn send(&mut self, number: u64) -> Result<()> {
        while number >= self.target.calls().await? + BACKLOG_MAX {
            tokio::time::sleep(PAUSE).await;
        }
        let send = format!("POST /restate/send/lead/{}/submit", lead_id(number));
        let (key, payload) = (random_key(), priced_payload(number));
        let (status, body) = self.connection.exchange(&send, Some(&key), &payload).await?;
        ensure!(status == 202, "a send got {status}: {}", String::from_utf8_lossy(body));
        Ok(())
    }
}

impl Caller for Sender {
    async fn call(&mut self, number: u64) -> Result<()> {
        tokio::time::timeout(STALL_MAX, self.send(number)).await.context("the writes stalled")?
    }
}

/// Sends one request on a new connection, and returns the body of a successful answer.
async fn ask(address: SocketAddr, what: &str, body: &str) -> Result<String> {
    let mut connection = connect(address).await?;
    connection.add_header("Accept", "application/json");
    let answer = tokio::time::timeout(STALL_MAX, connection.exchange(what, None, body)).await;
    let (status, body) = answer.with_context(|| format!("{what} got no answer"))??;
    let body = String::from_utf8_lossy(body).into_owned();
    ensure!(status < 300, "{what} got {status}: {body}");
    Ok(body)
}

async fn connect(address: SocketAddr) -> Result<HttpConnection> {
    HttpConnection::open(address, "restate", "application/json").await
}
