//! `qgate intent wait`: blocks until an intent is decided or done, and exits with the outcome.
//!
//! Promise: once the gate has answered, a restart or a lost quorum does not end the wait early.

use std::sync::Once;
use std::time::{Duration, Instant};

use api::Phase;
use clap::{Args, ValueEnum};
use client::{Client, Error, Request, TypedBody};
use qgate_terminal::failure::{Exit, Failure, Outcome};
use qgate_terminal::global::{Global, IntentRef};
use qgate_terminal::output::{Column, cell, filled};
use types::limits::WAIT_MS_MAX;

use crate::duration::seconds;
use crate::intent::rollback;
use crate::intent::view::waiting_for;

/// The deadline of a request without its long poll. A node takes five seconds to miss its quorum.
const REQUEST_DEADLINE: Duration = Duration::from_secs(7);
/// The pause between two polls, since a node that is stopping answers them at once.
const PAUSE: Duration = Duration::from_millis(250);

const OUTCOME: &[Column<api::Intent>] = &[
    ("intent", |row| cell(&row.summary.id)),
    ("action", |row| filled(&row.description.title)),
    ("phase", |row| cell(&row.summary.phase)),
    ("waiting for", |row| row.waiting_for.as_ref().map(waiting_for)),
    ("held back", |row| cell(&row.held_back)),
    ("paused because", |row| cell(&row.pause_reason)),
    ("effect", |row| cell(&row.summary.effect)),
    ("reason", |row| cell(&row.summary.block_reason)),
];

/// Wait until an intent is no longer held for review or, with `--until done`, has finished. The
/// exit code reports the outcome.
#[derive(Debug, Args)]
#[command(after_help = "Example: \
    qgate intent wait int_2c2846cac3071a90 --until done --timeout 1h\n\n\
    Exit codes:\n  \
    0   The intent is allowed or, with --until done, has succeeded.\n  \
    11  The intent was blocked, rejected, cancelled or superseded, or has expired.\n  \
    13  The intent is allowed but cannot run yet.\n  \
    14  The wait timed out.\n  \
    15  The execution failed.\n  \
    16  The outcome is in doubt.")]
pub(crate) struct WaitArgs {
    #[command(flatten)]
    intent: IntentRef,
    /// Whether to wait until the intent is no longer held, or until its execution has ended,
    /// e.g. done
    #[arg(long, visible_alias = "for", value_name = "STATE", default_value = "decided")]
    until: Until,
    /// How long to wait, e.g. 1h. Use `0s` to check only once
    #[arg(long, value_name = "TIME", default_value = "10m", value_parser = seconds)]
    timeout: u64,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
enum Until {
    /// The intent is no longer held.
    Decided,
    /// The intent has finished, or its outcome is in doubt.
    Done,
}

impl Until {
    fn name(self) -> &'static str {
        match self {
            Self::Decided => "decided",
            Self::Done => "done",
        }
    }
}

pub(super) async fn run(global: &Global, args: WaitArgs) -> Outcome {
    let (client, output) = (global.client_within(REQUEST_DEADLINE)?, global.output());
    let (id, started) = (&args.intent.id, Instant::now());
    let seconds_left = || args.timeout.saturating_sub(started.elapsed().as_secs());
    let mut intent = global.client()?.intent(id).await?.typed()?;
    let mut exit = exit_code(&intent.data, args.until)?;
    if exit.is_none() && seconds_left() > 0 {
        output.remark(&format!("waiting until {id} is {}", args.until.name()));
    }
    let outage = Once::new();
    while exit.is_none() && seconds_left() > 0 {
        tokio::time::sleep(PAUSE).await;
        intent = match poll(&client, &args, seconds_left()).await {
            Err(Error::Unreachable(_) | Error::NoQuorum(_)) if seconds_left() > 0 => {
                outage.call_once(|| output.remark("warning: gate unavailable, still waiting"));
                continue;
            }
            // A poll that failed over may have been cut short although the gate is well again.
            Err(Error::Unreachable(_) | Error::NoQuorum(_)) => client.intent(id).await?.typed()?,
            answer => answer?,
        };
        exit = exit_code(&intent.data, args.until)?;
    }
    output.answer(&intent, OUTCOME);
    rollback::print_result(output, &intent.data);
    exit.ok_or_else(|| {
        let what = format!("timed out: {id} is not {} yet", args.until.name());
        Failure { exit: Exit::TimedOut, ..Failure::refused(what) }
            .next("run the command again, or pass a longer --timeout")
    })
}

async fn poll(
    client: &Client,
    args: &WaitArgs,
    seconds_left: u64,
) -> Result<TypedBody<api::Intent>, Error> {
    let seconds = seconds_left.min(WAIT_MS_MAX / 1_000);
    let request = Request::get(&["v1", "intents", &args.intent.id])
        .query("until", args.until.name())
        .query("wait", format!("{seconds}s"))
        .patience(Duration::from_secs(seconds));
    client.whole(request).await
}

/// Returns `None` while the wait continues.
fn exit_code(intent: &api::Intent, until: Until) -> Result<Option<Exit>, Failure> {
    Ok(match &intent.summary.phase {
        Phase::Held => None,
        Phase::Allowed | Phase::Claimed if until == Until::Done => None,
        Phase::Allowed if intent.held_back.is_some() => Some(Exit::HeldBack),
        Phase::Allowed | Phase::Claimed | Phase::Succeeded | Phase::Delivered => Some(Exit::Done),
        Phase::Failed => Some(Exit::Failed),
        Phase::InDoubt => Some(Exit::InDoubt),
        Phase::Blocked
        | Phase::Rejected
        | Phase::Cancelled
        | Phase::Superseded
        | Phase::Expired => Some(Exit::Blocked),
        Phase::Other(name) => {
            return Err(Failure::refused(format!("unknown phase {name:?}")).next("upgrade qgate"));
        }
    })
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::samples;

    #[test]
    #[rustfmt::skip]
    fn phases_have_the_documented_exit_codes() {
        let cases = [
            // phase, held back, until decided, until done
            ("held",      None,           [None,     None]),
            ("allowed",   None,           [Some(0),  None]),
            ("allowed",   Some("frozen"), [Some(13), None]),
            ("claimed",   None,           [Some(0),  None]),
            ("succeeded", None,           [Some(0),  Some(0)]),
            ("expired",   None,           [Some(11), Some(11)]),
            ("failed",    None,           [Some(15), Some(15)]),
            ("in_doubt",  None,           [Some(16), Some(16)]),
        ];
        for (phase, held_back, expected) in cases {
            let intent = samples::intent(json!({ "phase": phase, "held_back": held_back }));
            let code = |until| exit_code(&intent, until).unwrap().map(|exit| exit as u8);
            assert_eq!([Until::Decided, Until::Done].map(code), expected, "{phase}");
        }
        let newer = samples::intent(json!({ "phase": "newer" }));
        assert!(exit_code(&newer, Until::Decided).is_err());
    }
}
