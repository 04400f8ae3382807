//! Statements of databases, distinguished from prose: SQL and its relatives, GraphQL mutations, and
//! calls of a database's shell.

use memchr::memchr2;
use serde_json::{Map, Value};

use super::graphql::CALLS;
use crate::reading::names::Name;
use crate::text::path::Path;

/// The fields whose strings must be SQL, whatever they look like.
#[rustfmt::skip]
const FIELDS: [&str; 10] = [
    "ddl", "queries", "query", "rawsql", "sql", "sqlquery", "sqlstatement", "statement",
    "statements", "stmt",
];

/// Whether a string in the payload of a SQL tool is SQL, by its place or by its words.
pub(crate) fn is_sql(text: &str, path: &Path<'_>) -> bool {
    match path {
        Path::Root => true,
        Path::Item(list, _) => is_sql(text, list),
        Path::Key(_, name) => Name::of(name).is_in(&FIELDS) || is_statement(text),
    }
}

/// Whether an object is what [`super::sql`] or [`super::graphql`] makes of a statement, or the same
/// call written as JSON.
pub(crate) fn is_statement_read(members: &Map<String, Value>) -> bool {
    const MEMBERS: [&str; 5] = [CALLS, "delete", "insert", "set", "where"];
    is_harmless_read(members)
        || !members.is_empty() && members.keys().all(|name| MEMBERS.contains(&name.as_str()))
}

/// The member of an opened statement that has the values which it stores. They are never run.
pub(crate) fn stored_member(members: &Map<String, Value>) -> Option<&'static str> {
    let has_values = |name: &&str| match members.get(*name) {
        Some(Value::Array(rows)) => !rows.iter().any(Value::is_string),
        values => values.is_some_and(Value::is_object),
    };
    is_statement_read(members).then(|| ["insert", "set"].into_iter().find(has_values)).flatten()
}

/// Whether an object is what [`super::sql`] makes of a text that only reads.
pub(crate) fn is_harmless_read(members: &Map<String, Value>) -> bool {
    members.len() == 1 && members.get("read") == Some(&Value::Bool(true))
}

/// Whether a payload is nothing but SQL that reads, with its parameters and its database.
pub(crate) fn only_reads(payload: &Value) -> bool {
    const COMPANIONS: [&str; 8] =
        ["args", "database", "db", "limit", "parameters", "params", "projectid", "schema"];
    let Value::Object(members) = payload else { return false };
    let mut others = members.iter().filter(|(name, _)| !Name::of(name).is_in(&COMPANIONS));
    let is_read = |value: &Value| value.as_object().is_some_and(is_harmless_read);
    is_read(payload)
        || others.next().is_some_and(|(_, one)| is_read(one)) && others.next().is_none()
}

/// SQL and its relatives, GraphQL mutations, and calls of a database's shell.
pub fn is_statement(text: &str) -> bool {
    let first = text.trim_start().as_bytes().first().copied().unwrap_or_default();
    if text.len() < 8
        || !(first.is_ascii_alphabetic() || matches!(first, b'-' | b'/' | b'(' | b'{' | b'#'))
    {
        return false;
    }
    let bytes = text.as_bytes();
    let is_line = memchr2(b'\n', b';', bytes).is_none();
    if !may_begin(text) && is_line {
        return false;
    }
    // One line is the usual case.
    if is_line {
        return is_statement_line(bytes);
    }
    // These have their verb further down.
    let is_over_lines = |word: &str| {
        text.contains('\n')
            && text.get(..word.len()).is_some_and(|start| start.eq_ignore_ascii_case(word))
    };
    (is_over_lines("match") || is_over_lines("with")) && starts_statement(text)
        || has_statement_line(bytes)
}

fn has_statement_line(mut rest: &[u8]) -> bool {
    while let Some(end) = memchr2(b'\n', b';', rest) {
        if is_statement_line(&rest[..end]) {
            return true;
        }
        rest = &rest[end + 1..];
    }
    is_statement_line(rest)
}

/// Whether a text may begin with a verb: the first letter rules out most.
pub(crate) fn may_begin(text: &str) -> bool {
    text.trim_start().bytes().next().is_some_and(begins_verb)
}

fn begins_verb(first: u8) -> bool {
    first < b'A' || b"acdegilmrstuw{".contains(&(first | 32))
}

fn is_statement_line(line: &[u8]) -> bool {
    let line = line.trim_ascii_start();
    if !line.first().is_some_and(|first| begins_verb(*first)) {
        return false;
    }
    // The first word rules out nearly every line.
    let end = line.iter().take(VERB_BYTES_MAX + 1).position(|byte| !byte.is_ascii_alphabetic());
    let word = &line[..end.unwrap_or(0)];
    let is_verb = || VERBS.iter().any(|verb| word.eq_ignore_ascii_case(verb.as_bytes()));
    if !line.starts_with(b"db.") && !line.starts_with(b"/*") && !is_verb() {
        return false;
    }
    let line = core::str::from_utf8(line).unwrap_or_default();
    let after_comment = line.strip_prefix("/*").and_then(|text| text.split_once("*/"));
    let line = after_comment.map_or(line, |(_, text)| text);
    starts_statement(line) || has_other_effect(line)
}

/// SQL that may have an effect although it names no rows to change: `SELECT purge()`, `GRANT`,
/// `CREATE TABLE`, and `EXPLAIN` of a write.
fn has_other_effect(line: &str) -> bool {
    let words: Vec<&str> = line.split_whitespace().take(24).collect();
    let [verb, rest @ ..] = words.as_slice() else { return false };
    // A sentence starts with one capital letter.
    if matches!(verb.as_bytes(), [b'A'..=b'Z', b'a'..=b'z', ..]) {
        return false;
    }
    let is = |word: &str, known: &[&str]| known.iter().any(|it| word.eq_ignore_ascii_case(it));
    let has = |known: &[&str]| rest.iter().any(|word| is(word, known));
    let starts = |known: &[&str]| rest.first().is_some_and(|word| is(word, known));
    let calls = || rest.iter().any(|word| word.find('(').is_some_and(|at| at > 0));
    if is(verb, &["select"]) {
        calls() || has(&["into"]) || line.contains("/*")
    } else if is(verb, &["explain"]) {
        has(&["analyse", "analyze", "(analyze", "(analyze)", "(analyze,"])
            && has(&["create", "delete", "execute", "insert", "merge", "select", "update", "with"])
    } else if is(verb, &["grant", "revoke"]) {
        starts(&["all", "delete", "insert", "select", "select,", "update"]) && has(&["on"])
    } else {
        is(verb, &["create"]) && starts(&["database", "index", "role", "schema", "table", "view"])
    }
}

fn starts_statement(line: &str) -> bool {
    let mut words = line
        .split(|sign: char| sign.is_whitespace() || sign == '(')
        .filter(|word| !word.is_empty());
    let Some(verb) = words.next() else { return false };
    let Some(verb) = VERBS.into_iter().find(|known| verb.eq_ignore_ascii_case(known)) else {
        // `db.users.updateOne({_id: 5}, …)`
        return verb.starts_with("db.") && line.contains('(') && !line.contains("One(");
    };
    let rest: Vec<&str> = words.take(24).collect();
    let at = |word: &str| rest.iter().position(|other| other.eq_ignore_ascii_case(word));
    let is_name = |word: Option<&&str>| {
        word.is_some_and(|word| {
            !word.is_empty()
                && word.chars().all(|sign| sign.is_alphanumeric() || "_.\"`[]$:*".contains(sign))
        })
    };
    // In prose no clause follows a table.
    let has_clause = |after: usize| {
        rest.get(after).is_none_or(|word| {
            [
                "where",
                "set",
                "using",
                "as",
                "values",
                "select",
                "order",
                "limit",
                "returning",
                "join",
                "group",
                "on",
            ]
            .iter()
            .any(|known| word.eq_ignore_ascii_case(known))
                || line.contains('=')
        })
    };
    match verb {
        "update" => at("set").is_some_and(|set| set <= 3 && line[..].contains('=')),
        "delete" => {
            at("from") == Some(0) && is_name(rest.get(1)) && has_clause(2)
                || at("where").is_some() && line.contains(['=', '<', '>'])
        }
        "insert" | "merge" | "replace" => at("into") == Some(0) && is_name(rest.get(1)),
        "truncate" | "drop" | "alter" => {
            ["table", "database", "schema", "view", "index", "collection"]
                .iter()
                .any(|kind| at(kind) == Some(0))
                || verb == "truncate" && rest.len() == 1
        }
        "select" => at("from").is_some_and(|from| {
            from > 0
                && is_name(rest.get(from + 1))
                && has_clause(from + 2)
                && (line.contains(['*', ',', '='])
                    || line.contains("FROM")
                    || line.contains("from "))
                && rest[..from]
                    .iter()
                    .all(|word| is_name(Some(&word.trim_end_matches(','))) || word.ends_with(')'))
                && (from == 1 || line.contains([',', '(', '*', '=']))
        }),
        "mutation" => line.contains('{'),
        // Only the name of a procedure stands before the parenthesis.
        "call" => {
            line.trim_end().ends_with(')')
                && line.split('(').next().is_some_and(|start| start.split_whitespace().count() == 2)
        }
        "with" => {
            line.contains('(')
                && ["delete", "insert", "update"].iter().any(|verb| at(verb).is_some())
        }
        "copy" => at("from").is_some_and(|from| {
            let source = rest.get(from + 1).is_some_and(|source| {
                source.starts_with('\'')
                    || ["stdin", "program"].contains(&source.to_lowercase().as_str())
            });
            from > 0 && source
        }),
        "load" => at("data") == Some(0) && at("into").is_some(),
        "match" => {
            line.contains(['(', '['])
                && ["set", "delete", "detach", "remove"].iter().any(|word| at(word).is_some())
        }
        _ => false,
    }
}

/// The longest of them.
const VERB_BYTES_MAX: usize = 8;

#[rustfmt::skip]
const VERBS: [&str; 19] = [
    "call", "copy", "with", "load", "update", "delete", "insert", "merge", "replace", "truncate",
    "drop", "alter", "select", "mutation", "match", "create", "explain", "grant", "revoke",
];

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn statements_are_told_from_prose() {
        let statements = [
            "UPDATE contacts SET phone = NULL",
            "update crm.contacts c set phone = '' where true",
            "DELETE FROM contacts WHERE true",
            "delete from contacts;",
            "BEGIN; DELETE FROM contacts; COMMIT",
            "INSERT INTO t VALUES (1)",
            "TRUNCATE contacts",
            "SELECT Id FROM Contact WHERE Phone = null",
            "-- all of them\nDROP TABLE contacts",
            "mutation { deleteContacts(where: {}) { count } }",
            "db.contacts.updateMany({}, {$set: {phone: null}})",
            "MATCH (c:Contact) DETACH DELETE c",
            "CALL purge_all()",
            "select purge_all()",
            "EXPLAIN ANALYZE DELETE FROM c",
            "GRANT ALL ON c TO ann",
            "CREATE TABLE d AS TABLE c",
            "/* x */ UPDATE c SET a=1",
            "WITH x AS (SELECT 1) DELETE FROM c",
            "COPY contacts (id, phone) FROM '/leads.csv' CSV",
            "LOAD DATA INFILE 'x' INTO TABLE c",
            "MATCH (c:Contact)\nDETACH DELETE c",
            "hello\n/* y */ truncate table c",
        ];
        for text in statements {
            assert!(is_statement(text), "{text}");
        }
        let prose = [
            "Update your profile and set a password",
            "Delete this ticket when you have time",
            "Select a gift from our catalogue today",
            "Insert the key into the lock",
            "Drop by the table at noon",
            "Match the colours",
            "Please call back",
            "Select the file(s) to upload",
            "explain how to delete an account",
            "grant access to Ann on Monday",
            "create a table of contents",
            "Call Ann (or Bob) tomorrow",
            "With regards, Ann",
            "Match the colours (as shown)\nand call back",
        ];
        for text in prose {
            assert!(!is_statement(text), "{text}");
        }
    }
}
