//! Parses [`Destinations`] and extracts its facts.

use payloads::View;
use policy::facts::{Finding, Objection};
use policy::rules::Destinations;
use yaml_reader::{Node, Report};

pub(super) fn parse(node: &Node, report: &mut Report<'_>) -> Option<Destinations> {
    let allowed = report.text_list(node)?;
    Some(Destinations { allowed })
}

pub(super) fn facts(rule: &Destinations, view: &View<'_>) -> Finding {
    if rule.allowed.iter().any(|name| name == view.destination) {
        return Finding::Silent;
    }
    let allowed = rule.allowed.join(", ");
    let message =
        format!("Destination '{}' not in policy allowlist: [{allowed}]", view.destination);
    Finding::Found(Objection::saying(message))
}

#[cfg(test)]
mod tests {
    use policy::facts::Finding;
    use types::Outcome::{Allow, Block, Hold};

    use crate::common::{Ask, gate, named, refused, verdict};

    #[test]
    #[rustfmt::skip]
    fn names_are_a_list_of_texts() {
        refused(&[
            ("destinations: crm.contacts\n", "1:15: expected a list of texts, found text"),
            ("destinations: [a, [b]]\n", "1:19: expected text, found a list"),
        ]);
    }

    #[test]
    fn names_are_exact() {
        let in_gate = gate("destinations: [other, 'thi*']");
        let in_policy = named("destinations: [other, 'thi*']");
        let waits = "Awaiting review";
        let cases = [("r", false), ("other", true), ("Other", false), ("third", false)];
        for (destination, allowed) in cases {
            let message =
                format!("Destination '{destination}' not in policy allowlist: [other, thi*]");
            let ask = Ask::to(destination).text("text");
            let silent = ask.finding(&in_gate) == Finding::Silent;
            assert_eq!(silent, allowed, "{destination}");
            let expected = if allowed { (Allow, "") } else { (Block, message.as_str()) };
            assert_eq!(verdict(&ask.judged(&in_gate)), expected, "{destination}");
            let expected = if allowed { (Hold, waits) } else { (Block, message.as_str()) };
            assert_eq!(verdict(&ask.policy("p").judged(&in_policy)), expected, "{destination}");
        }
        let ask = Ask::to("r").text("text");
        let message = "Destination 'r' not in policy allowlist: [other, third]";
        assert_eq!(verdict(&ask.judged(&gate("destinations: [other, third]"))), (Block, message));
    }
}
