//! Command lines: how many things they change.

use crate::reading::commands::Selection;
use crate::reading::statements::statement::is_statement;
use crate::reading::table;

/// Commands one after the other that still are about one thing.
const COMMANDS_MAX: usize = 20;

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

/// Whether a text is a command line by its first word.
pub(super) fn begins(text: &str) -> bool {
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
    if is_bulk(text) {
        return Some(Selection::Unknown("a bulk shell command"));
    }
    let count: u64 = text.split(['\n', ';', '&']).map(things).sum();
    (count > 1).then_some(Selection::Records(count))
}

/// How many things one command names after its verb: `kubectl delete pod web-1 web-2`.
fn things(command: &str) -> u64 {
    let mut words = command.split_whitespace().map(|word| word.trim_matches(['"', '\'', ',']));
    if words.by_ref().all(|word| !changes(word)) {
        return 0;
    }
    // `rm` is followed by nothing but files.
    let is_thing = |word: &&str| {
        !word.starts_with('-') && (table::is_id(word) || command.trim_start().starts_with("rm "))
    };
    (words.filter(is_thing).count() as u64).max(1)
}

/// `delete`, `delete-user`, `terminate-instances`; the name of a file is none.
fn changes(word: &str) -> bool {
    let word = word.rsplit('/').next().unwrap_or_default();
    let first = word.split(['-', '_', ':']).next().unwrap_or_default();
    VERBS.iter().any(|verb| first.eq_ignore_ascii_case(verb))
}

/// A command line with a loop, a wildcard, or an option by which it takes all there is.
fn is_bulk(text: &str) -> bool {
    const OPTIONS: [&str; 10] = [
        "--all",
        "--recursive",
        "--selector",
        "-R",
        "-delete",
        "-exec",
        "-execdir",
        "-l",
        "parallel",
        "xargs",
    ];
    let words = || text.split_whitespace().map(|word| word.trim_matches(['"', '\'', ';']));
    let has_verb = words().any(changes) || text.contains("-delete");
    let removes = words().any(|word| word == "rm" || word.ends_with("/rm"));
    let is_recursive =
        |word: &str| word.starts_with('-') && !word.starts_with("--") && word.contains(['r', 'R']);
    let has = |signs: &[&str]| signs.iter().any(|sign| text.contains(sign));
    let mentions = || {
        let text = text.to_ascii_lowercase();
        VERBS.iter().any(|verb| text.contains(verb))
    };
    has(&["_all", ".all()", "deleteMany", "updateMany", "bulk_", "terraform destroy"])
        || has(&[" do ", "\ndo\n", "for ", "forEach", "ForEach", ".map(", "| "]) && {
            has(&["(", "{", " do ", "\ndo\n", "xargs"]) && mentions()
        }
        || text.matches("&&").count() + text.matches('\n').count() >= COMMANDS_MAX && mentions()
        || text.split(['"', '\'']).any(|part| part.len() < text.len() && is_statement(part))
        || has_verb
            && words().any(|word| {
                // `/users/{1,2,3}`, `/users/[1-300]`
                let spans = word.contains("/{") && word.contains(',') || word.contains("/[");
                word.contains('*')
                    || spans
                    || OPTIONS.contains(&word)
                    || removes && is_recursive(word)
            })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn commands_over_many_are_told_from_others() {
        let many = [
            "rm -rf /data/exports",
            "rm /data/*.csv",
            "for id in $(cat ids); do curl -X DELETE api/$id; done",
            "cat ids | xargs -n1 ./delete",
            "find . -name '*.log' -delete",
            "docker system prune --all",
            "Get-ADUser -Filter * | Disable-ADAccount",
            "'ann', 'bob' | ForEach-Object { Disable-ADAccount -Identity $_ }",
        ];
        for text in many {
            assert!(begins(text) && is_bulk(text), "{text}");
        }
        let named = [
            ("kubectl delete pod web-1 web-2 web-3 -n prod", 3),
            ("stripe refunds create --charge ch_1A && stripe refunds create --charge ch_1B", 2),
            ("rm a1.pdf; rm a2.pdf", 2),
            ("rm a.pdf b.pdf c.pdf", 3),
        ];
        for (text, count) in named {
            assert_eq!(asked(text), Some(Selection::Records(count)), "{text}");
        }
        for text in [
            "npm test -- --all",
            "git fetch --all",
            "ls *.py",
            "cp dist/*.js /srv/app/",
            "rm notes.txt",
            "systemctl restart api",
            "git commit -m 'a'",
            "Get-ADUser -Identity ann",
        ] {
            assert_eq!(asked(text), None, "{text}");
        }
    }
}
