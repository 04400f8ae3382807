//! The `programs` of a resource: which commands `actions` guesses behind an unknown program.

use payloads::shell::actions;
use policy::resources::{KnownPrograms, ResourceDeclaration};
use serde_json::{Value, json};
use types::Outcome::{Allow, Hold};
use types::codec;

use crate::common::{Ask, compiled, engine, problems};

const PROGRAMS: &str = "resources: {r: {programs: {known: [[git, rm], bash, mkfs, npm, sudo], \
                        stop_words: [grep, install]}}}\n";
const RULE: &str = "gates: [{name: g, resource: r, policies: [require_approval_when: \
                    \"actions.exists(c, c.program == 'git')\"]}]\n";

fn entries(line: &str) -> Result<Vec<Value>, String> {
    let set = compiled(&[("g.yaml", &format!("{PROGRAMS}{RULE}"))]).set;
    let programs = set.declarations[0].programs.as_ref();
    let all = actions::variable("r", &json!({ "command": line }), None, programs)?;
    Ok(all.as_array().unwrap().clone())
}

#[test]
#[rustfmt::skip]
fn a_command_is_guessed_where_arguments_name_a_known_program() {
    for (line, expected) in [
        ("launch git clean -f", "git clean -f"),
        ("launch exec . /usr/bin/git rm a", "git rm a"),
        ("launch mkfs.ext4 disk", "mkfs.ext4 disk"),
        ("launch sudo other rm a", "sudo other rm a; other rm a; rm a"),
        ("launch bash -c 'cd a; rm b'", "bash -c cd a; rm b; cd a; rm b"),
        ("launch --with git rm a", "git rm a; rm a"),
        ("launch git.env rm a", "git.env rm a; rm a"),
        ("launch npm -- rm a", "npm -- rm a; rm a"),
        ("launch install -- rm a", "rm a"),
        ("launch 'git add . && ls' --then='rm a'", "git add .; ls; rm a"),
        ("launch \"git won't push\"", "git won't push"),
        ("npm run git clean", "git clean"),
        ("npm remove git rm", ""),
        ("grep rm a", ""),
        ("launch -c grep rm a", ""),
        ("launch install git rm", ""),
        ("launch vendor/git clean", ""),
        ("launch 'use git clean'", ""),
        ("sudo git clean", ""),
    ] {
        let all = entries(line).unwrap();
        let guessed = all.iter().filter(|entry| entry["guessed"] == true);
        let texts: Vec<&str> = guessed.map(|entry| entry["text"].as_str().unwrap()).collect();
        assert_eq!(texts.join("; "), expected, "{line}");
    }
}

#[test]
fn a_guess_changes_neither_its_launcher_nor_later_commands() {
    let all = entries("launch 'git status; cd web'; rm a").unwrap();
    assert_eq!((&all[0]["wrapper"], &all[1]["via"]), (&json!(false), &json!(["launch"])));
    assert_eq!(all[3]["directories"], json!(["."]));
}

#[test]
fn guesses_are_limited_and_never_dropped_silently() {
    let repeated = |words: &str, count: usize| entries(&format!("launch {}", words.repeat(count)));
    for (count, is_resolved) in [(16, true), (17, false), (100, false)] {
        let all = repeated("-x git ", count).unwrap();
        assert_eq!((all.len(), &all[0]["resolved"]), (17, &json!(is_resolved)), "{count}");
    }
    assert!(repeated("-x sudo launch ", 40).unwrap_err().starts_with("`actions` is unknown"));
}

#[test]
fn nothing_is_guessed_without_a_declaration() {
    for (declared, outcome) in [("", Allow), (PROGRAMS, Hold)] {
        let engine = engine(&[("g.yaml", &format!("{declared}{RULE}"))]);
        let ask = Ask::to("r").json(r#"{"command": "launch git clean"}"#);
        assert_eq!(ask.judged(&engine).outcome, outcome);
    }
}

#[test]
fn a_program_is_one_word() {
    for wrong in ["git push", "bin/git"] {
        let found = problems("g.yaml", &format!("{}{RULE}", PROGRAMS.replace("bash", wrong)));
        assert!(found[0].contains("expected one word"), "{found:?}");
    }
}

#[test]
fn a_declaration_has_stable_bytes_with_programs() {
    let programs = KnownPrograms { known: vec!["a".into()], stop_words: vec!["b".into()] };
    let declared = ResourceDeclaration { programs: Some(programs), ..Default::default() };
    let bytes = codec::encode(&declared);
    assert_eq!(types::hex(&bytes), "8d600000f6f680f68080f6f68082816161816162");
    assert_eq!(codec::decode::<ResourceDeclaration>(&bytes, "declaration").unwrap(), declared);
}
