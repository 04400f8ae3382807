//! The gate's own rules, which judge every intent whatever the documents say.

use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;

use types::{Cause, Outcome, Reason, RuleSource, SourceLocation};

use super::{Evaluation, LedgerView, RulePlace};
use crate::facts::{Applies, Misspelling, ScopeFacts};
use crate::identity;
use crate::rules::RuleResult;

/// Code of the hold for facts that were made for another set.
const FACTS_MISMATCH: &str = "facts_mismatch";

impl<W: LedgerView> Evaluation<'_, W> {
    /// The gate's built-in rules, which no document can disable.
    pub(super) fn hear_own_rules(&mut self) {
        let facts = self.facts;
        if let Some(fault) = &facts.declaration_fault {
            self.add_own(fault.reason());
        }
        if facts.breaks_schema() {
            return;
        }
        facts.misspellings.iter().for_each(|misspelling| self.hear_misspelling(misspelling));
        if let Some(id) = &facts.policy_missing {
            self.say_own(Outcome::Block, "policy_not_found", format!("Policy '{id}' not found"));
        }
        if facts.trigger_unmatched {
            let message = "gates name this resource, but none of them this trigger";
            self.say_own(Outcome::Hold, "trigger_unmatched", message.into());
        } else if !facts.covered || (facts.findings.is_empty() && facts.policy_missing.is_none()) {
            let message = match &facts.why_unmapped {
                Some(why) => format!("the HTTP proxy asks for a review: {why}"),
                None => "no policy covers this resource".into(),
            };
            self.say_own(Outcome::Hold, "no_policy", message);
        }
        if let Some(fault) = &facts.payload_fault {
            let message = format!("the payload cannot be judged safely: {fault}");
            self.say_own(Outcome::Hold, "payload", message);
        }
        if let (Some(claim), Some(count)) = (facts.claimed_count, facts.record_count)
            && claim < count
            && self.counts_whole_payload()
        {
            let message =
                format!("Record count {claim} is below the {count} records of the payload");
            self.say_own(Outcome::Hold, "record_count", message);
        }
    }

    /// A claim is compared with the whole payload unless every count rule names its own path.
    fn counts_whole_payload(&self) -> bool {
        let mut paths = 0;
        for scope in self.facts.findings.iter().filter(|one| one.applies != Some(Applies::No)) {
            let list = self.set.list(scope.scope);
            let rules = list.and_then(|list| list.in_force(scope.environment)).unwrap_or_default();
            for rule in rules {
                match rule.kind.count_path() {
                    Some(None) => return true,
                    Some(Some(_)) if !scope.is_twin => paths += 1,
                    _ => {}
                }
            }
        }
        paths == 0
    }

    pub(crate) fn misfit(&mut self) {
        let message = "the facts do not fit the policy in force; send the request again";
        if !self.said.iter().any(|(_, reason)| reason.rule == FACTS_MISMATCH) {
            self.say_own(Outcome::Hold, FACTS_MISMATCH, message.into());
        }
    }

    /// Holds the intent under the name of the first rule of the scope that it nearly matches.
    fn hear_misspelling(&mut self, Misspelling { scope, message }: &Misspelling) {
        let Some(list) = self.set.list(*scope) else { return self.misfit() };
        let first = list.all().next();
        let (key, line) = first.map_or(("resource", list.line), |one| (one.kind.key(), one.line));
        let facts = &ScopeFacts::new(*scope, None, Vec::new());
        let place = RulePlace { scope: *scope, list, line, rule: None, may_block: false, facts };
        self.say(place, key, RuleResult::new(Outcome::Hold, message.clone()), Cause::Applies);
    }

    fn say_own(&mut self, outcome: Outcome, rule: &str, message: String) {
        self.add_own(Reason {
            source: RuleSource::System,
            rule: rule.into(),
            outcome,
            message,
            place: SourceLocation::default(),
            hits: Vec::new(),
            hits_total: 0,
            identity: None,
        });
    }

    fn add_own(&mut self, reason: Reason) {
        let identify = || identity::built_in(&reason.rule, Cause::Applies);
        let identity = self.facts.has_present_rules.then(identify);
        self.said.push((u32::MAX, Reason { identity, ..reason }));
    }
}
