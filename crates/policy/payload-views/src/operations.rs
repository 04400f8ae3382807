//! The operations of a payload: the verbs and tables of its SQL, its GraphQL mutations, the
//! programs of its command lines and its HTTP methods. From feature level 17 on, command lines and
//! the file tools of coding agents are listed as their actions, with their targets.
//!
//! They belong to an intent's kind, so `DELETE FROM tmp_import` and `DELETE FROM invoices` are
//! never decided together. Invariant: a statement or a command line that cannot be parsed is an
//! operation of its own, which only the same text shares.

use std::collections::BTreeSet;

use payloads::json;
use payloads::reading::names::{Name, split_last_word};
use payloads::reading::sent::Originals;
use payloads::reading::statements::statement::is_statement;
use payloads::reading::statements::{graphql, sql};
use payloads::reading::{Reading, begins_command_line};
use payloads::shell::actions::{self, Action, Place, Tool};
use payloads::shell::{self, Command};
use serde_json::{Map, Value};
use types::Digest;

/// The fields whose values say what is done.
#[rustfmt::skip]
const VERBS: [&str; 19] = [
    "action", "actionname", "actiontype", "executable", "function", "httpmethod", "httpverb",
    "method", "mutation", "op", "operation", "operationname", "operationtype", "program",
    "requestmethod", "subcommand", "tool", "verb", "xhttpmethodoverride",
];

/// Words for a table, or for what else decides where a call goes. A field names one if it ends in
/// such a word, also with `id`, `name` or `type` after it: `target_table`, `tableId`.
#[rustfmt::skip]
const CONTAINERS: [&str; 16] = [
    "bucket", "collection", "collectionname", "database", "dataset", "db", "doctype", "schema",
    "sheet", "sobject", "spreadsheet", "table", "tablename", "tables", "tool", "worksheet",
];

/// Words that name one alone, or with `name` or `type` after them: `objectType`, but not
/// `object_id`, which names a record.
#[rustfmt::skip]
const CLASSES: [&str; 8] =
    ["entity", "function", "method", "model", "module", "object", "procedure", "resource"];

/// The fields whose strings are statements, whatever they look like.
const STATEMENTS: [&str; 8] =
    ["ddl", "graphql", "rawsql", "sql", "sqlquery", "sqlstatement", "statement", "stmt"];

/// The fields whose strings are statements if they can be parsed, and otherwise a search in words.
const QUERIES: [&str; 4] = ["document", "queries", "query", "statements"];

const COMMAND_LINES: [&str; 8] =
    ["argv", "bash", "cmd", "command", "commandline", "commands", "script", "shell"];

const METHODS: [&str; 7] = ["DELETE", "GET", "HEAD", "OPTIONS", "PATCH", "POST", "PUT"];

/// The programs whose first operand says what they do: a subcommand, or the script that they run.
const WITH_VERB: &str = "apt apt-get bash brew cargo dnf docker git go helm kubectl make node npm \
    oc perl php pip pip3 pnpm podman python python3 redis-cli ruby sh systemctl terraform uv yarn \
    yum zsh";

/// The programs that have a service before their verb, as in `aws s3 rm`.
const WITH_SERVICE: &str = "aws az gcloud gh";

/// The operations of one intent, as texts for people. Their order and number do not matter.
#[derive(Default)]
pub(crate) struct Operations {
    all: BTreeSet<String>,
    /// Where command lines start, if their targets are listed.
    place: Option<Place>,
    has_command_line: bool,
    /// Whether one of the listed targets is not written out.
    pub(crate) hides_target: bool,
}

impl Operations {
    /// Finds the operations in a payload and in the metadata, which destinations may write too.
    pub(crate) fn find(reading: &Reading<'_>, metadata: Option<&Value>) -> Self {
        Self::find_at(None, reading, metadata)
    }

    /// The same with their targets, or `None` if the payload has no command line and calls no file
    /// tool. `sent` is the payload as conditions see it.
    pub(crate) fn with_targets(
        &self,
        resource: &str,
        sent: &Value,
        reading: &Reading<'_>,
        metadata: Option<&Value>,
    ) -> Option<Self> {
        let Some(tool) = Tool::find(resource, sent) else {
            let find = || Self::find_at(Some(Place::new(sent, metadata)), reading, metadata);
            return self.has_command_line.then(find);
        };
        let mut found = Self::default();
        let listed = found.describe(tool.actions(sent, metadata, None));
        found.all.extend(listed.unwrap_or_else(|| vec![json::canonical(sent)]));
        Some(found)
    }

    fn find_at(place: Option<Place>, reading: &Reading<'_>, metadata: Option<&Value>) -> Self {
        let (mut found, payload) = (Self { place, ..Self::default() }, &*reading.value);
        let originals = Originals::of(payload, &reading.texts.opened);
        // An opened statement no longer has its table or the name of its mutation.
        for opened in &reading.texts.opened {
            found.all.extend(parsed_statement(&opened.text).into_iter().flatten());
        }
        let whole = payload.as_str().or_else(|| originals.text(payload));
        if let Some(line) = whole.filter(|text| looks_like_command_line(text)) {
            let own = found.command_lines(&[line]);
            found.all.extend(own);
        }
        for value in [payload].into_iter().chain(metadata) {
            let own = found.search(value, "", &originals);
            found.all.extend(own);
        }
        found
    }

    /// Returns `None` if there are no operations.
    pub(crate) fn digest(&self) -> Option<Digest> {
        let parts: Vec<&[u8]> = self.all.iter().map(String::as_bytes).collect();
        (!parts.is_empty()).then(|| Digest::of_parts(&parts))
    }

    pub(crate) fn iter(&self) -> impl Iterator<Item = &str> {
        self.all.iter().map(String::as_str)
    }

    fn command_lines(&mut self, lines: &[impl AsRef<str>]) -> Vec<String> {
        self.has_command_line |= !lines.is_empty();
        let Some(place) = self.place.as_ref().filter(|_| !lines.is_empty()) else {
            return programs(lines);
        };
        let listed = self.describe(actions::of_lines(lines, place, None));
        listed.unwrap_or_else(|| lines.iter().map(|line| line.as_ref().to_owned()).collect())
    }

    /// Returns `None` unless the gate knows all that a call runs.
    fn describe(&mut self, actions: Result<Vec<Action>, String>) -> Option<Vec<String>> {
        let actions = actions.ok().filter(|all| all.iter().all(Action::is_resolved));
        let is_shown = actions.as_ref().is_some_and(|all| !all.iter().any(Action::hides_target));
        self.hides_target |= !is_shown;
        Some(actions?.iter().map(Action::to_string).collect())
    }

    /// Returns the operations of a field's own value, and adds those of the objects within it.
    fn search(&mut self, value: &Value, field: &str, originals: &Originals<'_>) -> Vec<String> {
        match value {
            Value::String(text) => in_text(text, field),
            Value::Array(items) => {
                items.iter().flat_map(|item| self.search(item, field, originals)).collect()
            }
            Value::Object(members) => {
                self.search_object(members, field, originals);
                Vec::new()
            }
            _ => Vec::new(),
        }
    }

    /// The fields of one object are one operation, so that each verb stays with its table.
    fn search_object(
        &mut self,
        members: &Map<String, Value>,
        field: &str,
        originals: &Originals<'_>,
    ) {
        // A tool call is often written as `{"name": "delete_user", "arguments": {…}}`.
        let is_named = names_operation(field) || members.contains_key("arguments");
        let mut parts = BTreeSet::new();
        for (key, member) in members {
            let name = Name::of(key);
            // A column may be called `method` or `action`, and its values are only stored.
            let is_stored = name.holds_fields() || name.is_in(&["before", "insert", "set"]);
            if is_stored && !member.is_string() {
                continue;
            }
            let own = if name.is_in(&COMMAND_LINES) && !has_objects(&originals.restored(member)) {
                let restored = originals.restored(member);
                self.command_lines(&shell::lines_in_field(members, key, &restored))
            } else {
                self.search(member, key, originals)
            };
            let is_naming = names_operation(key) || is_named && name.is_in(&["name", "type"]);
            if own.is_empty() && is_naming && !has_objects(member) {
                parts.insert(format!("{key}: {}", named_value(member)));
            }
            parts.extend(own);
        }
        if !parts.is_empty() {
            self.all.insert(parts.into_iter().collect::<Vec<_>>().join(", "));
        }
    }
}

/// Whether the value of a field says what is done.
pub(crate) fn is_verb(field: &str) -> bool {
    Name::of(field).is_in(&VERBS)
}

/// Whether the value of a field says what is done, or to which table.
fn names_operation(field: &str) -> bool {
    let is_in = |word: &str, list: &[&str]| list.iter().any(|one| one.eq_ignore_ascii_case(word));
    let (before, last) = split_last_word(field);
    if is_verb(field) || Name::of(field).is_in(&CONTAINERS) || is_in(last, &CONTAINERS) {
        return true;
    }
    let (_, word) = split_last_word(before);
    match last {
        _ if before.is_empty() => is_in(last, &CLASSES),
        _ if is_in(last, &["name", "type"]) => is_in(word, &CONTAINERS) || is_in(word, &CLASSES),
        _ => is_in(last, &["id"]) && is_in(word, &CONTAINERS),
    }
}

fn has_objects(value: &Value) -> bool {
    value.is_object() || value.as_array().is_some_and(|items| items.iter().any(has_objects))
}

fn named_value(value: &Value) -> String {
    match value.as_str() {
        Some(text) => http_method(text).unwrap_or(text).to_owned(),
        None => json::canonical(value),
    }
}

fn http_method(word: &str) -> Option<&'static str> {
    METHODS.into_iter().find(|method| word.eq_ignore_ascii_case(method))
}

/// The operations of a string that is a statement or the first line of an HTTP request.
fn in_text(text: &str, field: &str) -> Vec<String> {
    let name = Name::of(field);
    if name.is_in(&STATEMENTS) || is_statement(text) {
        return statement(text).unwrap_or_else(|| vec![text.to_owned()]);
    }
    if name.is_in(&QUERIES) {
        return statement(text).unwrap_or_default();
    }
    let request = METHODS.into_iter().find(|method| {
        let target = text.strip_prefix(method).unwrap_or_default();
        target.starts_with(" /") || target.starts_with(" http")
    });
    request.map(str::to_owned).into_iter().collect()
}

fn statement(text: &str) -> Option<Vec<String>> {
    sql::operations(text).or_else(|| graphql::called_fields(text))
}

/// The same for a text of any kind, which is parsed only if it begins like a statement.
fn parsed_statement(text: &str) -> Option<Vec<String>> {
    (sql::may_be(text) || graphql::may_be(text.trim_start())).then(|| statement(text)).flatten()
}

/// Whether a payload that is one text begins with a known program, or with a word and an option
/// or a path.
fn looks_like_command_line(text: &str) -> bool {
    let mut words = text.split_ascii_whitespace();
    let is_program = |word: &str| !word.starts_with(char::is_uppercase);
    begins_command_line(text)
        || words.next().is_some_and(is_program)
            && words.next().is_some_and(|word| word.starts_with(['-', '/']))
}

fn programs(lines: &[impl AsRef<str>]) -> Vec<String> {
    match shell::commands(lines) {
        Ok(commands) if commands.iter().all(|command| command.is_resolved) => {
            commands.iter().map(program).collect()
        }
        _ => lines.iter().map(|line| line.as_ref().to_owned()).collect(),
    }
}

/// A program with its subcommand, and with the statements and HTTP methods that it is given.
fn program(command: &Command) -> String {
    let is_in = |list: &str| list.split_ascii_whitespace().any(|name| name == command.program);
    let verbs = if is_in(WITH_SERVICE) { 2 } else { usize::from(is_in(WITH_VERB)) };
    let mut words = vec![command.program.clone()];
    // The commands that a wrapper runs follow it in the list.
    if !command.is_wrapper {
        words.extend(command.operands().into_iter().take(verbs).map(str::to_owned));
        for argument in command.args.iter().chain([&command.input]) {
            let option = argument.strip_prefix("--").and_then(|option| option.split_once('='));
            let value = option.map_or(argument.as_str(), |(_, value)| value);
            let method = value.strip_prefix("-X").unwrap_or(value);
            words.extend(METHODS.contains(&method).then(|| method.to_owned()));
            words.extend(in_text(value, ""));
        }
    }
    if command.writes.iter().any(|file| file != "/dev/null") {
        words.push("> file".into());
    }
    words.join(" ")
}

#[cfg(test)]
mod tests {
    use payloads::Payload;
    use serde_json::{Value, json};

    use crate::Outline;

    fn outline(payload: Value) -> Outline {
        let payload = match payload {
            Value::String(text) => Payload::of_text(text),
            value => Payload::Json(value),
        };
        Outline::of(&payload, None)
    }

    #[test]
    #[rustfmt::skip]
    fn operations_are_named_for_people() {
        let cases: [(Value, &[&str]); 11] = [
            (json!({ "sql": "delete from Tmp where id = 5" }), &["DELETE tmp"]),
            (json!({ "query": "UPDATE crm.users SET a = 1" }), &["UPDATE crm.users without WHERE"]),
            (json!({ "query": "mutation { a: deleteUser(id: 5) { id } }" }),
                &["mutation deleteUser"]),
            (json!({ "command": "git -C api push -f && ls" }), &["git push, ls"]),
            (json!({ "command": "git", "args": ["status"] }), &["git status"]),
            (json!({ "method": "get", "url": "https://a.example/1" }), &["method: GET"]),
            (json!({ "table": "tmp", "action": "purge", "id": 5 }),
                &["action: purge, table: tmp"]),
            (json!("rm -rf /data/x"), &["rm"]),
            (json!({ "query": "red shoes" }), &[]),
            (json!({ "records": [{ "id": 1, "set": { "method": "card" } }] }), &[]),
            (json!({ "to": "a@x.example", "body": "Delete this mail" }), &[]),
        ];
        for (payload, expected) in cases {
            assert_eq!(outline(payload.clone()).operations, expected, "{payload}");
        }
    }

    #[test]
    #[rustfmt::skip]
    fn another_table_verb_mutation_program_or_method_is_another_kind() {
        let cases = [
            ("sql", "DELETE FROM tmp WHERE id = 1", "delete from TMP where id = 2", true),
            ("sql", "DELETE FROM tmp WHERE id = 1", "DELETE FROM invoices WHERE id = 1", false),
            ("sql", "DELETE FROM a.t WHERE id = 1", "DELETE FROM b.t WHERE id = 1", false),
            ("sql", "DELETE FROM t WHERE id = 1", "DELETE FROM \"T\" WHERE id = 1", false),
            ("sql", "DELETE FROM t WHERE a > 1", "DELETE FROM t", false),
            ("sql", "INSERT INTO t (id) VALUES (1)", "REPLACE INTO t (id) VALUES (1)", false),
            ("sql", "INSERT INTO a SELECT * FROM b", "INSERT INTO b SELECT * FROM a", false),
            ("sql", "INSERT INTO a SELECT * FROM b",
                "WITH c AS (SELECT * FROM a) INSERT INTO b SELECT * FROM c", false),
            ("sql", "SELECT * FROM news", "SELECT * FROM salaries", false),
            ("sql", "DROP SCHEMA a", "DROP SCHEMA b", false),
            ("sql", "DO $$ a $$", "DO $$ b $$", false),
            ("text", "DELETE FROM a WHERE id = 1", "DELETE FROM b WHERE id = 1", false),
            ("body", r#"{"sql": "DELETE FROM a WHERE id = 1"}"#,
                r#"{"sql": "DELETE FROM b WHERE id = 1"}"#, false),
            ("query", "mutation { tag(id: 1) { id } }",
                "mutation M { x: tag(id: 2) { ok } }", true),
            ("query", "mutation { tag(id: 1) { id } }",
                "mutation { tag: erase(id: 1) { id } }", false),
            ("query", "mutation { a(id: 1) { tag(b: 1) } }",
                "mutation { a(id: 1) { erase(b: 1) } }", false),
            ("query", "{ news { id } }", "{ salaries { id } }", false),
            ("command", "ls -la /data", "ls /srv 2> /dev/null", true),
            ("command", "ls /data", "ls /data; shred x", false),
            ("command", "ls /data", "ls $(reboot)", false),
            ("command", "ls /data", "ls > /etc/hosts", false),
            ("command", "sudo ls", "sudo reboot", false),
            ("command", "git status", "git push", false),
            ("command", "aws s3 ls b", "aws s3 rm b", false),
            ("command", "$A x", "$A y", false),
            ("command", "curl https://a.example/1", "curl -XDELETE https://a.example/1", false),
            ("command", "psql -c 'DELETE FROM a WHERE id = 1'",
                "psql -c 'DELETE FROM b WHERE id = 1'", false),
            ("method", "GET", "get", true),
            ("httpMethod", "GET", "DELETE", false),
            ("request", "GET /users/1", "DELETE /users/1", false),
            ("table_name", "tmp", "invoices", false),
            ("table_id", "tbl1", "tbl2", false),
            ("TARGET_TABLE", "tmp", "invoices", false),
            ("sObject", "Task", "Account", false),
            ("objectType", "notes", "deals", false),
            ("tool", "read_file", "delete_file", false),
            ("call", r#"{"name": "read", "arguments": {"a": 1}}"#,
                r#"{"name": "drop", "arguments": {"a": 1}}"#, false),
            ("object_id", "1", "2", true),
            ("operation_id", "1", "2", true),
            ("payment_method", "card", "cash", true),
            ("timetable", "summer", "winter", true),
        ];
        for (field, one, other, is_same) in cases {
            let [first, second] = [one, other].map(|text| outline(json!({ field: text })).shape);
            assert_eq!(first == second, is_same, "{field}: {one} and {other}");
        }
    }

    #[test]
    #[rustfmt::skip]
    fn targets_are_listed_for_command_lines_and_the_file_tools_of_coding_agents() {
        let patch = "*** Begin Patch\n*** Delete File: a\n*** End Patch";
        let cases: [(&str, Value, &[&str], bool); 5] = [
            ("codex.apply_patch", json!({ "command": patch }), &["delete /shop/a"], true),
            ("claude.Write", json!({ "file_path": "a.sql", "content": "DELETE FROM t" }),
                &["overwrite /shop/a.sql"], true),
            ("mcp.shell.run", json!({ "cmd": "rm a" }), &["rm, delete /shop/a"], true),
            ("mcp.files.write_file", json!({ "path": "/a", "content": "b" }), &[], false),
            ("jobs", json!({ "records": [{ "id": 1, "set": { "command": "rm a" } }] }), &[], false),
        ];
        for (resource, payload, expected, has_targets) in cases {
            let (payload, metadata) = (Payload::Json(payload), json!({ "cwd": "/shop" }));
            let outline = Outline::for_resource(Some(resource), &payload, Some(&metadata));
            assert_eq!(outline.operations, expected, "{resource}");
            assert_eq!(outline.shape.targets.is_some(), has_targets, "{resource}");
            let earlier = Outline::shape_of(&payload, Some(&metadata));
            assert_eq!(outline.shape.operations, earlier.operations, "{resource}");
        }
    }

    #[test]
    fn each_verb_stays_with_its_table() {
        let shape = |pairs: &[(&str, &str)]| {
            let call = |(op, table): &(&str, &str)| json!({ "op": op, "table": table, "id": 1 });
            outline(pairs.iter().map(call).collect()).shape
        };
        let sample = shape(&[("delete", "tmp"), ("update", "users")]);
        assert_eq!(sample, shape(&[("update", "users"), ("delete", "tmp"), ("delete", "tmp")]));
        assert_ne!(sample, shape(&[("delete", "users"), ("update", "tmp")]));
    }
}
