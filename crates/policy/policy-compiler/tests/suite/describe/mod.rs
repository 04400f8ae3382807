//! Titles, key fields, views and marks of payloads.

mod meanings;
mod updates;

use payload_views::describe::{Audience, Described, Description, MarkKind};
use payloads::Payload;
use policy::PolicySet;
use proptest::prelude::*;
use serde_json::{Value, json};
use types::limits::{DESCRIBED_BYTES_MAX, MARKS_MAX};
use types::{Outcome, Reason, RuleSource, SourceLocation};

use crate::common::{Ask, compiled, problems};

fn described_in(set: &PolicySet, resource: &str, sent: &Value, audience: Audience) -> Description {
    let payload = match sent {
        Value::Null => Payload::Absent,
        Value::String(text) => Payload::of_text(text.clone()),
        value => Payload::Json(value.clone()),
    };
    let mut proposal = Ask::to(resource).proposal;
    proposal.payload_kind = payload.kind();
    let (bytes, reasons) = (payload.canonical_bytes(), [held_by("holds")]);
    let intent = Described {
        proposal: &proposal,
        reasons: &reasons,
        judged_by: set,
        payload: bytes.as_deref(),
        is_erased: false,
    };
    Description::new(&intent, set, audience)
}

fn described(resource: &str, sent: &Value) -> Description {
    described_in(&PolicySet::empty(), resource, sent, Audience::Detail)
}

fn held_by(gate: &str) -> Reason {
    Reason {
        source: RuleSource::Gate(gate.into()),
        rule: "require_approval".into(),
        outcome: Outcome::Hold,
        message: String::new(),
        place: SourceLocation::default(),
        hits: Vec::new(),
        hits_total: 0,
        identity: None,
    }
}

/// A document with one gate for each of these sets of keys.
fn document(gates: &[&str]) -> String {
    let gate = |keys: &&str| format!("- {{{keys}, policies: [{{require_approval: always}}]}}\n");
    format!("gates:\n{}", gates.iter().map(gate).collect::<String>())
}

fn fields(description: &Description) -> Vec<String> {
    description.key_fields.iter().map(|field| format!("{}={}", field.name, field.value)).collect()
}

/// The stretches of a payload's only text that have marks of this kind.
fn marked(name: &str, text: &str, kind: MarkKind) -> Vec<String> {
    let units: Vec<u16> = text.encode_utf16().collect();
    let marks = described("r", &json!({ name: text })).view.marks.into_iter();
    let marks = marks.filter(|mark| mark.kind == kind);
    marks.map(|mark| String::from_utf16(&units[mark.start..mark.end]).unwrap()).collect()
}

#[test]
#[rustfmt::skip]
fn each_kind_has_its_view_and_a_title_that_says_no_more_than_the_payload() {
    let script = format!("cd /srv && git pull\necho {}\nrm -rf build", "x".repeat(80));
    let cases = [
        ("db", json!({"sql": "DELETE FROM customers WHERE id IN (1, 2)"}), "sql",
         "Delete rows from customers"),
        ("db", json!({"query": "update users set plan = 'free'"}), "sql",
         "Update rows in users without a WHERE clause"),
        ("db", json!("INSERT INTO admins (name) VALUES ('bot')"), "sql", "Insert rows into admins"),
        ("db", json!({"arguments": {"sql": "SELECT * FROM a JOIN b USING (id)"}}), "sql",
         "Read from a and b"),
        ("db", json!({"sql": "DROP TABLE invoices"}), "sql", "Run the SQL “DROP TABLE invoices”"),
        ("db", json!({"sql": "SELECT 1 FROM a;\nDELETE FROM b WHERE c;\nDROP TABLE d"}), "sql",
         "Run SQL with DELETE and DROP on b and d"),
        ("db", json!({"sql": "SELECT 1\n/*! ; DROP TABLE a */"}), "sql",
         "Run SQL that the gate cannot parse"),
        ("sh", json!({"command": "rm -rf /data"}), "shell", "Run the command “rm -rf /data”"),
        ("sh", json!({"command": "git", "args": ["push", "-f"]}), "shell",
         "Run the command “git 'push' '-f'”"),
        ("sh", json!({"command": script}), "shell",
         "Run a command that uses rm, cd, git and 1 other program"),
        ("shop", json!({"query": "mutation { a: customerDelete(id: 1) { id } }"}), "graphql",
         "Run the GraphQL mutation customerDelete"),
        ("web", json!({"method": "delete", "url": "https://a.example/u/7"}), "http",
         "Send an HTTP DELETE request to https://a.example/u/7"),
        ("fs", json!({"file_path": "/etc/hosts", "content": ""}), "file",
         "Write to the file /etc/hosts"),
        ("fs", json!({"command": "str_replace", "path": "a b", "old_str": "1", "new_str": "2"}),
         "edit", "Edit the file “a b”"),
        ("billing.refund", json!({"customer": "cus_9", "amount": 61234}), "money",
         "Refund 61234 to cus_9"),
        ("stripe.refunds.create", json!({"amount_cents": 500, "currency": "eur"}), "money",
         "Call stripe.refunds.create with amount_cents 500 and currency eur"),
        ("bank.transfer", json!({"amount": "10.50", "customer": "c1"}), "money", "Transfer 10.50"),
        ("cancel_refund", json!({"amount": 5, "currency": "USD"}), "money",
         "Call cancel_refund with amount 5 and currency USD"),
        ("mail", json!({"to": "a@x.example", "bcc": ["b@y.example"], "subject": "Hi you"}), "mail",
         "Send the email “Hi you” to a@x.example and b@y.example"),
        ("mail", json!({"emails": [{"to": "a", "subject": "s"}, {"to": "b", "subject": "s"}]}),
         "mail", "Send 2 emails"),
        ("crm", json!({"records": [{"id": 1, "set": {"a": 1}}]}), "records",
         "Update a of record 1 in crm"),
        ("crm", json!({"delete": [{"id": 1}, {"id": 2}]}), "records",
         "Call crm with 2 records in delete"),
        ("users.lock", json!({"user_id": 7, "why": {"a": 1}}), "fields",
         "Call users.lock with user_id 7 and 1 other field"),
        ("r", json!(r#"{"sql": "TRUNCATE t"}"#), "fields", "Run the SQL “TRUNCATE t”"),
        ("r", json!("leads.csv"), "fields", "Send the file leads.csv to r"),
        ("r", json!({"a": "x\u{202e}y"}), "fields", "Call r with a x\\u{202e}y"),
        ("r", Value::Null, "fields", "Call r without a payload"),
    ];
    for (resource, payload, kind, title) in cases {
        let found = described(resource, &payload);
        assert_eq!((found.view.kind, found.title.as_str()), (kind, title), "{payload}");
        for (role, pointer) in &found.view.parts {
            assert!(payload.pointer(pointer).is_some(), "{role} of {payload}");
        }
    }
}

#[test]
fn a_decoy_does_not_get_the_view() {
    for payload in [
        json!({ "sql": "SELECT 1 FROM a", "query": "DROP TABLE a" }),
        json!({ "sql": "SELECT 1 FROM a", "command": "reboot" }),
        json!({ "sql": "SELECT 1 FROM a", "arguments": { "sql": "DROP TABLE a" } }),
        json!({ "path": "a.txt", "file_path": "/etc/passwd", "content": "" }),
        json!({ "amount": 5, "Amount": 50_000, "currency": "USD" }),
    ] {
        assert_eq!(described("billing.refund", &payload).view.kind, "fields", "{payload}");
    }
}

#[test]
#[rustfmt::skip]
fn destructive_words_are_marked_and_text_that_is_only_data_is_not() {
    let cases: [(&str, &str, &[&str]); 12] = [
        ("sql", "/* 😀 drop */ DELETE FROM t WHERE a = 'drop'", &["DELETE"]),
        ("sql", "SELECT replace(a, 'x', '') FROM t FOR UPDATE", &[]),
        ("sql", "drop table t cascade", &["drop", "cascade"]),
        // MySQL runs what looks like a comment here.
        ("sql", "SELECT 1 /*! ; DROP TABLE t */", &["DROP"]),
        ("command", "echo é; sudo /bin/rm -rf /x # rm", &["rm", "-rf"]),
        ("command", "sh -c 'kubectl delete pod a'", &["delete"]),
        ("command", "git commit -m 'remove the cache'", &[]),
        ("command", "git push --force", &["--force"]),
        ("command", "psql -c 'TRUNCATE t' >> log 2>/dev/null", &["TRUNCATE"]),
        ("command", "echo a > /etc/hosts", &[">"]),
        ("command", "rm 'a", &["rm"]),
        ("query", "mutation { orderDelete(id: \"é\") { deletedId } }", &["orderDelete"]),
    ];
    for (name, text, expected) in cases {
        assert_eq!(marked(name, text, MarkKind::Destructive), expected, "{text}");
    }
    let sql = "DELETE FROM users WHERE name = 'x' -- why";
    assert_eq!(marked("sql", sql, MarkKind::Name), ["users"]);
    assert_eq!(marked("sql", sql, MarkKind::Keyword), ["FROM", "WHERE"]);
    assert_eq!(marked("sql", sql, MarkKind::Comment), ["-- why"]);
    assert_eq!(marked("command", "a ${x:- #} \"b\" #c", MarkKind::Comment), ["#c"]);
    assert_eq!(marked("command", "cat <<E\nb\nE\nls 'c'", MarkKind::String), ["\nb\nE\n", "'c'"]);
    let long = format!("SELECT {}1; DROP TABLE t", "1, ".repeat(MARKS_MAX));
    assert_eq!(marked("sql", &long, MarkKind::Destructive), ["DROP"]);
}

#[test]
fn key_fields_keep_digits_and_count_what_they_leave_out() {
    let mut payload: Value = serde_json::from_str(r#"{"amount": 10.50, "payee": "p"}"#).unwrap();
    for at in 0..10 {
        payload[format!("a{at}")] = json!("x".repeat(201));
    }
    let found = described("pay", &payload);
    assert_eq!(fields(&found)[..2], ["amount=10.50", "payee=p"]);
    assert_eq!((found.key_fields.len(), found.more_fields), (8, Some(4)));
    assert_eq!(found.key_fields[2].omitted_chars, 1);
    let large = described("r", &json!({ "a": [1, {}], "b": "\",".repeat(DESCRIBED_BYTES_MAX) }));
    assert_eq!((large.key_fields.len(), large.more_fields, large.is_complete), (0, Some(3), false));
}

#[test]
fn a_gate_sets_the_title_and_the_key_fields() {
    let gates = document(&[
        "name: holds, resource: '*', title: Do something",
        "name: other, resource: refund, when: 'payload.amount > 1', title: Not known to apply",
        "name: r, resource: refund, title: 'Refund {{amount}} {{ currency }} to {{to.name}}', \
         key_fields: [to, amount]",
    ]);
    let set = compiled(&[("g.yaml", &gates)]).set;
    let mut payload =
        json!({ "amount": 600, "currency": "EUR", "to": { "name": "{{amount}}\n" }, "note": 1 });
    let found = described_in(&set, "refund", &payload, Audience::Message);
    assert_eq!(found.title, "Refund 600 EUR to {{amount}}\\u{a}");
    assert_eq!(fields(&found), ["to.name={{amount}}\n", "amount=600"]);
    assert_eq!((found.more_fields, found.is_complete), (Some(2), true));
    assert_eq!(described_in(&set, "x", &payload, Audience::List).title, "Do something");

    // The agent cannot hide a value by sending it under another name.
    payload["sum"] = payload.as_object_mut().unwrap().remove("amount").unwrap();
    let found = described_in(&set, "refund", &payload, Audience::Message);
    assert!(found.title.starts_with("Call refund with"), "{}", found.title);
    assert!(fields(&found).contains(&"sum=600".to_owned()));
}

#[test]
fn titles_and_key_fields_are_checked_and_have_stable_bytes() {
    let many = format!(
        "key_fields: [{}]",
        Vec::from_iter('a'..='m').iter().map(char::to_string).collect::<Vec<_>>().join(", ")
    );
    for (keys, expected) in [
        ("title: 'Pay {{amount'", "not paired"),
        ("title: 'Pay {{amount | round}}'", "without filters"),
        ("title: 'Pay {{items[0]}}'", "dot path"),
        ("title: \"a\\nb\"", "one line"),
        ("key_fields: [$.a]", "without `$`"),
        (&many, "at most 12 key fields"),
    ] {
        let found = problems("g.yaml", &document(&[&format!("name: g, resource: r, {keys}")]));
        assert!(found.len() == 1 && found[0].contains(expected), "{keys}: {found:?}");
    }
    for (keys, stored) in [("title: a", "8302616180"), ("key_fields: [a]", "8302f6816161")] {
        let gates = document(&[&format!("name: g, resource: r, {keys}")]);
        let set = compiled(&[("g.yaml", &gates)]).set;
        let bytes = types::hex(&types::codec::encode(&set.gates[0]));
        assert!(bytes.ends_with(stored), "{bytes}");
    }
}

fn payloads() -> impl Strategy<Value = Value> {
    let names = || "sql|query|command|path|content|amount|to|subject|records|args|[a-c.]{0,2}";
    let texts = "(DELETE FROM t|rm -rf|mutation \\{ a \\}|[ '\"#$(){}<>;\\\\\n]|--|/\\*|\\PC){0,8}";
    let plain = prop_oneof![texts.prop_map(Value::from), any::<i32>().prop_map(Value::from)];
    plain.prop_recursive(3, 40, 8, move |inner| {
        prop_oneof![
            prop::collection::vec(inner.clone(), 0..4).prop_map(Value::from),
            prop::collection::vec((names(), inner), 0..8).prop_map(Value::from_iter),
        ]
    })
}

/// The pointers to all values that have none below them.
fn pointers(value: &Value, pointer: &str) -> Vec<String> {
    let below: Vec<(String, &Value)> = match value {
        Value::Array(items) => {
            items.iter().enumerate().map(|(at, item)| (at.to_string(), item)).collect()
        }
        Value::Object(members) => members.iter().map(|(name, one)| (name.clone(), one)).collect(),
        _ => Vec::new(),
    };
    if below.is_empty() {
        return vec![pointer.to_owned()];
    }
    below.iter().flat_map(|(step, value)| pointers(value, &format!("{pointer}/{step}"))).collect()
}

proptest! {
    /// A value whose change nobody would see is counted, and keeps a message from being complete.
    #[test]
    fn every_value_is_shown_or_counted(value in payloads()) {
        let payload = json!({ "arguments": value });
        let set = PolicySet::empty();
        let shown = |payload: &Value| described_in(&set, "pay", payload, Audience::Message);
        let found = shown(&payload);
        let is_hidden = |pointer: &&String| {
            let mut other = payload.clone();
            *other.pointer_mut(pointer).unwrap() = json!("changed");
            shown(&other).key_fields == found.key_fields
        };
        let hidden = pointers(&payload, "").iter().filter(is_hidden).count() as u64;
        prop_assert!(hidden <= found.more_fields.unwrap());
        prop_assert!(hidden == 0 || !found.is_complete);
    }

    #[test]
    fn titles_are_one_visible_line_and_marks_are_in_order(payload in payloads()) {
        let found = described("r", &payload);
        prop_assert_eq!(types::name::visible(&found.title), found.title.as_str());
        prop_assert!(found.view.marks.is_sorted_by(|one, next| one.end <= next.start));
    }
}

#[test]
fn the_key_fields_of_many_records_have_what_is_written() {
    let record = |id| json!({ "id": id, "before": { "stage": "won" }, "set": { "stage": "lost" } });
    let sent = json!({ "records": (1..=8).map(record).collect::<Value>() });
    let fields = described("crm", &sent).key_fields;
    let names: Vec<&str> = fields.iter().map(|field| field.name.as_str()).take(3).collect();
    assert_eq!(names, ["records.0.id", "records.0.set.stage", "records.1.id"]);
}

#[test]
#[rustfmt::skip]
fn a_call_that_says_it_deletes_is_destructive_for_every_audience() {
    let cases = [
        ("crm", json!({ "records": [{ "id": 1 }, { "id": 2, "op": "delete" }] }), true),
        ("crm", json!({ "method": "DELETE", "url": "https://a.example/1" }), true),
        ("crm", json!({ "tool": "purgeCache" }), true),
        ("crm", json!({ "delete": [1, 2] }), true),
        ("crm", json!({ "sql": "DROP TABLE t" }), true),
        ("crm", json!({ "command": "rm -rf /srv" }), true),
        ("mcp.files.delete_file", json!({ "path": "/a" }), true),
        ("dropbox.upload", json!({ "delete": false, "remove": [], "note": "delete it" }), false),
        ("crm", json!({ "records": [{ "id": 1, "set": { "action": "delete" } }] }), false),
        ("crm", json!({ "command": "ls" }), false),
    ];
    for (resource, sent, expected) in cases {
        for audience in [Audience::List, Audience::Detail, Audience::Message] {
            let description = described_in(&PolicySet::empty(), resource, &sent, audience);
            assert_eq!(description.is_destructive, expected, "{resource} {sent}");
        }
    }
}
