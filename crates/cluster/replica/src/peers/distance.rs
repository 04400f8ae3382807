//! Whether the profile fits the latency to the other voters, by their round-trip times.
//!
//! Pure. An election time-out of less than ten round trips ends terms for no reason; one of a
//! hundred times as many leaves a cluster without a leader for longer than necessary. Invariant:
//! this changes nothing, it only reports.

use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;

use crate::config::Profile;

/// Samples of a node that are kept: ten seconds, two per second.
const LOOKS: usize = 20;

/// Fewer samples say nothing.
const LOOKS_MIN: usize = 8;

/// An election time-out must be at least this many round trips long.
const ROUND_TRIPS: u32 = 10;

/// A probe that takes this much longer than the shortest is slow.
const SLOWER_BY: Duration = Duration::from_millis(20);

/// After so many slow probes in a row, the link itself counts as slower.
const SLOW_PROBES_MAX: u8 = 4;

/// The shortest round trip of a link after one more probe, and the slow probes in a row. A link can
/// get a longer route without failing, and must then not pass for a near one for good.
pub(crate) fn after_probe(shortest: Duration, slow_probes: u8, probe: Duration) -> (Duration, u8) {
    if probe < shortest + SLOWER_BY {
        (shortest.min(probe), 0)
    } else if slow_probes + 1 < SLOW_PROBES_MAX {
        (shortest, slow_probes + 1)
    } else {
        (probe, 0)
    }
}

/// The longest round trip that a profile allows.
pub(crate) fn longest(profile: Profile) -> Duration {
    let (_, election_min_ms, _) = profile.times_ms();
    Duration::from_millis(election_min_ms) / ROUND_TRIPS
}

/// The longest round trip for which a profile is suggested in place of a more patient one. The
/// shortest time-outs need the most room, since a busy machine alone delays an answer that much.
fn suggested_up_to(profile: Profile) -> Duration {
    match profile {
        Profile::Lan => longest(profile) / 7,
        Profile::Continental | Profile::Regional | Profile::Global => longest(profile) * 3 / 4,
    }
}

/// How the profile does not fit.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub(crate) struct ProfileMismatch {
    /// Voters that are too far, with their round-trip times.
    pub(crate) too_far: BTreeMap<u64, Duration>,
    /// A profile with shorter time-outs that would fit all of them.
    pub(crate) could_be: Option<Profile>,
}

impl ProfileMismatch {
    /// The first profile whose time-outs are long enough, if any is.
    pub(crate) fn wanted(&self) -> Option<Profile> {
        let far = self.too_far.values().max()?;
        Profile::ALL.into_iter().find(|profile| longest(*profile) >= *far)
    }
}

/// Recent round-trip times to other voters.
#[derive(Default)]
pub(crate) struct Distances {
    seen: BTreeMap<u64, VecDeque<Duration>>,
    misfit: ProfileMismatch,
}

impl Distances {
    /// Adds a sample of all other voters; those that did not answer are left out.
    pub(crate) fn look(
        &mut self,
        profile: Profile,
        voters: &[(u64, Option<Duration>)],
    ) -> &ProfileMismatch {
        self.seen.retain(|node, _| voters.iter().any(|(voter, _)| voter == node));
        for (node, round_trip) in voters {
            let looks = self.seen.entry(*node).or_default();
            match round_trip {
                Some(round_trip) => looks.push_back(*round_trip),
                // Samples from before it stopped answering say nothing about later.
                None => looks.clear(),
            }
            if looks.len() > LOOKS {
                looks.pop_front();
            }
        }
        let usual: BTreeMap<u64, Duration> =
            self.seen.iter().filter_map(|(node, looks)| Some((*node, median(looks)?))).collect();
        let longest_here = longest(profile);
        let too_far: BTreeMap<u64, Duration> = usual
            .iter()
            .filter(|(node, usual)| {
                let was = self.misfit.too_far.contains_key(node);
                // Hysteresis at the limit.
                **usual > if was { longest_here * 4 / 5 } else { longest_here }
            })
            .map(|(node, usual)| (*node, *usual))
            .collect();
        let all_are_known = !voters.is_empty() && usual.len() == voters.len();
        let farthest = usual.values().max().filter(|_| all_are_known);
        let less = Profile::ALL.into_iter().filter(|less| *less < profile);
        let could_be = farthest
            .and_then(|farthest| less.into_iter().find(|less| *farthest <= suggested_up_to(*less)));
        self.misfit = ProfileMismatch { too_far, could_be };
        &self.misfit
    }

    pub(crate) fn misfit(&self) -> &ProfileMismatch {
        &self.misfit
    }
}

fn median(looks: &VecDeque<Duration>) -> Option<Duration> {
    let mut all: Vec<Duration> = looks.iter().copied().collect();
    if all.len() < LOOKS_MIN {
        return None;
    }
    all.sort_unstable();
    all.get(all.len() / 2).copied()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_shortest_round_trip_follows_a_slower_link_but_not_a_burst() {
        let cases: [(&[u64], u128); 4] = [
            // probes after one of 5 ms, the shortest round trip
            (&[9, 2, 20, 20, 20, 20], 2),
            (&[300, 300, 300, 5, 300], 5),
            (&[300, 300, 300, 310, 290], 290),
            (&[300, 300, 300, 300, 6], 6),
        ];
        for (probes, expected) in cases {
            let start = (Duration::from_millis(5), 0);
            let (shortest, _) = probes.iter().fold(start, |(shortest, slow), ms| {
                after_probe(shortest, slow, Duration::from_millis(*ms))
            });
            assert_eq!(shortest.as_millis(), expected, "{probes:?}");
        }
    }

    fn after(profile: Profile, looks: usize, voters: &[(u64, Option<u64>)]) -> ProfileMismatch {
        let mut distances = Distances::default();
        let micros = |us: &Option<u64>| us.map(Duration::from_micros);
        let voters: Vec<_> = voters.iter().map(|(node, us)| (*node, micros(us))).collect();
        for _ in 0..looks {
            distances.look(profile, &voters);
        }
        distances.misfit().clone()
    }

    #[test]
    #[rustfmt::skip]
    fn a_profile_fits_between_too_far_and_much_nearer() {
        use Profile::{Continental, Global, Lan, Regional};
        type Voters<'c> = &'c [(u64, Option<u64>)];
        type Case<'c> = (Profile, Voters<'c>, &'c [u64], Option<Profile>, Option<Profile>);
        let cases: [Case<'_>; 13] = [
            // profile, round trips in µs; too far, a longer one, a shorter one
            (Lan,      &[(2, Some(300))],                      &[],     None,           None),
            (Lan,      &[(2, Some(15_000)), (3, Some(1))],     &[],     None,           None),
            (Lan,      &[(2, Some(15_001)), (3, Some(1))],     &[2],    Some(Continental), None),
            (Continental, &[(2, Some(60_000))],                &[],     None,           None),
            (Continental, &[(2, Some(60_001))],                &[2],    Some(Regional), None),
            (Lan,      &[(2, Some(90_000)), (3, Some(201_000))], &[2, 3], Some(Global), None),
            (Regional, &[(2, Some(20_000)), (3, Some(46_000))], &[],    None,           None),
            (Regional, &[(2, Some(39_000))],                   &[],     None,   Some(Continental)),
            (Regional, &[(2, Some(2_000)), (3, Some(1_000))],  &[],     None,           Some(Lan)),
            (Global,   &[(2, Some(2_000)), (3, Some(1_000))],  &[],     None,           Some(Lan)),
            (Global,   &[(2, Some(2_000)), (3, Some(90_000))], &[],     None,      Some(Regional)),
            (Global,   &[(2, Some(2_000)), (3, None)],         &[],     None,           None),
            (Global,   &[],                                    &[],     None,           None),
        ];
        for (profile, voters, too_far, wanted, could_be) in cases {
            let found = after(profile, LOOKS_MIN, voters);
            assert_eq!(found.too_far.keys().copied().collect::<Vec<_>>(), too_far, "{voters:?}");
            assert_eq!((found.wanted(), found.could_be), (wanted, could_be), "{voters:?}");
            let early = after(profile, LOOKS_MIN - 1, voters);
            assert_eq!(early, ProfileMismatch::default(), "too few looks");
        }
        assert_eq!(after(Global, 9, &[(2, Some(600_000))]).wanted(), None, "nothing is so far");
    }

    #[test]
    fn at_the_edge_it_stays_what_it_was_and_silence_says_nothing() {
        let mut distances = Distances::default();
        let mut far = |us: Option<u64>| {
            let mut misfit = ProfileMismatch::default();
            for _ in 0..=LOOKS {
                let seen = [(2, us.map(Duration::from_micros))];
                misfit = distances.look(Profile::Lan, &seen).clone();
            }
            !misfit.too_far.is_empty()
        };
        let looks = [Some(14_000), Some(16_000), Some(14_000), Some(12_000), Some(14_000)];
        assert_eq!(looks.map(&mut far), [false, true, true, false, false]);
        assert!(far(Some(16_000)) && !far(None) && !far(Some(14_000)));
    }
}
