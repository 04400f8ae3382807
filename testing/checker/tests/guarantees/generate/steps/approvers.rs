//! Steps that change who is named, let an agent's owner vote, and undo an approved write.

use super::{Steps, awaits_people, policies};
use crate::model::Model;
use crate::scenario::*;

impl Steps {
    /// Usually aims at the time between an approval and its claim.
    pub(super) fn change_manager(&mut self, model: &Model) -> Option<Step> {
        has_rule(model, |rule| rule.looks_up().contains(&Field::Manager)).then_some(())?;
        let is_allowed = model.intents.values().any(|one| one.phase == Phase::Allowed);
        (is_allowed || self.dice.percent(30)).then_some(())?;
        let changes = [
            (10, BankChange::Manager(self.dice.pick(&MANAGERS))),
            (if model.bank.is_down { 20 } else { 2 }, BankChange::FailOrRecover),
        ];
        if is_allowed && self.dice.percent(30) {
            self.planned.push_back(Step::Wait(6));
        }
        let account = self.usually_first();
        Some(Step::ChangeBank { account, change: self.dice.weighted(&changes) })
    }

    /// People or the policy change while an intent asks approvers from data, and the leader sweeps.
    /// The bank may name a successor, or be down at first.
    pub(super) fn replace_approver(&mut self, model: &Model) -> Option<Step> {
        let name = self.intent(model, |one| awaits_people(one) && one.rules().any(has_from))?;
        let account = model.intents[&name].request.account;
        let leaver = match model.bank.accounts[account].manager {
            Names::One(who) | Names::Either(who, _) if self.dice.percent(70) => who,
            _ => self.reviewer(),
        };
        let change = match self.dice.below(8) {
            0 => self.edit_approvers(model)?,
            1 => self.change_people(model)?,
            _ if model.people.absent.contains(&leaver) => {
                Step::ChangePeople(PeopleChange::Reinstate(leaver))
            }
            2..5 => Step::ChangePeople(PeopleChange::Demote(leaver)),
            _ => Step::ChangePeople(PeopleChange::Suspend(leaver)),
        };
        let vote = Step::Approve(name, self.reviewer().into(), Channel::Key);
        self.planned.extend(self.dice.percent(50).then_some(vote));
        let successor = BankChange::Manager(self.dice.pick(&MANAGERS));
        let at_bank = |change| Step::ChangeBank { account, change };
        self.planned.extend(self.dice.percent(40).then_some(at_bank(successor)));
        self.planned.push_back(change);
        if self.dice.percent(15) {
            let toggle = at_bank(BankChange::FailOrRecover);
            self.planned.extend([toggle.clone(), Step::Sweep, toggle, Step::Wait(30)]);
        }
        self.planned.push_back(Step::Sweep);
        if self.dice.percent(50) {
            self.plan_approvals(name);
        }
        self.planned.pop_front()
    }

    /// The owner of the first agent votes, through any channel and in any capacity.
    pub(super) fn vote_as_owner(&mut self, model: &Model) -> Option<Step> {
        let may_confirm = has_rule(model, |rule| matches!(rule, Rule::ConfirmWhen(_)));
        (may_confirm || self.dice.percent(10)).then_some(())?;
        let name = self.intent(model, awaits_people)?;
        let vote = Vote { by: Reviewer::Owner, on_behalf_of: None, ..self.vote(model) };
        let mut pair = [Reviewer::Owner, self.dice.pick(&[Reviewer::Ann, Reviewer::Bob])];
        pair.rotate_left(self.dice.below(2));
        let [from, to] = pair;
        Some(match self.dice.below(10) {
            0 => Step::Approve(name, vote, Channel::Link),
            1 | 2 => Step::Approve(name, vote, Channel::Slack),
            3 => {
                let held = model.intents.values().filter(|one| awaits_people(one));
                Step::ApproveMany(held.map(|one| one.name).rev().take(2).collect(), vote)
            }
            4 => {
                let vote = Vote { by: to, on_behalf_of: Some(from), ..vote };
                self.planned.push_back(Step::Approve(name, vote, Channel::Key));
                Step::ChangePeople(PeopleChange::Delegate { from, to })
            }
            _ => Step::Approve(name, vote, Channel::Key),
        })
    }

    /// An admin arranges a delegation and may revise an intent. Then the delegate votes on it.
    pub(super) fn arrange_delegation(&mut self, model: &Model) -> Option<Step> {
        let name = self.intent(model, |one| one.phase == Phase::Held)?;
        let (from, to) = (self.reviewer(), self.reviewer());
        let (by, delay) = (self.dice.pick(&Reviewer::ALL), self.dice.pick(&[0, 0, 10]));
        if self.dice.percent(25) {
            let fields = self.fields(model);
            self.planned.push_back(Step::Revise(name, by, fields));
        }
        if self.dice.percent(50) {
            self.planned.push_back(Step::Wait(delay));
        }
        let vote = Vote { on_behalf_of: Some(from), ..Vote::from(to) };
        self.planned.push_back(Step::Approve(name, vote, Channel::Key));
        Some(Step::ChangePeople(PeopleChange::Arrange { by, from, to, delay }))
    }

    /// Adds or removes `from` or `owner_may_confirm`, or a rule that ends a confirmation.
    pub(super) fn edit_approvers(&mut self, model: &Model) -> Option<Step> {
        self.intent(model, |one| one.phase.is_waiting())?;
        let gate = self.dice.pick_from(&model.policy.gates)?;
        let toggled = gate.rules.iter().find_map(|rule| match *rule {
            Rule::HoldWhen(test) => Some(Rule::ConfirmWhen(test)),
            Rule::ConfirmWhen(test) => Some(Rule::HoldWhen(test)),
            _ => None,
        });
        let rules = [
            (3, toggled.unwrap_or(Rule::HoldAlways)),
            (2, policies::named_approvers(&mut self.dice)),
            (1, Rule::Approvers(Approvers::Finance)),
        ];
        Some(Step::EditPolicy { gate: gate.id, edit: Edit::Put(self.dice.weighted(&rules)) })
    }

    /// Changes the `approvers` of a rule while intents wait, or lets several held intents compete
    /// for a budget that has some.
    pub(super) fn meet_own_approvers(&mut self, model: &Model) -> Option<Step> {
        let gates = &model.policy.gates;
        let is_due = gates.iter().any(|gate| gate.own_approvers.is_some()) && self.dice.percent(12);
        let gate = self.dice.pick_from(gates.iter().filter(|_| is_due))?;
        let own = policies::own_approvers(&mut self.dice, &model.policy, gate);
        let edit = |edit| Step::EditPolicy { gate: gate.id, edit };
        if model.intents.values().any(|one| one.phase.is_waiting()) {
            return Some(edit(Edit::SetApprovers(own.filter(|_| self.dice.percent(80)))));
        }
        let budget = Rule::Budget(Budget { blocks: false, ..policies::budget(&mut self.dice) });
        let own = OwnApprovers { key: budget.key(), ..own? };
        self.planned.extend([Edit::Put(budget), Edit::SetApprovers(Some(own))].map(edit));
        let (request, names) = (self.request(model), [(); 2].map(|()| self.name()));
        for name in names {
            self.planned.push_back(Step::Submit(name, request, SubmitMode::Plain));
            let has_preview = request.resource == Resource::Mandate;
            self.planned.extend(has_preview.then_some(Step::Preview(name)));
        }
        for name in names {
            self.plan_approvals(name);
        }
        self.planned.extend(names.map(Step::Claim));
        self.planned.pop_front()
    }

    /// Few writes get past several approvers by chance, and then get undone as well.
    pub(super) fn write_and_undo(&mut self, model: &Model) -> Option<Step> {
        (self.main != Resource::Debit && model.intents.len() < 3).then_some(())?;
        let request = Request { agent: 0, account: 0, ..self.request(model).sent_to(self.main) };
        let mut call = 0;
        for _ in 0..self.dice.pick(&[1, 1, 2]) {
            call = self.name();
            let request = Request { fields: self.fields(model), ..request };
            let outage = (model.policy.retries && self.dice.percent(30))
                .then_some(Step::ChangeBank { account: 0, change: BankChange::FailOrRecover });
            self.planned.extend(outage.clone());
            self.planned.push_back(Step::Submit(call, request, SubmitMode::Plain));
            self.planned.extend(outage.clone());
            self.planned.extend((self.main == Resource::Mandate).then_some(Step::Preview(call)));
            self.planned.extend(outage.map(|_| Step::Retry(call, None)));
            self.plan_approvals(call);
            self.planned.extend([Step::Claim(call), Step::Report(call, Attempt::Succeeded)]);
        }
        let (undo, step) = (self.name(), self.name());
        let is_call = self.main == Resource::Payout;
        let start = self.planned.len();
        self.planned.push_back(if is_call {
            Step::UndoCall { undo, call }
        } else {
            Step::StartUndo(undo)
        });
        self.plan_approvals(undo);
        self.planned.push_back(Step::AdvanceUndo { undo, step });
        self.planned.push_back(if is_call { Step::Pull(step) } else { Step::Claim(step) });
        let gate = self.dice.pick_from(&model.policy.gates);
        if let Some(gate) = gate.filter(|_| self.dice.percent(50)) {
            let edits = [
                policies::edit(&mut self.dice, gate, self.main),
                Edit::Put(policies::named_approvers(&mut self.dice)),
                Edit::SetWhen(Some(Condition::AmountOver(self.dice.pick(&[50, 500])))),
            ];
            let edit = Step::EditPolicy { gate: gate.id, edit: self.dice.pick(&edits) };
            self.planned.insert(start + self.dice.below(self.planned.len() - start), edit);
        }
        let finish = Step::AdvanceUndo { undo, step: self.name() };
        self.planned.extend([Step::Report(step, Attempt::Succeeded), finish]);
        self.planned.pop_front()
    }

    fn plan_approvals(&mut self, name: Name) {
        let mut voters = [Reviewer::Ann, Reviewer::Bob, Reviewer::Cat, Reviewer::Owner];
        voters.rotate_left(self.dice.below(4));
        self.planned.extend(voters.map(|by| Step::Approve(name, by.into(), Channel::Key)));
    }
}

fn has_from(rule: Rule) -> bool {
    matches!(rule, Rule::Approvers(Approvers::From(..)))
}

fn has_rule(model: &Model, is_wanted: fn(Rule) -> bool) -> bool {
    model.policy.gates.iter().flat_map(|gate| &gate.rules).copied().any(is_wanted)
}
