//! `qgate init`: writes a folder for `qgate serve` and `qgate apply`.
//!
//! Invariant: nothing that exists is changed, and only the owner can read the keys.

mod nodes;

use std::ffi::OsString;
use std::path::{Path, PathBuf};
use std::{fs, io};

use clap::Args;
use gate::keys::ApiKey;
use qgate_terminal::authority_dir::write;
use qgate_terminal::failure::{Exit, Failure, Outcome};
use qgate_terminal::files::{self, Readable};
use qgate_terminal::output::{Output, harmless, json, line};
use qgate_terminal::shell::{self, quoted};

use self::nodes::{Host, Node};

macro_rules! starter {
    ($path:literal) => {
        ($path, include_str!(concat!("../../starter/", $path)))
    };
}

/// The files that are the same in every folder.
const FILES: [(&str, &str); 7] = [
    (".gitignore", include_str!("../../starter/gitignore")),
    starter!("policies/gates.yaml"),
    starter!("policies/gates.test.yaml"),
    starter!("groups/reviewers.yaml"),
    starter!("destinations/crm.contacts.yaml"),
    starter!("channels/mail.yaml"),
    ("sinks/.gitkeep", ""),
];

/// What a node creates next to its configuration. New keys would not fit existing data.
const NODE_STATE: [&str; 3] = ["data", "data.initialised", "node.yaml"];

/// Create a folder with the configuration and keys of a new gate, a first policy and examples.
#[derive(Debug, Args)]
#[command(after_help = "Examples:\n  \
    qgate init gate\n  \
    qgate init gate --nodes 3\n  \
    qgate init gate --hosts gate-1.example,gate-2.example,gate-3.example\n\n\
    It overwrites nothing, and prints the commands that start the gate and apply the folder.")]
pub struct InitArgs {
    /// The folder, which is created if needed, e.g. ./gate
    #[arg(value_name = "DIR")]
    directory: PathBuf,
    /// Number of nodes: 1, 3 or 5, e.g. 3. Without --hosts, they all run on this machine
    #[arg(long, value_name = "N")]
    nodes: Option<usize>,
    /// Comma-separated name or IP address at which the other nodes reach each node,
    /// e.g. 10.0.0.1,10.0.0.2,10.0.0.3
    #[arg(long, value_name = "HOST,...", value_delimiter = ',', value_parser = Host::parse)]
    hosts: Vec<Host>,
    /// HTTP port, e.g. 4000. Peers and metrics use the ports that are 2 and 3 higher. Each further
    /// node on the same machine uses ports that are 10 higher
    #[arg(long, value_name = "PORT", default_value_t = 4000,
        value_parser = clap::value_parser!(u16).range(1..=65_000))]
    base_port: u16,
}

/// Runs `qgate init`.
pub fn init(output: Output, args: &InitArgs) -> Outcome {
    let nodes = nodes::lay_out(args.nodes, &args.hosts, args.base_port)?;
    let directory = &args.directory;
    let failed = |error: io::Error| {
        Failure::usage(harmless(&format!("cannot write in {}: {error}", directory.display())))
            .next("name a directory in which you may write")
    };
    fs::create_dir_all(directory).map_err(failed)?;
    // The files are moved into place only when all of them are complete.
    let draft = tempfile::tempdir_in(directory).map_err(failed)?;
    for (path, text) in FILES {
        let path = draft.path().join(path);
        path.parent().map_or(Ok(()), fs::create_dir_all).map_err(failed)?;
        write(&path, text, Readable::All)?;
    }
    files::make_private_dir(&draft.path().join("secrets")).map_err(failed)?;
    let admin_key = ApiKey::draw();
    nodes::write_all(draft.path(), &nodes, &admin_key)?;
    write(&draft.path().join("secrets/admin.env"), &env(&nodes, &admin_key), Readable::Owner)?;

    let names = entries(draft.path()).map_err(failed)?;
    let taken = names.iter().cloned().chain(NODE_STATE.map(OsString::from));
    let mut taken = taken.map(|name| directory.join(name));
    if let Some(path) = taken.find(|path| path.symlink_metadata().is_ok()) {
        let what = harmless(&format!("{} exists; nothing was written", path.display()));
        return Err(Failure::refused(what).next("name a new directory"));
    }
    for name in &names {
        fs::rename(draft.path().join(name), directory.join(name)).map_err(failed)?;
    }
    print(output, directory, &names, &nodes);
    Ok(Exit::Done)
}

fn entries(directory: &Path) -> io::Result<Vec<OsString>> {
    let names = fs::read_dir(directory)?.map(|entry| Ok(entry?.file_name()));
    let mut names = names.collect::<io::Result<Vec<_>>>()?;
    names.sort();
    Ok(names)
}

/// The file that a shell sources. Nodes on other machines serve only their own machine at first.
fn env(nodes: &[Node], admin_key: &ApiKey) -> String {
    let reachable = nodes.iter().filter(|node| node.id == 1 || node.host.is_loopback());
    let endpoints: Vec<String> = reachable.map(|node| format!("http://{}", node.http())).collect();
    format!(
        "export QGATE_ENDPOINT={}\nexport QGATE_API_KEY={}\n",
        quoted(&endpoints.join(",")),
        quoted(admin_key.reveal())
    )
}

fn print(output: Output, directory: &Path, names: &[OsString], nodes: &[Node]) {
    let serve = |node: &Node| {
        let home =
            if node.host.is_loopback() { directory.join(&node.home) } else { node.home.clone() };
        format!("qgate serve --config {}", shell::path(&home.join("node.yaml")))
    };
    let start: Vec<String> = nodes.iter().map(serve).collect();
    let then = [
        format!("cd {}", shell::path(directory)),
        ". secrets/admin.env".to_owned(),
        "qgate health --ready --wait 60s".to_owned(),
        "qgate policy test policies".to_owned(),
        "qgate apply .".to_owned(),
    ];
    let names: Vec<_> = names.iter().map(|name| name.to_string_lossy()).collect();
    if output.is_json() {
        let directory = directory.to_string_lossy();
        return json(&serde_json::json!(
            { "directory": directory, "entries": names, "start": start, "then": then }
        ));
    }
    let is_local = nodes.iter().all(|node| node.host.is_loopback());
    line(&harmless(&format!("Created in {}: {}", directory.display(), names.join(", "))));
    line("Git ignores `secrets`. Keep a copy of it: without data.key, the data cannot be read.\n");
    line(match (nodes.len(), is_local) {
        (1, _) => "Start the node:",
        (_, true) => "Start the nodes within 24 hours, each in its own terminal:",
        (_, false) => "Copy each node's directory to its machine, and start it within 24 hours:",
    });
    for (node, command) in nodes.iter().zip(&start) {
        let host = if is_local { String::new() } else { format!("    # on {}", node.host) };
        line(&harmless(&format!("  {command}{host}")));
    }
    line(&match is_local {
        true => "\nThen, in another terminal, become its admin and apply the folder:".to_owned(),
        false => format!(
            "\nMove secrets/ca to a machine that is not a node. It renews their certificates.\n\
             Then, with the rest of the folder on {}, become the admin and apply the folder:",
            nodes[0].host
        ),
    });
    then.iter().for_each(|command| line(&harmless(&format!("  {command}"))));
}
