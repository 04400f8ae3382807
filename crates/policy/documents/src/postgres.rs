//! The document of a destination whose records or statements the gate writes to PostgreSQL.
//!
//! Invariant: every name in it is one that the server accepts unchanged, so that quoting it is all
//! that a statement needs.

use types::limits::{SQL_LOCK_MS_DEFAULT, SQL_NAME_BYTES_MAX, SQL_STATEMENT_MS_DEFAULT};
use types::{Connector, Operation, PostgresTarget, TableName};
use yaml_reader::{Fields, Node, Report};

use super::destination::{Parts, read_drift};
use super::read_only::{self, READ_ONLY};
use super::request::read_timeout;
use super::{key_node, secret, url};

const KEYS: [&str; 17] = [
    "kind",
    "connect",
    "table",
    "key",
    "columns",
    "operations",
    STATEMENTS,
    "effects",
    "statement_timeout",
    "lock_timeout",
    "execute",
    "environment",
    "concurrency",
    "order_by",
    "drift",
    ALSO_CHANGES,
    READ_ONLY,
];
/// Keys that say how records are written.
const OF_WRITES: [&str; 8] =
    ["columns", "operations", STATEMENTS, "effects", "execute", "order_by", "drift", ALSO_CHANGES];
/// Keys that mean nothing where a statement names its own table.
const OF_RECORDS: [&str; 6] = ["table", "key", "columns", "operations", "drift", ALSO_CHANGES];
const ALSO_CHANGES: &str = "also_changes";
const STATEMENTS: &str = "statements";
const OF_TABLES: [&str; 2] = ["table", "key"];
const CONNECT_KEYS: [&str; 6] = ["host", "port", "database", "user", "password", "tls"];
const PORT_DEFAULT: u16 = 5432;
/// The table of effects, where a document names none, in the schema of what is written to.
const EFFECTS: &str = "quorum_gate_effects";

/// Reads the document; all its problems are reported.
pub(super) fn read(root: &Node, report: &mut Report<'_>) -> Option<Parts> {
    let fields = report.fields(root, &KEYS)?;
    let has_any = |keys: &[&str]| keys.iter().any(|key| key_node(root, key).is_some());
    let read_only = read_only::is_read_only(root, !has_any(&OF_TABLES) && !has_any(&OF_WRITES));
    if read_only {
        read_only::refuse_writes(root, &OF_WRITES, "leave it out", report)?;
    }
    let takes_statements = fields.get(STATEMENTS).is_some();
    if takes_statements {
        for (key, node) in OF_RECORDS.iter().filter_map(|key| Some((key, key_node(root, key)?))) {
            report.error(node, &format!("a destination with `{STATEMENTS}` has no `{key}`"));
        }
        // There is no table whose schema would be the default.
        report.required(root, &fields, "effects")?;
    }
    let has_table = !takes_statements && (!read_only || has_any(&OF_TABLES));
    let parts = Parts::of(&fields, report, |report| {
        Some(Connector::Postgres(Box::new(read_target(root, &fields, has_table, report)?)))
    })?;
    Some(Parts { read_only, ..parts })
}

/// The part of the target below `connect`.
struct Server {
    host: String,
    port: u16,
    database: String,
    user: String,
    password: Option<String>,
    tls: bool,
}

/// All of the target's keys are checked, so that every problem is reported at once.
fn read_target(
    root: &Node,
    fields: &Fields<'_>,
    has_table: bool,
    report: &mut Report<'_>,
) -> Option<PostgresTarget> {
    let server = report.required(root, fields, "connect");
    let server = server.and_then(|node| read_server(node, report));
    let (table, key) = if has_table {
        let table = report.required(root, fields, "table");
        let table = table.and_then(|node| read_table(node, report));
        (table, report.required(root, fields, "key").and_then(|node| read_name(node, report)))
    } else {
        (Some(TableName::default()), Some(String::new()))
    };
    let columns = fields.get("columns").map(|node| read_columns(node, key.as_deref(), report));
    let effects = fields.get("effects").map(|node| {
        let effects = read_table(node, report)?;
        if table.as_ref() == Some(&effects) {
            report.error(node, "the effects have a table of their own");
        }
        Some(effects)
    });
    let mut timeout = |name: &str| fields.get(name).and_then(|node| read_timeout(node, report));
    let statement_timeout_ms = timeout("statement_timeout").unwrap_or(SQL_STATEMENT_MS_DEFAULT);
    let lock_timeout_ms = timeout("lock_timeout").unwrap_or(SQL_LOCK_MS_DEFAULT);
    let whole_rows = read_drift(fields, report);
    let operations = fields.get(STATEMENTS).or(fields.get("operations"));
    let operations = operations.map(|node| read_operations(node, report));
    let also_changes = fields.get(ALSO_CHANGES).and_then(|node| read_also_changes(node, report));
    let (server, table) = (server?, table?);
    let effects = match effects {
        Some(effects) => effects?,
        None if !has_table => TableName::default(),
        None => TableName { schema: table.schema.clone(), name: EFFECTS.into() },
    };
    Some(PostgresTarget {
        host: server.host,
        port: server.port,
        database: server.database,
        user: server.user,
        password: server.password,
        tls: server.tls,
        table,
        key: key?,
        columns: columns.unwrap_or_default(),
        effects,
        statement_timeout_ms,
        lock_timeout_ms,
        whole_rows,
        operations: operations.unwrap_or_default(),
        takes_statements: fields.get(STATEMENTS).is_some(),
        also_changes: also_changes.unwrap_or_default(),
        composite_key: Vec::new(),
    })
}

fn read_server(node: &Node, report: &mut Report<'_>) -> Option<Server> {
    let fields = report.fields(node, &CONNECT_KEYS)?;
    let host = report.required(node, &fields, "host").and_then(|node| url::read_host(node, report));
    let port = fields.get("port").map(|node| url::read_port(node, report));
    let mut name =
        |key: &str| report.required(node, &fields, key).and_then(|node| read_name(node, report));
    let (database, user) = (name("database"), name("user"));
    let password = fields.get("password").map(|node| read_password(node, report));
    let tls = fields.get("tls").map(|node| report.word(node, "tls", &["require", "off"]));
    Some(Server {
        host: host?,
        port: port.unwrap_or(Some(PORT_DEFAULT))?,
        database: database?,
        user: user?,
        password: match password {
            Some(password) => Some(password?),
            None => None,
        },
        tls: tls.unwrap_or(Some("require"))? == "require",
    })
}

fn read_password(node: &Node, report: &mut Report<'_>) -> Option<String> {
    let text = report.text(node)?;
    if !secret::is_reference(&text) {
        let message = "a password is a reference, `${secret:NAME}`: everybody who may read the \
                       document would see it";
        report.error(node, message);
        return None;
    }
    Some(text)
}

/// A name as the server spells it; whatever is in it is quoted.
fn read_name(node: &Node, report: &mut Report<'_>) -> Option<String> {
    let text = report.text(node)?;
    if text.len() > SQL_NAME_BYTES_MAX || text.chars().any(char::is_control) {
        let message = format!(
            "a name has at most {SQL_NAME_BYTES_MAX} bytes, none of them a control character"
        );
        report.error(node, &message);
        return None;
    }
    Some(text)
}

fn read_table(node: &Node, report: &mut Report<'_>) -> Option<TableName> {
    let text = report.text(node)?;
    let parts = text.split_once('.').filter(|(schema, name)| {
        let fits = |part: &str| {
            !part.is_empty()
                && part.len() <= SQL_NAME_BYTES_MAX
                && !part.chars().any(|letter| letter.is_control() || letter == '.')
        };
        fits(schema) && fits(name)
    });
    let Some((schema, name)) = parts else {
        let message = "a table is written with its schema, such as `public.contacts`";
        report.error(node, message);
        return None;
    };
    Some(TableName { schema: schema.into(), name: name.into() })
}

fn read_also_changes(node: &Node, report: &mut Report<'_>) -> Option<Vec<String>> {
    let names = report.text_list(node)?;
    for item in node.list()?.iter().filter(|item| item.text() != Some(PostgresTarget::ANY_TABLE)) {
        read_table(item, report)?;
    }
    Some(names)
}

fn read_columns(node: &Node, key: Option<&str>, report: &mut Report<'_>) -> Vec<String> {
    // The names are read again, each for its own position.
    if report.text_list(node).is_none() {
        return Vec::new();
    }
    let items = node.list().unwrap_or_default();
    let mut columns: Vec<String> = Vec::with_capacity(items.len());
    for item in items {
        let Some(name) = read_name(item, report) else { continue };
        if key == Some(name.as_str()) {
            report.error(item, "the key says which record it is; it is never written");
        } else if columns.contains(&name) {
            report.error(item, &format!("duplicate entry `{name}`"));
        }
        columns.push(name);
    }
    columns
}

fn read_operations(node: &Node, report: &mut Report<'_>) -> Vec<Operation> {
    if report.text_list(node).is_none() {
        return Vec::new();
    }
    let (names, mut operations) = (Operation::ALL.map(Operation::name), Vec::new());
    for item in node.list().unwrap_or_default() {
        let name = report.text(item).unwrap_or_default();
        match Operation::from_name(&name) {
            None => report.error(item, &format!("expected one of {}", names.join(", "))),
            Some(known) if operations.contains(&known) => {
                report.error(item, &format!("duplicate entry `{name}`"));
            }
            Some(known) => operations.push(known),
        }
    }
    operations
}
