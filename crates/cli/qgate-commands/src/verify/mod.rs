//! `qgate verify`: tries the guarantees on a running cluster, through each of its nodes.
//!
//! Promise: it writes only in a temporary namespace of its own, which it removes and which expires
//! if it is killed. It calls no target, notifies nobody and changes nothing about the nodes.

mod alerts;
mod audit;
mod guarantees;
mod machines;
mod report;
mod survey;
mod trial;

use std::path::PathBuf;

use clap::Args;
use client::Endpoint;
use qgate_terminal::failure::{Failure, Outcome};
use qgate_terminal::global::Global;
use qgate_terminal::signals::StopSignals;

use crate::verify::report::{NotPassed, Report};
use crate::verify::survey::Survey;
use crate::verify::trial::{Namespace, Trial};

/// The checks that need the namespace.
const GUARANTEES: [&str; 6] = ["durable", "keys", "approvals", "fences", "freeze", "audit"];

/// Test the guarantees of a running cluster in a temporary namespace. This is safe in production.
#[derive(Debug, Args)]
#[command(after_help = "Example: qgate verify --endpoint https://a:4000,https://b:4000,\
    https://c:4000 \\\n    --prometheus http://monitoring:9090\n\n\
    List every node in --endpoint, and use the API key of an admin in the namespace `default`.\n\
    Each check reports pass, fail or not testable, with a reason.\n\n\
    Exits with 0 if no check failed, 1 if a check failed or the temporary namespace could not\n\
    be created, 3 if the gate is unreachable, or 4 if the cluster has no quorum.")]
pub(crate) struct VerifyArgs {
    /// URL of the Prometheus server whose alert rules to check, e.g. http://monitoring:9090
    #[arg(long, value_name = "URL")]
    prometheus: Option<Endpoint>,
    /// Verify the audit log with the public keys in this file from `qgate audit keys --out`,
    /// instead of those that the nodes report, e.g. keys.txt
    #[arg(long, value_name = "FILE")]
    audit_keys: Option<PathBuf>,
    /// Also exit with 1 if a check cannot be run
    #[arg(long)]
    strict: bool,
}

/// Runs `qgate verify`.
pub(crate) async fn run(global: &Global, args: &VerifyArgs) -> Outcome {
    let prometheus = args.prometheus.clone().map(|url| global.client_without_key(url));
    let prometheus = prometheus.transpose()?;
    let survey = Survey::take(global).await?;
    let mut report = Report::new(global.output());
    report.add("nodes", machines::nodes(&survey));
    report.add("clocks", machines::clocks(&survey));
    report.add("certificates", machines::certificates(&survey).await);
    report.add("alerts", alerts::check(prometheus.as_ref(), survey.members().len()).await);
    let tried = try_guarantees(&survey, args, &mut report).await;
    if let Err(failure) = &tried {
        for name in GUARANTEES.into_iter().chain(["cleanup"]) {
            report.add_if_missing(name, Err(NotPassed::NotTestable(failure.what.clone())));
        }
    }
    // Now: an idle node has no recent sync to time.
    report.add("disks", machines::disks(&Survey::take(global).await.unwrap_or(survey)));
    let exit = report.finish(args.strict);
    tried.map(|()| exit)
}

/// Whatever happens after the namespace was created, its removal is tried.
async fn try_guarantees(
    survey: &Survey,
    args: &VerifyArgs,
    report: &mut Report,
) -> Result<(), Failure> {
    let mut stop = StopSignals::new()?;
    let namespace = Namespace::create(survey).await?;
    let checks = async {
        let trial = Trial::set_up(survey, &namespace).await?;
        report.add("durable", guarantees::durable(&trial, survey).await);
        report.add("keys", guarantees::keys(&trial).await);
        report.add("approvals", guarantees::approvals(&trial).await);
        report.add("fences", guarantees::fences(&trial).await);
        report.add("freeze", guarantees::freeze(&trial).await);
        report.add("audit", audit::check(&trial, args.audit_keys.as_deref()).await);
        Ok(())
    };
    let tried = tokio::select! {
        tried = checks => tried,
        signal = stop.wait() => Err(Failure::refused(format!("stopped by {signal}"))),
    };
    report.add("cleanup", namespace.remove(survey).await);
    tried
}
