//! Random steps. Each is chosen with the model's state in view, so that few of them are wasted.

mod approvers;
mod jobs;
mod outages;
mod pauses;
mod standing;

use std::collections::VecDeque;

use types::Feature;

use super::Dice;
use super::policies::{self, RESOURCES};
use crate::model::{Intent, Model};
use crate::scenario::*;

/// Makes one kind of step, if the state has a use for it.
type Maker = fn(&mut Steps, &Model) -> Option<Step>;

/// The steps that move an intent forward, with their weights. Every history has them.
const PROGRESS: [(usize, Maker); 5] = [
    (8, Steps::submit),
    (12, Steps::approve),
    (20, Steps::due_preview),
    (10, Steps::claim),
    (14, Steps::report),
];

/// The other steps, each with the percentage of histories that have it, and its weight there.
const OPTIONAL: [(usize, usize, Maker); 22] = [
    (20, 3, Steps::batch),
    (50, 20, Steps::roll_back),
    (50, 30, Steps::undo),
    (25, 6, Steps::approve_many),
    (25, 4, Steps::revise),
    (30, 2, Steps::end),
    (25, 3, Steps::refresh_preview),
    (50, 8, Steps::resolve),
    (25, 4, Steps::redact),
    (40, 16, Steps::standing),
    (25, 5, Steps::delegate),
    (25, 3, Steps::change_people),
    (20, 3, |steps, _| Some(Step::RotateKey(steps.usually_first()))),
    (50, 5, Steps::change_bank),
    (30, 14, Steps::outdate_lookup),
    (50, 12, Steps::second_review),
    (25, 5, Steps::edit_policy),
    (70, 8, Steps::change_declaration),
    (20, 15, Steps::lower_budget),
    (20, 3, Steps::freeze),
    (10, 2, |_, _| Some(Step::ReplaceExecutor)),
    (55, 4, Steps::wait),
];

/// The same for the steps about approvers from data.
const ON_APPROVERS: [(usize, usize, Maker); 4] = [
    (70, 12, Steps::change_manager),
    (80, 12, Steps::vote_as_owner),
    (15, 4, Steps::edit_approvers),
    (15, 6, Steps::write_and_undo),
];

pub(crate) struct Steps {
    dice: Dice,
    main: Resource,
    makers: Vec<(usize, Maker)>,
    /// The percentage of values that are unusual, missing or of the wrong type.
    oddness: usize,
    /// Whether the agents and the bank usually write amounts as text.
    prefers_text: bool,
    /// The percentage of payouts and debits that have a second record.
    second_records: usize,
    /// Whether the agents name runs, whose rest reviewers may approve.
    has_runs: bool,
    last_name: Name,
    /// The rest of a sequence that single draws would rarely produce.
    planned: VecDeque<Step>,
}

impl Steps {
    pub(crate) fn new(mut dice: Dice, main: Resource, level: u32) -> Self {
        let chosen = OPTIONAL.into_iter().filter(|(share, ..)| dice.percent(*share));
        let mut makers: Vec<_> =
            chosen.map(|(_, weight, maker)| (weight, maker)).chain(PROGRESS).collect();
        let (oddness, prefers_text) = (dice.pick(&[0, 10, 30]), dice.percent(8));
        let (second_records, planned) = (dice.pick(&[0, 0, 50]), VecDeque::new());
        let has_runs = dice.percent(20);
        if has_runs {
            makers.push((15, Self::approve_run));
            makers.push((3, Self::restart_job));
        }
        let chosen = ON_APPROVERS.into_iter().filter(|(share, ..)| dice.percent(*share));
        makers.extend(chosen.map(|(_, weight, maker)| (weight, maker)));
        if main == Resource::Mandate && Feature::PreviewRetries.is_on_at(level) {
            makers.push((2, Self::preview_outage));
        }
        if Feature::FollowedApprovers.is_on_at(level) {
            makers.push((8, Self::replace_approver));
        }
        if Feature::LookupWaits.is_on_at(level) {
            makers.push((12, Self::lookup_outage));
        }
        if main == Resource::Mandate && Feature::PausedWrites.is_on_at(level) {
            makers.extend([(6, Self::pause as Maker), (20, Self::after_pause)]);
        }
        if Feature::ArrangedDelegations.is_on_at(level) && dice.percent(20) {
            makers.push((8, Self::arrange_delegation));
        }
        let last_name = 0;
        Self {
            dice,
            main,
            makers,
            oddness,
            prefers_text,
            second_records,
            has_runs,
            last_name,
            planned,
        }
    }

    pub(crate) fn is_in_sequence(&self) -> bool {
        !self.planned.is_empty()
    }

    pub(crate) fn next(&mut self, model: &Model) -> Step {
        if let Some(step) = self.planned.pop_front() {
            return step;
        }
        if let Amount::Number(balance) = model.bank.accounts[0].balance
            && self.prefers_text
        {
            return Step::ChangeBank {
                account: 0,
                change: BankChange::Balance(Amount::Text(balance)),
            };
        }
        if model.policy.retries
            && let Some(step) = self.outage(model)
        {
            return step;
        }
        if let Some(step) = self.meet_own_approvers(model) {
            return step;
        }
        loop {
            let maker = self.dice.weighted(&self.makers);
            if let Some(step) = maker(self, model) {
                return step;
            }
        }
    }

    fn submit(&mut self, model: &Model) -> Option<Step> {
        let open = model.intents.values().filter(|one| one.phase.is_open()).count();
        (open < 2 || self.dice.percent(50)).then_some(())?;
        let bound = self.dice.pick_from(model.bindings.iter().map(|one| (one.request, one.key)));
        let new_key = self.dice.weighted(&[(2, None), (1, Some(1)), (1, Some(2))]);
        if let Some((request, key)) = bound.filter(|_| self.dice.percent(30)) {
            let key = if self.dice.percent(70) { key } else { new_key };
            return Some(Step::Submit(self.name(), request, SubmitMode::Once(key)));
        }
        let modes = [
            (3, SubmitMode::Plain),
            (1, SubmitMode::Once(new_key)),
            (1, SubmitMode::Join),
            (1, SubmitMode::Claim),
        ];
        let mode = self.dice.weighted(&modes);
        let requests = model.intents.values().map(|one| one.request);
        let earlier = self.dice.pick_from(requests.filter(|one| !one.is_rollback()));
        let repeated = earlier.filter(|_| mode == SubmitMode::Join || self.dice.percent(15));
        Some(Step::Submit(self.name(), repeated.unwrap_or_else(|| self.request(model)), mode))
    }

    fn batch(&mut self, model: &Model) -> Option<Step> {
        Some(Step::SubmitBatch((0..2).map(|_| (self.name(), self.request(model))).collect()))
    }

    fn roll_back(&mut self, model: &Model) -> Option<Step> {
        let has_rollback = |one: &Intent| one.request.is_rollback() && one.phase.is_open();
        let tries_anyway = self.main == Resource::Payout && self.dice.percent(20);
        (tries_anyway || !model.intents.values().any(has_rollback)).then_some(())?;
        let original = self.intent(model, can_be_undone)?;
        Some(Step::RollBack { original, rollback: self.name() })
    }

    fn undo(&mut self, model: &Model) -> Option<Step> {
        let Some(undo) = model.intents.values().rfind(|one| one.is_undo()) else {
            return self.start_undo(model);
        };
        let is_busy = |one: &Intent| {
            one.request.agent == STARTER_AS_AGENT && !one.is_undo() && one.phase.is_open()
        };
        let is_due = undo.phase == Phase::Allowed && !model.intents.values().any(is_busy);
        match self.dice.below(20) {
            0 => self.start_undo(model),
            1 => Some(Step::End(undo.name, Ending::Withdraw { agent: STARTER_AS_AGENT })),
            4.. if undo.phase == Phase::Held => {
                Some(Step::Approve(undo.name, self.vote(model), Channel::Key))
            }
            4.. if !is_due => None,
            _ => Some(Step::AdvanceUndo { undo: undo.name, step: self.name() }),
        }
    }

    fn start_undo(&mut self, model: &Model) -> Option<Step> {
        let (call, undo) = (self.intent(model, can_be_undone)?, self.name());
        let is_payout = model.intents[&call].request.resource == Resource::Payout;
        Some(if is_payout { Step::UndoCall { undo, call } } else { Step::StartUndo(undo) })
    }

    fn approve(&mut self, model: &Model) -> Option<Step> {
        let channel =
            self.dice.weighted(&[(6, Channel::Key), (1, Channel::Link), (1, Channel::Slack)]);
        Some(Step::Approve(self.intent(model, awaits_people)?, self.vote(model), channel))
    }

    fn approve_many(&mut self, model: &Model) -> Option<Step> {
        let held = model.intents.values().filter(|one| awaits_people(one));
        let names: Vec<Name> = held.map(|one| one.name).rev().take(3).collect();
        (!names.is_empty()).then(|| Step::ApproveMany(names, self.vote(model)))
    }

    fn revise(&mut self, model: &Model) -> Option<Step> {
        Some(Step::Revise(self.intent(model, awaits_people)?, self.reviewer(), self.fields(model)))
    }

    fn end(&mut self, model: &Model) -> Option<Step> {
        let (by, agent) = (self.reviewer(), self.usually_first());
        let endings = [
            (3, Ending::Reject(by)),
            (1, Ending::CancelReview(by)),
            (2, Ending::Withdraw { agent }),
        ];
        Some(Step::End(
            self.intent(model, |one| one.phase.is_waiting())?,
            self.dice.weighted(&endings),
        ))
    }

    fn due_preview(&mut self, model: &Model) -> Option<Step> {
        self.intent(model, Intent::needs_reading).map(Step::Preview)
    }

    fn refresh_preview(&mut self, model: &Model) -> Option<Step> {
        self.intent(model, |one| awaits_people(one) && one.request.resource == Resource::Mandate)
            .map(Step::Preview)
    }

    fn claim(&mut self, model: &Model) -> Option<Step> {
        let name = self.intent(model, |one| one.phase == Phase::Allowed)?;
        let request = model.intents[&name].request;
        let share = if request.is_rollback() { 85 } else { 35 };
        let is_pulled = request.resource == Resource::Payout && self.dice.percent(share);
        Some(if is_pulled { Step::Pull(name) } else { Step::Claim(name) })
    }

    fn report(&mut self, model: &Model) -> Option<Step> {
        let attempt = self.dice.weighted(&[
            (12, Attempt::Succeeded),
            (2, Attempt::FailedWithoutEffect),
            (1, Attempt::FailedHalfway),
            (2, Attempt::Unknown),
            (1, Attempt::NotStarted),
        ]);
        Some(Step::Report(self.intent(model, |one| one.phase.is_running())?, attempt))
    }

    fn resolve(&mut self, model: &Model) -> Option<Step> {
        let intent = self.intent(model, |one| one.phase == Phase::InDoubt)?;
        Some(Step::Resolve { intent, succeeded: self.dice.percent(50) })
    }

    fn redact(&mut self, model: &Model) -> Option<Step> {
        self.intent(model, |one| !one.phase.is_open()).map(Step::Redact)
    }

    fn delegate(&mut self, model: &Model) -> Option<Step> {
        let (from, to) = (self.reviewer(), self.reviewer());
        let choice = if model.people.delegations.is_empty() { 0 } else { self.dice.below(8) };
        match choice {
            0 if from != to => Some(Step::ChangePeople(PeopleChange::Delegate { from, to })),
            1 => Some(Step::ChangePeople(PeopleChange::RevokeDelegations)),
            _ => None,
        }
    }

    fn change_people(&mut self, model: &Model) -> Option<Step> {
        let is_suspended = model.people.is_agent_suspended[0];
        Some(Step::ChangePeople(match self.dice.below(7) {
            _ if is_suspended => PeopleChange::SetAgent { agent: 0, is_suspended: false },
            0 => PeopleChange::SetAgent { agent: 0, is_suspended: true },
            1 => PeopleChange::Suspend(self.reviewer()),
            2 => PeopleChange::Demote(self.reviewer()),
            3 | 4 => PeopleChange::Reinstate(*self.dice.pick_from(&model.people.absent)?),
            _ => PeopleChange::SetMembers(
                self.dice.pick(&[Group::Finance, Group::Security]),
                Reviewer::ALL.into_iter().filter(|_| self.dice.percent(50)).collect(),
            ),
        }))
    }

    fn change_bank(&mut self, model: &Model) -> Option<Step> {
        let account = self.usually_first();
        let changes = [
            (5, BankChange::Balance(self.amount(&[30, 100, 120, 1_000]))),
            (3, BankChange::Payee),
            (2, BankChange::Timestamp),
            (
                if self.main == Resource::Mandate { 5 } else { 0 },
                BankChange::Mandate(self.fields(model)),
            ),
            (if model.bank.is_closed[account] { 20 } else { 1 }, BankChange::CloseOrReopen),
            (if model.bank.is_down { 40 } else { 2 }, BankChange::FailOrRecover),
        ];
        Some(Step::ChangeBank { account, change: self.dice.weighted(&changes) })
    }

    /// Aims at the short time between a decision and its claim.
    fn outdate_lookup(&mut self, model: &Model) -> Option<Step> {
        self.intent(model, |one| one.phase == Phase::Allowed && one.has_lookup())?;
        if self.dice.percent(30) { Some(Step::Wait(6)) } else { self.change_bank(model) }
    }

    /// Few intents are held again, so those get more than their share of other decisions.
    fn second_review(&mut self, model: &Model) -> Option<Step> {
        let name = self.intent(model, |one| awaits_people(one) && one.was_allowed())?;
        Some(match self.dice.below(3) {
            0 => Step::End(name, Ending::Reject(self.reviewer())),
            1 => Step::Revise(name, self.reviewer(), self.fields(model)),
            _ => Step::ApproveMany(vec![name], self.vote(model)),
        })
    }

    fn edit_policy(&mut self, model: &Model) -> Option<Step> {
        self.intent(model, |one| one.phase.is_open())?;
        let gate = self.dice.pick_from(&model.policy.gates)?;
        Some(Step::EditPolicy {
            gate: gate.id,
            edit: policies::edit(&mut self.dice, gate, self.main),
        })
    }

    fn change_declaration(&mut self, model: &Model) -> Option<Step> {
        self.intent(model, |one| one.phase.is_open())?;
        let other = match model.policy.declarations {
            Declarations::Nothing => return None,
            Declarations::Meanings => Edit::ToggleDoubling,
            Declarations::AllBut(_) => Edit::Undeclare(self.dice.pick(&RESOURCES)),
        };
        Some(Step::EditPolicy { gate: 0, edit: self.dice.pick(&[Edit::ToggleSchema, other]) })
    }

    /// Adds or lowers a budget while several intents wait, and then claims them.
    fn lower_budget(&mut self, model: &Model) -> Option<Step> {
        let allowed = model.intents.values().filter(|one| one.was_allowed() && !one.is_undo());
        let sample =
            self.dice.pick_from(allowed.map(|one| one.request).filter(|one| !one.is_rollback()))?;
        let gate = self.dice.pick_from(&model.policy.gates)?.id;
        let put = |budget| Step::EditPolicy { gate, edit: Edit::Put(Rule::Budget(budget)) };
        let budget = policies::budget(&mut self.dice);
        if let Some(factor) = self.dice.pick(&[None, Some(2), Some(9)]) {
            self.planned
                .push_back(put(Budget { max: Some(factor * budget.max.unwrap_or(100)), ..budget }));
        }
        let names = [(); 3].map(|()| self.name());
        for name in names {
            let request = Request { account: self.dice.below(2), ..sample };
            self.planned.push_back(Step::Submit(name, request, SubmitMode::Plain));
        }
        self.planned.push_back(put(budget));
        let first = self.dice.pick(&names);
        self.planned.push_back(Step::Claim(first));
        self.planned.extend(names.into_iter().filter(|name| *name != first).map(Step::Claim));
        self.planned.pop_front()
    }

    fn freeze(&mut self, model: &Model) -> Option<Step> {
        if model.freeze.is_some() {
            return Some(Step::Unfreeze);
        }
        let name = self.intent(model, |one| one.phase.is_waiting())?;
        let Request { agent, resource, .. } = model.intents[&name].request;
        let scopes =
            [FreezeScope::Everything, FreezeScope::Agent(agent), FreezeScope::Resource(resource)];
        Some(Step::Freeze(self.dice.pick(&scopes)))
    }

    /// The durations add up to the exact ends of windows, and to the seconds next to them.
    fn wait(&mut self, model: &Model) -> Option<Step> {
        let durations =
            [1, 5, 6, 6, 6, ESCALATION, ESCALATION, WINDOW - 1, WINDOW, WINDOW, EXPIRY, LEASE];
        (!model.intents.is_empty()).then(|| Step::Wait(self.dice.pick(&durations)))
    }

    /// An intent that suits a step. Now and then it is any intent, which the gate should refuse.
    fn intent(&mut self, model: &Model, suits: fn(&Intent) -> bool) -> Option<Name> {
        let takes_any = self.dice.percent(3);
        let candidates = model.intents.values().filter(|one| takes_any || suits(one));
        self.dice.pick_from(candidates.map(|one| one.name))
    }

    fn request(&mut self, model: &Model) -> Request {
        let mut resources = vec![(10, self.main), (1, self.dice.pick(&RESOURCES))];
        for rule in model.policy.gates.iter().flat_map(|gate| &gate.rules) {
            if let Rule::RequireEarlier(order) | Rule::HoldAfter(order) = rule {
                resources.push((7, order.resource));
            }
        }
        let resource = self.dice.weighted(&resources);
        let is_mandate = resource == Resource::Mandate;
        let extra = if model.policy.lists_triggers && self.dice.percent(40) {
            Some(Extra::OtherTrigger)
        } else if model.policy.reads_before && is_mandate && self.dice.percent(30) {
            Some(Extra::FalseBefore)
        } else {
            self.usually(None, &[Extra::ManyRecords, Extra::OrgWide, Extra::Key].map(Some))
        };
        let has_second = !is_mandate && self.dice.percent(self.second_records);
        Request {
            agent: self.usually_first(),
            resource,
            account: self.usually_first(),
            fields: self.fields(model),
            extra,
            second: has_second.then(|| self.dice.pick(&[20, 60, 900])),
            run: self.run(),
        }
    }

    fn fields(&mut self, model: &Model) -> Fields {
        let amount = Some(self.amount(&[20, 60, 60, 60, 150, 900]));
        // The model knows only one look-up, and `before.amount` would be a second one.
        let missing = amount.filter(|_| model.policy.reads_before);
        let notes = [Note::Empty, Note::Placeholder, Note::BlockedTerm, Note::CardNumber];
        Fields {
            amount: self.usually(amount, &[amount, amount, missing]),
            note: Some(self.usually(Note::Plain, &notes)),
            to: self.usually(Some(Recipient::Colleague), &[Some(Recipient::Outsider), None]),
        }
    }

    fn amount(&mut self, values: &[u32]) -> Amount {
        let value = self.dice.pick(values);
        if self.usually(self.prefers_text, &[true, false]) {
            Amount::Text(value)
        } else {
            Amount::Number(value)
        }
    }

    fn vote(&mut self, model: &Model) -> Vote {
        let digest =
            self.usually(NamedDigest::Current, &[NamedDigest::Outdated, NamedDigest::Absent]);
        match self.dice.pick_from(&model.people.delegations).filter(|_| self.dice.percent(60)) {
            Some(given) => Vote { by: given.to, on_behalf_of: Some(given.from), digest },
            None => {
                let on_behalf_of = self.dice.percent(2).then(|| self.reviewer());
                Vote { by: self.reviewer(), on_behalf_of, digest }
            }
        }
    }

    fn reviewer(&mut self) -> Reviewer {
        use Reviewer::{Ann, AnnAgain, Bob, Cat, Owner};
        self.dice.weighted(&[(4, Ann), (4, Bob), (3, Cat), (1, AnnAgain), (1, Owner)])
    }

    fn usually<T: Copy>(&mut self, usual: T, odd: &[T]) -> T {
        if self.dice.percent(self.oddness) { self.dice.pick(odd) } else { usual }
    }

    /// One of the two agents or accounts.
    fn usually_first(&mut self) -> usize {
        usize::from(self.dice.percent(15))
    }

    fn name(&mut self) -> Name {
        self.last_name += 1;
        self.last_name
    }
}

fn can_be_undone(intent: &Intent) -> bool {
    intent.phase == Phase::Succeeded
        && intent.request.resource != Resource::Debit
        && intent.request.restores().is_none()
}

fn awaits_people(intent: &Intent) -> bool {
    intent.phase == Phase::Held && !intent.awaits_preview
}
