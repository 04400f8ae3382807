//! The starts of a run: only the present one writes, and its row is stored and removed.

use ledger::forms::execution::Starter;
use ledger::forms::intents::{Labels, Submit};
use ledger::forms::runs::{ChangeRun, RUN_KEPT_MS, RunAction, RunRow, StartId};
use ledger::forms::table::Table;
use ledger::forms::{Command, Refusal, Reply};
use types::codec::encode;
use types::*;

use super::repeats::{call, cluster, rows};
use crate::support::{Node, word};

const RUN: &str = "payroll";

fn change(node: &mut Node, agent: KeyId, action: RunAction) -> Reply {
    let command = ChangeRun { name: Digest::of(RUN.as_bytes()), action };
    node.send(Some(agent), Command::ChangeRun(Box::new(command)))
}

fn submit(node: &mut Node, agent: KeyId, run_start: Option<StartId>) -> String {
    let labels = Some(Box::new(Labels { fingerprints: Vec::new(), run: Some(RUN.into()) }));
    let submit = Submit { labels, run_start, ..node.submission(&call(1, false)) };
    word(&node.send(Some(agent), Command::Submit(Box::new(submit))))
}

#[test]
fn only_the_present_start_of_an_agents_run_submits() {
    let (mut node, agent, _) = cluster(18);
    let other = node.register("other", Role::Agent, None);
    change(&mut node, agent, RunAction::Supersede(StartId(7)));
    let cases = [
        (agent, Some(StartId(7)), "allowed"),
        (agent, Some(StartId::FIRST), "refused: StartSuperseded"),
        (agent, None, "allowed"),
        (other, Some(StartId::FIRST), "allowed"),
        // A restore has lost this start.
        (other, Some(StartId(7)), "refused: StartSuperseded"),
    ];
    for (key, start, expected) in cases {
        assert_eq!(submit(&mut node, key, start), expected, "{start:?}");
    }
}

#[test]
fn row_is_removed_once_it_has_not_changed_for_its_lifetime() {
    let (mut node, agent, _) = cluster(18);
    change(&mut node, agent, RunAction::Join);
    node.pass(RUN_KEPT_MS - 1);
    change(&mut node, agent, RunAction::Succeed { start: StartId::FIRST, is_job: true });
    node.pass(RUN_KEPT_MS - 1);
    assert_eq!(rows(&node, Table::Runs), 1);
    node.pass(1_000);
    assert_eq!(rows(&node, Table::Runs), 0);
}

#[test]
fn starts_of_runs_have_stable_bytes() {
    let start = StartId(7);
    let actions = [
        RunAction::Join,
        RunAction::Supersede(start),
        RunAction::Begin { start, is_job: true, reports_exit: false, accepts_writes: true },
        RunAction::Succeed { start, is_job: true },
    ];
    assert_eq!(hex(&encode(&actions)), "848200808201810782028407f5f4f582038207f5");
    let command = ChangeRun { name: Digest([1; 32]), action: RunAction::Join };
    let expected = format!("8218aa81825820{}820080", "01".repeat(32));
    assert_eq!(hex(&encode(&Command::ChangeRun(Box::new(command)))), expected);
    let row = RunRow {
        start,
        created_at: Some(LogTime(1)),
        began_at: Some(LogTime(2)),
        is_job: true,
        unfinished: 3,
        accepted_at: Some(LogTime(4)),
        finished_at: Some(LogTime(5)),
        is_erased: false,
        kept_until: LogTime(6),
        failed_at: Some(LogTime(8)),
        left_out_from: Some(LogTime(9)),
        optional_writes: Some((LogTime(10), LogTime(11))),
    };
    assert_eq!(hex(&encode(&Reply::Run(Box::new(row)))), "82183c818c070102f5030405f4060809820a0b");
    assert_eq!(
        hex(&encode(&RunAction::Fail { start, left_out_from: Some(LogTime(1)) })),
        "8204820701"
    );
    assert_eq!(hex(&encode(&Refusal::StartSuperseded)), "82185a80");
    let starter = Starter { run_start: Some(start), ..Starter::default() };
    assert_eq!(hex(&encode(&starter)), "83f6f607");
    let submit = Submit { run_start: Some(start), ..cluster(18).0.submission(&call(1, false)) };
    let bytes = encode(&submit);
    assert_eq!((bytes[0], bytes[bytes.len() - 1]), (0x93, 7));
}
