//! Steps that create standing approvals, and submit what those may or may not cover.

use super::{Steps, awaits_people, policies};
use crate::model::Model;
use crate::scenario::*;

const AMOUNTS: [u32; 4] = [20, 60, 150, 900];

impl Steps {
    pub(super) fn standing(&mut self, model: &Model) -> Option<Step> {
        let by = self.reviewer();
        if let Some((name, standing)) = self.dice.pick_from(&model.standing) {
            let similar = self.similar(standing.sample.request, &AMOUNTS);
            match self.dice.below(20) {
                0 => return Some(Step::RevokeStanding(*name)),
                1 => {}
                2..5 => return Some(Step::ApproveStanding(*name, by)),
                5..13 => return Some(Step::Submit(self.name(), similar, SubmitMode::Plain)),
                _ => return None,
            }
        }
        let limits = Limits {
            intents: self.dice.pick(&[1, 2, 9]),
            amount: self.dice.percent(20).then_some(60),
            total: self.dice.percent(20).then_some(210),
            records: None,
            is_for_run: false,
        };
        let sample = self.intent(model, |one| awaits_people(one) && one.can_be_sample(false))?;
        Some(Step::CreateStanding { standing: self.name(), sample, by, limits })
    }

    /// Approves the rest of a run, and submits more of it. The sample is an intent that is held
    /// already, or the last of some that are likely to exceed a new budget.
    pub(super) fn approve_run(&mut self, model: &Model) -> Option<Step> {
        (model.intents.len() < 6).then_some(())?;
        let held = self.intent(model, |one| awaits_people(one) && one.can_be_sample(true));
        let (sample, request) = if let Some(name) = held.filter(|_| self.dice.percent(30)) {
            (name, model.intents[&name].request)
        } else {
            let gate = model.policy.gates.first()?.id;
            let (budget, blocks) = (policies::budget(&mut self.dice), self.dice.percent(10));
            let edit = Edit::Put(Rule::Budget(Budget { blocks, ..budget }));
            self.planned.push_back(Step::EditPolicy { gate, edit });
            let request = self.request(model);
            let request = Request { extra: None, ..request.sent_to(self.main) };
            self.plan_submits(request, &[150]);
            (self.last_name, request)
        };
        let limits = Limits {
            intents: self.dice.pick(&[2, 9, 9]),
            amount: self.dice.percent(10).then_some(60),
            total: self.dice.weighted(&[(1, None), (1, Some(210)), (4, Some(2_000))]),
            records: self.dice.weighted(&[(1, None), (4, Some(2)), (10, Some(MANY_RECORDS + 3))]),
            is_for_run: true,
        };
        let (standing, by, second) = (self.name(), self.reviewer(), self.reviewer());
        self.planned.push_back(Step::CreateStanding { standing, sample, by, limits });
        self.planned.extend([second, Reviewer::Bob].map(|by| Step::ApproveStanding(standing, by)));
        // An agent cannot submit a rollback.
        if !request.is_rollback() {
            self.plan_submits(request, &AMOUNTS);
        }
        self.planned.pop_front()
    }

    /// The run that a request names.
    pub(super) fn run(&mut self) -> Option<u8> {
        self.has_runs.then(|| self.dice.weighted(&[(10, Some(1)), (1, Some(2)), (1, None)]))?
    }

    fn plan_submits(&mut self, like: Request, amounts: &[u32]) {
        for _ in 0..3 {
            let (name, request) = (self.name(), self.similar(like, amounts));
            self.planned.push_back(Step::Submit(name, request, SubmitMode::Plain));
            if request.resource == Resource::Mandate && self.dice.percent(70) {
                self.planned.push_back(Step::Preview(name));
            }
        }
        if self.dice.percent(50) {
            self.planned.push_back(Step::Claim(self.last_name));
        }
    }

    fn similar(&mut self, mut request: Request, amounts: &[u32]) -> Request {
        request.fields.amount = Some(self.amount(amounts));
        if self.has_runs {
            (request.run, request.account) = (self.run(), self.usually_first());
        }
        request
    }
}
