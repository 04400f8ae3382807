//! Sinks: their documents, and the notifier's access to the audit log.
//!
//! Invariant: a sink gets the same view of the log as readers in its namespace, and only leaves
//! that a signed head covers.

use std::borrow::Cow;
use std::cmp::Reverse;
use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

use ledger::forms::audit::{ApplySinks, ReportSink, SinkRow};
use ledger::forms::outward::SetHead;
use ledger::forms::{Command, Fault};
use ledger::query::{self, Read, StreamedLeaf, TreeFault};
use telemetry::number;
use types::limits::{SINK_BYTES_MAX, SINK_LEAVES_MAX};
use types::{LogTime, NamespaceId, Sink};
use yaml_reader::Problem;

use crate::admin::checks::DocumentChecks;
use crate::admin::settings::{NewSetting, NewSettings, Setting, SettingChange};
use crate::audit::results::shown_reason;
use crate::errors::GateError;
use crate::handle::Gate;
use crate::people::caller::Caller;

/// Maximum number of sinks per scrape: those with the largest lag.
const SHOWN_MAX: usize = 100;

/// The next batch of the audit log for a sink.
#[derive(Debug, Clone)]
pub struct SinkPart {
    /// The sink with its current document.
    pub sink: Sink,
    /// The name of its namespace.
    pub namespace: String,
    /// Number of leaves before this batch.
    pub size: u64,
    /// The edge of the tree of that size, in its stable encoding.
    pub edge: Vec<u8>,
    /// At least one.
    pub leaves: Vec<StreamedLeaf>,
    /// The signed head of the tree that ends with the last leaf, if there is one.
    pub checkpoint: Option<String>,
}

impl Gate {
    /// Puts or deletes one sink.
    ///
    /// # Errors
    /// As [`Gate::change_destination`], with [`GateError::InvalidSink`].
    pub async fn change_sink(
        &self,
        caller: &Caller,
        change: SettingChange,
    ) -> Result<NewSetting<Sink>, GateError> {
        self.change_setting(caller, change).await
    }

    /// Replaces the complete set of sinks, documents by name.
    ///
    /// # Errors
    /// As [`Gate::apply_destinations`], with [`GateError::InvalidSink`].
    pub async fn apply_sinks(
        &self,
        caller: &Caller,
        documents: Vec<(String, Vec<u8>)>,
        if_version: Option<u64>,
    ) -> Result<NewSettings, GateError> {
        self.apply_set::<Sink>(caller, documents, if_version).await
    }

    /// Every sink of the cluster, with its cursor.
    ///
    /// # Errors
    /// [`GateError::Fault`].
    pub fn sinks(&self) -> Result<Vec<(NamespaceId, String, SinkRow)>, GateError> {
        Ok(self.look(|state, _| Ok(query::sink_rows(state, None)?))?.0)
    }

    /// How many leaves the newest signed head covers.
    ///
    /// # Errors
    /// [`GateError::Fault`].
    pub fn signed_leaves(&self) -> Result<u64, GateError> {
        let signed = self.look(|state, _| Ok(query::checkpoint(state)?.map_or(0, |row| row.size)));
        Ok(signed?.0)
    }

    /// The batch for a sink within a range of leaves; `None` if there is no such sink, or nothing
    /// for it. It is read and formatted as a long read.
    ///
    /// # Errors
    /// Those of [`Gate::read_archived`].
    pub async fn sink_part<T: Send + 'static>(
        self: &Arc<Self>,
        namespace: NamespaceId,
        name: String,
        leaves: Range<u64>,
        format: fn(SinkPart) -> T,
    ) -> Result<Option<T>, GateError> {
        let read = self.read_archived((namespace, None), move |state, _| {
            Ok(part_of(state, namespace, &name, leaves.clone()).map(|part| part.map(format)))
        });
        read.await?.map_err(|fault| self.without_tree(fault))
    }

    /// Reports a sink's cursor. Repeated reports have no further effect.
    ///
    /// # Errors
    /// [`GateError`]: it must be reported again.
    pub async fn report_sink(
        &self,
        namespace: NamespaceId,
        report: ReportSink,
    ) -> Result<(), GateError> {
        self.without_key(namespace, Command::ReportSink(Box::new(report))).await?;
        Ok(())
    }

    /// Creates the time series of the sinks' lag, on the current recorder.
    pub fn sample_sinks(&self) {
        let now = self.log().leader_time();
        let lags = self.look(|state, progress| Ok(lags(state, now.unwrap_or(progress.time))?));
        match lags {
            Ok((lags, _)) => lags.into_iter().for_each(Lag::show),
            Err(error) => tracing::warn!(%error, "cannot read the lag of sinks"),
        }
    }
}

fn part_of(
    state: &dyn Read,
    namespace: NamespaceId,
    name: &str,
    Range { start: from, end: to }: Range<u64>,
) -> Result<Option<SinkPart>, TreeFault> {
    let Some(head) = query::settings_head(state, namespace)?.sinks else { return Ok(None) };
    let mut set = query::sinks(state, namespace, head.version)?.into_iter();
    let Some(sink) = set.find(|sink| sink.name == name) else { return Ok(None) };
    let Some(signed) = query::checkpoint(state)? else { return Ok(None) };
    let to = to.min(signed.size).min(from.saturating_add(SINK_LEAVES_MAX));
    if from >= to {
        return Ok(None);
    }
    let shown = query::shown_to(namespace);
    let (before, mut leaves) = query::stretch(state, &shown, from..to, SINK_BYTES_MAX)?;
    for entry in leaves.iter_mut().filter_map(|leaf| leaf.entry.as_mut()) {
        entry.detail.reason = shown_reason(&entry.leaf, &entry.detail).map(Cow::into_owned);
    }
    let Some(last) = leaves.last() else { return Ok(None) };
    let is_signed = last.sequence + 1 == signed.size;
    let cluster = query::cluster(state)?.filter(|_| is_signed);
    let home = query::namespace(state, namespace)?;
    Ok(Some(SinkPart {
        sink,
        namespace: home.map(|home| home.name).unwrap_or_default(),
        size: from,
        edge: before.encode(),
        leaves,
        checkpoint: cluster.map(|cluster| signed.note(&cluster).to_string()),
    }))
}

/// The lag of a sink.
struct Lag {
    leaves: u64,
    /// Age of the oldest one.
    waited_ms: u64,
    /// Its name, after that of its namespace if that is not `default`.
    name: String,
}

impl Lag {
    fn show(self) {
        let sink = [self.name];
        telemetry::SINK_LAG_LEAVES.passing_gauge(&sink).set(number(self.leaves));
        let waited = Duration::from_millis(self.waited_ms);
        telemetry::SINK_LAG_SECONDS.passing_gauge(&sink).set(waited.as_secs_f64());
    }
}

fn lags(state: &dyn Read, now: LogTime) -> Result<Vec<Lag>, Fault> {
    let mut lags = Vec::new();
    for (namespace, mut name, row) in query::sink_rows(state, None)? {
        let (leaves, since) = query::sink_lag(state, &row)?;
        if namespace != NamespaceId::DEFAULT {
            let home = query::namespace(state, namespace)?.map(|home| home.name);
            name = format!("{}/{name}", home.unwrap_or_default());
        }
        let waited_ms = since.map_or(0, |since| now.0.saturating_sub(since.0));
        lags.push(Lag { leaves, waited_ms, name });
    }
    lags.sort_by_key(|lag| Reverse(lag.leaves));
    lags.truncate(SHOWN_MAX);
    Ok(lags)
}

impl Setting for Sink {
    const NOT_FOUND: &'static str = "no such sink";

    fn read(name: &str, source: &[u8]) -> Result<Self, Vec<Problem>> {
        documents::sink(name, source)
    }

    fn invalid(problems: Vec<Problem>) -> GateError {
        GateError::InvalidSink(problems)
    }

    fn check(&self, checks: &DocumentChecks, namespace: &str) -> Result<(), String> {
        checks.check_sink.as_ref().map_or(Ok(()), |check| check(self, namespace))
    }

    fn name(&self) -> &str {
        &self.name
    }

    fn source(&self) -> &[u8] {
        &self.source
    }

    fn texts(&self) -> Vec<&str> {
        Sink::texts(self).collect()
    }

    fn head(state: &dyn Read, namespace: NamespaceId) -> Result<Option<SetHead>, Fault> {
        Ok(query::settings_head(state, namespace)?.sinks)
    }

    fn set(
        state: &dyn Read,
        namespace: NamespaceId,
        version: u64,
    ) -> Result<Arc<Vec<Self>>, Fault> {
        query::sinks(state, namespace, version).map(Arc::new)
    }

    fn command(if_version: Option<u64>, sinks: Vec<Self>) -> Command {
        Command::ApplySinks(Box::new(ApplySinks { if_version, sinks }))
    }
}
