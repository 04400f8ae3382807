//! Facts as the releases extracted them at old feature levels, which the compiler no longer does.

use ledger::query::{self, MapState};
use policy::Facts;
use policy::facts::Finding;
use types::Feature;

/// From this level on, a UUID is one key in either letter case.
const UUID_KEYS_LEVEL: u32 = 16;

pub(super) fn at_level(mut facts: Facts, state: &MapState) -> Facts {
    let level = query::feature_level(state).unwrap();
    // The golden logs have no explanation of the count, and judgement describes what exceeds it.
    facts.counted = None;
    for finding in facts.findings.iter_mut().flat_map(|scope| &mut scope.findings) {
        if matches!(finding, Finding::Failed(message) if message.starts_with("Record count ")) {
            *finding = Finding::Silent;
        }
    }
    if !Feature::ReleaseChecks.is_on_at(level) {
        facts.evidence.iter_mut().for_each(|evidence| evidence.bindings.clear());
    }
    if !Feature::PresentRules.is_on_at(level) {
        facts.has_present_rules = false;
        facts.evidence.iter_mut().for_each(|evidence| evidence.pins.clear());
    }
    if level < UUID_KEYS_LEVEL {
        book_uuids_as_written(&mut facts);
    }
    facts
}

fn book_uuids_as_written(facts: &mut Facts) {
    for finding in facts.findings.iter_mut().flat_map(|scope| &mut scope.findings) {
        let Finding::Charges(charges, _) = finding else { continue };
        for charge in charges {
            // Unless the key is in lower case, its own spelling has the last former account.
            let last = std::mem::take(&mut charge.former_accounts).pop();
            let Some(written) = last.filter(|_| charge.key != charge.key.to_lowercase()) else {
                continue;
            };
            for mark in facts.evidence.iter_mut().flat_map(|evidence| &mut evidence.marks) {
                if mark.account == charge.account {
                    mark.account = written;
                }
            }
            charge.account = written;
        }
    }
}
