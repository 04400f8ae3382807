//! Parses [`Threshold`] and extracts its facts.

mod count;

use payloads::View;
use payloads::reading::fields::plain;
use payloads::reading::records;
use policy::declared::RecordDeclaration;
use policy::facts::Finding;
use policy::rules::Threshold;
use serde_json::Value;
use yaml_reader::{Node, Report};

use self::count::of_count_path;
use crate::rules::Site;

/// Of `99.99`; `None` for what has no fraction, or is no amount.
fn whole_part(written: &str) -> Option<u64> {
    let (whole, fraction) = written.split_once('.')?;
    let is_fraction = !fraction.is_empty() && fraction.bytes().all(|b| b.is_ascii_digit());
    whole.parse().ok().filter(|_| is_fraction && !whole.starts_with('+'))
}

/// Reads `100`, `{<limit_key>: 100, count: path}` or `{<limit_key>: 100, records: path}`;
/// nothing, with a warning, for the 0 by which existing clients switch off a rule of a
/// named policy.
pub(super) fn parse(
    node: &Node,
    limit_key: &str,
    site: Site,
    report: &mut Report<'_>,
) -> Option<Threshold> {
    let threshold = read(node, limit_key, report)?;
    if site.named && threshold.limit == 0 && threshold.amount.is_none() {
        report.warn(node, "0 switches this rule off in a named policy");
        return None;
    }
    Some(threshold)
}

fn read(node: &Node, limit_key: &str, report: &mut Report<'_>) -> Option<Threshold> {
    if !node.is_map() {
        let limit = report.whole_number(node, u64::MAX)?;
        return Some(Threshold { limit, count: None, is_records: false, amount: None });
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
    Some(Threshold { limit, count: path, is_records, amount })
}

/// The count at the rule's own path, or what holds the intent.
pub(super) fn facts(threshold: &Threshold, view: &View<'_>, named: bool) -> Finding {
    let Some(count_path) = &threshold.count else {
        return if named { Finding::Silent } else { of_payload(threshold, view) };
    };
    if !threshold.is_records {
        return of_count_path(threshold, view, count_path, named).unwrap_or_else(Finding::Failed);
    }
    let value = view.lookup(count_path).or_else(|| view.only(count_path)).map(plain);
    match value.and_then(|value| of_records(value, count_path)) {
        Some(Finding::Count(count)) if !named && count > threshold.limit => {
            Finding::Failed(exceeds(threshold, count_path, &count.to_string()))
        }
        Some(finding) => finding,
        None => Finding::Failed(format!("No records at '{count_path}'")),
    }
}

fn exceeds(threshold: &Threshold, path: &str, shown: &str) -> String {
    format!("'{path}' is {shown} and exceeds auto-approve threshold ({})", threshold.shown())
}

fn of_records(value: &Value, path: &str) -> Option<Finding> {
    let found = records::count(value, RecordDeclaration::NONE);
    if let Some(gap) = found.unknown {
        let what = gap.what();
        return Some(Finding::Failed(format!("Record count is unknown: '{path}' holds {what}")));
    }
    let listed = match value {
        Value::Array(items) => found.listed.max(items.len() as u64),
        Value::Object(members) => found.listed.max(records::in_map(members)),
        _ => found.listed,
    };
    (listed > 0 || value.is_array()).then_some(Finding::Count(listed))
}

/// The payload's own count, with what was counted.
fn of_payload(threshold: &Threshold, view: &View<'_>) -> Finding {
    if let (Some(count), Some(found)) = (view.count, &view.found)
        && count > threshold.limit
        && view.claim.is_none_or(|claim| claim <= count)
    {
        return Finding::Failed(format!("{}: {found}", threshold.exceeded_message(count)));
    }
    match (&view.gap, view.claim) {
        (Some(gap), None) if gap.is_file() => {
            Finding::Failed(format!("Record count is unknown: {gap}, and no count was sent"))
        }
        _ => {
            let declared = view.count.filter(|_| view.declared != RecordDeclaration::NONE);
            uncountable(view).or(declared.map(Finding::Count)).unwrap_or(Finding::Silent)
        }
    }
}

/// The hold for a payload whose records not even the agent can count.
pub(super) fn uncountable(view: &View<'_>) -> Option<Finding> {
    let gap = view.gap.as_ref().filter(|gap| !gap.is_file())?;
    Some(Finding::Failed(format!("Record count is unknown: {gap}")))
}

#[cfg(test)]
mod tests {
    use policy::facts::Finding;
    use types::Outcome::{Allow, Hold};

    use crate::common::{Ask, gate, named, refused, says_of_counts, verdict};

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
            ("{\"n\":[1,1]}", Some(1), Hold, "Record count 1 is below the 2 at 'n'"),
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
