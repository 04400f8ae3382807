//! Random policies and histories.
//!
//! Each policy and each history uses only a random subset of the features ("swarm testing"). Those
//! few then meet often, while a uniform mix would rarely get an intent past all of its rules.

mod operations;
mod policies;
mod steps;

use rand::rngs::Xoshiro256PlusPlus;
use rand::{RngExt as _, SeedableRng as _};

pub(crate) use operations::{Outline, first_level};
pub(crate) use policies::policy;
pub(crate) use steps::Steps;

/// The same seed gives the same choices on every platform.
pub(crate) struct Dice(Xoshiro256PlusPlus);

impl Dice {
    pub(crate) fn new(seed: u64) -> Self {
        Self(Xoshiro256PlusPlus::seed_from_u64(seed))
    }

    fn percent(&mut self, chance: usize) -> bool {
        self.below(100) < chance
    }

    fn below(&mut self, end: usize) -> usize {
        self.0.random_range(0..end)
    }

    fn pick<T: Copy>(&mut self, options: &[T]) -> T {
        options[self.below(options.len())]
    }

    fn pick_from<T: Copy>(&mut self, options: impl IntoIterator<Item = T>) -> Option<T> {
        let options = Vec::from_iter(options);
        (!options.is_empty()).then(|| self.pick(&options))
    }

    fn weighted<T: Copy>(&mut self, options: &[(usize, T)]) -> T {
        let mut point = self.below(options.iter().map(|(weight, _)| weight).sum());
        for (weight, option) in options {
            match point.checked_sub(*weight) {
                Some(rest) => point = rest,
                None => return *option,
            }
        }
        unreachable!("the point is below the sum of the weights")
    }
}
