//! A node whose standard output and standard error are never read.

use std::fs;
use std::io::Write as _;
use std::net::TcpStream;
use std::os::fd::OwnedFd;
use std::os::unix::net::UnixStream;

use rustix::process::Signal;

use crate::support::node::NO_BALLAST;
use crate::support::ports::base_port;
use crate::support::{Process, metric, qgate, until};

#[test]
fn a_node_with_blocked_output_serves_reports_lost_files_and_stops() {
    let (home, port) = (tempfile::tempdir().unwrap(), base_port());
    let metrics = format!("127.0.0.1:{}", port + 3);
    let config = format!(
        "node: {{id: 1}}\ndata_dir: data\nhttp: {{listen: '127.0.0.1:{port}'}}\n\
         metrics: {{listen: '{metrics}'}}\ncluster: {{initialise: true}}\n\
         log: {{filter: trace}}\n{NO_BALLAST}"
    );
    fs::write(home.path().join("node.yaml"), config).unwrap();
    // Like journald, one socket takes both streams. It is full from the start.
    let (_unread, mut output) = UnixStream::pair().unwrap();
    output.set_nonblocking(true).unwrap();
    while output.write_all(&[0; 1024]).is_ok() {}
    output.set_nonblocking(false).unwrap();
    let output = OwnedFd::from(output);
    let mut serve = qgate();
    serve.args(["serve", "--config", "node.yaml"]).current_dir(&home);
    let mut node = Process::start(serve.stdout(output.try_clone().unwrap()).stderr(output));

    let (key, endpoint) = (home.path().join("data/admin.key"), format!("http://127.0.0.1:{port}"));
    until("requests are answered while lines are dropped", || {
        let mut request = qgate();
        request.env("QGATE_API_KEY", fs::read_to_string(&key).ok()?.trim());
        let answer = request.args(["--endpoint", &endpoint, "cluster", "token"]).output().unwrap();
        let has_dropped = || metric(&metrics, "gate_log_lines_dropped_total") > 0.0;
        (answer.status.success() && has_dropped()).then_some(())
    });

    fs::rename(home.path().join("data"), home.path().join("moved")).unwrap();
    until("the HTTP listener is closed", || TcpStream::connect(("127.0.0.1", port)).err());
    until("the loss is reported", || {
        (metric(&metrics, "gate_state_damaged_total") > 0.0).then_some(())
    });
    assert_eq!(node.stop(Signal::TERM).code(), Some(1));
}
