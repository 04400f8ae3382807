//! `qgate dev`: a local cluster of child processes on loopback, with keys and policies in place.
//!
//! Each child is `qgate serve --config DIR/node-<id>/node.yaml`, so that one that was killed can be
//! started again by hand with the same line. Promise: `dev.json` appears when everything it names
//! answers. Invariant: `dev` stops only what it started, and restarts nothing.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::time::Duration;

use clap::Args;
use clap::builder::FalseyValueParser;
use client::{Client, Endpoint, Error, Request, Settings};
use qgate_commands::Folder;
use qgate_node::BIND_WITHIN;
use qgate_node::config::archiving::Archive;
use qgate_node::config::secret_sources;
use qgate_node::config::secret_sources::Secret;
use qgate_terminal::failure::{Exit, Failure, Outcome};
use qgate_terminal::files;
use qgate_terminal::output::{line, note};
use qgate_terminal::profile::note_development_build;
use qgate_terminal::runtime::block_on;
use qgate_terminal::shell;
use qgate_terminal::signals::StopSignals;
use tokio::time::Instant;

use crate::dev::child::Child;
use crate::dev::cluster::{DevCluster, certify_listeners};
use crate::dev::edits::Watched;
use crate::dev::policies::{Checked, read_policies};
use crate::dev::ports::Ports;
use crate::dev::state::{Common, DevDir, DevFile, DevKeys, DevNode, DevSet, write_config};
use crate::dev::{edits, folder, keys};

/// More than a development machine needs.
const NODES_MAX: i64 = 9;

/// How long a cluster may take until it answers.
const START_WITHIN: Duration = Duration::from_secs(60);

/// The timeout of one status request, retries included.
const ASK_FOR: Duration = Duration::from_millis(500);

/// The pause between two polls.
const ASK_EVERY: Duration = Duration::from_millis(50);

/// Run a local gate for development, until it receives SIGINT, SIGTERM or SIGHUP.
#[derive(Debug, Args)]
#[command(after_help = "Example: qgate dev --policies policies --data .qgate/dev\n\n\
    Once the gate is ready, the command writes its connection settings to DIR/env (for shells)\n\
    and DIR/dev.json. The nodes use mutual TLS, with a certificate authority in DIR/ca. To\n\
    restart a node that was killed, run:\n\
    qgate serve --config DIR/node-<id>/node.yaml")]
pub struct DevArgs {
    /// Number of nodes, e.g. 3. The default is the number of nodes already in the data directory,
    /// or 1 for a new directory
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u16).range(1..=NODES_MAX))]
    nodes: Option<u16>,
    /// Serve HTTP and gRPC over TLS, using a certificate authority in `DIR/tls`
    #[arg(long)]
    tls: bool,
    /// Data directory, e.g. .qgate/dev. Use it again to resume with the same data and API keys
    #[arg(long, value_name = "DIR", default_value = ".qgate/dev")]
    data: PathBuf,
    /// HTTP port of the first node, e.g. 4000. The next three ports serve gRPC, peers and metrics.
    /// Each further node uses ports that are 10 higher
    #[arg(long, value_name = "PORT", default_value_t = 4000)]
    base_port: u16,
    /// Directory of policies, e.g. ./policies. They are applied at startup if they changed since
    /// the last start, and again whenever you edit them
    #[arg(long, value_name = "DIR")]
    policies: Option<PathBuf>,
    /// Folder in the format of `qgate apply`, e.g. ./gate. It is applied at startup and whenever
    /// you edit it, and the development reviewers stand in for the missing members of its groups
    #[arg(long, value_name = "DIR", conflicts_with = "policies")]
    folder: Option<PathBuf>,
    /// Do not apply edits of the policies or the folder while the gate runs
    #[arg(long, env = "QGATE_DEV_NO_WATCH", value_parser = FalseyValueParser::new())]
    no_watch: bool,
    /// Let anybody on this machine register agents without an API key
    #[arg(long)]
    open_registration: bool,
    /// Define a secret that destinations, channels and sinks can use as `${secret:NAME}`
    /// (repeatable), e.g. phone_token=env:PHONE_TOKEN
    #[arg(long, value_name = "NAME=env:VARIABLE|file:PATH", value_parser = parse_secret)]
    secret: Vec<(String, String)>,
    /// Host that the secrets may be sent to (repeatable), e.g. phone.example. The default is this
    /// machine
    #[arg(long, value_name = "HOST", requires = "secret")]
    secret_host: Vec<String>,
    /// YAML file with a `secrets:` section, in the format of a node's configuration,
    /// e.g. secrets.yaml
    #[arg(long, value_name = "FILE")]
    secrets: Option<PathBuf>,
    /// Move finished intents to a readable archive in `DIR/archive` at this age, e.g. 60
    #[arg(long, value_name = "SECONDS", value_parser = clap::value_parser!(u64).range(1..))]
    archive_after: Option<u64>,
}

/// A name and where its value comes from.
fn parse_secret(text: &str) -> Result<(String, String), String> {
    let (name, source) = text.split_once('=').ok_or("write NAME=env:VARIABLE or NAME=file:PATH")?;
    Secret::parse(source, &[])?;
    Ok((name.to_owned(), source.to_owned()))
}

/// Runs `qgate dev`.
pub fn dev(args: DevArgs) -> Outcome {
    block_on(1, Box::pin(run(args)))
}

async fn run(args: DevArgs) -> Outcome {
    let policies = args.policies.as_deref().map(read_policies).transpose()?;
    let folder = args.folder.as_deref().map(Folder::read).transpose()?;
    let has_data = |id: &u16| args.data.join(format!("node-{id}")).join("data").is_dir();
    let known = (1..).take_while(has_data).last();
    if let Some(known) = known.filter(|known| args.nodes.is_some_and(|nodes| nodes < *known)) {
        return Err(too_few_nodes(known.into()));
    }
    let ports = Ports::row(args.base_port, args.nodes.or(known).unwrap_or(1))?;
    let (open_registration, secrets) = (args.open_registration, secrets(&args)?);
    let mut stop = StopSignals::new()?;
    let dir = DevDir::take(&args.data)?;
    // A node that has just died may hold its ports for a moment.
    let ends = Instant::now() + BIND_WITHIN;
    while let Err(failure) = ports.iter().try_for_each(|ports| ports.check_free()) {
        if Instant::now() >= ends {
            return Err(dir.blamed(failure));
        }
        tokio::time::sleep(ASK_EVERY).await;
    }
    dir.withdraw()?;
    let tls = args.tls.then(|| certify_listeners(dir.path())).transpose()?;
    // What an earlier start has archived must stay readable.
    let archive_dir = dir.path().join("archive");
    let archive = Archive::in_directory(&archive_dir, args.archive_after)
        .filter(|_| args.archive_after.is_some() || archive_dir.is_dir());
    let set = DevSet { open_registration, secrets, tls, archive };

    note_development_build();
    let mut nodes = Nodes::default();
    let started = tokio::select! {
        started = set_up(&dir, &mut nodes, &ports, &set, policies.as_ref()) => started,
        signal = stop.wait() => {
            note(&format!("{signal}: stopping"));
            nodes.stop().await?;
            return Ok(Exit::Done);
        }
    };
    let announced = match started {
        Ok(file) => announce(&dir, &set, &file, folder.as_ref()).await,
        Err(failure) => Err(failure),
    };
    let admin = match announced {
        Ok(admin) => admin,
        Err(failure) => {
            nodes.stop().await?;
            return Err(failure);
        }
    };
    let policies = policies.map(|policies| Watched::Policies(policies.sources));
    let watched = policies.or(folder.map(Watched::Folder)).filter(|_| !args.no_watch);
    tokio::select! {
        () = watch(&mut nodes, &mut stop) => {}
        never = edits::apply_each(&dir, &admin, watched) => match never {},
    }
    dir.withdraw()?;
    nodes.stop().await?;
    Ok(Exit::Done)
}

/// Fewer nodes were asked for than the cluster has.
fn too_few_nodes(members: usize) -> Failure {
    let what = format!("the cluster of this directory has {members} nodes");
    Failure::usage(what).next(format!("use --nodes {members}"))
}

/// Applies the folder, and tells programs and people that the gate answers. Returns an admin's
/// client of all its nodes.
async fn announce(
    dir: &DevDir,
    set: &DevSet,
    file: &DevFile,
    files: Option<&Folder>,
) -> Result<Client, Failure> {
    let endpoints: Result<Vec<Endpoint>, _> =
        file.nodes.iter().map(|node| node.http.parse()).collect();
    let endpoints = endpoints.map_err(Error::from)?;
    let first = set.settings(&endpoints[0]);
    let admin = Client::new(Settings { endpoints, ..first }.with_key(&file.keys.admin_key))?;
    if let Some(files) = files {
        folder::apply(dir, &admin, files).await?;
    }
    let policies = dir.policies_in_force(&admin).await?;
    dir.publish(file)?;
    line(&banner(file, &dir.env_file(), &policies));
    Ok(admin)
}

/// The secrets of the command line; every host of it may get each of them.
fn secrets(args: &DevArgs) -> Result<BTreeMap<String, Secret>, Failure> {
    let mut hosts = args.secret_host.clone();
    if hosts.is_empty() {
        hosts = ["127.0.0.1", "::1", "localhost"].map(str::to_owned).to_vec();
    }
    let mut secrets = match &args.secrets {
        Some(file) => secret_sources::of_file(file)?,
        None => BTreeMap::new(),
    };
    for (name, source) in &args.secret {
        let secret = Secret::parse(source, &hosts).map_err(Failure::usage)?;
        if secrets.insert(name.clone(), secret).is_some() {
            return Err(Failure::usage(format!("--secret {name} is given twice")));
        }
    }
    Ok(secrets)
}

/// The child processes, in the order in which they were started.
#[derive(Default)]
pub(crate) struct Nodes(Vec<Child>);

impl Nodes {
    /// Starts a node; it may not answer yet.
    fn start(
        &mut self,
        dir: &DevDir,
        cluster: &DevCluster,
        (id, ports): (u64, Ports),
        set: &DevSet,
        ask: BTreeMap<u64, String>,
    ) -> Result<DevNode, Failure> {
        let home = dir.node_dir(id);
        files::make_private_dir(&home).map_err(|error| Failure::refused(error.to_string()))?;
        let tls = cluster.certify(id, &home)?;
        let join = if ask.is_empty() { None } else { Some(cluster.invite(&home, ask)?) };
        let common = Common { tls, join, data_key_file: cluster.key_file() };
        let (data, file) = (home.join("data"), home.join("node.yaml"));
        write_config(&file, &ports.config(id, data.clone(), set, common))?;
        let child = Child::start(id, &file, &home.join("node.log"))?;
        let node = ports.node(id, child.pid(), set, data, file);
        self.0.push(child);
        Ok(node)
    }

    /// Fails if one has ended already.
    ///
    /// # Errors
    /// Exactly then, with the end of its log.
    pub(crate) fn check_run(&mut self) -> Result<(), Failure> {
        self.0.iter_mut().try_for_each(Child::check_runs)
    }

    /// Kills a node, as a power cut would, and waits until it is gone.
    ///
    /// # Errors
    /// If there is none, or the operating system refuses.
    pub(crate) async fn kill(&mut self, id: u64) -> Result<(), Failure> {
        let place = self.0.iter().position(|child| child.id() == id);
        let place = place.ok_or_else(|| Failure::refused(format!("there is no node {id}")))?;
        self.0.remove(place).kill().await
    }

    /// Waits until one exits by itself, and says how; never returns when none is left.
    async fn one_ended(&mut self) -> String {
        if self.0.is_empty() {
            return std::future::pending().await;
        }
        let ends = self.0.iter_mut().map(|child| Box::pin(child.ended()));
        let (ended, place, _) = futures::future::select_all(ends).await;
        self.0.remove(place);
        ended
    }

    /// Stops all, the last one first.
    ///
    /// # Errors
    /// The first that the operating system refuses; the others are stopped all the same.
    pub(crate) async fn stop(&mut self) -> Result<(), Failure> {
        let mut result = Ok(());
        while let Some(mut child) = self.0.pop() {
            let stopped = child.stop().await;
            result = result.and(stopped);
        }
        result
    }
}

/// Starts the nodes, waits until they answer, and gives the cluster its keys and policies.
///
/// # Errors
/// A node that ends or does not answer in time, and what it refuses.
pub(crate) async fn set_up(
    dir: &DevDir,
    nodes: &mut Nodes,
    ports: &[Ports],
    set: &DevSet,
    policies: Option<&Checked>,
) -> Result<DevFile, Failure> {
    let cluster = DevCluster::open(dir.path())?;
    let mut started: Vec<DevNode> = Vec::new();
    let mut ask = BTreeMap::new();
    // In parallel: nodes of an earlier cluster need each other for a quorum.
    for (id, ports) in (1..).zip(ports) {
        started.push(nodes.start(dir, &cluster, (id, *ports), set, ask.clone())?);
        ask.insert(id, ports.peer());
    }
    let mut endpoints = Vec::new();
    for node in &started {
        let endpoint: Endpoint = node.http.parse().map_err(Error::from)?;
        wait_until_ready(set.settings(&endpoint), nodes).await?;
        endpoints.push(endpoint);
    }
    let first = set.settings(&endpoints[0]);
    let keys = match dir.keys()? {
        Some(keys) => {
            keys::check(first.clone(), &keys).await?;
            keys
        }
        None => {
            let keys = keys::make(first.clone(), &dir.node_dir(1).join("admin.key")).await?;
            dir.keep_keys(&keys)?;
            keys
        }
    };
    let admin = Client::new(first.with_key(&keys.admin_key))?;
    wait_until_all_vote(&admin, nodes).await?;
    if let Some(policies) = policies {
        dir.apply_if_changed(&admin, policies).await?;
    }
    for endpoint in &endpoints {
        wait_until_ready(set.settings(endpoint), nodes).await?;
    }
    Ok(DevFile { nodes: started, ca_file: set.tls.as_ref().map(|tls| tls.ca.clone()), keys })
}

async fn wait_until_ready(node: Settings, nodes: &mut Nodes) -> Result<(), Failure> {
    let endpoint = node.endpoints[0].to_string();
    let client = Client::new(Settings { deadline: Some(ASK_FOR), ..node })?;
    let ends = Instant::now() + START_WITHIN;
    loop {
        nodes.check_run()?;
        let last = match client.send(Request::get(&["readyz"]).anonymous()).await {
            Ok(_) => return Ok(()),
            Err(error) => error,
        };
        if Instant::now() >= ends {
            let seconds = START_WITHIN.as_secs();
            let what = format!("{endpoint} is not ready after {seconds} s: {last}");
            return Err(Failure::refused(what).next("see node.log next to its data"));
        }
        tokio::time::sleep(ASK_EVERY).await;
    }
}

/// Waits until every node has caught up, and votes.
async fn wait_until_all_vote(client: &Client, nodes: &mut Nodes) -> Result<(), Failure> {
    let ends = Instant::now() + START_WITHIN;
    let all = nodes.0.len();
    loop {
        nodes.check_run()?;
        let status: api::Cluster = client.get(&["v1", "cluster"]).await?.read()?;
        let members = &status.nodes;
        let voters = members.iter().filter(|node| node.role == api::NodeRole::Voter).count();
        if voters == all && !status.changing {
            return Ok(());
        }
        if members.len() > all {
            return Err(too_few_nodes(members.len()));
        }
        if Instant::now() >= ends {
            let what = format!("{voters} of {all} nodes vote after {} s", START_WITHIN.as_secs());
            return Err(Failure::refused(what).next("see node.log next to their data"));
        }
        tokio::time::sleep(ASK_EVERY).await;
    }
}

/// Waits for a stop signal; reports a child that exits before, and continues.
async fn watch(nodes: &mut Nodes, stop: &mut StopSignals) {
    let signal = loop {
        tokio::select! {
            signal = stop.wait() => break signal,
            ended = nodes.one_ended() => note(&ended),
        }
    };
    note(&format!("{signal}: stopping"));
}

/// What a person needs to start.
fn banner(file: &DevFile, env: &Path, policies: &str) -> String {
    let DevKeys { admin_key, reviewer_keys, agent_key, auditor_key } = &file.keys;
    let [one, two, three] = reviewer_keys;
    let http = file.nodes.first().map_or("", |node| node.http.as_str());
    let intent = concat!(
        r#"{"resource":"crm.contacts","trigger":"write","recordCount":847,"#,
        r#""payload":{"records":[{"id":"c-1","set":{"phone":""}}]}}"#
    );
    let all: Vec<&str> = file.nodes.iter().map(|node| node.http.as_str()).collect();
    let log = env.with_file_name("node-1").join("node.log");
    let log = shell::path(&log);
    let (all, env) = (all.join(" "), shell::path(env));
    let trust = file.ca_file.as_ref().map(|path| format!(" --cacert {}", shell::path(path)));
    let trust = trust.unwrap_or_default();
    format!(
        "\
The gate answers at {all} - Ctrl-C stops it
People decide on the review page, {http}/ - sign in with a reviewer's key
Node 1 logs to {log}
{policies}

Development keys, for this machine only:
  admin      {admin_key}
  reviewers  {one}
             {two}
             {three}
  agent      {agent_key}
  auditor    {auditor_key}

In another terminal, for `qgate` and the examples of the docs:
  . {env}

Submit an intent; it is held for a person:
  ID=$(curl -s{trust} {http}/v1/intents -H 'Authorization: Bearer {agent_key}' \\
    -H 'Content-Type: application/json' -d '{intent}' \\
    | tee -a /dev/stderr | sed 's/.*\"intentId\":\"\\([^\"]*\\)\".*/\\1/')

Approve it:
  curl -s{trust} -X POST {http}/v1/intents/$ID/approve -H 'Authorization: Bearer {one}'"
    )
}
