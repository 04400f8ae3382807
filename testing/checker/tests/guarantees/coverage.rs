//! Which pairs of features have met in one intent, and in which phases the cluster has changed.
//!
//! An intent meets the rules that apply to it, the steps that take effect on it, and the changes
//! around it while it waits.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use crate::model::{Intent, Model};
use crate::scenario::*;

#[rustfmt::skip]
const FEATURES: &[&str] = &[
    // Rules, by their keys.
    "require_approval", "hold_during", "require_approval_when", "require_approval_over",
    "auto_approve_under", "require_approval_for", "require_approval_if_template_error",
    "require_approval_if_clears", "require_approval_if_changes_over", "block_when", "field_checks",
    "block_if_terms", "block_if_pii", "allowed_recipients", "destinations", "rate_limits",
    "idempotency_key", "budgets", "require_earlier", "hold_after", "require_approvals",
    "reviser_may_approve", "require_digest", "expires_after",
    // The rest of a policy.
    "when", "groups", "look-up", "pin", "shadow gate", "order_by", "visible_to", "declaration",
    "before", "from", "owner_may_confirm", "approvers",
    // What happens to the intent.
    "wrong type", "batch", "join", "rollback", "preview", "approval", "bulk decision", "delegation",
    "standing approval", "revision", "rejection", "claim", "worker", "doubt", "redaction",
    "retry", "near miss", "two records", "owner's vote", "undo", "precaution",
    // What happens around it.
    "freeze", "policy change", "rename", "people change", "target change", "time",
    "key rotation", "declaration change", "upgrade", "restore",
];

/// The pairs that cannot meet.
const INCOMPATIBLE: &[(&str, &[&str])] = &[
    // The gate writes a rollback itself, and people must decide it as it is.
    ("rollback", &["batch", "join", "revision", "standing approval", "near miss"]),
    // These need the executor.
    ("worker", &["order_by", "preview"]),
    // Only mandates have a `before`, and no look-up is declared for it.
    ("before", &["worker", "pin", "retry"]),
    // The gate holds a near miss for a reason of its own, so only reviewers release it.
    ("near miss", &["standing approval", "retry"]),
    // A mandate has one record.
    ("two records", &["preview", "before"]),
    // An intent that was in doubt is never held again.
    ("rejection", &["doubt"]),
    // An undo has nothing to restore or withdraw there.
    ("rejection", &["undo"]),
    // What the precaution holds is left to reviewers.
    ("precaution", &["standing approval", "retry"]),
    // A rule can have approvers only after the upgrade.
    ("approvers", &["upgrade"]),
];

const LOST: &str = "lost in a restore";

/// The features that each intent of one history has met, as bits in the order of [`FEATURES`].
#[derive(Default)]
pub(crate) struct Meetings {
    features: BTreeMap<Name, u128>,
    /// The same at the last backup.
    backup: Option<BTreeMap<Name, u128>>,
    /// What intents had met in clusters that were lost.
    lost: Vec<u128>,
    /// An item for each intent that was open at an upgrade or a restore, as in [`crossings`].
    pub(crate) crossings: Vec<String>,
}

/// For each pair of features, the number of intents in which they have met.
pub(crate) struct Pairs([[u32; FEATURES.len()]; FEATURES.len()]);

impl Meetings {
    /// Notes an event that the model has accepted.
    pub(crate) fn note(&mut self, step: &Step, event: &Event, model: &Model) {
        match event {
            Event::Submitted { name, answer: Answer::Created(_), .. } => {
                self.note_judged(&model.intents[name], model);
                self.add_if(matches!(step, Step::SubmitBatch(_)), *name, "batch");
            }
            Event::Submitted { answer: Answer::Joined(name), .. } => self.add(*name, "join"),
            Event::Voted { vote, is_accepted, views, .. } => {
                for View { name, .. } in views {
                    // Refusing the owner is as much a feature as accepting the confirmation.
                    let is_own =
                        vote.by == Reviewer::Owner && model.intents[name].request.agent == 0;
                    self.add_if(is_own, *name, "owner's vote");
                    if *is_accepted {
                        self.add(*name, "approval");
                        self.add_if(matches!(step, Step::ApproveMany(..)), *name, "bulk decision");
                        self.add_if(vote.on_behalf_of.is_some(), *name, "delegation");
                    }
                }
            }
            Event::UndoStarted { selected, .. } => {
                for View { name, phase, .. } in selected {
                    self.add_if(!matches!(phase, Phase::Rejected | Phase::Blocked), *name, "undo");
                }
            }
            Event::Revised { view, .. } => {
                self.note_judged(&model.intents[&view.name], model);
                self.add(view.name, "revision");
            }
            Event::Previewed { view, .. } => {
                self.note_judged(&model.intents[&view.name], model);
                self.add(view.name, "preview");
            }
            Event::Retried { view, .. } if view.asks_again => {
                self.note_judged(&model.intents[&view.name], model);
                self.add(view.name, "retry");
            }
            Event::Claimed { order, view } if order.is_some() || view.asks_again => {
                self.add(view.name, "claim");
                self.add_if(matches!(step, Step::Pull(_)), view.name, "worker");
            }
            Event::Ended(name, _) => {
                self.add_if(model.intents[name].phase == Phase::Rejected, *name, "rejection");
            }
            Event::Reported(name, Attempt::Unknown) => self.add(*name, "doubt"),
            Event::StandingCreated { sample, .. } => self.add(*sample, "standing approval"),
            Event::Redacted(name) => self.add(*name, "redaction"),
            Event::FreezeChanged(_) => self.add_to_waiting(model, "freeze"),
            Event::PolicyChanged(_) => {
                let feature = match step {
                    Step::EditPolicy { edit: Edit::Rename, .. } => "rename",
                    Step::EditPolicy {
                        edit: Edit::ToggleSchema | Edit::ToggleDoubling | Edit::Undeclare(_),
                        ..
                    } => "declaration change",
                    _ => "policy change",
                };
                self.add_to_waiting(model, feature);
            }
            Event::KeyRotated => self.add_to_waiting(model, "key rotation"),
            Event::PeopleChanged(_) => self.add_to_waiting(model, "people change"),
            Event::BankChanged(_) => self.add_to_waiting(model, "target change"),
            Event::Waited(_) => self.add_to_waiting(model, "time"),
            Event::Upgraded => self.add_to_open(model, "upgrade"),
            Event::BackedUp => self.backup = Some(self.features.clone()),
            Event::ClusterLost => {
                self.go_back();
                self.add_to_open(model, "restore");
            }
            _ => {}
        }
    }

    fn note_judged(&mut self, intent: &Intent, model: &Model) {
        let Intent { name, request, .. } = *intent;
        for rule in intent.rules() {
            self.add(name, rule.key());
            let has_groups = matches!(rule, Rule::Approvers(who) if who != Approvers::AnyTwo);
            self.add_if(has_groups, name, "groups");
            self.add_if(matches!(rule, Rule::Approvers(Approvers::From(..))), name, "from");
            self.add_if(matches!(rule, Rule::ConfirmWhen(_)), name, "owner_may_confirm");
        }
        for gate in model.policy.matching(request.resource) {
            self.add_if(gate.is_shadow, name, "shadow gate");
            let has_approvers = gate.rules.iter().any(|rule| gate.approvers_of(*rule).is_some());
            self.add_if(!gate.is_shadow && has_approvers, name, "approvers");
            self.add_if(!gate.is_shadow && gate.is_restricted, name, "visible_to");
            self.add_if(!gate.is_shadow && gate.when.is_some(), name, "when");
        }
        self.add_if(model.policy.declares(request.resource), name, "declaration");
        self.add_if(
            model.policy.reads_before && request.resource == Resource::Mandate,
            name,
            "before",
        );
        self.add_if(model.is_near_miss(&request), name, "near miss");
        self.add_if(intent.has_met_precaution, name, "precaution");
        self.add_if(request.second.is_some(), name, "two records");
        self.add_if(intent.has_lookup(), name, "look-up");
        self.add_if(intent.has_lookup() && model.policy.pin.is_some(), name, "pin");
        self.add_if(intent.has_standing_approval(), name, "standing approval");
        self.add_if(request.resource != Resource::Payout, name, "order_by");
        self.add_if(request.is_rollback(), name, "rollback");
        self.add_if(matches!(request.fields.amount, Some(Amount::Text(_))), name, "wrong type");
    }

    fn add_to_waiting(&mut self, model: &Model, feature: &str) {
        for intent in model.intents.values() {
            self.add_if(intent.phase.is_waiting(), intent.name, feature);
        }
    }

    fn go_back(&mut self) {
        let Some(backup) = self.backup.clone() else { return };
        for (name, bits) in std::mem::replace(&mut self.features, backup) {
            self.crossings.extend((!self.features.contains_key(&name)).then(|| LOST.into()));
            self.lost.push(bits);
        }
    }

    fn add_to_open(&mut self, model: &Model, feature: &str) {
        for intent in model.intents.values().filter(|one| one.phase.is_open()) {
            self.add(intent.name, feature);
            self.crossings.push(crossing(intent.phase, feature));
            if intent.is_running_undo() {
                self.crossings.push(running_undo(feature));
            }
        }
    }

    fn add_if(&mut self, has_met: bool, name: Name, feature: &str) {
        if has_met {
            self.add(name, feature);
        }
    }

    fn add(&mut self, name: Name, feature: &str) {
        let bit = FEATURES.iter().position(|one| *one == feature).expect("the feature is listed");
        *self.features.entry(name).or_default() |= 1 << bit;
    }
}

impl Default for Pairs {
    fn default() -> Self {
        Self([[0; FEATURES.len()]; FEATURES.len()])
    }
}

impl Pairs {
    pub(crate) fn merge(&mut self, other: &Self) {
        for (count, more) in self.0.as_flattened_mut().iter_mut().zip(other.0.as_flattened()) {
            *count += more;
        }
    }

    pub(crate) fn add(&mut self, meetings: &Meetings) {
        for bits in meetings.features.values().chain(&meetings.lost) {
            let met: Vec<usize> = (0..FEATURES.len()).filter(|bit| bits >> bit & 1 == 1).collect();
            for one in &met {
                met.iter().for_each(|other| self.0[*one][*other] += 1);
            }
        }
    }

    /// The compatible pairs that have not met.
    pub(crate) fn missing(&self) -> BTreeSet<[&'static str; 2]> {
        let unmet = compatible_pairs().filter(|(one, other)| self.0[*one][*other] == 0);
        unmet.map(|(one, other)| [FEATURES[one], FEATURES[other]]).collect()
    }
}

/// The ways in which intents must have met an upgrade or a restore.
pub(crate) fn crossings() -> impl Iterator<Item = String> {
    let phases = [Phase::Held, Phase::Allowed, Phase::Claimed, Phase::InDoubt].into_iter();
    let open = phases.flat_map(|phase| ["upgrade", "restore"].map(|one| crossing(phase, one)));
    open.chain(["upgrade", "restore"].map(running_undo)).chain([LOST.into()])
}

fn running_undo(feature: &str) -> String {
    format!("running undos at the {feature}")
}

fn crossing(phase: Phase, feature: &str) -> String {
    format!("{phase:?} at the {feature}")
}

fn compatible_pairs() -> impl Iterator<Item = (usize, usize)> {
    let all = (0..FEATURES.len()).flat_map(|one| (0..one).map(move |other| (one, other)));
    all.filter(|(one, other)| is_compatible(FEATURES[*one], FEATURES[*other]))
}

fn is_compatible(one: &str, other: &str) -> bool {
    !INCOMPATIBLE.iter().any(|(first, rest)| {
        (*first == one && rest.contains(&other)) || (*first == other && rest.contains(&one))
    })
}

impl fmt::Display for Pairs {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(f, "Each feature names its row and the column below its name. A cell has the")?;
        writeln!(f, "number of digits in the count of intents (`!` none, `-` incompatible).")?;
        for (row, feature) in FEATURES.iter().enumerate() {
            for (count, other) in self.0[row][..row].iter().zip(FEATURES) {
                match count.checked_ilog10() {
                    Some(power) => write!(f, "{} ", power + 1)?,
                    None if is_compatible(feature, other) => write!(f, "! ")?,
                    None => write!(f, "- ")?,
                }
            }
            writeln!(f, "{feature}")?;
        }
        let all = compatible_pairs().count();
        write!(f, "{} of {all} compatible pairs have met.", all - self.missing().len())
    }
}
