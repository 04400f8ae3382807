//! The decision that a click asks for, and the words that tell the person what became of it.
//!
//! Invariant: nothing is called approved or rejected before its commit, and an outcome that is not
//! known is called so.

use std::sync::Arc;
use std::time::Duration;

use cluster_log::ProposeError;
use gate::{DecideRequest, Freshness, Gate, GateError};
use ledger::forms::Reply;
use ledger::forms::intents::Head;
use ledger::query;
use notifier::Click;
use tokio::time::{Instant, sleep};
use types::{AgentId, NamespaceId, Phase};

use crate::intents::equals::refuse_unseen_repeat;
use crate::intents::rejections::was_rejected_before;
use crate::request::LOG_TARGET;
use crate::request::call::bounded;
use crate::response::problem::Problem;

/// How long a click is tried: a decision counts once, so a change of leader is waited for.
const TRIED_FOR: Duration = Duration::from_secs(30);
const TRY_AGAIN_AFTER: Duration = Duration::from_secs(1);

const NOTHING: &str = "Nothing was decided";
pub(super) const UNKNOWN: &str = "It is not known whether your decision was recorded. Click again, \
     or look at the review page: a decision counts once.";

/// Why a try has no answer of the ledger.
enum Unanswered {
    /// Nothing happened.
    NotSent(Problem),
    /// It may have been committed.
    Lost,
}

/// Who has clicked.
struct Voter {
    person: AgentId,
    /// Whether an approval may come from this message.
    may_approve: bool,
}

/// Decides as the principal of the Slack user; returns what to tell them.
pub(super) async fn outcome(gate: &Arc<Gate>, namespace: NamespaceId, click: &Click) -> String {
    let (mut words, ends) = (String::new(), Instant::now() + TRIED_FOR);
    while Instant::now() < ends {
        match decide(gate, namespace, click).await {
            Ok(words) => return words,
            Err(Unanswered::Lost) => words = UNKNOWN.into(),
            // What an earlier try has left open stays open.
            Err(Unanswered::NotSent(_)) if words == UNKNOWN => {}
            Err(Unanswered::NotSent(problem)) => {
                words = format!("{NOTHING}: {}. Click again later.", problem.into_message());
            }
        }
        sleep(TRY_AGAIN_AFTER).await;
    }
    words
}

async fn decide(
    gate: &Arc<Gate>,
    namespace: NamespaceId,
    click: &Click,
) -> Result<String, Unanswered> {
    let read = voter(gate, namespace, click).await.map_err(Unanswered::NotSent)?;
    let Some(Voter { person, may_approve }) = read else {
        let Click { user, channel, .. } = click;
        tracing::info!(
            target: LOG_TARGET, user, channel,
            "a Slack user without a principal was refused"
        );
        return Ok(format!(
            "{NOTHING}: the gate does not know your Slack user {user}. Ask an admin to add it to \
             `users` of the channel {channel}."
        ));
    };
    if click.approves && !may_approve {
        return Ok(format!(
            "{NOTHING}: this message does not show the values of {}, or its channel no longer \
             shows values. Open the intent on the review page to approve it.",
            click.intent
        ));
    }
    if click.approves
        && was_rejected_before(gate, namespace, click.intent).await.map_err(Unanswered::NotSent)?
    {
        return Ok(format!(
            "{NOTHING}: an equal request was rejected before. Open the review page to see who \
             rejected it and why, and decide there."
        ));
    }
    if click.approves
        && let Err(problem) = refuse_unseen_repeat(gate, namespace, click.intent).await
    {
        if problem.code() != gate::ErrorCode::EqualIntentApproved {
            return Err(Unanswered::NotSent(problem));
        }
        return Ok(format!(
            "{NOTHING}: an equal intent was approved while this one was held. Reject this one, or \
             approve it on the review page to write the same again."
        ));
    }
    // The voter was found by a linearizable read.
    let (digest, freshness) = (Some(click.digest), Freshness::LOCAL);
    let request = DecideRequest { digest, freshness, ..DecideRequest::default() };
    match gate.decide_in_slack(namespace, person, click.intent, click.approves, request).await {
        Ok(answer) => Ok(told(gate, namespace, click, &answer).await),
        Err(GateError::Log(ProposeError::Unknown | ProposeError::Stopping)) => {
            Err(Unanswered::Lost)
        }
        Err(error) => Err(Unanswered::NotSent(error.into())),
    }
}

/// By a linearizable read, so that a user who was just removed decides nothing.
async fn voter(
    gate: &Gate,
    namespace: NamespaceId,
    click: &Click,
) -> Result<Option<Voter>, Problem> {
    let read = gate.read(Freshness::default(), |state, _| {
        let Some(set) = query::settings_head(state, namespace)?.channels else { return Ok(None) };
        let channels = state.channels(namespace, set.version)?;
        let channel = channels.iter().find(|channel| channel.name == click.channel);
        let mut users =
            channel.and_then(|one| one.slack_app()).into_iter().flat_map(|app| &app.users);
        let may_approve = click.showed_values && channel.is_some_and(|one| one.shows_values);
        let user = users.find(|(user, _)| *user == click.user);
        Ok(user.map(|(_, person)| Voter { person: *person, may_approve }))
    });
    Ok(bounded(read).await?.0)
}

async fn told(
    gate: &Gate,
    namespace: NamespaceId,
    click: &Click,
    answer: &gate::CommandReply,
) -> String {
    let id = click.intent;
    let otherwise = match &answer.reply {
        Reply::Approved { already: false, votes, .. } => {
            let is_confirmation =
                votes.iter().flatten().any(ledger::forms::intents::Vote::is_confirmation);
            return format!("You {} {id}.", if is_confirmation { "confirmed" } else { "approved" });
        }
        Reply::Ended { phase: Phase::Rejected, .. } if !click.approves => {
            return format!("You rejected {id}.");
        }
        Reply::VoteRecorded { votes, required, .. } => {
            return format!(
                "Your approval of {id} counts: {votes} of {required}. It is still held."
            );
        }
        Reply::Approved { .. } => format!("{id} was already approved."),
        Reply::Refused(refusal) => format!("{NOTHING}: {refusal}."),
        _ => format!("{NOTHING}: look at {id} on the review page."),
    };
    let read = gate.read(Freshness::including(answer.index), |state, _| {
        Ok(query::head(state, namespace, id)?)
    });
    match bounded(read).await {
        Ok((Some(head), _)) if head.phase != Phase::Held => first_decision(&head),
        Ok((Some(head), _)) if head.approval.digest != click.digest => format!(
            "{NOTHING}: {id} or its policy has changed since this message. Decide in its newer \
             message, or on the review page."
        ),
        _ => otherwise,
    }
}

/// What a click that came too late is told.
fn first_decision(head: &Head) -> String {
    let decider = head.decided.as_ref().map_or("system", |decided| &decided.name);
    let voters: Vec<&str> = head.approval.votes.iter().map(|vote| vote.shown_name()).collect();
    let what = match head.phase {
        Phase::Expired => "has expired".into(),
        Phase::Blocked => "was blocked by policy".into(),
        Phase::Superseded => "was superseded".into(),
        Phase::Rejected | Phase::Cancelled => {
            format!("was already {} by {decider}", head.phase.name())
        }
        _ if voters.is_empty() => "was already allowed".into(),
        _ if head.is_confirmed() => format!("was already confirmed by {}", voters.join(", ")),
        _ => format!("was already approved by {}", voters.join(", ")),
    };
    format!("{} {what}.", head.id)
}
