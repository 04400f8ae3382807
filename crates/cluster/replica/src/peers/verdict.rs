//! What a node concludes from the others' answers: whether its state differs.
//!
//! Pure. Invariant: a node takes itself out of service only when a majority of the voters differs
//! from it, or no majority can be equal any more.

/// What the states of the voters say about this node's.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Verdict {
    /// A majority has the same, or could still have.
    Same,
    /// A majority has another one.
    Differs,
    /// No majority has the same one, whatever the voters without an answer have.
    NoMajority,
}

/// Compares this node's hash with those of other voters after the same entry.
pub(crate) fn of_hashes<H: PartialEq>(own: &H, others: &[H], voters: usize) -> Verdict {
    let majority = voters / 2 + 1;
    let silent = voters.saturating_sub(1 + others.len());
    let having =
        |hash: &H| usize::from(hash == own) + others.iter().filter(|other| *other == hash).count();
    if others.iter().any(|other| other != own && having(other) >= majority) {
        return Verdict::Differs;
    }
    let most = others.iter().map(having).chain([having(own)]).max().unwrap_or(0);
    if most + silent < majority { Verdict::NoMajority } else { Verdict::Same }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    #[rustfmt::skip]
    fn the_minority_differs_and_without_a_majority_nobody_is_right() {
        use Verdict::{Differs, NoMajority, Same};
        let cases: [(u8, &[u8], usize, Verdict); 14] = [
            // own, others heard, voters
            (1, &[],           1, Same),
            (1, &[],           3, Same),
            (1, &[1],          3, Same),
            (1, &[2],          3, Same),       // the third decides
            (1, &[1, 2],       3, Same),
            (1, &[2, 2],       3, Differs),
            (1, &[2, 3],       3, NoMajority),
            (1, &[2],          2, NoMajority),
            (1, &[1],          2, Same),
            (1, &[2, 2],       5, Same),
            (1, &[2, 2, 2],    5, Differs),
            (1, &[2, 2, 1],    5, Same),       // one is silent
            (1, &[2, 2, 1, 3], 5, NoMajority),
            (1, &[2, 3, 4],    5, NoMajority),
        ];
        for (row, (own, others, voters, expected)) in cases.into_iter().enumerate() {
            assert_eq!(of_hashes(&own, others, voters), expected, "row {row}");
        }
    }
}
