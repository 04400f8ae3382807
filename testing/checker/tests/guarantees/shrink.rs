//! Shrinks a failing history until no step, gate, rule or detail can be left out.

use types::levels::FEATURE_LEVEL;

use crate::scenario::*;

pub(crate) fn shrink(
    mut history: History,
    mut still_fails: impl FnMut(&History) -> bool,
) -> History {
    loop {
        let (before, mut tried) = (history.clone(), 0);
        // After a success, it goes on from the same place instead of retrying earlier candidates.
        while let Some(candidate) = simpler_histories(&history).into_iter().nth(tried) {
            if still_fails(&candidate) {
                history = candidate;
            } else {
                tried += 1;
            }
        }
        if history == before {
            return history;
        }
    }
}

fn simpler_histories(history: &History) -> Vec<History> {
    let mut all = Vec::new();
    let mut add = |change: &dyn Fn(&mut History)| {
        let mut simpler = history.clone();
        change(&mut simpler);
        all.extend((simpler != *history).then_some(simpler));
    };
    for at in (0..history.steps.len()).rev() {
        add(&|new| _ = new.steps.remove(at));
    }
    for gate in &history.policy.gates {
        let edits = gate.rules.iter().map(|rule| Edit::Remove(*rule));
        for edit in edits.chain([Edit::SetWhen(None), Edit::SetApprovers(None)]) {
            add(&|new| new.policy = new.policy.edited(gate.id, edit));
        }
    }
    add(&|new| new.level = FEATURE_LEVEL);
    add(&|new| new.policy.pin = None);
    add(&|new| new.policy.declarations = Declarations::Nothing);
    add(&|new| new.policy.has_schema = false);
    add(&|new| new.policy.lists_triggers = false);
    add(&|new| new.policy.retries = false);
    add(&|new| new.policy.is_per_record = true);
    for (at, step) in history.steps.iter().enumerate() {
        for simpler in simpler_steps(step) {
            add(&|new| new.steps[at] = simpler.clone());
        }
    }
    all
}

fn simpler_steps(step: &Step) -> Vec<Step> {
    match *step {
        Step::Submit(name, request, mode) => {
            let only_amount = Fields { amount: request.fields.amount, ..Fields::PLAIN };
            vec![
                Step::Submit(name, request, SubmitMode::Plain),
                Step::Submit(name, Request { extra: None, ..request }, mode),
                Step::Submit(name, Request { second: None, ..request }, mode),
                Step::Submit(name, Request { run: None, ..request }, mode),
                Step::Submit(name, Request { fields: only_amount, ..request }, mode),
                Step::Submit(name, Request { fields: Fields::PLAIN, ..request }, mode),
            ]
        }
        Step::SubmitBatch(ref all) => {
            all.iter().map(|(name, one)| Step::Submit(*name, *one, SubmitMode::Plain)).collect()
        }
        Step::Approve(name, vote, _) => vec![Step::Approve(name, vote.by.into(), Channel::Key)],
        Step::ApproveMany(ref names, vote) => {
            names.iter().map(|name| Step::Approve(*name, vote, Channel::Key)).collect()
        }
        Step::Retry(name, Some(ref other)) => vec![Step::Retry(name, None), (**other).clone()],
        Step::Pull(name) => vec![Step::Claim(name)],
        _ => Vec::new(),
    }
}
