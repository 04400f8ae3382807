//! Logs: one line per event on stderr, text or JSON.
//!
//! Invariant: keys are never logged; key types redact themselves, and no module logs headers.
//! `crates/server/http-api/tests/logs.rs` looks for planted ones.

use std::io;
use std::io::IsTerminal;

use serde::{Deserialize, Serialize};
use traces::logs::WithDeferredSpan;
use tracing_subscriber::EnvFilter;
use tracing_subscriber::filter::{LevelFilter, ParseError};

use crate::failure::Failure;
use crate::print_queue::LogWriter;

/// What is logged unless the file says otherwise. Raft logs every message at `info`.
const FILTER: &str = "info,openraft=warn";

/// What is logged, and how.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize, schemars::JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub struct Log {
    /// The format of the log. Both formats have one line for each event.
    pub format: LogFormat,
    /// The minimum log level, with optional overrides for individual modules, as
    /// `LEVEL,MODULE=LEVEL`. The module `openraft` logs nothing unless the filter contains `debug`
    /// or `trace`.
    pub filter: String,
}

/// One line per event in either.
#[derive(
    Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, schemars::JsonSchema,
)]
#[serde(rename_all = "lowercase")]
pub enum LogFormat {
    /// For people.
    #[default]
    Text,
    /// For programs.
    Json,
}

impl Default for Log {
    fn default() -> Self {
        Self { format: LogFormat::Text, filter: FILTER.to_owned() }
    }
}

/// Starts logging for this process.
///
/// # Errors
/// An invalid filter.
pub fn start(log: &Log) -> Result<(), Failure> {
    let filter = filter(&log.filter).map_err(|error| {
        Failure::usage(format!("log.filter `{}` is invalid: {error}", log.filter))
            .next("write it like `info` or `info,replica=debug`")
    })?;
    // A directive such as `[request{route=…}]=debug` selects lines by a span that must exist.
    if !log.filter.contains('[') {
        traces::logs::defer_spans();
    }
    let builder = tracing_subscriber::fmt()
        .with_env_filter(filter)
        .with_writer(|| LogWriter)
        .with_ansi(io::stderr().is_terminal());
    let started = match log.format {
        LogFormat::Text => builder.map_event_format(WithDeferredSpan).try_init(),
        LogFormat::Json => builder.json().map_event_format(WithDeferredSpan).try_init(),
    };
    started.map_err(|error| Failure::refused(format!("logging cannot start: {error}")))
}

/// The lines of the Raft and TLS libraries are for debugging, whatever their level: they warn of
/// each lost message and each failed handshake. They are shown only if the filter asks for `debug`
/// or `trace` of anything.
fn filter(text: &str) -> Result<EnvFilter, ParseError> {
    let filter = EnvFilter::try_new(text)?;
    if filter.max_level_hint().is_none_or(|level| level >= LevelFilter::DEBUG) {
        return Ok(filter);
    }
    let others = text.split(',').filter(|directive| !directive.starts_with("openraft"));
    EnvFilter::try_new(others.chain(["openraft=off", "rustls=off"]).collect::<Vec<_>>().join(","))
}

#[cfg(test)]
mod tests {
    use tracing::{Level, enabled};
    use tracing_subscriber::layer::SubscriberExt as _;

    use super::*;

    #[test]
    fn the_raft_library_is_heard_only_when_debugging() {
        for (text, expected) in [
            ("info,openraft=warn", false),
            ("info", false),
            ("openraft::core=info,warn", false),
            ("debug,openraft=warn", true),
            ("info,openraft=debug", true),
        ] {
            let subscriber = tracing_subscriber::registry().with(filter(text).unwrap());
            let shown = tracing::subscriber::with_default(subscriber, || {
                let raft = enabled!(target: "openraft::core", Level::ERROR);
                (raft, enabled!(target: "replica", Level::WARN))
            });
            assert_eq!(shown, (expected, true), "{text}");
        }
    }
}
