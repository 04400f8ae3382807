//! The promises about intents, each tried through every node: requests that must not both succeed
//! are sent at the same time.

use std::collections::BTreeSet;

use client::{ApiResponse, Decision, Error, Refusal, Request, Verdict, fresh_key};
use futures::future::try_join_all;
use serde_json::Value;

use crate::verify::report::{Finding, NotPassed, ensure};
use crate::verify::survey::Survey;
use crate::verify::trial::{FROZEN, HELD, ONCE, PLAIN, Trial, intent};

/// What one node has answered is at once in the state of every node.
pub(super) async fn durable(trial: &Trial, survey: &Survey) -> Finding {
    for from in &trial.nodes {
        let submitted = from.submit(PLAIN, Verdict::Allowed).await?;
        let (id, digest) =
            (&submitted.id, submitted.answer.read::<api::Submitted>()?.approval_digest);
        let read =
            trial.nodes.iter().map(|at| at.agent.send_raw(Request::get(&["v1", "intents", id])));
        for (at, found) in trial.nodes.iter().zip(try_join_all(read).await?) {
            let (answered, asked) = (from.node, at.node);
            ensure!(
                found.status != 404,
                "node {answered} answered {id}, and node {asked} lacks it"
            );
            let is_same = accepted(found)?.read::<api::IntentSummary>()?.approval_digest == digest;
            ensure!(is_same, "node {asked} has another {id} than node {answered} answered");
        }
    }
    let voters = || survey.members().iter().filter(|member| member.role == api::NodeRole::Voter);
    let (reached, all) = (voters().filter(|voter| survey.reaches(voter)).count(), voters().count());
    if reached * 2 <= all {
        let why =
            format!("{reached} of {all} voters are not a majority: name more with --endpoint");
        return Err(NotPassed::NotTestable(why));
    }
    Ok(format!("each answer was at once on {reached} of {all} voters; no power cut is tried"))
}

/// One intent for each `Idempotency-Key`, `idempotency_key` and dedup window.
pub(super) async fn keys(trial: &Trial) -> Finding {
    let (body, header) = (intent(PLAIN, None), fresh_key());
    let answers = trial.twice().map(|via| via.agent.submit(&body, Some(&header)));
    let ids: BTreeSet<_> = try_join_all(answers).await?.into_iter().map(|one| one.id).collect();
    ensure!(ids.len() == 1, "one Idempotency-Key made {} intents", ids.len());

    let bound = intent(PLAIN, Some(fresh_key()));
    race(trial, &bound, "idempotency_key").await?;

    let windowed = intent(ONCE, None);
    let first = race(trial, &windowed, "dedup window").await?;
    trial.via(1).complete(&trial.via(0).agent.execute(&first, None).await?).await?;
    for via in &trial.nodes {
        let again = via.agent.submit(&windowed, None).await?;
        let is_refused = again.verdict == Verdict::Duplicate && again.id == first;
        ensure!(is_refused, "node {} accepts {first} again after it was carried out", via.node);
    }
    let count = trial.twice().count();
    Ok(format!("{count} submits at once made one intent, for each of three kinds of key"))
}

/// Submits the same through all nodes; returns the one intent that all answers must name.
async fn race(trial: &Trial, body: &Value, what: &str) -> Result<String, NotPassed> {
    let answers = try_join_all(trial.twice().map(|via| via.agent.submit(body, None))).await?;
    let accepted = answers.iter().filter(|one| one.verdict != Verdict::Duplicate).count();
    ensure!(accepted == 1, "one {what} accepted {accepted} intents");
    let mut ids: BTreeSet<_> = answers.into_iter().map(|one| one.id).collect();
    ensure!(ids.len() == 1, "the duplicates of one {what} name {} intents", ids.len());
    Ok(ids.pop_first().unwrap_or_default())
}

/// What needs two people runs only after both have approved what they saw.
pub(super) async fn approvals(trial: &Trial) -> Finding {
    let held = trial.via(0).submit(HELD, Verdict::Held).await?;
    let (id, seen) = (&held.id, held.answer.read::<api::Submitted>()?.approval_digest);
    let of = |digest: Option<&str>| Decision { digest: digest.map(Into::into), ..<_>::default() };
    let (decision, unseen) = (of(Some(&seen)), of(Some(&"0".repeat(64))));
    for via in trial.twice() {
        let status =
            via.reviewers[0].approve(id, &decision).await?.read::<api::DecideAnswer>()?.status;
        ensure!(
            status == api::Status::PendingApproval,
            "node {} counts one person twice",
            via.node
        );
    }
    for via in &trial.nodes {
        let node = via.node;
        let by_its_agent = via.agent.approve(id, &decision).await;
        ensure!(is_refused(by_its_agent)?, "node {node} lets an agent approve its own intent");
        let blind = via.reviewers[1].approve(id, &unseen).await;
        ensure!(is_refused(blind)?, "node {node} accepts the approval of other content");
        let order = via.ask_for_order(id).await.and_then(accepted);
        ensure!(is_refused(order)?, "node {node} hands out {id} while it is held");
    }
    let status =
        trial.via(1).reviewers[1].approve(id, &decision).await?.read::<api::DecideAnswer>()?.status;
    ensure!(status == api::Status::Approved, "{id} is {:?} after both approvals", status.as_str());
    Ok("one person counted once; the agent's own vote and one on other content were refused".into())
}

/// An intent is handed out once, each order has a higher fence, and the first report counts.
pub(super) async fn fences(trial: &Trial) -> Finding {
    let mut highest = 0;
    for (step, via) in trial.twice().enumerate() {
        let id = via.submit(PLAIN, Verdict::Allowed).await?.id;
        let answers = try_join_all(trial.twice().map(|via| via.ask_for_order(&id))).await?;
        let (mut orders, refusals): (Vec<_>, _) =
            answers.into_iter().partition(ApiResponse::is_success);
        ensure!(orders.len() <= 1, "{id} was handed out {} times", orders.len());
        let Some(order) = orders.pop().or_else(|| refusals.into_iter().next()) else { continue };
        let order = accepted(order)?;
        let fence = order.read::<api::Order>()?.fence;
        ensure!(fence > highest, "the fence of {id} is {fence}, after one of {highest}");
        highest = fence;
        via.complete(&order).await?;
        let other = trial.via(step + 1);
        let is_changed = other.report(&order, api::OrderStatus::Failed).await?.is_success();
        ensure!(!is_changed, "node {} accepts a second outcome of {id}", other.node);
    }
    let count = trial.twice().count();
    Ok(format!(
        "{count} intents were each handed out once, with rising fences; no target is called"
    ))
}

/// After a freeze is answered nothing starts, also not what was allowed before; after its end it
/// does.
pub(super) async fn freeze(trial: &Trial) -> Finding {
    let before = trial.via(0).submit(FROZEN, Verdict::Allowed).await?.id;
    let scope = api::FreezeRequest {
        scope: "resource".into(),
        r#match: Some(FROZEN.into()),
        reason: "qgate verify".into(),
        until: None,
    };
    let frozen = trial.via(1).admin.put(&["v1", "freezes"], &scope).await?;
    let freeze = &frozen.read::<api::Freeze>()?.id;
    for via in &trial.nodes {
        let (node, since) = (via.node, via.submit(FROZEN, Verdict::Allowed).await?);
        let is_told = since.answer.read::<api::Submitted>()?.held_back.as_deref() == Some("frozen");
        ensure!(is_told, "node {node} answers a submit under a freeze without `held_back`");
        for id in [&before, &since.id] {
            let order = via.ask_for_order(id).await?;
            ensure!(!order.is_success(), "node {node} hands out {id} under a freeze");
            if !Refusal::of(&order).is("frozen") {
                accepted(order)?;
            }
        }
    }
    trial.via(2).admin.post(&["v1", "freezes", freeze, "unfreeze"], &api::Empty {}).await?;
    let order = trial.via(0).ask_for_order(&before).await?;
    let stopped_by = Refusal::of(&order).details().freeze_id;
    ensure!(stopped_by.as_ref() != Some(freeze), "{freeze} stops {before} after its end");
    trial.via(0).complete(&accepted(order)?).await?;
    Ok("no node handed anything out under it, and every submit said so".into())
}

/// The answer, unless it is a refusal.
fn accepted(answer: ApiResponse) -> Result<ApiResponse, Error> {
    if answer.is_success() {
        return Ok(answer);
    }
    Err(Error::Refused(Box::new(Refusal::of(&answer))))
}

/// Whether the gate refused a request for what it asks, and not for another reason.
fn is_refused(answer: Result<ApiResponse, Error>) -> Result<bool, Error> {
    match answer {
        Ok(_) => Ok(false),
        Err(Error::Refused(refusal)) if matches!(refusal.status, 403 | 409) => Ok(true),
        Err(error) => Err(error),
    }
}
