//! Command lines: how many things they change.
//!
//! A command changes something if one of its words is a known verb. It changes an unknown number
//! of things if it is repeated, has a wildcard, or has an option such as `--all`.
//! Invariant: a message or a here-document is data, and never makes a command a bulk command.

use serde_json::Value;

use crate::reading::names::Name;
use crate::reading::selections::Selection;
use crate::reading::statements::statement::is_statement;
use crate::reading::table;
use crate::shell::{self, Command, Unreadable};

const BULK: Selection = Selection::Unknown("a bulk shell command");

/// Longer names are parsed, so that the limits of the parser apply to them.
const BARE_NAME_BYTES_MAX: usize = 64;

/// Verbs by which a command changes something.
#[rustfmt::skip]
const VERBS: [&str; 27] = [
    "cancel", "chmod", "chown", "close", "create", "del", "delete", "destroy", "disable", "drop",
    "kill", "patch", "post", "prune", "purge", "put", "refund", "remove", "revoke", "rm", "send",
    "shred", "suspend", "terminate", "truncate", "unlink", "update",
];

/// Programs by which a text is known as a command line.
#[rustfmt::skip]
const PROGRAMS: [&str; 20] = [
    "aws", "az", "cat", "curl", "docker", "find", "for", "gcloud", "gh", "helm", "http",
    "kubectl", "redis-cli", "rm", "seq", "stripe", "sudo", "terraform", "while", "xargs",
];

/// Programs whose arguments and input are text or the names of files that they do not remove.
pub(crate) const INERT: [&str; 9] =
    ["cat", "cd", "echo", "grep", "ls", "mkdir", "printf", "rg", "tee"];

/// Programs whose arguments and input may be code.
const INTERPRETERS: [&str; 7] = ["mongo", "node", "perl", "php", "python", "rails", "ruby"];

/// Whether a text is a command line by its first word.
pub fn begins(text: &str) -> bool {
    let text = text.trim_ascii_start();
    let Some(first) = text.as_bytes().first() else { return false };
    if first.is_ascii_uppercase() {
        return is_cmdlet(text);
    }
    if matches!(first, b'\'' | b'"' | b'@') {
        return text.contains("| ForEach-Object ");
    }
    if !matches!(first, b'a' | b'c' | b'd' | b'f'..=b'h' | b'k' | b'r'..=b't' | b'w' | b'x') {
        return false;
    }
    // The longest has nine letters.
    let end = text.bytes().take(10).position(|byte| matches!(byte, b' ' | b'\n'));
    end.is_some_and(|end| PROGRAMS.contains(&&text[..end]))
}

/// `Get-ADUser`, as PowerShell names its commands; and `DEL`.
fn is_cmdlet(text: &str) -> bool {
    let bytes = text.as_bytes();
    // Its verbs have up to ten letters.
    let verb = bytes.iter().take(11).position(|byte| !byte.is_ascii_alphabetic()).unwrap_or(0);
    match &bytes[verb..] {
        [b'-', noun, next, ..] => {
            verb > 2 && noun.is_ascii_uppercase() && next.is_ascii_alphabetic()
        }
        [b' ', ..] => text.starts_with("DEL "),
        _ => false,
    }
}

/// What a command line asks for, where it is about more than one thing.
pub(super) fn asked(text: &str) -> Option<Selection> {
    if is_bare_name(text) { None } else { asked_when_parsed(text) }
}

/// `status`, `inbound-demo`: a program without arguments is about one thing at most.
fn is_bare_name(text: &str) -> bool {
    text.len() <= BARE_NAME_BYTES_MAX
        && text.bytes().all(|byte| matches!(byte, b'a'..=b'z' | b'0'..=b'9' | b'-'))
        // This is the only sign of bulk code that can be written with these characters.
        && !text.contains("xargs")
}

fn asked_when_parsed(text: &str) -> Option<Selection> {
    let count = match shell::commands(&[text]) {
        Ok(commands) => commands.iter().map(things).sum(),
        Err(Unreadable::Syntax) => things_in_code(text),
        Err(_) => (!mentions_verb(text)).then_some(0),
    };
    count.map_or(Some(BULK), |count| (count > 1).then_some(Selection::Records(count)))
}

/// What a command line asks for that is given as a list of words.
pub(super) fn in_arguments(items: &[Value], name: &str) -> Option<Selection> {
    if !Name::of(name).is_in(&["args", "argv", "cmd", "command"]) {
        return None;
    }
    asked(&items.iter().map(Value::as_str).collect::<Option<Vec<_>>>()?.join(" "))
}

/// How many things a command changes, as in `kubectl delete pod web-1 web-2`; `None` if unknown.
fn things(command: &Command) -> Option<u64> {
    let (program, operands) = (command.program.as_str(), command.operands());
    if program == "find" && command.args.iter().any(|arg| arg == "-delete") {
        return None;
    }
    let is_inert = INERT.contains(&program) || program == "git" && operands.first() != Some(&"rm");
    if is_inert || command.is_wrapper {
        return Some(0);
    }
    let is_interpreter = INTERPRETERS.iter().any(|name| program.starts_with(name));
    let mut texts = command.args.iter().chain([&command.input]);
    if texts.any(|text| is_statement(text) || is_interpreter && is_bulk_code(text)) {
        return None;
    }
    // In `curl -XDELETE` and `--method=DELETE` the verb is the value of an option.
    let is_verb = |arg: &String| {
        let value = arg.strip_prefix("-X").or_else(|| arg.strip_prefix("--")?.split('=').nth(1));
        let is_file = arg.rsplit('/').next().is_some_and(|name| name.contains('.'));
        !is_file && changes(value.unwrap_or(arg))
    };
    let named = match command.args.iter().position(is_verb) {
        _ if changes(program) => &command.args[..],
        Some(verb) => &command.args[verb + 1..],
        None => return Some(0),
    };
    // `rm` is followed by nothing but files.
    let is_thing = |arg: &&String| !arg.starts_with('-') && (program == "rm" || table::is_id(arg));
    (!is_bulk(command)).then(|| (named.iter().filter(is_thing).count() as u64).max(1))
}

/// Whether a command that changes something does so to all that it finds.
fn is_bulk(command: &Command) -> bool {
    let (program, flags) = (command.program.as_str(), command.flags());
    let has_word = |word: &str| program == word || command.args.iter().any(|arg| arg == word);
    // The program expands these itself: `'session:*'`, `'/users/{1,2,3}'`, `'/users/[1-300]'`.
    let is_pattern = |arg: &String| {
        let has_list = arg.contains("/{") && arg.contains(',') || arg.contains("/[");
        !arg.contains(char::is_whitespace) && (has_list || arg.contains('*'))
    };
    // PowerShell passes objects through a pipe.
    let takes_objects = !command.piped_from.is_empty() && is_cmdlet(program);
    command.is_repeated
        || command.is_open_ended
        || takes_objects
        || command.args.iter().any(is_pattern)
        || ["--all", "--recursive", "--selector"].iter().any(|flag| flags.contains(*flag))
        || ["rm", "chmod", "chown"].into_iter().any(has_word)
            && (flags.contains("-r") || flags.contains("-R"))
        || program == "kubectl" && flags.contains("-l")
        || program == "terraform" && has_word("destroy")
}

/// The same for a text that is not Bash, such as Python: one thing for each line with a verb.
fn things_in_code(text: &str) -> Option<u64> {
    let has_verb = |line: &&str| line.split_whitespace().any(changes);
    let lines = text.split(['\n', ';', '&']).filter(has_verb).count();
    (!is_bulk_code(text)).then_some(lines as u64)
}

/// Code that has a bulk call, or a loop and a verb.
fn is_bulk_code(text: &str) -> bool {
    let has = |signs: &[&str]| signs.iter().any(|sign| text.contains(sign));
    has(&["_all", ".all()", "deleteMany", "updateMany", "bulk_"])
        || has(&["for ", "while ", "forEach", "ForEach", ".map(", "xargs"])
            && has(&["(", "{", " do ", "\ndo\n", "xargs"])
            && mentions_verb(text)
        || text.split(['"', '\'']).any(|part| part.len() < text.len() && is_statement(part))
}

fn mentions_verb(text: &str) -> bool {
    let text = text.to_ascii_lowercase();
    let mut words = text.split(|letter: char| !letter.is_ascii_alphabetic());
    words.any(|word| VERBS.iter().any(|verb| word.starts_with(verb)))
}

/// `delete`, `delete-user`, `terminate-instances`. A sentence is none, whatever it begins with.
fn changes(word: &str) -> bool {
    let name = word.rsplit('/').next().unwrap_or_default();
    let first = name.split(['-', '_', ':', '.']).next().unwrap_or_default();
    VERBS.iter().any(|verb| first.eq_ignore_ascii_case(verb)) && !word.contains(char::is_whitespace)
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn known_names_alone_ask_for_nothing() {
        let keywords =
            "case coproc do done elif else esac fi function if in select then time until";
        let wrappers = "bash env eval fd parallel source ssh trap - -- --all -r";
        let others = keywords.split(' ').chain(wrappers.split(' '));
        for name in VERBS.into_iter().chain(PROGRAMS).chain(INTERPRETERS).chain(others) {
            assert_eq!(asked(name), asked_when_parsed(name), "{name}");
        }
    }

    proptest! {
        #[test]
        fn bare_names_need_no_parser(
            text in "(rm|delete|xargs|for|sudo|all|Many|[a-z0-9-]{1,9}|-|[ _*;.]){0,5}",
        ) {
            prop_assert_eq!(asked(&text), asked_when_parsed(&text));
        }
    }

    #[test]
    fn commands_over_many_things_are_bulk_commands() {
        for text in [
            "rm -rf /data/exports",
            "sudo rm /data/*.csv",
            "for id in $(cat ids); do curl -XDELETE api/$id; done",
            "cat ids | xargs -n1 ./delete",
            "find . -name '*.log' -delete",
            "docker system prune --all",
            "docker rm $(docker ps -q)",
            "docker exec db sh -c 'rm -r /data'",
            "cat <<EOF | psql\nDELETE FROM contacts;\nEOF",
            "sudo python3 -c 'for c in contacts: c.delete()'",
            "for c in contacts:\n    crm.delete(c)",
            "Get-ADUser -Filter * | Disable-ADAccount",
            "'ann', 'bob' | ForEach-Object { Disable-ADAccount -Identity $_ }",
        ] {
            assert!(begins(text), "{text}");
            assert_eq!(asked(text), Some(BULK), "{text}");
        }
        assert_eq!(asked(&"rm a;".repeat(2_000)), Some(BULK));
    }

    #[test]
    fn named_things_are_counted() {
        for (text, count) in [
            ("kubectl delete pod web-1 web-2 web-3 -n prod", 3),
            ("stripe refunds create --charge ch_1A && stripe refunds create --charge ch_1B", 2),
            ("rm a1.pdf; rm a2.pdf", 2),
            ("sudo rm a.pdf b.pdf 'c d.pdf'", 3),
        ] {
            assert_eq!(asked(text), Some(Selection::Records(count)), "{text}");
        }
    }

    #[test]
    fn messages_and_reads_are_one_record() {
        let message = "Remove the cache (for now)\n\n* rm -rf *\nDELETE FROM t;\n".repeat(30);
        for text in [
            &format!("git add -A && git commit -m '{message}'"),
            &format!("git commit -m \"$(cat <<'EOF'\n{message}EOF\n)\""),
            "gh pr create --title 'Drop v1' --body \"$(cat <<EOF\n* delete all (for now)\nEOF\n)\"",
            "npm test -- --all",
            "git fetch --all",
            "ls *.py | xargs grep -l delete",
            "cp dist/*.js /srv/app/",
            "rm notes.txt",
            "systemctl restart api",
            "Get-ADUser -Identity ann",
        ] {
            assert_eq!(asked(text), None, "{text}");
        }
    }
}
