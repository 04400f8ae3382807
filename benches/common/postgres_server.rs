//! PostgreSQL servers on loopback, with every sync on: a primary, and its standbys.
#![allow(dead_code, reason = "each bench uses its part of it")]

use std::fs::{self, File};
use std::net::{Ipv4Addr, TcpListener};
use std::os::unix::fs::{MetadataExt, PermissionsExt, chown};
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::time::{Duration, Instant};

use anyhow::{Context, Result, bail, ensure};
use rustix::process::Signal;
use tokio_postgres::{Client, NoTls};

use crate::process::Owned;

const START_WITHIN: Duration = Duration::from_secs(30);
/// Where distributions install programs that are not in `PATH`.
const PROGRAMS: &str = "/usr/lib/postgresql";

/// Programs and the user they run as: PostgreSQL refuses to run as root.
pub(crate) struct Installed {
    programs: PathBuf,
    user: Option<User>,
}

#[derive(Clone, Copy)]
struct User {
    uid: u32,
    gid: u32,
}

impl Installed {
    /// Finds the programs.
    ///
    /// # Errors
    /// If it cannot be measured here, with the reason.
    pub(crate) fn find() -> Result<Self> {
        let has_both =
            |folder: &PathBuf| ["initdb", "postgres"].iter().all(|name| folder.join(name).exists());
        let path = std::env::var_os("PATH").unwrap_or_default();
        let listed = fs::read_dir(PROGRAMS).into_iter().flatten().flatten();
        let mut versions: Vec<PathBuf> = listed.map(|entry| entry.path().join("bin")).collect();
        versions.sort();
        let programs = versions.into_iter().rev().chain(std::env::split_paths(&path));
        let programs = programs.into_iter().find(has_both);
        let programs = programs.context("`initdb` and `postgres` are not installed")?;
        if !rustix::process::getuid().is_root() {
            return Ok(Self { programs, user: None });
        }
        let user = user("postgres").or_else(|| user("nobody"));
        let user = user.context("it does not run as root, and there is no user for it")?;
        Ok(Self { programs, user: Some(user) })
    }

    /// Creates a data directory, and has `initdb` or `pg_basebackup` fill it.
    fn create_data(&self, program: &str, arguments: &[&str], data: &Path) -> Result<()> {
        fs::create_dir(data)?;
        fs::set_permissions(data, fs::Permissions::from_mode(0o700))?;
        if let Some(User { uid, gid }) = self.user {
            open_the_way(data)?;
            chown(data, Some(uid), Some(gid))?;
        }
        let mut command = self.command(program);
        command.arg("--username=bench").args(arguments).arg("--pgdata").arg(data);
        let output = command.output().with_context(|| format!("cannot run {program}"))?;
        let errors = String::from_utf8_lossy(&output.stderr);
        ensure!(output.status.success(), "{program} failed: {errors}");
        Ok(())
    }

    fn command(&self, program: &str) -> Command {
        let mut command = Command::new(self.programs.join(program));
        if let Some(User { uid, gid }) = self.user {
            command.uid(uid).gid(gid);
        }
        // Its own group: Ctrl-C reaches this process only, which stops it gracefully.
        command.process_group(0).current_dir("/").stdin(Stdio::null());
        command
    }
}

/// A user of this machine by name.
fn user(name: &str) -> Option<User> {
    let table = fs::read_to_string("/etc/passwd").ok()?;
    let row = table.lines().find(|line| line.split(':').next() == Some(name))?;
    let mut fields = row.split(':').skip(2);
    let mut number = || fields.next()?.parse().ok();
    Some(User { uid: number()?, gid: number()? })
}

/// A running server.
pub(crate) struct Server {
    process: Owned,
    port: u16,
}

impl Server {
    /// Creates a database in `data` and starts it. `settings` are lines of its configuration.
    pub(crate) async fn primary(
        installed: &Installed,
        data: &Path,
        settings: &str,
    ) -> Result<Self> {
        installed.create_data(
            "initdb",
            &["--auth=trust", "--encoding=UTF8", "--no-locale"],
            data,
        )?;
        fs::write(data.join("postgresql.auto.conf"), settings)?;
        Self::start(installed, data).await
    }

    /// Copies this server with its settings into `data`, and starts the copy as its standby.
    pub(crate) async fn standby(&self, installed: &Installed, data: &Path) -> Result<Self> {
        let port = format!("--port={}", self.port);
        let arguments = ["--host=127.0.0.1", &port, "--checkpoint=fast", "--write-recovery-conf"];
        installed.create_data("pg_basebackup", &arguments, data)?;
        Self::start(installed, data).await
    }

    /// The parent of all other processes of the server.
    pub(crate) fn id(&self) -> u32 {
        self.process.id()
    }

    pub(crate) async fn connect(&self) -> Result<Client> {
        let port = self.port;
        let address = format!("host=127.0.0.1 port={port} user=bench dbname=postgres");
        let (client, connection) = tokio_postgres::connect(&address, NoTls).await?;
        // Ends when the client is dropped; an error there fails the client's calls.
        tokio::spawn(connection);
        Ok(client)
    }

    async fn start(installed: &Installed, data: &Path) -> Result<Self> {
        let log_file = data.with_extension("log");
        let log = File::create(&log_file)?;
        let port = TcpListener::bind((Ipv4Addr::LOCALHOST, 0))?.local_addr()?.port();
        let mut command = installed.command("postgres");
        command.arg("-D").arg(data).args(["-c", "listen_addresses=127.0.0.1"]);
        command.args(["-c", "unix_socket_directories="]).args(["-c", &format!("port={port}")]);
        command.args(["-c", "fsync=on", "-c", "synchronous_commit=on"]);
        command.stdout(log.try_clone()?).stderr(log);
        // SIGINT is its fast shutdown.
        let process = Owned::start("postgres", &mut command, Signal::INT)?;
        let mut server = Self { process, port };
        let answered = server.first_answer().await;
        answered.with_context(|| fs::read_to_string(&log_file).unwrap_or_default())?;
        Ok(server)
    }

    async fn first_answer(&mut self) -> Result<Client> {
        let limit = Instant::now() + START_WITHIN;
        loop {
            self.process.check_runs()?;
            match self.connect().await {
                Ok(client) => return Ok(client),
                Err(error) if Instant::now() >= limit => return Err(error),
                Err(_) => tokio::time::sleep(Duration::from_millis(50)).await,
            }
        }
    }
}

/// Gives another user access to the directory, if only folders of our own need a change.
fn open_the_way(data: &Path) -> Result<()> {
    let home = data.parent().context("a directory below the home")?;
    fs::set_permissions(home, fs::Permissions::from_mode(0o711))?;
    for folder in home.ancestors() {
        if fs::metadata(folder)?.mode() & 0o001 == 0 {
            let folder = folder.display();
            bail!("{folder} is closed to the user it runs as; choose another directory with --dir");
        }
    }
    Ok(())
}

/// The version of a server, and the settings that make it durable.
pub(crate) async fn settings(client: &Client) -> Result<String> {
    let mut shown = Vec::new();
    for name in ["server_version", "fsync", "synchronous_commit", "wal_sync_method"] {
        let row = client.query_one(&format!("show {name}"), &[]).await?;
        shown.push(format!("{name} {}", row.try_get::<_, String>(0)?));
    }
    Ok(shown.join(", "))
}
