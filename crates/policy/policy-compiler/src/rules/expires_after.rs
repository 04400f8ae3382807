//! Parses [`ExpiresAfter`].

use policy::rules::ExpiresAfter;
use types::limits::EXPIRES_IN_MS_MAX;
use yaml_reader::{Node, Report};

pub(super) fn parse(node: &Node, report: &mut Report<'_>) -> Option<ExpiresAfter> {
    let after_ms = report.span(node, "the time", EXPIRES_IN_MS_MAX)?;
    Some(ExpiresAfter { after_ms })
}

#[cfg(test)]
mod tests {
    use policy::facts::Finding;
    use types::Outcome::{Allow, Hold};

    use crate::common::{Ask, engine, gate, named, refused};

    const HOUR_MS: u64 = 3_600_000;

    #[test]
    fn it_is_a_time_with_its_unit() {
        let expected = "the time is a duration in whole seconds, such as `30m`, `24h` or `7d`, at \
                        most 30d";
        for written in ["0m", "31d", "soon", "5", "1.5s", "1 month", "99999999999999999999d"] {
            let told = format!("1:16: {expected}");
            refused(&[(&format!("expires_after: '{written}'\n"), told.as_str())]);
        }
    }

    #[test]
    fn the_shortest_of_all_that_matched_counts_and_none_holds() {
        let hold = "{require_approval: always}";
        for (engine, outcome, hours) in [
            (gate("expires_after: 2h"), Allow, Some(2)),
            (gate(hold), Hold, None),
            (gate(&format!("expires_after: 2d, {hold}")), Hold, Some(48)),
            (gate(&format!("expires_after: 2h, {hold}, {{expires_after: 3h}}")), Hold, Some(2)),
            (gate(&format!("expires_after: 3h, {hold}, {{expires_after: 120m}}")), Hold, Some(2)),
            (named("expires_after: 3d"), Hold, Some(72)),
            (named("expires_after: 1 week"), Hold, Some(168)),
        ] {
            let judgement = Ask::under(&engine).claim(1).text("x").judged(&engine);
            let expected = (outcome, hours.map(|hours: u64| hours * HOUR_MS));
            assert_eq!((judgement.outcome, judgement.expires_after_ms), expected);
            assert!(judgement.reasons.iter().all(|reason| reason.rule != "expires_after"));
        }
        let gates = "gates: [{name: a, resource: r, policies: [{expires_after: 2h}]}, \
                     {name: b, resource: other, policies: [{expires_after: 1h}]}]";
        let engine = engine(&[("g.yaml", gates), ("p.yaml", "expires_after: 4h")]);
        assert_eq!(Ask::to("r").policy("p").judged(&engine).expires_after_ms, Some(2 * HOUR_MS));
        assert_eq!(Ask::to("r").finding(&engine), Finding::Silent);
    }
}
