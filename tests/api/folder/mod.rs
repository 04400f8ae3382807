//! The folder that `qgate init` writes, and that `qgate apply` and `qgate dev` read.

mod apply;
mod dev;
mod guide;
mod init;
mod losses;
mod names;

use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Command, Output, Stdio};

use serde_json::Value;
use tempfile::TempDir;

use crate::support::node::NO_BALLAST;
use crate::support::ports::base_port;
use crate::support::{Process, log_file, qgate};

const OF_GROUP: &str = "gates:
  - name: notes
    resource: notes
    policies:
      - require_approval: always
      - require_approvals: {group: legal, count: 2}
";

/// A folder of `qgate init`, with the commands that it printed.
struct Site {
    nodes: Vec<Process>,
    home: TempDir,
    folder: PathBuf,
    port: u16,
    start: Vec<String>,
    then: Vec<String>,
}

impl Site {
    fn init(options: &[&str]) -> Self {
        let (home, port, name) = (TempDir::new().unwrap(), base_port(), "Ann's gate");
        let mut init = qgate();
        init.current_dir(&home).args(["init", name, "--base-port", &port.to_string()]);
        let printed = succeeded(&init.args(options).output().unwrap());
        let commands = printed.lines().filter_map(|line| line.strip_prefix("  ")).map(String::from);
        let (start, then) = commands.partition(|command| command.starts_with("qgate serve"));
        Self { nodes: Vec::new(), folder: home.path().join(name), home, port, start, then }
    }

    /// Starts a single node, and applies the folder as it was written.
    fn running() -> Self {
        let mut site = Self::init(&[]);
        site.follow_instructions();
        site
    }

    /// Runs the printed commands in a shell, and returns their output.
    fn follow_instructions(&mut self) -> String {
        let homes = ["", "node-1", "node-2", "node-3"].map(|home| self.folder.join(home));
        for config in homes.iter().map(|home| home.join("node.yaml")).filter(|path| path.exists()) {
            fs::write(&config, fs::read_to_string(&config).unwrap() + NO_BALLAST).unwrap();
        }
        // The node that creates the cluster is the last, because people start them in any order.
        for (at, command) in self.start.iter().enumerate().rev() {
            let mut serve = shell(self.home.path(), &format!("exec {command}"));
            serve.stdout(Stdio::null()).stderr(log_file(self.home.path(), &format!("{at}.log")));
            self.nodes.push(Process::start(&mut serve));
        }
        succeeded(&shell(self.home.path(), &self.then.join("\n")).output().unwrap())
    }

    /// A script that runs in the folder, as the admin.
    fn command(&self, script: &str) -> Command {
        shell(&self.folder, &format!(". secrets/admin.env\n{script}"))
    }

    #[track_caller]
    fn run(&self, script: &str) -> String {
        succeeded(&self.command(script).output().unwrap())
    }

    #[track_caller]
    fn json(&self, script: &str) -> Value {
        serde_json::from_str(&self.run(&format!("{script} --output json"))).unwrap()
    }

    /// The standard error of a script that must fail, and must leave no audit entry.
    #[track_caller]
    fn refused(&self, script: &str) -> String {
        let before = self.audit_size();
        let done = self.command(script).output().unwrap();
        assert!(matches!(done.status.code(), Some(1 | 2)), "{done:?}");
        assert_eq!(self.audit_size(), before, "{done:?}");
        String::from_utf8(done.stderr).unwrap()
    }

    fn audit_size(&self) -> u64 {
        self.json("qgate audit checkpoint")["size"].as_u64().unwrap()
    }

    fn write(&self, path: &str, content: impl AsRef<[u8]>) {
        write(&self.folder.join(path), content);
    }

    fn add_reviewers(&self) {
        self.run("for name in alice bob; do qgate agent register $name --role reviewer; done");
    }
}

fn shell(directory: &Path, script: &str) -> Command {
    let programs = Path::new(env!("CARGO_BIN_EXE_qgate")).parent().unwrap().display();
    let mut command = crate::support::qgate_as(Path::new("sh"));
    command.env("PATH", format!("{programs}:{}", std::env::var("PATH").unwrap()));
    command.current_dir(directory).args(["-ec", script]);
    command
}

#[track_caller]
fn assert_mentions(said: &str, expected: &[&str]) {
    expected.iter().for_each(|text| assert!(said.contains(text), "no {text:?} in:\n{said}"));
}

#[track_caller]
fn succeeded(done: &Output) -> String {
    assert!(done.status.success(), "{done:?}");
    String::from_utf8(done.stdout.clone()).unwrap()
}

fn write(path: &Path, content: impl AsRef<[u8]>) {
    fs::create_dir_all(path.parent().unwrap()).unwrap();
    fs::write(path, content).unwrap();
}
