//! Parses [`RequireApprovalOver`].

use policy::rules::RequireApprovalOver;
use yaml_reader::{Node, Report};

use super::threshold;
use crate::rules::Site;

pub(super) fn parse(
    node: &Node,
    site: Site,
    report: &mut Report<'_>,
) -> Option<RequireApprovalOver> {
    let threshold = threshold::parse(node, "over", site, report)?;
    Some(RequireApprovalOver { threshold })
}

#[cfg(test)]
mod tests {
    use types::Outcome::{Allow, Hold};

    use crate::common::{gate, named, refused, says_of_counts, warnings};

    const TWO: &str = "{\"a\":[{},{}]}";
    const THREE: &str = "{\"a\":[{},{},{}]}";
    const EXCEEDS: &str = "Record count 3 exceeds auto-approve threshold (2)";
    const FOUND: &str =
        "Record count 3 exceeds auto-approve threshold (2): 3 records in `$.a`, read from text";
    const UNKNOWN: &str = "Record count is unknown: nothing to count and no count was sent";

    #[test]
    #[rustfmt::skip]
    fn its_limit_is_a_whole_number() {
        refused(&[
            ("require_approval_over: many\n", "1:24: expected a whole number, found text"),
            ("require_approval_over: -1\n", "1:24: expected a whole number from 0, found -1"),
            ("require_approval_over: 1.5\n", "1:24: expected a whole number from 0, found 1.5"),
            ("require_approval_over: {count: n}\n", "1:24: `over` is missing"),
        ]);
    }

    #[test]
    fn in_a_gate_zero_is_a_threshold_and_an_unknown_count_holds() {
        let over = gate("require_approval_over: 2");
        says_of_counts(
            &over,
            &[
                (TWO, None, Allow, ""),
                (THREE, None, Hold, FOUND),
                ("leads.csv", None, Hold, UNKNOWN),
                ("leads.csv", Some(2), Allow, ""),
                ("leads.csv", Some(3), Hold, EXCEEDS),
            ],
        );
        let exceeds = "Record count 1 exceeds auto-approve threshold (0)";
        says_of_counts(&gate("require_approval_over: 0"), &[("plain", None, Hold, exceeds)]);
        let document = "gates: [{name: g, resource: r, policies: [{require_approval_over: 0}]}]";
        assert_eq!(warnings("g.yaml", document), Vec::<String>::new());
    }

    #[test]
    fn in_a_named_policy_zero_is_off_and_later_steps_hear_the_rest() {
        let waits = "Awaiting review";
        says_of_counts(
            &named("require_approval_over: 2"),
            &[
                (TWO, None, Hold, waits),
                (THREE, None, Hold, EXCEEDS),
                ("leads.csv", None, Hold, waits),
                ("leads.csv", Some(2), Hold, waits),
                ("leads.csv", Some(3), Hold, EXCEEDS),
            ],
        );
        let within = "Record count 9 is within auto-approve threshold (9)";
        let off = named("require_approval_over: 0");
        says_of_counts(&off, &[("x", Some(9), Hold, waits)]);
        let off = named("require_approval_over: 0\nauto_approve_under: 9");
        says_of_counts(&off, &[("x", Some(9), Allow, within)]);
        assert_eq!(
            warnings("p.yaml", "require_approval_over: 0"),
            ["p.yaml:1:24: 0 switches this rule off in a named policy"]
        );
    }
}
