//! The metrics of a node: recorded from its start on, served on a port of their own.
//!
//! Invariant: a node without the port has no recorder, so that no unscraped samples accumulate.

use std::sync::Arc;

use gate::Gate;
use http_api::{Exporter, Sampler, Samplers};
use qgate_terminal::failure::Failure;
use qgate_terminal::print_queue;
use replica::Replica;
use tokio::sync::watch;
use tokio::task::JoinHandle;

use crate::listeners::Listener;
#[cfg(target_os = "linux")]
use crate::process_meters::ProcessMeters;

/// The name of this module in log lines and filters.
const LOG_TARGET: &str = "qgate::node::metrics_listener";

/// The listener, before the node has started.
pub(crate) struct MetricsListener {
    listener: Listener,
    exporter: Exporter,
}

impl MetricsListener {
    /// Installs the recorder of this process, before any metric is created.
    ///
    /// # Errors
    /// If the process has a recorder already.
    pub(crate) fn new(listener: Listener) -> Result<Self, Failure> {
        let cannot = |error: String| Failure::refused(format!("no metrics: {error}"));
        let exporter = Exporter::new().map_err(|error| cannot(error.to_string()))?;
        exporter.install().map_err(|error| cannot(error.to_string()))?;
        Ok(Self { listener, exporter })
    }

    /// Starts serving a node's metrics.
    pub(crate) fn open(self, node: u64, gate: &Arc<Gate>, replica: &Arc<Replica>) -> MetricsServer {
        let (gate, replica) = (gate.clone(), replica.clone());
        #[cfg(target_os = "linux")]
        let process = ProcessMeters::new();
        let (peers, sinks) = (replica.clone(), gate.clone());
        let dropped_lines = telemetry::LOG_LINES_DROPPED.counter(&[]);
        let kept: Vec<Sampler> = vec![
            Box::new(move || gate.sample()),
            Box::new(move || replica.sample()),
            Box::new(move || dropped_lines.absolute(print_queue::dropped_lines())),
            #[cfg(target_os = "linux")]
            Box::new(move || process.sample()),
        ];
        let passing: Vec<Sampler> =
            vec![Box::new(move || peers.sample_peers()), Box::new(move || sinks.sample_sinks())];
        let samplers = Samplers { kept, passing };
        let address = self.listener.socket.local_addr().map(|address| address.to_string());
        tracing::info!(
            target: LOG_TARGET,
            node, metrics = address.unwrap_or_default(), "serving metrics"
        );
        let stopping = watch::Sender::new(false);
        let mut told = stopping.subscribe();
        let Listener { socket, entrance, reloading } = self.listener;
        let serving = self.exporter.serve(socket, entrance, samplers, async move {
            // An error means that the node has stopped, which is the same.
            let _ = told.wait_for(|stop| *stop).await;
            drop(reloading);
        });
        MetricsServer { node, stopping, serving: tokio::spawn(serving) }
    }
}

/// The listener, while it serves.
pub(crate) struct MetricsServer {
    node: u64,
    stopping: watch::Sender<bool>,
    serving: JoinHandle<()>,
}

impl MetricsServer {
    /// Stops serving; a scrape that has begun is answered.
    pub(crate) async fn close(self) {
        self.stopping.send_replace(true);
        match self.serving.await {
            Ok(()) => tracing::info!(target: LOG_TARGET, node = self.node, "metrics stopped"),
            Err(error) => {
                tracing::error!(
                    target: LOG_TARGET,
                    node = self.node, %error, "the metrics server panicked"
                );
            }
        }
    }
}
