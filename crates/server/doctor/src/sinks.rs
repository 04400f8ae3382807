//! Tries a sink of the audit log, without sending it an entry.

use std::fs::OpenOptions;
use std::io;
use std::path::Path;
use std::time::Duration;

use types::limits::CONNECT_MS_MAX;
use types::{Sink, SinkTarget};

use crate::checks::Checks;
use crate::connections::{self, RESTART, STEPS, examine_url, explain, plan_url};
use crate::node::Context;

const DELIVERY: &str = "delivery";
const FILE: &str = "file";

/// `fault` is why the leader's last delivery has failed.
pub(crate) async fn examine(
    context: &Context<'_>,
    sink: &Sink,
    fault: Option<&str>,
    checks: &mut Checks,
) {
    match fault {
        Some(fault) => {
            let cure = "repair the receiver or its credentials; the gate retries by itself";
            checks.warn(DELIVERY, format!("the last delivery failed: {fault}"), cure);
        }
        None => checks.skip(DELIVERY, "no failure is recorded; `qgate sink list` shows progress"),
    }
    match &sink.target {
        SinkTarget::Webhook { url, .. } | SinkTarget::Otlp { url, .. } => {
            let texts = Vec::from_iter(sink.texts());
            plan_url(url, &texts, checks);
            examine_url(context, url, &texts, checks).await;
        }
        SinkTarget::Syslog { host, port, tls } => {
            connections::plan(&[], *tls, checks);
            if !context.may_connect(checks) {
                return;
            }
            let client = &context.outbound.client;
            let mut opened = client.open(host, *port, Duration::from_millis(CONNECT_MS_MAX)).await;
            if *tls && let Ok(stream) = opened {
                opened = client.secure(stream).await;
            }
            let tls_cure = "set `transport: tcp` if the server has no TLS";
            match opened {
                Ok(_) => checks.pass(&STEPS),
                Err(error) => explain(&error, context.shows_details, tls_cure).record(checks),
            }
        }
        SinkTarget::File => examine_file(context, sink, checks).await,
    }
}

async fn examine_file(context: &Context<'_>, sink: &Sink, checks: &mut Checks) {
    checks.plan(&[(FILE, true)]);
    let key = (context.namespace.clone(), sink.name.clone());
    let Some(path) = context.outbound.sink_files.get(&key) else {
        let cure = format!("add its path to `sinks.files` {RESTART}");
        checks.fail(FILE, "the node's configuration names no file for it", cure);
        return;
    };
    let owned = path.clone();
    let tried = tokio::task::spawn_blocking(move || try_file(&owned)).await;
    match tried.unwrap_or_else(|error| Err(io::Error::other(error))) {
        Ok(()) => checks.pass(&[FILE]),
        Err(error) => {
            let file = match context.shows_details {
                true => path.display().to_string(),
                false => "its file".to_owned(),
            };
            let cure = "create the directory, and let the node's user write there";
            checks.fail(FILE, format!("cannot write to {file}: {}", error.kind()), cure);
        }
    }
}

/// Leaves the file as it is, and does not create it.
fn try_file(path: &Path) -> io::Result<()> {
    match OpenOptions::new().read(true).append(true).open(path) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => {
            let directory = path.parent().filter(|parent| !parent.as_os_str().is_empty());
            tempfile::tempfile_in(directory.unwrap_or(Path::new("."))).map(drop)
        }
        opened => opened.map(drop),
    }
}
