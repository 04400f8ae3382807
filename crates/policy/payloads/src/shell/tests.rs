//! What command lines are read as, and that no line exhausts the stack.

use proptest::collection::vec;
use proptest::prelude::*;
use proptest::sample::select;
use serde_json::{Value, json};

use super::Unreadable::{Syntax, TooDeep, TooLong, TooManyCommands, TooManyGroups};
use super::{commands, quoted};

/// The programs of a line. One that is not resolved has a question mark.
fn programs(line: &str) -> String {
    let found = commands(&[line]).unwrap_or_else(|why| panic!("{line}: {why}"));
    let mark = |is_resolved| if is_resolved { "" } else { "?" };
    let names = found.iter().map(|one| format!("{}{}", one.program, mark(one.is_resolved)));
    names.collect::<Vec<_>>().join(" ")
}

#[test]
#[rustfmt::skip]
fn every_program_that_runs_is_listed() {
    for (line, expected) in [
        ("a | b |& c && d || e; f & g\nh", "a b c d e f g h"),
        ("(a; { b; }) | c; ! d; time e; ((f); g)", "a b c d e f g"),
        ("if a; then b; elif c; then d; else e; fi", "a b c d e"),
        ("for x in $(a); do b; done; while c; do d; done", "a b c d"),
        ("for ((i = $(a); i < 1 << 3; i++)); do b; done", "b a"),
        ("case $(a) in x|y) b;; (*) c;; esac", "b c a"),
        ("f() { a; }; function g { b; }; f", "a b f"),
        ("a $(b `c`) \"$(d \")\")\" <(e) >(f) ${x:-$(g)} $((1 + $(h)))", "c b d e f g h a"),
        ("X=$(a) Y=(1 $(b)) c; [[ -n $(d) && $x =~ ^(e|f)$ ]]", "a b c d"),
        ("a \"${x:-'$(b)'}\" \"$\\\n(c)\"", "b c a"),
        ("/bin/r\\m x; 'r'\"m\" x; $'rm' x; r\\\nm x; \"$HOME\"/bin/rm x", "rm rm rm rm rm"),
        ("[ -f x ] && a#b $# # ; c\nd", "[ a#b d"),
        ("sudo -Eu root env -i A=1 nice -n5 timeout -s KILL 5 a", "sudo env nice timeout a"),
        ("xargs -n 1 -I{} a {}; command -v b; command c", "xargs a command command c"),
        (r"find . -exec a {} \; -o -execdir b + {} +", "find a b"),
        ("bash -euo pipefail -c 'a; sh -lc \"b\"'; eval c '&&' d", "bash a sh b eval c d"),
        ("ssh -p 22 host -t 'a | b'; su - ann -c c; env -S 'd e'", "ssh a b su c env d"),
        ("docker compose -f x.yml exec -T db a; kubectl -n x exec p -- b", "docker a kubectl b"),
        ("trap 'a' EXIT; bash script.sh; sh < script.sh; ssh -N host", "trap a bash sh ssh"),
        ("bash <<'EOF'\na\nEOF\nssh host <<< b", "bash a ssh b"),
    ] {
        assert_eq!(programs(line), expected, "{line}");
    }
}

#[test]
#[rustfmt::skip]
fn quoted_text_and_here_documents_are_data() {
    for (line, expected) in [
        ("a 'b; $(c)' \"d | \\$(e) \\`f\\`\" g\\;h", "a"),
        ("a <<'EOF'; b\n$(c) don't\nEOF \nd\nEOF\ne", "a b e"),
        ("a <<EOF\n$(b) don't \\$(c)\nEOF", "b a"),
        ("a <<-A <<B\n\tb\n\tA\nc\nB\nd", "a d"),
        ("a <<EOF\nEO\\\nF\nb", "a b"),
        ("a \"$(b <<'EOF'\n1) c's `d`\nEOF\n)\"; e", "b a e"),
        ("a $(b <<EOF\nc\nEOF); d", "b a d"),
    ] {
        assert_eq!(programs(line), expected, "{line}");
    }
}

#[test]
#[rustfmt::skip]
fn what_only_the_running_shell_knows_is_marked() {
    for (line, expected) in [
        ("$X a; $(b) c; /bin/r? d", "$X? b $(b)? /bin/r??"),
        (r"{rm,-r,a}; $'\x72m'", r"{rm,-r,a}? $'\x72m'?"),
        ("a | sh; b | sudo bash -s -- c; d | ssh host", "a sh? b sudo bash? d ssh?"),
        ("echo a | sh", "echo sh? a"),
        ("bash <(a); . <(b); sh < <(c); d > >(sh)", "a bash? b .? c sh? sh? d"),
        ("eval \"a $x\"; sh <<EOF\nb $x\nEOF", "eval? a sh? b"),
        ("xargs sh -c; xargs -I{} {}", "xargs sh? xargs {}?"),
    ] {
        assert_eq!(programs(line), expected, "{line}");
    }
}

#[test]
#[rustfmt::skip]
fn the_last_command_has_these_fields() {
    for (line, expected) in [
        ("rm -rf --one=1 a - -- -b", json!({
            "flags": ["--one", "-f", "-r", "-rf"], "operands": ["a", "-", "-b"], "literal": true,
        })),
        ("git -C x push -f", json!({"subcommand": "push", "text": "git -C x push -f"})),
        ("a \"$x/b\" 'c d' ''", json!({"args": ["$x/b", "c d", ""], "literal": false})),
        ("a *.log", json!({"literal": false, "repeated": false})),
        ("a '*.log' {} @{u}", json!({"literal": true})),
        ("{ a 2>&1 >b; } >>c <d &>e", json!({"writes": ["c", "e", "b"], "reads": ["d"]})),
        ("> a >> b", json!({"program": "", "writes": ["a", "b"], "overwrites": ["a"]})),
        ("[[ a ]] > b", json!({"program": "", "writes": ["b"]})),
        ("echo -n a b | sudo c", json!({"input": "a b", "piped_from": ["echo"], "via": ["sudo"]})),
        ("a | xargs b", json!({"literal": false, "repeated": true})),
        ("until a; do b; done", json!({"literal": true, "repeated": true})),
    ] {
        let found = commands(&[line]).unwrap().pop().unwrap().to_json();
        for (name, value) in expected.as_object().unwrap() {
            assert_eq!(&found[name], value, "{name} of {line}");
        }
    }
}

#[test]
fn lines_at_and_beyond_the_limits_fit_a_small_stack() {
    let nested = |open: &str, close: &str, n| format!("{}a{}", open.repeat(n), close.repeat(n));
    let cases = [
        ("a 'b".into(), Some(Syntax)),
        ("if a; then b".into(), Some(Syntax)),
        ("a[1<<E]=1\nb\nE]=1".into(), Some(Syntax)),
        ("a $(case b in b) c;; esac)".into(), Some(Syntax)),
        (nested("( ", " )", 128), None),
        (nested("if a; then ", "; fi", 128), None),
        (nested("a && ", "", 999), None),
        (format!("[[ {} ]]", nested("a && ", "", 999)), None),
        (nested("$(", ")", 15), None),
        (format!("a $(({}1)) <<'E'\n{}", "-".repeat(90_000), "({`".repeat(30_000)), None),
        (nested("( ", " )", 129), Some(TooManyGroups)),
        (nested("! ", "", 50_000), Some(TooManyGroups)),
        (nested("a;", "", 50_000), Some(TooManyCommands)),
        (nested("$(", ")", 50_000), Some(TooDeep)),
        (nested("${", "}", 50_000), Some(TooDeep)),
        (nested("(", ")", 50_000), Some(TooDeep)),
        (nested("sudo ", "", 100), Some(TooDeep)),
        (nested("eval $(", ")", 14), Some(TooDeep)),
        (nested("a ", "", 100_000), Some(TooLong)),
        ("a".repeat(300_000), Some(TooLong)),
    ];
    // The test's own thread has 2 MiB, as a node's threads do.
    for (line, expected) in cases {
        let found = commands(&[&line]).err();
        let start: String = line.chars().take(30).collect();
        assert_eq!(found, expected, "{start}");
    }
}

#[rustfmt::skip]
const TOKENS: [&str; 40] = [
    " ", " ", "\n", ";", ";;", "&", "|", "(", ")", "((", "))", "{ ", " }", "[[ ", " ]]", "[", "'",
    "\"", "`", "\\", "$", "$(", "${", "<", ">", "<<", "#", "=", "a", "é", "2", "-", "if ", "then ",
    "for ", "case ", " in ", "eval ", "sh -c ", "find -exec ",
];

proptest! {
    #[test]
    fn quoted_words_come_back_unchanged(words in vec("[ -~\\né]{0,12}", 0..6)) {
        let items: Vec<Value> = words.iter().map(|word| word.as_str().into()).collect();
        let found = commands(&[format!("a {}", quoted(&items))]).unwrap();
        prop_assert_eq!(found.len(), 1);
        prop_assert_eq!(&found[0].args, &words);
        prop_assert!(found[0].is_literal);
    }

    /// Whatever follows a complete line, its command is listed or the whole text is refused.
    #[test]
    fn later_lines_never_hide_a_command(tokens in vec(select(&TOKENS[..]), 0..24)) {
        if let Ok(found) = commands(&[format!("rm x\n{}", tokens.concat())]) {
            prop_assert_eq!(&found[0].program, "rm");
        }
    }
}
