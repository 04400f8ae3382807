//! Runs histories against the gate and the model together, and reports the ones that fail.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write as _;

use ledger::forms::audit::Leaf;
use ledger::query::MapState;
use tokio::runtime::{Builder, Runtime};
use types::Feature;
use types::levels::FEATURE_LEVEL;
use verify::LogChecker;

use crate::coverage::{Meetings, Pairs};
use crate::ending::{self, Play};
use crate::generate::{self, Dice, Outline, Steps};
use crate::model::{Model, Violation};
use crate::scenario::{Bank, Event, History, Name, Operation, Phase, Policy, Step};
use crate::shrink::shrink;
use crate::system::{Entry, Position, Snapshot, System};

/// Consecutive seeds share a policy, which is compiled once.
const SEEDS_PER_POLICY: u64 = LENGTHS.len() as u64;
/// Short histories are cheap, but some states are only reached by long ones.
const LENGTHS: [usize; 5] = [8, 8, 10, 12, 26];

pub(crate) struct Campaign {
    level: u32,
    runtime: Runtime,
    /// A new cluster for each feature level that was needed.
    empty: BTreeMap<u32, Snapshot>,
    /// One of them, with the policy that was used last.
    prepared: Option<(u32, Snapshot)>,
    /// The first seed and history that showed each violation.
    pub(crate) failures: BTreeMap<Violation, (u64, History)>,
    pub(crate) pairs: Pairs,
    pub(crate) kinds: BTreeSet<&'static str>,
    pub(crate) page_states: BTreeSet<String>,
    /// How many intents were allowed in each of the rare ways.
    pub(crate) rare_releases: BTreeMap<&'static str, usize>,
    /// How many intents were in each phase at an upgrade or a restore.
    pub(crate) crossings: BTreeMap<String, usize>,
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
    verifier: Verifier,
}

/// Plays the steps of a history, and describes them if it has a transcript.
struct Player<'p> {
    campaign: &'p Campaign,
    run: &'p mut Run,
    transcript: Option<String>,
}

/// The checks of `qgate-verify` on the audit log of a history.
struct Verifier {
    checker: LogChecker,
    leaves_taken: usize,
    fault: Option<verify::Fault>,
}

impl Campaign {
    pub(crate) fn at_level(level: u32) -> Self {
        // With a paused clock, no deadline of the gate can pass because the machine is busy.
        let runtime = Builder::new_current_thread().enable_time().start_paused(true).build();
        let runtime = runtime.expect("the runtime starts");
        Self {
            level,
            runtime,
            empty: BTreeMap::new(),
            prepared: None,
            failures: BTreeMap::new(),
            pairs: Pairs::default(),
            kinds: BTreeSet::new(),
            page_states: BTreeSet::new(),
            rare_releases: BTreeMap::new(),
            crossings: BTreeMap::new(),
        }
    }

    /// Generates and checks the history of a seed.
    pub(crate) fn run(&mut self, seed: u64) {
        let _named = NameOnPanic(seed);
        let mut dice = Dice::new(!(seed / SEEDS_PER_POLICY));
        let level = generate::first_level(&mut dice, self.level);
        let (policy, main) = generate::policy(&mut dice, level);
        let (mut run, mut steps) = (self.start(level, &policy), Vec::new());
        let length = LENGTHS[usize::try_from(seed % SEEDS_PER_POLICY).unwrap()];
        let mut outline = Outline::new(Dice::new(seed ^ (1 << 62)), length);
        if self.level == FEATURE_LEVEL {
            outline.add_operations(level);
        }
        let mut generator = Steps::new(Dice::new(seed), main, level);
        let mut checked = Ok(());
        while checked.is_ok()
            && let Some(step) = outline.next(&mut generator, &run.model)
        {
            checked = self.step(&mut run, &step);
            steps.push(step);
        }
        self.pairs.add(&run.meetings);
        for crossing in std::mem::take(&mut run.meetings.crossings) {
            *self.crossings.entry(crossing).or_default() += 1;
        }
        for (name, intent) in &run.model.intents {
            for (way, was_taken) in intent.rare_releases() {
                *self.rare_releases.entry(way).or_default() += usize::from(was_taken);
            }
            self.page_states.extend(run.system.page_states(*name));
        }
        if let Err(violation) = checked.and_then(|()| self.player(&mut run).finish()) {
            self.failures.entry(violation).or_insert((seed, History { level, policy, steps }));
        }
        self.kinds.extend(run.system.kinds());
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
        for (crossing, count) in other.crossings {
            *self.crossings.entry(crossing).or_default() += count;
        }
        self.page_states.extend(other.page_states);
    }

    /// Records a long history with pauses, in which keys, windows and links expire. Its last steps
    /// redact every other intent.
    pub(crate) fn record(&mut self, seed: u64) -> Recording {
        const DAY: u64 = 24 * 60 * 60;
        let (policy, main) = generate::policy(&mut Dice::new(!(seed / 2)), self.level);
        let (mut generator, mut run) =
            (Steps::new(Dice::new(seed), main, self.level), self.start(self.level, &policy));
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

    /// The phases in which a history leaves its intents before its ending.
    pub(crate) fn check(&mut self, history: &History) -> Result<Vec<Phase>, Violation> {
        let mut run = self.start(history.level, &history.policy);
        history.steps.iter().try_for_each(|step| self.step(&mut run, step))?;
        let phases = run.system.phases().map(|(_, phase)| phase).collect();
        self.player(&mut run).finish().map(|()| phases)
    }

    /// The shortest form of the history that showed a violation.
    pub(crate) fn shrunk(&mut self, violation: Violation) -> History {
        shrink(self.failures[&violation].1.clone(), |history| self.check(history) == Err(violation))
    }

    /// The policy and the steps of a history, with the phases that each step changed.
    pub(crate) fn explain(&mut self, history: &History) -> String {
        let mut run = self.start(history.level, &history.policy);
        let text = format!("# feature level {}\n{}", history.level, history.policy);
        let mut player = Player { transcript: Some(text), ..self.player(&mut run) };
        if history.steps.iter().all(|step| player.step(step).is_ok()) {
            player.note("# the ending");
            _ = player.finish();
        }
        let mut text = player.transcript.unwrap_or_default();
        if let Some(fault) = run.verifier.fault {
            _ = writeln!(text, "qgate-verify: {fault}");
        }
        text
    }

    fn player<'p>(&'p self, run: &'p mut Run) -> Player<'p> {
        Player { campaign: self, run, transcript: None }
    }

    fn start(&mut self, level: u32, policy: &Policy) -> Run {
        self.prepared.take_if(|(old_level, old)| (*old_level, &old.policy) != (level, policy));
        let (_, prepared) = self.prepared.get_or_insert_with(|| {
            let new = || self.runtime.block_on(Snapshot::new(level));
            let empty = self.empty.entry(level).or_insert_with(new);
            (level, self.runtime.block_on(empty.with_policy(policy.clone())))
        });
        let (system, model) = (prepared.start(), Model::new(policy.clone()));
        Run { system, model, meetings: Meetings::default(), verifier: Verifier::new() }
    }

    fn step(&self, run: &mut Run, step: &Step) -> Result<(), Violation> {
        for event in self.runtime.block_on(run.system.perform(step)) {
            run.model.observe(&event)?;
            run.meetings.note(step, &event, &run.model);
            if let Event::ClusterLost = event {
                run.verifier = Verifier::new();
            }
        }
        run.system.phases().try_for_each(|(name, phase)| run.model.check_phase(name, phase))?;
        run.verifier.check(run.system.audit_log())
    }
}

impl Player<'_> {
    /// Plays the ending. Levels before the last release have too many known faults for it.
    fn finish(&mut self) -> Result<(), Violation> {
        match self.campaign.level {
            FEATURE_LEVEL => self.step(&Step::Operate(Operation::Upgrade))?,
            level if Feature::PresentRules.is_on_at(level) => {}
            _ => return Ok(()),
        }
        ending::finish(self)
    }

    fn note(&mut self, line: impl std::fmt::Display) {
        if let Some(text) = &mut self.transcript {
            _ = writeln!(text, "{line}");
        }
    }
}

impl Play for Player<'_> {
    fn step(&mut self, step: &Step) -> Result<(), Violation> {
        if self.transcript.is_none() {
            return self.campaign.step(self.run, step);
        }
        let before: Vec<(Name, Phase)> = self.run.system.phases().collect();
        let checked = self.campaign.step(self.run, step);
        self.note(format_args!("{step:?}"));
        for (name, phase) in Vec::from_iter(self.run.system.phases()) {
            if checked.is_err() || !before.contains(&(name, phase)) {
                let reasons = self.run.system.reasons(name);
                self.note(format_args!("    {name} is {phase:?} {reasons:?}"));
            }
        }
        checked
    }

    fn bank(&self) -> Bank {
        self.run.model.bank
    }

    fn positions(&mut self) -> Result<Vec<Position>, Violation> {
        if self.run.system.needs_sweep() {
            self.step(&Step::Sweep)?;
        }
        let open = self.run.system.positions();
        for Position { name, waiting, .. } in &open {
            self.note(format_args!("    {name} waits for {waiting:?}"));
        }
        Ok(open)
    }

    fn admin_completes(&mut self, name: Name) -> bool {
        self.campaign.runtime.block_on(self.run.system.admin_completes(name))
    }
}

impl Verifier {
    fn new() -> Self {
        // No intent is older than the history, so its leaves count as a whole log.
        Self { checker: LogChecker::new(0), leaves_taken: 0, fault: None }
    }

    /// Checks the leaves that a log has gained.
    fn check(&mut self, log: &[Leaf]) -> Result<(), Violation> {
        self.fault = log[self.leaves_taken..].iter().find_map(|leaf| self.checker.take(leaf).err());
        self.leaves_taken = log.len();
        if self.fault.is_some() { Err(Violation::AUDIT_LOG) } else { Ok(()) }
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
