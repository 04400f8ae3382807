//! `qgate demo`: the four incidents, replayed on a real gate with real targets, and checked.
//!
//! The gate is a child process as that of `qgate dev`; the targets are servers of this process.
//! Invariant: everything that is started here has ended when this ends, and the directory is gone
//! unless somebody asked to keep it.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use clap::Args;
use qgate_node::config::secret_sources::Secret;
use qgate_terminal::failure::{Exit, Failure, Outcome};
use qgate_terminal::output::Output;
use qgate_terminal::runtime::block_on;
use qgate_terminal::shell;
use qgate_terminal::signals::StopSignals;
use tempfile::TempDir;

use crate::demo::cast::Cast;
use crate::demo::report::Report;
use crate::demo::story::Story;
use crate::demo::targets::Targets;
use crate::demo::{contrast, fixtures, trail, undo};
use crate::dev::command::{Nodes, set_up};
use crate::dev::policies::read_policies;
use crate::dev::ports::{Ports, ReservedPorts};
use crate::dev::state::{DevDir, DevSet};

/// Nodes of the gate.
const NODES: u16 = 3;

/// Replay four mistakes by agents on a local gate, and check that it stops or undoes each one.
///
/// Starts a three-node gate on this machine, with a simulated Salesforce CRM, phone line, mail
/// server and chat. Agents then try to overwrite 847 records, first at once and then in nine parts.
/// They request the same phone call before and after the leader is killed, and submit emails with a
/// broken template. Finally, 847 wrong writes get through, and are undone. All reported numbers
/// come from the simulated systems or the gate. Exits with 0 if every check passes, and with 1
/// otherwise.
#[derive(Debug, Args)]
#[command(after_help = "Examples:\n  \
    qgate demo\n  \
    qgate demo --verbose                show every step and check\n  \
    qgate demo --keep demo-data         look at the data afterwards\n  \
    qgate demo --output json            print checks to stdout and progress to stderr")]
pub struct DemoArgs {
    /// Keep the gate's data in this new or empty directory, e.g. demo-data
    #[arg(long, value_name = "DIR")]
    keep: Option<PathBuf>,
    /// First of the ports that the gate uses, e.g. 4000. By default free ports are chosen
    #[arg(long, value_name = "PORT")]
    base_port: Option<u16>,
    /// Show every step, every check and the audit trails
    #[arg(long)]
    verbose: bool,
}

/// Runs `qgate demo`.
pub fn demo(output: Output, args: DemoArgs) -> Outcome {
    block_on(1, Box::pin(run(output, args)))
}

async fn run(output: Output, args: DemoArgs) -> Outcome {
    let mut stop = StopSignals::new()?;
    let home = DataDir::of(args.keep.as_deref())?;
    let taken = match args.base_port {
        Some(base) => ReservedPorts::named(base, NODES)?,
        None => ReservedPorts::free(NODES)?,
    };
    let mut report = Report::new(output, args.verbose);
    let played = play(&home, &taken.nodes, &mut report, &mut stop).await;
    if played.is_ok() {
        report.finish();
    }
    report.close();
    if let (Some(keep), false) = (&args.keep, output.is_json()) {
        let (data, policies) = (shell::path(keep), shell::path(&home.policies()));
        output.say(&format!("See its data: qgate dev --data {data} --policies {policies}"));
    }
    played.map_err(|failure| Failure { exit: Exit::Refused, ..failure })?;
    Ok(if report.passes() { Exit::Done } else { Exit::Refused })
}

/// Starts everything, plays the story, stops the gate in any case, and checks the targets again.
async fn play(
    home: &DataDir,
    ports: &[Ports],
    report: &mut Report,
    stop: &mut StopSignals,
) -> Result<(), Failure> {
    let dir = DevDir::take(&home.path)?;
    fixtures::write_policies(&home.policies())?;
    let targets = Targets::start().await?;
    let secrets = targets.secrets(&home.path)?;
    report.scene("0  The setup");
    report.narrate("A gate of three nodes guards simulated CRMs, a phone line and a mail server.");
    report.say(&format!("CRM         {}", targets.crm.url("")));
    report.say(&format!("phone line  {}", targets.phone.url("")));
    report.say(&format!("mail        {}", targets.mail.url("")));
    report.say(&format!("chat        {}", targets.chat.url("")));
    let mut nodes = Nodes::default();
    let told = tokio::select! {
        told = tell(home, &dir, (&mut nodes, ports), (&targets, secrets), report) => told,
        signal = stop.wait() => {
            Err(Failure::refused(format!("{signal}: the demo was stopped before its end")))
        }
    };
    // A crash of the gate explains more than requests without an answer.
    let runs = nodes.check_run();
    nodes.stop().await?;
    let cast = told.map_err(|failure| runs.err().unwrap_or(failure))?;
    Story { cast: &cast, targets: &targets, report, told: Vec::new() }.last_look();
    Ok(())
}

async fn tell(
    home: &DataDir,
    dir: &DevDir,
    (nodes, ports): (&mut Nodes, &[Ports]),
    (targets, secrets): (&Targets, BTreeMap<String, Secret>),
    report: &mut Report,
) -> Result<Cast, Failure> {
    report.waiting("for the gate to answer, a cluster of three nodes");
    let policies = read_policies(&home.policies())?;
    let set = DevSet { secrets, ..DevSet::default() };
    let file = set_up(dir, nodes, ports, &set, Some(&policies)).await?;
    for node in &file.nodes {
        report.say(&format!("gate        {}, node {}", node.http, node.id));
    }
    let cast = Cast::of(&file).await?;
    cast.set_stage(targets).await?;
    report.say("It has the policies of the incidents, four destinations and one channel.");
    let mut story = Story { cast: &cast, targets, report, told: Vec::new() };
    story.bulk_overwrite().await?;
    story.duplicate_call(nodes).await?;
    story.broken_template().await?;
    story.overwrite_in_slices().await?;
    let told = story.told;
    undo::tell(&cast, &targets.leads, &file, report).await?;
    contrast::tell(report).await?;
    trail::tell(&cast, &told, report).await?;
    Ok(cast)
}

/// The gate's data directory: a temporary one, deleted on drop, or the caller's.
struct DataDir {
    path: PathBuf,
    _temporary: Option<TempDir>,
}

impl DataDir {
    fn of(keep: Option<&Path>) -> Result<Self, Failure> {
        let Some(path) = keep else {
            let made = tempfile::Builder::new().prefix("qgate-demo-").tempdir();
            let temporary = made.map_err(|error| {
                Failure::refused(format!("cannot create a temporary directory: {error}"))
                    .next("name a directory with --keep")
            })?;
            return Ok(Self { path: temporary.path().to_owned(), _temporary: Some(temporary) });
        };
        if std::fs::read_dir(path).is_ok_and(|mut entries| entries.next().is_some()) {
            let what = format!("--keep {}: the directory is not empty", path.display());
            return Err(Failure::usage(what).next("name one that is empty or does not exist yet"));
        }
        // A node resolves relative paths, such as that of the CRM's secret, from its own directory.
        let path = std::path::absolute(path)
            .map_err(|error| Failure::usage(format!("--keep {}: {error}", path.display())))?;
        Ok(Self { path, _temporary: None })
    }

    fn policies(&self) -> PathBuf {
        self.path.join("policies")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_an_empty_directory_is_kept_in() {
        let dir = tempfile::tempdir().unwrap();
        assert!(DataDir::of(Some(dir.path())).is_ok());
        assert!(DataDir::of(Some(&dir.path().join("new"))).is_ok());
        std::fs::write(dir.path().join("file"), "").unwrap();
        let failure = DataDir::of(Some(dir.path())).err().unwrap();
        assert_eq!(failure.exit, Exit::Usage, "{failure}");
        let path = DataDir::of(None).unwrap().path;
        assert!(!path.exists(), "a temporary directory is deleted with its home");
    }
}
