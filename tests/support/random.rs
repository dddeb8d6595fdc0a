//! Random choices for generated tests. The same seed gives the same choices on every machine.
//!
//! An update of `fastrand` may change the sequence, so a regression test must not depend on a
//! particular seed.

use crate::support::repo::env_number;

/// Returns the seed of the first generated case. The nightly run changes it.
pub(crate) fn first_seed() -> u64 {
    env_number("LEEWARD_FIRST_SEED").unwrap_or(0)
}

/// A seeded random number generator.
pub(crate) struct Random(fastrand::Rng);

impl Random {
    pub(crate) fn new(seed: u64) -> Self {
        Self(fastrand::Rng::with_seed(seed))
    }

    /// Returns a number in `0..end`, or 0 if that range is empty.
    pub(crate) fn below(&mut self, end: usize) -> usize {
        // `Rng::usize` would make the sequence depend on the pointer width.
        let number = self.0.u64(..end.max(1) as u64);
        usize::try_from(number).expect("the number is less than a usize")
    }

    /// Returns true with a probability of `1 / n`.
    pub(crate) fn one_in(&mut self, n: usize) -> bool {
        self.below(n) == 0
    }

    /// Returns one of `choices`. List a choice several times to make it more likely.
    pub(crate) fn pick<T: Copy>(&mut self, choices: &[T]) -> T {
        choices[self.below(choices.len())]
    }

    pub(crate) fn shuffle<T>(&mut self, items: &mut [T]) {
        for index in (1..items.len()).rev() {
            items.swap(index, self.below(index + 1));
        }
    }

    pub(crate) fn bytes(&mut self, length: usize) -> Vec<u8> {
        (0..length).map(|_| self.0.u8(..)).collect()
    }
}
