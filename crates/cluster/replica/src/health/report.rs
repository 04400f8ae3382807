//! The cluster in the log, in plain lines: who leads, who is silent, who is a member.
//!
//! Promise: each change is one line, and whatever stays wrong is repeated in one line a minute.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

use crate::shared::Core;

/// The polling interval.
const LOOK_EVERY: Duration = Duration::from_millis(200);

/// A shorter silence, or time without a leader, is not worth a line.
const WORTH_A_LINE: Duration = Duration::from_secs(2);

/// How often what is still wrong is repeated.
const REMIND_EVERY: Duration = Duration::from_secs(60);

/// The cluster at one moment.
#[derive(Debug, Clone, Default)]
struct View {
    /// With its term.
    leader: Option<(u64, u64)>,
    is_cut_off: bool,
    voters: Vec<u64>,
    learners: Vec<u64>,
    /// Members that do not answer: for how long, and the last error.
    silent: BTreeMap<u64, (Duration, String)>,
    /// Members that answer, but are not being replicated to.
    behind: Vec<u64>,
    /// The builds of other members that have answered.
    builds: BTreeMap<u64, String>,
}

/// A line of the log.
#[derive(Debug, PartialEq, Eq)]
enum Line {
    Info(String),
    Warning(String),
}

/// What was said so far. Times count from the start.
#[derive(Default)]
struct Reporter {
    leader: Option<(u64, u64)>,
    led_at: Duration,
    has_said_no_leader: bool,
    members: (Vec<u64>, Vec<u64>),
    silent: BTreeMap<u64, Duration>,
    behind: Vec<u64>,
    builds: BTreeMap<u64, String>,
    warned_at: Duration,
}

/// Runs until the node stops.
pub(crate) async fn run(core: Arc<Core>) {
    let (mut reporter, began) = (Reporter::default(), Instant::now());
    let mut stopping = core.stopping.subscribe();
    loop {
        for line in reporter.look(began.elapsed(), view(&core)) {
            match line {
                Line::Info(text) => tracing::info!("{text}"),
                Line::Warning(text) => tracing::warn!("{text}"),
            }
        }
        tokio::select! {
            _ = stopping.wait_for(|stopping| *stopping) => return,
            () = tokio::time::sleep(LOOK_EVERY) => {}
        }
    }
}

fn view(core: &Core) -> View {
    let (voters, own) = (core.voters(), core.config.node.0);
    let mut learners: Vec<u64> = core.other_members().into_keys().collect();
    learners.extend(core.address_of(own).map(|_| own));
    learners.retain(|node| !voters.contains(node));
    learners.sort_unstable();
    let leader = core.leader().map(|route| (route.leader, route.term));
    let mut view =
        View { leader, is_cut_off: core.is_cut_off(), voters, learners, ..View::default() };
    // Without a leader every node is behind, and one line says that.
    if leader.is_some() {
        view.behind = core.members_behind();
    }
    for (node, contact) in core.look.contacts.lock().iter() {
        if let Some(why) = &contact.failure {
            view.silent.insert(*node, (contact.at.elapsed(), why.clone()));
        }
        if let Some(seen) = &contact.seen {
            let version = seen.version.as_deref().unwrap_or("unknown");
            let build = format!("version {version}, feature level {}", seen.feature_level);
            view.builds.insert(*node, build);
        }
    }
    view
}

impl Reporter {
    fn look(&mut self, now: Duration, view: View) -> Vec<Line> {
        let mut lines = Vec::new();
        self.look_at_members(&view, &mut lines);
        let is_due = now.saturating_sub(self.warned_at) >= REMIND_EVERY;
        let mut wrong = Vec::new();
        for (node, (age, why)) in view.silent.iter().filter(|(_, (age, _))| *age >= WORTH_A_LINE) {
            if self.silent.insert(*node, *age).is_none() || is_due {
                wrong.push(format!("node {node} silent for {} s: {why}", age.as_secs()));
            }
        }
        for node in view.behind.iter().filter(|node| is_due || !self.behind.contains(node)) {
            wrong.push(format!("node {node} is behind"));
        }
        if view.leader.is_some() {
            let is_member = |node| view.voters.contains(node) || view.learners.contains(node);
            let answers = |node| is_member(node) && !view.silent.contains_key(node);
            for node in self.behind.iter().filter(|node| !view.behind.contains(node)) {
                if answers(node) {
                    lines.push(Line::Info(format!("node {node} has caught up")));
                }
            }
            self.behind = view.behind;
        }
        let leaderless = now.saturating_sub(self.led_at);
        if let Some((node, term)) = view.leader {
            if self.leader != view.leader || self.has_said_no_leader {
                lines.push(Line::Info(format!("node {node} leads, term {term}")));
            }
            (self.leader, self.led_at, self.has_said_no_leader) = (view.leader, now, false);
        } else if leaderless >= WORTH_A_LINE && (!self.has_said_no_leader || is_due) {
            let why = if view.is_cut_off { ": no majority of the voters answers" } else { "" };
            wrong.push(format!("no leader for {} s{why}", leaderless.as_secs()));
            self.has_said_no_leader = true;
        }
        if !wrong.is_empty() {
            lines.push(Line::Warning(wrong.join("; ")));
            // News does not put off the reminder of what was wrong before.
            let all = self.silent.len() + self.behind.len() + usize::from(self.has_said_no_leader);
            if is_due || wrong.len() == all {
                self.warned_at = now;
            }
        }
        self.builds = view.builds;
        self.members = (view.voters, view.learners);
        lines
    }

    fn look_at_members(&mut self, view: &View, lines: &mut Vec<Line>) {
        let View { voters, learners, .. } = view;
        if (voters, learners) != (&self.members.0, &self.members.1) {
            lines.push(Line::Info(format!("voters {voters:?}, learners {learners:?}")));
        }
        self.silent.retain(|node, age| {
            let is_silent = view.silent.contains_key(node);
            if !is_silent && (voters.contains(node) || learners.contains(node)) {
                let seconds = age.as_secs();
                lines.push(Line::Info(format!("node {node} answers again after {seconds} s")));
            }
            is_silent
        });
        for (node, build) in &view.builds {
            if self.builds.get(node) != Some(build) {
                lines.push(Line::Info(format!("node {node} runs {build}")));
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The lines of this many seconds, each with its second and `!` for a warning.
    fn lines(seconds: u64, view: impl Fn(u64) -> View) -> Vec<String> {
        let mut reporter = Reporter::default();
        let said = |second| {
            let lines = reporter.look(Duration::from_secs(second), view(second));
            lines.into_iter().map(move |line| match line {
                Line::Info(text) => format!("{second} {text}"),
                Line::Warning(text) => format!("{second}! {text}"),
            })
        };
        (0..seconds).flat_map(said).collect()
    }

    fn silent(second: u64, nodes: &[(u64, std::ops::Range<u64>)]) -> View {
        let down = nodes.iter().filter(|(_, during)| during.contains(&second));
        let silent = down.map(|(node, during)| {
            (*node, (Duration::from_secs(second - during.start), "refused".to_owned()))
        });
        View { voters: vec![1, 2, 3], silent: silent.collect(), ..View::default() }
    }

    #[test]
    fn a_node_that_is_down_is_one_line_a_minute() {
        let found = lines(300, |second| {
            let leader = if second < 10 { Some((1, 6)) } else { (second > 10).then_some((2, 7)) };
            View { leader, ..silent(second, &[(1, 10..150), (3, 200..202)]) }
        });
        let expected = [
            "0 voters [1, 2, 3], learners []",
            "0 node 1 leads, term 6",
            "11 node 2 leads, term 7",
            "12! node 1 silent for 2 s: refused",
            "72! node 1 silent for 62 s: refused",
            "132! node 1 silent for 122 s: refused",
            "150 node 1 answers again after 139 s",
        ];
        assert_eq!(found, expected);
    }

    #[test]
    fn a_node_that_is_behind_is_one_line_a_minute() {
        let found = lines(200, |second| {
            let behind = if (10..100).contains(&second) { vec![3] } else { Vec::new() };
            View { leader: Some((1, 6)), behind, ..silent(second, &[]) }
        });
        let expected = ["10! node 3 is behind", "70! node 3 is behind", "100 node 3 has caught up"];
        assert_eq!(found[2..], expected);
    }

    #[test]
    fn a_lost_majority_is_one_line_a_minute_too() {
        let found = lines(110, |second| {
            let is_cut_off = (30..100).contains(&second);
            let leader = (!is_cut_off).then_some((3, 4));
            let builds = BTreeMap::from([(1, if second < 100 { "a" } else { "b" }.to_owned())]);
            View { leader, is_cut_off, builds, ..silent(second, &[(1, 10..100), (2, 30..110)]) }
        });
        let expected = [
            "0 node 1 runs a",
            "0 node 3 leads, term 4",
            "12! node 1 silent for 2 s: refused",
            "31! no leader for 2 s: no majority of the voters answers",
            "32! node 2 silent for 2 s: refused",
            "72! node 1 silent for 62 s: refused; node 2 silent for 42 s: refused; no leader for \
             43 s: no majority of the voters answers",
            "100 node 1 answers again after 89 s",
            "100 node 1 runs b",
            "100 node 3 leads, term 4",
        ];
        assert_eq!(found[1..], expected);
    }
}
