//! The metrics of a node: recorded from its start on, served on a port of their own.
//!
//! Invariant: a node without the port has no recorder, so that no unscraped samples accumulate.

use std::sync::Arc;
use std::time::{SystemTime, UNIX_EPOCH};

use gate::Gate;
use http_api::{Exporter, Sampler, Samplers};
use procfs::process::{LimitValue, Process};
use replica::Replica;
use telemetry::{Counter, Gauge, number};
use tokio::sync::watch;
use tokio::task::JoinHandle;

use crate::node::listeners::Listener;
use crate::terminal::failure::Failure;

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
        let process = ProcessMeters::new();
        let (peers, sinks) = (replica.clone(), gate.clone());
        let kept: Vec<Sampler> = vec![
            Box::new(move || gate.sample()),
            Box::new(move || replica.sample()),
            Box::new(move || process.sample()),
        ];
        let passing: Vec<Sampler> =
            vec![Box::new(move || peers.sample_peers()), Box::new(move || sinks.sample_sinks())];
        let samplers = Samplers { kept, passing };
        let address = self.listener.socket.local_addr().map(|address| address.to_string());
        tracing::info!(node, metrics = address.unwrap_or_default(), "serving metrics");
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
            Ok(()) => tracing::info!(node = self.node, "metrics stopped"),
            Err(error) => tracing::error!(node = self.node, %error, "the metrics server panicked"),
        }
    }
}

/// Process metrics of the operating system.
struct ProcessMeters {
    cpu_seconds: Counter,
    resident_bytes: Gauge,
    virtual_bytes: Gauge,
    open_fds: Gauge,
    max_fds: Gauge,
    threads: Gauge,
}

impl ProcessMeters {
    fn new() -> Self {
        // A good approximation of the process's start: it has only read its configuration by now.
        let now = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
        telemetry::PROCESS_START_TIME_SECONDS.gauge(&[]).set(now.as_secs_f64());
        Self {
            cpu_seconds: telemetry::PROCESS_CPU_SECONDS.counter(&[]),
            resident_bytes: telemetry::PROCESS_RESIDENT_MEMORY_BYTES.gauge(&[]),
            virtual_bytes: telemetry::PROCESS_VIRTUAL_MEMORY_BYTES.gauge(&[]),
            open_fds: telemetry::PROCESS_OPEN_FDS.gauge(&[]),
            max_fds: telemetry::PROCESS_MAX_FDS.gauge(&[]),
            threads: telemetry::PROCESS_THREADS.gauge(&[]),
        }
    }

    fn sample(&self) {
        let found = Process::myself().and_then(|process| {
            Ok((process.stat()?, process.fd_count()?, process.limits()?.max_open_files.soft_limit))
        });
        let (stat, open_fds, max_fds) = match found {
            Ok(found) => found,
            Err(error) => {
                tracing::debug!(%error, "no process metrics");
                return self.unknown();
            }
        };
        let ticks = stat.utime + stat.stime;
        self.cpu_seconds.absolute(ticks / procfs::ticks_per_second().max(1));
        self.resident_bytes.set(number(stat.rss * procfs::page_size()));
        self.virtual_bytes.set(number(stat.vsize));
        self.open_fds.set(number(open_fds as u64));
        self.max_fds.set(match max_fds {
            LimitValue::Value(limit) => number(limit),
            LimitValue::Unlimited => 0.0,
        });
        self.threads.set(number(u64::try_from(stat.num_threads).unwrap_or(0)));
    }

    /// No value rather than an outdated one.
    fn unknown(&self) {
        let gauges = [
            &self.resident_bytes,
            &self.virtual_bytes,
            &self.open_fds,
            &self.max_fds,
            &self.threads,
        ];
        gauges.iter().for_each(|gauge| gauge.set(f64::NAN));
    }
}
