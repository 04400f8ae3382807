//! The log lines and the metrics of the test's thread, on which the node runs.

use std::io;
use std::sync::Arc;

use gate::Gate;
use http_api::{Exporter, Samplers};
use http_body_util::BodyExt as _;
use parking_lot::Mutex;
use tower::ServiceExt as _;
use tracing::subscriber::DefaultGuard;

/// Collects log lines until it is dropped, and shows them if the test fails.
pub(crate) struct Lines {
    buffer: Buffer,
    _subscriber: DefaultGuard,
}

#[derive(Clone, Default)]
struct Buffer(Arc<Mutex<Vec<u8>>>);

impl Lines {
    pub(crate) fn capture() -> Self {
        let buffer = Buffer::default();
        let writer = buffer.clone();
        let format = tracing_subscriber::fmt().with_ansi(false).with_writer(move || writer.clone());
        Self { buffer, _subscriber: tracing::subscriber::set_default(format.finish()) }
    }

    pub(crate) fn text(&self) -> String {
        String::from_utf8_lossy(&self.buffer.0.lock()).into_owned()
    }
}

impl Drop for Lines {
    #[allow(clippy::print_stderr, reason = "the test harness shows it with the failure")]
    fn drop(&mut self) {
        if std::thread::panicking() {
            eprintln!("the node's log:\n{}", self.text());
        }
    }
}

impl io::Write for Buffer {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.0.lock().write(bytes)
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

/// Records the metrics of this thread, until another one does.
pub(crate) struct Metrics(&'static Exporter);

impl Metrics {
    pub(crate) fn record() -> Self {
        let exporter: &Exporter = Box::leak(Box::new(Exporter::new().unwrap()));
        // The guard cannot be shared between tasks, and the thread ends with the test.
        std::mem::forget(metrics::set_default_local_recorder(exporter.recorder()));
        Self(exporter)
    }

    pub(crate) async fn scrape(&self, gate: &Arc<Gate>) -> String {
        gate.sample();
        let sinks = gate.clone();
        let samplers =
            Samplers { kept: Vec::new(), passing: vec![Box::new(move || sinks.sample_sinks())] };
        let request = http::Request::get("/metrics").body(String::new()).unwrap();
        let answer = self.0.router(samplers).oneshot(request).await.unwrap();
        String::from_utf8(answer.into_body().collect().await.unwrap().to_bytes().into()).unwrap()
    }
}
