//! `qgate standing` and `qgate delegation`: approvals ahead of time, and in another's place.

use audit_json::times::iso;
use clap::{Args, Subcommand};
use client::{Client, Decision, ReleasedForm, Request};
use gate::ids::unix_ms;
use qgate_terminal::failure::{Exit, Failure, Outcome};
use qgate_terminal::global::Global;
use qgate_terminal::names;
use qgate_terminal::output::{Column, cell, harmless, note};
use serde_json::Number;
use types::{DelegationId, IntentId, LogTime, StandingId};

use super::id;
use crate::duration::seconds;

const STANDING: &[Column<api::StandingApproval>] = &[
    ("standing approval", |row| cell(&row.id)),
    ("state", |row| cell(&row.state)),
    ("agent", |row| cell(&row.agent_name)),
    ("resource", |row| cell(&row.resource)),
    ("run", |row| cell(&row.run)),
    ("like", |row| cell(&row.like)),
    ("intents", |row| cell(&row.used_intents)),
    ("max intents", |row| cell(&row.max_intents)),
    ("records", |row| cell(&row.used_records)),
    ("max records", |row| cell(&row.max_records)),
    ("total", |row| cell(&row.total.as_ref()?.used)),
    ("max total", |row| cell(&row.total.as_ref()?.max)),
    ("total of", |row| cell(&row.total.as_ref()?.sum)),
    ("until", |row| cell(&row.until)),
    ("where", |row| cell(&row.condition)),
];

const DELEGATION: &[Column<api::Delegation>] = &[
    ("delegation", |row| cell(&row.id)),
    ("state", |row| cell(&row.state)),
    ("from", |row| cell(&row.from_name)),
    ("from id", |row| cell(&row.from_id)),
    ("to", |row| cell(&row.to_name)),
    ("arranged by", |row| cell(&row.arranged_by.as_ref()?.name)),
    ("resources", |row| cell(&row.resources)),
    ("starts", |row| cell(&row.starts_at)),
    ("until", |row| cell(&row.until)),
];

/// See `qgate standing --help`.
#[derive(Debug, Subcommand)]
pub(crate) enum StandingCommand {
    /// Approve future intents that are similar to a held intent, or the rest of its run.
    #[command(
        after_help = "Example: qgate standing create int_2c2846cac3071a90 --digest 5041bf1f… \
        --max-intents 20 --where 'record.amount <= 600' --sum record.amount --max-total 5000 \
        --for 3d"
    )]
    Create {
        /// Held intent to use as the example, e.g. int_2c2846cac3071a90. Future intents are covered
        /// if they are of the same kind, as `qgate queue list` groups them
        #[arg(value_name = "INTENT", value_parser = id::<IntentId>)]
        like: String,
        /// Digest of the example intent, as `qgate intent show` prints it, e.g. 5041bf1f…
        #[arg(long, value_name = "DIGEST")]
        digest: String,
        /// Approve the example intent too, and cover only its run, which may then exceed the
        /// budgets that hold that intent. Without this, the example intent stays held
        #[arg(long, requires = "max_records")]
        rest_of_run: bool,
        /// Maximum number of intents to approve, e.g. 20. The default for the rest of a run is
        /// --max-records
        #[arg(long, value_name = "NUMBER", required_unless_present = "rest_of_run")]
        max_intents: Option<u64>,
        /// Maximum total number of records in the approved intents, e.g. 5000
        #[arg(long, value_name = "NUMBER")]
        max_records: Option<u64>,
        /// Approve an intent only if this condition is true for each of its records,
        /// e.g. 'record.amount <= 600'
        #[arg(long = "where", value_name = "EXPRESSION")]
        condition: Option<String>,
        /// Amount in each record to add up for --max-total, e.g. record.amount
        #[arg(long, value_name = "EXPRESSION", requires = "max_total")]
        sum: Option<String>,
        /// Maximum total of --sum over all approved intents, e.g. 5000
        #[arg(long, value_name = "NUMBER", requires = "sum", value_parser = number)]
        max_total: Option<Number>,
        #[command(flatten)]
        end: EndArgs,
        #[command(flatten)]
        why: ReasonArgs,
    },
    /// Agree to a standing approval that needs several reviewers before it takes effect.
    #[command(after_help = "Example: qgate standing approve stap_2c2846cac3071a90")]
    Approve {
        /// Id of the standing approval, e.g. stap_2c2846cac3071a90
        #[arg(value_name = "ID", value_parser = id::<StandingId>)]
        id: String,
        /// For the rest of a run: approve its example intent too, which has this digest, e.g.
        /// 5041bf1f…
        #[arg(long, value_name = "DIGEST")]
        digest: Option<String>,
    },
    /// Revoke a standing approval, so that matching intents are held for review again.
    #[command(after_help = "Example: qgate standing revoke stap_2c2846cac3071a90")]
    Revoke {
        /// Id of the standing approval, e.g. stap_2c2846cac3071a90
        #[arg(value_name = "ID", value_parser = id::<StandingId>)]
        id: String,
        #[command(flatten)]
        why: ReasonArgs,
    },
    /// List the standing approvals and how many intents each has approved.
    #[command(after_help = "Example: qgate standing list")]
    List,
}

/// See `qgate delegation --help`.
#[derive(Debug, Subcommand)]
pub(crate) enum DelegationCommand {
    /// Let another reviewer approve in your place.
    #[command(after_help = "Example: qgate delegation create agt_2c2846cac3071a90 \
        --resource 'crm.*' --for 14d")]
    Create {
        /// Reviewer who may approve in your place, by name or id, e.g. rita
        #[arg(value_name = "AGENT")]
        to: String,
        /// Resource that the delegation covers, by name or pattern (repeatable), e.g. 'crm.*'
        #[arg(long = "resource", value_name = "NAME", required = true)]
        resources: Vec<String>,
        /// For admins: the absent reviewer in whose place the delegate approves, by name or id,
        /// e.g. ann. They are told, and can revoke the delegation
        #[arg(long, value_name = "AGENT")]
        from: Option<String>,
        /// Begin at this time, and end at --until, e.g. 2027-01-04T08:00:00+01:00
        #[arg(long, value_name = "TIME", conflicts_with = "seconds")]
        starts_at: Option<String>,
        #[command(flatten)]
        end: EndArgs,
        #[command(flatten)]
        why: ReasonArgs,
    },
    /// Revoke a delegation. Approvals given under it no longer count for intents that are still
    /// held.
    #[command(after_help = "Example: qgate delegation revoke deleg_2c2846cac3071a90")]
    Revoke {
        /// Id of the delegation, e.g. deleg_2c2846cac3071a90
        #[arg(value_name = "ID", value_parser = id::<DelegationId>)]
        id: String,
        #[command(flatten)]
        why: ReasonArgs,
    },
    /// List the delegations.
    #[command(after_help = "Example: qgate delegation list")]
    List,
}

#[derive(Debug, Args)]
#[group(required = true, multiple = false)]
pub(crate) struct EndArgs {
    /// Expire after this length of time, e.g. 3d
    #[arg(long = "for", value_name = "TIME", value_parser = seconds)]
    seconds: Option<u64>,
    /// Expire at this time, e.g. 2027-01-08T17:00:00+01:00
    #[arg(long, value_name = "TIME")]
    until: Option<String>,
}

#[derive(Debug, Args)]
pub(crate) struct ReasonArgs {
    /// Reason to record in the audit log, e.g. 'quarter-end import'
    #[arg(long, value_name = "TEXT")]
    reason: Option<String>,
}

impl EndArgs {
    fn until(self) -> String {
        let from_now =
            |seconds: u64| iso(LogTime(unix_ms()).plus_ms(seconds.saturating_mul(1_000)));
        self.until.or(self.seconds.map(from_now)).expect("clap requires --for or --until")
    }
}

fn number(text: &str) -> Result<Number, &'static str> {
    text.parse().map_err(|_| "expected a number such as 5000 or 99.50")
}

/// Runs `qgate standing …`.
pub(crate) async fn standing(global: &Global, command: StandingCommand) -> Outcome {
    const ROUTE: &str = "standing-approvals";
    let mut seen_digest = None;
    let is_vote = !matches!(command, StandingCommand::Revoke { .. });
    let request = match command {
        StandingCommand::List => return list_standing(global, ROUTE).await,
        StandingCommand::Create {
            like,
            digest,
            rest_of_run,
            max_intents,
            max_records,
            condition,
            sum,
            max_total,
            end,
            why,
        } => {
            let total = sum.zip(max_total).map(|(sum, max)| api::TotalLimit { sum, max });
            seen_digest = Some(digest.clone());
            let body = api::StandingApprovalRequest {
                like,
                digest,
                rest_of_run: rest_of_run.then_some(true),
                max_intents: max_intents.or(max_records).unwrap_or_default(),
                max_records,
                until: end.until(),
                r#where: condition,
                total,
                reason: why.reason,
            };
            Request::post(&["v1", ROUTE], &body.released_form())
        }
        StandingCommand::Approve { id, digest } => {
            seen_digest = digest;
            Request::post(&["v1", ROUTE, &id, "approve"], &api::Empty {})
        }
        StandingCommand::Revoke { id, why } => revocation(ROUTE, &id, &why),
    };
    let client = global.client()?;
    let answer = client.fetch(request).await?;
    global.output().answer(&answer, STANDING);
    let grant = answer.data;
    note_coverage(&grant);
    if is_vote && grant.run.is_some() {
        approve_sample(&client, &grant.like, seen_digest).await?;
    }
    if grant.state == api::GrantState::Pending {
        let (id, given, needed) = (grant.id, grant.approved_by.len(), grant.required_approvals);
        let digest = if grant.run.is_some() { " --digest DIGEST" } else { "" };
        let next = format!("qgate standing approve {id}{digest}");
        note(&format!("with {given} of {needed} approvals it covers nothing yet: {next}"));
    }
    Ok(Exit::Done)
}

/// The rest of a run begins with the intent at which it has stopped.
async fn approve_sample(client: &Client, id: &str, digest: Option<String>) -> Result<(), Failure> {
    if client.intent(id).await?.text("phase") != Some("held") {
        return Ok(());
    }
    let show = format!("qgate intent show {id}");
    if digest.is_none() {
        note(&format!("the run has stopped at {id}, which needs a decision too: {show}"));
        return Ok(());
    }
    client.approve(id, &Decision { digest, ..Decision::default() }).await.map_err(|error| {
        let why = format!("your vote counts for the rest of the run, but not for {id}: {error}");
        Failure::refused(why).next(show)
    })?;
    Ok(())
}

/// Runs `qgate delegation …`.
pub(crate) async fn delegation(global: &Global, command: DelegationCommand) -> Outcome {
    const ROUTE: &str = "delegations";
    let request = match command {
        DelegationCommand::List => {
            let answer = global.client()?.get(&["v1", ROUTE]).await?;
            let api::DelegationList { delegations } = answer.read()?;
            global.output().rows(&answer.body, &delegations, DELEGATION);
            return Ok(Exit::Done);
        }
        DelegationCommand::Create { mut to, resources, mut from, starts_at, end, why } => {
            names::resolve(&global.client()?, from.iter_mut().chain([&mut to])).await?;
            let (until, reason) = (end.until(), why.reason);
            let body = api::DelegationRequest { from, to, resources, starts_at, until, reason };
            Request::post(&["v1", ROUTE], &body.released_form())
        }
        DelegationCommand::Revoke { id, why } => revocation(ROUTE, &id, &why),
    };
    global.output().answer(&global.client()?.fetch(request).await?, DELEGATION);
    Ok(Exit::Done)
}

fn revocation(route: &str, id: &str, why: &ReasonArgs) -> Request {
    Request::post(
        &["v1", route, id, "revoke"],
        &api::OptionalReason { reason: why.reason.clone() }.released_form(),
    )
}

fn note_coverage(grant: &api::StandingApproval) {
    if grant.outdated == Some(true) {
        let id = &grant.id;
        note(&harmless(&format!(
            "{id} is outdated and covers nothing: its rules or its destination have changed, or \
             it was given before kinds included tables, programs and methods; revoke it, and \
             create another from a newer held intent"
        )));
    } else if let Some(currency) = &grant.currency {
        note(&harmless(&format!("{} is only for amounts in {currency}", grant.id)));
    }
}

async fn list_standing(global: &Global, route: &str) -> Outcome {
    let answer = global.client()?.get(&["v1", route]).await?;
    let mut grants = answer.read::<api::StandingApprovalList>()?.standing_approvals;
    for grant in grants.iter_mut().filter(|grant| grant.outdated == Some(true)) {
        grant.state = "outdated".into();
    }
    global.output().rows(&answer.body, &grants, STANDING);
    grants.iter().for_each(note_coverage);
    Ok(Exit::Done)
}
