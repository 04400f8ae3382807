//! Parses [`AutoApproveUnder`] and extracts its facts.

use payloads::View;
use policy::facts::Finding;
use policy::rules::AutoApproveUnder;
use yaml_reader::{Node, Report};

use super::threshold;
use crate::rules::Site;

pub(super) fn parse(node: &Node, site: Site, report: &mut Report<'_>) -> Option<AutoApproveUnder> {
    let threshold = threshold::parse(node, "under", site, report)?;
    Some(AutoApproveUnder { threshold })
}

pub(super) fn facts(rule: &AutoApproveUnder, view: &View<'_>, named: bool) -> Finding {
    // Judgement would allow by the claim.
    let is_by_claim = named && view.claim.is_some() && rule.threshold.count.is_none();
    let held = is_by_claim.then(|| threshold::uncountable(view)).flatten();
    held.unwrap_or_else(|| threshold::facts(&rule.threshold, view, named))
}

#[cfg(test)]
mod tests {
    use types::Outcome::{Allow, Hold};

    use crate::common::{gate, named, refused, says_of_counts, warnings};

    const TWO: &str = "{\"a\":[{},{}]}";
    const THREE: &str = "{\"a\":[{},{},{}]}";
    const FOUND: &str =
        "Record count 3 exceeds auto-approve threshold (2): 3 records in `$.a`, read from text";
    const UNKNOWN: &str = "Record count is unknown: nothing to count and no count was sent";
    const WAITS: &str = "Awaiting review";

    #[test]
    #[rustfmt::skip]
    fn its_limit_is_a_whole_number_called_under() {
        refused(&[
            ("auto_approve_under: many\n", "1:21: expected a whole number, found text"),
            ("auto_approve_under: {unter: 1}\n",
             "1:22: unknown key `unter` (did you mean `under`?)"),
            ("auto_approve_under: {count: n}\n", "1:21: `under` is missing"),
        ]);
    }

    #[test]
    fn in_a_gate_it_holds_above_and_is_silent_below() {
        says_of_counts(
            &gate("auto_approve_under: 2"),
            &[
                (TWO, None, Allow, ""),
                (THREE, None, Hold, FOUND),
                ("leads.csv", None, Hold, UNKNOWN),
            ],
        );
        let exceeds = "Record count 1 exceeds auto-approve threshold (0)";
        says_of_counts(&gate("auto_approve_under: 0"), &[("plain", None, Hold, exceeds)]);
        let document = "gates: [{name: g, resource: r, policies: [{auto_approve_under: 0}]}]";
        assert_eq!(warnings("g.yaml", document), Vec::<String>::new());
    }

    #[test]
    fn in_a_named_policy_it_allows_a_count_that_was_sent() {
        let within = "Record count 1 is within auto-approve threshold (1)";
        says_of_counts(
            &named("auto_approve_under: 1"),
            &[
                ("x", Some(1), Allow, within),
                ("x", Some(2), Hold, WAITS),
                ("x", None, Hold, WAITS),
                ("{}", None, Hold, WAITS),
                ("leads.csv", Some(1), Allow, within),
                ("leads.csv", None, Hold, WAITS),
            ],
        );
        says_of_counts(&named("auto_approve_under: 0"), &[("x", Some(1), Hold, WAITS)]);
        assert_eq!(
            warnings("p.yaml", "auto_approve_under: 0"),
            ["p.yaml:1:21: 0 switches this rule off in a named policy"]
        );
    }

    #[test]
    fn in_a_named_policy_a_path_of_its_own_needs_no_count_sent() {
        let within = "Record count 3 is within auto-approve threshold (3)";
        says_of_counts(
            &named("auto_approve_under: {under: 3, count: n}"),
            &[
                ("{\"n\":3}", None, Allow, within),
                ("{\"n\":4}", None, Hold, WAITS),
                ("{}", None, Hold, "No record count at 'n'"),
            ],
        );
    }
}
