//! Steps around an outage of the bank, during which look-ups and previews fail.

use super::*;

impl Steps {
    /// Takes the bank down until an intent waits for it, and then retries that intent.
    pub(super) fn outage(&mut self, model: &Model) -> Option<Step> {
        let toggle = Step::ChangeBank { account: 0, change: BankChange::FailOrRecover };
        let Some(name) = self.intent(model, Intent::is_held_with_failed_lookup) else {
            let needs_lookup = model.policy.gates.iter().any(|gate| {
                gate.when.and_then(Condition::looks_up).is_some()
                    || gate.rules.iter().any(|rule| !rule.looks_up().is_empty())
            });
            return (needs_lookup && !model.bank.is_down && self.dice.percent(25))
                .then_some(toggle);
        };
        let other = match self.dice.below(20) {
            0..8 if model.bank.is_down => return Some(toggle),
            0 => Some(Step::Approve(name, self.vote(model), Channel::Key)),
            1 => {
                let makers: [Maker; 5] =
                    [Self::revise, Self::end, Self::edit_policy, Self::submit, Self::wait];
                self.dice.pick(&makers)(self, model)
            }
            2..9 => None,
            _ => return None,
        };
        Some(Step::Retry(name, other.map(Box::new)))
    }

    /// The look-up of an allowed intent fails at its claim. The bank may change before it is back.
    pub(super) fn lookup_outage(&mut self, model: &Model) -> Option<Step> {
        let is_ready = |one: &Intent| one.phase == Phase::Allowed && one.has_lookup();
        let name = self.intent(model, is_ready)?;
        if model.waits_for_lookup(name) {
            return Some(Step::Retry(name, None));
        }
        (!model.bank.is_down && self.dice.percent(50)).then_some(())?;
        let toggle = Step::ChangeBank { account: 0, change: BankChange::FailOrRecover };
        self.planned.push_back(Step::Claim(name));
        self.planned.extend(self.dice.percent(30).then_some(Step::Retry(name, None)));
        if self.dice.percent(80) {
            let change = self.change_bank(model).filter(|_| self.dice.percent(25));
            self.planned.extend(change.into_iter().chain([toggle.clone()]));
            self.planned.extend(self.dice.percent(70).then_some(Step::Retry(name, None)));
            self.planned.extend(self.dice.percent(70).then_some(Step::Claim(name)));
        }
        Some(toggle)
    }

    /// A preview meets a passing fault. People may vote before the bank is back.
    pub(super) fn preview_outage(&mut self, model: &Model) -> Option<Step> {
        (!model.bank.is_down && model.intents.len() < 4).then_some(())?;
        let request = Request { account: 0, ..self.request(model).sent_to(Resource::Mandate) };
        let toggle = Step::ChangeBank { account: 0, change: BankChange::FailOrRecover };
        let name = self.name();
        self.planned.extend([toggle.clone(), Step::Preview(name)]);
        if self.dice.percent(60) {
            let by = self.dice.pick(&[Reviewer::Ann, Reviewer::Bob, Reviewer::Cat]);
            let vote = Vote { by, on_behalf_of: None, digest: NamedDigest::Current };
            self.planned.push_back(Step::Approve(name, vote, Channel::Key));
        }
        self.planned.extend(self.dice.percent(30).then_some(Step::Preview(name)));
        self.planned.extend([toggle, Step::Preview(name)]);
        Some(Step::Submit(name, request, SubmitMode::Plain))
    }
}
