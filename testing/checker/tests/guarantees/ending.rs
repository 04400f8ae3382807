//! The ending of every history, which checks that right writes finish.
//!
//! It heals all faults, and then does only what each intent's `waiting_for` asks for. The model
//! goes on checking every step, so nobody is asked twice without a reason either.

use ledger::forms::intents::{OwnRead, WaitingFor};

use crate::model::Violation;
use crate::scenario::*;
use crate::system::Position;

/// More rounds than the intents of any history need, also if each waits for all the others.
const ROUNDS_MAX: usize = 200;
/// The steps of undos get names from here on, which no history uses.
const FIRST_NAME: Name = 1 << 20;

type Check = Result<(), Violation>;

/// A history that can take more steps.
pub(crate) trait Play {
    fn step(&mut self, step: &Step) -> Check;
    fn bank(&self) -> Bank;
    /// The open intents, after a sweep of the leader.
    fn positions(&mut self) -> Result<Vec<Position>, Violation>;
    /// Whether the admin's approval moves an intent on. The model does not know the admin, so no
    /// step may follow.
    fn admin_completes(&mut self, name: Name) -> bool;
}

pub(crate) fn finish(play: &mut impl Play) -> Check {
    heal(play)?;
    let (mut next_name, mut before) = (FIRST_NAME, Vec::new());
    let mut given_up = Vec::new();
    for _ in 0..ROUNDS_MAX {
        let mut open = play.positions()?;
        // The starter of an undo cannot withdraw it once it is hidden from them.
        open.retain(|one| !(one.is_undo && given_up.contains(one)));
        let Some(first) = open.first() else { return Ok(()) };
        if open != before {
            for position in &open {
                next_name += 1;
                remedies(position, next_name).iter().try_for_each(|step| play.step(step))?;
            }
        } else if let Some(stuck) = open.iter().find(|one| one.waiting.impasse().is_some()) {
            give_up(play, stuck)?;
            given_up.push(stuck.clone());
        } else if let Some(seconds) = open.iter().filter_map(|one| one.escalates_in).min() {
            play.step(&Step::Wait(seconds))?;
            let is_gone = |one: &Position| one.expires_in <= seconds;
            Violation::unless_live(open.iter().any(is_gone), "an intent expired")?;
        } else {
            let stuck = open.iter().find(|one| one.waiting != WaitingFor::Turn).unwrap_or(first);
            let is_for_people = matches!(stuck.waiting, WaitingFor::People(_));
            let is_stuck = !is_for_people || !play.admin_completes(stuck.name);
            return Violation::unless_live(is_stuck, complaint(&stuck.waiting));
        }
        before = open;
    }
    Violation::unless_live(true, "intents keep changing without an end")
}

fn heal(play: &mut impl Play) -> Check {
    let bank = play.bank();
    let closed = (0..2).filter(|account| bank.is_closed[*account]);
    let reopened = closed.map(|account| (account, BankChange::CloseOrReopen));
    let changes = reopened.chain(bank.is_down.then_some((0, BankChange::FailOrRecover)));
    for (account, change) in changes {
        play.step(&Step::ChangeBank { account, change })?;
    }
    play.step(&Step::Operate(Operation::TakeOver))
}

/// What the one whom an intent waits for would do.
fn remedies(position: &Position, new_name: Name) -> Vec<Step> {
    let Position { name, request, phase, .. } = *position;
    vec![match position.waiting {
        WaitingFor::Read(OwnRead::Preview | OwnRead::FailedPreview) => Step::Preview(name),
        WaitingFor::Read(_) | WaitingFor::Target if position.is_undo => {
            Step::AdvanceUndo { undo: name, step: new_name }
        }
        WaitingFor::Read(OwnRead::FailedLookup) => Step::Retry(name, None),
        WaitingFor::Read(OwnRead::Successor) => return vec![Step::Wait(2), Step::Sweep],
        WaitingFor::People(_) => return approvals(name),
        WaitingFor::Nobody(_) | WaitingFor::Turn => return Vec::new(),
        WaitingFor::Caller | WaitingFor::Target if phase == Phase::Claimed => {
            Step::Report(name, Attempt::Succeeded)
        }
        WaitingFor::Caller if request.is_rollback() => Step::Pull(name),
        WaitingFor::Caller | WaitingFor::Target => Step::Claim(name),
        WaitingFor::Freeze => Step::Unfreeze,
        WaitingFor::SuspendedAgent => resume(request.agent),
        WaitingFor::Resolution => Step::Resolve { intent: name, succeeded: true },
    }]
}

fn resume(agent: usize) -> Step {
    Step::ChangePeople(match agent {
        STARTER_AS_AGENT => PeopleChange::Reinstate(STARTER),
        agent => PeopleChange::SetAgent { agent, is_suspended: false },
    })
}

fn approvals(name: Name) -> Vec<Step> {
    Reviewer::ALL.map(|by| Step::Approve(name, by.into(), Channel::Key)).into()
}

/// Checks the report that nobody can let an intent go on, and then ends the intent.
fn give_up(play: &mut impl Play, stuck: &Position) -> Check {
    if stuck.phase == Phase::Held {
        Violation::unless_live(!stuck.is_announced, "nobody was told that nobody can approve")?;
        for approval in approvals(stuck.name) {
            play.step(&approval)?;
            let open = play.positions()?;
            let now = open.iter().find(|one| one.name == stuck.name);
            let Some(now) = now.filter(|now| now.round == stuck.round) else { return Ok(()) };
            Violation::unless_live(now.phase != Phase::Held, "people approved what nobody could")?;
        }
    }
    let agent = stuck.request.agent;
    play.step(&resume(agent))?;
    play.step(&Step::End(stuck.name, Ending::Withdraw { agent }))
}

fn complaint(waiting: &WaitingFor) -> &'static str {
    match waiting {
        WaitingFor::Read(_) => "an intent waits for a read that does not end",
        WaitingFor::People(_) => "an intent waits for people who cannot approve it",
        WaitingFor::Caller => "an intent waits for a caller who cannot carry it out",
        WaitingFor::Turn => "an intent waits for a turn that does not come",
        WaitingFor::Target => "the gate does not carry out an intent that waits for its target",
        _ => "an intent stays open although what it waited for was done",
    }
}
