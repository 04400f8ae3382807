//! A real PostgreSQL on loopback, in a directory of its own, and a proxy that loses answers and
//! delays statements.
//!
//! It has a user of its own where the tests run as root, since it refuses to run as root.
//! Invariant: a server that is started here is stopped here.

use std::fs;
use std::os::unix::fs::{MetadataExt as _, PermissionsExt as _, chown};
use std::os::unix::process::CommandExt as _;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::sync::{Arc, Mutex};

use tempfile::TempDir;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::{mpsc, oneshot};
use tokio_postgres::{Client, NoTls};

use crate::ports::base_port;

/// Where Debian and its relatives have the programs.
const PROGRAMS: &str = "/usr/lib/postgresql";
const POOLER: &str = "/usr/sbin/pgbouncer";
/// The superuser, and the password.
pub const ADMIN: (&str, &str) = ("admin", "admin-of-a-test");

/// A running server.
pub struct Postgres {
    home: TempDir,
    programs: PathBuf,
    /// User and group that it runs as; `None` for those of the tests.
    runs_as: Option<(u32, u32)>,
    pub port: u16,
}

impl Postgres {
    /// Starts a server with additional settings. `files` are written to its data directory, by
    /// name.
    pub fn start(settings: &str, files: &[(&str, &str)]) -> Self {
        let home = TempDir::new().unwrap();
        fs::set_permissions(home.path(), fs::Permissions::from_mode(0o755)).unwrap();
        let runs_as = is_root().then(user);
        let server = Self { home, programs: programs(), runs_as, port: base_port() };
        let data = server.data();
        server.create_data();
        for (name, content) in files {
            let path = data.join(name);
            fs::write(&path, content).unwrap();
            fs::set_permissions(&path, fs::Permissions::from_mode(0o600)).unwrap();
            server.give(&path);
        }
        // The user `open` needs no password.
        let access = fs::read_to_string(data.join("pg_hba.conf")).unwrap();
        let open = "host all open 127.0.0.1/32 trust\n";
        fs::write(data.join("pg_hba.conf"), format!("{open}{access}")).unwrap();
        let mut lines = fs::read_to_string(data.join("postgresql.conf")).unwrap();
        lines += &format!(
            "\nlisten_addresses = '127.0.0.1'\nport = {}\nunix_socket_directories = ''\n\
             fsync = off\nfull_page_writes = off\nshared_buffers = 16MB\n{settings}\n",
            server.port
        );
        fs::write(data.join("postgresql.conf"), lines).unwrap();
        server.start_again();
        server
    }

    /// Stops the server, and ends its sessions.
    pub fn stop(&self) {
        assert!(self.control(&["stop", "-w", "-m", "fast"], None));
    }

    /// Starts a server that is not running.
    pub fn start_again(&self) {
        let started = self.control(&["start", "-w", "-l"], Some("log"));
        assert!(started, "{}", fs::read_to_string(self.data().join("log")).unwrap_or_default());
    }

    /// Starts a read-only standby of this server. From then on commits are synchronous: a commit is
    /// answered once both have it.
    pub async fn standby(&self) -> Self {
        let home = TempDir::new().unwrap();
        fs::set_permissions(home.path(), fs::Permissions::from_mode(0o755)).unwrap();
        let (programs, runs_as) = (self.programs.clone(), self.runs_as);
        let standby = Self { home, programs, runs_as, port: base_port() };
        let data = standby.data();
        fs::create_dir(&data).unwrap();
        fs::set_permissions(&data, fs::Permissions::from_mode(0o700)).unwrap();
        standby.give(&data);
        let copied = standby
            .command("pg_basebackup")
            .env("PGPASSWORD", ADMIN.1)
            .args(["--host=127.0.0.1", "--checkpoint=fast", "--no-sync", "--write-recovery-conf"])
            .args(["--port", &self.port.to_string(), "--username", ADMIN.0, "--pgdata"])
            .arg(&data)
            .output()
            .unwrap();
        assert!(copied.status.success(), "{copied:?}");
        let path = data.join("postgresql.conf");
        let lines = fs::read_to_string(&path).unwrap();
        fs::write(path, format!("{lines}port = {}\n", standby.port)).unwrap();
        standby.start_again();
        let admin = self.admin("postgres").await;
        for line in ["ALTER SYSTEM SET synchronous_standby_names = '*'", "SELECT pg_reload_conf()"]
        {
            admin.execute(line, &[]).await.unwrap();
        }
        standby
    }

    /// Starts PgBouncer in transaction mode, with so many sessions of one user at this server. It
    /// runs `connect_query` in each of them.
    pub async fn pooler(
        &self,
        (user, password): (&str, &str),
        sessions: usize,
        connect_query: &str,
    ) -> Pooler {
        let (port, home) = (base_port(), self.home.path());
        let (users, settings) = (home.join("users"), home.join("pgbouncer.ini"));
        fs::write(&users, format!("\"{user}\" \"{password}\"\n")).unwrap();
        let lines = format!(
            "[databases]\npostgres = host=127.0.0.1 port={} connect_query='{connect_query}'\n\
             [pgbouncer]\nlisten_addr = 127.0.0.1\nlisten_port = {port}\nunix_socket_dir =\n\
             auth_type = scram-sha-256\nauth_file = {}\npool_mode = transaction\n\
             default_pool_size = {sessions}\nlog_connections = 0\n",
            self.port,
            users.display()
        );
        fs::write(&settings, lines).unwrap();
        let started = self.command(POOLER).arg(settings).spawn();
        let process = started.expect("no PgBouncer: run `scripts/install-tools test-rust`");
        let mut pooler = Pooler { process, port };
        while TcpStream::connect(("127.0.0.1", port)).await.is_err() {
            assert_eq!(pooler.process.try_wait().unwrap(), None, "PgBouncer has stopped");
        }
        pooler
    }

    /// Promotes the standby: it stops following and accepts writes.
    pub fn promote(&self) {
        assert!(self.control(&["promote", "-w"], None));
    }

    /// A session of the administrator.
    pub async fn admin(&self, database: &str) -> Client {
        let (user, password) = ADMIN;
        let port = self.port;
        let address =
            format!("host=127.0.0.1 port={port} user={user} password={password} dbname={database}");
        let (client, connection) = tokio_postgres::connect(&address, NoTls).await.unwrap();
        // It ends with its client.
        tokio::spawn(connection);
        client
    }

    /// Copies a data directory that is kept with the build output, because `initdb` takes longer
    /// than most tests.
    fn create_data(&self) {
        let installed = fs::metadata(self.programs.join("initdb")).unwrap().mtime();
        let owner = fs::metadata("/proc/self").unwrap().uid();
        // A test program is in `PROFILE/deps` of Cargo's target directory.
        let kept = std::env::current_exe().unwrap().ancestors().nth(3).unwrap().join("tmp");
        let template = kept.join(format!("postgres-{installed}-{owner}-{}-{}", ADMIN.0, ADMIN.1));
        if template.exists() {
            return copy(&template, &self.data());
        }
        self.initdb();
        fs::create_dir_all(&kept).unwrap();
        let staging = TempDir::new_in(kept).unwrap();
        copy(&self.data(), &staging.path().join("data"));
        // This fails if another test was faster.
        _ = fs::rename(staging.path().join("data"), template);
    }

    fn initdb(&self) {
        let (data, password) = (self.data(), self.home.path().join("password"));
        fs::create_dir(&data).unwrap();
        self.give(&data);
        fs::write(&password, ADMIN.1).unwrap();
        let made = self
            .command("initdb")
            .args(["--username", ADMIN.0, "--auth=scram-sha-256", "--encoding=UTF8"])
            .args(["--no-locale", "--no-sync", "--pwfile"])
            .arg(&password)
            .arg("--pgdata")
            .arg(&data)
            .output()
            .unwrap();
        assert!(made.status.success(), "{made:?}");
    }

    fn data(&self) -> PathBuf {
        self.home.path().join("data")
    }

    fn give(&self, path: &Path) {
        if let Some((user, group)) = self.runs_as {
            chown(path, Some(user), Some(group)).unwrap();
        }
    }

    fn command(&self, program: &str) -> Command {
        let mut command = Command::new(self.programs.join(program));
        if let Some((user, group)) = self.runs_as {
            command.uid(user).gid(group);
        }
        command.current_dir("/").stdin(Stdio::null());
        command
    }

    /// Runs `pg_ctl`, with a file of the data directory as the last argument.
    fn control(&self, words: &[&str], file: Option<&str>) -> bool {
        let mut command = self.command("pg_ctl");
        command.arg("-D").arg(self.data()).args(words);
        command.args(file.map(|name| self.data().join(name)));
        // The server would hold pipes open.
        command.stdout(Stdio::null()).stderr(Stdio::null()).status().unwrap().success()
    }
}

impl Drop for Postgres {
    fn drop(&mut self) {
        self.control(&["stop", "-w", "-m", "immediate"], None);
    }
}

/// A running PgBouncer.
pub struct Pooler {
    process: Child,
    pub port: u16,
}

impl Drop for Pooler {
    fn drop(&mut self) {
        _ = self.process.kill().and_then(|()| self.process.wait());
    }
}

/// Copies a directory with its owners and permissions.
fn copy(from: &Path, to: &Path) {
    let copied = Command::new("cp").arg("-Rp").args([from, to]).output().unwrap();
    assert!(copied.status.success(), "{copied:?}");
}

fn programs() -> PathBuf {
    let listed = fs::read_dir(PROGRAMS).into_iter().flatten().flatten();
    let mut versions: Vec<PathBuf> = listed.map(|entry| entry.path().join("bin")).collect();
    versions.sort();
    let path = std::env::var_os("PATH").unwrap_or_default();
    let mut all = versions.into_iter().rev().chain(std::env::split_paths(&path));
    let found = all.find(|folder| folder.join("initdb").exists());
    found.expect("no PostgreSQL: run `scripts/install-tools postgresql`")
}

fn is_root() -> bool {
    fs::metadata("/proc/self").unwrap().uid() == 0
}

/// User and group of the server's package.
fn user() -> (u32, u32) {
    let table = fs::read_to_string("/etc/passwd").unwrap();
    let row = table.lines().find(|line| line.starts_with("postgres:")).expect("its user");
    let mut fields = row.split(':').skip(2).map(|field| field.parse().unwrap());
    (fields.next().unwrap(), fields.next().unwrap())
}

/// What the proxy does with a COMMIT.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Commit {
    /// Forwards it, and its answer.
    Passes,
    /// Forwards it, and closes the connection before the answer.
    AnswerLost,
    /// Closes the connection without forwarding it.
    Lost,
    /// Forwards it, and withholds the answer while the connection stays open.
    AnswerHeld,
}

/// A proxy to a server that can lose a commit and delay a statement. It does not support TLS.
pub struct FaultyProxy {
    pub port: u16,
    next_commit: Arc<Mutex<Commit>>,
    /// Notified of each commit that was lost or has lost its answer.
    seen: mpsc::UnboundedReceiver<()>,
    late: Arc<Mutex<Option<Stop>>>,
}

/// A statement that the proxy delays, or will delay once its client sends it.
pub struct DelayedStatement {
    left: oneshot::Receiver<()>,
    go_on: oneshot::Sender<()>,
    answer: oneshot::Receiver<String>,
}

/// The proxy's side of a delayed statement.
struct Stop {
    /// Text by which it is recognised.
    words: &'static str,
    left: oneshot::Sender<()>,
    continues: oneshot::Receiver<()>,
    answer: oneshot::Sender<String>,
}

/// `ReadyForQuery`, which ends the answer to a statement, without its last byte.
const READY: &[u8] = b"Z\0\0\0\x05";

impl FaultyProxy {
    pub async fn to(port: u16) -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let own = listener.local_addr().unwrap().port();
        let next_commit = Arc::new(Mutex::new(Commit::Passes));
        let becomes = next_commit.clone();
        let (tell, seen) = mpsc::unbounded_channel();
        let late = Arc::new(Mutex::new(None));
        let stops = late.clone();
        tokio::spawn(async move {
            while let Ok((client, _)) = listener.accept().await {
                let server = TcpStream::connect(("127.0.0.1", port)).await.unwrap();
                let (becomes, tell) = (becomes.clone(), tell.clone());
                tokio::spawn(carry(client, server, becomes, tell, stops.clone()));
            }
        });
        Self { port: own, next_commit, seen, late }
    }

    /// Delays the next statement that contains this text, with those that are sent along with it.
    pub fn keep_back(&self, words: &'static str) -> DelayedStatement {
        let (left, has_left) = oneshot::channel();
        let (go_on, continues) = oneshot::channel();
        let (answer, answered) = oneshot::channel();
        *self.late.lock().unwrap() = Some(Stop { words, left, continues, answer });
        DelayedStatement { left: has_left, go_on, answer: answered }
    }

    /// Does this with the next commit; those after it pass.
    pub fn let_next_commit(&self, fare: Commit) {
        *self.next_commit.lock().unwrap() = fare;
    }

    /// Waits until a commit did not pass; if it was forwarded, the server has answered it.
    pub async fn stopped_one(&mut self) {
        self.seen.recv().await.expect("the proxy runs");
    }
}

impl DelayedStatement {
    /// Waits until its client has sent it.
    pub async fn has_left(&mut self) {
        (&mut self.left).await.expect("the proxy runs");
    }

    /// Forwards it to the server, and returns the answer.
    pub async fn arrives(self) -> String {
        self.go_on.send(()).expect("the proxy has it");
        self.answer.await.expect("the server answers")
    }
}

impl Stop {
    fn is_for(&self, sent: &[u8]) -> bool {
        sent.windows(self.words.len()).any(|part| part == self.words.as_bytes())
    }

    /// Forwards a statement once it is released, and returns the answer to the client; `None` if a
    /// connection fails. The server gets it even if the client has disconnected.
    async fn pass(
        self,
        statement: &[u8],
        client: &mut TcpStream,
        server: &mut TcpStream,
    ) -> Option<()> {
        _ = self.left.send(());
        self.continues.await.ok()?;
        server.write_all(statement).await.ok()?;
        let mut answer = Vec::new();
        while !is_whole(&answer, statement) {
            if server.read_buf(&mut answer).await.ok()? == 0 {
                return None;
            }
        }
        _ = self.answer.send(String::from_utf8_lossy(&answer).into_owned());
        client.write_all(&answer).await.ok()
    }
}

/// Whether these bytes begin with a `Query` message that commits.
fn is_commit(sent: &[u8]) -> bool {
    sent.first() == Some(&b'Q') && sent.get(5..).is_some_and(|text| text.starts_with(b"COMMIT"))
}

/// Whether the server has answered every `Query` and `Sync` message that was `sent`.
fn is_whole(answer: &[u8], mut sent: &[u8]) -> bool {
    let mut awaited = 0;
    while let Some(([kind, length @ ..], _)) = sent.split_first_chunk::<5>() {
        awaited += usize::from(matches!(kind, b'Q' | b'S'));
        sent = sent.get(1 + u32::from_be_bytes(*length) as usize..).unwrap_or_default();
    }
    answer.windows(READY.len() + 1).filter(|part| part.starts_with(READY)).count() >= awaited
}

/// Forwards both directions until a commit is stopped or one side closes.
async fn carry(
    mut client: TcpStream,
    mut server: TcpStream,
    next_commit: Arc<Mutex<Commit>>,
    tell: mpsc::UnboundedSender<()>,
    late: Arc<Mutex<Option<Stop>>>,
) {
    let (mut out, mut back) = (vec![0; 65_536], vec![0; 65_536]);
    loop {
        tokio::select! {
            read = client.read(&mut out) => {
                let Ok(length @ 1..) = read else { return };
                let stop = late.lock().unwrap().take_if(|stop| stop.is_for(&out[..length]));
                if let Some(stop) = stop {
                    if stop.pass(&out[..length], &mut client, &mut server).await.is_none() {
                        return;
                    }
                    continue;
                }
                let fare = if is_commit(&out[..length]) {
                    std::mem::replace(&mut *next_commit.lock().unwrap(), Commit::Passes)
                } else {
                    Commit::Passes
                };
                if fare == Commit::Lost {
                    _ = tell.send(());
                    return;
                }
                if server.write_all(&out[..length]).await.is_err() {
                    return;
                }
                if fare != Commit::Passes {
                    // The answer shows that the server has finished it.
                    _ = server.read(&mut back).await;
                    _ = tell.send(());
                    if fare == Commit::AnswerHeld {
                        _ = client.read(&mut out).await;
                    }
                    return;
                }
            }
            read = server.read(&mut back) => {
                let Ok(length @ 1..) = read else { return };
                if client.write_all(&back[..length]).await.is_err() {
                    return;
                }
            }
        }
    }
}
