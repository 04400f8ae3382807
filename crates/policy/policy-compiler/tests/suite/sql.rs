//! SQL in payloads: how its rows are counted, and what conditions see of it.

use serde_json::{Value, json};
use types::Outcome::{self, Allow, Block, Hold};

use crate::common::{Ask, engine, gate, verdict};

const PAGE: &str = include_str!("../../../../../docs/reference/sql.md");

fn judged(rule: &Value, payload: &Value) -> (Outcome, String) {
    let mut ask = Ask::to("r");
    ask.payload = payloads::Payload::Json(payload.clone());
    let judgement = ask.judged(&gate(&rule.to_string()));
    let (outcome, message) = verdict(&judgement);
    (outcome, message.into())
}

/// The two cells of each row of the page's table with this heading.
fn table(heading: &str) -> Vec<(&'static str, &'static str)> {
    let rows = PAGE.lines().skip_while(|line| *line != heading).skip(2);
    let rows: Vec<_> = rows.map_while(|row| row.strip_prefix("| `")?.split_once("` | ")).collect();
    assert!(rows.len() > 5, "{heading}");
    rows.into_iter().map(|(sql, result)| (sql, result.trim_end_matches(" |"))).collect()
}

#[test]
#[rustfmt::skip]
fn a_limit_passes_reads_and_listed_ids() {
    let cases = [
        ("SELECT name FROM users LIMIT 10",                    Allow),
        ("SELECT count(*) FROM orders",                        Allow),
        ("SELECT a,\n  b,\n  c,\n  d\nFROM orders",            Allow),
        ("DELETE FROM users WHERE id = 5",                     Allow),
        ("DELETE FROM users WHERE id IN (5, 6)",               Allow),
        ("DELETE FROM users WHERE id IN (5, 6, 7)",            Hold),
        ("DELETE FROM users WHERE email = 'c1@mail.example'",  Hold),
        ("DELETE FROM users WHERE user_id = 5",                Hold),
        ("DELETE FROM users WHERE id = @id",                   Hold),
        ("DROP TABLE users",                                   Hold),
        ("DELETE FROM users",                                  Hold),
        ("WITH old AS (SELECT 1) DELETE FROM users",           Hold),
        ("EXPLAIN ANALYZE DELETE FROM users",                  Hold),
        ("SELECT * FROM users WHERE id = 5 FOR UPDATE",        Hold),
        ("SELECT purge()",                                     Hold),
        ("SELECT * INTO copy FROM users",                      Hold),
        ("SELECT 1 /*! , purge() */",                          Hold),
        ("EXPLAIN ANALYZE SELECT purge()",                     Hold),
        ("GRANT ALL ON users TO ann",                          Hold),
        ("CREATE TABLE copy AS TABLE users",                   Hold),
    ];
    let rule = json!({"require_approval_over": 2});
    let mut wrong = Vec::new();
    for (text, expected) in cases {
        for field in ["sql", "query", "statement"] {
            if judged(&rule, &json!({ field: text })).0 != expected {
                wrong.push((field, text));
            }
        }
    }
    assert_eq!(wrong, []);
}

#[test]
fn a_variable_that_is_copied_too_often_makes_the_count_unknown() {
    let payload = |bytes: usize| {
        let calls: Vec<_> = (1..=50).map(|id| format!("m{id}: send(id: {id}, html: $t)")).collect();
        let query = format!("mutation($t: String) {{ {} }}", calls.join(" "));
        json!({"query": query, "variables": {"t": "Some words here. ".repeat(bytes / 17)}})
    };
    let rule = json!({"require_approval_over": 100});
    assert_eq!(judged(&rule, &payload(1_000)).0, Allow);
    assert_eq!(judged(&rule, &payload(100_000)).0, Hold);
}

#[test]
#[rustfmt::skip]
fn statements_are_found_where_the_manual_says() {
    let rule = json!({"block_when": {"if": "sql.exists(s, !s.is_read)", "message": "No."}});
    let arguments = json!({"sql": "VACUUM"}).to_string();
    let many = format!("SELECT 1{}", ",1".repeat(3_000));
    let cases = [
        (json!({"query": "SELECT 1", "database": "crm"}),             Allow, ""),
        (json!("VACUUM"),                                             Block, "No."),
        (json!({"input": {"SQL_Statement": "VACUUM"}}),               Block, "No."),
        (json!({"statements": ["SELECT 1", "VACUUM"]}),               Block, "No."),
        (json!({"sql": "SELECT 1", "arguments": arguments}),          Block, "No."),
        (json!({"sql": "SELECT 1", "then": "DELETE FROM users"}),     Block, "No."),
        (json!({"note": "Hello"}),                                    Hold,  "no SQL statement"),
        (json!({"statements": []}),                                   Hold,  "no SQL statement"),
        (json!({"sql": "SELECT 1", "query": "red shoes"}),            Hold,  "`$.query` has"),
        (json!({"queries": [many, many]}),                            Hold,  "too many tokens"),
        (json!({"query": "SELECT 1 /* /* */ */"}),                    Hold,
         "`sql` is unknown: `$.query` has a nested comment at byte 9"),
    ];
    for (payload, expected, part) in cases {
        let (outcome, message) = judged(&rule, &payload);
        assert!(outcome == expected && message.contains(part), "{payload}: {message}");
    }
}

#[test]
fn the_examples_of_the_manual_are_true() {
    let example = PAGE.split("```yaml\n").nth(1).unwrap().split("```").next().unwrap();
    let engine = engine(&[("g.yaml", example)]);
    for (text, decision) in table("| `query` in the payload | decision |") {
        let ask = Ask::to("db.execute_sql").json(&json!({ "query": text }).to_string());
        assert_eq!(format!("{:?}", ask.judged(&engine).outcome).to_lowercase(), decision, "{text}");
    }
    let is_true = |condition: &str, text: &str| {
        judged(&json!({ "block_when": condition }), &json!({ "query": text })).0 == Block
    };
    for (text, verbs) in table("| statement | verbs |") {
        let condition = format!("sql.map(s, s.verb) == [{}]", verbs.replace('`', "'"));
        assert!(is_true(&condition, text), "{text}");
    }
    assert!(is_true(
        "sql.all(s, s.tables == ['trials', 'users'] && s.has_where && !s.is_read)",
        "UPDATE public.Users SET plan = 'free' WHERE id IN (SELECT user_id FROM trials)",
    ));
}

#[test]
#[rustfmt::skip]
fn counts_and_conditions_use_the_declared_database() {
    let policy = "
resources: {r: {dialect: bigquery, harmless_functions: [shop.tax]}}
gates:
- name: g
  resource: r
  policies:
  - require_approval_when: sql.exists(s, size(s.unknown_functions) > 0)
  - require_approval_over: 2";
    let engine = engine(&[("g.yaml", policy)]);
    let cases = [
        ("# net\nSELECT shop.tax(safe_add(a, 1)) FROM `d.t_*`", Allow, ""),
        ("DELETE FROM t WHERE id = \"a7\"",                     Allow, ""),
        ("SELECT shop.Refund(a) FROM t",                        Hold,  "calls `shop.refund`"),
        ("# all\n\nDELETE t WHERE true",                        Hold,  "count is unknown"),
        ("INSERT t SELECT * FROM u",                            Hold,  "count is unknown"),
    ];
    for (text, expected, part) in cases {
        for field in ["sql", "query"] {
            let found = Ask::to("r").json(&json!({ field: text }).to_string()).judged(&engine);
            let (outcome, message) = verdict(&found);
            assert!(outcome == expected && message.contains(part), "{text}: {message}");
        }
    }
}

#[test]
fn sql_for_a_declared_database_is_never_counted_as_prose() {
    let policy = "
resources: {r: {dialect: postgres}}
gates: [{name: g, resource: '*', policies: [require_approval_over: 50]}]";
    let engine = engine(&[("g.yaml", policy)]);
    let cases = [
        ("r", json!({ "query": "VACUUM" }), Hold),
        ("r", json!({ "statements": ["SELECT 1", "REINDEX users"] }), Hold),
        ("r", json!({ "arguments": r#"{"query": "checkpoint"}"# }), Hold),
        ("r", json!({ "query": "COMMIT" }), Allow),
        ("r", json!({ "query": "SELECT 1", "database": "vacuum" }), Allow),
        ("r", json!({ "query": "UPDATE searches SET query = 'vacuum' WHERE id = 5" }), Allow),
        ("r", json!({ "query": "DELETE FROM notes WHERE id = 5 AND stmt = 'vacuum'" }), Allow),
        ("shop.search", json!({ "query": "VACUUM" }), Allow),
    ];
    for (resource, payload, outcome) in cases {
        let found = Ask::to(resource).json(&payload.to_string()).judged(&engine);
        assert_eq!(found.outcome, outcome, "{payload}: {:?}", found.reasons);
    }
}
