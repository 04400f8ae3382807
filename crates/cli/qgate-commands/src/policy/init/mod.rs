//! `qgate policy init`: writes policies from packs, an MCP server's tools or recorded intents.
//!
//! Invariant: no existing file is changed, and either all new files are written or none.

use std::collections::BTreeSet;
use std::ffi::OsString;
use std::fs::{self, File};
use std::io::{self, Write as _};
use std::path::{Path, PathBuf};

use clap::builder::PossibleValuesParser;
use clap::{ArgGroup, Args};
use mcp::{ChildCommand, Server};
use policy_compiler::SourceFile;
use qgate_terminal::failure::{Exit, Failure, Outcome};
use qgate_terminal::global::Global;
use qgate_terminal::output::{harmless, json as print_json, line, note};
use qgate_terminal::shell;
use serde_json::json;

use self::files::Draft;
use crate::mcp::plain_name;
use crate::policy::sources::Sources;

mod files;
mod recorded;
mod tools;

/// A policy and its tests.
struct Pack {
    name: &'static str,
    policy: &'static str,
    tests: &'static str,
}

macro_rules! pack {
    ($name:literal) => {
        Pack {
            name: $name,
            policy: include_str!(concat!("../../../packs/", $name, ".yaml")),
            tests: include_str!(concat!("../../../packs/", $name, ".test.yaml")),
        }
    };
}

const PACKS: [Pack; 5] =
    [pack!("coding-agent"), pack!("sql"), pack!("payments"), pack!("email"), pack!("crm")];

/// Create starter policies from a ready-made pack, the tools of an MCP server, or recorded intents.
#[derive(Debug, Args)]
#[command(
    group(ArgGroup::new("source").required(true).args(["pack", "mcp", "from_intents"])),
    after_help = "Examples:\n  \
    qgate policy init --pack coding-agent\n  \
    qgate policy init policies --pack payments,email\n  \
    qgate policy init --from-intents --resource 'billing.*'\n  \
    qgate policy init --mcp --name files -- npx @modelcontextprotocol/server-filesystem /data"
)]
pub(crate) struct InitArgs {
    /// Directory for the new files, which is created if needed, e.g. ./policies
    #[arg(value_name = "DIR", default_value = "policies")]
    directory: PathBuf,
    /// Ready-made policy packs to copy, each with its tests, e.g. coding-agent
    #[arg(long, value_name = "NAME,...", value_delimiter = ',',
        value_parser = PossibleValuesParser::new(PACKS.map(|pack| pack.name)))]
    pack: Vec<String>,
    /// Declare the resources of a running gate's newest intents, with the schemas of their payloads
    #[arg(long, conflicts_with_all = ["name", "command"])]
    from_intents: bool,
    /// With --from-intents, read only this resource, by name or pattern, e.g. 'billing.*'
    #[arg(long, conflicts_with_all = ["pack", "mcp"])]
    resource: Option<String>,
    /// Start the MCP server COMMAND, and generate a declaration and a gate (a set of rules) for
    /// each of its tools
    #[arg(long, requires = "command")]
    mcp: bool,
    /// Name of the MCP server, as you pass it to `qgate mcp --name`, e.g. files
    #[arg(long, value_name = "NAME", default_value = "server", conflicts_with = "pack",
        value_parser = plain_name)]
    name: String,
    /// Command that starts the MCP server, given after `--`, e.g. npx
    /// @modelcontextprotocol/server-filesystem /data
    #[arg(last = true, value_name = "COMMAND", conflicts_with = "pack")]
    command: Vec<OsString>,
}

/// Runs `qgate policy init`.
pub(crate) async fn run(global: &Global, args: &InitArgs) -> Outcome {
    let files =
        if args.pack.is_empty() { generate(global, args).await? } else { from_packs(&args.pack) };
    let paths = write_new(&args.directory, &files)?;
    let paths: Vec<String> = paths.iter().map(|path| path.display().to_string()).collect();
    if global.output().is_json() {
        print_json(&json!({ "files": paths }));
        return Ok(Exit::Done);
    }
    paths.iter().for_each(|path| line(&harmless(&format!("wrote {path}"))));
    note(&if args.mcp {
        let name = shell::option("name", &args.name);
        format!("review the rules, then run the server behind `qgate mcp {name}`")
    } else if args.from_intents {
        format!("review the schemas, then run `qgate policy lint {}`", shell::path(&args.directory))
    } else {
        format!("edit the rules, then run `qgate policy test {}`", shell::path(&args.directory))
    });
    Ok(Exit::Done)
}

fn from_packs(names: &[String]) -> Vec<SourceFile> {
    let names: BTreeSet<&str> = names.iter().map(String::as_str).collect();
    let files = |pack: &Pack| {
        [(".yaml", pack.policy), (".test.yaml", pack.tests)].map(|(ending, text)| SourceFile {
            name: format!("{}{ending}", pack.name),
            bytes: text.into(),
        })
    };
    PACKS.iter().filter(|pack| names.contains(pack.name)).flat_map(files).collect()
}

async fn generate(global: &Global, args: &InitArgs) -> Result<Vec<SourceFile>, Failure> {
    let draft = if args.mcp {
        from_server(args).await?
    } else {
        recorded::draft(&global.client()?, args.resource.as_deref()).await?
    };
    let sources = Sources::of_directory(&args.directory).ok();
    let existing = sources.and_then(|sources| sources.compile().ok());
    draft.files(existing.as_ref().map(|compiled| &compiled.set))
}

async fn from_server(args: &InitArgs) -> Result<Draft, Failure> {
    let mut words = args.command.iter().cloned();
    let program = words.next().unwrap_or_default();
    let command = ChildCommand { program, arguments: words.collect(), hidden: Vec::new() };
    let listed = mcp::list_tools(Server::Command(command), &args.name).await;
    let listed =
        listed.map_err(|error| Failure::refused(harmless(&error.what)).next(error.next))?;
    if listed.is_empty() {
        return Err(Failure::refused("the MCP server has no tools; nothing was written")
            .next("check the server's command and its settings"));
    }
    Ok(tools::draft(&args.name, &listed))
}

/// Creates the files, and removes them again if one of them exists or cannot be written.
fn write_new(directory: &Path, files: &[SourceFile]) -> Result<Vec<PathBuf>, Failure> {
    let failed = |path: &Path, error: &io::Error| {
        Failure::usage(format!("cannot write {}: {error}", path.display()))
            .next("name a directory in which you may write")
    };
    fs::create_dir_all(directory).map_err(|error| failed(directory, &error))?;
    let mut created = Vec::new();
    for file in files {
        let path = directory.join(&file.name);
        let written = File::create_new(&path).and_then(|mut new| {
            created.push(path.clone());
            new.write_all(&file.bytes)
        });
        let Err(error) = written else { continue };
        created.iter().for_each(|path| _ = fs::remove_file(path));
        if error.kind() != io::ErrorKind::AlreadyExists {
            return Err(failed(&path, &error));
        }
        return Err(Failure::refused(format!("{} exists; nothing was written", path.display()))
            .next("move it away, or name another directory"));
    }
    Ok(created)
}
