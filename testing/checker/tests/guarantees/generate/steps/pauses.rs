//! Steps around a write that is paused halfway.

use super::*;

impl Steps {
    /// A running write pauses, usually for a freeze that ends after one other step.
    pub(super) fn pause(&mut self, model: &Model) -> Option<Step> {
        let name = self.intent(model, |one| {
            one.phase == Phase::Claimed && one.request.resource == Resource::Mandate
        })?;
        let pause = Step::Report(name, Attempt::Paused);
        if model.freeze.is_some() || self.dice.percent(40) {
            return Some(pause);
        }
        let objection = self.objection(model, name);
        self.planned.extend([pause].into_iter().chain(objection));
        self.planned.extend([Step::Unfreeze, Step::Claim(name)]);
        Some(Step::Freeze(FreezeScope::Everything))
    }

    pub(super) fn after_pause(&mut self, model: &Model) -> Option<Step> {
        let paused = model.intents.values().filter(|one| one.is_paused());
        let name = self.dice.pick_from(paused.map(|one| one.name))?;
        if self.dice.percent(50) { Some(Step::Claim(name)) } else { self.objection(model, name) }
    }

    /// A step that may stop a paused write.
    fn objection(&mut self, model: &Model, name: Name) -> Option<Step> {
        let conditions =
            [Condition::AmountOver(50), Condition::AmountOverBalance, Condition::PayeeIs(0)];
        match self.dice.below(6) {
            0 => {
                let agent = model.intents[&name].request.agent;
                Some(Step::End(name, Ending::Withdraw { agent }))
            }
            1 => Some(Step::StartUndo(self.name())),
            2 => self.edit_policy(model),
            3 => self.change_bank(model),
            _ => Some(Step::EditPolicy {
                gate: self.dice.pick_from(&model.policy.gates)?.id,
                edit: Edit::Put(Rule::BlockWhen(self.dice.pick(&conditions))),
            }),
        }
    }
}
