//! Parses [`RequireApprovalIfClears`] and extracts its facts.

use payloads::View;
use payloads::reading::fields::{self, Wanted};
use payloads::reading::names;
use payloads::text::path;
use payloads::text::walk::Hits;
use policy::facts::Finding;
use policy::rules::RequireApprovalIfClears;
use serde_json::Value;
use yaml_reader::{Node, Report};

use super::overwritten;

pub(super) fn parse(node: &Node, report: &mut Report<'_>) -> Option<RequireApprovalIfClears> {
    let mut rule = RequireApprovalIfClears { over: 0, fields: None, except: None };
    if node.is_null() {
        return Some(rule);
    }
    let fields = report.fields(node, &["over", "fields", "except"])?;
    if let Some(over) = fields.get("over") {
        rule.over = report.whole_number(over, u64::MAX)?;
    }
    if let Some(names) = fields.get("fields") {
        rule.fields = Some(report.field_names(names)?);
    }
    if let Some(names) = fields.get("except") {
        if rule.fields.is_some() {
            report.error(names, "write either `fields` or `except`");
            return None;
        }
        rule.except = Some(report.field_names(names)?);
    }
    Some(rule)
}

pub(super) fn facts(rule: &RequireApprovalIfClears, view: &View<'_>) -> Finding {
    if let Some(fields) = view.overwritten {
        return overwritten::cleared(rule, fields);
    }
    let value = match view.fields() {
        Ok(None) => return Finding::Silent,
        Ok(Some(value)) => value,
        Err(why) => {
            return Finding::Failed(format!("{why}, so nobody can say what it clears"));
        }
    };
    // An empty list counts only if the rule says which fields it is about.
    let is_cleared = |value: &Value| {
        let is_empty = value.as_array().is_some_and(Vec::is_empty);
        path::is_missing(value) || is_empty && (rule.fields.is_some() || rule.except.is_some())
    };
    let mut hits = Hits::default();
    let wanted =
        rule.fields.as_deref().map(|paths| Wanted::from_paths(paths, value, &view.originals()));
    fields::visit(value, wanted.as_ref(), &mut |name, place, after, before| {
        if rule.except.iter().flatten().any(|exempt| fields::is_field(exempt, name)) {
            return;
        }
        let before = before.filter(|_| !view.ignores_before);
        // Odoo writes so for no value at all, and nobody's phone number is false.
        let is_false =
            *after == Value::Bool(false) && names::Name::of(name).is_in(&names::IDENTITIES);
        if (is_cleared(after) || is_false) && !before.is_some_and(&is_cleared) {
            hits.add(place, if after.is_null() { "null" } else { "\"\"" });
        }
    });
    if let Some(gap) = view.unnamed.blank.as_ref().filter(|_| hits.total <= rule.over) {
        return Finding::Failed(format!("{gap}, so nobody can say what it clears"));
    }
    if hits.total == 0 {
        return Finding::Silent;
    }
    if let Some(gap) = &view.gap {
        let each = hits.total;
        let message = format!("{each} values would be cleared in each record, and {gap}");
        return Finding::Failed(message);
    }
    let known = if view.has_rows { "observed" } else { "claimed" };
    Finding::Cleared(hits.found(known.into()))
}

#[cfg(test)]
mod tests {
    use policy::facts::Finding;
    use types::Outcome::{Allow, Hold};

    use crate::common::{Ask, gate, named, refused, says, says_of_counts};

    const TWO: &str = "2 values would be cleared (claimed), more than 1";
    const NOT_JSON: &str = "the payload is not JSON, so nobody can say what it clears";

    #[test]
    #[rustfmt::skip]
    fn a_limit_and_names_are_all_it_takes() {
        refused(&[
            ("require_approval_if_clears: {over: few}\n",
             "1:36: expected a whole number, found text"),
            ("require_approval_if_clears: {fields: phone}\n",
             "1:38: expected a list of texts, found text"),
            ("require_approval_if_clears: {field: [phone]}\n",
             "1:30: unknown key `field` (did you mean `fields`?)"),
            ("require_approval_if_clears: 5\n",
             "1:29: expected a mapping with `over`, `fields`, `except`, found a number"),
            ("require_approval_if_clears: {fields: [a], except: [b]}\n",
             "1:51: write either `fields` or `except`"),
        ]);
    }

    #[test]
    #[rustfmt::skip]
    fn values_that_become_empty_are_counted() {
        let clears = gate("require_approval_if_clears: {over: 1, fields: [phone, mail]}");
        says(&clears, &[
            ("{\"records\":[{\"set\":{\"phone\":null,\"mail\":\"\"}}]}", Hold, TWO),
            ("{\"records\":[{\"set\":{\"phone\":null,\"fax\":\"\"}}]}", Allow, ""),
            ("{\"records\":[{\"set\":{\"phone\":null,\"mail\":\"\"},\"before\":{\"mail\":\"\"}}]}",
             Allow, ""),
            ("{\"x\":{\"set\":{\"phone\":null}},\"y\":[[{\"set\":{\"mail\":null}}]],\
              \"decoy\":[{},{},{}]}", Hold, TWO),
            ("[{\"phone\":\"\",\"mail\":null}]", Hold, TWO),
            ("phone=", Hold, NOT_JSON),
            ("leads.csv", Hold, NOT_JSON),
        ]);
        assert_eq!(Ask::to("r").judged(&clears).outcome, Allow, "nothing was sent");
        let one = "1 values would be cleared (claimed), more than 0";
        says(&gate("require_approval_if_clears: {fields: [phone]}"), &[
            (r#"{"sql":"UPDATE c SET phone=$1 WHERE id=$2","params":[null,1]}"#, Hold, one),
            (r#"{"sql":"UPDATE c SET phone=? WHERE id=?","args":[["",1]]}"#, Hold, one),
            (r#"{"query":"mutation M($p: String) { updateContact(id: 5, phone: $p) { id } }",
                 "variables":{"p":null}}"#, Hold, one),
            (r#"{"sql":"UPDATE c SET phone=$1 WHERE id=$2","params":["5",1]}"#, Allow, ""),
            (r#"{"Operations":[{"op":"Remove","path":"phone"}]}"#, Hold, one),
            (r#"{"model":"res.partner","args":[[7],{"phone":false}]}"#, Hold, one),
            (r#"{"$set":{"contact.phone":null}}"#, Hold, one),
            (r#"{"phone":[{"value":""}]}"#, Hold, one),
            (r#"{"changes":[{"field":"phone","old_value":"5","new_value":""}]}"#, Hold, one),
            (r#"{"$unset":{"phone":1}}"#, Hold, one),
            ("id;name;phone;limit\n1;Ann;;750,00\n2;Bob;555;20,00\n", Hold, one),
            ("| id | phone |\n|---|---|\n| 5 |  |\n| 6 | 7 |\n", Hold, one),
            (r#"{"text":"Order: 5\nPhone:\n"}"#, Hold, one),
        ]);
        says(&gate("require_approval_if_clears"), &[
            ("[{\"fax\":null}]", Hold, "1 values would be cleared (claimed), more than 0"),
            ("[{\"fax\":0,\"phone\":\"5\"}]", Allow, ""),
            ("[{\"fax\":0,\"phone\":\" \u{3000}\"}]", Hold,
             "1 values would be cleared (claimed), more than 0"),
        ]);
    }

    #[test]
    #[rustfmt::skip]
    fn only_exempt_fields_may_be_cleared() {
        let one = "1 values would be cleared (claimed), more than 0";
        says(&gate("require_approval_if_clears: {except: [next_step]}"), &[
            (r#"{"id":1,"set":{"next_step":null}}"#,              Allow, ""),
            (r#"{"id":1,"set":{"next_step":null,"score":null}}"#, Hold,  one),
            (r#"{"id":1,"set":{"tags":[]}}"#,                     Hold,  one),
        ]);
    }

    #[test]
    #[rustfmt::skip]
    fn a_path_reaches_into_lists_and_objects() {
        let one = "1 values would be cleared (claimed), more than 0";
        let rule = |path| gate(&format!("require_approval_if_clears: {{fields: ['{path}']}}"));
        for path in ["items.qty", "items[*].qty", "items.*.qty"] {
            says(&rule(path), &[
                (r#"{"items":[{"qty":2},{"qty":null}]}"#,                 Hold,  one),
                (r#"{"id":1,"set":{"items":[]}}"#,                        Hold,  one),
                (r#"{"id":1,"set":{"items":null}}"#,                      Hold,  one),
                (r#"{"id":1,"set":{"items.0.qty":null}}"#,                Hold,  one),
                (r#"[{"op":"remove","path":"/items/0/qty"}]"#,            Hold,  one),
                (r#"[{"op":"remove","path":"/gifts/0/qty"}]"#,            Allow, ""),
                (r#"{"items":{"qty":""}}"#,                               Hold,  one),
                (r#"{"records":[{"id":1,"set":{"items":[{"qty":""}]}}]}"#, Hold,  one),
                (r#"{"items":[{"qty":2,"note":null}],"qty":null}"#,       Allow, ""),
                (r#"{"set":{"a":1},"before":{"items":[{"qty":null}]}}"#,  Allow, ""),
            ]);
        }
        says(&rule("phones[*]"), &[
            (r#"{"phones":["5",""]}"#,                           Hold,  one),
            (r#"{"phones":[{"value":"5"},{"value":""}]}"#,       Hold,  one),
            (r#"{"set":{"phones":[""]},"before":{"phones":[""]}}"#, Allow, ""),
        ]);
        says(&rule("Price [EUR]"), &[(r#"{"Price [EUR]":null}"#, Hold, one)]);
    }

    /// Whatever step of the policy ended the others.
    #[test]
    fn a_named_policy_hears_it_besides_its_steps() {
        let engine = named("auto_approve_under: 1\nrequire_approval_if_clears: {over: 1}");
        let within = "Record count 1 is within auto-approve threshold (1)";
        says_of_counts(
            &engine,
            &[
                ("[{\"a\":null,\"b\":null}]", Some(1), Hold, TWO),
                ("[{\"a\":null,\"b\":1}]", Some(1), Allow, within),
                ("leads.csv", Some(1), Hold, NOT_JSON),
            ],
        );
    }

    /// The finding does not know the limit: judgement compares.
    #[test]
    fn fields_are_found_in_their_places() {
        let engine = gate("require_approval_if_clears: {over: 1}");
        let ask = Ask::to("r").json("[{\"set\":{\"a\":null,\"b\":1}},{\"set\":{\"c\":\"\"}}]");
        let Finding::Cleared(found) = ask.finding(&engine) else {
            panic!("{:?}", ask.finding(&engine));
        };
        let hits: Vec<_> =
            found.hits.iter().map(|hit| (hit.path.as_str(), hit.excerpt.as_str())).collect();
        assert_eq!(hits, [("$[0].set.a", "null"), ("$[1].set.c", "\"\"")]);
        assert_eq!((found.total, found.message.as_str()), (2, "claimed"));
        assert_eq!(Ask::to("r").json("[{\"a\":1}]").finding(&engine), Finding::Silent);
    }
}
