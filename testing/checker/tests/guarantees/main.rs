//! Checks the guarantees of `docs/concepts/guarantees.md` on random policies and histories.
//!
//! ```text
//! generate --Step--> system (the real gate) --Event--> model --Violation--> shrink
//!                                           --Leaf---> qgate-verify --^
//! ```
//!
//! Start reading at `model/claim.rs`, which says when a write may run and when it must.
//! `docs/development/guarantees.md` explains how to run and extend the checker.
#![cfg(test)]

mod archive;
mod campaign;
mod corrections;
mod coverage;
mod ending;
mod generate;
mod inventory;
mod model;
mod regressions;
mod scenario;
mod shrink;
mod stored_logs;
mod system;

use std::num::ParseIntError;
use std::ops::Range;
use std::str::FromStr;
use std::sync::Mutex;
use std::sync::atomic::{AtomicU64, Ordering};
use std::thread;

use types::levels::FEATURE_LEVEL;

use campaign::Campaign;
use scenario::History;
use types::Feature;

/// Enough histories to find most faults of an edit.
const QUICK_CAMPAIGN: u64 = 200;
/// Enough histories to produce every kind of rule and command.
const SHORT_CAMPAIGN: u64 = 2_000;
/// Enough histories for every compatible pair of features to meet.
const LONG_CAMPAIGN: u64 = 100_000;
/// The seeds that a thread takes at a time. So few keep all cores busy until a quick campaign ends.
const CHUNK: u64 = 10;

#[test]
fn random_histories_keep_the_guarantees() {
    let (first, histories) = (setting("FIRST_SEED", 0), history_count());
    println!("FIRST_SEED={first} HISTORIES={histories}");
    let mut campaign = run_on_all_cores(setting("LEVEL", FEATURE_LEVEL), first..first + histories);

    println!("{}", campaign.pairs);
    for (way, count) in &campaign.rare_releases {
        println!("{count} intents were allowed {way}.");
    }
    for (crossing, count) in &campaign.crossings {
        println!("{count} intents were {crossing}.");
    }
    for (violation, (seed, _)) in campaign.failures.clone() {
        let history = campaign.shrunk(violation);
        println!("\nseed {seed}: {violation}\n{}", campaign.explain(&history));
    }
    assert!(campaign.failures.is_empty(), "repeat a history with FIRST_SEED=<seed> HISTORIES=1");

    let opened: Vec<String> =
        serde_json::from_str(include_str!("../../../../tests/browser/states.json")).unwrap();
    campaign.page_states.retain(|state| !opened.contains(state));
    assert!(campaign.page_states.is_empty(), "no browser test opens {:?}", campaign.page_states);
    if histories >= SHORT_CAMPAIGN {
        for kind in [inventory::GENERATED_RULES, inventory::GENERATED_COMMANDS].concat() {
            assert!(campaign.kinds.contains(kind), "{kind} was never generated");
        }
        for (way, count) in &campaign.rare_releases {
            assert!(*count > 0, "no intent was allowed {way}");
        }
        for crossing in coverage::crossings() {
            assert!(campaign.crossings.contains_key(&crossing), "no intents were {crossing}");
        }
    }
    if histories >= LONG_CAMPAIGN {
        assert!(campaign.pairs.missing().is_empty(), "never met: {:?}", campaign.pairs.missing());
    }
}

/// Runs the histories of some seeds.
fn run_on_all_cores(level: u32, seeds: Range<u64>) -> Campaign {
    let (all, next) = (Mutex::new((Campaign::at_level(level), 0)), AtomicU64::new(seeds.start));
    let work = || {
        loop {
            let first = next.fetch_add(CHUNK, Ordering::Relaxed);
            if first >= seeds.end {
                return;
            }
            let (mut part, end) = (Campaign::at_level(level), seeds.end.min(first + CHUNK));
            (first..end).for_each(|seed| part.run(seed));
            let (campaign, done) = &mut *all.lock().unwrap();
            for (violation, (seed, _)) in &part.failures {
                println!("seed {seed}: {violation}");
            }
            campaign.merge(part);
            *done += end - first;
            if *done % SHORT_CAMPAIGN == 0 {
                println!("{done} histories, {} kinds of violation", campaign.failures.len());
            }
        }
    };
    thread::scope(|scope| {
        for _ in 0..thread::available_parallelism().map_or(1, usize::from) {
            scope.spawn(work);
        }
    });
    all.into_inner().unwrap().0
}

/// The ledger's old rules never change, so their faults keep proving that the checker can fail.
#[test]
fn known_faults_of_level_15_are_found_and_shrunk() {
    let faults = [
        "a standing approval lowered the quorum",
        "a write ran although a looked-up value changed after its approval",
        "an intent went ahead although a blocking rule could not be evaluated",
        "a write relied on a look-up from before the previous write in its queue",
    ];
    find_and_shrink(Feature::ReleaseChecks.level() - 1, &faults);
}

#[test]
fn known_faults_of_level_17_are_found_and_shrunk() {
    let faults = ["nobody was told that nobody can approve"];
    find_and_shrink(Feature::Announcements.level() - 1, &faults);
}

fn find_and_shrink(level: u32, faults: &[&str]) {
    let mut campaign = Campaign::at_level(level);
    let mut seeds = (setting("FIRST_SEED", 0)..).take(20_000);
    for &fault in faults {
        let violation = loop {
            match campaign.failures.keys().find(|found| found.what == fault) {
                Some(violation) => break *violation,
                None => campaign.run(seeds.next().unwrap_or_else(|| panic!("not found: {fault}"))),
            }
        };
        let (seed, history) = (campaign.failures[&violation].0, campaign.shrunk(violation));
        println!("seed {seed}: {violation}\n{}", campaign.explain(&history));
        assert!(history.steps.len() <= 12, "the history did not shrink");
        assert_eq!(campaign.check(&History { level: FEATURE_LEVEL, ..history }).err(), None);
    }
}

fn history_count() -> u64 {
    let is_long = std::env::var_os("QGATE_LONG").is_some_and(|value| !value.is_empty());
    setting("HISTORIES", if is_long { SHORT_CAMPAIGN } else { QUICK_CAMPAIGN })
}

fn setting<T: FromStr<Err = ParseIntError>>(name: &str, default: T) -> T {
    std::env::var(name).map_or(default, |text| text.parse().expect("a whole number"))
}
