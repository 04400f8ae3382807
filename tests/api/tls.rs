//! TLS and HTTP/2 at the listeners of a real node, with curl, gRPC and our own clients.

use std::fs;
use std::io::Write as _;
use std::path::{Path, PathBuf};
use std::process::{Command, Output, Stdio};

use rustix::process::Signal;
use serde_json::{Value, json};
use tempfile::TempDir;
use tls::authority::Authority;

use crate::support::ports::base_port;
use crate::support::{Process, fixture, log_file, qgate, until};

/// A node whose three listeners have TLS, and ask for client certificates.
struct Site {
    home: TempDir,
    port: u16,
    authority: Authority,
    process: Process,
    admin: String,
}

fn issue(authority: &Authority, home: &Path, file: &str, common_name: &str) {
    let issued = authority.issue_for(common_name, &["localhost".into()], 1).unwrap();
    // One file with both, so that one rename replaces the pair.
    let new = home.join("new.pem");
    fs::write(&new, issued.certificate_pem + &issued.key_pem).unwrap();
    fs::rename(new, home.join(file)).unwrap();
}

fn authority(home: &Path, file: &str) -> Authority {
    let authority = Authority::make(file).unwrap();
    fs::write(home.join(file), authority.certificate_pem()).unwrap();
    authority
}

fn said(output: &Output) -> String {
    String::from_utf8_lossy(&[&output.stdout[..], &output.stderr].concat()).into_owned()
}

impl Site {
    fn start(requires_client: bool) -> Self {
        let (home, port) = (TempDir::new().unwrap(), base_port());
        let authority = authority(home.path(), "ca.pem");
        issue(&authority, home.path(), "node.pem", "node");
        issue(&authority, home.path(), "nobody.pem", "nobody");
        let files = "certificate: node.pem, key: node.pem, client_ca: ca.pem";
        let tls = format!("tls: {{{files}, require_client_certificate: {requires_client}}}");
        let listener =
            |(name, offset)| format!("{name}: {{listen: '127.0.0.1:{}', {tls}}}\n", port + offset);
        let listeners = [("http", 0), ("grpc", 1), ("metrics", 3)].map(listener).concat();
        let rest =
            "node: {id: 1}\ndata_dir: data\ncluster: {initialise: true}\ndisk_ballast_bytes: 0\n";
        fs::write(home.path().join("node.yaml"), listeners + rest).unwrap();
        let mut serve = qgate();
        serve.args(["serve", "--config", "node.yaml"]).current_dir(home.path());
        serve.stdout(log_file(home.path(), "out.log")).stderr(log_file(home.path(), "node.log"));
        let process = Process::start(&mut serve);
        let mut site = Self { home, port, authority, process, admin: String::new() };
        site.logs("serving gRPC");
        site.admin = fs::read_to_string(site.path("data/admin.key")).unwrap().trim().into();
        site
    }

    fn path(&self, name: &str) -> PathBuf {
        self.home.path().join(name)
    }

    fn logs(&self, words: &str) {
        until(words, || {
            fs::read_to_string(self.path("node.log")).unwrap().contains(words).then_some(())
        });
    }

    fn curl(&self, offset: u16, path: &str, words: &[&str]) -> String {
        let mut curl = Command::new("curl");
        curl.args(["-sS", "--noproxy", "*", "--max-time", "60", "--cacert", "ca.pem"]).args(words);
        curl.arg(format!("https://localhost:{}{path}", self.port + offset));
        said(&curl.current_dir(self.home.path()).output().unwrap())
    }

    fn qgate(&self, origin: &str, words: &[&str]) -> Output {
        let mut command = qgate();
        command.args(["--endpoint", &format!("{origin}:{}", self.port)]).args(words);
        command.current_dir(self.home.path()).output().unwrap()
    }

    fn as_admin(&self, words: &[&str]) -> Value {
        let global = ["--ca-file", "ca.pem", "--key", &self.admin, "--output", "json"];
        let output = self.qgate("https://localhost", &[&global[..], words].concat());
        serde_json::from_slice(&output.stdout).unwrap_or_else(|_| panic!("{}", said(&output)))
    }

    /// What `qgate mcp` answers to its first message, with this node as its upstream server.
    fn answer_of_mcp_proxy(&self) -> String {
        let url = format!("https://localhost:{}", self.port);
        let mut proxy = qgate();
        proxy.args(["--endpoint", &url, "--key", &self.admin]);
        proxy.args(["mcp", "--name", "x", "--upstream", &url]);
        proxy.env("SSL_CERT_FILE", self.path("ca.pem")).stdin(Stdio::piped());
        proxy.stdout(log_file(self.home.path(), "mcp.out")).stderr(Stdio::null());
        let proxy = Process(proxy.spawn().unwrap());
        let client = json!({ "name": "test", "version": "1" });
        let params =
            json!({ "protocolVersion": "2025-06-18", "capabilities": {}, "clientInfo": client });
        let message =
            json!({ "jsonrpc": "2.0", "id": 1, "method": "initialize", "params": params });
        writeln!(proxy.0.stdin.as_ref().unwrap(), "{message}").unwrap();
        until("the proxy answers", || {
            fs::read_to_string(self.path("mcp.out")).ok().filter(|line| line.ends_with('\n'))
        })
    }

    /// Calls a gRPC method with an empty message; returns the headers and the messages.
    fn grpc(&self, method: &str, words: &[&str]) -> String {
        fs::write(self.path("empty.grpc"), [0; 5]).unwrap();
        let call = ["--http2", "-i", "-o", "-", "-H", "content-type: application/grpc"];
        self.curl(1, method, &[&call[..], &["--data-binary", "@empty.grpc"], words].concat())
    }
}

#[test]
fn every_listener_speaks_tls_and_takes_a_new_certificate_while_it_runs() {
    let site = Site::start(false);
    for (words, version) in
        [(&["--http1.1"][..], "1.1"), (&["--http2"], "2"), (&["--tls-max", "1.2", "--http2"], "2")]
    {
        let words = [words, &["-w", " %{http_code} %{http_version}"]].concat();
        assert!(site.curl(0, "/livez", &words).ends_with(&format!(" 200 {version}")), "{words:?}");
    }
    assert!(site.curl(3, "/metrics", &[]).contains("gate_has_leader"));
    assert!(site.grpc("/grpc.health.v1.Health/Check", &[]).contains("grpc-status: 0"));

    fs::write(site.path("node.pem"), "half a file").unwrap();
    site.logs("reload failed; old certificates kept");
    assert_eq!(site.as_admin(&["cluster", "status"])["node_id"], 1);
    issue(&authority(site.home.path(), "new-ca.pem"), site.home.path(), "node.pem", "node");
    for (offset, path) in [(0, "/livez"), (3, "/metrics")] {
        let words = ["--cacert", "new-ca.pem", "-w", "%{http_code}"];
        until("the new certificate", || {
            site.curl(offset, path, &words).ends_with("200").then_some(())
        });
    }
}

#[test]
fn a_client_certificate_stands_for_its_principal_and_nothing_else_does() {
    let site = Site::start(false);
    let id = site.as_admin(&["agent", "register", "bot"])["agent_id"].as_str().unwrap().to_owned();
    issue(&site.authority, site.home.path(), "bot.pem", &id);
    issue(&authority(site.home.path(), "other.pem"), site.home.path(), "foreign.pem", &id);
    let (bearer, forged) =
        (format!("Authorization: Bearer {}", site.admin), format!("gate-client-certificate: {id}"));
    for (words, expected) in [
        (&["--cert", "bot.pem"][..], "\"name\":\"bot\""),
        (&["--cert", "bot.pem", "--http1.1"], "\"name\":\"bot\""),
        (&["--cert", "bot.pem", "-H", &bearer], "\"role\":\"admin\""),
        (&["--cert", "bot.pem", "-H", "Origin: https://elsewhere.example"], "unauthorized"),
        (&["--cert", "nobody.pem"], "is no principal's id"),
        (&["--cert", "foreign.pem"], "curl: ("),
        (&["-H", &forged], "unauthorized"),
    ] {
        let answer = site.curl(0, "/v1/agents/self", words);
        assert!(answer.contains(expected), "{words:?}: {answer}");
    }
    site.logs("its certificate is not signed by a trusted CA; add its CA to `client_ca`");
    let changes = |words: &[&str]| site.grpc("/gate.v1.Intents/Changes", words);
    assert!(changes(&["--cert", "bot.pem"]).contains("grpc-status: 0"));
    assert!(changes(&["-H", &forged]).contains("grpc-status: 16"));

    let list = ["--ca-file", "ca.pem", "--client-certificate", "bot.pem", "intent", "list"];
    assert_eq!(said(&site.qgate("https://localhost", &list)), "none\n");
    let submit = ["--cert", "bot.pem", "-H", "Idempotency-Key: k", "--json", r#"{"resource":"a"}"#];
    let submitted = || {
        let answer: Value = serde_json::from_str(&site.curl(0, "/v1/intents", &submit)).unwrap();
        answer["intentId"].as_str().unwrap().to_owned()
    };
    let first = submitted();
    site.as_admin(&["agent", "rotate-key", &id, "--overlap", "0s"]);
    assert_eq!(submitted(), first, "its idempotency keys outlast an API key");
    site.as_admin(&["agent", "suspend", &id]);
    assert!(said(&site.qgate("https://localhost", &list)).contains("suspended"));
}

#[test]
fn an_open_connection_ends_when_the_authority_of_its_client_is_removed() {
    let site = Site::start(false);
    fs::copy(site.path("ca.pem"), site.path("kept.pem")).unwrap();
    let mut curl = Command::new("curl");
    // All its requests share a connection, as long as that lasts.
    curl.args(["-sS", "--noproxy", "*", "--cacert", "kept.pem", "--cert", "nobody.pem", "-N"]);
    curl.args(["--fail-early", "--rate", "10/s"]);
    curl.arg(format!("https://localhost:{}/livez?[1-10000]", site.port));
    let home = site.home.path();
    curl.stdout(log_file(home, "answers")).stderr(log_file(home, "errors"));
    let _client = Process::start(curl.current_dir(home));
    let has = |file| fs::read(site.path(file)).unwrap().first().copied();
    until("an answer", || has("answers"));
    assert_eq!(has("errors"), None);
    authority(home, "ca.pem");
    until("the client is refused", || has("errors"));
}

#[test]
fn a_failed_handshake_is_explained_on_both_sides() {
    let site = Site::start(true);
    let trusting = ["--ca-file", "ca.pem", "health"];
    for (origin, words, expected) in [
        ("https://localhost", &trusting[..], "it requires a client certificate"),
        (
            "https://localhost",
            &["health"],
            "not signed by a trusted CA; name the CA with --ca-file",
        ),
        ("https://127.0.0.1", &trusting, "not valid for name \"127.0.0.1\""),
        ("http://localhost", &["health"], "this port speaks TLS"),
        ("https://localhost", &["--ca-file", "node.yaml", "health"], "has no certificate in PEM"),
    ] {
        let output = site.qgate(origin, words);
        assert!(!output.status.success() && said(&output).contains(expected), "{}", said(&output));
    }
    site.logs("it sent no client certificate; give it one");
}

#[test]
fn a_certificate_marked_as_a_ca_is_explained_with_a_command_that_replaces_it() {
    let mut site = Site::start(false);
    let marked = "is marked as a CA (CA:TRUE";
    let home = site.path("");
    let install = |command: &str| {
        let line = format!("{command} && cat tls.crt tls.key > new.pem && mv new.pem node.pem");
        let output = Command::new("sh").args(["-c", &line]).current_dir(&home).output().unwrap();
        assert!(output.status.success(), "{}", said(&output));
    };
    install(
        "openssl req -x509 -newkey rsa:2048 -noenc -subj /CN=localhost -addext \
         subjectAltName=DNS:localhost -addext basicConstraints=CA:TRUE -keyout tls.key \
         -out tls.crt",
    );
    site.logs(marked);
    // Each listener reloads by itself, so the warning may be that of another.
    until("curl accepts the certificate", || {
        let answer = site.curl(0, "/livez", &["--cacert", "tls.crt", "-w", "%{http_code}"]);
        answer.ends_with("200").then_some(())
    });
    let health = ["--ca-file", "tls.crt", "health"];
    let refused = said(&site.qgate("https://localhost", &health));
    assert!(refused.contains(marked), "{refused}");
    let command = refused.split('`').find(|part| part.contains("CA:FALSE")).unwrap();
    site.logs(command);
    let proxied = site.answer_of_mcp_proxy();
    assert!(proxied.contains(command), "{proxied}");
    let check = ["serve", "--config", "node.yaml", "--check"];
    let checked = qgate().args(check).current_dir(&home).output().unwrap();
    assert!(checked.status.success() && said(&checked).contains(command), "{}", said(&checked));

    assert!(site.process.stop(Signal::TERM).success());
    let mut serve = qgate();
    serve.args(&check[..3]).current_dir(&home).stderr(log_file(&home, "node.log"));
    site.process = Process::start(&mut serve);
    site.logs(command);

    install(&command.replace("HOST", "localhost"));
    until("qgate connects", || {
        site.qgate("https://localhost", &health).status.success().then_some(())
    });
}

#[test]
fn a_p521_key_is_refused_with_the_keys_that_work() {
    let site = Site::start(false);
    let line = "openssl req -x509 -newkey ec -pkeyopt group:P-521 -noenc -subj /CN=localhost \
                -keyout a.key -out a.crt && cat a.crt a.key > new.pem && mv new.pem node.pem";
    let made = Command::new("sh").args(["-c", line]).current_dir(site.path("")).output().unwrap();
    assert!(made.status.success(), "{}", said(&made));
    let advice = "use ECDSA P-256 or P-384 (not P-521)";
    site.logs(advice);
    let words = ["--ca-file", "ca.pem", "--client-certificate", "node.pem", "health"];
    let refused = said(&site.qgate("https://localhost", &words));
    assert!(refused.contains(advice), "{refused}");

    let line = format!(
        "openssl req -x509 -newkey ec -pkeyopt group:P-256 -noenc -subj /CN=node -CA a.crt -CAkey \
         a.key -addext basicConstraints=CA:FALSE -addext subjectAltName=DNS:{} -keyout b.key -out \
         b.crt",
        tls::NodeName::new(&"0".repeat(32), 1).unwrap()
    );
    let made = Command::new("sh").args(["-c", &line]).current_dir(site.path("")).output().unwrap();
    assert!(made.status.success(), "{}", said(&made));
    let [ca, certificate, key] = ["a.crt", "b.crt", "b.key"].map(|name| site.path(name));
    let refused = tls::Identity::load(tls::Files { ca, certificate, key }).err().unwrap();
    assert!(
        refused.to_string().contains("unsupported algorithm, such as ECDSA P-521"),
        "{refused}"
    );
}

#[test]
fn a_health_watch_says_not_serving_when_its_node_stops() {
    let mut site = Site::start(false);
    let watched = site.path("watched");
    fs::write(site.path("empty.grpc"), [0; 5]).unwrap();
    let mut curl = Command::new("curl");
    curl.args(["-sN", "--noproxy", "*", "--cacert", "ca.pem", "--http2", "-o", "watched"]);
    curl.args(["-H", "content-type: application/grpc", "--data-binary", "@empty.grpc"]);
    curl.arg(format!("https://localhost:{}/grpc.health.v1.Health/Watch", site.port + 1));
    let mut curl = Process::start(curl.current_dir(site.home.path()));
    // A message of two bytes, whose field 1 is the status.
    let [serving, not_serving] = [1, 2].map(|status| [0, 0, 0, 0, 2, 8, status]);
    until("it serves", || fs::read(&watched).ok()?.ends_with(&serving).then_some(()));
    assert!(site.process.stop(Signal::TERM).success());
    curl.wait();
    assert!(fs::read(watched).unwrap().ends_with(&[serving, not_serving].concat()));
}

#[test]
fn a_development_cluster_has_tls_on_request_and_keeps_its_size() {
    let (home, port) = (TempDir::new().unwrap(), base_port().to_string());
    let data = home.path().join("the user's data");
    let shell = |line: &str| {
        let mut shell = Command::new("sh");
        shell.args(["-c", &format!(". ./env; {line}")]).env("QGATE", env!("CARGO_BIN_EXE_qgate"));
        said(&shell.current_dir(&data).output().unwrap())
    };
    let plain = "curl -s --noproxy '*' --http2-prior-knowledge -w ' %{http_version}' \
                 ${QGATE_ENDPOINT%%,*}/livez; \
                 $QGATE health --endpoint https://127.0.0.1:${QGATE_ENDPOINT##*:}";
    for (words, line, expected) in [
        (
            &["--tls", "--nodes", "2"][..],
            "$QGATE intent list; echo $QGATE_ENDPOINT",
            ["none\n", ",https://"],
        ),
        (&[], plain, ["} 2", "it does not speak TLS; use http://"]),
    ] {
        let mut dev = qgate();
        dev.arg("dev").args(words).args(["--base-port", &port, "--data"]).arg(&data);
        dev.arg("--policies").arg(fixture("")).stdout(log_file(home.path(), "dev.log"));
        let mut dev = Process::start(&mut dev);
        let file = until("it answers", || fs::read(data.join("dev.json")).ok());
        let file: Value = serde_json::from_slice(&file).unwrap();
        assert_eq!(json!(file["nodes"].as_array().unwrap().len()), 2, "{words:?}");
        let answer = shell(line);
        assert!(expected.iter().all(|words| answer.contains(words)), "{answer}");
        assert!(dev.stop(Signal::TERM).success());
    }
}
