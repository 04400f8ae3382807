//! The variable `shell`: where a payload has its command line, and what conditions make of it.

use serde_json::json;
use types::Outcome::{Allow, Block, Hold};

use crate::common::{Ask, engine, gate, says};

#[test]
fn the_example_of_the_manual_decides_as_the_manual_says() {
    let page = include_str!("../../../../../docs/reference/shell.md");
    let policy = page.split("```yaml\n").nth(1).and_then(|rest| rest.split("```").next()).unwrap();
    let engine = engine(&[("shell.yaml", policy)]);
    let table = page.split("| decision |\n|---|---|\n").nth(1).unwrap();
    for row in table.lines().take_while(|row| !row.is_empty()) {
        let (line, decision) = row.trim_matches(['|', ' ', '`']).split_once("` | ").unwrap();
        let payload = json!({ "command": line.replace("\\|", "|") }).to_string();
        let outcome = Ask::to("claude.Bash").json(&payload).judged(&engine).outcome;
        assert_eq!(format!("{outcome:?}").to_lowercase(), decision, "{line}");
    }
}

#[test]
#[rustfmt::skip]
fn the_command_line_is_found_in_every_documented_place() {
    let condition = "shell.exists(c, c.program == 'rm' && '-r' in c.flags)";
    let engine = gate(&json!({"block_when": {"if": condition, "message": "No."}}).to_string());
    let unknown = |why| format!("The condition could not be evaluated: `shell` is unknown: {why}");
    says(&engine, &[
        ("rm -r a", Block, "No."),
        (r#"["rm", "-r", "a"]"#, Block, "No."),
        (r#"{"command": "ls", "description": "rm -r a"}"#, Allow, ""),
        (r#"{"command": "ls", "input": {"script": "rm -r a"}}"#, Block, "No."),
        (r#"{"cmd": ["bash", "-lc", "rm -r a"]}"#, Block, "No."),
        (r#"{"argv": ["echo", "it's; rm -r a"]}"#, Allow, ""),
        (r#"{"command": "rm", "args": ["-r", 7]}"#, Block, "No."),
        (r#"{"command": ["cd a", "rm -r b"]}"#, Block, "No."),
        (r#"{"commands": ["ls", "rm -r b"]}"#, Block, "No."),
        (r#"{"commands": [["ls"], {"command": "rm -r b"}]}"#, Block, "No."),
        (r#"{"line": "rm -r a"}"#, Hold, &unknown("the payload has no command line")),
        (r#"{"command": "ls 'a"}"#, Hold, &unknown("the command line cannot be parsed as Bash")),
    ]);
}
