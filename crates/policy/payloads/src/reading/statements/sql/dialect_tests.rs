//! What a declared dialect accepts, and that nothing can hide in its strings and comments.

use policy::resources::DIALECTS;

use super::*;

fn is_read(dialect: &str, text: &str) -> bool {
    Database::new(dialect, &[]).opened(text) == Some(json!({ "read": true }))
}

#[test]
#[rustfmt::skip]
fn a_dialect_adds_its_own_reads() {
    let cases = [
        ("postgres", "--first\nSELECT a #> '{x}', a ? 'k', a ?| ARRAY['[k]'], b[1:2] FROM t"),
        ("postgres", "SELECT pg_catalog.pg_get_userbyid(1), '''' WHERE a LIKE b ESCAPE '\\'"),
        ("postgres", "SELECT * FROM a JOIN b JOIN c ON b.x = c.x ON a.x = b.x"),
        ("sqlite", "SELECT top.a FROM t top, u settings"),
        ("mysql", "# it's\nSELECT `a (%)` DIV 2, user(), adddate(b, INTERVAL n DAY) FROM t"),
        ("sqlite", "SELECT [a/b], `c?`, unicode('\\'), 'd' FROM t"),
        ("sqlserver", "SELECT stuff([a]]'b], 1, 1, '\\') FROM #rows FOR JSON PATH"),
        ("snowflake", "SELECT f.value:a.b[0]::int, v:\"K\", 'it\\'s' // it's\n\
                       FROM t, LATERAL flatten(input => v) f"),
        ("snowflake", "DESCRIBE TABLE d.s.t"),
        ("snowflake", "SELECT * EXCLUDE a, {'k': 1} FROM TABLE(generator(rowcount => 3))"),
        ("snowflake", "SELECT * FROM t PIVOT (sum(a) FOR b IN ('x', 'y'))"),
        ("bigquery", "SELECT AS STRUCT a[OFFSET(0)], IF(b, r'\\d', \"it's\"), '''a'b''', # it's\n\
                      FROM `p-1.d.log_*`, UNNEST([[1]]) x"),
        ("bigquery", "SELECT SAFE.parse_date('%Y', a), net.host(b), STRUCT(1 AS c) FROM my-p.d.t"),
    ];
    let is_right = |dialect, text| is_read(dialect, text) && !is_read("generic", text);
    let wrong: Vec<_> = cases.iter().filter(|case| !is_right(case.0, case.1)).collect();
    assert!(wrong.is_empty(), "{wrong:#?}");
}

#[test]
#[rustfmt::skip]
fn code_is_never_taken_for_a_string_or_a_comment() {
    let cases = [
        ("postgres sqlite sqlserver mysql", "SELECT 'a\\'; DROP TABLE t; -- '"),
        ("postgres mysql snowflake bigquery", "SELECT 'a\\', '; DROP TABLE t; -- '"),
        ("postgres sqlserver snowflake", "SELECT 1 #a; DROP TABLE t"),
        ("mysql bigquery", "SELECT 1 # '\n; DROP TABLE t; -- '"),
        ("postgres", "SELECT 1 #-- '\n1; DROP TABLE t; -- '"),
        ("postgres snowflake sqlserver", "SELECT 1 `; DROP TABLE t; `"),
        ("postgres snowflake", "SELECT $$'$$; DROP TABLE t; -- '"),
        ("mysql", "SELECT 1--1; DROP TABLE t"),
        ("sqlite sqlserver", "SELECT a[']; DROP TABLE t; --']"),
        ("sqlite generic", "SELECT :a::b(');DELETE/**/FROM/**/t;--')"),
        ("snowflake", "SELECT 1 // '\n; DROP TABLE t; -- '"),
        ("bigquery", "SELECT '''a'b'''; DROP TABLE t; -- '"),
        ("bigquery", "SELECT `a\\`, `; DROP TABLE t; -- `"),
    ];
    for (dialects, text) in cases {
        for dialect in dialects.split(' ') {
            assert!(!is_read(dialect, text), "{dialect}: {text}");
        }
    }
}

#[test]
#[rustfmt::skip]
fn no_dialect_takes_an_effect_for_a_read() {
    let texts = [
        "SELECT 1 -- \r; DROP TABLE t", "SELECT 1 /*! , wipe() */", "SELECT 1 ->> TRUNCATE t",
        "SELECT * FROM TABLE(wipe())", "SELECT * FROM wipe()", "SELECT safe.wipe()",
        "SELECT * FROM t PIVOT (wipe(a) FOR b IN (1))", "SELECT {'a': wipe()}", "SELECT `p.abs`(1)",
        "SELECT * REPLACE (wipe() AS a) FROM t", "SELECT v:a[wipe()]", "SELECT STRUCT(wipe())",
        "SELECT identifier('wipe')()", "SELECT system$abort_session(1)", "SELECT sleep(9)",
        "SELECT * FROM external_query('c', 'x')", "SELECT query_to_xml('x')", "SELECT q.nextval",
        "SELECT load_extension('x')", "SELECT a, INTO b FROM t", "SELECT a FROM t FOR UPDATE",
    ];
    for dialect in DIALECTS {
        for text in texts {
            assert!(!is_read(dialect, text), "{dialect}: {text}");
        }
    }
}

#[test]
fn only_functions_that_are_listed_with_their_schema_become_harmless() {
    let database = Database::new("postgres", &["App.Score".into()]);
    let text = "SELECT app.SCORE(a), score(a), other.app.score(a) FROM app.score(1)";
    let found = database.statements(text, &mut { SQL_TOKENS_MAX }).unwrap().remove(0);
    assert_eq!(Vec::from_iter(found.unknown_functions), ["other.app.score", "score"]);
    assert!(database.opened("SELECT app.score(a) FROM t").is_some());
    for rows in ["app.score(1)", "pg_listening_channels()"] {
        assert_eq!(database.opened(&format!("INSERT INTO t VALUES ({rows})")), None);
    }
}

#[test]
fn deep_syntax_of_a_dialect_does_not_overflow_the_stack() {
    for dialect in DIALECTS {
        for unit in ["[", "{'a': ", "STRUCT<", "STRUCT(", "x -> ", "BINARY ", "v:a["] {
            assert!(!is_read(dialect, &format!("SELECT {}", unit.repeat(2_000))), "{unit}");
        }
        for joins in [16, 3_000] {
            assert!(is_read(dialect, &format!("SELECT * FROM t{}", " JOIN t".repeat(joins))));
        }
    }
}
