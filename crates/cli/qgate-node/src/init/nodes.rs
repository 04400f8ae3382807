//! The addresses, configurations, keys and certificates of the nodes that `qgate init` writes.
//!
//! Invariant: the directory of one of several nodes has all that the node needs, and no key of the
//! certificate authority or of another node.

use std::fmt;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};
use std::path::{Path, PathBuf};

use cluster_keys::join_token;
use gate::keys::ApiKey;
use qgate_terminal::authority_dir::{AuthorityDir, read, write};
use qgate_terminal::failure::Failure;
use qgate_terminal::files::{self, Readable};
use tls::NodeName;
use types::LogTime;
use types::limits::JOIN_TOKEN_MS_MAX;

use crate::keys::data_key;

const TEMPLATE: &str = include_str!("../../starter/node.yaml");
const LOOPBACK: IpAddr = IpAddr::V4(Ipv4Addr::LOCALHOST);

/// The default of `qgate cluster certificates`.
const CERTIFICATE_DAYS: u32 = 365;

/// The distances from the HTTP port, as in `qgate dev`.
const PEER_OFFSET: u16 = 2;
const METRICS_OFFSET: u16 = 3;
const NODE_OFFSET: u16 = 10;

/// The machine of a node.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum Host {
    Address(IpAddr),
    Name(String),
}

pub(super) struct Node {
    pub(super) id: u64,
    pub(super) host: Host,
    /// Its directory below the folder. A single node has the folder itself.
    pub(super) home: PathBuf,
    http_port: u16,
}

impl Host {
    pub(super) fn parse(text: &str) -> Result<Self, String> {
        let name = text.trim().to_ascii_lowercase();
        let is_label = |label: &str| {
            let is_plain = |byte: u8| byte.is_ascii_alphanumeric() || b"-_".contains(&byte);
            !label.is_empty() && label.bytes().all(is_plain)
        };
        let is_number = name.bytes().all(|byte| byte.is_ascii_digit() || byte == b'.');
        match name.parse::<IpAddr>() {
            Ok(address) if !address.is_unspecified() => Ok(Self::Address(address)),
            _ if name == "localhost" => Ok(Self::Address(LOOPBACK)),
            Err(_) if !is_number && name.split('.').all(is_label) => Ok(Self::Name(name)),
            _ => Err("write the name or IP address of a machine, without a port".into()),
        }
    }

    pub(super) fn is_loopback(&self) -> bool {
        matches!(self, Self::Address(address) if address.is_loopback())
    }
}

impl fmt::Display for Host {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Address(IpAddr::V6(address)) => write!(f, "[{address}]"),
            Self::Address(address) => write!(f, "{address}"),
            Self::Name(name) => f.write_str(name),
        }
    }
}

/// Gives each node its host, ports and directory.
pub(super) fn lay_out(
    count: Option<usize>,
    hosts: &[Host],
    base_port: u16,
) -> Result<Vec<Node>, Failure> {
    let count = count.unwrap_or(hosts.len().max(1));
    if ![1, 3, 5].contains(&count) {
        return Err(Failure::usage(format!("a new cluster has 1, 3 or 5 nodes, not {count}"))
            .next("use 3 nodes to survive the loss of one, or 5 to survive the loss of two"));
    }
    if !hosts.is_empty() && (hosts.len() != count || count == 1) {
        return Err(Failure::usage("--hosts needs one host for each of 3 or 5 nodes")
            .next("name them all, or leave out --hosts for nodes on this machine"));
    }
    if hosts.iter().any(Host::is_loopback) && !hosts.iter().all(Host::is_loopback) {
        return Err(Failure::usage(
            "the other machines cannot reach a loopback address in --hosts",
        )
        .next("name each machine as the others reach it"));
    }
    let hosts =
        if hosts.is_empty() { vec![Host::Address(LOOPBACK); count] } else { hosts.to_vec() };
    let mut nodes: Vec<Node> = Vec::new();
    for (id, host) in (1..).zip(hosts) {
        let neighbour = nodes.iter().rfind(|node| node.host == host);
        let http_port = neighbour.map_or(base_port, |node| node.http_port + NODE_OFFSET);
        let home = if count == 1 { PathBuf::new() } else { format!("node-{id}").into() };
        nodes.push(Node { id, host, home, http_port });
    }
    Ok(nodes)
}

/// Writes the files of all nodes into a folder that has the directory `secrets`.
pub(super) fn write_all(folder: &Path, nodes: &[Node], admin_key: &ApiKey) -> Result<(), Failure> {
    for node in nodes {
        let home = folder.join(&node.home);
        files::make_private_dir(&home.join("secrets"))
            .map_err(|error| Failure::refused(error.to_string()))?;
        write(&home.join("node.yaml"), &node.config(nodes), Readable::All)?;
    }
    // The node that creates the cluster gives its first admin the key that it finds here.
    let admin_key_file = folder.join(&nodes[0].home).join("secrets/admin.key");
    write(&admin_key_file, &format!("{}\n", admin_key.reveal()), Readable::Owner)?;
    let data_key = data_key::load(&folder.join("secrets/data.key"), true)?;
    if nodes.len() == 1 {
        return Ok(());
    }
    let authority_dir = folder.join("secrets/ca");
    let authority = AuthorityDir::open(&authority_dir, "Quorum Gate")?;
    let certificate = read(&authority_dir.join("ca.pem"))?.unwrap_or_default();
    let cluster_id = types::hex(&cluster_keys::random::<16>());
    write(&authority_dir.join("cluster-id"), &format!("{cluster_id}\n"), Readable::All)?;
    let now_ms = u64::try_from(jiff::Timestamp::now().as_millisecond()).unwrap_or_default();
    let token = join_token::sign(&data_key, &cluster_id, LogTime(now_ms + JOIN_TOKEN_MS_MAX));
    for node in nodes {
        let secrets = folder.join(&node.home).join("secrets");
        let name = NodeName::new(&cluster_id, node.id);
        let name = name.map_err(|error| Failure::refused(error.to_string()))?;
        authority.issue(&name, CERTIFICATE_DAYS, &secrets, "node")?;
        write(&secrets.join("ca.pem"), &certificate, Readable::All)?;
        write(&secrets.join("data.key"), &format!("{}\n", data_key.to_hex()), Readable::Owner)?;
        if node.id != 1 {
            write(&secrets.join("join.token"), &format!("{token}\n"), Readable::Owner)?;
        }
    }
    Ok(())
}

impl Node {
    /// The address of its API, which only its own machine can reach.
    pub(super) fn http(&self) -> SocketAddr {
        self.on_loopback(0)
    }

    fn on_loopback(&self, offset: u16) -> SocketAddr {
        let address = match self.host {
            Host::Address(address) if address.is_loopback() => address,
            _ => LOOPBACK,
        };
        SocketAddr::new(address, self.http_port + offset)
    }

    fn peer(&self) -> String {
        format!("{}:{}", self.host, self.http_port + PEER_OFFSET)
    }

    fn config(&self, all: &[Self]) -> String {
        let mut cluster = if self.id == 1 {
            "admin_key_file: secrets/admin.key\ncluster: {initialise: true}".to_owned()
        } else {
            let others = all.iter().filter(|node| node.id != self.id);
            let ask: Vec<_> =
                others.map(|node| format!("{}: \"{}\"", node.id, node.peer())).collect();
            let ask = ask.join(", ");
            format!("cluster:\n  join:\n    ask: {{{ask}}}\n    token_file: secrets/join.token")
        };
        if all.len() > 1 {
            cluster = format!("{cluster}\n{}", self.peer_section());
        }
        TEMPLATE
            .replace("@ID@", &self.id.to_string())
            .replace("@HTTP@", &self.http().to_string())
            .replace("@METRICS@", &self.on_loopback(METRICS_OFFSET).to_string())
            .replace("@CLUSTER@", &cluster)
    }

    fn peer_section(&self) -> String {
        let mut listen = self.on_loopback(PEER_OFFSET);
        // Behind NAT, the address that the others use is not one of the machine's own.
        match self.host {
            _ if self.host.is_loopback() => {}
            Host::Address(IpAddr::V6(_)) => listen.set_ip(Ipv6Addr::UNSPECIFIED.into()),
            _ => listen.set_ip(Ipv4Addr::UNSPECIFIED.into()),
        }
        format!(
            "## Keep `outbound` and `secrets` the same on all nodes. The certificate is valid for\n\
             ## {CERTIFICATE_DAYS} days, and `qgate cluster certificates` issues a new one.\n\
             peer:\n  listen: \"{listen}\"\n  advertise: \"{}\"\n  \
             tls: {{ca: secrets/ca.pem, certificate: secrets/node.pem, key: secrets/node.key}}",
            self.peer()
        )
    }
}
