//! Steps around a job that is started again while its first start is alive.

use super::*;

impl Steps {
    /// The first start tries to go on with its write, and then the new one does.
    pub(super) fn restart_job(&mut self, model: &Model) -> Option<Step> {
        let request = Request { run: Some(JOB), ..self.request(model) };
        let (name, mode) = (self.name(), SubmitMode::Once(None));
        self.planned.push_back(Step::Supersede(request.agent));
        if self.dice.percent(50) {
            let vote = self.vote(model);
            self.planned.push_back(Step::Approve(name, vote, Channel::Key));
        }
        let repeat = Step::Submit(self.name(), request, mode);
        self.planned.extend([Step::SubmitSuperseded(request), Step::ClaimSuperseded(name), repeat]);
        if request.resource == Resource::Payout {
            self.lose_answer(model, name);
        }
        Some(Step::Submit(name, request, mode))
    }

    /// The answer to a write is lost, and something may happen before the write is repeated.
    fn lose_answer(&mut self, model: &Model, intent: Name) {
        let repeat = Step::RepeatLost { intent, has_same_key: self.dice.percent(80) };
        self.planned.extend([Step::Claim(intent), Step::Report(intent, Attempt::Unknown)]);
        match self.dice.below(5) {
            0 => self.planned.push_back(Step::Wait(WINDOW - 1)),
            1 => self.planned.push_back(Step::Wait(WINDOW)),
            2 if model.freeze.is_none() => {
                let freeze = Step::Freeze(FreezeScope::Everything);
                self.planned.extend([freeze, repeat.clone(), Step::Unfreeze]);
            }
            _ => {}
        }
        self.planned.push_back(repeat);
    }
}
