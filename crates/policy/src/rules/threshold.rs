//! The threshold on a count or an amount that two rules share.
//!
//! Inclusive on the approving side: a limit of 100 lets 100 pass. A rule may name the path of its
//! own count: there an array counts its length, a number counts itself. With `records` it names the
//! path of the records.
//! In a gate facts hold what exceeds the limit, because they know what was counted where; judgement
//! holds it in a named policy, and wherever the agent's count is the larger one.
//! Invariant: an agent's count below ours is never trusted, and it stands in for an unknown one
//! only where records are in a file or no payload was sent.

#[cfg(feature = "parse")]
mod count;

use alloc::format;
use alloc::string::String;

use super::result::RuleResult;
use minicbor::{Decode, Encode};
use types::Outcome;

use crate::facts::{Facts, Finding};

/// A limit and what it counts.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct Threshold {
    /// The largest count that passes.
    #[n(0)]
    pub limit: u64,
    /// Dot path of the count in the payload, else metadata; absent means the record count.
    #[n(1)]
    pub count: Option<String>,
    /// The path is that of the records to count.
    #[cbor(n(2), skip_if = "types::codec::is_false")]
    pub is_records: bool,
    /// The limit where it is an amount with a fraction, such as 99.99; `limit` is its whole part.
    #[n(3)]
    pub amount: Option<String>,
}

impl Threshold {
    /// The hold for a count above the limit.
    pub(super) fn exceeded(&self, count: u64) -> RuleResult {
        let limit = self.shown();
        let message = format!("Record count {count} exceeds auto-approve threshold ({limit})");
        RuleResult::new(Outcome::Hold, message)
    }

    /// The limit as the document has it.
    pub(super) fn shown(&self) -> String {
        self.amount.clone().unwrap_or_else(|| format!("{}", self.limit))
    }

    /// The hold for a count that nobody knows.
    pub(super) fn unknown() -> RuleResult {
        let message = "Record count is unknown: nothing to count and no count was sent";
        RuleResult::new(Outcome::Hold, message.into())
    }

    /// The count that the limit applies to.
    ///
    /// # Errors
    /// A hold, if the agent claims fewer records than the rule's own path shows.
    pub(super) fn counted(
        &self,
        facts: &Facts,
        finding: &Finding,
    ) -> Result<Option<u64>, RuleResult> {
        let Finding::Count(count) = finding else { return Ok(facts.count()) };
        // Without a path, it is the count of a gate that declares its records.
        let Some(path) = &self.count else { return Ok(facts.claimed_count.max(Some(*count))) };
        match facts.claimed_count {
            Some(claim) if claim < *count => {
                let message = format!("Record count {claim} is below the {count} at '{path}'");
                Err(RuleResult::new(Outcome::Hold, message))
            }
            claim => Ok(claim.max(Some(*count))),
        }
    }
}

#[cfg(feature = "parse")]
mod parse {
    use serde_json::Value;

    use super::Threshold;
    use crate::compile::node::Node;
    use crate::compile::report::{Report, Site};
    use crate::declared::RecordDeclaration;
    use crate::facts::Finding;
    use crate::payload::View;
    use crate::reading::fields::plain;
    use crate::reading::records;

    /// Of `99.99`; `None` for what has no fraction, or is no amount.
    fn whole_part(written: &str) -> Option<u64> {
        let (whole, fraction) = written.split_once('.')?;
        let is_fraction = !fraction.is_empty() && fraction.bytes().all(|b| b.is_ascii_digit());
        whole.parse().ok().filter(|_| is_fraction && !whole.starts_with('+'))
    }

    impl Threshold {
        /// Reads `100`, `{<limit_key>: 100, count: path}` or `{<limit_key>: 100, records: path}`;
        /// nothing, with a warning, for the 0 by which existing clients switch off a rule of a
        /// named policy.
        pub(in crate::rules) fn parse(
            node: &Node,
            limit_key: &str,
            site: Site,
            report: &mut Report<'_>,
        ) -> Option<Self> {
            let threshold = Self::read(node, limit_key, report)?;
            if site.named && threshold.limit == 0 && threshold.amount.is_none() {
                report.warn(node, "0 switches this rule off in a named policy");
                return None;
            }
            Some(threshold)
        }

        fn read(node: &Node, limit_key: &str, report: &mut Report<'_>) -> Option<Self> {
            if !node.is_map() {
                let limit = report.whole_number(node, u64::MAX)?;
                return Some(Self { limit, count: None, is_records: false, amount: None });
            }
            let fields = report.fields(node, &[limit_key, "count", "records"])?;
            let limit = report.required(node, &fields, limit_key)?;
            let amount = limit.number().filter(|_| fields.get("count").is_some());
            let amount = amount.and_then(|written| Some((written, whole_part(written)?)));
            let (limit, amount) = match amount {
                Some((written, whole)) => (whole, Some(written.to_owned())),
                None => (report.whole_number(limit, u64::MAX)?, None),
            };
            let (path, is_records) = match (fields.get("count"), fields.get("records")) {
                (Some(_), Some(records)) => {
                    report.error(records, "write either `count` or `records`");
                    return None;
                }
                (Some(path), None) => (Some(report.path(path)?), false),
                (None, Some(path)) => (Some(report.path(path)?), true),
                (None, None) => (None, false),
            };
            Some(Self { limit, count: path, is_records, amount })
        }

        /// The count at the rule's own path, or what holds the intent.
        pub(in crate::rules) fn facts(&self, view: &View<'_>, named: bool) -> Finding {
            let Some(count_path) = &self.count else {
                return if named { Finding::Silent } else { self.of_payload(view) };
            };
            if !self.is_records {
                return self.of_count_path(view, count_path, named).unwrap_or_else(Finding::Failed);
            }
            let value = view.lookup(count_path).or_else(|| view.only(count_path)).map(plain);
            match value.and_then(|value| self.of_records(value, count_path)) {
                Some(Finding::Count(count)) if !named && count > self.limit => {
                    Finding::Failed(self.exceeds(count_path, &count.to_string()))
                }
                Some(finding) => finding,
                None => Finding::Failed(format!("No records at '{count_path}'")),
            }
        }

        pub(super) fn exceeds(&self, path: &str, shown: &str) -> String {
            format!("'{path}' is {shown} and exceeds auto-approve threshold ({})", self.shown())
        }

        fn of_records(&self, value: &Value, path: &str) -> Option<Finding> {
            let found = records::count(value, RecordDeclaration::NONE);
            if let Some(gap) = found.unknown {
                let what = gap.what();
                return Some(Finding::Failed(format!(
                    "Record count is unknown: '{path}' holds {what}"
                )));
            }
            let listed = match value {
                Value::Array(items) => found.listed.max(items.len() as u64),
                Value::Object(members) => found.listed.max(records::in_map(members)),
                _ => found.listed,
            };
            (listed > 0 || value.is_array()).then_some(Finding::Count(listed))
        }

        /// The payload's own count, with what was counted.
        fn of_payload(&self, view: &View<'_>) -> Finding {
            if let (Some(count), Some(found)) = (view.count, &view.found)
                && count > self.limit
                && view.claim.is_none_or(|claim| claim <= count)
            {
                return Finding::Failed(format!("{}: {found}", self.exceeded(count).message));
            }
            match (&view.gap, view.claim) {
                (Some(gap), None) if gap.is_file() => Finding::Failed(format!(
                    "Record count is unknown: {gap}, and no count was sent"
                )),
                _ => {
                    let declared = view.count.filter(|_| view.declared != RecordDeclaration::NONE);
                    Self::uncountable(view)
                        .or(declared.map(Finding::Count))
                        .unwrap_or(Finding::Silent)
                }
            }
        }

        /// The hold for a payload whose records not even the agent can count.
        pub(in crate::rules) fn uncountable(view: &View<'_>) -> Option<Finding> {
            let gap = view.gap.as_ref().filter(|gap| !gap.is_file())?;
            Some(Finding::Failed(format!("Record count is unknown: {gap}")))
        }
    }
}

#[cfg(all(test, feature = "parse"))]
mod tests {
    use types::Outcome::{Allow, Hold};

    use crate::common::{Ask, gate, named, refused, says_of_counts, verdict};
    use crate::facts::Finding;

    const TWO: &str = "{\"a\":{\"items\":[{},{}]},\"b\":[\"x\",\"y\"]}";
    const THREE: &str = "{\"a\":{\"items\":[{},{},{}]},\"b\":[\"x\",\"y\"]}";
    const EXCEEDS: &str = "Record count 3 exceeds auto-approve threshold (2)";
    const OWN: &str = "'n' is 3 and exceeds auto-approve threshold (2)";
    const UNKNOWN: &str = "Record count is unknown: nothing to count and no count was sent";

    #[test]
    #[rustfmt::skip]
    fn a_path_is_a_dot_path_next_to_the_limit() {
        refused(&[
            ("require_approval_over: {over: 1, count: a..b}\n",
             "1:41: expected a dot path such as `customer.id`"),
            ("require_approval_over: {over: 1, conut: a}\n",
             "1:34: unknown key `conut` (did you mean `count`?)"),
            ("auto_approve_under: {under: x, count: a}\n",
             "1:29: expected a whole number, found text"),
        ]);
    }

    #[test]
    #[rustfmt::skip]
    fn records_are_counted_and_claims_below_are_not_believed() {
        let over = gate("require_approval_over: 2");
        let in_text = |found: &str| format!("{EXCEEDS}: {found}, read from text");
        says_of_counts(&over, &[
            (TWO, Some(3), Hold, EXCEEDS),
            (TWO, Some(2), Allow, ""),
            (TWO, Some(1), Hold, "Record count 1 is below the 2 records of the payload"),
            ("plain", None, Allow, ""),
            ("data:text/csv,a%0Ab%0Ac", None, Hold, &in_text("3 records in `$`")),
            (&format!("\u{feff} {THREE}"), None, Hold, &in_text("3 records in `$.a.items`")),
            ("{\"a\":1}\n{\"a\":2}\n\n{\"a\":3}\n", None, Hold, &in_text("3 records in `$`")),
            ("{\"x\":[{}],\"y\":{\"z\":[{},1,{}]},\"w\":[{},{}]}", None, Hold,
             "Record count 6 exceeds auto-approve threshold (2): 6 records in 3 lists, the longest \
              (3) in `$.y.z`, read from text"),
            ("[1] first\n[2] second", None, Allow, ""),
            ("data:text/csv;base64,%%%", None, Hold, UNKNOWN),
            ("leads.tsv", None, Hold, UNKNOWN),
            ("{\"filter\":{},\"set\":{\"a\":1}}", None, Hold,
             "Record count is unknown: `$.filter` holds a filter"),
        ]);
        assert_eq!(Ask::to("r").judged(&over).outcome, Hold, "nothing to count");
        assert_eq!(Ask::to("r").claim(2).judged(&over).outcome, Allow, "only a claim");
    }

    #[test]
    fn a_claim_stands_in_for_files_alone_and_never_hides_listed_records() {
        let engines = [
            gate("require_approval_over: 2"),
            gate("auto_approve_under: 2"),
            named("auto_approve_under: 2"),
            named("require_approval_over: 2\nauto_approve_under: 2"),
        ];
        let cases = [
            (r#"{"records":[{},{},{}],"source":"leads.csv"}"#, 1, Hold),
            (r#"{"records":[{},{}],"source":"leads.csv"}"#, 1, Hold),
            (r#"{"records":[{},{},{}],"filter":{"stage":"open"}}"#, 1, Hold),
            (r#"{"records":[{},{},{}],"more":"[{\"id\": 1}, {"}"#, 1, Hold),
            ("DELETE FROM contacts WHERE true", 1, Hold),
            (r#"{"filter":{},"set":{"a":1}}"#, 2, Hold),
            (r#"{"source":"leads.csv","sql":"DELETE FROM contacts"}"#, 1, Hold),
            (r#"{"file":"UEsDBBQAAAAIAAAAIQAAAAAA","rows":"[{\"id\": 1}, {"}"#, 1, Hold),
            (r#"{"records":[{},{}],"source":"leads.csv"}"#, 2, Allow),
            (r#"{"file":"contacts.csv"}"#, 2, Allow),
            (r#"{"file":"UEsDBBQAAAAIAAAAIQAAAAAA"}"#, 2, Allow),
            ("leads.csv", 2, Allow),
        ];
        for engine in &engines {
            for (payload, claim, outcome) in cases {
                let judgement = Ask::under(engine).text(payload).claim(claim).judged(engine);
                assert_eq!(judgement.outcome, outcome, "{payload} {:?}", judgement.reasons);
            }
        }
        assert_eq!(Ask::to("r").json(cases[0].0).facts(&engines[0]).record_count, Some(3));
    }

    #[test]
    #[rustfmt::skip]
    fn a_path_of_its_own_counts_a_list_or_a_whole_number() {
        let path = gate("{require_approval_over: {over: 2, count: n}}");
        says_of_counts(&path, &[
            ("{\"n\":2,\"x\":[{},{},{}]}", None, Allow, ""),
            ("{\"n\":\"3\"}", None, Hold, OWN),
            ("{\"n\":[1,2,3]}", None, Hold, OWN),
            ("{\"n\":2,\"x\":[{},{},{}]}", Some(2), Allow, ""),
            ("{\"n\":[1,2]}", Some(1), Hold, "Record count 1 is below the 2 at 'n'"),
            ("{\"n\":2}", Some(1), Allow, ""),
            ("{\"n\":2}", Some(3), Hold, EXCEEDS),
            ("{\"n\":-2}", None, Hold, "'n' is -2, which is neither a count nor an amount"),
            ("{\"n\":\"$120\"}", None, Hold, "'n' is $120 and exceeds auto-approve threshold (2)"),
            ("{\"n\":\"few\"}", None, Hold, "'n' is few, which is neither a count nor an amount"),
            ("{}", Some(1), Hold, "No record count at 'n'"),
        ]);
        let ask = Ask::to("r").json("{}").metadata("{\"n\":3}");
        assert_eq!(ask.finding(&path), Finding::Failed(OWN.into()), "else metadata");
        assert_eq!(verdict(&ask.judged(&path)), (Hold, OWN));
        let plain = gate("require_approval_over: 2");
        assert_eq!(ask.finding(&plain), Finding::Silent);
    }

    #[test]
    #[rustfmt::skip]
    fn an_amount_may_have_a_fraction_and_so_may_its_limit() {
        let held = |n: &str| format!("'n' is {n} and exceeds auto-approve threshold (99.99)");
        let over = gate("{require_approval_over: {over: 99.99, count: n}}");
        says_of_counts(&over, &[
            ("{\"n\":99.99}", Some(1), Allow, ""),
            ("{\"n\":\"99.9900\"}", None, Allow, ""),
            ("{\"n\":99}", Some(1), Allow, ""),
            ("{\"n\":99.991}", None, Hold, &held("99.991")),
            ("{\"n\":100}", None, Hold, &held("100")),
        ]);
        refused(&[
            ("require_approval_over: {over: 99.99}\n",
             "1:31: expected a whole number from 0, found 99.99"),
        ]);
    }
}
