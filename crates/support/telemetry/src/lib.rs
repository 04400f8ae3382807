//! Every metric of the gate in one table: name, kind, unit, labels and meaning.
//!
//! Crates ask a [`Metric`] for a handle when they start and keep it; recording through a handle
//! looks nothing up. A handle records to the recorder that was active on its thread when it was
//! made, and does nothing if there was none. Invariant: label values come from small fixed sets, or
//! are ids of the cluster's nodes or names of sinks and destinations set by admins, never an
//! agent's ids, names or text.

#[cfg(test)]
mod reference;
mod table;

pub use metrics::{Counter, Gauge, Histogram};
use metrics::{Key, Label, Level, Metadata, Recorder, Unit as Described, with_recorder};
pub use table::*;

/// Required by the `metrics` facade; the Prometheus recorder ignores it.
const SOURCE: Metadata<'static> = Metadata::new("gate", Level::INFO, None);

/// Type of a metric.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Kind {
    /// Only increases until the process restarts.
    Counter,
    /// Goes up and down.
    Gauge,
    /// Cumulative bucket counts, sum and count of observations.
    Histogram,
}

impl Kind {
    /// Type name in the exposition format.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::Counter => "counter",
            Self::Gauge => "gauge",
            Self::Histogram => "histogram",
        }
    }
}

/// Unit of a metric.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Unit {
    /// A number of items.
    Count,
    /// Seconds.
    Seconds,
    /// Bytes.
    Bytes,
}

/// One metric.
#[derive(Debug, Clone, Copy, PartialEq)]
pub struct Metric {
    /// Name as scraped.
    pub name: &'static str,
    /// Its type.
    pub kind: Kind,
    /// Its unit.
    pub unit: Unit,
    /// Label names, in order.
    pub labels: &'static [&'static str],
    /// Upper bounds of a histogram's buckets; empty for the other kinds.
    pub buckets: &'static [f64],
    meaning: &'static str,
}

impl Metric {
    /// Its help text.
    #[must_use]
    pub fn meaning(&self) -> &'static str {
        self.meaning.trim_start()
    }

    /// The counter with these label values, in order.
    pub fn counter(&self, values: &[&'static str]) -> Counter {
        debug_assert_eq!(self.kind, Kind::Counter, "{}", self.name);
        with_recorder(|recorder| recorder.register_counter(&self.key(values), &SOURCE))
    }

    /// The gauge with these label values, in order.
    pub fn gauge(&self, values: &[&'static str]) -> Gauge {
        debug_assert_eq!(self.kind, Kind::Gauge, "{}", self.name);
        with_recorder(|recorder| recorder.register_gauge(&self.key(values), &SOURCE))
    }

    /// The histogram with these label values, in order.
    pub fn histogram(&self, values: &[&'static str]) -> Histogram {
        debug_assert_eq!(self.kind, Kind::Histogram, "{}", self.name);
        with_recorder(|recorder| recorder.register_histogram(&self.key(values), &SOURCE))
    }

    /// A counter whose labels have a name that an admin has set. Series are never removed, so the
    /// caller limits how many it asks for.
    pub fn named_counter(&self, values: &[String]) -> Counter {
        self.passing_counter(values)
    }

    /// A histogram with such labels; see [`Metric::named_counter`].
    pub fn named_histogram(&self, values: &[String]) -> Histogram {
        debug_assert_eq!(self.kind, Kind::Histogram, "{}", self.name);
        with_recorder(|recorder| recorder.register_histogram(&self.passing_key(values), &SOURCE))
    }

    /// A counter for something short-lived, such as a cluster node. Only for a recorder that is
    /// discarded after one scrape: series are never removed.
    pub fn passing_counter(&self, values: &[String]) -> Counter {
        debug_assert_eq!(self.kind, Kind::Counter, "{}", self.name);
        with_recorder(|recorder| recorder.register_counter(&self.passing_key(values), &SOURCE))
    }

    /// A gauge for something short-lived; see [`Metric::passing_counter`].
    pub fn passing_gauge(&self, values: &[String]) -> Gauge {
        debug_assert_eq!(self.kind, Kind::Gauge, "{}", self.name);
        with_recorder(|recorder| recorder.register_gauge(&self.passing_key(values), &SOURCE))
    }

    fn passing_key(&self, values: &[String]) -> Key {
        debug_assert_eq!(self.labels.len(), values.len(), "{}", self.name);
        let pairs = self.labels.iter().zip(values);
        let labels: Vec<Label> =
            pairs.map(|(label, value)| Label::new(*label, value.clone())).collect();
        Key::from_parts(self.name, labels)
    }

    fn key(&self, values: &[&'static str]) -> Key {
        debug_assert_eq!(self.labels.len(), values.len(), "{}", self.name);
        let pairs = self.labels.iter().zip(values);
        let labels: Vec<Label> =
            pairs.map(|(label, value)| Label::from_static_parts(label, value)).collect();
        Key::from_parts(self.name, labels)
    }
}

/// Registers the help text of every metric.
pub fn describe(recorder: &dyn Recorder) {
    for metric in ALL {
        let unit = Some(match metric.unit {
            Unit::Count => Described::Count,
            Unit::Seconds => Described::Seconds,
            Unit::Bytes => Described::Bytes,
        });
        let (name, meaning) = (metric.name.into(), metric.meaning().into());
        match metric.kind {
            Kind::Counter => recorder.describe_counter(name, unit, meaning),
            Kind::Gauge => recorder.describe_gauge(name, unit, meaning),
            Kind::Histogram => recorder.describe_histogram(name, unit, meaning),
        }
    }
}

/// A count as a gauge value; exact up to 2^53.
#[must_use]
#[expect(clippy::cast_precision_loss, reason = "gauges are floating point")]
pub fn number(count: u64) -> f64 {
    count as f64
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn names_are_unique_and_end_in_their_unit() {
        let names: BTreeSet<&str> = ALL.iter().map(|metric| metric.name).collect();
        assert_eq!(names.len(), ALL.len());
        for metric in ALL {
            let name = metric.name;
            assert!(name.starts_with("gate_"), "{name}");
            let plain = name.bytes().all(|byte| byte.is_ascii_lowercase() || byte == b'_');
            assert!(plain, "{name}");
            let is_counter = metric.kind == Kind::Counter;
            assert_eq!(name.ends_with("_total"), is_counter, "{name}");
            let stem = name.trim_end_matches("_total");
            assert_eq!(stem.ends_with("_seconds"), metric.unit == Unit::Seconds, "{name}");
            assert_eq!(stem.ends_with("_bytes"), metric.unit == Unit::Bytes, "{name}");
            let is_histogram = metric.kind == Kind::Histogram;
            assert_eq!(!metric.buckets.is_empty(), is_histogram, "{name}");
            assert!(metric.buckets.is_sorted_by(|lower, upper| lower < upper), "{name}");
            assert!(metric.meaning().ends_with('.'), "{name}");
        }
    }
}
