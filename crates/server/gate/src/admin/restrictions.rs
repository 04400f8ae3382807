//! Warnings about who can see earlier intents after a gate loses its `visible_to` or its name.

use policy::{GateRules, PolicySet};
use yaml_reader::Problem;

/// One warning for each `visible_to` of `before` that no gate of `after` continues.
pub(super) fn warnings(before: &PolicySet, after: &PolicySet) -> Vec<Problem> {
    let warning = |old: &GateRules| {
        let mut place = before.place(old.rules.document, old.rules.line);
        let mut message = format!(
            "the `visible_to` of `{}` ends: each earlier intent is visible to the groups that it \
             listed when the intent was last judged, even if you have changed them since, and it \
             no longer hides the intents that are older than the key",
            old.name
        );
        let is_similar = |new: &&GateRules| old.resources().any(|one| new.overlaps(one));
        if let Some(new) = restricted_only_in(after, before).find(is_similar) {
            place = after.place(new.rules.document, new.rules.line);
            let effect = match new.when {
                None => "reviewers of those intents must also be in a group of",
                Some(_) => "those intents do not pass to the groups of",
            };
            let (name, former) = (&new.name, old.history_name());
            message = format!(
                "{message}; {effect} `{name}`, so if it is the same gate, give it \
                 `formerly: {former}`"
            );
        }
        Problem { file: place.file, line: place.line, column: 1, message, nearest: None }
    };
    restricted_only_in(before, after).map(warning).collect()
}

fn restricted_only_in<'s>(
    set: &'s PolicySet,
    other: &'s PolicySet,
) -> impl Iterator<Item = &'s GateRules> {
    let restricted = |set: &'s PolicySet| set.gates.iter().filter(|one| one.visible_to.is_some());
    restricted(set)
        .filter(move |gate| restricted(other).all(|one| one.history_name() != gate.history_name()))
}
