//! Whether the voters are spread so that the cluster survives the loss of any one region.
//!
//! Pure. A cluster in a single region is not meant to survive that, so it gets no warning. A voter
//! without a region belongs to none.

use std::collections::BTreeMap;

use cluster_log::{Member, Warning};

/// A warning for each region without which the voters are no majority.
pub(crate) fn warnings(members: &[Member]) -> Vec<Warning> {
    let voters = members.iter().filter(|member| member.voter);
    let regions: Vec<&str> = voters.map(|member| member.region.as_str()).collect();
    let warning = |(region, count): (&str, usize)| Warning {
        code: "region_critical",
        is_only_advice: false,
        node: None,
        message: format!(
            "region {region} has {count} of {} voters, so its loss would leave no majority; add or \
             demote voters until each of at least three regions has fewer than half of them",
            regions.len()
        ),
    };
    critical(&regions).into_iter().map(warning).collect()
}

/// Those regions, with the number of their voters.
fn critical<'r>(regions: &[&'r str]) -> BTreeMap<&'r str, usize> {
    let mut counts = BTreeMap::new();
    for region in regions.iter().filter(|region| !region.is_empty()) {
        *counts.entry(*region).or_default() += 1;
    }
    let are_several = counts.len() > 1;
    counts.retain(|_, count| are_several && 2 * *count >= regions.len());
    counts
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_region_with_half_of_the_voters_is_critical_if_there_are_others() {
        let cases: [(&[&str], &[&str]); 10] = [
            // the regions of the voters, the critical ones
            (&["a", "a", "a"], &[]),
            (&["", "", ""], &[]),
            (&["a", "a", ""], &[]),
            (&["a", "b", "c"], &[]),
            (&["a", "b", ""], &[]),
            (&["a", "a", "b"], &["a"]),
            (&["a", "b"], &["a", "b"]),
            (&["a", "a", "b", "c"], &["a"]),
            (&["a", "a", "b", "b", "c"], &[]),
            (&["a", "b", "c", "c", "c"], &["c"]),
        ];
        for (regions, expected) in cases {
            assert_eq!(critical(regions).into_keys().collect::<Vec<_>>(), expected, "{regions:?}");
        }
    }
}
