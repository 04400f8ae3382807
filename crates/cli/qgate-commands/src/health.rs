//! `qgate health`: liveness or readiness of a node, as an exit code for monitoring.

use std::time::{Duration, Instant};

use clap::Args;
use client::{Error, Request};
use qgate_terminal::failure::{Exit, Failure, Outcome};
use qgate_terminal::global::Global;
use qgate_terminal::output::cell;

use crate::duration::seconds;

/// The timeout of one request: whatever runs this check has a timeout of its own.
const ASK: Duration = Duration::from_secs(4);

/// The pause between two requests.
const REST: Duration = Duration::from_millis(250);

/// Check that a node is running or, with --ready, that it can serve requests. No API key is needed.
#[derive(Debug, Args)]
#[command(after_help = "Example: qgate health --ready --wait 60s && qgate intent list\n\n\
    A node is alive if its process responds. It is ready if it knows a leader that a majority\n\
    of nodes confirms. Do not use --ready in a liveness probe, because restarting a node does\n\
    not bring back a lost majority.\n\n\
    Exits with 0 if the check passes, 3 if the node does not respond, or 4 if the node is\n\
    alive but not ready.")]
pub(crate) struct HealthArgs {
    /// Check that the node is ready to serve requests, not only that it is running
    #[arg(long)]
    ready: bool,
    /// How long to keep retrying if the check fails, e.g. 60s
    #[arg(long, value_name = "TIME", default_value = "0s", value_parser = seconds)]
    wait: u64,
}

/// Runs `qgate health`.
pub(crate) async fn run(global: &Global, args: &HealthArgs) -> Outcome {
    let client = global.client_within(ASK)?;
    let path = if args.ready { "readyz" } else { "livez" };
    let ends = Instant::now() + Duration::from_secs(args.wait);
    loop {
        let error = match client.fetch::<api::Liveness>(Request::get(&[path]).anonymous()).await {
            Ok(answer) => {
                global.output().answer(&answer, &[("status", |row| cell(&row.status))]);
                return Ok(Exit::Done);
            }
            Err(error) => error,
        };
        let may_come = matches!(error, Error::Unreachable(_) | Error::NoQuorum(_));
        if !may_come || Instant::now() >= ends {
            return Err(Failure::from(error));
        }
        tokio::time::sleep(REST).await;
    }
}
