//! Runs histories against the gate and the model together, and reports the ones that fail.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write as _;

use ledger::query::MapState;
use tokio::runtime::{Builder, Runtime};

use crate::coverage::{Meetings, Pairs};
use crate::generate::{self, Dice, Steps};
use crate::model::{Model, Violation};
use crate::scenario::{History, Name, Phase, Policy, Step};
use crate::shrink::shrink;
use crate::system::{Entry, Snapshot, System};

/// Consecutive seeds share a policy, which is compiled once.
const SEEDS_PER_POLICY: u64 = LENGTHS.len() as u64;
/// Short histories are cheap, but some states are only reached by long ones.
const LENGTHS: [usize; 5] = [8, 8, 10, 12, 26];

pub(crate) struct Campaign {
    level: u32,
    runtime: Runtime,
    empty: Snapshot,
    /// The same with the policy that was used last.
    prepared: Snapshot,
    /// The first seed and history that showed each violation.
    pub(crate) failures: BTreeMap<Violation, (u64, History)>,
    pub(crate) pairs: Pairs,
    pub(crate) kinds: BTreeSet<&'static str>,
    pub(crate) page_states: BTreeSet<String>,
    /// How many intents were allowed in each of the rare ways.
    pub(crate) rare_releases: BTreeMap<&'static str, usize>,
}

/// The log of a history, with the rows before and after it.
pub(crate) struct Recording {
    pub(crate) before: MapState,
    pub(crate) entries: Vec<Entry>,
    pub(crate) after: MapState,
}

/// One history in progress.
struct Run {
    system: System,
    model: Model,
    meetings: Meetings,
}

impl Campaign {
    pub(crate) fn at_level(level: u32) -> Self {
        // With a paused clock, no deadline of the gate can pass because the machine is busy.
        let runtime = Builder::new_current_thread().enable_time().start_paused(true).build();
        let runtime = runtime.expect("the runtime starts");
        let empty = runtime.block_on(Snapshot::new(level));
        Self {
            level,
            runtime,
            prepared: empty.clone(),
            empty,
            failures: BTreeMap::new(),
            pairs: Pairs::default(),
            kinds: BTreeSet::new(),
            page_states: BTreeSet::new(),
            rare_releases: BTreeMap::new(),
        }
    }

    /// Generates and checks the history of a seed.
    pub(crate) fn run(&mut self, seed: u64) {
        let _named = NameOnPanic(seed);
        let (policy, main) =
            generate::policy(&mut Dice::new(!(seed / SEEDS_PER_POLICY)), self.level);
        let mut generator = Steps::new(Dice::new(seed), main, self.level);
        let (mut run, mut steps) = (self.start(&policy), Vec::new());
        let length = LENGTHS[usize::try_from(seed % SEEDS_PER_POLICY).unwrap()];
        while steps.len() < length || generator.is_in_sequence() {
            let step = generator.next(&run.model);
            let checked = self.step(&mut run, &step);
            steps.push(step);
            if let Err(violation) = checked {
                self.failures.entry(violation).or_insert((seed, History { policy, steps }));
                break;
            }
        }
        self.pairs.add(&run.meetings);
        self.kinds.extend(run.system.kinds());
        for (name, intent) in &run.model.intents {
            for (way, was_taken) in intent.rare_releases() {
                *self.rare_releases.entry(way).or_default() += usize::from(was_taken);
            }
            self.page_states.extend(run.system.page_states(*name));
        }
    }

    /// Adds what another campaign has found.
    pub(crate) fn merge(&mut self, other: Self) {
        for (violation, example) in other.failures {
            self.failures.entry(violation).or_insert(example);
        }
        self.pairs.merge(&other.pairs);
        self.kinds.extend(other.kinds);
        for (way, count) in other.rare_releases {
            *self.rare_releases.entry(way).or_default() += count;
        }
        self.page_states.extend(other.page_states);
    }

    /// Records a long history with pauses, in which keys, windows and links expire. Its last steps
    /// redact every other intent.
    pub(crate) fn record(&mut self, seed: u64) -> Recording {
        const DAY: u64 = 24 * 60 * 60;
        let (policy, main) = generate::policy(&mut Dice::new(!(seed / 2)), self.level);
        let (mut generator, mut run) =
            (Steps::new(Dice::new(seed), main, self.level), self.start(&policy));
        let before = run.system.rows();
        let pause = [60, DAY, 8 * DAY, 30 * DAY, 90 * DAY][usize::try_from(seed % 5).unwrap()];
        for number in 0..45 {
            let step = if number == 25 { Step::Wait(pause) } else { generator.next(&run.model) };
            // The model knows no expiry that takes days, and cannot guide the generator after one.
            if self.step(&mut run, &step).is_err() {
                break;
            }
        }
        let redactions = run.model.intents.keys().step_by(2).map(|name| Step::Redact(*name));
        let wait = || [Step::Wait(91 * DAY)];
        for step in wait().into_iter().chain(redactions).chain(wait()) {
            self.runtime.block_on(run.system.perform(&step));
        }
        Recording { before, after: run.system.rows(), entries: run.system.into_entries() }
    }

    /// The phases in which a history leaves its intents.
    pub(crate) fn check(&mut self, history: &History) -> Result<Vec<Phase>, Violation> {
        let mut run = self.start(&history.policy);
        history.steps.iter().try_for_each(|step| self.step(&mut run, step))?;
        Ok(run.system.phases().map(|(_, phase)| phase).collect())
    }

    /// The shortest form of the history that showed a violation.
    pub(crate) fn shrunk(&mut self, violation: Violation) -> History {
        shrink(self.failures[&violation].1.clone(), |history| self.check(history) == Err(violation))
    }

    /// The policy and the steps of a history, with the phases that each step changed.
    pub(crate) fn explain(&mut self, history: &History) -> String {
        let (mut run, mut text) = (self.start(&history.policy), history.policy.to_string());
        for step in &history.steps {
            let before: Vec<(Name, Phase)> = run.system.phases().collect();
            let checked = self.step(&mut run, step);
            _ = writeln!(text, "{step:?}");
            for (name, phase) in run.system.phases() {
                if checked.is_err() || !before.contains(&(name, phase)) {
                    _ = writeln!(text, "    {name} is {phase:?} {:?}", run.system.reasons(name));
                }
            }
        }
        text
    }

    fn start(&mut self, policy: &Policy) -> Run {
        if self.prepared.policy != *policy {
            self.prepared = self.runtime.block_on(self.empty.with_policy(policy.clone()));
        }
        let (system, model) = (self.prepared.start(), Model::new(policy.clone()));
        Run { system, model, meetings: Meetings::default() }
    }

    fn step(&self, run: &mut Run, step: &Step) -> Result<(), Violation> {
        for event in self.runtime.block_on(run.system.perform(step)) {
            run.model.observe(&event)?;
            run.meetings.note(step, &event, &run.model);
        }
        run.system.phases().try_for_each(|(name, phase)| run.model.check_phase(name, phase))
    }
}

/// Prints the seed if the gate panics.
pub(crate) struct NameOnPanic(pub(crate) u64);

impl Drop for NameOnPanic {
    fn drop(&mut self) {
        if std::thread::panicking() {
            println!("seed {} panicked", self.0);
        }
    }
}
