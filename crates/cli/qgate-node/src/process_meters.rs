//! Metrics of this process, which Linux provides in `/proc`.

use std::time::{SystemTime, UNIX_EPOCH};

use procfs::process::{LimitValue, Process};
use telemetry::{Counter, Gauge, number};

/// The name of this module in log lines and filters.
const LOG_TARGET: &str = "qgate::node::metrics_listener";

/// Process metrics of the operating system.
pub(crate) struct ProcessMeters {
    cpu_seconds: Counter,
    resident_bytes: Gauge,
    virtual_bytes: Gauge,
    open_fds: Gauge,
    max_fds: Gauge,
    threads: Gauge,
}

impl ProcessMeters {
    pub(crate) fn new() -> Self {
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

    pub(crate) fn sample(&self) {
        let found = Process::myself().and_then(|process| {
            Ok((process.stat()?, process.fd_count()?, process.limits()?.max_open_files.soft_limit))
        });
        let (stat, open_fds, max_fds) = match found {
            Ok(found) => found,
            Err(error) => {
                tracing::debug!(target: LOG_TARGET, %error, "no process metrics");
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
