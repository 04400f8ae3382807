//! The incident that no rule stops: many small, allowed, wrong writes, and their undo.

use std::process::Stdio;

use client::Request;
use qgate_terminal::failure::Failure;
use serde_json::{Map, Value, json};
use tokio::process::Command;

use crate::demo::cast::{Agent, Cast};
use crate::demo::report::Report;
use crate::demo::salesforce::{SCORE, Salesforce};
use crate::demo::server::Server;
use crate::demo::story::RECORDS;
use crate::demo::targets::{LEADS, count};
use crate::dev::state::DevFile;

/// The records that a person corrects before the undo, and the score that they get.
const CORRECTED: usize = 3;
const CORRECTED_SCORE: u64 = 250;

/// What the agent writes: the error value of its upstream.
const WRONG_SCORE: i64 = -1;

const WRITES_AT_A_TIME: usize = 32;

/// Damages every lead, and repairs them with `qgate undo`.
///
/// # Errors
/// Errors of the gate, or of starting the command.
pub(crate) async fn tell(
    cast: &Cast,
    crm: &Server<Salesforce>,
    gate: &DevFile,
    report: &mut Report,
) -> Result<(), Failure> {
    report.scene("5  Undo: 847 wrong writes that no rule stops");
    let (agent, before) = (&cast.scorer, crm.seen(Salesforce::scores));
    let scored = |score: Value| {
        count(crm.seen(Salesforce::scores).values().filter(|found| **found == score).count())
    };
    report.narrate(&format!("{} sets each lead's score to {WRONG_SCORE}, one by one.", agent.name));
    write_scores(agent, crm, &Vec::from_iter(before.keys())).await?;
    report.headline("wrong scores at the CRM", RECORDS, scored(WRONG_SCORE.into()));

    for id in before.keys().take(CORRECTED) {
        let set = Map::from_iter([(SCORE.to_owned(), json!(CORRECTED_SCORE))]);
        crm.befall(|crm| _ = crm.set(id, set));
    }
    let command = ["undo", "--agent", agent.name, "--yes"];
    report.narrate(&format!("A person corrects {CORRECTED} of them. A reviewer then runs:"));
    report.narrate(&format!("$ qgate {}", command.join(" ")));
    let printed = run_as_reviewer(gate, &command).await?;
    printed.lines().for_each(|line| report.say(&format!("        | {line}")));

    let Some(undo) = newest_undo(cast).await? else {
        return Err(Failure::refused(format!("`qgate undo` started nothing: {printed}")));
    };
    let (after, rest) = (crm.seen(Salesforce::scores), RECORDS - count(CORRECTED));
    let restored = before.iter().filter(|(id, score)| after.get(*id) == Some(*score)).count();
    report.headline("approvals", 1, undo.approvals);
    report.headline("scores restored at the CRM", rest, count(restored));
    report.headline("corrections kept", count(CORRECTED), scored(CORRECTED_SCORE.into()));
    let reported = format!("{} of {}", undo.restored, undo.total);
    report.check("the gate reports as restored", format!("{rest} of {RECORDS}"), reported);
    Ok(())
}

/// Submits one intent for each lead, and waits until all have ended.
async fn write_scores(
    agent: &Agent,
    crm: &Server<Salesforce>,
    ids: &[&String],
) -> Result<(), Failure> {
    let intent = |id: &&String| {
        let records = json!([{ "id": id, "set": { "lead_score": WRONG_SCORE } }]);
        json!({ "resource": LEADS, "payload": { "records": records } }).to_string()
    };
    let mut sent = 0;
    for some in ids.chunks(WRITES_AT_A_TIME) {
        let lines: Vec<String> = some.iter().map(intent).collect();
        agent.client.submit_batch(&lines.join("\n"), &format!("scores-{sent}")).await?;
        sent += count(some.len());
        crm.until("the scores", |crm| crm.written >= sent).await?;
    }
    let running = Request::get(&["v1", "intents"]).query("outcome", "claimed,in_doubt");
    for intent in agent.client.fetch::<api::IntentList>(running).await?.data.intents {
        agent.outcome(&intent.summary.id).await?;
    }
    Ok(())
}

/// Runs this program against the demo's gate, and returns what it printed.
async fn run_as_reviewer(gate: &DevFile, arguments: &[&str]) -> Result<String, Failure> {
    let failed = |error: std::io::Error| Failure::refused(format!("cannot run qgate: {error}"));
    let endpoints: Vec<&str> = gate.nodes.iter().map(|node| node.http.as_str()).collect();
    let output = Command::new(std::env::current_exe().map_err(failed)?)
        .args(arguments)
        // The caller's settings may be those of another gate.
        .env_clear()
        .env("QGATE_ENDPOINT", endpoints.join(","))
        .env("QGATE_API_KEY", &gate.keys.reviewer_keys[0])
        .stdin(Stdio::null())
        .kill_on_drop(true)
        .output()
        .await
        .map_err(failed)?;
    Ok(String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned())
}

async fn newest_undo(cast: &Cast) -> Result<Option<api::Undo>, Failure> {
    let request = Request::get(&["v1", "intents"]).query("resource", "qgate.undo");
    let listed = cast.reviewer.send(request).await?.body;
    let Some(id) = listed["intents"][0]["id"].as_str() else { return Ok(None) };
    Ok(Some(cast.reviewer.get(&["v1", "undos", id]).await?.read()?))
}
