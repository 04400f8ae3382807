//! `qgate cluster certificates`: a certificate authority in a directory, and node certificates.
//!
//! For development and for small deployments, where a directory can be kept as safe as a key has to
//! be. Use an existing authority if there is one.
//! Invariant: an existing authority is used, and never replaced.

use std::collections::BTreeSet;
use std::path::PathBuf;

use clap::Args;
use qgate_terminal::authority_dir::AuthorityDir;
use qgate_terminal::failure::Failure;
use qgate_terminal::output::{Column, Output, cell};
use serde_json::{Value, json};
use tls::NodeName;

const ISSUED: &[Column<Value>] = &[
    ("node", |row| cell(&row["id"])),
    ("certificate", |row| cell(&row["certificate"])),
    ("key", |row| cell(&row["key"])),
];

/// Issue node certificates for mutual TLS, for development and small deployments. The certificate
/// authority is stored in a directory, and is created on first use.
#[derive(Debug, Args)]
#[command(after_help = "Example: qgate cluster certificates --dir ca \
    --cluster-id 2f1c9a04b6d84e0f9a3b5c7d8e6f1a20 --nodes 1,2,3\n\n\
    The first run creates DIR/ca.pem and DIR/ca.key. Every run writes or replaces\n\
    DIR/node-<id>.pem and DIR/node-<id>.key for each node. Give each node ca.pem and its own\n\
    two files, and set their paths in peer.tls. Nodes reload the files automatically. Do not\n\
    distribute ca.key, because anyone who has it can impersonate any node.\n\n\
    `qgate cluster status` shows the id of a running cluster.\n\
    To generate an id for a new cluster, run `openssl rand -hex 16`.")]
pub(crate) struct CertificatesArgs {
    /// Directory for the certificate authority and the node certificates, e.g. ca
    #[arg(long, value_name = "DIR")]
    dir: PathBuf,
    /// Id of the cluster, as 32 lower-case hexadecimal digits,
    /// e.g. 2f1c9a04b6d84e0f9a3b5c7d8e6f1a20
    #[arg(long, value_name = "ID")]
    cluster_id: String,
    /// Comma-separated ids of the nodes to issue certificates for, e.g. 1,2,3
    #[arg(long, value_name = "NODES", required = true, value_delimiter = ',',
        value_parser = clap::value_parser!(u64).range(1..))]
    nodes: Vec<u64>,
    /// Validity of the certificates in days, at most 825, e.g. 90
    #[arg(long, value_name = "DAYS", default_value_t = 365)]
    days: u32,
}

/// Runs `qgate cluster certificates`.
///
/// # Errors
/// A malformed cluster id, an unusable authority, and I/O errors.
pub(crate) fn run(output: Output, args: &CertificatesArgs) -> Result<(), Failure> {
    let nodes: BTreeSet<u64> = args.nodes.iter().copied().collect();
    let names = nodes.iter().map(|node| NodeName::new(&args.cluster_id, *node));
    let names: Result<Vec<NodeName>, _> = names.collect();
    let names = names.map_err(|error| Failure::usage(error.to_string()))?;
    let authority = AuthorityDir::open(&args.dir, "Quorum Gate")?;
    let mut issued: Vec<Value> = Vec::new();
    for name in names {
        let node = name.node();
        let files = authority.issue(&name, args.days, &args.dir, &format!("node-{node}"))?;
        issued.push(json!({ "id": node, "certificate": files.certificate, "key": files.key }));
    }
    let body = json!({ "ca": args.dir.join("ca.pem"), "nodes": issued });
    output.rows(&body, &issued, ISSUED);
    Ok(())
}
