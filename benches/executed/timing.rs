//! Times a fixed number of writes, in the same way for each system.

use std::fmt;
use std::time::{Duration, Instant};

use anyhow::{Result, ensure};

use crate::load::{Caller, Numbers, timed};
use crate::machine::{NS_PER_TICK, Ticks};
use crate::numbers::median;

const POLL_EVERY: Duration = Duration::from_millis(5);
/// A count that does not change for this long fails the run.
pub(crate) const STALL_MAX: Duration = Duration::from_secs(30);

/// The result of a measurement. Processor times are those of one write.
pub(crate) struct Figures {
    pub(crate) per_second: u64,
    pub(crate) submit_p99_ns: u64,
    pub(crate) servers_ns: u64,
    service_ns: u64,
    bench_ns: u64,
    other_ns: u64,
}

/// The callers of a system, and how many writes they have submitted.
pub(crate) struct Load<C> {
    callers: Vec<C>,
    numbers: Numbers,
    pub(crate) submitted: u64,
    /// A process that the servers call to do a part of their work.
    pub(crate) service: Option<u32>,
}

impl<C: Caller> Load<C> {
    pub(crate) fn new(callers: Vec<C>) -> Self {
        Self { callers, numbers: Numbers::default(), submitted: 0, service: None }
    }

    /// Warms up with a tenth of the writes, and then measures.
    pub(crate) async fn measure_warm(
        &mut self,
        writes: u64,
        servers: &[u32],
        finished: impl AsyncFn(u64) -> Result<()>,
    ) -> Result<Figures> {
        self.measure(writes / 10, servers, &finished).await?;
        self.measure(writes, servers, &finished).await
    }

    /// Measures from the first submit until `finished` returns. That function gets the number of
    /// writes so far, and waits until the system has recorded all of them.
    pub(crate) async fn measure(
        &mut self,
        writes: u64,
        servers: &[u32],
        finished: impl AsyncFn(u64) -> Result<()>,
    ) -> Result<Figures> {
        let bench = [std::process::id()];
        let (servers_before, bench_before) = (Ticks::read(servers), Ticks::read(&bench));
        let service_before = Ticks::read(self.service.as_slice());
        let began = Instant::now();
        let latencies = timed(&mut self.callers, &self.numbers, writes).await?;
        let writes = u64::try_from(latencies.len())?;
        self.submitted += writes;
        finished(self.submitted).await?;
        let took_us = u64::try_from(began.elapsed().as_micros())?;
        let (server_ticks, rest_ticks) = Ticks::read(servers).since(&servers_before);
        let (bench_ticks, _) = Ticks::read(&bench).since(&bench_before);
        let (service_ticks, _) = Ticks::read(self.service.as_slice()).since(&service_before);
        Ok(Figures {
            per_second: writes * 1_000_000 / took_us.max(1),
            submit_p99_ns: latencies.quantiles().p99_ns,
            servers_ns: server_ticks * NS_PER_TICK / writes,
            service_ns: service_ticks * NS_PER_TICK / writes,
            bench_ns: bench_ticks * NS_PER_TICK / writes,
            other_ns: rest_ticks.saturating_sub(bench_ticks + service_ticks) * NS_PER_TICK / writes,
        })
    }
}

impl Figures {
    pub(crate) fn median(rounds: &[Self]) -> Self {
        let of = |field: fn(&Self) -> u64| median(&rounds.iter().map(field).collect::<Vec<_>>());
        Self {
            per_second: of(|round| round.per_second),
            submit_p99_ns: of(|round| round.submit_p99_ns),
            servers_ns: of(|round| round.servers_ns),
            service_ns: of(|round| round.service_ns),
            bench_ns: of(|round| round.bench_ns),
            other_ns: of(|round| round.other_ns),
        }
    }
}

impl fmt::Display for Figures {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let times_ns = [self.servers_ns, self.service_ns, self.bench_ns, self.other_ns];
        let [servers, service, bench, other] = times_ns.map(|ns| ns.div_ceil(1_000));
        write!(f, "{:>6}/s; servers {servers} us, ", self.per_second)?;
        if service > 0 {
            write!(f, "service {service} us, ")?;
        }
        write!(f, "bench {bench} us, other {other} us")
    }
}

/// Polls a count until it has the expected value. Fails if it exceeds that value, or stalls.
pub(crate) async fn wait_for_count(
    what: &str,
    expected: u64,
    count: impl AsyncFn() -> Result<u64>,
) -> Result<()> {
    let (mut last, mut changed) = (0, Instant::now());
    loop {
        let found = count().await?;
        if found == expected {
            return Ok(());
        }
        if found != last {
            (last, changed) = (found, Instant::now());
        }
        let may_arrive = found < expected && changed.elapsed() < STALL_MAX;
        ensure!(may_arrive, "expected {expected} {what}, but found {found}");
        tokio::time::sleep(POLL_EVERY).await;
    }
}
