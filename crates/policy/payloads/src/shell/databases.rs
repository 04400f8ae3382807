//! The clients of databases: the server that they connect to, and the SQL that they run.
//!
//! Invariant: SQL that the line does not show, or that cannot be parsed, is a statement with the
//! verb [`UNKNOWN_VERB`], which is no read.

use super::Command;
use super::options::Arguments;
use super::wrappers::has;
use crate::reading::statements::sql::{Database, Statement};

/// The verb of SQL that the gate cannot read.
pub const UNKNOWN_VERB: &str = "unknown";

/// How a client is called. Spaces separate the items of each list.
struct Client {
    programs: &'static str,
    dialect: &'static str,
    /// Options whose value is SQL.
    sql: &'static str,
    /// Options whose value is a file of SQL.
    files: &'static str,
    /// Options whose value is the server.
    hosts: &'static str,
    /// Environment variables whose value is the server.
    variables: &'static str,
    /// The other options that take a value.
    valued: &'static str,
}

#[rustfmt::skip]
const CLIENTS: &[Client] = &[
    Client { programs: "pgcli psql", dialect: "postgres", sql: "-c --command", files: "-f --file",
        hosts: "-h --host", variables: "PGHOST", valued: "-F -P -R -U -d -o -p -v" },
    Client { programs: "mariadb mycli mysql", dialect: "mysql", sql: "-e --execute --init-command",
        files: "", hosts: "-h --host", variables: "MYSQL_HOST", valued: "-D -P -S -u" },
    Client { programs: "sqlite3", dialect: "sqlite", sql: "-cmd --cmd", files: "-init --init",
        hosts: "", variables: "", valued: "-newline -nullvalue -separator" },
    Client { programs: "duckdb", dialect: "generic", sql: "-cmd", files: "-f -init",
        hosts: "", variables: "", valued: "-newline -nullvalue -separator" },
    Client { programs: "sqlcmd", dialect: "sqlserver", sql: "-Q -q --query", files: "-i",
        hosts: "-S --server", variables: "SQLCMDSERVER", valued: "-P -U -d -h -o -s" },
    Client { programs: "snowsql", dialect: "snowflake", sql: "-q --query", files: "-f --filename",
        hosts: "", variables: "", valued: "-a -c -d -o -r -s -u -w" },
    Client { programs: "clickhouse clickhouse-client cqlsh trino", dialect: "generic",
        sql: "-e -q --execute --query", files: "-f --file --queries-file",
        hosts: "-h --host --server", variables: "", valued: "-d -k -p -u" },
];

/// Other programs that name their server with `-h` or `--host`.
const UTILITIES: &str = "createdb createuser dropdb dropuser mongo mongoimport mongorestore \
    mongosh mysqladmin mysqlimport pg_restore redis-cli valkey-cli";
/// The variables from which applications and schema tools usually take their database.
const APPLICATION_VARIABLES: &str = "DATABASE_URI DATABASE_URL DB_HOST DB_URL MONGODB_URI PGHOST";
const SCHEMES: &str = "jdbc mongodb mongodb+srv mysql postgres postgresql redis rediss sqlserver";
/// The clients' own commands that only show something or format the output, besides psql's `\d…`.
const DISPLAY_COMMANDS: &str = "\\a \\conninfo \\echo \\l \\l+ \\list \\pset \\q \\sf \\t \\timing \
    \\x \\z .databases .dump .exit .fullschema .header .headers .indexes .indices .mode .print \
    .quit .schema .table .tables .timer .width";

/// The statements that a command sends to a database.
pub(super) fn statements(command: &Command, tokens_left: &mut usize) -> Vec<Statement> {
    let Some(client) = client(command) else { return Vec::new() };
    let args = without_password(command);
    let valued = [client.sql, client.files, client.hosts, client.valued].join(" ");
    let parsed = Arguments::parse(&args, &valued);
    let mut texts = parsed.values(client.sql);
    if has("duckdb sqlite3", &command.program) {
        // The first operand is the database, unless DuckDB works in memory.
        let is_in_memory = parsed.operands.len() == 1 && args.iter().any(|arg| has("-c -s", arg));
        texts.extend(parsed.operands.iter().copied().skip(usize::from(!is_in_memory)));
    }
    texts.push(&command.input);
    let unknown = || Statement { verb: UNKNOWN_VERB, ..Statement::default() };
    let database = Database::new(client.dialect, &[]);
    let mut all = Vec::new();
    for text in texts {
        let lines = text.lines().filter(|line| !is_display_command(line));
        let sql = lines.collect::<Vec<_>>().join("\n");
        let sql = sql.trim().trim_end_matches(';').trim_end_matches("\\G");
        if !sql.is_empty() {
            all.extend(database.statements(sql, tokens_left).unwrap_or_else(|_| vec![unknown()]));
        }
    }
    if parsed.has(client.files) || command.supplied.is_some() || has_hidden_input(command) {
        all.push(unknown());
    }
    all
}

/// The database servers that a command names.
pub(super) fn addresses(command: &Command) -> Vec<&str> {
    let (options, variables) = match client(command) {
        Some(client) => (client.hosts, client.variables),
        None if has(UTILITIES, &command.program) => ("-h --host", ""),
        None => ("", APPLICATION_VARIABLES),
    };
    let mut all = command.variables(variables);
    let mut args = command.args.iter().map(String::as_str);
    while let Some(arg) = args.next() {
        let (option, value) = match arg.strip_prefix('-') {
            Some(rest) if rest.contains('=') => arg.split_once('=').unwrap_or_default(),
            Some(_) => arg.split_at_checked(2).unwrap_or_default(),
            None => ("", arg),
        };
        let expanded = command.state.expand(value);
        let has_scheme = expanded.split_once(':').is_some_and(|(scheme, _)| has(SCHEMES, scheme));
        let is_setting = !options.is_empty() && value.contains("host=");
        if has(options, arg) {
            all.extend(args.next());
        } else if has(options, option) || has_scheme && expanded.contains("://") || is_setting {
            all.push(value);
        }
    }
    all
}

/// Whether its program takes SQL.
pub(super) fn is_client(command: &Command) -> bool {
    client(command).is_some()
}

fn client(command: &Command) -> Option<&'static Client> {
    CLIENTS.iter().find(|client| has(client.programs, &command.program))
}

/// MySQL's `-p` takes a value only if it is attached, and its letters are then no options.
fn without_password(command: &Command) -> Vec<String> {
    let is_mysql = has("mariadb mysql", &command.program);
    command.args.iter().filter(|arg| !(is_mysql && arg.starts_with("-p"))).cloned().collect()
}

fn is_display_command(line: &str) -> bool {
    let line = line.trim().trim_end_matches(';');
    let name = line.split(' ').next().unwrap_or_default();
    // Leaving out a line must not change how the rest is quoted, or hide a second command.
    let is_plain = line.chars().skip(1).all(|it| it.is_alphanumeric() || " \"*+._=".contains(it));
    is_plain
        && line.matches('"').count().is_multiple_of(2)
        && (name.starts_with("\\d") || has(DISPLAY_COMMANDS, name))
}

fn has_hidden_input(command: &Command) -> bool {
    let is_here_document = command.piped_from == ["cat"] && !command.input.trim().is_empty();
    let is_printed = command.piped_from.iter().all(|program| has("echo printf", program));
    !(command.reads.is_empty() && (is_printed || is_here_document))
}
