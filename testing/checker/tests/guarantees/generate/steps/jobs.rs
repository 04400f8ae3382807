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
        Some(Step::Submit(name, request, mode))
    }
}
